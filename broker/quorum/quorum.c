/* Opens, closes and frees the quorum. Opening loads the log, the snapshots, the voter history and
 * quorum-state in that order, and then enters the first role. */
#include "broker/quorum/quorum.h"

#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/state/peer_table.h"
#include "broker/quorum/state/voter_history.h"
#include "common/base/guides.h"
#include "common/wire/kafka_error.h"

static void log_written(void *ctx, struct log *log)
{
    struct quorum *quorum = ctx;
    ASSERT(log == quorum->log);
    if (!quorum->closing) {
        /* A truncation removes whole batches, so the log may end earlier than requested. Forget any
         * voter sets whose VotersRecord is no longer in the log. */
        quorum_truncate_voters(quorum, log_assigned_end(log));
        quorum_poll_delayed_fetches(quorum);
    }
}

static void log_durable(void *ctx, struct log *log)
{
    struct quorum *quorum = ctx;
    ASSERT(log == quorum->log);
    quorum_leader_update_watermark(quorum);
    quorum_follower_update_watermark(quorum);
    quorum_poll(quorum);
}

static void on_log_failed(void *ctx, UNUSED struct log *log, enum err error,
                          const struct err_text *text)
{
    quorum_fail(ctx, error, text);
}

/* The metadata log's callbacks. The disk-full callback is deliberately unset, which makes writes
 * wait for free space instead of failing. */
static const struct log_events metadata_log_events = {.written = log_written,
                                                      .durable = log_durable,
                                                      .failed = on_log_failed,
                                                      .damaged = quorum_on_log_damaged};

static void enter_initial_role(struct quorum *quorum)
{
    if (!quorum_has_remote_voters(quorum) && !quorum->repair.has_gap) {
        quorum_become_sole_leader(quorum);
        return;
    }
    int32_t leader_id = quorum->election.leader_id;
    quorum->election.leader_id = -1;
    if (leader_id >= 0 && leader_id != quorum->config.node_id &&
        quorum_find_voter(quorum, leader_id) != NULL) {
        quorum_become_follower(quorum, quorum->election.epoch, leader_id);
    } else {
        quorum_become_unattached(quorum, quorum->election.epoch);
    }
    if (!quorum->voting_enabled && !quorum->state_file.unreadable) {
        env_info(quorum->env,
                 "quorum: node %" PRId32
                 " has no quorum-state file, so any earlier votes are unknown. It will not vote "
                 "until it has replicated all committed records, or all other voters report "
                 "empty logs (a new cluster)",
                 quorum->config.node_id);
        /* This node has an empty disk, so start a pre-vote early. A new cluster can elect a leader
         * only after the voters have learned, from each other's Vote requests, that all their logs
         * are empty. */
        if (quorum_self_is_voter(quorum)) {
            int64_t now_ms = env_now_ms(quorum->env);
            quorum->deadline_ms =
                now_ms + quorum_random_ms(quorum, 1, quorum->config.election_timeout_ms / 4);
        }
    }
    quorum_poll(quorum);
}

/* A controller that has lost its log has also lost the record that made it a voter, so it must
 * assume that it was one. */
static bool may_be_one_of_several_voters(const struct quorum *quorum)
{
    return quorum_self_is_voter(quorum) ? quorum->voter_count > 1 : quorum->config.is_controller;
}

