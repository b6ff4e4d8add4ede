/* Happy path: one batch ends the topic's hold, gives up its restore points, and stores a row that
 * lists every broker. Each broker leaves the list when it reports that it finds nothing of the
 * topic (server/purge_report.c). The purge is finished when the list is empty.
 *
 * Failure modes: a broker that is down or runs other software stays listed. So does an unregistered
 * one, until the operator repeats the request. A finished row stays until a new one needs its
 * place, so that a removed broker or disk that returns still erases its copy. A broker that cannot
 * do so reports that, and is listed again.
 *
 * Known limit: a removed broker that returns erases its replicas only for the last 4,096 purges. */
#include "broker/controller/topics/topic_purges.h"

#include "broker/controller/shared/entry_upkeep.h"
#include "broker/controller/topics/restore_points.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/release_level.h"
#include "broker/metadata/restores.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_deleted_topic.h"
#include "common/wire/messages/broker_heartbeat.h"
#include "common/wire/messages/list_deleted_topics.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/topic_name.h"

/* These keep a row below 32 KiB. */
enum { PENDING_BROKERS_MAX = 2000, EXPLAINED_BROKERS_MAX = 4, REMAINS_BYTES_MAX = 500 };

static bool read_topic_row(const struct image *image, enum stored_table table,
                           const struct uuid *id, struct arena *arena, void *value)
{
    return stored_row_read(stored_table_find(image, table, UUID_TEXT(id)), arena, value);
}

static struct wire_str describe_source(const struct image *image, const struct uuid *id,
                                       struct arena *arena)
{
    struct stored_restore row;
    if (!read_topic_row(image, STORED_RESTORES, id, arena, &row)) {
        return wire_str("");
    }
    return wire_str(
        arena_printf(arena, "%.249s (id %s) of cluster %.80s", wire_str_dup(arena, row.source_name),
                     UUID_TEXT(&row.source_topic_id), wire_str_dup(arena, row.cluster_id)));
}

static bool borrows_segments(const struct image *image, const struct uuid *id)
{
    LOCAL_ARENA(arena);
    struct stored_restore row;
    bool was_restored = read_topic_row(image, STORED_RESTORES, id, &arena, &row);
    for (int32_t i = 0; was_restored && i < row.partition_count; i++) {
        if (restores_get_partition(image, id, i, &arena).borrowed_segment_count > 0) {
            return true;
        }
    }
    return false;
}

/* Returns true if the topic has left only borrowed segments, and no purge has reported them. */
static bool find_deleted_borrower(const struct image *image, const struct uuid *id,
                                  struct arena *arena, struct stored_deleted_borrower *out)
{
    struct stored_restore restore;
    if (image_topic_by_id(image, id) != NULL || remote_data_is_kept(image, id) ||
        held_topic_was_purged(image, id)) {
        return false;
    }
    if (read_topic_row(image, STORED_DELETED_BORROWERS, id, arena, out)) {
        return true;
    }
    if (!read_topic_row(image, STORED_RESTORES, id, arena, &restore) ||
        !borrows_segments(image, id)) {
        return false;
    }
    *out = (struct stored_deleted_borrower){image_offset(image), restore.name,
                                            describe_source(image, id, arena)};
    return true;
}

bool topic_purges_keep_source(const struct image *image, const struct stored_row *restore,
                              size_t *room, struct record_list *records)
{
    LOCAL_ARENA(arena);
    struct stored_deleted_borrower borrower;
    if (!find_deleted_borrower(image, &restore->parts.topic_id, &arena, &borrower)) {
        return true;
    }
    if (*room == 0) {
        return false;
    }
    --*room;
    stored_table_put(records, STORED_DELETED_BORROWERS, restore->key, &borrower);
    return true;
}

DEFINE_ORDER(by_row_number, struct stored_row, COMPARE(a->number, b->number),
             strcmp(a->key, b->key))

