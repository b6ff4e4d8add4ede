#include "broker/config/group_config.h"

#include "broker/config/config_internal.h"
#include "common/base/iso_duration.h"

#define BROKER_PREFIX "group."

/* The numeric settings. The first three of each protocol are in the order of struct group_timing.
 */
enum { ASSIGNMENT_INTERVAL, HEARTBEAT_INTERVAL, SESSION_TIMEOUT, TIMING_COUNT };
enum {
    DELIVERY_COUNT_LIMIT = TIMING_COUNT * HEARTBEAT_PROTOCOL_COUNT,
    MAX_RECORD_LOCKS,
    RECORD_LOCK_DURATION,
    INITIAL_REBALANCE_DELAY,
    STANDBY_REPLICAS,
    TASK_OFFSET_INTERVAL,
    RECOVERY_LAG,
    NUMBER_COUNT,
};

/* The names of the broker settings with the default and the limits. A limit may be NULL. */
static const struct number {
    const char *broker_name;
    const char *min;
    const char *max;
} NUMBERS[NUMBER_COUNT] = {
    {"group.consumer.assignment.interval.ms", .min = "group.consumer.min.assignment.interval.ms",
     "group.consumer.max.assignment.interval.ms"},
    {"group.consumer.heartbeat.interval.ms", .min = "group.consumer.min.heartbeat.interval.ms",
     "group.consumer.max.heartbeat.interval.ms"},
    {"group.consumer.session.timeout.ms", .min = "group.consumer.min.session.timeout.ms",
     "group.consumer.max.session.timeout.ms"},
    {"group.share.assignment.interval.ms", .min = "group.share.min.assignment.interval.ms",
     "group.share.max.assignment.interval.ms"},
    {"group.share.heartbeat.interval.ms", .min = "group.share.min.heartbeat.interval.ms",
     "group.share.max.heartbeat.interval.ms"},
    {"group.share.session.timeout.ms", .min = "group.share.min.session.timeout.ms",
     "group.share.max.session.timeout.ms"},
    {"group.streams.assignment.interval.ms", .min = "group.streams.min.assignment.interval.ms",
     "group.streams.max.assignment.interval.ms"},
    {"group.streams.heartbeat.interval.ms", .min = "group.streams.min.heartbeat.interval.ms",
     "group.streams.max.heartbeat.interval.ms"},
    {"group.streams.session.timeout.ms", .min = "group.streams.min.session.timeout.ms",
     "group.streams.max.session.timeout.ms"},
    [DELIVERY_COUNT_LIMIT] = {"group.share.delivery.count.limit",
                              .min = "group.share.min.delivery.count.limit",
                              "group.share.max.delivery.count.limit"},
    [MAX_RECORD_LOCKS] = {"group.share.partition.max.record.locks",
                          .min = "group.share.min.partition.max.record.locks",
                          "group.share.max.partition.max.record.locks"},
    [RECORD_LOCK_DURATION] = {"group.share.record.lock.duration.ms",
                              .min = "group.share.min.record.lock.duration.ms",
                              "group.share.max.record.lock.duration.ms"},
    [INITIAL_REBALANCE_DELAY] = {.broker_name = "group.streams.initial.rebalance.delay.ms"},
    [STANDBY_REPLICAS] = {"group.streams.num.standby.replicas",
                          .max = "group.streams.max.standby.replicas"},
    [TASK_OFFSET_INTERVAL] = {"group.streams.task.offset.interval.ms",
                              .min = "group.streams.min.task.offset.interval.ms"},
    [RECOVERY_LAG] = {.broker_name = "group.streams.acceptable.recovery.lag"},
};

static const char *const PROTOCOL_NAMES[HEARTBEAT_PROTOCOL_COUNT] = {"consumer", "share",
                                                                     "streams"};

