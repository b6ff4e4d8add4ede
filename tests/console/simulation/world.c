#include "tests/console/simulation/world.h"

#include <string.h>
#include <sys/param.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"

enum {
    SESSION_TIMEOUT_MS = 9000,
    HICCUP_EVERY_MS = 47000,
    HEALTHY_SPEED = 4,
    UNDO_AFTER_MS = 10000
};

#define CHOOSE(w, values) ((values)[rng_below(&(w)->rng, sizeof(values) / sizeof *(values))])

int64_t world_random(struct world *w, int64_t min, int64_t max)
{
    return min + (int64_t)rng_below(&w->rng, (uint64_t)(max - min + 1));
}

static void create_cluster(struct mock_cluster *c)
{
    *c = (struct mock_cluster){.cluster_id = "simulated",
                               .broker_count = WORLD_BROKERS,
                               .topic_count = 1,
                               .group_count = 1};
    c->brokers = arena_array(&c->arena, WORLD_BROKERS, sizeof *c->brokers);
    c->topics = arena_alloc(&c->arena, sizeof *c->topics);
    c->groups = arena_alloc(&c->arena, sizeof *c->groups);
    *c->topics = (struct mock_topic){.name = arena_strdup(&c->arena, "orders"),
                                     .partition_count = WORLD_PARTITIONS,
                                     .min_insync = 2};
    memset(&c->topics->id, 7, sizeof c->topics->id);
    c->topics->partitions = arena_array(&c->arena, WORLD_PARTITIONS, sizeof *c->topics->partitions);
    *c->groups = (struct mock_group){.name = arena_strdup(&c->arena, "billing"),
                                     .topic = c->topics,
                                     .committed = mem_array(WORLD_PARTITIONS, sizeof(int64_t))};
    for (int i = 0; i < WORLD_BROKERS; i++) {
        c->brokers[i] = (struct mock_broker){.id = i + 1, .port = (uint16_t)(i + 1)};
    }
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        c->topics->partitions[i] = (struct mock_partition){
            .replicas = {i + 1, (i + 1) % 3 + 1, (i + 2) % 3 + 1}, .replica_count = 3};
        c->groups->committed[i] = MOCK_NO_COMMIT;
    }
}

static void choose_workload(struct world *w)
{
    static const int64_t commit_intervals_ms[] = {100, 1000, 5000, 5000, 5000, 15000, 30000, 60000};
    static const int64_t bursts_ms[] = {100, 100, 100, 1000, 10000, 30000};
    static const int64_t networks_ms[] = {1, 1, 20, 80};
    static const int64_t jitters_ms[] = {0, 2, 30, 120};
    w->commit_interval_ms = world_random(w, 1, 40) == 1 ? 120000 : CHOOSE(w, commit_intervals_ms);
    w->next_commit_ms = world_random(w, 0, w->commit_interval_ms);
    w->burst_ms = CHOOSE(w, bursts_ms);
    w->network_ms = CHOOSE(w, networks_ms);
    w->jitter_ms = CHOOSE(w, jitters_ms);
    w->has_markers = w->burst_ms >= 1000 && world_random(w, 0, 1) == 0;
    w->processing_steps = (int)world_random(w, 0, 10);
    w->repeats_commits = world_random(w, 0, 1) == 0;
    w->members = (int)world_random(w, 1, 3);
    w->cluster.groups->type = world_random(w, 0, 1) == 0 ? "classic" : "consumer";
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        bool is_idle = i == 2 && world_random(w, 0, 1) == 0;
        w->partitions[i].rate = is_idle ? 0 : (double)world_random(w, 5, 200);
    }
    for (int i = 0; i < WORLD_BROKERS; i++) {
        w->brokers[i].started_ms = -3600000;
        w->brokers[i].hiccup_ms = world_random(w, 0, 3) == 0 ? world_random(w, 100, 1200) : 0;
    }
}

