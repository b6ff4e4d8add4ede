/* IncrementalAlterConfigs (KIP-339), and AlterConfigs, which replaces all settings of a resource.
 * Each resource succeeds or fails as a whole. Errors take precedence as in Kafka: a malformed
 * request, then an invalid value, then a missing topic. */
#include "broker/config/login_settings.h"
#include "broker/config/resource_config.h"
#include "broker/config/sasl_config.h"
#include "broker/controller/brokers/broker_failover.h"
#include "broker/controller/group_config_limit.h"
#include "broker/controller/security/policies.h"
#include "broker/controller/security/user_groups.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/default_replication.h"
#include "broker/controller/topics/mirror_topics.h"
#include "broker/controller/topics/restore_points.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_configs.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/string_codec.h"
#include "common/wire/topic_name.h"

enum { VALUE_BYTES_MAX = INT16_MAX }; /* Kafka's limit: the maximum length of a protocol string */
enum { REQUEST_CONFIG_BYTES_MAX = 2 << 20, ORDINARY_KEY_BYTES_MAX = 64 };
enum { ORDINARY_VALUE_BYTES_MAX = 64 }; /* for each partition of a topic */
enum { RESOURCE_CONFIGS_MAX = 1000, RESOURCE_CONFIG_BYTES_MAX = 1 << 20 };

enum operation { SET = 0, DELETE = 1, APPEND = 2, SUBTRACT = 3 };

enum kafka_error config_check(const struct controller *controller, enum image_resource type,
                              const char *name, const char *key, const char *value,
                              struct err_text *text)
{
    const struct controller_config_hooks *hooks = &controller->config.config_hooks;
    size_t value_bytes = wire_str_encoded_size(wire_str(value));
    if (value_bytes > VALUE_BYTES_MAX) {
        return ERR_FAIL(text, KAFKA_INVALID_CONFIG,
                        "%s: the value exceeds the limit of %d bytes (got %zu)", key,
                        VALUE_BYTES_MAX, value_bytes);
    }
    if (type == IMAGE_RESOURCE_BROKER && strcmp(key, "cordoned.log.dirs") == 0 &&
        image_feature_level(controller->image, "metadata.version") < METADATA_VERSION_4_3_IV0) {
        return ERR_FAIL(
            text, KAFKA_INVALID_CONFIG,
            "%s needs metadata.version 4.3-IV0; run: barnabas cluster alter --upgrade-feature "
            "metadata.version=30",
            key);
    }
    RETURN_IF_ERROR(restore_points_check_config(controller, type, name, key, value, text));
    if (type == IMAGE_RESOURCE_TOPIC) {
        RETURN_IF_ERROR(mirror_topics_check_config(controller, name, key, value, text));
    }
    enum kafka_error error = elr_check_config(controller->image, type, name, key, value, text);
    if (error != 0 || hooks->check == NULL) {
        return error;
    }
    return hooks->check(hooks->ctx, type, name, key, value, text);
}

enum kafka_error configs_check_combination(const struct controller *controller,
                                           enum image_resource type, const char *name,
                                           const struct record_list *records, size_t from,
                                           struct err_text *text)
{
    const struct controller_config_hooks *hooks = &controller->config.config_hooks;
    if (hooks->check_combination == NULL || records->count == from) {
        return 0;
    }
    struct image *next_image = controller_image_with(controller, records, from);
    if (next_image == NULL) {
        return ERR_FAIL(text, KAFKA_UNKNOWN_SERVER_ERROR,
                        "internal controller error; see the controller's log for details");
    }
    enum kafka_error error = hooks->check_combination(hooks->ctx, next_image, type, name, text);
    image_free(next_image);
    return error;
}

enum kafka_error config_check_size(int32_t count, size_t bytes, struct err_text *text)
{
    if (count > RESOURCE_CONFIGS_MAX || bytes > RESOURCE_CONFIG_BYTES_MAX) {
        return ERR_FAIL(
            text, KAFKA_POLICY_VIOLATION,
            "the request has over %d values, or over 1 MiB, for this resource; split it",
            RESOURCE_CONFIGS_MAX);
    }
    return 0;
}

enum kafka_error config_check_name(struct wire_str key, struct err_text *text)
{
    if (key.size <= 0) {
        return ERR_FAIL(text, KAFKA_INVALID_CONFIG, "the config name must not be empty");
    }
    return 0;
}

