/* Producer workload: sends numbered records and retries with the same sequence numbers.
 *
 * Happy path: up to QUEUE_BATCHES batches per partition are in flight and may be acknowledged in
 * any order. Only one is in flight before the first acknowledgement, because a broker accepts any
 * sequence from an unknown producer. A non-idempotent producer always sends one at a time.
 *
 * Failure modes: after any error the producer waits for the partition's in-flight batches, then
 * resends in order (KIP-98). */
#include <stdio.h>

#include "broker/server/server_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/handover.h"
#include "tests/sim/checkers/link_faults.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/checkers/new_history.h"

enum { QUEUE_BATCHES = 5, BATCH_RECORDS = 12, TIMEOUT_MS = 1500 };

struct out_batch {
    int64_t first;
    int32_t count;
    int32_t sequence;
    bool in_flight;
    bool acked;
};

/* The queue of unacknowledged batches for one partition. */
struct batch_queue {
    int part;
    const struct topic_plan *topic;
    int32_t partition;
    int64_t next;
    int32_t sequence;
    bool any_acked;   /* At least one batch has been acknowledged. */
    bool must_resend; /* Resend the queue once no batch is in flight. */
    bool has_failed;  /* A loss has left a gap in the sequence numbers, so the producer gives up. */
    struct out_batch batches[QUEUE_BATCHES];
    int count;
};

struct producer {
    struct actor actor;
    int writer;
    bool idempotent;
    int16_t acks;
    int16_t max_version;
    enum batch_codec codec;
    int64_t think_ms;
    int64_t producer_id;
    int16_t producer_epoch;
    bool id_requested;
    struct batch_queue queues[PARTS_MAX];
    int queue_count;
};

/* Identifies one partition's batch in a Produce request. */
struct sent_part {
    struct batch_queue *queue;
    int64_t first;
    int32_t led_epoch; /* The epoch in which the broker led when the request was sent, or -1. */
};

struct sent {
    int32_t broker_id; /* The broker that the request was sent to. */
    struct sent_part parts[PARTS_MAX];
    int count;
};

static struct producer *of_actor(struct actor *actor)
{
    return CONTAINER_OF(actor, struct producer, actor);
}

static struct out_batch *batch_at(struct batch_queue *queue, int64_t first)
{
    for (int i = 0; i < queue->count; i++) {
        if (queue->batches[i].first == first) {
            return &queue->batches[i];
        }
    }
    UNREACHABLE("Produce response for a batch that is not queued");
}

static void pop_acked(struct batch_queue *queue)
{
    int n = 0;
    while (n < queue->count && queue->batches[n].acked) {
        n++;
    }
    queue->count -= n;
    for (int i = 0; i < queue->count; i++) {
        queue->batches[i] = queue->batches[i + n];
    }
}

static void failed(struct sent_part *part)
{
    batch_at(part->queue, part->first)->in_flight = false;
    part->queue->must_resend = true;
}

static void acked(struct producer *p, struct sent_part *part, int64_t base_offset)
{
    struct out_batch *batch = batch_at(part->queue, part->first);
    batch->in_flight = false;
    batch->acked = true;
    part->queue->any_acked = true;
    client_history_acked(p->actor.simulation->history, p->writer, part->queue->part, batch->first,
                         batch->count, base_offset, part->led_epoch);
    pop_acked(part->queue);
}

/* Returns true if the broker is a stale leader, which lacks the batches that its successor
 * accepted. */
static bool is_stale_leader(const struct simulation *run, const struct batch_queue *queue,
                            int32_t broker_id)
{
    const struct image_partition *newest = NULL;
    for (int i = 0; i < run->server_count; i++) {
        const struct broker *broker = run->servers[i].broker;
        const struct image_topic *topic =
            broker != NULL ? image_topic_by_name(broker->image, queue->topic->name) : NULL;
        if (topic != NULL && queue->partition < topic->partition_count &&
            (newest == NULL ||
             topic->partitions[queue->partition]->leader_epoch > newest->leader_epoch)) {
            newest = topic->partitions[queue->partition];
        }
    }
    return newest != NULL && newest->leader != broker_id;
}

