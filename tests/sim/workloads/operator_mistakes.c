/* Writes to one topic at a time, and mishandles it. After a deletion, the operator creates the next
 * topic. It may also restore an earlier point under another name, and keeps that topic, which can
 * borrow segments, until the faults have ended. No request is retried. */
#include "tests/sim/workloads/operator_mistakes.h"

#include "broker/backup/backup_internal.h"
#include "broker/log/repair/damage.h"
#include "broker/metadata/restores.h"
#include "broker/replica/replica_internal.h"
#include "broker/replica/statistics.h"
#include "broker/server/server_internal.h"
#include "broker/tier/reads.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/incremental_alter_configs.h"
#include "common/wire/messages/produce.h"
#include "common/wire/messages/restore_topic.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/checkers/handover.h"
#include "tests/sim/workloads/disaster.h"

enum { THINK_MS = 200, TIMEOUT_MS = TIERING_REQUEST_TIMEOUT_MS, MISTAKE_PERCENT = 12 };
enum { BORROWER_DELETION_PERCENT = 3 };
enum { TOPIC_COUNT_MAX = 3, REPEATED_KEYS = 3, UNCLEAN_ELECTION = 1 };

struct mistaken_operator {
    struct actor actor;
    int in_flight;
    int topic_number;
    char topic[24];
    struct uuid topic_ids[TOPIC_COUNT_MAX]; /* Each is zero until the topic has been seen. */
    bool has_keyless_records;
    bool restores;
    bool has_checked_restore;
    int batch_records_max;
    int pending_batches; /* These are written after a loss, even if the faults have ended. */
    int sent_count;
    int64_t acked_end;
    int32_t removed_epoch; /* the leader epoch when the directories were last removed, or -1 */
};

static void on_response(struct call *call, const struct client_result *result)
{
    struct mistaken_operator *self = call->ctx;
    self->in_flight--;
    if (call->request.api_key != WIRE_PRODUCE) {
        return; /* The next step reads the outcome from the committed metadata. */
    }
    const struct produce_response *response = result->response;
    const struct produce_response_partition_response *in =
        result->error == ERR_NONE ? response->responses.items->partition_responses.items : NULL;
    if (in != NULL && in->error_code == KAFKA_NONE) {
        self->acked_end = in->base_offset + 1;
        self->pending_batches -= self->pending_batches > 0;
    } else {
        sim_client_refresh_metadata(self->actor.client);
    }
}

static struct call *begin(struct mistaken_operator *self, int16_t api_key, int16_t version)
{
    self->in_flight++;
    return call_new(self->actor.client, api_key, version, on_response, self);
}