static const struct {
    enum heartbeat_protocol protocol;
    const char *name;
    const char *class_name;
} ASSIGNORS[] = {
    {HEARTBEAT_PROTOCOL_CONSUMER, "uniform", "assignor.UniformAssignor"},
    {HEARTBEAT_PROTOCOL_CONSUMER, "range", "assignor.RangeAssignor"},
    {HEARTBEAT_PROTOCOL_SHARE, "simple", "assignor.SimpleAssignor"},
    {HEARTBEAT_PROTOCOL_STREAMS, "sticky", "streams.assignor.StickyTaskAssignor"},
};

struct group {
    const struct broker_settings *bs;
    config_override_of override_of;
    void *ctx;
};

/* Returns false if the group has no valid override of `name`. Otherwise the caller frees `out`. */
static bool read_override(const struct group *group, const char *name, struct setting_value *out)
{
    const char *text = group->override_of != NULL ? group->override_of(group->ctx, name) : NULL;
    return text != NULL && setting_parse(settings_table_find(group->bs->group_table, name), text,
                                         out, NULL) == ERR_NONE;
}

static int64_t clamp(const struct broker_settings *bs, const struct number *number, int64_t value)
{
    int64_t min = number->min != NULL ? settings_long(bs->values, number->min) : value;
    int64_t max = number->max != NULL ? settings_long(bs->values, number->max) : INT64_MAX;
    return value < min ? min : value > max ? max : value;
}

static int64_t number_of(const struct group *group, int index)
{
    const struct number *number = &NUMBERS[index];
    struct setting_value value;
    if (!read_override(group, number->broker_name + strlen(BROKER_PREFIX), &value)) {
        return clamp(group->bs, number, settings_long(group->bs->values, number->broker_name));
    }
    int64_t result = clamp(group->bs, number, value.number);
    setting_value_free(&value);
    return result;
}

static bool flag_of(const struct group *group, const char *name, bool flag)
{
    struct setting_value value;
    if (read_override(group, name, &value)) {
        flag = value.flag;
        setting_value_free(&value);
    }
    return flag;
}

/* Copies a string override, cut to `size`, or "" if there is none. */
static void copy_string(const struct group *group, const char *name, char *to, size_t size)
{
    struct setting_value value;
    to[0] = '\0';
    if (read_override(group, name, &value)) {
        snprintf(to, size, "%s", value.string);
        setting_value_free(&value);
    }
}

struct group_timing group_timing_resolve(const struct broker_settings *bs,
                                         enum heartbeat_protocol protocol,
                                         config_override_of override_of, void *ctx)
{
    ASSERT(protocol < HEARTBEAT_PROTOCOL_COUNT);
    const struct group group = {bs, override_of, ctx};
    int first = (int)protocol * TIMING_COUNT;
    return (struct group_timing){
        .assignment_interval_ms = (int32_t)number_of(&group, first + ASSIGNMENT_INTERVAL),
        .heartbeat_interval_ms = (int32_t)number_of(&group, first + HEARTBEAT_INTERVAL),
        .session_timeout_ms = (int32_t)number_of(&group, first + SESSION_TIMEOUT)};
}

bool share_offset_reset_parse(const char *text, struct share_group_settings *out)
{
    static const char PREFIX[] = "by_duration:";
    if (starts_with(text, PREFIX) &&
        iso_duration_parse(text + strlen(PREFIX), &out->offset_reset_duration_ms)) {
        out->offset_reset = SHARE_RESET_BY_DURATION;
        return true;
    }
    out->offset_reset = strcmp(text, "earliest") == 0 ? SHARE_RESET_EARLIEST : SHARE_RESET_LATEST;
    return out->offset_reset == SHARE_RESET_EARLIEST || strcmp(text, "latest") == 0;
}

