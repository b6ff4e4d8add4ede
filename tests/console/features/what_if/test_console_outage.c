/* Tests the prediction of outages, and the rules of a rolling restart that build on it. The
 * expected elections follow PartitionChangeBuilder in Kafka 4.3.1. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include "console/core/health/client_failures.h"
#include "console/core/model/derive.h"
#include "console/core/prediction/outage_report.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/fields.h"
#include "console/core/snapshot/links.h"
#include "console/core/text/causes.h"
#include "console/features/restart/restart_command.h"
#include "console/features/what_if/outage_text.h"
#include "tests/support/test_main.h"

enum { NOW_MS = 1000000 };

/* Returns brokers 1 to 6 in racks a, b, c, a, b, c, of which 1 to 3 are voters, and one partition.
 * `replicas` has a digit for each, which a letter may follow: (o)ut of sync, (e)ligible, being
 * (a)dded or being (r)emoved. The first one leads. */
static struct model *new_cluster(const char *replicas, int64_t min_isr)
{
    static const char *const racks[] = {"a", "b", "c"};
    struct model *m = model_new();
    struct model_broker *b = model_set_brokers(m, 6);
    m->quorum = (struct model_quorum){
        .leader = 2, .nodes = arena_array(&m->arena, 3, sizeof *m->quorum.nodes), .node_count = 3};
    for (int i = 0; i < 6; i++) {
        b[i].id = i + 1;
        b[i].rack = racks[i % 3];
        b[i].alive = true;
        m->quorum.nodes[i % 3] = (struct model_voter){
            .node = i % 3 + 1, .voter = true, .last_fetch_ms = NOW_MS, .last_caught_ms = NOW_MS};
    }
    for (int i = 0; i < MODEL_PART_COUNT; i++) {
        m->parts[i] = (struct model_part){.state = MODEL_READ, .read_ms = NOW_MS};
    }
    m->taken_ms = NOW_MS;
    struct model_topic *t = model_set_topics(m, 1);
    struct model_partition *p = model_set_partitions(m, t, 1);
    struct model_replica *r = model_set_replicas(m, p, (int)strlen(replicas));
    t->name = "t";
    t->min_insync = min_isr;
    p->leader = replicas[0] - '0';
    p->replica_count = 0;
    for (const char *c = replicas; *c != '\0'; c++) {
        if (*c <= '9') {
            r[p->replica_count].broker = *c - '0';
            r[p->replica_count].in_sync = c[1] <= '9' || c[1] == 'r';
            r[p->replica_count].eligible = c[1] == 'e';
            r[p->replica_count].adding = c[1] == 'a';
            r[p->replica_count++].removing = c[1] == 'r';
        }
    }
    return m;
}

/* Frees `m`. `expected` is "EFFECT: REMEDY", or "" if the partition is not affected. */
static void check_report(struct model *m, const char *ids, const char *expected)
{
    struct arena arena = {0};
    struct outage o;
    char text[TEXT_MAX] = "";
    model_freeze(m);
    assert_int_equal(outage_select(m, NULL, ids, &arena, &o, NULL), ERR_NONE);
    struct outage_report r = outage_report_of(&o, &arena);
    if (r.partition_count > 0) {
        const struct outage_partition_risk *risk = r.partitions;
        text_add(text, "%s: %s", outage_effect_name(risk->predicted.effect),
                 risk->advice == NULL ? "" : risk->advice);
        outage_ids_text(risk->replicas, risk->replica_count, text);
    }
    assert_string_equal(text, expected);
    assert_int_equal(r.verdict.safety,
                     expected[0] != '\0' || o.loses_quorum ? OUTAGE_UNSAFE : OUTAGE_SAFE);
    if (o.node_count == 1) {
        assert_string_equal(outage_judge_broker(m, model_find_broker(m, o.nodes[0])).why,
                            r.verdict.why);
    }
    arena_free(&arena);
    model_unref(m);
}

