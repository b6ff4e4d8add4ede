/* Short-lived producers write records with any timestamps, while servers stop and crash and
 * replicas are reassigned. Every replica must know a producer for producer.id.expiration.ms after
 * its last write, or for as long as its transaction is open, and must forget it soon afterwards.
 *
 * Limits of the fault model:
 * - --producer-expiry runs a cluster of its own, without tiered storage. Its faults are stops,
 *   crashes and power failures, at least six seconds apart. Other runs are too short for a
 *   producer to expire. */
#include "tests/sim/checkers/producer_expiry.h"

#include "broker/env/trusted_clock.h"
#include "broker/log/format/append_times.h"
#include "broker/server/server_internal.h"
#include "common/wire/batch.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/checkers/exemptions.h"

enum { THINK_MS = 300, TIMEOUT_MS = 1500, RUN_MS = 150000, FIRST_PRODUCER_ID = 1000000 };
enum { FAULT_GAP_MS = 12000, TICK_MS = 2000, ALL_SERVERS_PERCENT = 40 };
enum { NEW_PRODUCER_PERCENT = 60, RETRY_PERCENT = 50, TRANSACTION_PERCENT = 3 };
enum {
    /* The append times have a limited resolution, and a replica may learn of a commit late. */
    LATE_MAX_MS = 6000,
    /* The next check dates a record, and its save takes a moment. */
    UNSAVED_MAX_MS = 2 * PRODUCER_CHECK_INTERVAL_MS,
    /* The first check after this interval syncs that save. */
    UNSYNCED_MAX_MS = PRODUCER_EXPIRATION_MS / APPEND_TIMES_MAX + PRODUCER_CHECK_INTERVAL_MS,
    /* A record whose time is lost is dated after the downtime of up to 9 s and the election. */
    OUTAGE_MAX_MS = 19000,
    /* A replica needs the batches, a trusted clock and a check for this long. */
    SETTLE_MS = 2000
};

enum producer_state {
    PRODUCER_WRITING,
    PRODUCER_IDLE,    /* Its last batch was acknowledged. */
    PRODUCER_IN_DOUBT /* That batch may be stored at any later time, or never. */
};

struct tracked_producer {
    enum producer_state state;
    int part;
    bool is_transactional; /* Its transaction never ends. */
    int32_t sequence;      /* These fields describe the last batch. */
    int64_t timestamp_ms;
    int64_t offset;
    int64_t sent_us;
    int64_t acked_us;
    int64_t undated_us; /* The last crash that may have lost the time of that batch, or 0. */
};

struct expiry_workload {
    struct actor actor;
    struct tracked_producer *producers;
    size_t count;
    size_t capacity;
    int64_t unsettled_us[SERVERS_MAX][PARTS_MAX]; /* When a replica could last not be judged. */
    int64_t behind_us[SERVERS_MAX][PARTS_MAX]; /* When it last lacked a batch that was not new. */
    int expired_count; /* How often a replica was seen to have forgotten a producer. */
};

struct sent_batch {
    size_t index;
    bool is_retry;
    int64_t offset; /* For a retry, that of the original batch. */
    int64_t original_sent_us;
};

static int64_t ms_since(const struct simulation *run, int64_t time_us)
{
    return (sim_now_us(run->sim) - time_us) / 1000;
}

static void on_produced(struct call *call, const struct client_result *result)
{
    struct expiry_workload *self = call->ctx;
    struct simulation *run = self->actor.simulation;
    const struct sent_batch *sent = call->extra;
    struct tracked_producer *producer = &self->producers[sent->index];
    const struct produce_response *response = result->response;
    const __auto_type part =
        result->error == ERR_NONE ? response->responses.items->partition_responses.items : NULL;
    bool is_stored = part != NULL && part->error_code == KAFKA_NONE;
    bool may_have_expired = ms_since(run, sent->original_sent_us) >= PRODUCER_EXPIRATION_MS;
    producer->state = PRODUCER_IDLE;
    if (!is_stored || (sent->is_retry && may_have_expired)) {
        producer->state = PRODUCER_IN_DOUBT;
    } else if (!sent->is_retry) {
        producer->offset = part->base_offset;
        producer->acked_us = sim_now_us(run->sim);
    } else if (part->base_offset != sent->offset) {
        report_violation(&run->status,
                         "duplicate: producer %zu stored its batch at offset %" PRId64
                         " again, at offset %" PRId64,
                         FIRST_PRODUCER_ID + sent->index, sent->offset, part->base_offset);
    }
}

static struct wire_records build_batch(const struct tracked_producer *producer, size_t index,
                                       struct arena *arena)
{
    struct batch_builder builder;
    LOCAL_BYTES(out);
    batch_builder_init(&builder);
    builder.producer_id = FIRST_PRODUCER_ID + (int64_t)index;
    builder.producer_epoch = 0;
    builder.base_sequence = producer->sequence;
    builder.flags = producer->is_transactional ? BATCH_TRANSACTIONAL : 0;
    batch_builder_add(&builder, producer->timestamp_ms, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){NULL, -1}, NULL, 0);
    enum err error = batch_build(&builder, &out, NULL);
    ASSERT(error == ERR_NONE);
    batch_builder_free(&builder);
    return (struct wire_records){.data = arena_dup(arena, out.data, out.size),
                                 .size = (int32_t)out.size};
}

