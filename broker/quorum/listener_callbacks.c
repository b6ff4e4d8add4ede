/* Invokes the server's quorum_events callbacks, one at a time. When several are pending, they run
 * in this order: opened, deactivated, leader_changed, snapshot or committed, activated, and
 * snapshot_due.
 *
 * Committed record batches that this node appended as leader are delivered from an in-memory cache.
 * Other batches are read from the metadata log in chunks. */
#include "broker/quorum/quorum_internal.h"
#include "common/base/guides.h"

static bool is_running(const struct quorum *quorum)
{
    return !quorum->closing && !quorum->failed;
}

static void complete_read(struct quorum *quorum)
{
    struct log_read *read = &quorum->listener.read;
    ASSERT(quorum->listener.reading && quorum->listener.chunk == NULL);
    quorum->listener.reading = false;
    if (!is_running(quorum) || quorum->listener.read_is_stale) {
        quorum->listener.read_is_stale = false;
        RELEASE_AND_NULL(buf_unref, read->bytes);
        quorum_wake_listener(quorum);
        return;
    }
    quorum_check_read(quorum, read);
    if (read->error == ERR_BUSY ||
        (read->error != ERR_NONE && quorum_damage_at(quorum, read->offset) != NULL)) {
        /* The log reports the damage, unless it has been repaired meanwhile. */
        quorum->listener.retry_at_ms = env_now_ms(quorum->env) + quorum->config.retry_backoff_ms;
        quorum_poll(quorum);
        return;
    }
    if (read->error != ERR_NONE || read->bytes == NULL || read->next_offset <= read->offset) {
        if (read->error == ERR_NONE) {
            err_set(&read->text,
                    "this committed record is no longer in the log. Most voters may have been "
                    "restored from older copies; see " GUIDE_DISK_COPIES);
        }
        err_wrap(&read->text, "cannot read the metadata log at offset %" PRId64, read->offset);
        RELEASE_AND_NULL(buf_unref, read->bytes);
        quorum_fail(quorum, read->error == ERR_NONE ? ERR_CORRUPT : read->error, &read->text);
        return;
    }
    quorum->listener.chunk = read->bytes;
    quorum->listener.chunk_end_offset = read->next_offset;
    read->bytes = NULL;
    quorum_wake_listener(quorum);
}

static void read_done(struct log_read *read)
{
    struct quorum *quorum = read->ctx;
    RELEASE_AND_NULL(env_file_unref, read->file);
    complete_read(quorum);
    if (quorum->closing) {
        quorum_try_finish_close(quorum);
    }
}

static void read_more(struct quorum *quorum)
{
    ASSERT(quorum->listener.next_offset < quorum->high_watermark && !quorum->listener.reading);
    uint32_t chunk_bytes = quorum->config.replay_chunk_bytes;
    quorum->listener.read = (struct log_read){
        .offset = quorum->listener.next_offset,
        .limit_offset = quorum->high_watermark,
        .max_bytes = chunk_bytes == 0 ? (uint32_t)QUORUM_REPLAY_CHUNK_BYTES : chunk_bytes,
        .min_one_batch = true,
        .want_bytes = true,
        .done = read_done,
        .ctx = quorum,
    };
    quorum->listener.reading = true;
    if (log_read(quorum->log, &quorum->listener.read)) {
        complete_read(quorum);
    }
}

static void deliver_batches(struct quorum *quorum, struct buf *buf, int64_t next_offset)
{
    struct quorum_committed committed = {
        .batches = buf->data,
        .size_bytes = buf->size,
        .base_offset = quorum->listener.next_offset,
        .last_offset = next_offset - 1,
    };
    ASSERT(next_offset > quorum->listener.next_offset && next_offset <= quorum->high_watermark);
    quorum->listener.next_offset = next_offset;
    quorum->generator.new_bytes += (int64_t)buf->size;
    quorum->events->committed(quorum->ctx, &committed);
    buf_unref(buf);
}

/* Returns the next batch to deliver if it is cached and committed. Evicts delivered batches. */
static struct quorum_cached_batch *next_cached_batch(struct quorum *quorum)
{
    while (!list_empty(&quorum->listener.cache)) {
        struct quorum_cached_batch *cached =
            CONTAINER_OF(quorum->listener.cache.next, struct quorum_cached_batch, node);
        if (cached->base_offset >= quorum->listener.next_offset) {
            bool due = cached->base_offset == quorum->listener.next_offset &&
                       cached->last_offset < quorum->high_watermark;
            return due ? cached : NULL;
        }
        list_remove(&cached->node);
        buf_unref(cached->buf);
        mem_free(cached);
    }
    return NULL;
}

/* Passes the next committed record batches to the `committed` callback, or starts reading them from
 * the log. Returns true if the callback was invoked. */
