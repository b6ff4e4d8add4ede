#include "console/core/health/broker_slowness.h"

#include "console/core/health/blocked_writes.h"
#include "console/core/health/broker_pauses.h"
#include "console/core/health/broker_restart.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/throughput.h"

enum {
    /* A measurement is slow from these limits and SLOW_RESPONSE_MS on. From half of them, it
     * prolongs a warning. */
    SLOW_SYNC_MS = 500,
    /* A lower limit applies to a disk that is SYNC_RATIO times slower than the other brokers'. */
    UNUSUAL_SYNC_MS = 100,
    SYNC_RATIO = 10,

    REPORT_LEVEL_MS = 4000,
    MAX_LEVEL_MS = 5000,
    MAX_STEP_MS = 2000, /* One measurement alone never causes or ends a warning. */
    FIRST_STEP_MS = 500,
    REPLICA_HOLD_MS = 2 * MAX_LEVEL_MS, /* A warning takes as long to end. */
    EXPIRY_MS = 30000,
    PAST_SECONDS = 15, /* The bits of past_follower_lag.slow_seconds. */
    /* A broker that is frozen while the console connects looks unresponsive at first. */
    CONNECT_GRACE_MS = 3000
};

/* Returns true if the measurement has become the worst one. */
static bool measure(struct slowness *s, int64_t value_ms, int64_t limit_ms, int64_t now_ms)
{
    int64_t step_ms = s->measured_ms == 0 ? FIRST_STEP_MS : MAX(now_ms - s->measured_ms, 0);
    bool is_slow = value_ms >= (s->is_reported ? limit_ms / 2 : limit_ms);
    bool is_worst = value_ms >= limit_ms && (s->level_ms == 0 || value_ms > s->worst_ms ||
                                             now_ms - s->worst_at_ms > EXPIRY_MS);
    if (is_worst) {
        s->worst_ms = value_ms;
        s->worst_at_ms = now_ms;
    }
    s->level_ms += is_slow ? MIN(step_ms, MAX_STEP_MS) : -MIN(step_ms / 2, MAX_STEP_MS);
    s->level_ms = MAX(0, MIN(s->level_ms, MAX_LEVEL_MS));
    s->is_reported = s->level_ms >= (s->is_reported ? 1 : REPORT_LEVEL_MS);
    s->measured_ms = now_ms;
    return is_worst;
}

void broker_add_response_time(struct model *draft, struct model_broker *b, int64_t response_us,
                              int64_t now_ms)
{
    struct broker_status *s = broker_status_set(draft, b);
    int64_t network_us = SLOW_RESPONSE_MS * 1000;
    s->response_us = response_us;
    s->fastest_us = MIN(s->fastest_us, response_us);
    for (int i = 0; i < draft->broker_count; i++) {
        network_us = MIN(network_us, broker_status_of(&draft->brokers[i])->fastest_us);
    }
    struct slowness *slowness = &s->slowness[SLOW_RESPONSES];
    if (measure(slowness, (response_us - network_us) / 1000, SLOW_RESPONSE_MS, now_ms)) {
        slowness->worst_ms = response_us / 1000;
    }
}

static bool answers_slowly(const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    return s->slowness[SLOW_RESPONSES].level_ms > 0 || s->paused_ms > 0 ||
           s->waiting_ms >= SLOW_RESPONSE_MS;
}

void broker_add_sync_time(struct model *draft, struct model_broker *b, const char *dir,
                          int64_t sync_ms, int64_t now_ms)
{
    int64_t sum_ms = 0;
    int64_t others = 0;
    FOR_EACH(other, draft->brokers, draft->broker_count) {
        int64_t mean_us = broker_status_of(other)->mean_us[LATENCY_FSYNC];
        /* A broker that is about to report counts as fast, so that a short check keeps looking. */
        bool is_due = mean_us == MODEL_UNKNOWN && other->reports_statistics &&
                      broker_status_of(other)->read_ms != 0;
        if (other != b && other->alive && (model_known(mean_us) || is_due)) {
            sum_ms += is_due ? 0 : MIN(mean_us / 1000, SLOW_SYNC_MS);
            others++;
        }
    }
    int64_t limit_ms = others == 0 ? SLOW_SYNC_MS : sum_ms * SYNC_RATIO / others;
    limit_ms = MAX(UNUSUAL_SYNC_MS, MIN(limit_ms, SLOW_SYNC_MS));
    struct broker_status *s = broker_status_set(draft, b);
    /* A sync also looks slow if the process was stopped in the middle of it. */
    if (!answers_slowly(b) && measure(&s->slowness[SLOW_DISK], sync_ms, limit_ms, now_ms)) {
        s->slow_dir = dir;
    }
}