static void produce(struct expiry_workload *self, size_t index, bool is_retry)
{
    /* Kafka accepts timestamps up to an hour ahead. */
    static const int64_t errors_ms[] = {0, -2 * 86400000, 50 * 60000};
    struct simulation *run = self->actor.simulation;
    struct tracked_producer *producer = &self->producers[index];
    int32_t partition = 0;
    const char *name = simulation_topic_of(run, producer->part, &partition)->name;
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), name);
    if (topic == NULL || topic->partitions[partition]->leader < 0) {
        return;
    }
    if (!is_retry) {
        producer->sequence++;
        producer->undated_us = 0;
        producer->sent_us = sim_now_us(run->sim);
        producer->timestamp_ms = env_wall_ms(self->actor.env) + errors_ms[index % 3];
    }
    producer->state = PRODUCER_WRITING;
    /* Before version 12, a partition does not add itself to the transaction. */
    struct call *call = call_new(self->actor.client, WIRE_PRODUCE, 11, on_produced, self);
    struct produce_request *body = call->body;
    *body = (struct produce_request){
        .transactional_id = producer->is_transactional ? wire_str("open") : WIRE_STR_NULL,
        .acks = -1,
        .timeout_ms = TIMEOUT_MS};
    ITEMS_NEW(&call->arena, body->topic_data, 1)->name = wire_str(name);
    __auto_type data = ITEMS_NEW(&call->arena, body->topic_data.items->partition_data, 1);
    data->index = partition;
    data->records = build_batch(producer, index, &call->arena);
    struct sent_batch sent = {index, is_retry, producer->offset, producer->sent_us};
    call->extra = arena_dup(&call->arena, &sent, sizeof sent);
    call_send(call, cluster_broker(topic->partitions[partition]->leader), 2 * TIMEOUT_MS, 0);
}

static void act(struct expiry_workload *self)
{
    struct simulation *run = self->actor.simulation;
    if (self->count == 0 || random_chance(run, NEW_PRODUCER_PERCENT)) {
        struct tracked_producer producer = {.state = PRODUCER_IN_DOUBT, .sequence = -1};
        producer.part = (int)random_below(run, client_history_partition_count(run->history));
        producer.is_transactional = random_chance(run, TRANSACTION_PERCENT);
        *MEM_PUSH(self->producers, self->count, self->capacity) = producer;
        produce(self, self->count - 1, false);
        return;
    }
    size_t index = (size_t)random_below(run, (int64_t)self->count);
    if (self->producers[index].state == PRODUCER_IDLE) {
        bool is_live = ms_since(run, self->producers[index].sent_us) < PRODUCER_EXPIRATION_MS;
        produce(self, index, is_live && random_chance(run, RETRY_PERCENT));
    }
}

static void check_producer(struct expiry_workload *self, const struct server *server,
                           const struct log *log, size_t index)
{
    struct simulation *run = self->actor.simulation;
    const struct tracked_producer *producer = &self->producers[index];
    int64_t id = FIRST_PRODUCER_ID + (int64_t)index;
    int64_t idle_ms = ms_since(run, producer->sent_us);
    int64_t late_ms = ms_since(run, producer->acked_us) - PRODUCER_EXPIRATION_MS;
    if (producer->is_transactional || idle_ms < PRODUCER_EXPIRATION_MS) {
        if (!log_has_producer(log, id)) {
            report_violation(&run->status,
                             "early expiry: server %d has forgotten the %s producer %" PRId64
                             " after %" PRId64 " ms",
                             server->id,
                             producer->is_transactional ? "transactional" : "idempotent", id,
                             idle_ms);
        }
    } else if (log_find_producer(log, id).id < 0) {
        self->expired_count++;
    } else if (late_ms > LATE_MAX_MS &&
               ms_since(run, self->unsettled_us[server->id - 1][producer->part]) > SETTLE_MS &&
               !exempt(EXEMPT_UNSAVED_APPEND_TIME,
                       producer->undated_us > 0 && ms_since(run, producer->undated_us) <=
                                                       PRODUCER_EXPIRATION_MS + OUTAGE_MAX_MS)) {
        report_violation(&run->status,
                         "late expiry: server %d still has producer %" PRId64 " at offset %" PRId64
                         " after %" PRId64 " ms",
                         server->id, id, producer->offset, idle_ms);
    }
}

