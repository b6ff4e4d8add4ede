/* The records whose values are particular to consumer groups. */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/wire/messages/consumer_group_current_member_assignment_value.h"
#include "common/wire/messages/consumer_group_metadata_value.h"
#include "common/wire/messages/consumer_group_regular_expression_value.h"

const void *consumer_epoch_value(UNUSED const struct modern_group *group, int32_t epoch,
                                 int64_t metadata_hash, struct arena *arena)
{
    struct consumer_group_metadata_value value = {epoch, metadata_hash};
    return arena_dup(arena, &value, sizeof value);
}

void consumer_read_epoch(struct modern_group *group, const void *value)
{
    const struct consumer_group_metadata_value *record = value;
    group->epoch = record->epoch;
    group->metadata_hash = record->metadata_hash;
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

const void *consumer_current_value(UNUSED const struct modern_group *group,
                                   const struct current_assignment *current, struct arena *arena)
{
    struct consumer_group_current_member_assignment_value value = {.member_epoch = current->epoch,
                                                                   .previous_member_epoch =
                                                                       current->previous_epoch,
                                                                   .state = (int8_t)current->state};
    value.assigned_partitions.count =
        write_with_epochs(&current->assigned, arena, &value.assigned_partitions.items);
    value.partitions_pending_revocation.count =
        write_with_epochs(&current->revoking, arena, &value.partitions_pending_revocation.items);
    return arena_dup(arena, &value, sizeof value);
}

/* Records from before Kafka 4.3 have no assignment epochs, so the member epoch stands in. */
static struct partition_set
read_with_epochs(const struct consumer_group_current_member_assignment_value_topic *topics,
                 int32_t count, int32_t member_epoch)
{
    struct partition_set set = {0};
    int32_t default_epoch = member_epoch > 0 ? member_epoch : 0;
    for (int32_t i = 0; i < count; i++) {
        bool has_epochs = topics[i].assignment_epochs.count == topics[i].partitions.count;
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            struct partition_id id = {topics[i].topic_id, topics[i].partitions.items[j]};
            partition_set_add(&set, id,
                              has_epochs ? topics[i].assignment_epochs.items[j] : default_epoch);
        }
    }
    partition_set_sort(&set);
    return set;
}

struct current_assignment consumer_read_current(UNUSED struct modern_group *group,
                                                const void *value)
{
    const struct consumer_group_current_member_assignment_value *record = value;
    return (struct current_assignment){
        .epoch = record->member_epoch,
        .previous_epoch = record->previous_member_epoch,
        .state = (enum reconciliation_state)record->state,
        .assigned = read_with_epochs(record->assigned_partitions.items,
                                     record->assigned_partitions.count, record->member_epoch),
        .revoking =
            read_with_epochs(record->partitions_pending_revocation.items,
                             record->partitions_pending_revocation.count, record->member_epoch)};
}

struct resolved_regex *consumer_regex_find(const struct modern_group *group,
                                           struct wire_str pattern)
{
    return group != NULL && pattern.size > 0
               ? HASH_GET(consumer_group_of(group)->regexes, pattern.data, pattern.size)
               : NULL;
}

int64_t consumer_regex_bytes(struct wire_str pattern, struct name_list topics)
{
    struct metadata_size size = modern_names_size(topics);
    size.array_bytes += pattern.size;
    return coordinator_item_bytes(sizeof(struct resolved_regex)) + modern_arena_bytes(size);
}

static void index_regex(struct modern_group *group, const struct resolved_regex *regex, int delta)
{
    modern_index_topics(group, regex->topics, delta);
    group->stored_bytes += delta * consumer_regex_bytes(regex->pattern, regex->topics);
}

void consumer_apply_regex(struct modern_group *group, struct wire_str pattern, void *value,
                          struct arena *arena)
{
    struct consumer_group *consumers = consumer_group_of(group);
    struct consumer_group_regular_expression_value *record = value;
    struct resolved_regex *old = consumer_regex_find(group, pattern);
    group->stored_bytes -= coordinator_table_bytes(consumers->regexes);
    if (record != NULL) {
        struct resolved_regex *regex = mem_alloc(sizeof *regex);
        *regex = (struct resolved_regex){
            .topics = {record->topics.items,
                       topic_names_sort(record->topics.items, record->topics.count)},
            .version = record->version,
            .timestamp_ms = record->timestamp,
            .arena = *arena};
        *arena = (struct arena){0};
        regex->pattern = wire_str(wire_str_dup(&regex->arena, pattern));
        index_regex(group, regex, 1);
        HASH_ADD_KEYPTR(hh, consumers->regexes, regex->pattern.data, (unsigned)regex->pattern.size,
                        regex);
    }
    if (old != NULL) {
        index_regex(group, old, -1);
        HASH_DEL(consumers->regexes, old);
        modern_group_release_arena(group, &old->arena, &old->arena_in_plan);
        mem_free(old);
    }
    group->stored_bytes += coordinator_table_bytes(consumers->regexes);
}

void consumer_write_own_tombstones(const struct modern_group *group, struct modern_batch *batch)
{
    HASH_FOREACH(r, consumer_group_of(group)->regexes) {
        modern_write_record(batch, consumer_protocol.own_record, r->pattern, NULL);
    }
    modern_write_record(batch, (struct modern_record){.type = RECORD_CONSUMER_PARTITION_METADATA},
                        WIRE_STR_NULL, NULL);
}
