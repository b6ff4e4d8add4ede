/* A read_committed consumer. It fetches from leaders and followers, seeks back to random offsets,
 * and polls the offsets that the transactions commit.
 *
 * Once the producers have finished, it rereads every partition. It finishes only when each last
 * stable offset has reached the high watermark and no committed offset is pending. */
#include <stdio.h>
#include <string.h>

#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/tiering.h"

#include "broker/metadata/internal_topics.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/remote_reads.h"

enum { THINK_MS = 150, REREAD_THINK_MS = 50, READ_COMMITTED = 1, BATCH_MAX_BYTES = 1 << 20 };

struct partition_reader {
    bool in_flight;
    bool complete;
    int64_t position;
    int64_t last_stable_offset;
    int64_t high_watermark;
    int64_t latest[TXN_SHARED_KEYS]; /* The last offset at which each shared key was read. */
};

struct offset_reader {
    bool in_flight;
    bool complete;
};

struct txn_consumer {
    struct actor actor;
    int pass; /* 0 while producers run, 1 after that, and 2 after the final crash. */
    struct partition_reader parts[TXN_PARTS];
    struct offset_reader offsets[TXN_IDS];
};

struct request_tag {
    int pass;
    int index;
};

static void send_to(struct txn_consumer *c, struct call *call, int index, int32_t broker_id)
{
    struct request_tag tag = {c->pass, index};
    call->extra = arena_dup(&call->arena, &tag, sizeof tag);
    call_send(call, cluster_broker(broker_id), TXN_REQUEST_TIMEOUT_MS,
              sim_now_us(c->actor.simulation->sim));
}

static bool succeeded(struct txn_consumer *c, const char *api, int16_t error)
{
    if (error != KAFKA_NONE && error != KAFKA_UNSTABLE_OFFSET_COMMIT) {
        sim_client_refresh_metadata(c->actor.client);
        if (!kafka_error_retriable(error)) {
            report_violation(&c->actor.simulation->status, "%s: %s failed with %s", c->actor.name,
                             api, kafka_error_name(error));
        }
    }
    return error == KAFKA_NONE;
}

bool txn_is_aborted(const struct fetch_response_partition *in, bool *ended,
                    const struct batch *batch, const struct record *record)
{
    bool aborted = false;
    for (int32_t i = 0; i < in->aborted_transactions.count; i++) {
        const struct fetch_response_aborted_transaction *txn = &in->aborted_transactions.items[i];
        if (!ended[i] && txn->producer_id == batch->producer_id &&
            txn->first_offset <= batch_last_offset(batch)) {
            aborted = true;
            ended[i] = (batch->attributes & BATCH_CONTROL) &&
                       record_control_type(record->key) == CONTROL_ABORT;
        }
    }
    return aborted;
}

int txn_decode_int(struct wire_bytes bytes)
{
    int value = -1;
    if (bytes.size == sizeof value) {
        memcpy(&value, bytes.data, sizeof value);
    }
    return value;
}

static void skip_to(struct txn_consumer *c, int part, int64_t offset)
{
    if (offset > c->parts[part].position) {
        txn_history_skipped(c->actor.simulation->transactions, part, c->parts[part].position,
                            offset);
        c->parts[part].position = offset;
    }
}

static void deliver(struct txn_consumer *c, int part, const struct record *record)
{
    int key = txn_decode_int(record->key);
    skip_to(c, part, record->offset);
    if (key < 0) {
        return; /* The record is from key_deleter.c. */
    }
    txn_history_read(c->actor.simulation->transactions, txn_decode_int(record->value), part,
                     record->offset, key);
    c->parts[part].position++;
    if (key < TXN_SHARED_KEYS) {
        c->parts[part].latest[key] = record->offset;
    }
}

