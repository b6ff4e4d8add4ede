/* A rebalancing member's side of the streams protocol (KIP-1071).
 *
 * Each topic is the source of one stateful subtopology, so its partitions stand for the tasks. The
 * broker must create the first subtopology's changelog; the others use their sources. */
#include "broker/coordinator/runtime/coordinator.h"
#include "common/wire/messages/streams_group_heartbeat.h"
#include "tests/sim/workloads/rebalancer.h"

typedef struct streams_group_heartbeat_request_task_ids reported_tasks;

static uint32_t mask_of_tasks(const struct simulation *run,
                              const struct streams_group_heartbeat_response_task_ids *tasks,
                              int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++) {
        mask |= rebalancer_mask_of(&run->topics[tasks[i].subtopology_id.data[0] - '0'],
                                   tasks[i].partitions.items, tasks[i].partitions.count);
    }
    return mask;
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct rebalancer *r = call->ctx;
    struct rebalancer_process *p = &r->process;
    const struct simulation *run = r->actor.simulation;
    const struct streams_group_heartbeat_request *request = call->body;
    const struct streams_group_heartbeat_response *response = result->response;
    bool succeeded = rebalancer_complete(r, RESPONSE_ERROR(result, response));
    if (request->member_epoch < 0) {
        rebalancer_restart(r);
    } else if (succeeded) {
        if (response->active_tasks.count >= 0) {
            uint32_t active =
                mask_of_tasks(run, response->active_tasks.items, response->active_tasks.count);
            p->assigned =
                active |
                mask_of_tasks(run, response->standby_tasks.items, response->standby_tasks.count)
                    << STANDBY_SHIFT;
            p->owned &= ~(active << STANDBY_SHIFT); /* A standby is promoted in place. */
        }
        rebalancer_accept(r, call, response->member_epoch, request->active_tasks.count >= 0);
    }
}

static struct wire_str subtopology_id(struct arena *arena, int topic)
{
    return wire_str(arena_printf(arena, "%d", topic));
}

static void fill_join(const struct rebalancer *r, struct call *call)
{
    const struct simulation *run = r->actor.simulation;
    struct streams_group_heartbeat_request *body = call->body;
    body->rebalance_timeout_ms = CONSUMER_TIMEOUT_MS;
    body->process_id = wire_str(arena_printf(&call->arena, "process%d", r->host));
    body->topology = arena_alloc(&call->arena, sizeof *body->topology);
    ALLOC_ITEMS(&call->arena, body->topology->subtopologies, run->topic_count);
    for (int t = 0; t < run->topic_count; t++) {
        struct streams_group_heartbeat_request_subtopology *sub =
            &body->topology->subtopologies.items[t];
        sub->subtopology_id = subtopology_id(&call->arena, t);
        *ALLOC_ITEMS(&call->arena, sub->source_topics, 1) = wire_str(run->topics[t].name);
        *ALLOC_ITEMS(&call->arena, sub->state_changelog_topics, 1) =
            (struct streams_group_heartbeat_request_topic_info){
                .name = wire_str(t == 0 ? REBALANCER_CHANGELOG : run->topics[t].name),
                .replication_factor = 1};
    }
}

static int32_t list_tasks(const struct simulation *run, uint32_t mask, struct arena *arena,
                          reported_tasks **tasks)
{
    int32_t count = 0;
    *tasks = arena_array(arena, TOPICS_MAX, sizeof **tasks);
    for (int t = 0; t < run->topic_count; t++) {
        reported_tasks *entry = &(*tasks)[count];
        entry->subtopology_id = subtopology_id(arena, t);
        entry->partitions.count =
            rebalancer_list_partitions(&run->topics[t], mask, arena, &entry->partitions.items);
        count += entry->partitions.count > 0;
    }
    return count;
}

void rebalancer_streams_heartbeat(struct rebalancer *r, int32_t epoch)
{
    struct simulation *run = r->actor.simulation;
    const struct rebalancer_process *p = &r->process;
    struct call *call = call_new(r->actor.client, WIRE_STREAMS_GROUP_HEARTBEAT, 1, on_heartbeat, r);
    struct streams_group_heartbeat_request *body = call->body;
    body->group_id = wire_str(REBALANCER_GROUP);
    body->member_id = wire_str(p->id);
    body->member_epoch = epoch;
    body->instance_id = wire_str(p->is_static ? r->actor.name : NULL);
    if (epoch == 0) {
        fill_join(r, call);
    }
    if (!p->in_sync || random_chance(run, 60)) {
        body->active_tasks.count =
            list_tasks(run, p->owned, &call->arena, &body->active_tasks.items);
        body->standby_tasks.count =
            list_tasks(run, p->owned >> STANDBY_SHIFT, &call->arena, &body->standby_tasks.items);
        body->warmup_tasks.count = 0;
    }
    rebalancer_send(r, call, REBALANCER_TIMEOUT_MS);
}
