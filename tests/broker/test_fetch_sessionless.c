/* Tests the partitions that a connection keeps for a consumer without a fetch session. The expected
 * response is the one that a new connection gets. */
#include "broker/api/fetch/fetch_session.h"
#include "broker/memory/budget.h"
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/random_changes_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

#define RACK_AWARE "replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector"

enum { STEPS = 80 };

/* Each broker has one consumer, User:alice, which reads from followers too. */
struct consumer {
    struct one_broker *server;
    struct raw_conn *conn;
    uint16_t port;
    int16_t version;
    int8_t isolation_level;
    bool has_rack;
    int rotation;
    bool is_paused[CHANGED_TOPICS];
    struct fetch_request_topic topics[CHANGED_TOPICS];
    struct fetch_request_partition partitions[CHANGED_TOPICS];
};

static struct txn_fixture *f;
static struct consumer consumers[THREE_BROKERS];
static int64_t skipped_checks;

static uint64_t check_count(const struct one_broker *b)
{
    return fetch_sessions_check_count(b->broker->api.fetch_sessions);
}

static void seek_to_end(struct consumer *c, int topic)
{
    const char *name = changed_topics[topic];
    int32_t leader = brokers_leader(f->cluster, name);
    struct fetch_request_partition *p = &c->partitions[topic];
    wire_struct_defaults(&wire_struct_fetch_request_partition, p);
    p->fetch_offset = replica_high_watermark(brokers_replica(f->cluster, leader, name));
    p->partition_max_bytes = 1 << 20;
    p->current_leader_epoch =
        changes_pick(2) ? brokers_partition(f->cluster, leader, name)->leader_epoch : -1;
    c->topics[topic] = (struct fetch_request_topic){
        wire_str(name), image_topic_by_name(c->server->broker->image, name)->id, {p, 1}};
    c->is_paused[topic] = false;
}

static struct fetch_request *next_request(struct consumer *c, int32_t max_wait_ms)
{
    struct fetch_request *r = new_fetch_request(&f->arena, 0, max_wait_ms, 1);
    r->isolation_level = c->isolation_level;
    r->rack_id = wire_str(c->has_rack ? "near" : "");
    r->max_bytes = changes_pick(3) == 0 ? 1 : 1 << 20;
    r->topics.items = arena_array(&f->arena, CHANGED_TOPICS + 1, sizeof *r->topics.items);
    r->topics.count = 0;
    c->rotation++;
    int stride = changes_pick(5) == 0 ? CHANGED_TOPICS - 1 : 1;
    int entries = CHANGED_TOPICS + (changes_pick(10) == 0); /* The extra entry is a duplicate. */
    for (int i = 0; i < entries; i++) {
        int topic = (c->rotation + i * stride) % CHANGED_TOPICS;
        if (!c->is_paused[topic]) {
            r->topics.items[r->topics.count++] = c->topics[topic];
        }
    }
    return r;
}

static bool are_equal(int16_t version, const struct fetch_response *a,
                      const struct fetch_response *b)
{
    struct wire_out x = {0};
    struct wire_out y = {0};
    assert_int_equal(wire_encode(&wire_fetch_response, version, a, &x), ERR_NONE);
    assert_int_equal(wire_encode(&wire_fetch_response, version, b, &y), ERR_NONE);
    bool equal =
        x.bytes.size == y.bytes.size && memcmp(x.bytes.data, y.bytes.data, x.bytes.size) == 0;
    wire_out_free(&x);
    wire_out_free(&y);
    return equal;
}

static struct raw_conn *connect_as_alice(const struct consumer *c)
{
    return raw_conn_new_as(c->server, c->port, "alice");
}

static struct raw_conn *own_conn(struct consumer *c)
{
    if (c->conn != NULL && c->conn->closed) {
        RELEASE_AND_NULL(raw_conn_free, c->conn);
    }
    if (c->conn == NULL) {
        c->conn = connect_as_alice(c);
    }
    return c->conn;
}

