/* The sections of DescribeStatistics (schema/describe_statistics.msg), as bits. */
#ifndef COMMON_WIRE_STATISTICS_H
#define COMMON_WIRE_STATISTICS_H

enum statistics_section_bit {
    STATISTICS_BROKER = 1 << 0,
    STATISTICS_PARTITIONS = 1 << 1,
    STATISTICS_GROUPS = 1 << 2,
    STATISTICS_CLIENTS = 1 << 3,
};

#endif
