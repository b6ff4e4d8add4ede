#include "broker/server/request_memory.h"

#include "broker/server/client_authentication.h"
#include "broker/server/server_internal.h"
#include "common/base/assert.h"

enum {
    SMALL_REQUEST_BYTES = 32 << 10,
    LARGE_REQUEST_BYTES = 8 << 20,
    READ_AHEAD_WITHOUT_BUDGET_BYTES = 32 << 20,
    REQUEST_OVERHEAD_BYTES = 1024, /* An estimate of the state that accompanies a small frame. */
    /* While others wait for its memory, a request must advance this much between two checks. */
    CHECK_INTERVAL_MS = 2000,
    PROGRESS_MIN_BYTES = 32 << 10,
    /* How often retained frames are checked, with and without a connection waiting for them. */
    SWEEP_BUSY_MS = 5,
    SWEEP_IDLE_MS = 1000
};

enum pool_id {
    POOL_SMALL,
    POOL_UNAUTHENTICATED,
    POOL_LARGE,
    POOL_PRODUCE,
    POOL_CLUSTER,
    POOL_OTHER,
    POOL_COUNT
};

static const struct pool_spec {
    const char *name;
    int sixteenths; /* The pool's share of the budget. */
} POOL_SPECS[POOL_COUNT] = {
    [POOL_SMALL] = {"small requests", 1},
    [POOL_UNAUTHENTICATED] = {"unauthenticated clients", 1},
    [POOL_LARGE] = {"requests over 8 MiB", 4},
    [POOL_PRODUCE] = {"Produce requests", 7},
    [POOL_CLUSTER] = {"requests from other nodes", 1},
    [POOL_OTHER] = {"requests other than Produce", 2},
};

struct memory_pool {
    const char *name;
    int64_t limit_bytes;
    int64_t used_bytes;
    struct list waiters;
    struct warning_limit warning;
};

struct frame_charge {
    struct list node; /* Entry in the connection's `charges`, and later in `retained`. */
    struct memory_pool *pool;
    int64_t bytes;
    struct buf *frame;
    struct conn *blocked; /* The connection whose overdraft this is, or NULL. */
    bool is_delayed; /* The bytes are in the connection's `delayed_bytes` instead of the pool. */
};

struct request_memory {
    struct broker *broker;
    int64_t budget_bytes;
    int64_t timeout_ms;
    struct memory_pool pools[POOL_COUNT];
    /* Frames that have outlived their requests, such as acks=0 batches that wait for the disk. They
     * are polled, because the other references may be released on any thread. */
    struct list retained;
    struct env_timer sweep_timer;
    int64_t sweep_due_ms;
    struct warning_limit timeout_warning;
};

static void sweep_within(struct request_memory *memory, int64_t delay_ms)
{
    int64_t due_ms = env_now_ms(memory->broker->env) + delay_ms;
    if (!env_timer_armed(&memory->sweep_timer) || due_ms < memory->sweep_due_ms) {
        memory->sweep_due_ms = due_ms;
        env_timer_set(memory->broker->env, &memory->sweep_timer, due_ms);
    }
}

static void schedule_sweep_for(struct request_memory *memory, const struct frame_charge *charge)
{
    bool needed = charge->blocked != NULL || !list_empty(&charge->pool->waiters);
    sweep_within(memory, needed ? SWEEP_BUSY_MS : SWEEP_IDLE_MS);
}

static void release_bytes(struct request_memory *memory, struct memory_pool *pool, int64_t bytes)
{
    pool->used_bytes -= bytes;
    ASSERT(pool->used_bytes >= 0);
    if (!list_empty(&pool->waiters)) {
        sweep_within(memory, 0);
    }
}

static bool is_frame_in_use(const struct frame_charge *charge)
{
    return atomic_load(&charge->frame->refs) > 1;
}

static void free_charge(struct request_memory *memory, struct frame_charge *charge)
{
    if (charge->blocked != NULL) {
        charge->blocked->memory.overdraft = NULL;
    }
    list_remove(&charge->node);
    release_bytes(memory, charge->pool, charge->bytes);
    buf_unref(charge->frame);
    mem_free(charge);
}

