/* The server-side assignors (KIP-848): their properties on random groups, and Kafka's results. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>

#include "broker/coordinator/group/consumer/assignor.h"
#include "tests/support/test_main.h"

#include <cmocka.h>

enum { MEMBERS = 12, TOPICS = 6, PARTITIONS = 40, ROUNDS = 3000 };

struct sample {
    int32_t member_count;
    struct assignor_topic topics[TOPICS];
    int32_t subscribers[TOPICS][MEMBERS];
    bool subscribes[TOPICS][MEMBERS];
    int32_t owners[TOPICS][PARTITIONS];
    int32_t previous[TOPICS][PARTITIONS];
    int32_t previous_loads[MEMBERS];
    int32_t loads[MEMBERS];
    int32_t total;
    int32_t kept;
};

static int32_t below(int32_t limit)
{
    static uint64_t state = 1;
    state = state * 6364136223846793005u + 1442695040888963407u;
    return (int32_t)((state >> 33) % (uint64_t)limit);
}

static void generate(struct sample *s, bool homogeneous)
{
    *s = (struct sample){.member_count = 1 + below(MEMBERS)};
    int32_t old_members = 1 + below(s->member_count);
    for (int t = 0; t < TOPICS; t++) {
        struct assignor_topic *topic = &s->topics[t];
        *topic = (struct assignor_topic){s->subscribers[t], 0, s->owners[t],
                                         below(1 + below(PARTITIONS))};
        for (int32_t m = 0; m < s->member_count; m++) {
            s->subscribes[t][m] = homogeneous || below(2);
            if (s->subscribes[t][m]) {
                topic->subscribers[topic->subscriber_count++] = m;
            }
        }
        for (int32_t p = 0; p < topic->partition_count; p++) {
            int32_t m = below(old_members);
            bool owned = s->subscribes[t][m] && below(8) > 0;
            s->previous[t][p] = topic->owners[p] = owned ? m : NO_OWNER;
            s->previous_loads[m] += owned;
        }
    }
}

/* Checks that every partition of a subscribed topic belongs to a subscriber, and counts them. */
static void check_complete(struct sample *s)
{
    for (int t = 0; t < TOPICS; t++) {
        for (int32_t p = 0; s->topics[t].subscriber_count > 0 && p < s->topics[t].partition_count;
             p++) {
            int32_t owner = s->owners[t][p];
            assert_in_range(owner, 0, s->member_count - 1);
            assert_true(s->subscribes[t][owner]);
            s->loads[owner]++;
            s->total++;
            s->kept += owner == s->previous[t][p];
        }
    }
}

static void run_uniform(struct sample *s, bool homogeneous)
{
    generate(s, homogeneous);
    assign_uniform(s->topics, TOPICS, s->member_count, homogeneous);
    check_complete(s);
    for (int t = 0; t < TOPICS; t++) {
        for (int32_t p = 0; p < s->topics[t].partition_count; p++) {
            for (int32_t i = 0; i < s->topics[t].subscriber_count; i++) {
                assert_true(s->loads[s->owners[t][p]] <= s->loads[s->subscribers[t][i]] + 1);
            }
        }
    }
    /* Nothing moves in a balanced group. */
    memcpy(s->previous, s->owners, sizeof s->owners);
    assign_uniform(s->topics, TOPICS, s->member_count, homogeneous);
    assert_memory_equal(s->previous, s->owners, sizeof s->owners);
}

static void test_uniform_moves_the_minimum(void **state)
{
    (void)state;
    for (int round = 0; round < ROUNDS; round++) {
        struct sample s;
        run_uniform(&s, true);
        int32_t share = s.total / s.member_count;
        int32_t remainder = s.total % s.member_count;
        int32_t within_share = 0;
        int32_t members_above = 0;
        for (int32_t m = 0; m < s.member_count; m++) {
            within_share += s.previous_loads[m] < share ? s.previous_loads[m] : share;
            members_above += s.previous_loads[m] > share;
        }
        assert_int_equal(s.kept,
                         within_share + (members_above < remainder ? members_above : remainder));
    }
}

