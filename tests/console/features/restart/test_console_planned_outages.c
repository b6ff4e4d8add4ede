/* How the console counts the marks of planned outages, and what it advises beside them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/healing.h"
#include "console/core/text/causes.h"
#include "console/features/restart/restart_plan.h"
#include "tests/support/test_main.h"

enum { NOW_MS = 10000000, BROKERS = 6, VOTERS = 3 };

/* Brokers 1 to 6, of which 1 to 3 are voters, and one partition. `replicas` has a digit for each,
 * which an "o" follows if it is out of sync. */
static struct model *new_cluster(const char *replicas, int64_t min_isr)
{
    struct model *m = model_new();
    struct model_broker *brokers = model_set_brokers(m, BROKERS);
    m->taken_ms = NOW_MS;
    for (int i = 0; i < BROKERS; i++) {
        brokers[i].id = i + 1;
        brokers[i].alive = true;
    }
    m->quorum.leader = VOTERS;
    m->quorum.nodes = arena_array(&m->arena, VOTERS, sizeof *m->quorum.nodes);
    for (int32_t id = 1; id <= VOTERS; id++) {
        m->quorum.nodes[m->quorum.node_count++] =
            (struct model_voter){id, true, .last_fetch_ms = NOW_MS, .last_caught_ms = NOW_MS};
    }
    FOR_EACH_MUTABLE(part, m->parts, MODEL_PART_COUNT) {
        *part = (struct model_part){.state = MODEL_READ, .read_ms = NOW_MS};
    }
    struct model_topic *t = model_set_topics(m, 1);
    struct model_partition *p = model_set_partitions(m, t, 1);
    struct model_replica *r = model_set_replicas(m, p, (int)strlen(replicas));
    t->name = "t";
    t->min_insync = min_isr;
    p->leader = replicas[0] - '0';
    p->replica_count = 0;
    for (const char *c = replicas; *c != '\0'; c += 1 + (c[1] == 'o')) {
        r[p->replica_count].broker = *c - '0';
        r[p->replica_count++].in_sync = c[1] != 'o';
    }
    m->planned_outages = arena_alloc(&m->arena, sizeof *m->planned_outages);
    m->planned_outages->items = arena_array(&m->arena, BROKERS, sizeof(struct planned_outage));
    return m;
}

static struct planned_outage *mark(struct model *m, int32_t node)
{
    struct planned_outage *added = &m->planned_outages->items[m->planned_outages->count++];
    *added = (struct planned_outage){node, NOW_MS - 120000, .run_id = "run", .owner = "ops@bastion",
                                     .next_nodes = ""};
    return added;
}

static void begin_maintenance(struct model *m, int32_t broker)
{
    m->healing = arena_alloc(&m->arena, sizeof *m->healing);
    m->healing->marks = arena_alloc(&m->arena, sizeof *m->healing->marks);
    m->healing->marks[m->healing->mark_count++] = (struct model_maintenance){broker, NOW_MS};
}

static void test_a_conflict_needs_a_mark_and_a_shortage(UNUSED void **state)
{
    static const struct {
        const char *replicas;
        int min_isr;
        const char *marked;
        int32_t node;
        const char *expected; /* The marked node, and "q" for the quorum. */
    } cases[] = {
        {"456", 2, "", 5, ""},    {"456", 2, "5", 5, ""},   {"456", 2, "4", 5, "4"},
        {"456", 1, "4", 5, ""},   {"456", 1, "46", 5, "4"}, {"456o", 1, "4", 5, "4"},
        {"465o", 2, "4", 5, "4"}, {"564o", 2, "4", 5, "4"}, {"4561", 2, "4", 5, ""},
        {"4561", 3, "4", 5, "4"}, {"456", 2, "1", 5, ""},   {"5", 1, "4", 5, ""},
        {"56o", 2, "4", 5, ""},   {"45", 1, "4", 5, "4"},   {"456", 2, "1", 2, "1q"},
        {"456", 2, "4", 2, ""},   {"4561", 9, "4", 5, "4"},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct model *m = new_cluster(c->replicas, c->min_isr);
        for (const char *id = c->marked; *id != '\0'; id++) {
            mark(m, *id - '0');
        }
        struct outage_conflict found = outage_conflict_find(m, c->node, (struct outage_marks){0});
        const char *text = found.exists ? TEXT_FORMAT("%d%s", (int)found.marked_node,
                                                      found.partition == NULL ? "q" : "")
                                        : "";
        if (strcmp(text, c->expected) != 0) {
            fail_msg("replicas %s, marks %s: \"%s\"", c->replicas, c->marked, text);
        }
        model_unref(m);
    }
}

static void test_a_check_counts_marks_and_maintenance(UNUSED void **state)
{
    struct model *m = new_cluster("456", 2);
    mark(m, 4);
    begin_maintenance(m, 1);
    model_freeze(m);
    assert_string_equal(outage_judge_broker(m, model_find_broker(m, 5)).why,
                        "broker 4 was marked for a restart 2m ago by ops@bastion, and without "
                        "both, t-0 would fall below min.insync.replicas");
    assert_string_equal(outage_judge_broker(m, model_find_broker(m, 2)).brief, "no: 1 is marked");
    assert_int_equal(outage_judge_broker(m, model_find_broker(m, 4)).safety, OUTAGE_SAFE);
    assert_int_equal(outage_judge_broker(m, model_find_broker(m, 1)).safety, OUTAGE_SAFE);
    model_unref(m);
}

static void test_unread_marks_are_not_safe(UNUSED void **state)
{
    struct model *m = new_cluster("456", 2);
    m->planned_outages->error = "no response";
    model_freeze(m);
    assert_int_equal(outage_judge_broker(m, model_find_broker(m, 5)).safety, OUTAGE_UNKNOWN);
    model_unref(m);
}

