/* The active copies are placed first, and then the standbys. Each round first gives members the
 * tasks of which they have state, up to an even share, and the rest to the least loaded members. */
#include "broker/coordinator/group/streams/task_assignor.h"

#include "common/base/min_heap.h"

struct member_load {
    struct heap_node node; /* In its process's heap, keyed by task_count. */
    int32_t task_count;
};

struct process_load {
    struct heap_node node;
    struct heap members;
    int64_t task_count;
};

struct assignor {
    struct task_assignment *assignment;
    struct member_load *members;
    struct process_load *processes;
    struct heap by_load;
    /* The copies that the current round places, as a range of a task's entries in `owners`. */
    int32_t first_copy;
    int32_t end_copy;
};

static int32_t *owners_of(const struct assignor *a, int32_t task)
{
    return &a->assignment->owners[(size_t)task * (size_t)(1 + a->assignment->standby_count)];
}

/* Returns the entry of a copy that this round has yet to place, or NULL. */
static int32_t *find_vacancy(const struct assignor *a, int32_t task)
{
    int32_t *owners = owners_of(a, task);
    bool is_needed = a->first_copy == 0 || a->assignment->is_stateful[task];
    for (int32_t i = a->first_copy; is_needed && i < a->end_copy; i++) {
        if (owners[i] == TASK_UNASSIGNED) {
            return &owners[i];
        }
    }
    return NULL;
}

static bool process_has_task(const struct assignor *a, int32_t process, int32_t task)
{
    const int32_t *owners = owners_of(a, task);
    for (int32_t i = 0; i < a->end_copy && owners[i] != TASK_UNASSIGNED; i++) {
        if (a->assignment->process_of[owners[i]] == process) {
            return true;
        }
    }
    return false;
}

/* Processes are ordered by their least loaded member, and then by their average. */
static void queue_process(struct assignor *a, struct process_load *process)
{
    int64_t least = heap_first(&process->members)->key;
    int64_t average = process->task_count * 1024 / (int64_t)process->members.count;
    heap_push(&a->by_load, &process->node, (least << 36) + average);
}

static void give_task(struct assignor *a, int32_t *vacancy, int32_t member)
{
    struct member_load *load = &a->members[member];
    struct process_load *process = &a->processes[a->assignment->process_of[member]];
    *vacancy = member;
    heap_remove(&process->members, &load->node);
    heap_push(&process->members, &load->node, ++load->task_count);
    process->task_count++;
    heap_remove(&a->by_load, &process->node);
    queue_process(a, process);
}

/* `total` counts the copies of this round and the one before. */
static void follow_history(struct assignor *a, int64_t total)
{
    const struct task_assignment *in = a->assignment;
    int64_t share = total / in->member_count;
    int64_t spare = total % in->member_count; /* This many members get one task more. */
    for (int32_t m = 0; m < in->member_count; m++) {
        spare -= a->members[m].task_count > share;
    }
    FOR_EACH(h, in->history, in->history_count) {
        int32_t *vacancy = find_vacancy(a, h->task);
        int32_t load = a->members[h->member].task_count;
        if (vacancy != NULL && (load < share || (load == share && spare > 0)) &&
            !process_has_task(a, in->process_of[h->member], h->task)) {
            spare -= load == share;
            give_task(a, vacancy, h->member);
        }
    }
}

/* `skipped` has room for all processes. */
static int32_t find_least_loaded(struct assignor *a, int32_t task, int32_t *skipped)
{
    for (int32_t count = 0;; count++) {
        ASSERT(a->by_load.count > 0);
        struct process_load *process =
            CONTAINER_OF(heap_first(&a->by_load), struct process_load, node);
        skipped[count] = (int32_t)(process - a->processes);
        if (!process_has_task(a, skipped[count], task)) {
            for (int32_t i = 0; i < count; i++) {
                queue_process(a, &a->processes[skipped[i]]);
            }
            struct heap_node *least = heap_first(&process->members);
            return (int32_t)(CONTAINER_OF(least, struct member_load, node) - a->members);
        }
        heap_remove(&a->by_load, &process->node);
    }
}

/* The tasks are taken by subtopology, which spreads each subtopology over the members. */
static void place_copies(struct assignor *a, int32_t first_copy, int32_t end_copy, int64_t total)
{
    a->first_copy = first_copy;
    a->end_copy = end_copy;
    follow_history(a, total);
    AUTO_FREE int32_t *skipped = mem_array((size_t)a->assignment->process_count, sizeof *skipped);
    for (int32_t task = 0; task < a->assignment->task_count; task++) {
        for (int32_t *vacancy; (vacancy = find_vacancy(a, task)) != NULL;) {
            give_task(a, vacancy, find_least_loaded(a, task, skipped));
        }
    }
}

/* A member that must give up tasks keeps its low partitions, and so a part of each subtopology. */
static int compare_history(const void *left, const void *right)
{
    const struct task_history *a = left;
    const struct task_history *b = right;
    const int64_t keys[][2] = {{a->kind, b->kind},
                               {a->partition, b->partition},
                               {a->task, b->task},
                               {b->offset, a->offset},
                               {a->member, b->member}};
    for (size_t i = 0; i < ARRAY_LENGTH(keys); i++) {
        if (keys[i][0] != keys[i][1]) {
            return keys[i][0] < keys[i][1] ? -1 : 1;
        }
    }
    return 0;
}

static void drain(struct heap *heap)
{
    while (heap->count > 0) {
        heap_remove(heap, heap->nodes[heap->count - 1]);
    }
    heap_free(heap);
}

/* All members get the same number of active tasks, to within one, and the member that has a task's
 * state is preferred. Each standby of a stateful task is in another process. */
void task_assignor_run(struct task_assignment *in)
{
    ASSERT(in->member_count > 0 && in->standby_count < in->process_count);
    struct assignor a = {.assignment = in,
                         .members = mem_array((size_t)in->member_count, sizeof *a.members),
                         .processes = mem_array((size_t)in->process_count, sizeof *a.processes)};
    for (int32_t m = 0; m < in->member_count; m++) {
        heap_push(&a.processes[in->process_of[m]].members, &a.members[m].node, 0);
    }
    for (int32_t p = 0; p < in->process_count; p++) {
        queue_process(&a, &a.processes[p]);
    }
    size_t entry_count = (size_t)in->task_count * (size_t)(1 + in->standby_count);
    in->owners = mem_array(entry_count, sizeof *in->owners);
    for (size_t i = 0; i < entry_count; i++) {
        in->owners[i] = TASK_UNASSIGNED;
    }
    ARRAY_SORT(in->history, in->history_count, compare_history);
    int64_t total = in->task_count;
    place_copies(&a, 0, 1, total);
    for (int32_t task = 0; task < in->task_count; task++) {
        total += in->is_stateful[task] ? in->standby_count : 0;
    }
    place_copies(&a, 1, 1 + in->standby_count, total);

    drain(&a.by_load);
    for (int32_t p = 0; p < in->process_count; p++) {
        drain(&a.processes[p].members);
    }
    mem_free(a.processes);
    mem_free(a.members);
}