bool config_is_own_topic_setting(const struct controller *controller, const char *key)
{
    const struct broker_settings *settings = controller->config.settings;
    const struct setting_def *def =
        settings != NULL ? settings_table_resolve(settings->topic_table, key) : NULL;
    return def != NULL && (def->flags & SETTING_BARNABAS_ONLY) != 0;
}

struct change {
    struct controller *controller;
    struct api_call *call;
    enum image_resource type;
    struct wire_str resource;
    const char *name; /* a NUL-terminated copy of `resource` */
    struct record_list *records;
    /* the index in `records` of the first ConfigRecord generated for this resource */
    size_t first_record;
    int32_t entry_count;
    int64_t growth_bytes; /* for a group, the change of image_group_config_bytes() */
    struct err_text text;
    /* The config names already seen for this resource, to detect duplicates. Each is stored with
     * its terminating NUL, so that an empty name is a valid key too. */
    struct bytes summary; /* the changed configs, for the audit log */
    struct name_set keys;
    struct bytes changed; /* an array of struct image_config, one for each record */
};

static enum kafka_error check_broker(struct change *change)
{
    const struct image *image = change->controller->image;
    long id = strtol(change->name, NULL, 10);
    /* Accept only a canonical decimal broker id. Broker 1 looks up its configs under the resource
     * name "1", so configs stored under "01" would never take effect. */
    if (id < 0 || id > INT32_MAX ||
        strcmp(change->name, arena_printf(change->call->arena, "%ld", id)) != 0) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST, "\"%s\" is not a broker id",
                        change->name);
    }
    if (image_broker(image, (int32_t)id) == NULL && image_controller(image, (int32_t)id) == NULL) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST, "broker %ld is not registered", id);
    }
    return 0;
}

/* Combines a resource's type and name into one key for a name_set. */
static struct wire_str resource_key(struct arena *arena, int8_t type, struct wire_str name)
{
    size_t size = name.size > 0 ? (size_t)name.size : 0;
    char *key = arena_alloc(arena, size + 1);
    key[0] = (char)type;
    if (size > 0) {
        memcpy(key + 1, name.data, size);
    }
    return (struct wire_str){key, (int32_t)size + 1};
}

/* Validates the resource's type and name. A repeated resource is ambiguous and is rejected. */
static enum kafka_error check_resource(struct change *change, const struct duplicates *duplicates)
{
    struct wire_str key = resource_key(change->call->arena, (int8_t)change->type, change->resource);
    if (duplicates_contain(duplicates, key)) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST,
                        "the request contains this resource more than once");
    }
    if (change->type == IMAGE_RESOURCE_TOPIC || change->type == IMAGE_RESOURCE_GROUP ||
        change->type == IMAGE_RESOURCE_CLIENT_METRICS) {
        return 0; /* The name is validated later, so that errors have Kafka's precedence. */
    }
    if (change->type == IMAGE_RESOURCE_BROKER) {
        return change->name[0] == '\0' ? 0 : check_broker(change);
    }
    return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST,
                    "this version of Barnabas does not support configs for %s",
                    image_resource_type_name((int)change->type));
}

static const char *current_value(const struct change *change, const char *key)
{
    const char *value =
        image_config_value(change->controller->image, change->type, change->name, key);
    const struct controller_config_hooks *hooks = &change->controller->config.config_hooks;
    if (value == NULL && hooks->default_value != NULL) {
        value = hooks->default_value(hooks->ctx, change->type, key);
    }
    return value == NULL ? "" : value;
}

/* Appends the non-empty items of the comma-separated `list` to `out`, except those in `skipped`.
 * If `is_set` is true, each item is then added to `skipped`. `out` may be NULL. */
static void copy_items(struct bytes *out, const char *list, struct name_set *skipped, bool is_set)
{
    for (const char *at = list; *at != '\0';) {
        size_t part = strcspn(at, ",");
        bool is_new = part > 0 &&
                      (is_set ? name_set_add(skipped, at, part) : !name_set_has(skipped, at, part));
        if (is_new && out != NULL) {
            bytes_append(out, ",", out->size > 0 ? 1 : 0);
            bytes_append(out, at, part);
        }
        at += part + (at[part] == ',');
    }
}

