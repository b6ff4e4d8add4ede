/* ISR changes, read replica selection and leader isolation. The test acts as the controller and as
 * the follower, broker 2. */
#include "common/wire/messages/alter_partition.h"
#include "common/wire/messages/broker_registration_change_record.h"
#include "tests/support/test_main.h"
#include "tests/unit/replica/fixture.h"

enum { EPOCH = 7 };
static const int32_t local_only[] = {1};
static const int32_t pair[] = {1, 2};
static const int32_t three_brokers[] = {1, 2, 3};
static const int32_t with_another[] = {1, 3};

struct isr_test {
    struct rpc links;
    struct rpc_call *alter;
    struct fixture *w;
    struct uuid id;
};

static void on_send(struct rpc *rpc, struct rpc_call *call)
{
    struct isr_test *test = CONTAINER_OF(rpc, struct isr_test, links);
    if (call->api_key == WIRE_DESCRIBE_LOG_DIRS) {
        return; /* A stalled follower does not report its free space either. */
    }
    assert_int_equal(call->api_key, WIRE_ALTER_PARTITION);
    assert_null(test->alter);
    test->alter = call;
}

static void on_cancel(struct rpc_call *call)
{
    struct isr_test *test = CONTAINER_OF(call->rpc, struct isr_test, links);
    if (call->api_key == WIRE_DESCRIBE_LOG_DIRS) {
        return;
    }
    assert_ptr_equal(test->alter, call);
    test->alter = NULL;
}

/* Sets up broker 1 as the leader and only ISR member, and broker 2 as unfenced. */
static void set_up(struct isr_test *test, uint64_t seed)
{
    *test =
        (struct isr_test){.links = {.send = on_send, .cancel = on_cancel}, .w = fixture_new(seed)};
    struct record_list list = {0};
    test->id = fixture_topic(test->w, "orders", 1, three_brokers, 3);
    fixture_close(test->w);
    test->w->links = &test->links;
    fixture_open(test->w);
    put_isr(&list, test->id, 0, local_only, 1);
    put_broker(&list, 2, EPOCH);
    put_fencing(&list, 2, EPOCH, -1);
    fixture_apply(test->w, &list);
    fixture_apply_all(test->w);
    fixture_run(test->w, 1000);
}

static void tear_down(struct isr_test *test)
{
    fixture_free(test->w);
}

static struct replica *orders(const struct isr_test *test)
{
    return fixture_replica(test->w, test->id, 0);
}

static void fetch_at(struct isr_test *test, int64_t broker_epoch, int64_t offset)
{
    struct replica *replica = orders(test);
    struct replica_fetch fetch = {.replica_id = 2,
                                  .broker_epoch = broker_epoch,
                                  .current_leader_epoch = replica_leader_epoch(replica),
                                  .fetch_offset = offset,
                                  .last_fetched_epoch = -1,
                                  .known_high_watermark = INT64_MAX};
    bool more = replica_follower_fetch(replica, &fetch);
    assert_int_equal(more, offset < log_end(replica_log(replica)));
    assert_int_equal(fetch.error, KAFKA_NONE);
    fixture_run(test->w, 10);
}

/* Fetches as broker 2 from the log end offset. */
static void fetch(struct isr_test *test, int64_t broker_epoch)
{
    fetch_at(test, broker_epoch, log_end(replica_log(orders(test))));
}

static void set_controlled_shutdown(struct isr_test *test, int8_t shutting_down)
{
    struct record_list list = {0};
    struct broker_registration_change_record record;
    wire_defaults(&wire_broker_registration_change_record, &record);
    record.broker_id = 2;
    record.broker_epoch = EPOCH;
    record.in_controlled_shutdown = shutting_down;
    record_list_add(&list, RECORD_BROKER_REGISTRATION_CHANGE, 1, &record);
    fixture_apply(test->w, &list);
}

/* A follower cannot join the ISR during controlled shutdown or with an unknown broker epoch
 * (KIP-903). */
static void test_isr_eligibility(void **state)
{
    (void)state;
    struct isr_test test;
    set_up(&test, 1);
    fetch(&test, EPOCH + 1);
    assert_null(test.alter);
    set_controlled_shutdown(&test, 1);
    fetch(&test, EPOCH);
    assert_null(test.alter);
    tear_down(&test);
    set_up(&test, 2);
    fetch(&test, EPOCH);
    assert_non_null(test.alter);
    const struct alter_partition_request *request = test.alter->request;
    const struct alter_partition_request_partition *requested =
        request->topics.items[0].partitions.items;
    assert_int_equal(requested->new_isr_with_epochs.count, 2);
    assert_int_equal(requested->new_isr_with_epochs.items[1].broker_id, 2);
    assert_int_equal(requested->new_isr_with_epochs.items[1].broker_epoch, EPOCH);
    tear_down(&test);
}