static void handle_result(struct producer *p, struct sent_part *part, int32_t broker_id,
                          const struct produce_response_partition_response *result)
{
    struct batch_queue *queue = part->queue;
    bool oldest = queue->count > 0 && queue->batches[0].first == part->first;
    int16_t error = result->error_code;
    if (error == KAFKA_NONE || (p->idempotent && error == KAFKA_DUPLICATE_SEQUENCE_NUMBER)) {
        acked(p, part, error == KAFKA_NONE ? result->base_offset : -1);
        return;
    }
    /* In these runs, every ISR keeps its minimum, and no fault lasts replica.lag.time.max.ms. */
    if (error == KAFKA_REQUEST_TIMED_OUT && !p->idempotent && p->actor.simulation->link_faults) {
        report_violation(
            &p->actor.simulation->status,
            "a batch without a producer id timed out in %s, so its retry is a duplicate",
            client_history_part_name(p->actor.simulation->history, queue->part));
    }
    queue->has_failed |= exempt(
        EXEMPT_SEQUENCE_AFTER_LOSS,
        error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER && oldest &&
            excused_losses_affect(p->actor.simulation, queue->topic->name, queue->partition));
    bool behind = error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER &&
                  (!oldest || queue->has_failed ||
                   exempt(EXEMPT_SEQUENCE_AFTER_LOSS,
                          lost_records_are_listed(p->actor.simulation, queue->topic->name,
                                                  queue->partition)) ||
                   exempt(EXEMPT_SEQUENCE_AT_STALE_LEADER,
                          is_stale_leader(p->actor.simulation, queue, broker_id)));
    if (!behind && !kafka_error_retriable(error)) {
        report_violation(
            &p->actor.simulation->status,
            "Produce to %s (first record %lld, producer %d, sequence %d) failed with %s",
            client_history_part_name(p->actor.simulation->history, queue->part),
            (long long)part->first, p->writer, batch_at(queue, part->first)->sequence,
            kafka_error_name(error));
    }
    if (error == KAFKA_NOT_ENOUGH_REPLICAS || error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER) {
        client_history_rejected(p->actor.simulation->history, p->writer, queue->part, part->first,
                                batch_at(queue, part->first)->count);
    }
    sim_client_refresh_metadata(p->actor.client);
    failed(part);
}

static const struct produce_response_partition_response *
find_result(const struct produce_response *response, const struct batch_queue *queue,
            const struct uuid *topic_id)
{
    for (int32_t i = 0; i < response->responses.count; i++) {
        const struct produce_response_response *topic = &response->responses.items[i];
        bool same = topic->name.size > 0 ? wire_str_is(topic->name, queue->topic->name)
                                         : uuid_equal(&topic->topic_id, topic_id);
        for (int32_t j = 0; same && j < topic->partition_responses.count; j++) {
            if (topic->partition_responses.items[j].index == queue->partition) {
                return &topic->partition_responses.items[j];
            }
        }
    }
    return NULL;
}

/* Only a failed write that was in the log may cause a duplicate, and a handover has none. */
static void note_refusal(const struct call *call, int index)
{
    const struct producer *p = call->ctx;
    const struct sent *sent = call->extra;
    const struct produce_request *body = call->body;
    const struct sent_part *part = &sent->parts[index];
    if (!handover_checker_has_failed_write(sent->broker_id, &body->topic_data.items[index].topic_id,
                                           part->queue->partition, call->sent_us)) {
        client_history_rejected(p->actor.simulation->history, p->writer, part->queue->part,
                                part->first, batch_at(part->queue, part->first)->count);
    }
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct producer *p = call->ctx;
    struct sent *sent = call->extra;
    const struct produce_request *body = call->body;
    if (result->error != ERR_NONE) {
        sim_client_refresh_metadata(p->actor.client);
        for (int i = 0; i < sent->count; i++) {
            failed(&sent->parts[i]);
        }
        return;
    }
    for (int i = 0; i < sent->count; i++) {
        const struct produce_response_partition_response *found = find_result(
            result->response, sent->parts[i].queue, &body->topic_data.items[i].topic_id);
        if (found == NULL) {
            report_violation(
                &p->actor.simulation->status, "Produce response has no result for %s",
                client_history_part_name(p->actor.simulation->history, sent->parts[i].queue->part));
            failed(&sent->parts[i]);
        } else {
            if (found->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER) {
                note_refusal(call, i);
            }
            handle_result(p, &sent->parts[i], sent->broker_id, found);
        }
    }
}

static void encode_batch(struct producer *p, const struct batch_queue *queue,
                         const struct out_batch *batch, struct arena *arena,
                         struct wire_records *out)
{
    struct batch_builder builder;
    struct bytes value = {0};
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    builder.codec = p->codec;
    if (p->idempotent) {
        builder.producer_id = p->producer_id;
        builder.producer_epoch = p->producer_epoch;
        builder.base_sequence = batch->sequence;
    }
    for (int32_t i = 0; i < batch->count; i++) {
        value.size = 0;
        client_history_value(p->writer, queue->part, batch->first + i, &value);
        batch_builder_add(&builder, env_wall_ms(p->actor.env), (struct wire_bytes){NULL, -1},
                          (struct wire_bytes){value.data, (int32_t)value.size}, NULL, 0);
    }
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE);
    out->data = arena_dup(arena, bytes.data, bytes.size);
    out->size = (int32_t)bytes.size;
    bytes_free(&bytes);
    bytes_free(&value);
    batch_builder_free(&builder);
}

