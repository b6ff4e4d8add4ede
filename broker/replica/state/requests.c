/* The timeout and the backoff of requests to other nodes. */
#include "broker/replica/replica_internal.h"

enum { FIRST_BACKOFF_MS = 10 };

void replicas_send(struct replica_manager *manager, struct rpc_call *call)
{
    call->timeout_ms = manager->config.replication.socket_timeout_ms;
    rpc_send(manager->config.rpc, call);
}

int64_t replicas_backoff_ms(const struct replica_manager *manager, int32_t failures)
{
    int64_t limit = manager->config.replication.fetch_backoff_ms;
    int64_t wait = FIRST_BACKOFF_MS;
    for (int32_t i = 1; i < failures && wait < limit; i++) {
        wait *= 2;
    }
    return wait < limit ? wait : limit;
}
