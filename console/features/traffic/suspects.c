#include "console/features/traffic/suspects.h"

#include "console/core/health/blocked_writes.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/past.h"
#include "console/core/snapshot/topic_usage.h"
#include "console/features/traffic/stored_past.h"

enum { MAX_SUSPECTS = 48 };

constexpr int64_t LEARNED_FOR_MS = 10 * USUAL_MINUTE_MS;
constexpr int64_t LOOKUP_TIMEOUT_MS = 30'000;
constexpr int64_t FIRST_RETRY_MS = 10'000;
/* A consumer that assigns partitions itself is no member, but it repeats its commits. */
constexpr int64_t RECENT_COMMIT_MS = 5 * USUAL_MINUTE_MS;

static const struct traffic_memory *memory_of(const struct model_topic *t)
{
    static const struct traffic_memory none;
    return traffic_facts_of(t)->memory != nullptr ? traffic_facts_of(t)->memory : &none;
}

static struct traffic_memory *change_memory(struct model *draft, const struct model_topic *t)
{
    struct topic_traffic_facts *facts = traffic_facts_of(t);
    if (facts->memory == nullptr) {
        facts->memory = arena_alloc(&draft->arena, sizeof *facts->memory);
    }
    return facts->memory;
}

static bool is_live(const struct model_group *g, const struct model_offset *o)
{
    bool keeps_committing = g->is_simple && !o->is_mirrored && o->commit_interval_ms > 0 &&
                            g->offsets_read_ms - o->commit_ms < RECENT_COMMIT_MS;
    /* A classic group has no assignment while it rebalances. */
    return !g->muted && (o->member >= 0 || keeps_committing ||
                         (g->member_count > 0 && model_group_is_rebalancing(g)));
}

struct topic_audience *suspects_find_audiences(const struct model *m)
{
    struct topic_audience *by_topic = mem_array((size_t)m->topic_count + 1, sizeof *by_topic);
    FOR_EACH(g, m->groups, m->group_count) {
        const struct model_topic *t = nullptr;
        FOR_EACH(o, g->offsets, g->offset_count) {
            (void)model_consumed_partition(m, o, &t);
            if (t != nullptr) {
                by_topic[t - m->topics].has_group = true;
                by_topic[t - m->topics].has_live_group |= is_live(g, o);
            }
        }
        FOR_EACH(subscription, g->subscriptions, g->subscription_count) {
            t = model_find_topic(m, subscription->topic);
            if (t != nullptr) {
                by_topic[t - m->topics].has_group = true;
            }
        }
    }
    return by_topic;
}

static bool is_judged(const struct model_topic *t)
{
    return !t->internal && !t->muted && t->error == nullptr && t->partition_count > 0;
}

/* Returns NULL unless the brokers remember a write to the topic. */
static const struct topic_past *find_past(const struct model *m, const struct model_topic *t)
{
    const struct topic_past *past = past_of_topic(m, t);
    return past != nullptr && past->last_write_ms != 0 ? past : nullptr;
}

static bool is_writable(const struct model *m, const struct model_topic *t)
{
    return m->unreachable_ms == 0 && ARRAY_ALL(p, t->partitions, t->partition_count,
                                               model_partition_fault(p) < MODEL_UNDER_MIN_ISR &&
                                                   model_broker_responds(m, p->leader) &&
                                                   blocked_writes_find_broker(m, p) == nullptr);
}

/* A producer may give its records old timestamps, so they only date a silence that the console has
 * seen itself. In a large cluster, a write may not have been sampled yet. */
static struct silence find_sampled_silence(const struct model *m, const struct model_topic *t)
{
    const struct traffic_memory *memory = memory_of(t);
    int64_t since_ms = memory->unchanged_since_ms;
    int64_t observed_ms = m->parts[MODEL_OFFSETS].read_ms - since_ms - m->sweep_ms;
    if (since_ms == 0 || observed_ms < USUAL_MIN_SILENCE_MS) {
        return (struct silence){};
    }
    bool is_dated = !memory->has_seen_write && t->newest_record.timestamp_ms > 0 &&
                    t->newest_record.missing_count == 0 &&
                    t->newest_record.end_offset_sum == memory->end_offset_sum;
    return (struct silence){memory->has_seen_write ? since_ms
                            : is_dated             ? MIN(t->newest_record.timestamp_ms, since_ms)
                                                   : 0,
                            observed_ms};
}

