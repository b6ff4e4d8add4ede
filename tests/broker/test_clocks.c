/* A server's wall clock jumps by an hour, and its clocks run too fast or too slow: nobody is fenced
 * for it, nobody else is elected, and producing goes on. */
#include "broker/server/server_internal.h"
#include "tests/broker/three_brokers.h"

enum { HOUR_MS = 60 * 60 * 1000, SLEW_PPM = 500, JUMPS = 300, JUMP_EVERY_MS = 70 };

struct order {
    int32_t controller_epoch;
    int32_t leader_epoch;
    int32_t partition_epoch; /* of any change of its in-sync replicas */
};

static struct order order_of(struct trio *t)
{
    const struct image_partition *partition = trio_partition(t, TRIO_ONE, "t");
    return (struct order){quorum_epoch(trio_desk(t, TRIO_ONE)->broker->quorum),
                          partition->leader_epoch, partition->partition_epoch};
}

/* Again and again, so that some jump comes between any two looks at a clock. */
static void jump(struct trio *t, struct sim_node *node)
{
    static const int64_t jumps_ms[] = {HOUR_MS, -HOUR_MS, 0};
    for (int i = 0; i < JUMPS; i++) {
        sim_node_wall_offset(node, jumps_ms[i % 3]);
        sim_node_drift(node, i % 2 == 0 ? SLEW_PPM : -SLEW_PPM);
        trio_run(t, JUMP_EVERY_MS);
    }
}

static void clocks_change_nothing(void **state)
{
    (void)state;
    struct trio *t = trio_new(31, TRIO_ALL);
    trio_topic(t, "t");
    trio_produce(t, "t", 3);
    trio_await_isr(t, TRIO_ONE, "t", TRIO_ALL);
    struct order before = order_of(t);
    for (int32_t id = 1; id <= TRIO_ALL; id++) {
        jump(t, trio_desk(t, id)->node);
        struct order now = order_of(t);
        assert_memory_equal(&now, &before, sizeof now);
    }
    trio_produce(t, "t", 2);
    trio_free(t);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(clocks_change_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
