/* Tests the clients' hashes, and the choice among them. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/features/records/scan/partitioner.h"
#include "tests/support/test_main.h"

/* The partitions, of 1,000, that real clients chose. murmur2: kafka-clients 4.4.0 and librdkafka
 * 2.0.2. crc32 and fnv1a: librdkafka 2.0.2 and Sarama 1.45.2. fnv1a-masked: Sarama 1.45.2. */
static void test_hashes_match_the_clients(UNUSED void **state)
{
    static const struct {
        const char *key;
        uint32_t partitions[PARTITIONER_HASHES];
    } rows[] = {
        {"", {681, 0, 35, 613}},
        {"a", {524, 907, 76, 572}},
        {"user-1", {828, 524, 796, 852}},
        {"user-22", {111, 781, 189, 189}},
        {"order-333", {567, 506, 27, 621}},
        {"gr\u00f6\u00dfe", {84, 153, 382, 266}},

    };
    for (size_t i = 0; i < ARRAY_LENGTH(rows); i++) {
        for (enum partitioner p = 0; p < PARTITIONER_KEEP; p++) {
            assert_int_equal(partitioner_hash(p, message_text_bytes(rows[i].key)) % 1000,
                             rows[i].partitions[p]);
        }
    }
}

struct topic {
    int32_t partition_count;
    struct writer {
        const char *hash; /* Any other name stands for round robin. */
        int keys;
        int32_t earlier_count;
    } writers[2];
    const char *problem;
};

static void fill(struct partitioner_sample *s, const struct topic *t)
{
    *s = (struct partitioner_sample){.topic = "t", .partition_count = t->partition_count};
    text_add(s->problem, "%s", text_or(t->problem, ""));
    partitioner_add_key(s, message_text_bytes(NULL), 0);
    partitioner_add_key(s, message_text_bytes(""), 0);
    FOR_EACH(w, t->writers, 2) {
        for (int i = 0; i < w->keys; i++) {
            enum partitioner p;
            struct wire_bytes key = message_text_bytes(TEXT_FORMAT("%d-user", s->key_count));
            uint32_t hash = partitioner_parse(w->hash, &p) ? partitioner_hash(p, key) : (uint32_t)i;
            hash %= (uint32_t)(w->earlier_count > 0 ? w->earlier_count : t->partition_count);
            partitioner_add_key(s, key, (int32_t)hash);
            partitioner_add_key(s, key, (int32_t)hash);
        }
    }
}

static void test_choice(UNUSED void **state)
{
    static const struct {
        struct topic to;
        struct topic from;
        const char *expected;
    } rows[] = {
        {{6, .writers = {{"crc32", 50, 0}}},
         {6, .writers = {{"murmur2", 50, 0}}},
         "partitioner: crc32"},
        {{6, .writers = {{"fnv1a", 3000, 0}}}, {0}, "fnv1a fits 2000 of 2000"},
        {{6, .writers = {{"fnv1a-masked", 50, 0}}}, {0}, "partitioner: fnv1a-masked"},
        {{2, .writers = {{"fnv1a-masked", 50, 0}}}, {0}, "partitioner: fnv1a ("},
        {{1, .writers = {{"crc32", 50, 0}}}, {0}, "partitioner: murmur2"},
        {{6, .writers = {{"crc32", 95, 0}, {"custom", 5, 0}}}, {0}, "partitioner: crc32"},
        {{6, .writers = {{"crc32", 70, 0}, {"murmur2", 30, 0}}}, {0}, "the closest is crc32"},
        {{6, .writers = {{"custom", 50, 0}}},
         {6, .writers = {{"crc32", 50, 0}}},
         "or a custom one"},
        {{7, .writers = {{"crc32", 50, 3}, {"crc32", 9, 0}}}, {0}, "partitioner: crc32"},
        {{7, .writers = {{"crc32", 50, 3}}}, {0}, "date from a partition count of 3"},
        {{12, .writers = {{"crc32", 30, 3}, {"crc32", 30, 6}}}, {0}, "partitioner: crc32"},
        {{12, .writers = {{"fnv1a", 10, 5}, {"fnv1a", 10, 8}}},
         {0},
         "two smaller partition counts"},
        {{12, .writers = {{"crc32", 30, 3}, {"murmur2", 30, 6}}}, {0}, "or a custom one"},
        {{12, .writers = {{"custom", 50, 2}}}, {0}, "or a custom one"},
        {{7, .writers = {{"crc32", 50, 1}}}, {0}, "a guess: murmur2"},
        {{7, .writers = {{"crc32", 50, 1}}},
         {3, .writers = {{"crc32", 50, 0}}},
         "partitioner: crc32"},
        {{6, .problem = ""}, {0}, "partitioner: murmur2 (Java); t has no recent keys"},
        {{6, .problem = ""}, {6, .writers = {{"custom", 50, 0}}}, "a guess: keep"},
        {{6, .problem = ""}, {6, .writers = {{"crc32", 50, 0}}}, "partitioner: keep"},
        {{6, .problem = ""}, {4, .writers = {{"crc32", 50, 0}}}, "partitioner: crc32"},
        {{6, .problem = ""}, {4, .writers = {{"custom", 50, 0}}}, "a guess: murmur2"},
        {{6, .problem = ""}, {1, .writers = {{"crc32", 50, 0}}}, "a guess: murmur2"},
        {{6, .problem = ""}, {2, .writers = {{"fnv1a", 50, 0}}}, "a guess: fnv1a ("},
        {{6, .problem = "denied"}, {4, .writers = {{"crc32", 50, 0}}}, "a guess: crc32"},
        {{6, .problem = "denied"}, {6, .writers = {{"crc32", 50, 0}}}, "a guess: keep"},
    };
    static struct partitioner_sample to;
    static struct partitioner_sample from;
    for (size_t i = 0; i < ARRAY_LENGTH(rows); i++) {
        fill(&to, &rows[i].to);
        fill(&from, &rows[i].from);
        struct partitioner_choice c =
            partitioner_choose(&to, from.partition_count > 0 ? &from : NULL);
        if (strstr(c.text, rows[i].expected) == NULL) {
            fail_msg("row %zu: %s", i, c.text);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_hashes_match_the_clients),
                                       cmocka_unit_test(test_choice)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
