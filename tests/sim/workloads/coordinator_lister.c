/* Lists groups and transactions, and describes the KIP-848 group, while they change and move.
 *
 * Invariant: target assignments never overlap, and a listing names no group or transactional id
 * twice. */
#include "broker/coordinator/runtime/coordinator.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/list_transactions.h"
#include "tests/sim/workloads/rebalancer.h"

enum { THINK_MS = 1000, FILTER_ENTRIES_MAX = 10 };

static void check_distinct(struct actor *actor, struct wire_str a, struct wire_str b)
{
    if (wire_str_equal(a, b)) {
        report_violation(&actor->simulation->status, "listing: %.*s appears twice", a.size, a.data);
    }
}

static void on_groups(struct call *call, const struct client_result *result)
{
    const struct list_groups_response *response = result->response;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->groups.count; i++) {
        for (int32_t j = 0; j < i; j++) {
            check_distinct(call->ctx, response->groups.items[i].group_id,
                           response->groups.items[j].group_id);
        }
    }
}

static void on_transactions(struct call *call, const struct client_result *result)
{
    const struct list_transactions_response *response = result->response;
    for (int32_t i = 0; result->error == ERR_NONE && i < response->transaction_states.count; i++) {
        for (int32_t j = 0; j < i; j++) {
            check_distinct(call->ctx, response->transaction_states.items[i].transactional_id,
                           response->transaction_states.items[j].transactional_id);
        }
    }
}

static uint32_t mask_of(const struct simulation *run,
                        const struct consumer_group_describe_response_assignment *assignment)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < assignment->topic_partitions.count; i++) {
        const struct consumer_group_describe_response_topic *topic =
            &assignment->topic_partitions.items[i];
        for (int t = 0; t < run->topic_count; t++) {
            if (wire_str_is(topic->topic_name, run->topics[t].name)) {
                mask |= rebalancer_mask_of(&run->topics[t], topic->partitions.items,
                                           topic->partitions.count);
            }
        }
    }
    return mask;
}

static void on_description(struct call *call, const struct client_result *result)
{
    struct actor *actor = call->ctx;
    const struct consumer_group_describe_response *response = result->response;
    if (result->error != ERR_NONE || response->groups.items->error_code != KAFKA_NONE) {
        sim_client_forget_coordinator(actor->client, REBALANCER_GROUP);
        return;
    }
    const struct consumer_group_describe_response_group *group = response->groups.items;
    uint32_t targets = 0;
    for (int32_t i = 0; i < group->members.count; i++) {
        uint32_t mask = mask_of(actor->simulation, &group->members.items[i].target_assignment);
        if ((targets & mask) != 0) {
            report_violation(&actor->simulation->status,
                             "consumer group: partitions %#x are in two targets of epoch %d",
                             targets & mask, group->assignment_epoch);
        }
        targets |= mask;
    }
}

/* The filters have a varying length, so that the slices end at different items. */
static void step(struct actor *actor)
{
    struct simulation *run = actor->simulation;
    int64_t choice = random_below(run, 3);
    int64_t filter_count = random_below(run, FILTER_ENTRIES_MAX);
    if (choice == 0) {
        struct call *call = call_new(actor->client, WIRE_LIST_GROUPS, 5, on_groups, actor);
        struct list_groups_request *body = call->body;
        ALLOC_ITEMS(&call->arena, body->types_filter, filter_count);
        for (int32_t i = 0; i < filter_count; i++) {
            body->types_filter.items[i] = wire_str(i % 2 == 0 ? "classic" : "consumer");
        }
        call_send(call, cluster_any(), REBALANCER_TIMEOUT_MS, 0);
    } else if (choice == 1) {
        struct call *call =
            call_new(actor->client, WIRE_LIST_TRANSACTIONS, 2, on_transactions, actor);
        struct list_transactions_request *body = call->body;
        ALLOC_ITEMS(&call->arena, body->state_filters, filter_count);
        for (int32_t i = 0; i < filter_count; i++) {
            body->state_filters.items[i] = wire_str(i % 2 == 0 ? "Ongoing" : "CompleteCommit");
        }
        body->transactional_id_pattern = wire_str("txn.*");
        call_send(call, cluster_any(), REBALANCER_TIMEOUT_MS, 0);
    } else {
        struct call *call =
            call_new(actor->client, WIRE_CONSUMER_GROUP_DESCRIBE, 1, on_description, actor);
        struct consumer_group_describe_request *body = call->body;
        *ALLOC_ITEMS(&call->arena, body->group_ids, 1) = wire_str(REBALANCER_GROUP);
        call_send(call, cluster_coordinator(REBALANCER_GROUP), REBALANCER_TIMEOUT_MS,
                  sim_now_us(run->sim));
    }
    if (!run->recovering) {
        actor_within(actor, THINK_MS);
    }
}

static bool finished(struct actor *actor)
{
    (void)actor;
    return true;
}

static void lister_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(actor);
}

struct actor *coordinator_lister_new(struct simulation *run)
{
    static const struct actor_ops ops = {.step = step, .finished = finished, .free = lister_free};
    struct actor *actor = mem_zalloc(sizeof *actor);
    actor_init(actor, &ops, run, "lister");
    return actor;
}
