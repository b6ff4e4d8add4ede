/* Tests share groups and streams groups from a broker's responses to the screen and the recording.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/messages/describe_share_group_offsets.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/share_group_describe.h"
#include "common/wire/messages/streams_group_describe.h"
#include "console/core/health/group_progress.h"
#include "console/core/health/group_readiness.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/prediction/outage_report.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/groups/group_obstacle.h"
#include "console/core/snapshot/topology.h"
#include "console/core/text/causes.h"
#include "console/features/groups/screens.h"
#include "tests/console/fixtures/cluster_snapshot_fixture.h"
#include "tests/console/fixtures/screen_fixture.h"
#include "tests/support/test_main.h"

#define APP         "secret.checkout.fraud-detection.production.v2"
#define REPARTITION APP "-by-customer-repartition"
#define CHANGELOG   APP "-totals-changelog"
#define WORKERS     "secret.invoice-workers"
#define FILL(array, size)                                                                          \
    ((array).count = (size),                                                                       \
     (array).items = arena_array(&arena, (size_t)(size) + 1, sizeof *(array).items))

enum { ORDERS, REFUNDS, REPARTITIONS, CHANGELOGS, SHARE_STATE, TOPIC_COUNT, END_OFFSET = 1000 };
static const char *const topic_names[] = {"secret.orders", "secret.refunds", REPARTITION, CHANGELOG,
                                          "__share_group_state"};

struct scenario {
    int partitions[TOPIC_COUNT]; /* 0 if the topic does not exist. */
    const char *state;           /* Of the streams group, which has tasks only if it is Stable. */
    int without_share_state;     /* The last partitions of secret.orders. */
    int repeated_sources;
    int64_t observed_ms;
};
static const struct scenario healthy = {{200, 200, 200, 200, 1}, .state = "Stable"};
static struct arena arena;

static void add_topics(struct model *m, const struct scenario *s)
{
    struct model_broker *b = model_set_brokers(m, 2);
    b[0].id = 1;
    b[1].id = 2;
    b[0].alive = b[1].alive = true;
    m->quorum.leader = 1;
    struct model_topic *t = model_set_topics(m, TOPIC_COUNT);
    m->topic_count = 0;
    for (int i = 0; i < TOPIC_COUNT; i++) {
        t->name = topic_names[i];
        t->internal = i == SHARE_STATE;
        struct model_partition *p = model_set_partitions(m, t, s->partitions[i]);
        for (int j = 0; j < s->partitions[i]; j++) {
            struct model_replica *r = model_set_replicas(m, &p[j], 1);
            p[j].partition = j;
            p[j].leader = r->broker = i == SHARE_STATE ? 2 : 1;
            r->in_sync = true;
            p[j].log_start_offset = 0;
            p[j].high_watermark = END_OFFSET;
            p[j].sampled_ms = m->taken_ms;
        }
        t += s->partitions[i] > 0;
        m->topic_count += s->partitions[i] > 0;
    }
}

/* Gives a member every second task of a subtopology, from `first` on. */
static void set_tasks(struct streams_group_describe_response_task_ids *ids, const char *subtopology,
                      int first, int count)
{
    ids->subtopology_id = wire_str(subtopology);
    FILL(ids->partitions, (count + 1 - first) / 2);
    for (int i = 0; i < ids->partitions.count; i++) {
        ids->partitions.items[i] = first + 2 * i;
    }
}

