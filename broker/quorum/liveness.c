/* Evidence, other than Fetch requests and responses, of whether the leader and the voters are
 * alive.
 *
 * The timeouts are never shorter than Kafka's. These rules keep them from expiring for a cause on
 * this node or on a follower's disk. */
#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/peer_table.h"
#include "common/wire/kafka_error.h"

enum kafka_error quorum_on_ping(struct quorum *quorum, int32_t node_id, int32_t epoch,
                                bool is_waiting_for_disk)
{
    enum kafka_error error = quorum_validate_leader_epoch(quorum, epoch);
    struct quorum_peer *voter = quorum_find_voter(quorum, node_id);
    if (error == KAFKA_NONE && is_waiting_for_disk && !quorum->config.is_fetch_timeout_set &&
        voter != NULL && node_id != quorum->config.node_id) {
        quorum_count_follower(quorum, voter);
        quorum_poll(quorum);
    }
    return error;
}

void quorum_on_ping_response(struct quorum *quorum, int32_t epoch)
{
    if (epoch == quorum->election.epoch && quorum_is_waiting_for_disk(quorum) &&
        !quorum->follower.leader_resigned) {
        quorum->deadline_ms = env_now_ms(quorum->env) + quorum_fetch_timeout_ms(quorum);
        quorum_poll(quorum);
    }
}

void quorum_on_stall(struct quorum *quorum, int64_t stall_ms)
{
    bool leads = quorum->role == QUORUM_LEADER && quorum->deadline_ms != INT64_MAX;
    if (leads || (quorum->role == QUORUM_FOLLOWER && !quorum->follower.leader_resigned)) {
        int64_t latest_ms = env_now_ms(quorum->env) + (leads ? quorum_majority_timeout_ms(quorum)
                                                             : quorum_fetch_timeout_ms(quorum));
        int64_t deadline_ms = quorum->deadline_ms + stall_ms;
        quorum->deadline_ms = deadline_ms < latest_ms ? deadline_ms : latest_ms;
    }
}

int64_t quorum_last_fetch_ms(const struct quorum *quorum, int32_t id)
{
    int64_t last_ms = -1;
    FOR_EACH_VOTER(quorum, i) {
        if (quorum->peers[i].voter.id == id) {
            last_ms = quorum->peers[i].last_contact_ms;
        }
    }
    FOR_EACH(observer, quorum->leader.observers, quorum->leader.observer_count) {
        if (observer->id == id && observer->fetched_at_ms > last_ms) {
            last_ms = observer->fetched_at_ms;
        }
    }
    return last_ms;
}

bool quorum_has_live_leader(const struct quorum *quorum)
{
    return quorum->role == QUORUM_LEADER ||
           (quorum->role == QUORUM_FOLLOWER && quorum->follower.leader_alive);
}
