/* Finds the schemas of the record that the interactive console's schema view shows. */
#pragma once

#include <uv.h>

struct record_session;

struct schema_session {
    uv_timer_t timer;
    struct record_decoder *decoder; /* NULL while the session is idle. */
};

/* These work on s->schemas. The loop must run after the last one to close the timer. */
void schema_session_start(struct record_session *s, uv_loop_t *loop);
void schema_session_update(struct record_session *s);
void schema_session_stop(struct record_session *s);