/* Responds to the pending AlterPartition request with ISR {1, 2} and the given epochs. */
static void respond(struct isr_test *test, int16_t error, int32_t leader_epoch,
                    int32_t partition_epoch)
{
    struct alter_partition_response response;
    struct alter_partition_response_topic topic = {.topic_id = test->id};
    struct alter_partition_response_partition part;
    int32_t isr[] = {1, 2};
    wire_defaults(&wire_alter_partition_response, &response);
    wire_struct_defaults(&wire_struct_alter_partition_response_partition, &part);
    part.error_code = error;
    part.leader_id = 1;
    part.leader_epoch = leader_epoch;
    part.partition_epoch = partition_epoch;
    part.isr.items = isr;
    part.isr.count = 2;
    topic.partitions.items = &part;
    topic.partitions.count = 1;
    response.topics.items = &topic;
    response.topics.count = 1;
    struct client_result result = {.error_message = "", .response = &response};
    struct rpc_call *call = test->alter;
    assert_non_null(call);
    test->alter = NULL;
    rpc_complete(call, &result);
    fixture_run(test->w, 10);
}

/* The leader ignores an AlterPartition response that is older than its metadata. */
static void test_stale_response_is_ignored(void **state)
{
    (void)state;
    struct isr_test test;
    for (int i = 0; i < 4; i++) {
        set_up(&test, 3);
        struct record_list list = {0};
        struct replica *replica = orders(&test);
        int32_t epoch = replica_leader_epoch(replica);
        fetch(&test, EPOCH);
        /* In this case, a metadata update arrives before the AlterPartition response. */
        if (i == 3) {
            put_isr(&list, test.id, 0, local_only, 1);
            fixture_apply(test.w, &list);
        }
        respond(&test, KAFKA_NONE, i == 1 ? epoch - 1 : epoch, i == 2 ? 0 : 2);
        assert_int_equal(replica_isr_count(replica), i == 0 ? 2 : 1);
        tear_down(&test);
    }
}

static void on_appended(struct replica_append *append)
{
    *(bool *)append->ctx = true;
}

static void append(struct isr_test *test)
{
    bool done = false;
    struct replica_append one = {.done = on_appended, .ctx = &done};
    struct buf *buf = fixture_batch(-1, -1, "a value");
    assert_false(replica_append(orders(test), buf, 0, buf->size, 1, &one));
    buf_unref(buf);
    fixture_wait(test->w, &done);
}

/* A read replica must have the consumer's offset, or the consumer would reset its position
 * (KIP-392). */
static void test_read_replica_candidates(void **state)
{
    (void)state;
    struct isr_test test;
    struct read_replica readers[2];
    set_up(&test, 4);
    struct replica *replica = orders(&test);
    for (int i = 0; i < 3; i++) {
        append(&test);
    }
    struct replica_fetch fetch = {.replica_id = 2,
                                  .broker_epoch = EPOCH,
                                  .current_leader_epoch = -1,
                                  .fetch_offset = 2,
                                  .log_start_offset = 1,
                                  .last_fetched_epoch = -1,
                                  .known_high_watermark = INT64_MAX};
    assert_true(replica_follower_fetch(replica, &fetch));
    /* Broker 2 is not in the ISR yet, so it must not be offered as a read replica. */
    assert_int_equal(replica_list_read_replicas(replica, 1, readers), 0);
    struct record_list list = {0};
    put_isr(&list, test.id, 0, pair, 2);
    fixture_apply(test.w, &list);
    for (int64_t offset = 0; offset <= 3; offset++) {
        assert_int_equal(replica_list_read_replicas(replica, offset, readers),
                         offset == 1 || offset == 2);
    }
    tear_down(&test);
}

/* The high watermark waits for a caught-up follower outside the ISR, which could otherwise never
 * join under load. */
static void test_high_watermark_waits_for_joining_follower(void **state)
{
    (void)state;
    struct isr_test test;
    set_up(&test, 5);
    fetch(&test, EPOCH);
    respond(&test, KAFKA_INELIGIBLE_REPLICA, 0, 0);
    assert_int_equal(replica_isr_count(orders(&test)), 1);
    append(&test);
    assert_int_equal(replica_high_watermark(orders(&test)), 0);
    fetch(&test, EPOCH);
    assert_int_equal(replica_high_watermark(orders(&test)), 1);
    tear_down(&test);
}

/* The controller raised min.insync.replicas just before it expanded the ISR, so broker 3 stays an
 * eligible leader and the high watermark must not advance (KIP-966). */
