/* Configures the share group, and polls its start offsets and lags. Whatever the brokers report as
 * done is checked against the members' history. The workload finishes when there is no lag. */
#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/workloads/share_group.h"

enum { THINK_MS = 1000, FINAL_THINK_MS = 200, FINAL_FETCHES = 3, RESOURCE_GROUP = 32 };

static const char reset_config[] = "share.auto.offset.reset";

struct share_admin {
    struct actor actor;
    bool in_flight;
    bool is_configured;
    bool has_dead_letters;
    /* The request in flight: its pass (see simulation_pass), or 0 if a stale broker may answer. */
    int sent_pass;
    struct progress {
        int64_t checked_offset;
        int64_t start_offset;
        int64_t lag;
        int drained_pass;
    } parts[SHARE_PARTS_MAX];
};

struct share_workload *share_workload_new(struct simulation *run)
{
    struct share_workload *workload = mem_zalloc(sizeof *workload);
    workload->part_count = run->transactions != NULL ? TXN_PARTS : run->topics[0].partitions;
    for (int i = 0; i < workload->part_count; i++) {
        workload->parts[i] = run->transactions != NULL
                                 ? txn_parts[i]
                                 : (struct txn_part){run->topics[0].name, i, false};
    }
    workload->lock_duration_ms = 1000 + random_below(run, 1500);
    /* A high limit leaves the checker fewer excuses for a record that is done. */
    workload->delivery_limit = random_chance(run, 60) ? 10 : 2 + (int)random_below(run, 4);
    workload->history =
        share_history_new(&run->status, workload->lock_duration_ms, workload->delivery_limit);
    return workload;
}

void share_workload_free(struct share_workload *workload)
{
    if (workload != NULL) {
        share_history_free(workload->history);
        mem_free(workload);
    }
}

bool share_group_is_configured(const struct server *server)
{
    return server->broker != NULL && image_config_value(server->broker->image, IMAGE_RESOURCE_GROUP,
                                                        SHARE_GROUP, reset_config) != NULL;
}

void share_group_check_skipped(struct simulation *run, int part, int64_t offset, const char *how)
{
    const struct txn_part *data = &run->shares->parts[part];
    if (share_history_has_lost_state(run->shares->history, part) ||
        excused_losses_overlap(run, data->topic, data->partition, offset, offset + 1)) {
        return;
    }
    if (run->transactions != NULL) {
        sim_note(run->sim, "share group: offset %lld of partition %d %s", (long long)offset, part,
                 how);
        txn_history_skipped(run->transactions, part, offset, offset + 1);
    } else {
        report_violation(&run->status, "share group: offset %lld of partition %d %s",
                         (long long)offset, part, how);
    }
}

static void on_configured(struct call *call, const struct client_result *result)
{
    struct share_admin *admin = call->ctx;
    const struct incremental_alter_configs_response *response = result->response;
    admin->in_flight = false;
    admin->is_configured =
        result->error == ERR_NONE && response->responses.items->error_code == KAFKA_NONE;
}

static void configure(struct share_admin *admin)
{
    const char *const configs[][2] = {
        {reset_config, "earliest"},
        {"share.isolation.level",
         admin->actor.simulation->transactions != NULL ? "read_committed" : "read_uncommitted"},
        {"errors.deadletterqueue.copy.record.enable", "true"},
        {"errors.deadletterqueue.topic.name", "dlq.queue"}};
    struct call *call =
        call_new(admin->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_configured, admin);
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *group =
        ALLOC_ITEMS(&call->arena, body->resources, 1);
    group->resource_type = RESOURCE_GROUP;
    group->resource_name = wire_str(SHARE_GROUP);
    ALLOC_ITEMS(&call->arena, group->configs, admin->has_dead_letters ? 4 : 2);
    for (int32_t i = 0; i < group->configs.count; i++) {
        group->configs.items[i].name = wire_str(configs[i][0]);
        group->configs.items[i].value = wire_str(configs[i][1]);
    }
    call_send(call, cluster_any(), SHARE_REQUEST_TIMEOUT_MS, 0);
}

