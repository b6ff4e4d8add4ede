/* The stored states and their records in __share_group_state.
 *
 * Failure modes: a record of an unknown type is ignored. If a state's snapshot is missing, because
 * it was damaged or deleted, the state is rebuilt from the updates that remain, as in Kafka. */
#include "broker/coordinator/share/share_internal.h"
#include "broker/coordinator/share/state_messages.h"
#include "broker/metadata/held_topics.h"
#include "common/wire/messages/share_snapshot_key.h"
#include "common/wire/messages/share_snapshot_value.h"
#include "common/wire/messages/share_update_value.h"

enum { RECORD_SHARE_SNAPSHOT = 0, RECORD_SHARE_UPDATE = 1 };
/* The creation time that keeps a state inherited when its snapshot is written in a later epoch. */
enum { INHERITED_TIMESTAMP = -2 };

struct stored_state *stored_state_find(struct share_shard *shard, struct wire_str key)
{
    return HASH_GET(shard->states, key.data, key.size);
}

int64_t stored_state_bytes(int32_t batch_count)
{
    size_t batch_bytes = (size_t)batch_count * sizeof(struct share_state_batch);
    return batch_count > 0 ? memory_block_bytes(batch_bytes) : 0;
}

static struct stored_state *add_state(struct share_shard *shard, struct wire_str key,
                                      const struct share_snapshot_key *id, int64_t log_offset)
{
    struct stored_state *state = mem_zalloc(sizeof *state + (size_t)key.size);
    memcpy(state->key, key.data, (size_t)key.size);
    state->shard = shard;
    state->group_id_size = id->group_id.size;
    state->value = (struct share_state){
        .topic_id = id->topic_id, .partition = id->partition, .start_offset = -1};
    state->snapshot_offset = log_offset;
    state->replay_epoch = shard->base.replay_epoch;
    coordinator_charge_init(&state->charge, &shard->base, MEMORY_SHARE_STATE);
    HASH_ADD_KEYPTR(hh, shard->states, state->key, (unsigned)key.size, state);
    return state;
}

void stored_state_free(struct stored_state *state)
{
    shard_scans_skip(&state->shard->base, state);
    HASH_DEL(state->shard->states, state);
    coordinator_charge_resize(&state->charge, 0);
    coordinator_charge_end(&state->charge);
    mem_free(state->batches.items);
    mem_free(state);
}

/* Adopts the numbers of `value`, and lays its batches over `base`. */
static void set_value(struct stored_state *state, const struct share_state *value,
                      struct state_batches base)
{
    struct state_batches merged =
        state_batches_merge(base, value->batches, value->batch_count, value->start_offset);
    mem_free(state->batches.items);
    /* The merge leaves spare capacity, which the charge does not cover. */
    if (merged.count > 0) {
        merged.items = mem_realloc(merged.items, (size_t)merged.count * sizeof *merged.items);
    }
    state->batches = merged;
    state->value = *value;
    state->value.batches = merged.items;
    state->value.batch_count = merged.count;
    state->fencing_leader_epoch = MAX(state->fencing_leader_epoch, value->leader_epoch);
    coordinator_charge_resize(&state->charge, stored_state_bytes(merged.count));
}

static void apply_snapshot(struct stored_state *state, struct share_snapshot_value *snapshot,
                           int64_t log_offset)
{
    struct share_state value = state->value;
    state_message_read(wire_value_of(&wire_share_snapshot_value, 0, snapshot), &value);
    state->has_progress = value.batch_count > 0 ||
                          (state->has_progress && value.state_epoch == state->value.state_epoch);
    set_value(state, &value, (struct state_batches){0});
    state->snapshot_epoch = snapshot->snapshot_epoch;
    state->create_timestamp_ms = snapshot->create_timestamp;
    state->snapshot_offset = log_offset;
    state->replay_epoch = state->shard->base.replay_epoch;
    state->update_count = 0;
}

/* Before version 4.4, Kafka also wrote -1 for a start offset or leader epoch that is unchanged. */
static void apply_update(struct stored_state *state, struct share_update_value *update)
{
    struct share_state value = state->value;
    state_message_read(wire_value_of(&wire_share_update_value, 0, update), &value);
    value.start_offset = value.start_offset != -1 ? value.start_offset : state->value.start_offset;
    value.leader_epoch = value.leader_epoch != -1 ? value.leader_epoch : state->value.leader_epoch;
    state->has_progress |= value.batch_count > 0 || value.start_offset != state->value.start_offset;
    set_value(state, &value, state->batches);
    state->update_count += state->update_count < INT32_MAX;
}

