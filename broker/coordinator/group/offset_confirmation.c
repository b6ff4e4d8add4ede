#include "broker/coordinator/group/offset_confirmation.h"

#include "broker/coordinator/group/group_internal.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/statistics.h"

/* Every failure is NOT_COORDINATOR, as Kafka reports a timeout (KAFKA-17267). Java clients before
 * 3.9 and aiokafka do not retry an OffsetFetch after COORDINATOR_NOT_AVAILABLE.
 *
 * Each partition repeats the error. Version 1 has no other place for it, and a client that found
 * neither an offset nor an error there would apply auto.offset.reset. */
static void fail_response(void *part, enum kafka_error error UNUSED)
{
    struct offset_fetch_response *response = part;
    response->error_code = KAFKA_NOT_COORDINATOR;
    FOR_EACH_ITEM(topic, response->topics) {
        FOR_EACH_MUTABLE(partition, topic->partitions.items, topic->partitions.count) {
            *partition = (struct offset_fetch_response_partition){
                partition->partition_index, -1, -1, wire_str(""), KAFKA_NOT_COORDINATOR};
        }
    }
}

static void fail_group(void *part, enum kafka_error error UNUSED)
{
    struct offset_fetch_response_group *group = part;
    group->error_code = KAFKA_NOT_COORDINATOR;
    group->topics.count = 0;
}

static void mark_unconfirmed(void *is_unconfirmed, enum kafka_error error UNUSED)
{
    *(bool *)is_unconfirmed = true;
}

/* Like a commit, an OffsetFetch waits for a failed follower to leave the ISR. While a silent host
 * keeps __consumer_offsets below its minimum, each takes two to four seconds. */
void offset_confirmation_await(struct coordinator_call *call, struct coordinator_shard *shard,
                               int32_t index)
{
    struct offset_fetch_response *response = call->response;
    const struct offset_fetch_request *request = call->request;
    struct offset_fetch_response_group *group =
        call->api_version >= 8 ? &response->groups.items[index] : NULL;
    int32_t timeout_ms = shard->coordinator->commit_timeout_ms;
    if (request->confirmation == OFFSET_CONFIRMATION_SKIPPED) {
        return;
    }
    if (group == NULL) {
        coordinator_call_await_leadership(call, shard, timeout_ms, fail_response, response);
    } else if (request->confirmation == OFFSET_CONFIRMATION_OPTIONAL) {
        coordinator_call_await_leadership(call, shard, OFFSET_CONFIRMATION_WAIT_MS,
                                          mark_unconfirmed, &group->is_unconfirmed);
    } else {
        coordinator_call_await_leadership(call, shard, timeout_ms, fail_group, group);
    }
}

struct shard_confirmation {
    struct coordinator_wait wait;
    struct offset_confirmation_round *round;
    int32_t partition;
    struct shard_confirmation *next;
};

static void on_shard_decided(struct coordinator_wait *wait, enum kafka_error error)
{
    const struct shard_confirmation *shard = CONTAINER_OF(wait, struct shard_confirmation, wait);
    struct offset_confirmation_round *round = shard->round;
    ASSERT(round->pending_count > 0);
    round->is_confirmed[shard->partition] = error == KAFKA_NONE;
    if (--round->pending_count == 0) {
        round->done(round);
    }
}

bool offset_confirmation_begin_round(struct offset_confirmation_round *round, struct groups *groups,
                                     struct arena *arena)
{
    ASSERT(round->shards == NULL && round->pending_count == 0);
    round->partition_count = groups->coordinator.partition_count;
    round->is_confirmed = arena_array(arena, (size_t)round->partition_count + 1, sizeof(bool));
    round->pending_count = 1; /* A shard without followers is confirmed within the loop. */
    for (struct coordinator_shard *shard = groups->coordinator.shards; shard != NULL;
         shard = shard->hh.next) {
        if (shard->state == SHARD_ACTIVE && shard->partition < round->partition_count) {
            struct shard_confirmation *entry = arena_alloc(arena, sizeof *entry);
            *entry = (struct shard_confirmation){
                {.done = on_shard_decided}, round, shard->partition, round->shards};
            round->shards = entry;
            round->pending_count++;
            coordinator_await_leadership(shard, &entry->wait, OFFSET_CONFIRMATION_WAIT_MS);
        }
    }
    return --round->pending_count == 0;
}

void offset_confirmation_cancel_round(struct offset_confirmation_round *round)
{
    for (struct shard_confirmation *shard = round->shards; shard != NULL; shard = shard->next) {
        coordinator_wait_cancel(&shard->wait);
    }
    round->pending_count = 0;
}

bool offset_confirmation_covers(const struct offset_confirmation_round *round, int32_t partition)
{
    return partition >= 0 && partition < round->partition_count && round->is_confirmed[partition];
}