static void check_progress(struct share_admin *admin, int part,
                           const struct describe_share_group_offsets_response_partition *in)
{
    struct simulation *run = admin->actor.simulation;
    struct progress *progress = &admin->parts[part];
    int64_t done_offset = in->start_offset;
    int64_t end_offset = run->transactions != NULL ? txn_history_end_offset(run->transactions, part)
                                                   : client_history_end_offset(run->history, part);
    progress->start_offset = in->start_offset;
    progress->lag = in->lag;
    if (admin->sent_pass > 0 && (in->lag == 0 || end_offset == 0)) {
        progress->drained_pass = admin->sent_pass;
        done_offset = end_offset;
    }
    for (; progress->checked_offset < done_offset; progress->checked_offset++) {
        if (!share_history_may_be_done(run->shares->history, part, progress->checked_offset)) {
            share_group_check_skipped(run, part, progress->checked_offset,
                                      "is done, but was not acknowledged and is within the limit");
        }
    }
}

static void on_described(struct call *call, const struct client_result *result)
{
    struct share_admin *admin = call->ctx;
    const struct share_workload *workload = admin->actor.simulation->shares;
    const struct describe_share_group_offsets_response *response = result->response;
    admin->in_flight = false;
    if (result->error != ERR_NONE || response->groups.items->error_code != KAFKA_NONE) {
        sim_client_forget_coordinator(admin->actor.client, SHARE_GROUP);
        return;
    }
    for (int32_t t = 0; t < response->groups.items->topics.count; t++) {
        const struct describe_share_group_offsets_response_topic *topic =
            &response->groups.items->topics.items[t];
        for (int32_t p = 0; p < topic->partitions.count; p++) {
            for (int part = 0; part < workload->part_count; part++) {
                if (wire_str_is(topic->topic_name, workload->parts[part].topic) &&
                    topic->partitions.items[p].partition_index == workload->parts[part].partition &&
                    topic->partitions.items[p].error_code == KAFKA_NONE) {
                    check_progress(admin, part, &topic->partitions.items[p]);
                }
            }
        }
    }
}

/* A replaced leader's high watermark could give a lag of 0 too early. */
static bool is_metadata_agreed(const struct simulation *run)
{
    for (int i = 0; i < run->broker_count; i++) {
        if (!server_is_absent(&run->servers[i]) &&
            checker_delivered(run->checker, &run->servers[i]) != checker_committed(run->checker)) {
            return false;
        }
    }
    return true;
}

static void describe_offsets(struct share_admin *admin)
{
    struct simulation *run = admin->actor.simulation;
    struct call *call =
        call_new(admin->actor.client, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, 1, on_described, admin);
    struct describe_share_group_offsets_request *body = call->body;
    ALLOC_ITEMS(&call->arena, body->groups, 1)->group_id = wire_str(SHARE_GROUP);
    body->groups.items->topics.count = -1;
    admin->sent_pass = is_metadata_agreed(run) ? simulation_pass(run) : 0;
    call_send(call, cluster_coordinator(SHARE_GROUP), 2 * SHARE_REQUEST_TIMEOUT_MS, 0);
}

/* Returns a partition that is not finished, or -1. */
static int unfinished_part(const struct share_admin *admin)
{
    const struct simulation *run = admin->actor.simulation;
    for (int part = 0; part < run->shares->part_count; part++) {
        if ((admin->parts[part].drained_pass < 1 + run->final_crash_done ||
             (run->final_crash_done && run->shares->final_fetches[part] < FINAL_FETCHES)) &&
            !share_history_has_lost_state(run->shares->history, part)) {
            return part;
        }
    }
    return -1;
}

static void step(struct actor *actor)
{
    struct share_admin *admin = CONTAINER_OF(actor, struct share_admin, actor);
    bool is_urgent = !admin->is_configured || actor->simulation->producers_done;
    actor_within(actor, is_urgent ? FINAL_THINK_MS : THINK_MS);
    if (!admin->in_flight && unfinished_part(admin) >= 0) {
        admin->in_flight = true;
        (admin->is_configured ? describe_offsets : configure)(admin);
    }
}

static bool finished(struct actor *actor)
{
    return unfinished_part(CONTAINER_OF(actor, struct share_admin, actor)) < 0;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct share_admin *admin = CONTAINER_OF(actor, struct share_admin, actor);
    int part = unfinished_part(admin);
    snprintf(out, size, "partition %d has start offset %lld and lag %lld, and %d final fetches",
             part, (long long)admin->parts[part].start_offset, (long long)admin->parts[part].lag,
             actor->simulation->shares->final_fetches[part]);
}

static void share_admin_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct share_admin, actor));
}

struct actor *share_admin_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = share_admin_free};
    struct share_admin *admin = mem_zalloc(sizeof *admin);
    admin->has_dead_letters = random_chance(run, 30);
    actor_init(&admin->actor, &ops, run, "share-admin");
    return &admin->actor;
}