/* Gives every node a report, in which only `link` does not work. */
static void set_links(struct model *m, struct model_link link)
{
    m->link_report_count = m->broker_count;
    m->link_reports = fields_new(&m->arena, &link_report_fields, m->broker_count);
    link.address = "h:1";
    link.probed_ms = NOW_MS;
    for (int i = 0; i < m->broker_count; i++) {
        m->link_reports[i] =
            (struct link_report){.node = i + 1,
                                 .state = LINKS_READ,
                                 .problems = arena_dup(&m->arena, &link, sizeof link),
                                 .problem_count = link.from == i + 1};
    }
}

static void test_links_decide_restarts(void **state)
{
    enum peer { UP, DOWN, RESTARTED, OLDER, UNREPORTED, HIDDEN };
    static const struct {
        int from, to;
        bool is_controller;
        enum link_state state;
        enum peer peer;
        int lost;
        const char *verdict;
        int broken_count;
    } cases[] = {
        {1, 3, true, LINK_SILENT, UP, 2, "no: quorum loss", 1},
        {1, 3, true, LINK_SILENT, UP, 1, "yes", 1},
        {4, 3, true, LINK_LOGIN, UP, 2, "no: link down", 1},
        {4, 3, true, LINK_LOGIN, UP, 1, "yes", 1},
        {4, 3, true, LINK_LOGIN, UP, 4, "yes", 1},
        {4, 2, true, LINK_LOGIN, UP, 4, "no: cannot rejoin", 1},
        {5, 6, false, LINK_CERTIFICATE, UP, 5, "no: cannot rejoin", 1},
        {5, 6, false, LINK_NAME, UP, 4, "no: 1 at min ISR", 1},
        {5, 6, false, LINK_NAME, UP, 6, "yes", 1},
        {4, 6, false, LINK_NAME, UP, 5, "yes", 1},
        {6, 4, false, LINK_NAME, UP, 5, "no: 1 at min ISR", 1},
        {5, 6, false, LINK_UNKNOWN, UP, 4, "unknown", 0},
        {1, 3, true, LINK_REFUSED, DOWN, 4, "yes", 0},
        {1, 3, true, LINK_REFUSED, RESTARTED, 2, "unknown", 0},
        {0, 3, false, LINK_OK, OLDER, 2, "yes", 0},
        {0, 3, false, LINK_OK, UNREPORTED, 2, "unknown", 0},
        {0, 3, false, LINK_OK, HIDDEN, 4, "unknown", 0},
        {0, 3, false, LINK_OK, HIDDEN, 2, "unknown", 0},
        {1, 3, false, LINK_SILENT, HIDDEN, 2, "no: quorum loss", 1},
        /* Source: runs of tests/staged_faults. */
        {1, 3, false, LINK_UNKNOWN, HIDDEN, 2, "unknown", 0},
    };
    (void)state;
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = new_cluster("456", 2);
        set_links(m, (struct model_link){.from = c->from,
                                         .to = c->to,
                                         .is_controller = c->is_controller,
                                         .state = c->state});
        m->brokers[2].alive = c->peer != DOWN;
        m->brokers[2].unresponsive_since_ms = c->peer == HIDDEN ? NOW_MS : 0;
        m->quorum.nodes[2].last_fetch_ms -= c->peer == DOWN ? 3000 : 0;
        m->link_reports[2].started_ms = c->peer == RESTARTED ? NOW_MS : 0;
        m->link_reports[2].state = c->peer == OLDER        ? LINKS_UNSUPPORTED
                                   : c->peer == UNREPORTED ? LINKS_FAILED
                                                           : LINKS_READ;
        model_freeze(m);
        assert_string_equal(outage_judge_broker(m, model_find_broker(m, c->lost)).brief,
                            c->verdict);
        assert_int_equal(m->counted[MODEL_REASON_LINK_DOWN], c->broken_count);
        model_unref(m);
    }
}

static bool has_cause(const struct model *m, const char *text)
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    int count = model_causes(m, causes);
    return ARRAY_ANY(c, causes, count,
                     strstr(c->what, text) != NULL || strstr(c->remedy, text) != NULL);
}

