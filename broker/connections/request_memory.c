#include "broker/connections/request_memory.h"

#include "broker/connections/client_authentication.h"
#include "broker/connections/connection_limits.h"
#include "broker/memory/budget.h"
#include "common/base/hash.h"
#include "common/wire/frame.h"
#include "common/wire/kafka_error.h"
#include "common/wire/message_keys.h"

enum {
    LARGE_REQUEST_BYTES = 8 << 20,
    REQUEST_OVERHEAD_BYTES = 256,     /* The headers and the bookkeeping of a frame. */
    ARENA_MIN_BYTES = 4096,           /* The first block of a decoded request. */
    REQUEST_USES = MEMORY_OVERDRAFTS, /* The uses before this one have queues. */
    /* While others wait for its memory, a request must advance this much between two checks. */
    CHECK_INTERVAL_MS = 2000,
    PROGRESS_MIN_BYTES = 32 << 10,
    /* An overdraft that another account waits for must arrive within this many checks, which is
     * well within the request timeout of that account's client. */
    SHARED_OVERDRAFT_CHECKS = 5,
    /* How often retained frames are checked, with and without a connection waiting for them. */
    SWEEP_BUSY_MS = 5,
    SWEEP_IDLE_MS = 1000
};

/* The large requests of one account and one use. */
struct request_queue {
    struct sender *sender;
    enum memory_use use;
    struct list waiters;
    struct list node;      /* Entry in the use's `blocked` list while there are waiters. */
    int64_t advance_bytes; /* The size of the incomplete requests that are allocated in advance. */
    bool has_overdraft;
};

struct sender {
    struct memory_account *account; /* The key. The sender holds a reference. */
    int refs;
    struct request_queue queues[REQUEST_USES];
    UT_hash_handle hh;
};

struct charged_frame {
    struct list node; /* Entry in the connection's `frames`, and later in `retained`. */
    struct buf *frame;
    struct memory_charge charge;
    struct memory_charge decoded;    /* Empty unless the request has been pending. */
    struct request_queue *overdrawn; /* The queue whose overdraft this is, or NULL. */
    struct conn *blocked;            /* The connection that waits until this is freed, or NULL. */
    bool is_delayed;
};

struct request_memory {
    struct socket_server *server;
    int64_t timeout_ms;
    struct sender *senders;
    struct use_state {
        struct list blocked; /* The queues with waiters, least recently served first. */
        int64_t advance_bytes;
        int overdraft_count;
    } uses[REQUEST_USES];
    int waiter_count;
    /* Frames that have outlived their requests, such as acks=0 batches that wait for the disk. They
     * are polled, because the other references may be released on any thread. */
    struct list retained;
    struct env_timer sweep_timer;
    int64_t sweep_due_ms;
    struct warning_limit timeout_warning;
};

static void sender_unref(struct request_memory *memory, struct sender *sender)
{
    if (sender != NULL && --sender->refs == 0) {
        HASH_DEL(memory->senders, sender);
        memory_account_unref(sender->account);
        mem_free(sender);
    }
}

static struct sender *sender_of(struct conn *conn)
{
    struct request_memory *memory = conn->server->request_memory;
    struct sender *sender = conn->memory.sender;
    if (sender != NULL && sender->account == conn->account) {
        return sender;
    }
    sender_unref(memory, sender);
    HASH_FIND_PTR(memory->senders, &conn->account, sender);
    if (sender == NULL) {
        sender = mem_zalloc(sizeof *sender);
        sender->account = memory_account_ref(conn->account);
        for (int use = 0; use < REQUEST_USES; use++) {
            struct request_queue *queue = &sender->queues[use];
            *queue = (struct request_queue){.sender = sender, .use = (enum memory_use)use};
            list_init(&queue->waiters);
            list_init(&queue->node);
        }
        HASH_ADD_PTR(memory->senders, account, sender);
    }
    sender->refs++;
    conn->memory.sender = sender;
    return sender;
}

