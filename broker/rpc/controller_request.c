#include "broker/rpc/controller_request.h"

#include "common/wire/wire.h"

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct controller_request *request = CONTAINER_OF(call, struct controller_request, call);
    struct arena arena = request->arena;
    request->arena = (struct arena){0};
    ASSERT(result->response != NULL);
    request->done(request->ctx, result->response);
    arena_free(&arena);
}

void *controller_request_begin(struct controller_request *request, int16_t api_key,
                               void (*resend)(void *ctx), void *ctx)
{
    ASSERT(!rpc_is_pending(&request->call));
    const struct wire_message *schema = wire_api_of(api_key)->request;
    void *body = arena_alloc(&request->arena, wire_message_size(schema));
    wire_defaults(schema, body);
    request->resend = resend;
    request->ctx = ctx;
    request->call = (struct rpc_call){.broker_id = RPC_CONTROLLER,
                                      .api_key = api_key,
                                      .max_version = wire_message_max(schema),
                                      .request = body,
                                      .done = on_response};
    return body;
}

void controller_request_send(struct controller_request *request, struct rpc *rpc,
                             void (*done)(void *ctx, const void *response))
{
    request->done = done;
    env_timer_cancel(rpc->env, &request->timer);
    rpc_send(rpc, &request->call);
}

static void on_timer(struct env_timer *timer)
{
    struct controller_request *request = CONTAINER_OF(timer, struct controller_request, timer);
    request->resend(request->ctx);
}

void controller_request_resend_after(struct controller_request *request, struct env *env,
                                     int64_t delay_ms)
{
    request->timer.fire = on_timer;
    env_timer_after(env, &request->timer, delay_ms);
}

void controller_request_back_off(struct controller_request *request, struct env *env,
                                 int64_t first_delay_ms, uint32_t doublings_max)
{
    controller_request_resend_after(request, env, first_delay_ms << request->failures);
    request->failures += request->failures < doublings_max;
}

bool controller_request_is_idle(const struct controller_request *request)
{
    return !rpc_is_pending(&request->call) && !env_timer_armed(&request->timer);
}

void controller_request_cancel(struct controller_request *request, struct env *env)
{
    rpc_cancel(&request->call);
    env_timer_cancel(env, &request->timer);
    arena_free(&request->arena);
}
