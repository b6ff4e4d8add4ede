/* Holds, lists, purges and undeletes deleted topics.
 *
 * Happy path: the batch that removes a topic also stores its configs, and the replicas of each
 * partition that have every committed record. An undelete creates the topic again with its id,
 * without leaders, and with every replica in DIRECTORY_HELD. A broker that still has its replica
 * reports the real directory, which makes it electable (assign_directories.c).
 *
 * Failure modes:
 * - A broker erases held replicas without asking when it needs the space. Its heartbeats report
 *   that for the listing. Safety rests only on the confirmation of the directory.
 * - A broker restarts uncleanly, and its held replicas may lack unsynced records. As in a live
 *   topic (KIP-966), they can then lead only as the last known leader. STORED_UNCLEAN_RESTARTS has
 *   the metadata offset of each broker's last such restart.
 * - The tables fill up. The principals that hold the most lose their oldest topics.
 * - A node's memory fills up. A principal that deletes more loses its oldest (held_memory.h).
 *
 * Known limit: Kafka cannot read the remote segments of a topic that undelete --as has renamed.
 * Before going back, delete the topic and undelete it with its first name. */
#include "broker/controller/topics/deleted_topics.h"

#include "broker/controller/mixed_cluster.h"
#include "broker/controller/security/policies.h"
#include "broker/controller/topics/adopt_topic.h"
#include "broker/controller/topics/capacity.h"
#include "broker/controller/topics/final_uploads.h"
#include "broker/controller/topics/held_memory.h"
#include "broker/controller/topics/name_epochs.h"
#include "broker/controller/topics/restore_points.h"
#include "broker/controller/topics/topic_purges.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metadata/restores.h"
#include "broker/metadata/topic_collisions.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/begin_transaction_record.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/end_transaction_record.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/partition_record.h"
#include "common/wire/messages/remove_topic_record.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/messages/topic_record.h"
#include "common/wire/topic_name.h"

enum {
    PURGE_INTERVAL_MS = 1000,
    PRINCIPAL_CHARS_MAX = 200,
    /* In a list of complete replicas: the replica was only the last known leader. */
    ONLY_LAST_KNOWN = -2,
    /* A deletion and an undelete must each fit in one metadata batch. */
    HELD_PARTITIONS_MAX = 15000,
    HOLD_BATCH_BYTES_MAX = 4 << 20,
    POINTS_BATCH_BYTES_MAX = 6 << 20,
    /* STORED_HELD_PARTS has this many times the rows of STORED_HELD_TOPICS. With less than
     * SPARE_PARTS free in either, in that unit, topics are purged until KEPT_PARTS are in use. */
    PARTS_PER_TOPIC = 4,
    SPARE_PARTS = 4096,
    KEPT_PARTS = 24576
};

static const char retention_key[] = "deleted.topic.retention.ms";

/* Returns the longest time for which any topic may stay held. A setting that this controller merely
 * lacks shortens no hold. A Kafka broker erases held data, remote segments included. */
static int64_t hold_limit_ms(const struct controller *controller)
{
    const struct broker_settings *settings = controller->config.settings;
    if (settings == NULL || release_level_find_kafka_broker(controller->image) >= 0) {
        return 0;
    }
    return settings_has_value(settings->values, retention_key)
               ? settings_long(settings->values, retention_key)
               : INT64_MAX;
}

static int64_t cluster_retention_ms(const struct controller *controller)
{
    int64_t limit_ms = hold_limit_ms(controller);
    return limit_ms != INT64_MAX ? limit_ms : held_topic_default_retention_ms(controller->image);
}

/* Returns for how long `topic`, or a topic without configs if it is NULL, would be held now. */
static int64_t hold_time_ms(const struct controller *controller, const struct image_topic *topic)
{
    const char *name = topic != NULL ? topic->name : "";
    if (mixed_cluster_find_kafka_node(controller) >= 0 || internal_topic_by_name(name) != NULL ||
        strcmp(name, REMOTE_LOG_METADATA_TOPIC) == 0 ||
        (topic != NULL && topic->partition_count > HELD_PARTITIONS_MAX)) {
        return 0;
    }
    const char *own =
        image_config_value(controller->image, IMAGE_RESOURCE_TOPIC, name, retention_key);
    int64_t cluster_ms = cluster_retention_ms(controller);
    return own != NULL ? MIN(cluster_ms, strtoll(own, NULL, 10)) : cluster_ms;
}

/* Reports of lost replicas do not end a hold, because their brokers may only lack a disk for now.
 */
static int64_t expiry_ms(const struct controller *controller, const struct held_topic *topic,
                         int64_t limit_ms)
{
    return limit_ms == 0
               ? 0
               : MAX(topic->deleted_ms + MIN(topic->retention_ms, limit_ms),
                     remote_data_incomplete_until_ms(controller->image, &topic->topic_id));
}