void topic_purges_prune_sources(const struct image *image, struct record_list *records)
{
    if (stored_table_room(image, STORED_DELETED_BORROWERS) > 0) {
        return;
    }
    AUTO_FREE struct stored_row *rows =
        mem_array(stored_table_count(image, STORED_DELETED_BORROWERS), sizeof *rows);
    size_t count = 0;
    FOR_EACH_ROW(row, image, STORED_DELETED_BORROWERS, "") {
        rows[count++] = *row;
    }
    ARRAY_SORT(rows, count, by_row_number);
    FOR_EACH(row, rows, count / 2) {
        stored_table_delete(records, STORED_DELETED_BORROWERS, row->key);
    }
}

static struct uuid find_live_id(const struct image *image, struct wire_str name,
                                struct arena *arena)
{
    const struct image_topic *live = image_topic_by_name(image, wire_str_dup(arena, name));
    return live != NULL ? live->id : uuid_zero();
}

static int find_pending(const struct stored_topic_purge *purge, int32_t broker_id)
{
    return FIND_INDEX(i, purge->pending.count, purge->pending.items[i].id == broker_id);
}

static void add_pending(struct stored_topic_purge *purge, int32_t broker_id)
{
    if (purge->pending.count <= PENDING_BROKERS_MAX && find_pending(purge, broker_id) < 0) {
        purge->pending.items[purge->pending.count++].id = broker_id;
    }
}

/* Ends the hold and the restore points, and completes `purge` from them. */
static void release_topic(const struct image *image, const struct uuid *id,
                          struct stored_topic_purge *purge, struct arena *arena,
                          struct record_list *records)
{
    struct held_topic held;
    struct held_topic_state state;
    struct stored_deleted_borrower borrower;
    if (find_deleted_borrower(image, id, arena, &borrower)) {
        purge->name = borrower.name;
        purge->source = borrower.source;
        purge->borrows = true;
    }
    if (stored_table_has(image, STORED_DELETED_BORROWERS, UUID_TEXT(id))) {
        stored_table_delete(records, STORED_DELETED_BORROWERS, UUID_TEXT(id));
    }
    restore_points_purge_deleted(image, id, purge, arena, records);
    if (!held_topic_get(image, id, arena, &held)) {
        return;
    }
    purge->name = held.name;
    purge->partition_count = held.partition_count;
    held_topic_remove(records, &held);
    if (held_topic_get_state(image, &held, arena, &state)) {
        FOR_EACH_ITEM(partition, state.partitions) {
            FOR_EACH_ITEM(broker_id, partition->replicas) {
                add_pending(purge, *broker_id); /* It may have been unregistered since. */
            }
        }
    }
}

static bool remove_oldest_finished(const struct image *image, struct record_list *records)
{
    const struct stored_row *oldest = NULL;
    FOR_EACH_ROW(row, image, STORED_TOPIC_PURGES, "") {
        if (row->number > 0 && (oldest == NULL || row->number < oldest->number)) {
            oldest = row;
        }
    }
    if (oldest != NULL) {
        stored_table_delete(records, STORED_TOPIC_PURGES, oldest->key);
    }
    return oldest != NULL;
}

static void put_purge(struct controller *controller, const struct api_call *call,
                      const struct uuid *id, struct stored_topic_purge *purge,
                      struct record_list *records)
{
    purge->finished_offset = purge->pending.count == 0 ? image_offset(controller->image) + 1 : 0;
    stored_table_put(records, STORED_TOPIC_PURGES, UUID_TEXT(id), purge);
    if (purge->pending.count == 0) {
        audit_about(&controller->audit, HISTORY_CHANGE, HISTORY_OBJECT_TOPIC, purge->name.data,
                    (size_t)purge->name.size);
        controller_audit(controller, call, "finished the purge of topic %.*s with id %s",
                         (int)purge->name.size, purge->name.data, UUID_TEXT(id));
    }
}

