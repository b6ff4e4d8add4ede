/* The follower's side of a pipelined session with two partitions. The test acts as the leader. */
#include "tests/unit/replica/fixture.h"

#include "broker/replica/follower/follower.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/messages/fetch.h"
#include "tests/support/test_main.h"

enum { LEADER = 2, SESSION_ID = 5, PARTITIONS = 2, STEP_MS = 100, STALL_MS = 3000 };

static struct leader {
    struct fixture *f;
    struct uuid topic_id;
    struct rpc links;
    struct list calls; /* The requests in flight, oldest first. */
    int32_t call_count;
    bool is_pipelined;
    /* The session as of the latest request. */
    struct fetch_request_partition listed[PARTITIONS];
    bool is_in_session[PARTITIONS];
} t;

static void on_send(struct rpc *rpc UNUSED, struct rpc_call *call)
{
    if (call->broker_id != LEADER) {
        return;
    }
    assert_int_equal(call->api_key, WIRE_FETCH);
    list_push(&t.calls, &call->node);
    t.call_count++;
    const struct fetch_request *request = call->request;
    FOR_EACH_ITEM(topic, request->topics) {
        FOR_EACH_ITEM(part, topic->partitions) {
            t.listed[part->partition] = *part;
            t.is_in_session[part->partition] = true;
        }
    }
    FOR_EACH_ITEM(topic, request->forgotten_topics_data) {
        t.is_in_session[topic->partitions.items[0]] = false;
    }
}

static void on_cancel(struct rpc_call *call)
{
    t.call_count -= call->broker_id == LEADER;
}

static struct rpc_call *oldest_call(void)
{
    assert_true(t.call_count > 0);
    return CONTAINER_OF(t.calls.next, struct rpc_call, node);
}

/* Answers the oldest request. `part` may be NULL. */
static void respond_after(int32_t later_requests, struct fetch_response_partition *part)
{
    struct fetch_response_response topic = {.topic_id = t.topic_id, .partitions = {part, 1}};
    struct fetch_response response = {.session_id = SESSION_ID,
                                      .responses = {&topic, part != NULL},
                                      .later_requests = later_requests};
    struct rpc_call *call = oldest_call();
    t.call_count--;
    rpc_complete(call, &(struct client_result){.error_message = "", .response = &response});
    fixture_run(t.f, STEP_MS);
}

/* Answers as a leader that has applied every request. */
static void respond(struct fetch_response_partition *part)
{
    respond_after(t.is_pipelined ? t.call_count - 1 : -1, part);
}

static struct fetch_response_partition entry_of(int32_t partition)
{
    struct fetch_response_partition part;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &part);
    part.partition_index = partition;
    return part;
}

static void send_record_after_epoch(int32_t partition, int64_t offset, int32_t previous_epoch)
{
    struct fetch_response_partition part = entry_of(partition);
    struct buf *batch = fixture_batch(-1, -1, "a value");
    batch_set_base_offset(batch->data, offset);
    batch_set_leader_epoch(batch->data, 0);
    part.records = (struct wire_records){.data = batch->data, .size = (int32_t)batch->size};
    part.start_offset = offset;
    part.previous_epoch = previous_epoch;
    respond(&part);
    buf_unref(batch);
}

static void send_record(int32_t partition, int64_t offset)
{
    send_record_after_epoch(partition, offset, offset > 0 ? 0 : -1);
}

static int64_t appended_end(int32_t partition)
{
    return log_assigned_end(replica_log(fixture_replica(t.f, t.topic_id, partition)));
}

#define ASSERT_LISTED(partition, offset, state)                                                    \
    do {                                                                                           \
        assert_true(t.is_in_session[partition]);                                                   \
        assert_int_equal(t.listed[partition].fetch_offset, offset);                                \
        assert_int_equal(t.listed[partition].is_replicating, (state) == FETCH_REPLICATING);        \
    } while (0)

/* Opens a session, and lets the follower store one record of each partition. */
static void begin(bool is_pipelined)
{
    t = (struct leader){.f = fixture_new(1),
                        .links = {.send = on_send, .cancel = on_cancel},
                        .is_pipelined = is_pipelined};
    list_init(&t.calls);
    fixture_close(t.f);
    t.f->links = &t.links;
    fixture_open(t.f);
    fixture_apply_all(t.f);
    t.topic_id = fixture_topic(t.f, "orders", PARTITIONS, (const int32_t[]){LEADER, 1}, 2);
    fixture_run(t.f, 1000);
    assert_true(((const struct fetch_request *)oldest_call()->request)->is_pipelined);
    respond(NULL);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        send_record(i, 0);
        ASSERT_LISTED(i, 1, is_pipelined ? FETCH_REPLICATING : FETCH_PROBING);
    }
}