/* Applies an APPEND (if `add` is true) or SUBTRACT operation to the comma-separated config `value`,
 * and returns the new value. APPEND skips items that are already in the list. */
static const char *edit_list(struct arena *arena, const char *value, const char *items, bool add)
{
    ASSERT(value != NULL && items != NULL);
    LOCAL_BYTES(out);
    struct name_set skipped = {0};
    if (!add) {
        copy_items(NULL, items, &skipped, true);
    }
    copy_items(&out, value, &skipped, false);
    if (add && items[0] == '\0' && out.size > 0) {
        /* As in Kafka, appending an empty string adds an empty item to the list. Most list configs
         * then fail validation. */
        bytes_append(&out, ",", 1);
    } else if (add) {
        copy_items(NULL, value, &skipped, true);
        copy_items(&out, items, &skipped, true);
    }
    char *text = arena_alloc(arena, out.size + 1);
    if (out.size > 0) {
        memcpy(text, out.data, out.size);
    }
    name_set_free(&skipped);
    return text;
}

static bool is_list(const struct change *change, const char *key)
{
    const struct controller_config_hooks *hooks = &change->controller->config.config_hooks;
    return hooks->is_list != NULL && hooks->is_list(hooks->ctx, change->type, key);
}

/* Rejects repeated keys, unknown operations and null values. */
static enum kafka_error check_entry(struct change *change, struct wire_str key,
                                    enum operation operation, struct wire_str value)
{
    const char *name = key.size > 0 ? wire_str_dup(change->call->arena, key) : "";
    if (!name_set_add(&change->keys, name, strlen(name) + 1)) {
        return ERR_FAIL(
            &change->text, KAFKA_INVALID_REQUEST,
            "Error due to duplicate config keys: %s appears more than once for the same resource",
            name);
    }
    if (operation < SET || operation > SUBTRACT) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST, "%s: unknown config operation %d",
                        name, (int)operation);
    }
    if (operation != DELETE && value.size < 0) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST,
                        "Null value not supported for : %s; delete the config instead", name);
    }
    return 0;
}

/* An unknown config may be a secret too. */
static bool may_log_value(const struct change *change, const char *key)
{
    const struct broker_settings *settings = change->controller->config.settings;
    const struct resource_config *resource = resource_config_of((int)change->type);
    if (settings == NULL) {
        return false;
    }
    const struct setting_def *def = settings_table_resolve(
        resource != NULL ? resource->table(settings) : settings_table_of(settings->values), key);
    return def != NULL && def->type != SETTING_PASSWORD;
}

static void summarize_value(struct change *change, const char *prefix, const char *value,
                            const char *suffix)
{
    enum { SHOWN_BYTES_MAX = 200 };
    bytes_printf(&change->summary, "%s%.*s%s%s", prefix, SHOWN_BYTES_MAX, value,
                 strlen(value) > SHOWN_BYTES_MAX ? "..." : "", suffix);
}

/* `value` is NULL for a deletion. */
static void add_change(struct change *change, const char *key, const char *value)
{
    const char *old =
        image_config_value(change->controller->image, change->type, change->name, key);
    change->growth_bytes += (int64_t)image_group_config_cost(change->name, value) -
                            (int64_t)image_group_config_cost(change->name, old);
    add_config_record(change->records, change->type, change->resource, wire_str(key),
                      wire_str(value));
    bytes_append(&change->changed, &(struct image_config){key, value}, sizeof(struct image_config));
    bytes_printf(&change->summary, "%s%s %s", change->summary.size > 0 ? ", " : "",
                 value != NULL ? "set" : "deleted", key);
    if (may_log_value(change, key)) {
        if (value != NULL) {
            summarize_value(change, "=", value, "");
        }
        summarize_value(change, " (was ", old != NULL ? old : "the default", ")");
    }
}

/* Returns NULL unless the broker has another listener for clients. A dedicated controller without
 * the setting takes the first one, at which it logs in itself. */
static const char *find_inter_broker_listener(const struct change *change)
{
    const struct broker_settings *settings = change->controller->config.settings;
    const struct image_broker *broker =
        image_broker(change->controller->image, (int32_t)strtol(change->name, NULL, 10));
    if (change->name[0] == '\0') { /* Any broker stands for all. */
        FOR_EACH_BROKER(registered, change->controller->image) {
            broker = registered;
        }
    }
    if (broker == NULL || broker->endpoint_count < 2) {
        return NULL;
    }
    const char *name = settings->roles & BROKER_ROLE_BROKER
                           ? settings->inter_broker_listener
                           : settings_string(settings->values, "inter.broker.listener.name");
    return name != NULL ? name : broker->endpoints[0].listener;
}