static void on_state_loaded(struct quorum *quorum)
{
    if (!quorum->log_ready || !quorum->state_file.loaded || quorum->failed) {
        return;
    }
    ASSERT(quorum->role == QUORUM_OPENING);
    quorum_epoch_limit_init(quorum);
    quorum->divergence_check.is_leader_unchecked = quorum_committed_end(quorum) > 0;
    quorum->voting_enabled = quorum->state_file.existed || !may_be_one_of_several_voters(quorum);
    if (quorum->state_file.existed && quorum_last_epoch(quorum) > 0) {
        quorum_begin_restart_wait(quorum);
    }
    int32_t log_epoch = quorum_last_epoch(quorum);
    if (quorum->state_file.unreadable) {
        /* The vote is lost. Every controller assumes that it has voted, even one that its log does
         * not list as a voter, because that voter set may be outdated (lost_votes.c). A sole voter
         * writes quorum-state and its first record in parallel, so it may have led one more epoch
         * than its log shows. */
        bool sole = !quorum_has_remote_voters(quorum);
        quorum->voting_enabled = !quorum->config.is_controller && !sole;
        log_epoch += sole && log_epoch < INT32_MAX ? 1 : 0;
    }
    if (log_epoch > quorum->election.epoch) {
        quorum->election =
            (struct quorum_election){.epoch = log_epoch, .leader_id = -1, .voted_id = -1};
    }
    /* A leader never resumes its epoch after a restart. */
    if (quorum->election.leader_id == quorum->config.node_id || !quorum_has_remote_voters(quorum)) {
        quorum->election.leader_id = -1;
    }
    quorum->role = quorum->election.voted_id >= 0 ? QUORUM_VOTED : QUORUM_UNATTACHED;
    env_info(quorum->env,
             "quorum: node %" PRId32 " opened its log: offsets %" PRId64 " to %" PRId64
             ", epoch %" PRId32,
             quorum->config.node_id, log_start(quorum->log), log_end(quorum->log),
             quorum->election.epoch);
    ASSERT(quorum->listener.next_offset == 0);
    quorum->listener.state = LISTENER_OPEN_DUE;
    quorum_wake_listener(quorum);
    quorum_recheck_start(quorum);
    quorum_damage_on_loaded(quorum);
    if (!quorum->failed) {
        enter_initial_role(quorum);
    }
}

static void on_state_persisted(struct quorum *quorum)
{
    if (quorum->failed) {
        return;
    }
    quorum_send_durable_votes(quorum);
    quorum_leader_update_watermark(quorum);
    quorum_poll(quorum);
}

static void on_snapshots_opened(struct quorum *quorum)
{
    quorum_state_file_open(quorum, on_state_loaded, on_state_persisted);
}

static void log_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct quorum *quorum = ctx;
    ASSERT(log == quorum->log && quorum->log_opening);
    quorum->log_opening = false;
    if (quorum->closing) {
        quorum->log_ready = opened->error == ERR_NONE;
        quorum_try_finish_close(quorum);
        return;
    }
    if (opened->error != ERR_NONE) {
        struct err_text text;
        const char *remedy = "; see " GUIDE_DAMAGED_METADATA;
        err_set(&text, "cannot load the metadata log segments: %s%s", opened->text.text,
                opened->error == ERR_CORRUPT ? remedy : "");
        quorum_fail(quorum, opened->error, &text);
        return;
    }
    quorum->log_ready = true;
    /* Look for snapshots only now, because opening the log creates the directory that holds
     * them. */
    quorum_snapshots_open(quorum, on_snapshots_opened);
}

/* The metadata log fsyncs every write. Snapshots replace normal log retention. */
static struct log_config metadata_log_config(const struct quorum_config *quorum)
{
    struct log_config config = log_config_default();
    if (quorum->segment_bytes > 0) {
        config.segment_bytes = quorum->segment_bytes;
    }
    if (quorum->segment_ms > 0) {
        config.segment_ms = quorum->segment_ms;
    }
    config.flush_messages = 1;
    config.retention_ms = -1;
    config.retention_bytes = -1;
    config.cleanup_delete = false;
    config.compacted = false;
    config.log_append_time = false;
    config.max_message_bytes = QUORUM_BATCH_BYTES_MAX;
    return config;
}

