#include "console/core/poller/responses/past_merge.h"

#include "common/base/hash.h"
#include "common/wire/messages/activity.h"
#include "console/core/poller/responses/untrusted.h"

enum {
    MASK_WORDS = (ACTIVITY_POINTS_MAX + 63) / 64,
    CLOCK_TOLERANCE_MS = 1000,
    SHORT_STOP_MS = 30000,
    MERGED_WRITERS_MAX = 32,
    MERGED_STALLS_MAX = 4 * ACTIVITY_STALLS_MAX,
    /* A new coordinator's first sample follows the old one's last by up to this time. */
    STALL_HANDOVER_MS = 3 * ACTIVITY_SAMPLE_MS,
    STALL_OUTAGE_MS = 3600 * 1000
};

/* One bit for each point of a series. */
struct mask {
    uint64_t words[MASK_WORDS];
};

/* A broker that has answered. Its times are on the console's clock. */
struct source {
    int32_t broker;
    bool is_complete;  /* Its last page has arrived. */
    int64_t offset_ms; /* The console's time minus the broker's. */
    int64_t read_ms;
    int64_t recorded_since_ms; /* It has lost nothing since, except for dropped records. */
    int64_t dropped_until_ms;
    struct activity_coverage_gap stop; /* The last one that was not short, or zero. */
    struct mask lost[ACTIVITY_SERIES_COUNT];
    struct mask stopped[ACTIVITY_SERIES_COUNT];
    /* The last topics whose coverage has included the source, and of which it has a record. */
    const struct object *seen_for;
    const struct object *recorded;
};

/* What one broker's record says of itself. */
struct share {
    struct source *source;
    int64_t complete_from_ms;
    int64_t steady_since_ms;
    int64_t active_ms;
};

/* A topic or a group. */
struct object {
    UT_hash_handle hh;
    struct past_topic_entry *topic; /* One of these two is set. */
    struct past_group_entry *group;
    struct share *shares;
    int share_count;
    struct past_writer *writers;
    int writer_count;
    struct activity_record_stall *stalls; /* With the console's times. */
    int stall_count;
};

struct past_merge {
    struct cluster_past *result; /* Its arena has the strings and the points. */
    struct arena scratch;
    int32_t series;
    int64_t now_ms;
    size_t max_bytes;
    struct source **sources;
    int source_count;
    struct object *topics;
    struct object *groups;
};

static struct past_series empty_series(const struct past_merge *merge, enum activity_series id)
{
    const struct activity_series_info *info = activity_series_info(id);
    int64_t first = (merge->now_ms / info->interval_ms) - info->count + 1;
    return (struct past_series){first * info->interval_ms, info->interval_ms, info->count, nullptr};
}

/* Sets the bits of the intervals that [from_ms, until_ms) covers for over `least_ms`. */
static void mask_period(struct mask *mask, const struct past_series *s, int64_t from_ms,
                        int64_t until_ms, int64_t least_ms)
{
    for (int i = 0; i < s->count && until_ms > s->start_ms + (i * s->interval_ms); i++) {
        int64_t start_ms = s->start_ms + (i * s->interval_ms);
        if (MIN(until_ms, start_ms + s->interval_ms) - MAX(from_ms, start_ms) > least_ms) {
            mask->words[i / 64] |= UINT64_C(1) << (i % 64);
        }
    }
}

static bool mask_has(const struct mask *mask, int index)
{
    return (mask->words[index / 64] >> (index % 64) & 1) != 0;
}

/* A time of 0 means none. */
static int64_t console_time(const struct source *source, int64_t broker_ms)
{
    return broker_ms > 0
               ? MAX(MIN(activity_clamp(broker_ms) + source->offset_ms, source->read_ms), 1)
               : 0;
}

/* Returns by how many intervals the broker's are moved, if the clocks differ. */
static int64_t shift_of(const struct source *source, int64_t interval_ms)
{
    int64_t half_ms = source->offset_ms < 0 ? -interval_ms / 2 : interval_ms / 2;
    return (source->offset_ms + half_ms) / interval_ms;
}

