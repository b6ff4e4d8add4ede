/* Tests the health, the recording and the skip plan for the damage that DescribeLogDirs reports. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "common/wire/messages/describe_log_dirs.h"
#include "console/core/engine/action.h"
#include "console/core/model/derive.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/storage/damage.h"
#include "console/core/text/causes.h"
#include "console/core/text/gaps.h"
#include "console/features/partitions/kinds.h"
#include "tests/support/test_main.h"

enum { BROKERS = 3, MAX_RANGES = 10, NOW_MS = 1000, LEADER = 2 };

struct report {
    int32_t broker; /* 0 ends the list. */
    enum damage_state state;
    int64_t first_offset;
    int64_t next_offset;
};

struct cluster {
    struct report reports[MAX_RANGES];
    const char *topic; /* "orders" if NULL. */
    int32_t down;
    int64_t unlisted;
    int32_t conflicts; /* On each broker that does not lead. */
    bool is_remote;
    bool is_apache_kafka;
    bool has_transactions;
    int64_t elapsed_ms;
};

static void report_dirs(struct model *m, const struct cluster *c, int32_t broker)
{
    struct describe_log_dirs_response_damaged_range ranges[MAX_RANGES];
    struct describe_log_dirs_response_integrity integrity = {.damaged_ranges = {ranges, 0},
                                                             .unlisted_count = c->unlisted,
                                                             .scrub_enabled = true,
                                                             .scrub_checked_bytes = 30,
                                                             .scrub_total_bytes = 120};
    integrity.conflict_count = broker == LEADER ? 0 : c->conflicts;
    integrity.conflict_topic = wire_str(m->topics[0].name);
    integrity.conflict_first_offset = 100;
    integrity.conflict_next_offset = 200;
    for (const struct report *r = c->reports; r->broker != 0; r++) {
        if (r->broker == broker) {
            ranges[integrity.damaged_ranges.count++] =
                (struct describe_log_dirs_response_damaged_range){
                    .topic = wire_str(m->topics[0].name),
                    .state = (int8_t)r->state,
                    .first_offset = r->first_offset,
                    .next_offset = r->next_offset,
                    .segment_offset = c->is_remote ? -1 : 0};
        }
    }
    struct describe_log_dirs_response_result dir = {.log_dir = wire_str("/data"),
                                                    .total_bytes = -1,
                                                    .integrity =
                                                        c->is_apache_kafka ? NULL : &integrity};
    apply_log_dirs(m, broker, &(struct describe_log_dirs_response){.results = {&dir, 1}},
                   NOW_MS + c->elapsed_ms);
}

static const struct model *observe(const struct cluster *c)
{
    struct model *m = model_new();
    model_set_brokers(m, BROKERS);
    model_set_topics(m, c->has_transactions ? 2 : 1)->name = c->topic ? c->topic : "orders";
    if (c->has_transactions) {
        m->topics[1].name = "__transaction_state";
        m->topics[1].internal = true;
    }
    struct model_partition *p = model_set_partitions(m, m->topics, 1);
    m->topics[0].internal = strcmp(m->topics[0].name, "__consumer_offsets") == 0;
    p->leader = LEADER;
    model_set_replicas(m, p, BROKERS);
    for (int i = 0; i < BROKERS; i++) {
        m->brokers[i].id = i + 1;
        m->brokers[i].alive = i + 1 != c->down;
        p->replicas[i].broker = (i + 1) % BROKERS + 1;
        p->replicas[i].in_sync = true;
    }
    for (int32_t broker = 1; broker <= BROKERS; broker++) {
        report_dirs(m, c, broker);
    }
    m->parts[MODEL_CLUSTER] = m->parts[MODEL_CONFIGS] = m->parts[MODEL_LOG_DIRS];
    model_freeze(m);
    return m;
}

static void assert_contains(const char *text, const char *part)
{
    if (strstr(text, part) == NULL) {
        fail_msg("\"%s\" is not in \"%s\"", part, text);
    }
}

static const struct gap_scope damage_scope = {.needs = NEEDS_DAMAGE, .broker = MODEL_NO_BROKER};

