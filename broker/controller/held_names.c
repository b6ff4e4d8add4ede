#include "broker/controller/held_names.h"

#include "broker/controller/mixed_cluster.h"
#include "broker/metadata/held_topics.h"

DEFINE_ORDER(by_name, struct held_topic, COMPARE(a->name.size, b->name.size),
             memcmp(a->name.data, b->name.data, (size_t)MIN(a->name.size, b->name.size)))

DEFINE_ORDER(by_name_and_age, struct held_topic, by_name(a, b), held_topic_compare_age(a, b))

/* Keeps only the last deletion of each name. */
static struct held_names index_names(struct controller *controller, struct arena *arena)
{
    /* A broker of 0.11.0 recognizes a new partition only by leader epoch 0. */
    if (mixed_cluster_find_node(controller->image, &(struct controller_writer){0},
                                controller->config.node_id, BARNABAS_LEVEL_0_12) >= 0) {
        return (struct held_names){.is_filled = true};
    }
    struct held_names list = {0};
    ITEMS_RESERVE(arena, list, stored_table_count(controller->image, STORED_HELD_TOPICS));
    FOR_EACH_ROW(row, controller->image, STORED_HELD_TOPICS, "") {
        list.count += stored_row_read(row, arena, &list.items[list.count]);
    }
    struct held_names names = {list.items, .is_filled = true};
    ARRAY_SORT(list.items, list.count, by_name_and_age);
    FOR_EACH_ITEM(entry, list) {
        if (names.count == 0 || by_name(entry, &names.items[names.count - 1]) != 0) {
            names.items[names.count++] = *entry;
        }
    }
    task_count_items(controller, (int64_t)list.count);
    return names;
}

int32_t held_names_first_epoch(struct controller *controller, struct held_names *names,
                               const char *name, struct arena *arena)
{
    if (!names->is_filled) {
        *names = index_names(controller, arena);
    }
    struct held_topic key = {.name = wire_str(name)};
    const struct held_topic *last = names->count == 0 ? NULL
                                                      : bsearch(&key, names->items, names->count,
                                                                sizeof *names->items, by_name);
    LOCAL_ARENA(scratch);
    struct held_topic_state state;
    if (last == NULL || !held_topic_get_state(controller->image, last, &scratch, &state)) {
        return 0;
    }
    task_count_items(controller, last->part_count);
    return state.next_epoch;
}
