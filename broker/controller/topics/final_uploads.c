/* Happy path: a deletion is deferred, and its topic gets a row in STORED_FINAL_UPLOADS. Each leader
 * that sees the row refuses Produce requests, uploads its whole log, and reports that in its
 * heartbeats (final_upload_report.c). The deletion continues once all leaders have reported.
 *
 * Failure modes:
 * - The store or a leader is down. The deletion continues at its deadline, and records how many
 *   partitions were not confirmed.
 * - A leader is replaced. Its report no longer counts, because its successor may not have seen its
 *   last restore point.
 * - The request is refused or cancelled, or the controller fails over. A row is deleted as soon as
 *   no request of the active controller needs it. */
#include "broker/controller/topics/final_uploads.h"

#include "broker/controller/mixed_cluster.h"
#include "broker/controller/topics/restore_points.h"
#include "broker/metadata/restores.h"
#include "common/wire/messages/broker_heartbeat.h"

enum { UPLOAD_REVIEW_MS = 25, UPLOAD_REVIEW_RECORDS_MAX = 1000 };

struct final_upload {
    struct uuid topic_id;
    size_t wait_count;
    bool is_over;           /* As of the last review. */
    int64_t request_offset; /* The number in its row, or -1 until that is appended. */
    UT_hash_handle hh;
    int32_t partition_count;
    int32_t
        confirmed_epochs[]; /* For each partition, the last leader epoch that reported, or -1. */
};

static struct final_upload *find_upload(const struct controller *controller, const struct uuid *id)
{
    return HASH_GET(controller->final_uploads.by_id, id, sizeof *id);
}

/* A topic that is being restored has no records of its own. */
static bool needs_final_upload(const struct controller *controller, const struct image_topic *topic)
{
    return restore_points_retention_ms(controller, topic) > 0 &&
           !restores_is_pending(controller->image, &topic->id);
}

int32_t final_uploads_count_incomplete(const struct controller *controller,
                                       const struct image_topic *topic)
{
    if (!needs_final_upload(controller, topic)) {
        return 0;
    }
    const struct final_upload *upload = find_upload(controller, &topic->id);
    int32_t count = 0;
    for (int32_t i = 0; i < topic->partition_count; i++) {
        count += upload == NULL || i >= upload->partition_count ||
                 upload->confirmed_epochs[i] != topic->partitions[i]->leader_epoch;
    }
    return count;
}

void final_uploads_on_heartbeat(struct controller *controller,
                                const struct broker_heartbeat_request *request)
{
    FOR_EACH_ITEM(report, request->final_uploads) {
        struct final_upload *upload = find_upload(controller, &report->topic_id);
        /* The topic may have accepted records between an earlier row and this one. */
        if (upload == NULL || upload->request_offset != report->request_offset) {
            continue;
        }
        FOR_EACH_ITEM(one, report->partitions) {
            if (one->partition >= 0 && one->partition < upload->partition_count) {
                int32_t *epoch = &upload->confirmed_epochs[one->partition];
                *epoch = MAX(*epoch, one->leader_epoch);
            }
        }
    }
}

static void free_unused_uploads(struct controller *controller)
{
    HASH_FOREACH(upload, controller->final_uploads.by_id) {
        if (upload->wait_count == 0) {
            HASH_DEL(controller->final_uploads.by_id, upload);
            mem_free(upload);
        }
    }
}

/* Makes the table match the uploads, in bounded steps. */
static void update_upload_rows(struct controller *controller)
{
    const struct image *image = controller->image;
    struct record_list records = {0};
    size_t limit =
        MIN(stored_table_room(image, STORED_FINAL_UPLOADS), (size_t)UPLOAD_REVIEW_RECORDS_MAX);
    HASH_FOREACH(upload, controller->final_uploads.by_id) {
        if (upload->request_offset < 0 && records.count < limit) {
            upload->request_offset = image_offset(image) + 1;
            stored_table_put_number(&records, STORED_FINAL_UPLOADS, UUID_TEXT(&upload->topic_id),
                                    upload->request_offset);
        }
    }
    FOR_EACH_ROW(row, image, STORED_FINAL_UPLOADS, "") {
        if (find_upload(controller, &row->parts.topic_id) == NULL &&
            records.count < UPLOAD_REVIEW_RECORDS_MAX) {
            stored_table_delete(&records, STORED_FINAL_UPLOADS, row->key);
        }
    }
    if (records.count > 0 || controller->final_uploads.by_id != NULL) {
        env_timer_after(controller->env, &controller->final_uploads.timer, UPLOAD_REVIEW_MS);
    }
    if (records.count > 0) {
        (void)controller_append(controller, &records, false); /* After a failure, it resigns. */
    }
    record_list_free(&records);
}

