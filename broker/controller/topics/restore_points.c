/* Happy path: the batch that deletes a topic also keeps its restore points, until they expire or
 * the topic is purged. A purge of an existing topic is a row that each partition's leader applies.
 *
 * Failure modes: a partition may have no leader for a long time, so that row stays as long as its
 * topic. It names a metadata offset, because the leaders' clocks may be wrong.
 *
 * Known limit: at most 65,536 deleted topics keep restore points. A principal near that limit
 * must purge some before it deletes more. */
#include "broker/controller/topics/restore_points.h"

#include "broker/config/broker_config.h"
#include "broker/config/tiered_topic_config.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/restores.h"
#include "broker/metadata/store_lease.h"
#include "common/wire/backup.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/purge_backup.h"
#include "common/wire/topic_name.h"

enum { PRUNED_BACKUPS_MAX = 2000, LOST_BACKUPS_MAX = 500, NAMED_BORROWERS_MAX = 20 };

static const char history_key[] = RESTORE_POINTS_HISTORY_KEY;

void restore_points_keep_by_default(struct record_list *records)
{
    stored_table_put_number(records, STORED_CLUSTER, STORED_KEY_BACKUP_HISTORY, 0);
}

void restore_points_set_initial_target(const struct controller *controller,
                                       struct record_list *records)
{
    const struct broker_settings *settings = controller->config.settings;
    int32_t target_ms =
        settings != NULL ? settings_int(settings->values, "remote.backup.initial.target.ms") : -1;
    if (target_ms > 0) {
        char value[16];
        snprintf(value, sizeof value, "%" PRId32, target_ms);
        add_config_record(records, IMAGE_RESOURCE_BROKER, wire_str(""),
                          wire_str("remote.backup.target.ms"), wire_str(value));
    }
}

/* Reads the dynamic values from `image`, because the settings follow only committed records. */
static int64_t default_history_ms(const struct controller *controller, const struct image *image)
{
    const struct broker_settings *settings = controller->config.settings;
    struct setting_info info;
    bool is_in_file = settings != NULL && settings_info_of(settings->values, history_key, &info) &&
                      info.text != NULL;
    int64_t cluster_ms =
        remote_data_backup_history_ms(image, image_configs(image, IMAGE_RESOURCE_BROKER, ""),
                                      is_in_file ? strtoll(info.text, NULL, 10) : -1);
    char node[16];
    snprintf(node, sizeof node, "%d", (int)controller->config.node_id);
    return remote_data_backup_history_ms(image, image_configs(image, IMAGE_RESOURCE_BROKER, node),
                                         cluster_ms);
}

bool restore_points_has_target(const struct controller *controller, const struct image_topic *topic)
{
    return internal_topic_by_name(topic->name) == NULL &&
           strcmp(topic->name, REMOTE_LOG_METADATA_TOPIC) != 0 &&
           remote_data_target_ms(
               image_configs(controller->image, IMAGE_RESOURCE_TOPIC, topic->name),
               remote_data_default_target_ms(controller->image)) > 0;
}

static int64_t configured_history_ms(const struct controller *controller,
                                     const struct image_topic *topic)
{
    const struct image *image = controller->image;
    return restore_points_has_target(controller, topic)
               ? remote_data_backup_history_ms(
                     image, image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name),
                     default_history_ms(controller, image))
               : 0;
}

/* Returns the topic's row of STORED_BACKUP_PURGES, which is zeroed if there is no readable one. */
static struct stored_purge read_purge_row(const struct image *image, const struct uuid *id,
                                          struct arena *arena)
{
    struct stored_purge row;
    return stored_row_read(stored_table_find(image, STORED_BACKUP_PURGES, UUID_TEXT(id)), arena,
                           &row)
               ? row
               : (struct stored_purge){0};
}

int64_t restore_points_retention_ms(const struct controller *controller,
                                    const struct image_topic *topic)
{
    if (!restore_points_has_target(controller, topic)) {
        return 0;
    }
    LOCAL_ARENA(arena);
    int64_t until_ms = read_purge_row(controller->image, &topic->id, &arena).kept_until_ms;
    int64_t now_ms = env_expiry_ms(controller->env);
    int64_t former_ms = until_ms > now_ms ? MIN(until_ms - now_ms, INT64_MAX / 4) : 0;
    return MAX(configured_history_ms(controller, topic), former_ms);
}