static void sweep_within(struct request_memory *memory, int64_t delay_ms)
{
    int64_t due_ms = env_now_ms(memory->server->env) + delay_ms;
    if (!env_timer_armed(&memory->sweep_timer) || due_ms < memory->sweep_due_ms) {
        memory->sweep_due_ms = due_ms;
        env_timer_set(memory->server->env, &memory->sweep_timer, due_ms);
    }
}

static void schedule_sweep_for(struct request_memory *memory, const struct charged_frame *charged)
{
    bool needed = charged->blocked != NULL || memory->waiter_count > 0;
    sweep_within(memory, needed ? SWEEP_BUSY_MS : SWEEP_IDLE_MS);
}

/* Call this when memory stops being charged as a request. `overdrawn` may be NULL. */
static void on_memory_freed(struct request_memory *memory, struct request_queue *overdrawn)
{
    if (overdrawn != NULL) {
        overdrawn->has_overdraft = false;
        memory->uses[overdrawn->use].overdraft_count--;
        sender_unref(memory, overdrawn->sender);
    }
    if (memory->waiter_count > 0) {
        sweep_within(memory, 0);
    }
}

static bool is_frame_in_use(const struct charged_frame *charged)
{
    return atomic_load(&charged->frame->refs) > 1;
}

static void free_frame(struct request_memory *memory, struct charged_frame *charged)
{
    if (charged->blocked != NULL) {
        charged->blocked->memory.unblocker = NULL;
    }
    list_remove(&charged->node);
    memory_charge_release(&charged->charge);
    on_memory_freed(memory, charged->overdrawn);
    buf_unref(charged->frame);
    mem_free(charged);
}

static void schedule_check(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    int64_t due_ms = env_now_ms(conn->server->env) + CHECK_INTERVAL_MS;
    state->received_at_check = state->received;
    env_timer_set(conn->server->env, &state->check_timer,
                  due_ms < state->deadline_ms ? due_ms : state->deadline_ms);
}

static void start_deadline(struct conn *conn)
{
    conn->memory.deadline_ms =
        env_now_ms(conn->server->env) + conn->server->request_memory->timeout_ms;
    schedule_check(conn);
}

static void stop_waiting(struct request_memory *memory, struct conn_memory *state)
{
    struct request_queue *queue = state->queue;
    memory->waiter_count--;
    list_remove(&state->waiter);
    if (list_empty(&queue->waiters)) {
        list_remove(&queue->node);
    }
}

/* Admits the whole of a waiting request, so that freed memory completes requests instead of being
 * spread over many. Returns false if it must wait on. */
static bool admit_waiter(struct request_memory *memory, struct conn_memory *state)
{
    struct request_queue *queue = state->queue;
    struct use_state *use = &memory->uses[queue->use];
    struct memory_account *account = queue->sender->account;
    if (memory_has_room(account, queue->use, state->size - (int64_t)state->charge.bytes)) {
        memory_charge_set(&state->charge, account, queue->use, state->size);
        return true;
    }
    if (queue->has_overdraft ||
        (use->overdraft_count > 0 && !memory_has_room(account, MEMORY_OVERDRAFTS, state->size))) {
        return false;
    }
    memory_charge_set(&state->charge, account, MEMORY_OVERDRAFTS, state->size);
    queue->has_overdraft = true;
    queue->sender->refs++;
    use->overdraft_count++;
    return true;
}

static void admit_waiters(struct request_memory *memory, struct use_state *use)
{
    struct list served;
    list_init(&served);
    LIST_FOREACH(queue_node, &use->blocked) {
        struct request_queue *queue = CONTAINER_OF(queue_node, struct request_queue, node);
        LIST_FOREACH_ENTRY(conn, &queue->waiters, struct conn, memory.waiter) {
            if (!admit_waiter(memory, &conn->memory)) {
                break;
            }
            list_remove(queue_node);
            list_push(&served, queue_node);
            stop_waiting(memory, &conn->memory);
            client_backlog_set_input(conn, 0);
            start_deadline(conn);
            conn_update_pause(conn);
        }
    }
    list_splice(&use->blocked, &served);
}