static void add_streams_member(struct streams_group_describe_response_member *m, int index,
                               int tasks)
{
    m->member_id = wire_str(index == 0 ? "secret-member-0" : "secret-member-1");
    m->process_id = wire_str(index == 0 ? "0f3c1e52-secret-4c1d-9a41-5d2f7c0b8e11"
                                        : "b7a9d044-secret-4e8a-8c53-1e6a9f3d2c70");
    m->client_id =
        wire_str(arena_printf(&arena, APP "-%s-StreamThread-1-consumer", m->process_id.data));
    m->client_host = wire_str(index == 0 ? "/10.0.0.7" : "/10.0.0.8");
    m->instance_id = WIRE_STR_NULL;
    m->member_epoch = 5;
    m->user_endpoint = arena_dup(
        &arena, &(struct streams_group_describe_response_endpoint){wire_str("secret-host"), 8080},
        sizeof *m->user_endpoint);
    set_tasks(FILL(m->assignment.active_tasks, 3), "10", index, tasks);
    set_tasks(&m->assignment.active_tasks.items[1], "2", index, tasks);
    set_tasks(&m->assignment.active_tasks.items[2], "unknown", index, tasks);
    set_tasks(FILL(m->assignment.standby_tasks, 1), "10", 1 - index, tasks);
    m->target_assignment = m->assignment;
    *FILL(m->task_offsets, 1) =
        (struct streams_group_describe_response_task_offset){wire_str("10"), 1 - index, 400};
    *FILL(m->task_end_offsets, 1) =
        (struct streams_group_describe_response_task_offset){wire_str("10"), 1 - index, 450};
}

/* Subtopology 2 reads both sources and writes the repartition topic, which subtopology 10 reads. As
 * in Kafka 4.4.0, the internal topics have partition counts only while the group is ready. */
static void describe_streams_group(struct model *m, const struct scenario *s)
{
    int tasks = strcmp(s->state, "Stable") == 0 ? s->partitions[ORDERS] : 0;
    struct streams_group_describe_response_topology topology = {0};
    struct streams_group_describe_response_subtopology *sub = FILL(topology.subtopologies, 2);
    sub[0].subtopology_id = wire_str("10");
    *FILL(sub[0].repartition_source_topics, 1) =
        (struct streams_group_describe_response_topic_info){.name = wire_str(REPARTITION),
                                                            .partitions = tasks};
    *FILL(sub[0].state_changelog_topics, 1) = (struct streams_group_describe_response_topic_info){
        .name = wire_str(CHANGELOG), .partitions = tasks};
    sub[1].subtopology_id = wire_str("2");
    FILL(sub[1].source_topics, 2 + s->repeated_sources);
    for (int i = 0; i < sub[1].source_topics.count; i++) {
        sub[1].source_topics.items[i] = wire_str(topic_names[i % 2]);
    }
    *FILL(sub[1].repartition_sink_topics, 1) = wire_str(REPARTITION);
    struct streams_group_describe_response_group g = {.group_id = wire_str(APP),
                                                      .group_state = wire_str(s->state),
                                                      .group_epoch = 5,
                                                      .assignment_epoch = 5,
                                                      .topology = &topology,
                                                      .assignor_name = wire_str("sticky")};
    FILL(g.members, strcmp(s->state, "Empty") == 0 ? 0 : 2);
    for (int i = 0; i < g.members.count; i++) {
        add_streams_member(&g.members.items[i], i, tasks);
    }
    apply_streams_groups(m, &(struct streams_group_describe_response){.groups = {&g, 1}},
                         m->taken_ms);

    struct offset_fetch_response_group offsets = {.group_id = wire_str(APP)};
    FILL(offsets.topics, 2);
    for (int i = 0; i < 2; i++) {
        offsets.topics.items[i].name = wire_str(topic_names[i]);
        FILL(offsets.topics.items[i].partitions, 1)->committed_offset = END_OFFSET - 20;
    }
    apply_committed_offsets(m, &(struct offset_fetch_response){.groups = {&offsets, 1}},
                            m->taken_ms);
}

/* Three members share all partitions. Kafka 4.4.0 reports a start offset that trails by one write,
 * and -1 until the first acknowledgement, as partition 1 has here. */
