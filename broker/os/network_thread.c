/* A network thread runs common/net on a libuv loop of its own.
 *
 * Happy path: a frame is charged to the read-ahead budget, read whole, inspected, and passed to the
 * event loop in a single event.
 *
 * Failure modes: if the budget or the connection's window is used up, or the owner has paused the
 * connection, reading waits for the event loop. Frames that arrive slowly are reported at
 * intervals, so that the owner can enforce its timeouts. */
#include "broker/os/network_thread.h"

#include <sched.h>

#include "broker/os/mailbox.h"
#include "common/base/mem_cache.h"
#include "common/wire/frame.h"

enum {
    /* The window limits the undelivered frames of one connection. */
    WINDOW_BYTES = 2 << 20,
    WINDOW_FRAMES = 64,
    FRAME_OVERHEAD_BYTES = 256,
    ANNOTATION_OVERHEAD_BYTES = 4096, /* The unused part of an arena's last block. */
    /* A long iteration passes on its frames in portions, to keep the later stages busy. */
    UNSENT_FRAME_BYTES_MAX = 2 << 20,
    PROGRESS_INTERVAL_MS = 100
};

static struct network_event *add_event(struct network_thread *thread, enum network_event_kind kind,
                                       struct offloaded_conn *conn)
{
    struct network_event *event = (void *)bytes_extend(&thread->unsent_events, sizeof *event);
    *event = (struct network_event){.kind = kind, .conn = conn};
    return event;
}

static void send_events(struct network_thread *thread)
{
    thread->unsent_frame_bytes = 0;
    mailbox_send(thread->all->events, &thread->unsent_events);
}

static void await_resume(struct network_event *event)
{
    event->awaits_resume = true;
    net_conn_pause(event->conn->on_thread.net, true);
}

/* Charges the current frame to the read-ahead budget. Returns false if that is not possible. */
static bool charge_read_ahead(struct offloaded_conn *conn, size_t frame_bytes)
{
    struct network_threads *all = conn->thread->all;
    int64_t bytes = (int64_t)frame_bytes + FRAME_OVERHEAD_BYTES;
    if (conn->paused || frame_bytes > WINDOW_BYTES) {
        return false;
    }
    if (atomic_fetch_add(&all->read_ahead_bytes, bytes) + bytes > all->read_ahead_limit_bytes) {
        all->read_ahead_bytes -= bytes;
        return false;
    }
    conn->on_thread.read_ahead_bytes = (size_t)bytes;
    return true;
}

/* Forgets the current frame. Returns its read-ahead charge, which the caller must release. */
static size_t end_frame(struct offloaded_conn *conn)
{
    size_t charge = conn->on_thread.read_ahead_bytes;
    conn->on_thread.read_ahead_bytes = 0;
    conn->on_thread.admission = FRAME_NOT_ADMITTED;
    list_remove(&conn->on_thread.progress_node);
    return charge;
}

static struct network_event *report_progress(struct offloaded_conn *conn)
{
    struct network_event *event = add_event(conn->thread, EVENT_PARTIAL_FRAME, conn);
    event->input.progress = conn->on_thread.progress;
    list_remove(&conn->on_thread.progress_node);
    return event;
}

static void on_progress_timer(uv_timer_t *timer)
{
    struct network_thread *thread = timer->data;
    LIST_FOREACH(node, &thread->progressing) {
        report_progress(CONTAINER_OF(node, struct offloaded_conn, on_thread.progress_node));
    }
}

static bool on_partial_frame(void *ctx, UNUSED struct net_conn *net, const struct buf *received,
                             uint32_t size)
{
    struct offloaded_conn *conn = ctx;
    struct network_thread *thread = conn->thread;
    uint32_t previous = conn->on_thread.progress.received;
    conn->on_thread.progress = env_partial_frame_of(received, size);
    /* The owner must be able to stop a growing frame before it needs more memory. */
    if (conn->on_thread.admission == FRAME_GROWS &&
        frame_buffer_bound(conn->on_thread.progress.received, UINT32_MAX) >
            frame_buffer_bound(previous, UINT32_MAX)) {
        await_resume(report_progress(conn));
        return false;
    }
    if (conn->on_thread.admission == FRAME_NOT_ADMITTED && size > FRAME_FIRST_BYTES) {
        if (charge_read_ahead(conn, size)) {
            conn->on_thread.admission = FRAME_ALLOCATED;
        } else if (received->size >= sizeof conn->on_thread.progress.head) {
            conn->on_thread.admission = FRAME_GROWS; /* COMMAND_RESUME may change this. */
            await_resume(report_progress(conn));
            return false;
        }
    }
    if (list_empty(&conn->on_thread.progress_node)) {
        list_push(&thread->progressing, &conn->on_thread.progress_node);
    }
    if (!uv_is_active((uv_handle_t *)&thread->progress_timer)) {
        uv_timer_start(&thread->progress_timer, on_progress_timer, PROGRESS_INTERVAL_MS, 0);
    }
    return conn->on_thread.admission == FRAME_ALLOCATED;
}

