/* Reports the log positions of leaderless partitions in heartbeats, so that the controller can
 * compare them (controller/partitions/unclean_recovery.c).
 *
 * Happy path: a heartbeat response lists partitions, and the next heartbeat follows shortly with
 * their positions.
 *
 * Failure modes: a log that is still opening is left out. The controller keeps asking until it has
 * a position from the current leader epoch, so a lost heartbeat needs no handling. */
#include "broker/log/repair/damage.h"
#include "broker/replica/partition/log_position.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/broker_heartbeat.h"

enum { REPORT_DELAY_MS = 10, RETRY_DELAY_MS = 250 };

static int64_t count_readable_offsets(const struct log *log)
{
    int64_t count = log_end(log) - log_start(log);
    for (size_t i = 0; i < log_damage_count(log); i++) {
        count -= log_damage_at(log, i)->next_offset - log_damage_at(log, i)->first_offset;
    }
    return count;
}

/* Returns false if the position can still change. */
static bool describe_log(const struct replica *replica,
                         struct broker_heartbeat_request_log_position *out)
{
    const struct log *log = replica_log(replica);
    struct log_position position = {.last_epoch = -1, .end_offset = -1};
    enum kafka_error error =
        replica_log_position(replica, replica_leader_epoch(replica), -1, &position);
    *out = (struct broker_heartbeat_request_log_position){
        .topic_id = *replica_topic_id(replica),
        .partition = replica_partition(replica),
        .leader_epoch = replica_leader_epoch(replica),
        .last_epoch = position.last_epoch,
        .end_offset = position.end_offset,
        .high_watermark = position.high_watermark,
        .readable_offsets = log != NULL ? count_readable_offsets(log) : 0};
    if (error != KAFKA_NONE) {
        return error == KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (log_end(log) == log_assigned_end(log)) {
        return true;
    }
    /* A position is reported once, so it includes the batches that wait for disk space. */
    out->end_offset = log_assigned_end(log);
    out->last_epoch = log_epoch_at(log, out->end_offset - 1);
    return log_dir_full(replica_dir(replica));
}

void log_position_report_on_metadata(struct broker *broker, const struct image_delta *delta)
{
    for (size_t i = 0; i < delta->topic_count; i++) {
        const struct image_delta_topic *topic = delta->topics[i];
        for (int32_t k = 0; k < topic->partition_count; k++) {
            const struct image_partition *partition =
                image_partition_of(broker->image, &topic->id, topic->partitions[k]);
            if (partition != NULL && partition->leader < 0 && partition->replicas.count > 1 &&
                ids_contain(partition->replicas, broker->node_id)) {
                broker_lifecycle_send_heartbeat(broker);
                return;
            }
        }
    }
}

void log_position_report_clear(struct broker *broker)
{
    MEM_FREE_AND_NULL(broker->registration.positions);
    broker->registration.position_count = 0;
}

int64_t log_position_report_prepare(struct broker *broker,
                                    const struct broker_heartbeat_response *response)
{
    struct registration *self = &broker->registration;
    int64_t interval_ms = settings_int(broker->settings->values, "broker.heartbeat.interval.ms");
    log_position_report_clear(broker);
    if (response->wanted_positions.count <= 0 || broker->phase >= BROKER_STOPPING) {
        return interval_ms;
    }
    self->positions = mem_array((size_t)response->wanted_positions.count, sizeof *self->positions);
    FOR_EACH_ITEM(wanted, response->wanted_positions) {
        const struct replica *replica =
            replicas_find(broker->replicas, &wanted->topic_id, wanted->partition);
        self->position_count += replica != NULL &&
                                replica_leader_epoch(replica) == wanted->leader_epoch &&
                                describe_log(replica, &self->positions[self->position_count]);
    }
    int64_t delay_ms = self->position_count > 0 ? REPORT_DELAY_MS : RETRY_DELAY_MS;
    return delay_ms < interval_ms ? delay_ms : interval_ms;
}

void log_position_report_fill(struct broker *broker, struct broker_heartbeat_request *request)
{
    struct registration *self = &broker->registration;
    request->reports_log_positions = true;
    if (self->position_count > 0) {
        request->log_positions.count = self->position_count;
        request->log_positions.items =
            arena_dup(&self->request.arena, self->positions,
                      (size_t)self->position_count * sizeof *self->positions);
    }
    log_position_report_clear(broker);
}