static int32_t count_lost(const struct image *image, const struct held_topic_state *state)
{
    int32_t count = 0;
    FOR_EACH_ITEM(partition, state->partitions) {
        bool is_lost = ARRAY_ALL(id, partition->complete.items, partition->complete.count,
                                 image_broker(image, *id) == NULL);
        count += is_lost;
    }
    return count;
}

#define BORROWED_IDS(from)                                                                         \
    {                                                                                              \
        (int32_t *)(uintptr_t)(from).ids, (from).count                                             \
    }

static struct held_topic_state_partition save_partition(const struct image *image,
                                                        const struct image_partition *partition,
                                                        struct arena *arena)
{
    struct held_topic_state_partition saved = {.partition_epoch = partition->partition_epoch,
                                               .clean_since_epoch = partition->clean_since_epoch,
                                               .replicas = BORROWED_IDS(partition->replicas),
                                               .adding = BORROWED_IDS(partition->adding),
                                               .removing = BORROWED_IDS(partition->removing)};
    struct image_ids eligible =
        partition->elr.count > 0 ? partition->elr : partition->last_known_elr;
    ITEMS_RESERVE(arena, saved.complete, partition->replicas.count + 1);
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        int32_t id = partition->replicas.ids[i];
        const struct image_broker *broker = image_broker(image, id);
        const struct uuid *directory = &partition->directories[i];
        /* A broker with a replaced disk may be eligible, and would hold an empty log. */
        if ((ids_contain(partition->isr, id) ||
             (elr_enabled(image) && ids_contain(eligible, id))) &&
            broker != NULL &&
            (image_has_directory(broker, directory) || held_directory_is_unconfirmed(directory))) {
            saved.complete.items[saved.complete.count++] = id;
        }
    }
    if (partition->isr.count == 0 && partition->elr.count == 0) {
        saved.complete.items[saved.complete.count++] = ONLY_LAST_KNOWN;
    }
    return saved;
}

/* Each topic that the request has yet to delete needs up to two records of the same batch, and
 * name_epochs_store() at least one. */
static int64_t count_records_left(const struct hold_budget *budget,
                                  const struct record_list *records)
{
    return (int64_t)2 * (CONTROLLER_RECORDS_PER_CALL_MAX - budget->remaining) -
           (int64_t)records->count - 2;
}

static struct wire_str deleter_of(const struct api_call *call)
{
    const char *principal = call->client_principal != NULL ? call->client_principal : "";
    return (struct wire_str){principal, (int32_t)strnlen(principal, PRINCIPAL_CHARS_MAX)};
}

enum kafka_error deleted_topics_check(const struct controller *controller,
                                      const struct api_call *call, const struct image_topic *topic,
                                      struct hold_budget *budget, const struct record_list *records,
                                      struct err_text *text)
{
    if (restore_points_retention_ms(controller, topic) == 0) {
        return KAFKA_NONE;
    }
    RETURN_IF_ERROR(
        restore_points_check_deletion(controller, topic, deleter_of(call), &budget->points, text));
    if (count_records_left(budget, records) <=
            held_topic_was_undeleted(controller->image, &topic->id) ||
        records->out.bytes.size >= POINTS_BATCH_BYTES_MAX) {
        return ERR_FAIL(text, KAFKA_POLICY_VIOLATION,
                        "the request deletes too many topics to keep the restore points of %s; "
                        "delete it in another request",
                        topic->name);
    }
    return KAFKA_NONE;
}

static bool hold_topic(struct controller *controller, const struct api_call *call,
                       const struct image_topic *topic, struct hold_budget *budget,
                       struct record_list *records)
{
    const struct image *image = controller->image;
    LOCAL_ARENA(arena);
    struct held_topic held = {.name = wire_str(topic->name),
                              .topic_id = topic->id,
                              .partition_count = topic->partition_count,
                              .deleted_by = deleter_of(call),
                              .deleted_ms = env_retention_start_ms(controller->env),
                              .deleted_offset = image_offset(image) + 1,
                              .retention_ms = hold_time_ms(controller, topic)};
    struct held_topic_state state = {.next_epoch = name_epochs_first(controller, topic->name)};
    const struct image_configs *configs = image_configs(image, IMAGE_RESOURCE_TOPIC, topic->name);
    ITEMS_NEW(&arena, state.configs, configs != NULL ? configs->count : 0);
    for (int32_t i = 0; configs != NULL && i < configs->count; i++) {
        state.configs.items[i].name = wire_str(configs->items[i].key);
        state.configs.items[i].value = wire_str(configs->items[i].value);
    }
    held.has_remote_data = image_configs_value(configs, "remote.storage.enable") != NULL ||
                           restore_points_has_target(controller, topic);
    ITEMS_NEW(&arena, state.partitions, topic->partition_count);
    for (int32_t i = 0; i < topic->partition_count; i++) {
        state.partitions.items[i] = save_partition(image, topic->partitions[i], &arena);
    }
    task_count_items(controller, topic->partition_count);
    held.lost_partition_count = count_lost(image, &state);
    int64_t records_left = count_records_left(budget, records);
    int64_t parts_left = (int64_t)(stored_table_room(image, STORED_HELD_PARTS) - budget->parts);
    bool is_held = budget->topics < stored_table_room(image, STORED_HELD_TOPICS) &&
                   records->out.bytes.size < HOLD_BATCH_BYTES_MAX &&
                   held_topic_put(records, &held, &state, MIN(records_left, parts_left));
    budget->topics += is_held;
    budget->parts += is_held ? (size_t)held.part_count : 0;
    return is_held;
}

