/* A transactional producer. Each transaction writes to random partitions, may commit an offset, and
 * is then committed or aborted. At any point the producer may pause for longer than its transaction
 * timeout, or restart as a new instance with either protocol.
 *
 * A KIP-890 producer retries freely, and also aborts while writes are in flight. The original
 * protocol cannot keep a delayed request out of the next transaction, so such a producer bumps its
 * epoch whenever an EndTxn or TxnOffsetCommit request may still be in flight. */
#include <stdio.h>
#include <string.h>

#include "broker/metadata/internal_topics.h"
#include "common/base/assert.h"
#include "common/wire/messages/add_offsets_to_txn.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/end_txn.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/txn_offset_commit.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/restored_offsets.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/lost_records.h"
#include "tests/sim/workloads/transactions.h"

enum { RETRY_MS = 150, PAUSE_MAX_MS = 4000, BATCH_RECORDS_MAX = 3 };
/* A transaction's targets are the data partitions and the group's offset. */
enum { OFFSET_TARGET = TXN_PARTS, TARGETS };

enum producer_state { INITIALIZING, READY, WRITING, ENDING, STOPPED };

struct target {
    int writes_left;
    bool added; /* The producer need not add the partition to the transaction. */
    bool in_flight;
    int32_t sequence;
    int record_count; /* The batch that is being sent or retried; 0 if there is none. */
    int keys[BATCH_RECORDS_MAX];
};

struct txn_producer {
    struct actor actor;
    int id;
    int16_t transaction_version;
    int64_t think_ms;
    int32_t timeout_ms;
    bool exits_early; /* The producer abandons its last transaction, which must time out. */
    int next_key;
    int16_t last_error;
    int64_t paused_until_us;

    int instance;
    bool v2;
    int64_t producer_id;
    int16_t epoch;
    bool epoch_is_unused;
    bool needs_new_epoch;

    enum producer_state state;
    unsigned state_serial; /* Responses to the requests of an earlier state are ignored. */
    bool in_flight;        /* An InitProducerId or EndTxn request has no response yet. */
    int txn;
    bool commits;
    bool omits_partitions; /* The producer is faulty, and verification must reject its writes. */
    struct target targets[TARGETS];
};

struct request_tag {
    unsigned state_serial;
    int target; /* -1 for InitProducerId and EndTxn. */
};

static void enter(struct txn_producer *p, enum producer_state state)
{
    p->state = state;
    p->state_serial++;
    p->in_flight = false;
}

static bool has_lost_state(const struct txn_producer *p)
{
    int32_t home = coordinator_partition_for(wire_str(txn_ids[p->id]), TXN_STATE_PARTITIONS);
    return exempt(EXEMPT_LOST_TXN_STATE,
                  excused_losses_affect(p->actor.simulation, TXN_STATE_TOPIC, home));
}

static void pause_producer(struct txn_producer *p)
{
    struct simulation *run = p->actor.simulation;
    p->paused_until_us =
        sim_now_us(run->sim) + random_below(run, random_below(run, PAUSE_MAX_MS * 1000));
}

static void restart(struct txn_producer *p, struct simulation *run)
{
    p->instance = txn_history_add_instance(run->transactions, p->id);
    p->v2 = p->transaction_version == 2 && random_chance(run, 60);
    p->producer_id = -1;
    p->epoch = -1;
    enter(p, INITIALIZING);
}

static void set_epoch(struct txn_producer *p, int64_t producer_id, int16_t epoch)
{
    txn_history_epoch_granted(p->actor.simulation->transactions, p->instance, producer_id, epoch);
    excused_losses_note_producer(p->actor.simulation, txn_ids[p->id], producer_id);
    p->producer_id = producer_id;
    p->epoch = epoch;
    p->epoch_is_unused = true;
    p->needs_new_epoch = false;
    memset(p->targets, 0, sizeof p->targets);
}

