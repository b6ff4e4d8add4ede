/* Creates, writes and deletes the topics of faults/store_scenario.h. No record is retried. After
 * the last fault, every partition must acknowledge another record, and its backup must catch up. */
#include "broker/metadata/image.h"
#include "broker/metadata/store_lease.h"
#include "common/base/assert.h"
#include "common/wire/messages/claim_prefix.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/produce.h"
#include "tests/sim/checkers/kept_backups.h"
#include "tests/sim/workloads/disaster.h"

enum { THINK_MS = 200, OUTAGE_THINK_MS = 40, IN_FLIGHT_MAX = 4 };
enum { SMALL_VALUE_BYTES = 8, SEGMENT_BYTES = 64 << 10 };
enum { CREATE_PERCENT = 2, DELETE_ONE_IN = 200, LOWER_HISTORY_PERCENT = 3, CLAIM_PERCENT = 5 };

struct stored_topics {
    struct actor actor;
    int topic_count; /* Including those that were deleted. A revert makes their names free. */
    int in_flight;
    int checked_pass; /* The last simulation_pass() in which nothing was pending. */
    struct err_text pending;
};

static const char *const names[STORED_TOPICS_MAX] = {
    STORED_TOPIC_PREFIX "0", STORED_TOPIC_PREFIX "1", STORED_TOPIC_PREFIX "2",
    STORED_TOPIC_PREFIX "3", STORED_TOPIC_PREFIX "4"};

static const struct image_topic *find_topic(const struct simulation *run, int64_t index)
{
    return image_topic_by_name(checker_committed_image(run->checker), names[index]);
}

static void on_response(struct call *call, const struct client_result *result)
{
    struct stored_topics *self = call->ctx;
    const struct produce_response *response = result->response;
    self->in_flight--;
    if (call->request.api_key == WIRE_PRODUCE && result->error == ERR_NONE &&
        response->responses.items->partition_responses.items->error_code == KAFKA_NONE) {
        self->actor.simulation->scenario->sent.items[*(size_t *)call->extra].offset =
            response->responses.items->partition_responses.items->base_offset;
    } else {
        sim_client_refresh_metadata(self->actor.client);
    }
}

static void send(struct stored_topics *self, struct call *call, struct cluster_target target)
{
    self->in_flight++;
    call_send(call, target, TIERING_REQUEST_TIMEOUT_MS, 0);
}

/* A week's backup history keeps deleted records beyond the end of the run. */
static bool may_delete(const struct store_scenario *scenario)
{
    return scenario->kind != SCENARIO_FULL_DISKS && scenario->history_ms == WEEK_HISTORY_MS;
}

static void create_topic(struct stored_topics *self)
{
    struct simulation *run = self->actor.simulation;
    bool fills_disks = run->scenario->kind == SCENARIO_FULL_DISKS;
    struct call *call = call_new(self->actor.client, WIRE_CREATE_TOPICS, 7, on_response, self);
    struct arena *arena = &call->arena;
    struct create_topics_request *body = call->body;
    struct create_topics_request_topic *topic = ALLOC_ITEMS(arena, body->topics, 1);
    body->timeout_ms = TIERING_REQUEST_TIMEOUT_MS;
    topic->name = wire_str(names[self->topic_count]);
    topic->num_partitions = fills_disks ? STORED_PARTITIONS : 1 + self->topic_count % 2;
    topic->replication_factor = (int16_t)(fills_disks ? run->broker_count : run->replicas);
    tiering_add_config(arena, topic, "compression.type", "producer");
    tiering_add_config(arena, topic, "internal.segment.bytes",
                       arena_printf(arena, "%d", SEGMENT_BYTES));
    if (fills_disks || random_chance(run, 50)) {
        tiering_add_config(arena, topic, "remote.storage.enable", "true");
        tiering_add_config(arena, topic, "local.retention.bytes", "1");
    }
    if (!fills_disks || random_chance(run, 50)) {
        tiering_add_config(arena, topic, BACKUP_TARGET,
                           arena_printf(arena, "%" PRId64, 1000 + random_below(run, 4000)));
    }
    tiering_add_config(arena, topic, "retention.ms", "-1");
    if (may_delete(run->scenario) && random_chance(run, 50)) {
        tiering_add_config(arena, topic, "retention.bytes", "500");
    }
    send(self, call, cluster_any());
}

