/* The options that several backup commands have; see shared_options.h. */
#pragma once

#include "console/base/time_format.h"
#include "console/core/text/shared_options.h"

/* Stores a Unix time in milliseconds, or 0 for "latest". */
const char *backup_options_parse_time(void *member, const char *word);

#define OPTION_SOURCE_CLUSTER                                                                      \
    "source-cluster", 0, "ID", "the cluster that wrote the backup, if the prefix has several",     \
        .position = 560
#define OPTION_VERIFY                                                                              \
    "verify", 0, nullptr, "also check each segment's manifest and sizes", .position = 570
#define OPTION_AT                                                                                  \
    "at", 0, "TIME", "use the newest restore point at or before this time: " TIME_FORMAT_USAGE,    \
        .parse = backup_options_parse_time, .position = 580
