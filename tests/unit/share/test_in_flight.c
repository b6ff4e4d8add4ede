/* The delivery state of a share partition. Sizes of deliveries are those of the ShareConsumerTest
 * of Apache Kafka 4.3.1. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/share/in_flight.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/share_fetch.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

static struct in_flight_actor actor_of(uint64_t owner, int32_t delivery_count_limit)
{
    return (struct in_flight_actor){.owner = owner,
                                    .lock_until_ms = 1000,
                                    .delivery_count_limit = delivery_count_limit,
                                    .max_record_locks = 2000,
                                    .may_renew = true};
}

static struct in_flight_ranges acquire(struct in_flight *records,
                                       const struct in_flight_actor *actor,
                                       struct in_flight_limits limits,
                                       const struct in_flight_batch *batches, size_t count)
{
    struct in_flight_ranges acquired = {0};
    int64_t offset = in_flight_next_offset(records, actor->max_record_locks);
    if (offset >= 0) {
        in_flight_acquire(records, actor, &limits, batches, count, offset,
                          batches[count - 1].end_offset, &acquired);
    }
    return acquired;
}

static int16_t acknowledge(struct in_flight *records, const struct in_flight_actor *actor,
                           int64_t first, int64_t last, int8_t type)
{
    struct share_fetch_request_acknowledgement_batch batch = {first, last, {&type, 1}};
    return in_flight_acknowledge(records, actor, &batch, 1).error;
}

static void store(struct in_flight *records)
{
    int32_t count = 0;
    mem_free(in_flight_begin_write(records, &count));
    in_flight_end_write(records, true);
}

static const struct in_flight_limits ALL = {.max_records = 512, .max_bytes = 1, .batch_size = 512};

static void test_narrowing(void **state)
{
    (void)state;
    static const struct {
        int32_t limit;
        int32_t size;
        int32_t deliveries[12];
    } cases[] = {{5, 100, {100, 100, 100, 50, 1, 1}},
                 {10, 512, {512, 512, 512, 512, 512, 256, 128, 64, 32, 1, 1}},
                 {10, 500, {500, 500, 500, 500, 500, 250, 125, 62, 31, 1, 1}},
                 {3, 8, {8, 8, 1, 1}},
                 {2, 512, {512, 512}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct in_flight records = {0};
        struct in_flight_actor actor = actor_of(1, cases[i].limit);
        const struct in_flight_batch log[] = {{.end_offset = 3}, {3, .end_offset = cases[i].size}};
        int64_t total = 0;
        for (int k = 0; records.start_offset < cases[i].size; k++) {
            struct in_flight_ranges got = acquire(&records, &actor, ALL, log, 2);
            assert_true(got.count > 0);
            int64_t size = got.items[got.count - 1].end_offset - got.items->first_offset;
            assert_true(k >= 12 || cases[i].deliveries[k] == 0 || cases[i].deliveries[k] == size);
            total += size;
            assert_int_equal(in_flight_release(&records, &actor, 0).counts[SHARE_ACK_RELEASE],
                             size);
            store(&records);
            mem_free(got.items);
        }
        assert_int_equal(total, cases[i].size * cases[i].limit);
        in_flight_free(&records);
    }
}

static void test_stored_state_with_gaps_and_nonsense(void **state)
{
    (void)state;
    const struct share_state_batch stored[] = {
        {2, 3, SHARE_ACKNOWLEDGED, 1}, {10, 11, SHARE_ARCHIVED, 5},
        {14, 14, SHARE_AVAILABLE, 2},  {13, 20, SHARE_ARCHIVED, 1},
        {15, 15, SHARE_ARCHIVING, 1},  {16, 16, 77, 1},
        {30, 20, SHARE_ARCHIVED, 1},   {17, INT64_MAX, SHARE_ARCHIVED, 1}};
    struct in_flight records = {0};
    struct in_flight_actor actor = actor_of(1, 5);
    in_flight_load(&records, 10, stored, sizeof stored / sizeof *stored, 5);
    assert_int_equal(records.start_offset, 12);
    assert_true(in_flight_summarize(&records).has_archiving);
    struct in_flight_ranges got =
        acquire(&records, &actor, ALL, &(struct in_flight_batch){.end_offset = 20}, 1);
    const int64_t expected[][3] = {{12, 14, 1}, {14, 15, 3}, {16, 17, 2}, {17, 20, 1}};
    assert_int_equal(got.count, 4);
    for (size_t i = 0; i < got.count; i++) {
        assert_int_equal(got.items[i].first_offset, expected[i][0]);
        assert_int_equal(got.items[i].end_offset, expected[i][1]);
        assert_int_equal(got.items[i].delivery_count, expected[i][2]);
    }
    mem_free(got.items);
    in_flight_free(&records);
}

static void test_huge_batch_is_bounded(void **state)
{
    (void)state;
    struct in_flight records = {0};
    struct in_flight_actor actor = actor_of(1, 5);
    const struct in_flight_batch batch = {.end_offset = INT32_MAX};
    mem_free(acquire(&records, &actor, ALL, &batch, 1).items);
    assert_in_range(records.end_offset, 2000, 100000);
    assert_int_equal(acquire(&records, &actor, ALL, &batch, 1).count, 0);
    in_flight_free(&records);
}

static void test_repeating_an_unstored_acknowledgement(void **state)
{
    (void)state;
    struct in_flight records = {0};
    struct in_flight_actor actor = actor_of(1, 5);
    struct in_flight_actor other = actor_of(2, 5);
    int32_t count = 0;
    mem_free(acquire(&records, &actor, ALL, &(struct in_flight_batch){.end_offset = 10}, 1).items);
    assert_int_equal(acknowledge(&records, &actor, 0, 9, SHARE_ACK_ACCEPT), KAFKA_NONE);
    mem_free(in_flight_begin_write(&records, &count));
    in_flight_end_write(&records, false);
    assert_int_equal(records.start_offset, 0);
    assert_int_equal(acknowledge(&records, &actor, 0, 9, SHARE_ACK_RELEASE),
                     KAFKA_INVALID_RECORD_STATE);
    assert_int_equal(acknowledge(&records, &other, 0, 9, SHARE_ACK_ACCEPT),
                     KAFKA_INVALID_RECORD_STATE);
    assert_int_equal(acknowledge(&records, &actor, 0, 9, SHARE_ACK_ACCEPT), KAFKA_NONE);
    store(&records);
    assert_int_equal(records.start_offset, 10);
    in_flight_free(&records);
}

static void test_lock_check_moves_to_the_next_lock(void **state)
{
    (void)state;
    struct in_flight records = {0};
    struct in_flight_actor first = actor_of(1, 5);
    struct in_flight_actor second = actor_of(2, 5);
    struct in_flight_actor nobody = actor_of(0, 5);
    second.lock_until_ms = 2000;
    mem_free(acquire(&records, &first, ALL, &(struct in_flight_batch){.end_offset = 1}, 1).items);
    mem_free(acquire(&records, &second, ALL, &(struct in_flight_batch){.end_offset = 2}, 1).items);
    assert_int_equal(acknowledge(&records, &first, 0, 0, SHARE_ACK_ACCEPT), KAFKA_NONE);
    assert_false(in_flight_release(&records, &nobody, 1000).needs_write);
    assert_int_equal(in_flight_summarize(&records).lock_check_ms, 2000);
    assert_int_equal(in_flight_release(&records, &nobody, 2000).counts[SHARE_ACK_RELEASE], 1);
    assert_int_equal(in_flight_summarize(&records).lock_check_ms, INT64_MAX);
    in_flight_free(&records);
}

enum { OFFSETS = 300, MODEL_LIMIT = 4 };

/* The same state, kept for each record. */
struct model {
    struct rng rng;
    struct in_flight records;
    struct in_flight_batch log[OFFSETS];
    size_t batch_count;
    bool is_due[OFFSETS]; /* The record exists, and must still be delivered. */
    bool is_unstored[OFFSETS];
    uint64_t owners[OFFSETS];
    int16_t deliveries[OFFSETS];
};