static void delete_topic(struct stored_topics *self, const char *name)
{
    struct call *call = call_new(self->actor.client, WIRE_DELETE_TOPICS, 5, on_response, self);
    struct delete_topics_request *body = call->body;
    body->timeout_ms = TIERING_REQUEST_TIMEOUT_MS;
    *ALLOC_ITEMS(&call->arena, body->topic_names, 1) = wire_str(name);
    send(self, call, cluster_any());
}

static bool has_backed_up_record(const struct store_scenario *scenario,
                                 const struct image_topic *topic, int32_t partition)
{
    return ARRAY_ANY(record, scenario->sent.items, scenario->sent.count,
                     record->is_reported && record->partition == partition &&
                         uuid_equal(&record->topic_id, &topic->id));
}

/* The former backup history outlasts the run, but applies only to partitions that have a point. */
static void lower_history(struct stored_topics *self, const struct image_topic *topic)
{
    if (FIND_INDEX(i, topic->partition_count,
                   !has_backed_up_record(self->actor.simulation->scenario, topic, i)) >= 0) {
        return;
    }
    struct call *call =
        call_new(self->actor.client, WIRE_INCREMENTAL_ALTER_CONFIGS, 1, on_response, self);
    struct incremental_alter_configs_request *body = call->body;
    __auto_type resource = ALLOC_ITEMS(&call->arena, body->resources, 1);
    resource->resource_type = IMAGE_RESOURCE_TOPIC;
    resource->resource_name = wire_str(arena_strdup(&call->arena, topic->name));
    ALLOC_ITEMS(&call->arena, resource->configs, 1)->name = wire_str("remote.backup.history.ms");
    resource->configs.items->value = wire_str("0");
    send(self, call, cluster_any());
}

static struct wire_records build_batch(struct actor *actor, struct arena *arena, uint32_t *hash)
{
    struct simulation *run = actor->simulation;
    uint64_t value[LARGE_VALUE_BYTES / sizeof(uint64_t)] = {rng_next(run->rng)};
    bool is_large = run->scenario->kind == SCENARIO_FULL_DISKS;
    struct record record = {
        .timestamp = env_wall_ms(actor->env),
        .key = {NULL, -1},
        .value = {(const uint8_t *)value, is_large ? LARGE_VALUE_BYTES : SMALL_VALUE_BYTES}};
    struct batch_builder builder;
    struct bytes out = {0};
    *hash = known_record_hash(&record);
    batch_builder_init(&builder);
    batch_builder_add(&builder, record.timestamp, record.key, record.value, NULL, 0);
    enum err error = batch_build(&builder, &out, NULL);
    ASSERT(error == ERR_NONE);
    struct wire_records records = {.data = arena_dup(arena, out.data, out.size),
                                   .size = (int32_t)out.size};
    batch_builder_free(&builder);
    bytes_free(&out);
    return records;
}

static void produce(struct stored_topics *self, const struct image_topic *topic, int32_t partition)
{
    struct simulation *run = self->actor.simulation;
    __typeof__(run->scenario->sent) *sent = &run->scenario->sent;
    int32_t leader = topic->partitions[partition]->leader;
    if (leader < 0) {
        return;
    }
    struct call *call = call_new(self->actor.client, WIRE_PRODUCE, 13, on_response, self);
    struct produce_request *body = call->body;
    struct sent_record record = {topic->id, partition, .offset = -1, .is_final = run->recovering};
    *body = (struct produce_request){
        .transactional_id = WIRE_STR_NULL, .acks = -1, .timeout_ms = TIERING_REQUEST_TIMEOUT_MS};
    ALLOC_ITEMS(&call->arena, body->topic_data, 1)->topic_id = topic->id;
    ALLOC_ITEMS(&call->arena, body->topic_data.items->partition_data, 1)->index = partition;
    body->topic_data.items->partition_data.items->records =
        build_batch(&self->actor, &call->arena, &record.hash);
    call->extra = arena_dup(&call->arena, &sent->count, sizeof sent->count);
    *MEM_PUSH(sent->items, sent->count, sent->capacity) = record;
    send(self, call, cluster_broker(leader));
}