/* Without the leader's own account, a follower's offset is read before the leader's, and a burst of
 * records in between looks like lag. The follower is certainly behind only if it still lacks
 * records that the leader had in the previous poll. */
static bool is_certainly_behind(const struct model *previous, const struct model_partition *p,
                                const struct model_replica *r)
{
    if (model_replica_progress_of(r)->caught_up_ms != 0) {
        return true;
    }
    const struct model_partition *old =
        previous == NULL ? NULL : model_find_partition(previous, p->topic->name, p->partition);
    const struct model_replica *leader =
        old == NULL || old->leader != p->leader ? NULL : model_find_replica(old, old->leader);
    return leader != NULL && model_known(r->end_offset) && r->end_offset < leader->end_offset &&
           r->sampled_ms > leader->sampled_ms;
}

struct worst_replica {
    const struct model_partition *partition;
    int64_t lag_ms;
};

static void find_worst_replicas(const struct model *m, const struct model *previous,
                                struct model_partition *p, struct worst_replica *worst)
{
    FOR_EACH(r, p->replicas, p->replica_count) {
        int64_t lag_ms = model_replica_progress_of(r)->lag_ms;
        /* A lag that began before the first poll has no estimate yet. */
        lag_ms = lag_ms == MODEL_UNKNOWN && r->progress != NULL ? SLOW_FOLLOWER_MS / 2 : lag_ms;
        if (lag_ms < SLOW_FOLLOWER_MS / 2 || !r->in_sync || r->broker == p->leader) {
            continue;
        }
        /* The followers of a slow leader are not to blame. */
        const struct model_broker *leader = model_find_broker(m, p->leader);
        const struct model_broker *b = model_find_broker(m, r->broker);
        if (b != NULL && leader != NULL && model_broker_responds(m, p->leader) &&
            !answers_slowly(leader) && is_certainly_behind(previous, p, r)) {
            r->progress->behind_ms = m->taken_ms;
            r->progress->behind_leader = p->leader;
            if (lag_ms > worst[b - m->brokers].lag_ms) {
                worst[b - m->brokers] = (struct worst_replica){p, lag_ms};
            }
        }
    }
}

/* The replicas of one follower together. */
struct past_slowness {
    const struct model_partition *worst;
    int64_t lag_ms;
    unsigned slow_seconds;
};

static void add_past_lag(struct model *draft, const struct past_follower_lag *lag,
                         struct past_slowness *by_broker)
{
    struct model_partition *p = model_find_partition(draft, lag->topic, lag->partition);
    struct model_replica *r = p != NULL ? model_find_replica(p, lag->follower) : NULL;
    struct model_broker *b = model_find_broker(draft, lag->follower);
    const struct model_broker *leader = p != NULL ? model_find_broker(draft, p->leader) : NULL;
    if (r == NULL || b == NULL || leader == NULL || !r->in_sync || b == leader) {
        return;
    }
    /* A pause of either broker, or the follower's restart, explains the lag until just after it. */
    struct broker_status *s = broker_status_set(draft, b);
    int64_t paused_ms = MAX(broker_pauses_last_ms(leader, SLOW_FOLLOWER_MS / 2),
                            broker_pauses_last_ms(b, SLOW_FOLLOWER_MS / 2));
    int64_t seconds = (lag->read_ms - MAX(paused_ms, s->started_ms) - MAX_STEP_MS) / 1000;
    unsigned slow = lag->slow_seconds & ((1u << MAX(0, MIN(seconds, PAST_SECONDS))) - 1);
    if (slow == 0) {
        return;
    }
    struct model_replica_progress *progress = model_set_replica_progress(draft, r);
    progress->behind_ms = lag->read_ms - (int64_t)__builtin_ctz(slow) * 1000;
    progress->behind_leader = p->leader;
    s->behind_ms = MAX(s->behind_ms, progress->behind_ms);
    struct past_slowness *sum = &by_broker[b - draft->brokers];
    sum->slow_seconds |= slow;
    sum->worst = lag->lag_ms > sum->lag_ms ? p : sum->worst;
    sum->lag_ms = MAX(sum->lag_ms, lag->lag_ms);
}

