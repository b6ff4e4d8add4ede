#include "broker/coordinator/group/offset_confirmation.h"

#include "common/wire/messages/offset_fetch.h"

static void fail_response(void *part, enum kafka_error error)
{
    struct offset_fetch_response *response = part;
    response->error_code = error;
    response->topics.count = 0;
}

static void fail_group(void *part, enum kafka_error error)
{
    struct offset_fetch_response_group *group = part;
    group->error_code = error;
    group->topics.count = 0;
}

void offset_confirmation_await(struct coordinator_call *call, struct coordinator_shard *shard,
                               int32_t index)
{
    struct offset_fetch_response *response = call->response;
    if (call->api_version < 8) {
        coordinator_call_await_leadership(call, shard, fail_response, response);
    } else {
        coordinator_call_await_leadership(call, shard, fail_group, &response->groups.items[index]);
    }
}
