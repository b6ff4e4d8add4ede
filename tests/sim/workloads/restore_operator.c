/* Restores one topic, and compares the cluster's reports with the plan.
 *
 * Invariant: a restore can be repeated, names a missing object and counts the transactions that
 * it aborts. After a take-over, the source can be removed. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "broker/metadata/image.h"
#include "common/wire/messages/claim_prefix.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/describe_restores.h"
#include "common/wire/messages/restore_topic.h"
#include "common/wire/messages/take_over_topic.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/disaster.h"

enum { THINK_MS = 300, TIMEOUT_MS = 4000, REPEAT_PERCENT = 15 };

struct restore_operator {
    struct actor actor;
    struct restore_plan *plan;
    bool in_flight;
    bool has_seen_gap;
    bool borrows; /* RestoreTopic starts no take-over. */
    bool is_taking_over;
    bool has_trimmed;
    struct uuid topic_id; /* Zero until RestoreTopic has succeeded. */
    struct err_text status;
};

static bool names_full_broker(const struct restore_operator *self)
{
    static const char prefix[] = "disk space: broker ";
    const char *at = strstr(self->status.text, prefix);
    return at != NULL &&
           self->actor.simulation->servers[strtol(at + strlen(prefix), NULL, 10) - 1].disk.was_full;
}

static void check_error(struct restore_operator *self, int16_t error, struct wire_str message)
{
    err_set(&self->status, "%s: %.*s", kafka_error_name(error), MAX(message.size, 0),
            message.size > 0 ? message.data : "");
    /* Brokers that have not registered yet make the replication factor too high, and their release
     * is unknown. */
    if (error == KAFKA_CORRUPT_MESSAGE ||
        (error != KAFKA_NONE && !kafka_error_retriable(error) &&
         !exempt(EXEMPT_RESTORE_WITH_FULL_DISK, names_full_broker(self)) &&
         !exempt(EXEMPT_UNREGISTERED_BROKERS, error == KAFKA_INVALID_REPLICATION_FACTOR ||
                                                  error == KAFKA_UNSUPPORTED_VERSION))) {
        report_violation(&self->actor.simulation->status, "a request for %s failed with %s",
                         self->plan->topic->name, self->status.text);
    }
}

static void on_restored(struct restore_operator *self, struct call *call,
                        const struct restore_topic_response *response)
{
    struct simulation *run = self->actor.simulation;
    struct run_status *status = &run->status;
    const struct restore_plan *plan = self->plan;
    bool must_fail = plan->missing_key[0] != '\0' && !self->has_seen_gap;
    if (must_fail && response->error_code == KAFKA_CORRUPT_MESSAGE &&
        strstr(wire_str_dup(&call->arena, response->error_message), plan->missing_key) != NULL) {
        self->has_seen_gap = true;
    } else if (response->error_code != KAFKA_NONE) {
        check_error(self, response->error_code, response->error_message);
    } else if (must_fail) {
        report_violation(status, "a restore hides the loss of %s", plan->missing_key);
    } else if (uuid_equal(&response->topic_id, &plan->source_id) ||
               (!uuid_is_zero(&self->topic_id) &&
                !(uuid_equal(&response->topic_id, &self->topic_id) && response->is_repeated))) {
        report_violation(status, "the restore of %s has returned a wrong topic id",
                         plan->topic->name);
    } else {
        run->stats->disasters[DISASTER_STAT_REPEATS] += response->is_repeated;
        self->topic_id = response->topic_id;
    }
}