static struct silence find_stored_silence(const struct model *m, const struct model_topic *t,
                                          const struct topic_past *past)
{
    int64_t last_ms = past->last_write_ms;
    int64_t observed_ms = past->read_ms - MAX(last_ms, past->observed_since_ms);
    /* If the brokers have seen no long pause at all, the time index knows what came before. */
    bool was_steady = past->steady_since_ms <=
                      MAX(past->first_write_ms + USUAL_MINUTE_MS, last_ms - USUAL_STEADY_PAUSE_MS);
    return past->observed_since_ms != 0 && observed_ms >= USUAL_MIN_SILENCE_MS && was_steady &&
                   stored_past_is_unusual_pause(m, t, observed_ms)
               ? (struct silence){last_ms, observed_ms}
               : (struct silence){};
}

struct silence suspects_find_silence(const struct model *m, const struct model_topic *t)
{
    if (!is_judged(t)) {
        return (struct silence){};
    }
    const struct topic_past *past = find_past(m, t);
    struct silence silence =
        past != nullptr ? find_stored_silence(m, t, past) : find_sampled_silence(m, t);
    silence.observed_ms = MIN(silence.observed_ms, model_now_ms(m) - memory_of(t)->unwritable_ms);
    return model_now_ms(m) - silence.last_write_ms < USUAL_DAY_MS ? silence : (struct silence){};
}

/* Without the details, a surge's start may be later than the one that they have shown. */
struct surge suspects_find_surge(const struct model *m, const struct model_topic *t)
{
    const struct topic_past *past = is_judged(t) ? find_past(m, t) : nullptr;
    if (past == nullptr) {
        return (struct surge){};
    }
    struct surge surge = stored_past_find_surge(m, t);
    if (surge.rate_milli / (USUAL_SURGE_RATIO / 2) <
        usual_rate_milli_of(past->week_ago_records, USUAL_HOUR_MS)) {
        return (struct surge){};
    }
    const struct traffic_memory *memory = memory_of(t);
    const struct past_series *recent = past_topic_series(m, t, ACTIVITY_RECORDS_RECENT);
    const struct surge *earlier = &memory->rate_surge;
    if (surge.rate_milli > 0 && memory->rate_ms >= surge.since_ms &&
        surge.since_ms < recent->start_ms + USUAL_MINUTE_MS && earlier->since_ms < surge.since_ms) {
        int64_t since_learned = past_sum(recent, memory->rate_ms, model_now_ms(m)).amount;
        surge.since_ms = earlier->since_ms;
        surge.records = MAX(surge.records, model_sum(earlier->records, since_learned));
    }
    return surge;
}

const struct usual_silence *suspects_usual_silence(const struct model_topic *t,
                                                   const struct silence *silence)
{
    const struct traffic_memory *memory = memory_of(t);
    return llabs(silence->last_write_ms - memory->silence_ms) < LEARNED_FOR_MS ? &memory->silence
                                                                               : nullptr;
}

const struct usual_rate *suspects_usual_rate(const struct model_topic *t)
{
    return memory_of(t)->rate_ms != 0 ? &memory_of(t)->rate : nullptr;
}

/* A topic for which something is to be learned: its silence, or else its surge. */
struct suspect {
    struct model_topic *topic;
    struct silence silence;
    struct surge surge;
    int sign_count;
};

/* A poll has time for only some suspects. Every busy topic is one until the brokers have stored a
 * week, and so is every topic that has ended its working day. They must not displace a fault. */
static int count_signs_of_fault(const struct model *m, const struct suspect *s, bool has_group)
{
    const struct topic_past *past = find_past(m, s->topic);
    bool differs_from_last_week = past != nullptr && past->week_ago_records > 0;
    if (s->silence.last_write_ms != 0) {
        return has_group ? 1 + differs_from_last_week : 0;
    }
    const struct past_series *recent = past_topic_series(m, s->topic, ACTIVITY_RECORDS_RECENT);
    return differs_from_last_week ? 2 : s->surge.since_ms >= recent->start_ms + USUAL_MINUTE_MS;
}

/* Among equals, the latest silence or change of a rate comes first, and then the busiest topic. */
DEFINE_ORDER(by_urgency, struct suspect, COMPARE(b->sign_count, a->sign_count),
             COMPARE(MAX(b->silence.last_write_ms, b->surge.since_ms),
                     MAX(a->silence.last_write_ms, a->surge.since_ms)),
             COMPARE(b->surge.rate_milli, a->surge.rate_milli), COMPARE(a->topic, b->topic));

