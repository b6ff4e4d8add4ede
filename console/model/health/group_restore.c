#include "console/model/health/group_restore.h"

#include "console/model/health/group_progress.h"
#include "console/model/snapshot/groups/commit_history.h"
#include "console/model/snapshot/groups/group_activity.h"
#include "console/model/snapshot/topology.h"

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

void group_restore_update(struct model *draft, struct model_group *g,
                          const struct model_group *previous)
{
    const struct model_topology *t = topology_of(g);
    struct state_restore r = {0};
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        o->is_restoring = false;
    }
    FOR_EACH(task, t->tasks, t->task_count) {
        r.task_count += has_state(g, task);
        r.digest += is_reported(g, task) ? task->changelog_offset % INT32_MAX + 1 : 0;
    }
    g->restore = NULL;
    if (r.digest == 0) {
        return;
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
    g->restore = arena_dup(&draft->arena, &r, sizeof r);
}

bool group_restore_needs_samples(const struct model_group *g)
{
    return g->topology != NULL && g->member_count > 0 &&
           (g->restore != NULL || g->progress != MODEL_KEEPS_UP ||
            g->waiting_ms >= GROUP_MIN_STALL_MS);
}
