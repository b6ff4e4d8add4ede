/* Tests the two shortcuts of Fetch: the short path of a check, which must have the result of the
 * full one, and the count of a waiting request, which must end the wait when a read would. */
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/fetch_path_oracle.h"
#include "tests/broker/random_changes_fixture.h"
#include "tests/support/test_main.h"

enum { READERS = 9, STEPS = 60 };

static struct txn_fixture *f;
static bool compares_paths;
static struct {
    int64_t kept_lookups;
    int64_t steady_followers;
    int64_t without_entry;
    int64_t denied_consumers; /* After their lookup was kept. */
    int64_t denied_followers;
} seen;

bool __wrap_fetch_check_partition(struct fetch_checker *checker, struct fetch_part *part)
{
    if (!compares_paths) {
        return __real_fetch_check_partition(checker, part);
    }
    bool had_lookup = part->lookup_generation != 0;
    struct fetch_comparison result = fetch_compare_paths(checker, part);
    if (result.difference != NULL) {
        fail_msg("the full check of a Fetch from replica %d differs in %s",
                 fetch_replica_id(checker->request), result.difference);
    }
    bool is_follower = fetch_replica_id(checker->request) >= 0;
    bool is_denied = had_lookup && part->result != NULL &&
                     part->result->out.error_code == KAFKA_TOPIC_AUTHORIZATION_FAILED;
    seen.kept_lookups += result.kept_replica;
    seen.without_entry += part->result == NULL;
    seen.steady_followers += part->result != NULL && part->result->follower.is_steady;
    seen.denied_consumers += is_denied && !is_follower;
    seen.denied_followers += is_denied && is_follower;
    return result.is_readable;
}

/* A client with a fetch session, which always has a request in flight. */
struct reader {
    struct one_broker *server;
    struct raw_conn *conn;
    int32_t replica_id; /* A follower only repeats the offsets that the real one has reached. */
    int16_t version;
    int32_t session_id;
    int32_t session_epoch;
    int32_t request_id;
};

static struct reader readers[READERS];

static void add_topic(struct fetch_request *request, const struct reader *r, const char *name)
{
    const struct image_topic *topic = image_topic_by_name(r->server->broker->image, name);
    struct replica *replica =
        topic != NULL ? replicas_find(r->server->broker->replicas, &topic->id, 0) : NULL;
    if (replica == NULL || (r->replica_id >= 0 && replica_follower_count(replica) == 0)) {
        return;
    }
    struct fetch_request_partition *p = arena_alloc(&f->arena, sizeof *p);
    wire_struct_defaults(&wire_struct_fetch_request_partition, p);
    p->fetch_offset = replica_high_watermark(replica);
    p->partition_max_bytes = 1 << 20;
    p->current_leader_epoch = changes_pick(2) ? replica_leader_epoch(replica) : -1;
    request->topics.items[request->topics.count++] =
        (struct fetch_request_topic){wire_str(name), topic->id, {p, 1}};
}

static void send_next(struct reader *r)
{
    struct fetch_request *request =
        new_fetch_request(&f->arena, 0, 100 + changes_pick(400), changes_pick(2) ? 1 : 400);
    /* A consumer that names a broker in its own session needs ClusterAction like any follower. */
    int32_t replica_id =
        r->replica_id < 0 && changes_pick(8) == 0 ? 1 + changes_pick(THREE_BROKERS) : r->replica_id;
    request->replica_id = r->version < 15 ? replica_id : -1;
    request->replica_state.replica_id = r->version >= 15 ? replica_id : -1;
    request->isolation_level = (int8_t)changes_pick(2);
    request->session_id = r->session_id;
    request->session_epoch = changes_pick(40) == 0 ? 0 : r->session_epoch;
    r->session_epoch = request->session_epoch + 1;
    request->topics.items = arena_array(&f->arena, CHANGED_TOPICS, sizeof *request->topics.items);
    request->topics.count = 0;
    for (int i = 0; i < CHANGED_TOPICS; i++) {
        if (request->session_epoch == 0 || changes_pick(2)) {
            add_topic(request, r, changed_topics[i]);
        }
    }
    r->request_id = raw_conn_send(r->conn, WIRE_FETCH, r->version, request);
}