static bool needs_rate(const struct model *m, const struct model_topic *t,
                       const struct surge *surge)
{
    const struct traffic_memory *memory = memory_of(t);
    /* A rate that is far from a surge is looked at again when it has doubled, or after an hour. */
    bool is_near =
        memory->rate.surge_milli != 0 && surge->rate_milli >= memory->rate.surge_milli / 2;
    return surge->rate_milli > 0 &&
           (surge->rate_milli / 2 > memory->rate_surge.rate_milli ||
            surge->since_ms > memory->rate_ms ||
            model_now_ms(m) - memory->rate_ms >= (is_near ? LEARNED_FOR_MS : USUAL_HOUR_MS));
}

/* Returns an array that the caller frees, or NULL. */
static struct suspect *find_suspects(const struct model *m, size_t *count)
{
    struct suspect *all = nullptr;
    size_t capacity = 0;
    *count = 0;
    FOR_EACH_MUTABLE(t, m->topics, m->topic_count) {
        struct suspect s = {t, .silence = suspects_find_silence(m, t)};
        bool is_silent = s.silence.last_write_ms != 0;
        s.surge = is_silent ? (struct surge){} : suspects_find_surge(m, t);
        const struct traffic_memory *memory = memory_of(t);
        bool retries = memory->retry_ms != 0 && model_now_ms(m) >= memory->retry_ms;
        if (memory->lookup == nullptr &&
            (is_silent ? retries || suspects_usual_silence(t, &s.silence) == nullptr
                       : (retries && s.surge.rate_milli > 0) || needs_rate(m, t, &s.surge))) {
            *MEM_PUSH(all, *count, capacity) = s;
        }
    }
    AUTO_FREE struct topic_audience *audiences = *count > 1 ? suspects_find_audiences(m) : nullptr;
    FOR_EACH_MUTABLE(s, all, audiences != nullptr ? *count : 0) {
        s->sign_count = count_signs_of_fault(m, s, audiences[s->topic - m->topics].has_group);
    }
    ARRAY_SORT(all, *count, by_urgency);
    return all;
}

int suspects_list(const struct model *m, struct model_topic **out, int capacity)
{
    size_t count = 0;
    int listed = 0;
    AUTO_FREE struct suspect *all = find_suspects(m, &count);
    FOR_EACH(s, all, count) {
        if (listed < MIN(capacity, MAX_SUSPECTS) && find_past(m, s->topic) != nullptr) {
            out[listed++] = s->topic;
        }
    }
    return listed;
}

/* `lookup` is NULL, or done. */
static void learn_silence(struct model *draft, const struct model_topic *t, int64_t last_write_ms,
                          const struct time_lookup *lookup)
{
    struct traffic_memory *memory = change_memory(draft, t);
    struct silence_evidence evidence = stored_past_read_silence(draft, t, last_write_ms);
    if (lookup != nullptr) {
        time_index_read_silence(lookup, &evidence);
    }
    memory->retry_ms = 0;
    memory->silence_ms = last_write_ms;
    memory->silence = usual_learn_silence(&evidence);
}

static bool has_all_windows(const struct model *m, const struct suspect *s)
{
    struct silence_evidence e = stored_past_read_silence(m, s->topic, s->silence.last_write_ms);
    return e.windows[0].is_known && e.windows[USUAL_WINDOWS - 1].is_known;
}

static struct usual_rate learn_stored_rate(const struct model *m, const struct suspect *s)
{
    struct rate_evidence evidence;
    stored_past_read_rate(m, s->topic, s->surge.since_ms, &evidence);
    return usual_learn_rate(&evidence);
}

static void remember_rate(struct model *draft, const struct suspect *s, struct usual_rate usual)
{
    struct traffic_memory *memory = change_memory(draft, s->topic);
    memory->retry_ms = 0;
    memory->rate_ms = model_now_ms(draft);
    memory->rate_surge = s->surge;
    memory->rate = usual;
}

/* `may_look_up` is false if the topic will never get a lookup. Returns true if it needs one. */
static bool learn_from_store(struct model *draft, const struct suspect *s, bool may_look_up)
{
    if (s->silence.last_write_ms != 0) {
        bool is_final = !may_look_up || has_all_windows(draft, s);
        if (is_final) {
            learn_silence(draft, s->topic, s->silence.last_write_ms, nullptr);
        }
        return !is_final;
    }
    struct usual_rate usual = learn_stored_rate(draft, s);
    if (usual.surge_milli != 0 || !may_look_up) {
        remember_rate(draft, s, usual);
        return false;
    }
    return true;
}

