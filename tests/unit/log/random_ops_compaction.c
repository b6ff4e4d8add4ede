/* Verifies the compacted log in test_log_random_ops. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/crc32c.h"
#include "common/wire/record_iterator.h"
#include "tests/unit/log/random_ops_fixture.h"

struct latest {
    int64_t offset; /* -1 if the key has no record. */
    bool tombstone;
    uint32_t value;
};

/* Updates `keys` with the batch's records at offsets in [from, to). */
static void scan_batch(struct latest keys[FIXTURE_KEYS], const uint8_t *data, size_t size,
                       int64_t from, int64_t to)
{
    struct record_iterator iterator;
    struct record record;
    assert_int_equal(record_iterator_init(&iterator, data, size, 1 << 20, NULL), ERR_NONE);
    while (record_iterator_next(&iterator, &record)) {
        uint32_t key = 0;
        assert_int_equal(record.key.size, sizeof key);
        memcpy(&key, record.key.data, sizeof key);
        assert_true(key < FIXTURE_KEYS);
        if (record.offset >= from && record.offset < to) {
            keys[key] =
                (struct latest){.offset = record.offset, .tombstone = record.value.size < 0};
            keys[key].value =
                keys[key].tombstone ? 0 : crc32c(record.value.data, (size_t)record.value.size);
        }
    }
    assert_int_equal(iterator.in.error, ERR_NONE);
    record_iterator_free(&iterator);
}

static void compare(const struct partition *p, const struct latest *expected,
                    const struct latest *actual)
{
    for (int key = 0; key < FIXTURE_KEYS; key++) {
        bool same = expected[key].offset == actual[key].offset &&
                    expected[key].value == actual[key].value &&
                    expected[key].tombstone == actual[key].tombstone;
        /* The expected values cover only fsynced records. The log may hold a newer record for the
         * key, if that record survived the crash without an fsync. */
        bool later = actual[key].offset >= p->durable;
        if (!same && !later && !(expected[key].tombstone && actual[key].offset < 0)) {
            fail_msg(
                "log %d: expected the latest record of key %d at offset %lld, found it at %lld",
                p->number, key, (long long)expected[key].offset, (long long)actual[key].offset);
        }
    }
}

void check_latest(struct partition *p, const uint8_t *data, size_t size)
{
    struct latest expected[FIXTURE_KEYS];
    struct latest actual[FIXTURE_KEYS];
    struct batch b;
    int64_t start = log_start(p->log);
    for (int key = 0; key < FIXTURE_KEYS; key++) {
        expected[key] = actual[key] = (struct latest){.offset = -1};
    }
    for (size_t i = 0; i < p->model.current.count; i++) {
        const struct buf *bytes = p->model.current.items[i].bytes;
        scan_batch(expected, bytes->data, bytes->size, start, p->durable);
    }
    model_clear(&p->model);
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        scan_batch(actual, data + at, b.size, start, INT64_MAX);
        struct buf *copy = buf_copy(data + at, b.size); /* Rebuild the model from the log. */
        model_add(&p->model, copy);
        buf_unref(copy);
    }
    if (!p->close_failed) {
        compare(p, expected, actual);
    }
    p->close_failed = false;
    p->high_watermark = log_end(p->log);
}
