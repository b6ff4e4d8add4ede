/* Tests cluster snapshot lookups, lag calculation and health evaluation. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/prediction/outage.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/throughput.h"
#include "console/core/snapshot/totals.h"
#include "console/core/text/causes.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/support/test_main.h"

static void test_model_order_and_search(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    assert_int_equal(m->topic_count, 3);
    assert_string_equal(m->topics[1].name, "orders");
    assert_string_equal(m->topics[2].name, "__consumer_offsets");
    assert_true(m->topics[2].internal);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(m->topics[1].partitions[i].partition, i);
        assert_ptr_equal(m->topics[1].partitions[i].topic, &m->topics[1]);
    }
    assert_string_equal(m->groups[0].group, "audit");
    assert_int_equal(m->quorum.nodes[0].node, 1);
    assert_false(m->quorum.nodes[3].voter);
    assert_non_null(model_find_partition(m, "orders", 2));
    assert_null(model_find_partition(m, "orders", 3));
    assert_null(model_find_topic(m, "nothing"));
    model_unref(m);
}

/* Partition numbers can have gaps if the cluster did not report every partition. */
static void test_model_finds_partitions_behind_a_gap(void **state)
{
    (void)state;
    struct model *m = model_new();
    struct model_topic *t = model_set_topics(m, 1);
    struct model_partition *p = model_set_partitions(m, t, 3);
    t->name = "a";
    p[0].partition = 1;
    p[1].partition = 2;
    p[2].partition = 5;
    for (int i = 0; i < 3; i++) {
        assert_ptr_equal(model_partition_of(t, p[i].partition), &p[i]);
    }
    assert_null(model_partition_of(t, 0));
    assert_null(model_partition_of(t, 3));
    assert_null(model_partition_of(t, -1));
    model_unref(m);
}

static void test_a_broker_that_may_lead_hidden_topics_is_not_idle(void **state)
{
    (void)state;
    struct model *m = model_new();
    struct model_broker *b = model_set_brokers(m, 2);
    struct model_topic *t = model_set_topics(m, 1);
    struct model_partition *p = model_set_partitions(m, t, 2);
    t->name = "visible";
    for (int i = 0; i < 2; i++) {
        b[i].id = i + 1;
        b[i].alive = true;
        p[i].partition = i;
        p[i].leader = model_set_replicas(m, &p[i], 1)->broker = 1;
    }
    b[1].dirs = arena_alloc(&m->arena, sizeof *b[1].dirs);
    b[1].dirs->path = "/data";
    b[1].dir_count = 1;
    m->security.restricted = true;
    model_derive(m);
    assert_true(b[1].idle);
    b[1].dirs->replicas = 40;
    model_derive(m);
    assert_false(b[1].idle);
    b[1].dir_count = 0;
    m->parts[MODEL_LOG_DIRS].state = MODEL_UNAUTHORIZED;
    model_derive(m);
    assert_false(b[1].idle);
    model_unref(m);
}

static struct model_lag lag_of(const struct model_partition *p, int32_t broker)
{
    return model_lag_of(p, model_find_replica(p, broker));
}

static void test_model_lag_and_unknown_values(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    const struct model_partition *p = model_find_partition(m, "orders", 1);
    assert_int_equal(lag_of(p, 1).records, 60);
    assert_int_equal(lag_of(p, 3).records, 0);
    assert_int_equal(model_worst_lag(p), 60);
    /* Lag is unknown for a partition without a leader. */
    p = model_find_partition(m, "orders", 2);
    assert_int_equal(lag_of(p, 1).records, MODEL_UNKNOWN);
    const struct model_group *g = model_find_group(m, "workers");
    assert_int_equal(g->offsets[0].lag, 40);
    assert_int_equal(g->offsets[1].lag, MODEL_NONE);
    assert_int_equal(g->offsets[2].lag, MODEL_UNKNOWN);
    assert_int_equal(model_group_lag(g), 40);
    assert_int_equal(model_group_lag(model_find_group(m, "audit")), MODEL_DENIED);
    assert_int_equal(m->quorum.nodes[3].lag, 11);
    model_unref(m);
}

/* If one follower's lag is unknown, the worst lag is unknown unless another follower is known to
 * lag. */
