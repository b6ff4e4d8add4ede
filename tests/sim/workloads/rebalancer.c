/* The lifecycle of a rebalancing consumer, and its side of the consumer protocol.
 *
 * Invariant: a commit from before a partition's revocation is fenced. */
#include "tests/sim/workloads/rebalancer.h"

#include <stdio.h>

#include "common/wire/messages/consumer_group_heartbeat.h"
#include "common/wire/messages/offset_commit.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"

int32_t rebalancer_list_partitions(const struct topic_plan *topic, uint32_t mask,
                                   struct arena *arena, int32_t **partitions)
{
    int32_t count = 0;
    *partitions = arena_array(arena, (size_t)topic->partitions, sizeof **partitions);
    for (int32_t i = 0; i < topic->partitions; i++) {
        if (mask & rebalancer_mask_of(topic, &i, 1)) {
            (*partitions)[count++] = i;
        }
    }
    return count;
}

int32_t rebalancer_list_topics(const struct rebalancer *r, struct arena *arena,
                               struct wire_str **names)
{
    const struct simulation *run = r->actor.simulation;
    int32_t count = 0;
    *names = arena_array(arena, TOPICS_MAX, sizeof **names);
    for (int t = 0; t < run->topic_count; t++) {
        if (r->process.subscribed & topic_mask(&run->topics[t])) {
            (*names)[count++] = wire_str(run->topics[t].name);
        }
    }
    return count;
}

uint32_t rebalancer_mask_of(const struct topic_plan *topic, const int32_t *partitions,
                            int32_t count)
{
    uint32_t mask = 0;
    for (int32_t i = 0; i < count; i++) {
        mask |= 1U << (topic->first_part + partitions[i]);
    }
    return mask;
}

static void subscribe(struct rebalancer *r)
{
    struct simulation *run = r->actor.simulation;
    r->process.subscribed = topic_mask(&run->topics[random_below(run, run->topic_count)]);
    for (int t = 0; t < run->topic_count; t++) {
        r->process.subscribed |=
            r->is_streams || random_chance(run, 75) ? topic_mask(&run->topics[t]) : 0;
    }
    if (r->is_streams) {
        r->process.subscribed |= r->process.subscribed << STANDBY_SHIFT; /* One standby each. */
    }
    r->process.uses_regex = random_chance(run, 25);
    r->process.in_sync = false;
}

void rebalancer_restart(struct rebalancer *r)
{
    struct simulation *run = r->actor.simulation;
    struct rebalancer_process *p = &r->process;
    *p = (struct rebalancer_process){.classic = r->migrates && random_chance(run, 70)};
    p->cooperative = random_chance(run, 50);
    p->is_static = random_chance(run, 40);
    p->never_revokes = random_chance(run, 15);
    if (!p->classic) {
        snprintf(p->id, sizeof p->id, "%s-%d", r->actor.name, ++r->starts);
    }
    subscribe(r);
}

void rebalancer_send(struct rebalancer *r, struct call *call, int64_t timeout_ms)
{
    struct simulation *run = r->actor.simulation;
    r->in_flight = true;
    r->coordinator_agreed = checker_coordinators_agreed(run->checker);
    r->sent_stage = rebalancer_stage(run);
    call_send(call, cluster_coordinator(REBALANCER_GROUP), timeout_ms, sim_now_us(run->sim));
}

