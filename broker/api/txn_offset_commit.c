/* TxnOffsetCommit. The group's __consumer_offsets partition is verified like a partition of a
 * Produce request, and the group coordinator then stores the offsets or reports the failure. */
#include "broker/api/handlers.h"
#include "broker/coordinator/group/group.h"
#include "broker/coordinator/transaction/verification.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/txn_offset_commit.h"

struct txn_offset_commit {
    struct request *request;
    struct txn_verification verification;
    struct txn_verified_partition partition;
};

static void submit(struct request *request, enum kafka_error error)
{
    struct coordinator_call *call = api_coordinator_call(request);
    call->rejection = error;
    groups_submit(request->api->groups, call);
}

static void on_verified(struct txn_verification *verification)
{
    struct txn_offset_commit *commit =
        CONTAINER_OF(verification, struct txn_offset_commit, verification);
    struct request *request = commit->request;
    enum kafka_error error = commit->partition.error;
    submit(request, error == KAFKA_NOT_LEADER_OR_FOLLOWER || error == KAFKA_KAFKA_STORAGE_ERROR
                        ? KAFKA_NOT_COORDINATOR
                        : error);
}

static void on_cancel(struct request *request)
{
    txn_verification_cancel(request->state);
}

static bool names_existing_partition(const struct request *request)
{
    const struct txn_offset_commit_request *body = request->body;
    FOR_EACH_ITEM(in, body->topics) {
        const struct image_topic *topic = api_topic(request->api->image, in->name, &in->topic_id);
        for (int32_t j = 0; topic != NULL && j < in->partitions.count; j++) {
            int32_t partition = in->partitions.items[j].partition_index;
            if (partition >= 0 && partition < topic->partition_count) {
                return true;
            }
        }
    }
    return false;
}

void api_txn_offset_commit(struct request *request)
{
    const struct txn_offset_commit_request *body = request->body;
    struct api_context *api = request->api;
    int16_t version = request->header.api_version;
    enum kafka_error error;
    const struct coordinator_shard *shard =
        coordinator_shard_for(groups_coordinator(api->groups), body->group_id, &error);
    if (shard == NULL || !names_existing_partition(request)) {
        /* A request that stores nothing must not begin a transaction. */
        submit(request, shard == NULL ? error : KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
        return;
    }
    struct txn_offset_commit *commit = arena_alloc(&request->arena, sizeof *commit);
    *commit =
        (struct txn_offset_commit){.request = request,
                                   .verification = {.transactional_id = body->transactional_id,
                                                    .producer_id = body->producer_id,
                                                    .producer_epoch = body->producer_epoch,
                                                    .level = version >= 5   ? TXN_CLIENT_V2
                                                             : version == 4 ? TXN_CLIENT_ABORTABLE
                                                                            : TXN_CLIENT_ORIGINAL,
                                                    .partitions = &commit->partition,
                                                    .count = 1,
                                                    .done = on_verified},
                                   .partition = {.topic_id = *replica_topic_id(shard->replica),
                                                 .partition = shard->partition}};
    request->state = &commit->verification;
    request->cancel = on_cancel;
    if (txn_verify(api->transactions, &commit->verification)) {
        on_verified(&commit->verification);
    }
}
