/* What becomes of partitions whose files are damaged, or that metadata does not list: brokers 1 to
 * 3 as they are. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

enum { RECORDS = 20, CHECKPOINT_MS = 6000, IN_BODY = 70, IN_HEADER = 16 };

static int32_t other_than(int32_t a, int32_t b)
{
    int32_t id = 1;
    while (id == a || id == b) {
        id++;
    }
    return id;
}

static void flip(struct trio *t, int32_t id, const char *topic, int64_t at)
{
    char path[128];
    assert_true(trio_segment(t, id, topic, path, sizeof path));
    assert_true(sim_disk_flip(trio_desk(t, id)->node, path, at, 0x40));
}

static bool same_log(struct trio *t, int32_t a, int32_t b, const char *topic)
{
    char path_a[128];
    char path_b[128];
    struct bytes x = {0};
    struct bytes y = {0};
    int64_t size = log_bytes(replica_log(trio_replica(t, a, topic)));
    assert_int_equal(log_bytes(replica_log(trio_replica(t, b, topic))), size);
    assert_true(trio_segment(t, a, topic, path_a, sizeof path_a));
    assert_true(trio_segment(t, b, topic, path_b, sizeof path_b));
    assert_true(sim_disk_get(trio_desk(t, a)->node, path_a, &x));
    assert_true(sim_disk_get(trio_desk(t, b)->node, path_b, &y));
    assert_true(size > 0 && x.size >= (size_t)size && y.size >= (size_t)size);
    bool same = memcmp(x.data, y.data, (size_t)size) == 0;
    bytes_free(&x);
    bytes_free(&y);
    return same;
}

static bool is_lost(struct trio *t, int32_t seen_by, const char *topic, int32_t id)
{
    struct uuid lost = uuid_from_number(DIRECTORY_LOST);
    const struct image_partition *partition = trio_partition(t, seen_by, topic);
    for (int32_t i = 0; i < partition->replicas.count; i++) {
        if (partition->replicas.ids[i] == id) {
            return uuid_equal(&partition->directories[i], &lost);
        }
    }
    fail_msg("no replica of broker %d", id);
    return false;
}

/* It is in the ISR, eligible to lead, or led last. */
static bool is_held_by(const struct image_partition *partition, int32_t id)
{
    const struct image_ids *sets[] = {&partition->isr, &partition->elr, &partition->last_known_elr};
    for (int i = 0; i < 3; i++) {
        for (int32_t k = 0; k < sets[i]->count; k++) {
            if (sets[i]->ids[k] == id) {
                return true;
            }
        }
    }
    return false;
}

/* Everyone has all of it, in a directory that metadata names. */
static void check_whole(struct trio *t, const char *topic, int64_t records)
{
    int32_t leader = trio_leader(t, topic);
    trio_await_isr(t, leader, topic, 3);
    trio_run(t, 2000);
    assert_int_equal(trio_read(t, leader, topic, 0), records);
    for (int32_t id = 1; id <= 3; id++) {
        assert_true(same_log(t, leader, id, topic));
        struct uuid own = *log_dir_id(replica_dir(trio_replica(t, id, topic)));
        const struct image_partition *partition = trio_partition(t, leader, topic);
        for (int32_t i = 0; i < 3; i++) {
            if (partition->replicas.ids[i] == id) {
                assert_true(uuid_equal(&partition->directories[i], &own));
            }
        }
    }
}

/* A follower finds out when it opens: it goes, begins anew, and is back. */
static void damage_found_at_the_start(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    trio_run(t, CHECKPOINT_MS);
    int32_t leader = trio_leader(t, "t");
    int32_t victim = other_than(leader, 0);
    trio_kill(t, victim);
    flip(t, victim, "t", IN_BODY);
    trio_start(t, victim);
    trio_run(t, 5000);
    check_whole(t, "t", RECORDS);
    assert_true(trio_stray_files(t, victim, "t") > 0);
    trio_produce(t, "t", 3);
    check_whole(t, "t", RECORDS + 3);
    trio_free(t);
}

/* On a full disk its directory finds no name to be set aside under: that is tried again. */
static void damage_on_a_full_disk(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    trio_run(t, CHECKPOINT_MS);
    int32_t leader = trio_leader(t, "t");
    int32_t victim = other_than(leader, 0);
    trio_kill(t, victim);
    flip(t, victim, "t", IN_BODY);
    sim_disk_fail(trio_desk(t, victim)->node, 1U << SIM_RENAME, "/t-0", 1, ERR_NO_SPACE, true);
    trio_start(t, victim);
    trio_run(t, 40000);
    assert_true(is_lost(t, leader, "t", victim));
    assert_int_equal(trio_stray_files(t, victim, "t"), 0);
    sim_disk_heal(trio_desk(t, victim)->node);
    trio_await_isr(t, leader, "t", 3);
    assert_true(trio_stray_files(t, victim, "t") > 0);
    trio_free(t);
}