static int16_t error_of(int16_t api_key, const void *response)
{
    switch (api_key) {
    case WIRE_INIT_PRODUCER_ID:
        return ((const struct init_producer_id_response *)response)->error_code;
    case WIRE_ADD_PARTITIONS_TO_TXN:
        return ((const struct add_partitions_to_txn_response *)response)
            ->results_by_topic_v3_and_below.items->results_by_partition.items->partition_error_code;
    case WIRE_ADD_OFFSETS_TO_TXN:
        return ((const struct add_offsets_to_txn_response *)response)->error_code;
    case WIRE_PRODUCE:
        return ((const struct produce_response *)response)
            ->responses.items->partition_responses.items->error_code;
    case WIRE_TXN_OFFSET_COMMIT:
        return ((const struct txn_offset_commit_response *)response)
            ->topics.items->partitions.items->error_code;
    default:
        return ((const struct end_txn_response *)response)->error_code;
    }
}

static void on_written(struct txn_producer *p, int index, const void *response)
{
    struct simulation *run = p->actor.simulation;
    struct target *target = &p->targets[index];
    if (p->omits_partitions && !has_lost_state(p)) {
        report_violation(&run->status, "transaction %d wrote to a partition that it had not added",
                         p->txn);
    }
    target->writes_left--;
    if (index == OFFSET_TARGET) {
        txn_history_offset_acked(run->transactions, p->txn, sim_now_us(run->sim));
        return;
    }
    const struct produce_response *produced = response;
    int64_t base_offset = produced->responses.items->partition_responses.items->base_offset;
    for (int i = 0; i < target->record_count; i++) {
        txn_history_record_acked(run->transactions, p->txn, index, base_offset + i,
                                 target->keys[i]);
    }
    target->sequence += target->record_count;
    target->record_count = 0;
}

static void on_ended(struct txn_producer *p, const struct end_txn_response *response)
{
    struct simulation *run = p->actor.simulation;
    if (p->commits) {
        txn_history_commit_acked(run->transactions, p->txn);
        run->stats->txn_commits++;
    }
    if (p->v2) {
        set_epoch(p, response->producer_id, response->producer_epoch);
    }
    enter(p, run->recovering && p->commits ? STOPPED : p->needs_new_epoch ? INITIALIZING : READY);
}

static void on_success(struct txn_producer *p, int target, const void *response)
{
    if (p->state == INITIALIZING) {
        const struct init_producer_id_response *granted = response;
        set_epoch(p, granted->producer_id, granted->producer_epoch);
        enter(p, READY);
    } else if (p->state == ENDING) {
        on_ended(p, response);
    } else if (p->targets[target].added) {
        on_written(p, target, response);
    } else {
        p->targets[target].added = true;
    }
}

static void abort_txn(struct txn_producer *p)
{
    p->commits = false;
    enter(p, p->v2 ? ENDING : INITIALIZING);
}

/* A producer whose transaction has timed out can recover. A zombie tries the same, and must fail.
 */