static void read_batches(struct txn_consumer *c, int part,
                         const struct fetch_response_partition *in, struct arena *arena)
{
    bool *ended = arena_array(arena, (size_t)in->aborted_transactions.count, sizeof *ended);
    size_t size = in->records.size > 0 ? (size_t)in->records.size : 0;
    struct batch batch;
    for (size_t at = 0;
         at < size && batch_parse(in->records.data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        const uint8_t *data = in->records.data + at;
        struct record_iterator iterator;
        struct record record;
        if (!batch_crc_ok(data, &batch) ||
            record_iterator_init(&iterator, data, batch.size, BATCH_MAX_BYTES, NULL) != ERR_NONE) {
            report_violation(&c->actor.simulation->status,
                             "%s received a corrupt batch at offset %lld", c->actor.name,
                             (long long)batch.base_offset);
            return;
        }
        bool is_last = batch_next_offset(&batch) >= in->last_stable_offset && batch.size == size;
        if (batch.records_count == 0 && batch.producer_id < 0 &&
            !exempt(EXEMPT_LAST_PLACEHOLDER, is_last) &&
            !excused_losses_overlap(c->actor.simulation, txn_parts[part].topic,
                                    txn_parts[part].partition, batch.base_offset,
                                    batch_next_offset(&batch))) {
            report_violation(&c->actor.simulation->status,
                             "%s received the placeholder batch at offset %lld", c->actor.name,
                             (long long)batch.base_offset);
        }
        while (record_iterator_next(&iterator, &record)) {
            if (!txn_is_aborted(in, ended, &batch, &record) &&
                !(batch.attributes & BATCH_CONTROL) && record.offset >= c->parts[part].position) {
                deliver(c, part, &record);
            }
        }
        record_iterator_free(&iterator);
        skip_to(c, part, batch_next_offset(&batch));
    }
}

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct txn_consumer *c = call->ctx;
    struct simulation *run = c->actor.simulation;
    const struct request_tag *tag = call->extra;
    const struct fetch_response *response = result->response;
    struct partition_reader *reader = &c->parts[tag->index];
    if (tag->pass != c->pass) {
        return;
    }
    reader->in_flight = false;
    if (!succeeded(c, "Fetch", response != NULL ? response->error_code : KAFKA_NETWORK_EXCEPTION)) {
        return;
    }
    const struct fetch_response_partition *in = response->responses.items->partitions.items;
    const struct txn_part *data = &txn_parts[tag->index];
    if (excused_losses_explain_error(run, data->topic, data->partition, reader->position,
                                     in->error_code)) {
        int64_t kept =
            excused_losses_next_kept(run, data->topic, data->partition, reader->position);
        reader->position = MIN(kept, excused_losses_divergence(run, data->topic, data->partition));
        return;
    }
    /* A follower or a former leader may not have the offset yet. */
    bool lags = in->error_code == KAFKA_OFFSET_OUT_OF_RANGE && run->broker_count > 1;
    if (remote_reads_explain_error(data->topic, data->partition, call->sent_us, in->error_code)) {
        sim_client_refresh_metadata(c->actor.client);
        return;
    }
    if (!succeeded(c, "Fetch", lags ? KAFKA_OFFSET_NOT_AVAILABLE : in->error_code)) {
        return;
    }
    sim_note(run->sim,
             "%s: partition %d at offset %lld: %d bytes, %d aborted, last stable offset %lld",
             c->actor.name, tag->index, (long long)reader->position, in->records.size,
             in->aborted_transactions.count, (long long)in->last_stable_offset);
    read_batches(c, tag->index, in, &call->arena);
    reader->last_stable_offset = in->last_stable_offset;
    reader->high_watermark = in->high_watermark;
    if (c->pass > 0 && reader->position >= in->high_watermark &&
        reader->position >= txn_history_end_offset(run->transactions, tag->index)) {
        txn_history_check_keys(run->transactions, tag->index, reader->latest);
        reader->complete = true;
    }
}

static void fetch(struct txn_consumer *c, int part)
{
    struct simulation *run = c->actor.simulation;
    struct partition_reader *reader = &c->parts[part];
    int32_t broker_id = txn_leader(&c->actor, txn_parts[part].topic, txn_parts[part].partition);
    if (broker_id < 0) {
        return;
    }
    if (random_chance(run, 40)) {
        broker_id = 1 + (int32_t)random_below(run, run->broker_count);
    }
    if (c->pass == 0 && random_chance(run, 4)) {
        reader->position = random_below(run, reader->position);
    }
    struct call *call = call_new(c->actor.client, WIRE_FETCH, 12, on_fetched, c);
    struct fetch_request *body = call->body;
    body->isolation_level = READ_COMMITTED;
    body->min_bytes = simulation_fetch_min_bytes(run);
    body->max_wait_ms = c->pass == 0 ? (int32_t)random_below(run, 100) : 0;
    struct fetch_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topics, 1);
    topic->topic = wire_str(txn_parts[part].topic);
    struct fetch_request_partition *partition = ALLOC_ITEMS(&call->arena, topic->partitions, 1);
    wire_struct_defaults(&wire_struct_fetch_request_partition, partition);
    partition->partition = txn_parts[part].partition;
    partition->fetch_offset = reader->position;
    partition->partition_max_bytes =
        random_chance(run, 25) ? 1 + (int32_t)random_below(run, 500) : BATCH_MAX_BYTES;
    reader->in_flight = true;
    send_to(c, call, part, broker_id);
}