static void plan_lookup(struct model *draft, const struct suspect *s)
{
    struct traffic_memory *memory = change_memory(draft, s->topic);
    int64_t now_ms = model_now_ms(draft);
    if (s->silence.last_write_ms != 0) {
        memory->lookup =
            time_index_plan_silence(&draft->arena, s->topic, s->silence.last_write_ms, now_ms);
    } else {
        memory->lookup = time_index_plan_rate(&draft->arena, s->topic, &s->surge, now_ms);
        remember_rate(draft, s, memory->rate);
    }
}

/* A lookup in a tiered topic would download segments. */
void suspects_plan_lookups(struct model *draft, int partition_budget)
{
    size_t count = 0;
    AUTO_FREE struct suspect *all = find_suspects(draft, &count);
    AUTO_FREE struct topic_audience *audiences =
        count > 0 ? suspects_find_audiences(draft) : nullptr;
    int left = partition_budget;
    FOR_EACH(s, all, count) {
        const struct model_topic *t = s->topic;
        bool may_look_up = !t->is_tiered && t->partition_count <= partition_budget;
        if ((find_past(draft, t) != nullptr && !stored_past_has_details(draft, t)) ||
            !learn_from_store(draft, s, may_look_up)) {
            continue;
        }
        bool matters = s->silence.last_write_ms == 0 || audiences[t - draft->topics].has_live_group;
        if (!matters) {
            learn_silence(draft, t, s->silence.last_write_ms, nullptr);
        } else if (t->partition_count <= left && is_writable(draft, t)) {
            plan_lookup(draft, s);
            left -= t->partition_count;
        }
    }
}

/* A lookup that fails is repeated, so that a broker that was slow once hides no fault. */
static void finish_lookup(struct model *draft, const struct model_topic *t)
{
    struct traffic_memory *memory = change_memory(draft, t);
    const struct time_lookup *lookup = memory->lookup;
    bool is_done = time_index_is_done(lookup);
    if (!is_done && model_now_ms(draft) - lookup->planned_ms < LOOKUP_TIMEOUT_MS) {
        return;
    }
    memory->lookup = nullptr;
    if (lookup->purpose == LOOKUP_SILENCE) {
        learn_silence(draft, t, lookup->event_ms, is_done ? lookup : nullptr);
    } else if (is_done) {
        struct rate_evidence evidence;
        time_index_read_rate(lookup, &evidence);
        evidence.short_burst_records = stored_past_find_short_burst(draft, t, lookup->event_ms);
        memory->rate = usual_learn_rate(&evidence);
    }
    int64_t pause_ms = MIN(MAX(2 * memory->retry_pause_ms, FIRST_RETRY_MS), LEARNED_FOR_MS);
    memory->retry_pause_ms = is_done ? 0 : pause_ms;
    memory->retry_ms = is_done ? 0 : model_now_ms(draft) + pause_ms;
}

static void sample_end_offsets(struct model *draft, const struct model_topic *t)
{
    int64_t sum = topic_usage_sum_end_offsets(t);
    const struct traffic_memory *old = memory_of(t);
    if (model_known(sum) && sum != old->end_offset_sum) {
        struct traffic_memory *memory = change_memory(draft, t);
        memory->has_seen_write = memory->unchanged_since_ms != 0;
        memory->unchanged_since_ms = model_now_ms(draft);
        memory->end_offset_sum = sum;
    }
}

static bool has_fault(const struct model *m)
{
    return m->unreachable_ms != 0 ||
           ARRAY_ANY(b, m->brokers, m->broker_count, !model_broker_responds(m, b->id));
}

void suspects_update(struct model *draft, const struct topic_audience *audiences)
{
    bool may_hide_fault = has_fault(draft);
    FOR_EACH(t, draft->topics, draft->topic_count) {
        if (memory_of(t)->lookup != nullptr) {
            finish_lookup(draft, t);
        }
        if (!is_judged(t) || !audiences[t - draft->topics].has_live_group) {
            continue;
        }
        if (find_past(draft, t) == nullptr && (!t->is_idle || memory_of(t)->end_offset_sum == 0)) {
            sample_end_offsets(draft, t);
        }
        bool is_checked = may_hide_fault || suspects_find_silence(draft, t).last_write_ms != 0;
        if (is_checked && !is_writable(draft, t)) {
            change_memory(draft, t)->unwritable_ms = model_now_ms(draft);
        }
    }
}

bool suspects_need_newest_record(const struct model *m, const struct model_topic *t)
{
    const struct traffic_memory *memory = memory_of(t);
    return memory->unchanged_since_ms != 0 && !memory->has_seen_write && is_judged(t) &&
           model_now_ms(m) - memory->unchanged_since_ms >= USUAL_MIN_SILENCE_MS / 2 &&
           find_past(m, t) == nullptr;
}
