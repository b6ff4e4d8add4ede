/* UpdateRestore and TakeOverTopic, which keep the rows of broker/metadata/restores.h.
 *
 * Happy path: one batch creates a topic and its rows. The last partition to be reported as done
 * moves the topic to RESTORE_OFFSETS, and the leader of partition 0 then reports RESTORE_DONE. That
 * needs only the ISR, so the row also records when the other replicas have finished their copies.
 *
 * Failure modes: a repeated creation finds its topic. Reports of replaced leaders are refused.
 * The topic waits for a partition that is loaded again after an unclean election.
 *
 * Known limit: if space runs short after its preview, a restore can refuse a topic that the
 * preview accepted. It can also end while a follower waits for space, and acks=all writes can
 * then fail until you free some. */
#include "broker/controller/controller_internal.h"
#include "broker/controller/mixed_cluster.h"
#include "broker/controller/topics/name_epochs.h"
#include "broker/controller/topics/topic_purges.h"
#include "broker/metadata/internal_topics.h"

#include "broker/metadata/restores.h"
#include "broker/metadata/replication_defaults.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/take_over_topic.h"
#include "common/wire/messages/update_restore.h"
#include "common/wire/mirror.h"
#include "common/wire/restore.h"

enum { PRUNED_ROWS_MAX = 10000 };

struct restore_update {
    struct controller *controller;
    struct api_call *call;
    struct record_list *records;
    struct err_text text;
};

static bool may_mark_replicated(const struct image *image, const restored_topic *row)
{
    const struct image_topic *topic = image_topic_by_id(image, &row->topic_id);
    return row->state == RESTORE_DONE && topic != NULL &&
           FIND_INDEX(i, topic->partition_count,
                      topic->partitions[i]->isr.count < topic->partitions[i]->replicas.count) < 0;
}

static void put_restore(struct record_list *records, const struct image *image, restored_topic *row)
{
    row->is_replicated |= may_mark_replicated(image, row);
    stored_table_put(records, STORED_RESTORES, UUID_TEXT(&row->topic_id), row);
}

void restores_mark_replicated(const struct image *image, struct record_list *records)
{
    FOR_EACH_ROW(stored, image, STORED_RESTORES, "") {
        LOCAL_ARENA(arena);
        restored_topic *row = restores_get_topic(image, &stored->parts.topic_id, &arena);
        if (records->count < CONTROLLER_RECORDS_PER_CALL_MAX && row != NULL &&
            !row->is_replicated && may_mark_replicated(image, row)) {
            put_restore(records, image, row);
        }
    }
}

void restores_prune(struct controller *controller, struct record_list *records)
{
    const struct image *image = controller->image;
    restores_index_sources(&controller->restore_sources, image);
    size_t room = stored_table_room(image, STORED_DELETED_BORROWERS);
    topic_purges_prune_sources(image, records);
    FOR_EACH_ROW(row, image, STORED_RESTORES, "") {
        struct uuid id = row->parts.topic_id;
        /* A topic that is restored from this one may borrow the segments of its source. */
        if (image_topic_by_id(image, &id) != NULL || remote_data_is_kept(image, &id) ||
            restores_is_source(&controller->restore_sources, &id) ||
            !topic_purges_keep_source(image, row, &room, records)) {
            continue;
        }
        int32_t count = FIND_INDEX(i, INT32_MAX,
                                   !stored_table_has(image, STORED_RESTORED_PARTITIONS,
                                                     stored_key_of_partition(&id, i).text));
        /* In this order, the next controller finds the rest after a failover. */
        while (count-- > 0) {
            stored_table_delete(records, STORED_RESTORED_PARTITIONS,
                                stored_key_of_partition(&id, count).text);
        }
        stored_table_delete(records, STORED_RESTORES, row->key);
        if (records->count >= PRUNED_ROWS_MAX) {
            break;
        }
    }
}

static enum kafka_error check_new_restore(struct restore_update *update, const char *name,
                                          const restored_topic *row)
{
    struct controller *controller = update->controller;
    int32_t count = row->partition_count;
    RETURN_IF_ERROR(mixed_cluster_check_no_kafka_node(controller, &update->text));
    if (internal_topic_by_name(name) != NULL || strcmp(name, REMOTE_LOG_METADATA_TOPIC) == 0) {
        return ERR_FAIL(&update->text, KAFKA_INVALID_TOPIC_EXCEPTION,
                        "topic %s is internal, and cannot be restored", name);
    }
    if (count > controller->config.max_partitions_per_request ||
        stored_table_room(controller->image, STORED_RESTORES) == 0 ||
        stored_table_room(controller->image, STORED_RESTORED_PARTITIONS) < (size_t)count) {
        return ERR_FAIL(&update->text, KAFKA_POLICY_VIOLATION,
                        "the cluster has no room for %" PRId32 " more restored partitions; delete "
                        "restored topics and try again",
                        count);
    }
    return KAFKA_NONE;
}