static bool lowers_history(const struct controller *controller, const struct image *next_image,
                           const struct image_topic *topic)
{
    return remote_data_backup_history_ms(
               next_image, image_configs(next_image, IMAGE_RESOURCE_TOPIC, topic->name),
               default_history_ms(controller, next_image)) <
           configured_history_ms(controller, topic);
}

static void keep_topic_history(const struct controller *controller, const struct image_topic *topic,
                               struct record_list *records)
{
    const struct image *image = controller->image;
    /* Half of the table stays free for purges. */
    if (stored_table_room(image, STORED_BACKUP_PURGES) >
        stored_table_count(image, STORED_BACKUP_PURGES)) {
        LOCAL_ARENA(arena);
        struct stored_purge row = read_purge_row(image, &topic->id, &arena);
        row.kept_until_ms = MAX(row.kept_until_ms, env_retention_start_ms(controller->env) +
                                                       configured_history_ms(controller, topic));
        stored_table_put(records, STORED_BACKUP_PURGES, UUID_TEXT(&topic->id), &row);
    }
}

/* One row for the cluster would also delay the erasure of the topics that are created later. */
enum kafka_error restore_points_keep_former_retention(const struct controller *controller,
                                                      const struct image *next_image,
                                                      enum image_resource type, const char *name,
                                                      struct record_list *records,
                                                      struct err_text *text)
{
    const struct image *image = controller->image;
    if (type == IMAGE_RESOURCE_TOPIC) {
        const struct image_topic *topic = image_topic_by_name(image, name);
        /* The same request may lower the default that the topic now inherits. */
        bool inherits = image_config_value(next_image, type, name, history_key) == NULL &&
                        image_config_value(image, type, name, history_key) != NULL;
        if (lowers_history(controller, next_image, topic) ||
            (inherits && configured_history_ms(controller, topic) > 0)) {
            keep_topic_history(controller, topic, records);
        }
    } else if (default_history_ms(controller, next_image) < default_history_ms(controller, image)) {
        FOR_EACH_TOPIC(topic, image) {
            if (!lowers_history(controller, next_image, topic)) {
                continue;
            }
            if (records->count > CONTROLLER_RECORDS_PER_CALL_MAX) {
                return ERR_FAIL(text, KAFKA_POLICY_VIOLATION,
                                "one request cannot lower %s for over %d backed-up topics; first "
                                "give some of them their own value",
                                history_key, CONTROLLER_RECORDS_PER_CALL_MAX);
            }
            keep_topic_history(controller, topic, records);
        }
    }
    return KAFKA_NONE;
}

const char *restore_points_describe_erasure(const struct controller *controller,
                                            const struct image *next_image,
                                            enum image_resource type, const char *name)
{
    const struct image *image = controller->image;
    int64_t default_ms = default_history_ms(controller, image);
    if (type == IMAGE_RESOURCE_BROKER) {
        const char *value = image_config_value(next_image, type, name, history_key);
        if (remote_data_default_target_ms(image) > 0 &&
            remote_data_default_target_ms(next_image) <= 0) {
            return "; that ends the backups of the topics that use this default";
        }
        /* The controller does not know the values in the brokers' files. */
        if (value == NULL && image_config_value(image, type, name, history_key) != NULL) {
            return "; that later erases any restore points beyond the remaining default";
        }
        return value != NULL && strtoll(value, NULL, 10) <
                                    remote_data_backup_history_ms(image, NULL, default_ms)
                   ? "; that later erases the older restore points of the topics that use this "
                     "default"
                   : "";
    }
    const struct image_topic *topic =
        type == IMAGE_RESOURCE_TOPIC ? image_topic_by_name(image, name) : NULL;
    if (topic == NULL || !restore_points_has_target(controller, topic)) {
        return "";
    }
    const struct image_configs *next = image_configs(next_image, type, name);
    if (remote_data_target_ms(next, remote_data_default_target_ms(next_image)) <= 0) {
        return "; that ends the topic's backup";
    }
    return lowers_history(controller, next_image, topic)
               ? "; that later erases the topic's older restore points"
               : "";
}