/* Somebody puts a directory there before the partition has made its own. */
static void a_directory_from_elsewhere(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    trio_topic(t, "t");
    int32_t victim = other_than(trio_leader(t, "t"), 0);
    const char *path = log_dir_path(replica_dir(trio_replica(t, victim, "t")));
    char name[128];
    snprintf(name, sizeof name, "%s/t-0", path);
    sim_disk_mkdir(trio_desk(t, victim)->node, name);
    snprintf(name, sizeof name, "%s/t-0/00000000000000000000.log", path);
    sim_disk_put(trio_desk(t, victim)->node, name, "abc", 3);
    trio_produce(t, "t", RECORDS);
    trio_run(t, 20000);
    check_whole(t, "t", RECORDS);
    assert_true(trio_stray_files(t, victim, "t") > 0);
    trio_free(t);
}

struct told {
    struct trio *t;
    int32_t victim;
};

static bool is_told(void *ctx)
{
    struct told *told = ctx;
    bool known = false;
    for (int32_t id = 1; id <= 3; id++) {
        known = known || (id != told->victim && is_lost(told->t, id, "t", told->victim));
    }
    return known;
}

/* The same, and it dies when the controller knows of it and it has not begun anew: nobody tells it
 * anything new in its next life. */
static void damage_told_in_an_earlier_life(void **state)
{
    (void)state;
    struct trio *t = trio_new(7, TRIO_ALL);
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    trio_run(t, CHECKPOINT_MS);
    int32_t leader = trio_leader(t, "t");
    int32_t victim = other_than(leader, 0);
    trio_kill(t, victim);
    flip(t, victim, "t", IN_BODY);
    trio_begin(t, victim);
    assert_true(sim_run_until(t->sim, is_told, &(struct told){t, victim}, 5000, 0));
    trio_kill(t, victim);
    assert_int_equal(trio_stray_files(t, victim, "t"), 0);
    trio_start(t, victim);
    trio_run(t, 5000);
    check_whole(t, "t", RECORDS);
    assert_true(trio_stray_files(t, victim, "t") > 0);
    trio_free(t);
}

/* The leader finds out when it reads: another leads at once. */
static void damage_found_by_a_leader(void **state)
{
    (void)state;
    struct trio *t = trio_new(2, TRIO_ALL);
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    int32_t first = trio_partition(t, 1, "t")->replicas.ids[0];
    trio_stop(t, first);
    trio_start(t, first); /* what it reads is cold now */
    trio_await_isr(t, first, "t", 3);
    int32_t second = trio_partition(t, first, "t")->leader;
    assert_true(second != first);
    trio_stop(t, second);
    trio_start(t, second);
    trio_await_isr(t, first, "t", 3);
    assert_int_equal(trio_partition(t, first, "t")->leader, first);
    flip(t, first, "t", IN_HEADER);
    assert_int_equal(trio_read(t, first, "t", 0), -KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 1000);
    assert_true(trio_partition(t, first, "t")->leader != first);
    check_whole(t, "t", RECORDS);
    assert_true(trio_stray_files(t, first, "t") > 0);
    trio_free(t);
}

/* With nobody else to ask, nothing is touched and nothing served; whole again it leads again. */
static void damage_of_the_only_copy(void **state)
{
    (void)state;
    for (int cold = 0; cold < 2; cold++) {
        struct trio *t = trio_new(3, TRIO_ONE);
        trio_topic(t, "t");
        trio_topic(t, "other");
        trio_produce(t, "t", RECORDS);
        trio_produce(t, "other", RECORDS);
        trio_run(t, CHECKPOINT_MS);
        int64_t at = cold ? IN_HEADER : IN_BODY;
        if (cold) {
            trio_stop(t, 1);
            trio_start(t, 1);
            flip(t, 1, "t", at);
            assert_int_equal(trio_read(t, 1, "t", 0), -KAFKA_KAFKA_STORAGE_ERROR);
        } else {
            trio_kill(t, 1);
            flip(t, 1, "t", at);
            trio_start(t, 1);
        }
        for (int life = 0; life < 2; life++) {
            trio_run(t, 3000);
            assert_true(is_lost(t, 1, "t", 1));
            assert_int_equal(trio_partition(t, 1, "t")->leader, -1);
            assert_true(is_held_by(trio_partition(t, 1, "t"), 1));
            assert_int_equal(trio_produce_at(t, 1, "t"), KAFKA_KAFKA_STORAGE_ERROR);
            assert_int_equal(trio_stray_files(t, 1, "t"), 0);
            assert_int_equal(trio_read(t, 1, "other", 0), RECORDS);
            trio_stop(t, 1);
            if (life == 1) {
                flip(t, 1, "t", at); /* the file is put back */
            }
            trio_start(t, 1);
        }
        trio_await_leader(t, 1, "t", true);
        assert_false(is_lost(t, 1, "t", 1));
        assert_int_equal(trio_read(t, 1, "t", 0), RECORDS);
        trio_produce(t, "t", 1);
        trio_free(t);
    }
}

