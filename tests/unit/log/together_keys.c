/* Verifies the compacted log in test_log_multi_log. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/crc32c.h"
#include "tests/unit/log/together.h"

struct latest {
    int64_t offset; /* -1 if the key has no record. */
    bool tombstone;
    uint32_t value;
};

/* Updates `keys` with the batch's records at offsets in [from, to). */
static void scan_batch(struct latest keys[RIG_KEYS], const uint8_t *data, size_t size, int64_t from,
                       int64_t to)
{
    struct record_walk iterator;
    struct record record;
    assert_int_equal(record_walk_init(&iterator, data, size, 1 << 20, NULL), ERR_NONE);
    while (record_walk_next(&iterator, &record)) {
        uint32_t key = 0;
        assert_int_equal(record.key.size, sizeof key);
        memcpy(&key, record.key.data, sizeof key);
        assert_true(key < RIG_KEYS);
        if (record.offset >= from && record.offset < to) {
            keys[key] =
                (struct latest){.offset = record.offset, .tombstone = record.value.size < 0};
            keys[key].value =
                keys[key].tombstone ? 0 : crc32c(record.value.data, (size_t)record.value.size);
        }
    }
    assert_int_equal(iterator.in.error, ERR_NONE);
    record_walk_free(&iterator);
}

static void compare(const struct one *o, const struct latest *expected, const struct latest *is)
{
    for (int key = 0; key < RIG_KEYS; key++) {
        bool same = expected[key].offset == is[key].offset &&
                    expected[key].value == is[key].value &&
                    expected[key].tombstone == is[key].tombstone;
        /* A newer record that survived the crash may have superseded the durable one. */
        bool later = is[key].offset >= o->durable;
        if (!same && !later && !(expected[key].tombstone && is[key].offset < 0)) {
            fail_msg(
                "log %d: expected the latest record of key %d at offset %lld, found it at %lld",
                o->number, key, (long long)expected[key].offset, (long long)is[key].offset);
        }
    }
}

void check_latest(struct one *o, const uint8_t *data, size_t size)
{
    struct latest expected[RIG_KEYS];
    struct latest is[RIG_KEYS];
    struct batch b;
    int64_t start = log_start(o->log);
    for (int key = 0; key < RIG_KEYS; key++) {
        expected[key] = is[key] = (struct latest){.offset = -1};
    }
    for (size_t i = 0; i < o->had.now.count; i++) {
        const struct buf *bytes = o->had.now.items[i].bytes;
        scan_batch(expected, bytes->data, bytes->size, start, o->durable);
    }
    had_forget(&o->had);
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        scan_batch(is, data + at, b.size, start, INT64_MAX);
        struct buf *copy = buf_copy(data + at, b.size); /* Rebuild the model from the log. */
        had_add(&o->had, copy);
        buf_unref(copy);
    }
    if (!o->unsure) {
        compare(o, expected, is);
    }
    o->unsure = false;
    o->mark = log_end(o->log);
}
