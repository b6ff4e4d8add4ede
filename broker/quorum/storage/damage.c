/* Repairs a damaged metadata log or snapshot. Kafka truncates its log or exits instead.
 *
 * Happy path: the server has already received the damaged records, so its state is an intact copy
 * of them. The node writes a snapshot, and then deletes everything older. This needs no other node,
 * and a leader keeps leading.
 *
 * Damaged records that the server has not received are a gap, and so are the records below the log
 * start offset if no intact snapshot covers them. The node copies a gap from its peers
 * (repair_fetch.c). Until then it is no candidate, but it replicates and votes.
 *
 * Safety: damage never shortens the log, so the node still refuses candidates that lack the damaged
 * records. No file is deleted before its replacement is fsynced, so a restart finds the same gap.
 *
 * Failure modes: a node with a gap and without peers fails. Otherwise it waits for an intact copy,
 * and logs the remedy periodically. */
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/storage/storage.h"
#include "common/base/guides.h"

bool quorum_covers_damage(const struct quorum *quorum, int64_t end_offset)
{
    FOR_EACH_ITEM(snapshot, quorum->snapshots) {
        if (snapshot->damaged && snapshot->id.end_offset <= end_offset) {
            return true;
        }
    }
    const struct log_damage *damage = log_damage_from(quorum->log, log_start(quorum->log));
    return (damage != NULL && damage->next_offset <= end_offset) ||
           (quorum->repair.trim_offset > 0 && quorum->repair.trim_offset <= end_offset);
}

/* Returns the offset below which the server has, or is about to receive, all records. */
static int64_t received_end(const struct quorum *quorum)
{
    if (quorum->load.active) {
        return quorum->load.snapshot.id.end_offset;
    }
    return quorum->listener.chunk != NULL ? quorum->listener.chunk_end_offset
                                          : quorum->listener.next_offset;
}

static bool find_gap(const struct quorum *quorum, struct quorum_gap *gap)
{
    int64_t offset = received_end(quorum);
    if (offset < log_start(quorum->log)) {
        *gap = (struct quorum_gap){offset, log_start(quorum->log), true};
        return true;
    }
    const struct log_damage *damage = log_damage_from(quorum->log, offset);
    if (damage == NULL) {
        return false;
    }
    int64_t start = log_start(quorum->log);
    *gap = (struct quorum_gap){MAX(damage->first_offset, start), damage->next_offset, false};
    /* A leader's cache holds all the undelivered records from its first batch on. */
    const struct list *cache = &quorum->listener.cache;
    int64_t first = damage->first_offset > offset ? damage->first_offset : offset;
    return list_empty(cache) ||
           CONTAINER_OF(cache->next, struct quorum_cached_batch, node)->base_offset > first;
}

static bool has_peers(const struct quorum *quorum)
{
    return ARRAY_ANY(peer, quorum->peers, QUORUM_PEERS_MAX,
                     peer->used && peer->voter.id != quorum->config.node_id);
}

static void describe_gap(const struct quorum *quorum, struct err_text *text)
{
    const struct quorum_gap *gap = &quorum->repair.gap;
    const struct log_damage *damage = quorum_damage_at(quorum, gap->first_offset);
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    struct snapshot_path path;
    snapshot_dir(quorum, &path);
    if (!gap->below_log_start && damage != NULL) {
        err_set(text, "%s/%020" PRId64 ".log is damaged at offsets %" PRId64 " to %" PRId64,
                path.path, damage->segment_base_offset, gap->first_offset, gap->next_offset - 1);
    } else if (newest != NULL) {
        snapshot_path(quorum, newest->id, false, &path);
        err_set(text, "%s is damaged, and the log begins at offset %" PRId64, path.path,
                gap->next_offset);
    } else {
        err_set(text,
                "the log in %s begins at offset %" PRId64
                ", but no snapshot covers the earlier records",
                path.path, gap->next_offset);
    }
}

static void fail_without_peers(struct quorum *quorum)
{
    struct err_text cause;
    struct err_text text;
    describe_gap(quorum, &cause);
    err_set(&text,
            "%s. This node knows no other controller to copy the metadata from. List the others "
            "in controller.quorum.bootstrap.servers, or see " GUIDE_DAMAGED_METADATA
            " to use a broker's copy",
            cause.text);
    quorum_fail(quorum, ERR_CORRUPT, &text);
}

void quorum_report_damage(struct quorum *quorum)
{
    if (quorum->repair.has_gap) {
        struct err_text cause;
        describe_gap(quorum, &cause);
        env_error(quorum->env,
                  "quorum: %s. Node %" PRId32
                  " cannot apply later metadata or lead until it has copied these records from "
                  "another controller. If this persists, start all controllers, and "
                  "see " GUIDE_DAMAGED_METADATA,
                  cause.text, quorum->config.node_id);
    }
    if (quorum->state_file.unreadable && !quorum->voting_enabled &&
        quorum_has_remote_voters(quorum)) {
        env_error(quorum->env,
                  "quorum: %s is unreadable, so node %" PRId32
                  " does not vote until every other voter has reported its epoch. If this "
                  "persists, start all controllers, or remove the lost ones from the quorum",
                  quorum->state_file.path, quorum->config.node_id);
    }
}

/* Leaves a role that a node with a gap must not have. A leader gets here only from quorum_poll(),
 * which goes on to send EndQuorumEpoch. */
