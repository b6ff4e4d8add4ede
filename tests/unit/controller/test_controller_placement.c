/* Tests that replica placement is balanced across racks, brokers and topics. */
#include "tests/unit/controller/rig.h"

enum { BROKERS_MAX = 8 };

struct spread {
    int leads[BROKERS_MAX];
    int holds[BROKERS_MAX];
    int inherits[BROKERS_MAX][BROKERS_MAX]; /* partition counts by [leader][second replica] */
};

static int range(const int *counts, int first, int count)
{
    int least = counts[first];
    int most = counts[first];
    for (int i = first; i < first + count; i++) {
        least = counts[i] < least ? counts[i] : least;
        most = counts[i] > most ? counts[i] : most;
    }
    return most - least;
}

/* Adds the topic's partitions from index `from` to `spread`, and asserts that each is balanced
 * across racks. Each rack has consecutive broker ids. */
static void count_topic(const struct rig *rig, const char *name, int from, int brokers, int racks,
                        struct spread *spread)
{
    const struct image_topic *topic = image_topic_by_name(controller_image(rig->controller), name);
    assert_non_null(topic);
    for (int32_t p = from; p < topic->partition_count; p++) {
        const struct image_partition *partition = topic->partitions[p];
        int in_rack[BROKERS_MAX] = {0};
        assert_int_equal(partition->leader, partition->replicas.ids[0]);
        spread->leads[partition->leader]++;
        for (int32_t r = 0; r < partition->replicas.count; r++) {
            spread->holds[partition->replicas.ids[r]]++;
            in_rack[partition->replicas.ids[r] * racks / brokers]++;
        }
        assert_in_range(range(in_rack, 0, racks), 0, 1);
        if (partition->replicas.count > 1) {
            spread->inherits[partition->leader][partition->replicas.ids[1]]++;
        }
    }
}

static void start(struct rig *rig, int brokers, int racks)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    rig_start(rig, NULL, true);
    for (int32_t id = 0; id < brokers; id++) {
        rig_broker(rig, id, racks == 1 ? NULL : names[id * racks / brokers]);
    }
}

static void a_topic_is_spread_evenly_and_over_racks(void **state)
{
    (void)state;
    static const struct {
        int brokers;
        int racks;
        int16_t factor;
    } cases[] = {{3, 1, 1}, {3, 1, 2}, {3, 1, 3}, {5, 1, 3}, {4, 2, 1}, {4, 2, 2},
                 {4, 2, 3}, {6, 3, 3}, {6, 3, 2}, {6, 2, 2}, {8, 4, 3}, {8, 2, 2}};
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct rig rig;
        struct spread spread = {0};
        int brokers = cases[i].brokers;
        start(&rig, brokers, cases[i].racks);
        assert_int_equal(rig_create(&rig, "wide", 10 * brokers, cases[i].factor), 0);
        count_topic(&rig, "wide", 0, brokers, cases[i].racks, &spread);
        assert_int_equal(range(spread.leads, 0, brokers), 0);
        assert_in_range(range(spread.holds, 0, brokers), 0, 2);
        rig_stop(&rig);
    }
}

/* When a leader fails, its partitions must be spread over all the other brokers. */
static void who_follows_first_differs(void **state)
{
    (void)state;
    struct rig rig;
    struct spread spread = {0};
    start(&rig, 4, 1);
    assert_int_equal(rig_create(&rig, "wide", 120, 3), 0);
    count_topic(&rig, "wide", 0, 4, 1, &spread);
    for (int leader = 0; leader < 4; leader++) {
        for (int other = 0; other < 4; other++) {
            assert_in_range(spread.inherits[leader][other], other == leader ? 0 : 7,
                            other == leader ? 0 : 13);
        }
    }
    rig_stop(&rig);
}

static void make_many(struct rig *rig, const char *prefix, int count, int brokers,
                      struct spread *spread)
{
    for (int i = 0; i < count; i++) {
        char name[32];
        snprintf(name, sizeof name, "%s-%d", prefix, i);
        assert_int_equal(rig_create(rig, name, 1, 2), 0);
        count_topic(rig, name, 0, brokers, 1, spread);
    }
}

static void many_small_topics_are_spread_as_one_large_one(void **state)
{
    (void)state;
    struct rig rig;
    struct spread spread = {0};
    start(&rig, 3, 1);
    make_many(&rig, "small", 30, 3, &spread);
    assert_int_equal(range(spread.leads, 0, 3), 0);
    assert_in_range(range(spread.holds, 0, 3), 0, 2);

    /* A broker that joins later gets an equal share of the new partitions, not all of them. */
    rig_broker(&rig, 3, NULL);
    spread = (struct spread){0};
    make_many(&rig, "later", 40, 4, &spread);
    assert_in_range(range(spread.leads, 0, 4), 0, 1);
    rig_stop(&rig);
}

static void what_a_topic_gets_later_fits_what_it_has(void **state)
{
    (void)state;
    struct rig rig;
    struct spread spread = {0};
    start(&rig, 4, 2);
    assert_int_equal(rig_create(&rig, "grows", 3, 2), 0);
    assert_int_equal(rig_grow(&rig, "grows", 8), 0);
    /* __consumer_offsets cannot grow, because a group's partition depends on the partition
     * count. */
    assert_int_equal(rig_create(&rig, "__consumer_offsets", 3, 2), 0);
    assert_int_equal(rig_grow(&rig, "__consumer_offsets", 8), KAFKA_INVALID_PARTITIONS);
    count_topic(&rig, "grows", 0, 4, 2, &spread);
    assert_int_equal(range(spread.leads, 0, 4), 0);
    rig_stop(&rig);
}

static void who_is_fenced_leads_nothing_and_comes_last(void **state)
{
    (void)state;
    struct rig rig;
    struct spread spread = {0};
    start(&rig, 3, 1);
    int64_t epoch = image_broker(controller_image(rig.controller), 1)->epoch;
    assert_int_equal(rig_heartbeat(&rig, 1, epoch, true, false, NULL), 0);
    make_many(&rig, "two", 10, 3, &spread);
    assert_int_equal(spread.holds[1], 0);
    assert_int_equal(spread.leads[0], 5);
    assert_int_equal(rig_create(&rig, "three", 4, 3), 0);
    spread = (struct spread){0};
    count_topic(&rig, "three", 0, 3, 1, &spread);
    assert_int_equal(spread.leads[1], 0);
    assert_int_equal(spread.inherits[0][1] + spread.inherits[2][1], 0);
    /* Once unfenced, the broker gets an equal share of leaders again. */
    assert_int_equal(rig_heartbeat(&rig, 1, epoch, false, false, NULL), 0);
    spread = (struct spread){0};
    make_many(&rig, "back", 9, 3, &spread);
    assert_in_range(range(spread.leads, 0, 3), 0, 1);
    rig_stop(&rig);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_is_spread_evenly_and_over_racks),
        cmocka_unit_test(who_follows_first_differs),
        cmocka_unit_test(many_small_topics_are_spread_as_one_large_one),
        cmocka_unit_test(what_a_topic_gets_later_fits_what_it_has),
        cmocka_unit_test(who_is_fenced_leads_nothing_and_comes_last),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
