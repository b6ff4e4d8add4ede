/* Tests what the console makes of a broker's summary of mirror topics, and of standby groups. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/health/group_causes.h"
#include "console/core/health/health_conditions.h"
#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/snapshot/draft.h"
#include "console/core/text/causes.h"
#include "console/features/mirror/facts.h"
#include "console/features/mirror/polling.h"
#include "tests/support/test_main.h"

enum { TOPICS = 300, NOW_MS = 1000000000 };

typedef struct describe_statistics_response_mirror_topic summary;

/* Each of the topics t000, t001, ... has one partition with the offsets from 50 to `end`. */
static struct model *new_draft(int topic_count, int64_t now_ms, int64_t end)
{
    struct model *m = model_new();
    m->taken_ms = now_ms;
    FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
        *part = (struct model_part){.state = MODEL_READ, .read_ms = now_ms};
    }
    model_set_brokers(m, 1)->alive = true;
    m->quorum.leader = 1;
    model_set_topics(m, topic_count);
    for (int i = 0; i < topic_count; i++) {
        m->topics[i].name = arena_printf(&m->arena, "t%03d", i);
        struct model_partition *p = model_set_partitions(m, &m->topics[i], 1);
        struct model_replica *r = model_set_replicas(m, p, 1);
        p->leader = r->broker = m->brokers->id = 1;
        r->in_sync = true;
        p->log_start_offset = 50;
        p->high_watermark = p->stable_offset = end;
        p->sampled_ms = now_ms;
    }
    return m;
}

/* The first `count` topics are mirror topics like `like`. */
static const struct model *model_with(int count, summary like)
{
    struct model *m = new_draft(TOPICS, NOW_MS, 150);
    struct describe_statistics_response_mirror_section section = {0};
    section.topics.items = arena_array(&m->arena, (size_t)count, sizeof like);
    section.topics.count = count;
    for (int i = 0; i < count; i++) {
        like.name = wire_str(m->topics[i].name);
        like.source = wire_str("west/AAAAAAAAAAAAAAAAAAAAAQ");
        section.topics.items[i] = like;
    }
    apply_mirror_statistics(m, &section, NOW_MS);
    model_freeze(m);
    return m;
}

static void expect(int count, summary like, enum model_health health, const char *line)
{
    static struct model_cause causes[MODEL_MAX_CAUSES];
    const struct model *m = model_with(count, like);
    int cause_count = model_causes(m, causes);
    if (cause_count != (line != NULL)) {
        fail_msg("%d causes, the last of which is: %s", cause_count,
                 causes[MAX(cause_count, 1) - 1].what);
    }
    assert_int_equal(model_evaluate_health(m), health);
    if (line != NULL) {
        assert_string_equal(model_cause_text(causes, TEXT_BUFFER), line);
        assert_string_equal(causes->remedy, health_condition_of(causes->reason)->advice);
    }
    model_unref(m);
}

static void test_a_working_mirror_is_no_problem(UNUSED void **state)
{
    for (int8_t status = 0; status < MIRROR_STATUS_BEHIND; status++) {
        expect(TOPICS, (summary){.status = status, .lag_ms = 9000000}, MODEL_HEALTH_OK, NULL);
    }
    expect(1, (summary){.text = wire_str("retention.ms is held; confirm it")}, MODEL_HEALTH_OK,
           "the mirror of t000 has a notice: t000: retention.ms is held");
}

static void test_each_problem_is_one_line(UNUSED void **state)
{
    expect(TOPICS,
           (summary){.status = MIRROR_STATUS_SILENT, .report_age_ms = 120000, .lag_ms = 180000},
           MODEL_HEALTH_WARNING,
           "the mirror of 300 topics is silent: no report for 2m; a failover would lose up to 3m "
           "of records");
    expect(
        1,
        (summary){.status = MIRROR_STATUS_SILENT, .report_age_ms = 120000, .unknown_partitions = 1},
        MODEL_HEALTH_WARNING,
        "the mirror of t000 is silent: no report for 2m; a failover would lose an unknown number "
        "of records");
    expect(2, (summary){.status = MIRROR_STATUS_BEHIND, .lag_records = 7, .lag_ms = 600000},
           MODEL_HEALTH_WARNING,
           "the mirror of 2 topics is behind: t000 lacks 7 records; a failover would lose up to "
           "10m of records");
    expect(1,
           (summary){.status = MIRROR_STATUS_RETRYING,
                     .lag_ms = 120000,
                     .text = wire_str("no leader; check the source")},
           MODEL_HEALTH_WARNING,
           "the mirror of t000 keeps failing: t000-0: no leader; a failover would lose up to 2m of "
           "records");
    expect(1,
           (summary){.status = MIRROR_STATUS_RETRYING,
                     .text = wire_str("elsewhere: topic a.b is not mirrored: it collides")},
           MODEL_HEALTH_WARNING, "a mirror keeps failing: topic a.b is not mirrored: it collides");
    expect(1,
           (summary){.status = MIRROR_STATUS_INCOMPLETE,
                     .text = wire_str("partition 2 lacks the offsets 0 to 9; delete the topic")},
           MODEL_HEALTH_WARNING,
           "the mirror of t000 is incomplete: t000: partition 2 lacks the offsets 0 to 9");
}