static void on_described(struct restore_operator *self,
                         const struct describe_restores_response_topic *topic)
{
    struct simulation *run = self->actor.simulation;
    struct restore_plan *plan = self->plan;
    bool is_done = topic->state == RESTORE_DONE;
    int32_t borrowed_count = 0;
    err_set(&self->status, "state %d: %.*s", topic->state, topic->error_message.size,
            topic->error_message.data);
    FOR_EACH_ITEM(in, topic->partitions) {
        const struct restored_partition *expected = &plan->partitions[in->partition];
        borrowed_count += in->borrowed_segment_count;
        if (in->error_message.size > 0) {
            err_set(&self->status, "%.*s", in->error_message.size, in->error_message.data);
        }
        if (is_done &&
            (in->start_offset != expected->start_offset || in->end_offset != expected->end_offset ||
             (expected->aborted_count >= 0 ? in->aborted_count != expected->aborted_count
                                           : in->omission.size == 0))) {
            report_violation(&run->status,
                             "the restore of %s-%d reports the offsets [%lld, %lld) and %d aborted "
                             "transactions; "
                             "expected [%lld, %lld) and %d",
                             plan->topic->name, in->partition, (long long)in->start_offset,
                             (long long)in->end_offset, in->aborted_count,
                             (long long)expected->start_offset, (long long)expected->end_offset,
                             expected->aborted_count);
        }
    }
    run->stats->disasters[DISASTER_STAT_TOPICS] += is_done && !plan->is_done;
    plan->is_done |= is_done;
    self->is_taking_over |= topic->is_taking_over;
    if (self->borrows ? topic->is_taking_over && plan->sequel != SEQUEL_TAKE_OVER
                      : !topic->is_taking_over) {
        report_violation(&run->status, "the restore of %s has ignored borrow=%d", plan->topic->name,
                         self->borrows);
    }
    if (is_done && topic->is_taking_over && borrowed_count == 0 &&
        plan->sequel == SEQUEL_TAKE_OVER) {
        run->stats->disasters[DISASTER_STAT_TAKEN_OVER]++;
        plan->is_taken_over = true;
        disaster_remove_source(run, plan);
    }
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct restore_operator *self = call->ctx;
    int16_t api_key = call->request.api_key;
    self->in_flight = false;
    if (result->error != ERR_NONE) {
        return;
    }
    if (api_key == WIRE_RESTORE_TOPIC) {
        on_restored(self, call, result->response);
    } else if (api_key == WIRE_DESCRIBE_RESTORES) {
        const struct describe_restores_response *response = result->response;
        FOR_EACH_ITEM(topic, response->topics) {
            on_described(self, topic);
        }
    } else if (api_key == WIRE_TAKE_OVER_TOPIC) {
        const struct take_over_topic_response *response = result->response;
        check_error(self, response->error_code, response->error_message);
    } else if (api_key == WIRE_CLAIM_PREFIX) {
        const struct claim_prefix_response *response = result->response;
        check_error(self, response->error_code, response->error_message);
        self->actor.simulation->disaster->must_claim &= response->error_code != KAFKA_NONE;
    }
}

static struct call *begin(struct restore_operator *self, int16_t api_key, int16_t version)
{
    self->in_flight = true;
    return call_new(self->actor.client, api_key, version, on_response, self);
}

