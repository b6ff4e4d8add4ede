/* Resolves and validates the settings of consumer groups (KIP-848; Kafka's GroupConfig). */
#include <string.h>

#include "broker/config/config_internal.h"

enum { ASSIGNMENT_INTERVAL, HEARTBEAT_INTERVAL, SESSION_TIMEOUT, TIMING_COUNT };

static const struct timing {
    const char *name;
    const char *broker_default;
    const char *min;
    const char *max;
} TIMINGS[TIMING_COUNT] = {
    {.name = "consumer.assignment.interval.ms",
     "group.consumer.assignment.interval.ms",
     "group.consumer.min.assignment.interval.ms",
     "group.consumer.max.assignment.interval.ms"},
    {.name = "consumer.heartbeat.interval.ms",
     "group.consumer.heartbeat.interval.ms",
     "group.consumer.min.heartbeat.interval.ms",
     "group.consumer.max.heartbeat.interval.ms"},
    {.name = "consumer.session.timeout.ms",
     "group.consumer.session.timeout.ms",
     "group.consumer.min.session.timeout.ms",
     "group.consumer.max.session.timeout.ms"},
};

/* Returns `fallback` if `text` is NULL or malformed. */
static int32_t parse(const struct broker_settings *bs, const struct timing *timing,
                     const char *text, int32_t fallback)
{
    struct setting_value value;
    if (text == NULL || setting_parse(settings_table_find(bs->group_table, timing->name), text,
                                      &value, NULL) != ERR_NONE) {
        return fallback;
    }
    int32_t number = (int32_t)value.number;
    setting_value_free(&value);
    return number;
}

static int32_t clamp(const struct broker_settings *bs, const struct timing *timing, int32_t value)
{
    int32_t min = settings_int(bs->values, timing->min);
    int32_t max = settings_int(bs->values, timing->max);
    return value < min ? min : value > max ? max : value;
}

struct group_settings group_settings_resolve(const struct broker_settings *bs,
                                             config_override_of override_of, void *ctx)
{
    int32_t values[TIMING_COUNT];
    for (int i = 0; i < TIMING_COUNT; i++) {
        const struct timing *timing = &TIMINGS[i];
        const char *override = override_of != NULL ? override_of(ctx, timing->name) : NULL;
        values[i] =
            clamp(bs, timing,
                  parse(bs, timing, override, settings_int(bs->values, timing->broker_default)));
    }
    return (struct group_settings){.assignment_interval_ms = values[ASSIGNMENT_INTERVAL],
                                   .heartbeat_interval_ms = values[HEARTBEAT_INTERVAL],
                                   .session_timeout_ms = values[SESSION_TIMEOUT]};
}

static enum err check_bounds(const struct broker_settings *bs, const struct timing *timing,
                             const char *name, int32_t value, struct err_text *text)
{
    int32_t min = settings_int(bs->values, timing->min);
    int32_t max = settings_int(bs->values, timing->max);
    if (value >= min && value <= max) {
        return ERR_NONE;
    }
    err_set(text, "%s: %d must be between %s (%d) and %s (%d)", name, value, timing->min, min,
            timing->max, max);
    return ERR_INVALID;
}

enum err group_timing_check(const struct broker_settings *bs, const char *name, const char *value,
                            struct err_text *text)
{
    for (int i = 0; i < TIMING_COUNT; i++) {
        if (strcmp(name, TIMINGS[i].name) == 0 || strcmp(name, TIMINGS[i].broker_default) == 0) {
            return check_bounds(bs, &TIMINGS[i], name, parse(bs, &TIMINGS[i], value, -1), text);
        }
    }
    return ERR_NONE;
}

enum err group_settings_check(const struct group_settings *settings, struct err_text *text)
{
    if (settings->heartbeat_interval_ms < settings->session_timeout_ms) {
        return ERR_NONE;
    }
    err_set(text,
            "a consumer group's heartbeat interval (%d ms) must be shorter than its session "
            "timeout (%d ms)",
            settings->heartbeat_interval_ms, settings->session_timeout_ms);
    return ERR_INVALID;
}

const char *group_assignor_name(const char *configured)
{
    static const char *const NAMES[][2] = {
        {"uniform", "org.apache.kafka.coordinator.group.assignor.UniformAssignor"},
        {"range", "org.apache.kafka.coordinator.group.assignor.RangeAssignor"}};
    for (size_t i = 0; i < sizeof NAMES / sizeof NAMES[0]; i++) {
        if (strcmp(configured, NAMES[i][0]) == 0 || strcmp(configured, NAMES[i][1]) == 0) {
            return NAMES[i][0];
        }
    }
    return NULL;
}

const char *broker_settings_check_groups(const struct broker_settings *bs, struct err_text *text)
{
    for (int i = 0; i < TIMING_COUNT; i++) {
        const char *name = TIMINGS[i].broker_default;
        if (check_bounds(bs, &TIMINGS[i], name, settings_int(bs->values, name), text) != ERR_NONE) {
            return name;
        }
    }
    struct group_settings defaults = group_settings_resolve(bs, NULL, NULL);
    return group_settings_check(&defaults, text) != ERR_NONE
               ? TIMINGS[HEARTBEAT_INTERVAL].broker_default
               : NULL;
}