static void on_rejected(struct txn_producer *p, int16_t error)
{
    struct simulation *run = p->actor.simulation;
    /* A leader with stale metadata may ask a former coordinator, which need not know the ID. */
    bool may_be_stale = error == KAFKA_INVALID_PRODUCER_ID_MAPPING && run->broker_count > 1;
    bool reports_loss = false;
    for (int i = 0; error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER && i < TXN_PARTS; i++) {
        reports_loss |= lost_records_are_listed(run, txn_parts[i].topic, txn_parts[i].partition) ||
                        excused_losses_affect(run, txn_parts[i].topic, txn_parts[i].partition);
    }
    if (error != KAFKA_PRODUCER_FENCED && error != KAFKA_INVALID_PRODUCER_EPOCH &&
        !exempt(EXEMPT_SEQUENCE_AFTER_LOSS, reports_loss) && error != KAFKA_INVALID_TXN_STATE &&
        error != KAFKA_TRANSACTION_ABORTABLE &&
        !exempt(EXEMPT_STALE_TXN_COORDINATOR, may_be_stale) && !has_lost_state(p)) {
        report_violation(&run->status, "%s: transaction %d failed with %s", p->actor.name, p->txn,
                         kafka_error_name(error));
    }
    /* The last transaction must succeed even on a slow network. */
    p->timeout_ms += run->recovering ? 1000 : 0;
    if (p->state == INITIALIZING) {
        run->stats->txn_fenced++;
        restart(p, run);
        pause_producer(p);
    } else if (p->state == WRITING && random_chance(run, 70)) {
        abort_txn(p);
    } else {
        enter(p, INITIALIZING);
    }
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct txn_producer *p = call->ctx;
    const struct request_tag *tag = call->extra;
    int16_t api_key = call->request.api_key;
    if (tag->state_serial != p->state_serial) {
        return;
    }
    *(tag->target >= 0 ? &p->targets[tag->target].in_flight : &p->in_flight) = false;
    int16_t error =
        result->error == ERR_NONE ? error_of(api_key, result->response) : KAFKA_NETWORK_EXCEPTION;
    sim_note(p->actor.simulation->sim,
             "%s: transaction %d, producer %lld, epoch %d, API %d v%d, target %d: %s",
             p->actor.name, p->txn, (long long)p->producer_id, p->epoch, api_key,
             call->request.max_version, tag->target, kafka_error_name(error));
    p->last_error = error;
    if (error == KAFKA_NONE) {
        on_success(p, tag->target, result->response);
        actor_within(&p->actor, p->think_ms);
    } else if (!kafka_error_retriable(error) && error != KAFKA_CONCURRENT_TRANSACTIONS) {
        on_rejected(p, error);
    } else {
        sim_client_refresh_metadata(p->actor.client);
    }
    if (!p->v2 && result->error != ERR_NONE && !result->not_sent) {
        p->needs_new_epoch = p->needs_new_epoch || api_key == WIRE_END_TXN;
        if (api_key == WIRE_TXN_OFFSET_COMMIT) {
            abort_txn(p);
        }
    }
}

/* Sends the request to a partition's leader, or drops it if the leader is unknown. */
static void send_to(struct txn_producer *p, struct call *call, int target, const char *topic,
                    int32_t partition)
{
    struct simulation *run = p->actor.simulation;
    struct request_tag tag = {p->state_serial, target};
    int32_t leader = txn_leader(&p->actor, topic, partition);
    if (leader < 0) {
        call_drop(call);
        return;
    }
    call->extra = arena_dup(&call->arena, &tag, sizeof tag);
    *(target >= 0 ? &p->targets[target].in_flight : &p->in_flight) = true;
    int16_t api_key = call->request.api_key;
    if (p->last_error == KAFKA_NONE &&
        (api_key == WIRE_END_TXN || (api_key == WIRE_ADD_PARTITIONS_TO_TXN && target == 0))) {
        faults_on_coordinator_write(run, leader);
    }
    /* A short timeout makes the retry race with the original request. */
    bool impatient = !run->recovering && random_chance(run, 2);
    call_send(call, cluster_broker(leader),
              impatient ? 1 + random_below(run, 20) : TXN_REQUEST_TIMEOUT_MS, 0);
}

static void send_to_coordinator(struct txn_producer *p, struct call *call, int target)
{
    send_to(p, call, target, TXN_STATE_TOPIC,
            coordinator_partition_for(wire_str(txn_ids[p->id]), TXN_STATE_PARTITIONS));
}

static void init_producer_id(struct txn_producer *p)
{
    struct call *call = call_new(p->actor.client, WIRE_INIT_PRODUCER_ID, 5, on_response, p);
    struct init_producer_id_request *body = call->body;
    body->transactional_id = wire_str(txn_ids[p->id]);
    body->transaction_timeout_ms = p->timeout_ms;
    body->producer_id = p->producer_id;
    body->producer_epoch = p->epoch;
    send_to_coordinator(p, call, -1);
}

static void add_partition(struct txn_producer *p, int part)
{
    struct call *call = call_new(p->actor.client, WIRE_ADD_PARTITIONS_TO_TXN, 3, on_response, p);
    struct add_partitions_to_txn_request *body = call->body;
    body->v3_and_below_transactional_id = wire_str(txn_ids[p->id]);
    body->v3_and_below_producer_id = p->producer_id;
    body->v3_and_below_producer_epoch = p->epoch;
    struct add_partitions_to_txn_request_topic *topic =
        ALLOC_ITEMS(&call->arena, body->v3_and_below_topics, 1);
    topic->name = wire_str(txn_parts[part].topic);
    *ALLOC_ITEMS(&call->arena, topic->partitions, 1) = txn_parts[part].partition;
    send_to_coordinator(p, call, part);
}

