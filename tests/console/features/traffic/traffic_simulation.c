#include "tests/console/features/traffic/traffic_simulation.h"

#include <math.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/past.h"
#include "console/core/text/causes.h"
#include "console/features/traffic/suspects.h"
#include "tests/console/fixtures/past_fixture.h"

constexpr int64_t A_MONDAY_MS = INT64_C(1'767'571'200'000); /* 2026-01-05, 00:00 UTC. */
static const char *const TOPIC_NAMES[SIM_TOPICS] = {"payments", "paymnets"};

static double to_fraction(uint64_t bits)
{
    return (double)(bits >> 11) / (double)(UINT64_C(1) << 53);
}

double sim_between(struct sim *sim, double low, double high)
{
    return low + ((high - low) * to_fraction(rng_next(&sim->rng)));
}

/* Returns a number from 0 to 1 that is the same whenever a period asks for it again. */
static double draw_for(const struct sim *sim, int64_t period, int purpose)
{
    struct rng rng;
    rng_seed(&rng, (sim->seed * 1'000'003) + ((uint64_t)period * 16) + (uint64_t)purpose);
    return to_fraction(rng_next(&rng));
}

struct sim sim_new(uint64_t seed, enum pattern pattern)
{
    struct sim sim = {.seed = (seed * PATTERN_COUNT) + pattern, .pattern = pattern, .factor = 1};
    rng_seed(&sim.rng, sim.seed);
    sim.now_ms = A_MONDAY_MS + ((int64_t)rng_below(&sim.rng, 7 * 24 * 60) * USUAL_MINUTE_MS);
    sim.zone_ms = ((int64_t)rng_below(&sim.rng, 22) - 9) * USUAL_HOUR_MS;
    sim.rate = exp(sim_between(&sim, log(0.5), log(200)));
    sim.night_part = sim_between(&sim, 0.15, 0.7);
    sim.weekend_part = sim_between(&sim, 0.3, 1);
    return sim;
}

void sim_free(struct sim *sim)
{
    for (int i = 0; i < SIM_BROKERS; i++) {
        activity_store_free(sim->stores[i]);
    }
    for (int i = 0; i < SIM_TOPICS; i++) {
        mem_free(sim->logs[i].batches);
    }
}

void sim_start_recording(struct sim *sim)
{
    for (int i = 0; i < SIM_BROKERS; i++) {
        sim->stores[i] = activity_store_new(1 << 20, sim->now_ms);
    }
}

/* A minute on the producer's calendar. */
struct local_time {
    int64_t day;
    int weekday; /* 0 is Monday. */
    double hour;
};

static struct local_time local_time_of(const struct sim *sim, int64_t at_ms)
{
    int64_t ms = at_ms + sim->zone_ms - A_MONDAY_MS + USUAL_WEEK_MS;
    return (struct local_time){ms / USUAL_DAY_MS, (int)(ms / USUAL_DAY_MS % 7),
                               (double)(ms % USUAL_DAY_MS) / (double)USUAL_HOUR_MS};
}

static bool is_within(double hour, double from, double hours)
{
    return hour >= from && hour < from + hours;
}

/* A job takes from ten minutes to four hours, starts up to 20 minutes late, and varies by 25 %. */
static double find_job_end(const struct sim *sim, int64_t day, double *start)
{
    *start = 1 + (draw_for(sim, day, 1) / 3);
    double hours = exp(log(1.0 / 6) + (draw_for(sim, -1, 2) * log(24)));
    return *start + (hours * (0.75 + (draw_for(sim, day, 3) / 2)));
}

static bool runs_job(const struct sim *sim, struct local_time t)
{
    double start = 0;
    double end = find_job_end(sim, t.day, &start);
    return is_within(t.hour, start, end - start);
}

static bool runs_hourly_job(const struct sim *sim, struct local_time t)
{
    return fmod(t.hour, 1) * 60 < 1.5 + (draw_for(sim, -1, 4) * 15);
}

/* About three bursts a day, of 1 to 20 minutes. */
static bool has_burst(const struct sim *sim, struct local_time t)
{
    int64_t period = (t.day * 24) + (int)t.hour;
    double start = draw_for(sim, period, 5) * 2 / 3;
    return draw_for(sim, period, 6) < 1.0 / 8 &&
           is_within(fmod(t.hour, 1), start, (1 + (19 * draw_for(sim, period, 7))) / 60);
}

