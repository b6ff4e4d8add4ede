/* Each item has a range of values. The plan gives the items memory in proportion to their weights,
 * within those ranges, until all have their maximum or seven eighths of the limit are assigned. */
#include "broker/config/memory_plan.h"

#include "broker/config/azure_settings.h"
#include "broker/config/disk_threads.h"

#define PART_SIZE_SETTING "rsm.config.storage.s3.multipart.upload.part.size"

enum { KIB = 1 << 10, MIB = 1 << 20, POOL_THREADS_MAX = 128, REPLICA_FETCHERS_MAX = 16 };
static const int64_t PLAN_MAX_BYTES = INT64_C(1) << 50; /* Keeps sums from overflowing. */

enum {
    ON_BROKER = 1 << 0,
    ON_TIERING = 1 << 1,
    PER_LOG_DIR = 1 << 2,
    IS_COUNT =
        1 << 3, /* The value counts threads or downloads. Each may hold an encrypted chunk. */
    AT_START = 1 << 4, /* The module reads the value once, so dynamic configs do not change it. */
    /* A configured value is only an upper limit. Kafka's files tune these sizes for a Java heap,
     * and a smaller one merely takes more steps. */
    IS_CEILING = 1 << 5,
    LOAD_BUFFER = ON_BROKER | AT_START | IS_CEILING
};