static void add_offsets(struct txn_producer *p)
{
    struct call *call = call_new(p->actor.client, WIRE_ADD_OFFSETS_TO_TXN, 3, on_response, p);
    struct add_offsets_to_txn_request *body = call->body;
    struct wire_str id = wire_str(txn_ids[p->id]);
    *body = (struct add_offsets_to_txn_request){id, p->producer_id, p->epoch, id};
    send_to_coordinator(p, call, OFFSET_TARGET);
}

static void choose_keys(struct txn_producer *p, int part)
{
    struct simulation *run = p->actor.simulation;
    struct target *target = &p->targets[part];
    target->record_count = 1 + (int)random_below(run, BATCH_RECORDS_MAX);
    for (int i = 0; i < target->record_count; i++) {
        bool shared = txn_parts[part].compacted && random_chance(run, 80);
        target->keys[i] = shared ? (int)random_below(run, TXN_SHARED_KEYS) : p->next_key;
        p->next_key += TXN_PRODUCERS;
    }
}

/* Keys and values are native ints. The value is the number of the transaction. */
static struct wire_records build_batch(struct txn_producer *p, const struct target *target,
                                       struct arena *arena)
{
    struct batch_builder builder;
    struct bytes bytes = {0};
    batch_builder_init(&builder);
    builder.flags = BATCH_TRANSACTIONAL;
    builder.producer_id = p->producer_id;
    builder.producer_epoch = p->epoch;
    builder.base_sequence = target->sequence;
    for (int i = 0; i < target->record_count; i++) {
        batch_builder_add(&builder, env_wall_ms(p->actor.env),
                          (struct wire_bytes){(const uint8_t *)&target->keys[i], sizeof(int)},
                          (struct wire_bytes){(const uint8_t *)&p->txn, sizeof(int)}, NULL, 0);
    }
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE);
    struct wire_records records = {.data = arena_dup(arena, bytes.data, bytes.size),
                                   .size = (int32_t)bytes.size};
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return records;
}

static void produce(struct txn_producer *p, int part)
{
    int16_t version = (int16_t)(p->v2 ? 12 : 10 + p->instance % 2);
    struct call *call = call_new(p->actor.client, WIRE_PRODUCE, version, on_response, p);
    struct produce_request *body = call->body;
    if (p->targets[part].record_count == 0) {
        choose_keys(p, part);
    }
    body->transactional_id = wire_str(txn_ids[p->id]);
    body->acks = -1;
    body->timeout_ms = TXN_REQUEST_TIMEOUT_MS / 2;
    struct produce_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topic_data, 1);
    topic->name = wire_str(txn_parts[part].topic);
    ALLOC_ITEMS(&call->arena, topic->partition_data, 1);
    topic->partition_data.items->index = txn_parts[part].partition;
    topic->partition_data.items->records = build_batch(p, &p->targets[part], &call->arena);
    send_to(p, call, part, txn_parts[part].topic, txn_parts[part].partition);
}

static void commit_offset(struct txn_producer *p)
{
    int16_t version = (int16_t)(p->v2 ? 5 : 3 + p->instance % 2);
    struct call *call = call_new(p->actor.client, WIRE_TXN_OFFSET_COMMIT, version, on_response, p);
    struct txn_offset_commit_request *body = call->body;
    body->transactional_id = body->group_id = wire_str(txn_ids[p->id]);
    body->producer_id = p->producer_id;
    body->producer_epoch = p->epoch;
    struct txn_offset_commit_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topics, 1);
    topic->name = wire_str(txn_parts[0].topic);
    ALLOC_ITEMS(&call->arena, topic->partitions, 1)->committed_offset = p->txn;
    topic->partitions.items->committed_leader_epoch = -1;
    restored_offsets_on_commit(p->actor.simulation, WIRE_TXN_OFFSET_COMMIT, body);
    send_to(p, call, OFFSET_TARGET, TXN_OFFSETS_TOPIC,
            coordinator_partition_for(body->group_id, OFFSETS_PARTITIONS));
}