/* The sizes let the brokers promise the space before the leaders have read the source. */
static void put_new_partitions(const struct restore_update *update, const restored_topic *row)
{
    const struct update_restore_request *request = update->call->request;
    for (int32_t i = 0; i < row->partition_count; i++) {
        restored_partition part = {.partition = i, .is_done = row->state != RESTORE_RECORDS};
        part.total_bytes =
            i < request->partition_bytes.count ? MAX(request->partition_bytes.items[i], 0) : 0;
        stored_table_put(update->records, STORED_RESTORED_PARTITIONS,
                         stored_key_of_partition(&row->topic_id, i).text, &part);
    }
}

/* A topic that gets too few replicas only for lack of brokers grows with the cluster. */
static bool may_grow(int32_t source_factor, int32_t factor)
{
    return factor < DEFAULT_REPLICATION_FACTOR && source_factor >= DEFAULT_REPLICATION_FACTOR;
}

static enum kafka_error begin_restore(struct restore_update *update, restored_topic *row)
{
    const struct update_restore_request *request = update->call->request;
    struct update_restore_response *response = update->call->response;
    const struct image *image = update->controller->image;
    struct arena *arena = update->call->arena;
    const char *name = wire_str_dup(arena, row->name);
    const struct image_topic *topic = image_topic_by_name(image, name);
    const restored_topic *old = topic != NULL ? restores_get_topic(image, &topic->id, arena) : NULL;
    if (old != NULL && uuid_equal(&old->source_topic_id, &row->source_topic_id) &&
        old->at_ms == row->at_ms && wire_str_equal(old->key_prefix, row->key_prefix)) {
        /* Other options are harmless only if the earlier restore has left out nothing. */
        bool is_whole =
            old->state == RESTORE_DONE && old->on_gap == RESTORE_GAP_FAIL && !old->skip_groups;
        if (!is_whole && (row->skip_groups != old->skip_groups ||
                          (row->on_gap != old->on_gap && row->on_gap != RESTORE_GAP_FAIL))) {
            return ERR_FAIL(&update->text, KAFKA_TOPIC_ALREADY_EXISTS,
                            "the restore of topic %s began with another --on-gap or --no-groups; "
                            "delete the topic first, or use --as",
                            name);
        }
        response->is_repeated = true;
        response->topic_id = topic->id;
        response->replication_factor = (int16_t)topic->partitions[0]->replicas.count;
        return KAFKA_NONE;
    }
    int brokers =
        request->may_lower_replication_factor ? (int)image_broker_count(image) : INT16_MAX;
    response->replication_factor = (int16_t)MIN(request->replication_factor, brokers);
    struct create_topics_request_topic wanted = {
        row->name, row->partition_count, .replication_factor = response->replication_factor,
        .has_default_factor = may_grow(request->replication_factor, response->replication_factor)};
    ITEMS_RESERVE(arena, wanted.configs, request->configs.count);
    FOR_EACH_ITEM(config, request->configs) {
        /* The restored log may end with a marker that the mirror's source does not have. */
        if (wire_str_is(config->name, MIRROR_SOURCE_SETTING)) {
            continue;
        }
        wanted.configs.items[wanted.configs.count].name = config->name;
        wanted.configs.items[wanted.configs.count++].value = config->value;
    }
    struct restore_demand demand = {request->partition_bytes.items, request->validate_only, false};
    bool has_sizes = request->partition_bytes.count == row->partition_count;
    enum kafka_error error = check_new_restore(update, name, row);
    if (error == KAFKA_NONE) {
        row->first_leader_epoch =
            MAX(row->first_leader_epoch, name_epochs_first(update->controller, name));
        error = create_topics_add(update->controller, update->call, &wanted,
                                  row->first_leader_epoch, has_sizes ? &demand : NULL,
                                  update->records, &row->topic_id, &update->text);
    }
    if (error != KAFKA_NONE || request->validate_only) {
        record_list_truncate(update->records, 0);
        return demand.is_refused ? KAFKA_POLICY_VIOLATION : error;
    }
    put_restore(update->records, image, row);
    put_new_partitions(update, row);
    audit_about_topic(&update->controller->audit, name);
    controller_audit(update->controller, update->call,
                     "created topic %s with %" PRId32 " partition%s for a restore", name,
                     QUANTITY(row->partition_count));
    response->topic_id = row->topic_id;
    return KAFKA_NONE;
}