static void test_an_unknown_lag_is_not_0(void **state)
{
    (void)state;
    const struct model *before = fixture_model();
    struct model *m = model_copy(before);
    struct model_topic *t = model_find_topic(m, "orders");
    struct model_partition *p = &t->partitions[0];
    t->partition_count = 2; /* Exclude the offline partition. */
    assert_int_equal(model_worst_lag(p), 0);
    model_find_replica(p, 2)->end_offset = MODEL_UNKNOWN;
    assert_int_equal(model_worst_lag(p), MODEL_UNKNOWN);
    assert_int_equal(value_unmarked(totals_follower_lag(t->partitions, t->partition_count)), 60);
    model_find_replica(&t->partitions[1], 1)->end_offset = 150;
    assert_int_equal(model_worst_lag(&t->partitions[1]), 0);
    assert_int_equal(value_unmarked(totals_follower_lag(t->partitions, t->partition_count)),
                     MODEL_UNKNOWN);
    t->partitions[0].replica_count = 1; /* A partition with no followers has no follower lag. */
    assert_int_equal(model_worst_lag(p), MODEL_NONE);
    assert_int_equal(value_unmarked(totals_follower_lag(t->partitions, t->partition_count)), 0);
    t->partition_count = 1;
    assert_int_equal(value_unmarked(totals_follower_lag(t->partitions, t->partition_count)),
                     MODEL_NONE);
    model_unref(m);
    model_unref(before);
}

/* Follower lag is computed from two offsets that are read at different times. Its timestamp must be
 * the earlier of the two times. */
static void test_model_age_of_a_lag(void **state)
{
    (void)state;
    const struct model *before = fixture_model();
    const struct model_partition *p = model_find_partition(before, "orders", 1);
    assert_int_equal(lag_of(p, 1).taken_ms, FIXTURE_NOW_MS - 9000);
    assert_int_equal(lag_of(p, 2).taken_ms, FIXTURE_NOW_MS - 1000);
    struct model *m = model_copy(before);
    struct model_partition *q = model_find_partition(m, "orders", 1);
    model_find_replica(q, q->leader)->sampled_ms = FIXTURE_NOW_MS - 5000;
    model_freeze(m);
    assert_int_equal(lag_of(q, 1).taken_ms, FIXTURE_NOW_MS - 9000);
    assert_int_equal(lag_of(q, 2).taken_ms, FIXTURE_NOW_MS - 5000);
    model_unref(m);
    model_unref(before);
}

/* The overview screen counts unhealthy partitions with a shortcut that skips healthy ones. For
 * every combination of replica states, its counts must equal those of the full per-partition
 * checks. */
static void test_health_counts_match_predicates(void **state)
{
    (void)state;
    for (unsigned bits = 0; bits < 1U << 9; bits++) {
        struct model *m = model_new();
        struct model_topic *t = model_set_topics(m, 1);
        struct model_partition *p = model_set_partitions(m, t, 1);
        struct model_replica *r = model_set_replicas(m, p, 2);
        t->name = "a";
        t->min_insync = (bits & 3) == 0 ? MODEL_UNKNOWN : (int64_t)(bits & 3);
        p->leader = (bits >> 2 & 3) == 0 ? MODEL_NO_BROKER : (int32_t)(bits >> 2 & 3);
        for (int i = 0; i < 2; i++) {
            r[i] = (struct model_replica){.broker = i + 1,
                                          .in_sync = bits >> (4 + i) & 1,
                                          .adding = bits >> 6 & (unsigned)i,
                                          .added = (uint8_t)(bits >> 7 & (unsigned)i),
                                          .removing = bits >> 8 & (unsigned)i};
        }
        m->parts[MODEL_CLUSTER].read_ms = 1;
        model_freeze(m);
        HEALTH_EACH(id) {
            assert_int_equal(m->counted[id], model_reason_of_partition(id, p));
        }
        model_unref(m);
    }
}

static void test_model_never_shows_a_negative_lag(void **state)
{
    (void)state;
    struct model *m = model_new();
    struct model_topic *t = model_set_topics(m, 1);
    t->name = "a";
    struct model_partition *p = model_set_partitions(m, t, 1);
    struct model_replica *r = model_set_replicas(m, p, 2);
    p->leader = 1;
    r[0] = (struct model_replica){.broker = 1, .end_offset = 10, .in_sync = true};
    r[1] = (struct model_replica){.broker = 2, .end_offset = 14, .in_sync = true};
    model_sort(m);
    model_freeze(m);
    assert_int_equal(model_lag_of(p, &p->replicas[1]).records, 0);
    model_unref(m);
}