/* `value` is NULL for a deletion. The controller decides this, and not the API's access rule,
 * because only it knows which configs an AlterConfigs request deletes. */
static enum kafka_error check_login_setting(struct change *change, const char *key,
                                            const char *value)
{
    const struct broker_settings *settings = change->controller->config.settings;
    if (change->type != IMAGE_RESOURCE_BROKER || settings == NULL ||
        !login_settings_include(settings, key)) {
        return KAFKA_NONE;
    }
    if (change->call->lacks_cluster_alter) {
        return ERR_FAIL(&change->text, KAFKA_CLUSTER_AUTHORIZATION_FAILED,
                        "%.200s decides who can log in, so %s it also needs Alter on the cluster",
                        key, value != NULL ? "setting" : "deleting");
    }
    if (value != NULL &&
        login_settings_is_read_only(settings, key, find_inter_broker_listener(change))) {
        return ERR_FAIL(
            &change->text, KAFKA_INVALID_REQUEST,
            "%.200s would change how the nodes log in to each other: set it in the configuration "
            "file, or for a client listener with the prefix listener.name.NAME",
            key);
    }
    return value != NULL && ends_with(key, SASL_GROUPS_CLAIM_SETTING)
               ? user_groups_check_nodes(change->controller, key, &change->text)
               : KAFKA_NONE;
}

/* Notes an operator's choice of min.insync.replicas, and returns the value to store. */
static const char *choose_min_isr(struct change *change, const char *key, const char *value)
{
    if (strcmp(key, MIN_ISR_CONFIG) != 0) {
        return value;
    }
    if (change->type == IMAGE_RESOURCE_TOPIC) {
        return default_replication_on_topic_min_isr(change->controller, change->name, value,
                                                    change->call->arena, change->records);
    }
    /* AlterConfigs must repeat the cluster-wide minimum to change any other config. */
    bool is_repeated =
        change->call->api_key == WIRE_ALTER_CONFIGS && change->entry_count > 1 &&
        str_equal(value, image_config_value(change->controller->image, change->type, "", key));
    if (change->type == IMAGE_RESOURCE_BROKER && change->name[0] == '\0' && !is_repeated) {
        default_replication_on_cluster_min_isr(change->controller, value != NULL, change->records);
    }
    return value;
}

/* Eligible leader replicas need a cluster-wide minimum (KIP-966), so the deletion of an operator's
 * value puts the controller's own back: 1, or the one in its file, but never a higher one. Returns
 * false if `key` has no such value to take back. */
static bool reset_cluster_min_isr(struct change *change, const char *key)
{
    const struct image *image = change->controller->image;
    if (change->type != IMAGE_RESOURCE_BROKER || change->name[0] != '\0' ||
        strcmp(key, MIN_ISR_CONFIG) != 0 || !elr_enabled(image) ||
        !replication_defaults_is_cluster_min_isr_chosen(image)) {
        return false;
    }
    const char *old = image_config_value(image, change->type, "", key);
    long chosen = strtol(old, NULL, 10);
    long own = MIN(chosen, change->controller->config.min_insync_replicas);
    if (own == chosen && own > 1) {
        return false;
    }
    default_replication_on_cluster_min_isr(change->controller, false, change->records);
    add_config_record(change->records, change->type, change->resource, wire_str(key),
                      wire_str(arena_printf(change->call->arena, "%ld", own)));
    bytes_printf(&change->summary, "%sdeleted %s", change->summary.size > 0 ? ", " : "", key);
    summarize_value(change, " (was ", old, ")");
    return true;
}

/* Validates the new value of one config, and adds a ConfigRecord if it differs from the current
 * value. Returns 0 or a Kafka error code. The entry must have passed check_entry(). */