/* An unclean election can undo a partition, so its next leader has to report it again. */
static bool is_partition_restored(const struct image *image, const struct uuid *id, int32_t index,
                                  struct arena *arena)
{
    const struct image_partition *partition = image_partition_of(image, id, index);
    restored_partition row = restores_get_partition(image, id, index, arena);
    bool may_lack_records = partition->leader < 0 || partition->recovery == IMAGE_RECOVERING;
    bool is_outdated =
        may_lack_records && row.leader_epoch != 0 && row.leader_epoch != partition->leader_epoch;
    return row.is_done && !is_outdated;
}

/* `reported` is NULL unless the sender is restoring the committed offsets. */
static enum kafka_error record_progress(struct restore_update *update,
                                        const restored_topic *reported)
{
    const struct update_restore_request *request = update->call->request;
    const struct image *image = update->controller->image;
    const struct uuid *id = &request->topic_id;
    struct arena *arena = update->call->arena;
    const struct image_partition *partition = image_partition_of(image, id, request->partition);
    const restored_partition *part = restores_parse_partition(request->partition_row, arena);
    struct stored_key key = stored_key_of_partition(id, request->partition);
    const struct stored_row *old = stored_table_find(image, STORED_RESTORED_PARTITIONS, key.text);
    restored_topic *row = restores_get_topic(image, id, arena);
    /* A leader that cannot read the stored progress would replace it with none. */
    if (row == NULL || part == NULL || partition == NULL ||
        request->partition >= row->partition_count ||
        (old != NULL && old->status != STORED_READABLE)) {
        return KAFKA_INVALID_REQUEST;
    }
    if (partition->leader_epoch != request->leader_epoch) {
        return KAFKA_FENCED_LEADER_EPOCH;
    }
    stored_table_put(update->records, STORED_RESTORED_PARTITIONS, key.text, part);
    bool has_records = row->state != RESTORE_DONE && part->is_done;
    for (int32_t i = 1; has_records && i < row->partition_count; i++) {
        int32_t next = (request->partition + i) % row->partition_count;
        has_records = is_partition_restored(image, id, next, arena);
    }
    if (row->state == RESTORE_RECORDS && has_records) {
        row->state = row->skip_groups ? RESTORE_DONE : RESTORE_OFFSETS;
        put_restore(update->records, image, row);
    } else if (row->state == RESTORE_OFFSETS && reported != NULL) {
        row->state =
            reported->state == RESTORE_DONE && has_records ? RESTORE_DONE : RESTORE_OFFSETS;
        row->offset_count = reported->offset_count;
        row->clamped_offset_count = reported->clamped_offset_count;
        row->kept_offset_count = reported->kept_offset_count;
        row->error_message = reported->error_message;
        put_restore(update->records, image, row);
    }
    return KAFKA_NONE;
}

void update_restore_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    *(struct update_restore_response *)call->response =
        (struct update_restore_response){.error_code = error, .error_message = wire_str(message)};
}

void update_restore_handle(struct controller *controller, struct api_call *call,
                           struct record_list *records)
{
    const struct update_restore_request *request = call->request;
    struct restore_update update = {controller, call, records,
                                    .text = {"the restore is malformed or outdated"}};
    restored_topic *row = restores_parse_topic(request->topic_row, call->arena);
    enum kafka_error error = KAFKA_INVALID_REQUEST;
    if (!uuid_is_zero(&request->topic_id)) {
        error = record_progress(&update, row);
    } else if (row != NULL && row->first_leader_epoch > 0 &&
               row->first_leader_epoch < INT32_MAX / 2) {
        error = begin_restore(&update, row);
    }
    if (error != KAFKA_NONE) {
        update_restore_reject(call, error, arena_strdup(call->arena, update.text.text));
    } else if (!request->validate_only && request->next_producer_id <= RESTORE_PRODUCER_ID_MAX) {
        producer_ids_raise(controller->image, request->next_producer_id, records);
    }
}

void take_over_topic_reject(struct api_call *call, enum kafka_error error, const char *message)
{
    *(struct take_over_topic_response *)call->response =
        (struct take_over_topic_response){.error_code = error, .error_message = wire_str(message)};
}

void take_over_topic_handle(struct controller *controller, struct api_call *call,
                            struct record_list *records)
{
    const struct take_over_topic_request *request = call->request;
    const struct image_topic *topic =
        image_topic_by_name(controller->image, wire_str_dup(call->arena, request->name));
    restored_topic *row =
        topic != NULL ? restores_get_topic(controller->image, &topic->id, call->arena) : NULL;
    if (topic == NULL) {
        take_over_topic_reject(call, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, "the topic does not exist");
    } else if (row == NULL) {
        take_over_topic_reject(call, KAFKA_INVALID_REQUEST,
                               "the topic was not restored, so it borrows no segments");
    } else if (!row->is_taking_over) {
        row->is_taking_over = true;
        put_restore(records, controller->image, row);
        audit_about_topic(&controller->audit, topic->name);
        controller_audit(controller, call, "began to take over the segments of topic %s",
                         topic->name);
    }
}
