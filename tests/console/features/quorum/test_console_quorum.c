/* Tests the detection of unresponsive voters in the metadata quorum. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_quorum.h"
#include "console/core/health/health.h"
#include "console/core/health/voters.h"
#include "console/core/poller/responses/responses.h"
#include "console/core/snapshot/draft.h"
#include "tests/support/test_main.h"

/* Applies a DescribeQuorum response with three voters' last fetch times (-1 for never). */
static void set_quorum(struct model *m, int32_t leader, const int64_t fetch_ms[3], int64_t now_ms)
{
    struct describe_quorum_response_replica_state voters[3] = {{0}};
    struct describe_quorum_response_partition partition = {.leader_id = leader};
    struct describe_quorum_response_topic topic = {.partitions = {&partition, 1}};
    struct describe_quorum_response r = {.topics = {&topic, 1}};
    for (int i = 0; i < 3; i++) {
        voters[i].replica_id = i + 1;
        voters[i].log_end_offset = fetch_ms[i] < 0 ? -1 : 500;
        voters[i].last_fetch_timestamp = voters[i].last_caught_up_timestamp = fetch_ms[i];
    }
    partition.current_voters.items = voters;
    partition.current_voters.count = 3;
    apply_quorum(m, &r, now_ms);
}

static int silent_voters(const struct model *m)
{
    int count = 0;
    for (int i = 0; i < m->quorum.node_count; i++) {
        count += model_reason_of_voter(MODEL_REASON_VOTER_UNRESPONSIVE, m, &m->quorum.nodes[i]);
    }
    return count;
}

/* A dead former leader is detected although the new leader has no fetch time for it. */
static void test_dead_former_leader_is_detected(void **state)
{
    (void)state;
    struct model *m = model_new();
    set_quorum(m, 1, (int64_t[]){50000, 49900, 49900}, 50000);
    assert_int_equal(silent_voters(m), 0);
    /* Node 2 was just elected, and node 3 has not fetched from it yet. */
    set_quorum(m, 2, (int64_t[]){-1, 52000, -1}, 52000);
    assert_int_equal(silent_voters(m), 0);
    set_quorum(m, 2, (int64_t[]){-1, 60000, 59900}, 60000);
    assert_int_equal(silent_voters(m), 0);
    set_quorum(m, 2, (int64_t[]){-1, 60001, 60000}, 60001);
    assert_int_equal(silent_voters(m), 1);
    assert_int_equal(model_count_voters(m).active, 2);
    assert_int_equal(model_count_voters(m).all, 3);
    set_quorum(m, 2, (int64_t[]){61000, 61000, 61000}, 61000);
    assert_int_equal(silent_voters(m), 0);
    model_unref(m);
    /* On the very first poll, as with cluster check, a voter that has never fetched is immediately
     * reported as unresponsive. */
    m = model_new();
    set_quorum(m, 2, (int64_t[]){-1, 60000, 59900}, 60000);
    assert_int_equal(silent_voters(m), 1);
    model_unref(m);
}

/* Clock skew between the console and the quorum leader must not affect the result. */
static void test_voter_liveness_uses_leader_clock(void **state)
{
    (void)state;
    struct model *m = model_new();
    set_quorum(m, 1, (int64_t[]){50000, 49900, 39000}, 90000);
    assert_int_equal(silent_voters(m), 1);
    set_quorum(m, 1, (int64_t[]){50000, 49900, 39000}, 20000);
    assert_int_equal(silent_voters(m), 1);
    model_unref(m);
}

/* After the system clock moves backwards, fresh data must not appear an hour old. */
static void test_clock_moves_backwards(void **state)
{
    (void)state;
    struct model *m = model_new();
    apply_part_status(m, MODEL_CLUSTER, "Metadata", KAFKA_NONE, 3600000);
    apply_part_status(m, MODEL_CLUSTER, "Metadata", KAFKA_NONE, 2000);
    assert_int_equal(m->taken_ms, 2000);
    model_unref(m);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_clock_moves_backwards),
        cmocka_unit_test(test_dead_former_leader_is_detected),
        cmocka_unit_test(test_voter_liveness_uses_leader_clock),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
