/* Every API the active controller answers, and what the quorum itself does: handed on as it came,
 * answered when they have. */
#include "broker/api/handlers.h"

struct handed_on {
    struct api_call call;
    void (*cancel)(void *ctx, struct api_call *call);
    void (*then)(struct request *request, void *response);
};

static void on_done(struct api_call *call)
{
    struct request *request = call->ctx;
    struct handed_on *handed = request->state;
    if (handed->then != NULL) {
        handed->then(request, call->response);
    }
    struct buf *records = call->records; /* Responding frees the call. */
    request_respond(request, call->response);
    buf_unref(records);
}

static void on_cancel(struct request *request)
{
    struct handed_on *handed = request->state;
    handed->cancel(request->api->ctx, &handed->call);
}

static struct api_call *hand_on(struct request *request, void (*cancel)(void *, struct api_call *))
{
    struct handed_on *handed = arena_alloc(&request->arena, sizeof *handed);
    handed->cancel = cancel;
    handed->call = (struct api_call){.api_key = request->header.api_key,
                                     .version = request->header.api_version,
                                     .request = request->body,
                                     .response = api_response(request),
                                     .arena = &request->arena,
                                     .done = on_done,
                                     .ctx = request};
    request->state = handed;
    request->cancel = on_cancel;
    return &handed->call;
}

void api_controller_call_then(struct request *request,
                              void (*then)(struct request *request, void *response))
{
    struct api_call *call = hand_on(request, request->api->controller_cancel);
    ((struct handed_on *)request->state)->then = then;
    call->client = request;
    /* Who asks there means this controller. Handed on, a request that was held up for long would be
     * carried out by the next one, after its sender had turned there itself. */
    call->here_only = request->listener == API_CONTROLLER;
    request->api->controller_submit(request->api->ctx, call);
}

void api_controller_call(struct request *request)
{
    api_controller_call_then(request, NULL);
}

void api_quorum_call(struct request *request)
{
    struct api_call *call = hand_on(request, request->api->quorum_cancel);
    request->api->quorum_submit(request->api->ctx, call);
}

/* AddRaftVoter and RemoveRaftVoter (KIP-853): a broker asks the leader in the client's stead. */
void api_voter_call(struct request *request)
{
    if (request->listener == API_CONTROLLER) {
        api_quorum_call(request);
    } else {
        api_controller_call(request);
    }
}