bool deleted_topics_add(struct controller *controller, const struct api_call *call,
                        const struct image_topic *topic, struct hold_budget *budget,
                        struct record_list *records)
{
    struct policy_topic removed = policy_topic_of(controller->image, topic);
    policies_charge(controller, &removed, &(struct policy_topic){0});
    record_list_add(records, RECORD_REMOVE_TOPIC, 0,
                    &(struct remove_topic_record){.topic_id = topic->id});
    if (held_topic_was_undeleted(controller->image, &topic->id)) {
        stored_table_delete(records, STORED_UNDELETED, UUID_TEXT(&topic->id));
    }
    int32_t incomplete_count = final_uploads_count_incomplete(controller, topic);
    if (restore_points_retention_ms(controller, topic) > 0) {
        budget->points.added++;
        restore_points_keep_deleted(controller, topic, deleter_of(call), incomplete_count, records);
    }
    bool should_hold = hold_time_ms(controller, topic) > 0;
    bool is_held = should_hold && hold_topic(controller, call, topic, budget, records);
    const char *warning = incomplete_count == 0
                              ? ""
                              : arena_printf(call->arena,
                                             "; its restore points may lack the newest records of "
                                             "%d partition%s, whose upload was not confirmed",
                                             QUANTITY((int)incomplete_count));
    audit_about_topic(&controller->audit, topic->name);
    controller_audit(controller, call, "deleted topic %s with %d partition%s%s%s", topic->name,
                     QUANTITY((int)topic->partition_count),
                     is_held != should_hold ? "; too many were deleted at once to hold it" : "",
                     warning);
    return is_held;
}

static int compare_principals(const struct held_topic *a, const struct held_topic *b)
{
    int order = COMPARE(a->deleted_by.size, b->deleted_by.size);
    return order != 0 ? order
                      : memcmp(a->deleted_by.data, b->deleted_by.data, (size_t)a->deleted_by.size);
}

DEFINE_ORDER(by_principal, struct held_topic, compare_principals(a, b),
             held_topic_compare_age(a, b))

DEFINE_ORDER(by_usage, struct held_entry, COMPARE(a->usage, b->usage), held_topic_compare_age(a, b))

static struct held_list list_held(const struct image *image, struct arena *arena)
{
    struct held_list list = {0};
    ITEMS_RESERVE(arena, list, stored_table_count(image, STORED_HELD_TOPICS));
    FOR_EACH_ROW(row, image, STORED_HELD_TOPICS, "") {
        list.count += stored_row_read(row, arena, &list.items[list.count].topic);
    }
    return list;
}

static void prune_former_names(const struct image *image, struct record_list *records)
{
    FOR_EACH_ROW(row, image, STORED_FORMER_NAMES, "") {
        if (image_topic_by_id(image, &row->parts.topic_id) == NULL &&
            !remote_data_is_kept(image, &row->parts.topic_id)) {
            stored_table_delete(records, STORED_FORMER_NAMES, row->key);
        }
    }
}

static const char *explain_expiry(const struct controller *controller,
                                  const struct held_topic *topic)
{
    if (expiry_ms(controller, topic, INT64_MAX) <= env_expiry_ms(controller->env)) {
        return "deleted.topic.retention.ms has passed";
    }
    return release_level_find_kafka_broker(controller->image) >= 0
               ? "a broker that cannot hold topics has registered"
               : "the cluster's deleted.topic.retention.ms was lowered";
}

static void end_hold(const struct held_topic *topic, const char *reason,
                     struct record_list *records, struct audit_batch *audit)
{
    held_topic_remove(records, topic);
    audit_about(audit, HISTORY_CHANGE, HISTORY_OBJECT_TOPIC, topic->name.data,
                (size_t)topic->name.size);
    audit_add(audit, "the controller", "ended the hold of deleted topic %.*s with id %s: %s",
              (int)topic->name.size, topic->name.data, UUID_TEXT(&topic->topic_id), reason);
}