static void mask_gaps(const struct past_merge *merge, struct source *source,
                      const struct activity_coverage *coverage, enum activity_series id)
{
    struct past_series s = empty_series(merge, id);
    int64_t shift_ms = shift_of(source, s.interval_ms) * s.interval_ms;
    int64_t kept_from_ms =
        ((activity_clamp(coverage->now_ms) / s.interval_ms) - s.count + 1) * s.interval_ms;
    mask_period(&source->lost[id], &s, s.start_ms,
                MAX(activity_clamp(coverage->begins_ms), kept_from_ms) + shift_ms, 0);
    FOR_EACH(gap, coverage->gaps.items, MIN(coverage->gaps.count, ACTIVITY_GAPS_MAX)) {
        mask_period(gap->is_stop ? &source->stopped[id] : &source->lost[id], &s,
                    activity_clamp(gap->from_ms) + shift_ms,
                    activity_clamp(gap->until_ms) + shift_ms,
                    gap->is_stop ? MAX(s.interval_ms / 10, SHORT_STOP_MS / 10) : 0);
    }
}

static struct source *add_source(struct past_merge *merge, int32_t broker,
                                 const struct activity_coverage *coverage, int64_t sent_ms,
                                 int64_t now_ms)
{
    struct source *source = arena_alloc(&merge->scratch, sizeof *source);
    int64_t broker_ms = activity_clamp(coverage->now_ms);
    bool agrees =
        broker_ms >= sent_ms - CLOCK_TOLERANCE_MS && broker_ms <= now_ms + CLOCK_TOLERANCE_MS;
    source->broker = broker;
    source->offset_ms = agrees ? 0 : now_ms - broker_ms;
    source->read_ms = broker_ms + source->offset_ms;
    source->recorded_since_ms = console_time(source, MAX(coverage->begins_ms, 1));
    FOR_EACH(gap, coverage->gaps.items, MIN(coverage->gaps.count, ACTIVITY_GAPS_MAX)) {
        struct activity_coverage_gap own = {console_time(source, gap->from_ms),
                                            console_time(source, gap->until_ms), gap->is_stop};
        if (!own.is_stop) {
            source->recorded_since_ms = MAX(source->recorded_since_ms, own.until_ms);
        } else if (own.until_ms - own.from_ms >= SHORT_STOP_MS) {
            source->stop = own;
        }
    }
    for (enum activity_series id = 0; id < ACTIVITY_SERIES_COUNT; id++) {
        if ((merge->series >> id & 1) != 0) {
            mask_gaps(merge, source, coverage, id);
        }
    }
    *ARENA_PUSH(&merge->scratch, merge->sources, merge->source_count) = source;
    return source;
}

static struct source *find_source(const struct past_merge *merge, int32_t broker)
{
    struct source **found =
        ARRAY_FIND(source, merge->sources, merge->source_count, (*source)->broker == broker);
    return found != nullptr ? *found : nullptr;
}

/* A topic's points begin as zeros, and a group's as unknown. */
static void init_series(const struct past_merge *merge, struct past_series *series,
                        enum activity_series first, enum activity_series end)
{
    for (enum activity_series id = first; id < end; id++) {
        if ((merge->series >> id & 1) == 0) {
            continue;
        }
        struct past_series *s = &series[id - first];
        *s = empty_series(merge, id);
        s->points = arena_array(&merge->result->arena, (size_t)s->count, sizeof *s->points);
        for (int i = 0; i < s->count && first == ACTIVITY_FIRST_GROUP_SERIES; i++) {
            s->points[i] = -0.0F;
        }
    }
}

static bool is_in_budget(const struct past_merge *merge)
{
    return merge->result->arena.used_bytes + merge->scratch.used_bytes < merge->max_bytes;
}