static void sweep(struct env_timer *timer)
{
    struct request_memory *memory = CONTAINER_OF(timer, struct request_memory, sweep_timer);
    LIST_FOREACH_ENTRY(charged, &memory->retained, struct charged_frame, node) {
        struct conn *blocked = charged->blocked;
        if (is_frame_in_use(charged)) {
            schedule_sweep_for(memory, charged);
        } else {
            free_frame(memory, charged);
            if (blocked != NULL) {
                conn_update_pause(blocked);
            }
        }
    }
    for (int use = 0; use < REQUEST_USES; use++) {
        admit_waiters(memory, &memory->uses[use]);
    }
    if (memory->waiter_count > 0) {
        sweep_within(memory, SWEEP_IDLE_MS); /* An operator may raise the limits. */
    }
}

/* Frees the oldest retained frames without waiting for the timer, so that a steady stream of
 * requests reuses the same memory. */
static void free_oldest_retained(struct request_memory *memory)
{
    LIST_FOREACH_ENTRY(charged, &memory->retained, struct charged_frame, node) {
        if (is_frame_in_use(charged) || charged->blocked != NULL) {
            break;
        }
        free_frame(memory, charged);
    }
}

/* Returns true if requests wait for memory that this incomplete one holds. A client that merely
 * fills its own share must not get the slow requests of others disconnected. */
static bool blocks_others(const struct conn *conn)
{
    const struct conn_memory *state = &conn->memory;
    if (!request_memory_is_reserved(conn)) {
        return false;
    }
    const struct request_queue *queue = state->queue;
    bool holds_much = state->charge.use == MEMORY_OVERDRAFTS ||
                      memory_account_bytes(state->charge.account, queue->use) >
                          memory_budget_usage(conn->server->env, queue->use).share_bytes / 2;
    return !list_empty(&queue->waiters) ||
           (holds_much && !list_empty(&conn->server->request_memory->uses[queue->use].blocked));
}

/* Returns the bytes that must arrive between two checks while the request blocks others. */
static size_t progress_min_bytes(const struct conn *conn)
{
    const struct conn_memory *state = &conn->memory;
    size_t fraction = state->size / SHARED_OVERDRAFT_CHECKS;
    if (state->charge.use == MEMORY_OVERDRAFTS && fraction > PROGRESS_MIN_BYTES) {
        LIST_FOREACH(node, &conn->server->request_memory->uses[state->queue->use].blocked) {
            if (node != &state->queue->node) {
                return fraction;
            }
        }
    }
    return PROGRESS_MIN_BYTES;
}

static void check_progress(struct env_timer *timer)
{
    struct conn *conn = CONTAINER_OF(timer, struct conn, memory.check_timer);
    struct request_memory *memory = conn->server->request_memory;
    struct conn_memory *state = &conn->memory;
    if (conn->paused) {
        start_deadline(conn); /* The delay is not the client's fault. */
        return;
    }
    bool expired = env_now_ms(conn->server->env) >= state->deadline_ms;
    if (!expired && !(blocks_others(conn) &&
                      state->received - state->received_at_check < progress_min_bytes(conn))) {
        schedule_check(conn);
        return;
    }
    struct err_text why;
    err_set(&why, "the client sent only %zu of a request's %u bytes %s", state->received,
            state->size,
            expired ? "within socket.request.receive.timeout.ms"
                    : "and was too slow while other requests were waiting for memory");
    conn_close(conn, warning_limit_level(conn->server->env, &memory->timeout_warning, KAFKA_NONE),
               why.text, false);
}