/* Judges the last of the nodes `ids`. */
static const char *judge_restart(const struct model *m, const char *ids, bool allows_outage)
{
    struct restart_plan plan = {.allows_outage = allows_outage};
    assert_int_equal(restart_plan_select(&plan, m, NULL, ids, NULL), ERR_NONE);
    const struct restart_node *node = &plan.nodes[plan.node_count - 1];
    const char *verdict = restart_is_refused(&plan, node, m, TEXT_BUFFER)  ? "refused"
                          : restart_must_wait(&plan, node, m, TEXT_BUFFER) ? "waits"
                                                                           : "goes";
    restart_plan_free(&plan);
    return verdict;
}

static void test_a_restart_waits_only_for_what_will_end(UNUSED void **state)
{
    struct model *m = new_cluster("456", 2);
    struct planned_outage *other = mark(m, 4);
    assert_string_equal(judge_restart(m, "5", false), "waits");
    assert_string_equal(judge_restart(m, "4,5", false), "waits");
    assert_string_equal(judge_restart(m, "5", true), "goes");
    assert_string_equal(judge_restart(m, "1", false), "goes");
    other->silent_ms = HEALING_OUTAGE_SILENCE_MS;
    assert_string_equal(judge_restart(m, "5", false), "refused");
    assert_string_equal(judge_restart(m, "5", true), "goes");
    assert_string_equal(judge_restart(m, "4", true), "refused");
    m->planned_outages->count = 0;
    begin_maintenance(m, 4);
    assert_string_equal(judge_restart(m, "5", false), "refused");
    assert_string_equal(judge_restart(m, "4,5", false), "goes");
    model_unref(m);
}

static void test_a_takeover_begins_at_the_marked_node(UNUSED void **state)
{
    struct model *m = new_cluster("456", 2);
    struct restart_plan plan = {0};
    struct planned_outage *left = mark(m, 5);
    left->next_nodes = "6,9,5,1";
    model_find_broker(m, 5)->alive = false;
    assert_true(restart_plan_take_over(&plan, m, left, true));
    assert_int_equal(plan.nodes->step, RESTART_FAILED);
    assert_true(plan.nodes->was_taken_over);
    assert_null(plan.command);
    assert_string_equal(restart_plan_list_next(&plan, plan.nodes, &plan.arena), "6,1");
    restart_plan_free(&plan);
    model_unref(m);
}

/* Frees `m`. Broker 5 is the preferred replica, and does not lead. */
static void check_advice(struct model *m, const char *expected, const char *unwanted)
{
    static struct model_cause causes[MODEL_MAX_CAUSES];
    LOCAL_BYTES(all);
    m->topics->partitions->leader = 4;
    model_freeze(m);
    int count = model_causes(m, causes);
    FOR_EACH(c, causes, count) {
        bytes_printf(&all, "%s; %s\n", model_cause_text(c, TEXT_BUFFER), c->remedy);
    }
    bytes_append(&all, "", 1);
    const char *text = (const char *)all.data;
    if (strstr(text, expected) == NULL || strstr(text, unwanted) != NULL) {
        fail_msg("%s", text);
    }
    model_unref(m);
}

static void test_no_advice_undoes_a_running_restart(UNUSED void **state)
{
    struct model *m = new_cluster("546", 2);
    mark(m, 5)->next_nodes = "6,1";
    check_advice(m,
                 "broker 5 is being restarted by ops@bastion: marked 2m ago, still to restart: 6,1",
                 "partition elect");
    m = new_cluster("5o46", 2);
    mark(m, 5);
    model_find_broker(m, 5)->alive = false;
    check_advice(m, "; wait for the restart by ops@bastion", "broker drain");
}

static void test_an_abandoned_mark_names_the_ways_out(UNUSED void **state)
{
    struct model *m = new_cluster("546", 2);
    mark(m, 5)->silent_ms = 60000;
    check_advice(m, "barnabas cluster continue-restart 5; to end it: barnabas cluster end-outage 5",
                 "return-leaders");
}

static void test_a_mark_survives_as_a_quota(UNUSED void **state)
{
    LOCAL_ARENA(arena);
    const struct planned_outage sent = {7,
                                        NOW_MS,
                                        .run_id = "a b",
                                        .owner = "zoë@host",
                                        .keeps_evacuation = true,
                                        .next_nodes = "8,10"};
    struct planned_outage read;
    assert_true(planned_outage_decode(planned_outage_encode(&sent, &arena), &arena, &read));
    assert_true(read.node == 7 && read.since_ms == NOW_MS && read.keeps_evacuation);
    assert_string_equal(read.run_id, sent.run_id);
    assert_string_equal(read.owner, sent.owner);
    assert_string_equal(read.next_nodes, sent.next_nodes);
    assert_true(planned_outage_decode("7 @v9:00", &arena, &read));
    assert_true(read.node == 7 && read.run_id[0] == '\0');
    assert_false(planned_outage_decode("billing", &arena, &read));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_conflict_needs_a_mark_and_a_shortage),
        cmocka_unit_test(test_a_check_counts_marks_and_maintenance),
        cmocka_unit_test(test_unread_marks_are_not_safe),
        cmocka_unit_test(test_a_restart_waits_only_for_what_will_end),
        cmocka_unit_test(test_a_takeover_begins_at_the_marked_node),
        cmocka_unit_test(test_no_advice_undoes_a_running_restart),
        cmocka_unit_test(test_an_abandoned_mark_names_the_ways_out),
        cmocka_unit_test(test_a_mark_survives_as_a_quota),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
