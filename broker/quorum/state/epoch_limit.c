/* Limits how fast other nodes can raise this node's epoch. An epoch never decreases, and a quorum
 * whose epoch reaches INT32_MAX can elect no further leader. Kafka has no such limit.
 *
 * Each increase uses up an allowance, which grows by ten epochs a second, so no sequence of
 * messages can exhaust the epochs in less than three years. Honest nodes stay far below that rate,
 * but may be far ahead after `barnabasd recover-quorum` or a long absence. Three rules cover that:
 *   - A response, which comes from a node that this one chose to ask, may name any epoch in the
 *     lower half of the range.
 *   - A node starts with a larger allowance than the nodes that have a leader can keep.
 *   - The allowance has no upper limit while the node has no leader, so a node that is behind
 *     catches up in the end. An observer that is too far ahead needs an operator. */
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/state.h"

enum {
    EPOCHS_PER_SECOND = 10,
    ALLOWANCE_AT_START = 10000000,
    ALLOWANCE_WITH_LEADER = 1000000,
    FREE_RESPONSE_EPOCH_MAX = 1 << 30,
    WARNING_INTERVAL_MS = 30000
};

void quorum_epoch_limit_init(struct quorum *quorum)
{
    token_bucket_set_rate(&quorum->epoch_limit.allowance, EPOCHS_PER_SECOND, ALLOWANCE_AT_START,
                          env_now_ms(quorum->env));
}

void quorum_epoch_limit_poll(struct quorum *quorum)
{
    bool has_leader = quorum->role == QUORUM_LEADER || quorum->follower.leader_alive;
    token_bucket_set_rate(&quorum->epoch_limit.allowance, EPOCHS_PER_SECOND,
                          has_leader ? ALLOWANCE_WITH_LEADER : INT32_MAX, env_now_ms(quorum->env));
}

bool quorum_admit_epoch(struct quorum *quorum, int32_t epoch, enum quorum_epoch_source source)
{
    struct quorum_epoch_limit *limit = &quorum->epoch_limit;
    int64_t now_ms = env_now_ms(quorum->env);
    int64_t free_max = quorum->election.epoch;
    if (source == EPOCH_IN_RESPONSE && free_max < FREE_RESPONSE_EPOCH_MAX) {
        free_max = FREE_RESPONSE_EPOCH_MAX;
    }
    if (epoch <= free_max) {
        return true;
    }
    quorum_epoch_limit_poll(quorum);
    if ((double)(epoch - free_max) <= limit->allowance.balance && epoch < INT32_MAX) {
        token_bucket_take(&limit->allowance, (double)(epoch - free_max));
        return true;
    }
    if (logger_limit_is_first(&limit->warning, now_ms, WARNING_INTERVAL_MS)) {
        env_warn(quorum->env,
                 "quorum: ignoring a %s with epoch %" PRId32 ", which is implausibly far above "
                 "this node's epoch %" PRId32 ". Check the other controllers' logs, and which "
                 "clients can reach the controller listener",
                 source == EPOCH_IN_RESPONSE ? "response" : "request", epoch,
                 quorum->election.epoch);
    }
    return false;
}

void quorum_warn_if_stranded(struct quorum *quorum, int32_t leader_epoch)
{
    if (!quorum_is_voter(quorum, quorum->config.node_id) && leader_epoch >= 0 &&
        quorum->election.epoch - leader_epoch > ALLOWANCE_WITH_LEADER &&
        logger_limit_is_first(&quorum->epoch_limit.stranded_error, env_now_ms(quorum->env),
                              WARNING_INTERVAL_MS)) {
        env_error(quorum->env,
                  "quorum: this node cannot fetch metadata, because its epoch %" PRId32
                  " is implausibly far above the controllers' epoch %" PRId32 ". If they are "
                  "the right controllers, stop this node, move " QUORUM_TOPIC "-0 out of its "
                  "metadata log directory, and start it again",
                  quorum->election.epoch, leader_epoch);
    }
}