static enum kafka_error plan_purge(const struct image *image, const struct api_call *call,
                                   const struct uuid *id, struct stored_topic_purge *purge,
                                   struct record_list *records, struct err_text *text)
{
    const struct alter_deleted_topic_request *request = call->request;
    struct stored_topic_purge old = {
        .name = request->purged_name,
        .first_name = wire_str(held_topic_first_name(image, id, "", call->arena)),
        .source = describe_source(image, id, call->arena),
        .borrows = borrows_segments(image, id)};
    bool exists = read_topic_row(image, STORED_TOPIC_PURGES, id, call->arena, &old);
    *purge = old;
    purge->request_offset = image_offset(image) + 1;
    purge->covers_name = request->purged_name.size > 0;
    bool continues = old.pending.count > 0 && old.covers_name >= purge->covers_name &&
                     held_topic_was_purged(image, id);
    ITEMS_NEW(call->arena, purge->pending, PENDING_BROKERS_MAX + 1);
    purge->pending.count = 0;
    FOR_EACH_BROKER(broker, image) {
        if (!continues || find_pending(&old, broker->id) >= 0) {
            add_pending(purge, broker->id);
        }
    }
    release_topic(image, id, purge, call->arena, records);
    struct uuid metadata_log_id = uuid_from_number(1);
    if (image_topic_by_id(image, id) != NULL || uuid_equal(id, &metadata_log_id) ||
        wire_str_is(purge->name, "__cluster_metadata") || !topic_name_valid(purge->name, text)) {
        return ERR_FAIL(text, KAFKA_UNKNOWN_TOPIC_OR_PARTITION,
                        "the request names no deleted topic; delete a topic before purging it");
    }
    if (purge->pending.count > PENDING_BROKERS_MAX) {
        return ERR_FAIL(text, KAFKA_INVALID_REQUEST,
                        "a purge can wait for at most %d brokers; unregister the unused ones",
                        PENDING_BROKERS_MAX);
    }
    if (!exists && stored_table_room(image, STORED_TOPIC_PURGES) == 0 &&
        !remove_oldest_finished(image, records)) {
        return ERR_FAIL(
            text, KAFKA_POLICY_VIOLATION,
            "too many purges are unfinished; `barnabas topic list --deleted` shows what "
            "they wait for");
    }
    if (purge->covers_name) {
        purge->live_topic_id = find_live_id(image, purge->name, call->arena);
    }
    return KAFKA_NONE;
}

/* Returns the time until which the shared entries that name a purged topic are its own. A topic
 * that has taken the name keeps the later ones, if the time of the deletion is known. The first
 * request ends the hold, and with it that knowledge, so a repeated one must delete nothing. */
static int64_t find_purged_until_ms(const struct image *image, const struct uuid *id,
                                    const char *name)
{
    LOCAL_ARENA(arena);
    struct held_topic held;
    if (image_topic_by_name(image, name) == NULL) {
        return INT64_MAX;
    }
    if (held_topic_get(image, id, &arena, &held)) {
        return held.deleted_ms;
    }
    return held_topic_was_purged(image, id) ? -1 : INT64_MAX;
}

/* Leaves `entries` zeroed if the request changes nothing. */
static void begin_purge(struct controller *controller, struct api_call *call,
                        struct entry_purge *entries, struct record_list *records)
{
    const struct alter_deleted_topic_request *request = call->request;
    struct alter_deleted_topic_response *response = call->response;
    struct uuid id =
        uuid_is_zero(&request->topic_id) ? env_random_uuid(controller->env) : request->topic_id;
    struct stored_topic_purge purge;
    struct err_text text;
    response->error_code = plan_purge(controller->image, call, &id, &purge, records, &text);
    if (response->error_code != KAFKA_NONE) {
        response->error_message = wire_str(arena_strdup(call->arena, text.text));
    }
    if (response->error_code != KAFKA_NONE || request->validate_only) {
        record_list_truncate(records, 0);
        return;
    }
    audit_about(&controller->audit, HISTORY_CHANGE, HISTORY_OBJECT_TOPIC, purge.name.data,
                (size_t)purge.name.size);
    controller_audit(controller, call, "purged deleted topic %.*s with id %s", (int)purge.name.size,
                     purge.name.data, UUID_TEXT(&id));
    entries->topic = wire_str_dup(call->arena, purge.name);
    entries->until_ms = find_purged_until_ms(controller->image, &id, entries->topic);
    put_purge(controller, call, &id, &purge, records);
}

