/* Ends the work in flight after a fatal error, and waits for it at shutdown. */
#include "broker/quorum/io/io.h"

void quorum_fail(struct quorum *quorum, enum err error, const struct err_text *text)
{
    ASSERT(error != ERR_NONE);
    if (quorum->failed || quorum->closing) {
        return;
    }
    env_error(quorum->env, "quorum: node %" PRId32 " left the quorum after a fatal error: %s",
              quorum->config.node_id, text->text);
    quorum->failed = true;
    quorum->role = QUORUM_RESIGNED;
    quorum->election.leader_id = -1;
    quorum->listener.failure_due = true;
    quorum->listener.failure = error;
    quorum->listener.failure_text = *text;
    quorum->leader.epoch_start_offset = -1;
    env_timer_cancel(quorum->env, &quorum->timer);
    env_timer_cancel(quorum->env, &quorum->snapshots.retention_timer);
    quorum_abandon_outbound(quorum);
    quorum_clear_batch_cache(quorum);
    quorum_load_cancel(quorum);
    quorum_download_cancel(quorum);
    quorum_fail_delayed_fetches(quorum);
    quorum_change_end(quorum, KAFKA_BROKER_NOT_AVAILABLE,
                      "this node left the quorum after a fatal error");
    quorum_upgrade_end(quorum);
    quorum_reject_pending_votes(quorum);
    quorum_wake_listener(quorum);
}

static void close_state_file(struct quorum *quorum)
{
    struct quorum_state_file *file = &quorum->state_file;
    env_timer_cancel(quorum->env, &file->retry);
    if (file->io == STATE_FILE_IDLE && file->queue != NULL) {
        env_queue_close(quorum->env, file->queue);
        file->queue = NULL;
    }
}

static void close_task_queues(struct quorum *quorum)
{
    ASSERT(list_empty(&quorum->tasks));
    for (int i = 0; i < ENV_WORKERS; i++) {
        env_queue_close(quorum->env, quorum->queues[i]);
        quorum->queues[i] = NULL;
    }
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
    close_state_file(quorum);
    close_task_queues(quorum);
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
