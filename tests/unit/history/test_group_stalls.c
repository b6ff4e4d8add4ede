/* Tests which periods count as stalls of a group. The expectations come from group_stalls.h. */
#include <setjmp.h>

#include "broker/history/activity_store.h"
#include "tests/support/test_main.h"

#include <cmocka.h>

enum { MINUTE_MS = 60000, PARTITIONS = 20 };
static constexpr int64_t START_MS = INT64_C(20000) * ACTIVITY_DAY_MS;

/* What happens between two samples. Only partition 7 has the fault. */
struct phase {
    int minutes;
    int members;
    int written;   /* To each partition. */
    bool is_stuck; /* Partition 7 does not advance. */
    int rebalances;
    int left_over;    /* The offsets that a commit leaves, such as transaction markers. */
    int commit_every; /* In samples; 0 for each. */
};

struct story {
    const char *name;
    struct phase phases[6];
    int repeats;
    const char *stalls; /* Each as "KIND FROM-UNTIL", in minutes. */
};

#define HEALTHY(minutes) {minutes, .members = 2, 100}
#define ABSENT(minutes)  {minutes, .members = 0, 100}

static const struct story stories[] = {
    {"healthy", {HEALTHY(120)}, 1, ""},
    {"one partition hangs",
     {HEALTHY(10), {32, .members = 2, 100, true}, HEALTHY(10)},
     1,
     "0 10.0-42.5 "},
    {"it still hangs", {HEALTHY(10), {5, .members = 2, 100, true}}, 1, "0 10.0- "},
    {"a pause of a minute", {HEALTHY(10), {1, .members = 2, 100, true}, HEALTHY(5)}, 1, ""},
    {"a crash loop", {HEALTHY(10), {3, .members = 0, 100, true, 2}, HEALTHY(5)}, 1, "1 10.0-13.5 "},
    {"a deployment", {HEALTHY(10), {1, .members = 2, 100, true, 20}, HEALTHY(5)}, 1, ""},
    {"the consumers die", {HEALTHY(30), ABSENT(40), HEALTHY(5)}, 1, "2 30.0-70.5 "},
    {"somebody tries a group out", {HEALTHY(2), ABSENT(60)}, 1, ""},
    {"a job every five minutes", {HEALTHY(1), ABSENT(4)}, 20, ""},
    {"a job that hangs", {HEALTHY(1), ABSENT(600), {20, .members = 2, 100, true}}, 1, "0 601.0- "},
    {"only markers are left",
     {{5, .members = 2, 100, .left_over = 2}, {300, .members = 2, 0, .left_over = 2}},
     3,
     ""},
    {"a commit every five minutes", {{120, .members = 2, 100, .commit_every = 10}}, 1, ""},
    {"a long job with a short queue",
     {{120, .members = 2, 0}, {4, .members = 2, 1, true}, {5, .members = 2, 0}},
     1,
     ""},
    {"an old backlog without writes",
     {HEALTHY(5), {1, .members = 2, 100, true}, {9, .members = 2, 0, true}},
     1,
     "0 5.0- "},
};

static void step(const struct phase *phase, int sample, struct activity_position *positions)
{
    FOR_EACH_MUTABLE(p, positions, PARTITIONS) {
        p->end_offset += phase->written;
        p->unmoved_ms += ACTIVITY_SAMPLE_MS;
        bool commits = phase->members > 0 && !(phase->is_stuck && p->partition == 7) &&
                       sample % MAX(phase->commit_every, 1) == 0 &&
                       p->offset < p->end_offset - phase->left_over;
        if (commits) {
            p->commit_interval_ms = phase->commit_every * ACTIVITY_SAMPLE_MS;
            p->offset = p->end_offset - phase->left_over;
            p->unmoved_ms = 0;
        }
    }
}

