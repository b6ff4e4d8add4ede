/* The recent load on the device of a log directory, from all processes. A broker measures it
 * (broker/metrics/disk_monitor.h) and reports it among the directory's numbers. */
#pragma once

#include "common/base/prelude.h"

/* The values appear on the wire and in recordings. */
enum disk_verdict { DISK_VERDICT_UNKNOWN, DISK_BELOW_LIMIT, DISK_AT_LIMIT };

struct disk_load {
    int8_t verdict; /* enum disk_verdict */
    int64_t requests_per_second;
    int64_t bytes_per_second;
    int64_t wait_us; /* The mean time of a request, including its time in the queue. */
};