static bool is_config_true(const struct image_configs *configs, const char *name)
{
    const char *value = image_configs_value(configs, name);
    return value != NULL && strcasestr(value, "true") != NULL;
}

/* Applies the rules for a topic's own target to the topics that inherit the default. */
static enum kafka_error check_inheriting_topics(const struct controller *controller,
                                                bool has_target, struct err_text *text)
{
    FOR_EACH_TOPIC(topic, controller->image) {
        const struct image_configs *configs =
            image_configs(controller->image, IMAGE_RESOURCE_TOPIC, topic->name);
        if (image_configs_value(configs, "remote.backup.target.ms") != NULL) {
            continue;
        }
        if (has_target && is_config_true(configs, "remote.log.copy.disable")) {
            return ERR_FAIL(text, KAFKA_INVALID_CONFIG,
                            "topic %s has remote.log.copy.disable=true, so it cannot be backed up; "
                            "first give it remote.backup.target.ms=-1",
                            topic->name);
        }
        if (!has_target && restore_points_has_target(controller, topic) &&
            !is_config_true(configs, "remote.storage.enable") &&
            !is_config_true(configs, "remote.log.delete.on.disable")) {
            return ERR_FAIL(text, KAFKA_INVALID_CONFIG,
                            "removing the default of remote.backup.target.ms deletes the backups "
                            "of topics such as %s; give each its own target, or confirm that with "
                            "its remote.log.delete.on.disable=true",
                            topic->name);
        }
    }
    return KAFKA_NONE;
}

enum kafka_error restore_points_check_config(const struct controller *controller,
                                             enum image_resource type, const char *name,
                                             const char *key, const char *value,
                                             struct err_text *text)
{
    if (type != IMAGE_RESOURCE_BROKER || strcmp(key, "remote.backup.target.ms") != 0) {
        return KAFKA_NONE;
    }
    if (name[0] != '\0') {
        return value == NULL
                   ? KAFKA_NONE
                   : ERR_FAIL(text, KAFKA_INVALID_CONFIG,
                              "%s cannot be set for one broker; set it for the cluster", key);
    }
    struct topic_settings topic = {.backup_target_ms =
                                       value != NULL ? strtoll(value, NULL, 10) : -1};
    if (controller->config.settings != NULL &&
        tiered_topic_config_check(controller->config.settings, &topic, text) != ERR_NONE) {
        return KAFKA_INVALID_CONFIG;
    }
    return check_inheriting_topics(controller, topic.backup_target_ms > 0, text);
}

/* A principal may add a row while it has fewer than are free, so it always leaves rows for others.
 */
static bool may_keep_backup(const struct image *image, struct wire_str deleted_by,
                            struct restore_points_budget *budget)
{
    size_t free_count = stored_table_room(image, STORED_DELETED_BACKUPS) - budget->added;
    if (stored_table_count(image, STORED_DELETED_BACKUPS) + budget->added < free_count) {
        return true;
    }
    if (!budget->has_counted) {
        LOCAL_ARENA(arena);
        FOR_EACH_ROW(row, image, STORED_DELETED_BACKUPS, "") {
            struct stored_deleted_backup backup;
            budget->earlier += stored_row_read(row, &arena, &backup) &&
                               wire_str_equal(backup.deleted_by, deleted_by);
        }
        budget->has_counted = true;
    }
    return budget->earlier + budget->added < free_count;
}

enum kafka_error restore_points_check_deletion(const struct controller *controller,
                                               const struct image_topic *topic,
                                               struct wire_str deleted_by,
                                               struct restore_points_budget *budget,
                                               struct err_text *text)
{
    if (!may_keep_backup(controller->image, deleted_by, budget)) {
        return ERR_FAIL(text, KAFKA_POLICY_VIOLATION,
                        "the cluster keeps the restore points of too many topics that this user "
                        "has deleted; erase some with "
                        "`barnabas topic purge`, or give topic %s remote.backup.history.ms=0 and "
                        "run `barnabas backup purge`",
                        topic->name);
    }
    return KAFKA_NONE;
}