static enum memory_use use_of(const struct conn *conn, const uint8_t *head, size_t size)
{
    bool is_produce = size >= sizeof(int16_t) && (head[0] << 8 | head[1]) == WIRE_PRODUCE;
    if (authentication_is_incomplete(conn)) {
        return MEMORY_LOGIN_REQUESTS;
    }
    if (!is_produce && size > FRAME_FIRST_BYTES && conn_is_from_node(conn)) {
        return MEMORY_NODE_REQUESTS;
    }
    if (size > LARGE_REQUEST_BYTES) {
        return MEMORY_LARGE_REQUESTS;
    }
    return is_produce ? MEMORY_PRODUCE_REQUESTS : MEMORY_OTHER_REQUESTS;
}

/* The limits keep memory free for requests that arrive, however many are only announced. */
static void allocate_in_advance(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    struct request_queue *queue = state->queue;
    struct use_state *use = &conn->server->request_memory->uses[queue->use];
    int64_t share_bytes = memory_budget_usage(conn->server->env, queue->use).share_bytes;
    if (list_empty(&queue->waiters) && queue->advance_bytes + state->size <= share_bytes / 2 &&
        use->advance_bytes + state->size <= share_bytes / 4 * 3 &&
        memory_has_room(conn->account, queue->use, state->size)) {
        state->is_allocated_in_advance = true;
        queue->advance_bytes += state->size;
        use->advance_bytes += state->size;
        memory_charge_set(&state->charge, conn->account, queue->use, state->size);
    }
}

static void grow_or_wait(struct conn *conn, int64_t bytes)
{
    struct request_memory *memory = conn->server->request_memory;
    struct conn_memory *state = &conn->memory;
    struct request_queue *queue = state->queue;
    struct memory_account *account = queue->sender->account;
    if (memory_admit(account, queue->use, bytes - state->charge.bytes) &&
        list_empty(&queue->waiters)) {
        memory_charge_set(&state->charge, account, queue->use, bytes);
        return;
    }
    if (list_empty(&queue->waiters)) {
        list_push(&memory->uses[queue->use].blocked, &queue->node);
    }
    list_push(&queue->waiters, &state->waiter);
    memory->waiter_count++;
    env_timer_cancel(conn->server->env, &state->check_timer);
    sweep_within(memory, 0);
}

bool request_memory_on_partial_frame(struct conn *conn, const struct env_partial_frame *progress)
{
    uint32_t size = progress->size;
    struct conn_memory *state = &conn->memory;
    state->size = size;
    state->received = progress->received;
    if (!list_empty(&state->waiter)) {
        return false;
    }
    if (progress->received < size && !env_timer_armed(&state->check_timer)) {
        start_deadline(conn);
    }
    if (state->queue == NULL && size > FRAME_FIRST_BYTES && progress->received >= sizeof(int16_t)) {
        state->queue = &sender_of(conn)->queues[use_of(conn, progress->head, size)];
        allocate_in_advance(conn);
    }
    int64_t bound = frame_buffer_bound(progress->received, size);
    if (state->queue != NULL && progress->received >= FRAME_FIRST_BYTES &&
        bound > state->charge.bytes) {
        grow_or_wait(conn, bound);
    }
    /* The first buffer is allocated without admission. */
    client_backlog_set_input(conn, state->charge.bytes == 0 ? frame_buffer_bound(0, size) : 0);
    return state->charge.bytes == size;
}

/* Forgets the request that was being received. Returns its queue if it is an overdraft. */
static struct request_queue *end_receiving(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    struct request_queue *queue = state->queue;
    if (state->is_allocated_in_advance) {
        state->is_allocated_in_advance = false;
        queue->advance_bytes -= state->size;
        conn->server->request_memory->uses[queue->use].advance_bytes -= state->size;
    }
    env_timer_cancel(conn->server->env, &state->check_timer);
    client_backlog_set_input(conn, 0);
    state->queue = NULL;
    return state->charge.bytes > 0 && state->charge.use == MEMORY_OVERDRAFTS ? queue : NULL;
}