static void withdraw(struct quorum *quorum)
{
    if (quorum->role == QUORUM_LEADER) {
        quorum_become_resigned(quorum, "its metadata log is damaged");
    } else if (quorum->role == QUORUM_PROSPECTIVE || quorum->role == QUORUM_CANDIDATE) {
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
}

static void on_gap_closed(struct quorum *quorum)
{
    env_info(quorum->env, "quorum: node %" PRId32 " no longer lacks metadata records",
             quorum->config.node_id);
    quorum->repair.last_epoch_bound = -1;
    if (quorum->listener.state == LISTENER_WAITING) {
        quorum->listener.state = LISTENER_OPEN_DUE;
    }
    if (quorum->role == QUORUM_UNATTACHED || quorum->role == QUORUM_VOTED) {
        quorum_become_unattached(quorum, quorum->election.epoch); /* starts the election timer */
    }
}

void quorum_update_gap(struct quorum *quorum)
{
    struct quorum_repair *repair = &quorum->repair;
    struct quorum_gap gap = {0};
    bool had_gap = repair->has_gap;
    if (repair->writing) {
        return; /* quorum_on_gap_written() continues. */
    }
    repair->has_gap = find_gap(quorum, &gap);
    if (had_gap && (!repair->has_gap || gap.first_offset != repair->gap.first_offset)) {
        quorum_wake_listener(quorum);
    }
    if (!repair->has_gap) {
        if (had_gap) {
            on_gap_closed(quorum);
        }
        return;
    }
    if (!had_gap || gap.first_offset != repair->gap.first_offset) {
        repair->tried_locally = gap.below_log_start;
        repair->leader_responded = false;
        repair->attempts = 0;
        repair->retry_at_ms = 0;
    }
    repair->gap = gap;
    if (!repair->tried_locally) {
        repair->tried_locally = true;
        repair->writing = true;
        log_repair_locally(quorum->log, gap.first_offset, quorum_on_gap_written, quorum);
    } else if (!has_peers(quorum)) {
        fail_without_peers(quorum);
        return;
    }
    if (!had_gap) {
        withdraw(quorum);
    }
}

static void end_write(struct quorum *quorum)
{
    quorum->repair.writing = false;
    quorum_wake_listener(quorum);
    quorum->on_storage_event(quorum);
}

void quorum_on_gap_written(void *ctx, enum err error, const struct err_text *text)
{
    struct quorum *quorum = ctx;
    struct quorum_repair *repair = &quorum->repair;
    if (quorum->closing || quorum->failed) {
        return;
    }
    if (error != ERR_NONE && error != ERR_CORRUPT) {
        env_warn(quorum->env, "quorum: cannot repair the metadata log: %s", text->text);
    }
    /* Even a repair that reports an error may have put some batches in place. */
    if (quorum_damage_at(quorum, repair->gap.first_offset) == NULL) {
        quorum_recover_voters(quorum, repair->gap.first_offset, repair->gap.next_offset, end_write);
    } else {
        end_write(quorum);
    }
}

void quorum_damage_on_loaded(struct quorum *quorum)
{
    int64_t end = log_end(quorum->log);
    /* A damaged last batch may have begun a new epoch. The log could then seem to end in epoch 4
     * although it ended in epoch 5, and this node would vote for a candidate that lacks epoch 5.
     * Until the repair, votes assume the highest possible epoch, which is that of quorum-state. */
    if (end > 0 && (quorum_damage_at(quorum, end - 1) != NULL ||
                    (end == log_start(quorum->log) && quorum->snapshots.count == 0))) {
        quorum->repair.last_epoch_bound = quorum->election.epoch;
    }
    quorum_update_gap(quorum);
    if (!quorum->repair.has_gap) {
        quorum->repair.last_epoch_bound = -1;
    } else if (!has_peers(quorum)) {
        quorum->listener.state = LISTENER_WAITING; /* Opening fails unless the log can repair it. */
    }
    if (has_peers(quorum)) {
        quorum_report_damage(quorum);
    }
}

static void on_damage_found(struct quorum *quorum)
{
    quorum->generator.requested_offset = -1;
    quorum_wake_listener(quorum);
    quorum->on_storage_event(quorum);
}

void quorum_on_log_damaged(void *ctx, struct log *log)
{
    struct quorum *quorum = ctx;
    /* The damage is below the log start offset, so a snapshot already covers it, but the node
     * restarted before it deleted the segment. Close the segment, so that the next snapshot deletes
     * it. */
    if (log_has_deleted_damage(log) && quorum->repair.trim_offset == 0 && !quorum->closing) {
        log_roll(log);
        quorum->repair.trim_offset = log_assigned_end(log);
    }
    on_damage_found(quorum);
}

void quorum_on_snapshot_damaged(struct quorum *quorum, uint64_t serial, const char *cause)
{
    if (quorum->closing || quorum->failed) {
        return;
    }
    FOR_EACH_MUTABLE(snapshot, quorum->snapshots.items, quorum->snapshots.count) {
        if (snapshot->serial == serial && !snapshot->damaged) {
            snapshot->damaged = true;
            env_error(quorum->env,
                      "quorum: a metadata snapshot is damaged and will be replaced: %s", cause);
        }
    }
    const struct quorum_snapshot *intact = quorum_snapshot_newest_intact(quorum);
    if (intact != NULL && received_end(quorum) < log_start(quorum->log)) {
        quorum_load_begin(quorum, intact); /* The damage has interrupted the load of a newer one. */
    }
    on_damage_found(quorum);
}
