#include "broker/controller/topics/held_memory.h"

#include "broker/controller/topics/capacity.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/topic_memory.h"
#include "common/wire/topic_name.h"

enum {
    CAPACITY_DIVISOR = 2,
    PARTITIONS_PER_PART_MAX = 31, /* A part has 512 bytes, and a partition takes at least 17. */
};

/* Returns the nodes whose limit for held topics is below `bytes`. */
static struct node_capacities list_smaller_nodes(const struct controller *controller, int64_t bytes,
                                                 struct arena *arena)
{
    struct node_capacities all = capacity_list_nodes(controller, arena);
    struct node_capacities smaller = {.items = all.items};
    FOR_EACH_ITEM(node, all) {
        if (node->bytes > 0 && node->bytes / CAPACITY_DIVISOR < bytes) {
            smaller.items[smaller.count++] = *node;
        }
    }
    return smaller;
}

bool held_memory_may_be_full(const struct controller *controller)
{
    LOCAL_ARENA(arena);
    int64_t bytes = (int64_t)stored_table_count(controller->image, STORED_HELD_PARTS) *
                    topic_memory_of_held(TOPIC_NAME_MAX_BYTES, 2, PARTITIONS_PER_PART_MAX);
    return list_smaller_nodes(controller, bytes, &arena).count > 0;
}

static int64_t bytes_of(const struct held_topic *topic, int32_t replica_count)
{
    return topic_memory_of_held(topic->name.size, topic->part_count, replica_count);
}

/* Returns a row for each node, with its number of replicas of each topic. */
static const int32_t *count_replicas(const struct image *image, struct held_list list,
                                     struct node_capacities nodes, struct arena *arena)
{
    int32_t *counts = arena_array(arena, list.count * (size_t)nodes.count, sizeof *counts);
    for (size_t i = 0; i < list.count; i++) {
        LOCAL_ARENA(scratch);
        struct held_topic_state state;
        if (!held_topic_get_state(image, &list.items[i].topic, &scratch, &state)) {
            continue; /* The topic is being purged, or a later release wrote it. */
        }
        FOR_EACH_ITEM(partition, state.partitions) {
            FOR_EACH_ITEM(id, partition->replicas) {
                int at = FIND_INDEX(n, nodes.count, nodes.items[n].id == *id);
                if (at >= 0) {
                    counts[(size_t)at * list.count + i]++;
                }
            }
        }
    }
    return counts;
}

DEFINE_ORDER(by_bytes, int64_t, COMPARE(*a, *b))

/* Returns the most that one principal may keep. The others divide what a small one leaves. */
static int64_t fair_share_bytes(struct held_list list, const int32_t *counts, int64_t limit_bytes)
{
    LOCAL_ARENA(arena);
    int64_t *totals = arena_array(&arena, list.count, sizeof *totals);
    size_t count = 0;
    for (size_t i = 0; i < list.count; i++) {
        const struct held_topic *topic = &list.items[i].topic;
        count += i == 0 || !wire_str_equal(list.items[i - 1].topic.deleted_by, topic->deleted_by);
        totals[count - 1] += bytes_of(topic, counts[i]);
    }
    ARRAY_SORT(totals, count, by_bytes);
    for (size_t i = 0; i < count; i++) {
        int64_t share_bytes = limit_bytes / (int64_t)(count - i);
        if (totals[i] > share_bytes) {
            return share_bytes;
        }
        limit_bytes -= totals[i];
    }
    return INT64_MAX;
}

static void mark_excess_on_node(struct held_list list, struct wire_str principal,
                                struct node_capacity node, const int32_t *counts,
                                struct arena *arena)
{
    int64_t left_bytes = fair_share_bytes(list, counts, node.bytes / CAPACITY_DIVISOR);
    const char *reason =
        arena_printf(arena,
                     "the topics that %.*s has deleted exceed its %" PRId64
                     " KiB of memory on node %" PRId32 " (see node.memory.max.bytes)",
                     (int)principal.size, principal.data, left_bytes >> 10, node.id);
    FOR_EACH_MUTABLE(entry, list.items, list.count) {
        if (entry->excess_reason != NULL || !wire_str_equal(entry->topic.deleted_by, principal)) {
            continue;
        }
        int64_t bytes = bytes_of(&entry->topic, counts[entry - list.items]);
        if (bytes > left_bytes) {
            entry->excess_reason = reason;
        } else {
            left_bytes -= bytes;
        }
    }
}

void held_memory_mark_excess(const struct controller *controller, struct held_list list,
                             struct wire_str principal, struct arena *arena)
{
    /* The partitions are read only if a node could not keep a replica of each. */
    int64_t most_bytes = ARRAY_SUM(int64_t, entry, list.items, list.count,
                                   bytes_of(&entry->topic, entry->topic.partition_count));
    struct node_capacities nodes = list_smaller_nodes(controller, most_bytes, arena);
    if (nodes.count == 0) {
        return;
    }
    const int32_t *counts = count_replicas(controller->image, list, nodes, arena);
    FOR_EACH_ITEM(node, nodes) {
        mark_excess_on_node(list, principal, *node, counts, arena);
        counts += list.count;
    }
}