void request_memory_on_frame(struct conn *conn, struct buf *frame)
{
    struct conn_memory *state = &conn->memory;
    ASSERT(!request_memory_is_waiting(conn));
    free_oldest_retained(conn->server->request_memory);
    struct charged_frame *charged =
        MEM_NEW(struct charged_frame, .frame = buf_ref(frame), .charge = state->charge,
                .overdrawn = end_receiving(conn));
    state->charge = (struct memory_charge){0};
    list_push(&state->frames, &charged->node);
    state->frame_count++;
    int64_t bytes = (int64_t)frame->size + REQUEST_OVERHEAD_BYTES;
    if (charged->charge.bytes > 0) {
        memory_charge_add(&charged->charge, bytes - charged->charge.bytes);
        return;
    }
    enum memory_use use = use_of(conn, frame->data, frame->size);
    if (!memory_has_room(conn->account, use, bytes)) {
        use = MEMORY_DELAYED_REQUESTS;
        charged->blocked = conn;
        state->unblocker = charged;
    }
    memory_charge_set(&charged->charge, conn->account, use, bytes);
}

/* Returns true if the connection's latest request waits only for the broker: for a turn, or for
 * Produce requests. Such requests keep their memory, so that clients slow down when the disks or
 * the followers do. */
static bool waits_only_for_broker(const struct conn *conn, const struct request *latest)
{
    /* An earlier request of another kind would be delayed, so only the last one matters. */
    if ((conn->memory.delayed_count == 0 && latest->header.api_key == WIRE_PRODUCE) ||
        (conn->deferred == latest && conn->request_count == 1)) {
        return true;
    }
    return LIST_FIND(request, &conn->requests, const struct request, node,
                     !request->completed && request->header.api_key != WIRE_PRODUCE) == NULL;
}

static int64_t decoded_bytes(const struct request *request)
{
    size_t arena_bytes = request->arena.used_bytes;
    return memory_block_bytes(sizeof *request) + (int64_t)request->state_bytes +
           (arena_bytes > 0 ? (int64_t)(arena_bytes + arena_bytes / 8) + ARENA_MIN_BYTES : 0);
}

/* Returns the growth of the backlog, in bytes. */
static int64_t charge_decoded(struct charged_frame *charged, const struct request *request)
{
    struct memory_account *account = charged->charge.account;
    enum memory_use use = charged->decoded.bytes > 0 ? charged->decoded.use : charged->charge.use;
    int64_t bytes = decoded_bytes(request);
    int64_t growth = bytes - charged->decoded.bytes;
    if (charged->is_delayed || !memory_has_room(account, use, growth)) {
        use = MEMORY_DELAYED_REQUESTS;
    }
    memory_charge_set(&charged->decoded, account, use, bytes);
    return use == MEMORY_DELAYED_REQUESTS ? growth : 0;
}

void request_memory_on_delay(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    ASSERT(state->frame_count > 0);
    struct charged_frame *charged = CONTAINER_OF(state->frames.prev, struct charged_frame, node);
    const struct request *request = CONTAINER_OF(conn->requests.prev, struct request, node);
    /* A client chooses how long it is throttled, and other accounts may need this overdraft. */
    bool is_throttled_overdraft =
        charged->overdrawn != NULL && conn->deferred == request &&
        env_timer_armed(&conn->throttle) &&
        charged->charge.bytes >
            memory_budget_usage(conn->server->env, MEMORY_OVERDRAFTS).share_bytes;
    if (!charged->is_delayed && !authentication_is_incomplete(conn) &&
        (is_throttled_overdraft || !waits_only_for_broker(conn, request))) {
        charged->is_delayed = true;
        charged->blocked = NULL;
        state->unblocker = NULL;
        state->delayed_count++;
        memory_charge_set(&charged->charge, charged->charge.account, MEMORY_DELAYED_REQUESTS,
                          charged->charge.bytes);
        on_memory_freed(conn->server->request_memory, charged->overdrawn);
        charged->overdrawn = NULL;
    }
    int64_t growth = charge_decoded(charged, request);
    client_backlog_on_growth(
        conn,
        growth + (charged->charge.use == MEMORY_DELAYED_REQUESTS ? charged->charge.bytes : 0));
}