/* A request that is larger than its pool is admitted alone, since it could never fit otherwise. */
static bool fits(const struct memory_pool *pool, uint32_t size)
{
    return pool->used_bytes == 0 || pool->used_bytes + size <= pool->limit_bytes;
}

static void schedule_check(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    int64_t due_ms = env_now_ms(conn->broker->env) + CHECK_INTERVAL_MS;
    state->received_at_check = state->received;
    env_timer_set(conn->broker->env, &state->check_timer,
                  due_ms < state->deadline_ms ? due_ms : state->deadline_ms);
}

static void start_deadline(struct conn *conn)
{
    conn->memory.deadline_ms =
        env_now_ms(conn->broker->env) + conn->broker->request_memory->timeout_ms;
    schedule_check(conn);
}

static void admit_waiters(struct memory_pool *pool)
{
    LIST_FOREACH(node, &pool->waiters) {
        struct conn *conn = CONTAINER_OF(node, struct conn, memory.waiter);
        if (!fits(pool, conn->memory.size)) {
            break;
        }
        list_remove(node);
        pool->used_bytes += conn->memory.size;
        start_deadline(conn);
        node_conn_update_pause(conn);
    }
}

static void sweep(struct env_timer *timer)
{
    struct request_memory *memory = CONTAINER_OF(timer, struct request_memory, sweep_timer);
    LIST_FOREACH(node, &memory->retained) {
        struct frame_charge *charge = CONTAINER_OF(node, struct frame_charge, node);
        struct conn *blocked = charge->blocked;
        if (is_frame_in_use(charge)) {
            schedule_sweep_for(memory, charge);
        } else {
            free_charge(memory, charge);
            if (blocked != NULL) {
                node_conn_update_pause(blocked);
            }
        }
    }
    for (int i = 0; i < POOL_COUNT; i++) {
        admit_waiters(&memory->pools[i]);
    }
}

/* Frees the oldest retained frames without waiting for the timer, so that a steady stream of
 * requests reuses the same memory. */
static void free_oldest_retained(struct request_memory *memory)
{
    LIST_FOREACH(node, &memory->retained) {
        struct frame_charge *charge = CONTAINER_OF(node, struct frame_charge, node);
        if (is_frame_in_use(charge) || charge->blocked != NULL) {
            break;
        }
        free_charge(memory, charge);
    }
}

static void check_progress(struct env_timer *timer)
{
    struct conn *conn = CONTAINER_OF(timer, struct conn, memory.check_timer);
    struct conn_memory *state = &conn->memory;
    if (conn->paused) {
        start_deadline(conn); /* The delay is not the client's fault. */
        return;
    }
    bool expired = env_now_ms(conn->broker->env) >= state->deadline_ms;
    bool blocks_others = state->pool != NULL && !list_empty(&state->pool->waiters) &&
                         state->received - state->received_at_check < PROGRESS_MIN_BYTES;
    if (!expired && !blocks_others) {
        schedule_check(conn);
        return;
    }
    struct err_text why;
    err_set(&why, "the client sent only %zu of a request's %u bytes %s", state->received,
            state->size,
            expired ? "within socket.request.receive.timeout.ms"
                    : "and stalled while other requests were waiting for memory");
    node_conn_close(conn,
                    node_warning_level(conn->broker, &conn->broker->request_memory->timeout_warning,
                                       KAFKA_NONE),
                    why.text);
}

static bool may_produce(struct conn *conn)
{
    struct authorizer *authorizer = conn->broker->api.authorizer;
    struct acl_action write = {conn->principal->text, conn->peer.host, ACL_WRITE, ACL_TOPIC,
                               wire_str("")};
    conn->memory.may_produce =
        conn->memory.may_produce || authorizer == NULL || authorizer_allows_any(authorizer, &write);
    return conn->memory.may_produce;
}

