/* Work that needs the CPU gets at most one thread per core. Work that waits for the device gets
 * twice num.io.threads, whatever the number of cores. */
#include "broker/config/disk_threads.h"

#include "broker/config/memory_plan.h"

enum {
    /* A unit's jobs open up to eight files, and all jobs may open an eighth as many files as the
     * segments keep open (env_conns_max). */
    SEGMENT_FILES_PER_UNIT = 64,
    CORES_PER_CLEANER = 4,
    CLEANER_MIN_BYTES = 4 << 20,
    CLEANER_DEFAULT_BYTES = 64 << 20, /* A smaller map would make large logs need more passes. */
    CLEANER_IO_BYTES = 2 << 20        /* The plan's disk buffers cover only the first cleaner. */
};

/* Returns `fallback` if the operator has not chosen a number. */
static int64_t chosen_threads(const struct settings *values, const char *name, int64_t fallback)
{
    struct setting_info info;
    bool overridden = settings_info_of(values, name, &info) && info.effective_text != info.text;
    return overridden || settings_is_set(values, name) ? settings_int(values, name) : fallback;
}

static int limit_threads(int64_t wanted, int64_t limit)
{
    return (int)MAX(MIN(wanted, limit), 1);
}

/* A node uses fewer threads than its settings allow if it has many log directories, little memory,
 * or an open file limit below 12,288. */
struct disk_threads disk_threads_plan(const struct broker_settings *bs, int cores,
                                      int segment_files_max)
{
    int units = segment_files_max > 0 ? segment_files_max / SEGMENT_FILES_PER_UNIT : INT32_MAX;
    units = MIN(units, DISK_THREADS_UNITS_MAX) / MAX((int)bs->log_dirs.count, 1);
    int io_units = limit_threads(settings_int(bs->values, "num.io.threads"), units);
    int read_units = limit_threads(memory_plan_value(bs, PLANNED_IO_THREADS), units);
    int cpu_threads = MAX(cores, 2);

    int64_t bytes = memory_plan_value(bs, PLANNED_COMPACTION_MAP);
    int64_t wanted = chosen_threads(bs->values, "log.cleaner.threads",
                                    MIN(cores / CORES_PER_CLEANER, bytes / CLEANER_DEFAULT_BYTES));
    int cleaners = limit_threads(wanted, MIN(units, bytes / CLEANER_MIN_BYTES));
    return (struct disk_threads){
        .writers = MIN(io_units, cpu_threads),
        .syncers = 2 * io_units,
        .cached_readers = MIN(read_units, cpu_threads),
        .disk_readers = 2 * read_units,
        .cleaners = cleaners,
        .bulk = (int)chosen_threads(bs->values, "num.recovery.threads.per.data.dir", 0),
        .cleaner_map_bytes = bytes - (int64_t)(cleaners - 1) * CLEANER_IO_BYTES};
}