static int64_t below(struct model *m, int64_t bound)
{
    return (int64_t)rng_below(&m->rng, (uint64_t)bound);
}

static void model_acquire(struct model *m, const struct in_flight_actor *actor)
{
    struct in_flight_limits limits = {1 + below(m, 30), below(m, 9), (int32_t)below(m, 12),
                                      below(m, 2) == 0, true};
    struct in_flight_ranges got = acquire(&m->records, actor, limits, m->log, m->batch_count);
    for (size_t i = 0; i < got.count; i++) {
        for (int64_t at = got.items[i].first_offset; at < got.items[i].end_offset; at++) {
            assert_true(m->is_due[at] && !m->is_unstored[at] && m->owners[at] == 0);
            assert_int_equal(got.items[i].delivery_count, ++m->deliveries[at]);
            assert_true(!limits.is_record_limit || limits.max_records-- > 0);
            m->owners[at] = actor->owner;
        }
    }
    mem_free(got.items);
}

static void model_end_delivery(struct model *m, int64_t at, int8_t type)
{
    m->owners[at] = 0;
    m->is_unstored[at] = true;
    m->is_due[at] = type == SHARE_ACK_RELEASE && m->deliveries[at] < MODEL_LIMIT;
}

static void model_acknowledge(struct model *m, const struct in_flight_actor *actor)
{
    int8_t types[4];
    int64_t first = m->records.start_offset + below(m, 30);
    int32_t count = 1 + (int32_t)below(m, 4);
    bool is_held = true;
    for (int32_t i = 0; i < count; i++) {
        types[i] = (int8_t)below(m, SHARE_ACK_TYPES);
        if (first + i >= OFFSETS || m->is_unstored[first + i]) {
            return;
        }
        is_held = is_held && m->owners[first + i] == actor->owner;
    }
    struct share_fetch_request_acknowledgement_batch batch = {
        first, first + count - 1, {types, count}};
    assert_int_equal(in_flight_acknowledge(&m->records, actor, &batch, 1).error == 0, is_held);
    for (int32_t i = 0; is_held && i < count; i++) {
        if (types[i] != SHARE_ACK_RENEW) {
            model_end_delivery(m, first + i, types[i]);
        }
    }
}

