/* Disks that records have filled, or something else: who serves and who leads. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

static const char second[] = "/data/b";

/* A follower's other directory is full: what is in the first goes on being copied. */
static void a_full_one_holds_up_itself_alone(void **state)
{
    (void)state;
    enum { TOPICS = 8 };
    struct trio *t = trio_new(7, TRIO_ALL);
    char names[TOPICS][3] = {{0}};
    const char *full = NULL;
    const char *beside = NULL;
    for (int i = 0; i < TOPICS; i++) {
        names[i][0] = 't';
        names[i][1] = (char)('0' + i);
        trio_topic(t, names[i]);
        if (trio_leader(t, names[i]) == 1 && trio_in_second(t, 2, names[i])) {
            full = names[i];
        } else if (trio_leader(t, names[i]) == 1) {
            beside = names[i];
        }
    }
    assert_non_null(full);
    assert_non_null(beside);
    trio_produce(t, full, 1);
    trio_produce(t, beside, 1);
    sim_disk_fail(trio_desk(t, 2)->node, 1U << SIM_WRITE, second, 1, ERR_NO_SPACE, true);
    (void)trio_produce_at(t, 1, full); /* its followers are waited for */
    for (int i = 0; i < 10; i++) {
        trio_produce(t, beside, 1);
        trio_run(t, 5000);
        assert_int_equal(trio_partition(t, 1, beside)->isr.count, 3);
    }
    assert_int_equal(trio_partition(t, 1, full)->isr.count, 2);
    sim_disk_heal(trio_desk(t, 2)->node);
    trio_await_isr(t, 1, full, 3);
    trio_free(t);
}

