#include "tests/sim/checkers/tiered_retention.h"

#include <string.h>

#include "broker/server/server_internal.h"
#include "common/base/mem.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/mirror_topics.h"
#include "tests/sim/workloads/disaster.h"

/* A leader may append this many records between two checks. */
enum { UNSEEN_RECORDS = 2 * EXPIRING_BATCH_RECORDS };

void retention_history_free(struct retention_history *history)
{
    for (int i = 0; i < EXPIRING_PARTITIONS; i++) {
        mem_free(history->partitions[i].acked);
    }
}

void retention_history_read(struct simulation *run, int32_t partition, const struct batch *batch)
{
    const struct expiring_partition *known = &run->tiering->retention.partitions[partition];
    size_t i = (size_t)batch->base_offset / EXPIRING_BATCH_RECORDS;
    if (i < known->count && known->acked[i].size > 0 && known->acked[i].crc != batch->crc &&
        !excused_losses_overlap(run, EXPIRING_TOPIC, partition, batch->base_offset,
                                batch_next_offset(batch))) {
        report_violation(&run->status,
                         "data loss: offset %lld of " EXPIRING_TOPIC
                         "-%d does not hold the batch that was acknowledged there",
                         (long long)batch->base_offset, partition);
    }
}

void retention_history_acked(struct simulation *run, int32_t partition, const struct batch *batch)
{
    struct expiring_partition *known = &run->tiering->retention.partitions[partition];
    size_t i = (size_t)batch->base_offset / EXPIRING_BATCH_RECORDS;
    retention_history_read(run, partition, batch);
    while (known->count <= i) {
        *MEM_PUSH(known->acked, known->count, known->capacity) = (struct batch){0};
    }
    known->acked[i] = *batch;
}

void retention_history_on_metadata(struct simulation *run, const uint8_t *data,
                                   const struct batch *batch)
{
    struct retention_history *history = &run->tiering->retention;
    const char *value =
        image_config_value(checker_committed_image(run->checker), IMAGE_RESOURCE_TOPIC,
                           EXPIRING_TOPIC, "remote.storage.enable");
    (void)data;
    if (value != NULL && strcmp(value, "false") == 0) {
        history->enabled_offset = INT64_MAX;
        history->was_disabled = true;
    } else if (history->enabled_offset == INT64_MAX) {
        history->enabled_offset = batch_next_offset(batch);
    }
}

static int64_t first_offset_by_time(const struct retention_history *history,
                                    const struct expiring_partition *known)
{
    for (size_t i = 0; i < known->count; i++) {
        if (known->acked[i].size > 0 &&
            history->max_wall_ms - known->acked[i].max_timestamp < history->retention_ms) {
            return known->acked[i].base_offset;
        }
    }
    return known->max_end_offset + UNSEEN_RECORDS;
}

static int64_t first_retained_offset(const struct simulation *run, const char *topic,
                                     int32_t partition)
{
    if (disaster_has_struck(run)) {
        const struct restore_plan *plan =
            ARRAY_FIND(item, run->disaster->plans, run->disaster->plan_count,
                       strcmp(item->topic->name, topic) == 0);
        return plan != NULL ? plan->partitions[partition].released_offset : 0;
    }
    if (strcmp(topic, EXPIRING_TOPIC) != 0) {
        const struct mirror_topic *mirrored = mirror_history_find(run, topic);
        return mirrored != NULL ? mirrored->source.start_offset : 0;
    }
    const struct retention_history *history = &run->tiering->retention;
    const struct expiring_partition *known = &history->partitions[partition];
    int64_t first = known->released_offset;
    if (history->retention_ms >= 0) {
        int64_t by_time = first_offset_by_time(history, known);
        first = by_time > first ? by_time : first;
    }
    if (history->retention_bytes >= 0) {
        int64_t by_size = known->max_end_offset + UNSEEN_RECORDS -
                          history->retention_bytes / EXPIRING_BATCH_BYTES * EXPIRING_BATCH_RECORDS;
        first = by_size > first ? by_size : first;
    }
    return first;
}

int64_t retention_history_first_offset(const struct simulation *run, const char *topic,
                                       int32_t partition)
{
    int64_t first = first_retained_offset(run, topic, partition);
    int64_t kept = excused_losses_next_kept(run, topic, partition, first);
    return kept < DIVERGED_END ? kept
                               : MAX(first, excused_losses_divergence(run, topic, partition));
}

static void check_partition(struct simulation *run, int32_t partition, bool may_be_disabled)
{
    struct expiring_partition *known = &run->tiering->retention.partitions[partition];
    int64_t start_offset = 0;
    int32_t server_id = -1;
    for (int i = 0; i < run->broker_count; i++) {
        struct replica *replica = server_find_replica(&run->servers[i], EXPIRING_TOPIC, partition);
        const struct log *log = replica != NULL ? replica_log(replica) : NULL;
        if (log != NULL && log_assigned_end(log) > known->max_end_offset) {
            known->max_end_offset = log_assigned_end(log);
        }
        if (log != NULL && log_start(log) > start_offset) {
            start_offset = log_start(log);
            server_id = run->servers[i].id;
        }
    }
    if (may_be_disabled && known->max_end_offset > known->released_offset) {
        exemption_count(EXEMPT_DISABLED_TIERING);
        known->released_offset = known->max_end_offset;
    }
    int64_t first = retention_history_first_offset(run, EXPIRING_TOPIC, partition);
    if (start_offset > first) {
        report_violation(&run->status,
                         "data loss: server %d has advanced the log start offset of " EXPIRING_TOPIC
                         "-%d to %lld, but offset %lld is inside retention",
                         server_id, partition, (long long)start_offset, (long long)first);
    }
}

void retention_history_release(struct simulation *run, const char *topic, int32_t partition,
                               int64_t offset)
{
    if (strcmp(topic, EXPIRING_TOPIC) == 0) {
        struct expiring_partition *known = &run->tiering->retention.partitions[partition];
        known->released_offset = MAX(known->released_offset, offset);
    }
}

void retention_history_check(struct simulation *run)
{
    struct retention_history *history = &run->tiering->retention;
    bool may_be_disabled = history->enabled_offset > 0;
    for (int32_t i = 0; i < EXPIRING_PARTITIONS; i++) {
        check_partition(run, i, may_be_disabled);
    }
    for (int i = 0; i < run->broker_count; i++) {
        if (run->servers[i].ready &&
            checker_delivered(run->checker, &run->servers[i]) < history->enabled_offset) {
            return;
        }
    }
    /* A broker applies the latest metadata before it is ready again. */
    history->enabled_offset = history->enabled_offset == INT64_MAX ? INT64_MAX : 0;
}