static void test_model_faults(void **state)
{
    (void)state;
    const struct model *m = fixture_model();
    assert_int_equal(model_partition_fault(model_find_partition(m, "orders", 0)), MODEL_HEALTHY);
    assert_int_equal(model_partition_fault(model_find_partition(m, "orders", 1)),
                     MODEL_UNDER_REPLICATED);
    assert_int_equal(model_partition_fault(model_find_partition(m, "orders", 2)), MODEL_OFFLINE);
    struct model_counts n = model_count(m);
    assert_int_equal(n.brokers, 2);
    assert_int_equal(n.brokers_missing, 1);
    assert_int_equal(n.partitions, 4);
    assert_int_equal(n.offline, 1);
    assert_int_equal(n.under_min_isr, 1);
    assert_int_equal(n.under_replicated, 1);
    assert_int_equal(model_evaluate_health(m), MODEL_HEALTH_CRITICAL);
    model_unref(m);
}

static bool reason_is(const struct model_reason *r, enum model_health severity, int64_t count,
                      const char *what)
{
    return r->severity == severity && r->count == count && strstr(r->what, what) != NULL &&
           r->advice != NULL;
}

static void test_health_reasons(void **state)
{
    (void)state;
    struct model_reason r[MODEL_MAX_REASONS];
    const struct model *m = fixture_model();
    assert_int_equal(model_reasons(m, r), 9);
    assert_true(reason_is(&r[0], MODEL_HEALTH_CRITICAL, 1, "offline"));
    assert_true(reason_is(&r[1], MODEL_HEALTH_WARNING, 1, "log dirs failed"));
    assert_true(reason_is(&r[2], MODEL_HEALTH_WARNING, 1, "brokers missing"));
    assert_true(reason_is(&r[3], MODEL_HEALTH_WARNING, 2, "brokers full"));
    assert_true(reason_is(&r[4], MODEL_HEALTH_WARNING, 1, "at min ISR"));
    assert_true(reason_is(&r[5], MODEL_HEALTH_WARNING, 1, "out of sync"));
    assert_true(reason_is(&r[6], MODEL_HEALTH_WARNING, 2, "disks nearly full"));
    assert_true(reason_is(&r[7], MODEL_HEALTH_OK, 1, "groups blocked by an outage"));
    assert_true(reason_is(&r[8], MODEL_HEALTH_OK, 1, "not preferred"));
    model_unref(m);
}

/* Starts from a healthy cluster, then introduces problems one at a time. */
static void test_quorum_problems_and_missing_data(void **state)
{
    (void)state;
    struct model_reason r[MODEL_MAX_REASONS];
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    draft->topic_count = draft->group_count = 0;
    draft->broker_count = 1;
    draft->brokers[0].alive = true;
    draft->brokers[0].dir_count = 0;
    assert_int_equal(model_reasons(draft, r), 0);
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_OK);
    struct model_voter *voter = draft->quorum.nodes;
    for (int i = 0; voter->node != 2; i++) {
        assert_true(i + 1 < draft->quorum.node_count);
        voter = &draft->quorum.nodes[i + 1];
    }
    voter->last_fetch_ms = FIXTURE_NOW_MS - 10001;
    assert_int_equal(model_reasons(draft, r), 1);
    assert_true(reason_is(&r[0], MODEL_HEALTH_WARNING, 1, "voters unresponsive"));
    assert_string_equal(r[0].named, "voter 2 unresponsive");
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_WARNING);
    voter->last_fetch_ms = FIXTURE_NOW_MS;
    voter->last_caught_ms = FIXTURE_NOW_MS - 10001; /* The voter fetches but is not caught up. */
    assert_int_equal(model_reasons(draft, r), 1);
    assert_true(reason_is(&r[0], MODEL_HEALTH_WARNING, 1, "quorum voters lagging"));
    voter->voter = false; /* A lagging observer is not a health problem. */
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_OK);
    draft->quorum.leader = MODEL_NO_BROKER;
    assert_true(
        reason_is(&r[model_reasons(draft, r) - 1], MODEL_HEALTH_CRITICAL, 0, "no quorum leader"));
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_CRITICAL);
    draft->quorum.leader = 1;
    draft->parts[MODEL_CONFIGS].state = MODEL_UNAUTHORIZED;
    draft->parts[MODEL_CONFIGS].error = "DescribeConfigs: no";
    assert_int_equal(model_reasons(draft, r), 1);
    assert_true(reason_is(&r[0], MODEL_HEALTH_UNKNOWN, 0, "DescribeConfigs: no"));
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_UNKNOWN);
    draft->parts[MODEL_CONFIGS].state = MODEL_FAILED;
    draft->parts[MODEL_CONFIGS].is_unsupported = true;
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_OK); /* It is only not checked. */
    draft->parts[MODEL_CONFIGS].is_unsupported = false;
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_UNKNOWN);
    draft->parts[MODEL_CONFIGS].state = MODEL_READ;
    draft->parts[MODEL_QUORUM] = (struct model_part){MODEL_UNREAD, 0, .error = NULL};
    assert_int_equal(model_reasons(draft, r), 1);
    assert_true(reason_is(&r[0], MODEL_HEALTH_UNKNOWN, 0, "no quorum status yet"));
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_OK);
    /* If a broker is unresponsive and the quorum status has not been fetched yet, the cluster's
     * health must be reported as unknown. */
    draft->brokers[0].unresponsive_since_ms = 1;
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_UNKNOWN);
    draft->brokers[0].unresponsive_since_ms = 0;
    draft->parts[MODEL_QUORUM].state = MODEL_FAILED;
    /* If DescribeQuorum fails, the metadata may list dead brokers as live, so health is unknown. */
    assert_int_equal(model_evaluate_health(draft), MODEL_HEALTH_UNKNOWN);
    draft->parts[MODEL_QUORUM].state = MODEL_READ;
    /* Missing topic configs are not a problem in a cluster that has no topics. */
    draft->parts[MODEL_CONFIGS].state = MODEL_UNREAD;
    assert_int_equal(model_reasons(draft, r), 0);
    model_freeze(draft);
    model_unref(draft);
}