static void describe_share_group(struct model *m, const struct scenario *s)
{
    int count = s->partitions[ORDERS] - s->without_share_state;
    struct share_group_describe_response_topic assigned = {.topic_name = wire_str("secret.orders")};
    struct describe_share_group_offsets_response_topic state = {.topic_name = assigned.topic_name};
    FILL(assigned.partitions, count);
    FILL(state.partitions, count);
    for (int i = 0; i < count; i++) {
        assigned.partitions.items[i] = state.partitions.items[i].partition_index = i;
        state.partitions.items[i].start_offset = i == 1 ? -1 : END_OFFSET - 10;
        state.partitions.items[i].lag = i == 1 ? -1 : 0;
    }
    struct share_group_describe_response_group g = {.group_id = wire_str(WORKERS),
                                                    .group_state = wire_str("Stable"),
                                                    .assignor_name = wire_str("simple")};
    FILL(g.members, 3);
    for (int i = 0; i < 3; i++) {
        struct share_group_describe_response_member *member = &g.members.items[i];
        member->member_id = member->client_id =
            wire_str(arena_printf(&arena, "secret-worker-%d", i));
        member->client_host = wire_str("/10.0.0.7");
        *FILL(member->subscribed_topic_names, 1) = assigned.topic_name;
        *FILL(member->assignment.topic_partitions, 1) = assigned;
    }
    struct describe_share_group_offsets_response_group offsets = {.group_id = g.group_id,
                                                                  .topics = {&state, 1}};
    apply_share_groups(m, &(struct share_group_describe_response){.groups = {&g, 1}}, m->taken_ms);
    apply_share_offsets(m, &(struct describe_share_group_offsets_response){.groups = {&offsets, 1}},
                        m->taken_ms);
}

/* Shows a snapshot whose first group is the streams group, and whose second is the share group. */
static const struct model_group *show(struct scenario s)
{
    struct model *m = model_new();
    add_topics(m, &s);
    struct model_group *g = model_set_groups(m, 2);
    g[0].group = APP;
    g[0].type = "streams";
    g[1].group = WORKERS;
    g[1].type = "share";
    g[0].coordinator = g[1].coordinator = 1;
    model_sort(m);
    for (int poll = 0; poll < 2; poll++) {
        m->taken_ms = FIXTURE_NOW_MS - (poll == 0 ? s.observed_ms : 0);
        for (int i = 0; i < MODEL_PART_COUNT; i++) {
            m->parts[i] = (struct model_part){MODEL_READ, m->taken_ms, .error = NULL};
        }
        describe_streams_group(m, &s);
        describe_share_group(m, &s);
        model_derive(m);
        group_progress_update(m, &g[0], NULL);
        group_progress_update(m, &g[1], NULL);
    }
    model_freeze(m);
    ui_show(&ui, m);
    model_unref(m);
    arena_free(&arena);
    return g;
}

static void test_screens(void **state)
{
    (void)state;
    show(healthy);
    keys("5");
    check("group-types");
    keys("\namembers\n");
    check("streams-members");
    keys("atasks\n");
    check("streams-tasks");
    keys("atopology\n");
    check("streams-topology");
    keys("alag\n");
    assert_ptr_equal(ui_view(&ui)->ops, &view_group);
    keys("5j\n");
    check("share-group");
    keys("amembers\n");
    check("share-members");
    keys("d");
    assert_string_equal(ui_view(&ui)->scope.group, WORKERS);
    keys("5katopology\n");
    show((struct scenario){{300, 300, 200, 200, 1}, .state = "NotReady"});
    check("streams-not-ready");
    assert_int_equal(mismatches, 0);
}

static void test_tasks(void **state)
{
    (void)state;
    const struct model_group *g = show(healthy);
    const struct model_topology *t = g->topology;
    assert_int_equal(t->process_count, 2);
    assert_int_equal(t->task_count, 600);
    assert_int_equal(g->members[0].partition_count, 300);
    assert_int_equal(g->offset_count, 600);
    assert_string_equal(t->subtopologies[t->tasks[0].subtopology].id, "2");
    assert_int_equal(topology_task_lag(g, &t->tasks[0]).number, 40);
    assert_int_equal(topology_changelog_lag(&t->tasks[200]), MODEL_UNKNOWN);
    assert_int_equal(t->tasks[201].role, TASK_STANDBY);
    assert_int_equal(t->tasks[201].member, 1);
    assert_int_equal(topology_changelog_lag(&t->tasks[201]), 50);
    assert_null(g[0].obstacle);
    assert_null(g[1].obstacle);
    assert_int_equal(g[1].subscription_count, 1);
    assert_false(model_at_marker(&g[1], g[1].offsets));
}

