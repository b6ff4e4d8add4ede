/* Broker and topic settings, with the names, types and defaults of Apache Kafka 4.4.0.
 *
 * One table holds every key of Kafka's KafkaConfig and another every key of its LogConfig. Each
 * setting is implemented, ignored or unsupported; settings_table_macros.h defines these classes.
 *
 * After broker_settings_new, call broker_settings_load (config_loader.h), or broker_settings_set
 * and broker_settings_check. Read values that have no parsed field with the getters of
 * common/base/config.h. */
#pragma once

#include "broker/config/endpoints.h"
#include "broker/config/topic/topic_settings.h"

/* Maximum lengths of `listeners`, and of the voter and bootstrap server lists. */
enum { BROKER_LISTENERS_MAX = 8, BROKER_VOTERS_MAX = 15 };

enum broker_role { BROKER_ROLE_BROKER = 1 << 0, BROKER_ROLE_CONTROLLER = 1 << 1 };

/* How this node secures its connections to one listener of other nodes. A zeroed struct means
 * PLAINTEXT. Source: Kafka's ChannelBuilders.clientChannelBuilder. */
struct channel_config {
    const struct broker_settings *settings;
    char listener[ENDPOINT_NAME_BYTES]; /* Selects this node's listener.name.NAME.* settings. */
    enum security_protocol protocol;
};

struct broker_settings {
    struct settings *values;
    /* Returns the name to advertise in place of an empty host. If NULL, that is "localhost". */
    const char *(*host_name)(void);
    const char *working_dir; /* Resolves relative log directories. If NULL, they stay relative. */
    const char *config_file; /* The argument of --config, for messages, or NULL. */
    int64_t usable_memory_bytes; /* The limit for the memory plan, or 0 for none. */
    /* This field and the following ones are valid only after the settings have been checked. */
    int32_t node_id;
    unsigned roles; /* A bit mask of enum broker_role. */
    /* Bind addresses; the host "" means every interface. */
    struct endpoint_list listeners;
    /* The advertised broker listeners. Port 0 stands for whichever port the listener is bound
     * to. */
    struct endpoint_list advertised;
    struct endpoint_list advertised_controllers;
    /* The voters of the metadata quorum, from controller.quorum.voters. The list is empty if only
     * controller.quorum.bootstrap.servers is set. If neither is set, this node is the only voter;
     * its host is "" and its port 0 if it has no controller listener. */
    struct voter_list voters;
    bool voters_given; /* True if controller.quorum.voters is set. */
    /* The parsed value of controller.quorum.bootstrap.servers. The `name` of each entry is
     * empty. */
    struct endpoint_list bootstrap_servers;
    /* The name of the advertised listener for inter-broker traffic, or "" on a controller-only
     * node. */
    const char *inter_broker_listener;
    /* The names of the controller listeners. The list may be empty in a single-node cluster. */
    struct setting_list controller_listeners;
    struct channel_config inter_broker_channel; /* Zeroed on a controller-only node. */
    struct channel_config controller_channel;   /* Zeroed if there is no controller listener. */
    struct setting_list log_dirs; /* Absolute paths, as from Java's File.getAbsolutePath(). */
    struct setting_list log_dir_spellings; /* log_dirs, followed by the same as configured. */
    const char *metadata_dir;              /* metadata.log.dir, or else the first log directory. */
    /* The index of metadata_dir in log_dirs, or log_dirs.count if it is a separate directory. */
    int metadata_dir_index;
    const char *cluster_id; /* The value of cluster.id, or "" if it is not set. */
    /* The settings that differed from these at the last reload, separated by ", ", or NULL. */
    char *restart_settings;
    /* The remaining fields are private to the config module. */
    struct arena paths;
    const char **cordoned_dirs; /* The cordoned entries of log_dirs, sorted. */
    size_t cordoned_count;
    struct memory_plan *memory_plan;
    struct settings_table *broker_table;
    struct settings_table *group_table;
    struct settings_table *subscription_table; /* Of client metrics subscriptions. */
    struct settings_table *topic_table;
    /* What topic_setting_rows adds to topic_table and broker_table. Each ends with a NULL name. */
    struct setting_def *topic_defs, *synonym_defs;
    char *jaas_file;       /* The contents of the static JAAS file, or NULL. */
    char **topic_defaults; /* The default of each topic setting, in the order of topic_table. */
};