static double find_daily_level(const struct sim *sim, struct local_time t)
{
    double daylight = (1 - cos((t.hour - 2) * M_PI / 12)) / 2;
    return (sim->night_part + ((1 - sim->night_part) * daylight)) *
           (t.weekday >= 5 ? sim->weekend_part : 1) / sim->night_part;
}

static bool is_office_open(const struct sim *sim, struct local_time t)
{
    bool is_holiday = draw_for(sim, t.day, 8) < 0.05;
    double closes = (t.weekday == 4 ? 15 : 18) + (draw_for(sim, t.day, 9) / 2);
    return t.weekday < 5 && !is_holiday && t.hour >= 7.5 + draw_for(sim, t.day, 10) &&
           t.hour < closes;
}

static double find_level(const struct sim *sim, struct local_time t)
{
    double extra = 5 + (50 * draw_for(sim, -1, 11));
    double week_hour = (t.weekday * 24) + t.hour;
    switch (sim->pattern) {
    case PATTERN_DAILY:
        return find_daily_level(sim, t);
    case PATTERN_NIGHTLY_EXTRA:
        return runs_job(sim, t) ? extra : 1;
    case PATTERN_HOURLY_EXTRA:
        return runs_hourly_job(sim, t) ? extra : 1;
    case PATTERN_WEEKLY_EXTRA:
        return t.weekday == 6 && runs_job(sim, t) ? extra : 1;
    case PATTERN_RANDOM_BURSTS:
        return has_burst(sim, t) ? extra : 1;
    case PATTERN_WEEKDAYS:
        return is_within(week_hour, 6, (4 * 24) + 16) ? find_daily_level(sim, t) : 0;
    case PATTERN_OFFICE_HOURS:
        return is_office_open(sim, t);
    case PATTERN_NIGHTLY_JOB:
        return runs_job(sim, t);
    case PATTERN_HOURLY_JOB:
        return runs_hourly_job(sim, t);
    case PATTERN_ON_AND_OFF:
        return draw_for(sim, (t.day * 480) + (int)(t.hour * 20), 12) < 0.6;
    case PATTERN_SPARSE:
        return exp(log(0.0005) + (draw_for(sim, -1, 13) * log(400))) / sim->rate;
    default:
        return 1;
    }
}

double sim_rate_at(const struct sim *sim, int64_t at_ms)
{
    struct local_time t = local_time_of(sim, at_ms);
    return sim->rate * find_level(sim, t) * (0.85 + (0.3 * draw_for(sim, t.day, 0)));
}

static struct uuid id_of(int topic)
{
    return (struct uuid){{1, (uint8_t)topic}};
}

static int64_t end_offset_of(const struct sim_log *log)
{
    return log->count > 0 ? log->batches[log->count - 1].end_offset : 0;
}

static void write_batch(struct sim *sim, int topic, int64_t records, int64_t at_ms)
{
    struct sim_log *log = &sim->logs[topic];
    if (records <= 0 || at_ms < sim->silent_until_ms) {
        return;
    }
    if (sim->before_write != nullptr && log->count > 0 &&
        at_ms - log->batches[log->count - 1].at_ms >= USUAL_MINUTE_MS) {
        sim->before_write(sim, at_ms);
    }
    struct sim_batch batch = {at_ms, end_offset_of(log) + records};
    *MEM_PUSH(log->batches, log->count, log->capacity) = batch;
    char client_id[] = {'g', 'a', 't', 'e', '-', (char)('a' + (sim->release % 26)), 0};
    if (sim->stores[0] != nullptr) {
        activity_store_add_write(sim->stores[sim->leader],
                                 &(struct activity_write){id_of(topic), records, records * 100, 1,
                                                          "app", "10.0.0.7",
                                                          text_or(sim->client_id, client_id)},
                                 at_ms);
    }
}

/* Single records arrive independently. To save time, a busier producer has a batch in each ten
 * seconds, whose size varies as much as that of independent records would. */