bool rebalancer_complete(struct rebalancer *r, int16_t error)
{
    struct rebalancer_process *p = &r->process;
    r->in_flight = false;
    sim_note(r->actor.simulation->sim, "%s (%s) at epoch %d owns %#x and receives %s",
             r->actor.name, p->id, p->epoch, p->owned, kafka_error_name(error));
    switch (error) {
    case KAFKA_NONE:
        return true;
    case KAFKA_UNKNOWN_MEMBER_ID:
    case KAFKA_FENCED_MEMBER_EPOCH:
    case KAFKA_FENCED_INSTANCE_ID:
    case KAFKA_GROUP_ID_NOT_FOUND:
    case KAFKA_ILLEGAL_GENERATION:
        p->epoch = 0;
        p->assigned = p->owned = p->revoked = 0;
        p->never_revokes = false;
        if (p->classic && error == KAFKA_UNKNOWN_MEMBER_ID) {
            p->id[0] = '\0';
        }
        break;
    case KAFKA_MEMBER_ID_REQUIRED:
    case KAFKA_REBALANCE_IN_PROGRESS:
    case KAFKA_UNRELEASED_INSTANCE_ID:
        break;
    default:
        if (!kafka_error_retriable(error)) {
            report_violation(&r->actor.simulation->status, "consumer group: %s received %s",
                             r->actor.name, kafka_error_name(error));
        }
        sim_client_forget_coordinator(r->actor.client, REBALANCER_GROUP);
        p->in_sync &= p->classic; /* A classic member does not rejoin after a failed heartbeat. */
        return false;
    }
    p->in_sync = false;
    return false;
}

void rebalancer_accept(struct rebalancer *r, const struct call *call, int32_t epoch,
                       bool reported_owned)
{
    struct rebalancer_process *p = &r->process;
    r->actor.simulation->stats->rebalances += epoch != p->epoch;
    p->epoch = epoch;
    p->owned |= p->assigned;
    if (epoch == p->revoked_epoch) {
        /* Between two target assignments, a member can drop a topic and subscribe to it again. It
         * then owns the partitions in the same epoch, and may commit them (KIP-1251; Kafka 4.3.1's
         * CurrentAssignmentBuilder and ConsumerGroup.validateOffsetCommit). */
        p->revoked &= ~p->assigned;
    }
    p->in_sync = true;
    p->revocation_unreported &= !reported_owned;
    r->confirmed_stage = r->sent_stage;
    ownership_confirm(r, call->sent_us);
}

static uint32_t
mask_of_assignment(const struct rebalancer *r,
                   const struct consumer_group_heartbeat_response_assignment *assignment)
{
    const struct simulation *run = r->actor.simulation;
    uint32_t mask = 0;
    for (int32_t i = 0; i < assignment->topic_partitions.count; i++) {
        const struct consumer_group_heartbeat_response_topic *topic =
            &assignment->topic_partitions.items[i];
        for (int t = 0; t < run->topic_count; t++) {
            if (uuid_equal(&r->topic_ids[t], &topic->topic_id)) {
                mask |= rebalancer_mask_of(&run->topics[t], topic->partitions.items,
                                           topic->partitions.count);
            }
        }
    }
    return mask;
}

static void on_heartbeat(struct call *call, const struct client_result *result)
{
    struct rebalancer *r = call->ctx;
    struct rebalancer_process *p = &r->process;
    const struct consumer_group_heartbeat_request *request = call->body;
    const struct consumer_group_heartbeat_response *response = result->response;
    bool succeeded = rebalancer_complete(r, RESPONSE_ERROR(result, response));
    if (request->member_epoch < 0) {
        rebalancer_restart(r);
    } else if (succeeded) {
        p->assigned = response->assignment != NULL ? mask_of_assignment(r, response->assignment)
                                                   : p->assigned;
        rebalancer_accept(r, call, response->member_epoch, request->topic_partitions.count >= 0);
    }
}

static void fill_subscription(const struct rebalancer *r, struct call *call)
{
    struct consumer_group_heartbeat_request *body = call->body;
    int32_t count = rebalancer_list_topics(r, &call->arena, &body->subscribed_topic_names.items);
    const char *regex = "";
    for (int32_t i = 0; r->process.uses_regex && i < count; i++) {
        regex =
            arena_printf(&call->arena, "%s|%s", regex, body->subscribed_topic_names.items[i].data);
    }
    body->subscribed_topic_names.count = r->process.uses_regex ? 0 : count;
    body->subscribed_topic_regex = wire_str(regex);
    body->server_assignor = wire_str(r->assignor);
    body->rebalance_timeout_ms = CONSUMER_TIMEOUT_MS;
}

