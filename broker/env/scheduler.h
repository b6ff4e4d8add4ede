/* Shares the event loop, and a pool of worker threads, fairly between clients. Event-loop thread
 * only, except where a function says otherwise.
 *
 * A turn is one callback that works for one client: it starts a request or continues one. The next
 * turn goes to the tenant, and then to that tenant's client, that has recently used the least time.
 * A tenant is a principal, or an address for clients without one. A client is a connection. The
 * loop polls for I/O after about SCHEDULER_TURN_US of turns.
 *
 * Nothing interrupts a turn. Work whose size depends on a client's input therefore either runs in
 * slices (scheduler_turn_is_over and scheduler_request_turn) or on a worker (struct client_job).
 * Both are charged to the client's request_percentage quota.
 *
 * In the simulator, each turn and each call to scheduler_turn_is_over() counts as a fixed time, so
 * a slice ends after a few items. */
#pragma once

#include "broker/env/env.h"

enum { SCHEDULER_TURN_US = 500 };

/* Clients are reference-counted, so work can keep its client after the connection has closed.
 * Wherever a function takes a client, NULL stands for the node's own background work, which has the
 * share of one tenant and no quota. */
struct scheduler_client;

/* Returns a client of the named tenant, with one reference. The name appears in log messages. */
struct scheduler_client *scheduler_client_new(struct env *env, const char *tenant);
struct scheduler_client *scheduler_client_ref(struct scheduler_client *client);
void scheduler_client_unref(struct scheduler_client *client);
/* Drops the reference of the client's connection, which has closed or logged in again. */
void scheduler_client_close(struct scheduler_client *client);
bool scheduler_client_is_closed(const struct scheduler_client *client);
/* A client with priority is another node. Its turns do not wait for those of other clients. */
void scheduler_client_set_priority(struct scheduler_client *client, bool has_priority);
bool scheduler_client_has_priority(const struct scheduler_client *client);
/* Reports the client's CPU time, from the current turn on, to the scheduler's quota callback under
 * these names, which are copied. A NULL `user` ends the reports. */
void scheduler_client_set_quota(struct scheduler_client *client, const char *user,
                                const char *client_id);
bool scheduler_client_has_quota(const struct scheduler_client *client);
/* Reports CPU time that another thread has spent for the client, if it has a quota. */
void scheduler_charge_quota(const struct scheduler_client *client, int64_t cpu_us);
/* Counts the estimated time to receive or send bytes, which is spent outside the client's turns,
 * towards its share of the loop. */
void scheduler_charge_bytes(struct scheduler_client *client, size_t bytes);

/* Returns the elapsed time of the client's turns since the previous call, including the running
 * turn so far. Only the turns that ended during scheduler_set_measuring() count. */
int64_t scheduler_take_measured_us(struct env *env, struct scheduler_client *client);
void scheduler_set_measuring(struct env *env, bool is_measuring);

/* A callback that waits for a turn. The owner embeds and zeroes it, sets `run` and `activity`, and
 * cancels it before freeing it. */
struct turn {
    void (*run)(struct turn *turn); /* It may free the turn or request it again. */
    const char *activity;           /* A static string for the log, such as the API's name. */
    /* Private to the scheduler. */
    struct scheduler_client *client; /* NULL unless the turn is pending. */
    struct heap_node node;
    struct env_post post;
    struct list slot_node; /* Zeroed unless the turn waits for its tenant's memory slot. */
    struct scheduler_client *slot_client; /* Set while the turn has that slot. */
};

/* Runs turn->run once, in a later callback. Does nothing if the turn is already pending. */
void scheduler_request_turn(struct env *env, struct scheduler_client *client, struct turn *turn);
/* Like scheduler_request_turn(), for work that holds `memory_bytes` and builds up more. Beyond a
 * small amount, such work needs its tenant's only memory slot, and waits in order for it. Otherwise
 * hundreds of connections could each have a large listing half done. */
void scheduler_request_slice(struct env *env, struct scheduler_client *client, struct turn *turn,
                             size_t memory_bytes);
/* Returns true if scheduler_request_slice() would have to obtain the slot. */
bool scheduler_needs_memory_slot(const struct turn *turn, size_t memory_bytes);
/* Cancels the turn if it is pending, and frees its memory slot if it has one. */
void scheduler_cancel_turn(struct turn *turn);
/* Returns true if the running callback has used up its time, and should request another turn for
 * the rest of its work. It costs about 30 ns. The first call in a turn returns false, so that every
 * slice makes progress. Any state can change between two slices. */
bool scheduler_turn_is_over(struct env *env);

/* These let a callback work for a client at once. If scheduler_may_begin_turn() returns false, the
 * caller requests a turn instead. Turns do not nest. */
bool scheduler_may_begin_turn(const struct scheduler_client *client);
void scheduler_begin_turn(struct scheduler_client *client, const char *activity);
void scheduler_end_turn(struct env *env);

/* Notes that the client has sent a request of an application, as opposed to a login or a probe. */
void scheduler_note_application(const struct scheduler_client *client);
/* Returns true if several tenants have sent such requests in the last two seconds. The node then
 * gives up some throughput for the latency of the lighter ones. */
bool scheduler_has_rivals(const struct env *env);

/* The rest of this header is for the server and for implementations of env. */

typedef void scheduler_quota_fn(void *ctx, const char *user, const char *client_id, int64_t cpu_us);
void scheduler_set_quota_callback(struct env *env, scheduler_quota_fn *charge, void *ctx);

/* These set and free env->scheduler. No worker may still run a job when it is freed. */
void scheduler_init(struct env *env);
void scheduler_free(struct env *env);
/* Drops all turns and both callbacks after a simulated crash. A job is released once its owner
 * cancels it. */
void scheduler_on_crash(struct env *env);
/* Starts a new round of turns. Call this after each poll for I/O. */
void scheduler_on_poll(struct env *env);
/* Ends a round that is half used, if tenants compete for the loop. Call this while a job waits to
 * run on the loop's own thread. The writes of further turns would miss that commit, and take two
 * more iterations of the loop: one for a separate write, and one for the commit that is prepared
 * meanwhile. */
void scheduler_yield_to_job(struct env *env);
/* Returns true if no further turn will begin before the next poll. */
bool scheduler_awaits_poll(const struct env *env);
/* Returns the activity and tenant of the longest turn since the previous call, or NULL if none took
 * 10 ms. The text is valid until the next turn ends. */
const char *scheduler_take_slow_turn(struct env *env);