static void add_broker_fault(struct world *w, enum broker_fault fault)
{
    /* These cycles fall into step with the polls. */
    static const int64_t cycles_ms[][2] = {{2000, 500},  {2500, 150},  {1200, 300}, {800, 200},
                                           {4000, 1000}, {1000, 1000}, {1600, 400}};
    struct world_broker *b = &CHOOSE(w, w->brokers);
    b->fault = fault;
    b->fault_ms = w->fault_ms + world_random(w, 0, w->group_fault == GROUP_HEALTHY ? 2000 : 60000);
    if (fault == BROKER_SLOW) {
        b->off_ms = world_random(w, 1200, 4000);
    } else if (fault == BROKER_FLAPPING) {
        b->off_ms = world_random(w, 3000, 12000);
        b->on_ms = world_random(w, 1000, 4500);
    } else if (world_random(w, 0, 1) == 0) {
        const int64_t *cycle = CHOOSE(w, cycles_ms);
        b->off_ms = cycle[0];
        b->on_ms = cycle[1];
    } else {
        b->off_ms = world_random(w, 800, 8000);
        b->on_ms = world_random(w, 100, MIN(b->off_ms, 4500));
    }
}

void world_init(struct world *w, uint64_t seed)
{
    static const enum broker_fault faults[] = {BROKER_FROZEN, BROKER_FROZEN,   BROKER_FROZEN,
                                               BROKER_SLOW,   BROKER_FLAPPING, BROKER_DEAD};
    enum { TWO_BROKERS = GROUP_FAULTS + sizeof faults / sizeof *faults, KINDS };
    int kind = (int)(seed % KINDS);
    memset(w, 0, sizeof *w);
    rng_seed(&w->rng, seed);
    create_cluster(&w->cluster);
    choose_workload(w);
    /* The smaller ring is as short of room as that of a broker with 100,000 active partitions. */
    sample_log_init(&w->samples, seed % 6 == 5 ? 32 * SAMPLE_BYTES : 1 << 16,
                    VALUE_SAMPLES_WINDOW_MS);
    w->apis = seed % 2 == 0 ? APIS_KAFKA : seed % 10 == 9 ? APIS_WITHOUT_PAUSES : APIS_CURRENT;
    w->fault_ms = w->relapse_ms = world_random(w, 5100, 5400) * WORLD_STEP_MS;
    w->repair_ms = INT64_MAX;
    w->slow_speed = (double)world_random(w, 10, 80) / 100;
    w->turn_ms = world_random(w, 5000, 90000);
    w->undoes_reset = world_random(w, 0, 1) == 0;
    if (kind == 0) {
        w->group_fault = (enum group_fault)world_random(w, GROUP_STUCK, GROUP_NEVER_COMMITS);
        add_broker_fault(w, CHOOSE(w, faults));
    } else if (kind < GROUP_FAULTS) {
        w->group_fault = (enum group_fault)kind;
    } else if (kind < TWO_BROKERS) {
        add_broker_fault(w, faults[kind - GROUP_FAULTS]);
    } else {
        add_broker_fault(w, BROKER_FROZEN);
        add_broker_fault(w, CHOOSE(w, faults));
    }
    if (w->group_fault == GROUP_RESET || w->group_fault == GROUP_STUCK_AGAIN) {
        w->relapse_ms += world_random(w, 200, 720) * 1000;
    }
    w->members = w->group_fault == GROUP_SLOW_IN_TURNS ? 1 : w->members;
}

void world_free(struct world *w)
{
    sample_log_free(&w->samples);
    mock_cluster_free(&w->cluster);
}

static enum broker_fault fault_at(const struct world *w, const struct world_broker *b,
                                  int64_t at_ms)
{
    return at_ms >= b->fault_ms && at_ms < w->repair_ms ? b->fault : BROKER_HEALTHY;
}