static bool notify_committed(struct quorum *quorum)
{
    if (quorum->listener.chunk != NULL) {
        struct buf *chunk = quorum->listener.chunk;
        quorum->listener.chunk = NULL;
        deliver_batches(quorum, chunk, quorum->listener.chunk_end_offset);
        return true;
    }
    if (quorum->listener.reading || quorum->listener.next_offset >= quorum->high_watermark) {
        return false;
    }
    struct quorum_cached_batch *cached = next_cached_batch(quorum);
    if (cached == NULL) {
        int64_t offset = quorum->listener.next_offset;
        if (offset >= log_start(quorum->log) && quorum_damage_at(quorum, offset) == NULL &&
            quorum->listener.retry_at_ms == 0) {
            read_more(quorum);
        }
        return false;
    }
    struct buf *buf = cached->buf;
    int64_t next_offset = cached->last_offset + 1;
    list_remove(&cached->node);
    mem_free(cached);
    deliver_batches(quorum, buf, next_offset);
    return true;
}

static bool notify_snapshot_due(struct quorum *quorum)
{
    if (!quorum_snapshot_due(quorum)) {
        return false;
    }
    quorum->generator.requested_offset = quorum->listener.next_offset;
    quorum->events->snapshot_due(quorum->ctx);
    return true;
}

static bool notify_failed(struct quorum *quorum)
{
    if (!quorum->listener.failure_due) {
        return false;
    }
    quorum->listener.failure_due = false;
    if (quorum->listener.state == LISTENER_OPENED) {
        quorum->events->failed(quorum->ctx, quorum->listener.failure,
                               &quorum->listener.failure_text);
    } else {
        quorum->listener.state = LISTENER_OPENED;
        quorum->events->opened(quorum->ctx, quorum->listener.failure,
                               &quorum->listener.failure_text);
    }
    return true;
}

static bool notify_opened(struct quorum *quorum)
{
    if (quorum->listener.state != LISTENER_OPEN_DUE) {
        return false;
    }
    quorum->listener.state = LISTENER_OPENED;
    struct err_text text = {{0}};
    quorum->events->opened(quorum->ctx, ERR_NONE, &text);
    return true;
}

static bool is_leader_of(const struct quorum *quorum, int32_t epoch)
{
    return quorum->role == QUORUM_LEADER && quorum->election.epoch == epoch;
}

static bool notify_deactivated(struct quorum *quorum)
{
    int32_t epoch = quorum->listener.active_epoch;
    if (epoch < 0 || is_leader_of(quorum, epoch)) {
        return false;
    }
    quorum->listener.active_epoch = -1;
    quorum->events->deactivated(quorum->ctx, epoch);
    return true;
}

static bool notify_leader_changed(struct quorum *quorum)
{
    if (quorum->role == QUORUM_OPENING || (quorum->listener.leader_id == quorum_leader(quorum) &&
                                           quorum->listener.epoch == quorum->election.epoch)) {
        return false;
    }
    quorum->listener.leader_id = quorum_leader(quorum);
    quorum->listener.epoch = quorum->election.epoch;
    quorum->events->leader_changed(quorum->ctx, quorum->listener.leader_id, quorum->listener.epoch);
    return true;
}

static bool notify_activated(struct quorum *quorum)
{
    if (quorum->role != QUORUM_LEADER || quorum->listener.active_epoch == quorum->election.epoch ||
        quorum->leader.epoch_start_offset < 0 ||
        quorum->listener.next_offset <= quorum->leader.epoch_start_offset) {
        return false;
    }
    ASSERT(quorum->listener.active_epoch == -1);
    quorum->listener.active_epoch = quorum->election.epoch;
    quorum->events->activated(quorum->ctx, quorum->listener.active_epoch);
    return true;
}

static bool notify_progress(struct quorum *quorum)
{
    return (quorum->load.active ? quorum_deliver_snapshot(quorum) : notify_committed(quorum)) ||
           notify_activated(quorum) || notify_snapshot_due(quorum);
}

static void notify_next(struct env_post *post)
{
    struct quorum *quorum = CONTAINER_OF(post, struct quorum, listener.notify);
    ASSERT(!quorum->closing);
    bool notified = false;
    if (quorum->failed) {
        notified = notify_deactivated(quorum) || notify_failed(quorum);
    } else if (quorum->listener.state != LISTENER_WAITING) {
        notified = notify_opened(quorum) || notify_deactivated(quorum) ||
                   notify_leader_changed(quorum) ||
                   (!quorum->listener.is_paused && notify_progress(quorum));
    }
    if (notified && quorum->repair.has_gap) {
        quorum_poll(quorum); /* The delivered records may have closed the gap. */
    }
    if (notified) {
        quorum_wake_listener(quorum);
    }
}

void quorum_listener_init(struct quorum *quorum)
{
    list_init(&quorum->listener.cache);
    env_post_init(&quorum->listener.notify, notify_next);
}