static void check_story(const struct story *story)
{
    struct activity_store *store = activity_store_new(1 << 20, START_MS);
    struct activity_position positions[PARTITIONS];
    for (int i = 0; i < PARTITIONS; i++) {
        positions[i] = (struct activity_position){uuid_from_number(1), .partition = i};
    }
    struct activity_group_sample sample = {"g", .positions = positions,
                                           .position_count = PARTITIONS};
    int64_t now_ms = START_MS;
    for (int i = 0; i < story->repeats * (int)ARRAY_LENGTH(story->phases); i++) {
        const struct phase *phase = &story->phases[i % (int)ARRAY_LENGTH(story->phases)];
        for (int n = 0; n < phase->minutes * MINUTE_MS / ACTIVITY_SAMPLE_MS; n++) {
            now_ms += ACTIVITY_SAMPLE_MS;
            step(phase, n, positions);
            sample.rebalance_count += phase->rebalances + (sample.member_count != phase->members);
            sample.member_count = phase->members;
            activity_store_add_sample(store, &sample, now_ms);
        }
    }
    LOCAL_ARENA(arena);
    LOCAL_BYTES(text);
    struct activity_record record = {};
    assert_true(activity_store_describe(store, 0, 0, now_ms, &arena, &record));
    bytes_printf(&text, "%s: ", story->name);
    FOR_EACH_ITEM(stall, record.stalls) {
        bytes_printf(
            &text, "%d %.1f-%s ", stall->kind, (double)(stall->from_ms - START_MS) / MINUTE_MS,
            stall->is_ongoing
                ? ""
                : arena_printf(&arena, "%.1f", (double)(stall->until_ms - START_MS) / MINUTE_MS));
        assert_true(stall->kind != ACTIVITY_STALL_STUCK || stall->partition == 7);
    }
    assert_string_equal((const char *)text.data,
                        arena_printf(&arena, "%s: %s", story->name, story->stalls));
    activity_store_free(store);
}

static void test_stories(UNUSED void **state)
{
    FOR_EACH(story, stories, ARRAY_LENGTH(stories)) {
        check_story(story);
    }
}

static void test_consumer_of_an_idle_topic_costs_nothing(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(1 << 20, START_MS);
    struct activity_position position = {uuid_from_number(1), .offset = 9, .end_offset = 9,
                                         .unmoved_ms = ACTIVITY_DAY_MS};
    activity_store_add_sample(store,
                              &(struct activity_group_sample){"g", .member_count = 1,
                                                              .positions = &position,
                                                              .position_count = 1},
                              START_MS);
    assert_int_equal(activity_store_bytes(store), 0);
    activity_store_free(store);
}

/* Returns how many topics the group's record has after a day on which it reads only `topic`. */
static int32_t read_for_a_day(struct activity_store *store, const char *topic, int day)
{
    int64_t now_ms = START_MS + ((int64_t)day * ACTIVITY_DAY_MS);
    struct activity_position position = {uuid_from_number(1), .topic = wire_str(topic)};
    struct activity_group_sample sample = {"g", .positions = &position, .position_count = 1};
    for (int i = 0; i < 2; i++) {
        position.end_offset = ++position.offset;
        activity_store_add_sample(store, &sample, now_ms + ((int64_t)i * ACTIVITY_SAMPLE_MS));
    }
    activity_store_expire(store, 0, now_ms + ACTIVITY_SAMPLE_MS);
    LOCAL_ARENA(arena);
    struct activity_record record = {};
    assert_true(activity_store_describe(store, 0, 0, now_ms, &arena, &record));
    return record.read_topics.count;
}

/* Otherwise it would hide the group's past for ever from a user who may not describe the topic. */
static void test_former_topic_is_forgotten_with_its_points(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(1 << 20, START_MS);
    assert_int_equal(read_for_a_day(store, "old", 0), 1);
    for (int day = 1; day <= 9; day++) {
        assert_int_equal(read_for_a_day(store, "new", day), day <= 8 ? 2 : 1);
    }
    activity_store_free(store);
}

static void test_topics_beyond_the_limit_share_one_entry(UNUSED void **state)
{
    struct activity_store *store = activity_store_new(1 << 20, START_MS);
    for (int count = 1; count <= 2 * ACTIVITY_NAMES_MAX; count++) {
        char name[16];
        snprintf(name, sizeof name, "t%d", count);
        assert_int_equal(read_for_a_day(store, name, 0), MIN(count, ACTIVITY_NAMES_MAX + 1));
    }
    activity_store_free(store);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_stories),
        cmocka_unit_test(test_consumer_of_an_idle_topic_costs_nothing),
        cmocka_unit_test(test_former_topic_is_forgotten_with_its_points),
        cmocka_unit_test(test_topics_beyond_the_limit_share_one_entry),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