static struct object *topic_of(struct past_merge *merge, const struct uuid *id)
{
    struct object *object = HASH_GET(merge->topics, id, sizeof *id);
    if (object == nullptr) {
        object = arena_alloc(&merge->scratch, sizeof *object);
        object->topic = arena_alloc(&merge->scratch, sizeof *object->topic);
        object->topic->past.id = *id;
        init_series(merge, object->topic->series, 0, ACTIVITY_FIRST_GROUP_SERIES);
        HASH_ADD_KEYPTR(hh, merge->topics, &object->topic->past.id, sizeof *id, object);
    }
    return object;
}

static struct object *group_of(struct past_merge *merge, struct wire_str name)
{
    LOCAL_ARENA(arena);
    const char *text = untrusted_text(&arena, name, ACTIVITY_GROUP_ID_BYTES_MAX);
    struct object *object = HASH_GET(merge->groups, text, strlen(text));
    if (object == nullptr) {
        object = arena_alloc(&merge->scratch, sizeof *object);
        object->group = arena_alloc(&merge->scratch, sizeof *object->group);
        text = object->group->past.group = arena_strdup(&merge->result->arena, text);
        init_series(merge, object->group->series, ACTIVITY_FIRST_GROUP_SERIES,
                    ACTIVITY_SERIES_COUNT);
        HASH_ADD_KEYPTR(hh, merge->groups, text, (unsigned)strlen(text), object);
    }
    return object;
}

struct past_merge *past_merge_new(const struct describe_statistics_request_past *query,
                                  int64_t now_ms, size_t max_bytes)
{
    struct past_merge *merge =
        MEM_NEW(struct past_merge, .result = MEM_NEW(struct cluster_past, .refs = 1),
                .series = query->series, .now_ms = now_ms, .max_bytes = max_bytes);
    FOR_EACH_ITEM(id, query->topic_ids) {
        topic_of(merge, id);
    }
    FOR_EACH_ITEM(name, query->group_ids) {
        group_of(merge, *name);
    }
    return merge;
}

void past_merge_free(struct past_merge *merge)
{
    if (merge != nullptr) {
        HASH_CLEAR(hh, merge->topics);
        HASH_CLEAR(hh, merge->groups);
        arena_free(&merge->scratch);
        past_unref(merge->result);
        mem_free(merge);
    }
}

/* Each broker sees only some writes, so its pause is at least as long as the topic's. */
static float combine(enum activity_series id, float known, float added)
{
    if (activity_series_info(id)->is_sum) {
        return MIN(known + added, (float)ACTIVITY_VALUE_MAX);
    }
    return id == ACTIVITY_PAUSE_WEEK && known > 0 && added > 0 ? MIN(known, added)
                                                               : MAX(known, added);
}

static void add_points(struct past_series *s, const struct activity_record_series *from,
                       const struct source *source)
{
    enum activity_series id = (enum activity_series)from->id;
    int64_t count = from->points.size / 2;
    int64_t first = activity_clamp(from->newest) - count + 1 + shift_of(source, s->interval_ms) -
                    (s->start_ms / s->interval_ms);
    /* The broker answers after the merge has begun, so it can be one interval further. */
    for (int64_t i = MAX(-first, 0); i < count && first + i <= s->count; i++) {
        int64_t value =
            activity_point_value((uint16_t)wire_load_be(from->points.data + (2 * i), 2));
        int index = (int)MIN(first + i, s->count - 1);
        struct past_value known = past_point(s, index);
        if (value >= 0) {
            float point = combine(id, (float)known.amount, (float)value);
            bool is_partial = !known.is_complete && known.amount > 0;
            s->points[index] = is_partial || mask_has(&source->lost[id], index) ? -point : point;
        }
    }
}

static void add_series(struct object *object, const struct activity_record *record,
                       const struct source *source)
{
    int first = object->topic != nullptr ? 0 : ACTIVITY_FIRST_GROUP_SERIES;
    int end = object->topic != nullptr ? ACTIVITY_FIRST_GROUP_SERIES : ACTIVITY_SERIES_COUNT;
    struct past_series *series =
        object->topic != nullptr ? object->topic->series : object->group->series;
    FOR_EACH(from, record->series.items, MIN(record->series.count, ACTIVITY_SERIES_COUNT)) {
        if (from->id >= first && from->id < end && series[from->id - first].count > 0) {
            add_points(&series[from->id - first], from, source);
        }
    }
}

