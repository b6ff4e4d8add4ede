/* Implements broker/env/offload.h. This is the event loop's side of network_thread.h.
 *
 * A network thread reads ahead without knowing what the connection's owner will decide. Its input
 * therefore waits in an inbox, and the pause and the frame size limit are applied on delivery.
 *
 * While connections are on the event loop, their frames trigger the measurement of its load, so an
 * idle broker does not wake up for it. A timer takes over while connections are on threads. */
#include <time.h>

#include "broker/metrics/samples.h"
#include "broker/os/mailbox.h"
#include "broker/os/network_thread.h"
#include "broker/os/os.h"
#include "common/base/cpu_cache.h"
#include "common/wire/frame.h"

/* A thread's descriptors are its mailbox and libuv's epoll instance, eventfd and signal pipe. */
enum { DESCRIPTORS_PER_THREAD = 5, START_RETRY_MS = 60 * 1000 };
/* A returning connection costs the event loop several system calls, so few return at a time. */
enum { CHECK_INTERVAL_MS = 100, RECALLS_PER_CHECK = 256 };
enum { LOAD_AHEAD_BYTES = 512, OWNER_LOAD_AHEAD_BYTES = 768 };

struct inbox_entry {
    struct list node;
    struct network_event event;
};

static struct network_command *add_command(struct network_thread *thread,
                                           enum network_command_kind kind,
                                           struct offloaded_conn *conn)
{
    bool is_pending = conn != NULL && conn->on_loop.is_being_recalled;
    struct network_command *command = (void *)bytes_extend(
        is_pending ? &conn->on_loop.pending_commands : &thread->unsent_commands, sizeof *command);
    command->kind = kind;
    command->conn = conn;
    return command;
}

static struct network_command *add_conn_command(struct offloaded_conn *conn,
                                                enum network_command_kind kind)
{
    return add_command(conn->thread, kind, conn);
}

static void event_release(const struct network_event *event)
{
    if (event->kind == EVENT_FRAME) {
        event->conn->thread->all->delivered_bytes += event->input.read_ahead_bytes;
        event->conn->window_used_bytes -= event->input.window_bytes;
        buf_unref(event->input.frame);
    } else if (event->kind == EVENT_ENDED) {
        mem_free(event->ended.why);
    }
}

static void inbox_entry_free(struct inbox_entry *entry)
{
    event_release(&entry->event);
    mem_free(entry);
}

static void close_and_notify(const struct os_conn *conn, enum err reason, const char *why)
{
    struct os_conn closed = *conn;
    os_close(&closed.os->env, closed.handle, false);
    closed.events->closed(closed.ctx, closed.handle, reason, why);
}

/* Returns false if the connection is paused, or the owner paused it instead of accepting the event.
 */
static bool deliver_input(struct network_event *event)
{
    const struct os_conn *owner = event->conn->on_loop.conn;
    if (event->conn->paused || owner->os->stopping) {
        return false;
    }
    os_update_clock(owner->os);
    if (event->kind == EVENT_ENDED) {
        close_and_notify(owner, event->ended.reason, event->ended.why);
        return true;
    }
    const struct env_partial_frame *progress = &event->input.progress;
    struct buf *frame = event->input.frame;
    struct err_text why;
    if (frame_check_size(progress->size, owner->max_frame_bytes, &why) != ERR_NONE) {
        close_and_notify(owner, ERR_TOO_LARGE, why.text);
        return true;
    }
    bool allocate = owner->events->partial_frame != NULL &&
                    (frame == NULL || progress->size > FRAME_FIRST_BYTES) &&
                    owner->events->partial_frame(owner->ctx, owner->handle, progress);
    if (event->conn->paused) {
        return false;
    }
    if (event->awaits_resume) {
        add_conn_command(event->conn, COMMAND_RESUME)->allocate_frame = allocate && frame == NULL;
    }
    if (frame != NULL) {
        event->input.frame = NULL;
        owner->events->frame(owner->ctx, owner->handle, frame);
    }
    return true;
}

static void deliver_inbox(struct env_post *post)
{
    struct offloaded_conn *conn = CONTAINER_OF(post, struct offloaded_conn, on_loop.deliver);
    struct list *inbox = &conn->on_loop.inbox;
    LIST_DRAIN(entry, inbox, struct inbox_entry, node) {
        if (!deliver_input(&entry->event)) {
            list_push(inbox->next, &entry->node); /* The event returns to the front. */
            return;
        }
        inbox_entry_free(entry);
    }
}