void restore_points_keep_deleted(const struct controller *controller,
                                 const struct image_topic *topic, struct wire_str deleted_by,
                                 int32_t incomplete_count, struct record_list *records)
{
    int64_t now_ms = env_retention_start_ms(controller->env);
    struct stored_deleted_backup row = {.expires_ms =
                                            now_ms + restore_points_retention_ms(controller, topic),
                                        .deleted_ms = now_ms,
                                        .name = wire_str(topic->name),
                                        .deleted_by = deleted_by,
                                        .incomplete_partition_count = incomplete_count,
                                        .partition_count = topic->partition_count};
    stored_table_put(records, STORED_DELETED_BACKUPS, UUID_TEXT(&topic->id), &row);
}

void restore_points_forget_deletion(const struct image *image, const struct uuid *id,
                                    struct record_list *records)
{
    if (stored_table_has(image, STORED_DELETED_BACKUPS, UUID_TEXT(id))) {
        stored_table_delete(records, STORED_DELETED_BACKUPS, UUID_TEXT(id));
    }
}

void restore_points_purge_deleted(const struct image *image, const struct uuid *id,
                                  struct stored_topic_purge *purge, struct arena *arena,
                                  struct record_list *records)
{
    struct stored_deleted_backup backup;
    if (stored_row_read(stored_table_find(image, STORED_DELETED_BACKUPS, UUID_TEXT(id)), arena,
                        &backup)) {
        purge->name = backup.name;
        purge->partition_count = backup.partition_count;
    }
    restore_points_forget_deletion(image, id, records);
}

size_t restore_points_count_deleted(const struct image *image)
{
    return stored_table_count(image, STORED_DELETED_BACKUPS);
}

size_t restore_points_count_rows(const struct image *image)
{
    return restore_points_count_deleted(image) + stored_table_count(image, STORED_BACKUP_PURGES);
}

void restore_points_on_heartbeat(struct controller *controller,
                                 const struct broker_heartbeat_request *request,
                                 struct record_list *records)
{
    const struct image *image = controller->image;
    int32_t count = MIN(request->unknown_backups.count, LOST_BACKUPS_MAX);
    size_t room = count > 0 ? stored_table_room(image, STORED_DELETED_BACKUPS) : 0;
    FOR_EACH(topic, request->unknown_backups.items, count) {
        const struct uuid *id = &topic->topic_id;
        if (room == 0 || uuid_is_zero(id) || !remote_data_may_be_lost(image, id) ||
            topic->partition_count <= 0 || !topic_name_valid(topic->name, &(struct err_text){""})) {
            continue;
        }
        room--;
        stored_table_put(
            records, STORED_DELETED_BACKUPS, UUID_TEXT(id),
            &(struct stored_deleted_backup){.expires_ms = BACKUP_LOST_EXPIRY_MS,
                                            .deleted_ms = env_retention_start_ms(controller->env),
                                            .name = topic->name,
                                            .deleted_by = wire_str("(lost with metadata)"),
                                            .partition_count = topic->partition_count});
        env_error(controller->env,
                  "controller: the metadata has lost topic %.*s with id %s. Its backup is kept "
                  "until it is purged; restore it with `barnabas backup restore %s`",
                  topic->name.size, topic->name.data, UUID_TEXT(id), UUID_TEXT(id));
    }
}

void restore_points_prune(const struct controller *controller, struct record_list *records)
{
    const struct image *image = controller->image;
    int count = 0;
    FOR_EACH_ROW(row, image, STORED_DELETED_BACKUPS, "") {
        if (row->number <= env_expiry_ms(controller->env) && count++ < PRUNED_BACKUPS_MAX) {
            env_info(controller->env,
                     "controller: giving up the restore points of deleted topic id %s: "
                     "remote.backup.history.ms has passed",
                     row->key);
            stored_table_delete(records, STORED_DELETED_BACKUPS, row->key);
        }
    }
    FOR_EACH_ROW(row, image, STORED_BACKUP_PURGES, "") {
        if (image_topic_by_id(image, &row->parts.topic_id) == NULL &&
            !held_topic_exists(image, &row->parts.topic_id) && count++ < PRUNED_BACKUPS_MAX) {
            stored_table_delete(records, STORED_BACKUP_PURGES, row->key);
        }
    }
}