/* Returns the bytes that the annotation adds to the read-ahead budget. Their number is not known in
 * advance, so each thread may exceed the budget by one annotation. */
static size_t inspect_frame(const struct offloaded_conn *conn, struct buf *frame)
{
    struct network_threads *all = conn->thread->all;
    struct frame_inspector inspector = conn->on_thread.inspector;
    if (inspector.inspect == NULL || all->read_ahead_bytes >= all->read_ahead_limit_bytes) {
        return 0;
    }
    inspector.inspect(&all->os->env, frame, inspector.argument);
    const struct arena *annotation = frame->annotation;
    size_t bytes = annotation != NULL ? annotation->used_bytes + ANNOTATION_OVERHEAD_BYTES : 0;
    all->read_ahead_bytes += (int64_t)bytes;
    return bytes;
}

static void on_frame(void *ctx, UNUSED struct net_conn *net, struct buf *frame)
{
    struct offloaded_conn *conn = ctx;
    struct network_thread *thread = conn->thread;
    size_t annotation_bytes = inspect_frame(conn, frame);
    bool is_charged = conn->on_thread.read_ahead_bytes > 0 || charge_read_ahead(conn, frame->size);
    size_t window_bytes = MAX(frame->size + annotation_bytes, WINDOW_BYTES / WINDOW_FRAMES);
    struct network_event *event = add_event(thread, EVENT_FRAME, conn);
    event->input.progress = env_partial_frame_of(frame, (uint32_t)frame->size);
    event->input.frame = frame;
    event->input.annotation = frame->annotation;
    event->input.read_ahead_bytes = end_frame(conn) + annotation_bytes;
    event->input.window_bytes = window_bytes;
    if (atomic_fetch_add(&conn->window_used_bytes, window_bytes) >= WINDOW_BYTES || !is_charged) {
        await_resume(event);
    }
    thread->unsent_frame_bytes += frame->size;
    if (thread->unsent_frame_bytes >= UNSENT_FRAME_BYTES_MAX) {
        send_events(thread);
    }
}

/* Accounts for output that has been written or discarded. */
static void on_dequeued(void *ctx, size_t bytes)
{
    struct offloaded_conn *conn = ctx;
    size_t before = atomic_fetch_sub(&conn->queued_bytes, bytes);
    ASSERT(before >= bytes);
    conn->on_thread.queue_was_high |= before > ENV_QUEUE_HIGH;
    if (before == bytes && conn->on_thread.queue_was_high) {
        conn->on_thread.queue_was_high = false;
        add_event(conn->thread, EVENT_QUEUE_DRAINED, conn);
    }
}

static void on_input_ended(void *ctx, UNUSED struct net_conn *net, enum err reason, const char *why)
{
    struct offloaded_conn *conn = ctx;
    conn->thread->all->read_ahead_bytes -= (int64_t)end_frame(conn);
    struct network_event *event = add_event(conn->thread, EVENT_ENDED, conn);
    event->ended.reason = reason;
    event->ended.why = mem_strdup(why);
}

static void on_closed(void *ctx, struct net_conn *net, enum err reason, const char *why)
{
    struct offloaded_conn *conn = ctx;
    conn->on_thread.net = NULL;
    on_input_ended(conn, net, reason, why);
}

static const struct net_conn_events net_events = {.frame = on_frame,
                                                  .partial_frame = on_partial_frame,
                                                  .dequeued = on_dequeued,
                                                  .input_ended = on_input_ended,
                                                  .closed = on_closed};

/* Only the event loop can submit the job that loads uncached data. */
static bool request_prefetch(void *range, int64_t at, size_t size, struct net_wait *wait)
{
    if (!os_file_range_needs_job(range, at, size, wait)) {
        return false;
    }
    struct network_thread *thread = CONTAINER_OF(net_wait_loop(wait), struct network_thread, loop);
    add_event(thread, EVENT_PREFETCH, NULL)->range = range;
    return true;
}

static void send_piece(struct offloaded_conn *conn, struct net_piece *piece)
{
    piece->prefetch = piece->prefetch != NULL ? request_prefetch : NULL;
    if (conn->on_thread.net != NULL) {
        net_send(conn->on_thread.net, piece, 1);
    } else {
        on_dequeued(conn, net_piece_size(piece));
        net_piece_free(piece);
    }
}

static void resume(struct offloaded_conn *conn, bool allocate_frame)
{
    if (allocate_frame) {
        conn->on_thread.admission = FRAME_ALLOCATED;
    }
    if (conn->on_thread.net != NULL) {
        net_conn_pause(conn->on_thread.net, false);
    }
}

static void answer_recall(struct offloaded_conn *conn)
{
    struct net_conn *net = conn->on_thread.net;
    bool is_detached = net != NULL && conn->window_used_bytes == 0 && net_conn_try_detach(net);
    ASSERT(!is_detached ||
           (conn->on_thread.read_ahead_bytes == 0 && list_empty(&conn->on_thread.progress_node)));
    add_event(conn->thread, EVENT_RECALLED, conn)->net = is_detached ? net : NULL;
}