/* Takes over `records` and `audit`. */
static void append_with_audit(struct controller *controller, struct record_list *records,
                              struct audit_batch audit)
{
    if (records->count > 0 && controller_append(controller, records, false) == ERR_NONE) {
        ASSERT(!list_empty(&controller->uncommitted));
        CONTAINER_OF(controller->uncommitted.prev, struct uncommitted_batch, node)->audit = audit;
    } else {
        audit_write(controller->env, &audit, false); /* Some batches may have been appended. */
    }
    record_list_free(records);
}

/* Appends the removal of the expired topics and, if `is_crowded`, of the excess. */
static void purge_topics(struct controller *controller, bool is_crowded)
{
    LOCAL_ARENA(arena);
    struct record_list records = {0};
    struct held_list list = list_held(controller->image, &arena);
    if (is_crowded) {
        ARRAY_SORT(list.items, list.count, by_principal);
        FOR_EACH_MUTABLE(entry, list.items, list.count) {
            bool continues =
                entry > list.items && compare_principals(&entry[-1].topic, &entry->topic) == 0;
            entry->usage =
                (continues ? entry[-1].usage : 0) + MAX(entry->topic.part_count, PARTS_PER_TOPIC);
        }
        ARRAY_SORT(list.items, list.count, by_usage);
    }
    struct audit_batch audit = {0};
    int64_t limit_ms = hold_limit_ms(controller);
    int64_t kept = 0;
    FOR_EACH_ITEM(entry, list) {
        bool is_expired =
            expiry_ms(controller, &entry->topic, limit_ms) <= env_expiry_ms(controller->env);
        kept += is_expired ? 0 : MAX(entry->topic.part_count, PARTS_PER_TOPIC);
        /* Unless the room is needed now, many expired topics are spread over several checks. */
        if (is_crowded ? is_expired || kept > KEPT_PARTS
                       : is_expired && records.count < STORED_PARTS_MAX) {
            end_hold(&entry->topic,
                     is_expired ? explain_expiry(controller, &entry->topic)
                                : "too many deleted topics are held",
                     &records, &audit);
        }
    }
    prune_former_names(controller->image, &records);
    restore_points_prune(controller, &records);
    restores_prune(controller, &records);
    restores_mark_replicated(controller->image, &records);
    adopt_topic_prune(controller->image, &records);
    append_with_audit(controller, &records, audit);
}

static void enforce_memory_share(struct controller *controller, struct wire_str principal)
{
    LOCAL_ARENA(arena);
    struct record_list records = {0};
    struct audit_batch audit = {0};
    struct held_list list = list_held(controller->image, &arena);
    ARRAY_SORT(list.items, list.count, by_principal);
    held_memory_mark_excess(controller, list, principal, &arena);
    FOR_EACH_ITEM(entry, list) {
        if (entry->excess_reason != NULL) {
            end_hold(&entry->topic, entry->excess_reason, &records, &audit);
        }
    }
    append_with_audit(controller, &records, audit);
}

static void on_purge_timer(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, purge_timer);
    if (controller_is_busy(controller) || controller->resigned) {
        env_timer_after(controller->env, timer, PURGE_INTERVAL_MS / 10);
        return;
    }
    purge_topics(controller, false);
    deleted_topics_review(controller);
}

void deleted_topics_review(struct controller *controller)
{
    if (stored_table_room(controller->image, STORED_HELD_PARTS) < SPARE_PARTS ||
        stored_table_room(controller->image, STORED_HELD_TOPICS) < SPARE_PARTS / PARTS_PER_TOPIC) {
        purge_topics(controller, true);
    }
    size_t count = stored_table_count(controller->image, STORED_HELD_TOPICS) +
                   stored_table_count(controller->image, STORED_FORMER_NAMES) +
                   stored_table_count(controller->image, STORED_RESTORES) +
                   stored_table_count(controller->image, STORED_ADOPTED_TRANSACTIONS) +
                   restore_points_count_rows(controller->image);
    if (count > 0 && !env_timer_armed(&controller->purge_timer)) {
        /* A check reads every row, so the interval grows with their number. */
        controller->purge_timer.fire = on_purge_timer;
        env_timer_after(controller->env, &controller->purge_timer,
                        PURGE_INTERVAL_MS + (int64_t)count);
    }
}

static bool has_deleted(const struct api_call *call)
{
    if (call->api_key != WIRE_DELETE_TOPICS) {
        return false;
    }
    const struct delete_topics_response *response = call->response;
    return ARRAY_ANY(result, response->responses.items, response->responses.count,
                     result->error_code == KAFKA_NONE);
}