static void act(struct stored_topics *self)
{
    struct simulation *run = self->actor.simulation;
    const struct image_topic *topic = find_topic(run, random_below(run, self->topic_count));
    if (run->scenario->kind != SCENARIO_FULL_DISKS && self->topic_count < STORED_TOPICS_MAX &&
        random_chance(run, CREATE_PERCENT)) {
        create_topic(self);
    } else if (may_delete(run->scenario) && random_below(run, DELETE_ONE_IN) == 0) {
        delete_topic(self, names[1 + random_below(run, STORED_TOPICS_MAX - 1)]);
    } else if (topic != NULL && may_delete(run->scenario) &&
               random_chance(run, LOWER_HISTORY_PERCENT)) {
        lower_history(self, topic);
    } else if (topic != NULL) {
        produce(self, topic, (int32_t)random_below(run, topic->partition_count));
    }
}

/* Returns true if each partition has its final record. Otherwise sends one, and sets `pending`. */
static bool write_final_records(struct stored_topics *self)
{
    const struct simulation *run = self->actor.simulation;
    for (int i = 0; i < self->topic_count; i++) {
        const struct image_topic *topic = find_topic(run, i);
        for (int32_t k = 0; topic != NULL && k < topic->partition_count; k++) {
            if (!ARRAY_ANY(record, run->scenario->sent.items, run->scenario->sent.count,
                           record->is_final && record->offset >= 0 && record->partition == k &&
                               uuid_equal(&record->topic_id, &topic->id))) {
                produce(self, topic, k);
                return ERR_FAIL(&self->pending, false, "%s-%d accepts no write", names[i], k);
            }
        }
    }
    return true;
}

/* After a revert, the operator knows that no other cluster runs. Returns true if it has acted. */
static bool claim_lost_lease(struct stored_topics *self)
{
    struct simulation *run = self->actor.simulation;
    LOCAL_ARENA(arena);
    struct stored_lease row;
    if (!store_lease_read(checker_committed_image(run->checker), &arena, &row) ||
        !store_lease_is_lost(row.status) || self->in_flight == IN_FLIGHT_MAX ||
        !(run->recovering ? self->in_flight == 0 : random_chance(run, CLAIM_PERCENT))) {
        return false;
    }
    sim_note(run->sim, "the operator claims the lease");
    run->stats->tiering.claims++;
    run->scenario->lease.is_newer = false;
    send(self, call_new(self->actor.client, WIRE_CLAIM_PREFIX, 1, on_response, self),
         cluster_any());
    return true;
}

static void step(struct actor *actor)
{
    struct stored_topics *self = CONTAINER_OF(actor, struct stored_topics, actor);
    struct simulation *run = actor->simulation;
    actor_within(actor, run->scenario->is_in_outage ? OUTAGE_THINK_MS : THINK_MS);
    self->topic_count +=
        self->topic_count < STORED_TOPICS_MAX && find_topic(run, self->topic_count) != NULL;
    if (claim_lost_lease(self)) {
        return;
    }
    if (run->recovering ? self->in_flight > 0
                        : self->in_flight == IN_FLIGHT_MAX || run->scenario->is_idle) {
        return;
    }
    if (self->topic_count == 0) {
        create_topic(self);
    } else if (!run->recovering) {
        act(self);
    } else if (write_final_records(self) && full_disks_are_drained(run, &self->pending) &&
               kept_backups_are_settled(run, &self->pending)) {
        self->checked_pass = simulation_pass(run);
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct stored_topics, actor)->checked_pass ==
           1 + actor->simulation->final_crash_done;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "%s", CONTAINER_OF(actor, struct stored_topics, actor)->pending.text);
}

static void stored_topics_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct stored_topics, actor));
}

struct actor *stored_topics_workload_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = stored_topics_free};
    struct stored_topics *self = mem_zalloc(sizeof *self);
    err_set(&self->pending, "topic %s does not exist", names[0]);
    actor_init(&self->actor, &ops, run, "stored-topics");
    return &self->actor;
}
