#include "broker/coordinator/group/streams/tasks.h"

const struct subtopology *task_subtopology(const struct topology *topology,
                                           struct partition_id task)
{
    struct partition_id active = task_as(task, ROLE_ACTIVE);
    return topology_find_subtopology(topology, &active.topic_id);
}

const struct subtopology *task_find(const struct topology *topology, struct partition_id task)
{
    const struct subtopology *sub =
        topology_is_ready(topology) ? task_subtopology(topology, task) : NULL;
    return sub != NULL && task.partition >= 0 && task.partition < sub->task_count ? sub : NULL;
}

int32_t tasks_count_copies(const struct partition_set *set, struct partition_id task)
{
    int32_t count = 0;
    for (enum task_role role = 0; role < ROLE_COUNT; role++) {
        count += partition_set_find(set, task_as(task, role)) != NULL;
    }
    return count;
}

int32_t tasks_by_subtopology(const struct topology *topology, const struct partition_set *set,
                             enum task_role role, struct arena *arena, struct task_slice **slices)
{
    struct partition_set selected = {0};
    for (size_t i = 0; i < set->count; i++) {
        if (task_role(set->items[i].id) == role) {
            partition_set_add(&selected, set->items[i].id, set->items[i].epoch);
        }
    }
    struct topic_slice *all;
    int32_t all_count = partition_set_by_topic(&selected, arena, &all);
    partition_set_free(&selected);
    *slices = arena_array(arena, (size_t)all_count, sizeof **slices);
    int32_t count = 0;
    for (int32_t i = 0; i < all_count; i++) {
        const struct subtopology *sub =
            task_subtopology(topology, task_of(all[i].topic_id, 0, role));
        if (sub != NULL) {
            (*slices)[count++] = (struct task_slice){
                sub, wire_str(wire_str_dup(arena, sub->spec->subtopology_id)), all[i]};
        }
    }
    return count;
}

static struct wire_value list_of(struct wire_value message, enum task_role role, const char *suffix)
{
    static const char *const names[ROLE_COUNT] = {"active", "standby", "warmup"};
    char name[48];
    snprintf(name, sizeof name, "%s_tasks%s", names[role], suffix);
    return wire_value_field(message, name);
}

static int32_t number_at(struct wire_value array, int32_t index)
{
    return *(const int32_t *)wire_value_item(array, index).at;
}

struct partition_set tasks_read(struct wire_value message, const char *suffix,
                                int32_t default_epoch)
{
    struct partition_set set = {0};
    for (enum task_role role = 0; role < ROLE_COUNT; role++) {
        struct wire_value list = list_of(message, role, suffix);
        for (int32_t i = 0; i < wire_value_count(list); i++) {
            struct wire_value item = wire_value_item(list, i);
            struct uuid key = subtopology_key(wire_value_name(item));
            struct wire_value partitions = wire_value_field(item, "partitions");
            struct wire_value epochs = wire_value_field(item, "assignment_epochs");
            bool has_epochs = wire_value_count(epochs) == wire_value_count(partitions);
            for (int32_t k = 0; k < wire_value_count(partitions); k++) {
                partition_set_add(&set, task_of(key, number_at(partitions, k), role),
                                  has_epochs ? number_at(epochs, k) : default_epoch);
            }
        }
    }
    partition_set_sort(&set);
    return set;
}

void tasks_write(const struct topology *topology, const struct partition_set *set,
                 struct wire_value message, const char *suffix, struct arena *arena)
{
    for (enum task_role role = 0; role < ROLE_COUNT; role++) {
        struct task_slice *slices;
        int32_t count = tasks_by_subtopology(topology, set, role, arena, &slices);
        struct wire_value list = list_of(message, role, suffix);
        wire_value_set_items(list, NULL, 0);
        wire_value_extend(list, count, arena);
        for (int32_t i = 0; i < count; i++) {
            struct wire_value item = wire_value_item(list, i);
            const struct topic_slice *tasks = &slices[i].tasks;
            *(struct wire_str *)wire_value_field(item, "subtopology_id").at =
                slices[i].subtopology_id;
            wire_value_set_items(wire_value_field(item, "partitions"), tasks->partitions,
                                 tasks->count);
            struct wire_value epochs = wire_value_field(item, "assignment_epochs");
            if (epochs.at != NULL) {
                wire_value_set_items(epochs, tasks->epochs,
                                     role == ROLE_ACTIVE ? tasks->count : -1);
            }
        }
    }
}
