/* Brokers that have no room for metadata, and hear nothing of what changes. */
#include "broker/server/server_internal.h"
#include "broker/replica/replica_internal.h"
#include "tests/broker/three_brokers.h"

/* Who has no room for metadata does not hear that it leads: somebody else in sync has to, whether
 * the leader's directory fails or it is started again. */
static void who_hears_nothing_does_not_lead(void **state)
{
    (void)state;
    for (int restart = 0; restart < 2; restart++) {
        struct trio *t = trio_new(3, TRIO_ALL);
        trio_topic(t, "b");
        trio_produce(t, "b", 1);
        const struct image_partition *b = trio_partition(t, 1, "b");
        int32_t first = b->replicas.ids[0];
        int32_t next = b->replicas.ids[1];
        int32_t last = b->replicas.ids[2];
        assert_int_equal(b->leader, first);
        trio_leave_room(t, next, 0);
        trio_run(t, 6000);
        if (restart) {
            trio_stop(t, first);
            trio_start(t, first);
        } else {
            trio_break_second(t, first, 1U << SIM_SYNC | 1U << SIM_WRITE);
            (void)trio_produce_at(t, first, "b");
        }
        int seconds = trio_seconds_until_led(t, last, "b");
        print_message("restart %d: led by %d, not by %d, after %d s\n", restart,
                      trio_partition(t, last, "b")->leader, next, seconds);
        assert_in_range(seconds, 0, 30);
        trio_free(t);
    }
}

