/* ResetOffsets, a private API that Apache Kafka lacks. Source: broker/coordinator/README.md,
 * invariant 17. */
#include "common/wire/messages/delete_topics.h"
#include "common/wire/messages/reset_offsets.h"
#include "common/wire/reset_step.h"
#include "tests/broker/classic_member_fixture.h"
#include "tests/support/test_main.h"

enum { ALL = 0xf, COMMITTED = 7, TARGET = 3, NO_OFFSET = -1 };

static struct group_fixture *f;

static int start(void **state UNUSED)
{
    f = group_fixture_new(
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    return 0;
}

static int stop(void **state UNUSED)
{
    group_fixture_free(f);
    return 0;
}

/* Returns a request that moves orders-0 from COMMITTED to TARGET. */
static struct reset_offsets_request *new_request(enum reset_step step)
{
    struct reset_offsets_request *request = request_new(WIRE_RESET_OFFSETS, &f->arena);
    request->group_id = wire_str("g");
    request->step = (int8_t)step;
    auto topic = ITEMS_NEW(&f->arena, request->topics, 1);
    topic->name = wire_str("orders");
    topic->topic_id = f->orders;
    *ITEMS_NEW(&f->arena, topic->partitions, 1) =
        (struct reset_offsets_request_partition){0, TARGET, COMMITTED};
    return request;
}

static const struct reset_offsets_response *submit(const struct reset_offsets_request *request)
{
    return call(f, WIRE_RESET_OFFSETS, 0, request);
}

/* `reason` is a part of the expected message, or NULL for none. */
#define EXPECT_STATE(request, state_, reason)                                                      \
    do {                                                                                           \
        const struct reset_offsets_response *seen = submit(request);                               \
        const char *message = wire_str_dup(&f->arena, seen->error_message);                        \
        const char *wanted = reason;                                                               \
        assert_int_equal(seen->error_code, KAFKA_NONE);                                            \
        assert_int_equal(seen->state, RESET_STATE_##state_);                                       \
        assert_true(wanted != NULL ? message != NULL && strstr(message, wanted) != NULL            \
                                   : message == NULL);                                             \
    } while (0)
#define EXPECT_STEP(step, state, reason) EXPECT_STATE(new_request(RESET_STEP_##step), state, reason)

static int64_t committed()
{
    return fetch_offset(f, NULL, -1);
}

static void expect_rebalance(struct classic *c, int partitions)
{
    assert_int_equal(classic_heartbeat(c), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(classic_rebalance(c, ALL), partitions | OTHER_TOPIC);
}

static struct classic new_paused_member()
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    EXPECT_STEP(PAUSE, RUNNING, "given up");
    expect_rebalance(&c, 0);
    /* A cooperative member commits now, perhaps after a heartbeat. */
    assert_int_equal(classic_heartbeat(&c), KAFKA_REBALANCE_IN_PROGRESS);
    EXPECT_STEP(STORE, RUNNING, "has not given up");
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    expect_rebalance(&c, 0);
    EXPECT_STEP(PAUSE, READY, NULL);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    return c;
}

static void a_classic_group_pauses_and_resumes(void **state UNUSED)
{
    struct classic c = new_paused_member();
    assert_int_equal(submit(new_request(RESET_STEP_PAUSE))->offsets.items[0], COMMITTED);
    EXPECT_STEP(STORE, READY, NULL);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    expect_rebalance(&c, ALL);
    assert_int_equal(committed(), TARGET);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    classic_leave(&c);
}

static void a_new_coordinator_keeps_the_fence(void **state UNUSED)
{
    struct classic c = new_paused_member();
    EXPECT_STEP(STORE, READY, NULL);
    reload(f);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    EXPECT_STEP(PAUSE, RUNNING, "given up");
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    EXPECT_STEP(RESUME, RUNNING, "given up");
    expect_rebalance(&c, 0);
    expect_rebalance(&c, ALL);
    assert_int_equal(committed(), TARGET);
    classic_leave(&c);
}

static void a_new_coordinator_accepts_the_last_commits(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    EXPECT_STEP(PAUSE, RUNNING, wire_str_dup(&f->arena, c.id));
    reload(f);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    expect_rebalance(&c, 0);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    expect_rebalance(&c, ALL);
    assert_int_equal(committed(), COMMITTED);
    classic_leave(&c);
}

/* Source: aiokafka 0.15.0, which commits with generation -1 after UNKNOWN_MEMBER_ID. */
static void a_removed_member_cannot_commit_without_a_generation(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    EXPECT_STEP(PAUSE, RUNNING, "given up");
    classic_leave(&c);
    EXPECT_STEP(STORE, READY, NULL);
    reload(f);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_UNKNOWN_MEMBER_ID);
    assert_int_equal(commit(f, 8, "", -1, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(committed(), TARGET);
    wait_ms(f, 60'000);
    assert_int_equal(commit(f, 8, "", -1, ALL), KAFKA_NONE);
}

static void a_pause_ends_without_its_sender(void **state UNUSED)
{
    struct classic c = new_paused_member();
    wait_ms(f, RESET_PAUSE_MS);
    EXPECT_STEP(STORE, RUNNING, "given up");
    expect_rebalance(&c, ALL);
    assert_int_equal(committed(), COMMITTED);
    classic_leave(&c);
}

static void a_pause_ends_with_its_coordinator(void **state UNUSED)
{
    struct classic c = new_paused_member();
    reload(f);
    EXPECT_STEP(STORE, RUNNING, "given up");
    expect_rebalance(&c, 0);
    expect_rebalance(&c, ALL);
    assert_int_equal(committed(), COMMITTED);
    classic_leave(&c);
}

static void only_a_silent_member_is_removed(void **state UNUSED)
{
    struct classic leader = classic_new(f, "range");
    struct classic silent = classic_new(f, "range");
    classic_rebalance(&leader, ALL);
    classic_rebalance_pair(&leader, &silent);
    classic_sync(&silent, NULL, 0);
    assert_int_equal(classic_commit(&silent, ALL), KAFKA_NONE);
    EXPECT_STEP(PAUSE, RUNNING, "given up");
    assert_int_equal(classic_heartbeat(&leader), KAFKA_REBALANCE_IN_PROGRESS);
    classic_send_join(&leader);
    for (int i = 0; i < 2; i++) {
        EXPECT_STEP(PAUSE, RUNNING, wire_str_dup(&f->arena, silent.id));
        wait_ms(f, REBALANCE_TIMEOUT_MS / 2);
    }
    classic_await_join(&leader);
    struct sync_group_request_assignment plan = classic_plan(&leader, ALL);
    assert_int_equal(classic_sync(&leader, &plan, 1), OTHER_TOPIC);
    expect_rebalance(&leader, 0);
    EXPECT_STEP(STORE, READY, NULL);
    expect_rebalance(&leader, ALL);
    assert_int_equal(classic_commit(&silent, ALL), KAFKA_UNKNOWN_MEMBER_ID);
    classic_leave(&leader);
    classic_leave(&silent);
}

static void a_consumer_group_fences_the_epoch_in_which_it_revoked(void **state UNUSED)
{
    EXPECT(JOIN(f, "a"), 2, ALL);
    wait_ms(f, 2000);
    EXPECT_STEP(PAUSE, RUNNING, "member a");
    EXPECT(heartbeat(f, "a", 2, ALL), 2, 0);
    assert_int_equal(commit(f, 9, "a", 2, ALL), KAFKA_NONE);
    EXPECT_STEP(STORE, RUNNING, "member a");
    EXPECT(heartbeat(f, "a", 2, 0), 3, NO_LIST);
    EXPECT_STEP(STORE, READY, NULL);
    assert_int_equal(commit(f, 9, "a", 3, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    reload(f);
    wait_ms(f, 2000);
    EXPECT(heartbeat(f, "a", 3, 0), 4, ALL);
    assert_int_equal(commit(f, 9, "a", 2, ALL), KAFKA_STALE_MEMBER_EPOCH);
    assert_int_equal(commit(f, 9, "a", 3, ALL), KAFKA_STALE_MEMBER_EPOCH);
    assert_int_equal(committed(), TARGET);
}

static void a_pending_transaction_ends_first(void **state UNUSED)
{
    create_topic(f, "__transaction_state", 1);
    EXPECT(JOIN(f, "a"), 2, ALL);
    assert_int_equal(commit(f, 9, "a", 2, ALL), KAFKA_NONE);
    assert_int_equal(commit_in_transaction(f, 5, 2, 0), KAFKA_NONE);
    EXPECT(heartbeat(f, "a", -1, NO_LIST), -1, NO_LIST);
    EXPECT_STEP(STORE, RUNNING, "an open transaction has a commit for orders-0");
    wait_ms(f, 80'000);
    EXPECT_STEP(STORE, READY, NULL);
    assert_int_equal(committed(), TARGET);
}

static void a_changed_offset_is_not_overwritten(void **state UNUSED)
{
    EXPECT_STEP(STORE, RUNNING, "has just changed");
    struct reset_offsets_request *request = new_request(RESET_STEP_STORE);
    request->topics.items->partitions.items->expected_offset = NO_OFFSET;
    request->validate_only = true;
    EXPECT_STATE(request, READY, NULL);
    assert_int_equal(committed(), NO_OFFSET);
    request->validate_only = false;
    EXPECT_STATE(request, READY, NULL);
    assert_int_equal(committed(), TARGET);
}

static void validating_pauses_nothing(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    struct reset_offsets_request *request = new_request(RESET_STEP_PAUSE);
    request->validate_only = true;
    EXPECT_STATE(request, RUNNING, "given up");
    EXPECT_STEP(STORE, RUNNING, "given up");
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    classic_leave(&c);
}

static void kafka_streams_must_stop(void **state UNUSED)
{
    struct classic c = classic_new(f, "stream");
    classic_rebalance(&c, ALL);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_NONE);
    EXPECT_STEP(PAUSE, MUST_STOP, "Kafka Streams");
    EXPECT_STEP(STORE, MUST_STOP, "Kafka Streams");
    assert_int_equal(classic_heartbeat(&c), KAFKA_NONE);
    classic_leave(&c);
    EXPECT_STEP(STORE, READY, NULL);
}

static void a_consumer_without_membership_must_stop(void **state UNUSED)
{
    assert_int_equal(commit(f, 8, "", -1, ALL), KAFKA_NONE);
    EXPECT_STEP(STORE, MUST_STOP, "not a member");
    wait_ms(f, 60'000);
    EXPECT_STEP(PAUSE, READY, NULL);
    assert_int_equal(commit(f, 8, "", -1, ALL), KAFKA_NONE);
    EXPECT_STEP(PAUSE, MUST_STOP, "not a member");
    raw_conn_free(f->conn);
    f->conn = raw_conn_new(f->broker);
    wait_ms(f, 100);
    EXPECT_STEP(STORE, READY, NULL);
}

static void a_topic_that_is_recreated_in_the_pause_is_fenced(void **state UNUSED)
{
    struct classic c = classic_new(f, "range");
    classic_rebalance(&c, ALL);
    EXPECT_STEP(PAUSE, RUNNING, "given up");
    struct wire_str name = wire_str("orders");
    call(f, WIRE_DELETE_TOPICS, 5,
         &(struct delete_topics_request){.topic_names = {&name, 1}, .timeout_ms = 5000});
    create_topic(f, "orders", 4);
    assert_int_equal(classic_commit(&c, ALL), KAFKA_REBALANCE_IN_PROGRESS);
    assert_int_equal(submit(new_request(RESET_STEP_PAUSE))->error_code, KAFKA_UNKNOWN_TOPIC_ID);
    classic_leave(&c);
}

static void bad_requests_change_nothing(void **state UNUSED)
{
    assert_int_equal(submit(new_request(RESET_STEP_COUNT))->error_code, KAFKA_INVALID_REQUEST);
    struct reset_offsets_request *request = new_request(RESET_STEP_STORE);
    *request->topics.items->partitions.items =
        (struct reset_offsets_request_partition){4, TARGET, NO_OFFSET};
    assert_int_equal(submit(request)->error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    *request->topics.items->partitions.items =
        (struct reset_offsets_request_partition){0, -2, NO_OFFSET};
    assert_int_equal(submit(request)->error_code, KAFKA_INVALID_REQUEST);
    assert_string_equal(listed(f), "");
}

static void it_needs_read_on_the_group_and_the_topics(void **state UNUSED)
{
    hide(f, ACL_TOPIC, "orders");
    assert_int_equal(submit(new_request(RESET_STEP_PAUSE))->error_code,
                     KAFKA_TOPIC_AUTHORIZATION_FAILED);
    hide(f, ACL_GROUP, "g");
    assert_int_equal(submit(new_request(RESET_STEP_PAUSE))->error_code,
                     KAFKA_GROUP_AUTHORIZATION_FAILED);
}

TEST_MAIN()
{
#define CASE(name) cmocka_unit_test_setup_teardown(name, start, stop)
    const struct CMUnitTest tests[] = {
        CASE(a_classic_group_pauses_and_resumes),
        CASE(a_new_coordinator_keeps_the_fence),
        CASE(a_new_coordinator_accepts_the_last_commits),
        CASE(a_removed_member_cannot_commit_without_a_generation),
        CASE(a_pause_ends_without_its_sender),
        CASE(a_pause_ends_with_its_coordinator),
        CASE(only_a_silent_member_is_removed),
        CASE(a_consumer_group_fences_the_epoch_in_which_it_revoked),
        CASE(a_pending_transaction_ends_first),
        CASE(a_changed_offset_is_not_overwritten),
        CASE(validating_pauses_nothing),
        CASE(kafka_streams_must_stop),
        CASE(a_consumer_without_membership_must_stop),
        CASE(a_topic_that_is_recreated_in_the_pause_is_fenced),
        CASE(bad_requests_change_nothing),
        CASE(it_needs_read_on_the_group_and_the_topics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