static void deliver_or_queue(struct offloaded_conn *conn, struct network_event *event)
{
    struct list *inbox = &conn->on_loop.inbox;
    if (!list_empty(inbox)) {
        /* Any later event supersedes a progress report, which keeps the inbox short. */
        struct inbox_entry *last = CONTAINER_OF(inbox->prev, struct inbox_entry, node);
        if (last->event.kind == EVENT_PARTIAL_FRAME) {
            ASSERT(!last->event.awaits_resume || event->kind == EVENT_ENDED);
            list_remove(&last->node);
            inbox_entry_free(last);
        }
    } else if (deliver_input(event)) {
        event_release(event);
        return;
    }
    struct inbox_entry *entry = MEM_NEW(struct inbox_entry, .event = *event);
    list_push(inbox, &entry->node);
    deliver_inbox(&conn->on_loop.deliver);
}

/* Stops counting a connection that has been closed or has returned to the event loop. */
static void remove_conn(struct offloaded_conn *conn)
{
    conn->on_loop.conn = NULL;
    conn->thread->conn_count--;
    conn->thread->all->conn_count--;
    list_remove(&conn->on_loop.node);
    env_post_cancel(&conn->thread->all->os->env, &conn->on_loop.deliver);
}

static void return_to_loop(struct offloaded_conn *conn, struct net_conn *net)
{
    ASSERT(list_empty(&conn->on_loop.inbox));
    struct os_conn *owner = conn->on_loop.conn;
    remove_conn(conn);
    bool is_open = os_conn_attach(owner, net);
    struct bytes *pending = &conn->on_loop.pending_commands;
    for (size_t at = 0; at < pending->size; at += sizeof(struct network_command)) {
        struct network_command *command = (void *)(pending->data + at);
        if (command->kind == COMMAND_CALL && is_open) {
            command->function(net);
        } else if (command->kind != COMMAND_SEND) {
            ASSERT(command->kind == COMMAND_SET_INSPECTOR || command->kind == COMMAND_CALL);
        } else if (is_open) {
            net_send(net, &command->piece, 1);
        } else {
            net_piece_free(&command->piece);
        }
    }
    bytes_free(pending);
    mem_free(conn);
}

static void on_recalled(struct offloaded_conn *conn, struct net_conn *net)
{
    conn->thread->recall_count--;
    conn->thread->all->recall_count--;
    conn->on_loop.is_being_recalled = false;
    if (net != NULL && conn->on_loop.conn != NULL) {
        return_to_loop(conn, net);
        return;
    }
    if (net != NULL) {
        /* The owner has closed the connection meanwhile. The pending commands complete that. */
        add_conn_command(conn, COMMAND_ATTACH)->net = net;
    }
    struct bytes *pending = &conn->on_loop.pending_commands;
    bytes_append(&conn->thread->unsent_commands, pending->data, pending->size);
    bytes_free(pending);
}

static void handle_event(struct network_threads *all, struct network_event *event)
{
    const struct os_conn *owner = event->conn != NULL ? event->conn->on_loop.conn : NULL;
    switch (event->kind) {
    case EVENT_PARTIAL_FRAME:
    case EVENT_FRAME:
    case EVENT_ENDED:
        if (owner != NULL) {
            deliver_or_queue(event->conn, event);
            return;
        }
        break;
    case EVENT_QUEUE_DRAINED:
        if (owner != NULL) {
            os_conn_notify_drained(owner);
        }
        break;
    case EVENT_RECALLED:
        on_recalled(event->conn, event->net);
        break;
    case EVENT_RELEASED:
        mem_free(event->conn);
        break;
    case EVENT_PREFETCH:
        os_file_range_submit_job(event->range);
        break;
    case EVENT_THREAD_DRAINED:
        all->drained_count++;
        break;
    }
    event_release(event);
}

static void on_events(void *all, void *messages, size_t size)
{
    struct network_event *events = messages;
    size_t count = size / sizeof *events;
    for (size_t i = 0; i < count; i++) {
        /* Another core has written these, or they have been idle, so the loop would wait for each
         * cache line in turn. Each step follows a pointer that the previous iteration loaded. */
        if (i + 3 < count) {
            cpu_cache_load(events[i + 3].conn, offsetof(struct offloaded_conn, on_thread));
        }
        if (i + 2 < count && events[i + 2].kind == EVENT_FRAME) {
            cpu_cache_load(events[i + 2].conn->on_loop.conn, sizeof(struct os_conn));
        }
        if (i + 1 < count && events[i + 1].kind == EVENT_FRAME) {
            const struct os_conn *owner = events[i + 1].conn->on_loop.conn;
            cpu_cache_load(owner != NULL ? owner->ctx : NULL, OWNER_LOAD_AHEAD_BYTES);
            cpu_cache_load(events[i + 1].input.frame, LOAD_AHEAD_BYTES);
            cpu_cache_load(events[i + 1].input.annotation, LOAD_AHEAD_BYTES);
        }
        handle_event(all, &events[i]);
    }
}

