/* Sets of tasks. A copy of a task is stored as a struct partition_id, whose topic ID is the key of
 * the subtopology with the copy's role in the last byte. */
#pragma once

#include "broker/coordinator/group/modern/partition_set.h"
#include "broker/coordinator/group/streams/topology.h"
#include "common/wire/reflection.h"

/* The assignor gives out no warm-up tasks, as in Kafka 4.4.0, but stored assignments may have them.
 */
enum task_role { ROLE_ACTIVE, ROLE_STANDBY, ROLE_WARMUP, ROLE_COUNT };

static inline struct partition_id task_of(struct uuid key, int32_t partition, enum task_role role)
{
    key.bytes[sizeof key.bytes - 1] = (uint8_t)role;
    return (struct partition_id){key, partition};
}

static inline struct partition_id task_as(struct partition_id task, enum task_role role)
{
    return task_of(task.topic_id, task.partition, role);
}

static inline enum task_role task_role(struct partition_id task)
{
    return (enum task_role)task.topic_id.bytes[sizeof task.topic_id.bytes - 1];
}

/* Returns NULL if the topology is NULL or lacks the subtopology. */
const struct subtopology *task_subtopology(const struct topology *topology,
                                           struct partition_id task);
/* Returns the task's subtopology, or NULL if the topology is not ready or has no such task. */
const struct subtopology *task_find(const struct topology *topology, struct partition_id task);
/* Returns the number of roles in which the set has the task. */
int32_t tasks_count_copies(const struct partition_set *set, struct partition_id task);

/* The tasks of one subtopology and role, in the form that messages and records use. */
struct task_slice {
    const struct subtopology *subtopology;
    struct wire_str subtopology_id; /* A copy. */
    struct topic_slice tasks;
};

/* Lists the tasks with the given role in *slices, allocated from `arena`, and returns the number of
 * slices. Tasks of unknown subtopologies are left out. */
int32_t tasks_by_subtopology(const struct topology *topology, const struct partition_set *set,
                             enum task_role role, struct arena *arena, struct task_slice **slices);

/* These convert from and to any message or record that has the arrays `active_tasks`,
 * `standby_tasks` and `warmup_tasks`, with `suffix` appended to their names. If its items have
 * `assignment_epochs`, those of active tasks are included, and `default_epoch` stands in for
 * missing ones. */
struct partition_set tasks_read(struct wire_value message, const char *suffix,
                                int32_t default_epoch);
void tasks_write(const struct topology *topology, const struct partition_set *set,
                 struct wire_value message, const char *suffix, struct arena *arena);
