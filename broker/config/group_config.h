/* The settings of individual groups. Source: Kafka's GroupConfig.
 *
 * A group's effective value is its override, or else the broker setting whose name has the prefix
 * "group.". An override outside this broker's group.*.min.* and group.*.max.* limits takes effect
 * as the nearest limit, and one that cannot be parsed is ignored. Every function takes a NULL
 * `override_of` to mean no overrides. */
#pragma once

#include "broker/config/broker_config.h"

/* The group protocols that are based on heartbeats alone. */
enum heartbeat_protocol {
    HEARTBEAT_PROTOCOL_CONSUMER, /* KIP-848 */
    HEARTBEAT_PROTOCOL_SHARE,    /* KIP-932 */
    HEARTBEAT_PROTOCOL_STREAMS,  /* KIP-1071 */
    HEARTBEAT_PROTOCOL_COUNT,
};

struct group_timing {
    int32_t assignment_interval_ms;
    int32_t heartbeat_interval_ms;
    int32_t session_timeout_ms;
};

enum share_offset_reset { SHARE_RESET_LATEST, SHARE_RESET_EARLIEST, SHARE_RESET_BY_DURATION };

/* Holds a topic name and its terminator, or one character more of a name that is too long. */
enum { DEAD_LETTER_TOPIC_BYTES = 251 };

/* The share.* and errors.deadletterqueue.* settings that a share partition uses. */
struct share_group_settings {
    enum share_offset_reset offset_reset;
    int64_t offset_reset_duration_ms; /* At least 0. Only for SHARE_RESET_BY_DURATION. */
    int32_t delivery_count_limit;
    int32_t partition_max_record_locks;
    int32_t record_lock_duration_ms;
    bool read_committed;
    bool renew_acknowledge_enable;
    bool dead_letter_copies_record;
    /* "" for none. The name is not validated, because Kafka accepts any that lacks a "__" prefix.
     */
    char dead_letter_topic[DEAD_LETTER_TOPIC_BYTES];
};

/* The streams.* settings. */
struct streams_group_settings {
    int32_t initial_rebalance_delay_ms;
    int32_t num_standby_replicas;
    int32_t task_offset_interval_ms;
    int64_t acceptable_recovery_lag; /* In offsets. */
    struct setting_list rack_aware_tags;
};

struct group_timing group_timing_resolve(const struct broker_settings *bs,
                                         enum heartbeat_protocol protocol,
                                         config_override_of override_of, void *ctx);
struct share_group_settings share_group_settings_resolve(const struct broker_settings *bs,
                                                         config_override_of override_of, void *ctx);
/* The tags are allocated from `arena`. */
struct streams_group_settings streams_group_settings_resolve(const struct broker_settings *bs,
                                                             config_override_of override_of,
                                                             void *ctx, struct arena *arena);

/* Checks the constraints between one group's settings. Returns ERR_INVALID with a message. */
enum err group_settings_check(const struct broker_settings *bs, config_override_of override_of,
                              void *ctx, struct err_text *text);
/* Returns the value for groups without an override, or NULL if there is none. */
const char *group_setting_default(const struct broker_settings *bs, const char *name);

/* Returns the static short name of a built-in assignor of `protocol`, given its short name or its
 * Java class. Returns NULL for any other name. */
const char *group_assignor_name(enum heartbeat_protocol protocol, const char *configured);
