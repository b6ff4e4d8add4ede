/* Writes the records of consumer groups in Kafka's formats. Kafka refuses to load tombstones that
 * are out of order: a member's assignments must be deleted before the member, and the members and
 * the assignment epoch before the group. */
#include "broker/coordinator/group/consumer/consumer_group.h"

enum { WARNING_INTERVAL_MS = 10000 };

struct consumer_batch consumer_batch_of(const struct consumer_group *group)
{
    struct consumer_batch batch = {coordinator_batch_of(&group->base->shard->base),
                                   wire_str(group->base->id)};
    /* A downgrade can delete and recreate the group, which keeps its owner. */
    batch.records.account = group->base->membership_charge.owned.account;
    return batch;
}

int16_t consumer_append(struct consumer_batch *batch)
{
    struct groups *service = group_shard_of(batch->records.shard)->service;
    int16_t error = coordinator_append(&batch->records);
    if (error != KAFKA_MESSAGE_TOO_LARGE) {
        return error;
    }
    if (logger_limit_is_first(&service->size_warnings, env_now_ms(service->env),
                              WARNING_INTERVAL_MS)) {
        logger_warn(env_logger(service->env),
                    "group %.*s: a subscription or assignment is too large to store; raise "
                    "max.message.bytes of __consumer_offsets",
                    batch->group_id.size, batch->group_id.data);
    }
    return KAFKA_UNKNOWN_SERVER_ERROR;
}

/* The records have only two key layouts: the group ID alone, or followed by another string. */
static void add_group_record(struct consumer_batch *batch, int16_t type,
                             const struct wire_message *schema, const void *value)
{
    struct consumer_group_metadata_key key = {batch->group_id};
    coordinator_batch_add(&batch->records, type, &wire_consumer_group_metadata_key, &key, schema, 0,
                          value);
}

static void add_named_record(struct consumer_batch *batch, int16_t type, struct wire_str name,
                             const struct wire_message *schema, const void *value)
{
    struct consumer_group_member_metadata_key key = {batch->group_id, name};
    coordinator_batch_add(&batch->records, type, &wire_consumer_group_member_metadata_key, &key,
                          schema, 0, value);
}

void consumer_write_epoch(struct consumer_batch *batch, int32_t epoch, int64_t metadata_hash)
{
    struct consumer_group_metadata_value value = {epoch, metadata_hash};
    add_group_record(batch, RECORD_CONSUMER_GROUP, &wire_consumer_group_metadata_value, &value);
}

void consumer_write_assignment_epoch(struct consumer_batch *batch, int32_t epoch,
                                     int64_t timestamp_ms)
{
    struct consumer_group_target_assignment_metadata_value value = {epoch, timestamp_ms};
    add_group_record(batch, RECORD_CONSUMER_ASSIGNMENT_EPOCH,
                     &wire_consumer_group_target_assignment_metadata_value, &value);
}

void consumer_write_metadata(struct consumer_batch *batch, const char *member_id,
                             const member_metadata *metadata)
{
    add_named_record(batch, RECORD_CONSUMER_MEMBER, wire_str(member_id),
                     &wire_consumer_group_member_metadata_value, metadata);
}

void consumer_write_target(struct consumer_batch *batch, const char *member_id,
                           const struct partition_set *target)
{
    struct arena arena = {0};
    struct consumer_group_target_assignment_member_value value;
    PARTITION_SET_WRITE(target, &arena, value.topic_partitions);
    consumer_write_target_value(batch, member_id, &value);
    arena_free(&arena);
}

void consumer_write_target_value(struct consumer_batch *batch, const char *member_id,
                                 const struct consumer_group_target_assignment_member_value *value)
{
    add_named_record(batch, RECORD_CONSUMER_TARGET, wire_str(member_id),
                     &wire_consumer_group_target_assignment_member_value, value);
}

static int32_t
write_with_epochs(const struct partition_set *set, struct arena *arena,
                  struct consumer_group_current_member_assignment_value_topic **topics)
{
    struct topic_slice *slices;
    int32_t count = partition_set_by_topic(set, arena, &slices);
    *topics = arena_array(arena, (size_t)count, sizeof **topics);
    for (int32_t i = 0; i < count; i++) {
        (*topics)[i] = (struct consumer_group_current_member_assignment_value_topic){
            slices[i].topic_id,
            {slices[i].partitions, slices[i].count},
            {slices[i].epochs, slices[i].count}};
    }
    return count;
}

void consumer_write_current(struct consumer_batch *batch, const char *member_id,
                            const struct current_assignment *current)
{
    struct arena arena = {0};
    struct consumer_group_current_member_assignment_value value = {.member_epoch = current->epoch,
                                                                   .previous_member_epoch =
                                                                       current->previous_epoch,
                                                                   .state = (int8_t)current->state};
    value.assigned_partitions.count =
        write_with_epochs(&current->assigned, &arena, &value.assigned_partitions.items);
    value.partitions_pending_revocation.count =
        write_with_epochs(&current->revoking, &arena, &value.partitions_pending_revocation.items);
    add_named_record(batch, RECORD_CONSUMER_CURRENT, wire_str(member_id),
                     &wire_consumer_group_current_member_assignment_value, &value);
    arena_free(&arena);
}

void consumer_write_regex(struct consumer_batch *batch, struct wire_str pattern,
                          const struct consumer_group_regular_expression_value *value)
{
    add_named_record(batch, RECORD_CONSUMER_REGEX, pattern,
                     &wire_consumer_group_regular_expression_value, value);
}

void consumer_write_member_tombstones(struct consumer_batch *batch, const char *member_id)
{
    add_named_record(batch, RECORD_CONSUMER_CURRENT, wire_str(member_id), NULL, NULL);
    add_named_record(batch, RECORD_CONSUMER_TARGET, wire_str(member_id), NULL, NULL);
    add_named_record(batch, RECORD_CONSUMER_MEMBER, wire_str(member_id), NULL, NULL);
}

void consumer_write_group_tombstones(const struct group *base, struct coordinator_batch *records)
{
    const struct consumer_group *group = base->membership;
    struct consumer_batch batch = {*records, wire_str(base->id)};
    for (const struct consumer_member *m = group->members; m != NULL; m = m->hh.next) {
        consumer_write_member_tombstones(&batch, m->id);
    }
    for (const struct resolved_regex *r = group->regexes; r != NULL; r = r->hh.next) {
        consumer_write_regex(&batch, r->pattern, NULL);
    }
    add_group_record(&batch, RECORD_CONSUMER_ASSIGNMENT_EPOCH, NULL, NULL);
    add_group_record(&batch, RECORD_CONSUMER_PARTITION_METADATA, NULL, NULL);
    add_group_record(&batch, RECORD_CONSUMER_GROUP, NULL, NULL);
    *records = batch.records;
}