/* Returns the next batch to send, or NULL if the partition must wait. */
static struct out_batch *next_batch(const struct producer *p, struct batch_queue *queue)
{
    int in_flight = 0;
    struct out_batch *next = NULL;
    for (int i = 0; i < queue->count; i++) {
        struct out_batch *batch = &queue->batches[i];
        in_flight += batch->in_flight;
        next = next == NULL && !batch->in_flight && !batch->acked ? batch : next;
    }
    if (queue->has_failed || (queue->must_resend && in_flight > 0)) {
        return NULL;
    }
    queue->must_resend = false;
    bool alone = !p->idempotent || !queue->any_acked;
    return alone && in_flight > 0 ? NULL : next;
}

static void add_part(struct producer *p, struct call *call, struct batch_queue *queue,
                     struct out_batch *batch, const struct route *route)
{
    struct produce_request *body = call->body;
    struct sent *sent = call->extra;
    struct produce_request_topic *topic = &body->topic_data.items[body->topic_data.count++];
    topic->name = wire_str(queue->topic->name);
    topic->topic_id = route->id;
    topic->partition_data.items = arena_array(&call->arena, 1, sizeof *topic->partition_data.items);
    topic->partition_data.count = 1;
    topic->partition_data.items[0].index = queue->partition;
    encode_batch(p, queue, batch, &call->arena, &topic->partition_data.items[0].records);
    batch->in_flight = true;
    client_history_attempted(p->actor.simulation->history, p->writer, queue->part, batch->first,
                             batch->count);
    sent->parts[sent->count++] =
        (struct sent_part){.queue = queue,
                           .first = batch->first,
                           .led_epoch = new_history_leader_epoch(p->actor.simulation, queue->part,
                                                                 route->leaders[queue->partition])};
}

static struct call *new_request(struct producer *p)
{
    struct call *call = call_new(p->actor.client, WIRE_PRODUCE, p->max_version, on_response, p);
    struct produce_request *body = call->body;
    body->acks = p->acks;
    body->timeout_ms = TIMEOUT_MS / 2;
    body->topic_data.items =
        arena_array(&call->arena, (size_t)p->queue_count, sizeof *body->topic_data.items);
    call->extra = arena_alloc(&call->arena, sizeof(struct sent));
    return call;
}

static void ignore_response(struct call *call UNUSED, const struct client_result *result UNUSED)
{
}

/* checkers/metadata_responses.c examines the response. */
static void ask_for_metadata(struct producer *p, int32_t broker_id)
{
    struct call *call = call_new(p->actor.client, WIRE_METADATA, 13, ignore_response, p);
    ((struct metadata_request *)call->body)->topics.count = -1;
    call_send(call, cluster_broker(broker_id), TIMEOUT_MS, sim_now_us(p->actor.simulation->sim));
}

/* Sends a Produce request to one broker, with the next batch of each partition that it leads.
 * Returns false if no batch was ready. */
static bool send_round(struct producer *p)
{
    struct call *call = NULL;
    int32_t leader = -1;
    for (int i = 0; i < p->queue_count; i++) {
        struct batch_queue *queue = &p->queues[i];
        const struct route *route = sim_client_route(p->actor.client, queue->topic->name);
        if (route == NULL || route->leaders[queue->partition] < 0) {
            sim_client_refresh_metadata(p->actor.client);
            continue;
        }
        if (leader >= 0 && route->leaders[queue->partition] != leader) {
            continue;
        }
        struct out_batch *batch = next_batch(p, queue);
        if (batch == NULL) {
            continue;
        }
        leader = route->leaders[queue->partition];
        call = call != NULL ? call : new_request(p);
        add_part(p, call, queue, batch, route);
    }
    if (call == NULL) {
        return false;
    }
    /* A client that ignores leader epochs keeps returning to an isolated leader. */
    int32_t isolated_id = link_faults_isolated_broker(p->actor.simulation);
    if (isolated_id > 0 && !p->idempotent && random_chance(p->actor.simulation, 20)) {
        leader = isolated_id;
    } else if (isolated_id > 0 && !p->idempotent && random_chance(p->actor.simulation, 20)) {
        ask_for_metadata(p, isolated_id);
    }
    ((struct sent *)call->extra)->broker_id = leader;
    call_send(call, cluster_broker(leader), TIMEOUT_MS, sim_now_us(p->actor.simulation->sim));
    return true;
}

