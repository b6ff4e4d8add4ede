/* Tests outages of a whole cluster, with min.insync.replicas=1 and lost disks. Source: KIP-966. */
#include "broker/replica/replica_internal.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/three_broker_fixture.h"
#include "tests/support/broker_settings.h"
#include "tests/support/test_main.h"

enum { RECORDS = 5 };

static struct three_brokers *start_cluster(int count)
{
    struct three_brokers *t = three_brokers_new(1, count);
    brokers_create_topic(t, "t");
    brokers_set_min_isr(t, "t", "1");
    brokers_produce(t, "t", RECORDS);
    brokers_run(t, 1000);
    return t;
}

static void crash_all_and_lose_disk(struct three_brokers *t, int32_t lost)
{
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        if (brokers_get(t, id)->broker != NULL) {
            brokers_kill(t, id);
        }
    }
    sim_disk_remove(brokers_get(t, lost)->node, "/data/a");
    sim_disk_remove(brokers_get(t, lost)->node, "/data/b");
}

static void start_all_but(struct three_brokers *t, int32_t absent)
{
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        if (id != absent) {
            brokers_start_async(t, id);
        }
    }
    brokers_run(t, 25000);
}

static void test_power_cut_and_lost_disk_need_no_operator(void **state)
{
    (void)state;
    for (int32_t i = 0; i < 2 * THREE_BROKERS; i++) {
        struct three_brokers *t = start_cluster(THREE_BROKERS);
        int32_t lost = 1 + i / 2;
        crash_all_and_lose_disk(t, lost);
        start_all_but(t, i % 2 == 0 ? lost : 0);
        int32_t leader = brokers_leader(t, "t");
        assert_int_equal(brokers_read(t, leader, "t", 0), RECORDS);
        assert_int_equal(brokers_partition(t, leader, "t")->clean_since_epoch, 0);
        three_brokers_free(t);
    }
}

/* No replica is provably complete, because none has synced its writes. */
static void test_unclean_election_takes_longest_log(void **state)
{
    (void)state;
    for (int32_t i = 0; i < 4; i++) {
        struct three_brokers *t = start_cluster(THREE_BROKERS);
        struct image_ids replicas = brokers_partition(t, 1, "t")->replicas;
        int32_t lost = replicas.ids[0];
        int32_t behind = replicas.ids[1 + i % 2];
        int32_t longest = replicas.ids[2 - i % 2];
        bool is_automatic = i >= 2;
        brokers_set_topic_config(t, "t", "flush.messages", "1000");
        brokers_set_topic_config(t, "t", "unclean.leader.election.enable",
                                 is_automatic ? "true" : "false");
        brokers_stop(t, behind);
        brokers_await_isr(t, lost, "t", 2);
        brokers_produce(t, "t", RECORDS);
        crash_all_and_lose_disk(t, lost);
        start_all_but(t, 0);
        if (!is_automatic) {
            assert_int_equal(brokers_leader(t, "t"), -1);
            assert_int_equal(brokers_elect_unclean(t, behind, "t"), KAFKA_NONE);
        }
        brokers_await_isr(t, longest, "t", THREE_BROKERS);
        assert_int_equal(brokers_read(t, longest, "t", 0), 2 * RECORDS);
        three_brokers_free(t);
    }
}

static void test_paused_single_node_keeps_leading(void **state)
{
    (void)state;
    struct three_brokers *t = start_cluster(ONE_BROKER);
    enum { PAUSE_MS = 10000 };
    /* Some pauses must begin when the session's timer is due before the next heartbeat. */
    for (int64_t gap_ms = 100; gap_ms < 10000; gap_ms += 170) {
        sim_node_stall(brokers_get(t, 1)->node, PAUSE_MS * INT64_C(1000));
        brokers_run(t, PAUSE_MS + gap_ms);
        assert_int_equal(brokers_partition(t, 1, "t")->leader_epoch, 0);
    }
    three_brokers_free(t);
}