/* A health message lists up to three affected brokers by id, and gives only a count for more. */
static void test_reasons_name_the_brokers(void **state)
{
    (void)state;
    char text[64];
    for (int gone = 1; gone <= 6; gone++) {
        struct model_reason r[MODEL_MAX_REASONS];
        struct model *m = model_new();
        m->parts[MODEL_CLUSTER].read_ms = 1;
        struct model_broker *b = model_set_brokers(m, 7);
        for (int i = 0; i < 7; i++) {
            b[i].id = 1000 + i;
            b[i].alive = i >= gone;
        }
        assert_true(model_reasons(m, r) >= 1);
        assert_string_equal(model_reason_text(&r[0], text, sizeof text),
                            gone == 1   ? "broker 1000 missing"
                            : gone == 2 ? "brokers 1000, 1001 missing"
                            : gone == 3 ? "brokers 1000, 1001, 1002 missing"
                            : gone == 4 ? "brokers missing: 4"
                            : gone == 5 ? "brokers missing: 5"
                                        : "brokers missing: 6");
        model_unref(m);
    }
}

static void test_min_isr_is_bounded_by_replicas(void **state)
{
    (void)state;
    struct model_topic t = {.name = "one", .min_insync = 2};
    struct model_replica r = {.broker = 1, .in_sync = true};
    struct model_partition p = {.topic = &t, .leader = 1, .replicas = &r, .replica_count = 1};
    assert_int_equal(model_partition_fault(&p), MODEL_HEALTHY);
    r.in_sync = false;
    assert_int_equal(model_partition_fault(&p), MODEL_UNDER_MIN_ISR);
}

static void test_an_unread_cluster_is_not_a_healthy_one(void **state)
{
    (void)state;
    struct model *m = model_new();
    m->parts[MODEL_GROUPS].state = MODEL_UNAUTHORIZED;
    model_freeze(m);
    struct model_counts n = model_count(m);
    assert_int_equal(n.brokers, MODEL_UNKNOWN);
    assert_int_equal(n.groups, MODEL_DENIED);
    assert_int_equal(model_evaluate_health(m), MODEL_HEALTH_UNKNOWN);
    model_unref(m);
}

static struct model *fixture_draft(void)
{
    const struct model *m = fixture_model();
    struct model *draft = model_copy(m);
    model_unref(m);
    return draft;
}

static void test_symptoms_are_grouped_under_causes(void **state)
{
    (void)state;
    struct model_cause causes[MODEL_MAX_CAUSES];
    char text[TEXT_MAX];
    struct model *m = fixture_draft();
    m->brokers[0].dir_count = m->brokers[1].dir_count = 0;
    model_freeze(m);
    assert_int_equal(model_causes(m, causes), 4);
    assert_string_equal(model_cause_text(&causes[0], text),
                        "broker 3 is down: 1 partition offline");
    assert_int_equal(causes[0].severity, MODEL_HEALTH_CRITICAL);
    assert_string_equal(model_cause_text(&causes[1], text),
                        "1 group is blocked by this outage: workers");
    assert_string_equal(
        model_cause_text(&causes[2], text),
        "broker 1 has lagging replicas: 1 partition under-replicated (1 at min ISR)");
    assert_int_equal(causes[2].severity, MODEL_HEALTH_WARNING);
    model_unref(m);
}