/* Compares what the tallies give with a pass over all ranges. */
static void check_summary(struct in_flight *records)
{
    struct in_flight_summary summary = in_flight_summarize(records);
    struct in_flight_summary expected = {0};
    int64_t next_offset = records->end_offset;
    int64_t offset = records->end_offset;
    bool was_finished = false;
    for (size_t i = records->ranges.count; i-- > 0;) {
        const struct in_flight_range *range = &records->ranges.items[i];
        int64_t size = range->end_offset - range->first_offset;
        bool is_complete = range->state == SHARE_ACKNOWLEDGED || range->state == SHARE_ARCHIVED;
        bool is_finished = is_complete && range->write == IN_FLIGHT_STORED;
        assert_true(size > 0 && range->end_offset == offset);
        assert_false(is_finished && (was_finished || i == 0));
        offset = range->first_offset;
        was_finished = is_finished;
        if (range->state == SHARE_AVAILABLE && range->write == IN_FLIGHT_STORED) {
            next_offset = offset;
        } else if (range->state == SHARE_ACQUIRED) {
            expected.acquired_count += size;
            assert_true(summary.lock_check_ms <= range->lock_until_ms);
        }
        expected.oldest = !is_complete && range->delivery_count > 0 ? *range : expected.oldest;
        expected.complete_count += is_complete ? (int32_t)size : 0;
        expected.has_queued |= range->write == IN_FLIGHT_QUEUED;
    }
    assert_int_equal(offset, records->start_offset);
    assert_int_equal(in_flight_next_offset(records, INT32_MAX), next_offset);
    assert_int_equal(summary.acquired_count, expected.acquired_count);
    assert_int_equal(summary.lock_check_ms == INT64_MAX, expected.acquired_count == 0);
    assert_int_equal(summary.complete_count, expected.complete_count);
    assert_int_equal(summary.has_queued, expected.has_queued);
    assert_int_equal(summary.oldest.first_offset, expected.oldest.first_offset);
    assert_true(records->ranges.capacity <= 4 * records->ranges.count + 4);
}

static void model_step(struct model *m)
{
    struct in_flight_actor actor = actor_of(1 + (uint64_t)below(m, 3), MODEL_LIMIT);
    actor.max_record_locks = 40;
    actor.lock_until_ms = 1000 + below(m, 3);
    int64_t choice = below(m, 20);
    if (choice < 4) {
        model_acquire(m, &actor);
    } else if (choice < 7) {
        store(&m->records);
        memset(m->is_unstored, 0, sizeof m->is_unstored);
    } else if (choice > 7) {
        model_acknowledge(m, &actor);
    } else {
        (void)in_flight_release(&m->records, &actor, 0);
        for (int64_t at = 0; at < OFFSETS; at++) {
            if (m->owners[at] == actor.owner) {
                model_end_delivery(m, at, SHARE_ACK_RELEASE);
            }
        }
    }
}

static void test_against_a_model(void **state)
{
    (void)state;
    for (uint64_t seed = 0; seed < 30; seed++) {
        struct model *m = mem_zalloc(sizeof *m);
        rng_seed(&m->rng, seed);
        int64_t end = 0;
        while (end < OFFSETS - 20) {
            int64_t first = end + (below(m, 4) == 0 ? below(m, 9) : 0);
            bool is_aborted = below(m, 6) == 0;
            end = first + 1 + below(m, 9);
            m->log[m->batch_count++] = (struct in_flight_batch){first, end, 0, 2, is_aborted};
            memset(m->is_due + first, !is_aborted, (size_t)(end - first));
        }
        for (int step = 0; m->records.start_offset < end; step++) {
            assert_true(step < 100000);
            model_step(m);
            check_summary(&m->records);
            assert_null(memchr(m->is_due, true, (size_t)m->records.start_offset));
            assert_null(memchr(m->is_unstored, true, (size_t)m->records.start_offset));
        }
        in_flight_free(&m->records);
        mem_free(m);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_narrowing),
        cmocka_unit_test(test_stored_state_with_gaps_and_nonsense),
        cmocka_unit_test(test_huge_batch_is_bounded),
        cmocka_unit_test(test_repeating_an_unstored_acknowledgement),
        cmocka_unit_test(test_lock_check_moves_to_the_next_lock),
        cmocka_unit_test(test_against_a_model),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
