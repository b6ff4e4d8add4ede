#include "tests/console/simulation/environment.h"

#include <string.h>
#include <sys/param.h>
#include <uv.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/net/net.h"
#include "console/client/config/connection_options.h"

enum { MAX_EVENTS = 1024, BOOT_MS = 86400000 };

int64_t simulated_clock_ms(void) __asm__("__wrap_clock_ms");
uint64_t simulated_uv_hrtime(void) __asm__("__wrap_uv_hrtime");
uint64_t simulated_uv_now(const uv_loop_t *loop) __asm__("__wrap_uv_now");
uint64_t simulated_uv_metrics_idle_time(uv_loop_t *loop) __asm__("__wrap_uv_metrics_idle_time");
int simulated_uv_timer_stop(uv_timer_t *timer) __asm__("__wrap_uv_timer_stop");
int simulated_uv_timer_start(uv_timer_t *timer, uv_timer_cb callback, uint64_t delay_ms,
                             uint64_t repeat_ms) __asm__("__wrap_uv_timer_start");
void simulated_uv_close(uv_handle_t *handle, uv_close_cb callback) __asm__("__wrap_uv_close");
void simulated_uv_stop(uv_loop_t *loop) __asm__("__wrap_uv_stop");
int simulated_uv_run(uv_loop_t *loop, uv_run_mode mode) __asm__("__wrap_uv_run");
struct net_conn *
simulated_connection_options_connect(struct connection_options *options, struct net *net,
                                     const char *host, uint16_t port, uint32_t max_frame_bytes,
                                     const struct net_conn_events *callbacks,
                                     void *ctx) __asm__("__wrap_connection_options_connect");
void simulated_net_send(struct net_conn *conn, const struct net_piece *pieces,
                        int count) __asm__("__wrap_net_send");
void simulated_net_close(struct net_conn *conn, bool flush_first) __asm__("__wrap_net_close");
void real_uv_close(uv_handle_t *handle, uv_close_cb callback) __asm__("__real_uv_close");
int real_uv_run(uv_loop_t *loop, uv_run_mode mode) __asm__("__real_uv_run");

struct net_conn {
    int32_t broker;
    int64_t started_ms; /* Identifies the broker's process. */
    int64_t busy_until_ms;
    const struct net_conn_events *callbacks;
    void *ctx;
};

struct event {
    int64_t due_ms;
    void (*run)(struct event *e);
    void *owner; /* A timer, a connection or the world. */
    uv_timer_cb callback;
    int64_t repeat_ms;
    struct buf *request;
};

static struct world *world;
static void (*after_step)(void);
static struct event events[MAX_EVENTS]; /* The next event is the last. */
static int event_count;
static const uv_loop_t *stopped_loop;

static void add_event(struct event e)
{
    ASSERT(event_count < MAX_EVENTS);
    int i = event_count++;
    for (; i > 0 && events[i - 1].due_ms <= e.due_ms; i--) {
        events[i] = events[i - 1];
    }
    events[i] = e;
}

static void cancel_events(const void *owner)
{
    for (int i = event_count - 1; i >= 0; i--) {
        if (events[i].owner == owner) {
            buf_unref(events[i].request);
            event_count--;
            memmove(&events[i], &events[i + 1], (size_t)(event_count - i) * sizeof *events);
        }
    }
}

static void run_next_event(void)
{
    struct event e = events[--event_count];
    world->now_ms = e.due_ms;
    if (e.repeat_ms > 0) {
        e.due_ms += e.repeat_ms;
        add_event(e);
    }
    e.run(&e);
    buf_unref(e.request);
}

static void fire_timer(struct event *e)
{
    e->callback(e->owner);
}

static bool has_timer(const uv_loop_t *loop)
{
    for (int i = 0; i < event_count; i++) {
        if (events[i].run == fire_timer && ((const uv_timer_t *)events[i].owner)->loop == loop) {
            return true;
        }
    }
    return false;
}

static bool close_if_down(struct net_conn *conn, enum err reason)
{
    const struct world_broker *b = &world->brokers[conn->broker - 1];
    if (!b->is_down && b->started_ms == conn->started_ms) {
        return false;
    }
    conn->callbacks->closed(conn->ctx, conn, reason, "the process has ended");
    simulated_net_close(conn, false);
    return true;
}

