/* Tests the log cleaner's offset map against a plain array of each key's last offset. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/cleaner/offset_map.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

static const uint64_t SECRET[2] = {1, 2};

static void test_siphash(void **state)
{
    (void)state;
    /* The SipHash reference test vector for the key 00 01 .. 0f and empty input. */
    static const uint8_t key[16] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    static const uint8_t empty[16] = {0xa3, 0x81, 0x7f, 0x04, 0xba, 0x25, 0xa8, 0xe6,
                                      0x6d, 0xf6, 0x72, 0x14, 0xc7, 0x55, 0x02, 0x93};
    uint64_t secret[2];
    uint64_t out[2];
    memcpy(secret, key, sizeof secret);
    siphash128(secret, "", 0, out);
    assert_memory_equal(out, empty, sizeof out);
}

static bool add(struct offset_map *map, int32_t key, int64_t offset, bool must_fit)
{
    offset_map_stage(map, &key, sizeof key, offset);
    return offset_map_commit(map, must_fit);
}

static bool supersedes(const struct offset_map *map, int32_t key, int64_t offset)
{
    return offset_map_supersedes(map, &key, sizeof key, offset);
}

static void test_full_map(void **state)
{
    (void)state;
    struct offset_map map;
    offset_map_init(&map, 4096 * sizeof(struct offset_map_slot), SECRET);
    int32_t count = 0;
    while (add(&map, count, count + 1, false)) {
        count++;
    }
    assert_int_equal(count, 3072);
    assert_true(add(&map, 0, 10000, false));
    assert_true(supersedes(&map, 0, 9999));
    assert_false(supersedes(&map, count, 0));
    assert_true(add(&map, count, 10001, true));
    for (int32_t key = 1; key < count; key++) {
        assert_true(supersedes(&map, key, key) && !supersedes(&map, key, key + 1));
    }
    offset_map_free(&map);
}

static void test_memory_limit(void **state)
{
    (void)state;
    /* The first size is the least that log.cleaner.dedupe.buffer.size allows. */
    static const size_t sizes[] = {1 << 20, 3 << 19, (3 << 19) + 100, 2000000, 3 << 20};
    for (size_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct offset_map map;
        offset_map_init(&map, sizes[i], SECRET);
        offset_map_track(&map, 0, INT64_MAX);
        for (int32_t key = 0; add(&map, key, key, false); key++) {
        }
        size_t bytes = (map.slot_count + map.staged_max) * sizeof *map.slots;
        assert_in_range(bytes + (size_t)map.superseded.end / 8, sizes[i] / 2, sizes[i] + 2048);
        offset_map_free(&map);
    }
}

/* A new replica of an old compacted log has few records, but a vast range of dirty offsets. */
static void test_huge_limit_and_sparse_offsets(void **state)
{
    (void)state;
    const int64_t last = INT64_C(1) << 60;
    struct offset_map map;
    offset_map_init(&map, INT64_MAX, SECRET);
    offset_map_track(&map, 0, last + 1);
    assert_in_range(map.superseded.end, 1, INT32_MAX);
    assert_true(add(&map, 7, 0, false) && add(&map, 7, last - 1, false));
    assert_true(add(&map, 7, last, false));
    assert_true(supersedes(&map, 7, 0) && supersedes(&map, 7, last - 1));
    assert_false(supersedes(&map, 7, last));
    offset_map_free(&map);
}

/* The hashes are forged, so that many keys wrap around the table's end when it grows. */
static void test_growth_keeps_wrapped_keys(void **state)
{
    (void)state;
    enum { KEYS = 800 };
    for (uint64_t seed = 0; seed < 20; seed++) {
        struct offset_map map;
        struct rng rng;
        offset_map_init(&map, 1 << 20, SECRET);
        for (int64_t offset = 0; offset < 2 * (int64_t)KEYS; offset++) {
            if (offset % KEYS == 0) {
                rng_seed(&rng, seed);
            }
            uint64_t slot = 1024 * rng_below(&rng, 2) + rng_below(&rng, 400) - 200;
            map.staged[map.staged_count++] =
                (struct offset_map_slot){{slot, (uint64_t)offset % KEYS}, offset};
        }
        assert_true(offset_map_commit(&map, false));
        assert_int_equal(map.slot_count, 2048);
        assert_int_equal(map.used, KEYS);
        offset_map_free(&map);
    }
}

/* The answers must not depend on how many offsets `superseded` covers, nor on repeated or
 * decreasing offsets, which a batch that was stored without validation may have. */
static void test_superseded_offsets_agree_with_keys(void **state)
{
    (void)state;
    enum { RECORDS = 3000, KEYS = 900, START = 1000 };
    for (uint64_t seed = 0; seed < 60; seed++) {
        struct offset_map map;
        struct rng rng;
        int32_t keys[RECORDS];
        int64_t offsets[RECORDS];
        int64_t last[KEYS];
        rng_seed(&rng, seed);
        offset_map_init(&map, 2048 * sizeof *map.slots + seed * 40, SECRET);
        offset_map_track(&map, START, START + 2 * RECORDS);
        int64_t offset = START - 10;
        for (int i = 0; i < RECORDS; i++) {
            bool is_irregular = seed % 2 == 1 && rng_below(&rng, 500) == 0;
            offset += is_irregular ? -(int64_t)rng_below(&rng, 3) : 1 + (int64_t)rng_below(&rng, 2);
            keys[i] = (int32_t)rng_below(&rng, KEYS);
            offsets[i] = last[keys[i]] = offset;
            offset_map_stage(&map, &keys[i], sizeof keys[i], offset);
            if (map.staged_count == map.staged_max || i == RECORDS - 1) {
                assert_true(offset_map_commit(&map, false));
            }
        }
        for (int i = 0; i < RECORDS; i++) {
            assert_int_equal(supersedes(&map, keys[i], offsets[i]), last[keys[i]] > offsets[i]);
            int64_t end = offsets[i] + i % 150;
            int64_t members = 0;
            for (int64_t at = offsets[i]; at < end; at++) {
                members += offset_set_contains(&map.superseded, at);
            }
            assert_int_equal(offset_set_count(&map.superseded, offsets[i], end), members);
        }
        offset_map_free(&map);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_siphash),
        cmocka_unit_test(test_full_map),
        cmocka_unit_test(test_memory_limit),
        cmocka_unit_test(test_huge_limit_and_sparse_offsets),
        cmocka_unit_test(test_growth_keeps_wrapped_keys),
        SLOW_TEST(cmocka_unit_test(test_superseded_offsets_agree_with_keys)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