void topic_purges_begin(struct controller *controller, struct api_call *call,
                        struct record_list *records)
{
    struct entry_purge *entries = task_state(controller, sizeof *entries, NULL);
    if (entries->topic == NULL) {
        begin_purge(controller, call, entries, records);
    }
    if (entries->topic != NULL) {
        entry_upkeep_purge(controller, entries, records);
    }
}

/* Lists the sender of a heartbeat again. Its next report stores what remains. */
static void reopen_purge(struct controller *controller, const struct api_call *call,
                         struct stored_topic_purge *purge, struct wire_str remains)
{
    const struct broker_heartbeat_request *request = call->request;
    struct stored_topic_purge old = *purge;
    ITEMS_NEW(call->arena, purge->pending, old.pending.count + 1);
    purge->pending.count = 0;
    FOR_EACH_ITEM(one, old.pending) {
        purge->pending.items[purge->pending.count++] = *one;
    }
    add_pending(purge, request->broker_id);
    env_warn(controller->env, "controller: the purge of topic %.*s waits for broker %d again: %.*s",
             (int)purge->name.size, purge->name.data, (int)request->broker_id, (int)remains.size,
             remains.data);
}

void topic_purges_on_heartbeat(struct controller *controller, const struct api_call *call,
                               struct record_list *records)
{
    const struct broker_heartbeat_request *request = call->request;
    const struct broker_heartbeat_request_purge *report = request->purges.items;
    struct stored_topic_purge purge;
    if (request->purges.count <= 0 || !read_topic_row(controller->image, STORED_TOPIC_PURGES,
                                                      &report->topic_id, call->arena, &purge)) {
        return;
    }
    int at = find_pending(&purge, request->broker_id);
    struct wire_str remains = {report->remains.data, MIN(report->remains.size, REMAINS_BYTES_MAX)};
    if (report->request_offset != purge.request_offset ||
        (at < 0 && (remains.size <= 0 || purge.pending.count >= PENDING_BROKERS_MAX))) {
        return;
    }
    if (at < 0) {
        reopen_purge(controller, call, &purge, remains);
    } else if (remains.size == 0) {
        ARRAY_REMOVE(purge.pending.items, purge.pending.count, at, 1);
    } else if (at < EXPLAINED_BROKERS_MAX &&
               !wire_str_equal(purge.pending.items[at].remains, remains)) {
        purge.pending.items[at].remains = remains;
    } else {
        return;
    }
    put_purge(controller, call, &report->topic_id, &purge, records);
}

/* Returns why the broker cannot report, or NULL. */
static const char *explain_silence(const struct image_broker *broker)
{
    if (broker == NULL) {
        return "was unregistered, and may keep the records; erase its disks, and repeat the purge "
               "to finish without it";
    }
    if (release_level_is_kafka(broker->features, broker->feature_count)) {
        return "runs Apache Kafka, and cannot confirm a purge; upgrade it";
    }
    return broker->fenced ? "is down, and finishes the purge when it returns" : NULL;
}

/* The brokers that cannot report come first, because a client may shorten the text. */
static const char *describe_pending(const struct image *image,
                                    const struct stored_topic_purge *purge, struct arena *arena)
{
    const char *text = arena_printf(arena, "%d broker%s left", QUANTITY((int)purge->pending.count));
    int count = 0;
    FOR_EACH_ITEM(one, purge->pending) {
        const char *cause = explain_silence(image_broker(image, one->id));
        if (cause != NULL && count++ < EXPLAINED_BROKERS_MAX) {
            text = arena_printf(arena, "%s; broker %d %s", text, (int)one->id, cause);
        }
    }
    FOR_EACH_ITEM(one, purge->pending) {
        if (explain_silence(image_broker(image, one->id)) == NULL &&
            count++ < EXPLAINED_BROKERS_MAX) {
            text =
                arena_printf(arena, "%s; broker %d: %s", text, (int)one->id,
                             one->remains.size > 0 ? wire_str_dup(arena, one->remains) : "erasing");
        }
    }
    return text;
}

