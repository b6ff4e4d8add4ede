/* Planned changes of leader. Apache Kafka 4.4.0 and Barnabas 0.11.0 elect at once, which fails
 * writes that are in the log. The forced election shows that here. */
#include "broker/metrics/counters.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/elect_leaders.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/write_txn_markers.h"
#include "tests/broker/transaction_fixture.h"
#include "tests/support/test_main.h"

enum { PRODUCE_VERSION = 12, CONTROLLER_PORT = 9093, WRITERS = 2 };

/* The successor is the preferred replica, and the third replica is the active controller. */
struct move {
    struct txn_fixture *f;
    struct three_brokers *t;
    const char *topic;
    int32_t leader;
    int32_t successor;
    int32_t third;
    struct raw_conn *admin;
    int32_t election_id;
    struct raw_conn *writers[WRITERS]; /* With acks=1 and acks=all. */
    int32_t first_write_id;
    int sent; /* By each writer. */
    int acknowledged;
    int refused;
    int redirected; /* The refusals that name the successor. */
    bool was_paused;
};

static struct sim_node *node_of(struct move *m, int32_t id)
{
    return brokers_get(m->t, id)->node;
}

static int64_t total(struct move *m, enum metric metric)
{
    return brokers_get(m->t, m->leader)->broker->env->counters->totals[metric];
}

static const struct image_partition *partition_of(struct move *m)
{
    return brokers_partition(m->t, m->third, m->topic);
}

static void send_election(struct move *m, bool is_forced)
{
    struct elect_leaders_request_topic_partition topic = {wire_str(m->topic), {&(int32_t){0}, 1}};
    struct elect_leaders_request request = {
        .topic_partitions = {&topic, 1}, .timeout_ms = 1000, .skips_handover = is_forced};
    m->election_id = raw_conn_send(m->admin, WIRE_ELECT_LEADERS, 2, &request);
}

/* Expects success if `message` is NULL. */
static void expect_election(struct move *m, const char *message)
{
    const struct elect_leaders_response *response =
        raw_conn_receive(m->admin, WIRE_ELECT_LEADERS, 2, m->election_id, &m->f->arena);
    const struct elect_leaders_response_partition_result *result =
        response->replica_election_results.items->partition_result.items;
    const char *text =
        result->error_code != 0 ? wire_str_dup(&m->f->arena, result->error_message) : "";
    if (message == NULL ? result->error_code != 0 : strstr(text, message) == NULL) {
        fail_msg("the election ended with error %d: %s", result->error_code, text);
    }
    assert_int_equal(partition_of(m)->leader,
                     message == NULL ? partition_of(m)->replicas.ids[0] : m->leader);
    assert_int_equal(partition_of(m)->handover, HANDOVER_NONE);
}

static struct move start(const char *topic, const char *min_isr)
{
    /* With these settings, no failover competes with the handover. */
    static const char *const settings[] = {"broker.session.timeout.ms=30000",
                                           "replica.lag.time.max.ms=30000", NULL};
    struct move m = {.t = three_brokers_new_with(1, THREE_BROKERS, settings), .topic = topic};
    m.f = txn_fixture_new_on(m.t);
    m.third = brokers_active_controller(m.t);
    m.leader = m.third % 3 + 1;
    m.successor = m.leader % 3 + 1;
    m.admin = raw_conn_new(brokers_get(m.t, m.third));
    brokers_set_min_isr(m.t, topic, min_isr);
    /* A shutdown then hands over only one partition. */
    brokers_reassign(m.t, "__transaction_state", &m.third, 1);
    brokers_reassign(m.t, strcmp(topic, "t") == 0 ? "__consumer_offsets" : "t", &m.third, 1);
    if (partition_of(&m)->leader != m.leader) {
        brokers_reassign(m.t, topic, (int32_t[]){m.leader, m.successor, m.third}, 3);
        send_election(&m, false);
        expect_election(&m, NULL);
    }
    brokers_reassign(m.t, topic, (int32_t[]){m.successor, m.leader, m.third}, 3);
    for (int i = 0; i < WRITERS; i++) {
        m.writers[i] = raw_conn_new(brokers_get(m.t, m.leader));
    }
    struct sim_path distant = {.delay_min_us = 30000, .delay_max_us = 30000};
    sim_path_set(node_of(&m, m.leader), node_of(&m, m.successor), distant);
    brokers_run(m.t, 1000);
    brokers_get(m.t, m.leader)->broker->env->counters->totals[METRIC_HANDOVERS] = 0;
    return m;
}