static void test_expansion_from_below_min_isr(void **state)
{
    (void)state;
    struct isr_test test;
    struct record_list before = {0};
    struct record_list after = {0};
    set_up(&test, 5);
    test.w->min_isr = 2;
    put_config(&before, IMAGE_RESOURCE_TOPIC, "orders", "min.insync.replicas", "2");
    fixture_apply(test.w, &before);
    append(&test);
    fetch(&test, EPOCH);
    respond(&test, KAFKA_NONE, replica_leader_epoch(orders(&test)), 2);
    test.w->min_isr = 3;
    put_config(&after, IMAGE_RESOURCE_TOPIC, "orders", "min.insync.replicas", "3");
    put_isr(&after, test.id, 0, three_brokers, 2);
    fixture_apply(test.w, &after);
    fetch(&test, EPOCH);
    assert_int_equal(replica_isr_count(orders(&test)), 2);
    assert_int_equal(replica_high_watermark(orders(&test)), 0);
    tear_down(&test);
}

/* A follower stays in the ISR if each fetch reaches the log end offset as of its previous fetch
 * (Kafka's Replica.updateFetchStateOrThrow). */
static void test_follower_stays_in_isr_under_load(void **state)
{
    (void)state;
    struct isr_test test;
    struct record_list list = {0};
    set_up(&test, 6);
    put_isr(&list, test.id, 0, pair, 2);
    fixture_apply(test.w, &list);
    append(&test);
    for (int i = 0; i < 100; i++) {
        append(&test);
        fetch_at(&test, EPOCH, log_end(replica_log(orders(&test))) - 1);
        fixture_run(test.w, 1000);
        assert_null(test.alter);
    }
    tear_down(&test);
}

/* A restarted leader restores its high watermark before any follower has fetched. */
static void test_high_watermark_survives_restart(void **state)
{
    (void)state;
    struct isr_test test;
    struct record_list list = {0};
    set_up(&test, 7);
    put_isr(&list, test.id, 0, pair, 2);
    fixture_apply(test.w, &list);
    append(&test);
    fetch(&test, EPOCH);
    append(&test);
    assert_int_equal(replica_high_watermark(orders(&test)), 1);
    fixture_close(test.w);
    fixture_open(test.w);
    fixture_apply_all(test.w);
    fixture_run(test.w, 1000);
    assert_int_equal(replica_high_watermark(orders(&test)), 1);
    tear_down(&test);
}

/* A leader whose controller session has expired may have been replaced, so it considers itself
 * isolated. The exceptions are a leader that is the only ISR member, and one from which an in-sync
 * follower still fetches. */
static void test_leader_isolation(void **state)
{
    (void)state;
    struct isr_test test;
    struct record_list list = {0};
    set_up(&test, 8);
    struct replica_manager *all = test.w->replicas;
    replicas_renew_session(all, env_now_ms(test.w->env), 2000);
    for (int i = 0; i < 5; i++) {
        fetch_at(&test, EPOCH + 1, 0);
        fixture_run(test.w, 1000);
        /* Broker 1 is the only ISR member. */
        assert_false(replicas_leader_is_isolated(all, &test.id, 0));
    }
    put_isr(&list, test.id, 0, with_another, 2);
    fixture_apply(test.w, &list);
    for (int i = 0; i < 3; i++) {
        fetch_at(&test, EPOCH + 1, 0);
        fixture_run(test.w, 1000);
    }
    /* The leader is now isolated: its only in-sync follower, broker 3, does not fetch, and the
     * fetches of the out-of-sync broker 2 do not count. */
    assert_true(replicas_leader_is_isolated(all, &test.id, 0));
    put_isr(&list, test.id, 0, pair, 2);
    fixture_apply(test.w, &list);
    fetch_at(&test, EPOCH, 0);
    assert_false(replicas_leader_is_isolated(all, &test.id, 0));
    tear_down(&test);
}

/* A leader that a reassignment replaced must not briefly report the partition as offline. */
static void test_replaced_leader_waits_for_metadata(void **state)
{
    (void)state;
    struct isr_test test;
    set_up(&test, 1);
    fetch(&test, EPOCH);
    respond(&test, KAFKA_NEW_LEADER_ELECTED, 0, 0);
    assert_false(replicas_should_redirect(test.w->replicas, &test.id, 0));
    fixture_run(test.w, 3000);
    assert_true(replicas_should_redirect(test.w->replicas, &test.id, 0));
    tear_down(&test);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_isr_eligibility),
        cmocka_unit_test(test_stale_response_is_ignored),
        cmocka_unit_test(test_read_replica_candidates),
        cmocka_unit_test(test_high_watermark_waits_for_joining_follower),
        cmocka_unit_test(test_expansion_from_below_min_isr),
        cmocka_unit_test(test_follower_stays_in_isr_under_load),
        cmocka_unit_test(test_high_watermark_survives_restart),
        cmocka_unit_test(test_leader_isolation),
        cmocka_unit_test(test_replaced_leader_waits_for_metadata),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