static void end_txn(struct txn_producer *p)
{
    struct simulation *run = p->actor.simulation;
    struct call *call = call_new(p->actor.client, WIRE_END_TXN, p->v2 ? 5 : 3, on_response, p);
    struct end_txn_request *body = call->body;
    *body =
        (struct end_txn_request){wire_str(txn_ids[p->id]), p->producer_id, p->epoch, p->commits};
    if (p->commits) {
        txn_history_commit_sent(run->transactions, p->txn);
    }
    send_to_coordinator(p, call, -1);
}

static void begin_txn(struct txn_producer *p)
{
    struct simulation *run = p->actor.simulation;
    int64_t chosen = 1 + random_below(run, (1 << TARGETS) - 1);
    run->stats->txns++;
    p->txn = txn_history_begin(run->transactions, p->instance);
    p->commits = run->recovering || random_chance(run, 65);
    p->omits_partitions = !p->v2 && !p->commits && p->epoch_is_unused && random_chance(run, 30);
    p->epoch_is_unused = false;
    for (int i = 0; i < TARGETS; i++) {
        p->targets[i] =
            (struct target){.writes_left = (chosen >> i) & 1 ? 1 + random_chance(run, 30) : 0,
                            .added = p->v2 || p->omits_partitions,
                            .sequence = p->targets[i].sequence};
    }
    enter(p, WRITING);
}

static void send_writes(struct txn_producer *p)
{
    struct simulation *run = p->actor.simulation;
    bool all_acked = true;
    for (int i = 0; i < TARGETS; i++) {
        const struct target *target = &p->targets[i];
        all_acked = all_acked && target->writes_left == 0;
        if (target->writes_left == 0 || target->in_flight) {
            continue;
        }
        if (i == OFFSET_TARGET) {
            (target->added ? commit_offset : add_offsets)(p);
        } else {
            (target->added ? produce : add_partition)(p, i);
        }
    }
    if (all_acked) {
        enter(p, ENDING);
    } else if (!p->commits && random_chance(run, 10)) {
        abort_txn(p);
    }
}

static void step(struct actor *actor)
{
    struct txn_producer *p = CONTAINER_OF(actor, struct txn_producer, actor);
    struct simulation *run = actor->simulation;
    if (p->state == STOPPED || (run->recovering && p->exits_early)) {
        enter(p, STOPPED);
        return;
    }
    actor_within(actor, RETRY_MS);
    if (sim_now_us(run->sim) < p->paused_until_us) {
        return;
    }
    if (!run->recovering && p->state != INITIALIZING && random_chance(run, 2)) {
        if (random_chance(run, 50)) {
            pause_producer(p);
        } else {
            restart(p, run);
        }
        return;
    }
    if (p->state == READY) {
        begin_txn(p);
    }
    if (p->state == WRITING) {
        send_writes(p);
    }
    if (p->state != WRITING && !p->in_flight) {
        (p->state == ENDING ? end_txn : init_producer_id)(p);
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct txn_producer, actor)->state == STOPPED;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct txn_producer *p = CONTAINER_OF(actor, struct txn_producer, actor);
    snprintf(out, size, "%s cannot commit a transaction; the last response was %s", txn_ids[p->id],
             kafka_error_name(p->last_error));
}

static void txn_producer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct txn_producer, actor));
}

struct actor *txn_producer_new(struct simulation *run, int index, int16_t transaction_version)
{
    static const struct actor_ops ops = {.step = step,
                                         .finished = finished,
                                         .writes = true,
                                         .describe = describe,
                                         .free = txn_producer_free};
    struct txn_producer *p = mem_zalloc(sizeof *p);
    char name[32];
    p->id = index % TXN_IDS;
    p->transaction_version = transaction_version;
    p->think_ms = 2 + random_below(run, 30);
    p->timeout_ms = 500 + (int32_t)random_below(run, 3500);
    p->exits_early = index > 0 && random_chance(run, 60);
    p->next_key = TXN_SHARED_KEYS + index;
    restart(p, run);
    snprintf(name, sizeof name, "txn-producer%d", index);
    actor_init(&p->actor, &ops, run, name);
    return &p->actor;
}
