#include "console/core/engine/action_query.h"

#include "console/client/admin_client.h"
#include "console/client/rest_client.h"
#include "console/core/engine/action_ops.h"

struct query_call {
    struct action_query *query;
    action_query_read_fn *read;
    void *item;
    int16_t api_key;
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

static void on_response(void *ctx, const struct client_result *result)
{
    struct query_call *call = ctx;
    struct action_query *q = call->query;
    if (result->error != ERR_NONE) {
        restore_api_explain_failure(call->api_key, result, &q->error);
    } else if (q->action != NULL) {
        call->read(q, result->response, call->item);
    }
    action_query_release(q);
}

void action_query_send(struct action_query *q, struct cluster_target to, int16_t api_key,
                       int16_t max_version, const void *body, action_query_read_fn *read,
                       void *item)
{
    struct query_call call = {q, read, item, api_key};
    struct client_request request = client_request_of(
        api_key, body,
        q->action->spec.ops->reads.store ? RESTORE_TIMEOUT_MS : ADMIN_CLIENT_TIMEOUT_MS,
        on_response, arena_dup(&q->arena, &call, sizeof call));
    request.max_version = max_version;
    q->pending++;
    admin_client_send(q->client, to, &request);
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
    a->spec.query(q, &a->spec, a->snapshot);
    RELEASE_AND_NULL(model_unref, a->snapshot);
    action_query_release(q);
}