static void heartbeat(struct rebalancer *r, int32_t epoch)
{
    if (r->is_streams) {
        rebalancer_streams_heartbeat(r, epoch);
        return;
    }
    struct simulation *run = r->actor.simulation;
    const struct rebalancer_process *p = &r->process;
    struct call *call =
        call_new(r->actor.client, WIRE_CONSUMER_GROUP_HEARTBEAT, 1, on_heartbeat, r);
    struct consumer_group_heartbeat_request *body = call->body;
    body->group_id = wire_str(REBALANCER_GROUP);
    body->member_id = wire_str(p->id);
    body->member_epoch = epoch;
    body->instance_id = wire_str(p->is_static ? r->actor.name : NULL);
    /* An occasional full heartbeat repairs the effect of a timed-out request that arrives late. */
    bool full = !p->in_sync || random_chance(run, 5);
    if (full) {
        fill_subscription(r, call);
    }
    if (full || random_chance(run, 60)) {
        struct consumer_group_heartbeat_request_topic *topics =
            arena_array(&call->arena, TOPICS_MAX, sizeof *topics);
        for (int t = 0; t < run->topic_count; t++) {
            topics[t].topic_id = r->topic_ids[t];
            topics[t].partitions.count = rebalancer_list_partitions(
                &run->topics[t], p->owned, &call->arena, &topics[t].partitions.items);
        }
        body->topic_partitions.items = topics;
        body->topic_partitions.count = p->owned != 0 ? run->topic_count : 0;
    }
    rebalancer_send(r, call, REBALANCER_TIMEOUT_MS);
}

static void on_late_commit(struct call *call, const struct client_result *result)
{
    struct rebalancer *r = call->ctx;
    const struct offset_commit_response *response = result->response;
    r->in_flight = false;
    if (result->error == ERR_NONE &&
        response->topics.items->partitions.items->error_code == KAFKA_NONE &&
        !exempt(EXEMPT_LOST_GROUP_STATE,
                excused_losses_affect_group(r->actor.simulation, REBALANCER_GROUP))) {
        report_violation(&r->actor.simulation->status,
                         "consumer group: %s, now at epoch %d, committed a partition at epoch %d, "
                         "in which it revoked it",
                         r->process.id, r->process.epoch, r->process.revoked_epoch);
    }
}

/* Imitates a commit that was delayed until after the partition's revocation. It must be fenced. */
static void commit_late(struct rebalancer *r)
{
    struct call *call = call_new(r->actor.client, WIRE_OFFSET_COMMIT, 9, on_late_commit, r);
    struct offset_commit_request *body = call->body;
    struct offset_commit_request_topic *topic = arena_alloc(&call->arena, sizeof *topic);
    struct offset_commit_request_partition *offset = arena_alloc(&call->arena, sizeof *offset);
    uint32_t regained = r->process.revoked & r->process.assigned;
    const struct topic_plan *plan = simulation_topic_of(
        r->actor.simulation, __builtin_ctz(regained != 0 ? regained : r->process.revoked),
        &offset->partition_index);
    *topic = (struct offset_commit_request_topic){.name = wire_str(plan->name),
                                                  .partitions = {offset, 1}};
    body->group_id = wire_str(REBALANCER_GROUP);
    body->member_id = wire_str(r->process.id);
    body->generation_id_or_member_epoch = r->process.revoked_epoch;
    body->topics.items = topic;
    body->topics.count = 1;
    r->process.revoked = 0;
    rebalancer_send(r, call, REBALANCER_TIMEOUT_MS);
}

