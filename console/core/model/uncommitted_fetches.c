#include "console/core/model/uncommitted_fetches.h"

#include "console/core/health/group_runs.h"
#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/snapshot/groups/group_type.h"

enum {
    /* The times of a fetch and of a departure come from different responses. */
    CLOCK_SLACK_MS = 2000,
    /* A group that restarts this often without any commit is reported as a loop in any case. */
    MAX_RESTART_PAUSE_MS = 150000,
    /* For this time after an outsider's fetch, no fetch counts as that of a member. */
    OUTSIDER_MS = 300000
};

struct search {
    const struct model *model;
    struct model_group *group;
    const struct model_group *previous; /* May be NULL. */
    bool accepts_any_topic;             /* None of the group's topics is known. */
    struct model_offset *found;         /* A partition may occur repeatedly. */
    size_t count;
    size_t capacity;
};

/* Returns when a current member joined, or 0 if that is not among the triggers. */
static int64_t find_joined_ms(const struct model_group *g, const struct model_member *member)
{
    const struct group_activity *a = group_activity_of(g);
    const struct rebalance_trigger *joined =
        ARRAY_FIND(t, a->triggers, a->trigger_count,
                   t->kind == TRIGGER_JOINED && str_equal(t->member_id, member->member_id));
    return joined != NULL ? joined->at_ms : 0;
}

/* Returns true if a member had the client's id and host at some time from `from_ms` to `to_ms`. */
static bool was_member(const struct model_group *g, const struct model_client *client,
                       int64_t from_ms, int64_t to_ms)
{
    const struct group_activity *a = group_activity_of(g);
    FOR_EACH(t, a->triggers, a->trigger_count) {
        const struct model_member departed = {.client_id = t->client_id, .host = t->host};
        if (trigger_is_departure(t->kind) && to_ms >= t->joined_ms - CLOCK_SLACK_MS &&
            from_ms <= t->at_ms + CLOCK_SLACK_MS && client_is_member(client, &departed)) {
            return true;
        }
    }
    return ARRAY_ANY(member, g->members, g->member_count,
                     client_is_member(client, member) &&
                         to_ms >= find_joined_ms(g, member) - CLOCK_SLACK_MS);
}

/* Returns true if the client fetched while no member had its id and host, as when kcat runs beside
 * a librdkafka job. The triggers must cover that time. */
static bool is_outsider(const struct model_group *g, const struct model_client *client,
                        int64_t fetched_ms)
{
    const struct group_activity *a = group_activity_of(g);
    bool follows_departure = false;
    FOR_EACH(t, a->triggers, a->trigger_count) {
        if (t->at_ms < fetched_ms + CLOCK_SLACK_MS) {
            follows_departure = trigger_is_departure(t->kind);
        }
    }
    return follows_departure && fetched_ms < g->offsets_read_ms - CLOCK_SLACK_MS &&
           !was_member(g, client, fetched_ms, fetched_ms);
}

DEFINE_ORDER(by_topic, struct model_offset, strcmp(a->topic, b->topic));

static bool has_topic(const struct model_group *g, const char *topic)
{
    const struct model_offset key = {.topic = topic};
    return g != NULL && ARRAY_SEARCH(&key, g->offsets, g->offset_count, by_topic) != NULL;
}

static bool lacks_commit(const struct search *s, const char *topic, int32_t partition)
{
    const struct model_offset *o =
        model_find_offset(s->group, s->group->offset_count, topic, partition);
    return (o == NULL || o->committed == MODEL_NONE) &&
           model_find_partition(s->model, topic, partition) != NULL;
}

/* All librdkafka clients on a host have the same client id by default. */
static bool may_be_for_another_group(const struct search *s, const struct model_client *client,
                                     const struct client_partition *p)
{
    return ARRAY_ANY(other, s->model->groups, s->model->group_count,
                     other != s->group &&
                         model_find_offset(other, other->offset_count, p->topic, p->partition) !=
                             NULL &&
                         was_member(other, client, p->active_ms, p->active_ms));
}

/* A fetch is evidence until the next one is overdue, or two further runs have made none. A job that
 * starts at the end of the log may have fetched one record just as it ended. */
static void add_fetches(struct search *s, const char *topic, int32_t partition, int64_t first_ms,
                        int64_t last_ms)
{
    if (s->group->offsets_read_ms >= group_runs_overdue_ms(s->group, last_ms) ||
        group_runs_since(s->group, last_ms).count >= 2) {
        return;
    }
    struct model_offset *o = MEM_PUSH(s->found, s->count, s->capacity);
    *o = model_offset_of(topic, partition);
    o->committed = MODEL_NONE;
    o->first_fetch_ms = first_ms;
    o->last_fetch_ms = last_ms;
}

/* The brokers keep a client's fetches of a topic that has since been deleted and created again. */
static bool is_beyond_end(const struct search *s, const struct client_partition *p)
{
    const struct model_partition *now = model_find_partition(s->model, p->topic, p->partition);
    return model_known(now->high_watermark) && p->next_offset > now->high_watermark;
}

/* A healthy job may also load a table from some other topic, without the group. */
static bool belongs_to_group(const struct search *s, const char *topic)
{
    return s->accepts_any_topic || has_topic(s->group, topic) || has_topic(s->previous, topic);
}

