/* Logs the leadership and ISR changes that the metadata brings to a partition's old or new leader.
 * Metadata records carry no reasons, so these are inferred from the brokers' registrations. */
#include "broker/replica/replica_internal.h"

/* Explains why broker `id` cannot lead or be in the ISR. Returns NULL if the metadata shows no
 * obstacle. */
static const char *obstacle_of(const struct replica *replica,
                               const struct image_partition *partition, int32_t id)
{
    const struct image_broker *broker = replicas_broker(replica->manager, id);
    if (!ids_contain(partition->replicas, id)) {
        return "was removed by a reassignment";
    }
    if (broker == NULL) {
        return "is not registered";
    }
    return broker->in_controlled_shutdown ? "is shutting down"
           : broker->fenced               ? "is fenced"
                                          : NULL;
}

static void explain_election(const struct replica *replica, const struct image_partition *partition,
                             struct err_text *reason)
{
    int32_t previous = replica->leader_id;
    const char *obstacle = previous >= 0 ? obstacle_of(replica, partition, previous) : NULL;
    if (partition->leader >= 0 && partition->recovery == IMAGE_RECOVERING) {
        err_set(reason, "unclean leader election");
    } else if (previous < 0) {
        err_set(reason, "the partition had no leader");
    } else if (obstacle != NULL) {
        err_set(reason, "broker %d %s", previous, obstacle);
    } else if (!ids_contain(partition->isr, previous)) {
        err_set(reason, "broker %d left the ISR", previous);
    } else if (partition->leader == partition->replicas.ids[0]) {
        err_set(reason, "preferred leader election");
    } else {
        err_set(reason, "the active controller logged the reason");
    }
}

void replica_log_isr_change(const struct replica *replica, struct image_ids isr, const char *reason)
{
    struct image_ids previous = {replica->isr.ids, replica->isr.count};
    if (!ids_equal(previous, isr)) {
        replica_log_line(replica, LOGGER_INFO, "%s-%d: ISR %s -> %s%s: %s", replica->topic,
                         replica->key.partition, ids_text(previous).text, ids_text(isr).text,
                         isr.count < replica_min_isr(replica) ? " (below min.insync.replicas)" : "",
                         reason != NULL ? reason : "the controller accepted this leader's request");
    }
}

static void log_committed_isr(const struct replica *replica,
                              const struct image_partition *partition)
{
    for (int32_t i = 0; i < replica->isr.count; i++) {
        int32_t id = replica->isr.ids[i];
        const char *obstacle =
            ids_contain(partition->isr, id) ? NULL : obstacle_of(replica, partition, id);
        if (obstacle != NULL) {
            struct err_text reason;
            err_set(&reason, "broker %d %s", id, obstacle);
            replica_log_isr_change(replica, partition->isr, reason.text);
            return;
        }
    }
    struct image_ids proposed = {replica->isr.proposed, replica->isr.proposed_count};
    replica_log_isr_change(
        replica, partition->isr,
        ids_equal(proposed, partition->isr) ? NULL : "the active controller logged the reason");
}

void replica_log_role_change(const struct replica *replica, const struct image_partition *partition)
{
    int32_t self = replica->manager->config.broker_id;
    bool is_leader = partition->leader == self;
    bool was_leader = replica->leader_epoch >= 0 && replica->leader_id == self;
    if (is_leader != was_leader) {
        struct err_text reason = {"the replica is new or has just been loaded"};
        if (replica->leader_epoch >= 0) {
            explain_election(replica, partition, &reason);
        }
        replica_log_line(replica, LOGGER_INFO, "%s-%d: %s in epoch %d, with ISR %s: %s",
                         replica->topic, replica->key.partition,
                         is_leader ? "became the leader" : "lost leadership",
                         partition->leader_epoch, ids_text(partition->isr).text, reason.text);
    } else if (replica->role == REPLICA_LEADER) {
        log_committed_isr(replica, partition);
    }
}