void os_prefetch_done(struct os *os, struct net_wait *wait)
{
    uv_loop_t *loop = net_wait_loop(wait);
    if (loop == &os->loop) {
        net_prefetch_done(wait);
        return;
    }
    struct network_thread *thread = CONTAINER_OF(loop, struct network_thread, loop);
    add_command(thread, COMMAND_PREFETCH_DONE, NULL)->wait = wait;
}

void offloaded_send(struct offloaded_conn *conn, const struct env_send_part *pieces, int count)
{
    size_t bytes = 0;
    for (int i = 0; i < count; i++) {
        struct network_command *command = add_conn_command(conn, COMMAND_SEND);
        command->piece = os_net_piece(&pieces[i]);
        bytes += net_piece_size(&command->piece);
    }
    conn->queued_bytes += bytes;
}

size_t offloaded_queued(const struct offloaded_conn *conn)
{
    return conn->queued_bytes;
}

void offloaded_pause(struct offloaded_conn *conn, bool paused)
{
    conn->paused = paused;
    if (!paused && !list_empty(&conn->on_loop.inbox)) {
        env_post(&conn->thread->all->os->env, &conn->on_loop.deliver);
    }
}

void offloaded_call(struct offloaded_conn *conn, void (*function)(struct net_conn *net))
{
    add_conn_command(conn, COMMAND_CALL)->function = function;
}

void offloaded_close(struct offloaded_conn *conn, bool flush_first)
{
    remove_conn(conn);
    LIST_DRAIN(entry, &conn->on_loop.inbox, struct inbox_entry, node) {
        inbox_entry_free(entry);
    }
    add_conn_command(conn, COMMAND_CLOSE)->flush_first = flush_first;
}

static void start_thread(struct network_threads *all)
{
    struct os *os = all->os;
    if (os->env.now_ms < all->retry_start_at_ms) {
        return;
    }
    struct network_thread *thread = NULL;
    int rc = all->events == NULL ? mailbox_open(&os->loop, on_events, all, &all->events) : 0;
    if (rc == 0) {
        rc = network_thread_start(all, all->count, &thread);
    }
    if (rc != 0) {
        all->retry_start_at_ms = os->env.now_ms + START_RETRY_MS;
        logger_warn(os->env.logger,
                    "cannot start network thread net-%zu: %s; lower num.network.threads, or raise "
                    "the limits on tasks and open files",
                    all->count, uv_strerror(rc));
        return;
    }
    *MEM_PUSH(all->items, all->count, all->capacity) = thread;
    os->env.conn_count += DESCRIPTORS_PER_THREAD;
}

static struct network_thread *least_used_thread(const struct network_threads *all, size_t limit)
{
    struct network_thread *best = NULL;
    for (size_t i = 0; i < all->count && i < limit; i++) {
        if (best == NULL || all->items[i]->conn_count < best->conn_count) {
            best = all->items[i];
        }
    }
    return best;
}

static struct loop_load_sample sample_load(const struct network_threads *all)
{
    int64_t network_cpu_us =
        ARRAY_SUM(int64_t, thread, all->items, all->count, os_clock_us((*thread)->cpu_clock));
    return (struct loop_load_sample){.now_us = os_monotonic_us(),
                                     .network_cpu_us = network_cpu_us,
                                     .loop_cpu_us = os_clock_us(all->main_thread_clock),
                                     .process_cpu_us = os_clock_us(CLOCK_PROCESS_CPUTIME_ID)};
}

static bool measure_is_busy(struct network_threads *all)
{
    if (loop_load_is_due(&all->load, all->os->env.callback_start_us)) {
        loop_load_end_period(&all->load, sample_load(all));
    }
    return all->load.is_busy;
}

static size_t thread_limit(const struct network_threads *all, const struct os_conn *owner)
{
    return (size_t)MAX(owner->thread_count, MIN(all->load.needed_threads, owner->max_thread_count));
}

