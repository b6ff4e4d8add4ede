/* Tests that replica placement is balanced across racks, brokers and topics. */
#include "tests/support/test_main.h"
#include "tests/unit/controller/fixture.h"

enum { BROKERS_MAX = 8 };

struct spread {
    int leaders[BROKERS_MAX];
    int replicas[BROKERS_MAX];
    int successors[BROKERS_MAX][BROKERS_MAX]; /* partition counts by [leader][second replica] */
};

static int range(const int *counts, int first, int count)
{
    int min = counts[first];
    int max = counts[first];
    for (int i = first; i < first + count; i++) {
        min = counts[i] < min ? counts[i] : min;
        max = counts[i] > max ? counts[i] : max;
    }
    return max - min;
}

/* Adds the leader and replica counts of the topic's partitions, starting at partition `from`, to
 * `spread`. Also asserts that each partition's replicas are balanced across racks. The brokers of a
 * rack have consecutive ids. */
static void count_topic(const struct fixture *fixture, const char *name, int from, int brokers,
                        int racks, struct spread *spread)
{
    const struct image_topic *topic =
        image_topic_by_name(controller_image(fixture->controller), name);
    assert_non_null(topic);
    for (int32_t p = from; p < topic->partition_count; p++) {
        const struct image_partition *partition = topic->partitions[p];
        int in_rack[BROKERS_MAX] = {0};
        assert_int_equal(partition->leader, partition->replicas.ids[0]);
        spread->leaders[partition->leader]++;
        for (int32_t r = 0; r < partition->replicas.count; r++) {
            spread->replicas[partition->replicas.ids[r]]++;
            in_rack[partition->replicas.ids[r] * racks / brokers]++;
        }
        assert_in_range(range(in_rack, 0, racks), 0, 1);
        if (partition->replicas.count > 1) {
            spread->successors[partition->leader][partition->replicas.ids[1]]++;
        }
    }
}

static void start(struct fixture *fixture, int brokers, int racks)
{
    static const char *const names[] = {"a", "b", "c", "d"};
    fixture_start(fixture, NULL, true);
    for (int32_t id = 0; id < brokers; id++) {
        fixture_add_broker(fixture, id, racks == 1 ? NULL : names[id * racks / brokers]);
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
        struct fixture fixture;
        struct spread spread = {0};
        int brokers = cases[i].brokers;
        start(&fixture, brokers, cases[i].racks);
        assert_int_equal(fixture_create_topic(&fixture, "wide", 10 * brokers, cases[i].factor), 0);
        count_topic(&fixture, "wide", 0, brokers, cases[i].racks, &spread);
        assert_int_equal(range(spread.leaders, 0, brokers), 0);
        assert_int_equal(range(spread.replicas, 0, brokers), 0);
        fixture_stop(&fixture);
    }
}

/* Kafka 4.3.1's RackAwareAutoTopicCreationTest demands equal counts for the first case, and Kafka
 * 4.4.0 gives them. */
static void brokers_get_equal_counts(void **state)
{
    (void)state;
    static const struct {
        int brokers;
        int racks;
        int16_t factor;
    } cases[] = {{6, 3, 3}, {3, 1, 2}, {4, 1, 3}, {5, 1, 3},
                 {4, 2, 3}, {6, 3, 2}, {6, 2, 3}, {8, 4, 3}};
    for (size_t k = 0; k < sizeof cases / sizeof cases[0]; k++) {
        struct fixture fixture;
        int brokers = cases[k].brokers;
        start(&fixture, brokers, cases[k].racks);
        for (int i = 0; i < (k == 0 ? 150 : 20); i++) {
            struct spread spread = {0};
            char name[32];
            snprintf(name, sizeof name, "even-%d", i);
            assert_int_equal(fixture_create_topic(&fixture, name, (i % 2 == 0 ? 1 : 3) * brokers,
                                                  cases[k].factor),
                             0);
            count_topic(&fixture, name, 0, brokers, cases[k].racks, &spread);
            assert_int_equal(range(spread.replicas, 0, brokers), 0);
        }
        fixture_stop(&fixture);
    }
}

