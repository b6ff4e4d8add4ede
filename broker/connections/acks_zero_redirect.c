#include "broker/connections/acks_zero_redirect.h"

#include "broker/connections/client_connection.h"
#include "common/wire/message_keys.h"
#include "common/wire/messages/produce.h"

/* A client has found the new leader if it has gone on for this long with other partitions only. */
enum { LEARNED_AFTER_MS = 3000 };
/* The batches that arrive before a reset must still be forwarded. */
enum { RESET_BEFORE_END_MS = 500 };

static bool has_acks_zero(const struct request *request)
{
    return request->header.api_key == WIRE_PRODUCE && request->body != NULL &&
           ((const struct produce_request *)request->body)->acks == 0;
}

bool acks_zero_redirect_skips(const struct conn *conn, const struct request *request)
{
    return conn->redirect.state != ACKS_ZERO_OPEN && !has_acks_zero(request);
}

static void reset_unless_learned(struct env_timer *timer)
{
    const struct conn *conn = CONTAINER_OF(timer, struct conn, redirect.timer);
    if (conn->redirect.state == ACKS_ZERO_HALF_CLOSED &&
        conn->redirect.written_ms - conn->redirect.forwarded_ms < LEARNED_AFTER_MS) {
        env_reset_when_idle(conn->server->env, conn->id);
    }
}

void acks_zero_redirect_on_finished(struct conn *conn, const struct request *request)
{
    struct acks_zero_redirect *redirect = &conn->redirect;
    struct env *env = conn->server->env;
    if (!has_acks_zero(request)) {
        return;
    }
    redirect->has_written = true;
    redirect->written_ms = env_now_ms(env);
    if (request->forwarding_ends_ms == 0) {
        return;
    }
    if (redirect->state == ACKS_ZERO_OPEN) {
        redirect->state = ACKS_ZERO_DRAINING;
    }
    /* A later move has its own ten seconds, so its batches do not count against this one. */
    if (!env_timer_armed(&redirect->timer) || request->forwarding_ends_ms <= redirect->ends_ms) {
        redirect->ends_ms = request->forwarding_ends_ms;
        redirect->forwarded_ms = env_now_ms(env);
        redirect->timer.fire = reset_unless_learned;
        env_timer_set(env, &redirect->timer, redirect->ends_ms - RESET_BEFORE_END_MS);
    }
}

static bool owes_response(const struct conn *conn, const struct request *request)
{
    return request != conn->deferred && !has_acks_zero(request) &&
           (!request->completed || request->piece_count > 0);
}

void acks_zero_redirect_advance(struct conn *conn)
{
    if (conn->redirect.state != ACKS_ZERO_DRAINING) {
        return;
    }
    const struct request *unanswered = LIST_FIND(request, &conn->requests, const struct request,
                                                 node, owes_response(conn, request));
    if (unanswered == NULL) {
        conn->redirect.state = ACKS_ZERO_HALF_CLOSED;
        env_half_close(conn->server->env, conn->id);
    }
}

void acks_zero_redirect_detach(struct conn *conn)
{
    env_timer_cancel(conn->server->env, &conn->redirect.timer);
}

bool acks_zero_redirect_needs_reset(const struct conn *conn)
{
    return conn->redirect.has_written && env_conn_queued(conn->server->env, conn->id) == 0;
}