static void finish(struct move *m)
{
    raw_conn_free(m->admin);
    for (int i = 0; i < WRITERS; i++) {
        raw_conn_free(m->writers[i]);
    }
    txn_fixture_free(m->f);
}

static bool is_paused(void *ctx)
{
    struct move *m = ctx;
    struct replica *replica = brokers_replica(m->t, m->leader, m->topic);
    return replica != NULL && replica_is_paused(replica);
}

static bool note_pause(void *ctx)
{
    ((struct move *)ctx)->was_paused |= is_paused(ctx);
    return false;
}

static void write_records(struct move *m, int count, int64_t interval_ms)
{
    for (int i = 0; i < count && !m->writers[0]->closed && !m->writers[1]->closed; i++) {
        for (int k = 0; k < WRITERS; k++) {
            int32_t id = raw_conn_send(m->writers[k], WIRE_PRODUCE, PRODUCE_VERSION,
                                       new_produce_request(&m->f->arena, k == 0 ? 1 : -1, 10));
            m->first_write_id = id - m->sent;
        }
        m->sent++;
        sim_run_until(m->t->sim, note_pause, m, interval_ms, 0);
    }
}

static void read_responses(struct move *m)
{
    brokers_run(m->t, 5000);
    for (int k = 0; k < WRITERS; k++) {
        int64_t last_offset = -1;
        for (int i = 0; i < (m->writers[k]->closed ? m->writers[k]->received : m->sent); i++) {
            const struct produce_response *response = raw_conn_receive(
                m->writers[k], WIRE_PRODUCE, PRODUCE_VERSION, m->first_write_id + i, &m->f->arena);
            const struct produce_response_partition_response *part =
                response->responses.items->partition_responses.items;
            if (part->error_code == KAFKA_NONE) {
                assert_true(part->base_offset > last_offset);
                last_offset = part->base_offset;
                m->acknowledged++;
                continue;
            }
            assert_int_equal(part->error_code, KAFKA_NOT_LEADER_OR_FOLLOWER);
            m->refused++;
            m->redirected += part->current_leader.leader_id == m->successor &&
                             response->node_endpoints.count == 1;
        }
    }
}

static int64_t stored_count(struct move *m)
{
    return log_end(replica_log(brokers_replica(m->t, partition_of(m)->leader, m->topic)));
}

static void expect_handover(struct move *m)
{
    read_responses(m);
    assert_int_equal(partition_of(m)->leader, m->successor);
    assert_int_equal(stored_count(m), m->acknowledged);
    assert_true(m->acknowledged > 0 && m->refused > 0);
    assert_int_equal(m->redirected, m->refused);
    assert_int_equal(total(m, METRIC_HANDOVERS), 1);
    finish(m);
}

static void expect_abort(struct move *m, const char *message, bool was_paused)
{
    expect_election(m, message);
    read_responses(m);
    assert_int_equal(m->was_paused, was_paused);
    assert_int_equal(m->acknowledged, WRITERS * m->sent);
    assert_int_equal(stored_count(m), m->acknowledged);
    assert_int_equal(total(m, METRIC_HANDOVER_ABORTS), 1);
    finish(m);
}

static void hang_log(struct move *m, int32_t id, int64_t for_ms)
{
    sim_disk_hang(node_of(m, id), SIM_ANY_OP, "/t-0/", for_ms * 1000);
}

static void test_preferred_election(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    write_records(&m, 20, 5);
    send_election(&m, false);
    write_records(&m, 100, 5);
    expect_election(&m, NULL);
    expect_handover(&m);
}

