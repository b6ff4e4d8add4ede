/* Answers questions about this node's role, its progress and its disk. */
#include "broker/quorum/state/state.h"

struct uuid quorum_topic_id(void)
{
    return uuid_from_number(1);
}

enum quorum_role quorum_role(const struct quorum *quorum)
{
    return quorum->role;
}

int32_t quorum_epoch(const struct quorum *quorum)
{
    return quorum->election.epoch;
}

int32_t quorum_voted_id(const struct quorum *quorum)
{
    return quorum->election.voted_id;
}

int32_t quorum_leader(const struct quorum *quorum)
{
    bool is_unchecked =
        quorum->divergence_check.is_leader_unchecked && quorum->role != QUORUM_LEADER;
    return is_unchecked ? -1 : quorum->election.leader_id;
}

bool quorum_follows(const struct quorum *quorum, int32_t id)
{
    return quorum->role == QUORUM_FOLLOWER && quorum->election.leader_id == id;
}

bool quorum_refuses_peers(const struct quorum *quorum)
{
    return quorum_leader(quorum) < 0 &&
           env_now_ms(quorum->env) < quorum->divergence_check.refused_until_ms;
}

bool quorum_rejects_requests(const struct quorum *quorum)
{
    return env_now_ms(quorum->env) < quorum->divergence_check.rejected_until_ms;
}

int64_t quorum_epoch_checksum(const struct quorum *quorum, int32_t epoch)
{
    return epoch_table_checksum(&quorum->voter_history.epochs, epoch);
}

bool quorum_contradicts(const struct quorum *quorum, int64_t offset, int32_t epoch,
                        int64_t epoch_checksum)
{
    int64_t own = quorum_epoch_checksum(quorum, epoch);
    struct commit_mark record = {.epoch = epoch, .offset = offset, .epoch_offset = -1};
    return (own >= 0 && epoch_checksum >= 0 && own != epoch_checksum) ||
           epoch_table_contradicts(&quorum->voter_history.epochs, quorum_committed_mark(quorum),
                                   record);
}

int64_t quorum_high_watermark(const struct quorum *quorum)
{
    return quorum->high_watermark;
}

int64_t quorum_leader_watermark(const struct quorum *quorum)
{
    bool own = quorum->role == QUORUM_LEADER && quorum->leader.epoch_start_offset >= 0 &&
               quorum->high_watermark > quorum->leader.epoch_start_offset;
    return own ? quorum->high_watermark : -1;
}

int64_t quorum_delivered_offset(const struct quorum *quorum)
{
    return quorum->listener.next_offset;
}

bool quorum_caught_up(const struct quorum *quorum)
{
    bool leads = quorum->role == QUORUM_LEADER;
    return quorum->listener.next_offset ==
           (leads ? quorum_leader_watermark(quorum) : quorum->follower.leader_watermark);
}

struct log *quorum_log(const struct quorum *quorum)
{
    return quorum->log_ready ? quorum->log : NULL;
}

bool quorum_state_is_durable(const struct quorum *quorum)
{
    ASSERT(quorum->state_file.durable_sequence <= quorum->state_file.latest_sequence);
    return quorum->state_file.durable_sequence == quorum->state_file.latest_sequence;
}

bool quorum_leadership_is_durable(const struct quorum *quorum)
{
    return quorum->state_file.durable.epoch == quorum->election.epoch &&
           quorum->state_file.durable.leader_id == quorum->config.node_id;
}

bool quorum_disk_is_full(const struct quorum *quorum)
{
    return quorum->state_file.disk_full || (quorum->log != NULL && log_dir_full(quorum->dir) &&
                                            log_end(quorum->log) < log_assigned_end(quorum->log));
}

int64_t quorum_pending_write(const struct quorum *quorum)
{
    if (quorum->role == QUORUM_OPENING || quorum->failed ||
        (quorum_state_is_durable(quorum) &&
         log_durable_end(quorum->log) >= log_assigned_end(quorum->log))) {
        return -1;
    }
    return log_durable_end(quorum->log) + (int64_t)quorum->state_file.durable_sequence;
}

bool quorum_is_waiting_for_disk(const struct quorum *quorum)
{
    return quorum->role == QUORUM_FOLLOWER && !quorum->config.is_fetch_timeout_set &&
           !quorum_disk_is_full(quorum) &&
           (!quorum_state_is_durable(quorum) ||
            log_durable_end(quorum->log) != log_assigned_end(quorum->log));
}