/* Every hundredth request goes to a new connection, because a session outlives its connection. */
static void poll_reader(struct reader *r)
{
    if (r->conn != NULL && r->conn->received > r->conn->consumed) {
        const struct fetch_response *out =
            raw_conn_receive(r->conn, WIRE_FETCH, r->version, r->request_id, &f->arena);
        r->session_id = out->session_id;
        r->session_epoch = out->session_id != 0 ? r->session_epoch : 0;
    } else if (r->conn != NULL && !r->conn->closed) {
        return;
    }
    if (r->conn != NULL && (r->conn->closed || r->conn->received == 100)) {
        RELEASE_AND_NULL(raw_conn_free, r->conn);
    }
    if (r->conn == NULL) {
        r->conn = raw_conn_new_as(r->server, 9092, r->replica_id >= 0 ? "bob" : "alice");
    }
    send_next(r);
}

static void append_records(void)
{
    for (int i = 0; i < 4; i++) {
        brokers_produce(f->cluster, changed_topics[changes_pick(CHANGED_TOPICS)], 1);
        FOR_EACH_MUTABLE(r, readers, READERS) {
            poll_reader(r);
        }
    }
}

/* The leader deletes at once, and then waits for the followers' log start offsets. A reader that
 * poses as a follower replaces that offset with -1, and the real follower of an idle partition does
 * not repeat its own, so the wait may time out. */
static void delete_records(void)
{
    enum kafka_error error = changes_try_delete_records();
    assert_true(error == KAFKA_NONE || error == KAFKA_REQUEST_TIMED_OUT);
}

static void recreate_topic(void)
{
    const char *name = changes_pick_plain_topic();
    brokers_delete_topic(f->cluster, name);
    brokers_create_topic(f->cluster, name);
}

static void change_throttle(void)
{
    brokers_set_topic_config(f->cluster, changes_pick_plain_topic(),
                             "leader.replication.throttled.replicas", changes_pick(2) ? "*" : "");
}

/* Grants everything again, and then denies a topic to the consumers or the cluster to bob. */
static void change_acls(void)
{
    struct create_acls_request_creation acls[] = {changes_deny_topic(),
                                                  {ACL_CLUSTER, ACL_CLUSTER_NAME, ACL_LITERAL,
                                                   wire_str("User:bob"), wire_str("*"),
                                                   ACL_CLUSTER_ACTION, ACL_DENY}};
    changes_replace_acls(changes_pick(3) > 0 ? &acls[changes_pick(2)] : NULL);
}

static void restart_broker(void)
{
    int32_t id = 1 + changes_pick(THREE_BROKERS);
    brokers_stop(f->cluster, id);
    brokers_start(f->cluster, id);
    brokers_run(f->cluster, 3000);
}

static void isolate_leader(void)
{
    int index = brokers_leader(f->cluster, changed_topics[changes_pick(CHANGED_TOPICS)]) - 1;
    for (int is_cut = 1; is_cut >= 0; is_cut--) {
        for (int i = 1; i < THREE_BROKERS; i++) {
            sim_partition(f->cluster->servers[index].node,
                          f->cluster->servers[(index + i) % THREE_BROKERS].node, is_cut);
        }
        for (int i = 0; i < 100; i++) {
            poll_reader(&readers[changes_pick(READERS)]);
            brokers_run(f->cluster, 50);
        }
    }
    brokers_run(f->cluster, 10000);
}

static void run_random_changes(uint64_t seed)
{
    static void (*const changes[])(void) = {changes_begin_or_end_transaction,
                                            delete_records,
                                            recreate_topic,
                                            changes_move_replicas,
                                            change_throttle,
                                            change_acls,
                                            change_acls,
                                            restart_broker,
                                            isolate_leader};
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS", "allow.everyone.if.no.acl.found=true",
        "auto.leader.rebalance.enable=false", NULL};
    f = changes_start(seed, THREE_BROKERS, settings);
    for (int i = 0; i < READERS; i++) {
        readers[i] = (struct reader){.server = brokers_get(f->cluster, i % 3 + 1),
                                     .replica_id = i < 6 ? -1 : (i + 1) % 3 + 1,
                                     .version = i % 2 == 0 ? 12 : 16};
    }
    for (int step = 0; step < STEPS; step++) {
        append_records();
        changes[changes_pick(sizeof changes / sizeof changes[0])]();
        brokers_run(f->cluster, 100);
    }
    FOR_EACH_MUTABLE(r, readers, READERS) {
        raw_conn_free(r->conn);
    }
    txn_fixture_free(f);
}