static void test_uniform_with_unequal_subscriptions(void **state)
{
    (void)state;
    int64_t kept = 0;
    int64_t upper_bound = 0;
    for (int round = 0; round < ROUNDS; round++) {
        struct sample s;
        run_uniform(&s, false);
        kept += s.kept;
        for (int32_t m = 0; m < s.member_count; m++) {
            upper_bound += s.previous_loads[m] < s.loads[m] ? s.previous_loads[m] : s.loads[m];
        }
    }
    assert_in_range(kept * 100 / upper_bound, 85, 100);
}

/* Reads the next topic of a line, and returns the owners that Kafka chose. */
static const char *read_topic(struct sample *s, int t, char *text, char **rest)
{
    struct assignor_topic *topic = &s->topics[t];
    *topic = (struct assignor_topic){s->subscribers[t], 0, s->owners[t], 0};
    for (; *text != ':'; text++) {
        topic->subscribers[topic->subscriber_count++] = *text - 'a';
    }
    for (const char *c = strtok_r(NULL, " ", rest); *c != '\0'; c++) {
        topic->owners[topic->partition_count++] = *c == '-' ? NO_OWNER : *c - 'a';
    }
    return strtok_r(NULL, " \n", rest);
}

/* tests/interop/java/src/UniformAssignments.java wrote the file with Kafka 4.4.0, and describes its
 * format. */
static void test_uniform_matches_kafka(void **state)
{
    FILE *file = fopen(*state, "r");
    assert_non_null(file);
    char line[1024];
    int number = 0;
    while (fgets(line, sizeof line, file) != NULL) {
        struct sample s;
        const char *expected[TOPICS];
        char *rest = NULL;
        int32_t member_count = (int32_t)strlen(strtok_r(line, " ", &rest));
        bool are_equal = true;
        int count = 0;
        number++;
        for (char *text; (text = strtok_r(NULL, " \n", &rest)) != NULL; count++) {
            expected[count] = read_topic(&s, count, text, &rest);
            are_equal &= s.topics[count].subscriber_count == member_count;
        }
        assign_uniform(s.topics, (size_t)count, member_count, are_equal);
        for (int t = 0; t < count; t++) {
            char owners[PARTITIONS + 1] = "";
            for (int32_t p = 0; p < s.topics[t].partition_count; p++) {
                owners[p] = (char)('a' + s.owners[t][p]);
            }
            if (strcmp(owners, expected[t]) != 0) {
                fail_msg("line %d, topic %d: %s instead of %s", number, t, owners, expected[t]);
            }
        }
    }
    assert_true(number >= 100);
    fclose(file);
}

static void test_range(void **state)
{
    (void)state;
    for (int round = 0; round < ROUNDS; round++) {
        struct sample s;
        generate(&s, round % 2);
        assign_range(s.topics, TOPICS);
        check_complete(&s);
        for (int t = 0; t < TOPICS; t++) {
            const struct assignor_topic *topic = &s.topics[t];
            int32_t sizes[MEMBERS] = {0};
            for (int32_t p = 0; topic->subscriber_count > 0 && p < topic->partition_count; p++) {
                assert_true(p == 0 || topic->owners[p - 1] <= topic->owners[p]);
                sizes[topic->owners[p]]++;
            }
            for (int32_t i = 1; i < topic->subscriber_count; i++) {
                assert_true(sizes[topic->subscribers[i]] <= sizes[topic->subscribers[i - 1]]);
                assert_true(sizes[topic->subscribers[i]] >= sizes[topic->subscribers[0]] - 1);
            }
        }
    }
}

/* An argument names another file of Kafka's results. */
TEST_MAIN()
{
    char recorded[] = KAFKA_RESULTS;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_uniform_moves_the_minimum),
        cmocka_unit_test(test_uniform_with_unequal_subscriptions),
        cmocka_unit_test_prestate(test_uniform_matches_kafka, argc > 1 ? argv[1] : recorded),
        cmocka_unit_test(test_range),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