static void add_writer(struct past_merge *merge, struct object *object,
                       const struct activity_record_writer *from, const struct source *source)
{
    struct past_writer *writer = ARRAY_FIND(known, object->writers, object->writer_count,
                                            wire_str_is(from->client_id, known->client_id) &&
                                                wire_str_is(from->host, known->host) &&
                                                wire_str_is(from->user, known->user));
    if (writer == nullptr && object->writer_count < MERGED_WRITERS_MAX) {
        struct arena *arena = &merge->result->arena;
        writer = ARENA_PUSH(&merge->scratch, object->writers, object->writer_count);
        *writer = (struct past_writer){
            .user = untrusted_text(arena, from->user, ACTIVITY_TEXT_BYTES_MAX),
            .host = untrusted_text(arena, from->host, ACTIVITY_TEXT_BYTES_MAX),
            .client_id = untrusted_text(arena, from->client_id, ACTIVITY_TEXT_BYTES_MAX),
            .first_ms = INT64_MAX};
    }
    if (writer != nullptr) {
        writer->first_ms = MIN(writer->first_ms, console_time(source, MAX(from->first_ms, 1)));
        writer->last_ms = MAX(writer->last_ms, console_time(source, MAX(from->last_ms, 1)));
        writer->records = activity_clamp(writer->records + activity_clamp(from->records));
    }
}

static void add_topic(struct past_merge *merge, struct object *object,
                      const struct activity_record *record, const struct source *source)
{
    struct topic_past *past = &object->topic->past;
    int64_t first_ms = console_time(source, MAX(record->first_ms, 1));
    past->first_write_ms = object->share_count > 1 ? MIN(past->first_write_ms, first_ms) : first_ms;
    past->last_write_ms = MAX(past->last_write_ms, console_time(source, record->active_ms));
    past->week_ago_records =
        activity_clamp(past->week_ago_records + activity_clamp(record->week_ago_records));
    FOR_EACH(writer, record->writers.items, MIN(record->writers.count, ACTIVITY_WRITERS_MAX)) {
        add_writer(merge, object, writer, source);
    }
}

static void add_stalls(struct past_merge *merge, struct object *object,
                       const struct activity_record *record, const struct source *source)
{
    FOR_EACH(from, record->stalls.items, MIN(record->stalls.count, ACTIVITY_STALLS_MAX)) {
        if (from->kind >= 0 && from->kind < ACTIVITY_STALL_KINDS &&
            object->stall_count < MERGED_STALLS_MAX) {
            struct activity_record_stall *stall =
                ARENA_PUSH(&merge->scratch, object->stalls, object->stall_count);
            *stall = *from;
            stall->from_ms = console_time(source, MAX(from->from_ms, 1));
            stall->until_ms = MAX(console_time(source, from->until_ms), stall->from_ms);
        }
    }
}

static void add_record(struct past_merge *merge, const struct activity_record *record,
                       struct source *source)
{
    bool is_topic = !uuid_is_zero(&record->topic_id);
    struct object *object =
        is_topic ? topic_of(merge, &record->topic_id) : group_of(merge, record->group_id);
    /* A record that was dropped and created again between two pages can be in both. */
    bool is_repeated =
        ARRAY_ANY(share, object->shares, object->share_count, share->source == source);
    if (is_repeated) {
        return;
    }
    *ARENA_PUSH(&merge->scratch, object->shares, object->share_count) = (struct share){
        source, console_time(source, record->complete_from_ms),
        console_time(source, record->steady_since_ms), console_time(source, record->active_ms)};
    add_series(object, record, source);
    if (is_topic) {
        add_topic(merge, object, record, source);
    } else {
        add_stalls(merge, object, record, source);
    }
}

