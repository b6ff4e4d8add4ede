/* Tests the judgement of failure evidence. The expected values follow the rules in
 * broker/controller/brokers/evidence.h. */
#include "broker/controller/brokers/evidence.h"
#include "common/base/mem.h"
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { BROKER = 1, CONTROLLER = 100 };

/* The time is 0, so earlier times are negative. */
static const struct evidence_observer observer = {.session_timeout_ms = 9000,
                                                  .unresponsive_timeout_ms = 2000};
static const struct evidence_scope whole_broker = {.leader = -1};
static const struct image_broker active = {.id = BROKER, .log_dir_count = 2};

#define HEARD .is_heard = true, .connected = true

static void broker_is_silent_after_half_of_a_timeout(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        struct evidence evidence;
        bool follows_outage;
        unsigned faults;
    } rows[] = {
        {"recent heartbeat", {HEARD, .last_heartbeat_ms = -4499}, true, 0},
        {"late heartbeat", {HEARD, .last_heartbeat_ms = -4500}, false, FAULT_SILENT},
        {"stalled controller", {HEARD, .last_heartbeat_ms = -8000, .stalled_ms = 4000}, false, 0},
        {"closed connection", {.is_heard = true}, false, FAULT_SILENT},
        {"new controller", {0}, false, 0},
        {"new controller after an outage", {0}, true, FAULT_SILENT},
        {"recent ping",
         {HEARD, .last_heartbeat_ms = -2000, .last_ping_ms = -1000, .ping_timeout_ms = 2000},
         false,
         0},
        {"late ping",
         {HEARD, .last_heartbeat_ms = -2000, .last_ping_ms = -1001, .ping_timeout_ms = 2000},
         false,
         FAULT_SILENT},
        {"late ping, new heartbeat",
         {HEARD, .last_heartbeat_ms = 0, .last_ping_ms = -1001, .ping_timeout_ms = 2000},
         false,
         0},
        {"broker without pings",
         {HEARD, .last_heartbeat_ms = -2000, .last_ping_ms = -1001, .ping_timeout_ms = 0},
         false,
         0},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct evidence_observer judge = observer;
        judge.follows_outage = rows[i].follows_outage;
        if (evidence_judge(&rows[i].evidence, &active, &judge, whole_broker) != rows[i].faults) {
            fail_msg("%s", rows[i].name);
        }
        judge.is_local = true;
        assert_int_equal(evidence_judge(&rows[i].evidence, &active, &judge, whole_broker), 0);
    }
}

static void report_counts_only_for_its_subject(void **state)
{
    (void)state;
    struct uuid reported = uuid_from_number(1000);
    struct uuid other = uuid_from_number(1001);
    const struct {
        const char *name;
        enum fault_kind kind;
        int32_t log_dir_count;
        struct evidence_scope scope;
        bool counts;
    } rows[] = {
        {"unresponsive", FAULT_UNRESPONSIVE, 2, {&other, 3}, true},
        {"hung metadata log", FAULT_HUNG_METADATA, 2, {&other, 3}, true},
        {"same directory", FAULT_HUNG_DIRECTORY, 2, {&reported, -1}, true},
        {"other directory", FAULT_HUNG_DIRECTORY, 2, {&other, 2}, false},
        {"any directory", FAULT_HUNG_DIRECTORY, 2, {NULL, -1}, true},
        {"all directories hang", FAULT_HUNG_DIRECTORY, 1, {&other, -1}, true},
        {"same leader", FAULT_BROKEN_LINK, 2, {&other, 2}, true},
        {"other leader", FAULT_BROKEN_LINK, 1, {&reported, 3}, false},
        {"no leader", FAULT_BROKEN_LINK, 2, {NULL, -1}, false},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct fault_report report = {rows[i].kind, BROKER, reported, 2};
        struct evidence evidence = {HEARD, .reports = &report, .report_count = 1};
        struct image_broker broker = {.log_dir_count = rows[i].log_dir_count};
        unsigned faults = evidence_judge(&evidence, &broker, &observer, rows[i].scope);
        if (faults != (rows[i].counts ? rows[i].kind : 0)) {
            fail_msg("%s: faults %u", rows[i].name, faults);
        }
    }
}

static void registration_decides_whether_broker_is_active(void **state)
{
    (void)state;
    struct evidence evidence = {HEARD};
    struct image_broker fenced = {.fenced = true};
    struct image_broker stopping = {.in_controlled_shutdown = true};
    assert_int_equal(evidence_judge(&evidence, &fenced, &observer, whole_broker), FAULT_INACTIVE);
    assert_int_equal(evidence_judge(&evidence, &stopping, &observer, whole_broker), FAULT_INACTIVE);
    assert_int_equal(evidence_judge(NULL, NULL, &observer, whole_broker),
                     FAULT_INACTIVE | FAULT_SILENT);
}

static void reporter_withdraws_only_its_own_reports(void **state)
{
    (void)state;
    struct evidence evidence = {HEARD};
    evidence_add(&evidence, (struct fault_report){.kind = FAULT_HUNG_METADATA, .reporter = BROKER});
    evidence_add(&evidence,
                 (struct fault_report){.kind = FAULT_UNRESPONSIVE, .reporter = CONTROLLER});
    assert_int_equal(evidence_judge(&evidence, &active, &observer, whole_broker),
                     FAULT_HUNG_METADATA | FAULT_UNRESPONSIVE);
    assert_true(evidence_withdraw(&evidence, BROKER));
    assert_false(evidence_withdraw(&evidence, BROKER));
    assert_int_equal(evidence_judge(&evidence, &active, &observer, whole_broker),
                     FAULT_UNRESPONSIVE);
    mem_free(evidence.reports);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(broker_is_silent_after_half_of_a_timeout),
        cmocka_unit_test(report_counts_only_for_its_subject),
        cmocka_unit_test(registration_decides_whether_broker_is_active),
        cmocka_unit_test(reporter_withdraws_only_its_own_reports),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
