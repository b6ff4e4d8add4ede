/* A cluster by way of its controllers (KIP-919), as when every broker is down: they tell of the
 * quorum alone. */
#include "common/base/mem.h"
#include "console/model/clock.h"
#include "console/cluster/poller_internal.h"

static void got_controllers(struct call *c, const void *response)
{
    const struct describe_cluster_response *r = response;
    struct poll *p = c->poll;
    if (c->round == p->round && c->stage == p->stage) {
        learn_controllers(p->draft, r, clock_ms());
        p->trouble[0] = '\0';
        mem_free(p->failing[MODEL_CLUSTER]);
        p->failing[MODEL_CLUSTER] = NULL;
    }
}

void poll_ask_controllers(struct poll *p)
{
    enum { CONTROLLERS = 2 };
    struct call *c =
        poll_call_new(p, ANY_BROKER, "DescribeCluster", MODEL_CLUSTER, got_controllers);
    struct describe_cluster_request *r = arena_alloc(&c->arena, sizeof *r);
    wire_defaults(&wire_describe_cluster_request, r);
    r->endpoint_type = CONTROLLERS;
    poll_call_send(c, WIRE_DESCRIBE_CLUSTER, 1, INT16_MAX, r);
}

bool poll_controllers_told(const struct poll *p)
{
    int32_t active;
    return asker_at_controllers(p->ask, &active) && p->failing[MODEL_CLUSTER] == NULL &&
           p->draft->parts[MODEL_CLUSTER].error != NULL;
}