static void write_minute(struct sim *sim, int topic, double rate)
{
    enum { BATCH_MS = 10'000 };
    if (rate >= 0.4) {
        for (int64_t ms = 0; ms < USUAL_MINUTE_MS; ms += BATCH_MS) {
            double mean = rate * BATCH_MS / 1000;
            double records = mean + (sqrt(3 * mean) * sim_between(sim, -1, 1));
            write_batch(sim, topic, llround(records),
                        sim->now_ms + ms + (int64_t)rng_below(&sim->rng, BATCH_MS / 2));
        }
        return;
    }
    double ms = 0;
    while (rate > 0 && (ms -= log(1 - sim_between(sim, 0, 1)) * 1000 / rate) < 60'000) {
        write_batch(sim, topic, 1, sim->now_ms + (int64_t)ms);
    }
}

static bool happens(struct sim *sim, int times_a_week)
{
    return rng_below(&sim->rng, 7 * 24 * 60) < (uint64_t)times_a_week;
}

/* A broker that crashes loses what it has seen in its last minutes. */
static void stage_incidents(struct sim *sim)
{
    if (sim->down_until_ms != 0 && sim->now_ms >= sim->down_until_ms) {
        if (sim->stores[0] != nullptr) {
            activity_store_add_gap(sim->stores[1 - sim->leader],
                                   (struct activity_coverage_gap){sim->down_since_ms, sim->now_ms,
                                                                  .is_stop = happens(sim, 7000)});
        }
        sim->down_until_ms = 0;
    }
    if (!sim->has_incidents || sim->now_ms < sim->silent_until_ms + (5 * USUAL_MINUTE_MS)) {
        return;
    }
    if (happens(sim, 5)) {
        sim->silent_until_ms = sim->now_ms + (int64_t)sim_between(sim, 2000, 90'000);
        sim->release++;
    } else if (sim->down_until_ms == 0 && happens(sim, 4)) {
        sim->leader = 1 - sim->leader;
    } else if (sim->down_until_ms == 0 && happens(sim, 1)) {
        sim->leader = 1 - sim->leader;
        sim->silent_until_ms = sim->now_ms + 15'000;
        sim->down_since_ms = sim->now_ms;
        sim->down_until_ms = sim->now_ms + (int64_t)sim_between(sim, 60'000, 3'600'000);
    }
}

void sim_run(struct sim *sim, int64_t duration_ms)
{
    for (int64_t end_ms = sim->now_ms + duration_ms; sim->now_ms < end_ms;) {
        stage_incidents(sim);
        struct local_time t = local_time_of(sim, sim->now_ms);
        double start = 0;
        bool reports = sim->pattern == PATTERN_NIGHTLY_JOB &&
                       is_within(t.hour, find_job_end(sim, t.day, &start), 0.1);
        if (reports) {
            write_minute(sim, SIM_UNREAD, sim->rate);
        } else {
            write_minute(sim, sim->topic, sim_rate_at(sim, sim->now_ms) * sim->factor);
        }
        sim->now_ms += USUAL_MINUTE_MS;
    }
}

/* Returns the index of the first batch at or after a time. */
static size_t find_batch(const struct sim_log *log, int64_t at_ms)
{
    return BISECT(i, log->count, log->batches[i].at_ms < at_ms);
}

static int64_t offset_at(const struct sim_log *log, int64_t at_ms)
{
    size_t index = find_batch(log, at_ms);
    return index > 0 ? log->batches[index - 1].end_offset : 0;
}

int64_t sim_count_records(const struct sim *sim, int64_t from_ms, int64_t until_ms)
{
    return offset_at(&sim->logs[SIM_READ], until_ms) - offset_at(&sim->logs[SIM_READ], from_ms);
}

static struct model *new_cluster()
{
    struct model *m = model_new();
    model_set_brokers(m, SIM_BROKERS);
    model_set_topics(m, SIM_TOPICS);
    for (int i = 0; i < SIM_TOPICS; i++) {
        struct model_topic *t = &m->topics[i];
        t->name = TOPIC_NAMES[i];
        t->id = id_of(i);
        t->min_insync = 1;
        model_set_replicas(m, model_set_partitions(m, t, 1), SIM_BROKERS);
    }
    struct model_group *g = model_set_groups(m, 1);
    g->group = "billing";
    g->state = "Stable";
    g->members_state = g->offsets_state = MODEL_READ;
    g->members = arena_alloc(&m->arena, sizeof *g->members);
    *g->members = (struct model_member){.member_id = "m", .client_id = "billing-1", .host = "/h"};
    g->offsets = arena_alloc(&m->arena, sizeof *g->offsets);
    *g->offsets = model_offset_of(TOPIC_NAMES[SIM_READ], 0);
    g->offsets->member = 0;
    g->member_count = g->offset_count = 1;
    m->clients = arena_alloc(&m->arena, sizeof *m->clients);
    m->clients->brokers = SIM_BROKERS;
    return m;
}

static bool is_down(const struct sim *sim, int broker)
{
    return sim->down_until_ms != 0 && broker != sim->leader;
}

struct model *sim_begin_poll(const struct sim *sim, const struct model *previous, int64_t now_ms)
{
    struct model *m = previous != nullptr ? model_copy(previous) : new_cluster();
    model_unref(previous);
    m->taken_ms = now_ms;
    m->first_ms = m->first_ms != 0 ? m->first_ms : now_ms;
    FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
        *part = (struct model_part){.state = MODEL_READ, .read_ms = now_ms};
    }
    for (int i = 0; i < SIM_BROKERS; i++) {
        m->brokers[i].id = i + 1;
        m->brokers[i].alive = !is_down(sim, i);
        FOR_EACH(t, m->topics, SIM_TOPICS) {
            t->partitions->replicas[i].broker = i + 1;
            t->partitions->replicas[i].in_sync = !is_down(sim, i);
        }
    }
    for (int i = 0; i < SIM_TOPICS; i++) {
        struct model_partition *p = m->topics[i].partitions;
        p->leader = sim->leader + 1;
        p->log_start_offset = 0;
        p->high_watermark = end_offset_of(&sim->logs[i]);
        p->sampled_ms = now_ms;
    }
    m->groups->offsets_read_ms = m->groups->members_read_ms = now_ms;
    m->groups->offsets->committed = end_offset_of(&sim->logs[SIM_READ]);
    return m;
}

static void answer_probes(struct sim *sim, const struct model *draft)
{
    for (int i = 0; i < SIM_TOPICS; i++) {
        const struct traffic_memory *memory = traffic_facts_of(&draft->topics[i])->memory;
        struct time_lookup *lookup = memory != nullptr ? memory->lookup : nullptr;
        const struct sim_log *log = &sim->logs[i];
        int wanted = lookup != nullptr ? time_index_count_wanted(lookup) : 0;
        while (lookup != nullptr && lookup->sent < wanted) {
            struct time_probe *probe = &lookup->probes[lookup->sent++];
            size_t index = find_batch(log, probe->at_ms);
            bool is_found = index < log->count;
            if (!sim->loses_probes) {
                time_index_add_answer(probe, draft->topics[i].partitions,
                                      is_found ? offset_at(log, probe->at_ms) : -1,
                                      is_found ? log->batches[index].at_ms : -1);
            }
            sim->probe_count++;
        }
    }
}

/* These are the steps of console/features/traffic/polling.c. */
const struct model *sim_finish_poll(struct sim *sim, struct model *draft)
{
    struct activity_store *stores[SIM_BROKERS];
    for (int i = 0; i < SIM_BROKERS; i++) {
        stores[i] = is_down(sim, i) ? nullptr : sim->stores[i];
    }
    struct model_topic *suspects[SIM_TOPICS];
    const char *names[SIM_TOPICS + 1] = {};
    past_fixture_read(draft, stores, SIM_BROKERS, draft->taken_ms, names);
    int count = suspects_list(draft, suspects, SIM_TOPICS);
    for (int i = 0; i < count; i++) {
        names[i] = suspects[i]->name;
    }
    if (count > 0) {
        past_fixture_read(draft, stores, SIM_BROKERS, draft->taken_ms, names);
    }
    suspects_plan_lookups(draft, SIM_TOPICS);
    answer_probes(sim, draft);
    answer_probes(sim, draft);
    model_freeze(draft);
    return draft;
}

const struct model *sim_poll(struct sim *sim, const struct model *previous, int64_t now_ms)
{
    return sim_finish_poll(sim, sim_begin_poll(sim, previous, now_ms));
}

char *sim_format_causes(const struct model *m, char out[TEXT_MAX])
{
    out[0] = '\0';
    if (model_describe_symptoms(m, TEXT_BUFFER)[0] == '\0') {
        return out;
    }
    AUTO_FREE struct model_cause *causes = mem_array(MODEL_MAX_CAUSES, sizeof *causes);
    int count = model_causes(m, causes);
    FOR_EACH(c, causes, count) {
        if (c->topic != nullptr || c->group != nullptr) {
            text_add(out, "%s %s; %s\n", health_condition_of(c->reason)->key,
                     model_cause_text(c, TEXT_BUFFER), c->remedy);
        }
    }
    return out;
}