/* A connection changes threads by way of the event loop, which passes it on at its next frame. */
static bool should_leave_thread(const struct network_threads *all,
                                const struct offloaded_conn *conn)
{
    const struct os_conn *owner = conn->on_loop.conn;
    if (!all->load.is_busy) {
        return true;
    }
    if (owner->max_thread_count <= owner->thread_count ||
        all->os->env.now_ms < all->retry_start_at_ms) {
        return false;
    }
    size_t limit = thread_limit(all, owner);
    size_t even_share = (all->conn_count + limit - 1) / limit;
    const struct network_thread *thread = conn->thread;
    return thread->index >= limit || thread->conn_count > even_share + thread->recall_count;
}

static void recall_conns(struct network_threads *all)
{
    for (size_t i = 0; i < all->conn_count && i < RECALLS_PER_CHECK; i++) {
        struct list *node = all->conns.next;
        list_remove(node);
        list_push(&all->conns, node);
        struct offloaded_conn *conn = CONTAINER_OF(node, struct offloaded_conn, on_loop.node);
        /* Pending output would keep the thread from reporting that earlier output has drained. */
        if (!conn->on_loop.is_being_recalled && conn->queued_bytes == 0 &&
            should_leave_thread(all, conn)) {
            add_conn_command(conn, COMMAND_RECALL);
            conn->on_loop.is_being_recalled = true;
            conn->thread->recall_count++;
            all->recall_count++;
        }
    }
}

static void schedule_check(struct network_threads *all)
{
    if (all->conn_count > 0 && all->load.threshold_percent > 0 &&
        !env_timer_armed(&all->check_timer)) {
        env_timer_after(&all->os->env, &all->check_timer, CHECK_INTERVAL_MS);
    }
}

static void check_load(struct env_timer *timer)
{
    struct network_threads *all = CONTAINER_OF(timer, struct network_threads, check_timer);
    (void)measure_is_busy(all);
    recall_conns(all);
    schedule_check(all);
}

static void set_threshold(struct env *env, int percent)
{
    struct network_threads *all = ((struct os *)env)->network_threads;
    if (percent != all->load.threshold_percent) {
        loop_load_init(&all->load, percent, sample_load(all));
        check_load(&all->check_timer);
    }
}

static void on_detached(void *ctx, struct net_conn *net)
{
    struct os_conn *owner = ctx;
    struct network_threads *all = owner->os->network_threads;
    size_t limit = thread_limit(all, owner);
    if (all->count < limit && least_used_thread(all, limit)->conn_count > 0) {
        start_thread(all);
    }
    struct offloaded_conn *conn = mem_zalloc(sizeof *conn);
    conn->thread = least_used_thread(all, limit);
    conn->paused = owner->paused;
    conn->on_loop.conn = owner;
    list_init(&conn->on_loop.inbox);
    env_post_init(&conn->on_loop.deliver, deliver_inbox);
    conn->on_thread.inspector = owner->inspector;
    list_init(&conn->on_thread.progress_node);
    conn->thread->conn_count++;
    all->conn_count++;
    list_push(&all->conns, &conn->on_loop.node);
    owner->offloaded = conn;
    owner->net = NULL;
    owner->tls = NULL;
    net_conn_set_max_frame(net, owner->highest_max_frame_bytes);
    add_conn_command(conn, COMMAND_ATTACH)->net = net;
    schedule_check(all);
}

void os_conn_offload_if_busy(struct os_conn *conn)
{
    struct network_threads *all = conn->os->network_threads;
    if (conn->thread_count == 0 || !measure_is_busy(all)) {
        return;
    }
    if (all->count == 0) {
        start_thread(all);
    }
    if (all->count > 0) {
        net_conn_detach(conn->net, on_detached);
    }
}

static void offload(struct env *env, env_conn handle, const struct env_offload *options)
{
    struct os *os = (struct os *)env;
    struct os_conn *owner = os_conn_find(os, handle);
    if (owner != NULL && owner->offloaded == NULL) {
        os->network_threads->read_ahead_limit_bytes = options->read_ahead_bytes;
        owner->thread_count = options->thread_count;
        owner->max_thread_count = options->max_thread_count;
        os_conn_offload_if_busy(owner);
    }
}

static void set_inspector(struct env *env, env_conn handle, env_frame_inspector inspect,
                          int argument)
{
    struct os_conn *owner = os_conn_find((struct os *)env, handle);
    if (owner == NULL ||
        (owner->inspector.inspect == inspect && owner->inspector.argument == argument)) {
        return;
    }
    owner->inspector = (struct frame_inspector){inspect, argument};
    if (owner->offloaded != NULL) {
        add_conn_command(owner->offloaded, COMMAND_SET_INSPECTOR)->inspector = owner->inspector;
    }
}

static int usable_cores(const struct env *env)
{
    return ((const struct os *)env)->usable_cores;
}