static void test_reasons_for_not_being_ready(void **state)
{
    static const struct {
        int partitions[TOPIC_COUNT];
        int group;
        bool is_certain;
        const char *symptoms;
    } cases[] = {
        {{4, 0, 0, 0, 1}, 0, true, "source topic secret.refunds does not exist"},
        {{6, 6, 4, 4, 1}, 0, true, "internal topic " REPARTITION " has 4 partitions but needs 6"},
        {{4, 4, 4, 1, 1}, 0, true, "internal topic " CHANGELOG " has 1 partition but needs 4"},
        {{4, 3, 0, 0, 1},
         0,
         false,
         "source topic secret.refunds has 3 partitions but is read with a topic that has 4"},
        {{4, 4, 0, 0, 1}, 0, false, "internal topic " REPARTITION " does not exist (and 1 more)"},
        {{4, 4, 4, 4, 1}, 0, false, "the coordinator has not accepted the topology"},
        {{4, 4, 4, 4, 0},
         1,
         false,
         "topic secret.orders has 3 partitions with share state, out of 4"},
        {{0, 4, 4, 4, 1}, 1, false, "subscribed topic secret.orders does not exist"}};
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct model_cause cause;
        struct scenario s = {.state = "NotReady", cases[i].partitions[SHARE_STATE] == 0};
        memcpy(s.partitions, cases[i].partitions, sizeof s.partitions);
        assert_int_equal(group_obstacle_is_undecided(&show(s)[cases[i].group]),
                         !cases[i].is_certain);
        s.observed_ms = GROUP_MIN_OBSERVED_MS;
        const struct model_group *g = &show(s)[cases[i].group];
        assert_true(model_reason_of_group(MODEL_REASON_GROUP_BEHIND, g));
        assert_true(model_group_cause(g, &cause));
        assert_string_equal(cause.symptoms, cases[i].symptoms);
        s.state = "Empty";
        g = show(s);
        assert_int_not_equal(g->progress, MODEL_NOT_READY);
        assert_true(cases[i].group == 1 || (g->obstacle != NULL) == cases[i].is_certain);
    }
}

/* Returns the obstacle of an empty group with two subtopologies of three topics each. */
static const struct group_obstacle *obstacle_of(struct scenario s, struct topology_topic topics[6])
{
    struct subtopology subtopologies[] = {{"0", topics, 3}, {"1", topics + 3, 3}};
    struct model_topology topology = {.subtopologies = subtopologies, 2};
    struct model_group g = {.topology = &topology};
    s.state = "Empty";
    show(s);
    struct model *m = model_copy(ui.model);
    group_obstacle_update(m, &g);
    void *copy = g.obstacle == NULL ? NULL : arena_dup(&arena, g.obstacle, sizeof *g.obstacle);
    model_unref(m);
    return copy;
}

/* The remedy for a wrong partition count is to delete the topic, so it must not be a guess. */
static void test_partition_counts_that_cannot_be_derived(void **state)
{
    (void)state;
    /* With topology.optimization, a table's source is also its changelog. */
    struct topology_topic optimized[] = {
        {"secret.orders", TOPIC_SOURCE, 0, 0},           {"secret.refunds", TOPIC_SOURCE, 0, 0},
        {"secret.refunds", TOPIC_CHANGELOG, 0, 0},       {REPARTITION, TOPIC_SOURCE, 0, 0},
        {"secret.orders", TOPIC_REPARTITION_SINK, 0, 0}, {CHANGELOG, TOPIC_CHANGELOG, 0, 0}};
    assert_null(obstacle_of((struct scenario){.partitions = {4, 2, 4, 4, 1}}, optimized));
    /* The coordinator sizes a sink before a join narrows its writer's repartition topic (Kafka
     * 4.3.1's InternalTopicManager). Here, secret.orders stands for that sink. */
    struct topology_topic joined[] = {{"secret.refunds", TOPIC_SOURCE, 0, 0},
                                      {REPARTITION, TOPIC_REPARTITION_SOURCE, 0, 0},
                                      {"secret.orders", TOPIC_REPARTITION_SINK, 0, 0},
                                      {"secret.orders", TOPIC_REPARTITION_SOURCE, 0, 0},
                                      {REPARTITION, TOPIC_REPARTITION_SINK, 0, 0},
                                      {CHANGELOG, TOPIC_CHANGELOG, 0, 0}};
    assert_null(obstacle_of((struct scenario){.partitions = {4, 2, 2, 4, 1}}, joined));
    assert_int_equal(obstacle_of((struct scenario){.partitions = {4, 2, 2, 2, 1}}, joined)->kind,
                     OBSTACLE_PARTITION_COUNT);
    arena_free(&arena);
}