static int32_t offsets_partition(int id)
{
    return coordinator_partition_for(wire_str(txn_ids[id]), OFFSETS_PARTITIONS);
}

static void on_offset_fetched(struct call *call, const struct client_result *result)
{
    struct txn_consumer *c = call->ctx;
    const struct request_tag *tag = call->extra;
    const struct offset_fetch_request *body = call->body;
    const struct offset_fetch_response *response = result->response;
    struct offset_reader *reader = &c->offsets[tag->index];
    if (tag->pass != c->pass) {
        return;
    }
    reader->in_flight = false;
    if (!succeeded(c, "OffsetFetch",
                   response != NULL ? response->error_code : KAFKA_NETWORK_EXCEPTION) ||
        !succeeded(c, "OffsetFetch", response->topics.items->partitions.items->error_code)) {
        return;
    }
    txn_history_offset_fetched(c->actor.simulation->transactions, tag->index,
                               response->topics.items->partitions.items->committed_offset,
                               body->require_stable ? call->sent_us : 0);
    reader->complete = body->require_stable && c->pass > 0;
}

static void fetch_offset(struct txn_consumer *c, int id)
{
    struct offset_reader *reader = &c->offsets[id];
    int32_t broker_id = txn_leader(&c->actor, TXN_OFFSETS_TOPIC, offsets_partition(id));
    if (broker_id < 0) {
        return;
    }
    struct call *call = call_new(c->actor.client, WIRE_OFFSET_FETCH, 7, on_offset_fetched, c);
    struct offset_fetch_request *body = call->body;
    body->group_id = wire_str(txn_ids[id]);
    body->require_stable = random_chance(c->actor.simulation, 75);
    struct offset_fetch_request_topic *topic = ALLOC_ITEMS(&call->arena, body->topics, 1);
    topic->name = wire_str(txn_parts[0].topic);
    *ALLOC_ITEMS(&call->arena, topic->partition_indexes, 1) = txn_parts[0].partition;
    reader->in_flight = true;
    send_to(c, call, id, broker_id);
}

static void step(struct actor *actor)
{
    struct txn_consumer *c = CONTAINER_OF(actor, struct txn_consumer, actor);
    if (c->pass != simulation_pass(actor->simulation)) {
        c->pass = simulation_pass(actor->simulation);
        memset(c->offsets, 0, sizeof c->offsets);
        memset(c->parts, 0, sizeof c->parts);
        for (int i = 0; i < TXN_PARTS; i++) {
            memset(c->parts[i].latest, -1, sizeof c->parts[i].latest);
        }
    }
    actor_within(actor, c->pass > 0 ? REREAD_THINK_MS : THINK_MS);
    for (int i = 0; i < TXN_PARTS; i++) {
        if (!c->parts[i].in_flight && !c->parts[i].complete) {
            fetch(c, i);
        }
    }
    int id = (int)random_below(actor->simulation, TXN_IDS);
    if (!c->offsets[id].in_flight && !c->offsets[id].complete) {
        fetch_offset(c, id);
    }
}

static bool finished(struct actor *actor)
{
    const struct txn_consumer *c = CONTAINER_OF(actor, struct txn_consumer, actor);
    bool complete = c->pass == simulation_pass(actor->simulation);
    for (int i = 0; i < TXN_PARTS; i++) {
        complete = complete && c->parts[i].complete;
    }
    for (int i = 0; i < TXN_IDS; i++) {
        complete = complete && c->offsets[i].complete;
    }
    return complete;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct txn_consumer *c = CONTAINER_OF(actor, struct txn_consumer, actor);
    snprintf(out, size, "OffsetFetch does not return a stable offset");
    for (int i = 0; i < TXN_PARTS; i++) {
        const struct partition_reader *reader = &c->parts[i];
        if (!reader->complete) {
            snprintf(
                out, size,
                "%s-%d is read up to %lld, with last stable offset %lld and high watermark %lld",
                txn_parts[i].topic, txn_parts[i].partition, (long long)reader->position,
                (long long)reader->last_stable_offset, (long long)reader->high_watermark);
        }
    }
}

static void txn_consumer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct txn_consumer, actor));
}

struct actor *txn_consumer_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = txn_consumer_free};
    struct txn_consumer *c = mem_zalloc(sizeof *c);
    actor_init(&c->actor, &ops, run, "txn-consumer");
    return &c->actor;
}