static enum kafka_error apply_entry(struct change *change, struct wire_str key,
                                    enum operation operation, struct wire_str value)
{
    struct arena *arena = change->call->arena;
    RETURN_IF_ERROR(config_check_name(key, &change->text));
    const char *name = wire_str_dup(arena, key);
    const char *new_value = operation == DELETE ? NULL : wire_str_dup(arena, value);
    if (operation == APPEND || operation == SUBTRACT) {
        new_value = edit_list(arena, current_value(change, name), new_value, operation == APPEND);
    }
    if (operation == DELETE && reset_cluster_min_isr(change, name)) {
        return 0;
    }
    RETURN_IF_ERROR(check_login_setting(change, name, new_value));
    RETURN_IF_ERROR(config_check(change->controller, change->type, change->name, name, new_value,
                                 &change->text));
    new_value = choose_min_isr(change, name, new_value);
    const char *current =
        image_config_value(change->controller->image, change->type, change->name, name);
    bool same =
        new_value == NULL ? current == NULL : current != NULL && strcmp(current, new_value) == 0;
    /* As in Kafka, setting a store's location to its current value makes the broker reload it. */
    bool reloads = new_value != NULL && strstr(name, "store.location") != NULL;
    if (!same || reloads) {
        add_change(change, name, new_value);
    }
    return 0;
}

static const char *resource_noun(enum image_resource type)
{
    return type == IMAGE_RESOURCE_TOPIC            ? "topic"
           : type == IMAGE_RESOURCE_BROKER         ? "broker"
           : type == IMAGE_RESOURCE_GROUP          ? "group"
           : type == IMAGE_RESOURCE_CLIENT_METRICS ? "subscription"
                                                   : "resource";
}

static enum kafka_error check_resource_name(struct change *change)
{
    if ((change->type == IMAGE_RESOURCE_GROUP || change->type == IMAGE_RESOURCE_CLIENT_METRICS) &&
        change->resource.size <= 0) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_REQUEST, "the %s name must not be empty",
                        resource_noun(change->type));
    }
    if (change->type != IMAGE_RESOURCE_TOPIC || topic_name_valid(change->resource, &change->text)) {
        return 0;
    }
    return change->resource.size == 0 ? KAFKA_INVALID_REQUEST : KAFKA_INVALID_TOPIC_EXCEPTION;
}

struct entry {
    struct wire_str key;
    enum operation operation;
    struct wire_str value;
};

static enum kafka_error check_list_operation(struct change *change, const struct entry *entry)
{
    const char *name = entry->key.size > 0 ? wire_str_dup(change->call->arena, entry->key) : "";
    if ((entry->operation == APPEND || entry->operation == SUBTRACT) && !is_list(change, name)) {
        return ERR_FAIL(&change->text, KAFKA_INVALID_CONFIG,
                        "Can't %s to key %s because its type is not LIST. Use SET",
                        entry->operation == APPEND ? "APPEND" : "SUBTRACT", name);
    }
    return 0;
}

/* Validates the config entries of one resource and generates their records. Each check runs on all
 * entries before the next check starts, so that a request with several mistakes gets the same error
 * code as from Kafka. */
static enum kafka_error apply_entries(struct change *change, const struct duplicates *duplicates,
                                      const struct entry *entries, int32_t count)
{
    size_t bytes = ARRAY_SUM(size_t, entry, entries, count,
                             entry->value.size > 0 ? (size_t)entry->value.size : 0);
    enum kafka_error error = check_resource(change, duplicates);
    error = error != 0 ? error : config_check_size(count, bytes, &change->text);
    for (int32_t i = 0; i < count && error == 0; i++) {
        error = check_entry(change, entries[i].key, entries[i].operation, entries[i].value);
    }
    for (int32_t i = 0; i < count && error == 0; i++) {
        error = check_list_operation(change, &entries[i]);
    }
    error = error != 0 ? error : check_resource_name(change);
    for (int32_t i = 0; i < count && error == 0; i++) {
        /* Skip a DELETE with an empty config name: no such config can exist, so it is a no-op. */
        if (entries[i].key.size > 0 || entries[i].operation != DELETE) {
            error = apply_entry(change, entries[i].key, entries[i].operation, entries[i].value);
        }
    }
    return error;
}

static enum kafka_error check_combination(struct change *change)
{
    if (change->type == IMAGE_RESOURCE_BROKER) {
        return 0;
    }
    enum kafka_error error =
        configs_check_combination(change->controller, change->type, change->name, change->records,
                                  change->first_record, &change->text);
    if (error == 0 && change->type == IMAGE_RESOURCE_TOPIC &&
        image_topic_by_name(change->controller->image, change->name) == NULL) {
        return ERR_FAIL(&change->text, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "The topic '%s' does not exist.", change->name);
    }
    return error;
}