struct borrower_ids {
    struct uuid items[NAMED_BORROWERS_MAX];
    int count;
};

static void collect_borrower(void *ctx, const struct borrower *borrower)
{
    struct borrower_ids *ids = ctx;
    if (ids->count < NAMED_BORROWERS_MAX &&
        !ARRAY_ANY(id, ids->items, ids->count, uuid_equal(id, &borrower->topic_id))) {
        ids->items[ids->count++] = borrower->topic_id;
    }
}

const char *restore_points_name_borrowers(const struct restore_sources *sources,
                                          const struct image *image, const struct uuid *id,
                                          int32_t partition_count, struct arena *arena)
{
    struct borrower_ids ids = {0};
    const char *names = "";
    for (int32_t i = 0; i < partition_count && restores_is_source(sources, id); i++) {
        restores_each_borrower(sources, image, id, i, collect_borrower, &ids);
    }
    FOR_EACH_ITEM(borrower, ids) {
        restored_topic row;
        if (stored_row_read(stored_table_find(image, STORED_RESTORES, UUID_TEXT(borrower)), arena,
                            &row)) {
            names = arena_printf(
                arena, "%s%s%.*s%s", names, names[0] != '\0' ? ", " : "", row.name.size,
                row.name.data,
                image_topic_by_id(image, borrower) == NULL ? " (deleted, but not purged)" : "");
        }
    }
    return names;
}

static void list_deleted_backups(struct controller *controller, struct api_call *call,
                                 const char *name)
{
    const struct image *image = controller->image;
    struct list_deleted_topics_response *response = call->response;
    FOR_EACH_ROW(row, image, STORED_DELETED_BACKUPS, "") {
        struct stored_deleted_backup backup;
        if (!held_topic_exists(image, &row->parts.topic_id) &&
            stored_row_read(row, call->arena, &backup) &&
            (name == NULL || wire_str_is(backup.name, name))) {
            response->topics.items[response->topics.count++] =
                (struct list_deleted_topics_response_topic){backup.name, row->parts.topic_id,
                                                            backup.partition_count,
                                                            .deleted_ms = backup.deleted_ms};
        }
    }
    restores_index_sources(&controller->restore_sources, image);
    FOR_EACH_MUTABLE(topic, response->topics.items, response->topics.count) {
        struct stored_deleted_backup backup;
        if (stored_row_read(
                stored_table_find(image, STORED_DELETED_BACKUPS, UUID_TEXT(&topic->topic_id)),
                call->arena, &backup)) {
            topic->backup_expires_ms = backup.expires_ms;
            if (backup.expires_ms == BACKUP_LOST_EXPIRY_MS) {
                topic->backup_expires_ms = 0;
                topic->deleted_by = backup.deleted_by;
                topic->lost_partition_count =
                    topic->expires_ms == 0 ? topic->partition_count : topic->lost_partition_count;
            }
            topic->incomplete_partition_count = backup.incomplete_partition_count;
        }
        topic->borrowers = wire_str(
            restore_points_name_borrowers(&controller->restore_sources, image, &topic->topic_id,
                                          topic->partition_count, call->arena));
    }
}

static int32_t count_renamed_tiered(const struct image *image, struct arena *arena)
{
    int32_t count = 0;
    FOR_EACH_ROW(row, image, STORED_FORMER_NAMES, "") {
        const struct image_topic *topic = image_topic_by_id(image, &row->parts.topic_id);
        count +=
            topic != NULL && row->parts.index == 0 &&
            image_config_value(image, IMAGE_RESOURCE_TOPIC, topic->name, "remote.storage.enable") !=
                NULL &&
            !str_equal(topic->name, held_topic_first_name(image, &topic->id, topic->name, arena));
    }
    return count;
}