/* The cluster may still be changing, so new connections ask before and after the consumer. */
static const struct fetch_response *compare(struct consumer *c)
{
    const struct fetch_request *r = next_request(c, 0);
    struct raw_conn *conns[3];
    const struct fetch_response *out[3];
    int64_t checks[3];
    for (int i = 0; i < 3; i++) {
        conns[i] = i == 1 ? own_conn(c) : connect_as_alice(c);
    }
    for (int i = 0; i < 3; i++) {
        uint64_t before = check_count(c->server);
        out[i] = raw_conn_call(conns[i], WIRE_FETCH, c->version, r, &f->arena);
        checks[i] = (int64_t)(check_count(c->server) - before);
    }
    skipped_checks += checks[0] - checks[1];
    assert_true(are_equal(c->version, out[0], out[1]) || !are_equal(c->version, out[0], out[2]));
    raw_conn_free(conns[0]);
    raw_conn_free(conns[2]);
    return out[1];
}

/* Leaves the consumer at the end of each partition that its broker serves without an error. */
static void catch_up(struct consumer *c)
{
    for (int topic = 0; topic < CHANGED_TOPICS; topic++) {
        seek_to_end(c, topic);
    }
    const struct fetch_response *out = compare(c);
    FOR_EACH_ITEM(entry, out->responses) {
        const struct fetch_response_partition *p = entry->partitions.items;
        for (int topic = 0; topic < CHANGED_TOPICS; topic++) {
            if (wire_str_is(entry->topic, changed_topics[topic]) ||
                uuid_equal(&entry->topic_id, &c->topics[topic].topic_id)) {
                c->is_paused[topic] = p->error_code != KAFKA_NONE || p->preferred_read_replica >= 0;
            }
        }
    }
    compare(c);
}

static void append_record(void)
{
    brokers_produce(f->cluster, changed_topics[changes_pick(CHANGED_TOPICS)], 1);
}

static void append_to_all(void)
{
    for (int topic = 0; topic < CHANGED_TOPICS; topic++) {
        brokers_produce(f->cluster, changed_topics[topic], 1);
    }
}

static void recreate_topic(void)
{
    const char *name = changes_pick_plain_topic();
    brokers_delete_topic(f->cluster, name);
    compare(&consumers[changes_pick(THREE_BROKERS)]);
    brokers_create_topic(f->cluster, name);
}

/* Denies one topic, and allows the others again. */
static void change_acls(void)
{
    struct create_acls_request_creation acl = changes_deny_topic();
    changes_replace_acls(&acl);
}

/* A leader redirects a consumer only to a broker with the consumer's rack and listener. */
static void change_listeners_and_rack(void)
{
    int32_t id = 1 + changes_pick(THREE_BROKERS);
    struct consumer *c = &consumers[id - 1];
    const char *host = c->server->host;
    raw_conn_free(own_conn(c));
    c->conn = NULL;
    c->port = changes_pick(2) ? 9092 : 9094;
    brokers_stop(f->cluster, id);
    const char *extra = c->port == 9094 ? arena_printf(&f->arena, ",EXTRA://%s:9094", host) : "";
    const char *settings[] = {arena_printf(&f->arena,
                                           "listeners=PLAINTEXT://%s:9092,CONTROLLER://%s:9093%s",
                                           host, host, extra),
                              changes_pick(2) ? "broker.rack=near" : "broker.rack=far"};
    for (int i = 0; i < 2; i++) {
        assert_int_equal(broker_settings_set(c->server->settings, settings[i], NULL), ERR_NONE);
    }
    assert_int_equal(broker_settings_check(c->server->settings, NULL), ERR_NONE);
    brokers_start(f->cluster, id);
    brokers_run(f->cluster, 3000);
}

static void isolate_leader(void)
{
    int index = brokers_leader(f->cluster, changed_topics[changes_pick(CHANGED_TOPICS)]) - 1;
    for (int is_cut = 1; is_cut >= 0; is_cut--) {
        for (int i = 1; i < THREE_BROKERS; i++) {
            sim_partition(consumers[index].server->node,
                          consumers[(index + i) % THREE_BROKERS].server->node, is_cut);
        }
        for (int i = 0; i < 30; i++) {
            compare(&consumers[index]);
            brokers_run(f->cluster, 100);
        }
    }
    brokers_run(f->cluster, 10000);
}

static void change_requests(void)
{
    static const int16_t versions[] = {4, 11, 12, 13, 16};
    for (struct consumer *c = consumers; c < consumers + THREE_BROKERS; c++) {
        struct fetch_request_partition *p = &c->partitions[changes_pick(CHANGED_TOPICS)];
        c->version = changes_pick(4) == 0 ? versions[changes_pick(5)] : c->version;
        c->isolation_level = (int8_t)changes_pick(2);
        c->has_rack = changes_pick(2);
        p->fetch_offset += changes_pick(3) - 1;
        p->current_leader_epoch += changes_pick(4) == 0;
        c->partitions[changes_pick(CHANGED_TOPICS)].last_fetched_epoch =
            c->version >= 12 ? changes_pick(4) - 1 : -1;
        c->is_paused[changes_pick(CHANGED_TOPICS)] = changes_pick(2);
    }
}

