/* Passes controller and quorum requests to the module that handles them, and relays the
 * response. */
#include "broker/api/handlers.h"
#include "broker/api/throttling.h"
#include "broker/controller/controller.h"
#include "broker/quorum/quorum.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/block_principal.h"

enum { LARGE_ARENA_BYTES = 64 << 10 };

struct forwarded_request {
    struct api_call call;
    void (*then)(struct request *request, void *response);
};

static void on_done(struct api_call *call)
{
    struct request *request = call->ctx;
    struct forwarded_request *forwarded = request->state;
    if (request->envelope != NULL && call->error_code == KAFKA_NOT_CONTROLLER) {
        api_reject_envelope(request, KAFKA_NOT_CONTROLLER);
        return;
    }
    if (forwarded->then != NULL) {
        forwarded->then(request, call->response);
    }
    /* The controller's responses refer only to the request, its arena and static data. */
    if (controller_handles(call->api_key) && request->arena.used_bytes > LARGE_ARENA_BYTES) {
        request_mark_large(request);
    }
    /* Save the pointer, because request_respond() frees `call`. */
    struct buf *records = call->records;
    request_respond(request, call->response);
    buf_unref(records);
}

static void cancel_controller_call(struct request *request)
{
    struct forwarded_request *forwarded = request->state;
    request->api->controller_cancel(request->api->controller_client, &forwarded->call);
}

static void cancel_quorum_call(struct request *request)
{
    struct forwarded_request *forwarded = request->state;
    quorum_cancel(request->api->quorum, &forwarded->call);
}

static struct api_call *prepare_call(struct request *request, void (*cancel)(struct request *))
{
    struct forwarded_request *forwarded = arena_alloc(&request->arena, sizeof *forwarded);
    forwarded->call = (struct api_call){.api_key = request->header.api_key,
                                        .version = request->header.api_version,
                                        .request = request->body,
                                        .response = api_response(request),
                                        .arena = &request->arena,
                                        .done = on_done,
                                        .ctx = request};
    request->state = forwarded;
    request->cancel = cancel;
    request->must_finish = request->envelope == NULL && (request->row->listeners & API_IN_ENVELOPE);
    return &forwarded->call;
}

static enum kafka_error authorize_for_controller(const struct request *request, int operation,
                                                 int resource_type, const struct wire_str *name,
                                                 bool is_required)
{
    enum acl_resource_type type = (enum acl_resource_type)resource_type;
    if (is_required) {
        return api_authorize(request, (enum acl_operation)operation, type, *name);
    }
    return api_is_allowed(request, (enum acl_operation)operation, type, *name)
               ? KAFKA_NONE
               : KAFKA_CLUSTER_AUTHORIZATION_FAILED;
}

void api_controller_call_then(struct request *request,
                              void (*then)(struct request *request, void *response))
{
    struct api_call *call = prepare_call(request, cancel_controller_call);
    ((struct forwarded_request *)request->state)->then = then;
    call->client = request;
    call->client_principal = request->context.principal->text;
    call->client_host = request->context.peer.host;
    call->authorize = authorize_for_controller;
    call->scheduler_client = request->client;
    call->admit_mutation = throttling_admit_mutation;
    call->lacks_cluster_alter = !api_is_allowed(request, ACL_ALTER, ACL_CLUSTER, ACL_CLUSTER_NAME);
    call->principal = api_requester(request);
    /* Do not forward a request that arrived on a controller listener to another controller. The
     * sender itself retries at the active controller, so a forwarded copy could apply the change
     * twice. */
    call->local_only = request->context.listener == API_CONTROLLER;
    request->api->controller_submit(request->api->controller_client, call);
}

void api_controller_call(struct request *request)
{
    api_controller_call_then(request, NULL);
}

/* The caller is checked before forwarding, because an Envelope omits the requester of a token. */
void api_block_principal(struct request *request)
{
    const struct block_principal_request *body = request->body;
    const struct principal *caller = request->context.principal;
    const char *name = wire_str_dup(&request->arena, body->principal);
    if (body->unblock ||
        !(str_equal(name, caller->text) || str_equal(name, caller->token_requester))) {
        api_controller_call(request);
        return;
    }
    api_respond_error(request, KAFKA_POLICY_VIOLATION,
                      "this would cut off the caller; log in as another user");
}

void api_quorum_call(struct request *request)
{
    struct api_call *call = prepare_call(request, cancel_quorum_call);
    ASSERT(request->api->quorum != NULL && call->done != NULL);
    call->listener = request->context.listener_name;
    if (request->row->handle == api_voter_call) {
        call->principal = api_requester(request);
    }
    quorum_submit(request->api->quorum, call);
}

void api_relay(struct request *request)
{
    request->api->relay(request);
}

void api_ping(struct request *request)
{
    request->api->ping(request->api->ctx, request);
}

void api_describe_links(struct request *request)
{
    request->api->describe_links(request->api->ctx, request);
}

/* AddRaftVoter and RemoveRaftVoter (KIP-853). A broker forwards them to the quorum leader. */
void api_voter_call(struct request *request)
{
    if (request->context.listener == API_CONTROLLER && request->envelope == NULL) {
        api_quorum_call(request);
    } else {
        api_controller_call(request);
    }
}
