/* Property tests of the planner on random clusters. PLACEMENT_SEEDS sets the number of clusters. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/prediction/planning.h"
#include "console/core/snapshot/draft.h"
#include "tests/support/test_main.h"

enum { MAX_BROKERS = 32, MIB = 1 << 20 };

#define CHECK(condition)                                                                           \
    do {                                                                                           \
        if (!(condition)) {                                                                        \
            fail_msg("seed %d: %s", seed, #condition);                                             \
        }                                                                                          \
    } while (0)

static int seed;
static int leader_checks;
static int leader_outliers;
static uint64_t random_state;

static int between(int low, int high)
{
    random_state = random_state * 6364136223846793005u + 1442695040888963407u;
    return low + (int)((random_state >> 33) % (uint64_t)(high - low + 1));
}

/* Broker ids start at 0. The last broker is new and empty. */
struct shape {
    int brokers;
    int racks;
    int topics;
    int partitions; /* Per topic. */
    int factor;
    bool uneven;      /* Partitions differ in size. */
    bool empty_topic; /* The last topic has 50 empty partitions, like __consumer_offsets. */
};

static void assign(struct model *m, struct model_partition *p, const int32_t *ids, int count,
                   int64_t bytes)
{
    struct model_replica *r = model_set_replicas(m, p, count);
    for (int k = 0; k < count; k++) {
        r[k].broker = ids[k];
        r[k].in_sync = true;
        r[k].size_bytes = bytes;
    }
    p->leader = ids[0];
}

static struct model *build(struct shape s)
{
    struct model *m = model_new();
    int next = 0;
    int old = s.brokers - 1;
    model_set_brokers(m, s.brokers);
    for (int i = 0; i < s.brokers; i++) {
        m->brokers[i].id = i;
        m->brokers[i].alive = true;
        m->brokers[i].rack = s.racks == 0 ? NULL : arena_printf(&m->arena, "r%d", i % s.racks);
    }
    model_set_topics(m, s.topics);
    for (int i = 0; i < s.topics; i++) {
        struct model_topic *t = &m->topics[i];
        bool empty = s.empty_topic && i == s.topics - 1;
        t->name = arena_printf(&m->arena, "t%06d", i);
        model_set_partitions(m, t, empty ? 50 : s.partitions);
        for (int j = 0; j < t->partition_count; j++, next++) {
            int32_t ids[MAX_BROKERS] = {next % old};
            for (int k = 1; k < s.factor; k++) {
                ids[k] = (next + 1 + (next / old + k) % (old - 1)) % old;
            }
            t->partitions[j].partition = j;
            assign(m, &t->partitions[j], ids, s.factor,
                   empty      ? 0
                   : s.uneven ? MIB << between(0, 4)
                              : MIB + between(0, 999));
        }
    }
    model_derive(m);
    return m;
}

static int count_racks(const struct model_partition *p, struct shape s)
{
    unsigned racks = 0;
    for (int k = 0; k < p->replica_count; k++) {
        racks |= 1u << p->replicas[k].broker % (s.racks == 0 ? MAX_BROKERS : s.racks);
    }
    return __builtin_popcount(racks);
}

/* Plans and applies a goal, checks what holds for every plan, and returns the number of copies. */
static int run(struct model *m, struct shape s, enum placement_kind kind, int32_t broker)
{
    struct arena arena = {0};
    struct placement_goal goal = {.kind = kind, .brokers = &broker, .broker_count = broker >= 0};
    struct planning input = planning_of(m, &arena);
    struct placement plan = placement_plan(&input.cluster, goal, &arena);
    int copies = 0;
    int fewer_racks = 0;
    for (int i = 0; i < plan.count; i++) {
        const struct placement_change *c = &plan.changes[i];
        int topic = input.partitions[c->partition].topic;
        struct model_partition *p =
            &m->topics[topic].partitions[c->partition - input.first_of_topic[topic]];
        int racks = count_racks(p, s);
        CHECK(plan.blocked_count == 0 && c->replica_count == s.factor);
        for (int k = 0; k < c->replica_count; k++) {
            copies += model_find_replica(p, c->replicas[k]) == NULL;
        }
        assign(m, p, c->replicas, c->replica_count, planning_partition_bytes(p));
        CHECK(count_racks(p, (struct shape){0}) == s.factor); /* The brokers are distinct. */
        fewer_racks += count_racks(p, s) < racks;
    }
    CHECK(fewer_racks == plan.fewer_racks);
    CHECK(fewer_racks == 0 || (kind == PLACEMENT_VACATE && s.brokers < 2 * s.racks));
    model_derive(m);
    input = planning_of(m, &arena);
    CHECK(placement_plan(&input.cluster, goal, &arena).count == 0);
    arena_free(&arena);
    return copies;
}

struct imbalance {
    double bytes; /* The largest distance of a broker from the mean, as a fraction of it. */
    double leaders;
    double topic; /* The largest distance from a topic's mean, in replicas. */
    double most_bytes;
};

static void widen(double *largest, double distance)
{
    distance = distance < 0 ? -distance : distance;
    *largest = distance > *largest ? distance : *largest;
}