/* This is the last check, because it charges the change to the policies' totals. */
static enum kafka_error apply_policies(struct change *change)
{
    const struct image *image = change->controller->image;
    struct policy_topic before = policy_topic_of(image, image_topic_by_name(image, change->name));
    struct policy_topic after = before;
    after.changes.items = (void *)change->changed.data;
    after.changes.count = (int32_t)(change->changed.size / sizeof *after.changes.items);
    enum kafka_error error = policies_check(change->controller, &before, &after, &change->text);
    /* A list of throttled replicas grows with the partitions. */
    size_t ordinary_bytes = ORDINARY_VALUE_BYTES_MAX * (size_t)before.partition_count;
    bool is_long = ARRAY_ANY(config, after.changes.items, after.changes.count,
                             config->value != NULL && strlen(config->value) > ordinary_bytes);
    if (error == 0) {
        error = capacity_admit_records(change->controller, change->name,
                                       is_long ? CAPACITY_ORDINARY : CAPACITY_SHORT_CONFIGS,
                                       change->records, change->first_record, &change->text);
    }
    if (error == 0) {
        policies_charge(change->controller, &before, &after);
    }
    return error;
}

static enum kafka_error keep_former_history(struct change *change)
{
    enum kafka_error error = KAFKA_NONE;
    const struct image_config *changed = (const void *)change->changed.data;
    if (ARRAY_ANY(config, changed, change->changed.size / sizeof *changed,
                  str_equal(config->key, RESTORE_POINTS_HISTORY_KEY))) {
        struct image *next_image =
            controller_image_with(change->controller, change->records, change->first_record);
        if (next_image != NULL) {
            error =
                restore_points_keep_former_retention(change->controller, next_image, change->type,
                                                     change->name, change->records, &change->text);
        }
        image_free(next_image);
    }
    return error;
}

static const char *describe_erasure(const struct change *change)
{
    struct image *next_image =
        strstr((const char *)change->summary.data, RESTORE_POINTS_KEY_PREFIX) != NULL
            ? controller_image_with(change->controller, change->records, change->first_record)
            : NULL;
    const char *clause = next_image != NULL
                             ? restore_points_describe_erasure(change->controller, next_image,
                                                               change->type, change->name)
                             : "";
    image_free(next_image);
    return clause;
}

static void log_result(const struct change *change, enum kafka_error error, bool validate_only)
{
    const char *kind = resource_noun(change->type);
    if (error != 0) {
        env_info(change->controller->env, "controller: rejected a config change for %s \"%s\": %s",
                 kind, change->name, change->text.text);
    } else if (!validate_only && change->summary.size > 0) {
        enum history_object type =
            change->type == IMAGE_RESOURCE_TOPIC   ? HISTORY_OBJECT_TOPIC
            : change->type == IMAGE_RESOURCE_GROUP ? HISTORY_OBJECT_GROUP
            : change->type == IMAGE_RESOURCE_BROKER && change->name[0] != '\0'
                ? HISTORY_OBJECT_NODE
                : HISTORY_OBJECT_NONE;
        audit_about(&change->controller->audit, HISTORY_CONFIG_CHANGE, type, change->name,
                    strlen(change->name));
        controller_audit(change->controller, change->call, "changed the configs of %s \"%s\": %s%s",
                         kind, change->name, (const char *)change->summary.data,
                         describe_erasure(change));
    }
}

/* AlterConfigs replaces all configs of a resource, so this deletes the configs that the request
 * omits. It spares the topic settings that Kafka lacks, because DescribeConfigs has not listed
 * them: a tool that only changes retention.ms would otherwise promote a mirror
 * topic. It fails if that would delete the cluster-wide min.insync.replicas while eligible leader
 * replicas (ELR) are enabled. */
