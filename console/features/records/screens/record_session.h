/* Performs the record I/O that the interactive console asks for: the scan of the most recently
 * shown record list, the sample of a partition's keys, the lookup of a schema, and the producing of
 * a confirmed record. */
#pragma once

#include <uv.h>

#include "console/client/config/cluster_context.h"
#include "console/core/ui/ui.h"
#include "console/features/partitions/key_session.h"
#include "console/features/records/screens/schema_session.h"

struct record_session {
    /* The caller sets these fields and zeroes the rest. */
    struct ui *ui;
    struct target target;
    int64_t timeout_ms;
    void (*changed)(void *ctx); /* Asks for a redraw, at a limited rate. */
    void *ctx;

    uv_timer_t redraw;
    struct record_list *list; /* A reference to the list that `scanner` fills, or NULL. */
    struct scanner *scanner;
    struct key_scan *outgoing_keys; /* For a previewed or confirmed record whose key is hashed. */
    struct record_producer *producer;
    struct key_session keys;
    struct schema_session schemas;
    struct registry_session *registry;
};

void record_session_start(struct record_session *s, uv_loop_t *loop);
/* Starts, pauses and cancels work to match the UI. Call it after every UI event. */
void record_session_update(struct record_session *s);
/* Calls `changed` soon. */
void record_session_request_redraw(struct record_session *s);
/* Returns true if only new records or a key press can change the screen. */
bool record_session_is_idle(const struct record_session *s);
/* The loop must run afterwards to close the handles. */
void record_session_stop(struct record_session *s);