/* The last known leader compares its log with the others, unless the election accepts a loss. */
static void test_last_known_leader_during_reassignment(void **state)
{
    (void)state;
    for (int32_t leader = 1; leader <= 2; leader++) {
        struct three_brokers *t = start_cluster(THREE_BROKERS);
        brokers_set_topic_config(t, "t", "flush.messages", "1000");
        brokers_set_min_isr(t, "t", "2");
        brokers_reassign(t, "t", (int32_t[]){leader}, 1);
        brokers_run(t, 2000);
        brokers_reassign(t, "t", (int32_t[]){1, 2}, 2);
        brokers_run(t, 2000);
        brokers_kill(t, 1);
        brokers_kill(t, 2);
        brokers_start(t, leader);
        brokers_run(t, 15000);
        brokers_reassign(t, "t", (int32_t[]){3, 2, 1}, 3);
        brokers_start(t, 3 - leader);
        brokers_run(t, 5000);
        assert_int_equal(brokers_read(t, brokers_leader(t, "t"), "t", 0), RECORDS);
        assert_int_equal(brokers_partition(t, leader, "t")->clean_since_epoch, 0);
        three_brokers_free(t);
    }
}

/* The partition has one replica until the reassignment completes, so one is enough to commit.
 * test_controller_elr.c cancels a reassignment whose original replicas are eligible. */
static void test_added_leader_commits_alone_and_leaves_no_elr(void **state)
{
    (void)state;
    struct three_brokers *t = start_cluster(THREE_BROKERS);
    brokers_set_min_isr(t, "t", "2");
    brokers_reassign(t, "t", (int32_t[]){3}, 1);
    brokers_run(t, 2000);
    sim_disk_hang(brokers_get(t, 2)->node, 1U << SIM_WRITE, "/t-0/0", 60000000);
    brokers_reassign(t, "t", (int32_t[]){1, 3, 2}, 3);
    brokers_run(t, 1000);
    brokers_stop(t, 3);
    brokers_run(t, 1000);
    assert_int_equal(brokers_partition(t, 1, "t")->leader, 1);
    assert_int_equal(brokers_partition(t, 1, "t")->adding.count, 2);
    assert_int_equal(brokers_partition(t, 1, "t")->elr.count, 0);
    assert_int_equal(brokers_produce_at(t, 1, "t"), KAFKA_NONE);
    three_brokers_free(t);
}

/* The longest log reports its position while its last batch waits for disk space. */
static void test_unclean_election_counts_delayed_writes(void **state)
{
    (void)state;
    struct three_brokers *t = start_cluster(THREE_BROKERS);
    struct image_ids replicas = brokers_partition(t, 1, "t")->replicas;
    int32_t lost = replicas.ids[0];
    int32_t behind = replicas.ids[1];
    int32_t longest = replicas.ids[2];
    struct sim_node *node = brokers_get(t, longest)->node;
    sim_block_port(brokers_get(t, behind)->node, brokers_get(t, lost)->node, 9092);
    sim_disk_fail(node, 1U << SIM_WRITE, "t-0/0", 1, ERR_NO_SPACE, true);
    assert_int_equal(brokers_produce_acks(t, lost, "t", 1), KAFKA_NONE);
    brokers_run(t, 60000);
    brokers_await_isr(t, lost, "t", 1);
    brokers_kill(t, lost);
    brokers_run(t, 10000);
    assert_int_equal(log_end(replica_log(brokers_replica(t, longest, "t"))), RECORDS);
    sim_disk_heal(node);
    brokers_run(t, 5000);
    assert_int_equal(brokers_elect_unclean(t, behind, "t"), KAFKA_NONE);
    brokers_run(t, 2000);
    assert_int_equal(brokers_leader(t, "t"), longest);
    three_brokers_free(t);
}

/* A backup from before the first topic must not stay eligible when the others lose unsynced writes.
 */
static void test_unsynced_default_writes_no_durability_file(void **state)
{
    (void)state;
    for (int syncs = 0; syncs < 2; syncs++) {
        const char *settings[] = {syncs ? NULL : "log.flush.interval.messages=1000", NULL};
        struct three_brokers *t = three_brokers_new_with(1, ONE_BROKER, settings);
        brokers_run(t, 1000);
        assert_int_equal(sim_disk_exists(brokers_get(t, 1)->node, "/data/a/.barnabas-synced"),
                         syncs);
        three_brokers_free(t);
    }
}