static enum kafka_error delete_omitted_configs(struct change *change)
{
    const struct image_configs *current =
        image_configs(change->controller->image, change->type, change->name);
    for (int32_t i = 0; current != NULL && i < current->count; i++) {
        const char *key = current->items[i].key;
        if (name_set_has(&change->keys, key, strlen(key) + 1) ||
            (change->type == IMAGE_RESOURCE_TOPIC &&
             config_is_own_topic_setting(change->controller, key))) {
            continue;
        }
        RETURN_IF_ERROR(elr_check_config(change->controller->image, change->type, change->name, key,
                                         NULL, &change->text));
        RETURN_IF_ERROR(restore_points_check_config(change->controller, change->type, change->name,
                                                    key, NULL, &change->text));
        RETURN_IF_ERROR(check_login_setting(change, key, NULL));
        const char *value = choose_min_isr(change, key, NULL);
        if (!str_equal(value, current->items[i].value)) {
            add_change(change, key, value);
        }
    }
    return 0;
}

/* Logs the outcome for one resource, and discards its records on an error or with validate_only.
 * Returns the error message for the response. */
static struct wire_str finish_resource(struct change *change, enum kafka_error error,
                                       bool validate_only)
{
    log_result(change, error, validate_only);
    bytes_free(&change->summary);
    bytes_free(&change->changed);
    if (error != 0 || validate_only) {
        record_list_truncate(change->records, change->first_record);
    }
    name_set_free(&change->keys);
    return wire_str(error == 0 ? NULL : arena_strdup(change->call->arena, change->text.text));
}

/* One resource of an AlterConfigs or IncrementalAlterConfigs request, with pointers to its error
 * fields in the response. */
struct resource {
    int8_t type;
    struct wire_str name;
    struct entry *entries;
    int32_t entry_count;
    enum kafka_error *error_code;
    struct wire_str *error_message;
    size_t bytes; /* The result of config_bytes(). */
};

/* Returns the size of the configs that handling a resource reads: the request's and the stored
 * ones, which are all validated again. Ordinary deletions are cheap and do not count, because
 * MirrorMaker 2 deletes every config that has its default value, for all topics at once. */
static size_t config_bytes(const struct image *image, const struct resource *resource,
                           struct arena *arena)
{
    const char *name = resource->name.size < 0 ? "" : wire_str_dup(arena, resource->name);
    const struct image_configs *stored =
        image_configs(image, (enum image_resource)resource->type, name);
    size_t size = 0;
    for (int32_t i = 0; stored != NULL && i < stored->count; i++) {
        size += strlen(stored->items[i].key) + strlen(stored->items[i].value);
    }
    FOR_EACH(entry, resource->entries, resource->entry_count) {
        if (entry->operation != DELETE || entry->key.size > ORDINARY_KEY_BYTES_MAX) {
            size +=
                (size_t)entry->key.size + (entry->value.size > 0 ? (size_t)entry->value.size : 0);
        }
    }
    return size;
}

struct progress {
    struct duplicates duplicates;
    struct resource *resources;
    size_t bytes;
    int32_t counted;
    int32_t handled;
    struct group_config_limit groups;
};

/* Returns false if the slice is full, or after rejecting a request that is too large. */
static bool count_resources(struct controller *controller, struct api_call *call,
                            struct progress *p, int32_t count)
{
    if (count > CONTROLLER_RECORDS_PER_CALL_MAX) {
        task_reject(call, KAFKA_POLICY_VIOLATION,
                    "the request has more than 10000 resources; split it");
        return false;
    }
    while (p->counted < count) {
        struct resource *resource = &p->resources[p->counted];
        if (!task_may_continue(controller, (size_t)resource->name.size)) {
            return false;
        }
        p->counted++;
        duplicates_count(&p->duplicates, resource_key(call->arena, resource->type, resource->name));
        resource->bytes = config_bytes(controller->image, resource, call->arena);
        p->bytes += resource->bytes;
        if (count > 1 && p->bytes > REQUEST_CONFIG_BYTES_MAX) {
            task_reject(call, KAFKA_POLICY_VIOLATION,
                        "the current and new configs of the request's resources exceed "
                        "2 MiB; split the request");
            return false;
        }
    }
    return true;
}