/* Measures the first `brokers` brokers. */
static struct imbalance measure(const struct model *m, struct shape s, int brokers)
{
    struct imbalance out = {0};
    double bytes[MAX_BROKERS] = {0};
    double total = 0;
    int partitions = 0;
    for (int i = 0; i < m->topic_count; i++) {
        const struct model_topic *t = &m->topics[i];
        int replicas[MAX_BROKERS] = {0};
        for (int j = 0; j < t->partition_count * s.factor; j++) {
            const struct model_replica *r = &t->partitions[j / s.factor].replicas[j % s.factor];
            replicas[r->broker]++;
            bytes[r->broker] += (double)r->size_bytes;
            total += (double)r->size_bytes;
        }
        partitions += t->partition_count;
        for (int b = 0; b < brokers; b++) {
            widen(&out.topic, replicas[b] - (double)t->partition_count * s.factor / brokers);
        }
    }
    for (int b = 0; b < brokers; b++) {
        widen(&out.bytes, bytes[b] * brokers / total - 1);
        widen(&out.leaders, (double)m->brokers[b].leaders * brokers / partitions - 1);
        widen(&out.most_bytes, bytes[b]);
    }
    return out;
}

static void check_balance(const struct model *m, struct shape s, int brokers)
{
    struct imbalance is = measure(m, s, brokers);
    /* Racks of different sizes can rule out an even load. */
    if (s.racks == 0) {
        CHECK(is.topic <= 2);
        CHECK(s.uneven || is.bytes <= 0.15);
        leader_checks += s.factor > 1;
        leader_outliers += s.factor > 1 && is.leaders > 0.15;
    }
}

static void spread_and_drain(struct model *m, struct shape s)
{
    int last = s.brokers - 1;
    int copies = run(m, s, PLACEMENT_FILL, last);
    CHECK(copies > 0 && copies == m->brokers[last].replicas); /* No plan can copy fewer. */
    check_balance(m, s, s.brokers);
    CHECK(run(m, s, PLACEMENT_VACATE, last) == copies && m->brokers[last].replicas == 0);
    check_balance(m, s, last);
}

static void test_random_clusters(void **state)
{
    (void)state;
    const char *seeds = getenv("PLACEMENT_SEEDS");
    for (seed = 1; seed <= (seeds == NULL ? 150 : strtol(seeds, NULL, 10)); seed++) {
        random_state = (uint64_t)seed;
        struct shape s = {
            .brokers = between(4, 9), .uneven = seed % 2 == 0, .empty_topic = seed % 5 == 0};
        s.racks = seed % 3 == 0 ? between(2, 4) : 0;
        s.factor = between(1, 3);
        s.partitions = between(1, 40);
        s.topics = 2 + 15 * s.brokers / s.partitions;
        struct model *m = build(s);
        spread_and_drain(m, s);
        spread_and_drain(m, s);
        double most = measure(m, s, s.brokers).most_bytes;
        int copies = run(m, s, PLACEMENT_BYTES, MODEL_NO_BROKER);
        CHECK(measure(m, s, s.brokers).most_bytes <= most);
        CHECK(s.racks > 0 || measure(m, s, s.brokers).bytes <= 0.15);
        CHECK(s.racks > 0 || s.uneven || copies <= m->brokers[s.brokers - 1].replicas + 2);
        CHECK(run(m, s, PLACEMENT_LEADERS, MODEL_NO_BROKER) == 0);
        CHECK(s.racks > 0 || s.uneven || s.factor < 2 || measure(m, s, s.brokers).leaders <= 0.15);
        model_unref(m);
    }
    /* A drain or spread changes only the leaders of moved partitions, which is not always enough.
     */
    assert_in_range(leader_outliers, 0, leader_checks / 50);
}

/* Barnabas 0.1.0 gave the fifth broker a replica of all 27 partitions that had data. */
static void test_new_broker_gets_a_share_of_each_topic(void **state)
{
    (void)state;
    struct shape s = {.brokers = 5, .topics = 4, .partitions = 9, .factor = 3, .empty_topic = true};
    struct model *m = build(s);
    assert_int_equal(run(m, s, PLACEMENT_FILL, 4), 77 * 3 / 5);
    struct imbalance is = measure(m, s, 5);
    assert_true(is.topic < 1 && is.bytes < 0.06 && is.leaders < 0.05);
    assert_int_equal(run(m, s, PLACEMENT_BYTES, MODEL_NO_BROKER), 0);
    model_unref(m);
}

/* A planner that is quadratic in the number of partitions would exceed the test's time limit. */
static void test_100000_partitions(void **state)
{
    (void)state;
    for (int topics = 1; topics <= 10000; topics *= 10000) {
        struct shape s = {.brokers = 30,
                          .topics = topics,
                          .partitions = 100000 / topics,
                          .factor = 3,
                          .uneven = true};
        struct model *m = build(s);
        run(m, s, PLACEMENT_FILL, 29);
        assert_true(measure(m, s, 30).bytes < 0.05);
        run(m, s, PLACEMENT_VACATE, 29);
        assert_true(measure(m, s, 29).bytes < 0.05);
        model_unref(m);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_broker_gets_a_share_of_each_topic),
        SLOW_TEST(cmocka_unit_test(test_random_clusters)),
        SLOW_TEST(cmocka_unit_test(test_100000_partitions)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