static const struct planned_spec {
    const char *name;
    unsigned flags;
    int weight;
    int64_t unit_bytes; /* The memory for each unit of the value, such as the number of buffers. */
    int64_t min;
    int64_t max; /* For an item without a setting. */
    const char *setting;
    const char *count_setting; /* Multiplies unit_bytes. */
} PLANNED_SPECS[PLANNED_ITEMS] = {
    /* The first three are estimates, which no module enforces. */
    [PLANNED_PROCESS] = {"program, threads and log queue", 0, 0, 1, 8 * MIB, .max = 8 * MIB},
    [PLANNED_JOURNAL] = {"journal and disk buffers", PER_LOG_DIR, 2, 1, 2 * MIB, .max = 16 * MIB},
    [PLANNED_DECOMPRESSION] = {"decompression", ON_BROKER, 4, 1, 2 * MIB, .max = 128 * MIB},
    [PLANNED_CLIENTS] = {"clients", 0, 96, 1, 4 * MIB, .setting = "client.memory.max.bytes"},
    /* Each unit allows three reads at once, and a read holds one batch at a time. */
    [PLANNED_IO_THREADS] = {"log reads", ON_BROKER | PER_LOG_DIR | IS_CEILING, 4, 2 * MIB, 1,
                            .setting = "num.io.threads"},
    /* The pool of buffers and malloc keep one unit each. Small blocks and zstd share the third. */
    [PLANNED_FREE_BUFFERS] = {"free buffers", AT_START, 8, 3, 256 * KIB, .max = 32 * MIB},
    /* Administrators may fill the backlog twice over. */
    [PLANNED_AUDIT_BACKLOG] = {"audit backlog", AT_START, 2, 2, 256 * KIB, .max = 16 * MIB},
    [PLANNED_QUOTA_STATE] = {"quota state", AT_START, 1, 1, 256 * KIB, .max = 16 * MIB},
    /* One unit each for the class of access events, the other classes, and access_audit.c. */
    [PLANNED_HISTORY] = {"history", AT_START, 3, 3, 512 * KIB, .max = 4 * MIB},
    /* A topic or a group takes about 2 KiB. */
    [PLANNED_ACTIVITY] = {"past of topics and groups", ON_BROKER | AT_START, 4, 1, 256 * KIB,
                          .max = 42 * MIB},
    [PLANNED_TOPIC_CREATIONS] = {"topics to create", ON_BROKER, 1, 1, 256 * KIB, .max = 16 * MIB},
    [PLANNED_METADATA_CACHE] = {"Metadata responses", ON_BROKER | AT_START, 1, 1, 0,
                                .max = 32 * MIB},
    [PLANNED_BATCH_CACHE] = {"batch cache", ON_BROKER | AT_START, 2, 1, 256 * KIB,
                             .setting = "log.batch.cache.bytes"},
    [PLANNED_COMPACTION_MAP] = {"compaction maps", ON_BROKER | PER_LOG_DIR | IS_CEILING, 8, 1, MIB,
                                .setting = "log.cleaner.dedupe.buffer.size"},
    /* The value is one fetcher's window. This assumes that those of four leaders are full. */
    [PLANNED_REPLICA_FETCH] = {"replica fetches", ON_BROKER | IS_CEILING, 6, 4, MIB,
                               .setting = "replica.fetch.response.max.bytes"},
    [PLANNED_SHARE_READ_AHEAD] = {"share read-ahead", ON_BROKER, 2, 1, MIB, .max = 32 * MIB},
    [PLANNED_GROUP_LOAD] = {"loading groups", LOAD_BUFFER, 2, 1, 4 * KIB, 0,
                            "offsets.load.buffer.size", "offsets.topic.num.partitions"},
    [PLANNED_TRANSACTION_LOAD] = {"loading transactions", LOAD_BUFFER, 1, 1, 4 * KIB, 0,
                                  "transaction.state.log.load.buffer.size",
                                  "transaction.state.log.num.partitions"},
    [PLANNED_SHARE_LOAD] = {"loading share groups", LOAD_BUFFER, 1, 1, 4 * KIB, 0,
                            "share.coordinator.load.buffer.size",
                            "share.coordinator.state.topic.num.partitions"},
    /* An upload to S3 or Azure also holds a part. */
    [PLANNED_COPIER_THREADS] = {"uploads", ON_TIERING | IS_COUNT, 20, 2 * MIB, 1,
                                .setting = "remote.log.manager.copier.thread.pool.size"},
    /* A reader downloads whole indexes. A second thread keeps one slow object from stopping all. */
    [PLANNED_READER_THREADS] = {"remote reads", ON_TIERING | IS_COUNT, 12, 2 * MIB, 2,
                                .setting = "remote.log.reader.threads"},
    /* Half of these threads may verify objects, in blocks of 4 MiB. */
    [PLANNED_EXPIRATION_THREADS] = {"remote checks and backups", ON_TIERING | IS_COUNT, 4, 2 * MIB,
                                    2, .setting = "remote.log.manager.expiration.thread.pool.size"},
    [PLANNED_RESTORE_DOWNLOADS] = {"restores", ON_TIERING | IS_COUNT, 4, 5 * MIB, 1, .max = 4},
    [PLANNED_READER_CACHE] = {"remote reader cache", ON_TIERING, 20, 1, 2 * MIB,
                              .setting = "remote.log.reader.cache.bytes"},
    [PLANNED_INDEX_CACHE] = {"remote index cache", ON_TIERING | IS_CEILING, 5, 1, 512 * KIB,
                             .setting = "remote.log.index.file.cache.total.size.bytes"},
    /* One request at a time may exceed the clients' budget. It uses what the others leave. */
    [PLANNED_LARGEST_REQUEST] = {"left for partitions, page cache and one large request", 0, 0, 0,
                                 0, .setting = "socket.request.max.bytes"},
};

/* With 6 GiB and one log directory, the plan lowers no default. Below 400 MiB, the default of
 * socket.request.max.bytes is a quarter of the memory. A log directory on tmpfs counts towards the
 * limit of the cgroup, which the plan does not allow for. */
struct memory_plan {
    int64_t limit_bytes;
    struct planned_range {
        int64_t min, max, value;
        int64_t unit_bytes; /* 0 if the item is not counted on this node. */
        bool is_set;
        bool is_pinned; /* The value has been in use since the start. */
    } items[PLANNED_ITEMS];
};

enum plan_mode { STATIC_SETTINGS, DYNAMIC_AS_GIVEN, DYNAMIC_AS_CEILINGS };

