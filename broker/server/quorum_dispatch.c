/* Between the handlers and the quorum: its calls, and its way to the other voters. */
#include "broker/server/server_internal.h"
#include "broker/server/quorum_client.h"
#include "common/base/assert.h"

void node_quorum_submit(void *ctx, struct api_call *call)
{
    struct broker *broker = ctx;
    ASSERT(broker->quorum != NULL && call->done != NULL);
    quorum_submit(broker->quorum, call);
}

void node_quorum_cancel(void *ctx, struct api_call *call)
{
    struct broker *broker = ctx;
    quorum_cancel(broker->quorum, call);
}