static void send_restore(struct restore_operator *self)
{
    /* The checkers need a topic that loses no records or tombstones of its own accord. */
    static const char *const configs[][2] = {{"retention.ms", "-1"},
                                             {"retention.bytes", "-1"},
                                             {"delete.retention.ms", "86400000"},
                                             {"min.insync.replicas", NULL},
                                             {"remote.log.copy.disable", NULL},
                                             {"unclean.leader.election.enable", NULL}};
    struct simulation *run = self->actor.simulation;
    const struct restore_plan *plan = self->plan;
    struct call *call = begin(self, WIRE_RESTORE_TOPIC, 0);
    struct restore_topic_request *body = call->body;
    body->key_prefix = wire_str(run->disaster->source_prefix);
    body->cluster_id = wire_str(run->disaster->source_cluster_id);
    body->topic_id = plan->source_id;
    body->borrow = self->borrows;
    body->skip_groups = run->disaster->skips_groups;
    body->name = wire_str(plan->topic->name);
    body->replication_factor = (int16_t)run->replicas;
    body->on_gap = (int8_t)(plan->missing_key[0] == '\0' || self->has_seen_gap ? plan->on_gap
                                                                               : RESTORE_GAP_FAIL);
    ITEMS_NEW(&call->arena, body->configs, ARRAY_LENGTH(configs));
    for (size_t i = 0; i < ARRAY_LENGTH(configs); i++) {
        body->configs.items[i].name = wire_str(configs[i][0]);
        body->configs.items[i].value =
            configs[i][1] != NULL ? wire_str(configs[i][1]) : WIRE_STR_NULL;
    }
    faults_on_request(run);
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

static void send_trim(struct restore_operator *self)
{
    struct simulation *run = self->actor.simulation;
    int32_t index = (int32_t)random_below(run, self->plan->partition_count);
    struct restored_partition *partition = &self->plan->partitions[index];
    int32_t leader = txn_leader(&self->actor, self->plan->topic->name, index);
    if (leader >= 0) {
        struct call *call = begin(self, WIRE_DELETE_RECORDS, 2);
        struct delete_records_request *body = call->body;
        partition->released_offset +=
            random_below(run, partition->end_offset - partition->released_offset + 1);
        body->timeout_ms = TIMEOUT_MS / 2;
        ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(self->plan->topic->name);
        *ITEMS_NEW(&call->arena, body->topics.items->partitions, 1) =
            (struct delete_records_request_partition){.partition_index = index,
                                                      .offset = partition->released_offset};
        self->has_trimmed = true;
        call_send(call, cluster_broker(leader), TIMEOUT_MS, 0);
    }
}

static void send_deletion(struct restore_operator *self)
{
    struct call *call = begin(self, WIRE_DELETE_TOPICS, 5);
    struct delete_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS / 2;
    *ITEMS_NEW(&call->arena, body->topic_names, 1) = wire_str(self->plan->topic->name);
    self->actor.simulation->stats->disasters[DISASTER_STAT_DELETED] += !self->plan->is_deleted;
    self->plan->is_deleted = true;
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

static bool is_sequel_complete(const struct restore_operator *self)
{
    const struct restore_plan *plan = self->plan;
    const struct image *image = checker_committed_image(self->actor.simulation->checker);
    switch (plan->sequel) {
    case SEQUEL_TRIM:
        return plan->topic->is_compacted ? plan->is_done : self->has_trimmed;
    case SEQUEL_TAKE_OVER:
        return plan->is_taken_over;
    case SEQUEL_DELETE:
        /* A delayed RestoreTopic may create the topic again. */
        return plan->is_deleted && image_topic_by_name(image, plan->topic->name) == NULL;
    default:
        return plan->is_done;
    }
}

static void step(struct actor *actor)
{
    struct restore_operator *self = CONTAINER_OF(actor, struct restore_operator, actor);
    struct simulation *run = actor->simulation;
    const struct restore_plan *plan = self->plan;
    bool claims = run->disaster->must_claim && plan == run->disaster->plans;
    actor_within(actor, THINK_MS);
    if (claims && !self->in_flight && random_chance(run, 30)) {
        call_send(begin(self, WIRE_CLAIM_PREFIX, 0), cluster_any(), TIMEOUT_MS, 0);
    }
    if (self->in_flight || is_sequel_complete(self)) {
        return;
    }
    bool acts = random_chance(run, plan->is_done ? 30 : 5);
    if (uuid_is_zero(&self->topic_id) ||
        (!plan->is_deleted && random_chance(run, REPEAT_PERCENT))) {
        send_restore(self);
    } else if (plan->is_deleted || (acts && plan->sequel == SEQUEL_DELETE)) {
        send_deletion(self);
    } else if (acts && plan->sequel == SEQUEL_TRIM && plan->is_done) {
        send_trim(self);
    } else if (acts && plan->sequel == SEQUEL_TAKE_OVER && !self->is_taking_over) {
        struct call *call = begin(self, WIRE_TAKE_OVER_TOPIC, 0);
        ((struct take_over_topic_request *)call->body)->name = wire_str(plan->topic->name);
        call_send(call, cluster_any(), TIMEOUT_MS, 0);
    } else {
        struct call *call = begin(self, WIRE_DESCRIBE_RESTORES, 0);
        ((struct describe_restores_request *)call->body)->topic_id = self->topic_id;
        call_send(call, cluster_any(), TIMEOUT_MS, 0);
    }
}

static bool finished(struct actor *actor)
{
    const struct restore_operator *self = CONTAINER_OF(actor, struct restore_operator, actor);
    return !self->in_flight && is_sequel_complete(self) && !actor->simulation->disaster->must_claim;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct restore_operator *self = CONTAINER_OF(actor, struct restore_operator, actor);
    snprintf(out, size, "%s with sequel %d: %s", self->plan->topic->name, self->plan->sequel,
             self->status.text);
}

static void restore_operator_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct restore_operator, actor));
}

struct actor *restore_operator_new(struct simulation *run, struct restore_plan *plan)
{
    static const struct actor_ops ops = {.step = step,
                                         .finished = finished,
                                         .writes = true,
                                         .describe = describe,
                                         .free = restore_operator_free};
    struct restore_operator *self = mem_zalloc(sizeof *self);
    self->plan = plan;
    self->borrows = random_chance(run, 50);
    actor_init(&self->actor, &ops, run, "restorer");
    return &self->actor;
}
