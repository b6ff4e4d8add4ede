/* Tests brokers whose metadata is stale because the disk of their metadata log is full. */
#include "broker/server/server_internal.h"
#include "broker/replica/replica_internal.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

/* A broker whose metadata disk is full would never learn that it had been elected leader. When the
 * current leader fails, leadership must therefore end up on a different in-sync replica. */
static void test_stale_broker_does_not_lead(void **state)
{
    (void)state;
    for (int restart = 0; restart < 2; restart++) {
        struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
        brokers_create_topic(t, "b");
        brokers_produce(t, "b", 1);
        const struct image_partition *b = brokers_partition(t, 1, "b");
        int32_t first = b->replicas.ids[0];
        int32_t next = b->replicas.ids[1];
        int32_t last = b->replicas.ids[2];
        assert_int_equal(b->leader, first);
        brokers_set_free_space(t, next, 0);
        brokers_run(t, 6000);
        if (restart) {
            brokers_stop(t, first);
            brokers_start(t, first);
        } else {
            brokers_fail_second_dir(t, first, 1U << SIM_SYNC | 1U << SIM_WRITE);
            (void)brokers_produce_at(t, first, "b");
        }
        int seconds = brokers_seconds_until_writable(t, last, "b");
        print_message("restart=%d: broker %d is the leader (broker %d has a full disk); writable "
                      "after %d s\n",
                      restart, brokers_partition(t, last, "b")->leader, next, seconds);
        assert_in_range(seconds, 0, 30);
        three_brokers_free(t);
    }
}

/* A leader whose metadata disk is full never learns that the ISR has shrunk. acks=all requests must
 * not wait forever for the removed follower. */