bool past_merge_add(struct past_merge *merge, int32_t broker,
                    const struct describe_statistics_response_past *page, int64_t sent_ms,
                    int64_t now_ms)
{
    LOCAL_ARENA(arena);
    struct activity_coverage coverage;
    struct wire_in in = wire_in_of(page->coverage.data, (size_t)MAX(page->coverage.size, 0));
    if (wire_decode(&wire_activity_coverage, 0, &in, &coverage, &arena) != ERR_NONE) {
        return false;
    }
    struct source *source = find_source(merge, broker);
    source = source != nullptr ? source : add_source(merge, broker, &coverage, sent_ms, now_ms);
    source->dropped_until_ms = console_time(source, coverage.dropped_until_ms);
    in = wire_in_of(page->records.data, (size_t)MAX(page->records.size, 0));
    while (wire_in_left(&in) > 0) {
        LOCAL_ARENA(decoded);
        struct activity_record record;
        if (!is_in_budget(merge) || wire_decode_within(&wire_activity_record, 0, &in, &record,
                                                       &decoded, merge->max_bytes) != ERR_NONE) {
            return false;
        }
        add_record(merge, &record, source);
    }
    FOR_EACH(name, page->hidden_groups.items, MIN(page->hidden_groups.count, ACTIVITY_NAMES_MAX)) {
        group_of(merge, *name)->group->past.is_hidden = true;
    }
    source->is_complete = page->next_slot == 0;
    return true;
}

/* What the brokers that could have led a topic know of its past. */
struct coverage {
    bool has_silent_broker;
    int64_t read_ms;
    int64_t dropped_until_ms;
    int64_t recorded_since_ms;
    struct activity_coverage_gap stop; /* Of all of them at once, if it is not empty. */
    struct mask lost[ACTIVITY_FIRST_GROUP_SERIES];
    struct mask stopped[ACTIVITY_FIRST_GROUP_SERIES];
};

static void cover(struct coverage *coverage, struct source *source, const struct object *object)
{
    if (source == nullptr || !source->is_complete) {
        coverage->has_silent_broker = true;
        return;
    }
    if (source->seen_for == object) {
        return;
    }
    source->seen_for = object;
    coverage->read_ms = MIN(coverage->read_ms, source->read_ms);
    coverage->recorded_since_ms = MAX(coverage->recorded_since_ms, source->recorded_since_ms);
    coverage->stop.from_ms = MAX(coverage->stop.from_ms, source->stop.from_ms);
    coverage->stop.until_ms = MIN(coverage->stop.until_ms, source->stop.until_ms);
    for (int id = 0; id < ACTIVITY_FIRST_GROUP_SERIES; id++) {
        for (int i = 0; i < MASK_WORDS; i++) {
            coverage->lost[id].words[i] |= source->lost[id].words[i];
            coverage->stopped[id].words[i] &= source->stopped[id].words[i];
        }
    }
}

/* A follower has no record either, so only a leader's missing record may have been dropped.
 * Otherwise one tenant that fills a broker's budget would make every topic's past incomplete. */
static void cover_replicas(const struct past_merge *merge, struct coverage *coverage,
                           const struct object *object, const struct model_topic *t)
{
    FOR_EACH(p, t->partitions, t->partition_count) {
        FOR_EACH(replica, p->replicas, p->replica_count) {
            struct source *source = find_source(merge, replica->broker);
            cover(coverage, source, object);
            if (source != nullptr && replica->broker == p->leader && source->recorded != object) {
                coverage->dropped_until_ms =
                    MAX(coverage->dropped_until_ms, source->dropped_until_ms);
            }
        }
    }
}

DEFINE_ORDER(compare_shares, struct share, COMPARE(b->active_ms, a->active_ms))
DEFINE_ORDER(compare_writers, struct past_writer, COMPARE(b->last_ms, a->last_ms),
             COMPARE(b->records, a->records), strcmp(a->client_id, b->client_id))