int64_t request_memory_measure_backlog(struct conn *conn)
{
    int64_t bytes = 0;
    struct list *frame_node = conn->memory.frames.next;
    ASSERT(conn->memory.frame_count == conn->request_count);
    LIST_FOREACH(node, &conn->requests) {
        struct charged_frame *charged = CONTAINER_OF(frame_node, struct charged_frame, node);
        (void)charge_decoded(charged, CONTAINER_OF(node, struct request, node));
        bytes += charged->charge.use == MEMORY_DELAYED_REQUESTS ? charged->charge.bytes : 0;
        bytes += charged->decoded.use == MEMORY_DELAYED_REQUESTS ? charged->decoded.bytes : 0;
        frame_node = frame_node->next;
    }
    return bytes;
}

void request_memory_release_finished(struct conn *conn)
{
    struct request_memory *memory = conn->server->request_memory;
    for (; conn->memory.frame_count > conn->request_count; conn->memory.frame_count--) {
        struct charged_frame *charged =
            CONTAINER_OF(conn->memory.frames.next, struct charged_frame, node);
        conn->memory.delayed_count -= charged->is_delayed;
        memory_charge_release(&charged->decoded);
        if (!is_frame_in_use(charged)) {
            free_frame(memory, charged);
            continue;
        }
        /* Only the disk can release the frame now, so later batches must wait for it. */
        if (charged->charge.use == MEMORY_DELAYED_REQUESTS) {
            memory_charge_set(&charged->charge, charged->charge.account, MEMORY_PRODUCE_REQUESTS,
                              charged->charge.bytes);
        }
        list_remove(&charged->node);
        list_push(&memory->retained, &charged->node);
        schedule_sweep_for(memory, charged);
    }
}

bool request_memory_is_waiting(const struct conn *conn)
{
    return conn->memory.unblocker != NULL || !list_empty(&conn->memory.waiter);
}

bool request_memory_is_reserved(const struct conn *conn)
{
    return conn->memory.charge.bytes > 0 && list_empty(&conn->memory.waiter);
}

void request_memory_attach(struct conn *conn)
{
    list_init(&conn->memory.frames);
    list_init(&conn->memory.waiter);
    conn->memory.check_timer.fire = check_progress;
}

void request_memory_detach(struct conn *conn)
{
    struct request_memory *memory = conn->server->request_memory;
    struct conn_memory *state = &conn->memory;
    ASSERT(conn->request_count == 0);
    request_memory_release_finished(conn);
    if (state->unblocker != NULL) {
        state->unblocker->blocked = NULL;
    }
    if (!list_empty(&state->waiter)) {
        stop_waiting(memory, state);
    }
    on_memory_freed(memory, end_receiving(conn));
    memory_charge_release(&state->charge);
    sender_unref(memory, state->sender);
}

struct request_memory *request_memory_new(struct socket_server *server)
{
    struct request_memory *memory = mem_zalloc(sizeof *memory);
    memory->server = server;
    memory->timeout_ms =
        settings_int(server->settings->values, "socket.request.receive.timeout.ms");
    memory->sweep_timer.fire = sweep;
    list_init(&memory->retained);
    for (int use = 0; use < REQUEST_USES; use++) {
        list_init(&memory->uses[use].blocked);
    }
    return memory;
}

void request_memory_free(struct request_memory *memory)
{
    LIST_FOREACH(node, &memory->retained) {
        free_frame(memory, CONTAINER_OF(node, struct charged_frame, node));
    }
    ASSERT(memory->senders == NULL && memory->waiter_count == 0);
    env_timer_cancel(memory->server->env, &memory->sweep_timer);
    mem_free(memory);
}
