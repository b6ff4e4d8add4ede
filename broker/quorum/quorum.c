/* Opens, closes and frees the quorum, and implements its accessors. */
#include "broker/quorum/quorum.h"

#include "broker/quorum/handle_voter_change.h"
#include "broker/quorum/peer_table.h"
#include "broker/quorum/quorum_internal.h"
#include "broker/quorum/voter_history.h"
#include "common/base/guides.h"
#include "common/wire/kafka_error.h"

struct uuid quorum_topic_id(void)
{
    return uuid_from_number(1);
}

static void log_written(void *ctx, struct log *log)
{
    struct quorum *quorum = ctx;
    ASSERT(log == quorum->log);
    if (!quorum->closing) {
        /* A truncation removes whole batches, so the log may end earlier than requested. Forget any
         * voter sets whose VotersRecord is no longer in the log. */
        quorum_history_truncate(quorum, log_assigned_end(log));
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
    quorum_snapshots_open(quorum);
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

static void log_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct quorum *quorum = ctx;
    if (error != ERR_NONE) {
        env_error(quorum->env, "quorum: cannot close the metadata log: %s", text->text);
    }
    quorum->closed(quorum->closed_ctx);
}

static void close_posted(struct env_post *post)
{
    struct quorum *quorum = CONTAINER_OF(post, struct quorum, listener.notify);
    quorum->closed(quorum->closed_ctx);
}

void quorum_try_finish_close(struct quorum *quorum)
{
    ASSERT(quorum->closing);
    if (quorum->log_opening || quorum->listener.reading || quorum->scan.reading ||
        quorum->state_file.io != STATE_FILE_IDLE || quorum_requests_busy(quorum) ||
        !list_empty(&quorum->tasks) || quorum->close_begun) {
        return;
    }
    quorum->close_begun = true;
    quorum_state_file_close(quorum);
    quorum_tasks_close(quorum);
    if (quorum->log_ready) {
        log_close(quorum->log, log_closed, quorum);
    } else {
        if (quorum->log != NULL) {
            /* The log failed to open. Free it before the caller closes the log directory. */
            RELEASE_AND_NULL(log_free, quorum->log);
        }
        env_post_init(&quorum->listener.notify, close_posted);
        env_post(quorum->env, &quorum->listener.notify);
    }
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
    quorum_history_free(&quorum->history);
    wire_out_free(&quorum->history_check.encoded);
    mem_free(quorum->leader.reported_voters);
    audit_discard(&quorum->leader.change.audit);
    bytes_free(&quorum->state_file.content);
    if (quorum->log != NULL) {
        log_free(quorum->log);
    }
    quorum_requests_free(quorum);
    mem_free(quorum);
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
    bool is_unchecked = quorum->history_check.is_leader_unchecked && quorum->role != QUORUM_LEADER;
    return is_unchecked ? -1 : quorum->election.leader_id;
}

bool quorum_refuses_peers(const struct quorum *quorum)
{
    return quorum_leader(quorum) < 0 &&
           env_now_ms(quorum->env) < quorum->history_check.refused_until_ms;
}

bool quorum_rejects_requests(const struct quorum *quorum)
{
    return env_now_ms(quorum->env) < quorum->history_check.rejected_until_ms;
}

int64_t quorum_epoch_checksum(const struct quorum *quorum, int32_t epoch)
{
    return epoch_table_checksum(&quorum->history.epochs, epoch);
}

bool quorum_contradicts(const struct quorum *quorum, int64_t offset, int32_t epoch,
                        int64_t epoch_checksum)
{
    int64_t own = quorum_epoch_checksum(quorum, epoch);
    struct history_mark record = {.epoch = epoch, .offset = offset, .epoch_offset = -1};
    return (own >= 0 && epoch_checksum >= 0 && own != epoch_checksum) ||
           epoch_table_contradicts(&quorum->history.epochs, quorum_committed_mark(quorum), record);
}

int64_t quorum_high_watermark(const struct quorum *quorum)
{
    return quorum->high_watermark;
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