bool stored_state_replay(struct coordinator_shard *base, struct coordinator_record *record)
{
    struct share_shard *shard = share_shard_of(base);
    bool is_snapshot = record->type == RECORD_SHARE_SNAPSHOT;
    if (!is_snapshot && record->type != RECORD_SHARE_UPDATE) {
        return true;
    }
    struct share_snapshot_key id; /* The key of an update has the same fields. */
    if (!coordinator_record_key(record, &wire_share_snapshot_key, &id)) {
        return false;
    }
    struct wire_str key =
        share_coordinator_key(record->arena, id.group_id, &id.topic_id, id.partition);
    struct stored_state *state = stored_state_find(shard, key);
    if (is_snapshot && record->tombstone) {
        if (state != NULL) {
            stored_state_free(state);
        }
        return true;
    }
    struct share_snapshot_value snapshot;
    struct share_update_value update;
    if (!(is_snapshot ? coordinator_record_value(record, &wire_share_snapshot_value, &snapshot)
                      : coordinator_record_value(record, &wire_share_update_value, &update))) {
        return false;
    }
    state = state != NULL ? state : add_state(shard, key, &id, record->log_offset);
    coordinator_charge_adopt(&state->charge, base, base->replay_account);
    if (is_snapshot) {
        apply_snapshot(state, &snapshot, record->log_offset);
    } else {
        apply_update(state, &update);
    }
    if (base->state == SHARD_ACTIVE) {
        shard->service->metrics.snapshot_count += is_snapshot;
        shard->service->metrics.update_count += !is_snapshot;
    }
    return true;
}

static void add_record(struct coordinator_batch *batch, int16_t type, struct wire_str group_id,
                       const struct share_state *state, const struct wire_message *schema,
                       void *value)
{
    struct share_snapshot_key key = {group_id, state->topic_id, state->partition};
    if (value != NULL) {
        state_message_write(wire_value_of(schema, 0, value), state);
    }
    coordinator_batch_add(batch, type, &wire_share_snapshot_key, &key, schema, 0, value);
}

bool stored_state_is_inherited(const struct stored_state *state)
{
    const struct share_shard *shard = state->shard;
    return state->create_timestamp_ms == INHERITED_TIMESTAMP ||
           held_topic_was_adopted_after(shard->service->image,
                                        replica_topic_id(shard->base.replica), state->replay_epoch);
}

bool stored_state_awaits_topic(const struct stored_state *state)
{
    return stored_state_is_inherited(state) &&
           held_topic_is_unknown(state->shard->service->image, &state->value.topic_id);
}

void stored_state_add_snapshot(struct coordinator_batch *batch, struct wire_str group_id,
                               const struct stored_state *old, const struct share_state *value)
{
    int64_t now_ms = env_timestamp_ms(batch->shard->coordinator->env);
    struct share_snapshot_value snapshot = {
        .snapshot_epoch = old != NULL ? (int32_t)((uint32_t)old->snapshot_epoch + 1) : 0,
        .create_timestamp = old != NULL && value == &old->value ? old->create_timestamp_ms : now_ms,
        .write_timestamp = now_ms};
    if (old != NULL && stored_state_is_inherited(old)) {
        snapshot.create_timestamp = stored_state_awaits_topic(old) ? INHERITED_TIMESTAMP : now_ms;
    }
    batch->account = old != NULL ? old->charge.owned.account : NULL;
    add_record(batch, RECORD_SHARE_SNAPSHOT, group_id, value, &wire_share_snapshot_value,
               &snapshot);
}

void stored_state_add_update(struct coordinator_batch *batch, const struct stored_state *state,
                             const struct share_state *change)
{
    struct share_update_value update = {.snapshot_epoch = state->snapshot_epoch};
    batch->account = state->charge.owned.account;
    add_record(batch, RECORD_SHARE_UPDATE, stored_state_group_id(state), change,
               &wire_share_update_value, &update);
}

void stored_state_add_tombstone(struct coordinator_batch *batch, const struct stored_state *state)
{
    add_record(batch, RECORD_SHARE_SNAPSHOT, stored_state_group_id(state), &state->value, NULL,
               NULL);
}
