#include "broker/server/final_upload_report.h"

#include "broker/metadata/stored_tables.h"
#include "broker/server/server_internal.h"
#include "common/wire/messages/broker_heartbeat.h"

enum { FINAL_UPLOAD_REPORT_MS = 100 };

bool final_upload_report_is_due(const struct broker *broker)
{
    FOR_EACH_ROW(row, broker->image, STORED_FINAL_UPLOADS, "") {
        if (image_topic_by_id(broker->image, &row->parts.topic_id) != NULL) {
            return broker->has_all_replicas;
        }
    }
    return false;
}

void final_upload_report_fill(struct broker *broker, struct broker_heartbeat_request *request)
{
    struct arena *arena = &broker->registration.request.arena;
    if (!final_upload_report_is_due(broker)) {
        return;
    }
    ITEMS_RESERVE(arena, request->final_uploads,
                  stored_table_count(broker->image, STORED_FINAL_UPLOADS));
    FOR_EACH_ROW(row, broker->image, STORED_FINAL_UPLOADS, "") {
        const struct image_topic *topic = image_topic_by_id(broker->image, &row->parts.topic_id);
        if (topic == NULL) {
            continue;
        }
        struct broker_heartbeat_request_final_upload report = {.topic_id = topic->id,
                                                               .request_offset = row->number};
        ITEMS_RESERVE(arena, report.partitions, topic->partition_count);
        for (int32_t i = 0; i < topic->partition_count; i++) {
            struct replica *replica = replicas_find(broker->replicas, &topic->id, i);
            if (replica != NULL && replica_finish_upload(replica, row->number)) {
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

int64_t final_upload_report_delay_ms(const struct broker *broker, int64_t delay_ms)
{
    return final_upload_report_is_due(broker) ? MIN(delay_ms, FINAL_UPLOAD_REPORT_MS) : delay_ms;
}