static void create_topic(struct mistaken_operator *self)
{
    struct simulation *run = self->actor.simulation;
    struct call *call = begin(self, WIRE_CREATE_TOPICS, 7);
    struct arena *arena = &call->arena;
    struct create_topics_request *body = call->body;
    struct create_topics_request_topic *topic = ITEMS_NEW(arena, body->topics, 1);
    body->timeout_ms = TIMEOUT_MS;
    topic->name = wire_str(self->topic);
    topic->num_partitions = 1;
    topic->replication_factor = (int16_t)run->replicas;
    /* A leader without followers then commits and backs up records that they lack. */
    tiering_add_config(arena, topic, "min.insync.replicas", "1");
    tiering_add_config(arena, topic, "min.cleanable.dirty.ratio", "0.05");
    tiering_add_config(arena, topic, BACKUP_TARGET, random_chance(run, 50) ? "600" : "1500");
    if (random_chance(run, 40)) {
        tiering_add_config(arena, topic, "remote.storage.enable", "true");
        tiering_add_config(arena, topic, "local.retention.ms", "300");
    } else if (random_chance(run, 30)) {
        tiering_add_config(arena, topic, "cleanup.policy", "compact,delete");
    }
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

/* Compaction supersedes the values of the repeated keys, and drops the records without a key. */
static void add_record(struct mistaken_operator *self, struct batch_builder *builder)
{
    struct simulation *run = self->actor.simulation;
    int value = REPEATED_KEYS + self->sent_count++;
    int key = random_chance(run, 50) ? value : value % REPEATED_KEYS;
    struct wire_bytes key_bytes = {(const uint8_t *)&key, sizeof key};
    if (self->has_keyless_records && random_chance(run, 20)) {
        key_bytes = (struct wire_bytes){NULL, -1};
    }
    batch_builder_add(builder, env_wall_ms(self->actor.env), key_bytes,
                      (struct wire_bytes){(const uint8_t *)&value, sizeof value}, NULL, 0);
}

/* After a loss, large batches let the log pass its former end before the store returns. */
static void produce(struct mistaken_operator *self, int32_t leader)
{
    struct batch_builder builder;
    LOCAL_BYTES(batch);
    batch_builder_init(&builder);
    for (int64_t i = random_below(self->actor.simulation, self->batch_records_max); i >= 0; i--) {
        add_record(self, &builder);
    }
    enum err error = batch_build(&builder, &batch, NULL);
    ASSERT(error == ERR_NONE);
    batch_builder_free(&builder);
    struct call *call = begin(self, WIRE_PRODUCE, 12);
    struct produce_request *body = call->body;
    body->acks = 1;
    body->timeout_ms = TIMEOUT_MS / 4;
    ITEMS_NEW(&call->arena, body->topic_data, 1)->name = wire_str(self->topic);
    ITEMS_NEW(&call->arena, body->topic_data.items->partition_data, 1)->records =
        (struct wire_records){.data = arena_dup(&call->arena, batch.data, batch.size),
                              .size = (int32_t)batch.size};
    call_send(call, cluster_broker(leader), TIMEOUT_MS / 2, 0);
}

static void set_config(struct mistaken_operator *self, const char *const change[2])
{
    struct simulation *run = self->actor.simulation;
    struct call *call = begin(self, WIRE_INCREMENTAL_ALTER_CONFIGS, 1);
    struct incremental_alter_configs_request *body = call->body;
    struct incremental_alter_configs_request_resource *resource =
        ITEMS_NEW(&call->arena, body->resources, 1);
    resource->resource_type = IMAGE_RESOURCE_TOPIC;
    resource->resource_name = wire_str(self->topic);
    ITEMS_NEW(&call->arena, resource->configs, 1)->name = wire_str(change[0]);
    resource->configs.items->value = wire_str(change[1]);
    sim_note(run->sim, "the operator sets %s=%s for %s", change[0], change[1], self->topic);
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

/* The controller refuses to combine compaction with tiering. */
static void change_config(struct mistaken_operator *self)
{
    static const char *const changes[][2] = {
        {"retention.ms", "700"},       {"retention.ms", "-1"},
        {"retention.bytes", "300"},    {"retention.bytes", "-1"},
        {"cleanup.policy", "compact"}, {"cleanup.policy", "compact,delete"},
        {"cleanup.policy", "delete"},  {"remote.storage.enable", "true"}};
    set_config(self, changes[random_below(self->actor.simulation, ARRAY_LENGTH(changes))]);
}

static void delete_records(struct mistaken_operator *self, int32_t leader)
{
    struct simulation *run = self->actor.simulation;
    struct call *call = begin(self, WIRE_DELETE_RECORDS, 2);
    struct delete_records_request *body = call->body;
    int64_t offset = random_chance(run, 40) ? -1 : random_below(run, self->acked_end + 1);
    body->timeout_ms = TIMEOUT_MS / 4;
    ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(self->topic);
    ITEMS_NEW(&call->arena, body->topics.items->partitions, 1)->offset = offset;
    sim_note(run->sim, "the operator truncates %s at offset %" PRId64, self->topic, offset);
    call_send(call, cluster_broker(leader), TIMEOUT_MS / 2, 0);
}

static void delete_topic(struct mistaken_operator *self, const char *name)
{
    struct call *call = begin(self, WIRE_DELETE_TOPICS, 5);
    struct delete_topics_request *body = call->body;
    body->timeout_ms = TIMEOUT_MS;
    *ITEMS_NEW(&call->arena, body->topic_names, 1) = wire_str(arena_strdup(&call->arena, name));
    sim_note(self->actor.simulation->sim, "the operator deletes %s", name);
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

static void elect_uncleanly(struct mistaken_operator *self)
{
    struct call *call = begin(self, WIRE_ELECT_LEADERS, 2);
    struct elect_leaders_request *body = call->body;
    body->election_type = UNCLEAN_ELECTION;
    body->timeout_ms = TIMEOUT_MS;
    ITEMS_NEW(&call->arena, body->topic_partitions, 1)->topic = wire_str(self->topic);
    *ALLOC_ITEMS(&call->arena, body->topic_partitions.items->partitions, 1) = 0;
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

/* Leaves only empty replicas. */
static void remove_directories(void *ctx)
{
    struct mistaken_operator *self = ctx;
    struct simulation *run = self->actor.simulation;
    if (run->recovering || run->servers_without_disks > 0 || faults_is_protected(run, NULL)) {
        return;
    }
    sim_note(run->sim, "the operator removes the directories of %s", self->topic);
    handover_checker_note_removal(self->topic, 0);
    FOR_EACH_MUTABLE(server, run->servers, run->broker_count) {
        for (int i = 0; i < 2; i++) {
            char path[64];
            snprintf(path, sizeof path, "%s/%s-0", i == 0 ? SERVER_METADATA_DIR : SERVER_SECOND_DIR,
                     self->topic);
            if (sim_disk_exists(server->node, path)) {
                server_crash(server, SIM_KILL);
                sim_disk_remove(server->node, path);
            }
        }
    }
    if (image_topic_by_name(checker_committed_image(run->checker), self->topic) != NULL) {
        self->removed_epoch = checker_committed_leader_epoch(run->checker, self->topic, 0);
    }
    count_fault(run, FAULT_KILL);
    self->batch_records_max = 2 << random_below(run, 6);
    self->pending_batches = (int)random_below(run, 8);
    if (random_chance(run, 60)) {
        faults_store_outage(run);
    }
}

static void restore_earlier_point(struct mistaken_operator *self)
{
    struct simulation *run = self->actor.simulation;
    const struct uuid *id = &self->topic_ids[random_below(run, self->topic_number + 1)];
    const struct server *server = &run->servers[random_below(run, run->broker_count)];
    int64_t at_ms = restore_points_choose_time(run, id);
    if (at_ms < 0 || !server->ready || server->broker->tier == NULL) {
        return;
    }
    struct call *call = begin(self, WIRE_RESTORE_TOPIC, 0);
    struct restore_topic_request *body = call->body;
    body->cluster_id =
        wire_str(arena_strdup(&call->arena, server->broker->tier->backup->cluster_id));
    body->topic_id = *id;
    body->name = wire_str(BORROWING_TOPIC);
    body->at_ms = at_ms;
    body->skip_groups = true;
    body->borrow = random_chance(run, 70);
    call_send(call, cluster_any(), TIMEOUT_MS, 0);
}

static void check_restore(struct mistaken_operator *self, const struct image *image,
                          const struct uuid *id)
{
    struct simulation *run = self->actor.simulation;
    LOCAL_ARENA(arena);
    restored_topic topic;
    restored_partition result = restores_get_partition(image, id, 0, &arena);
    bool is_readable =
        stored_row_read(stored_table_find(image, STORED_RESTORES, UUID_TEXT(id)), &arena, &topic);
    ASSERT(is_readable);
    self->has_checked_restore = true;
    run->stats->tiering.earlier_restores++;
    if (!restore_points_had_range(run, &topic.source_topic_id, topic.at_ms, result.start_offset,
                                  result.end_offset)) {
        report_violation(&run->status,
                         "a restore at %" PRId64 " has the offsets [%" PRId64 ", %" PRId64
                         "), which no restore point had by then",
                         topic.at_ms, result.start_offset, result.end_offset);
    }
}

/* The deletion lets the checkers demand that the lent segments go too. */
static void manage_borrower(struct mistaken_operator *self)
{
    struct simulation *run = self->actor.simulation;
    const struct image *image = checker_committed_image(run->checker);
    const struct image_topic *topic = image_topic_by_name(image, BORROWING_TOPIC);
    if (topic != NULL && !self->has_checked_restore && !restores_is_pending(image, &topic->id)) {
        check_restore(self, image, &topic->id);
    }
    if (topic != NULL && run->recovering && random_chance(run, BORROWER_DELETION_PERCENT)) {
        delete_topic(self, BORROWING_TOPIC);
    } else if (topic == NULL && !run->recovering && self->sent_count > 3 * REPEATED_KEYS &&
               random_chance(run, MISTAKE_PERCENT)) {
        restore_earlier_point(self);
    }
}

static void make_mistake(struct mistaken_operator *self, int32_t leader)
{
    struct simulation *run = self->actor.simulation;
    int64_t what = random_below(run, 100);
    if (what < 50) {
        change_config(self);
    } else if (what < 70) {
        delete_records(self, leader);
    } else if (what < 80) {
        delete_topic(self, self->topic);
    } else if (run->fault_kinds != 0) {
        sim_at(run->sim, sim_now_us(run->sim), remove_directories, self);
    }
}

static void select_topic(struct mistaken_operator *self, int number)
{
    self->topic_number = number;
    self->acked_end = 0;
    self->removed_epoch = -1;
    self->batch_records_max = 2;
    snprintf(self->topic, sizeof self->topic, MISTAKE_TOPIC_PREFIX "%d", number);
}

static void replace_topic(struct mistaken_operator *self)
{
    if (uuid_is_zero(&self->topic_ids[self->topic_number])) {
        create_topic(self);
    } else if (self->topic_number + 1 < TOPIC_COUNT_MAX) {
        select_topic(self, self->topic_number + 1);
    }
}

/* A full disk and a crash can undo an advance of the log start offset after the segments are gone.
 * If the backup still names an unusable copy of them, the leader reports a loss. */
static bool has_reported_loss(const struct mistaken_operator *self, const struct image_topic *topic)
{
    const struct simulation *run = self->actor.simulation;
    const struct replica *leader =
        server_find_replica(&run->servers[topic->partitions[0]->leader - 1], topic->name, 0);
    const struct log_damage *range = leader != NULL && replica_log(leader) != NULL
                                         ? log_damage_from(replica_log(leader), 0)
                                         : NULL;
    if (range == NULL || !range->missing || range->state != LOG_DAMAGE_NO_COPY ||
        leader->remote == NULL) {
        return false;
    }
    int64_t described_start = tiered_partition_described_start(leader->remote);
    return described_start >= 0 && described_start < range->next_offset;
}

/* An old copy of a disk can bring back records that the operator had removed from every replica.
 * The follower keeps them until the operator accepts their loss, as repair.md describes. */
static bool has_conflict_over_removed_records(const struct mistaken_operator *self)
{
    const struct simulation *run = self->actor.simulation;
    FOR_EACH(server, run->servers, run->broker_count) {
        const struct replica *replica = server_find_replica(server, self->topic, 0);
        if (replica != NULL && replica_log(replica) != NULL && self->removed_epoch >= 0 &&
            replica_statistics(replica).conflict_offset >= 0 &&
            log_epoch_at(replica->log, replica->high_watermark - 1) <= self->removed_epoch) {
            return true;
        }
    }
    return false;
}

static void step(struct actor *actor)
{
    struct mistaken_operator *self = CONTAINER_OF(actor, struct mistaken_operator, actor);
    struct simulation *run = actor->simulation;
    const struct image_topic *topic =
        image_topic_by_name(checker_committed_image(run->checker), self->topic);
    actor_within(actor, THINK_MS);
    if (self->restores && self->in_flight == 0) {
        manage_borrower(self);
    }
    if (self->in_flight > 0 || (run->recovering && topic == NULL)) {
        return;
    }
    if (topic == NULL) {
        replace_topic(self);
        return;
    }
    self->topic_ids[self->topic_number] = topic->id;
    if (topic->partitions[0]->leader < 0) {
        elect_uncleanly(self);
        return;
    }
    if (run->recovering && exempt(EXEMPT_UNRECORDED_DELETION, has_reported_loss(self, topic))) {
        delete_topic(self, self->topic);
    }
    if (run->recovering &&
        exempt(EXEMPT_RETURNED_RECORDS, has_conflict_over_removed_records(self))) {
        set_config(self, (const char *const[]){"unclean.leader.election.enable", "true"});
    }
    int32_t leader =
        run->recovering && self->pending_batches == 0 ? -1 : txn_leader(actor, self->topic, 0);
    if (leader >= 0 && self->pending_batches == 0 && self->acked_end > REPEATED_KEYS &&
        random_chance(run, MISTAKE_PERCENT)) {
        make_mistake(self, leader);
    } else if (leader >= 0) {
        produce(self, leader);
    }
}

static bool finished(struct actor *actor)
{
    return CONTAINER_OF(actor, struct mistaken_operator, actor)->in_flight == 0 &&
           image_topic_by_name(checker_committed_image(actor->simulation->checker),
                               BORROWING_TOPIC) == NULL;
}

static void describe(struct actor *actor, char *out, size_t size)
{
    snprintf(out, size, "a request for %s is in flight, or " BORROWING_TOPIC " exists",
             CONTAINER_OF(actor, struct mistaken_operator, actor)->topic);
}

static void operator_mistakes_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct mistaken_operator, actor));
}

struct actor *operator_mistakes_new(struct simulation *run)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = operator_mistakes_free};
    struct mistaken_operator *self = mem_zalloc(sizeof *self);
    self->has_keyless_records = random_chance(run, 50);
    self->restores = random_chance(run, 50);
    select_topic(self, 0);
    actor_init(&self->actor, &ops, run, "mistakes");
    return &self->actor;
}