/* When a leader fails, its partitions must be spread over all the other brokers. */
static void second_replica_rotates(void **state)
{
    (void)state;
    struct fixture fixture;
    struct spread spread = {0};
    start(&fixture, 4, 1);
    assert_int_equal(fixture_create_topic(&fixture, "wide", 120, 3), 0);
    count_topic(&fixture, "wide", 0, 4, 1, &spread);
    for (int leader = 0; leader < 4; leader++) {
        for (int other = 0; other < 4; other++) {
            assert_in_range(spread.successors[leader][other], other == leader ? 0 : 7,
                            other == leader ? 0 : 13);
        }
    }
    fixture_stop(&fixture);
}

static void create_topics(struct fixture *fixture, const char *prefix, int count, int brokers,
                          struct spread *spread)
{
    for (int i = 0; i < count; i++) {
        char name[32];
        snprintf(name, sizeof name, "%s-%d", prefix, i);
        assert_int_equal(fixture_create_topic(fixture, name, 1, 2), 0);
        count_topic(fixture, name, 0, brokers, 1, spread);
    }
}

static void many_small_topics_are_spread_as_one_large_one(void **state)
{
    (void)state;
    struct fixture fixture;
    struct spread spread = {0};
    start(&fixture, 3, 1);
    create_topics(&fixture, "small", 30, 3, &spread);
    assert_int_equal(range(spread.leaders, 0, 3), 0);
    assert_in_range(range(spread.replicas, 0, 3), 0, 2);

    /* A broker that joins later gets an equal share of the new partitions, not all of them. */
    fixture_add_broker(&fixture, 3, NULL);
    spread = (struct spread){0};
    create_topics(&fixture, "later", 40, 4, &spread);
    assert_in_range(range(spread.leaders, 0, 4), 0, 1);
    fixture_stop(&fixture);
}

static void added_partitions_balance_with_existing_ones(void **state)
{
    (void)state;
    struct fixture fixture;
    struct spread spread = {0};
    start(&fixture, 4, 2);
    assert_int_equal(fixture_create_topic(&fixture, "grows", 3, 2), 0);
    assert_int_equal(fixture_grow(&fixture, "grows", 8), 0);
    /* __consumer_offsets cannot grow, because a group's partition depends on the partition
     * count. */
    assert_int_equal(fixture_create_topic(&fixture, "__consumer_offsets", 3, 2), 0);
    assert_int_equal(fixture_grow(&fixture, "__consumer_offsets", 8), KAFKA_INVALID_PARTITIONS);
    count_topic(&fixture, "grows", 0, 4, 2, &spread);
    assert_int_equal(range(spread.leaders, 0, 4), 0);
    fixture_stop(&fixture);
}

static void fenced_broker_is_placed_last_and_never_leads(void **state)
{
    (void)state;
    struct fixture fixture;
    struct spread spread = {0};
    start(&fixture, 3, 1);
    int64_t epoch = image_broker(controller_image(fixture.controller), 1)->epoch;
    assert_int_equal(fixture_heartbeat(&fixture, 1, epoch, true, false, NULL), 0);
    create_topics(&fixture, "two", 10, 3, &spread);
    assert_int_equal(spread.replicas[1], 0);
    assert_int_equal(spread.leaders[0], 5);
    assert_int_equal(fixture_create_topic(&fixture, "three", 4, 3), 0);
    spread = (struct spread){0};
    count_topic(&fixture, "three", 0, 3, 1, &spread);
    assert_int_equal(spread.leaders[1], 0);
    assert_int_equal(spread.successors[0][1] + spread.successors[2][1], 0);
    /* Once unfenced, the broker gets an equal share of leaders again. */
    assert_int_equal(fixture_heartbeat(&fixture, 1, epoch, false, false, NULL), 0);
    spread = (struct spread){0};
    create_topics(&fixture, "back", 9, 3, &spread);
    assert_in_range(range(spread.leaders, 0, 3), 0, 1);
    fixture_stop(&fixture);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_topic_is_spread_evenly_and_over_racks),
        SLOW_TEST(cmocka_unit_test(brokers_get_equal_counts)),
        cmocka_unit_test(second_replica_rotates),
        cmocka_unit_test(many_small_topics_are_spread_as_one_large_one),
        cmocka_unit_test(added_partitions_balance_with_existing_ones),
        cmocka_unit_test(fenced_broker_is_placed_last_and_never_leads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
