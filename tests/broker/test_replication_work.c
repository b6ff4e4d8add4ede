/* Counts the partitions that leaders check for their followers, which must be proportional to the
 * partitions that change. */
#include "broker/api/fetch/fetch_session.h"
#include "broker/log/dir/dir_statistics.h"
#include "broker/memory/budget.h"
#include "broker/replica/follower/fetcher_internal.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

enum { PARTITIONS = 600, FOLLOWERS = THREE_BROKERS - 1 };

static void create_topic(struct three_brokers *t, const char *name, int32_t partitions)
{
    struct arena arena = {0};
    struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, &arena);
    request->timeout_ms = 5000;
    request->topics.count = 1;
    request->topics.items = arena_array(&arena, 1, sizeof *request->topics.items);
    request->topics.items->name = wire_str(name);
    request->topics.items->num_partitions = partitions;
    request->topics.items->replication_factor = THREE_BROKERS;
    const struct create_topics_response *response =
        raw_conn_call(conn, WIRE_CREATE_TOPICS, 7, request, &arena);
    assert_int_equal(response->topics.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
    arena_free(&arena);
}

static struct three_brokers *begin(void)
{
    struct three_brokers *t = three_brokers_new_with(
        1, THREE_BROKERS, (const char *[]){"metadata.slice.max.items=4", NULL});
    create_topic(t, "idle", PARTITIONS);
    brokers_run(t, 5000);
    return t;
}

static uint64_t count_checks(struct three_brokers *t)
{
    uint64_t count = 0;
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        count += fetch_sessions_check_count(brokers_get(t, id)->broker->api.fetch_sessions);
    }
    return count;
}

static void test_new_partitions_do_not_touch_idle_ones(void **state)
{
    (void)state;
    struct three_brokers *t = begin();
    uint64_t before = count_checks(t);
    assert_in_range(before, PARTITIONS * FOLLOWERS, 4 * PARTITIONS * FOLLOWERS);
    for (char name[] = "a"; name[0] <= 'j'; name[0]++) {
        create_topic(t, name, 1);
        brokers_run(t, 150); /* Much less than replica.fetch.wait.max.ms. */
        const struct replica *leader = brokers_replica(t, brokers_leader(t, name), name);
        for (int i = 0; i < FOLLOWERS; i++) {
            assert_int_equal(leader->followers.items[i].end, 0);
        }
        brokers_run(t, 200);
    }
    assert_in_range(count_checks(t) - before, 10 * FOLLOWERS, 60 * FOLLOWERS);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        assert_int_equal(fetch_sessions_count(brokers_get(t, id)->broker->api.fetch_sessions),
                         FOLLOWERS);
    }
    three_brokers_free(t);
}

static bool has_one_session(void *ctx)
{
    return fetch_sessions_count(((struct broker *)ctx)->api.fetch_sessions) == 1;
}

static void test_expired_session_is_freed_in_slices(void **state)
{
    (void)state;
    struct three_brokers *t = begin();
    struct broker *broker = brokers_get(t, 1)->broker;
    brokers_kill(t, 3);
    assert_true(sim_run_until(t->sim, has_one_session, broker, 60000, 0));
    int64_t bytes = memory_budget_usage(broker->env, MEMORY_FETCH_SESSIONS).bytes;
    brokers_run(t, 100);
    assert_in_range(memory_budget_usage(broker->env, MEMORY_FETCH_SESSIONS).bytes, 1, bytes - 1);
    three_brokers_free(t);
}

static void test_catching_up_checks_each_partition_a_few_times(void **state)
{
    (void)state;
    struct three_brokers *t = begin();
    brokers_kill(t, 3);
    brokers_run(t, 10000);
    const struct broker *leader = brokers_get(t, 1)->broker;
    uint64_t before = fetch_sessions_check_count(leader->api.fetch_sessions);
    brokers_start(t, 3);
    brokers_run(t, 5000);
    uint64_t led = 0;
    for (const struct replica *each = leader->replicas->first; each != NULL; each = each->next) {
        assert_int_equal(replica_isr_count(each), THREE_BROKERS);
        led += each->role == REPLICA_LEADER;
    }
    assert_in_range(fetch_sessions_check_count(leader->api.fetch_sessions) - before, led, 8 * led);
    three_brokers_free(t);
}

enum { PARTITIONS_PER_LEADER = 6 };