/* The waits of the quorum and of the partition's leader overlap, but last for the whole timeout. */
static void test_cold_start_waits_once_for_an_absent_node(void **state)
{
    (void)state;
    for (int32_t absent = 1; absent <= THREE_BROKERS; absent++) {
        struct three_brokers *t = start_cluster(THREE_BROKERS);
        brokers_set_min_isr(t, "t", "2");
        for (int32_t id = 1; id <= THREE_BROKERS; id++) {
            brokers_kill(t, id);
        }
        brokers_start_async(t, absent % THREE_BROKERS + 1);
        brokers_run(t, 30000); /* A node that is alone has not waited for a particular voter. */
        int32_t second = (absent + 1) % THREE_BROKERS + 1;
        brokers_start_async(t, second);
        /* The wait begins when the two nodes meet, and at the latest with their election. */
        int election_ms = 0;
        for (; !brokers_get(t, second)->ready; election_ms += 10) {
            assert_true(election_ms < 3000);
            brokers_run(t, 10);
        }
        brokers_run(t, 9500 - election_ms);
        assert_int_equal(brokers_produce_at(t, brokers_leader(t, "t"), "t"),
                         KAFKA_NOT_LEADER_OR_FOLLOWER);
        brokers_run(t, 1000 + election_ms);
        brokers_produce(t, "t", 1);
        three_brokers_free(t);
    }
}

/* Separate waits would take 15 seconds. The nodes may first wait for the quorum's old leader. */
static void test_nodes_that_start_together_wait_once(void **state UNUSED)
{
    for (int32_t absent = 1; absent <= THREE_BROKERS; absent++) {
        struct three_brokers *t = start_cluster(THREE_BROKERS);
        for (int32_t id = 1; id <= THREE_BROKERS; id++) {
            brokers_kill(t, id);
        }
        brokers_start_async(t, absent % THREE_BROKERS + 1);
        brokers_start_async(t, (absent + 1) % THREE_BROKERS + 1);
        brokers_run(t, 13000);
        assert_int_equal(brokers_produce_at(t, brokers_leader(t, "t"), "t"), KAFKA_NONE);
        three_brokers_free(t);
    }
}

/* Two nodes meet briefly, so the time until they meet again is no wait for the third. */
static void test_cold_start_counts_no_wait_without_a_majority(void **state UNUSED)
{
    for (int32_t absent = 1; absent <= THREE_BROKERS; absent++) {
        struct three_brokers *t = start_cluster(THREE_BROKERS);
        int32_t first = absent % THREE_BROKERS + 1;
        int32_t second = first % THREE_BROKERS + 1;
        for (int32_t id = 1; id <= THREE_BROKERS; id++) {
            brokers_kill(t, id);
        }
        brokers_start_async(t, first);
        brokers_start_async(t, second);
        brokers_run(t, 4500);
        assert_true(quorum_last_response_ms(brokers_get(t, first)->broker->quorum, second) >= 0);
        assert_false(quorum_has_live_leader(brokers_get(t, first)->broker->quorum));
        brokers_kill(t, second);
        brokers_run(t, 30000);
        brokers_start_async(t, second);
        /* The first node may be waiting for the old leader, until its fetch timeout. */
        const struct quorum *quorum = brokers_get(t, first)->broker->quorum;
        int waited_ms = 0;
        for (; !quorum_has_live_leader(quorum); waited_ms += 100) {
            assert_true(waited_ms < 3000);
            brokers_run(t, 100);
        }
        /* The ten seconds begin when the nodes meet, which may be before their election. */
        brokers_run(t, 9900 - waited_ms);
        assert_int_equal(brokers_produce_at(t, brokers_leader(t, "t"), "t"),
                         KAFKA_NOT_LEADER_OR_FOLLOWER);
        brokers_run(t, 1100 + waited_ms);
        brokers_produce(t, "t", 1);
        three_brokers_free(t);
    }
}

static void set_log_dirs(struct three_brokers *t, const char *assignment)
{
    assert_int_equal(broker_settings_set(brokers_get(t, 1)->settings, assignment, NULL), ERR_NONE);
    assert_int_equal(broker_settings_check(brokers_get(t, 1)->settings, NULL), ERR_NONE);
}

struct election_watch {
    struct three_brokers *cluster;
    char unclean[8]; /* The names of the topics that were seen in leader recovery. */
};

static bool note_unclean_elections(void *ctx)
{
    struct election_watch *watch = ctx;
    const struct broker *broker = brokers_get(watch->cluster, 1)->broker;
    for (const char *name = "tu"; broker->image != NULL && *name != '\0'; name++) {
        const struct image_topic *topic = image_topic_by_name(broker->image, (char[]){*name, 0});
        if (topic != NULL && topic->partitions[0]->recovery == IMAGE_RECOVERING &&
            strchr(watch->unclean, *name) == NULL) {
            watch->unclean[strlen(watch->unclean)] = *name;
        }
    }
    return false;
}

