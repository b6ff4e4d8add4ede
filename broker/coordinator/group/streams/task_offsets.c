/* The changelog offsets that members report for their tasks. The assignor prefers the member that
 * has restored the most of a task's state, and StreamsGroupDescribe shows the offsets. */
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/tasks.h"
#include "common/wire/messages/streams_group_heartbeat.h"

DEFINE_ORDER(compare_tasks, struct task_offset,
             memcmp(&a->task.topic_id, &b->task.topic_id, sizeof(struct uuid)),
             COMPARE(a->task.partition, b->task.partition))

bool task_offsets_read(const struct streams_group_heartbeat_request_task_offset *items,
                       int32_t count, struct arena *arena, struct task_offsets *offsets)
{
    offsets->count = count > 0 ? (size_t)count : 0;
    offsets->items = arena_array(arena, offsets->count, sizeof *offsets->items);
    for (size_t i = 0; i < offsets->count; i++) {
        struct uuid key = subtopology_key(items[i].subtopology_id);
        offsets->items[i] =
            (struct task_offset){task_of(key, items[i].partition, ROLE_ACTIVE), items[i].offset};
    }
    ARRAY_SORT(offsets->items, offsets->count, compare_tasks);
    for (size_t i = 1; i < offsets->count; i++) {
        if (compare_tasks(&offsets->items[i - 1], &offsets->items[i]) == 0) {
            return false;
        }
    }
    return true;
}

static int64_t offsets_bytes(size_t count)
{
    return count > 0 ? memory_block_bytes(count * sizeof(struct task_offset)) : 0;
}

void task_offsets_store(struct modern_member *member, int kind, struct task_offsets offsets)
{
    struct task_offsets *stored = &((struct streams_member *)member)->offsets[kind];
    int64_t old_bytes = offsets_bytes(stored->count);
    if (!modern_admit_growth(member->group, offsets_bytes(offsets.count) - old_bytes)) {
        offsets.count = 0;
    }
    mem_free(stored->items);
    stored->count = offsets.count;
    stored->items =
        offsets.count > 0 ? mem_dup(offsets.items, offsets.count * sizeof *offsets.items) : NULL;
    member->group->stored_bytes += offsets_bytes(stored->count) - old_bytes;
    modern_group_recharge(member->group);
}

void task_offsets_note_restore(struct modern_member *member)
{
    struct streams_member *streams = (struct streams_member *)member;
    int64_t digest = 0;
    FOR_EACH_ITEM(reached, streams->offsets[OFFSETS_REACHED]) {
        if (reached->offset >= 0 &&
            partition_set_find(&member->current.assigned, reached->task) != NULL) {
            digest += reached->offset % INT32_MAX + 1;
        }
    }
    if (digest != streams->restore_digest) {
        streams->restore_digest = digest;
        group_events_note_restore(member->group->base);
    }
}

void task_offsets_free(struct modern_member *member)
{
    for (int kind = 0; kind < OFFSET_KIND_COUNT; kind++) {
        struct task_offsets offsets = streams_member_of(member)->offsets[kind];
        member->group->stored_bytes -= offsets_bytes(offsets.count);
        mem_free(offsets.items);
    }
}

int64_t task_offsets_find(const struct task_offsets *offsets, struct partition_id task)
{
    struct task_offset key = {.task = task_as(task, ROLE_ACTIVE)};
    const struct task_offset *found =
        ARRAY_SEARCH(&key, offsets->items, offsets->count, compare_tasks);
    return found != NULL ? found->offset : 0;
}