static void check_replica(struct expiry_workload *self, const struct server *server, int part)
{
    struct simulation *run = self->actor.simulation;
    int32_t partition = 0;
    const char *topic = simulation_topic_of(run, part, &partition)->name;
    const struct replica *replica = server_find_replica(server, topic, partition);
    if (replica == NULL || !server->ready || server->stopping ||
        env_clock_is_unchecked(sim_node_env(server->node))) {
        self->unsettled_us[server->id - 1][part] = sim_now_us(run->sim);
    }
    for (size_t i = 0; i < self->count; i++) {
        const struct tracked_producer *producer = &self->producers[i];
        if (producer->state != PRODUCER_IDLE || producer->part != part) {
            continue;
        }
        if (replica != NULL && producer->offset < replica_high_watermark(replica)) {
            check_producer(self, server, replica_log(replica), i);
        } else if (ms_since(run, producer->acked_us) > UNSAVED_MAX_MS) {
            self->behind_us[server->id - 1][part] = sim_now_us(run->sim);
            self->unsettled_us[server->id - 1][part] = sim_now_us(run->sim);
        }
    }
}

static void step(struct actor *actor)
{
    struct expiry_workload *self = CONTAINER_OF(actor, struct expiry_workload, actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, THINK_MS);
    FOR_EACH(server, run->servers, run->broker_count) {
        for (int part = 0; part < client_history_partition_count(run->history); part++) {
            check_replica(self, server, part);
        }
    }
    if (!run->recovering) {
        act(self);
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct expiry_workload, actor)->expired_count > 0;
}

static void describe(UNUSED struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "no producer has expired");
}

static void workload_free(struct actor *actor)
{
    struct expiry_workload *self = CONTAINER_OF(actor, struct expiry_workload, actor);
    actor_fini(actor);
    mem_free(self->producers);
    mem_free(self);
}

struct actor *producer_expiry_workload_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = workload_free};
    struct expiry_workload *self = mem_zalloc(sizeof *self);
    actor_init(&self->actor, &ops, run, "producer-expiry");
    return &self->actor;
}

void producer_expiry_on_crash(const struct server *server, bool is_power_failure)
{
    struct simulation *run = server->simulation;
    struct actor **actor =
        ARRAY_FIND(item, run->actors, run->actor_count, (*item)->ops->step == step);
    if (actor == NULL) {
        return;
    }
    struct expiry_workload *self = CONTAINER_OF(*actor, struct expiry_workload, actor);
    int64_t exposed_ms = UNSAVED_MAX_MS + (is_power_failure ? UNSYNCED_MAX_MS : 0);
    FOR_EACH_MUTABLE(producer, self->producers, self->count) {
        int32_t partition = 0;
        const char *topic = simulation_topic_of(run, producer->part, &partition)->name;
        int64_t copied_ms = ms_since(run, self->behind_us[server->id - 1][producer->part]);
        bool is_exposed = producer->state == PRODUCER_WRITING ||
                          ms_since(run, producer->acked_us) <= exposed_ms ||
                          copied_ms <= UNSAVED_MAX_MS;
        if (is_exposed && server_find_replica(server, topic, partition) != NULL) {
            producer->undated_us = sim_now_us(run->sim);
        }
    }
}

static void end_process(struct server *server)
{
    struct simulation *run = server->simulation;
    int64_t how = random_below(run, 3);
    count_fault(run, (enum fault[]){FAULT_STOP, FAULT_KILL, FAULT_POWER}[how]);
    if (how == 0) {
        server_stop(server);
    } else {
        server_crash(server, how == 1 ? SIM_KILL : SIM_POWER);
    }
}

static bool are_all_ready(const struct simulation *run)
{
    return ARRAY_ALL(server, run->servers, run->server_count, server->ready && !server->stopping);
}

void producer_expiry_run(struct simulation *run, bool (*check_invariants)(void *run))
{
    int64_t healthy_ms = 0;
    while (sim_now_us(run->sim) < RUN_MS * INT64_C(1000) &&
           !sim_run_until(run->sim, check_invariants, run, TICK_MS, 0)) {
        healthy_ms = are_all_ready(run) ? healthy_ms + TICK_MS : 0;
        bool is_due = healthy_ms > FAULT_GAP_MS / 2 + random_below(run, FAULT_GAP_MS);
        bool ends_all = random_chance(run, ALL_SERVERS_PERCENT);
        FOR_EACH_MUTABLE(server, run->servers, run->server_count) {
            if (is_due && (ends_all || random_chance(run, 50))) {
                end_process(server);
                healthy_ms = 0;
            }
        }
    }
}

void producer_expiry_step(struct simulation *run)
{
    enum { INTERVAL_EVENTS = 256 };
    if (run->producer_expiry || sim_events(run->sim) % INTERVAL_EVENTS != 0) {
        return;
    }
    FOR_EACH(server, run->servers, run->broker_count) {
        for (int part = 0; part < client_history_partition_count(run->history); part++) {
            int32_t partition = 0;
            const char *topic = simulation_topic_of(run, part, &partition)->name;
            const struct replica *replica = server_find_replica(server, topic, partition);
            if (replica != NULL && log_expired_producers_offset(replica_log(replica)) > 0) {
                report_violation(&run->status,
                                 "early expiry: server %d has expired producers of %s-%d",
                                 server->id, topic, partition);
            }
        }
    }
}
