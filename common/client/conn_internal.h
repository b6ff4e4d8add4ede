/* conn_impl: what conn.c and handshake.c share. Not for others. */
#ifndef COMMON_CLIENT_CONN_INTERNAL_H
#define COMMON_CLIENT_CONN_INTERNAL_H

#include "common/base/min_heap.h"
#include "common/base/list.h"
#include "common/client/conn.h"
#include "common/client/sasl.h"
#include "common/wire/messages.h"

enum client_state { CLIENT_NEW, CLIENT_SHAKING, CLIENT_READY, CLIENT_BROKEN };

struct call {
    struct list node;
    struct heap_node due; /* linked until `done` is told */
    struct client_request request;
    const struct wire_api *api;
    int16_t version;
    int32_t correlation_id;
    int64_t sent_ms;
};

struct client_conn {
    char *peer;
    char *client_id;
    const struct client_conn_events *events;
    void *ctx;
    enum client_state state;
    struct list calls;  /* in the order sent */
    struct list silent; /* Produce with acks 0: sent, and never answered */
    struct heap due;
    uint32_t outstanding;
    int32_t correlation_id; /* the next */
    int64_t heard_ms;
    int64_t shake_deadline_ms;
    struct client_sasl *sasl;   /* NULL: none, or done with */
    bool known;                 /* showed a login, or a request was answered */
    int64_t session_end_ms;     /* when the broker wants to know us again; INT64_MAX never */
    struct buf *versions_frame; /* what `versions` points into */
    struct arena versions_arena;
    struct api_versions_response versions;
};

/* conn.c */

/* Sends `body` as the call and puts it into its list; on an error the call is the caller's. */
enum err client_call_send(struct client_conn *c, struct call *call, const void *body,
                          int64_t deadline_ms, int64_t now_ms);
/* Every call is told; `why` is put behind the peer's name. */
enum err client_conn_break(struct client_conn *c, enum err error, const char *why,
                           struct err_text *text);

/* handshake.c */

void client_shake_start(struct client_conn *c, int64_t now_ms);
/* `call`, one of the handshake's, is answered. */
enum err client_shake_answered(struct client_conn *c, const struct call *call, struct buf *frame,
                               struct wire_in in, int64_t now_ms, struct err_text *text);

#endif
