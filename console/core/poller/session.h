/* A session owns an event loop and what a command runs on it: an admin client, a poller, a deadline
 * and signal handlers. Each of the four is optional. Main thread only.
 *
 * Callbacks run only inside session_run(), and inside a function of the typed client that waits. A
 * command may open several sessions, but the requests of one can time out while another runs. */
#pragma once

#include <uv.h>

#include "common/client/cluster.h"
#include "console/base/text_format.h"
#include "console/client/config/cluster_context.h"

struct model;

enum { SESSION_MAX_SIGNALS = 6 };

/* Each callback may be NULL. The last three then stop the session. */
struct session_events {
    void (*snapshot)(void *ctx, const struct model *m); /* As in struct poll_events. */
    void (*poll_ended)(void *ctx, const char *why);
    void (*deadline)(void *ctx);
    void (*signal)(void *ctx, int number);
};

struct session {
    uv_loop_t loop;
    /* NULL until session_connect(). A broker handles each connection's requests in order, so this
     * client shares no connection with the poller, which a slow request would delay. */
    struct admin_client *client;
    struct poll *poll;         /* NULL until session_start_poller(). */
    const struct model *model; /* The latest snapshot, or NULL. */
    char poll_error[TEXT_MAX]; /* The error of the latest poll, or "". */

    /* Private. */
    struct session_events events;
    void *ctx;
    uv_timer_t deadline;
    uv_signal_t signals[SESSION_MAX_SIGNALS];
    int signal_count;
};

/* `events` is copied, and may be NULL. `s` must keep its address until session_close(). */
void session_open(struct session *s, const struct session_events *events, void *ctx);
/* Frees the client, the poller and the snapshot, and closes every handle that is still on the loop.
 * Free the loop's other users, such as a scanner, first. Do not call this from a callback. */
void session_close(struct session *s);

/* These create s->client and s->poll, with the errors of admin_client_new() and the time limits of
 * poll_new(). target->connection must outlive the session. */
enum err session_connect(struct session *s, const struct target *target, struct err_text *text);
enum err session_start_poller(struct session *s, const struct target *target, int64_t stage_ms,
                              int64_t request_ms, struct err_text *text);

/* Sets the deadline, in place of an earlier one. */
void session_set_deadline(struct session *s, int64_t delay_ms);
void session_clear_deadline(struct session *s);
/* Without a `signal` callback, the signal is caught only once, so that a second one ends the
 * process even while it is blocked on a pipe. */
void session_catch_signal(struct session *s, int number);
/* Restores the default action of a signal. */
void session_release_signal(struct session *s, int number);

/* Runs the loop until session_stop(). It may be called again. */
void session_run(struct session *s);
/* The current iteration of the loop finishes, so other callbacks may still run. */
void session_stop(struct session *s);
