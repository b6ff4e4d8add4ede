/* Derives the sizes of a log directory's thread pools from the settings and the machine. Every
 * valid setting gives a usable result, because Kafka's values are chosen for other pools. */
#pragma once

#include "broker/config/broker_config.h"

/* The limit of num.io.threads and of log.cleaner.threads, each summed over the log directories. It
 * keeps these pools below 450 threads, a tenth of systemd's usual TasksMax. */
enum { DISK_THREADS_UNITS_MAX = 64 };

/* The most threads that one log directory may use. */
struct disk_threads {
    int writers;
    int syncers;
    int cached_readers;
    int disk_readers;
    int cleaners;
    int bulk;                  /* 0 for the pool's default */
    int64_t cleaner_map_bytes; /* for the offset maps of all the cleaners */
};

/* `cores` and `segment_files_max` (env_segment_files_max) are 0 if they are unknown. */
struct disk_threads disk_threads_plan(const struct broker_settings *bs, int cores,
                                      int segment_files_max);