void broker_add_past_lags(struct model *draft, const struct past_follower_lag *lags, int count)
{
    AUTO_FREE struct past_slowness *sums = mem_array((size_t)draft->broker_count + 1, sizeof *sums);
    FOR_EACH(lag, lags, count) {
        add_past_lag(draft, lag, sums);
    }
    for (int i = 0; i < draft->broker_count; i++) {
        struct broker_status *s = broker_status_set(draft, &draft->brokers[i]);
        for (int second = PAST_SECONDS - 1; sums[i].worst != NULL && second >= 0; second--) {
            int64_t lag_ms = (sums[i].slow_seconds >> second & 1) != 0 ? sums[i].lag_ms : 0;
            measure(&s->slowness[SLOW_FOLLOWER], lag_ms, SLOW_FOLLOWER_MS,
                    draft->taken_ms - (int64_t)second * 1000);
            s->slow_topic = sums[i].worst->topic->name;
            s->slow_partition = sums[i].worst->partition;
        }
    }
}

/* A follower that fetches rarely is caught up after each fetch, so the flag outlasts the lag. The
 * replica that the broker's warning names keeps it for as long as that warning lasts. */
static void flag_slow_replicas(const struct model *m, struct model_partition *p)
{
    FOR_EACH_MUTABLE(r, p->replicas, p->replica_count) {
        int64_t behind_ms = model_replica_progress_of(r)->behind_ms;
        const struct model_broker *b = behind_ms == 0 ? NULL : model_find_broker(m, r->broker);
        r->is_slow = false;
        if (b == NULL) {
            continue;
        }
        bool is_reported = broker_is_slow(b, SLOW_FOLLOWER);
        const struct broker_status *s = broker_status_of(b);
        bool is_named =
            s->slow_partition == p->partition && str_equal(s->slow_topic, p->topic->name);
        bool is_recent = m->taken_ms - behind_ms <= REPLICA_HOLD_MS || (is_reported && is_named);
        if (is_recent && r->in_sync && r->progress->behind_leader == p->leader) {
            r->is_slow = is_reported || broker_is_slow(b, SLOW_RESPONSES);
        } else {
            r->progress->behind_ms = 0;
        }
    }
}

static void measure_followers(struct model *draft, const struct model *previous)
{
    AUTO_FREE struct worst_replica *worst =
        mem_array((size_t)draft->broker_count + 1, sizeof *worst);
    for (int i = 0; i < draft->topic_count; i++) {
        for (int j = 0; j < model_active_count(&draft->topics[i]); j++) {
            find_worst_replicas(draft, previous, &draft->topics[i].partitions[j], worst);
        }
    }
    for (int i = 0; i < draft->broker_count; i++) {
        struct broker_status *s = broker_status_set(draft, &draft->brokers[i]);
        const struct model_partition *p = worst[i].partition;
        int64_t lag_ms = answers_slowly(&draft->brokers[i]) ? 0 : worst[i].lag_ms;
        s->behind_ms = lag_ms > 0 ? draft->taken_ms : s->behind_ms;
        if (measure(&s->slowness[SLOW_FOLLOWER], lag_ms, SLOW_FOLLOWER_MS, draft->taken_ms) &&
            p != NULL) {
            s->slow_topic = p->topic->name;
            s->slow_partition = p->partition;
        }
    }
    FOR_EACH(t, draft->topics, draft->topic_count) {
        FOR_EACH_MUTABLE(p, t->partitions, model_active_count(t)) {
            flag_slow_replicas(draft, p);
        }
    }
}