/* Source: runs of tests/staged_faults. */
static void test_leaders_move_only_where_clients_can_connect(void **state)
{
    static const struct {
        enum client_failure_kind kind;
        const char *error;
        const char *host;
        bool is_unresponsive;
        bool is_safe;
    } cases[] = {
        {CLIENT_FAILURE_LOGIN, "SASL_AUTHENTICATION_FAILED", "stranger", false, true},
        {CLIENT_FAILURE_LOGIN, "SASL_AUTHENTICATION_FAILED", "stranger", true, false},
        {CLIENT_FAILURE_LOGIN, "SASL_AUTHENTICATION_FAILED", "shop", false, false},
        {CLIENT_FAILURE_LIMIT, "listener.name.client.max.connections", NULL, false, false},
        {CLIENT_FAILURE_QUOTA, "max.connections.per.ip", "shop", false, false},
        {CLIENT_FAILURE_QUOTA, "max.connections.per.ip", "stranger", false, true},
        {CLIENT_FAILURE_LIMIT, "audit_backlog", NULL, false, true},
    };
    (void)state;
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = new_cluster("456", 2);
        struct model_client client = {.user = "app", .host = "shop", .connections = 1};
        struct model_clients clients = {.items = &client, .count = 1};
        struct model_client_failure failure = {.kind = c->kind,
                                               .state = CLIENT_FAILURE_REPEATED,
                                               .user = "app",
                                               .host = c->host,
                                               .error = c->error};
        struct broker_status *s = broker_status_set(m, &m->brokers[3]);
        s->read_ms = NOW_MS;
        s->client_failures = &failure;
        s->client_failure_count = 1;
        m->clients = &clients;
        m->brokers[3].unresponsive_since_ms = c->is_unresponsive ? NOW_MS : 0;
        m->topics[0].partitions[0].leader = 5;
        model_freeze(m);
        assert_int_equal(outage_judge_broker(m, &m->brokers[4]).safety == OUTAGE_SAFE, c->is_safe);
        assert_int_equal(has_cause(m, "barnabas partition elect"), c->is_safe);
        model_unref(m);
    }
}

/* Broker 5 runs, but does not respond to the console. Source: a run of tests/staged_faults. */
static void test_hidden_broker_does_not_hide_certain_outage(void **state)
{
    static const struct {
        const char *replicas;
        int32_t lost;
        const char *verdict;
    } cases[] = {
        {"456", 4, "unknown"},
        {"456o", 4, "no: 1 would fail writes"},
        {"45o6o", 4, "no: 1 would fail writes"},
        {"456", 1, "no: quorum loss"},
    };
    (void)state;
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = new_cluster(c->replicas, 2);
        set_links(m, (struct model_link){.state = LINK_OK});
        model_find_broker(m, 5)->unresponsive_since_ms = NOW_MS;
        m->quorum.nodes[2].last_fetch_ms -= 3000;
        model_freeze(m);
        assert_string_equal(outage_judge_broker(m, model_find_broker(m, c->lost)).brief,
                            c->verdict);
        model_unref(m);
    }
}

/* Node 2 leads the quorum, but does not respond to the console. Source: a run of
 * tests/staged_faults. */
static void test_hidden_voter_still_counts_for_the_quorum(void **state)
{
    static const struct {
        int other_voters;
        int silent_voters;
        const char *verdict;
    } cases[] = {{0, 0, "no: quorum loss"}, {2, 1, "no: quorum loss"}, {2, 0, "yes"}};
    (void)state;
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = new_cluster("456", 2);
        m->quorum.nodes[0].voter = m->quorum.nodes[2].voter = c->other_voters > 0;
        m->quorum.nodes[2].last_fetch_ms -= c->silent_voters > 0 ? 60000 : 0;
        set_links(m, (struct model_link){.state = LINK_OK});
        model_find_broker(m, 2)->unresponsive_since_ms = NOW_MS;
        model_freeze(m);
        assert_string_equal(outage_judge_broker(m, model_find_broker(m, 2)).brief, c->verdict);
        model_unref(m);
    }
}

