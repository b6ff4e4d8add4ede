/* Which voters of the metadata quorum are heard. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "console/cluster/responses/responses.h"

/* What a leader tells of three voters: `heard_ms` of each, -1 never. */
static void tell_quorum(struct model *m, int32_t leader, const int64_t heard_ms[3], int64_t now_ms)
{
    struct describe_quorum_response_replica_state voters[3] = {{0}};
    struct describe_quorum_response_partition partition = {.leader_id = leader};
    struct describe_quorum_response_topic topic = {.partitions = {&partition, 1}};
    struct describe_quorum_response r = {.topics = {&topic, 1}};
    for (int i = 0; i < 3; i++) {
        voters[i].replica_id = i + 1;
        voters[i].log_end_offset = heard_ms[i] < 0 ? -1 : 500;
        voters[i].last_fetch_timestamp = voters[i].last_caught_up_timestamp = heard_ms[i];
    }
    partition.current_voters.items = voters;
    partition.current_voters.count = 3;
    learn_quorum(m, &r, now_ms);
}

static int silent_voters(const struct model *m)
{
    int count = 0;
    for (int i = 0; i < m->quorum.node_count; i++) {
        count += model_reason_of_voter(MODEL_REASON_VOTER_SILENT, m, &m->quorum.nodes[i]);
    }
    return count;
}

/* The leader has died, and the next one has never heard it. */
static void test_a_voter_that_led_is_missed(void **state)
{
    (void)state;
    struct model *m = model_new();
    tell_quorum(m, 1, (int64_t[]){50000, 49900, 49900}, 50000);
    assert_int_equal(silent_voters(m), 0);
    tell_quorum(m, 2, (int64_t[]){-1, 52000, -1}, 52000); /* just elected: 3 will come */
    assert_int_equal(silent_voters(m), 0);
    tell_quorum(m, 2, (int64_t[]){-1, 60000, 59900}, 60000);
    assert_int_equal(silent_voters(m), 0);
    tell_quorum(m, 2, (int64_t[]){-1, 60001, 60000}, 60001);
    assert_int_equal(silent_voters(m), 1);
    assert_int_equal(model_count_voters(m).heard, 2);
    assert_int_equal(model_count_voters(m).all, 3);
    tell_quorum(m, 2, (int64_t[]){61000, 61000, 61000}, 61000);
    assert_int_equal(silent_voters(m), 0);
    model_unref(m);
    /* Who looks for the first time, as --check does, finds it missing at once. */
    m = model_new();
    tell_quorum(m, 2, (int64_t[]){-1, 60000, 59900}, 60000);
    assert_int_equal(silent_voters(m), 1);
    model_unref(m);
}

/* However far the console's clock is from the leader's. */
static void test_voters_are_judged_by_their_leaders_clock(void **state)
{
    (void)state;
    struct model *m = model_new();
    tell_quorum(m, 1, (int64_t[]){50000, 49900, 39000}, 90000);
    assert_int_equal(silent_voters(m), 1);
    tell_quorum(m, 1, (int64_t[]){50000, 49900, 39000}, 20000);
    assert_int_equal(silent_voters(m), 1);
    model_unref(m);
}

/* A clock that was ahead is set right: what is read then is new, not an hour old. */
static void test_a_clock_set_back(void **state)
{
    (void)state;
    struct model *m = model_new();
    learn_part(m, MODEL_CLUSTER, "Metadata", KAFKA_NONE, 3600000);
    learn_part(m, MODEL_CLUSTER, "Metadata", KAFKA_NONE, 2000);
    assert_int_equal(m->taken_ms, 2000);
    model_unref(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_clock_set_back),
        cmocka_unit_test(test_a_voter_that_led_is_missed),
        cmocka_unit_test(test_voters_are_judged_by_their_leaders_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