/* Returns true if `name` is a controller listener. Valid after broker_settings_check. */
bool broker_settings_is_controller_listener(const struct broker_settings *bs, const char *name);
bool broker_settings_has_authorizer(const struct broker_settings *bs);
/* Returns the principals in super.users, allocated from `arena`. */
struct setting_list broker_settings_super_users(const struct broker_settings *bs,
                                                struct arena *arena);
/* Returns true if the listener serves super users before the ACLs are loaded. */
bool broker_settings_starts_early(const struct broker_settings *bs, const char *listener);

struct channel_config channel_config_of(const struct broker_settings *bs, const char *listener,
                                        enum security_protocol protocol);
/* Returns the key under which `listener` reads the setting `name`, for use with the getters of
 * common/base/config.h and in messages. That is listener.name.LISTENER.MECHANISM.NAME if it is set,
 * else listener.name.LISTENER.NAME if it is set, else `name` itself. `mechanism` may be NULL. Case
 * is ignored in the prefix. The result is valid until the settings change (KIP-103). */
const char *listener_setting_key(const struct broker_settings *bs, const char *listener,
                                 const char *mechanism, const char *name);

struct broker_settings *broker_settings_new(void);
void broker_settings_free(struct broker_settings *bs);

/* Appends the comma-separated names of the static settings that are set but have no effect, and
 * returns their number. */
size_t broker_settings_list_ignored(const struct broker_settings *bs, struct bytes *names);

/* Recomputes the default topic settings and the memory plan. Call this after
 * settings_override() has applied a dynamic config change (KIP-226). */
void broker_settings_refresh(struct broker_settings *bs);
/* Removes all dynamic broker configs, so that only the static configuration remains. */
void broker_settings_clear_dynamic(struct broker_settings *bs);
/* Validates a dynamic broker config. `name` may have a listener prefix, and `layer` says whether
 * the change is per-broker or cluster-wide. Returns the same errors as topic_setting_check(), and
 * also ERR_INVALID if the setting cannot be changed dynamically at that level. */
enum err broker_settings_override_check(const struct broker_settings *bs, const char *name,
                                        enum setting_layer layer, const char *value,
                                        struct err_text *text);

/* Kafka's ConfigSource codes (KIP-226), in order of precedence. */
enum config_source {
    CONFIG_SOURCE_UNKNOWN = 0,
    CONFIG_SOURCE_TOPIC = 1,
    CONFIG_SOURCE_DYNAMIC_BROKER = 2,
    CONFIG_SOURCE_DYNAMIC_DEFAULT_BROKER = 3,
    CONFIG_SOURCE_STATIC_BROKER = 4,
    CONFIG_SOURCE_DEFAULT = 5,
    /* These two have the same precedence as CONFIG_SOURCE_TOPIC. */
    CONFIG_SOURCE_CLIENT_METRICS = 7,
    CONFIG_SOURCE_GROUP = 8,
};

enum { CONFIG_SYNONYMS_MAX = 12 };

struct config_synonym {
    const char *name;
    const char *value; /* NULL if the value is unset or sensitive. */
    enum config_source source;
};

/* One config entry, as DescribeConfigs reports it. The strings are valid until the settings change
 * or config_visitor.arena is freed. */
struct config_view {
    const struct setting_def *def;
    const char *name;
    const char *value; /* NULL if the value is unset or sensitive. */
    enum config_source source;
    bool read_only;
    bool sensitive;
    /* Kafka's ConfigType code: 1 boolean, 2 string, 3 int, 4 short, 5 long, 6 double, 7 list, 8
     * class or 9 password. */
    int8_t type;
    /* The value that each config source gives this setting, highest precedence first. */
    struct config_synonym synonyms[CONFIG_SYNONYMS_MAX];
    int synonym_count;
};