static void find_new_fetches(struct search *s)
{
    const struct model_clients *clients = clients_of(s->model);
    struct model_group *g = s->group;
    FOR_EACH(client, clients->items, clients->count) {
        if (!was_member(g, client, 0, client->active_ms)) {
            continue;
        }
        FOR_EACH(p, client->partitions, client->partition_count) {
            if (!p->has_read || p->has_written || p->first_ms == 0 ||
                !belongs_to_group(s, p->topic) || !lacks_commit(s, p->topic, p->partition) ||
                is_beyond_end(s, p) || may_be_for_another_group(s, client, p)) {
                continue;
            }
            if (is_outsider(g, client, p->active_ms)) {
                g->outsider_fetch_ms = MAX(g->outsider_fetch_ms, p->active_ms);
            } else if (is_outsider(g, client, p->first_ms)) {
                g->outsider_fetch_ms = MAX(g->outsider_fetch_ms, p->first_ms);
            } else if (was_member(g, client, p->active_ms, p->active_ms)) {
                add_fetches(s, p->topic, p->partition, p->first_ms, p->active_ms);
            }
        }
    }
}

/* The snapshot lists a client for only a minute after its last request, which is less than
 * Kubernetes may wait before a restart. */
static void keep_earlier_fetches(struct search *s)
{
    FOR_EACH(o, s->previous->offsets, s->previous->offset_count) {
        if (o->last_fetch_ms != 0 && lacks_commit(s, o->topic, o->partition)) {
            add_fetches(s, o->topic, o->partition, o->first_fetch_ms, o->last_fetch_ms);
        }
    }
}

static void find_fetches(struct search *s)
{
    struct model_group *g = s->group;
    if (s->previous != NULL) {
        g->outsider_fetch_ms = s->previous->outsider_fetch_ms;
        keep_earlier_fetches(s);
    }
    /* An hourly job that never commits may keep its offsets elsewhere. */
    bool expects_commits = s->count > 0 || group_runs_since(g, 0).pause_ms < MAX_RESTART_PAUSE_MS ||
                           ARRAY_ANY(o, g->offsets, g->offset_count, model_known(o->committed));
    if (group_runs_may_be_crash_loop(g) && expects_commits) {
        s->accepts_any_topic = g->offset_count == 0 && s->count == 0;
        find_new_fetches(s);
    }
    if (g->outsider_fetch_ms != 0 && g->offsets_read_ms - g->outsider_fetch_ms < OUTSIDER_MS) {
        s->count = 0;
    }
}

DEFINE_ORDER(by_partition, struct model_offset, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition));

/* A poll that reads the group's members again has dropped what was known about the next record. */
static void keep_backlog(struct model *draft, struct model_offset *o,
                         const struct model_group *previous)
{
    const struct model_offset *old =
        previous == NULL
            ? NULL
            : model_find_offset(previous, previous->offset_count, o->topic, o->partition);
    if (o->backlog == NULL && old != NULL && old->backlog != NULL && old->committed == MODEL_NONE) {
        model_set_backlog(draft, o)->next_offset = old->backlog->next_offset;
    }
}

/* Adds the partitions that were found to the group's offsets, which must be sorted. */
static void merge_fetches(struct model *draft, struct model_group *g, struct search *s)
{
    int listed = g->offset_count;
    DRAFT_RESERVE(draft, g->offsets, listed, (size_t)listed + s->count);
    ARRAY_SORT(s->found, s->count, by_partition);
    struct model_offset *o = NULL;
    FOR_EACH(from, s->found, s->count) {
        if (o == NULL || by_partition(o, from) != 0) {
            o = model_find_offset(g, listed, from->topic, from->partition);
        }
        if (o == NULL) {
            o = &g->offsets[g->offset_count++];
            *o = *from;
            o->topic = model_find_topic(draft, from->topic)->name;
        }
        o->first_fetch_ms = o->first_fetch_ms == 0 ? from->first_fetch_ms
                                                   : MIN(o->first_fetch_ms, from->first_fetch_ms);
        o->last_fetch_ms = MAX(o->last_fetch_ms, from->last_fetch_ms);
        keep_backlog(draft, o, s->previous);
    }
    model_sort_offsets(g);
}

/* Removes the offsets that were added for fetches that no longer count. */
static void remove_former_fetches(struct model_group *g)
{
    int listed = g->offset_count;
    g->offset_count = 0;
    FOR_EACH_MUTABLE(o, g->offsets, listed) {
        bool is_former = o->first_fetch_ms == 0 && o->last_fetch_ms != 0;
        if (!is_former || o->member >= 0 || o->committed != MODEL_NONE) {
            o->last_fetch_ms = is_former ? 0 : o->last_fetch_ms;
            g->offsets[g->offset_count++] = *o;
        }
    }
}

void uncommitted_fetches_update(struct model *draft, struct model_group *g,
                                const struct model_group *previous)
{
    bool had_fetches = false;
    FOR_EACH_MUTABLE(o, g->offsets, g->offset_count) {
        had_fetches |= o->first_fetch_ms != 0;
        o->first_fetch_ms = 0;
    }
    struct search s = {.model = draft, .group = g, .previous = previous};
    if (g->offsets_state == MODEL_READ && !group_type_of(g)->has_share_state &&
        draft->arena.used_bytes < draft->max_bytes / 2) {
        find_fetches(&s);
    }
    if (s.count > 0) {
        merge_fetches(draft, g, &s);
    }
    if (s.count > 0 || had_fetches) {
        remove_former_fetches(g);
        model_update_lag(draft, g);
    }
    mem_free(s.found);
}