/* Joins the brokers' last runs of writes, from the newest back to the first long pause. */
static int64_t find_steady_since_ms(struct object *object)
{
    ARRAY_SORT(object->shares, object->share_count, compare_shares);
    int64_t since_ms = object->share_count > 0 ? object->shares[0].steady_since_ms : 0;
    FOR_EACH(share, object->shares, object->share_count) {
        if (share->active_ms + ACTIVITY_STEADY_PAUSE_MS >= since_ms) {
            since_ms = MIN(since_ms, share->steady_since_ms);
        }
    }
    return since_ms;
}

static void mark_incomplete(struct past_topic_entry *entry, struct coverage *coverage)
{
    for (int id = 0; id < ACTIVITY_FIRST_GROUP_SERIES; id++) {
        const struct past_series *s = &entry->series[id];
        if (coverage->dropped_until_ms > 0) {
            mask_period(&coverage->lost[id], s, s->start_ms, coverage->dropped_until_ms + 1, 0);
        }
        for (int i = 0; i < s->count; i++) {
            if (coverage->has_silent_broker || mask_has(&coverage->lost[id], i) ||
                mask_has(&coverage->stopped[id], i)) {
                s->points[i] = -(float)past_point(s, i).amount;
            }
        }
    }
}

static void finish_topic(const struct past_merge *merge, struct object *object,
                         const struct model_topic *t)
{
    struct coverage coverage = {.read_ms = INT64_MAX, .stop.until_ms = INT64_MAX};
    memset(coverage.stopped, 0xFF, sizeof coverage.stopped);
    FOR_EACH(share, object->shares, object->share_count) {
        share->source->recorded = object;
        cover(&coverage, share->source, object);
        coverage.dropped_until_ms = MAX(coverage.dropped_until_ms, share->complete_from_ms);
    }
    cover_replicas(merge, &coverage, object, t);
    coverage.has_silent_broker |= coverage.read_ms == INT64_MAX;
    mark_incomplete(object->topic, &coverage);
    struct topic_past *past = &object->topic->past;
    past->read_ms = coverage.read_ms != INT64_MAX ? coverage.read_ms : merge->now_ms;
    int64_t restarted_ms =
        coverage.stop.until_ms > coverage.stop.from_ms ? coverage.stop.until_ms : 0;
    past->observed_since_ms =
        coverage.has_silent_broker
            ? 0
            : MAX(MAX(coverage.recorded_since_ms, coverage.dropped_until_ms), restarted_ms);
    past->steady_since_ms = find_steady_since_ms(object);
    ARRAY_SORT(object->writers, object->writer_count, compare_writers);
    FOR_EACH(writer, object->writers, MIN(object->writer_count, ACTIVITY_WRITERS_MAX)) {
        past->writers[past->writer_count++] = *writer;
    }
}

DEFINE_ORDER(compare_stalls, struct activity_record_stall, COMPARE(a->from_ms, b->from_ms),
             COMPARE(a->until_ms, b->until_ms))

/* A stall has one part for each coordinator, and for each of its restarts. */
static bool continues(const struct activity_record_stall *next,
                      const struct activity_record_stall *last)
{
    bool is_same_offset = next->partition == last->partition && next->offset == last->offset &&
                          uuid_equal(&next->topic_id, &last->topic_id);
    if (next->is_inherited) {
        return is_same_offset;
    }
    return next->kind == last->kind &&
           next->from_ms - last->until_ms <= (is_same_offset ? STALL_OUTAGE_MS : STALL_HANDOVER_MS);
}

static void join_stalls(struct object *object)
{
    ARRAY_SORT(object->stalls, object->stall_count, compare_stalls);
    int count = 0;
    FOR_EACH_MUTABLE(next, object->stalls, object->stall_count) {
        struct activity_record_stall *last = count > 0 ? &object->stalls[count - 1] : nullptr;
        next->rebalance_count = MAX(0, MIN(next->rebalance_count, INT32_MAX / MERGED_STALLS_MAX));
        if (last != nullptr && continues(next, last)) {
            last->is_ongoing =
                next->until_ms >= last->until_ms ? next->is_ongoing : last->is_ongoing;
            last->until_ms = MAX(last->until_ms, next->until_ms);
            last->peak_lag = MAX(last->peak_lag, next->peak_lag);
            last->rebalance_count += next->rebalance_count;
        } else if (!next->is_inherited) {
            object->stalls[count++] = *next;
        }
    }
    object->stall_count = count;
}