/* Voters 7 to 9 are dedicated, and 8 leads. Source: a run of tests/staged_faults. */
static void test_hidden_broker_matters_only_to_a_controller_failover(void **state)
{
    static const struct {
        int32_t lost;
        const char *why;
    } cases[] = {
        {7, "its partitions and the metadata quorum have enough other replicas"},
        {8, "broker 5 is needed for the failover, but does not respond to this console"},
        {4, "broker 5 may become a leader, but does not respond to this console"},
    };
    (void)state;
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = new_cluster("456", 2);
        m->quorum.leader += 6;
        for (int i = 0; i < m->quorum.node_count; i++) {
            m->quorum.nodes[i].node += 6;
        }
        set_links(m, (struct model_link){.state = LINK_OK});
        model_find_broker(m, 5)->unresponsive_since_ms = NOW_MS;
        model_freeze(m);
        struct outage o = outage_of(m, &c->lost, 1);
        struct model_impact impact = outage_impact(&o);
        assert_string_equal(outage_judge(&o, &impact).why, c->why);
        model_unref(m);
    }
}

static void test_silent_broker_is_not_called_down(void **state)
{
    (void)state;
    for (int is_silent = 0; is_silent < 2; is_silent++) {
        struct model *m = new_cluster("456o", 2);
        m->brokers[5].alive = false;
        m->brokers[5].fenced = true;
        broker_status_set(m, &m->brokers[5])->contact =
            is_silent ? CONTACT_SILENT : CONTACT_REFUSED;
        model_freeze(m);
        assert_true(
            has_cause(m, is_silent ? "broker 6 is fenced and not responding" : "broker 6 is down"));
        model_unref(m);
    }
}

static void test_effects_and_remedies(void **state)
{
    static const struct {
        const char *replicas;
        int min_isr;
        const char *lost;
        const char *expected;
    } cases[] = {
        {"123", 2, "1,4", ""},
        {"142", 2, "1,4", "under-min-isr: 1,3,2"},
        {"14", 1, "1,4", "offline: 1,2"},
        {"4", 1, "4", "offline: 4,2"},
        {"4", 2, "4", "offline: 4,2,3"}, /* A second replica raises the effective min ISR. */
        {"23", 5, "4", ""},
        {"45", 3, "4", "under-min-isr: 4,5,3,1"},
        {"123o", 2, "1", "under-min-isr: wait until broker 3 is in sync"},
        {"123o", 2, "3", ""},
        {"45o", 1, "4", "offline: wait until broker 5 is in sync"},
        {"45e6o", 2, "4", "under-min-isr: wait until broker 5 is in sync"},
        {"45e", 2, "4,5", "offline: 4,2,3"},
        {"456a", 3, "4", "under-min-isr: cancel its reassignment, which does not remove the risk"},
        {"4r5a", 1, "4", "offline: wait for its reassignment"},
        {"456", 2, "1,2", ""},
        {"156", 2, "1,2", "offline: "}, /* Without a quorum, no leader is elected. */
        {"561", 2, "1,2", "writes-time-out: "},
        {"123456", 6, "4", "under-min-isr: add a broker, or lower min.insync.replicas"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        check_report(new_cluster(cases[i].replicas, cases[i].min_isr), cases[i].lost,
                     cases[i].expected);
    }
}

static void test_unclean_elections_and_brokers_that_are_down(void **state)
{
    (void)state;
    struct model *m = new_cluster("45o", 1);
    m->topics[0].unclean_election = true;
    check_report(m, "4", "unclean-election: wait until broker 5 is in sync");
    m = new_cluster("45o", 1);
    m->topics[0].unclean_election = true;
    model_find_broker(m, 5)->alive = false;
    check_report(m, "4", "offline: start broker 5");
    m = new_cluster("456", 2);
    model_find_broker(m, 5)->unresponsive_since_ms = NOW_MS;
    check_report(m, "4", "under-min-isr: start broker 5");
}

/* Frees `m`. Looks for `expected` in the summary and the notes for the loss of broker 4. */
static void check_summary(struct model *m, const char *expected)
{
    static const int32_t lost = 4;
    struct arena arena = {0};
    char text[TEXT_MAX] = "";
    model_freeze(m);
    struct outage o = outage_of(m, &lost, 1);
    struct outage_report r = outage_report_of(&o, &arena);
    outage_report_line(&r, 0, text);
    for (int i = 0; i < r.note_count; i++) {
        text_add(text, " %s", r.notes[i]);
    }
    if (strstr(text, expected) == NULL) {
        fail_msg("%s", text);
    }
    arena_free(&arena);
    model_unref(m);
}

static void test_safe_is_qualified(void **state)
{
    (void)state;
    check_summary(new_cluster("456", 2), "every partition and the quorum keep working");
    check_summary(new_cluster("56o", 2), "some partitions are unavailable already");
    struct model *m = new_cluster("456", 2);
    model_find_broker(m, 5)->rack = NULL;
    check_summary(m, "without broker.rack, assumed to survive: 5.");
    m = new_cluster("456", 2);
    m->security.restricted = true;
    m->parts[MODEL_LOG_DIRS] = (struct model_part){.state = MODEL_FAILED, .error = "timed out"};
    check_summary(m, "Unknown if node 4 fails: its log directories");
}

static void test_invalid_selections(void **state)
{
    static const char *const malformed[] = {"",   "1,",  ",1", "1,,2",
                                            "-1", "1 2", "x",  "99999999999"};
    struct arena arena = {0};
    struct outage o;
    struct model *m = new_cluster("123", 2);
    (void)state;
    for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
        assert_int_equal(outage_select(m, NULL, malformed[i], &arena, &o, NULL), ERR_INVALID);
    }
    assert_int_equal(outage_select(m, NULL, "1,7", &arena, &o, NULL), ERR_NOT_FOUND);
    assert_int_equal(outage_select(m, "d", "1", &arena, &o, NULL), ERR_NOT_FOUND);
    assert_int_equal(outage_select(m, "a", "4,2,2", &arena, &o, NULL), ERR_NONE);
    assert_memory_equal(o.nodes, ((int32_t[]){1, 2, 4}), 3 * sizeof *o.nodes);
    assert_int_equal(o.node_count, 3);
    arena_free(&arena);
    model_unref(m);
}

