#include "console/core/poller/responses/delivery_tracker.h"

#include "common/base/hash.h"
#include "common/wire/statistics.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/groups/deliveries.h"
#include "console/core/snapshot/groups/group_type.h"

/* One entry of a broker. */
struct delivery_report {
    UT_hash_handle hh;
    int32_t slot;
    struct uuid topic_id;
    int32_t partition;
    struct model_deliveries deliveries;
    size_t bytes;
    const char *topic; /* It follows the group's id. */
    char group[];
};

struct delivery_source {
    UT_hash_handle hh;
    int32_t broker;
    bool is_reporting;
    struct delivery_report *reports; /* A hash table keyed by slot. */
};

static void remove_report(struct delivery_tracker *t, struct delivery_source *s,
                          struct delivery_report *report)
{
    t->used_bytes -= report->bytes;
    HASH_DEL(s->reports, report);
    mem_free(report);
}

static void remove_source(struct delivery_tracker *t, struct delivery_source *s)
{
    HASH_FOREACH(report, s->reports) {
        remove_report(t, s, report);
    }
    HASH_DEL(t->sources, s);
    mem_free(s);
}

static struct delivery_source *find_source(const struct delivery_tracker *t, int32_t broker)
{
    return HASH_GET(t->sources, &broker, sizeof broker);
}

void delivery_tracker_free(struct delivery_tracker *t)
{
    HASH_FOREACH(s, t->sources) {
        remove_source(t, s);
    }
    ASSERT(t->used_bytes == 0);
}

static struct model_deliveries
read_deliveries(const struct describe_statistics_response_delivery *from, int64_t now_ms)
{
    bool has_lock = from->oldest_lock == DELIVERY_LOCKED || from->oldest_lock == DELIVERY_RENEWED;
    struct model_deliveries d = {
        .recent_since_ms = untrusted_time_ms(from->recent_age_ms, now_ms),
        .discarded_offset = from->discarded_offset >= 0 ? from->discarded_offset : MODEL_NONE,
        .count_limit = MAX(from->delivery_count_limit, 0),
        .lock_ms = MAX(from->lock_duration_ms, 0),
        .has_dead_letters = from->has_dead_letters,
        .acquired_count = from->acquired_count,
        .oldest_offset = from->oldest_offset >= 0 ? from->oldest_offset : MODEL_NONE,
        .oldest_ms = untrusted_time_ms(from->oldest_age_ms, now_ms),
        .oldest_delivery_count = MAX(from->oldest_delivery_count, 0),
        .oldest_lock = has_lock ? (enum delivery_lock)from->oldest_lock : DELIVERY_UNLOCKED};
    for (int i = 0; i < MIN(from->events.count, DELIVERY_EVENTS); i++) {
        d.totals[i] = from->events.items[i].total;
        d.recent[i] = from->events.items[i].recent;
        d.last_ms[i] = untrusted_time_ms(from->events.items[i].last_age_ms, now_ms);
    }
    return d;
}

static void add_report(struct delivery_tracker *t, struct delivery_source *s,
                       const struct describe_statistics_response_delivery *from, int64_t now_ms)
{
    struct delivery_report *report = HASH_GET(s->reports, &from->slot, sizeof from->slot);
    if (report != NULL) {
        remove_report(t, s, report);
    }
    if (from->group_id.size <= 0 || from->topic.size <= 0) {
        return;
    }
    size_t bytes = sizeof *report + (size_t)from->group_id.size + (size_t)from->topic.size + 2;
    report = mem_zalloc(bytes);
    memcpy(report->group, from->group_id.data, (size_t)from->group_id.size);
    report->topic =
        memcpy(report->group + from->group_id.size + 1, from->topic.data, (size_t)from->topic.size);
    report->slot = from->slot;
    report->topic_id = from->topic_id;
    report->partition = from->partition;
    report->deliveries = read_deliveries(from, now_ms);
    report->bytes = bytes;
    t->used_bytes += bytes;
    HASH_ADD(hh, s->reports, slot, sizeof report->slot, report);
}

void delivery_tracker_apply(struct delivery_tracker *t, int32_t broker,
                            const struct describe_statistics_response *r, int64_t now_ms,
                            size_t max_bytes)
{
    struct delivery_source *s = find_source(t, broker);
    if ((r->reset_sections & STATISTICS_DELIVERIES) != 0) {
        if (s != NULL) {
            remove_source(t, s);
        }
        s = MEM_NEW(struct delivery_source, .broker = broker, .is_reporting = true);
        HASH_ADD(hh, t->sources, broker, sizeof s->broker, s);
    }
    for (int32_t i = 0; s != NULL && i < r->deliveries.count; i++) {
        add_report(t, s, &r->deliveries.items[i], now_ms);
        if (t->used_bytes > max_bytes) {
            remove_source(t, s);
            return;
        }
    }
}