static void on_producer_id(struct call *call, const struct client_result *result)
{
    struct producer *p = call->ctx;
    const struct init_producer_id_response *response = result->response;
    p->id_requested = false;
    if (result->error != ERR_NONE) {
        return;
    }
    if (response->error_code == KAFKA_NONE) {
        p->producer_id = response->producer_id;
        p->producer_epoch = response->producer_epoch;
        client_history_producer_id(p->actor.simulation->history, response->producer_id);
    } else if (!kafka_error_retriable(response->error_code)) {
        report_violation(&p->actor.simulation->status, "InitProducerId failed with %s",
                         kafka_error_name(response->error_code));
    }
}

static void request_producer_id(struct producer *p)
{
    struct call *call = call_new(p->actor.client, WIRE_INIT_PRODUCER_ID, 5, on_producer_id, p);
    struct init_producer_id_request *body = call->body;
    body->transactional_id = WIRE_STR_NULL;
    body->transaction_timeout_ms = 60000;
    p->id_requested = true;
    call_send(call, cluster_any(), TIMEOUT_MS, sim_now_us(p->actor.simulation->sim));
}

static void make_batches(struct producer *p)
{
    struct simulation *run = p->actor.simulation;
    int limit = p->idempotent ? QUEUE_BATCHES : 1;
    for (int i = 0; i < p->queue_count; i++) {
        struct batch_queue *queue = &p->queues[i];
        if (queue->count >= limit || !random_chance(run, 50)) {
            continue;
        }
        struct out_batch *batch = &queue->batches[queue->count++];
        *batch = (struct out_batch){.first = queue->next,
                                    .count = 1 + (int32_t)random_below(run, BATCH_RECORDS),
                                    .sequence = queue->sequence};
        queue->next += batch->count;
        queue->sequence += batch->count;
        client_history_sent(run->history, p->writer, queue->part, batch->first, batch->count);
    }
}

static void step(struct actor *actor)
{
    struct producer *p = of_actor(actor);
    if (p->idempotent && p->producer_id < 0) {
        if (!p->id_requested) {
            request_producer_id(p);
        }
    } else {
        if (!actor->simulation->recovering) {
            make_batches(p);
        }
        for (int rounds = 0; rounds < QUEUE_BATCHES && send_round(p); rounds++) {
        }
    }
    actor_within(actor, p->think_ms);
}

static bool finished(struct actor *actor)
{
    const struct producer *p = CONTAINER_OF(actor, struct producer, actor);
    for (int i = 0; i < p->queue_count; i++) {
        if (p->queues[i].count > 0 && !p->queues[i].has_failed) {
            return false;
        }
    }
    return true;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct producer *p = CONTAINER_OF(actor, struct producer, actor);
    for (int i = 0; i < p->queue_count; i++) {
        if (p->queues[i].count > 0 && !p->queues[i].has_failed) {
            snprintf(out, size, "record %lld for %s has not been acknowledged",
                     (long long)p->queues[i].batches[0].first,
                     client_history_part_name(actor->simulation->history, p->queues[i].part));
            return;
        }
    }
}

static void producer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(of_actor(actor));
}

static const struct actor_ops ops = {.step = step,
                                     .finished = finished,
                                     .writes = true,
                                     .describe = describe,
                                     .free = producer_free};

struct actor *producer_new(struct simulation *run, int index)
{
    static const enum batch_codec codecs[] = {BATCH_NONE, BATCH_NONE, BATCH_LZ4, BATCH_SNAPPY};
    struct producer *p = mem_zalloc(sizeof *p);
    char name[16];
    p->idempotent = index != 2;
    /* A lost record would leave a gap in an idempotent producer's sequence numbers. */
    bool may_lose = run->server_count > 1 &&
                    ARRAY_ANY(topic, run->topics, run->topic_count, topic->responds_early);
    p->acks = random_chance(run, p->idempotent ? 25 : 50) && !(p->idempotent && may_lose) ? 1 : -1;
    if (run->link_faults && !p->idempotent && link_faults_has_acks_one(run)) {
        p->acks = 1;
    }
    p->max_version = (int16_t)(9 + random_below(run, 5));
    p->codec = codecs[random_below(run, 4)];
    p->think_ms = 10 + random_below(run, 150);
    p->producer_id = -1;
    p->writer = client_history_add_producer(run->history, p->idempotent, p->acks == 1 && may_lose);
    for (int part = 0; part < client_history_partition_count(run->history); part++) {
        if (random_chance(run, 60) || part == index) {
            struct batch_queue *queue = &p->queues[p->queue_count++];
            queue->part = part;
            queue->topic = simulation_topic_of(run, part, &queue->partition);
        }
    }
    snprintf(name, sizeof name, "producer%d", index);
    actor_init(&p->actor, &ops, run, name);
    return &p->actor;
}