/* Who leads and has no room for records lets another lead that has some. */
static void a_full_leader_lets_another_lead(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    trio_topic(t, "b");
    trio_produce(t, "b", 1);
    int32_t first = trio_leader(t, "b");
    int32_t next = first % 3 + 1;
    int32_t last = next % 3 + 1;
    trio_leave_room(t, first, 0);
    trio_leave_room(t, next, 20000);
    trio_run(t, 6000); /* looked at with checkpoints */
    assert_int_equal(trio_produce_at(t, first, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 10000);
    assert_int_equal(trio_partition(t, last, "b")->leader, last);
    (void)trio_produce_at(t, last, "b"); /* the other one is waited for */
    trio_run(t, 60000);
    assert_int_equal(trio_produce_at(t, last, "b"), 0);
    /* No metadata of that fits on its disk: a consumer would wait there for what never comes. */
    assert_int_equal(trio_read(t, first, "b", 0), -KAFKA_NOT_LEADER_OR_FOLLOWER);
    assert_int_equal(trio_metadata(t, first, "b", first).leader, -1);
    sim_disk_limit(trio_desk(t, first)->node, INT64_C(1) << 30);
    sim_disk_limit(trio_desk(t, next)->node, INT64_C(1) << 30);
    trio_await_isr(t, last, "b", 3);
    assert_int_equal(trio_read(t, last, "b", 0), 3);
    trio_free(t);
}

/* Balanced disks fill up together: it would help nobody to let another lead. */
static void where_all_are_full_no_leader_moves(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    trio_topic(t, "b");
    trio_produce(t, "b", 1);
    int32_t first = trio_leader(t, "b");
    for (int32_t id = 1; id <= 3; id++) {
        trio_leave_room(t, id, 500);
    }
    for (int i = 0; i < 20; i++) {
        trio_run(t, 3000);
        (void)trio_produce_at(t, first, "b");
    }
    assert_int_equal(trio_produce_at(t, first, "b"), KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(trio_partition(t, first, "b")->leader_epoch, 0);
    assert_int_equal(trio_partition(t, first, "b")->isr.count, 3);
    trio_free(t);
}

/* Where something else than bytes is lacking (a quota, inodes) the volume seems to have room. */
static void no_leader_moves_to_who_is_full(void **state)
{
    (void)state;
    enum { TOPICS = 12 };
    struct trio *t = trio_new(3, TRIO_ALL);
    char names[TOPICS][3] = {{0}};
    const char *led[4] = {0};
    for (int i = 0; i < TOPICS; i++) {
        names[i][0] = 't';
        names[i][1] = (char)('a' + i);
        trio_topic(t, names[i]);
        if (trio_in_second(t, 1, names[i]) && trio_in_second(t, 2, names[i]) &&
            trio_in_second(t, 3, names[i])) {
            led[trio_leader(t, names[i])] = names[i];
        }
    }
    for (int32_t id = 1; id <= 3; id++) {
        assert_non_null(led[id]);
        sim_disk_fail(trio_desk(t, id)->node, 1U << SIM_WRITE, second, 1, ERR_NO_SPACE, true);
    }
    for (int i = 0; i < 30; i++) {
        int32_t id = i % 3 + 1;
        assert_int_equal(trio_produce_at(t, id, led[id]), KAFKA_KAFKA_STORAGE_ERROR);
        trio_run(t, 500);
    }
    for (int32_t id = 1; id <= 3; id++) {
        assert_int_equal(trio_partition(t, 1, led[id])->leader_epoch, 0);
        assert_int_equal(trio_partition(t, 1, led[id])->isr.count, 3);
    }
    trio_free(t);
}

/* What the leader alone has acknowledged is not lost to one in sync that lags. */
static void who_lacks_records_does_not_inherit(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    trio_topic(t, "b");
    trio_produce(t, "b", 1);
    int32_t first = trio_leader(t, "b");
    int32_t lags = first == 1 ? 2 : 1; /* would be asked first */
    int32_t next = 6 - first - lags;
    sim_disk_stall(trio_desk(t, lags)->node, 5000000);
    assert_int_equal(trio_produce_with(t, first, "b", 1), 0);
    trio_run(t, 500);
    trio_leave_room(t, first, 0);
    assert_int_equal(trio_produce_with(t, first, "b", 1), KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 10000);
    assert_int_equal(trio_partition(t, next, "b")->leader, next);
    assert_int_equal(trio_read(t, next, "b", 0), 2);
    trio_free(t);
}

/* Two topics that broker 1 leads out of its second directory. */
static void two_led_in_second(struct trio *t, char led[2][3])
{
    int count = 0;
    for (char letter = 'a'; letter <= 'z' && count < 2; letter++) {
        led[count][0] = 't';
        led[count][1] = letter;
        led[count][2] = '\0';
        trio_topic(t, led[count]);
        count += trio_leader(t, led[count]) == 1 && trio_in_second(t, 1, led[count]);
    }
    assert_int_equal(count, 2);
}

/* It lacks nothing yet, and would be waited for with the next record. */
static void who_is_full_stays_out_of_sync(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    char led[2][3];
    two_led_in_second(t, led);
    trio_produce(t, led[1], 1);
    sim_disk_fail(trio_desk(t, 1)->node, 1U << SIM_WRITE, second, 1, ERR_NO_SPACE, true);
    assert_int_equal(trio_produce_at(t, 1, led[0]), KAFKA_KAFKA_STORAGE_ERROR);
    assert_int_equal(trio_produce_at(t, 1, led[1]), KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 4000);
    assert_int_not_equal(trio_leader(t, led[1]), 1);
    trio_produce(t, led[1], 2);
    sim_disk_heal(trio_desk(t, 1)->node);
    trio_await_isr(t, 1, led[1], 3);
    trio_free(t);
}

/* However long others have found nobody. */
static void who_is_refused_anew_need_not_wait(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    char led[2][3];
    two_led_in_second(t, led);
    sim_disk_fail(trio_desk(t, 2)->node, 1U << SIM_WRITE, second, 1, ERR_NO_SPACE, true);
    sim_disk_fail(trio_desk(t, 3)->node, 1U << SIM_WRITE, second, 1, ERR_NO_SPACE, true);
    assert_int_equal(trio_produce_with(t, 1, led[0], 1), 0);
    sim_disk_fail(trio_desk(t, 1)->node, 1U << SIM_WRITE, second, 1, ERR_NO_SPACE, true);
    assert_int_equal(trio_produce_with(t, 1, led[0], 1), KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 70000); /* asked for the last time after 62 s, and again after 126 s */
    sim_disk_heal(trio_desk(t, 2)->node);
    trio_run(t, 2000);
    assert_int_equal(trio_produce_at(t, 1, led[1]), KAFKA_KAFKA_STORAGE_ERROR);
    trio_run(t, 4000);
    assert_int_equal(trio_leader(t, led[1]), 2);
    trio_free(t);
}

/* Most voters lack room: what is there is served, no epoch is wasted, and they go on later. */
static void a_full_quorum_goes_on_later(void **state)
{
    (void)state;
    for (int count = TRIO_ONE; count <= TRIO_ALL; count += 2) {
        struct trio *t = trio_new(2, count);
        trio_topic(t, "b");
        trio_produce(t, "b", 2);
        for (int32_t id = 1; id <= (count + 1) / 2; id++) {
            sim_disk_limit(trio_desk(t, id)->node, sim_disk_used(trio_desk(t, id)->node));
        }
        (void)trio_produce_at(t, trio_leader(t, "b"), "b");
        trio_run(t, 120000);
        assert_int_equal(trio_read(t, trio_leader(t, "b"), "b", 0), 2);
        assert_true(quorum_epoch(trio_desk(t, count)->broker->quorum) < 10);
        for (int32_t id = 1; id <= count; id++) {
            sim_disk_limit(trio_desk(t, id)->node, INT64_C(1) << 30);
        }
        trio_run(t, 10000);
        trio_topic(t, "new");
        trio_produce(t, "new", 1);
        trio_free(t);
    }
}

/* Nobody would get what the active controller cannot write: another one takes over, and the cluster
 * goes on. */
static void a_full_controller_lets_another_lead(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    int32_t first = trio_active_controller(t);
    assert_true(first > 0);
    struct desk *full = trio_desk(t, first);
    sim_disk_limit(full->node, sim_disk_used(full->node));
    full->ready = false; /* others are asked */
    trio_topic(t, "new");
    int32_t next = trio_active_controller(t);
    assert_true(next > 0 && next != first);
    assert_int_equal(trio_partition(t, next, "new")->replicas.count, 3);
    sim_disk_limit(full->node, INT64_C(1) << 30);
    trio_await_isr(t, first, "new", 3);
    trio_free(t);
}

/* A disk that records have filled, and another broker that is started again: what the full one
 * leads, and what it is to lead now, is taken over by those who have room. */
static void a_restart_beside_a_full_one(void **state)
{
    (void)state;
    enum { TOPICS = 40, FULL = 2 };
    struct trio *t = trio_new(3, TRIO_ALL);
    char names[TOPICS][TRIO_NAME_BYTES];
    (void)trio_fill(t, FULL, names, TOPICS, 3, 30000);
    trio_run(t, 3000);
    trio_stop(t, 1);
    trio_start(t, 1);
    trio_run(t, 60000);
    for (int i = 0; i < TOPICS; i++) {
        assert_in_range(trio_seconds_until_led(t, 3, names[i]), 0, 10);
    }
    trio_free(t);
}

/* The way out that its trace names: topics are deleted. Its metadata log has had the last bytes for
 * what the restart has changed. */
static void a_full_one_hears_of_deletions(void **state)
{
    (void)state;
    enum { TOPICS = 40, FULL = 2 };
    struct trio *t = trio_new(3, TRIO_ALL);
    char names[TOPICS][TRIO_NAME_BYTES];
    const char *led = trio_fill(t, FULL, names, TOPICS, 3, 30000);
    trio_run(t, 3000);
    trio_stop(t, 1); /* without this it does hear of them */
    trio_start(t, 1);
    trio_run(t, 60000);
    trio_delete_topic(t, led);
    trio_run(t, 600000);
    print_message(
        "image at the full one: %lld, elsewhere %lld; knows the topic: %d; its room %lld\n",
        (long long)image_offset(trio_desk(t, FULL)->broker->image),
        (long long)image_offset(trio_desk(t, 3)->broker->image),
        trio_partition(t, FULL, led) != NULL, (long long)sim_disk_used(trio_desk(t, FULL)->node));
    assert_null(trio_partition(t, FULL, led));
    trio_free(t);
}

/* Neither of two directories on one volume sees what the other writes. */
static void two_directories_leave_as_much(void **state)
{
    (void)state;
    const int64_t room = 3000000;
    struct trio *t = trio_new(3, TRIO_ALL);
    char led[2][3];
    char name[3] = "ta";
    for (bool found[2] = {false}; !found[0] || !found[1]; name[1]++) {
        trio_topic(t, name);
        bool second_too = trio_in_second(t, trio_leader(t, name), name);
        if (trio_leader(t, name) == 2) {
            memcpy(led[second_too], name, sizeof name);
            found[second_too] = true;
        }
    }
    trio_leave_room(t, 2, room);
    int64_t total = sim_disk_used(trio_desk(t, 2)->node) + room;
    for (int refused = 0; refused < 4;) {
        refused += trio_produce_much(t, 2, led[0], 230000) != 0;
        refused += trio_produce_much(t, 2, led[1], 230000) != 0;
        trio_run(t, 220);
    }
    assert_true(total - sim_disk_used(trio_desk(t, 2)->node) >= log_room_kept(total) / 2);
    trio_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_full_one_holds_up_itself_alone),
        cmocka_unit_test(a_full_leader_lets_another_lead),
        cmocka_unit_test(where_all_are_full_no_leader_moves),
        cmocka_unit_test(no_leader_moves_to_who_is_full),
        cmocka_unit_test(who_lacks_records_does_not_inherit),
        cmocka_unit_test(who_is_full_stays_out_of_sync),
        cmocka_unit_test(who_is_refused_anew_need_not_wait),
        cmocka_unit_test(a_full_quorum_goes_on_later),
        cmocka_unit_test(a_full_controller_lets_another_lead),
        cmocka_unit_test(a_restart_beside_a_full_one),
        cmocka_unit_test(a_full_one_hears_of_deletions),
        cmocka_unit_test(two_directories_leave_as_much),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