static void test_forced_election_fails_unreplicated_writes(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    sim_block_port(node_of(&m, m.successor), node_of(&m, m.leader), 9092);
    write_records(&m, 20, 5);
    send_election(&m, true);
    expect_election(&m, NULL);
    read_responses(&m);
    assert_true(m.refused > 0 && stored_count(&m) >= m.acknowledged);
    assert_int_equal(total(&m, METRIC_HANDOVERS), 0);
    finish(&m);
}

static void test_reassignment_that_removes_the_leader(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    write_records(&m, 20, 5);
    brokers_reassign(m.t, "t", (int32_t[]){m.successor, m.third}, 2);
    write_records(&m, 100, 5);
    assert_int_equal(partition_of(&m)->replicas.count, 2);
    expect_handover(&m);
}

static void test_reassignment_tries_again(void **state)
{
    (void)state;
    struct move m = start("t", "1");
    hang_log(&m, m.successor, 4000);
    write_records(&m, 2, 5);
    brokers_reassign(m.t, "t", &m.successor, 1);
    write_records(&m, 30, 100);
    assert_int_equal(total(&m, METRIC_HANDOVER_ABORTS), 1);
    assert_int_equal(partition_of(&m)->leader, m.leader);
    write_records(&m, 60, 100);
    assert_int_equal(partition_of(&m)->replicas.count, 1);
    expect_handover(&m);
}

static void test_controlled_shutdown(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    write_records(&m, 20, 5);
    broker_stop(brokers_get(m.t, m.leader)->broker);
    write_records(&m, 100, 5);
    expect_handover(&m);
}

static void test_shutdown_goes_on_after_an_abort(void **state)
{
    (void)state;
    struct move m = start("t", "3");
    hang_log(&m, m.third, 4000);
    write_records(&m, 2, 5);
    broker_stop(brokers_get(m.t, m.leader)->broker);
    brokers_run(m.t, 3000);
    assert_int_equal(partition_of(&m)->leader, m.successor);
    assert_int_equal(total(&m, METRIC_HANDOVERS), 0);
    assert_int_equal(total(&m, METRIC_HANDOVER_ELECTIONS), 1);
    finish(&m);
}

static void test_shutdown_without_a_successor_is_no_election(void **state)
{
    (void)state;
    struct move m = start("t", "1");
    brokers_reassign(m.t, "t", (int32_t[]){m.leader, m.successor}, 2);
    hang_log(&m, m.successor, 1500);
    write_records(&m, 2, 5);
    broker_stop(brokers_get(m.t, m.leader)->broker);
    brokers_run(m.t, 300);
    assert_int_equal(partition_of(&m)->handover, HANDOVER_SHUTDOWN);
    broker_stop(brokers_get(m.t, m.successor)->broker);
    brokers_run(m.t, 3000);
    assert_int_equal(partition_of(&m)->leader, -1);
    assert_int_equal(total(&m, METRIC_HANDOVERS) + total(&m, METRIC_HANDOVER_ELECTIONS), 0);
    finish(&m);
}

static void test_slow_third_replica_leaves_the_isr(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    hang_log(&m, m.third, 4000);
    write_records(&m, 2, 5);
    send_election(&m, false);
    write_records(&m, 20, 100);
    expect_election(&m, NULL);
    assert_false(ids_contain(partition_of(&m)->isr, m.third));
    expect_handover(&m);
}

static void test_refusals_without_a_pause(void **state)
{
    (void)state;
    static const char *const messages[] = {"has not completed its writes", "to take over",
                                           "min.insync.replicas needs it"};
    for (int i = 0; i < 3; i++) {
        struct move m = start("t", "3");
        hang_log(&m, (int32_t[]){m.leader, m.successor, m.third}[i], 3000);
        write_records(&m, 2, 5);
        send_election(&m, false);
        write_records(&m, 25, 100);
        expect_abort(&m, messages[i], false);
    }
}

