/* Writes the records of groups in Kafka's formats. Kafka refuses to load tombstones that are out of
 * order: a member's assignments must be deleted before the member, and the members and the
 * assignment epoch before the group.
 *
 * The keys of all protocols have the two layouts of a consumer group's keys, and so does the value
 * of the assignment epoch. */
#include "broker/coordinator/group/modern/modern_group.h"
#include "common/wire/messages/consumer_group_member_metadata_key.h"
#include "common/wire/messages/consumer_group_metadata_key.h"
#include "common/wire/messages/consumer_group_target_assignment_member_value.h"
#include "common/wire/messages/consumer_group_target_assignment_metadata_value.h"

struct modern_batch modern_batch_for(const struct modern_protocol *protocol,
                                     struct group_shard *shard, struct wire_str group_id,
                                     struct memory_account *account)
{
    struct modern_batch batch = {coordinator_batch_of(&shard->base), group_id, protocol};
    batch.records.account = account;
    return batch;
}

struct modern_batch modern_batch_of(const struct modern_group *group)
{
    /* A change of the type can delete and recreate the group, which keeps its owner. */
    return modern_batch_for(group->protocol, group->base->shard, wire_str(group->base->id),
                            group->base->membership_charge.owned.account);
}

enum kafka_error modern_append(struct modern_batch *batch)
{
    struct group *group = group_find(group_shard_of(batch->records.shard), batch->group_id);
    enum kafka_error error =
        group_events_append(&batch->records, group, batch->group_id, WRITE_MEMBERSHIP);
    return error == KAFKA_MESSAGE_TOO_LARGE ? KAFKA_UNKNOWN_SERVER_ERROR : error;
}

void modern_write_record(struct modern_batch *batch, struct modern_record record,
                         struct wire_str name, const void *value)
{
    struct consumer_group_member_metadata_key key = {batch->group_id, name};
    coordinator_batch_add(&batch->records, record.type,
                          name.size >= 0 ? &wire_consumer_group_member_metadata_key
                                         : &wire_consumer_group_metadata_key,
                          &key, record.schema, 0, value);
}

/* Returns NULL if the batch creates the group. */
static const struct modern_group *group_of(const struct modern_batch *batch)
{
    return modern_group_find(batch->protocol, group_shard_of(batch->records.shard),
                             batch->group_id);
}

static struct modern_record assignment_epoch_record(const struct modern_protocol *protocol)
{
    return (struct modern_record){protocol->assignment_epoch_record,
                                  &wire_consumer_group_target_assignment_metadata_value};
}

void modern_write_epoch(struct modern_batch *batch, int32_t epoch, int64_t metadata_hash)
{
    LOCAL_ARENA(arena);
    modern_write_record(
        batch, batch->protocol->epoch_record, WIRE_STR_NULL,
        batch->protocol->epoch_value(group_of(batch), epoch, metadata_hash, &arena));
}

void modern_write_assignment_epoch(struct modern_batch *batch, int32_t epoch, int64_t timestamp_ms)
{
    struct consumer_group_target_assignment_metadata_value value = {epoch, timestamp_ms};
    modern_write_record(batch, assignment_epoch_record(batch->protocol), WIRE_STR_NULL, &value);
}

void modern_write_current(struct modern_batch *batch, const char *member_id,
                          const struct current_assignment *current)
{
    LOCAL_ARENA(arena);
    modern_write_record(batch, batch->protocol->current_record, wire_str(member_id),
                        batch->protocol->current_value(group_of(batch), current, &arena));
}

void modern_write_member(struct modern_batch *batch, const char *member_id, const void *metadata,
                         const struct partition_set *target,
                         const struct current_assignment *current)
{
    const struct modern_protocol *protocol = batch->protocol;
    LOCAL_ARENA(arena);
    modern_write_record(batch, protocol->member_record, wire_str(member_id), metadata);
    modern_write_record(batch, protocol->target_record, wire_str(member_id),
                        protocol->target_value(group_of(batch), target, &arena));
    modern_write_current(batch, member_id, current);
}

void modern_write_member_tombstones(struct modern_batch *batch, const char *member_id)
{
    modern_write_record(batch, batch->protocol->current_record, wire_str(member_id), NULL);
    modern_write_record(batch, batch->protocol->target_record, wire_str(member_id), NULL);
    modern_write_record(batch, batch->protocol->member_record, wire_str(member_id), NULL);
}

void modern_group_add_tombstones(const struct group *base, struct coordinator_batch *records)
{
    const struct modern_group *group = base->membership;
    struct modern_batch batch = {*records, wire_str(base->id), group->protocol};
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        modern_write_member_tombstones(&batch, m->id);
    }
    modern_write_record(&batch, assignment_epoch_record(group->protocol), WIRE_STR_NULL, NULL);
    if (group->protocol->write_own_tombstones != NULL) {
        group->protocol->write_own_tombstones(group, &batch);
    } else {
        modern_write_record(&batch, group->protocol->own_record, WIRE_STR_NULL, NULL);
    }
    modern_write_record(&batch, group->protocol->epoch_record, WIRE_STR_NULL, NULL);
    *records = batch.records;
}

const void *modern_partitions_value(UNUSED const struct modern_group *group,
                                    const struct partition_set *target, struct arena *arena)
{
    struct consumer_group_target_assignment_member_value *value = arena_alloc(arena, sizeof *value);
    PARTITION_SET_WRITE(target, arena, value->topic_partitions);
    return value;
}

struct partition_set modern_read_partitions(UNUSED struct modern_group *group, const void *value)
{
    const struct consumer_group_target_assignment_member_value *record = value;
    struct partition_set target = {0};
    PARTITION_SET_READ(&target, record->topic_partitions);
    return target;
}