/* Frees `m`. `active` is the active controller from the second node on. */
static void check_order(struct model *m, int32_t active, const char *expected)
{
    struct restart_plan plan = {0};
    char order[TEXT_MAX] = "";
    assert_int_equal(restart_plan_select(&plan, m, NULL, NULL, NULL), ERR_NONE);
    for (struct restart_node *node = restart_plan_next(&plan, m->quorum.leader); node != NULL;
         node = restart_plan_next(&plan, active)) {
        text_add(order, "%d ", (int)node->id);
        node->step = RESTART_DONE;
    }
    assert_string_equal(order, expected);
    restart_plan_free(&plan);
    model_unref(m);
}

static void test_restart_order(void **state)
{
    (void)state;
    check_order(new_cluster("123", 2), 2, "1 4 3 6 5 2 ");
    check_order(new_cluster("123", 2), 3, "1 4 6 5 2 3 ");
    struct model *m = new_cluster("123", 2);
    for (int i = 0; i < 3; i++) {
        m->quorum.nodes[i].node += 100;
    }
    m->quorum.leader = 101;
    check_order(m, 101, "1 4 2 5 3 6 102 103 101 ");
}

static void check_conditions(const char *replicas, bool allows_outage, bool is_refused,
                             bool must_wait)
{
    struct model *m = new_cluster(replicas, 2);
    struct restart_plan plan = {.allows_outage = allows_outage};
    char why[TEXT_MAX] = "";
    assert_int_equal(restart_plan_select(&plan, m, NULL, "4", NULL), ERR_NONE);
    assert_int_equal(restart_is_refused(&plan, plan.nodes, m, why), is_refused);
    assert_int_equal(restart_must_wait(&plan, plan.nodes, m, why), must_wait);
    restart_plan_free(&plan);
    model_unref(m);
}