struct share_group_settings share_group_settings_resolve(const struct broker_settings *bs,
                                                         config_override_of override_of, void *ctx)
{
    const struct group group = {bs, override_of, ctx};
    struct share_group_settings settings = {
        .delivery_count_limit = (int32_t)number_of(&group, DELIVERY_COUNT_LIMIT),
        .partition_max_record_locks = (int32_t)number_of(&group, MAX_RECORD_LOCKS),
        .record_lock_duration_ms = (int32_t)number_of(&group, RECORD_LOCK_DURATION),
        .renew_acknowledge_enable = flag_of(&group, "share.renew.acknowledge.enable", true),
        .dead_letter_copies_record =
            flag_of(&group, "errors.deadletterqueue.copy.record.enable", false)};
    struct setting_value value;
    if (read_override(&group, "share.auto.offset.reset", &value)) {
        share_offset_reset_parse(value.string, &settings);
        setting_value_free(&value);
    }
    char level[sizeof "read_uncommitted"];
    copy_string(&group, "share.isolation.level", level, sizeof level);
    settings.read_committed = strcmp(level, "read_committed") == 0;
    copy_string(&group, "errors.deadletterqueue.topic.name", settings.dead_letter_topic,
                sizeof settings.dead_letter_topic);
    return settings;
}

struct streams_group_settings streams_group_settings_resolve(const struct broker_settings *bs,
                                                             config_override_of override_of,
                                                             void *ctx, struct arena *arena)
{
    const struct group group = {bs, override_of, ctx};
    struct setting_value value;
    bool overridden = read_override(&group, "streams.rack.aware.assignment.tags", &value);
    struct setting_list tags = setting_list_copy(
        overridden ? value.list
                   : settings_list(bs->values, "group.streams.rack.aware.assignment.tags"),
        arena);
    if (overridden) {
        setting_value_free(&value);
    }
    return (struct streams_group_settings){
        .initial_rebalance_delay_ms = (int32_t)number_of(&group, INITIAL_REBALANCE_DELAY),
        .num_standby_replicas = (int32_t)number_of(&group, STANDBY_REPLICAS),
        .task_offset_interval_ms = (int32_t)number_of(&group, TASK_OFFSET_INTERVAL),
        .acceptable_recovery_lag = number_of(&group, RECOVERY_LAG),
        .rack_aware_tags = tags};
}

static enum err check_limits(const struct broker_settings *bs, const struct number *number,
                             const char *name, int64_t value, struct err_text *text)
{
    bool low = number->min != NULL && value < settings_long(bs->values, number->min);
    if (!low && (number->max == NULL || value <= settings_long(bs->values, number->max))) {
        return ERR_NONE;
    }
    const char *limit = low ? number->min : number->max;
    return ERR_FAIL(text, ERR_INVALID, "%s: %" PRId64 " must be at %s %s (%" PRId64 ")", name,
                    value, low ? "least" : "most", limit, settings_long(bs->values, limit));
}

enum err group_limits_check(const struct broker_settings *bs, const char *name, const char *value,
                            struct err_text *text)
{
    enum err error = ERR_NONE;
    for (const struct number *number = NUMBERS; number < NUMBERS + NUMBER_COUNT; number++) {
        const char *group_name = number->broker_name + strlen(BROKER_PREFIX);
        struct setting_value parsed;
        if ((strcmp(name, number->broker_name) == 0 || strcmp(name, group_name) == 0) &&
            setting_parse(settings_table_find(bs->group_table, group_name), value, &parsed, NULL) ==
                ERR_NONE) {
            error = check_limits(bs, number, name, parsed.number, text);
            setting_value_free(&parsed);
        }
    }
    return error;
}

/* Returns the protocol whose heartbeat interval is too long, or HEARTBEAT_PROTOCOL_COUNT. */
static enum heartbeat_protocol check_intervals(const struct group *group, struct err_text *text)
{
    enum heartbeat_protocol protocol = 0;
    for (; protocol < HEARTBEAT_PROTOCOL_COUNT; protocol++) {
        struct group_timing timing =
            group_timing_resolve(group->bs, protocol, group->override_of, group->ctx);
        if (timing.heartbeat_interval_ms >= timing.session_timeout_ms) {
            err_set(text,
                    "a %s group's heartbeat interval (%d ms) must be shorter than its session "
                    "timeout (%d ms)",
                    PROTOCOL_NAMES[protocol], timing.heartbeat_interval_ms,
                    timing.session_timeout_ms);
            break;
        }
    }
    return protocol;
}