void restore_points_list(struct controller *controller, struct api_call *call, const char *name,
                         const struct image_topic *live, bool is_mixed)
{
    const struct list_deleted_topics_request *request = call->request;
    struct list_deleted_topics_response *response = call->response;
    /* A broker of Apache Kafka would delete the objects when the hold ends. */
    response->backup_history_ms =
        live != NULL && !is_mixed ? restore_points_retention_ms(controller, live) : 0;
    if (request->includes_backups) {
        list_deleted_backups(controller, call, name);
        response->renamed_tiered_count = count_renamed_tiered(controller->image, call->arena);
    }
}

DEFINE_REJECT(purge_backup)

static enum kafka_error check_purge(const struct controller *controller,
                                    const struct purge_backup_request *request,
                                    struct err_text *text)
{
    const struct image *image = controller->image;
    RETURN_IF_ERROR(mixed_cluster_check_no_kafka_node(controller, text));
    /* The console would take the original's descriptions for the result of this purge. */
    RETURN_IF_ERROR(lease_renewal_check_held(controller, text));
    if (restores_is_reading(image, &request->topic_id)) {
        return ERR_FAIL(text, KAFKA_INVALID_REQUEST,
                        "a topic is being restored from this backup; wait for the restore, or "
                        "delete that topic");
    }
    if (stored_table_room(image, STORED_BACKUP_PURGES) == 0 &&
        !stored_table_has(image, STORED_BACKUP_PURGES, UUID_TEXT(&request->topic_id))) {
        return ERR_FAIL(text, KAFKA_POLICY_VIOLATION,
                        "too many existing topics have had their backups purged; delete some");
    }
    return KAFKA_NONE;
}

/* A purge of fewer points must not cancel one that an offline partition has yet to apply. The
 * requests are by descending time, so those that erase the most stay within the limit. */
static void keep_earlier_purges(const struct image *image, const struct uuid *id,
                                struct stored_purge *row, struct arena *arena)
{
    struct stored_purge old = read_purge_row(image, id, arena);
    row->kept_until_ms = row->before_ms < INT64_MAX ? old.kept_until_ms : 0;
    struct stored_purge_request last = {old.metadata_offset, old.before_ms};
    ITEMS_RESERVE(arena, row->earlier, BACKUP_EARLIER_PURGES_MAX);
    for (int32_t i = 0; i <= old.earlier.count && i < BACKUP_EARLIER_PURGES_MAX; i++) {
        struct stored_purge_request purge = i < old.earlier.count ? old.earlier.items[i] : last;
        if (purge.before_ms > row->before_ms) {
            row->earlier.items[row->earlier.count++] = purge;
        }
    }
}

void purge_backup_handle(struct controller *controller, struct api_call *call,
                         struct record_list *records)
{
    const struct purge_backup_request *request = call->request;
    struct purge_backup_response *response = call->response;
    const struct image *image = controller->image;
    const struct image_topic *topic = image_topic_by_id(image, &request->topic_id);
    struct err_text text = {"the topic does not exist; for a deleted one, use `topic purge`"};
    enum kafka_error error =
        topic != NULL ? check_purge(controller, request, &text) : KAFKA_UNKNOWN_TOPIC_ID;
    if (error != KAFKA_NONE) {
        purge_backup_reject(call, error, arena_strdup(call->arena, text.text));
        return;
    }
    struct stored_purge row = {image_offset(image) + 1, .before_ms = request->before_ms};
    keep_earlier_purges(image, &topic->id, &row, call->arena);
    restores_index_sources(&controller->restore_sources, image);
    response->metadata_offset = row.metadata_offset;
    response->borrowers = wire_str(restore_points_name_borrowers(
        &controller->restore_sources, image, &topic->id, topic->partition_count, call->arena));
    struct stored_lease lease;
    response->is_forked =
        store_lease_read(image, call->arena, &lease) && lease.fork_folder.size > 0;
    if (!request->validate_only) {
        stored_table_put(records, STORED_BACKUP_PURGES, UUID_TEXT(&topic->id), &row);
        audit_about_topic(&controller->audit, topic->name);
        controller_audit(
            controller, call, "purged the earlier restore points of topic %s%s", topic->name,
            row.before_ms == INT64_MAX
                ? ""
                : arena_printf(call->arena, " before Unix time %lld ms", (long long)row.before_ms));
    }
}
