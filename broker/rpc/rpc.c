#include "broker/rpc/rpc.h"

void rpc_send(struct rpc *rpc, struct rpc_call *call)
{
    ASSERT(!rpc_is_pending(call) && call->done != NULL);
    ASSERT(call->timeout_ms > 0 || call->broker_id == RPC_CONTROLLER);
    call->rpc = rpc;
    list_init(&call->node);
    rpc->send(rpc, call);
}

static void detach(struct rpc_call *call)
{
    env_timer_cancel(call->rpc->env, &call->timer);
    list_remove(&call->node);
    call->rpc = NULL;
    call->connection = NULL;
    call->handler_state = NULL;
}

void rpc_cancel(struct rpc_call *call)
{
    if (rpc_is_pending(call)) {
        call->rpc->cancel(call);
        detach(call);
    }
}

void rpc_complete(struct rpc_call *call, const struct client_result *result)
{
    ASSERT(rpc_is_pending(call));
    detach(call);
    call->done(call, result);
}

void rpc_fail(struct rpc_call *call, enum err error, const char *message)
{
    rpc_complete(call, &(struct client_result){.error = error, .error_message = message});
}