int64_t world_wake_ms(const struct world *w, int32_t broker, int64_t at_ms)
{
    const struct world_broker *b = &w->brokers[broker - 1];
    int64_t left_ms = fault_at(w, b, at_ms) == BROKER_FROZEN
                          ? b->off_ms - (at_ms - b->fault_ms) % (b->off_ms + b->on_ms)
                          : b->hiccup_ms - (at_ms + (int64_t)broker * 11000) % HICCUP_EVERY_MS;
    return at_ms + MAX(left_ms, 0);
}

int64_t world_response_ms(struct world *w, int32_t broker)
{
    const struct world_broker *b = &w->brokers[broker - 1];
    int64_t delay_ms = fault_at(w, b, w->now_ms) == BROKER_SLOW ? b->off_ms : 0;
    return world_wake_ms(w, broker,
                         w->now_ms + w->network_ms + world_random(w, 0, w->jitter_ms) + delay_ms);
}

/* A broker stays in the ISR until it is fenced, and returns at once, which hides it best. */
static void step_brokers(struct world *w)
{
    for (int i = 0; i < WORLD_BROKERS; i++) {
        struct world_broker *b = &w->brokers[i];
        enum broker_fault fault = fault_at(w, b, w->now_ms);
        int64_t down_ms = w->now_ms - b->fault_ms;
        down_ms = fault == BROKER_FLAPPING ? down_ms % (b->off_ms + b->on_ms) : down_ms;
        b->started_ms = b->is_down ? w->now_ms : b->started_ms;
        b->is_down = fault == BROKER_DEAD || (fault == BROKER_FLAPPING && down_ms < b->off_ms);
        bool is_fenced = b->is_down && down_ms >= SESSION_TIMEOUT_MS;
        if (is_fenced != w->cluster.brokers[i].fenced) {
            w->cluster.brokers[i].fenced = is_fenced;
            w->metadata_version++;
        }
    }
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        struct mock_partition *p = &w->cluster.topics->partitions[i];
        int32_t leader = p->replicas[w->cluster.brokers[p->replicas[0] - 1].fenced ? 1 : 0];
        if (leader != p->leader || w->brokers[leader - 1].started_ms == w->now_ms) {
            sample_trail_start(&w->partitions[i].watermark_trail, w->now_ms);
        }
        p->leader_epoch += leader != p->leader;
        p->leader = leader;
    }
}

/* A new coordinator reads the commits and the runs from the log. */
static void step_coordinator(struct world *w, int members)
{
    struct mock_group *g = w->cluster.groups;
    int32_t coordinator = mock_coordinator(&w->cluster, g);
    if (coordinator != w->coordinator || w->brokers[coordinator - 1].started_ms == w->now_ms) {
        w->coordinator = coordinator;
        w->loaded_ms = w->now_ms;
    }
    if (members > 0 && g->members == 0) {
        w->runs[w->run_count++ % WORLD_RUNS] = (struct world_run){.joined_ms = w->now_ms};
    } else if (members == 0 && g->members > 0) {
        w->runs[(w->run_count - 1) % WORLD_RUNS].left_ms = w->now_ms;
    }
    g->members = members;
}

static void produce(struct world *w, int index)
{
    struct world_partition *p = &w->partitions[index];
    int64_t *end = &w->cluster.topics->partitions[index].appended;
    if (index != 0 || w->group_fault != GROUP_NEVER_COMMITS || w->now_ms >= w->fault_ms) {
        p->unsent += p->rate * WORLD_STEP_MS / 1000 * (double)world_random(w, 50, 150) / 100;
    }
    int64_t count = (int64_t)p->unsent;
    if (w->now_ms % w->burst_ms == 0 && count > 0) {
        sample_log_note(&w->samples, &p->watermark_trail, *end, w->now_ms, w->now_ms);
        *end += count + w->has_markers;
        p->unsent -= (double)count;
    }
    p->ends[w->steps] = (int32_t)*end;
}