static enum pool_id select_pool(struct conn *conn, int api_key, uint32_t size)
{
    if (authentication_is_incomplete(conn)) {
        return POOL_UNAUTHENTICATED;
    }
    if (!may_produce(conn) && !conn_is_from_node(conn)) {
        return POOL_OTHER; /* Such a client must not be able to delay producers. */
    }
    if (size > LARGE_REQUEST_BYTES) {
        return POOL_LARGE;
    }
    if (api_key == WIRE_PRODUCE) {
        return POOL_PRODUCE;
    }
    return conn_is_from_node(conn) ? POOL_CLUSTER : POOL_OTHER;
}

void request_memory_on_partial_frame(struct conn *conn, const struct env_partial_frame *progress)
{
    uint32_t size = progress->size;
    struct request_memory *memory = conn->broker->request_memory;
    struct conn_memory *state = &conn->memory;
    state->size = size;
    state->received = progress->received;
    if (progress->received < size && !env_timer_armed(&state->check_timer)) {
        start_deadline(conn);
    }
    if (state->pool != NULL || size <= SMALL_REQUEST_BYTES ||
        progress->received < sizeof(int16_t)) {
        return;
    }
    struct memory_pool *pool =
        &memory->pools[select_pool(conn, progress->head[0] << 8 | progress->head[1], size)];
    state->pool = pool;
    if (list_empty(&pool->waiters) && fits(pool, size)) {
        pool->used_bytes += size;
        return;
    }
    list_push(&pool->waiters, &state->waiter);
    env_timer_cancel(conn->broker->env, &state->check_timer);
    sweep_within(memory, SWEEP_BUSY_MS);
    logger_line(env_logger(conn->broker->env),
                node_warning_level(conn->broker, &pool->warning, KAFKA_NONE),
                "a request of %u bytes from %s:%u must wait, because the %lld bytes of memory for "
                "%s are in use: if this persists, raise queued.max.request.bytes",
                size, conn->peer.host, conn->peer.port, (long long)pool->limit_bytes, pool->name);
}

void request_memory_on_frame(struct conn *conn, struct buf *frame)
{
    struct request_memory *memory = conn->broker->request_memory;
    struct conn_memory *state = &conn->memory;
    ASSERT(!request_memory_is_waiting(conn));
    free_oldest_retained(memory);
    env_timer_cancel(conn->broker->env, &state->check_timer);
    struct frame_charge *charge = mem_alloc(sizeof *charge);
    *charge = (struct frame_charge){
        .pool = state->pool, .bytes = (int64_t)frame->size, .frame = buf_ref(frame)};
    list_push(&state->charges, &charge->node);
    state->charge_count++;
    state->pool = NULL;
    if (charge->pool == NULL) {
        charge->pool = &memory->pools[POOL_SMALL];
        charge->bytes += REQUEST_OVERHEAD_BYTES;
        charge->pool->used_bytes += charge->bytes;
        if (charge->pool->used_bytes > charge->pool->limit_bytes) {
            charge->blocked = conn;
            state->overdraft = charge;
        }
    }
}

/* Returns true if the connection's responses wait only for Produce requests. Those stay in their
 * pool, so that producers slow down when the disks or the followers do. */
static bool waits_only_for_appends(struct conn *conn)
{
    /* An earlier request of another kind would have left its pool, so only the last one matters. */
    if (conn->memory.delayed_bytes == 0 &&
        CONTAINER_OF(conn->requests.prev, struct request, node)->header.api_key == WIRE_PRODUCE) {
        return true;
    }
    LIST_FOREACH(node, &conn->requests) {
        const struct request *request = CONTAINER_OF(node, struct request, node);
        if (!request->completed && request->header.api_key != WIRE_PRODUCE) {
            return false;
        }
    }
    return true;
}

