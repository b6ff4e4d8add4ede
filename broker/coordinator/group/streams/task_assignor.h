/* The sticky task assignor of streams groups (KIP-1071). It is a pure function, so any thread may
 * run it. Members, processes and tasks are numbered from 0.
 *
 * Every task gets one active copy, and the members' numbers of active tasks differ by at most one.
 * A stateful task also gets standby copies, each in a process of its own. Within these rules, a
 * copy goes to the member that is likely to have the most of the task's state. */
#pragma once

#include "common/base/prelude.h"

enum { TASK_UNASSIGNED = -1 };

/* In descending order of preference. */
enum task_history_kind { TASK_WAS_ACTIVE, TASK_WAS_STANDBY, TASK_STATE_REPORTED };

/* Says that a member has state of a task. */
struct task_history {
    enum task_history_kind kind;
    int32_t member;
    int32_t task;
    int32_t partition; /* The task's number within its subtopology. */
    int64_t offset;    /* The sum of the changelog offsets that the member has reached, or 0. */
};

struct task_assignment {
    int32_t member_count; /* At least 1. */
    int32_t process_count;
    int32_t *process_of;          /* For each member. Every process has a member. */
    int32_t task_count;           /* The tasks of a subtopology have consecutive numbers. */
    bool *is_stateful;            /* For each task. */
    int32_t standby_count;        /* For each stateful task. It is below process_count. */
    struct task_history *history; /* The assignor reorders it. */
    size_t history_count;
    /* The result, which the caller frees. Each task has 1 + standby_count entries, the first for
     * its active copy. An entry is a member or TASK_UNASSIGNED. */
    int32_t *owners;
};

void task_assignor_run(struct task_assignment *assignment);
