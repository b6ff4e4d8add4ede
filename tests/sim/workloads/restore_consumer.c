/* A read_committed consumer of a restored topic. It starts before the topic exists, reads one
 * partition after the other, and does so again in every pass of the run.
 *
 * It must receive exactly the source's committed records, with their offsets and timestamps, and
 * then the new ones in higher leader epochs. Once it can read, the groups must have their offsets.
 */
#include <stdio.h>
#include <sys/param.h>

#include "tests/sim/checkers/elections.h"
#include "tests/sim/checkers/excused_losses.h"
#include "tests/sim/checkers/exemptions.h"
#include "tests/sim/workloads/disaster.h"

#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/record_iterator.h"
#include "tests/sim/checkers/remote_reads.h"

enum { THINK_MS = 40, READ_COMMITTED = 1, BATCH_MAX_BYTES = 1 << 22 };

struct restore_consumer {
    struct actor actor;
    struct restore_plan *plan;
    int pass;
    bool in_flight;
    bool has_fetched;
    int checked_offsets;
    int32_t partition;
    int64_t position;
    int16_t last_error;
};

static void fail_at(struct restore_consumer *self, int64_t offset, const char *what)
{
    report_violation(&self->actor.simulation->status, "offset %lld of the restored %s-%d %s",
                     (long long)offset, self->plan->topic->name, self->partition, what);
}

/* A topic that the operator will delete is not tracked, so elections.c excuses no loss in it. */
static bool is_lost(const struct restore_consumer *self, int64_t offset)
{
    const struct simulation *run = self->actor.simulation;
    const struct restore_plan *plan = self->plan;
    bool is_new_and_untracked =
        plan->sequel == SEQUEL_DELETE && offset >= plan->partitions[self->partition].end_offset;
    return excused_losses_overlap(run, plan->topic->name, self->partition, offset, offset + 1) ||
           exempt(EXEMPT_UNTRACKED_RESTORE,
                  is_new_and_untracked && run->may_have_lost_records &&
                      election_checker_reported_after(run, &plan->topic->id, self->partition,
                                                      plan->max_epoch));
}

static void begin_partition(struct restore_consumer *self, int32_t index)
{
    self->partition = index;
    if (index < self->plan->partition_count) {
        struct known_partition *known = &self->plan->topic->partitions[index];
        self->position = self->plan->partitions[index].start_offset;
        FOR_EACH_MUTABLE(record, known->items, known->count) {
            record->was_read = false;
        }
    }
}

/* Compaction may remove a record if the consumer still ends with the key's last value, or none. */
static bool is_compacted_away(const struct known_partition *known,
                              const struct known_record *record)
{
    const struct known_record *last = record;
    bool has_value = false;
    FOR_EACH_ITEM(other, *known) {
        if (other->is_visible && other->key == record->key) {
            last = other;
            has_value = other->was_read ? !other->is_tombstone : has_value;
        }
    }
    return last->is_tombstone ? !has_value : last->was_read;
}

/* In a compacted or transactional log, a lost record also decides what else is visible. */
static bool may_lack_records(const struct restore_consumer *self, int64_t offset)
{
    const struct known_topic *topic = self->plan->topic;
    const struct known_record *record =
        known_record_find(&topic->partitions[self->partition], offset, -1);
    bool has_dependencies = topic->is_compacted || (record != NULL && record->is_transactional);
    return is_lost(self, offset) ||
           exempt(EXEMPT_LOST_TXN_RECORDS,
                  has_dependencies &&
                      excused_losses_affect(self->actor.simulation, topic->name, self->partition));
}

static void end_partition(struct restore_consumer *self)
{
    const struct known_topic *topic = self->plan->topic;
    const struct known_partition *known = &topic->partitions[self->partition];
    FOR_EACH_ITEM(record, *known) {
        if (record->is_visible && !record->was_read && record->offset < self->position &&
            record->offset >= self->plan->partitions[self->partition].released_offset &&
            !(topic->is_compacted && is_compacted_away(known, record)) &&
            !may_lack_records(self, record->offset)) {
            fail_at(self, record->offset,
                    record->is_tombstone ? "lacks its tombstone" : "lacks its committed record");
        }
    }
    begin_partition(self, self->partition + 1);
}

static void deliver(struct restore_consumer *self, const struct record *record)
{
    struct known_record *known =
        known_record_find(&self->plan->topic->partitions[self->partition], record->offset, -1);
    if (may_lack_records(self, record->offset)) {
        return;
    }
    if (known == NULL || known->hash != known_record_hash(record)) {
        fail_at(self, record->offset, "differs from the original");
    } else if (!known->is_visible) {
        fail_at(self, record->offset, "is visible, but was not committed");
    } else {
        known->was_read = true;
        self->actor.simulation->stats->disasters[DISASTER_STAT_RECORDS]++;
    }
}