static int end(void **state UNUSED)
{
    fixture_free(t.f);
    return 0;
}

static void only_synced_records_are_reported(void **state UNUSED)
{
    begin(true);
    sim_disk_hang(t.f->node, 1U << SIM_SYNC, "", 5 * STEP_MS * INT64_C(1000));
    send_record(0, 1);
    send_record(0, 2);
    assert_int_equal(appended_end(0), 3);
    ASSERT_LISTED(0, 1, FETCH_REPLICATING);
    fixture_run(t.f, 1000);
    ASSERT_LISTED(0, 3, FETCH_REPLICATING);
}

static void only_the_latest_probe_can_truncate(void **state UNUSED)
{
    begin(true);
    send_record(0, 1);
    struct fetch_response_partition part = entry_of(0);
    part.diverging_epoch.epoch = 0;
    part.diverging_epoch.end_offset = 1;
    respond(&part);
    ASSERT_LISTED(0, 2, FETCH_PROBING);
    assert_true(t.call_count > 1);
    respond_after(0, &part); /* The leader has not seen the probe. */
    assert_int_equal(appended_end(0), 2);
    respond(&part);
    ASSERT_LISTED(0, 1, FETCH_PROBING);
}

static void records_must_continue_the_log(void **state UNUSED)
{
    begin(true);
    send_record(0, 2);
    send_record_after_epoch(1, 1, 7);
    for (int32_t i = 0; i < PARTITIONS; i++) {
        ASSERT_LISTED(i, 1, FETCH_PROBING);
        send_record(i, 1);
        ASSERT_LISTED(i, 2, FETCH_REPLICATING);
    }
}

/* on_send() fails if the follower acts on the error, which needs a ListOffsets request. */
static void an_error_in_flight_leads_to_a_probe_of_the_stored_log(void **state UNUSED)
{
    begin(true);
    sim_disk_stall(t.f->node, 5 * STEP_MS * INT64_C(1000));
    send_record(0, 1);
    struct fetch_response_partition part = entry_of(0);
    part.error_code = KAFKA_OFFSET_OUT_OF_RANGE;
    respond(&part);
    send_record(0, 2);
    ASSERT_LISTED(0, 1, FETCH_REPLICATING);
    fixture_run(t.f, 1000);
    ASSERT_LISTED(0, 2, FETCH_PROBING);
}

static void a_stalled_write_holds_up_no_other_partition(void **state UNUSED)
{
    begin(true);
    /* A stalled group commit would also hold the other partition's records. */
    log_set_separate_commit(replica_log(fixture_replica(t.f, t.topic_id, 0)), true);
    sim_disk_hang(t.f->node, 1U << SIM_SYNC, "orders-0", STALL_MS * INT64_C(1000));
    send_record(0, 1);
    for (int64_t offset = 1; offset < 15; offset++) {
        send_record(1, offset);
        ASSERT_LISTED(1, offset + 1, FETCH_REPLICATING);
    }
    assert_false(t.is_in_session[0]); /* Its part of the window is free again. */
    fixture_run(t.f, STALL_MS);
    ASSERT_LISTED(0, 2, FETCH_PROBING);
}

static void a_leader_that_does_not_agree_gets_the_ordinary_protocol(void **state UNUSED)
{
    begin(false);
    sim_disk_stall(t.f->node, 5 * STEP_MS * INT64_C(1000));
    send_record(0, 1);
    assert_int_equal(t.call_count, 0);
    fixture_run(t.f, 2000);
    assert_int_equal(t.call_count, 1);
    assert_false(((const struct fetch_request *)oldest_call()->request)->is_pipelined);
    ASSERT_LISTED(0, 2, FETCH_PROBING);
}

static void an_impossible_response_ends_the_session(void **state UNUSED)
{
    begin(true);
    respond_after(t.call_count, NULL);
    assert_int_equal(t.call_count, 1);
    assert_int_equal(((const struct fetch_request *)oldest_call()->request)->session_epoch, 0);
    ASSERT_LISTED(0, 1, FETCH_PROBING);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(only_synced_records_are_reported, end),
        cmocka_unit_test_teardown(only_the_latest_probe_can_truncate, end),
        cmocka_unit_test_teardown(records_must_continue_the_log, end),
        cmocka_unit_test_teardown(an_error_in_flight_leads_to_a_probe_of_the_stored_log, end),
        cmocka_unit_test_teardown(a_stalled_write_holds_up_no_other_partition, end),
        cmocka_unit_test_teardown(a_leader_that_does_not_agree_gets_the_ordinary_protocol, end),
        cmocka_unit_test_teardown(an_impossible_response_ends_the_session, end),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