static void test_pending_writes_are_appended_after_an_abort(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    write_records(&m, 10, 5);
    send_election(&m, false);
    for (int i = 0; i < 100 && !m.was_paused; i++) {
        write_records(&m, 1, 5);
    }
    hang_log(&m, m.successor, 3000);
    int64_t end = log_assigned_end(replica_log(brokers_replica(m.t, m.leader, "t")));
    write_records(&m, 19, 100);
    assert_int_equal(stored_count(&m), end);
    write_records(&m, 3, 100);
    assert_true(stored_count(&m) > end);
    expect_abort(&m, "to take over", true);
}

/* Starts the handover of an idle partition, and delays its request for the commit. */
static void pause_without_controller(struct move *m)
{
    send_election(m, false);
    assert_true(sim_run_until(m->t->sim, is_paused, m, 1000, 0));
    sim_block_port(node_of(m, m->leader), node_of(m, m->third), CONTROLLER_PORT);
}

/* After a second refusal, the Java client 4.4.0 backs off for about 200 ms. */
static void test_successor_waits_briefly_for_its_election(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    pause_without_controller(&m);
    brokers_run(m.t, 50);
    assert_int_equal(brokers_produce_at(m.t, m.successor, "t"), KAFKA_NOT_LEADER_OR_FOLLOWER);
    struct raw_conn *c = raw_conn_new(brokers_get(m.t, m.successor));
    int32_t id = raw_conn_send(c, WIRE_PRODUCE, 9, new_produce_request(&m.f->arena, 1, 10));
    brokers_run(m.t, 20);
    sim_block_port(node_of(&m, m.leader), node_of(&m, m.third), 0);
    assert_int_equal(produce_error(raw_conn_receive(c, WIRE_PRODUCE, 9, id, &m.f->arena)),
                     KAFKA_NONE);
    raw_conn_free(c);
    finish(&m);
}

static void test_late_commit_is_an_ordinary_election(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    send_election(&m, false);
    assert_true(sim_run_until(m.t->sim, is_paused, &m, 1000, 0));
    brokers_run(m.t, 1);
    for (int32_t id = 1; id <= 3; id++) {
        sim_block(node_of(&m, id), node_of(&m, m.leader), id != m.leader);
    }
    brokers_run(m.t, 2900);
    assert_true(is_paused(&m));
    brokers_run(m.t, 300);
    assert_false(is_paused(&m));
    sim_isolate(node_of(&m, m.leader), false);
    brokers_run(m.t, 10000);
    expect_election(&m, NULL);
    assert_int_equal(total(&m, METRIC_HANDOVERS), 0);
    assert_int_equal(total(&m, METRIC_HANDOVER_ELECTIONS), 1);
    finish(&m);
}

static void test_silent_leader_fails_the_election(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    raw_conn_free(m.admin);
    m.admin = raw_conn_new(
        brokers_get(m.t, m.successor)); /* The forwarded request outlasts its timeout. */
    sim_node_stall(node_of(&m, m.leader), 10000000);
    send_election(&m, false);
    brokers_run(m.t, 9000);
    expect_election(&m, "force the election");
    brokers_run(m.t, 10000);
    assert_int_equal(partition_of(&m)->leader, m.leader);
    finish(&m);
}

static void test_a_waiting_election_does_not_delay_other_forwarded_requests(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    raw_conn_free(m.admin);
    struct raw_conn *waiting = m.admin = raw_conn_new(brokers_get(m.t, m.successor));
    sim_node_stall(node_of(&m, m.leader), 10000000);
    send_election(&m, false);
    brokers_run(m.t, 500);
    assert_int_equal(partition_of(&m)->handover, HANDOVER_PREFERRED);
    m.admin = raw_conn_new(brokers_get(m.t, m.successor));
    m.topic = "__consumer_offsets";
    send_election(&m, true);
    brokers_run(m.t, 500);
    assert_int_equal(waiting->received, 0);
    assert_int_equal(m.admin->received, 1);
    brokers_run(m.t, 10000);
    raw_conn_free(waiting);
    finish(&m);
}