/* Changes one partition while the consumer and a new connection both wait. */
static void change_during_wait(void)
{
    static void (*const changes[])(void) = {append_record, changes_begin_or_end_transaction,
                                            changes_delete_records};
    struct consumer *c = &consumers[changes_pick(THREE_BROKERS)];
    const struct fetch_request *r = next_request(c, 4000);
    struct raw_conn *fresh = connect_as_alice(c);
    int32_t own_id = raw_conn_send(own_conn(c), WIRE_FETCH, c->version, r);
    int32_t fresh_id = raw_conn_send(fresh, WIRE_FETCH, c->version, r);
    brokers_run(f->cluster, 100);
    changes[changes_pick(3)]();
    const void *expected = raw_conn_receive(fresh, WIRE_FETCH, c->version, fresh_id, &f->arena);
    raw_conn_free(fresh);
    assert_int_equal(c->conn->received, c->conn->consumed + 1);
    assert_true(are_equal(c->version, expected,
                          raw_conn_receive(c->conn, WIRE_FETCH, c->version, own_id, &f->arena)));
}

static void run_random_changes(uint64_t seed)
{
    static void (*const changes[])(void) = {append_record,
                                            append_to_all,
                                            changes_begin_or_end_transaction,
                                            changes_delete_records,
                                            recreate_topic,
                                            changes_move_replicas,
                                            change_acls,
                                            change_listeners_and_rack,
                                            isolate_leader,
                                            change_requests,
                                            change_requests,
                                            change_during_wait};
    static const char *const settings[] = {
        "authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer",
        "super.users=User:ANONYMOUS",
        "allow.everyone.if.no.acl.found=true",
        "auto.leader.rebalance.enable=false",
        "listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,EXTRA:PLAINTEXT",
        RACK_AWARE,
        NULL};
    f = changes_start(seed, THREE_BROKERS, settings);
    skipped_checks = 0;
    for (int i = 0; i < THREE_BROKERS; i++) {
        consumers[i] = (struct consumer){.server = brokers_get(f->cluster, i + 1),
                                         .port = 9092,
                                         .version = (int16_t)(12 + 2 * i)};
    }
    for (int step = 0; step < STEPS; step++) {
        for (struct consumer *c = consumers; c < consumers + THREE_BROKERS; c++) {
            catch_up(c);
        }
        changes[changes_pick(sizeof changes / sizeof changes[0])]();
        brokers_run(f->cluster, 600);
        for (struct consumer *c = consumers; c < consumers + THREE_BROKERS; c++) {
            compare(c);
        }
    }
    assert_true(skipped_checks > 4 * STEPS);
    for (struct consumer *c = consumers; c < consumers + THREE_BROKERS; c++) {
        raw_conn_free(c->conn);
    }
    txn_fixture_free(f);
}

static void test_responses_equal_those_of_a_new_connection(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 2; seed++) {
        run_random_changes(seed);
    }
}

static const struct fetch_response_partition *fetch_from_rack(struct raw_conn *c, const char *rack)
{
    struct fetch_request *r = new_fetch_request(&f->arena, 0, 0, 1);
    r->rack_id = wire_str(rack);
    const struct fetch_response *out = raw_conn_call(c, WIRE_FETCH, 12, r, &f->arena);
    return out->responses.items->partitions.items;
}