static void read_batches(struct restore_consumer *self, const struct fetch_response_partition *in,
                         struct arena *arena)
{
    bool *ended = arena_array(arena, (size_t)MAX(in->aborted_transactions.count, 1), sizeof *ended);
    size_t size = (size_t)MAX(in->records.size, 0);
    struct batch batch;
    for (size_t at = 0;
         at < size && batch_parse(in->records.data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        const uint8_t *data = in->records.data + at;
        struct record_iterator iterator;
        struct record record;
        if (!batch_crc_ok(data, &batch) ||
            record_iterator_init(&iterator, data, batch.size, BATCH_MAX_BYTES, NULL) != ERR_NONE) {
            fail_at(self, batch.base_offset, "is corrupt");
            return;
        }
        if (batch.base_offset >= self->plan->partitions[self->partition].end_offset &&
            batch.partition_leader_epoch <= self->plan->max_epoch &&
            !is_lost(self, batch.base_offset)) {
            fail_at(self, batch.base_offset, "is new, but has a leader epoch of the source");
        }
        while (record_iterator_next(&iterator, &record)) {
            if (!txn_is_aborted(in, ended, &batch, &record) &&
                !(batch.attributes & BATCH_CONTROL) && record.offset >= self->position) {
                deliver(self, &record);
            }
        }
        record_iterator_free(&iterator);
        self->position = MAX(self->position, batch_next_offset(&batch));
    }
}

static void on_fetched(struct call *call, const struct client_result *result)
{
    struct restore_consumer *self = call->ctx;
    struct simulation *run = self->actor.simulation;
    const struct fetch_response *response = result->response;
    const struct restored_partition *expected = &self->plan->partitions[self->partition];
    self->in_flight = false;
    if (result->error != ERR_NONE || response->error_code != KAFKA_NONE || self->plan->is_deleted) {
        sim_client_refresh_metadata(self->actor.client);
        return;
    }
    const struct fetch_response_partition *in = response->responses.items->partitions.items;
    const char *name = self->plan->topic->name;
    self->last_error = in->error_code;
    if (in->error_code == KAFKA_OFFSET_OUT_OF_RANGE && self->position < expected->released_offset) {
        self->position = expected->released_offset;
    } else if (excused_losses_explain_error(run, name, self->partition, self->position,
                                            in->error_code)) {
        self->position = excused_losses_next_kept(run, name, self->partition, self->position);
        if (self->position == DIVERGED_END) {
            end_partition(self);
        }
    } else if (in->error_code != KAFKA_NONE) {
        /* A follower or a former leader may not have the offset yet. */
        bool lags = in->error_code == KAFKA_OFFSET_OUT_OF_RANGE && run->broker_count > 1;
        sim_client_refresh_metadata(self->actor.client);
        if (!kafka_error_retriable(in->error_code) && !exempt(EXEMPT_LAGGING_REPLICA, lags) &&
            !remote_reads_explain_error(name, self->partition, call->sent_us, in->error_code)) {
            fail_at(self, self->position,
                    arena_printf(&call->arena, "returns %s", kafka_error_name(in->error_code)));
        }
    } else {
        self->has_fetched = true;
        backup_history_poll(run);
        read_batches(self, in, &call->arena);
        int64_t seen_end = MIN(self->plan->topic->partitions[self->partition].seen_end,
                               excused_losses_divergence(run, name, self->partition));
        if (self->position >= MAX(in->high_watermark, seen_end)) {
            end_partition(self);
        }
    }
}

static void fetch(struct restore_consumer *self)
{
    struct simulation *run = self->actor.simulation;
    int32_t broker_id = txn_leader(&self->actor, self->plan->topic->name, self->partition);
    if (broker_id < 0) {
        return;
    }
    /* A consumer learns of a follower only from the leader. */
    if (self->has_fetched && random_chance(run, 25)) {
        broker_id = 1 + (int32_t)random_below(run, run->broker_count);
    }
    struct call *call = call_new(self->actor.client, WIRE_FETCH, 12, on_fetched, self);
    struct fetch_request *body = call->body;
    body->isolation_level = READ_COMMITTED;
    body->min_bytes = 1;
    ITEMS_NEW(&call->arena, body->topics, 1)->topic = wire_str(self->plan->topic->name);
    struct fetch_request_partition *partition =
        ITEMS_NEW(&call->arena, body->topics.items->partitions, 1);
    wire_struct_defaults(&wire_struct_fetch_request_partition, partition);
    partition->partition = self->partition;
    partition->current_leader_epoch =
        sim_client_route(self->actor.client, self->plan->topic->name)->epochs[self->partition];
    partition->fetch_offset = self->position;
    partition->partition_max_bytes =
        random_chance(run, 25) ? 1 + (int32_t)random_below(run, 500) : BATCH_MAX_BYTES;
    self->in_flight = true;
    call_send(call, cluster_broker(broker_id), TIERING_REQUEST_TIMEOUT_MS, 0);
}

static bool read_committed_offset(const struct offset_fetch_response *response, int64_t *offset)
{
    if (response->error_code != KAFKA_NONE) {
        return false;
    }
    *offset = response->topics.items->partitions.items->committed_offset;
    return response->topics.items->partitions.items->error_code == KAFKA_NONE;
}

static bool read_start_offset(const struct describe_share_group_offsets_response *response,
                              int64_t *offset)
{
    const struct describe_share_group_offsets_response_group *group = response->groups.items;
    if (group->error_code != KAFKA_NONE) {
        return false;
    }
    *offset = group->topics.items->partitions.items->start_offset;
    /* Any broker answers, even one that has yet to learn of the topic. */
    return group->topics.items->partitions.items->error_code == KAFKA_NONE &&
           !uuid_is_zero(&group->topics.items->topic_id);
}

static void on_offset_fetched(struct call *call, const struct client_result *result)
{
    struct restore_consumer *self = call->ctx;
    struct simulation *run = self->actor.simulation;
    const struct restored_offset *source = &self->plan->offsets[self->checked_offsets];
    int64_t offset = -1;
    self->in_flight = false;
    if (result->error != ERR_NONE || self->plan->is_deleted ||
        !(source->is_share_group ? read_start_offset(result->response, &offset)
                                 : read_committed_offset(result->response, &offset))) {
        sim_client_forget_coordinator(self->actor.client, source->group_id);
        return;
    }
    const struct restored_partition *log = &self->plan->partitions[source->partition];
    int64_t expected = MIN(MAX(source->offset, log->start_offset), log->end_offset);
    if (offset != expected &&
        !exempt(EXEMPT_LOST_GROUP_STATE, excused_losses_affect_group(run, source->group_id))) {
        report_violation(&run->status, "group %s resumes %s-%d at offset %lld; expected %lld",
                         source->group_id, self->plan->topic->name, source->partition,
                         (long long)offset, (long long)expected);
    }
    run->stats
        ->disasters[expected != source->offset ? DISASTER_STAT_CLAMPED : DISASTER_STAT_OFFSETS]++;
    self->checked_offsets++;
}

static void fetch_offset(struct restore_consumer *self)
{
    const struct restored_offset *source = &self->plan->offsets[self->checked_offsets];
    struct call *call = NULL;
    if (source->is_share_group) {
        call = call_new(self->actor.client, WIRE_DESCRIBE_SHARE_GROUP_OFFSETS, 0, on_offset_fetched,
                        self);
        struct describe_share_group_offsets_request *body = call->body;
        struct describe_share_group_offsets_request_group *group =
            ITEMS_NEW(&call->arena, body->groups, 1);
        group->group_id = wire_str(source->group_id);
        ITEMS_NEW(&call->arena, group->topics, 1)->topic_name = wire_str(self->plan->topic->name);
        *ITEMS_NEW(&call->arena, group->topics.items->partitions, 1) = source->partition;
    } else {
        call = call_new(self->actor.client, WIRE_OFFSET_FETCH, 7, on_offset_fetched, self);
        struct offset_fetch_request *body = call->body;
        body->group_id = wire_str(source->group_id);
        ITEMS_NEW(&call->arena, body->topics, 1)->name = wire_str(self->plan->topic->name);
        *ITEMS_NEW(&call->arena, body->topics.items->partition_indexes, 1) = source->partition;
    }
    self->in_flight = true;
    call_send(call, cluster_coordinator(source->group_id), TIERING_REQUEST_TIMEOUT_MS, 0);
}

static void step(struct actor *actor)
{
    struct restore_consumer *self = CONTAINER_OF(actor, struct restore_consumer, actor);
    actor_within(actor, THINK_MS);
    if (self->in_flight || self->plan->is_deleted) {
        return;
    }
    if (self->pass != simulation_pass(actor->simulation)) {
        self->pass = simulation_pass(actor->simulation);
        self->checked_offsets = 0;
        begin_partition(self, 0);
    }
    if (self->has_fetched && self->checked_offsets < self->plan->offset_count &&
        checker_coordinators_agreed(actor->simulation->checker)) {
        fetch_offset(self);
    } else if (self->partition < self->plan->partition_count) {
        fetch(self);
    }
}

static bool finished(struct actor *actor)
{
    const struct restore_consumer *self = CONTAINER_OF(actor, struct restore_consumer, actor);
    return self->plan->is_deleted ||
           (self->pass > 0 && self->pass == simulation_pass(actor->simulation) &&
            self->partition == self->plan->partition_count &&
            self->checked_offsets == self->plan->offset_count);
}

static void describe(struct actor *actor, char *out, size_t size)
{
    const struct restore_consumer *self = CONTAINER_OF(actor, struct restore_consumer, actor);
    snprintf(out, size, "%s-%d is read up to %lld (%s), with %d of %d committed offsets",
             self->plan->topic->name, self->partition, (long long)self->position,
             kafka_error_name(self->last_error), self->checked_offsets, self->plan->offset_count);
}

static void restore_consumer_free(struct actor *actor)
{
    actor_fini(actor);
    mem_free(CONTAINER_OF(actor, struct restore_consumer, actor));
}

struct actor *restore_consumer_new(struct simulation *run, struct restore_plan *plan)
{
    static const struct actor_ops ops = {
        .step = step, .finished = finished, .describe = describe, .free = restore_consumer_free};
    struct restore_consumer *self = mem_zalloc(sizeof *self);
    self->plan = plan;
    begin_partition(self, 0);
    actor_init(&self->actor, &ops, run, "new-consumer");
    return &self->actor;
}