void delivery_tracker_interrupt(struct delivery_tracker *t, int32_t broker)
{
    struct delivery_source *s = find_source(t, broker);
    if (s != NULL) {
        s->is_reporting = false;
    }
}

/* The times of a group's last event and last acceptance, on any broker. */
struct group_times {
    int64_t event_ms;
    int64_t accepted_ms;
};

/* A broker's recent counts change only with an event, so those of a former leader or of a quiet
 * partition grow old. Its 50,000 acceptances must not hide that the new leader rejects everything.
 * Its failures do count, for as long as the group has accepted nothing since. */
static void drop_old_counts(struct model_deliveries *d, const struct group_times *group,
                            int64_t now_ms)
{
    int64_t failed_ms = MAX(d->last_ms[DELIVERY_DISCARDED], d->last_ms[DELIVERY_REJECTED]);
    bool is_current = deliveries_last_ms(d) > group->event_ms - DELIVERY_PERIOD_MS ||
                      failed_ms > group->accepted_ms;
    bool has_counts = false;
    for (int i = 0; i < DELIVERY_EVENTS; i++) {
        d->recent[i] = is_current && now_ms - d->last_ms[i] < DELIVERY_QUIET_MS ? d->recent[i] : 0;
        has_counts |= d->recent[i] > 0;
    }
    d->recent_since_ms = has_counts ? d->recent_since_ms : 0;
}

static void clear(struct model *draft, struct model_offset *o)
{
    o->deliveries =
        o->deliveries != NULL ? o->deliveries : arena_alloc(&draft->arena, sizeof *o->deliveries);
    *o->deliveries = deliveries_none;
}

static void reset_offsets(const struct delivery_tracker *t, struct model *draft,
                          const struct model_group *g)
{
    const struct model_topic *topic = NULL;
    FOR_EACH_MUTABLE(o, g->offsets, group_type_of(g)->has_share_state ? g->offset_count : 0) {
        const struct model_partition *p = model_consumed_partition(draft, o, &topic);
        const struct delivery_source *leader = p == NULL ? NULL : find_source(t, p->leader);
        if (leader != NULL && leader->is_reporting && draft->arena.used_bytes < draft->max_bytes) {
            clear(draft, o);
        } else {
            o->deliveries = NULL;
        }
    }
}

static void publish_report(struct model *draft, const struct delivery_source *s,
                           const struct delivery_report *report, const struct group_times *times,
                           int64_t now_ms)
{
    const struct model_group *g = model_find_group(draft, report->group);
    const struct model_partition *p = model_find_partition(draft, report->topic, report->partition);
    if (g == NULL || !group_type_of(g)->has_share_state || p == NULL ||
        !uuid_equal(&p->topic->id, &report->topic_id)) {
        return;
    }
    struct model_offset *o = model_find_offset(g, g->offset_count, report->topic, p->partition);
    struct model_deliveries part = report->deliveries;
    drop_old_counts(&part, &times[g - draft->groups], now_ms);
    if (o == NULL || (o->deliveries == NULL && part.recent_since_ms == 0)) {
        return;
    }
    if (!s->is_reporting || p->leader != s->broker || part.oldest_offset < o->committed) {
        part.acquired_count = 0;
        part.oldest_offset = MODEL_NONE;
    }
    if (o->deliveries == NULL) { /* One failed request must not end a diagnosis. */
        clear(draft, o);
    }
    deliveries_add(o->deliveries, &part);
}

void delivery_tracker_publish(struct delivery_tracker *t, struct model *draft, int64_t now_ms)
{
    AUTO_FREE struct group_times *times = mem_array((size_t)draft->group_count + 1, sizeof *times);
    HASH_FOREACH(s, t->sources) {
        if (model_find_broker(draft, s->broker) == NULL) {
            remove_source(t, s);
            continue;
        }
        HASH_FOREACH(report, s->reports) {
            const struct model_group *g = model_find_group(draft, report->group);
            struct group_times *of = &times[g == NULL ? draft->group_count : g - draft->groups];
            of->event_ms = MAX(of->event_ms, deliveries_last_ms(&report->deliveries));
            of->accepted_ms = MAX(of->accepted_ms, report->deliveries.last_ms[DELIVERY_ACCEPTED]);
        }
    }
    FOR_EACH(g, draft->groups, draft->group_count) {
        reset_offsets(t, draft, g);
    }
    HASH_FOREACH(s, t->sources) {
        HASH_FOREACH(report, s->reports) {
            publish_report(draft, s, report, times, now_ms);
        }
    }
}