static void test_an_unchanged_replica_redirects_its_consumer(void **state)
{
    (void)state;
    f = txn_fixture_new_on(
        three_brokers_new_with(1, THREE_BROKERS, (const char *[]){RACK_AWARE, NULL}));
    int32_t leader_id = brokers_leader(f->cluster, "t");
    int32_t near_id = leader_id % THREE_BROKERS + 1;
    struct one_broker *leader = brokers_get(f->cluster, leader_id);
    struct one_broker *near = brokers_get(f->cluster, near_id);
    brokers_stop(f->cluster, near_id);
    assert_int_equal(broker_settings_set(near->settings, "broker.rack=near", NULL), ERR_NONE);
    assert_int_equal(broker_settings_check(near->settings, NULL), ERR_NONE);
    brokers_start(f->cluster, near_id);
    brokers_run(f->cluster, 5000);
    struct raw_conn *c = raw_conn_new(leader);
    assert_int_equal(fetch_from_rack(c, "far")->preferred_read_replica, -1);
    assert_int_equal(fetch_from_rack(c, "near")->preferred_read_replica, near_id);

    sim_partition(leader->node, near->node, true);
    sim_partition(leader->node, brokers_get(f->cluster, near_id % THREE_BROKERS + 1)->node, true);
    const struct replica *replica = brokers_replica(f->cluster, leader_id, "t");
    for (int i = 0; fetch_from_rack(c, "")->error_code == KAFKA_NONE; i++) {
        assert_true(i < 100);
        /* The isolation can begin between two runs of the timer that fires the watches. */
        env_timer_cancel(leader->broker->env, &replica->manager->isolation.timer);
        brokers_run(f->cluster, 100);
    }
    assert_true(replica_is_isolated(replica));
    raw_conn_free(c);
    txn_fixture_free(f);
}

static int64_t kept_bytes(const struct one_broker *b)
{
    return memory_budget_usage(b->broker->env, MEMORY_FETCH_SESSIONS).bytes;
}

/* librdkafka begins each request with the next partition. */
static void test_rotated_partitions_are_not_checked_again(void **state)
{
    (void)state;
    f = changes_start(1, ONE_BROKER, NULL);
    struct consumer c = {.server = brokers_get(f->cluster, 1), .port = 9092};
    for (int topic = 0; topic < CHANGED_TOPICS; topic++) {
        seek_to_end(&c, topic);
    }
    for (int i = 0; i < 10; i++) {
        const struct fetch_request *r = next_request(&c, 500);
        const struct fetch_response *out =
            raw_conn_call(own_conn(&c), WIRE_FETCH, 16, r, &f->arena);
        assert_int_equal(out->responses.count, CHANGED_TOPICS);
        for (int k = 0; k < CHANGED_TOPICS; k++) {
            assert_true(
                uuid_equal(&out->responses.items[k].topic_id, &r->topics.items[k].topic_id));
        }
        assert_int_equal(check_count(c.server), CHANGED_TOPICS);
    }
    raw_conn_free(c.conn);
    txn_fixture_free(f);
}

static void test_kept_partitions_are_charged(void **state)
{
    (void)state;
    struct arena arena = {0};
    struct one_broker *b = one_broker_new(1, NULL);
    struct raw_conn *c = raw_conn_new_as(b, 9092, "alice");
    const struct fetch_request *known = new_fetch_request(&arena, 0, 0, 1);
    struct fetch_request *unknown = new_fetch_request(&arena, 0, 0, 1);
    unknown->topics.items->topic = wire_str("unknown");
    raw_conn_call(c, WIRE_FETCH, 12, known, &arena);
    assert_true(kept_bytes(b) > 0);
    raw_conn_call(c, WIRE_FETCH, 12, unknown, &arena);
    assert_int_equal(kept_bytes(b), 0);

    struct memory_account *alice = memory_account_of(b->broker->env, "User:alice", "");
    struct memory_charge share = {0};
    memory_charge_set(&share, alice, MEMORY_GROUPS,
                      memory_budget_usage(b->broker->env, MEMORY_GROUPS).share_bytes);
    const struct fetch_response *out = raw_conn_call(c, WIRE_FETCH, 12, known, &arena);
    assert_int_equal(out->responses.items->partitions.items->error_code, KAFKA_NONE);
    assert_int_equal(kept_bytes(b), 0);
    memory_charge_release(&share);
    memory_account_unref(alice);

    for (int is_waiting = 0; is_waiting <= 1; is_waiting++) {
        raw_conn_call(c, WIRE_FETCH, 12, known, &arena);
        assert_true(kept_bytes(b) > 0);
        if (is_waiting) {
            raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 30000, 1));
            one_broker_run(b, 100);
        }
        raw_conn_free(c);
        assert_int_equal(kept_bytes(b), 0);
        c = raw_conn_new(b);
    }
    raw_conn_free(c);
    one_broker_free(b);
    arena_free(&arena);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_responses_equal_those_of_a_new_connection),
        cmocka_unit_test(test_rotated_partitions_are_not_checked_again),
        cmocka_unit_test(test_an_unchanged_replica_redirects_its_consumer),
        cmocka_unit_test(test_kept_partitions_are_charged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