static void test_restart_safety_has_the_age_of_its_oldest_input(void **state)
{
    (void)state;
    struct model *m = fixture_draft();
    assert_string_equal(outage_judge_broker(m, &m->brokers[0]).brief, "yes");
    m->parts[MODEL_CONFIGS].read_ms -= 38000;
    assert_string_equal(outage_judge_broker(m, &m->brokers[0]).brief, "yes (38s ago)");
    m->parts[MODEL_CONFIGS].state = MODEL_FAILED;
    assert_int_equal(outage_judge_broker(m, &m->brokers[0]).safety, OUTAGE_UNKNOWN);
    m->quorum.lost = true;
    assert_int_equal(outage_judge_broker(m, &m->brokers[0]).safety, OUTAGE_UNSAFE);
    assert_false(model_freshness_of(m, 1u << MODEL_CLUSTER).complete);
    model_unref(m);
}

static void test_throughput_omits_unreachable_leaders(void **state)
{
    (void)state;
    struct model *m = fixture_draft();
    struct model_topic *t = model_find_topic(m, "orders");
    for (int i = 0; i < 3; i++) {
        t->partitions[i].rate_milli = 30000;
        t->partitions[i].record_bytes = 100;
    }
    assert_int_equal(model_topic_throughput(t).bytes_in.number, 9000);
    assert_true(value_is_complete(model_topic_throughput(t).rate_milli));
    m->brokers[2].unresponsive_since_ms = FIXTURE_NOW_MS;
    model_derive(m);
    assert_int_equal(model_topic_throughput(t).rate_milli.number, 30000);
    assert_false(value_is_complete(model_topic_throughput(t).rate_milli));
    assert_int_equal(model_broker_throughput(m, 3).bytes_in.number, MODEL_UNKNOWN);
    model_unref(m);
}

/* Returns a frozen cluster whose topic `name` has three replicas of partition 0, or one on each
 * broker if there are fewer, and `replicas` replicas of partition 1. */
static const struct model *cluster_with_topic(const char *name, int brokers, int replicas)
{
    struct model *m = model_new();
    struct model_broker *b = model_set_brokers(m, brokers);
    for (int i = 0; i < brokers; i++) {
        b[i].id = i + 1;
        b[i].alive = true;
    }
    struct model_topic *t = model_set_topics(m, 1);
    t->name = name;
    t->internal = name[0] == '_' && strcmp(name, "__mine") != 0;
    struct model_partition *p = model_set_partitions(m, t, 2);
    for (int i = 0; i < 2; i++) {
        int count = i == 1 ? replicas : brokers < 3 ? brokers : 3;
        struct model_replica *r = model_set_replicas(m, &p[i], count);
        p[i].partition = i;
        p[i].leader = 1;
        for (int k = 0; k < count; k++) {
            r[k].broker = k + 1;
            r[k].in_sync = true;
        }
    }
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i].state = MODEL_READ;
    }
    m->parts[MODEL_CLUSTER].read_ms = 1;
    model_derive(m);
    model_freeze(m);
    return m;
}

static struct model *draft_of_three_brokers(void)
{
    const struct model *m = cluster_with_topic("t", 3, 3);
    struct model *draft = model_copy(m);
    model_unref(m);
    return draft;
}

static void test_a_broker_without_a_rack_is_a_notice(void **state)
{
    (void)state;
    for (int racks = 0; racks <= 3; racks++) {
        struct model_cause causes[MODEL_MAX_CAUSES];
        struct model *m = draft_of_three_brokers();
        for (int i = 0; i < racks; i++) {
            m->brokers[i].rack = "a";
        }
        model_freeze(m);
        int count = model_causes(m, causes);
        const struct model_cause *cause =
            ARRAY_FIND(c, causes, count, c->reason == MODEL_REASON_NO_RACK);
        assert_int_equal(cause != NULL, racks == 1 || racks == 2);
        assert_true(cause == NULL || cause->severity == MODEL_HEALTH_OK);
        model_unref(m);
    }
}