int32_t memory_plan_replica_fetchers(const struct broker_settings *bs)
{
    return MIN(settings_int(bs->values, "num.replica.fetchers"), REPLICA_FETCHERS_MAX);
}

static int64_t planned_unit_bytes(const struct broker_settings *bs, enum planned_item item)
{
    const struct planned_spec *spec = &PLANNED_SPECS[item];
    const struct settings *values = bs->values;
    if (((spec->flags & (ON_BROKER | ON_TIERING)) && !(bs->roles & BROKER_ROLE_BROKER)) ||
        ((spec->flags & ON_TIERING) &&
         !settings_bool(values, "remote.log.storage.system.enable"))) {
        return 0;
    }
    int64_t bytes = spec->unit_bytes;
    if (item == PLANNED_COPIER_THREADS &&
        settings_is_set(values, "rsm.config.storage.s3.bucket.name")) {
        bytes += settings_int(values, PART_SIZE_SETTING);
    } else if (item == PLANNED_COPIER_THREADS && settings_is_set(values, AZURE_CONTAINER_SETTING)) {
        bytes += settings_int(values, AZURE_BLOCK_SIZE_SETTING);
    }
    if ((spec->flags & IS_COUNT) && settings_bool(values, "rsm.config.encryption.enabled")) {
        bytes += settings_int(values, "rsm.config.chunk.size");
    }
    bytes *= item == PLANNED_REPLICA_FETCH ? memory_plan_replica_fetchers(bs) : 1;
    bytes *= spec->flags & PER_LOG_DIR ? (int64_t)bs->log_dirs.count : 1;
    return bytes * (spec->count_setting != NULL ? settings_int(values, spec->count_setting) : 1);
}

static int64_t parse_valid_number(const struct setting_def *def, const char *text)
{
    struct setting_value value;
    enum err error = setting_parse(def, text, &value, NULL);
    ASSERT(error == ERR_NONE);
    int64_t number = value.number;
    setting_value_free(&value);
    return number;
}

static int64_t planned_count_max(const struct broker_settings *bs, enum planned_item item)
{
    if (item == PLANNED_IO_THREADS) {
        return DISK_THREADS_UNITS_MAX / (int64_t)MAX(bs->log_dirs.count, 1U);
    }
    return PLANNED_SPECS[item].flags & IS_COUNT ? POOL_THREADS_MAX : INT64_MAX;
}

static struct planned_range planned_range_of(const struct broker_settings *bs,
                                             const struct memory_plan *plan, enum planned_item item,
                                             enum plan_mode mode)
{
    const struct planned_spec *spec = &PLANNED_SPECS[item];
    struct planned_range range = {
        .min = spec->min, .max = spec->max, .unit_bytes = planned_unit_bytes(bs, item)};
    struct setting_info info;
    bool is_exact = false;
    if (spec->setting != NULL && settings_info_of(bs->values, spec->setting, &info)) {
        bool is_dynamic = mode != STATIC_SETTINGS && info.effective_text != info.text;
        range.max = parse_valid_number(info.def, is_dynamic ? info.effective_text : info.text);
        range.is_set = range.max > 0 && (is_dynamic || info.source != SETTING_FROM_DEFAULT);
        /* Files often spell out defaults, and controllers get values that are meant for brokers. */
        is_exact = range.max != parse_valid_number(info.def, info.def->default_text) &&
                   ((bs->roles & BROKER_ROLE_BROKER) || item != PLANNED_CLIENTS) &&
                   !(spec->flags & IS_CEILING) && !(is_dynamic && mode == DYNAMIC_AS_CEILINGS);
    }
    int64_t limit = plan->limit_bytes;
    if (item == PLANNED_CLIENTS && range.max == 0) {
        const int64_t usual = INT64_C(2) << 30;
        range.max = limit < INT64_MAX ? MAX(limit / 4, MIN(limit / 2, usual)) : usual;
    } else if (item == PLANNED_INDEX_CACHE) { /* Kafka's default is meant for a cache on disk. */
        range.max = MIN(range.max, plan->items[PLANNED_READER_CACHE].max / 4);
    } else if (item == PLANNED_REPLICA_FETCH) { /* More fetchers never prevent a start. */
        range.min /= memory_plan_replica_fetchers(bs);
    } else if (item == PLANNED_LARGEST_REQUEST) {
        range.min = MAX(limit / 4, settings_long(bs->values, "message.max.bytes") + MIB);
    }
    range.max = MIN(range.max, planned_count_max(bs, item));
    range.max = MIN(range.max, PLAN_MAX_BYTES / MAX(range.unit_bytes, 1));
    bool is_unused = range.unit_bytes == 0 && spec->unit_bytes > 0;
    range.min = is_exact || is_unused ? range.max : MIN(range.min, range.max);
    return range;
}