/* ... or an operator has it begin anew, and finds the old files aside. */
static void an_operator_gives_it_up(void **state)
{
    (void)state;
    struct trio *t = trio_new(4, TRIO_ONE);
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    trio_run(t, CHECKPOINT_MS);
    trio_kill(t, 1);
    flip(t, 1, "t", IN_BODY);
    trio_start(t, 1);
    trio_run(t, 3000);
    assert_int_equal(trio_partition(t, 1, "t")->leader, -1);
    assert_int_equal(trio_elect_unclean(t, 1, "t"), KAFKA_NONE);
    trio_run(t, 2000);
    assert_int_equal(trio_partition(t, 1, "t")->leader, 1);
    assert_true(trio_stray_files(t, 1, "t") > 0);
    assert_int_equal(trio_read(t, 1, "t", 0), 0);
    trio_produce(t, "t", 2);
    assert_int_equal(trio_read(t, 1, "t", 0), 2);
    trio_free(t);
}

/* What he has given up finds no name to be set aside under: it is not taken up again meanwhile, to
 * have new records behind the damage. */
static void given_up_on_a_full_disk(void **state)
{
    (void)state;
    struct trio *t = trio_new(4, TRIO_ONE);
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    trio_run(t, CHECKPOINT_MS);
    trio_stop(t, 1);
    trio_start(t, 1);
    flip(t, 1, "t", IN_BODY);
    assert_int_equal(trio_read(t, 1, "t", 0), -KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 3000);
    sim_disk_fail(trio_desk(t, 1)->node, 1U << SIM_RENAME, "/t-0", 1, ERR_NO_SPACE, true);
    assert_int_equal(trio_elect_unclean(t, 1, "t"), KAFKA_NONE);
    trio_run(t, 100000);
    assert_int_equal(trio_produce_at(t, 1, "t"), KAFKA_KAFKA_STORAGE_ERROR);
    sim_disk_heal(trio_desk(t, 1)->node);
    trio_run(t, 40000);
    assert_true(trio_stray_files(t, 1, "t") > 0);
    assert_int_equal(trio_read(t, 1, "t", 0), 0);
    trio_produce(t, "t", 2);
    trio_free(t);
}

/* Who led last has all alone, and what it has is damaged. */
static void damage_the_last(struct trio *t, int32_t *last, int32_t *broken)
{
    trio_topic(t, "t");
    trio_produce(t, "t", RECORDS);
    int32_t leader = trio_leader(t, "t");
    int32_t away = other_than(leader, 0);
    int32_t third = other_than(leader, away);
    *last = leader;
    *broken = third;
    trio_kill(t, away);
    trio_await_isr(t, leader, "t", 2);
    sim_disk_fail(trio_desk(t, third)->node, 1U << SIM_WRITE, "/data/b/t-0", 1, ERR_IO, true);
    trio_produce(t, "t", 2);
    trio_await_isr(t, leader, "t", 1);
    trio_produce(t, "t", 2);
    trio_run(t, CHECKPOINT_MS);
    trio_kill(t, leader);
    trio_start(t, away); /* there is a majority again, for the metadata */
    trio_run(t, 5000);
    flip(t, leader, "t", IN_BODY);
    trio_start(t, leader);
    trio_run(t, 5000);
    for (int32_t id = 1; id <= 3; id++) {
        assert_true(is_lost(t, id, "t", leader));
        assert_int_equal(trio_partition(t, id, "t")->leader, -1);
        assert_true(is_held_by(trio_partition(t, id, "t"), leader));
        assert_int_equal(trio_stray_files(t, id, "t"), 0);
    }
    assert_int_equal(trio_produce_at(t, leader, "t"), KAFKA_KAFKA_STORAGE_ERROR);
}

/* Nobody else has what the last of an ISR has: it waits until it can be read again, though others
 * are there who could lead with less. */
