/* The topology and the tasks of a streams group (KIP-1071). A task is one partition of all the
 * input topics of a subtopology. */
#pragma once

#include "console/core/snapshot/field_value.h"

struct model_group;

/* How a subtopology uses a topic. The first two are its inputs. */
enum topic_role { TOPIC_SOURCE, TOPIC_REPARTITION_SOURCE, TOPIC_REPARTITION_SINK, TOPIC_CHANGELOG };

struct topology_topic {
    const char *name ROW(1, FIELD_NAME, TOPIC);
    enum topic_role role ROW(2, FIELD_BOUNDED, .max = TOPIC_CHANGELOG);
    /* The partition count that StreamsGroupDescribe reports, or 0. */
    int32_t declared ROW(3, FIELD_BOUNDED, .max = INT32_MAX);
    /* Derived: the partition count that the group needs, or 0 if unknown. */
    int32_t required ROW(4, FIELD_BOUNDED, .max = INT32_MAX);
};

struct subtopology {
    const char *id ROW(1, FIELD_NAME, HASHED("subtopology"),
                       OUTPUT("id", TEXT, "sub", "The subtopology's id"));
    struct topology_topic *topics ROW(2, JSON("topics", LIST, "Its topics")); /* Sorted by role. */
    int topic_count;
};

enum task_role { TASK_ACTIVE, TASK_STANDBY, TASK_WARMUP, TASK_ROLE_COUNT };

/* One member's copy of a task. */
struct model_task {
    /* An index into the topology's subtopologies. */
    int subtopology ROW(1, FIELD_BOUNDED, .max = INT32_MAX);
    int32_t partition ROW(2);
    enum task_role role ROW(3, FIELD_BOUNDED, .max = TASK_WARMUP);
    int member ROW(4, FIELD_BOUNDED, .max = INT32_MAX); /* An index into the group's members. */
    /* The sums of the task's changelog offsets and end offsets, as the member last reported them,
     * or MODEL_UNKNOWN. */
    int64_t changelog_offset ROW(5, MODEL_UNKNOWN);
    int64_t changelog_end_offset ROW(6, MODEL_UNKNOWN);
};

struct model_topology {
    int32_t epoch ROW(1);
    int process_count ROW(2, FIELD_BOUNDED, .max = INT32_MAX);
    struct subtopology *subtopologies ROW(3); /* Numeric ids are in numeric order. */
    int subtopology_count;
    struct model_task *tasks ROW(4); /* Sorted by subtopology, partition and role. */
    int task_count;
};

/* The restoring of state by a group's active tasks. See health/group_restore.h. */
struct state_restore {
    /* The active tasks that have a changelog. */
    int task_count ROW(1, FIELD_BOUNDED, .max = INT32_MAX,
                       JSON("tasks", COUNT, "The active tasks that have a changelog"));
    /* It may be 0 until the members' next reports. */
    int restoring_count ROW(2, FIELD_BOUNDED, .max = INT32_MAX,
                            JSON("restoring_tasks", COUNT, "Those that have yet to restore it"));
    /* In offsets of the changelogs, or MODEL_UNKNOWN. */
    int64_t records_left ROW(3, FIELD_QUANTITY, MODEL_UNKNOWN,
                             JSON("records_left", COUNT, "The sum of their `state_lag`"));
    /* The Unix time at which the reported offsets last changed. */
    int64_t advanced_ms
        ROW(4, FIELD_TIME,
            JSON("advanced_ms", TIME_OR_0, "When the members last reported progress"));
    int64_t digest;       /* Changes with those offsets. */
    bool is_stuck ROW(5, JSON("stuck", FLAG, "True if that was five minutes ago or more"));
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
