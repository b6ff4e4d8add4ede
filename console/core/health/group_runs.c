#include "console/core/health/group_runs.h"

#include "console/core/snapshot/groups/group_activity.h"

enum {
    PAUSE_JITTER_MS = 10000,
    MIN_OVERDUE_MS = 75000,
    /* Members that are killed together expire within one heartbeat interval of each other. */
    SEPARATE_EXPIRY_MS = 20000
};

struct group_runs group_runs_since(const struct model_group *g, int64_t since_ms)
{
    const struct group_activity *a = group_activity_of(g);
    struct group_runs runs = {0};
    FOR_EACH(t, a->triggers, a->trigger_count) {
        if (!trigger_is_departure(t->kind) || t->joined_ms == 0 || t->joined_ms < since_ms) {
            continue;
        }
        if (t->joined_ms >= runs.ended_ms) {
            runs.earlier_pause_ms = runs.pause_ms;
            runs.pause_ms = runs.count++ == 0 ? 0 : t->joined_ms - runs.ended_ms;
        }
        runs.ended_ms = t->at_ms;
    }
    return runs;
}

int group_runs_count_attempts(const struct model_group *g, int64_t since_ms)
{
    const struct group_activity *a = group_activity_of(g);
    int64_t ended_ms = since_ms;
    int count = 0;
    bool has_lost_newcomer = false;
    FOR_EACH(t, a->triggers, a->trigger_count) {
        /* A killed member stays for 45 s, so its successor joins long before it departs. */
        bool was_killed =
            t->kind == TRIGGER_SESSION_EXPIRED && t->at_ms - ended_ms >= SEPARATE_EXPIRY_MS;
        if (trigger_is_departure(t->kind) && (was_killed || t->joined_ms >= ended_ms)) {
            ended_ms = t->at_ms;
            has_lost_newcomer = has_lost_newcomer || t->joined_ms >= since_ms;
            count++;
        }
    }
    /* The old instances of Kafka Streams also expire in turn during a rolling deployment. */
    return has_lost_newcomer ? count : MAX(count - 1, 0);
}

int64_t group_runs_last_long_ms(const struct model_group *g)
{
    const struct group_activity *a = group_activity_of(g);
    int64_t left_ms = 0;
    FOR_EACH(t, a->triggers, a->trigger_count) {
        if (t->kind == TRIGGER_LEFT && t->at_ms - t->joined_ms >= GROUP_SHORT_MEMBERSHIP_MS) {
            left_ms = t->at_ms;
        }
    }
    return left_ms;
}

int64_t group_runs_overdue_ms(const struct model_group *g, int64_t active_ms)
{
    struct group_runs runs = group_runs_since(g, 0);
    /* Kubernetes doubles the pause after each crash. */
    return MAX(runs.ended_ms, active_ms) + MAX(runs.pause_ms * 5 / 2, MIN_OVERDUE_MS);
}

bool group_runs_may_be_crash_loop(const struct model_group *g)
{
    return group_runs_since(g, 0).ended_ms > group_runs_last_long_ms(g) &&
           g->offsets_read_ms < group_runs_overdue_ms(g, 0);
}

int64_t group_runs_usual_pause_ms(const struct model_group *g)
{
    struct group_runs runs = group_runs_since(g, 0);
    int64_t longer_ms = MAX(runs.pause_ms, runs.earlier_pause_ms);
    int64_t shorter_ms = MIN(runs.pause_ms, runs.earlier_pause_ms);
    return runs.count >= 3 && longer_ms - shorter_ms <= PAUSE_JITTER_MS + longer_ms / 4 ? longer_ms
                                                                                        : 0;
}