struct config_visitor {
    void (*visit)(void *ctx, const struct config_view *view);
    void *ctx;
    struct arena *arena; /* Memory for the normalized copies of config values. */
    /* Selects settings by name, even unlisted ones that Kafka lacks. NULL selects the listed. */
    bool (*is_named)(void *ctx, const char *name);
    /* Also lists the topic settings that Kafka lacks. That is not the default, because MirrorMaker
     * 2 copies every listed override, and Kafka refuses a topic with one of these. */
    bool lists_own_settings;
};

/* Returns a topic's or group's override of `name`, or NULL. A NULL callback means no overrides. */
typedef const char *(*config_override_of)(void *ctx, const char *name);

/* The next three functions call `visitor` for each config that DescribeConfigs reports. The first
 * covers this broker, the second the cluster-wide dynamic defaults, and the third a topic. Internal
 * configs are included only if they are set. Source: Kafka's ConfigHelper. */
void broker_configs_describe(const struct broker_settings *bs,
                             const struct config_visitor *visitor);
void cluster_configs_describe(const struct broker_settings *bs,
                              const struct config_visitor *visitor);
void topic_configs_describe(const struct broker_settings *bs, config_override_of override_of,
                            void *ctx, const struct config_visitor *visitor);
/* Stores in `out` the default of the topic setting at `index`, as a CreateTopics response reports
 * it. Settings are in name order, and internal ones are skipped. Returns false if `index` is out of
 * range. */
bool topic_config_default_at(const struct broker_settings *bs, size_t index,
                             struct config_view *out);

/* Returns the description of a setting, followed by a note if Barnabas does not implement the
 * setting. The result may be allocated from `arena`. */
const char *setting_documentation(const struct setting_def *def, struct arena *arena);
enum { HELP_COLUMNS = 80 };
/* Returns how many bytes of `text` fit in `width` columns, breaking at a space or after a comma. */
size_t help_line_length(const char *text, size_t width);
/* Emits the text of --help=settings line by line, without newlines. */
void broker_settings_help(const struct broker_settings *bs,
                          void (*line)(void *ctx, const char *line), void *ctx);
/* Appends the documentation of all settings to the manual page in `to`. */
void broker_settings_man(const struct broker_settings *bs, struct bytes *to);

/* Returns a topic's effective settings by applying its overrides to the broker's defaults. An
 * override that cannot be parsed, such as one that another version wrote, is ignored. */
struct topic_settings topic_settings_resolve(const struct broker_settings *bs,
                                             config_override_of override_of, void *ctx);
/* Validates a topic override. Returns ERR_NOT_FOUND for an unknown name, ERR_INVALID for a
 * malformed or out-of-range value, and ERR_UNSUPPORTED for a non-default value of an unsupported
 * setting. `text` never contains a password. */
enum err topic_setting_check(const struct broker_settings *bs, const char *name, const char *value,
                             struct err_text *text);
/* Checks the constraints between one topic's settings (LogConfig.validate). */
enum err topic_settings_check(const struct topic_settings *settings, struct err_text *text);
/* Returns the default value of a topic setting, or NULL if the setting is unknown or has no
 * default. The string is valid until the settings are checked or refreshed again. */
const char *topic_setting_default(const struct broker_settings *bs, const char *name);

/* Validates one override. Returns the errors of topic_setting_check(). */
enum err group_setting_check(const struct broker_settings *bs, const char *name, const char *value,
                             struct err_text *text);
void group_configs_describe(const struct broker_settings *bs, config_override_of override_of,
                            void *ctx, const struct config_visitor *visitor);

/* These work like their counterparts for topics, but an interval outside its limits gives
 * ERR_OUT_OF_RANGE. They run on the event loop. */
enum err subscription_setting_check(const struct broker_settings *bs, const char *name,
                                    const char *value, struct err_text *text);
void subscription_configs_describe(const struct broker_settings *bs, config_override_of override_of,
                                   void *ctx, const struct config_visitor *visitor);