static void test_stale_leader_does_not_block_producers(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t first = brokers_leader(t, "b");
    int32_t next = first % 3 + 1;
    int32_t last = next % 3 + 1;
    assert_true(brokers_in_second_dir(t, first, "b") && brokers_in_second_dir(t, next, "b"));
    sim_disk_fail(brokers_get(t, first)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    brokers_fail_second_dir(t, next, 1U << SIM_SYNC | 1U << SIM_WRITE);
    (void)brokers_produce_at(t, first, "b");
    brokers_run(t, 60000);
    assert_int_equal(brokers_produce_at(t, brokers_partition(t, last, "b")->leader, "b"), 0);
    three_brokers_free(t);
}

/* A leader that can write records but not its metadata log never learns that it was replaced. It
 * must stop acknowledging records, because they would be lost. */
static void test_stale_leader_stops_acknowledging(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t first = brokers_partition(t, 1, "b")->replicas.ids[0];
    int32_t next = brokers_partition(t, 1, "b")->replicas.ids[1];
    int32_t last = brokers_partition(t, 1, "b")->replicas.ids[2];
    assert_true(brokers_in_second_dir(t, next, "b"));
    brokers_stop(t, first);
    brokers_start(t, first);
    brokers_await_isr(t, last, "b", 3);
    assert_int_equal(brokers_leader(t, "b"), next);
    sim_disk_fail(brokers_get(t, next)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    int acknowledged = 0;
    int late = 0; /* Records acknowledged a minute or more after the leader changed. */
    int led_for = 0;
    /* Produce for 15 minutes, during which leadership moves back to the preferred leader. */
    for (int s = 0; s < 900; s += 10) {
        brokers_run(t, 10000);
        int16_t error = brokers_produce_acks(t, next, "b", 1);
        led_for += brokers_partition(t, last, "b")->leader != next;
        acknowledged += error == 0;
        late += error == 0 && led_for > 6;
    }
    assert_true(led_for > 30);
    sim_disk_heal(brokers_get(t, next)->node);
    brokers_await_isr(t, last, "b", 3);
    int64_t stored = log_end(replica_log(brokers_replica(t, brokers_leader(t, "b"), "b")));
    print_message("%d records acknowledged, %d of them a minute or more after the leader change; "
                  "the log has %lld\n",
                  acknowledged + 1, late, (long long)stored);
    assert_int_equal(late, 0);
    three_brokers_free(t);
}

/* A broker that has no space for records but still writes metadata, slowly, is not fenced. */
static void test_slow_broker_is_not_fenced(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char led[2] = "a";
    for (brokers_create_topic(t, led); brokers_in_second_dir(t, brokers_leader(t, led), led);
         brokers_create_topic(t, led)) {
        led[0]++; /* Find a topic that shares a directory with the metadata log. */
    }
    int32_t full = brokers_leader(t, led);
    int32_t other = full % 3 + 1;
    brokers_set_free_space(t, full, 100000);
    while (brokers_produce_acks(t, full, led, 1) == 0) {
    }
    struct sim_latency slow = {.min_us = 400000, .max_us = 400000};
    sim_disk_latency(brokers_get(t, full)->node, SIM_WRITE, slow);
    for (int i = 0; i < 60; i++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", i);
        brokers_create_topic(t, name);
        assert_false(image_broker(brokers_get(t, other)->broker->image, full)->fenced);
    }
    three_brokers_free(t);
}

/* After a controller failover, a broker with a full disk cannot save the new quorum epoch and so
 * stops receiving metadata. Its partition must still get a working leader. */
static void test_no_space_for_new_quorum_epoch(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    int32_t active = brokers_active_controller(t);
    char name[4] = "ta";
    const struct image_partition *p = NULL;
    for (; p == NULL || p->replicas.ids[0] != active; name[1]++) {
        brokers_create_topic(t, name);
        brokers_produce(t, name, 1);
        p = brokers_partition(t, active, name);
    }
    name[1]--;
    int32_t next = p->replicas.ids[1];
    int32_t last = p->replicas.ids[2];
    brokers_run(t, 10000);
    brokers_set_free_space(t, next, 0);
    brokers_run(t, 6000);
    brokers_kill(t, active);
    brokers_start(t, active);
    assert_in_range(brokers_seconds_until_writable(t, last, name), 0, 30);
    three_brokers_free(t);
}

static void note_quorum_warning(void *ctx, const struct logger_record *record)
{
    if (strstr(record->message, "metadata quorum: ") != NULL) {
        err_set(ctx, "%s", record->message);
    }
}

/* The other voters have a leader, so the runbook for a lost quorum would do harm. Source: a run
 * of tests/staged_faults. */
static void test_full_voter_does_not_report_a_lost_quorum(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    int32_t active = brokers_active_controller(t);
    struct one_broker *full = brokers_get(t, active % 3 + 1);
    struct err_text warning = {""};
    *sim_node_env(full->node)->logger =
        (struct logger){.level = LOGGER_WARN, .sink = note_quorum_warning, .ctx = &warning};
    sim_disk_fail(full->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    brokers_kill(t, active);
    brokers_start(t, active);
    brokers_run(t, 20000);
    assert_non_null(strstr(warning.text, "the disk of /data/a is full"));
    three_brokers_free(t);
}

/* With an exhausted file system quota, the volume reports free space although writes fail with
 * ENOSPC. The broker must stay fenced for as long as its metadata writes fail. */
static void test_broker_over_quota_stays_fenced(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    int32_t full = brokers_partition(t, 1, "b")->replicas.ids[1];
    int32_t other = brokers_partition(t, 1, "b")->replicas.ids[0];
    struct sim_latency slow = {.min_us = 100000, .max_us = 100000};
    sim_disk_latency(brokers_get(t, full)->node, SIM_WRITE, slow);
    sim_disk_fail(brokers_get(t, full)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    brokers_create_topic(t, "c");
    brokers_run(t, 20000);
    for (int i = 0; i < 3000; i++) {
        assert_true(image_broker(brokers_get(t, other)->broker->image, full)->fenced);
        brokers_run(t, 100);
    }
    three_brokers_free(t);
}

/* A broker runs for ten hours on a nearly full disk. Its metadata snapshots must not use up the
 * space that the metadata log needs. */
static void test_snapshots_leave_space_for_log(void **state)
{
    (void)state;
    enum { TOPICS = 60, FULL = 2 };
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char names[TOPICS][TEST_TOPIC_NAME_BYTES];
    /* Use 230-character topic names to make the metadata snapshots large. */
    const char *led = brokers_fill_disk(t, FULL, names, TOPICS, 230, 130000);
    for (int hour = 0; hour < 10; hour++) {
        brokers_create_topic(t, "new");
        brokers_delete_topic(t, "new");
        brokers_run(t, 3600000);
    }
    brokers_delete_topic(t, led);
    brokers_run(t, 60000);
    assert_null(brokers_partition(t, FULL, led));
    three_brokers_free(t);
}

/* When space is freed, a deposed leader replays old metadata that still names it as leader. It must
 * not resume leading in that epoch. */
static void test_deposed_leader_ignores_old_metadata(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed < 8; seed++) {
        struct three_brokers *t = three_brokers_new(seed, THREE_BROKERS);
        brokers_create_topic(t, "b");
        brokers_produce(t, "b", 1);
        int32_t led = brokers_leader(t, "b");
        int32_t follower = led % 3 + 1;
        follower = follower == brokers_active_controller(t) ? follower % 3 + 1 : follower;
        sim_disk_fail(brokers_get(t, led)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
        /* Restart a follower, so that the metadata log gets an ISR change that still names the old
         * leader. */
        brokers_kill(t, follower);
        brokers_start(t, follower);
        brokers_run(t, 15000);
        const struct replica *deposed = brokers_replica(t, led, "b");
        int32_t epoch = deposed->leader_epoch;
        assert_false(deposed->role == REPLICA_LEADER);
        /* Mark the broker with the full disk as not ready, so that the fixture sends its admin
         * requests to another broker. */
        brokers_get(t, led)->ready = false;
        for (int i = 0; i < 100; i++) {
            char name[16];
            snprintf(name, sizeof name, "x%d", i);
            brokers_create_topic(t, name);
        }
        sim_disk_heal(brokers_get(t, led)->node);
        for (int i = 0; i < 10000; i++) {
            brokers_run(t, 1);
            assert_false(deposed->role == REPLICA_LEADER && deposed->leader_epoch == epoch);
        }
        three_brokers_free(t);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stale_broker_does_not_lead),
        cmocka_unit_test(test_stale_leader_does_not_block_producers),
        cmocka_unit_test(test_stale_leader_stops_acknowledging),
        cmocka_unit_test(test_slow_broker_is_not_fenced),
        cmocka_unit_test(test_no_space_for_new_quorum_epoch),
        cmocka_unit_test(test_full_voter_does_not_report_a_lost_quorum),
        cmocka_unit_test(test_broker_over_quota_stays_fenced),
        cmocka_unit_test(test_snapshots_leave_space_for_log),
        cmocka_unit_test(test_deposed_leader_ignores_old_metadata),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