static void test_allowing_an_outage_still_waits_for_replicas(void **state)
{
    (void)state;
    check_conditions("456", false, false, false);
    check_conditions("456o", false, false, true);
    check_conditions("456o", true, false, true);
    check_conditions("45", false, true, true);
    check_conditions("45", true, false, false);
}

static void test_a_wait_names_its_cause(void **state)
{
    struct model *m = new_cluster("456o", 2);
    char why[TEXT_MAX] = "";
    (void)state;
    assert_true(
        restart_must_wait(&(struct restart_plan){0}, &(struct restart_node){.id = 4}, m, why));
    assert_string_equal(
        why, "1 partition would fall below min.insync.replicas; broker 6 is out of sync");
    model_unref(m);
}

static void test_rejoining(void **state)
{
    struct restart_node node = {.id = 1, .is_broker = true};
    struct model *m = new_cluster("231o", 2);
    char why[TEXT_MAX] = "";
    (void)state;
    assert_true(restart_is_rejoining(&node, m, NOW_MS - 1, why));
    m->topics[0].partitions[0].replicas[2].in_sync = true;
    assert_false(restart_is_rejoining(&node, m, NOW_MS - 1, why));
    assert_true(restart_is_rejoining(&node, m, NOW_MS, why));
    model_unref(m);
}

static int run_for_host(const char *command, const char *host)
{
    pid_t pid = 0;
    int status = 0;
    int fd = open("/dev/null", O_RDONLY | O_CLOEXEC);
    assert_int_equal(restart_command_start(command, &(struct restart_node){.id = 7, .host = host},
                                           fd, &pid, NULL),
                     ERR_NONE);
    assert_int_equal(waitpid(pid, &status, 0), pid);
    close(fd);
    return WEXITSTATUS(status);
}

static void test_a_host_name_is_never_parsed_by_the_shell(void **state)
{
    static const char *const hosts[] = {"a; exit 3", "$(exit 3)", "' \" *", "-v", "a\nb"};
    static const char *const commands[] = {
        "test {host} = \"$WANTED\"", "test \"x{host}\" = \"x$WANTED\"",
        "test 'x\"{host}' = x\\\"\"$WANTED\"", "test \\'{id}{host} = \"'7$WANTED\""};
    char why[TEXT_MAX] = "";
    (void)state;
    for (size_t i = 0; i < sizeof hosts / sizeof *hosts; i++) {
        assert_true(
            restart_command_rejects("ssh {host}", &(struct restart_node){.host = hosts[i]}, why));
        setenv("WANTED", hosts[i], 1);
        for (size_t j = 0; j < sizeof commands / sizeof *commands; j++) {
            assert_int_equal(run_for_host(commands[j], hosts[i]), 0);
        }
    }
    assert_false(restart_command_rejects("ssh {host}",
                                         &(struct restart_node){.host = "k-1.example.org"}, why));
    assert_false(
        restart_command_rejects("ssh {host}", &(struct restart_node){.host = "2001:db8::1"}, why));
    assert_int_equal(run_for_host("exit {id}", NULL), 7);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_effects_and_remedies),
        cmocka_unit_test(test_links_decide_restarts),
        cmocka_unit_test(test_leaders_move_only_where_clients_can_connect),
        cmocka_unit_test(test_silent_broker_is_not_called_down),
        cmocka_unit_test(test_hidden_broker_does_not_hide_certain_outage),
        cmocka_unit_test(test_hidden_voter_still_counts_for_the_quorum),
        cmocka_unit_test(test_hidden_broker_matters_only_to_a_controller_failover),
        cmocka_unit_test(test_unclean_elections_and_brokers_that_are_down),
        cmocka_unit_test(test_safe_is_qualified),
        cmocka_unit_test(test_invalid_selections),
        cmocka_unit_test(test_restart_order),
        cmocka_unit_test(test_allowing_an_outage_still_waits_for_replicas),
        cmocka_unit_test(test_a_wait_names_its_cause),
        cmocka_unit_test(test_rejoining),
        cmocka_unit_test(test_a_host_name_is_never_parsed_by_the_shell),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
