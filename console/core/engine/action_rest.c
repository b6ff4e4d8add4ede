#include "console/core/engine/action_rest.h"

#include "common/wire/kafka_error.h"
#include "console/client/config/cluster_context.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/action_query.h"
#include "console/core/engine/admin_request.h"
#include "console/core/engine/change_entry.h"
#include "console/core/text/command.h"

enum { REST_CHANGE_TIMEOUT_MS = 30000 };

struct rest_query_call {
    struct action_query *query;
    action_rest_read_fn *read;
    void *item;
};

/* Sets *server to the URLs, without credentials and separated by spaces. Returns NULL on error. */
static struct rest_client *open_service(const struct action *a, int64_t timeout_ms,
                                        struct arena *arena, const char **server,
                                        struct err_text *text)
{
    const struct change_entry *entry = a->spec.entry;
    struct rest_options o = {.settings = a->host->target->settings, .timeout_ms = timeout_ms};
    if (a->spec.ops->service->select(&a->spec, &o, text) != ERR_NONE) {
        return NULL;
    }
    const char *setting = TEXT_FORMAT("%surl", o.prefix);
    struct rest_client *client = rest_client_new(a->host->loop, &o);
    if (client == NULL) {
        return ERR_FAIL(text, NULL, "%s is not configured; set %s", o.service, setting);
    }
    bool is_allowed = entry == NULL;
    const char *plain = NULL;
    for (size_t i = 0; (plain = rest_client_address(client, i, arena)) != NULL; i++) {
        *server = *server == NULL ? plain : arena_printf(arena, "%s %s", *server, plain);
        is_allowed = is_allowed || change_entry_is_for_server(entry, plain);
    }
    if (!is_allowed) {
        rest_client_free(client);
        return ERR_FAIL(text, NULL, "action %s was run on another server; set %s to %s", entry->id,
                        setting, entry->is_remote ? "the URL that its author used" : entry->server);
    }
    return client;
}

static void on_query_response(void *ctx, const struct rest_response *response)
{
    struct rest_query_call *call = ctx;
    json_array_append(call->query->bodies, response->body);
    if (call->query->action != NULL) {
        call->read(call->query, response, call->item);
    }
    action_query_release(call->query);
}

void action_rest_query(struct action_query *q, const char *method, const char *path,
                       const json_t *body, action_rest_read_fn *read, void *item)
{
    struct rest_query_call call = {q, read, item};
    if (q->bodies == NULL) {
        q->bodies = json_array();
        q->rest = open_service(q->action, ADMIN_TIMEOUT_MS, &q->arena, &q->server, &q->error);
    }
    if (q->rest != NULL) {
        q->pending++;
        rest_client_send(q->rest,
                         &(struct rest_request){.method = method,
                                                .path = path,
                                                .body = body,
                                                .is_read_only = true,
                                                .done = on_query_response,
                                                .ctx = arena_dup(&q->arena, &call, sizeof call)});
    }
}

void action_rest_repeat_query(struct action_query *q)
{
    q->action->running_query = NULL;
    q->action = NULL;
}

static void on_change_response(void *ctx, const struct rest_response *response)
{
    struct admin_request *r = ctx;
    err_set(&r->message, "%s", response->message);
    r->result.why = r->message.text;
    r->result.http_status = (int16_t)response->status;
    r->result.error = response->is_outcome_unknown ? response->error : ERR_NONE;
    r->result.code = response->error == ERR_NONE ? KAFKA_NONE : KAFKA_INVALID_REQUEST;
    if (r->read_response != NULL) {
        r->read_response(r, response);
    }
    if (--r->pending == 0) {
        admin_request_complete(r);
    }
}

void action_rest_send(struct admin_request *r, const struct action *a, const char *method,
                      const char *path, const json_t *body)
{
    const char *server = NULL;
    ASSERT(!r->validate_only);
    err_set(&r->message, "this console is read-only");
    if (r->rest == NULL && !a->host->is_read_only) {
        r->rest = open_service(a, REST_CHANGE_TIMEOUT_MS, &r->arena, &server, &r->message);
    }
    if (r->rest == NULL) {
        r->result =
            (struct action_response){.error = ERR_ACCESS, .why = r->message.text, .not_sent = true};
        admin_request_complete(r);
        return;
    }
    r->pending++;
    rest_client_send(
        r->rest,
        &(struct rest_request){
            .method = method, .path = path, .body = body, .done = on_change_response, .ctx = r});
}
