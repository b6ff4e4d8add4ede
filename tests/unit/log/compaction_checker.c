/* Checks a compacted log against the reference model. The latest record of each key must be
 * unchanged and at its original offset, and every record must be one that the test appended. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/log/fixture.h"

#include "common/wire/record_iterator.h"

/* A decoded record from the log or the reference model. */
struct seen_record {
    int64_t offset;
    int64_t timestamp;
    uint32_t key;
    bool tombstone;
    size_t value_size;
    const uint8_t *value;
};

struct seen {
    struct seen_record *items;
    size_t count;
    size_t capacity;
};

static void collect_records(const uint8_t *data, size_t size, struct seen *seen,
                            struct bytes *values)
{
    struct record_iterator w;
    struct record record;
    assert_int_equal(record_iterator_init(&w, data, size, 1 << 20, NULL), ERR_NONE);
    while (record_iterator_next(&w, &record)) {
        assert_int_equal(record.key.size, 4);
        struct seen_record item = {.offset = record.offset,
                                   .timestamp = record.timestamp,
                                   .tombstone = record.value.size < 0,
                                   .value_size = values->size};
        memcpy(&item.key, record.key.data, 4);
        if (record.value.size > 0) {
            bytes_append(values, record.value.data, (size_t)record.value.size);
        }
        item.value_size = values->size - item.value_size;
        *MEM_PUSH(seen->items, seen->count, seen->capacity) = item;
    }
    assert_int_equal(w.in.error, ERR_NONE);
    record_iterator_free(&w);
}

/* Points each record at its value. The values are stored consecutively in `values`. */
static void set_value_pointers(struct seen *seen, const struct bytes *values)
{
    size_t at = 0;
    for (size_t i = 0; i < seen->count; i++) {
        seen->items[i].value = values->data + at;
        at += seen->items[i].value_size;
    }
}

static bool read_log(struct log_fixture *fx, struct seen *seen, struct bytes *values)
{
    int64_t last = -1;
    for (int64_t at = log_start(fx->log); at < log_end(fx->log);) {
        int64_t next = 0;
        struct buf *bytes = fixture_read(fx, at, 3000, &next);
        if (fx->crashed) {
            return false;
        }
        if (fx->error != ERR_NONE) {
            print_message("read at offset %lld failed: %s\n", (long long)at, fx->text.text);
        }
        assert_int_equal(fx->error, ERR_NONE);
        for (size_t i = 0; bytes != NULL && i < bytes->size;) {
            struct batch b;
            assert_int_equal(batch_parse(bytes->data + i, bytes->size - i, &b, NULL), ERR_NONE);
            assert_true(batch_crc_ok(bytes->data + i, &b));
            assert_true(b.base_offset > last);
            last = batch_last_offset(&b);
            collect_records(bytes->data + i, b.size, seen, values);
            i += b.size;
        }
        if (bytes == NULL) {
            assert_true(next > at || at >= last);
            break; /* The log ends in an offset gap. */
        }
        assert_true(next > at);
        at = next;
        buf_unref(bytes);
    }
    return true;
}

static const struct seen_record *at_offset(const struct seen *in, int64_t offset)
{
    size_t low = 0;
    size_t high = in->count;
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        if (in->items[mid].offset < offset) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low < in->count && in->items[low].offset == offset ? &in->items[low] : NULL;
}

static void compare(const struct log_fixture *fx, const struct seen *model, const struct seen *log)
{
    for (size_t i = 0; i < log->count; i++) {
        const struct seen_record *actual = &log->items[i];
        const struct seen_record *expected = at_offset(model, actual->offset);
        assert_non_null(expected);
        if (expected == NULL) {
            return;
        }
        assert_int_equal(actual->timestamp, expected->timestamp);
        assert_int_equal(actual->key, expected->key);
        assert_int_equal(actual->tombstone, expected->tombstone);
        assert_int_equal(actual->value_size, expected->value_size);
        assert_memory_equal(actual->value, expected->value, actual->value_size);
    }
    bool key_seen[FIXTURE_KEYS] = {false};
    for (size_t i = model->count; i > 0; i--) {
        const struct seen_record *expected = &model->items[i - 1];
        assert_true(expected->key < FIXTURE_KEYS);
        if (!key_seen[expected->key] && at_offset(log, expected->offset) == NULL) {
            if (!expected->tombstone || !fx->tombstones_may_expire) {
                print_message("the latest record of key %u (offset %lld) is missing\n",
                              expected->key, (long long)expected->offset);
            }
            assert_true(expected->tombstone && fx->tombstones_may_expire);
            /* Once a tombstone is removed, no older record of its key may remain. */
            for (size_t k = 0; k < log->count; k++) {
                assert_false(log->items[k].key == expected->key);
            }
        }
        key_seen[expected->key] = true;
    }
}

bool fixture_check_compacted(struct log_fixture *fx)
{
    struct seen model = {0};
    struct seen log = {0};
    struct bytes model_values = {0};
    struct bytes log_values = {0};
    for (size_t i = 0; i < fx->model.count; i++) {
        const struct fixture_batch *b = &fx->model.items[i];
        if (b->last < log_end(fx->log)) {
            collect_records(b->bytes->data, b->bytes->size, &model, &model_values);
        }
    }
    bool done = read_log(fx, &log, &log_values);
    set_value_pointers(&model, &model_values);
    set_value_pointers(&log, &log_values);
    if (done) {
        compare(fx, &model, &log);
    }
    mem_free(model.items);
    mem_free(log.items);
    bytes_free(&model_values);
    bytes_free(&log_values);
    return done;
}

int fixture_count_tombstones(struct log_fixture *fx, int64_t below_offset)
{
    struct seen log = {0};
    struct bytes values = {0};
    int count = 0;
    assert_true(read_log(fx, &log, &values));
    for (size_t i = 0; i < log.count; i++) {
        count += log.items[i].tombstone && log.items[i].offset < below_offset;
    }
    mem_free(log.items);
    bytes_free(&values);
    return count;
}