static void check_fetchers(struct three_brokers *t, int expected_count)
{
    brokers_run(t, 2000);
    brokers_produce(t, "t", 3);
    const struct rpc_connection *previous = NULL;
    int count = 0;
    LIST_FOREACH_ENTRY(fetcher, &brokers_get(t, 1)->broker->replicas->fetchers, struct fetcher,
                       node) {
        if (fetcher->source == 2 && fetcher->call_count > 0) {
            const struct fetch_call *call =
                CONTAINER_OF(fetcher->calls.next, struct fetch_call, node);
            assert_int_equal(fetcher->session_count, PARTITIONS_PER_LEADER / expected_count);
            assert_ptr_not_equal(call->rpc.connection, previous);
            previous = call->rpc.connection;
            count++;
        }
    }
    assert_int_equal(count, expected_count);
}

static void test_partitions_are_divided_over_the_fetchers(void **state UNUSED)
{
    struct three_brokers *t =
        three_brokers_new_with(1, THREE_BROKERS, (const char *[]){"num.replica.fetchers=2", NULL});
    create_topic(t, "t", THREE_BROKERS * PARTITIONS_PER_LEADER);
    check_fetchers(t, 2);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "num.replica.fetchers", "3");
    check_fetchers(t, 3);
    brokers_set_config(t, IMAGE_RESOURCE_BROKER, "", "num.replica.fetchers", "1");
    check_fetchers(t, 1);
    three_brokers_free(t);
}

enum { BEHIND = 60, WINDOW_BYTES = 100000, BATCH_BYTES = 6000 };

static const struct image_topic *bulk_topic(struct three_brokers *t)
{
    return image_topic_by_name(brokers_get(t, 1)->broker->image, "bulk");
}

static void produce_to_bulk(struct three_brokers *t, int32_t partition)
{
    LOCAL_ARENA(arena);
    struct raw_conn *conn =
        raw_conn_new(brokers_get(t, bulk_topic(t)->partitions[partition]->leader));
    struct produce_request *request = new_produce_request(&arena, -1, BATCH_BYTES);
    request->topic_data.items->name = wire_str("bulk");
    request->topic_data.items->partition_data.items->index = partition;
    const struct produce_response *response = raw_conn_call(conn, WIRE_PRODUCE, 9, request, &arena);
    assert_int_equal(response->responses.items->partition_responses.items->error_code, KAFKA_NONE);
    raw_conn_free(conn);
}

static int count_in_sync(struct three_brokers *t)
{
    return ARRAY_SUM(int, partition, bulk_topic(t)->partitions, BEHIND,
                     (*partition)->isr.count == THREE_BROKERS);
}

/* Release 0.11.0 took nearly the whole backlog into memory. */
static void test_returning_follower_fetches_at_the_pace_of_its_disk(void **state UNUSED)
{
    struct three_brokers *t = three_brokers_new_with(
        1, THREE_BROKERS,
        (const char *[]){"replica.fetch.response.max.bytes=100000", "replica.fetch.max.bytes=20000",
                         "log.dirs=/data/a", NULL});
    create_topic(t, "bulk", BEHIND);
    brokers_create_topic(t, "small");
    brokers_stop(t, 3);
    brokers_run(t, 1000);
    for (int i = 0; i < 4 * BEHIND; i++) {
        produce_to_bulk(t, i % BEHIND);
    }
    brokers_produce(t, "small", 1);
    brokers_start(t, 3);
    sim_disk_latency(brokers_get(t, 3)->node, SIM_WRITE,
                     (struct sim_latency){.min_us = 100000, .max_us = 100000});
    int64_t peak_bytes = 0;
    int in_sync_before_small = 0;
    for (int ms = 0; count_in_sync(t) < BEHIND; ms += 10) {
        assert_in_range(ms, 0, 120000);
        brokers_run(t, 10);
        peak_bytes = MAX(peak_bytes, log_dir_unwritten_bytes(brokers_get(t, 3)->broker->dirs[0]));
        if (brokers_partition(t, 1, "small")->isr.count < THREE_BROKERS) {
            in_sync_before_small = count_in_sync(t);
        }
    }
    assert_in_range(peak_bytes, WINDOW_BYTES / 2, (RECEIVE_LAGGING_WINDOWS + 1) * WINDOW_BYTES);
    assert_in_range(in_sync_before_small, 0, BEHIND / 4);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_partitions_do_not_touch_idle_ones),
        cmocka_unit_test(test_expired_session_is_freed_in_slices),
        SLOW_TEST(cmocka_unit_test(test_catching_up_checks_each_partition_a_few_times)),
        cmocka_unit_test(test_partitions_are_divided_over_the_fetchers),
        cmocka_unit_test(test_returning_follower_fetches_at_the_pace_of_its_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
