#include "console/core/engine/action_query.h"

#include "console/client/rest_client.h"
#include "console/core/engine/action_ops.h"

struct query_call {
    struct action_query *query;
    action_query_read_fn *read;
    void *item;
};

void action_query_free(struct action_query *q)
{
    if (q == NULL) {
        return;
    }
    if (q->action != NULL && q->action->running_query == q) {
        q->action->running_query = NULL;
    }
    if (q->release != NULL) {
        q->release(q->data);
    }
    rest_client_free(q->rest);
    json_decref(q->bodies);
    arena_free(&q->arena);
    mem_free(q);
}

const char *action_query_progress(const struct action *a, int64_t now_ms)
{
    enum { QUIET_MS = 1000 };
    const struct action_query *q = a->running_query;
    return q != NULL && now_ms - q->started_ms >= QUIET_MS ? q->progress : "";
}

void action_query_release(struct action_query *q)
{
    struct action *a = q->action;
    if (--q->pending > 0) {
        return;
    }
    *q->slot = NULL;
    RELEASE_AND_NULL(rest_client_free, q->rest);
    if (a == NULL) {
        action_query_free(q);
        return;
    }
    if (q->is_optional) {
        q->error.text[0] = '\0';
    }
    action_query_free(a->query);
    a->query = q;
    a->spec.queried = q->data;
    a->running_query = NULL;
    q->action = NULL;
}

static void on_response(void *ctx, const struct admin_result *result)
{
    struct query_call *call = ctx;
    struct action_query *q = call->query;
    if (result->error != ERR_NONE) {
        (void)admin_check(result, &q->error);
    } else if (q->action != NULL && call->read != NULL) {
        call->read(q, result, call->item);
    }
    action_query_release(q);
}

struct admin action_query_admin(struct action_query *q, action_query_read_fn *read, void *item)
{
    struct query_call call = {q, read, item};
    q->pending++;
    return (struct admin){q->client, &q->arena,
                          q->action->spec.ops->reads.store ? ADMIN_STORE_TIMEOUT_MS
                                                           : ADMIN_CLIENT_TIMEOUT_MS,
                          .done = on_response, .ctx = arena_dup(&q->arena, &call, sizeof call)};
}

void action_query_store(struct action_query *q, const struct admin_result *result, void *item)
{
    if (admin_check(result, &q->error)) {
        memcpy(item, &result->response, sizeof result->response);
    }
}

void action_query_advance(struct action_query **slot, struct action *a, struct admin_client *client,
                          int64_t now_ms)
{
    /* Each query waits for a snapshot, which also limits the rate of queries. */
    if (*slot != NULL || a->snapshot == NULL || !action_wants_snapshot(a, now_ms)) {
        return;
    }
    struct action_query *q = mem_alloc(sizeof *q);
    *q = (struct action_query){
        .action = a, .client = client, .started_ms = now_ms, .pending = 1, .slot = slot};
    *slot = a->running_query = q;
    action_spec_query (&a->spec)(q, &a->spec, a->snapshot);
    RELEASE_AND_NULL(model_unref, a->snapshot);
    action_query_release(q);
}