static void misbehave(struct rebalancer *r)
{
    struct simulation *run = r->actor.simulation;
    struct rebalancer_process *p = &r->process;
    int64_t choice = random_below(run, 6);
    if (choice == 0) {
        /* After a long pause, the process carries on as a zombie. */
        actor_within(&r->actor, 3 * CONSUMER_TIMEOUT_MS);
    } else if (choice == 1) {
        rebalancer_restart(r);
    } else if (choice == 2 || p->classic) {
        subscribe(r);
    } else {
        p->owned = 0;
        heartbeat(r, p->is_static ? -2 : -1);
    }
}

static bool find_topics(struct rebalancer *r)
{
    const struct simulation *run = r->actor.simulation;
    for (int t = 0; t < run->topic_count; t++) {
        if (uuid_is_zero(&r->topic_ids[t])) {
            const struct route *route = sim_client_route(r->actor.client, run->topics[t].name);
            if (route == NULL) {
                return false;
            }
            r->topic_ids[t] = route->id;
        }
    }
    return true;
}

static void step(struct actor *actor)
{
    struct rebalancer *r = CONTAINER_OF(actor, struct rebalancer, actor);
    struct rebalancer_process *p = &r->process;
    struct simulation *run = actor->simulation;
    actor_within(actor, run->recovering ? 800 : 250);
    if (r->in_flight || !find_topics(r)) {
        return;
    }
    if (!run->recovering && random_chance(run, 6)) {
        misbehave(r);
    } else if (p->classic) {
        rebalancer_classic_step(r);
    } else if (run->recovering && r->migrates && run->seed % 2 == 0) {
        /* Once all are classic, the last expiry downgrades the group, and no join follows. */
        rebalancer_restart(r);
    } else if (p->revoked != 0 && p->epoch > p->revoked_epoch &&
               random_chance(run, (p->revoked & p->assigned) != 0 ? 100 : 2)) {
        commit_late(r);
    } else {
        if (p->owned != p->assigned && !p->never_revokes && random_chance(run, 50)) {
            p->revoked = p->owned & ~p->assigned & ACTIVE_MASK;
            p->revoked_epoch = p->epoch;
            p->revocation_unreported = true;
            p->owned = p->assigned;
        }
        heartbeat(r, p->epoch);
    }
}

static bool finished(struct actor *actor)
{
    return ownership_converged(CONTAINER_OF(actor, struct rebalancer, actor));
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct rebalancer *r = CONTAINER_OF(actor, struct rebalancer, actor);
    size_t used = (size_t)snprintf(out, size, "the group has not converged");
    for (int i = 0; i < REBALANCERS && used < size; i++, r = r->next) {
        const struct rebalancer_process *p = &r->process;
        used += (size_t)snprintf(out + used, size - used, "; %s epoch %d owns %#x of %#x",
                                 p->classic      ? "classic"
                                 : r->is_streams ? "streams"
                                                 : "consumer",
                                 p->epoch, p->owned, p->subscribed);
    }
}

static void rebalancer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct rebalancer, actor));
}

static const struct actor_ops ops = {
    .step = step, .finished = finished, .describe = describe, .free = rebalancer_free};

struct actor *rebalancer_new(struct simulation *run, int index)
{
    struct rebalancer *r = mem_zalloc(sizeof *r);
    char name[24];
    snprintf(name, sizeof name, "rebalancer%d", index);
    actor_init(&r->actor, &ops, run, name);
    r->next = r;
    r->is_streams = random_chance(run, 35);
    r->host = index % (REBALANCERS - 1);
    r->migrates = !r->is_streams && random_chance(run, 50);
    r->assignor = random_chance(run, 30) ? "range" : "uniform";
    if (index > 0) {
        struct rebalancer *previous =
            CONTAINER_OF(run->actors[run->actor_count - 1], struct rebalancer, actor);
        r->is_streams = previous->is_streams;
        r->migrates = previous->migrates;
        r->next = previous->next;
        previous->next = r;
    }
    rebalancer_restart(r);
    return &r->actor;
}
