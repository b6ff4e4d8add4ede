#include "console/core/snapshot/past.h"

#include <math.h>

enum { JOB_PAUSES_MIN = 3, JOB_DRIFT_MS = 3600 * 1000 };

static const struct past_series unread_series;

struct cluster_past *past_ref(struct cluster_past *past)
{
    if (past != nullptr) {
        past->refs++;
    }
    return past;
}

void past_unref(struct cluster_past *past)
{
    if (past != nullptr && --past->refs == 0) {
        arena_free(&past->arena);
        mem_free(past);
    }
}

bool past_is_offered(const struct model *m)
{
    return m->past != nullptr || m->past_details != nullptr;
}

static const struct past_topic_entry *find_topic(const struct cluster_past *past,
                                                 const struct model_topic *t)
{
    int count = past != nullptr ? past->topic_count : 0;
    int at = BISECT(i, count, memcmp(&past->topics[i].past.id, &t->id, sizeof t->id) < 0);
    return at < count && uuid_equal(&past->topics[at].past.id, &t->id) ? &past->topics[at]
                                                                       : nullptr;
}

static const struct past_group_entry *find_group(const struct cluster_past *past, const char *group)
{
    int count = past != nullptr ? past->group_count : 0;
    int at = BISECT(i, count, strcmp(past->groups[i].past.group, group) < 0);
    return at < count && str_equal(past->groups[at].past.group, group) ? &past->groups[at]
                                                                       : nullptr;
}

/* The overview is read more often, so it has precedence. */
const struct topic_past *past_of_topic(const struct model *m, const struct model_topic *t)
{
    const struct past_topic_entry *entry = find_topic(m->past, t);
    entry = entry != nullptr ? entry : find_topic(m->past_details, t);
    return entry != nullptr ? &entry->past : nullptr;
}

const struct group_past *past_of_group(const struct model *m, const char *group)
{
    const struct past_group_entry *entry = find_group(m->past, group);
    entry = entry != nullptr ? entry : find_group(m->past_details, group);
    return entry != nullptr ? &entry->past : nullptr;
}

const struct past_series *past_topic_series(const struct model *m, const struct model_topic *t,
                                            enum activity_series id)
{
    ASSERT(id < ACTIVITY_FIRST_GROUP_SERIES);
    const struct past_topic_entry *entry = find_topic(m->past, t);
    if (entry == nullptr || entry->series[id].count == 0) {
        entry = find_topic(m->past_details, t);
    }
    return entry != nullptr ? &entry->series[id] : &unread_series;
}

const struct past_series *past_group_series(const struct model *m, const char *group,
                                            enum activity_series id)
{
    ASSERT(id >= ACTIVITY_FIRST_GROUP_SERIES && id < ACTIVITY_SERIES_COUNT);
    const struct past_group_entry *entry = find_group(m->past_details, group);
    return entry != nullptr ? &entry->series[id - ACTIVITY_FIRST_GROUP_SERIES] : &unread_series;
}

struct past_value past_point(const struct past_series *s, int index)
{
    if (index < 0 || index >= s->count) {
        return (struct past_value){};
    }
    float point = s->points[index];
    return (struct past_value){(int64_t)(point < 0 ? -point : point), signbit(point) == 0};
}

/* Returns -1 before the series, and its count after it. */
static int index_of(const struct past_series *s, int64_t at_ms)
{
    return s->count == 0 || at_ms < s->start_ms
               ? -1
               : (int)MIN((at_ms - s->start_ms) / s->interval_ms, s->count);
}

struct past_value past_value_at(const struct past_series *s, int64_t at_ms)
{
    return past_point(s, index_of(s, at_ms));
}

struct past_value past_sum(const struct past_series *s, int64_t from_ms, int64_t until_ms)
{
    struct past_value sum = {.is_complete = true};
    for (int i = index_of(s, from_ms); i <= index_of(s, until_ms - 1); i++) {
        struct past_value point = past_point(s, i);
        sum.amount += point.amount;
        sum.is_complete = sum.is_complete && point.is_complete;
    }
    return sum;
}

const char *past_stall_name(enum activity_stall_kind kind)
{
    static const char *const names[ACTIVITY_STALL_KINDS] = {
        [ACTIVITY_STALL_STUCK] = "stuck",
        [ACTIVITY_STALL_CRASH_LOOP] = "crash-looping",
        [ACTIVITY_STALL_NO_CONSUMERS] = "without consumers"};
    ASSERT(kind < ACTIVITY_STALL_KINDS);
    return names[kind];
}

bool past_stall_is_usual(const struct group_past *g, const struct past_stall *stall)
{
    int count = 0;
    bool is_daily = false;
    FOR_EACH(other, g->stalls, g->stall_count) {
        if (other->kind == ACTIVITY_STALL_NO_CONSUMERS) {
            int64_t apart_ms = llabs(other->from_ms - stall->from_ms) + JOB_DRIFT_MS;
            count++;
            is_daily |=
                apart_ms >= ACTIVITY_DAY_MS && apart_ms % ACTIVITY_DAY_MS <= 2L * JOB_DRIFT_MS;
        }
    }
    return stall->kind == ACTIVITY_STALL_NO_CONSUMERS && (is_daily || count >= JOB_PAUSES_MIN);
}

DEFINE_ORDER(compare_stalls, struct past_stall, COMPARE(a->from_ms, b->from_ms),
             strcmp(a->group, b->group))

const struct past_stall *past_list_stalls(const struct model *m, int64_t since_ms,
                                          struct arena *arena, int *count)
{
    struct past_stall *stalls = nullptr;
    *count = 0;
    for (int i = 0; m->past != nullptr && i < m->past->group_count; i++) {
        const struct group_past *g = &m->past->groups[i].past;
        FOR_EACH(stall, g->stalls, g->stall_count) {
            if (stall->until_ms >= since_ms && !past_stall_is_usual(g, stall)) {
                *ARENA_PUSH(arena, stalls, *count) = *stall;
            }
        }
    }
    ARRAY_SORT(stalls, *count, compare_stalls);
    return stalls;
}