/* The kernel accepts connections for a frozen process too. */
static void accept_connection(struct event *e)
{
    struct net_conn *conn = e->owner;
    if (!close_if_down(conn, ERR_REFUSED)) {
        conn->callbacks->connected(conn->ctx, conn);
    }
}

static void respond(struct event *e)
{
    struct net_conn *conn = e->owner;
    if (!close_if_down(conn, ERR_CLOSED)) {
        conn->callbacks->frame(conn->ctx, conn, world_respond(world, conn->broker, e->request));
    }
}

static void step_world(struct event *e)
{
    world_step(e->owner);
    after_step();
}

void environment_start(struct world *w, void (*on_step)(void))
{
    cancel_events(world);
    ASSERT(event_count == 0);
    world = w;
    after_step = on_step;
    add_event((struct event){.run = step_world, .owner = w, .repeat_ms = WORLD_STEP_MS});
}

void environment_run(int64_t until_ms)
{
    while (world->now_ms < until_ms) {
        run_next_event();
    }
}

int64_t simulated_clock_ms(void)
{
    return WORLD_EPOCH_MS + world->now_ms;
}

uint64_t simulated_uv_hrtime(void)
{
    return (uint64_t)(BOOT_MS + world->now_ms) * 1000000;
}

uint64_t simulated_uv_now(const uv_loop_t *loop)
{
    (void)loop;
    return simulated_uv_hrtime() / 1000000;
}

uint64_t simulated_uv_metrics_idle_time(uv_loop_t *loop)
{
    (void)loop;
    return simulated_uv_hrtime();
}

int simulated_uv_timer_stop(uv_timer_t *timer)
{
    cancel_events(timer);
    return 0;
}

int simulated_uv_timer_start(uv_timer_t *timer, uv_timer_cb callback, uint64_t delay_ms,
                             uint64_t repeat_ms)
{
    cancel_events(timer);
    add_event((struct event){.due_ms = world->now_ms + (int64_t)delay_ms,
                             .run = fire_timer,
                             .owner = timer,
                             .callback = callback,
                             .repeat_ms = (int64_t)repeat_ms});
    return 0;
}

void simulated_uv_close(uv_handle_t *handle, uv_close_cb callback)
{
    cancel_events(handle);
    real_uv_close(handle, callback);
}

void simulated_uv_stop(uv_loop_t *loop)
{
    stopped_loop = loop;
}

int simulated_uv_run(uv_loop_t *loop, uv_run_mode mode)
{
    if (!has_timer(loop)) {
        return real_uv_run(loop, mode); /* This completes the closing of the handles. */
    }
    if (mode == UV_RUN_ONCE) {
        run_next_event();
        return 1;
    }
    for (stopped_loop = NULL; stopped_loop != loop;) {
        run_next_event();
    }
    return 0;
}

struct net_conn *simulated_connection_options_connect(struct connection_options *options,
                                                      struct net *net, const char *host,
                                                      uint16_t port, uint32_t max_frame_bytes,
                                                      const struct net_conn_events *callbacks,
                                                      void *ctx)
{
    (void)options, (void)net, (void)host, (void)max_frame_bytes;
    struct net_conn *conn = mem_zalloc(sizeof *conn);
    int32_t broker = port >= 1 && port <= WORLD_BROKERS ? port : WORLD_BROKERS;
    *conn = (struct net_conn){.broker = broker,
                              .started_ms = world->brokers[broker - 1].started_ms,
                              .callbacks = callbacks,
                              .ctx = ctx};
    add_event((struct event){
        .due_ms = world->now_ms + world->network_ms, .run = accept_connection, .owner = conn});
    return conn;
}

void simulated_net_send(struct net_conn *conn, const struct net_piece *pieces, int count)
{
    ASSERT(count == 1);
    int64_t due_ms = world_response_ms(world, conn->broker);
    conn->busy_until_ms = MAX(conn->busy_until_ms, due_ms);
    add_event((struct event){.due_ms = conn->busy_until_ms,
                             .run = respond,
                             .owner = conn,
                             .request = pieces->bytes.owner});
}

void simulated_net_close(struct net_conn *conn, bool flush_first)
{
    (void)flush_first;
    cancel_events(conn);
    mem_free(conn);
}
