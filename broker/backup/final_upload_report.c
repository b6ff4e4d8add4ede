/* The broker's part of controller/topics/final_uploads.c. It keeps no state: while a deletion
 * waits, each heartbeat repeats the whole report. */
#include "broker/backup/backup_internal.h"
#include "broker/replica/replica.h"
#include "common/wire/messages/broker_heartbeat.h"

bool final_upload_report_is_due(const struct image *image)
{
    FOR_EACH_ROW(row, image, STORED_FINAL_UPLOADS, "") {
        if (image_topic_by_id(image, &row->parts.topic_id) != NULL) {
            return true;
        }
    }
    return false;
}

/* Returns true if the replica leads, and its backup has the whole log. Otherwise a leader uploads
 * the rest. The replica must have seen the request, so that it rejects producers. */
static bool finish_upload(struct tiered_partition *partition)
{
    if (partition == NULL || !partition->ops->state(partition->replica).is_leader) {
        return false;
    }
    int64_t end_offset = backup_status(partition).end_offset;
    if (end_offset >= 0 &&
        MAX(end_offset, log_start(partition->log)) >= log_assigned_end(partition->log)) {
        return true;
    }
    log_roll(partition->log);
    tiered_partition_wake(partition);
    return false;
}

void final_upload_report_fill(const struct image *image, struct replica_manager *replicas,
                              struct broker_heartbeat_request *request, struct arena *arena)
{
    ITEMS_RESERVE(arena, request->final_uploads, stored_table_count(image, STORED_FINAL_UPLOADS));
    FOR_EACH_ROW(row, image, STORED_FINAL_UPLOADS, "") {
        const struct image_topic *topic = image_topic_by_id(image, &row->parts.topic_id);
        if (topic == NULL) {
            continue;
        }
        struct broker_heartbeat_request_final_upload report = {.topic_id = topic->id,
                                                               .request_offset = row->number};
        ITEMS_RESERVE(arena, report.partitions, topic->partition_count);
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct replica *replica = replicas_find(replicas, &topic->id, i);
            if (replica != NULL && replica_final_upload_offset(replica) == row->number &&
                finish_upload(replica_remote(replica))) {
                report.partitions.items[report.partitions.count++] =
                    (struct broker_heartbeat_request_uploaded_partition){
                        i, replica_leader_epoch(replica)};
            }
        }
        if (report.partitions.count > 0) {
            request->final_uploads.items[request->final_uploads.count++] = report;
        }
    }
}
