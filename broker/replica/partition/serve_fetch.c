/* Serves the fetches of the partition's other replicas.
 *
 * Happy path: the fetch offset shows what the follower has stored, which may advance the high
 * watermark and add the follower to the ISR. The follower may read up to the log end offset.
 *
 * Nearly all fetches come from an in-sync follower that continues its pipelined session. They take
 * a short path, which skips the checks that cannot fail for such a follower (is_steady).
 *
 * Failure modes: a wrong leader epoch (FENCED_LEADER_EPOCH, UNKNOWN_LEADER_EPOCH), a stale broker
 * epoch (NOT_LEADER_OR_FOLLOWER), a diverging log (KIP-595), or an offset that is out of range or
 * only in remote storage (KIP-405). None of them updates the follower's state. */
#include "broker/log/repair/damage.h"
#include "broker/replica/leader/compaction_progress.h"
#include "broker/replica/leader/slow_follower_removal.h"
#include "broker/replica/partition/leader_recovery.h"

static bool reject_fetch(struct replica_fetch *fetch, enum kafka_error error)
{
    fetch->error = error;
    return false;
}

/* Checks that the follower's log is a prefix of the leader's (KIP-320, KIP-595). The leader's log
 * includes batches that are still queued for writing. */
static bool validate_fetch(const struct replica *replica, struct replica_fetch *fetch)
{
    const struct log *log = replica->log;
    int32_t epoch = -1;
    int64_t end = -1;
    if (fetch->last_fetched_epoch >= 0) {
        log_end_of_epoch(log, fetch->last_fetched_epoch, &epoch, &end);
        if (epoch < 0 || end < 0) {
            return reject_fetch(fetch, KAFKA_OFFSET_OUT_OF_RANGE);
        }
        if (epoch == log_last_epoch(log)) {
            end = log_assigned_end(log);
        }
    }
    if (fetch->fetch_offset < log_start(log)) {
        return reject_fetch(fetch, KAFKA_OFFSET_OUT_OF_RANGE);
    }
    if (epoch < fetch->last_fetched_epoch && log_damage_hides_epochs(log, end)) {
        /* The follower's last epoch may begin inside a damaged range of this log, which therefore
         * does not know that epoch. A divergence would make the follower truncate the very batches
         * that can repair the range. */
        return reject_fetch(fetch, KAFKA_KAFKA_STORAGE_ERROR);
    }
    if (fetch->last_fetched_epoch >= 0 &&
        (epoch < fetch->last_fetched_epoch || end < fetch->fetch_offset)) {
        fetch->diverging_epoch = epoch;
        fetch->diverging_end_offset = end;
        return false;
    }
    if (fetch->fetch_offset < log_local_start(log)) {
        return reject_fetch(fetch, KAFKA_OFFSET_MOVED_TO_TIERED_STORAGE);
    }
    return fetch->fetch_offset <= log_assigned_end(log) ||
           reject_fetch(fetch, KAFKA_OFFSET_OUT_OF_RANGE);
}

/* Returns true if the fetch carries an older broker epoch than the follower's registration, which
 * means that the follower sent it before it restarted. */
static bool has_stale_broker_epoch(const struct replica *replica, const struct replica_fetch *fetch)
{
    const struct image_broker *broker = replicas_broker(replica->manager, fetch->replica_id);
    return fetch->broker_epoch >= 0 && broker != NULL && broker->epoch > fetch->broker_epoch;
}

static void fill_offsets(const struct replica *replica, struct replica_fetch *fetch)
{
    int64_t high_watermark = replica->high_watermark;
    fetch->high_watermark = high_watermark;
    fetch->leader_log_start_offset = log_start(replica->log);
    fetch->limit_offset = log_end(replica->log);
    /* End the follower's long poll early if the high watermark has advanced. Skip this if the
     * leader is still writing new records, because the response with those records will carry the
     * high watermark. */
    fetch->offsets_changed = high_watermark > fetch->known_high_watermark &&
                             fetch->fetch_offset > fetch->known_high_watermark &&
                             fetch->sent_offset >= log_assigned_end(replica->log);
    fetch->offsets_changed =
        fetch->offsets_changed || fetch->leader_log_start_offset > fetch->known_log_start;
}

