/* Applies StreamsGroupDescribe: a streams group's topology, members and tasks (KIP-1071).
 *
 * A member's partitions are the input partitions of its active tasks, so the group's offsets and
 * lag are shown like those of a consumer group. Tasks of an unknown subtopology are ignored. */

#include "common/wire/messages/streams_group_describe.h"
#include "console/core/poller/responses/groups.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/topology.h"

/* The three lists of an assignment have distinct generated types. */
struct task_list {
    const struct streams_group_describe_response_task_ids *items;
    int32_t count;
};

static struct task_list tasks_of(const struct streams_group_describe_response_assignment *a,
                                 enum task_role role)
{
    const struct task_list lists[TASK_ROLE_COUNT] = {
        {a->active_tasks.items, a->active_tasks.count},
        {a->standby_tasks.items, a->standby_tasks.count},
        {a->warmup_tasks.items, a->warmup_tasks.count}};
    return lists[role];
}

static size_t count_tasks(struct task_list list)
{
    return COUNT_NESTED(list, partitions);
}

static void add_topic(struct model *draft, struct subtopology *s, struct wire_str name,
                      enum topic_role role, int32_t partitions)
{
    int32_t declared = MAX(partitions, 0);
    s->topics[s->topic_count] =
        (struct topology_topic){group_update_topic(draft, name), role, declared, declared};
    s->topic_count += s->topics[s->topic_count].name != NULL;
}

static struct subtopology
read_subtopology(struct model *draft,
                 const struct streams_group_describe_response_subtopology *from)
{
    int32_t count = from->source_topics.count + from->repartition_source_topics.count +
                    from->repartition_sink_topics.count + from->state_changelog_topics.count;
    struct subtopology s = {group_update_text(draft, from->subtopology_id),
                            arena_array(&draft->arena, (size_t)count + 1, sizeof *s.topics), 0};
    FOR_EACH_ITEM(name, from->source_topics) {
        add_topic(draft, &s, *name, TOPIC_SOURCE, 0);
    }
    FOR_EACH_ITEM(topic, from->repartition_source_topics) {
        add_topic(draft, &s, topic->name, TOPIC_REPARTITION_SOURCE, topic->partitions);
    }
    FOR_EACH_ITEM(name, from->repartition_sink_topics) {
        add_topic(draft, &s, *name, TOPIC_REPARTITION_SINK, 0);
    }
    FOR_EACH_ITEM(topic, from->state_changelog_topics) {
        add_topic(draft, &s, topic->name, TOPIC_CHANGELOG, topic->partitions);
    }
    return s;
}

/* Shorter ids come first, which puts "2" before "10". */
DEFINE_ORDER(by_id, struct subtopology, COMPARE(strlen(a->id), strlen(b->id)),
             strcmp(a->id, b->id));

static struct model_topology *
read_topology(struct model *draft, const struct streams_group_describe_response_topology *from)
{
    struct model_topology *t = arena_alloc(&draft->arena, sizeof *t);
    t->epoch = from == NULL ? 0 : from->epoch;
    t->subtopology_count = from == NULL ? 0 : MAX(from->subtopologies.count, 0);
    t->subtopologies =
        arena_array(&draft->arena, (size_t)t->subtopology_count + 1, sizeof *t->subtopologies);
    for (int i = 0; from != NULL && i < t->subtopology_count; i++) {
        t->subtopologies[i] = read_subtopology(draft, &from->subtopologies.items[i]);
    }
    qsort(t->subtopologies, (size_t)t->subtopology_count, sizeof *t->subtopologies, by_id);
    return t;
}

/* Returns the subtopology's index, or -1. */
static int find_subtopology(const struct model_topology *t, struct wire_str id)
{
    LOCAL_ARENA(scratch);
    const struct subtopology key = {.id = id.size < 0 ? "" : wire_str_dup(&scratch, id)};
    const struct subtopology *s =
        bsearch(&key, t->subtopologies, (size_t)t->subtopology_count, sizeof key, by_id);
    return s == NULL ? -1 : (int)(s - t->subtopologies);
}

DEFINE_ORDER(by_task, struct model_task, COMPARE(a->subtopology, b->subtopology),
             COMPARE(a->partition, b->partition));
DEFINE_ORDER(by_task_and_role, struct model_task, by_task(a, b), COMPARE(a->role, b->role),
             COMPARE(a->member, b->member));

/* Searches t->tasks from `first` on, which are sorted. */
static struct model_task *find_task(const struct model_topology *t, int first,
                                    const struct streams_group_describe_response_task_offset *of)
{
    const struct model_task key = {.subtopology = find_subtopology(t, of->subtopology_id),
                                   .partition = of->partition};
    return bsearch(&key, t->tasks + first, (size_t)(t->task_count - first), sizeof key, by_task);
}

static void read_tasks(struct model_topology *t, int member,
                       const struct streams_group_describe_response_member *from)
{
    int first = t->task_count;
    for (enum task_role role = TASK_ACTIVE; role < TASK_ROLE_COUNT; role++) {
        struct task_list list = tasks_of(&from->assignment, role);
        for (int32_t i = 0; i < list.count; i++) {
            int subtopology = find_subtopology(t, list.items[i].subtopology_id);
            for (int32_t j = 0; subtopology >= 0 && j < list.items[i].partitions.count; j++) {
                t->tasks[t->task_count++] = (struct model_task){
                    subtopology,  list.items[i].partitions.items[j], role, member, MODEL_UNKNOWN,
                    MODEL_UNKNOWN};
            }
        }
    }
    qsort(t->tasks + first, (size_t)(t->task_count - first), sizeof *t->tasks, by_task);
    for (int32_t i = 0; i < from->task_offsets.count; i++) {
        struct model_task *task = find_task(t, first, &from->task_offsets.items[i]);
        if (task != NULL) {
            task->changelog_offset = model_or_unknown(from->task_offsets.items[i].offset);
        }
    }
    for (int32_t i = 0; i < from->task_end_offsets.count; i++) {
        struct model_task *task = find_task(t, first, &from->task_end_offsets.items[i]);
        if (task != NULL) {
            task->changelog_end_offset = model_or_unknown(from->task_end_offsets.items[i].offset);
        }
    }
}