static void test_health(void **state)
{
    (void)state;
    static const struct {
        struct cluster cluster;
        enum model_health health;
        const char *text;
        const char *remedy;
    } cases[] = {
        {{.reports = {{3, DAMAGE_REPAIRING, 7, 8}}},
         MODEL_HEALTH_WARNING,
         "orders-0 is damaged at offset 7 on broker 3: being repaired",
         "check the disk"},
        {{.reports = {{1, DAMAGE_REPAIRING, 0, 5}, {2, DAMAGE_SOURCE_UNAVAILABLE, 10, 20}}},
         MODEL_HEALTH_CRITICAL,
         "orders-0 is damaged at offsets 10-19 on broker 2: a replica that may have",
         "online"},
        {{.reports = {{1, DAMAGE_NO_COPY, 10, 20}, {3, DAMAGE_NO_COPY, 10, 20}}},
         MODEL_HEALTH_CRITICAL,
         "orders-0 is damaged at offsets 10-19 on brokers 1, 3: no replica has an intact copy",
         "barnabas partition skip-damage orders-0 10"},
        {{.reports = {{1, DAMAGE_NO_COPY, 10, 20}}, .topic = "__remote_log_metadata"},
         MODEL_HEALTH_CRITICAL,
         "no replica has an intact copy",
         "delete the records before offset 20"},
        {{.reports = {{2, DAMAGE_NO_COPY, 10, 20}}, .is_remote = true},
         MODEL_HEALTH_CRITICAL,
         "orders-0 is damaged at offsets 10-19 in remote storage",
         "restore the objects"},
        {{.conflicts = 2},
         MODEL_HEALTH_CRITICAL,
         "orders-0 lacks committed records: broker 1 keeps offsets 100-199 and does not replicate; "
         "3 more",
         "\"A follower has records that its leader lacks\" in repair.md"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct model_cause causes[MODEL_MAX_CAUSES];
        char text[TEXT_MAX];
        const struct model *m = observe(&cases[i].cluster);
        assert_int_equal(model_evaluate_health(m), cases[i].health);
        assert_true(model_causes(m, causes) > 0);
        assert_contains(model_cause_text(causes, text), cases[i].text);
        assert_contains(causes->remedy, cases[i].remedy);
        model_unref(m);
    }
}

static void test_many_ranges_are_counted(void **state)
{
    (void)state;
    struct cluster c = {.unlisted = 1};
    struct model_cause causes[MODEL_MAX_CAUSES];
    for (int64_t i = 0; i < MAX_RANGES - 1; i++) {
        c.reports[i] = (struct report){1, DAMAGE_NO_COPY, 2 * i, 2 * i + 1};
    }
    const struct model *m = observe(&c);
    assert_true(model_causes(m, causes) >= MODEL_MAX_DAMAGE_CAUSES);
    assert_string_equal(causes[MODEL_MAX_DAMAGE_CAUSES - 1].what,
                        "other ranges damaged beyond repair: 4 or more");
    assert_int_equal(gaps_find(m, &damage_scope).counts[GAP_INCOMPLETE], 1);
    model_unref(m);
}

static void test_apache_kafka_is_unknown(void **state)
{
    (void)state;
    const struct model *m = observe(&(struct cluster){.is_apache_kafka = true});
    const struct dir_integrity *v = damage_integrity_of(m->brokers[0].dirs);
    assert_false(model_known(v->found_count) || model_known(damage_scrub_percent(v)));
    assert_int_equal(gaps_find(m, &damage_scope).counts[GAP_INCOMPLETE], 0);
    assert_true(gaps_find(m, &damage_scope).counts[GAP_NOT_CHECKED] > 0);
    assert_int_equal(model_evaluate_health(m), MODEL_HEALTH_OK);
    model_unref(m);
}

static void test_redacted_recording(void **state)
{
    (void)state;
    const struct model *m =
        observe(&(struct cluster){.reports = {{2, DAMAGE_NO_COPY, 10, 20}}, .conflicts = 1});
    const struct model *redacted = redact(m, (uint8_t[REDACT_SALT_BYTES]){0});
    const struct model *decoded = NULL;
    struct bytes encoded = {0};
    recording_encode(redacted, &encoded);
    assert_int_equal(recording_decode(encoded.data, encoded.size, &decoded), ERR_NONE);
    const struct damaged_range *r = damage_next(decoded, &(struct damage_cursor){0});
    assert_true(r->broker == 2 && r->first_offset == 10 && r->next_offset == 20);
    assert_string_equal(r->topic, decoded->topics[0].name);
    assert_string_equal(damage_next(m, &(struct damage_cursor){0})->topic, "orders");
    assert_int_equal(decoded->counted[MODEL_REASON_UNREPAIRABLE], 1);
    assert_int_equal(decoded->counted[MODEL_REASON_CONFLICT], 2);
    assert_string_equal(decoded->brokers[0].dirs->integrity->conflicts.topic, r->topic);
    assert_int_equal(damage_scrub_percent(decoded->brokers[0].dirs->integrity), 25);
    bytes_free(&encoded);
    model_unref(decoded);
    model_unref(redacted);
    model_unref(m);
}

static void open_skip(struct action *a, const struct cluster *c, const char *offset)
{
    struct action_spec spec;
    struct err_text text;
    const struct model *m = observe(c);
    const char *const args[] = {TEXT_FORMAT("%s-0", m->topics[0].name), offset};
    assert_int_equal(
        action_parse(&spec, &action_skip_damage, args, offset == NULL ? 1 : 2, 0, NULL, &text),
        ERR_NONE);
    assert_int_equal(action_open(a, m, "localhost:9092", &spec, &text), ERR_NONE);
    model_unref(m);
}

#define LOST(broker)                                                                               \
    {                                                                                              \
        broker, DAMAGE_NO_COPY, 10, 20                                                             \
    }

static const struct {
    struct cluster cluster;
    const char *offset;
    int32_t target; /* 0 if the skip is refused. */
    const char *preview;
} plans[] = {
    {{.reports = {LOST(1), LOST(2), LOST(3)}}, NULL, LEADER, "offsets 10-19: at most 10 records"},
    {{.reports = {LOST(2), {3, DAMAGE_NO_COPY, 12, 15}}}, "14", 3, "at most 3 records"},
    {{.reports = {LOST(2)}}, "19", 2, "broker 3 was asked and has no copy"},
    {{.reports = {LOST(2)}}, "20", 0, "no running replica reports damage at this offset"},
    {{.reports = {LOST(2), {2, DAMAGE_NO_COPY, 30, 31}}}, NULL, 0, "Add an offset"},
    {{.reports = {LOST(2), {2, DAMAGE_NO_COPY, 30, 31}}}, "30", 2, "offset 30: at most 1 record "},
    {{.reports = {LOST(2), {1, DAMAGE_REPAIRING, 15, 25}}}, "10", 0, "broker 1 is repairing"},
    {{.reports = {{2, DAMAGE_SOURCE_UNAVAILABLE, 10, 20}}, .down = 3},
     NULL,
     2,
     "Offline broker 3 may have an intact copy"},
    {{.reports = {{2, DAMAGE_SOURCE_UNAVAILABLE, 10, 20}}}, NULL, 2, "cannot reach a replica"},
    {{.reports = {LOST(3)}, .down = 3}, NULL, 0, "no running replica reports damage"},
    {{.reports = {LOST(2)}, .has_transactions = true}, NULL, 2, "transaction markers"},
    {{.reports = {LOST(2)}, .topic = "__consumer_offsets"}, NULL, 2, "coordinator state"},
    {{.reports = {LOST(2)}, .topic = "__remote_log_metadata"}, NULL, 2, "before offset 20"},
    {{.is_apache_kafka = true}, NULL, 0, "Apache Kafka does not report"},
};

static void test_plans(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof plans / sizeof *plans; i++) {
        struct action a = {0};
        struct bytes preview = {0};
        open_skip(&a, &plans[i].cluster, plans[i].offset);
        for (int k = 0; k < a.plan.detail_count; k++) {
            bytes_printf(&preview, "%s\n", a.plan.details[k].text);
        }
        bytes_append(&preview, a.plan.notice, strlen(a.plan.notice) + 1);
        assert_contains((const char *)preview.data, plans[i].preview);
        assert_int_equal(a.plan.possible ? ((const struct damaged_range *)a.plan.rows->data)->broker
                                         : 0,
                         plans[i].target);
        assert_false(action_reversible(&a));
        bytes_free(&preview);
        action_free(&a);
    }
}