static void test_a_huge_topology_fails_only_its_group(void **state)
{
    (void)state;
    struct scenario s = healthy;
    s.repeated_sources = 5000;
    const struct model_group *g = show(s);
    assert_int_equal(g[0].members_state, MODEL_FAILED);
    assert_null(g[0].topology);
    assert_int_equal(g[1].member_count, 3);
}

static void test_a_share_group_depends_on_its_share_state(void **state)
{
    (void)state;
    show(healthy);
    struct outage outage = outage_of(ui.model, (const int32_t[]){2}, 1);
    struct outage_report report = outage_report_of(&outage, &arena);
    assert_int_equal(report.group_count, 1);
    assert_string_equal(report.groups->name, WORKERS);
    arena_free(&arena);

    struct model *m = model_copy(ui.model);
    m->brokers[1].alive = false;
    model_derive(m);
    assert_false(m->groups[0].in_outage);
    assert_true(m->groups[1].in_outage);
    model_unref(m);
}

static void test_recording_and_redaction(void **state)
{
    (void)state;
    const struct scenario scenarios[] = {healthy, {{4, 0, 0, 0, 1}, .state = "NotReady"}};
    for (int i = 0; i < 2; i++) {
        struct bytes encoded = {0};
        const struct model *decoded = NULL;
        const struct model_group *original = show(scenarios[i]);
        const struct model *redacted = redact(ui.model, (uint8_t[REDACT_SALT_BYTES]){1});
        recording_encode(redacted, &encoded);
        assert_null(memmem(encoded.data, encoded.size, "secret", 6));
        assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_NONE);
        const struct model_group *g = &decoded->groups[decoded->groups->topology == NULL];
        assert_int_equal(g->topology->task_count, original->topology->task_count);
        assert_int_equal(g->progress, original->progress);
        assert_true(i == 0 ? topology_task_lag(g, g->topology->tasks).number == 40
                           : g->obstacle->kind == OBSTACLE_MISSING_SOURCE);
        model_unref(decoded);

        struct model *damaged = model_copy(ui.model);
        damaged->groups->obstacle = NULL;
        damaged->groups->topology->subtopology_count = 1;
        model_freeze(damaged);
        encoded.size = 0;
        recording_encode(damaged, &encoded);
        assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_CORRUPT);
        model_unref(damaged);
        model_unref(redacted);
        bytes_free(&encoded);
    }
}

static int run_screens(const char *name)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_setup_teardown(test_screens, start, stop)};
    return cmocka_run_group_tests_name(name, tests, NULL, NULL);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_tasks, start, stop),
        cmocka_unit_test_setup_teardown(test_reasons_for_not_being_ready, start, stop),
        cmocka_unit_test_setup_teardown(test_partition_counts_that_cannot_be_derived, start, stop),
        cmocka_unit_test_setup_teardown(test_a_huge_topology_fails_only_its_group, start, stop),
        cmocka_unit_test_setup_teardown(test_a_share_group_depends_on_its_share_state, start, stop),
        cmocka_unit_test_setup_teardown(test_recording_and_redaction, start, stop),
    };
    return cmocka_run_group_tests(tests, NULL, NULL) + screen_fixture_run(run_screens);
}
