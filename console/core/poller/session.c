#include "console/core/poller/session.h"

#include "console/client/admin_client.h"
#include "console/core/poller/poller.h"

void session_open(struct session *s, const struct session_events *events, void *ctx)
{
    *s = (struct session){.ctx = ctx};
    if (events != NULL) {
        s->events = *events;
    }
    uv_loop_init(&s->loop);
    uv_timer_init(&s->loop, &s->deadline);
    s->deadline.data = s;
}

static void close_handle(uv_handle_t *handle, UNUSED void *unused)
{
    if (!uv_is_closing(handle)) {
        uv_close(handle, NULL);
    }
}

void session_close(struct session *s)
{
    if (s->poll != NULL) {
        poll_free(s->poll);
    }
    admin_client_free(s->client);
    model_unref(s->model);
    uv_walk(&s->loop, close_handle, NULL);
    uv_run(&s->loop, UV_RUN_DEFAULT);
    uv_loop_close(&s->loop);
}

enum err session_connect(struct session *s, const struct target *target, struct err_text *text)
{
    ASSERT(s->client == NULL);
    return admin_client_new(&s->loop, target->bootstrap, target->connection, &s->client, text);
}

static void on_snapshot(void *ctx, const struct model *m)
{
    struct session *s = ctx;
    model_unref(s->model);
    s->model = model_ref(m);
    if (s->events.snapshot != NULL) {
        s->events.snapshot(s->ctx, m);
    }
}

static void on_poll_ended(void *ctx, const char *why)
{
    struct session *s = ctx;
    snprintf(s->poll_error, sizeof s->poll_error, "%s", why);
    if (s->events.poll_ended != NULL) {
        s->events.poll_ended(s->ctx, why);
    } else {
        session_stop(s);
    }
}

enum err session_start_poller(struct session *s, const struct target *target, int64_t stage_ms,
                              int64_t request_ms, struct err_text *text)
{
    static const struct poll_events events = {on_snapshot, on_poll_ended};
    ASSERT(s->poll == NULL);
    return poll_new(&s->loop, target->bootstrap, target->connection, stage_ms, request_ms, &events,
                    s, &s->poll, text);
}

static void on_deadline(uv_timer_t *timer)
{
    struct session *s = timer->data;
    if (s->events.deadline != NULL) {
        s->events.deadline(s->ctx);
    } else {
        session_stop(s);
    }
}

void session_set_deadline(struct session *s, int64_t delay_ms)
{
    uv_timer_start(&s->deadline, on_deadline, (uint64_t)delay_ms, 0);
}

void session_clear_deadline(struct session *s)
{
    uv_timer_stop(&s->deadline);
}

static void on_signal(uv_signal_t *handle, int number)
{
    struct session *s = handle->data;
    if (s->events.signal != NULL) {
        s->events.signal(s->ctx, number);
    } else {
        session_stop(s);
    }
}

/* Returns the handle that catches the signal, or NULL. A stopped handle has the number 0. */
static uv_signal_t *find_signal(struct session *s, int number)
{
    return ARRAY_FIND(signal, s->signals, s->signal_count, signal->signum == number);
}

void session_catch_signal(struct session *s, int number)
{
    uv_signal_t *handle = find_signal(s, 0);
    if (handle == NULL) {
        ASSERT(s->signal_count < SESSION_MAX_SIGNALS);
        handle = &s->signals[s->signal_count++];
        uv_signal_init(&s->loop, handle);
        handle->data = s;
    }
    if (s->events.signal != NULL) {
        uv_signal_start(handle, on_signal, number);
    } else {
        uv_signal_start_oneshot(handle, on_signal, number);
    }
}

void session_release_signal(struct session *s, int number)
{
    uv_signal_t *handle = find_signal(s, number);
    if (handle != NULL) {
        uv_signal_stop(handle);
    }
}

void session_run(struct session *s)
{
    uv_run(&s->loop, UV_RUN_DEFAULT);
}

void session_stop(struct session *s)
{
    uv_stop(&s->loop);
}