struct named_topic {
    struct uuid id;
    const struct model_topic *topic;
};

struct topic_index {
    struct named_topic *items; /* Sorted by id. */
    int count;
};

DEFINE_ORDER(compare_ids, struct named_topic, memcmp(&a->id, &b->id, sizeof a->id))

static const struct model_topic *find_topic(const struct topic_index *index, const struct uuid *id)
{
    const struct named_topic *found =
        ARRAY_SEARCH(&(struct named_topic){.id = *id}, index->items, index->count, compare_ids);
    return found != nullptr ? found->topic : nullptr;
}

static void finish_group(const struct past_merge *merge, struct object *object,
                         const struct topic_index *index)
{
    struct arena *arena = &merge->result->arena;
    struct group_past *past = &object->group->past;
    past->read_ms = merge->now_ms;
    join_stalls(object);
    past->stalls = arena_array(arena, (size_t)object->stall_count, sizeof *past->stalls);
    FOR_EACH(from, object->stalls, object->stall_count) {
        const struct model_topic *t = find_topic(index, &from->topic_id);
        past->stalls[past->stall_count++] = (struct past_stall){
            .group = past->group,
            .kind = (enum activity_stall_kind)from->kind,
            .from_ms = from->from_ms,
            .until_ms = from->until_ms,
            /* A former coordinator learns only from its missing samples that its part is over. */
            .is_ongoing = from->is_ongoing && from == &object->stalls[object->stall_count - 1],
            .topic = t != nullptr ? arena_strdup(arena, t->name) : nullptr,
            .partition = MAX(from->partition, 0),
            .offset = untrusted_quantity(from->offset),
            .peak_lag = untrusted_quantity(from->peak_lag),
            .rebalance_count = from->rebalance_count};
    }
}

DEFINE_ORDER(compare_groups, struct past_group_entry, strcmp(a->past.group, b->past.group))

struct cluster_past *past_merge_finish(struct past_merge *merge, const struct model *m)
{
    if (merge->source_count == 0) {
        past_merge_free(merge);
        return nullptr;
    }
    struct cluster_past *past = past_ref(merge->result);
    struct topic_index index = {};
    ITEMS_NEW(&merge->scratch, index, m->topic_count);
    for (int i = 0; i < index.count; i++) {
        index.items[i] = (struct named_topic){m->topics[i].id, &m->topics[i]};
    }
    ARRAY_SORT(index.items, index.count, compare_ids);
    past->topics = arena_array(&past->arena, HASH_COUNT(merge->topics), sizeof *past->topics);
    FOR_EACH_ITEM(named, index) {
        struct object *object = HASH_GET(merge->topics, &named->id, sizeof named->id);
        if (object != nullptr) {
            HASH_DEL(merge->topics, object); /* Two topics may claim the same id. */
            finish_topic(merge, object, named->topic);
            past->topics[past->topic_count++] = *object->topic;
        }
    }
    past->groups = arena_array(&past->arena, HASH_COUNT(merge->groups), sizeof *past->groups);
    HASH_FOREACH(object, merge->groups) {
        finish_group(merge, object, &index);
        past->groups[past->group_count++] = *object->group;
    }
    ARRAY_SORT(past->groups, past->group_count, compare_groups);
    FOR_EACH(b, m->brokers, m->broker_count) {
        const struct source *source = find_source(merge, b->id);
        if (source == nullptr || !source->is_complete) {
            *ARENA_PUSH(&past->arena, past->silent_brokers, past->silent_broker_count) = b->id;
        }
    }
    past_merge_free(merge);
    return past;
}