static void test_the_short_path_has_the_results_of_the_full_one(void **state)
{
    (void)state;
    compares_paths = true;
    for (uint64_t seed = 1; seed <= 3; seed++) {
        run_random_changes(seed);
    }
    compares_paths = false;
    assert_true(seen.kept_lookups > 1000);
    assert_true(seen.steady_followers > 500);
    assert_true(seen.without_entry > 500);
    assert_true(seen.denied_consumers > 5);
    assert_true(seen.denied_followers > 5);
}

/* Returns a consumer's request for all topics, from the given offsets. */
static struct fetch_request *request_for_all(const int64_t *offsets, int32_t max_wait_ms,
                                             int32_t min_bytes, int32_t partition_max_bytes)
{
    struct fetch_request *request = new_fetch_request(&f->arena, 0, max_wait_ms, min_bytes);
    request->isolation_level = 1;
    ALLOC_ITEMS(&f->arena, request->topics, CHANGED_TOPICS);
    for (int i = 0; i < CHANGED_TOPICS; i++) {
        struct fetch_request_topic *topic = &request->topics.items[i];
        struct fetch_request_partition *p = ALLOC_ITEMS(&f->arena, topic->partitions, 1);
        wire_struct_defaults(&wire_struct_fetch_request_partition, p);
        topic->topic = wire_str(changed_topics[i]);
        p->fetch_offset = offsets[i];
        p->partition_max_bytes = partition_max_bytes;
    }
    return request;
}

static int32_t bytes_of(const struct fetch_response *response, int topic)
{
    return MAX(response->responses.items[topic].partitions.items->records.size, 0);
}

/* Source: Kafka 4.3.1's DelayedFetch.tryComplete, in which a partition counts up to its limit. */
static int64_t available_bytes(struct raw_conn *conn, const int64_t *offsets, int32_t limit_bytes)
{
    const struct fetch_response *all =
        raw_conn_call(conn, WIRE_FETCH, 12, request_for_all(offsets, 0, 0, 1 << 20), &f->arena);
    int64_t bytes = 0;
    for (int i = 0; i < CHANGED_TOPICS; i++) {
        bytes += MIN(bytes_of(all, i), limit_bytes);
    }
    return bytes;
}

static void append_anywhere(void)
{
    if (changes_pick(4) > 0) {
        assert_int_equal(brokers_produce_bytes(f->cluster, 1,
                                               changed_topics[changes_pick(CHANGED_TOPICS)],
                                               (size_t)(1 + changes_pick(300))),
                         KAFKA_NONE);
    } else {
        changes_begin_or_end_transaction();
    }
    brokers_run(f->cluster, 50);
}

static void wait_for_min_bytes(struct raw_conn *waiting, struct raw_conn *other)
{
    int64_t offsets[CHANGED_TOPICS];
    for (int i = 0; i < CHANGED_TOPICS; i++) {
        int64_t end = replica_high_watermark(brokers_replica(f->cluster, 1, changed_topics[i]));
        int behind = changes_pick(2);
        offsets[i] = MAX(end - behind, 0);
    }
    int32_t limit_bytes = changes_pick(2) ? 700 : 1 << 20;
    int32_t min_bytes = 2 + changes_pick(2000);
    int32_t id = raw_conn_send(waiting, WIRE_FETCH, 12,
                               request_for_all(offsets, 600000, min_bytes, limit_bytes));
    brokers_run(f->cluster, 50);
    while (available_bytes(other, offsets, limit_bytes) < min_bytes) {
        assert_int_equal(waiting->received, waiting->consumed);
        append_anywhere();
    }
    assert_int_equal(waiting->received, waiting->consumed + 1);
    const struct fetch_response *out = raw_conn_receive(waiting, WIRE_FETCH, 12, id, &f->arena);
    const struct fetch_response *expected = raw_conn_call(
        other, WIRE_FETCH, 12, request_for_all(offsets, 0, 0, limit_bytes), &f->arena);
    struct wire_out x = {0};
    struct wire_out y = {0};
    assert_int_equal(wire_encode(&wire_fetch_response, 12, out, &x), ERR_NONE);
    assert_int_equal(wire_encode(&wire_fetch_response, 12, expected, &y), ERR_NONE);
    assert_int_equal(x.bytes.size, y.bytes.size);
    assert_memory_equal(x.bytes.data, y.bytes.data, x.bytes.size);
    wire_out_free(&x);
    wire_out_free(&y);
}