static void test_failover_does_not_wait(void **state)
{
    (void)state;
    struct move m = start("t", "2");
    send_election(&m, false);
    assert_true(sim_run_until(m.t->sim, is_paused, &m, 1000, 0));
    brokers_kill(m.t, m.leader);
    brokers_run(m.t, 1000);
    assert_int_equal(partition_of(&m)->leader, m.successor);
    expect_election(&m, NULL);
    finish(&m);
}

static void test_markers_and_offsets_are_deferred(void **state)
{
    (void)state;
    for (int commits = 0; commits < 2; commits++) {
        struct move m = start("__consumer_offsets", "2");
        struct write_txn_markers_request_topic marked = {
            wire_str(m.topic), {&(int32_t){0}, 1}, uuid_zero()};
        struct write_txn_markers_request_marker marker = {.producer_id = 77,
                                                          .topics = {&marked, 1}};
        struct offset_commit_request_partition offset = {.committed_offset = 5};
        struct offset_commit_request_topic topic = {.name = wire_str("t"),
                                                    .partitions = {&offset, 1}};
        struct offset_commit_request commit = {.group_id = wire_str("g"),
                                               .generation_id_or_member_epoch = -1,
                                               .group_instance_id = WIRE_STR_NULL,
                                               .topics = {&topic, 1}};
        pause_without_controller(&m);
        int32_t marker_id = raw_conn_send(m.writers[0], WIRE_WRITE_TXN_MARKERS, 1,
                                          &(struct write_txn_markers_request){{&marker, 1}});
        brokers_run(m.t, 100);
        int32_t commit_id = raw_conn_send(m.writers[1], WIRE_OFFSET_COMMIT, 8, &commit);
        brokers_run(m.t, 300);
        assert_int_equal(m.writers[0]->received + m.writers[1]->received + stored_count(&m), 0);
        if (commits) {
            sim_block_port(node_of(&m, m.leader), node_of(&m, m.third), 0);
        }
        brokers_run(m.t, 3500);
        const struct write_txn_markers_response *markers =
            raw_conn_receive(m.writers[0], WIRE_WRITE_TXN_MARKERS, 1, marker_id, &m.f->arena);
        const struct offset_commit_response *offsets =
            raw_conn_receive(m.writers[1], WIRE_OFFSET_COMMIT, 8, commit_id, &m.f->arena);
        assert_int_equal(markers->markers.items->topics.items->partitions.items->error_code,
                         commits ? KAFKA_NOT_LEADER_OR_FOLLOWER : KAFKA_NONE);
        assert_int_equal(offsets->topics.items->partitions.items->error_code,
                         commits ? KAFKA_NOT_COORDINATOR : KAFKA_NONE);
        assert_int_equal(stored_count(&m), commits ? 0 : 2);
        assert_int_equal(stable_offset(m.f), commits ? -1 : 5);
        finish(&m);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_preferred_election),
        cmocka_unit_test(test_forced_election_fails_unreplicated_writes),
        cmocka_unit_test(test_reassignment_that_removes_the_leader),
        cmocka_unit_test(test_reassignment_tries_again),
        cmocka_unit_test(test_controlled_shutdown),
        cmocka_unit_test(test_shutdown_goes_on_after_an_abort),
        cmocka_unit_test(test_shutdown_without_a_successor_is_no_election),
        cmocka_unit_test(test_slow_third_replica_leaves_the_isr),
        cmocka_unit_test(test_refusals_without_a_pause),
        cmocka_unit_test(test_pending_writes_are_appended_after_an_abort),
        cmocka_unit_test(test_successor_waits_briefly_for_its_election),
        cmocka_unit_test(test_late_commit_is_an_ordinary_election),
        cmocka_unit_test(test_silent_leader_fails_the_election),
        cmocka_unit_test(test_a_waiting_election_does_not_delay_other_forwarded_requests),
        cmocka_unit_test(test_failover_does_not_wait),
        cmocka_unit_test(test_markers_and_offsets_are_deferred),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