static void damage_of_the_last_in_sync(void **state)
{
    (void)state;
    struct trio *t = trio_new(5, TRIO_ALL);
    int32_t leader = 0;
    int32_t third = 0;
    damage_the_last(t, &leader, &third);
    trio_stop(t, leader);
    flip(t, leader, "t", IN_BODY);
    trio_start(t, leader);
    trio_await_isr(t, leader, "t", 2);
    assert_int_equal(trio_partition(t, leader, "t")->leader, leader);
    assert_int_equal(trio_read(t, leader, "t", 0), RECORDS + 4);
    sim_disk_heal(trio_desk(t, third)->node);
    trio_stop(t, third);
    trio_start(t, third);
    check_whole(t, "t", RECORDS + 4);
    trio_free(t);
}

/* Its directory gone, it does not pass an empty one for what it had; who decides that the partition
 * goes on with less is an operator. */
static void the_last_in_sync_with_nothing(void **state)
{
    (void)state;
    struct trio *t = trio_new(7, TRIO_ALL);
    int32_t leader = 0;
    int32_t third = 0;
    damage_the_last(t, &leader, &third);
    trio_stop(t, leader);
    sim_disk_remove(trio_desk(t, leader)->node, "/data/b/t-0");
    trio_start(t, leader);
    trio_run(t, 5000);
    assert_int_equal(trio_partition(t, leader, "t")->leader, -1);
    assert_true(is_lost(t, leader, "t", leader));
    assert_null(replica_dir(trio_replica(t, leader, "t")));
    assert_int_equal(trio_produce_at(t, leader, "t"), KAFKA_KAFKA_STORAGE_ERROR);
    int32_t away = other_than(leader, third);
    trio_stop(t, leader); /* another is to be elected */
    trio_await_leader(t, away, "t", false);
    assert_int_equal(trio_elect_unclean(t, away, "t"), KAFKA_NONE);
    trio_await_leader(t, away, "t", true);
    assert_int_equal(trio_partition(t, away, "t")->leader, away);
    trio_start(t, leader); /* it follows, anew */
    trio_await_isr(t, away, "t", 2);
    assert_int_equal(trio_read(t, away, "t", 0), RECORDS);
    assert_true(same_log(t, away, leader, "t"));
    assert_false(is_lost(t, away, "t", leader));
    trio_free(t);
}

/* A topic deleted while the broker was away, and one made again under its name. */
static void what_metadata_does_not_list(void **state)
{
    (void)state;
    for (int made_again = 0; made_again < 2; made_again++) {
        struct trio *t = trio_new(6, TRIO_ALL);
        trio_topic(t, "t");
        trio_topic(t, "kept");
        trio_produce(t, "t", RECORDS);
        trio_produce(t, "kept", RECORDS);
        trio_kill(t, 3);
        trio_run(t, 4000);
        trio_delete_topic(t, "t");
        if (made_again) {
            trio_topic(t, "t");
            trio_produce(t, "t", 2);
        }
        trio_start(t, 3);
        trio_run(t, 3000);
        assert_true(trio_stray_files(t, 3, "t") > 0);
        assert_int_equal(trio_stray_files(t, 3, "kept"), 0);
        int strays = trio_stray_files(t, 3, "t");
        check_whole(t, "kept", RECORDS);
        if (made_again) { /* what was promised of the old one is no promise of the new one */
            check_whole(t, "t", 2);
            trio_kill(t, 3);
            trio_start(t, 3);
            check_whole(t, "t", 2);
            assert_int_equal(trio_stray_files(t, 3, "t"), strays);
        }
        trio_stop(t, 3); /* what was set aside stays so */
        trio_start(t, 3);
        trio_run(t, 120000);
        assert_int_equal(trio_stray_files(t, 3, "t"), strays);
        /* while it is up it is deleted, not set aside */
        trio_delete_topic(t, "kept");
        trio_run(t, 120000);
        char path[128];
        assert_false(trio_segment(t, 3, "kept", path, sizeof path));
        assert_int_equal(trio_stray_files(t, 3, "kept"), 0);
        trio_free(t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(damage_found_at_the_start),
        cmocka_unit_test(damage_on_a_full_disk),
        cmocka_unit_test(a_directory_from_elsewhere),
        cmocka_unit_test(damage_told_in_an_earlier_life),
        cmocka_unit_test(damage_found_by_a_leader),
        cmocka_unit_test(damage_of_the_only_copy),
        cmocka_unit_test(an_operator_gives_it_up),
        cmocka_unit_test(given_up_on_a_full_disk),
        cmocka_unit_test(damage_of_the_last_in_sync),
        cmocka_unit_test(what_metadata_does_not_list),
        cmocka_unit_test(the_last_in_sync_with_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
