/* DeleteRecords (KIP-107).
 *
 * The leader advances its log start offset and sends it in its Fetch responses. Followers advance
 * their own and report it in their next fetch. The deletion is complete when all live replicas have
 * checkpointed it, which Kafka does not wait for. An offline replica receives the offset when it
 * fetches again. */
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"

enum kafka_error replica_check_deletion(struct replica *replica, int64_t *offset)
{
    RETURN_IF_ERROR(replica_check(replica, -1, true));
    if (replica->settings->log.compacted && !replica->settings->log.cleanup_delete) {
        return KAFKA_POLICY_VIOLATION;
    }
    /* A log truncation may just have completed and left the high watermark above the log end
     * offset. */
    replica_clamp_high_watermark(replica);
    if (*offset == REPLICA_HIGH_WATERMARK) {
        *offset = replica->high_watermark;
    }
    /* A tiered log may have lost its segments below 171 while its high watermark was 115. No
     * follower can copy them, so the high watermark stays there until they are deleted. */
    if (*offset < 0 || *offset > MAX(replica->high_watermark, log_local_start(replica->log))) {
        return KAFKA_OFFSET_OUT_OF_RANGE;
    }
    return KAFKA_NONE;
}

enum kafka_error replica_delete_records(struct replica *replica, int64_t *offset)
{
    RETURN_IF_ERROR(replica_check_deletion(replica, offset));
    ASSERT(replica->role == REPLICA_LEADER && *offset <= log_end(replica->log));
    if (*offset > log_start(replica->log)) {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: deleting records below offset %lld",
                         replica->topic, replica->key.partition, (long long)*offset);
        log_advance_start(replica->log, *offset);
        replica_clamp_high_watermark(replica);
        env_post(replica->manager->env, &replica->advance_post);
    }
    return KAFKA_NONE;
}

int64_t replica_low_watermark(const struct replica *replica)
{
    ASSERT(replica->role == REPLICA_LEADER && replica->log != NULL);
    int64_t low = log_durable_start(replica->log);
    FOR_EACH_ITEM(follower, replica->followers) {
        const struct image_broker *broker = replicas_broker(replica->manager, follower->id);
        if (follower->log_start < low && broker != NULL && !broker->fenced) {
            low = follower->log_start;
        }
    }
    return low;
}