/* Nor does it hear who is out of sync, and would wait for them with every record. */
static void who_hears_nothing_holds_up_nobody(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    trio_topic(t, "b");
    trio_produce(t, "b", 1);
    int32_t first = trio_leader(t, "b");
    int32_t next = first % 3 + 1;
    int32_t last = next % 3 + 1;
    assert_true(trio_in_second(t, first, "b") && trio_in_second(t, next, "b"));
    sim_disk_fail(trio_desk(t, first)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    trio_break_second(t, next, 1U << SIM_SYNC | 1U << SIM_WRITE);
    (void)trio_produce_at(t, first, "b");
    trio_run(t, 60000);
    assert_int_equal(trio_produce_at(t, trio_partition(t, last, "b")->leader, "b"), 0);
    trio_free(t);
}

/* Who has no room for metadata, but for records, does not hear that it leads no more. What it
 * acknowledges then is lost. */
static void who_hears_nothing_acknowledges_nothing(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    trio_topic(t, "b");
    trio_produce(t, "b", 1);
    int32_t first = trio_partition(t, 1, "b")->replicas.ids[0];
    int32_t next = trio_partition(t, 1, "b")->replicas.ids[1];
    int32_t last = trio_partition(t, 1, "b")->replicas.ids[2];
    assert_true(trio_in_second(t, next, "b"));
    trio_stop(t, first);
    trio_start(t, first);
    trio_await_isr(t, last, "b", 3);
    assert_int_equal(trio_leader(t, "b"), next);
    sim_disk_fail(trio_desk(t, next)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    int taken = 0;
    int late = 0; /* half a minute and more after another leads */
    int led_for = 0;
    for (int s = 0; s < 900; s += 10) { /* leadership goes back to the first meanwhile */
        trio_run(t, 10000);
        int16_t error = trio_produce_with(t, next, "b", 1);
        led_for += trio_partition(t, last, "b")->leader != next;
        taken += error == 0;
        late += error == 0 && led_for > 6;
    }
    assert_true(led_for > 30);
    sim_disk_heal(trio_desk(t, next)->node);
    trio_await_isr(t, last, "b", 3);
    int64_t there = log_end(replica_log(trio_replica(t, trio_leader(t, "b"), "b")));
    print_message("%d acknowledged with acks=1, %d of them a minute after another led; %lld are "
                  "there\n",
                  taken + 1, late, (long long)there);
    assert_int_equal(late, 0);
    trio_free(t);
}

/* Who is full of records still hears of metadata, however slowly: nobody fences it. */
static void who_hears_slowly_is_not_fenced(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    char led[2] = "a";
    for (trio_topic(t, led); trio_in_second(t, trio_leader(t, led), led); trio_topic(t, led)) {
        led[0]++; /* it is to lie with the metadata log */
    }
    int32_t full = trio_leader(t, led);
    int32_t other = full % 3 + 1;
    trio_leave_room(t, full, 100000);
    while (trio_produce_with(t, full, led, 1) == 0) {
    }
    struct sim_latency slow = {.min_us = 400000, .max_us = 400000};
    sim_disk_latency(trio_desk(t, full)->node, SIM_WRITE, slow);
    for (int i = 0; i < 60; i++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", i);
        trio_topic(t, name);
        assert_false(image_broker(trio_desk(t, other)->broker->image, full)->fenced);
    }
    trio_free(t);
}

/* It does not get as far as records: the epoch that a new controller begins cannot be written. */
static void a_new_epoch_finds_no_room(void **state)
{
    (void)state;
    struct trio *t = trio_new(1, TRIO_ALL);
    int32_t active = trio_active_controller(t);
    char name[4] = "ta";
    const struct image_partition *p = NULL;
    for (; p == NULL || p->replicas.ids[0] != active; name[1]++) {
        trio_topic(t, name);
        trio_produce(t, name, 1);
        p = trio_partition(t, active, name);
    }
    name[1]--;
    int32_t next = p->replicas.ids[1];
    int32_t last = p->replicas.ids[2];
    trio_run(t, 10000);
    trio_leave_room(t, next, 0);
    trio_run(t, 6000);
    trio_kill(t, active);
    trio_start(t, active);
    assert_in_range(trio_seconds_until_led(t, last, name), 0, 30);
    trio_free(t);
}

/* There seems to be room, and each write takes its time to find none. */
static void a_quota_is_no_reason_to_come_back(void **state)
{
    (void)state;
    struct trio *t = trio_new(3, TRIO_ALL);
    trio_topic(t, "b");
    int32_t full = trio_partition(t, 1, "b")->replicas.ids[1];
    int32_t other = trio_partition(t, 1, "b")->replicas.ids[0];
    struct sim_latency slow = {.min_us = 100000, .max_us = 100000};
    sim_disk_latency(trio_desk(t, full)->node, SIM_WRITE, slow);
    sim_disk_fail(trio_desk(t, full)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
    trio_topic(t, "c");
    trio_run(t, 20000);
    for (int i = 0; i < 3000; i++) {
        assert_true(image_broker(trio_desk(t, other)->broker->image, full)->fenced);
        trio_run(t, 100);
    }
    trio_free(t);
}

/* A disk that is left full of records for a night, while metadata changes. */
static void snapshots_leave_room_for_the_log(void **state)
{
    (void)state;
    enum { TOPICS = 60, FULL = 2 };
    struct trio *t = trio_new(3, TRIO_ALL);
    char names[TOPICS][TRIO_NAME_BYTES];
    const char *led = trio_fill(t, FULL, names, TOPICS, 230, 130000); /* long snapshots, too */
    for (int hour = 0; hour < 10; hour++) {
        trio_topic(t, "new");
        trio_delete_topic(t, "new");
        trio_run(t, 3600000);
    }
    trio_delete_topic(t, led);
    trio_run(t, 60000);
    assert_null(trio_partition(t, FULL, led));
    trio_free(t);
}

/* What it hears first, with room again, is older than what it was told by then. */
static void who_was_deposed_does_not_lead_again(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed < 8; seed++) {
        struct trio *t = trio_new(seed, TRIO_ALL);
        trio_topic(t, "b");
        trio_produce(t, "b", 1);
        int32_t led = trio_leader(t, "b");
        int32_t follower = led % 3 + 1;
        follower = follower == trio_active_controller(t) ? follower % 3 + 1 : follower;
        sim_disk_fail(trio_desk(t, led)->node, 1U << SIM_WRITE, "/data/a", 1, ERR_NO_SPACE, true);
        trio_kill(t, follower); /* an older change of the ISR */
        trio_start(t, follower);
        trio_run(t, 15000);
        const struct replica *deposed = trio_replica(t, led, "b");
        int32_t epoch = deposed->leader_epoch;
        assert_false(deposed->leading);
        trio_desk(t, led)->ready = false; /* others are asked */
        for (int i = 0; i < 100; i++) {
            char name[16];
            snprintf(name, sizeof name, "x%d", i);
            trio_topic(t, name);
        }
        sim_disk_heal(trio_desk(t, led)->node);
        for (int i = 0; i < 10000; i++) {
            trio_run(t, 1);
            assert_false(deposed->leading && deposed->leader_epoch == epoch);
        }
        trio_free(t);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(who_hears_nothing_does_not_lead),
        cmocka_unit_test(who_hears_nothing_holds_up_nobody),
        cmocka_unit_test(who_hears_nothing_acknowledges_nothing),
        cmocka_unit_test(who_hears_slowly_is_not_fenced),
        cmocka_unit_test(a_new_epoch_finds_no_room),
        cmocka_unit_test(a_quota_is_no_reason_to_come_back),
        cmocka_unit_test(snapshots_leave_room_for_the_log),
        cmocka_unit_test(who_was_deposed_does_not_lead_again),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