static void test_a_waiting_request_responds_with_the_append_that_reaches_min_bytes(void **state)
{
    (void)state;
    f = changes_start(1, ONE_BROKER, NULL);
    struct raw_conn *waiting = raw_conn_new(brokers_get(f->cluster, 1));
    struct raw_conn *other = raw_conn_new(brokers_get(f->cluster, 1));
    for (int i = 0; i < 60; i++) {
        wait_for_min_bytes(waiting, other);
    }
    raw_conn_free(waiting);
    raw_conn_free(other);
    txn_fixture_free(f);
}

/* Only the first partition with records may exceed its limit (KIP-74). If each append moved its
 * partition back in the order, a busy partition with large batches would never be served. */
static void test_a_wait_keeps_the_order_of_the_partitions(void **state)
{
    (void)state;
    for (int has_session = 0; has_session <= 1; has_session++) {
        f = changes_start(1, ONE_BROKER, NULL);
        struct raw_conn *conn = raw_conn_new(brokers_get(f->cluster, 1));
        struct fetch_request *request =
            request_for_all((int64_t[CHANGED_TOPICS]){0}, 5000, 1 << 20, 1000);
        request->session_epoch = has_session ? 0 : -1;
        if (has_session) { /* A session keeps the order in which its partitions got records. */
            assert_int_equal(brokers_produce_bytes(f->cluster, 1, "u", 2000), KAFKA_NONE);
        }
        int32_t id = raw_conn_send(conn, WIRE_FETCH, 12, request);
        brokers_run(f->cluster, 100);
        brokers_produce(f->cluster, "v", 1);
        assert_int_equal(brokers_produce_bytes(f->cluster, 1, "u", 2000), KAFKA_NONE);
        const struct fetch_response *out = raw_conn_receive(conn, WIRE_FETCH, 12, id, &f->arena);
        assert_true(bytes_of(out, 1) > 2000);
        assert_true(bytes_of(out, 2) > 0);
        raw_conn_free(conn);
        txn_fixture_free(f);
    }
}

/* Source: Kafka 4.3.1's DelayedFetch.tryComplete, case F. */
static void test_a_new_segment_ends_the_wait(void **state)
{
    (void)state;
    f = changes_start(1, ONE_BROKER, NULL);
    brokers_set_topic_config(f->cluster, "u", "internal.segment.bytes", "1000");
    struct raw_conn *conn = raw_conn_new(brokers_get(f->cluster, 1));
    (void)raw_conn_send(conn, WIRE_FETCH, 12,
                        request_for_all((int64_t[CHANGED_TOPICS]){0}, 60000, 1 << 20, 1 << 20));
    for (int segments = 1; segments <= 2; segments++) {
        assert_int_equal(brokers_produce_bytes(f->cluster, 1, "u", 600), KAFKA_NONE);
        brokers_run(f->cluster, 100);
        assert_int_equal(conn->received, segments - 1);
    }
    raw_conn_free(conn);
    txn_fixture_free(f);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_short_path_has_the_results_of_the_full_one),
        cmocka_unit_test(test_a_waiting_request_responds_with_the_append_that_reaches_min_bytes),
        cmocka_unit_test(test_a_wait_keeps_the_order_of_the_partitions),
        cmocka_unit_test(test_a_new_segment_ends_the_wait),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