void deleted_topics_on_appended(struct controller *controller, const struct api_call *call)
{
    if (has_deleted(call) && held_memory_may_be_full(controller)) {
        enforce_memory_share(controller, deleter_of(call));
    }
    deleted_topics_review(controller);
}

/* The state keeps its size, so it stays valid if only some of its rows are committed. */
static bool mark_lost(struct held_topic_state *state, int32_t broker_id,
                      const struct broker_heartbeat_request_lost_topic *lost)
{
    bool has_changed = false;
    FOR_EACH_ITEM(index, lost->partitions) {
        if (*index >= 0 && *index < state->partitions.count) {
            struct held_topic_state_partition *partition = &state->partitions.items[*index];
            FOR_EACH_MUTABLE(id, partition->complete.items, partition->complete.count) {
                has_changed |= *id == broker_id;
                *id = *id == broker_id ? NO_BROKER : *id;
            }
        }
    }
    return has_changed;
}

void deleted_topics_on_heartbeat(const struct controller *controller,
                                 const struct broker_heartbeat_request *request,
                                 struct record_list *records)
{
    LOCAL_ARENA(arena);
    int32_t parts = 0;
    FOR_EACH(lost, request->lost_topics.items, MIN(request->lost_topics.count, HELD_REPORT_PARTS)) {
        struct held_topic topic;
        struct held_topic_state state;
        if (parts >= HELD_REPORT_PARTS ||
            !held_topic_get(controller->image, &lost->topic_id, &arena, &topic) ||
            request->current_metadata_offset < topic.deleted_offset ||
            !held_topic_get_state(controller->image, &topic, &arena, &state)) {
            continue;
        }
        parts += topic.part_count;
        if (mark_lost(&state, request->broker_id, lost)) {
            topic.lost_partition_count = count_lost(controller->image, &state);
            (void)held_topic_put(records, &topic, &state, topic.part_count); /* It fits. */
        }
    }
}

DEFINE_REJECT(list_deleted_topics)

static void list_deleted(struct controller *controller, struct api_call *call)
{
    const struct list_deleted_topics_request *request = call->request;
    struct list_deleted_topics_response *response = call->response;
    const char *name = wire_str_dup(call->arena, request->name);
    const struct image_topic *live =
        name != NULL ? image_topic_by_name(controller->image, name) : NULL;
    response->retention_ms = hold_time_ms(controller, live);
    int64_t limit_ms = hold_limit_ms(controller);
    struct held_list list = list_held(controller->image, call->arena);
    ARRAY_SORT(list.items, list.count, held_topic_compare_age);
    ITEMS_RESERVE(call->arena, response->topics,
                  list.count + stored_table_count(controller->image, STORED_TOPIC_PURGES) +
                      stored_table_count(controller->image, STORED_RESTORES) +
                      stored_table_count(controller->image, STORED_DELETED_BORROWERS) +
                      restore_points_count_deleted(controller->image));
    FOR_EACH_ITEM(entry, list) {
        const struct held_topic *topic = &entry->topic;
        if (expiry_ms(controller, topic, limit_ms) > 0 &&
            (name == NULL || wire_str_is(topic->name, name))) {
            response->topics.items[response->topics.count++] =
                (struct list_deleted_topics_response_topic){
                    topic->name,
                    topic->topic_id,
                    topic->partition_count,
                    topic->lost_partition_count,
                    topic->deleted_by,
                    topic->deleted_ms,
                    .expires_ms = expiry_ms(controller, topic, limit_ms)};
        }
    }
    restore_points_list(controller, call, name, live,
                        mixed_cluster_find_kafka_node(controller) >= 0);
}

static bool is_stranded(const struct image *image, const struct held_topic_state_partition *saved,
                        int32_t leaving_id)
{
    struct image_ids complete = {saved->complete.items, saved->complete.count};
    return image_broker(image, leaving_id) != NULL && ids_contain(complete, leaving_id) &&
           ARRAY_ALL(id, complete.ids, complete.count,
                     *id == leaving_id || image_broker(image, *id) == NULL ||
                         stored_table_has_drain(image, *id));
}

/* The stored number of lost partitions does not follow the brokers' registrations, so they are
 * counted again, in slices. */
