/* Tests that wall-clock jumps of an hour and clock drift cause no fencing, no leader election and
 * no produce failure. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_broker_fixture.h"

enum { HOUR_MS = 60 * 60 * 1000, SLEW_PPM = 500, JUMPS = 300, JUMP_EVERY_MS = 70 };

struct epochs {
    int32_t controller_epoch;
    int32_t leader_epoch;
    int32_t partition_epoch; /* Incremented by every ISR change. */
};

static struct epochs read_epochs(struct three_brokers *t)
{
    const struct image_partition *partition = brokers_partition(t, 1, "t");
    return (struct epochs){quorum_epoch(brokers_get(t, 1)->broker->quorum), partition->leader_epoch,
                           partition->partition_epoch};
}

/* Makes the node's wall clock jump and drift many times, so that some jumps happen in the middle of
 * an interval that the broker is timing. */
static void disturb_clock(struct three_brokers *t, struct sim_node *node)
{
    static const int64_t jumps_ms[] = {HOUR_MS, -HOUR_MS, 0};
    for (int i = 0; i < JUMPS; i++) {
        sim_node_wall_offset(node, jumps_ms[i % 3]);
        sim_node_drift(node, i % 2 == 0 ? SLEW_PPM : -SLEW_PPM);
        brokers_run(t, JUMP_EVERY_MS);
    }
}

static void test_clock_jumps_change_no_epoch(void **state)
{
    (void)state;
    struct three_brokers *t = three_brokers_new(31, THREE_BROKERS);
    brokers_create_topic(t, "t");
    brokers_produce(t, "t", 3);
    brokers_await_isr(t, 1, "t", THREE_BROKERS);
    struct epochs before = read_epochs(t);
    for (int32_t id = 1; id <= THREE_BROKERS; id++) {
        disturb_clock(t, brokers_get(t, id)->node);
        struct epochs now = read_epochs(t);
        assert_memory_equal(&now, &before, sizeof now);
    }
    brokers_produce(t, "t", 2);
    three_brokers_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_clock_jumps_change_no_epoch)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