void request_memory_on_delay(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    ASSERT(state->charge_count > 0);
    struct frame_charge *charge = CONTAINER_OF(state->charges.prev, struct frame_charge, node);
    if (charge->is_delayed || authentication_is_incomplete(conn) || waits_only_for_appends(conn)) {
        return;
    }
    charge->is_delayed = true;
    charge->blocked = NULL;
    state->overdraft = NULL;
    state->delayed_bytes += (size_t)charge->bytes;
    release_bytes(conn->broker->request_memory, charge->pool, charge->bytes);
}

void request_memory_release_finished(struct conn *conn)
{
    struct request_memory *memory = conn->broker->request_memory;
    for (; conn->memory.charge_count > conn->request_count; conn->memory.charge_count--) {
        struct frame_charge *charge =
            CONTAINER_OF(conn->memory.charges.next, struct frame_charge, node);
        if (charge->is_delayed) {
            conn->memory.delayed_bytes -= (size_t)charge->bytes;
            charge->pool->used_bytes += charge->bytes;
        }
        if (is_frame_in_use(charge)) {
            list_remove(&charge->node);
            list_push(&memory->retained, &charge->node);
            schedule_sweep_for(memory, charge);
        } else {
            free_charge(memory, charge);
        }
    }
}

bool request_memory_is_waiting(const struct conn *conn)
{
    return conn->memory.overdraft != NULL || !list_empty(&conn->memory.waiter);
}

bool request_memory_is_reserved(const struct conn *conn)
{
    return conn->memory.pool != NULL && list_empty(&conn->memory.waiter);
}

void request_memory_attach(struct conn *conn)
{
    list_init(&conn->memory.charges);
    list_init(&conn->memory.waiter);
    conn->memory.check_timer.fire = check_progress;
}

void request_memory_detach(struct conn *conn)
{
    struct conn_memory *state = &conn->memory;
    ASSERT(conn->request_count == 0);
    request_memory_release_finished(conn);
    if (state->overdraft != NULL) {
        state->overdraft->blocked = NULL;
    }
    if (state->pool != NULL) {
        /* Releasing no bytes still lets the requests behind this one advance. */
        release_bytes(conn->broker->request_memory, state->pool,
                      request_memory_is_reserved(conn) ? state->size : 0);
    }
    list_remove(&state->waiter);
    env_timer_cancel(conn->broker->env, &state->check_timer);
}

struct request_memory *request_memory_new(struct broker *broker)
{
    struct request_memory *memory = mem_zalloc(sizeof *memory);
    int64_t budget = settings_long(broker->settings->values, "queued.max.request.bytes");
    memory->broker = broker;
    memory->budget_bytes = budget;
    memory->timeout_ms =
        settings_int(broker->settings->values, "socket.request.receive.timeout.ms");
    memory->sweep_timer.fire = sweep;
    list_init(&memory->retained);
    for (int i = 0; i < POOL_COUNT; i++) {
        memory->pools[i].name = POOL_SPECS[i].name;
        memory->pools[i].limit_bytes =
            budget > 0 ? budget / 16 * POOL_SPECS[i].sixteenths : INT64_MAX;
        list_init(&memory->pools[i].waiters);
    }
    return memory;
}

int64_t request_memory_budget(const struct request_memory *memory)
{
    return memory->budget_bytes;
}

int64_t request_memory_reserve_read_ahead(struct request_memory *memory)
{
    if (memory->budget_bytes <= 0) {
        return READ_AHEAD_WITHOUT_BUDGET_BYTES;
    }
    int64_t sixteenth = memory->budget_bytes / 16;
    memory->pools[POOL_PRODUCE].limit_bytes = sixteenth * (POOL_SPECS[POOL_PRODUCE].sixteenths - 1);
    return sixteenth;
}

void request_memory_free(struct request_memory *memory)
{
    LIST_FOREACH(node, &memory->retained) {
        free_charge(memory, CONTAINER_OF(node, struct frame_charge, node));
    }
    for (int i = 0; i < POOL_COUNT; i++) {
        ASSERT(memory->pools[i].used_bytes == 0);
    }
    env_timer_cancel(memory->broker->env, &memory->sweep_timer);
    mem_free(memory);
}