/* Sets all values, and returns the bytes that they take. */
static int64_t distribute_memory(struct memory_plan *plan, int64_t bytes_per_weight)
{
    int64_t total_bytes = 0;
    for (enum planned_item i = 0; i < PLANNED_ITEMS; i++) {
        struct planned_range *range = &plan->items[i];
        int64_t share = bytes_per_weight * PLANNED_SPECS[i].weight / MAX(range->unit_bytes, 1);
        range->value = range->is_pinned ? range->value : MAX(range->min, MIN(share, range->max));
        total_bytes += range->value * range->unit_bytes;
    }
    return total_bytes;
}

/* Returns the bytes of the smallest possible plan. A dynamic mode revises the plan in `plan`. */
static int64_t solve_memory_plan(const struct broker_settings *bs, struct memory_plan *plan,
                                 enum plan_mode mode)
{
    int64_t limit = settings_long(bs->values, "node.memory.max.bytes");
    limit = limit > 0 ? limit : bs->usable_memory_bytes;
    plan->limit_bytes = limit = limit > 0 ? limit : INT64_MAX;
    for (enum planned_item i = 0; i < PLANNED_ITEMS; i++) {
        if (mode != STATIC_SETTINGS && (PLANNED_SPECS[i].flags & AT_START)) {
            plan->items[i].is_pinned = true;
        } else {
            plan->items[i] = planned_range_of(bs, plan, i, mode);
        }
    }
    int64_t min_bytes = distribute_memory(plan, 0);
    int64_t level = 0;
    for (int64_t step = PLAN_MAX_BYTES; step >= KIB; step /= 2) {
        level += distribute_memory(plan, level + step) <= limit - limit / 8 ? step : 0;
    }
    distribute_memory(plan, level);
    return min_bytes;
}

void memory_plan_refresh(struct broker_settings *bs)
{
    struct memory_plan *plan = bs->memory_plan = mem_realloc(bs->memory_plan, sizeof *plan);
    solve_memory_plan(bs, plan, STATIC_SETTINGS);
    solve_memory_plan(
        bs, plan, memory_plan_excess_bytes(bs, NULL) > 0 ? DYNAMIC_AS_CEILINGS : DYNAMIC_AS_GIVEN);
}

int64_t memory_plan_value(const struct broker_settings *bs, enum planned_item item)
{
    return bs->memory_plan->items[item].value;
}

size_t memory_plan_decompressed_batch_bytes(const struct broker_settings *bs)
{
    int64_t spare_bytes = bs->memory_plan->limit_bytes / 8;
    return spare_bytes < PLANNED_SPECS[PLANNED_DECOMPRESSION].max ? (size_t)spare_bytes : INT32_MAX;
}

int16_t memory_plan_topic_mib(const struct broker_settings *bs)
{
    int64_t mib = bs->memory_plan->limit_bytes / 8 / MIB;
    return (int16_t)(bs->memory_plan->limit_bytes < INT64_MAX ? MIN(mib, INT16_MAX) : 0);
}

enum planned_item memory_plan_find(const char *setting)
{
    enum planned_item i = 0;
    while (i < PLANNED_ITEMS &&
           (PLANNED_SPECS[i].setting == NULL || strcmp(PLANNED_SPECS[i].setting, setting) != 0)) {
        i++;
    }
    return i;
}