static void show(struct action *a, struct cluster c, int64_t elapsed_ms)
{
    c.elapsed_ms = elapsed_ms;
    const struct model *m = observe(&c);
    action_on_snapshot(a, m);
    model_unref(m);
}

static void test_spellings_of_the_partition(UNUSED void **state)
{
    static const struct {
        const char *args[2];
        int count;
        bool is_possible;
    } cases[] = {{{"logs-1-0"}, 1, true},
                 {{"logs-1-0", "12"}, 2, true},
                 {{"logs-1:0", "12"}, 2, true},
                 {{"logs-1-0", "0"}, 2, false}};
    const struct model *m = observe(&(struct cluster){.reports = {LOST(2)}, .topic = "logs-1"});
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct action a = {0};
        struct action_spec spec;
        struct err_text text;
        assert_int_equal(
            action_parse(&spec, &action_skip_damage, c->args, c->count, 0, NULL, &text), ERR_NONE);
        assert_int_equal(action_open(&a, m, "localhost:9092", &spec, &text), ERR_NONE);
        assert_int_equal(a.plan.possible, c->is_possible);
        action_free(&a);
    }
    model_unref(m);
}

static void test_skip_waits_for_every_replica(void **state)
{
    (void)state;
    const struct cluster before = {.reports = {LOST(1), LOST(2)}};
    const struct cluster after = {.reports = {LOST(1)}};
    for (int repairs = 0; repairs < 2; repairs++) {
        struct action a = {0};
        open_skip(&a, &before, NULL);
        action_confirm(&a, NOW_MS + 1);
        assert_true(action_submit_name(&a, "orders-0", NOW_MS + 1));
        show(&a, before, 2);
        action_sent(&a);
        action_on_response(&a, &(struct action_response){0}, NOW_MS + 3);
        show(&a, after, 4);
        assert_int_equal(a.state, ACTION_VERIFYING);
        show(&a, repairs ? (struct cluster){0} : after, 5 + ACTION_VERIFY_TIMEOUT_MS);
        assert_int_equal(a.state, ACTION_OUTCOME);
        assert_int_equal(a.result, repairs ? ACTION_DONE : ACTION_PARTIAL);
        assert_contains(a.headline, repairs ? "Skipped offsets 10-19" : "broker 1 still reports");
        action_free(&a);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_health),
        cmocka_unit_test(test_many_ranges_are_counted),
        cmocka_unit_test(test_apache_kafka_is_unknown),
        cmocka_unit_test(test_redacted_recording),
        cmocka_unit_test(test_plans),
        cmocka_unit_test(test_spellings_of_the_partition),
        cmocka_unit_test(test_skip_waits_for_every_replica),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