static void test_the_advice_for_a_full_disk_names_an_empty_one(void **state)
{
    (void)state;
    static const struct model_dir dirs[] = {
        {.path = "/a", .total_bytes = 100000, .usable_bytes = 9000},
        {.path = "/b", .total_bytes = 100000, .usable_bytes = 40000},
        {.path = "/c", .total_bytes = 100000, .usable_bytes = 97000}};
    for (int affected = 1; affected <= 3; affected++) {
        struct model_cause causes[MODEL_MAX_CAUSES];
        struct model *m = draft_of_three_brokers();
        FOR_EACH_MUTABLE(broker, m->brokers, affected) {
            broker->dirs = arena_dup(&m->arena, dirs, sizeof dirs);
            broker->dir_count = ARRAY_LENGTH(dirs);
        }
        model_freeze(m);
        assert_true(model_causes(m, causes) > 0);
        assert_string_equal(causes[0].remedy,
                            "move replicas: barnabas partition reassign PARTITION 1 --dir /c");
        model_unref(m);
    }
    struct model_cause causes[MODEL_MAX_CAUSES];
    struct model *m = draft_of_three_brokers();
    struct model_dir *with_full_dir = arena_dup(&m->arena, dirs, sizeof dirs);
    with_full_dir->usable_bytes = 0;
    m->brokers->dirs = with_full_dir;
    m->brokers->dir_count = ARRAY_LENGTH(dirs);
    model_freeze(m);
    assert_true(model_causes(m, causes) > 0);
    assert_non_null(strstr(causes[0].remedy, "PARTITION 1 --dir /c; see \"Full disk\""));
    model_unref(m);
}

/* Both topics have a default replication factor of 3 in Apache Kafka 4.4.0. */
static void test_internal_topics_with_too_few_replicas(void **state)
{
    (void)state;
    static const struct {
        const char *topic;
        int brokers;
        int replicas;
        const char *remedy;
    } cases[] = {
        {"__consumer_offsets", 3, 1,
         "run: barnabas topic alter __consumer_offsets --replication-factor 3"},
        {"__consumer_offsets", 2, 1,
         "run: barnabas topic alter __consumer_offsets --replication-factor 2"},
        {"__transaction_state", 5, 2,
         "run: barnabas topic alter __transaction_state --replication-factor 3"},
        {"__consumer_offsets", 1, 1, NULL},
        {"__consumer_offsets", 2, 2, NULL},
        {"__transaction_state", 5, 3, NULL},
        {"__mine", 3, 1, NULL},
        {"orders", 3, 1, NULL},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct model *m =
            cluster_with_topic(cases[i].topic, cases[i].brokers, cases[i].replicas);
        assert_int_equal(model_evaluate_health(m),
                         cases[i].remedy != NULL ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK);
        assert_int_equal(model_evaluate_health_without(m, MODEL_REASON_FEW_REPLICAS),
                         MODEL_HEALTH_OK);
        if (cases[i].remedy != NULL) {
            struct model_cause causes[MODEL_MAX_CAUSES];
            assert_true(model_causes(m, causes) > 0);
            assert_string_equal(causes[0].remedy, cases[i].remedy);
        }
        model_unref(m);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_model_order_and_search),
        cmocka_unit_test(test_model_finds_partitions_behind_a_gap),
        cmocka_unit_test(test_a_broker_that_may_lead_hidden_topics_is_not_idle),
        cmocka_unit_test(test_model_lag_and_unknown_values),
        cmocka_unit_test(test_an_unknown_lag_is_not_0),
        cmocka_unit_test(test_model_age_of_a_lag),
        cmocka_unit_test(test_health_counts_match_predicates),
        cmocka_unit_test(test_model_never_shows_a_negative_lag),
        cmocka_unit_test(test_model_faults),
        cmocka_unit_test(test_health_reasons),
        cmocka_unit_test(test_quorum_problems_and_missing_data),
        cmocka_unit_test(test_internal_topics_with_too_few_replicas),
        cmocka_unit_test(test_symptoms_are_grouped_under_causes),
        cmocka_unit_test(test_restart_safety_has_the_age_of_its_oldest_input),
        cmocka_unit_test(test_throughput_omits_unreachable_leaders),
        cmocka_unit_test(test_reasons_name_the_brokers),
        cmocka_unit_test(test_a_broker_without_a_rack_is_a_notice),
        cmocka_unit_test(test_the_advice_for_a_full_disk_names_an_empty_one),
        cmocka_unit_test(test_min_isr_is_bounded_by_replicas),
        cmocka_unit_test(test_an_unread_cluster_is_not_a_healthy_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
