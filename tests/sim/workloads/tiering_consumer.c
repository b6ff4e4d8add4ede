/* Reads the tiered topics that lose records, from random offsets and replicas. Once the producers
 * have finished, it reads each of their partitions from its log start offset to its end.
 *
 * Invariants: a response has no gap, no record inside retention is out of range, and a leader
 * returns only batches of its own leader epochs, whatever other leaders have uploaded. */
#include <stdio.h>
#include <string.h>

#include "broker/server/server_internal.h"
#include "common/wire/messages/fetch.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/tiering.h"
#include "tests/sim/checkers/remote_reads.h"

enum { THINK_MS = 200, REREAD_THINK_MS = 5, WAIT_MS = 300 };

static const char *const topics[] = {EXPIRING_TOPIC, UNCLEAN_TOPIC, DELETED_TOPIC};

enum { TOPICS = sizeof topics / sizeof *topics, SLOTS = TOPICS * ROUTE_PARTITIONS_MAX };

struct tiering_consumer {
    struct actor actor;
    bool in_flight;
    int pass; /* See simulation_pass. */
    int slot; /* The topic and partition that are being read; SLOTS once all have been reread. */
    int64_t offset;
    struct uuid topic_id;
    int32_t leader_epoch;
    struct server *server;
    int16_t last_error;
};

static const char *topic_of(const struct tiering_consumer *consumer)
{
    return topics[consumer->slot / ROUTE_PARTITIONS_MAX];
}

static int32_t partition_of(const struct tiering_consumer *consumer)
{
    return consumer->slot % ROUTE_PARTITIONS_MAX;
}

/* Returns the server's log if it leads in the epoch of the request, or else NULL. */
static const struct log *leader_log(const struct tiering_consumer *consumer)
{
    struct replica *replica =
        server_find_replica(consumer->server, topic_of(consumer), partition_of(consumer));
    bool leads = replica != NULL && uuid_equal(replica_topic_id(replica), &consumer->topic_id) &&
                 replica_check(replica, consumer->leader_epoch, true) == KAFKA_NONE;
    return leads ? replica_log(replica) : NULL;
}

static void fail(const struct tiering_consumer *consumer, const char *what, const char *detail)
{
    report_violation(&consumer->actor.simulation->status,
                     "Fetch for %s-%d at offset %lld on server %d %s%s", topic_of(consumer),
                     partition_of(consumer), (long long)consumer->offset, consumer->server->id,
                     what, detail);
}

static void read_batches(struct tiering_consumer *consumer, struct wire_records records)
{
    struct simulation *run = consumer->actor.simulation;
    const struct log *log = leader_log(consumer);
    struct batch batch;
    for (int64_t at = 0;
         at < records.size &&
         batch_parse(records.data + at, (size_t)(records.size - at), &batch, NULL) == ERR_NONE;
         at += batch.size) {
        int64_t first = MAX(consumer->offset, batch.base_offset);
        if (!batch_crc_ok(records.data + at, &batch)) {
            fail(consumer, "returned a batch with a wrong CRC", "");
        } else if (batch.base_offset > excused_losses_next_kept(run, topic_of(consumer),
                                                                partition_of(consumer),
                                                                consumer->offset) ||
                   batch_last_offset(&batch) < consumer->offset) {
            fail(consumer, "returned a batch with other offsets", "");
        } else if (log != NULL && log_epoch_at(log, first) >= 0 &&
                   batch.partition_leader_epoch != log_epoch_at(log, first)) {
            fail(consumer, "returned a batch that is not from the leader's log", "");
        } else if (strcmp(topic_of(consumer), EXPIRING_TOPIC) == 0) {
            retention_history_read(run, partition_of(consumer), &batch);
        }
        consumer->offset = batch_next_offset(&batch);
    }
}

static void check_error(struct tiering_consumer *consumer, int64_t sent_us, int16_t error)
{
    struct simulation *run = consumer->actor.simulation;
    const struct log *log = leader_log(consumer);
    bool expires = strcmp(topic_of(consumer), EXPIRING_TOPIC) == 0;
    retention_history_check(run); /* The limits may have moved since the last periodic check. */
    /* A leader may refer to objects that another broker has deleted, until it reads that. */
    bool may_be_deleted =
        !expires || consumer->offset < retention_history_first_offset(run, topic_of(consumer),
                                                                      partition_of(consumer));
    may_be_deleted |= excused_losses_overlap(run, topic_of(consumer), partition_of(consumer),
                                             consumer->offset, consumer->offset + 1);
    bool is_expected =
        kafka_error_retriable(error) ||
        remote_reads_explain_error(topic_of(consumer), partition_of(consumer), sent_us, error) ||
        (error == KAFKA_UNKNOWN_SERVER_ERROR &&
         exempt(EXEMPT_READ_OF_DELETED_OBJECT, may_be_deleted)) ||
        (error == KAFKA_OFFSET_OUT_OF_RANGE &&
         (may_be_deleted || exempt(EXEMPT_LAGGING_REPLICA, log == NULL)));
    if (!is_expected) {
        fail(consumer, "failed with ", kafka_error_name(error));
    }
}

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct tiering_consumer *consumer = call->ctx;
    const struct fetch_response *response = result->response;
    consumer->in_flight = false;
    consumer->last_error =
        result->error == ERR_NONE ? response->error_code : KAFKA_REQUEST_TIMED_OUT;
    if (consumer->last_error != KAFKA_NONE) {
        return;
    }
    const struct fetch_response_partition *in = response->responses.items->partitions.items;
    consumer->last_error = in->error_code;
    if (in->error_code != KAFKA_NONE) {
        check_error(consumer, call->sent_us, in->error_code);
    } else if (in->preferred_read_replica < 0) {
        read_batches(consumer, in->records);
    }
}

