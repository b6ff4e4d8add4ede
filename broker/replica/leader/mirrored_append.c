/* The leader's part of a mirror's appends (common/wire/mirror.h).
 *
 * A source's log may start at offset 5000. The mirror then first appends a placeholder for 0 to
 * 4999, and the log start offset passes it once it is committed, as after a DeleteRecords request.
 * If the leader instead began an empty log at 5000, its successor might still be at 0, and
 * replication would need a rule for that.
 *
 * Known limits:
 * - A mirror topic can start at offset 0, with placeholders before its first record, if its
 *   leader fails just after the first append and its source has no further record, or if all
 *   replicas lose power before they have saved the start. It also does if the source starts at
 *   exactly 2^31.
 * - Reads from remote storage do not omit a mirror's placeholders. Consumers pass them, as they
 *   do Kafka's empty batches. */
#include "broker/env/history_event.h"
#include "broker/replica/replica_internal.h"

void replica_follow_source_start(struct replica *replica, int64_t source_start)
{
    /* A start beyond 2^31 takes several appends, and the log must start at 0 until the last. */
    if (replica_check(replica, -1, true) != KAFKA_NONE || !replica_is_mirror(replica) ||
        source_start == 0 || source_start > replica->high_watermark ||
        source_start > log_end(replica->log) || !log_has_only_empty_batches(replica->log)) {
        return;
    }
    log_advance_start(replica->log, source_start);
    env_post(replica->manager->env, &replica->advance_post);
}

static void report_expired_at_source(struct replica *replica, int64_t from, int64_t to)
{
    struct history_event event = {.kind = HISTORY_RECORDS_LOST,
                                  .object_type = HISTORY_OBJECT_TOPIC,
                                  .name = replica->topic,
                                  .partition = &replica->key.partition,
                                  .count = to - from};
    history_record(replica->manager->env, &event,
                   "the mirror of %s-%d lacks offsets %" PRId64 " to %" PRId64
                   ", which its source deleted before they were copied",
                   replica->topic, replica->key.partition, from, to - 1);
}

bool replica_append_mirrored(struct replica *replica, struct buf *buf, size_t offset, size_t size,
                             int64_t source_start, struct replica_append *append)
{
    ASSERT(source_start >= 0 && replica_check(replica, -1, true) == KAFKA_NONE);
    /* The previous leader may have failed between the placeholder's commit and this step. */
    replica_follow_source_start(replica, source_start);
    int64_t end = log_assigned_end(replica->log);
    bool is_new = log_has_only_empty_batches(replica->log);
    /* The high watermark has not passed the placeholders yet, or this leader does not know that it
     * has. Once a record followed them, the log would start at 0 for good. */
    if (is_new && source_start > 0 && source_start <= end && replica_is_mirror(replica)) {
        append->error = KAFKA_NOT_ENOUGH_REPLICAS;
        append->message = "the log start offset is not replicated yet; retry the append";
        return true;
    }
    bool skips_records = end < source_start && !is_new;
    append->from_mirror = true;
    bool is_final = replica_append(replica, buf, offset, size, -1, append);
    if (skips_records && append->error == KAFKA_NONE) {
        report_expired_at_source(replica, end, MIN(source_start, log_assigned_end(replica->log)));
    }
    return is_final;
}
