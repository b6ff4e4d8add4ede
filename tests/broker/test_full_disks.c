/* Tests leadership and availability when disks are full. */
#include "broker/log/log_internal.h"
#include "broker/metadata/evacuations.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_self_healing.h"
#include "common/wire/self_healing.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/test_main.h"

static const char second_dir[] = "/data/b";

/* A follower with one full log directory keeps replicating the partitions in the other. */
static void test_full_directory_does_not_block_others(void **state)
{
    (void)state;
    enum { TOPICS = 20 };
    struct three_brokers *t = three_brokers_new(7, THREE_BROKERS);
    char names[TOPICS][3] = {{0}};
    const char *full = NULL;
    const char *beside = NULL;
    for (int i = 0; i < TOPICS && (full == NULL || beside == NULL); i++) {
        names[i][0] = 't';
        names[i][1] = (char)('a' + i);
        brokers_create_topic(t, names[i]);
        if (brokers_leader(t, names[i]) == 1 && brokers_in_second_dir(t, 2, names[i])) {
            full = names[i];
        } else if (brokers_leader(t, names[i]) == 1) {
            beside = names[i];
        }
    }
    assert_non_null(full);
    assert_non_null(beside);
    brokers_produce(t, full, 1);
    brokers_produce(t, beside, 1);
    sim_disk_fail(brokers_get(t, 2)->node, 1U << SIM_WRITE, second_dir, 1, ERR_NO_SPACE, true);
    /* Ignore the result: this acks=all request waits for the follower whose disk is full. */
    (void)brokers_produce_at(t, 1, full);
    for (int i = 0; i < 10; i++) {
        brokers_produce(t, beside, 1);
        brokers_run(t, 5000);
        assert_int_equal(brokers_partition(t, 1, beside)->isr.count, 3);
    }
    assert_int_equal(brokers_partition(t, 1, full)->isr.count, 2);
    sim_disk_heal(brokers_get(t, 2)->node);
    brokers_await_isr(t, 1, full, 3);
    three_brokers_free(t);
}

static void test_new_partitions_avoid_a_much_fuller_disk(void **state)
{
    (void)state;
    static const struct {
        int used_percent[2];
        int in_second;
    } cases[] = {{{3, 83}, 0}, {{83, 3}, 6}, {{70, 83}, 3}, {{3, 40}, 3}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct three_brokers *t = three_brokers_new(1, ONE_BROKER);
        struct broker *broker = brokers_get(t, 1)->broker;
        for (int i = 0; i < 2; i++) {
            struct log_dir *dir = broker->dirs[i];
            dir->set_aside.volume_id = 100 + (uint64_t)i;
            dir->space.refreshing = true; /* The simulated node has only one real volume. */
            dir_record_space(dir, (100 - c->used_percent[i]) * (INT64_C(1) << 30),
                             INT64_C(100) << 30);
        }
        struct raw_conn *conn = raw_conn_new(brokers_get(t, 1));
        int in_second = 0;
        for (char name[] = "a"; name[0] < 'a' + 6; name[0]++) {
            raw_conn_create_topic(conn, name, "delete");
            in_second += brokers_in_second_dir(t, 1, name);
        }
        assert_int_equal(in_second, c->in_second);
        raw_conn_free(conn);
        three_brokers_free(t);
    }
}