void list_deleted_topics_handle(struct controller *controller, struct api_call *call,
                                struct record_list *records UNUSED)
{
    const struct list_deleted_topics_request *request = call->request;
    struct list_deleted_topics_response *response = call->response;
    const struct image *image = controller->image;
    int32_t *next = task_state(controller, sizeof *next, NULL);
    if (response->topics.count == 0) {
        list_deleted(controller, call);
    }
    while (*next < response->topics.count && task_may_continue(controller, 0)) {
        LOCAL_ARENA(arena);
        struct list_deleted_topics_response_topic *out = &response->topics.items[(*next)++];
        struct held_topic topic;
        struct held_topic_state state;
        if (held_topic_get(image, &out->topic_id, &arena, &topic) &&
            held_topic_get_state(image, &topic, &arena, &state)) {
            out->lost_partition_count = count_lost(image, &state);
            out->stranded_partition_count =
                ARRAY_SUM(int32_t, saved, state.partitions.items, state.partitions.count,
                          is_stranded(image, saved, request->leaving_broker_id));
            task_count_items(controller, topic.part_count);
        }
    }
    if (request->includes_purges && !task_is_paused(controller)) {
        topic_purges_list(controller, call);
    }
}

void deleted_topics_on_unclean_restart(const struct image *image, int32_t broker_id,
                                       struct record_list *records)
{
    struct stored_key key = stored_key_of_broker(broker_id);
    if (stored_table_count(image, STORED_HELD_TOPICS) > 0 &&
        (stored_table_room(image, STORED_UNCLEAN_RESTARTS) > 0 ||
         stored_table_has(image, STORED_UNCLEAN_RESTARTS, key.text))) {
        stored_table_put_number(records, STORED_UNCLEAN_RESTARTS, key.text, image_offset(image));
    }
}

static bool has_restarted_uncleanly(const struct image *image, const struct held_topic *topic,
                                    int32_t broker_id)
{
    const struct stored_row *row =
        stored_table_find(image, STORED_UNCLEAN_RESTARTS, stored_key_of_broker(broker_id).text);
    if (row == NULL) { /* A full table may have had no room for the restart. */
        return stored_table_room(image, STORED_UNCLEAN_RESTARTS) == 0;
    }
    return row->status != STORED_READABLE || row->number >= topic->deleted_offset;
}

static void add_undeleted_partition(const struct image *image, const struct held_topic *topic,
                                    const struct held_topic_state *state, int32_t index,
                                    struct arena *arena, struct record_list *records)
{
    const struct held_topic_state_partition *saved = &state->partitions.items[index];
    struct image_ids complete = {saved->complete.items, saved->complete.count};
    struct partition_record record = {
        .partition_id = index,
        .topic_id = topic->topic_id,
        .replicas = {saved->replicas.items, saved->replicas.count},
        .adding_replicas = {saved->adding.items, saved->adding.count},
        .removing_replicas = {saved->removing.items, saved->removing.count},
        .eligible_leader_replicas.count = -1,
        .last_known_elr.count = -1,
        .leader = NO_BROKER,
        .leader_epoch = state->next_epoch,
        .partition_epoch = saved->partition_epoch + 1,
        .clean_since_epoch = saved->clean_since_epoch};
    ITEMS_RESERVE(arena, record.isr, saved->replicas.count);
    ITEMS_RESERVE(arena, record.directories, saved->replicas.count);
    FOR_EACH_ITEM(id, saved->replicas) {
        record.directories.items[record.directories.count++] = uuid_from_number(DIRECTORY_HELD);
        if (ids_contain(complete, *id) && image_broker(image, *id) != NULL) {
            record.isr.items[record.isr.count++] = *id;
        }
    }
    if (elr_enabled(image)) {
        int32_t *elr = ITEMS_RESERVE(arena, record.eligible_leader_replicas, record.isr.count);
        record.eligible_leader_replicas.count = 0;
        FOR_EACH_ITEM(id, record.isr) {
            if (!ids_contain(complete, ONLY_LAST_KNOWN) &&
                !has_restarted_uncleanly(image, topic, *id)) {
                elr[record.eligible_leader_replicas.count++] = *id;
            }
        }
        /* This replica leads if unclean shutdowns empty the ELR, as a last leader would. */
        record.last_known_elr.items = record.isr.items;
        record.last_known_elr.count = MIN(record.isr.count, 1);
        record.isr.count = 0;
    }
    record_list_add(records, RECORD_PARTITION, image_partition_record_version(image), &record);
}

static void add_undeleted_topic(const struct image *image, const struct held_topic *topic,
                                const struct held_topic_state *state, struct arena *arena,
                                struct record_list *records)
{
    /* Apache Kafka may replay this log later, and does not expect one delta to remove and create
     * the same topic id. The start of a transaction ends its current delta (KIP-868). */
    record_list_add(records, RECORD_BEGIN_TRANSACTION, 0,
                    &(struct begin_transaction_record){.name = WIRE_STR_NULL});
    record_list_add(records, RECORD_END_TRANSACTION, 0, &(struct end_transaction_record){0});
    record_list_add(records, RECORD_TOPIC, 0,
                    &(struct topic_record){.name = topic->name, .topic_id = topic->topic_id});
    FOR_EACH_ITEM(config, state->configs) {
        add_config_record(records, IMAGE_RESOURCE_TOPIC, topic->name, config->name, config->value);
    }
    for (int32_t i = 0; i < state->partitions.count; i++) {
        add_undeleted_partition(image, topic, state, i, arena, records);
    }
    stored_table_put_number(records, STORED_UNDELETED, UUID_TEXT(&topic->topic_id),
                            state->next_epoch);
}