static struct model_member read_member(struct model *draft,
                                       const struct streams_group_describe_response_member *from,
                                       int32_t assignment_epoch)
{
    struct model_member m = {.member_id = group_update_text(draft, from->member_id),
                             .client_id = group_update_text(draft, from->client_id),
                             .host = group_update_text(draft, from->client_host),
                             .epoch = from->member_epoch,
                             .reconciling = from->member_epoch != assignment_epoch,
                             .instance_id = wire_str_dup(&draft->arena, from->instance_id),
                             .process_id = group_update_text(draft, from->process_id)};
    if (from->user_endpoint != NULL) {
        m.endpoint = arena_printf(&draft->arena, "%s:%d",
                                  group_update_text(draft, from->user_endpoint->host),
                                  (int)from->user_endpoint->port);
    }
    for (enum task_role role = TASK_ACTIVE; role < TASK_ROLE_COUNT; role++) {
        m.reconciling = m.reconciling || count_tasks(tasks_of(&from->assignment, role)) !=
                                             count_tasks(tasks_of(&from->target_assignment, role));
    }
    return m;
}

static int count_processes(const struct model_group *g)
{
    LOCAL_ARENA(scratch);
    const char **ids = arena_array(&scratch, (size_t)g->member_count + 1, sizeof *ids);
    int count = 0;
    for (int i = 0; i < g->member_count; i++) {
        ids[i] = g->members[i].process_id;
    }
    qsort(ids, (size_t)g->member_count, sizeof *ids, str_compare_elements);
    for (int i = 0; i < g->member_count; i++) {
        count += i == 0 || strcmp(ids[i], ids[i - 1]) != 0;
    }
    return count;
}

static int count_inputs(const struct model_topology *t, const struct model_task *task)
{
    return task->role == TASK_ACTIVE ? topology_input_count(&t->subtopologies[task->subtopology])
                                     : 0;
}

/* Tasks times inputs can far exceed the size of the response, so they are admitted separately. */
static void assign_partitions(struct model *draft, struct model_group *g)
{
    const struct model_topology *t = g->topology;
    size_t size = 0;
    for (int i = 0; i < t->task_count && size <= draft->max_bytes; i++) {
        int count = count_inputs(t, &t->tasks[i]);
        g->members[t->tasks[i].member].partition_count += count;
        size += (size_t)count * GROUP_PARTITION_BYTES;
    }
    if (!group_update_admit(draft, g, size)) {
        return;
    }
    for (struct model_member *m = g->members; m < g->members + g->member_count; m++) {
        m->partitions =
            arena_array(&draft->arena, (size_t)m->partition_count + 1, sizeof *m->partitions);
        m->partition_count = 0;
    }
    for (const struct model_task *task = t->tasks; task < t->tasks + t->task_count; task++) {
        struct model_member *m = &g->members[task->member];
        for (int i = 0, count = count_inputs(t, task); i < count; i++) {
            const char *topic = t->subtopologies[task->subtopology].topics[i].name;
            int32_t partitions = topology_partition_count(draft, topic);
            m->partitions[m->partition_count] = (struct model_assigned){topic, task->partition};
            /* Merged topics may have fewer partitions than their subtopology has tasks. */
            m->partition_count += partitions == 0 || task->partition < partitions;
        }
    }
    group_update_merge(draft, g);
}

static void read_group(struct model *draft, struct model_group *g,
                       const struct streams_group_describe_response_group *from)
{
    struct model_topology *t = g->topology = read_topology(draft, from->topology);
    size_t task_count = 0;
    for (int32_t i = 0; i < from->members.count; i++) {
        for (enum task_role role = TASK_ACTIVE; role < TASK_ROLE_COUNT; role++) {
            task_count += count_tasks(tasks_of(&from->members.items[i].assignment, role));
        }
    }
    t->tasks = arena_array(&draft->arena, task_count + 1, sizeof *t->tasks);
    g->state = group_update_text(draft, from->group_state);
    g->protocol = wire_str_dup(&draft->arena, from->assignor_name);
    g->epoch = from->group_epoch;
    g->assigned_epoch = from->assignment_epoch;
    g->member_count = from->members.count;
    g->members = arena_array(&draft->arena, (size_t)g->member_count + 1, sizeof *g->members);
    for (int i = 0; i < g->member_count; i++) {
        g->members[i] = read_member(draft, &from->members.items[i], from->assignment_epoch);
        g->members_behind += g->members[i].reconciling;
        read_tasks(t, i, &from->members.items[i]);
    }
    qsort(t->tasks, (size_t)t->task_count, sizeof *t->tasks, by_task_and_role);
    t->process_count = count_processes(g);
    assign_partitions(draft, g);
}

void apply_streams_groups(struct model *draft, const struct streams_group_describe_response *r,
                          int64_t now_ms)
{
    for (int32_t i = 0; i < r->groups.count; i++) {
        const struct streams_group_describe_response_group *from = &r->groups.items[i];
        struct model_group *g = group_update_begin(draft, "StreamsGroupDescribe", from->group_id,
                                                   from->error_code, now_ms);
        if (g != NULL &&
            group_update_admit(
                draft, g, group_update_estimate(&wire_streams_group_describe_response, r, i))) {
            read_group(draft, g, from);
        }
    }
}