enum err group_settings_check(const struct broker_settings *bs, config_override_of override_of,
                              void *ctx, struct err_text *text)
{
    const struct group group = {bs, override_of, ctx};
    return check_intervals(&group, text) == HEARTBEAT_PROTOCOL_COUNT ? ERR_NONE : ERR_INVALID;
}

const char *group_broker_synonym(const struct broker_settings *bs, const char *name)
{
    char synonym[80];
    snprintf(synonym, sizeof synonym, BROKER_PREFIX "%s", name);
    const struct setting_def *def = settings_table_find(
        bs->broker_table,
        strcmp(name, "streams.assignor.name") == 0 ? "group.streams.assignors" : synonym);
    return def != NULL ? def->name : NULL;
}

const char *group_setting_default(const struct broker_settings *bs, const char *name)
{
    const struct setting_def *def = settings_table_find(bs->group_table, name);
    const char *synonym = def != NULL ? group_broker_synonym(bs, name) : NULL;
    struct setting_info info;
    if (synonym != NULL && settings_info_of(bs->values, synonym, &info)) {
        return info.effective_text;
    }
    return def != NULL ? def->default_text : NULL;
}

const char *group_assignor_name(enum heartbeat_protocol protocol, const char *configured)
{
    static const char PACKAGE[] = "org.apache.kafka.coordinator.group.";
    const char *class_name = starts_with(configured, PACKAGE) ? configured + strlen(PACKAGE) : "";
    int at = FIND_INDEX(i, ARRAY_LENGTH(ASSIGNORS),
                        ASSIGNORS[i].protocol == protocol &&
                            (strcmp(configured, ASSIGNORS[i].name) == 0 ||
                             strcmp(class_name, ASSIGNORS[i].class_name) == 0));
    return at >= 0 ? ASSIGNORS[at].name : NULL;
}

static bool check_assignors(const struct broker_settings *bs, enum heartbeat_protocol protocol,
                            const char *name, struct err_text *text)
{
    static const char *const EXPECTED[] = {"uniform, range or both", "simple", "sticky"};
    struct setting_list list = settings_list(bs->values, name);
    bool valid = list.count == 1 || (list.count == 2 && protocol == HEARTBEAT_PROTOCOL_CONSUMER);
    for (size_t i = 0; i < list.count; i++) {
        valid &= group_assignor_name(protocol, list.items[i]) != NULL;
    }
    if (!valid) {
        err_set(text, "%s is not valid (expected %s; Java plug-ins cannot be loaded)", name,
                EXPECTED[protocol]);
    }
    return valid;
}

const char *broker_settings_check_groups(const struct broker_settings *bs, struct err_text *text)
{
    static const char *const LISTS[] = {[HEARTBEAT_PROTOCOL_CONSUMER] = "group.consumer.assignors",
                                        [HEARTBEAT_PROTOCOL_SHARE] = "group.share.assignors",
                                        [HEARTBEAT_PROTOCOL_STREAMS] = "group.streams.assignors"};
    for (enum heartbeat_protocol protocol = 0; protocol < HEARTBEAT_PROTOCOL_COUNT; protocol++) {
        if (!check_assignors(bs, protocol, LISTS[protocol], text)) {
            return LISTS[protocol];
        }
    }
    for (const struct number *number = NUMBERS; number < NUMBERS + NUMBER_COUNT; number++) {
        const char *name = number->broker_name;
        if (check_limits(bs, number, name, settings_long(bs->values, name), text) != ERR_NONE) {
            return name;
        }
    }
    enum heartbeat_protocol protocol = check_intervals(&(struct group){.bs = bs}, text);
    return protocol < HEARTBEAT_PROTOCOL_COUNT
               ? NUMBERS[protocol * TIMING_COUNT + HEARTBEAT_INTERVAL].broker_name
               : NULL;
}