static bool is_offloading(const struct env *env)
{
    return os_network_is_offloading((const struct os *)env);
}

const struct env_offload_ops os_offload_ops = {.usable_cores = usable_cores,
                                               .is_offloading = is_offloading,
                                               .set_threshold = set_threshold,
                                               .offload = offload,
                                               .set_inspector = set_inspector};

bool os_network_is_offloading(const struct os *os)
{
    return os->network_threads->conn_count > 0 && os->network_threads->load.is_busy;
}

size_t os_network_offloaded_count(const struct os *os)
{
    return os->network_threads->conn_count;
}

int64_t os_main_thread_cpu_us(const struct os *os, int64_t *core_wait_us)
{
    /* The file describes the main thread, in nanoseconds (Linux, scheduler/sched-stats.rst). A
     * kernel that does not count has no such file, or one of zeroes. */
    char line[128];
    char *rest = line;
    struct err_text unused;
    bool exists = os_read_line("/proc/self/schedstat", line, sizeof line, &unused) == ERR_NONE;
    int64_t cpu_us = exists ? strtoll(line, &rest, 10) / 1000 : 0;
    *core_wait_us = exists ? strtoll(rest, NULL, 10) / 1000 : 0;
    return cpu_us > 0 ? cpu_us : os_clock_us(os->network_threads->main_thread_clock);
}

static void add_idle_time(struct samples *out, int64_t uptime_us, const char *name, clockid_t clock)
{
    struct timespec cpu;
    if (clock_gettime(clock, &cpu) == 0) {
        int64_t idle_us = uptime_us - cpu.tv_sec * 1000000 - cpu.tv_nsec / 1000;
        samples_add_real(out, METRIC_THREAD_IDLE, samples_label(out, NULL, "thread", name),
                         idle_us > 0 ? (double)idle_us / 1e6 : 0);
    }
}

void os_network_add_samples(const struct os *os, int64_t uptime_us, struct samples *out)
{
    const struct network_threads *all = os->network_threads;
    samples_add(out, METRIC_OFFLOADED_CONNECTIONS, NULL, (int64_t)all->conn_count);
    add_idle_time(out, uptime_us, "event-loop", all->main_thread_clock);
    for (size_t i = 0; i < all->count; i++) {
        add_idle_time(out, uptime_us, arena_printf(&out->arena, "network-%zu", i),
                      all->items[i]->cpu_clock);
    }
}

void os_network_init(struct os *os)
{
    os->usable_cores = os_usable_cores();
    os->net = net_new(&os->loop, os->env.logger);
    struct network_threads *all = os->network_threads = mem_zalloc(sizeof *all);
    all->os = os;
    all->check_timer.fire = check_load;
    list_init(&all->conns);
    int rc = pthread_getcpuclockid(pthread_self(), &all->main_thread_clock);
    ASSERT(rc == 0);
    loop_load_init(&all->load, 0, sample_load(all));
}

void os_network_flush(struct os *os)
{
    struct network_threads *all = os->network_threads;
    if (all->delivered_bytes > 0) {
        all->read_ahead_bytes -= (int64_t)all->delivered_bytes;
        all->delivered_bytes = 0;
    }
    for (size_t i = 0; i < all->count; i++) {
        mailbox_send(all->items[i]->commands, &all->items[i]->unsent_commands);
    }
}

static void broadcast(struct os *os, enum network_command_kind kind)
{
    for (size_t i = 0; i < os->network_threads->count; i++) {
        add_command(os->network_threads->items[i], kind, NULL);
    }
    os_network_flush(os);
}

bool os_network_drain(struct os *os)
{
    /* A recalled connection belongs to neither side, so neither could drain it. */
    if (!os->closing_net && os->network_threads->recall_count == 0) {
        os->closing_net = true;
        os_conns_invalidate(os);
        net_drain(os->net, OS_DRAIN_MS);
        broadcast(os, COMMAND_DRAIN);
    }
    os_network_flush(os);
    return os->closing_net && net_drained(os->net) &&
           os->network_threads->drained_count == os->network_threads->count;
}

void os_network_free(struct os *os)
{
    struct network_threads *all = os->network_threads;
    env_timer_cancel(&os->env, &all->check_timer);
    broadcast(os, COMMAND_EXIT);
    for (size_t i = 0; i < all->count; i++) {
        network_thread_join(all->items[i]);
    }
    ASSERT(all->read_ahead_bytes == 0);
    if (all->events != NULL) {
        mailbox_close(all->events);
    }
    mem_free(all->items);
    mem_free(all);
    net_free(os->net);
}