/* A follower serves only its own leader, which copies the records that it lacks. */
static bool serve_recovering_leader(const struct replica *replica, struct replica_fetch *fetch)
{
    if (fetch->replica_id != replica->leader_id || fetch->current_leader_epoch < 0) {
        return reject_fetch(fetch, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    if (replica->tiered != NULL && fetch->fetch_offset < log_local_start(replica->log)) {
        /* The recovering leader has lost its log, and this follower may not have learned of its
         * last deletions. The follower takes the log start offset from the remote segments that
         * remain. */
        tiered_partition_skip_deleted(replica->tiered);
        tiered_partition_serve_leader(replica->tiered);
    }
    bool valid = validate_fetch(replica, fetch);
    fill_offsets(replica, fetch);
    return valid && fetch->sent_offset < fetch->limit_offset;
}

/* A follower that is in sync or has caught up is not delayed, because the high watermark waits for
 * it. */
static int32_t throttle_move(const struct replica *replica, struct follower *follower)
{
    int64_t rate = move_throttle_rate(replica, follower->id);
    if (rate == 0 || isr_has(replica, follower->id) || follower_caught_up(replica, follower)) {
        return 0;
    }
    /* The follower throttles itself until it reaches the high watermark of a response. It must not
     * count as caught up before that, although the log may grow while its fetch is delayed. */
    follower->target_offset = log_end(replica->log);
    return move_throttle_delay_ms(&replica->manager->moves_out, rate,
                                  env_now_ms(replica->manager->env));
}

/* Returns true if the follower has not received all records yet. */
static bool offer_records(const struct replica *replica, const struct follower *follower,
                          struct replica_fetch *fetch)
{
    fill_offsets(replica, fetch);
    fetch->needs_recheck = follower->needs_copy || fetch->sent_offset < fetch->limit_offset;
    fetch->repeated = fetch->sent_offset <= follower->served_offset;
    fetch->throttled = replica->throttled_leader;
    return fetch->sent_offset < fetch->limit_offset;
}

/* Returns true if the fetch can change nothing but the follower's offset and the high watermark. A
 * log whose last batch is from the current leader epoch cannot have diverged, and a member of the
 * ISR is neither added to it nor throttled. */
static bool is_steady(const struct replica *replica, const struct follower *follower,
                      const struct replica_fetch *fetch)
{
    bool is_current = replica->state == REPLICA_ONLINE &&
                      fetch->current_leader_epoch == replica->leader_epoch &&
                      fetch->last_fetched_epoch == replica->leader_epoch &&
                      fetch->broker_epoch == follower->broker_epoch;
    bool has_other_news = fetch->log_start_offset != follower->log_start ||
                          fetch->clean_offset != follower->clean_offset || fetch->needs_copy ||
                          follower->needs_copy;
    return fetch->continues_probe && is_current && !has_other_news &&
           isr_has(replica, follower->id) && fetch->fetch_offset >= follower->end &&
           fetch->fetch_offset >= log_local_start(replica->log) &&
           fetch->fetch_offset <= log_assigned_end(replica->log);
}

static bool serve_steady(struct replica *replica, struct follower *follower,
                         struct replica_fetch *fetch)
{
    bool has_stored_more = fetch->fetch_offset > follower->end;
    follower_record_fetch(replica, follower, fetch);
    if (has_stored_more && replica_advance_high_watermark(replica)) {
        env_post(replica->manager->env, &replica->advance_post);
    }
    return offer_records(replica, follower, fetch);
}

static bool serve_with_all_checks(struct replica *replica, struct replica_fetch *fetch)
{
    /* Check leadership separately from replica_check(), which would reject the fetch if this leader
     * has lost contact with the cluster. A follower's fetch must still be accepted then, since it
     * shows that this broker is still the leader. */
    fetch->error = replica_check(replica, fetch->current_leader_epoch, false);
    if (fetch->error != KAFKA_NONE) {
        return false;
    }
    if (replica->role != REPLICA_LEADER) {
        return serve_recovering_leader(replica, fetch);
    }
    struct follower *follower = followers_find(replica, fetch->replica_id);
    if (follower == NULL) {
        /* The follower may have been added in metadata that this broker has not seen yet. */
        return reject_fetch(fetch, KAFKA_UNKNOWN_LEADER_EPOCH);
    }
    if (has_stale_broker_epoch(replica, fetch)) {
        return reject_fetch(fetch, KAFKA_NOT_LEADER_OR_FOLLOWER);
    }
    if (!validate_fetch(replica, fetch)) {
        /* The follower may have records that this restarted leader has lost. It must not truncate
         * them before the leader has compared the logs (leader_recovery.c). */
        if (leader_recovery_needs(replica, follower->id)) {
            return reject_fetch(fetch, KAFKA_NOT_LEADER_OR_FOLLOWER);
        }
        fill_offsets(replica, fetch);
        return false;
    }
    /* A partition that changes its fetcher is briefly in two sessions. If the new session has
     * reported offset 9, a late request of the old one with offset 7 must not replace it. The new
     * session would not repeat its offset, so the high watermark would stay at 7. */
    bool is_outdated = fetch->continues_probe && fetch->fetch_offset < follower->end;
    if (!fetch->recorded && !is_outdated) {
        fetch->recorded = true;
        bool start_changed = follower->log_start != fetch->log_start_offset;
        slow_follower_removal_on_fetch(replica, follower, fetch->broker_epoch);
        follower_record_fetch(replica, follower, fetch);
        compaction_on_fetch(replica, follower, fetch);
        isr_maybe_expand(replica, follower);
        if (replica_advance_high_watermark(replica) || start_changed) {
            env_post(replica->manager->env, &replica->advance_post);
        }
    }
    if (compaction_allows_copy(replica, follower)) {
        return reject_fetch(fetch, KAFKA_INELIGIBLE_REPLICA);
    }
    bool has_records = offer_records(replica, follower, fetch);
    fetch->is_outside_isr = !isr_maximal_has(replica, follower->id);
    if (fetch->throttled && !isr_has(replica, follower->id) &&
        throttle_exceeded(&replica->manager->leader_throttle, env_now_ms(replica->manager->env))) {
        return false;
    }
    fetch->move_delay_ms = throttle_move(replica, follower);
    return fetch->move_delay_ms == 0 && has_records;
}

bool replica_follower_fetch(struct replica *replica, struct replica_fetch *fetch)
{
    ASSERT(fetch->replica_id >= 0);
    fetch->sent_offset = MAX(fetch->sent_offset, fetch->fetch_offset);
    fetch->error = KAFKA_NONE;
    fetch->diverging_epoch = -1;
    fetch->diverging_end_offset = -1;
    fetch->high_watermark = -1;
    fetch->leader_log_start_offset = -1;
    fetch->offsets_changed = false;
    fetch->needs_recheck = false;
    fetch->is_outside_isr = false;
    fetch->move_delay_ms = 0;
    /* Only a leader has followers. */
    struct follower *follower = followers_find(replica, fetch->replica_id);
    fetch->is_steady = follower != NULL && is_steady(replica, follower, fetch);
    return fetch->is_steady ? serve_steady(replica, follower, fetch)
                            : serve_with_all_checks(replica, fetch);
}

void replica_note_served(struct replica *replica, const struct replica_fetch *fetch, int64_t bytes)
{
    struct replica_manager *manager = replica->manager;
    struct follower *follower = followers_find(replica, fetch->replica_id);
    if (follower != NULL) {
        follower->served_offset = fetch->sent_offset;
        move_throttle_charge(&manager->moves_out, move_throttle_rate(replica, follower->id),
                             env_now_ms(manager->env), bytes);
    }
}
