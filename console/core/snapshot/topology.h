/* The topology and the tasks of a streams group (KIP-1071). A task is one partition of all the
 * input topics of a subtopology. */
#pragma once

#include "console/core/snapshot/field_value.h"

struct model_group;

/* How a subtopology uses a topic. The first two are its inputs. */
enum topic_role { TOPIC_SOURCE, TOPIC_REPARTITION_SOURCE, TOPIC_REPARTITION_SINK, TOPIC_CHANGELOG };

struct topology_topic {
    const char *name;
    enum topic_role role;
    int32_t declared; /* The partition count that StreamsGroupDescribe reports, or 0. */
    int32_t required; /* Derived: the partition count that the group needs, or 0 if unknown. */
};

struct subtopology {
    const char *id;
    struct topology_topic *topics; /* Sorted by role. */
    int topic_count;
};

enum task_role { TASK_ACTIVE, TASK_STANDBY, TASK_WARMUP, TASK_ROLE_COUNT };

/* One member's copy of a task. */
struct model_task {
    int subtopology; /* An index into the topology's subtopologies. */
    int32_t partition;
    enum task_role role;
    int member; /* An index into the group's members. */
    /* The sums of the task's changelog offsets and end offsets, as the member last reported them,
     * or MODEL_UNKNOWN. */
    int64_t changelog_offset;
    int64_t changelog_end_offset;
};

struct model_topology {
    int32_t epoch;
    int process_count;
    struct subtopology *subtopologies; /* Numeric ids are in numeric order. */
    int subtopology_count;
    struct model_task *tasks; /* Sorted by subtopology, partition and role. */
    int task_count;
};

/* The restoring of state by a group's active tasks. See health/group_restore.h. */
struct state_restore {
    int task_count;       /* The active tasks that have a changelog. */
    int restoring_count;  /* It may be 0 until the members' next reports. */
    int64_t records_left; /* In offsets of the changelogs, or MODEL_UNKNOWN. */
    int64_t advanced_ms;  /* The Unix time at which the reported offsets last changed. */
    int64_t digest;       /* Changes with those offsets. */
    bool is_stuck;
};

/* Returns the group's topology, or an empty one. Never returns NULL. */
const struct model_topology *topology_of(const struct model_group *g);
/* These return names such as "changelog" and "standby". */
const char *topology_topic_role_name(enum topic_role role);
const char *topology_task_role_name(enum task_role role);
/* Returns the number of input topics, which are the first of s->topics. */
int topology_input_count(const struct subtopology *s);
bool topology_has_source(const struct model_topology *t, const char *topic);
/* Returns the partition count of a topic, or 0 if the snapshot does not list it. */
int32_t topology_partition_count(const struct model *m, const char *topic);
/* Sets the `required` partition count of every internal topic from the topics in `m`. */
void topology_derive(const struct model *m, struct model_topology *t);

/* Returns the lag of an active task on its input partitions, and MODEL_NONE for another role. */
struct field_value topology_task_lag(const struct model_group *g, const struct model_task *task);
/* Returns the changelog records that the member has yet to apply, or MODEL_UNKNOWN. */
int64_t topology_changelog_lag(const struct model_task *task);