struct quorum *quorum_open(struct env *env, struct log_dir *dir, const struct quorum_config *config,
                           const struct quorum_events *events, void *ctx)
{
    ASSERT(config->voter_count >= 0 && config->voter_count <= QUORUM_VOTERS_MAX);
    ASSERT(config->bootstrap_count >= 0 && config->bootstrap_count <= QUORUM_VOTERS_MAX);
    struct quorum *quorum = mem_zalloc(sizeof *quorum);
    quorum->env = env;
    quorum->dir = dir;
    quorum->config = *config;
    quorum->events = events;
    quorum->ctx = ctx;
    quorum->on_storage_event = quorum_poll;
    quorum->role = QUORUM_OPENING;
    quorum->election = (struct quorum_election){.leader_id = -1, .voted_id = -1};
    quorum->state_file.durable = quorum->election;
    quorum->high_watermark = -1;
    quorum->follower.leader_watermark = -1;
    quorum->deadline_ms = INT64_MAX;
    quorum->leader.epoch_start_offset = -1;
    quorum->listener.leader_id = -1;
    quorum->listener.epoch = -1;
    quorum->listener.active_epoch = -1;
    quorum_peers_init(quorum);
    if (quorum->config.request_timeout_ms <= 0) {
        quorum->config.request_timeout_ms = 2000;
    }
    if (quorum->config.retry_backoff_ms <= 0) {
        quorum->config.retry_backoff_ms = 20;
    }
    if (quorum->config.fetch_bytes <= 0) {
        quorum->config.fetch_bytes = QUORUM_FETCH_BYTES;
    }
    if (quorum->config.fetch_snapshot_bytes <= 0) {
        quorum->config.fetch_snapshot_bytes = QUORUM_FETCH_BYTES;
    }
    if (quorum->config.recheck_interval_ms <= 0) {
        quorum->config.recheck_interval_ms = 30000;
    }
    list_init(&quorum->tasks);
    quorum->repair.last_epoch_bound = -1;
    quorum->generator.requested_offset = -1;
    quorum->generator.last_snapshot_ms = env_now_ms(env);
    quorum_requests_init(quorum);
    quorum_listener_init(quorum);
    struct log_config log_config = metadata_log_config(config);
    struct uuid id = quorum_topic_id();
    quorum->log_opening = true;
    quorum->log = log_open(dir, QUORUM_TOPIC, 0, &id, &log_config, ENV_WORKER_META, ENV_WORKER_META,
                           &metadata_log_events, log_opened, quorum);
    return quorum;
}

void quorum_close(struct quorum *quorum, void (*done)(void *ctx), void *ctx)
{
    ASSERT(!quorum->closing);
    quorum_snapshot_on_close(quorum);
    if (quorum->role == QUORUM_LEADER && quorum_has_remote_voters(quorum)) {
        quorum_step_down(quorum, "this node is shutting down"); /* sends EndQuorumEpoch */
    }
    quorum_change_end(quorum, KAFKA_NOT_LEADER_OR_FOLLOWER, "this node is shutting down");
    quorum->closing = true;
    quorum->closed = done;
    quorum->closed_ctx = ctx;
    quorum->role = QUORUM_RESIGNED;
    quorum_abandon_outbound(quorum);
    quorum_fail_delayed_fetches(quorum);
    quorum_reject_pending_votes(quorum);
    env_timer_cancel(quorum->env, &quorum->timer);
    env_timer_cancel(quorum->env, &quorum->snapshots.retention_timer);
    env_timer_cancel(quorum->env, &quorum->recheck.timer);
    env_post_cancel(quorum->env, &quorum->listener.notify);
    quorum_clear_batch_cache(quorum);
    quorum_load_cancel(quorum);
    quorum_download_cancel(quorum);
    if (quorum->listener.reading) {
        log_read_cancel(&quorum->listener.read);
        quorum->listener.reading = false;
    }
    quorum_try_finish_close(quorum);
}

void quorum_free(struct quorum *quorum)
{
    if (quorum == NULL) {
        return;
    }
    env_timer_cancel(quorum->env, &quorum->timer);
    env_timer_cancel(quorum->env, &quorum->snapshots.retention_timer);
    env_timer_cancel(quorum->env, &quorum->recheck.timer);
    env_timer_cancel(quorum->env, &quorum->state_file.retry);
    env_post_cancel(quorum->env, &quorum->listener.notify);
    quorum_clear_batch_cache(quorum);
    buf_unref(quorum->listener.chunk);
    env_tasks_free(&quorum->tasks);
    quorum_load_cancel(quorum);
    mem_free(quorum->snapshots.items);
    voter_history_free(&quorum->voter_history);
    wire_out_free(&quorum->divergence_check.encoded);
    mem_free(quorum->leader.reported_voters);
    audit_discard(&quorum->leader.change.audit);
    bytes_free(&quorum->state_file.content);
    if (quorum->log != NULL) {
        log_free(quorum->log);
    }
    quorum_requests_free(quorum);
    mem_free(quorum);
}