static const char *memory_limit_source(const struct broker_settings *bs)
{
    return settings_long(bs->values, "node.memory.max.bytes") > 0 ? "node.memory.max.bytes"
                                                                  : "the cgroup or machine";
}

int64_t memory_plan_excess_bytes(const struct broker_settings *bs, struct err_text *text)
{
    struct memory_plan plan;
    solve_memory_plan(bs, &plan, STATIC_SETTINGS);
    int64_t min_bytes = solve_memory_plan(bs, &plan, DYNAMIC_AS_GIVEN);
    if (min_bytes <= plan.limit_bytes) {
        return 0;
    }
    LOCAL_BYTES(remedy);
    bytes_printf(&remedy, "raise that limit");
    for (enum planned_item i = 0; i < PLANNED_ITEMS; i++) {
        const struct planned_range *range = &plan.items[i];
        if (range->is_set && range->unit_bytes > 0 && range->min > PLANNED_SPECS[i].min) {
            bytes_printf(&remedy, ", or lower %s (%" PRId64 " MiB)", PLANNED_SPECS[i].setting,
                         howmany(range->min * range->unit_bytes, MIB));
        }
    }
    if (plan.items[PLANNED_COPIER_THREADS].unit_bytes > 0) {
        bytes_printf(
            &remedy, "%s%s%s, or unset remote.log.storage.system.enable",
            settings_is_set(bs->values, PART_SIZE_SETTING) ? ", or lower " PART_SIZE_SETTING : "",
            settings_is_set(bs->values, AZURE_BLOCK_SIZE_SETTING)
                ? ", or lower " AZURE_BLOCK_SIZE_SETTING
                : "",
            settings_bool(bs->values, "rsm.config.encryption.enabled")
                ? ", or lower rsm.config.chunk.size"
                : "");
    }
    err_set(text,
            "the settings need at least %" PRId64 " MiB of memory, but %s allows %" PRId64
            " MiB: %s",
            howmany(min_bytes, MIB), memory_limit_source(bs), plan.limit_bytes / MIB,
            (const char *)remedy.data);
    return min_bytes - plan.limit_bytes;
}

void memory_plan_warn(const struct broker_settings *bs, const struct logger *logger)
{
    for (enum planned_item i = 0; i < PLANNED_ITEMS; i++) {
        const struct planned_range *range = &bs->memory_plan->items[i];
        if (range->is_set && range->value < range->max) {
            logger_warn(logger,
                        "settings: %s is lowered to %" PRId64 ", because %s allows only %" PRId64
                        " MiB of memory; raise that limit, or remove the setting",
                        PLANNED_SPECS[i].setting, range->value, memory_limit_source(bs),
                        bs->memory_plan->limit_bytes / MIB);
        }
    }
}

void memory_plan_print(const struct broker_settings *bs, struct bytes *out)
{
    int64_t left_bytes = bs->memory_plan->limit_bytes;
    bytes_printf(out, "memory plan for the %" PRId64 " MiB that %s allows:\n", left_bytes / MIB,
                 memory_limit_source(bs));
    for (enum planned_item i = 0; i < PLANNED_ITEMS; i++) {
        const struct planned_spec *spec = &PLANNED_SPECS[i];
        const struct planned_range *range = &bs->memory_plan->items[i];
        int64_t bytes = range->value * range->unit_bytes;
        left_bytes -= bytes;
        if (i == PLANNED_LARGEST_REQUEST) {
            bytes = left_bytes;
        } else if (range->unit_bytes == 0) {
            continue;
        }
        bytes_printf(out, "%10.1f MiB  %s", (double)bytes / MIB, spec->name);
        if (spec->setting != NULL) {
            bytes_printf(out, " (%s=%" PRId64 ")", spec->setting, range->value);
        }
        bytes_printf(out, "\n");
    }
}