/* A leader whose disk is full hands leadership to an in-sync follower with free space. */
static void test_full_leader_hands_off(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t first = brokers_leader(t, "b");
    int32_t next = first % 3 + 1;
    int32_t last = next % 3 + 1;
    brokers_set_free_space(t, first, 0);
    brokers_set_free_space(t, next, 20000);
    /* Wait for the next periodic offset checkpoint, at which the brokers measure their free disk
     * space. */
    brokers_run(t, 6000);
    assert_int_equal(brokers_produce_at(t, first, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 10000);
    assert_int_equal(brokers_partition(t, last, "b")->leader, last);
    /* The other full broker leaves the ISR before this request times out. */
    assert_int_equal(brokers_produce_at(t, last, "b"), 0);
    assert_int_equal(brokers_read(t, last, "b", 0), 2);
    brokers_run(t, 60000);
    assert_int_equal(brokers_produce_at(t, last, "b"), 0);
    /* The old leader's disk is too full to store the metadata record that names the new leader. It
     * must reject fetches anyway, or its consumers would never move to the new leader. */
    assert_int_equal(brokers_read(t, first, "b", 0), -KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(brokers_metadata(t, first, "b", first).leader, -1);
    sim_disk_limit(brokers_get(t, first)->node, INT64_C(1) << 30);
    sim_disk_limit(brokers_get(t, next)->node, INT64_C(1) << 30);
    brokers_await_isr(t, last, "b", 3);
    /* Retention has removed the first two records, whose timestamps are old. */
    assert_int_equal(brokers_read(t, last, "b", 2), 1);
    three_brokers_free(t);
}

/* The follower with the higher id keeps fetching, but the leader's query does not reach it. */
static void test_silent_follower_delays_handoff_briefly(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t first = brokers_leader(t, "b");
    int32_t next = first == 1 ? 2 : 1;
    int32_t silent = 6 - first - next;
    brokers_set_free_space(t, first, 0);
    brokers_run(t, 6000);
    sim_block_port(brokers_get(t, first)->node, brokers_get(t, silent)->node, 9092);
    assert_int_equal(brokers_produce_at(t, first, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 2800);
    assert_int_equal(brokers_partition(t, next, "b")->leader, first);
    brokers_run(t, 1500);
    assert_int_equal(brokers_partition(t, next, "b")->leader, next);
    three_brokers_free(t);
}

static void begin_maintenance(struct three_brokers *t, int32_t id)
{
    LOCAL_ARENA(arena);
    struct alter_self_healing_request request = {.operation = HEALING_BEGIN_MAINTENANCE,
                                                 .broker_ids = {&id, 1}};
    struct raw_conn *conn = raw_conn_new(brokers_get(t, id));
    const struct alter_self_healing_response *response =
        raw_conn_call(conn, WIRE_ALTER_SELF_HEALING, 0, &request, &arena);
    assert_int_equal(response->error_code, KAFKA_NONE);
    raw_conn_free(conn);
}

/* If the maintenance begins after the disk has filled up, the leader cannot store that record. */
static void test_handoff_prefers_a_broker_without_maintenance(void **state)
{
    (void)state;
    static const struct {
        bool is_marked_late;
        bool is_other_full;
    } cases[] = {{false, false}, {false, true}, {true, false}, {true, true}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
        brokers_create_topic(t, "b");
        brokers_produce(t, "b", 1);
        int32_t first = brokers_leader(t, "b");
        int32_t marked = first == 1 ? 2 : 1;
        int32_t other = 6 - first - marked;
        if (!c->is_marked_late) {
            begin_maintenance(t, marked);
        }
        brokers_run(t, 1000);
        brokers_set_free_space(t, first, 0);
        if (c->is_other_full) {
            brokers_set_free_space(t, other, 20000);
        }
        brokers_run(t, 6000);
        if (c->is_marked_late) {
            begin_maintenance(t, marked);
        }
        assert_int_equal(brokers_produce_at(t, first, "b"), KAFKA_KAFKA_STORAGE_ERROR);
        brokers_run(t, 10000);
        assert_int_equal(evacuations_avoid_broker(brokers_get(t, first)->broker->image, marked),
                         !c->is_marked_late);
        assert_int_equal(brokers_partition(t, marked, "b")->leader,
                         c->is_other_full ? marked : other);
        three_brokers_free(t);
    }
}

/* If all disks fill up together, moving leadership would not help, so the leader stays. */
static void test_no_handoff_if_all_are_full(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t first = brokers_leader(t, "b");
    for (int32_t id = 1; id <= 3; id++) {
        brokers_set_free_space(t, id, 500);
    }
    for (int i = 0; i < 20; i++) {
        brokers_run(t, 3000);
        (void)brokers_produce_at(t, first, "b");
    }
    assert_int_equal(brokers_produce_at(t, first, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(brokers_partition(t, first, "b")->leader_epoch, 0);
    assert_int_equal(brokers_partition(t, first, "b")->isr.count, 3);
    three_brokers_free(t);
}

/* Leadership does not move to a broker whose writes fail with ENOSPC although its volume reports
 * free space, as with an exhausted quota or inode table. */
static void test_no_handoff_to_full_follower(void **state)
{
    (void)state;
    enum { TOPICS = 12 };
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char names[TOPICS][3] = {{0}};
    const char *led[4] = {0};
    for (int i = 0; i < TOPICS; i++) {
        names[i][0] = 't';
        names[i][1] = (char)('a' + i);
        brokers_create_topic(t, names[i]);
        if (brokers_in_second_dir(t, 1, names[i]) && brokers_in_second_dir(t, 2, names[i]) &&
            brokers_in_second_dir(t, 3, names[i])) {
            led[brokers_leader(t, names[i])] = names[i];
        }
    }
    for (int32_t id = 1; id <= 3; id++) {
        assert_non_null(led[id]);
        sim_disk_fail(brokers_get(t, id)->node, 1U << SIM_WRITE, second_dir, 1, ERR_NO_SPACE, true);
    }
    for (int i = 0; i < 30; i++) {
        int32_t id = i % 3 + 1;
        assert_int_equal(brokers_produce_at(t, id, led[id]), KAFKA_KAFKA_STORAGE_ERROR);
        brokers_run(t, 500);
    }
    for (int32_t id = 1; id <= 3; id++) {
        assert_int_equal(brokers_partition(t, 1, led[id])->leader_epoch, 0);
        assert_int_equal(brokers_partition(t, 1, led[id])->isr.count, 3);
    }
    three_brokers_free(t);
}

/* A lagging in-sync follower is not chosen as the new leader, as acks=1 records would be lost. */
static void test_no_handoff_to_lagging_follower(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t first = brokers_leader(t, "b");
    /* Stall the follower with the lowest id, which the leader would otherwise choose as its
     * successor. */
    int32_t lags = first == 1 ? 2 : 1;
    int32_t next = 6 - first - lags;
    sim_disk_stall(brokers_get(t, lags)->node, 5000000);
    assert_int_equal(brokers_produce_acks(t, first, "b", 1), 0);
    brokers_run(t, 500);
    brokers_set_free_space(t, first, 0);
    assert_int_equal(brokers_produce_acks(t, first, "b", 1), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 10000);
    assert_int_equal(brokers_partition(t, next, "b")->leader, next);
    assert_int_equal(brokers_read(t, next, "b", 0), 2);
    three_brokers_free(t);
}

/* Creates topics until broker 1 leads two from its second log directory; returns their names. */
static void create_topics_in_second_dir(struct three_brokers *t, char led[2][3])
{
    int count = 0;
    for (char letter = 'a'; letter <= 'z' && count < 2; letter++) {
        led[count][0] = 't';
        led[count][1] = letter;
        led[count][2] = '\0';
        brokers_create_topic(t, led[count]);
        count += brokers_leader(t, led[count]) == 1 && brokers_in_second_dir(t, 1, led[count]);
    }
    assert_int_equal(count, 2);
}

/* A broker whose disk is full stays out of the ISR even while it is caught up, because it would
 * block the next acks=all request. */
static void test_full_broker_stays_out_of_isr(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char led[2][3];
    create_topics_in_second_dir(t, led);
    brokers_produce(t, led[1], 1);
    sim_disk_fail(brokers_get(t, 1)->node, 1U << SIM_WRITE, second_dir, 1, ERR_NO_SPACE, true);
    assert_int_equal(brokers_produce_at(t, 1, led[0]), KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(brokers_produce_at(t, 1, led[1]), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 4000);
    assert_int_not_equal(brokers_leader(t, led[1]), 1);
    brokers_produce(t, led[1], 2);
    sim_disk_heal(brokers_get(t, 1)->node);
    brokers_await_isr(t, 1, led[1], 3);
    three_brokers_free(t);
}

static void test_nearly_full_follower_rejoins_only_if_needed(void **state UNUSED)
{
    enum { DISK_BYTES = 1 << 30 };
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    brokers_create_topic(t, "b");
    brokers_produce(t, "b", 1);
    int32_t leader = brokers_leader(t, "b");
    struct sim_node *follower = brokers_get(t, leader % 3 + 1)->node;
    sim_disk_limit(follower, DISK_BYTES);
    sim_disk_fill(follower, log_reserved_bytes(DISK_BYTES) - 1);
    brokers_run(t, 6000);
    assert_int_equal(brokers_produce_acks(t, leader, "b", 1), KAFKA_NONE);
    brokers_await_isr(t, leader, "b", 2);
    sim_disk_fill(follower, log_reserved_bytes(DISK_BYTES) + (1 << 20));
    brokers_run(t, 10000);
    assert_int_equal(brokers_partition(t, leader, "b")->isr.count, 2);
    brokers_set_min_isr(t, "b", "3");
    brokers_await_isr(t, leader, "b", 3);
    three_brokers_free(t);
}

/* A leader whose disk is full tries to hand its partitions to followers, and backs off if that
 * fails. The backoff for one partition must not delay the first handoff of another. */
static void test_new_handoff_skips_backoff(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char led[2][3];
    create_topics_in_second_dir(t, led);
    sim_disk_fail(brokers_get(t, 2)->node, 1U << SIM_WRITE, second_dir, 1, ERR_NO_SPACE, true);
    sim_disk_fail(brokers_get(t, 3)->node, 1U << SIM_WRITE, second_dir, 1, ERR_NO_SPACE, true);
    assert_int_equal(brokers_produce_acks(t, 1, led[0], 1), 0);
    sim_disk_fail(brokers_get(t, 1)->node, 1U << SIM_WRITE, second_dir, 1, ERR_NO_SPACE, true);
    assert_int_equal(brokers_produce_acks(t, 1, led[0], 1), KAFKA_KAFKA_STORAGE_ERROR);
    /* Let the leadership handoff keep failing for 70 s. Its retry backoff is then so long that the
     * next attempt is almost a minute away. */
    brokers_run(t, 70000);
    sim_disk_heal(brokers_get(t, 2)->node);
    brokers_run(t, 2000);
    assert_int_equal(brokers_produce_at(t, 1, led[1]), KAFKA_KAFKA_STORAGE_ERROR);
    brokers_run(t, 4000);
    assert_int_equal(brokers_leader(t, led[1]), 2);
    three_brokers_free(t);
}

/* While a majority of voters have full disks, existing records stay readable and the quorum does
 * not hold endless elections. The cluster recovers when space is freed. */
static void test_full_quorum_recovers(void **state)
{
    (void)state;
    for (int count = ONE_BROKER; count <= THREE_BROKERS; count += 2) {
        struct three_brokers *t = three_brokers_new(2, count);
        brokers_create_topic(t, "b");
        brokers_produce(t, "b", 2);
        for (int32_t id = 1; id <= (count + 1) / 2; id++) {
            sim_disk_limit(brokers_get(t, id)->node, sim_disk_used(brokers_get(t, id)->node));
        }
        (void)brokers_produce_at(t, brokers_leader(t, "b"), "b");
        brokers_run(t, 120000);
        assert_int_equal(brokers_read(t, brokers_leader(t, "b"), "b", 0), 2);
        assert_true(quorum_epoch(brokers_get(t, count)->broker->quorum) < 10);
        for (int32_t id = 1; id <= count; id++) {
            sim_disk_limit(brokers_get(t, id)->node, INT64_C(1) << 30);
        }
        brokers_run(t, 10000);
        brokers_create_topic(t, "new");
        brokers_produce(t, "new", 1);
        three_brokers_free(t);
    }
}

/* An active controller whose disk is full resigns, and another voter takes over. */
static void test_full_controller_resigns(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(1, THREE_BROKERS);
    int32_t first = brokers_active_controller(t);
    assert_true(first > 0);
    struct one_broker *full = brokers_get(t, first);
    sim_disk_limit(full->node, sim_disk_used(full->node));
    /* Mark the broker with the full disk as not ready, so that the fixture sends its admin requests
     * to another broker. */
    full->ready = false;
    brokers_create_topic(t, "new");
    int32_t next = brokers_active_controller(t);
    assert_true(next > 0 && next != first);
    assert_int_equal(brokers_partition(t, next, "new")->replicas.count, 3);
    sim_disk_limit(full->node, INT64_C(1) << 30);
    brokers_await_isr(t, first, "new", 3);
    three_brokers_free(t);
}

/* One broker's disk is full while another broker restarts. Every partition must end up with a
 * leader that can accept records. */
static void test_restart_while_peer_is_full(void **state)
{
    (void)state;
    enum { TOPICS = 40, FULL = 2 };
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char names[TOPICS][TEST_TOPIC_NAME_BYTES];
    (void)brokers_fill_disk(t, FULL, names, TOPICS, 3, 30000);
    brokers_run(t, 3000);
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 60000);
    for (int i = 0; i < TOPICS; i++) {
        assert_in_range(brokers_seconds_until_writable(t, 3, names[i]), 0, 10);
    }
    three_brokers_free(t);
}

/* A broker whose disk is full must still apply topic deletions, since they are how an operator
 * frees space. */
static void test_full_broker_applies_deletions(void **state)
{
    (void)state;
    enum { TOPICS = 40, FULL = 2 };
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char names[TOPICS][TEST_TOPIC_NAME_BYTES];
    const char *led = brokers_fill_disk(t, FULL, names, TOPICS, 3, 30000);
    brokers_run(t, 3000);
    /* Restart broker 1. The resulting metadata records use up the last free bytes on broker 2's
     * disk. */
    brokers_stop(t, 1);
    brokers_start(t, 1);
    brokers_run(t, 60000);
    brokers_delete_topic(t, led);
    brokers_run(t, 600000);
    print_message("metadata offset: %lld on the full broker, %lld on broker 3; topic exists: %d; "
                  "disk bytes used: %lld\n",
                  (long long)image_offset(brokers_get(t, FULL)->broker->image),
                  (long long)image_offset(brokers_get(t, 3)->broker->image),
                  brokers_partition(t, FULL, led) != NULL,
                  (long long)sim_disk_used(brokers_get(t, FULL)->node));
    assert_null(brokers_partition(t, FULL, led));
    three_brokers_free(t);
}

/* The broker rejects records before its disk is completely full, to keep some space in reserve.
 * With two log directories on one volume, at least half of that reserve must still stay free. */
static void test_reserve_on_shared_volume(void **state)
{
    (void)state;
    const int64_t free_bytes = 3000000;
    struct three_brokers *t = three_brokers_new(3, THREE_BROKERS);
    char led[2][3];
    char name[3] = "ta";
    for (bool found[2] = {false}; !found[0] || !found[1]; name[1]++) {
        brokers_create_topic(t, name);
        bool second_too = brokers_in_second_dir(t, brokers_leader(t, name), name);
        if (brokers_leader(t, name) == 2) {
            memcpy(led[second_too], name, sizeof name);
            found[second_too] = true;
        }
    }
    brokers_set_free_space(t, 2, free_bytes);
    int64_t total = sim_disk_used(brokers_get(t, 2)->node) + free_bytes;
    for (int rejected = 0; rejected < 4;) {
        rejected += brokers_produce_bytes(t, 2, led[0], 230000) != 0;
        rejected += brokers_produce_bytes(t, 2, led[1], 230000) != 0;
        brokers_run(t, 220);
    }
    assert_true(total - sim_disk_used(brokers_get(t, 2)->node) >= log_reserved_bytes(total) / 2);
    three_brokers_free(t);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_partitions_avoid_a_much_fuller_disk),
        cmocka_unit_test(test_full_directory_does_not_block_others),
        cmocka_unit_test(test_full_leader_hands_off),
        cmocka_unit_test(test_silent_follower_delays_handoff_briefly),
        cmocka_unit_test(test_handoff_prefers_a_broker_without_maintenance),
        cmocka_unit_test(test_no_handoff_if_all_are_full),
        cmocka_unit_test(test_no_handoff_to_full_follower),
        cmocka_unit_test(test_no_handoff_to_lagging_follower),
        cmocka_unit_test(test_full_broker_stays_out_of_isr),
        cmocka_unit_test(test_nearly_full_follower_rejoins_only_if_needed),
        SLOW_TEST(cmocka_unit_test(test_new_handoff_skips_backoff)),
        SLOW_TEST(cmocka_unit_test(test_full_quorum_recovers)),
        cmocka_unit_test(test_full_controller_resigns),
        SLOW_TEST(cmocka_unit_test(test_restart_while_peer_is_full)),
        SLOW_TEST(cmocka_unit_test(test_full_broker_applies_deletions)),
        cmocka_unit_test(test_reserve_on_shared_volume),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