static bool is_upload_over(const struct controller *controller, const struct final_upload *upload)
{
    const struct image_topic *topic = image_topic_by_id(controller->image, &upload->topic_id);
    return topic == NULL || final_uploads_count_incomplete(controller, topic) == 0;
}

static void review_final_uploads(struct env_timer *timer)
{
    struct controller *controller = CONTAINER_OF(timer, struct controller, final_uploads.timer);
    if (controller_is_busy(controller) || controller->resigned) {
        env_timer_after(controller->env, timer, UPLOAD_REVIEW_MS);
        return;
    }
    free_unused_uploads(controller);
    HASH_FOREACH(upload, controller->final_uploads.by_id) {
        upload->is_over = is_upload_over(controller, upload);
    }
    LIST_FOREACH(node, &controller->final_uploads.waits) {
        struct final_upload_wait *wait = CONTAINER_OF(node, struct final_upload_wait, node);
        if (env_now_ms(controller->env) >= wait->deadline_ms ||
            ARRAY_ALL(upload, wait->items, wait->count, (*upload)->is_over)) {
            list_remove(node);
            wait->state = FINAL_WAIT_OVER;
            task_resume(wait->task);
        }
    }
    update_upload_rows(controller);
}

void final_uploads_add(struct controller *controller, struct final_upload_wait *wait,
                       const struct image_topic *topic)
{
    /* A Kafka broker would not report, and a Kafka controller would never delete the row. */
    if (wait->state != FINAL_WAIT_COLLECTING || !needs_final_upload(controller, topic) ||
        mixed_cluster_find_kafka_node(controller) >= 0) {
        return;
    }
    struct final_upload *upload = find_upload(controller, &topic->id);
    if (upload == NULL) {
        upload = mem_zalloc(sizeof *upload + (size_t)topic->partition_count * sizeof(int32_t));
        upload->topic_id = topic->id;
        upload->request_offset = -1;
        upload->partition_count = topic->partition_count;
        for (int32_t i = 0; i < upload->partition_count; i++) {
            upload->confirmed_epochs[i] = -1;
        }
        HASH_ADD(hh, controller->final_uploads.by_id, topic_id, sizeof upload->topic_id, upload);
    }
    upload->wait_count++;
    *MEM_PUSH(wait->items, wait->count, wait->capacity) = upload;
    if (!env_timer_armed(&controller->final_uploads.timer)) {
        env_timer_after(controller->env, &controller->final_uploads.timer, 0);
    }
}

bool final_uploads_defer(struct controller *controller, struct final_upload_wait *wait,
                         int32_t timeout_ms)
{
    ASSERT(wait->state != FINAL_WAIT_DEFERRED);
    if (wait->state == FINAL_WAIT_OVER || wait->count == 0) {
        return false;
    }
    int32_t wait_ms = (timeout_ms > 0 ? timeout_ms : FINAL_UPLOAD_WAIT_MAX_MS) / 2;
    wait->deadline_ms = env_now_ms(controller->env) + MIN(wait_ms, FINAL_UPLOAD_WAIT_MAX_MS);
    wait->state = FINAL_WAIT_DEFERRED;
    wait->task = task_suspend(controller);
    list_push(&controller->final_uploads.waits, &wait->node);
    return true;
}

void final_uploads_release(void *state)
{
    struct final_upload_wait *wait = state;
    if (wait->state == FINAL_WAIT_DEFERRED) {
        list_remove(&wait->node);
    }
    FOR_EACH_ITEM(upload, *wait) {
        (*upload)->wait_count--;
    }
    mem_free((void *)wait->items);
}

void final_uploads_start(struct controller *controller)
{
    list_init(&controller->final_uploads.waits);
    controller->final_uploads.timer.fire = review_final_uploads;
    if (stored_table_count(controller->image, STORED_FINAL_UPLOADS) > 0) {
        env_timer_after(controller->env, &controller->final_uploads.timer, 0);
    }
}

void final_uploads_stop(struct controller *controller)
{
    env_timer_cancel(controller->env, &controller->final_uploads.timer);
    free_unused_uploads(controller);
    ASSERT(controller->final_uploads.by_id == NULL);
}
