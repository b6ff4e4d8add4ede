#include "console/core/health/group_restore.h"

#include "console/core/health/group_progress.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/groups/commit_history.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/topology.h"

static bool has_state(const struct model_group *g, const struct model_task *task)
{
    const struct subtopology *s = &g->topology->subtopologies[task->subtopology];
    return task->role == TASK_ACTIVE && s->topic_count > 0 &&
           s->topics[s->topic_count - 1].role == TOPIC_CHANGELOG;
}

static bool is_reported(const struct model_group *g, const struct model_task *task)
{
    return has_state(g, task) && model_known(task->changelog_offset);
}

static struct model_offset *find_input(const struct model_group *g, const struct model_task *task,
                                       int index)
{
    const char *topic = g->topology->subtopologies[task->subtopology].topics[index].name;
    return model_find_offset(g, g->offset_count, topic, task->partition);
}

/* A report can be a minute old, and a task that has committed since then is running. Returns false
 * for such a task, and otherwise flags its inputs. */
static bool flag_inputs(const struct model_group *g, const struct model_task *task,
                        int64_t reported_ms)
{
    int count = topology_input_count(&g->topology->subtopologies[task->subtopology]);
    for (int i = 0; i < count; i++) {
        const struct model_offset *o = find_input(g, task, i);
        if (o != NULL && o->history != NULL && o->history->commit_ms > reported_ms) {
            return false;
        }
    }
    for (int i = 0; i < count; i++) {
        struct model_offset *o = find_input(g, task, i);
        if (o != NULL) {
            o->is_restoring = true;
        }
    }
    return true;
}

/* Apache Kafka does not say when the offsets changed, so the console notes when it sees that. */
static int64_t find_advanced_ms(const struct model_group *g, const struct model_group *previous,
                                int64_t digest)
{
    const struct state_restore *old = previous != NULL ? previous->restore : NULL;
    int64_t reported_ms = group_activity_of(g)->restore_advanced_ms;
    if (old != NULL && old->digest == digest) {
        return MAX(old->advanced_ms, reported_ms);
    }
    bool saw_change = previous != NULL && previous->topology != NULL;
    return saw_change || reported_ms == 0 ? g->members_read_ms : reported_ms;
}

static struct state_restore read_reports(const struct model_group *g,
                                         const struct model_group *previous)
{
    const struct model_topology *t = topology_of(g);
    struct state_restore r = {0};
    FOR_EACH(task, t->tasks, t->task_count) {
        r.task_count += has_state(g, task);
        r.digest += is_reported(g, task) ? task->changelog_offset % INT32_MAX + 1 : 0;
    }
    if (r.digest == 0) {
        return r;
    }
    r.advanced_ms = find_advanced_ms(g, previous, r.digest);
    FOR_EACH(task, t->tasks, t->task_count) {
        int64_t lag = topology_changelog_lag(task);
        if (is_reported(g, task) && flag_inputs(g, task, r.advanced_ms) && lag != 0) {
            r.restoring_count++;
            r.records_left = model_known(lag) && model_known(r.records_left)
                                 ? model_sum(r.records_left, lag)
                                 : MODEL_UNKNOWN;
        }
    }
    r.is_stuck = g->members_read_ms - r.advanced_ms >= RESTORE_STUCK_MS;
    return r;
}

/* The classic protocol. */

/* Returns the length of the instance's name in the id of a restore consumer, and otherwise 0. */
static size_t find_instance_size(const char *client_id)
{
    if (client_id == NULL || !ends_with(client_id, "-restore-consumer")) {
        return 0;
    }
    const char *thread = strstr(client_id, "-StateUpdater-");
    thread = thread != NULL ? thread : strstr(client_id, "-StreamThread-");
    return thread != NULL ? (size_t)(thread - client_id) : 0;
}

/* The same consumer also follows the changelogs of standby tasks. Those are being written, whereas
 * a changelog whose active task restores is not. */
static int64_t count_records_left(const struct model *m, const struct model_group *g,
                                  const struct client_partition *read)
{
    if (read->next_offset == 0 || !starts_with(read->topic, g->group) ||
        !ends_with(read->topic, "-changelog")) {
        return 0;
    }
    const struct model_partition *p = model_find_partition(m, read->topic, read->partition);
    return p != NULL && p->rate_milli == 0 && model_known(p->high_watermark)
               ? MAX(p->high_watermark - read->next_offset, 0)
               : 0;
}

/* A task's inputs and changelogs have the same partition number. Returns false if the instance has
 * no such input, or has committed it since it last fetched the changelog. */
static bool flag_inputs_of_instance(const struct model_group *g, const char *client_id,
                                    size_t instance_size, const struct client_partition *read)
{
    bool has_input = false;
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        if (o->partition != read->partition || o->member < 0 || o->member >= g->member_count ||
            o->commit_ms > read->active_ms) {
            continue;
        }
        const char *owner = text_or(g->members[o->member].client_id, "");
        if (strncmp(owner, client_id, instance_size) == 0 &&
            starts_with(owner + instance_size, "-StreamThread-")) {
            o->is_restoring = has_input = true;
        }
    }
    return has_input;
}

/* Infers a restore from the clients' fetches, which needs Describe on the cluster. It misses one
 * that has fetched nothing for a minute, or that uses a source topic as its changelog, so such a
 * group can look stuck. */
static struct state_restore infer_from_fetches(const struct model *m, const struct model_group *g)
{
    struct state_restore r = {.advanced_ms = g->offsets_read_ms};
    AUTO_FREE bool *is_counted = mem_array((size_t)g->offset_count + 1, sizeof *is_counted);
    FOR_EACH(c, clients_of(m)->items, clients_of(m)->count) {
        size_t size = find_instance_size(c->client_id);
        FOR_EACH(read, c->partitions, size > 0 ? c->partition_count : 0) {
            int64_t left = read->partition < g->offset_count ? count_records_left(m, g, read) : 0;
            if (left > 0 && flag_inputs_of_instance(g, c->client_id, size, read)) {
                r.records_left = model_sum(r.records_left, left);
                r.restoring_count += !is_counted[read->partition];
                is_counted[read->partition] = true;
            }
        }
    }
    FOR_EACH(o, g->offsets, g->offset_count) {
        r.task_count = MAX(r.task_count, MIN(o->partition, g->offset_count - 1) + 1);
    }
    return r;
}

void group_restore_update(struct model *draft, struct model_group *g,
                          const struct model_group *previous)
{
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        o->is_restoring = false;
    }
    /* That is the name of the assignor of Kafka Streams. */
    bool is_classic = g->topology == NULL && str_equal(g->protocol, "stream");
    struct state_restore r = is_classic ? infer_from_fetches(draft, g) : read_reports(g, previous);
    g->restore =
        r.digest != 0 || r.restoring_count > 0 ? arena_dup(&draft->arena, &r, sizeof r) : NULL;
}

bool group_restore_needs_samples(const struct model_group *g)
{
    return g->topology != NULL && g->member_count > 0 &&
           (g->restore != NULL || g->progress != MODEL_KEEPS_UP ||
            g->waiting_ms >= GROUP_MIN_STALL_MS);
}