/* Returns the records per second that the consumer can take from a partition. */
static double capacity_of(const struct world *w, enum group_fault fault, int index)
{
    double rate = w->partitions[index].rate;
    int active = w->partitions[2].rate > 0 ? 3 : 2;
    switch ((int)fault) {
    case GROUP_HEALTHY:
        return rate * HEALTHY_SPEED;
    case GROUP_STUCK:
    case GROUP_STUCK_AGAIN:
    case GROUP_NEVER_COMMITS:
        return index == 0 ? 0 : rate * HEALTHY_SPEED;
    case GROUP_SLOW:
        return rate * (index % w->members == 0 ? w->slow_speed : HEALTHY_SPEED);
    case GROUP_SLOW_IN_TURNS:
        return w->now_ms / w->turn_ms % active == index ? rate * active * w->slow_speed : 0;
    default:
        return 0;
    }
}

static void commit(struct world *w, int index)
{
    struct world_partition *p = &w->partitions[index];
    int64_t *committed = &w->cluster.groups->committed[index];
    if (p->position >= 1 && (w->repeats_commits || *committed != (int64_t)p->position)) {
        p->commit_gap_ms = *committed < 0 ? -1 : (int32_t)(w->now_ms - p->commit_ms);
        p->commit_ms = w->now_ms;
        if (*committed != (int64_t)p->position) {
            p->advanced_ms = w->now_ms;
            sample_log_note(&w->samples, &p->commit_trail, *committed, w->now_ms, w->now_ms);
        }
        *committed = (int64_t)p->position;
    }
}

/* Returns true if the fault keeps records of the partition waiting. */
static bool consume(struct world *w, enum group_fault fault, int index)
{
    struct world_partition *p = &w->partitions[index];
    double available = p->ends[MAX(w->steps - w->processing_steps, 0)] - w->has_markers;
    double capacity = capacity_of(w, fault, index);
    p->position = MAX(p->position, MIN(available, p->position + capacity * WORLD_STEP_MS / 1000));
    if (fault == GROUP_RESET && w->now_ms == w->relapse_ms) {
        p->before_reset = w->cluster.groups->committed[index];
        p->position = p->ends[w->steps];
        commit(w, index);
    } else if (fault == GROUP_RESET && w->undoes_reset &&
               w->now_ms == w->relapse_ms + UNDO_AFTER_MS) {
        p->position = (double)MAX(p->before_reset, 0);
        commit(w, index);
    } else if (fault == GROUP_STUCK_AGAIN && w->now_ms == w->relapse_ms && index == 0) {
        p->position++;
    }
    return capacity < p->rate * HEALTHY_SPEED && p->position < available;
}

void world_step(struct world *w)
{
    struct mock_group *g = w->cluster.groups;
    enum group_fault fault =
        w->now_ms >= w->fault_ms && w->now_ms < w->repair_ms ? w->group_fault : GROUP_HEALTHY;
    bool is_empty = fault == GROUP_STOPPED || fault == GROUP_RESET ||
                    (fault == GROUP_CRASH_LOOP && w->now_ms % 20000 < 5000);
    int16_t error = fault == GROUP_NO_COORDINATOR ? KAFKA_COORDINATOR_NOT_AVAILABLE : KAFKA_NONE;
    bool commits = w->now_ms >= w->next_commit_ms && !is_empty && error == KAFKA_NONE;
    bool is_in_trouble = false;
    ASSERT(w->steps < WORLD_MAX_STEPS);
    step_brokers(w);
    step_coordinator(w, is_empty || g->is_simple ? 0 : w->members);
    g->state = g->members == 0 ? "Empty" : "Stable";
    if (error != g->error) {
        g->error = error;
        w->metadata_version++;
    }
    for (int i = 0; i < WORLD_PARTITIONS; i++) {
        produce(w, i);
        is_in_trouble = consume(w, fault, i) || is_in_trouble;
        if (commits) {
            commit(w, i);
        }
    }
    if (commits) {
        w->next_commit_ms = w->now_ms + w->commit_interval_ms * world_random(w, 97, 103) / 100;
    }
    w->group_trouble_ms = !is_in_trouble             ? 0
                          : w->group_trouble_ms == 0 ? w->now_ms
                                                     : w->group_trouble_ms;
    w->steps++;
}