static void close_conn(struct offloaded_conn *conn, bool flush_first)
{
    struct net_conn *net = conn->on_thread.net;
    if (net != NULL && flush_first) {
        net_close(net, true);
    } else if (net != NULL) {
        /* The queue may hold responses that the event loop sent several iterations ago. */
        net_write_and_close(net);
    }
    conn->thread->all->read_ahead_bytes -= (int64_t)end_frame(conn);
    add_event(conn->thread, EVENT_RELEASED, conn);
}

static void run_command(struct network_thread *thread, struct network_command *command)
{
    struct offloaded_conn *conn = command->conn;
    switch (command->kind) {
    case COMMAND_ATTACH:
        conn->on_thread.net = command->net;
        net_conn_attach(thread->net, command->net, &net_events, conn);
        break;
    case COMMAND_SEND:
        send_piece(conn, &command->piece);
        break;
    case COMMAND_RESUME:
        resume(conn, command->allocate_frame);
        break;
    case COMMAND_SET_INSPECTOR:
        conn->on_thread.inspector = command->inspector;
        break;
    case COMMAND_RECALL:
        answer_recall(conn);
        break;
    case COMMAND_CALL:
        if (conn->on_thread.net != NULL) {
            command->function(conn->on_thread.net);
        }
        break;
    case COMMAND_CLOSE:
        close_conn(conn, command->flush_first);
        break;
    case COMMAND_PREFETCH_DONE:
        net_prefetch_done(command->wait);
        break;
    case COMMAND_DRAIN:
        thread->draining = true;
        net_drain(thread->net, OS_DRAIN_MS);
        break;
    case COMMAND_EXIT:
        uv_stop(&thread->loop);
        break;
    }
}

static void on_commands(void *thread, void *messages, size_t size)
{
    struct network_command *commands = messages;
    for (size_t i = 0; i < size / sizeof *commands; i++) {
        run_command(thread, &commands[i]);
    }
}

static void on_prepare(uv_prepare_t *prepare)
{
    struct network_thread *thread = prepare->data;
    if (thread->draining && net_drained(thread->net)) {
        thread->draining = false;
        add_event(thread, EVENT_THREAD_DRAINED, NULL);
    }
    send_events(thread);
}

static void *thread_main(void *loop)
{
    /* Without an idle core, a woken thread would preempt the event loop for a few messages at a
     * time. SCHED_BATCH prevents that and keeps the thread's share. A failure only costs speed. */
    if (sched_getscheduler(0) == SCHED_OTHER) {
        (void)pthread_setschedparam(pthread_self(), SCHED_BATCH, &(struct sched_param){0});
    }
    mem_cache_attach();
    uv_run(loop, UV_RUN_DEFAULT);
    mem_cache_detach();
    return NULL;
}

static void thread_free(struct network_thread *thread)
{
    if (thread->commands != NULL) {
        mailbox_close(thread->commands);
    }
    net_free(thread->net);
    uv_close((uv_handle_t *)&thread->prepare, NULL);
    uv_close((uv_handle_t *)&thread->progress_timer, NULL);
    uv_run(&thread->loop, UV_RUN_DEFAULT);
    int rc = uv_loop_close(&thread->loop);
    ASSERT(rc == 0);
    bytes_free(&thread->unsent_commands);
    bytes_free(&thread->unsent_events);
    mem_free(thread);
}

int network_thread_start(struct network_threads *all, size_t index, struct network_thread **out)
{
    struct network_thread *thread = mem_zalloc(sizeof *thread);
    int rc = uv_loop_init(&thread->loop);
    if (rc != 0) {
        mem_free(thread);
        return rc;
    }
    thread->all = all;
    list_init(&thread->progressing);
    uv_timer_init(&thread->loop, &thread->progress_timer);
    uv_prepare_init(&thread->loop, &thread->prepare);
    thread->prepare.data = thread->progress_timer.data = thread;
    /* libuv runs prepare handles in reverse start order, so this one follows that of `net`. */
    uv_prepare_start(&thread->prepare, on_prepare);
    thread->net = net_new(&thread->loop, NULL);
    rc = mailbox_open(&thread->loop, on_commands, thread, &thread->commands);
    if (rc == 0) {
        char name[32];
        snprintf(name, sizeof name, "net-%zu", index);
        rc = -os_start_thread(&thread->id, name, thread_main, &thread->loop);
    }
    if (rc != 0) {
        thread_free(thread);
        return rc;
    }
    rc = pthread_getcpuclockid(thread->id, &thread->cpu_clock);
    ASSERT(rc == 0);
    thread->index = index;
    *out = thread;
    return 0;
}

void network_thread_join(struct network_thread *thread)
{
    pthread_join(thread->id, NULL);
    thread_free(thread);
}
