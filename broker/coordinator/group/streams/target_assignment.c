/* Translates between a streams group and the numbers that task_assignor.h works with. */
#include "broker/coordinator/group/modern/assignment_plan.h"
#include "broker/coordinator/group/streams/streams_group.h"
#include "broker/coordinator/group/streams/task_assignor.h"
#include "broker/coordinator/group/streams/tasks.h"

struct planned_subtopology {
    struct uuid key;
    int32_t task_count;
    bool is_stateful;
};

struct plan_input {
    struct planned_subtopology *subtopologies;
    int32_t subtopology_count;
    int32_t task_count; /* 0 unless the topology is ready. */
    int32_t standby_count;
    struct task_history *history;
    size_t history_count;
};

static size_t history_size(const struct modern_group *group)
{
    size_t count = 0;
    for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
        count += m->current.assigned.count + streams_member_of(m)->offsets[OFFSETS_REACHED].count;
    }
    return count;
}

int64_t streams_assignment_cost(const struct modern_group *modern)
{
    const struct streams_group *group = streams_group_of(modern);
    int64_t task_count = topology_is_ready(group->topology) ? group->topology->task_count : 0;
    return task_count * (1 + (int64_t)group->inputs.standby_count) + (int64_t)history_size(modern);
}

static void add_history(struct plan_input *input, const struct topology *topology,
                        struct partition_id task, struct task_history history)
{
    const struct subtopology *sub = task_find(topology, task);
    if (sub != NULL) {
        history.task = sub->first_task + task.partition;
        history.partition = task.partition;
        input->history[input->history_count++] = history;
    }
}

static void add_member_history(struct plan_input *input, const struct modern_member *member,
                               int32_t index)
{
    const struct topology *topology = streams_group_of(member->group)->topology;
    const struct task_offsets *offsets = &streams_member_of(member)->offsets[OFFSETS_REACHED];
    for (size_t i = 0; i < member->current.assigned.count; i++) {
        struct partition_id task = member->current.assigned.items[i].id;
        add_history(input, topology, task,
                    (struct task_history){.kind = task_role(task) == ROLE_ACTIVE ? TASK_WAS_ACTIVE
                                                                                 : TASK_WAS_STANDBY,
                                          .member = index,
                                          .offset = task_offsets_find(offsets, task)});
    }
    FOR_EACH(offset, offsets->items, offsets->count) {
        add_history(input, topology, offset->task,
                    (struct task_history){
                        .kind = TASK_STATE_REPORTED, .member = index, .offset = offset->offset});
    }
}

void streams_prepare_plan(struct assignment_plan *plan, struct modern_group *modern)
{
    const struct streams_group *group = streams_group_of(modern);
    const struct topology *topology = group->topology;
    struct plan_input *input = arena_alloc(&plan->arena, sizeof *input);
    plan->assignor = "sticky";
    plan->input = input;
    plan->topic_count = topology != NULL ? topology->topic_count : 0;
    if (!topology_is_ready(topology)) {
        return;
    }
    input->task_count = topology->task_count;
    input->standby_count = group->inputs.standby_count > 0 ? group->inputs.standby_count : 0;
    input->subtopology_count = topology->subtopology_count;
    input->subtopologies =
        arena_array(&plan->arena, (size_t)input->subtopology_count, sizeof *input->subtopologies);
    for (int32_t s = 0; s < input->subtopology_count; s++) {
        const struct subtopology *sub = &topology->subtopologies[s];
        input->subtopologies[s] = (struct planned_subtopology){
            sub->key, sub->task_count, sub->spec->state_changelog_topics.count > 0};
    }
    input->history = arena_array(&plan->arena, history_size(modern), sizeof *input->history);
    int32_t index = 0;
    for (const struct modern_member *m = modern->members; m != NULL; m = m->hh.next) {
        add_member_history(input, m, index++);
    }
}

static void number_processes(const struct assignment_plan *plan, struct task_assignment *assignment)
{
    struct process {
        int32_t number;
        UT_hash_handle hh;
    } *table = NULL, *processes = mem_array((size_t)plan->member_count, sizeof *processes);
    for (int32_t m = 0; m < plan->member_count; m++) {
        struct wire_str id = ((const streams_metadata *)plan->members[m].metadata)->process_id;
        struct process *process = HASH_GET(table, id.data, id.size);
        if (process == NULL) {
            process = &processes[m];
            process->number = assignment->process_count++;
            HASH_ADD_KEYPTR(hh, table, id.data, (unsigned)id.size, process);
        }
        assignment->process_of[m] = process->number;
    }
    HASH_CLEAR(hh, table);
    mem_free(processes);
}

static void add_targets(struct assignment_plan *plan, const struct task_assignment *assignment)
{
    const struct plan_input *input = plan->input;
    const int32_t *owner = assignment->owners;
    FOR_EACH(sub, input->subtopologies, input->subtopology_count) {
        for (int32_t partition = 0; partition < sub->task_count; partition++) {
            for (int32_t copy = 0; copy <= assignment->standby_count; copy++, owner++) {
                if (*owner != TASK_UNASSIGNED) {
                    partition_set_add(
                        &plan->members[*owner].target,
                        task_of(sub->key, partition, copy == 0 ? ROLE_ACTIVE : ROLE_STANDBY), 0);
                }
            }
        }
    }
}

void streams_compute_plan(struct assignment_plan *plan)
{
    const struct plan_input *input = plan->input;
    plan->assigned = true;
    if (input->task_count == 0 || plan->member_count == 0) {
        return;
    }
    struct task_assignment assignment = {
        .member_count = plan->member_count,
        .process_of = mem_array((size_t)plan->member_count, sizeof *assignment.process_of),
        .task_count = input->task_count,
        .is_stateful = mem_array((size_t)input->task_count, sizeof *assignment.is_stateful),
        .history = input->history,
        .history_count = input->history_count};
    number_processes(plan, &assignment);
    assignment.standby_count = input->standby_count < assignment.process_count
                                   ? input->standby_count
                                   : assignment.process_count - 1;
    bool *is_stateful = assignment.is_stateful;
    for (int32_t s = 0; s < input->subtopology_count; s++) {
        for (int32_t i = 0; i < input->subtopologies[s].task_count; i++) {
            *is_stateful++ = input->subtopologies[s].is_stateful;
        }
    }
    task_assignor_run(&assignment);
    add_targets(plan, &assignment);
    mem_free(assignment.owners);
    mem_free(assignment.is_stateful);
    mem_free(assignment.process_of);
}
