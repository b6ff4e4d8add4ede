/* Read-only requests for data that only one kind of action needs, such as a broker's log levels.
 *
 * The kind's query() operation stores a struct in q->data, and sends requests that fill it in. When
 * all have been answered, the struct becomes spec->queried. The engine runs a query before the
 * preview, again after confirmation, and after each change until verify() succeeds. It calls plan()
 * and verify() only with a complete result; if the query fails, it reports q->error instead. */
#pragma once

#include "console/client/admin/admin.h"
#include "console/core/engine/action.h"

struct action_query {
    struct arena arena; /* For `data`, requests and results. */
    void *data;
    void (*release)(void *data); /* Releases what `data` holds outside the arena. May be NULL. */
    struct err_text error;       /* Set by a transport error or by the kind; empty on success. */
    bool is_optional; /* Set by the kind: an error leaves `data` as it is, and is not reported. */
    char progress[TEXT_MAX]; /* Set by a kind whose query can take long; otherwise empty. */
    /* The remaining fields belong to the engine. */
    struct action *action; /* NULL once the action has been closed. */
    struct admin_client *client;
    struct rest_client *rest; /* These three are NULL until action_rest_query(). */
    struct json_t *bodies;
    const char *server;
    int64_t started_ms;
    int pending;
    struct action_query **slot;
};

/* Reads a result that has a response. The result is in q->arena. It may send more requests. */
typedef void action_query_read_fn(struct action_query *q, const struct admin_result *result,
                                  void *item);

/* Returns the argument for exactly one function of the typed client. `read` may be NULL. It
 * receives `item`, and does not run if the action has been closed, or if there is no response,
 * which sets q->error. */
struct admin action_query_admin(struct action_query *q, action_query_read_fn *read, void *item);
/* A `read` function that stores result->response in the pointer at `item`, such as &q->data. If the
 * broker has refused the request, it sets q->error instead. */
action_query_read_fn action_query_store;

/* Starts the action's next query in *slot, if one is due and the previous one has finished. The
 * caller keeps *slot, and releases it with action_query_free() after it has freed `client`. */
void action_query_advance(struct action_query **slot, struct action *a, struct admin_client *client,
                          int64_t now_ms);
/* Returns the progress of a query that has been running for a second, or else "". The query owns
 * the text. */
const char *action_query_progress(const struct action *a, int64_t now_ms);
/* Ends one of the `pending` requests. The last one hands the query to its action. */
void action_query_release(struct action_query *q);
void action_query_free(struct action_query *q); /* Accepts NULL. */