static void expire(struct model *draft, struct model_broker *b)
{
    struct broker_status *s = broker_status_set(draft, b);
    /* With a long refresh interval, all measurements are old. */
    int64_t latest_ms = s->slowness[SLOW_RESPONSES].measured_ms;
    if (s->read_ms != 0 && !b->reports_statistics && model_broker_responds(draft, b->id) &&
        latest_ms - s->read_ms > EXPIRY_MS) {
        /* The node may have been replaced by an Apache Kafka broker. */
        memcpy(s, fields_initial(&broker_status_fields), sizeof *s);
    }
    for (int i = 0; i < SLOWNESS_KINDS; i++) {
        if (!b->alive || latest_ms - s->slowness[i].measured_ms > EXPIRY_MS) {
            s->slowness[i] = (struct slowness){0};
        }
    }
    if (!model_broker_responds(draft, b->id)) {
        s->response_us = MODEL_UNKNOWN;
    }
}

void broker_status_update(struct model *draft, const struct model *previous)
{
    measure_followers(draft, previous);
    FOR_EACH_MUTABLE(b, draft->brokers, draft->broker_count) {
        expire(draft, b);
        broker_restart_update(draft, b);
        broker_pauses_update(draft, b);
        if (broker_status_of(b)->read_ms == 0) {
            struct model_throughput sum = model_broker_throughput(draft, b->id);
            broker_status_set(draft, b)->bytes_per_s[TRAFFIC_IN] =
                value_is_complete(sum.bytes_in) && b->alive ? sum.bytes_in.number : MODEL_UNKNOWN;
        }
    }
    blocked_writes_update(draft);
}

/* A firewall may reject only the console, so a node must confirm the refusal if any node probes. */
static bool has_stopped(const struct model *m, const struct model_broker *b)
{
    bool is_confirmed =
        !ARRAY_ANY(r, m->link_reports, m->link_report_count, r->state == LINKS_READ);
    FOR_EACH_LINK_PROBLEM(link, m) {
        is_confirmed |= link->to == b->id && link->state == LINK_REFUSED;
    }
    return is_confirmed && broker_status_of(b)->contact == CONTACT_REFUSED;
}

bool broker_may_hide_controller(const struct model *m)
{
    return ARRAY_ANY(b, m->brokers, m->broker_count,
                     b->alive ? b->unresponsive_since_ms != 0 && !has_stopped(m, b)
                              : broker_is_fenced_but_running(b) && !broker_has_old_metadata(b));
}

bool broker_is_suspect(const struct model *m, const struct model_broker *b)
{
    bool is_new = m->taken_ms - m->first_ms < 2 * MAX_LEVEL_MS;
    return (is_new && answers_slowly(b)) || broker_pauses_are_suspicious(m, b);
}

bool broker_needs_samples(const struct model *m, const struct model_broker *b)
{
    const struct broker_status *s = broker_status_of(b);
    if (!model_broker_responds(m, b->id)) {
        return b->alive && s->waiting_ms > 0 &&
               model_now_ms(m) - b->unresponsive_since_ms < CONNECT_GRACE_MS;
    }
    if (blocked_writes_need_samples(m, b)) {
        return true;
    }
    for (int i = 0; i < SLOWNESS_KINDS; i++) {
        if (broker_is_slow(b, (enum broker_slowness)i)) {
            return false;
        }
        if (s->slowness[i].level_ms > 0) {
            return true;
        }
    }
    /* A follower that fetches rarely is caught up for a moment after each fetch. */
    return s->waiting_ms > 0 || broker_pauses_are_suspicious(m, b) ||
           (s->metadata_lag_ms > 0 && !broker_has_old_metadata(b)) ||
           (s->behind_ms != 0 && m->taken_ms - s->behind_ms < REPORT_LEVEL_MS);
}

bool broker_followers_need_samples(const struct model *m)
{
    /* With Kafka's APIs, the first poll cannot tell how old a lag is. */
    FOR_EACH(t, m->topics, m->taken_ms == m->first_ms ? m->topic_count : 0) {
        FOR_EACH(p, t->partitions, model_active_count(t)) {
            if (ARRAY_ANY(r, p->replicas, p->replica_count,
                          r->in_sync && !r->reported && model_lag_of(p, r).records > 0)) {
                return true;
            }
        }
    }
    return ARRAY_ANY(b, m->brokers, m->broker_count,
                     broker_status_of(b)->behind_ms != 0 && broker_needs_samples(m, b));
}