static void list_purge(struct controller *controller, struct api_call *call, const struct uuid *id,
                       const struct stored_topic_purge *purge)
{
    const struct image *image = controller->image;
    struct list_deleted_topics_response *response = call->response;
    response->topics.items[response->topics.count++] = (struct list_deleted_topics_response_topic){
        .name = purge->name,
        .topic_id = *id,
        .partition_count = purge->partition_count,
        .borrowers = wire_str(restore_points_name_borrowers(&controller->restore_sources, image, id,
                                                            purge->partition_count, call->arena)),
        .source = purge->source,
        .borrows = purge->borrows,
        .is_purged = purge->finished_offset > 0,
        .purge_status = wire_str(describe_pending(image, purge, call->arena))};
}

/* An operator who names a newer live topic has forgotten to delete it, and repeats no purge. */
static void list_last_finished(struct controller *controller, struct api_call *call,
                               struct wire_str word)
{
    struct uuid live_id = find_live_id(controller->image, word, call->arena);
    struct uuid last_id = uuid_zero();
    struct stored_topic_purge last = {0};
    FOR_EACH_ROW(row, controller->image, STORED_TOPIC_PURGES, "") {
        struct stored_topic_purge purge;
        if (row->number > last.finished_offset && stored_row_read(row, call->arena, &purge) &&
            (wire_str_is(word, row->key) || wire_str_equal(word, purge.name))) {
            last = purge;
            last_id = row->parts.topic_id;
        }
    }
    if (last.finished_offset > 0 &&
        (uuid_is_zero(&live_id) || uuid_equal(&live_id, &last.live_topic_id))) {
        list_purge(controller, call, &last_id, &last);
    }
}

static void list_deleted_borrowers(const struct image *image, struct api_call *call,
                                   enum stored_table table, struct wire_str word)
{
    struct list_deleted_topics_response *response = call->response;
    FOR_EACH_ROW(row, image, table, "") {
        struct stored_deleted_borrower borrower;
        /* A failover can leave a topic in both tables. */
        bool is_listed =
            table == STORED_RESTORES && stored_table_has(image, STORED_DELETED_BORROWERS, row->key);
        if (!is_listed &&
            find_deleted_borrower(image, &row->parts.topic_id, call->arena, &borrower) &&
            (wire_str_is(word, row->key) || wire_str_equal(word, borrower.name))) {
            response->topics.items[response->topics.count++] =
                (struct list_deleted_topics_response_topic){.name = borrower.name,
                                                            .topic_id = row->parts.topic_id,
                                                            .source = borrower.source,
                                                            .borrows = true};
        }
    }
}

void topic_purges_list(struct controller *controller, struct api_call *call)
{
    const struct image *image = controller->image;
    const struct list_deleted_topics_request *request = call->request;
    struct list_deleted_topics_response *response = call->response;
    FOR_EACH_MUTABLE(topic, response->topics.items, response->topics.count) {
        topic->source = describe_source(image, &topic->topic_id, call->arena);
        topic->borrows = borrows_segments(image, &topic->topic_id);
    }
    restores_index_sources(&controller->restore_sources, image);
    FOR_EACH_ROW(row, image, STORED_TOPIC_PURGES, "") {
        struct stored_topic_purge purge;
        if (row->number == 0 && stored_row_read(row, call->arena, &purge) &&
            (request->name.size < 0 || wire_str_equal(request->name, purge.name))) {
            list_purge(controller, call, &row->parts.topic_id, &purge);
        }
    }
    if (request->finished_purge_of.size > 0) {
        list_deleted_borrowers(image, call, STORED_DELETED_BORROWERS, request->finished_purge_of);
        list_deleted_borrowers(image, call, STORED_RESTORES, request->finished_purge_of);
        list_last_finished(controller, call, request->finished_purge_of);
    }
}