/* Starts the only broker, and checks which of the topics "t" and "u" have an unclean election. */
static void start_and_expect_unclean(struct three_brokers *t, const char *names)
{
    struct election_watch watch = {.cluster = t};
    brokers_start_async(t, 1);
    (void)sim_run_until(t->sim, note_unclean_elections, &watch, 5000, 0);
    assert_true(brokers_get(t, 1)->ready);
    assert_string_equal(watch.unclean, names);
}

static void test_added_and_removed_directories_are_no_loss(void **state)
{
    (void)state;
    static const char *const steps[] = {"log.dirs=/data/a,/data/b,/data/c",
                                        "log.dirs=/data/a,/data/b",
                                        "log.dirs=/data/d,/data/a,/data/b"};
    for (int is_killed = 0; is_killed < 2; is_killed++) {
        struct three_brokers *t = three_brokers_new_with(
            1, ONE_BROKER, (const char *[]){"metadata.log.dir=/data/a", NULL});
        brokers_create_topic(t, "t");
        brokers_produce(t, "t", RECORDS);
        FOR_EACH(step, steps, ARRAY_LENGTH(steps)) {
            (is_killed ? brokers_kill : brokers_stop)(t, 1);
            set_log_dirs(t, *step);
            start_and_expect_unclean(t, "");
            assert_int_equal(brokers_read(t, 1, "t", 0), RECORDS);
        }
        three_brokers_free(t);
    }
}

static void test_lost_directory_affects_only_its_replicas(void **state)
{
    (void)state;
    struct three_brokers *t = start_cluster(ONE_BROKER);
    brokers_create_topic(t, "u");
    brokers_produce(t, "u", RECORDS);
    const char *lost = brokers_in_second_dir(t, 1, "t") ? "t" : "u";
    const char *kept = lost[0] == 't' ? "u" : "t";
    assert_true(brokers_in_second_dir(t, 1, lost) && !brokers_in_second_dir(t, 1, kept));
    brokers_stop(t, 1);
    sim_disk_remove(brokers_get(t, 1)->node, "/data/b");
    start_and_expect_unclean(t, "");
    assert_int_equal(brokers_read(t, 1, kept, 0), RECORDS);
    const struct image_partition *partition = brokers_partition(t, 1, lost);
    assert_true(partition->leader == -1 && partition->isr.count + partition->elr.count == 0);
    three_brokers_free(t);
}

/* The topic's current flush.messages says nothing about its earlier writes. */
static void test_crash_affects_only_the_topics_that_were_unsynced(void **state)
{
    (void)state;
    static const char *const defaults[] = {NULL, "log.flush.interval.messages=1000"};
    FOR_EACH(setting, defaults, ARRAY_LENGTH(defaults)) {
        struct three_brokers *t =
            three_brokers_new_with(1, ONE_BROKER, (const char *[]){*setting, NULL});
        brokers_create_topic(t, "u");
        brokers_set_topic_config(t, "u", "flush.messages", "1");
        brokers_stop(t, 1);
        brokers_start(t, 1);
        brokers_create_topic(t, "t");
        brokers_set_topic_config(t, "t", "flush.messages", "1000");
        brokers_run(t, 1000);
        assert_int_equal(brokers_replica(t, 1, "t")->settings->log.flush_messages, 1000);
        brokers_produce(t, "t", RECORDS);
        brokers_produce(t, "u", RECORDS);
        brokers_set_topic_config(t, "t", "flush.messages", "1");
        brokers_kill(t, 1);
        start_and_expect_unclean(t, "t");
        assert_int_equal(brokers_read(t, 1, "u", 0), RECORDS);
        three_brokers_free(t);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_power_cut_and_lost_disk_need_no_operator)),
        SLOW_TEST(cmocka_unit_test(test_unclean_election_takes_longest_log)),
        cmocka_unit_test(test_paused_single_node_keeps_leading),
        cmocka_unit_test(test_last_known_leader_during_reassignment),
        cmocka_unit_test(test_added_leader_commits_alone_and_leaves_no_elr),
        cmocka_unit_test(test_unclean_election_counts_delayed_writes),
        cmocka_unit_test(test_unsynced_default_writes_no_durability_file),
        cmocka_unit_test(test_cold_start_waits_once_for_an_absent_node),
        cmocka_unit_test(test_nodes_that_start_together_wait_once),
        cmocka_unit_test(test_cold_start_counts_no_wait_without_a_majority),
        cmocka_unit_test(test_added_and_removed_directories_are_no_loss),
        cmocka_unit_test(test_lost_directory_affects_only_its_replicas),
        cmocka_unit_test(test_crash_affects_only_the_topics_that_were_unsynced),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