DEFINE_REJECT(alter_deleted_topic)

#define REFUSE_UNDELETE(call, error, ...)                                                          \
    alter_deleted_topic_reject(call, KAFKA_##error, arena_printf((call)->arena, __VA_ARGS__))

/* An undeleted topic must satisfy the policies like a new one. */
static void admit_undeleted(struct controller *controller, struct api_call *call, const char *name,
                            const struct held_topic_state *state, const struct record_list *records)
{
    struct err_text text;
    struct policy_topic topic = {name, .partition_count = state->partitions.count};
    struct image_config *next = ITEMS_NEW(call->arena, topic.changes, state->configs.count);
    FOR_EACH_ITEM(config, state->configs) {
        *next++ = (struct image_config){wire_str_dup(call->arena, config->name),
                                        wire_str_dup(call->arena, config->value)};
    }
    FOR_EACH_ITEM(partition, state->partitions) {
        policy_topic_add_factor(&topic, partition->replicas.count - partition->removing.count);
    }
    if (policies_check(controller, &(struct policy_topic){0}, &topic, &text) != 0 ||
        capacity_admit_records(controller, name, CAPACITY_RECOVERY, records, 0, &text) != 0) {
        REFUSE_UNDELETE(call, POLICY_VIOLATION, "%s", text.text);
    } else {
        policies_charge(controller, &(struct policy_topic){0}, &topic);
    }
}

static void undelete_topic(struct controller *controller, struct api_call *call,
                           const struct held_topic *topic, struct record_list *records)
{
    const struct alter_deleted_topic_request *request = call->request;
    const struct image *image = controller->image;
    const char *name = wire_str_dup(call->arena, topic->name);
    const struct image_topic *successor = image_topic_by_name(image, name);
    const struct image_topic *other =
        successor != NULL ? successor : topic_collisions_find(image, name);
    struct held_topic_state state;
    if (mixed_cluster_find_kafka_node(controller) >= 0) {
        REFUSE_UNDELETE(call, UNSUPPORTED_VERSION,
                        "node %d has not registered yet, or runs Apache Kafka, which cannot "
                        "undelete topics; start, upgrade or unregister it",
                        (int)mixed_cluster_find_kafka_node(controller));
    } else if (!held_topic_get_state(image, topic, call->arena, &state)) {
        REFUSE_UNDELETE(call, UNKNOWN_TOPIC_OR_PARTITION,
                        "deleted topic %s is being purged, or its stored state is unreadable",
                        name);
    } else if (stored_table_room(image, STORED_UNDELETED) == 0) {
        REFUSE_UNDELETE(call, INVALID_REQUEST,
                        "the cluster has too many undeleted topics; delete one");
    } else if (other != NULL && (successor == NULL || !request->replace)) {
        REFUSE_UNDELETE(call, TOPIC_ALREADY_EXISTS, "a newer topic has the name %s; delete%s it",
                        other->name, successor != NULL ? " or replace" : "");
    } else if (count_lost(image, &state) > 0 && !request->allow_lost) {
        REFUSE_UNDELETE(
            call, REPLICA_NOT_AVAILABLE,
            "%d of the %d partition%s of %s would have no complete replica left; allow lost "
            "partitions to undelete the rest",
            (int)count_lost(image, &state), QUANTITY((int)topic->partition_count), name);
    } else if (successor != NULL &&
               (!controller->config.delete_topic_enable ||
                deleted_topics_check(controller, call, successor, &(struct hold_budget){0}, records,
                                     NULL) != KAFKA_NONE ||
                !deleted_topics_add(controller, call, successor, &(struct hold_budget){0},
                                    records))) {
        REFUSE_UNDELETE(call, INVALID_REQUEST,
                        "the newer topic %s cannot be held, so it is not replaced; delete it first",
                        name);
    } else {
        /* Running clients may know the epochs of a newer topic of this name. */
        state.next_epoch = MAX(state.next_epoch, name_epochs_first(controller, name));
        add_undeleted_topic(image, topic, &state, call->arena, records);
        admit_undeleted(controller, call, name, &state, records);
    }
}

/* Adds the rows that keep the former name, for open transactions and for remote segments. */
static void add_new_name(const struct image *image, const struct held_topic *topic,
                         struct wire_str name, struct arena *arena, struct record_list *records)
{
    struct stored_key key = stored_key_of_part(&topic->topic_id, 0);
    for (int32_t i = 1; stored_table_has(image, STORED_FORMER_NAMES, key.text); i++) {
        key = stored_key_of_part(&topic->topic_id, i);
    }
    stored_table_put(records, STORED_FORMER_NAMES, key.text, topic);
    const struct stored_row *row =
        stored_table_find(image, STORED_RESTORES, UUID_TEXT(&topic->topic_id));
    restored_topic restore;
    if (stored_row_read(row, arena, &restore)) {
        restore.name = name;
        stored_table_put(records, STORED_RESTORES, row->key, &restore);
    }
}

static void undelete_as_requested(struct controller *controller, struct api_call *call,
                                  const struct held_topic *topic, struct record_list *records)
{
    const struct image *image = controller->image;
    struct held_topic renamed = *topic;
    renamed.name = ((const struct alter_deleted_topic_request *)call->request)->new_name;
    const char *name = wire_str_dup(call->arena, renamed.name);
    struct err_text text;
    if (renamed.name.size <= 0 || wire_str_equal(renamed.name, topic->name)) {
        undelete_topic(controller, call, topic, records);
    } else if (!topic_name_valid(renamed.name, &text)) {
        REFUSE_UNDELETE(call, INVALID_REQUEST, "%s", text.text);
    } else if (policy_topic_is_exempt(name) || strcmp(name, "__cluster_metadata") == 0) {
        REFUSE_UNDELETE(call, INVALID_REQUEST, "the topic name %s is reserved; choose another",
                        name);
    } else if (stored_table_room(image, STORED_FORMER_NAMES) == 0) {
        REFUSE_UNDELETE(call, INVALID_REQUEST,
                        "too many topics were undeleted under other names; delete and purge one");
    } else {
        undelete_topic(controller, call, &renamed, records);
        add_new_name(image, topic, renamed.name, call->arena, records);
        controller_audit(controller, call, "renamed deleted topic %.*s to %s",
                         (int)topic->name.size, topic->name.data, name);
    }
}

/* Returns true if the request repeats an undelete that has succeeded. */
static bool is_undeleted(const struct image *image,
                         const struct alter_deleted_topic_request *request)
{
    const struct image_topic *live = image_topic_by_id(image, &request->topic_id);
    return live != NULL && held_topic_was_undeleted(image, &live->id) &&
           (request->new_name.size <= 0 || wire_str_is(request->new_name, live->name));
}

/* Returns true if the request must first wait for the upload of the topic that it replaces. */
static bool defer_replacement(struct controller *controller, const struct api_call *call,
                              const struct held_topic *topic)
{
    struct wire_str name = ((const struct alter_deleted_topic_request *)call->request)->new_name;
    const struct image_topic *replaced =
        topic_lookup(controller->image, name.size > 0 ? name : topic->name);
    struct final_upload_wait *wait = task_state(controller, sizeof *wait, final_uploads_release);
    if (replaced != NULL) {
        final_uploads_add(controller, wait, replaced);
    }
    return final_uploads_defer(controller, wait, 0);
}

void alter_deleted_topic_handle(struct controller *controller, struct api_call *call,
                                struct record_list *records)
{
    const struct alter_deleted_topic_request *request = call->request;
    const struct alter_deleted_topic_response *response = call->response;
    if (request->purge) {
        topic_purges_begin(controller, call, records);
        return;
    }
    struct held_topic topic;
    if (!held_topic_get(controller->image, &request->topic_id, call->arena, &topic)) {
        if (!is_undeleted(controller->image, request)) {
            REFUSE_UNDELETE(
                call, UNKNOWN_TOPIC_OR_PARTITION,
                "no deleted topic with id %s is held; it may have expired or been purged",
                UUID_TEXT(&request->topic_id));
        }
        return;
    }
    undelete_as_requested(controller, call, &topic, records);
    if (response->error_code != KAFKA_NONE || request->validate_only ||
        defer_replacement(controller, call, &topic)) {
        record_list_truncate(records, 0);
        audit_discard(&controller->audit);
        return;
    }
    restore_points_forget_deletion(controller->image, &topic.topic_id, records);
    held_topic_remove(records, &topic);
    audit_about(&controller->audit, HISTORY_CHANGE, HISTORY_OBJECT_TOPIC, topic.name.data,
                (size_t)topic.name.size);
    controller_audit(controller, call, "undeleted topic %.*s with id %s", (int)topic.name.size,
                     topic.name.data, UUID_TEXT(&topic.topic_id));
}