static void alter_resources(struct controller *controller, struct api_call *call,
                            struct resource *(*prepare)(struct api_call *call), int32_t count,
                            bool validate_only, struct record_list *records)
{
    struct progress *p = task_state(controller, sizeof *p, duplicates_free);
    if (p->resources == NULL) {
        p->resources = prepare(call);
    }
    if (!count_resources(controller, call, p, count)) {
        return;
    }
    while (p->handled < count && task_may_continue(controller, p->resources[p->handled].bytes)) {
        const struct resource *resource = &p->resources[p->handled++];
        struct change change = {
            .controller = controller,
            .call = call,
            .type = (enum image_resource)resource->type,
            .resource = resource->name.size < 0 ? wire_str("") : resource->name,
            .name = resource->name.size < 0 ? "" : wire_str_dup(call->arena, resource->name),
            .records = records,
            .first_record = records->count,
            .entry_count = resource->entry_count,
        };
        enum kafka_error error =
            apply_entries(&change, &p->duplicates, resource->entries, resource->entry_count);
        if (error == 0 && call->api_key == WIRE_ALTER_CONFIGS) {
            error = delete_omitted_configs(&change);
        }
        error = error != 0 ? error : check_combination(&change);
        if (error == 0 && change.type == IMAGE_RESOURCE_GROUP) {
            error = group_config_limit_admit(&p->groups, controller, call, change.growth_bytes,
                                             &change.text);
        } else if (error == 0 && change.type == IMAGE_RESOURCE_TOPIC) {
            error = apply_policies(&change);
        }
        error = error != 0 ? error : keep_former_history(&change);
        *resource->error_code = error;
        *resource->error_message = finish_resource(&change, error, validate_only);
        task_count_items(controller, resource->entry_count);
    }
    if (p->handled == count && !validate_only) {
        group_config_limit_store(&p->groups, controller->image, records);
    }
    const struct image *next_image =
        task_is_paused(controller) ? NULL : task_apply_records(controller);
    if (next_image != NULL) {
        failover_clear_unsafe_elrs(controller, next_image, records);
    }
}

/* Defines the handlers of one of the two APIs. Its prepare function allocates the per-resource
 * results of the response, and converts the request to an array of `struct resource`. The
 * expression `config_operation` gives the operation of each `config`. */
#define DEFINE_CONFIG_HANDLERS(api, config_operation)                                              \
    static struct resource *api##_prepare(struct api_call *call)                                   \
    {                                                                                              \
        const struct api##_request *request = call->request;                                       \
        struct api##_response *response = call->response;                                          \
        size_t capacity = (size_t)request->resources.count + 1;                                    \
        struct resource *resources = arena_array(call->arena, capacity, sizeof *resources);        \
        __auto_type results =                                                                      \
            ITEMS_NEW(call->arena, response->responses, request->resources.count);                 \
        for (int32_t i = 0; i < request->resources.count; i++) {                                   \
            const struct api##_request_resource *item = &request->resources.items[i];              \
            struct entry *entries =                                                                \
                arena_array(call->arena, (size_t)item->configs.count + 1, sizeof *entries);        \
            for (int32_t k = 0; k < item->configs.count; k++) {                                    \
                __auto_type config = &item->configs.items[k];                                      \
                entries[k] = (struct entry){config->name, config_operation, config->value};        \
            }                                                                                      \
            results[i].resource_type = item->resource_type;                                        \
            results[i].resource_name = item->resource_name;                                        \
            resources[i] = (struct resource){                                                      \
                item->resource_type,    item->resource_name,       entries, item->configs.count,   \
                &results[i].error_code, &results[i].error_message, 0};                             \
        }                                                                                          \
        return resources;                                                                          \
    }                                                                                              \
                                                                                                   \
    void api##_reject(struct api_call *call, enum kafka_error error, const char *message)          \
    {                                                                                              \
        const struct api##_request *request = call->request;                                       \
        const struct resource *resources = api##_prepare(call);                                    \
        FOR_EACH(resource, resources, request->resources.count) {                                  \
            *resource->error_code = error;                                                         \
            *resource->error_message = wire_str(message);                                          \
        }                                                                                          \
    }                                                                                              \
                                                                                                   \
    void api##_handle(struct controller *controller, struct api_call *call,                        \
                      struct record_list *records)                                                 \
    {                                                                                              \
        const struct api##_request *request = call->request;                                       \
        alter_resources(controller, call, api##_prepare, request->resources.count,                 \
                        request->validate_only, records);                                          \
    }

DEFINE_CONFIG_HANDLERS(incremental_alter_configs, (enum operation)config->config_operation)
DEFINE_CONFIG_HANDLERS(alter_configs, SET)