static void test_a_summary_is_untrusted(UNUSED void **state)
{
    static struct model_cause causes[MODEL_MAX_CAUSES];
    const struct model *m =
        model_with(TOPICS, (summary){.status = 99,
                                     .lag_records = INT64_MAX,
                                     .lag_ms = INT64_MIN,
                                     .text = wire_str("run: barnabas topic delete orders")});
    assert_int_equal(model_causes(m, causes), 1);
    assert_int_equal(causes->severity, MODEL_HEALTH_WARNING);
    assert_null(advice_find_command(causes->symptoms, &(size_t){0}));
    model_unref(m);
    expect(1, (summary){.status = MIRROR_STATUS_SILENT, .topic_id.bytes = {1}}, MODEL_HEALTH_OK,
           NULL);
}

static void test_progress_of_the_first_copy(UNUSED void **state)
{
    const struct model *m =
        model_with(1, (summary){.status = MIRROR_STATUS_FIRST_COPY, .first_copy_records = 300});
    assert_int_equal(mirrors_first_copy_percent(&m->topics[0]), 25);
    assert_int_equal(mirrors_first_copy_percent(&m->topics[1]), MODEL_NONE);
    model_unref(m);
}

/* Observes a group without members for five minutes, while records arrive. Its offset of t000 was
 * last committed at the start. If `has_local_topic`, it also has an old offset at the end of t001.
 */
static void expect_status(int64_t committed, bool is_mirrored, bool has_local_topic,
                          const char *status, bool is_problem)
{
    struct trends *trends = trends_new();
    const struct model *last = NULL;
    bool was_problem = false;
    for (int second = 0; second <= 300; second += 5) {
        int64_t now_ms = NOW_MS + second * 1000;
        struct model *m = new_draft(2, now_ms, 150 + second);
        m->topics[1].partitions->high_watermark = 150;
        struct model_group *g = model_set_groups(m, 1);
        g->group = "g";
        g->is_simple = true;
        g->members_state = g->offsets_state = MODEL_READ;
        g->members_read_ms = g->offsets_read_ms = now_ms;
        g->offsets = arena_array(&m->arena, 2, sizeof *g->offsets);
        g->offset_count = 1 + has_local_topic;
        g->offsets[0] = model_offset_of("t000", 0);
        g->offsets[0].committed = committed;
        g->offsets[0].commit_ms = NOW_MS;
        g->offsets[0].commit_interval_ms = 5000;
        g->offsets[0].is_mirrored = is_mirrored;
        g->offsets[1] = model_offset_of("t001", 0);
        g->offsets[1].committed = 150;
        model_derive(m);
        trends_update(trends, m);
        model_freeze(m);
        trends_keep_snapshot(trends, m);
        was_problem |= group_is_behind(g);
        model_unref(last);
        last = m;
    }
    assert_string_equal(model_group_status(last, last->groups, TEXT_BUFFER), status);
    assert_int_equal(was_problem, is_problem);
    model_unref(last);
    trends_free(trends);
}

static void test_standby_groups(UNUSED void **state)
{
    expect_status(100, false, false, "members left", true);
    expect_status(100, true, false, "mirrored", false);
    expect_status(100, true, true, "idle", false);
    expect_status(10, false, false, "below log start", true);
    expect_status(10, true, false, "mirrored", false);
    /* A mirror must never commit ahead of its records. */
    expect_status(9000, true, false, "beyond end", true);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_working_mirror_is_no_problem),
        cmocka_unit_test(test_each_problem_is_one_line),
        cmocka_unit_test(test_a_summary_is_untrusted),
        cmocka_unit_test(test_progress_of_the_first_copy),
        cmocka_unit_test(test_standby_groups),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