static void fetch(struct tiering_consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    struct call *call = call_new(consumer->actor.client, WIRE_FETCH, 13, on_fetched, consumer);
    struct fetch_request *body = call->body;
    body->min_bytes = simulation_fetch_min_bytes(run);
    body->max_wait_ms = WAIT_MS;
    ALLOC_ITEMS(&call->arena, body->topics, 1)->topic_id = consumer->topic_id;
    struct fetch_request_partition *wanted =
        ALLOC_ITEMS(&call->arena, body->topics.items->partitions, 1);
    wire_struct_defaults(&wire_struct_fetch_request_partition, wanted);
    wanted->partition = partition_of(consumer);
    wanted->current_leader_epoch = consumer->leader_epoch;
    wanted->fetch_offset = consumer->offset;
    wanted->partition_max_bytes = consumer->pass > 0 ? 1 << 20 : (int32_t)random_below(run, 1000);
    consumer->in_flight = true;
    sim_client_refresh_metadata(consumer->actor.client);
    call_send(call, cluster_broker(consumer->server->id), TIERING_REQUEST_TIMEOUT_MS, 0);
}

/* Aims at the committed leader of the current partition. Returns NULL if that does not exist. */
static const struct image_partition *aim_at_leader(struct tiering_consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), topic_of(consumer));
    if (topic == NULL || partition_of(consumer) >= topic->partition_count) {
        return NULL;
    }
    const struct image_partition *partition = topic->partitions[partition_of(consumer)];
    consumer->topic_id = topic->id;
    consumer->leader_epoch = partition->leader_epoch;
    consumer->server = &run->servers[partition->leader > 0 ? partition->leader - 1 : 0];
    return partition;
}

static void read_anywhere(struct tiering_consumer *consumer)
{
    struct simulation *run = consumer->actor.simulation;
    consumer->slot = (int)random_below(run, TOPICS) * ROUTE_PARTITIONS_MAX;
    consumer->slot += (int)random_below(run, 2);
    const struct image_partition *partition = aim_at_leader(consumer);
    const struct log *log = partition != NULL ? leader_log(consumer) : NULL;
    if (log == NULL || log_end(log) == 0) {
        return;
    }
    consumer->offset = random_chance(run, 30) ? log_start(log) : random_below(run, log_end(log));
    if (random_chance(run, 30)) {
        int32_t id = partition->replicas.ids[random_below(run, partition->replicas.count)];
        consumer->server = &run->servers[id - 1];
    }
    fetch(consumer);
}

static void reread(struct tiering_consumer *consumer)
{
    for (; consumer->slot < SLOTS; consumer->slot++, consumer->offset = 0) {
        if (aim_at_leader(consumer) == NULL) {
            continue;
        }
        const struct log *log = leader_log(consumer);
        if (log == NULL) {
            return;
        }
        consumer->offset = log_start(log) > consumer->offset ? log_start(log) : consumer->offset;
        if (consumer->offset < log_end(log)) {
            fetch(consumer);
            return;
        }
    }
}

static void step(struct actor *actor)
{
    struct tiering_consumer *consumer = CONTAINER_OF(actor, struct tiering_consumer, actor);
    bool is_busy = consumer->pass > 0 && consumer->slot < SLOTS && consumer->last_error == 0;
    actor_within(actor, is_busy && !consumer->in_flight ? REREAD_THINK_MS : THINK_MS / 4);
    if (consumer->in_flight) {
        return;
    }
    if (consumer->pass != simulation_pass(actor->simulation)) {
        consumer->pass = simulation_pass(actor->simulation);
        consumer->slot = 0;
        consumer->offset = 0;
    }
    if (consumer->pass > 0) {
        reread(consumer);
    } else {
        actor_within(actor, THINK_MS);
        read_anywhere(consumer);
    }
}

static bool finished(struct actor *actor)
{
    const struct tiering_consumer *consumer = CONTAINER_OF(actor, struct tiering_consumer, actor);
    return consumer->pass == simulation_pass(actor->simulation) && consumer->slot == SLOTS;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct tiering_consumer *consumer = CONTAINER_OF(actor, struct tiering_consumer, actor);
    snprintf(out, size, "%s-%d has been read up to offset %lld; the last Fetch returned %s",
             topic_of(consumer), partition_of(consumer), (long long)consumer->offset,
             kafka_error_name(consumer->last_error));
}

static void tiering_consumer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct tiering_consumer, actor));
}

struct actor *tiering_consumer_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = tiering_consumer_free};
    struct tiering_consumer *consumer = mem_zalloc(sizeof *consumer);
    actor_init(&consumer->actor, &ops, run, "tier-consumer");
    return &consumer->actor;
}
