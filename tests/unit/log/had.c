#include "tests/unit/log/had.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"

static void push(struct had_list *list, const struct had *had)
{
    struct had copy = *had;
    copy.bytes = buf_ref(had->bytes);
    *MEM_PUSH(list->items, list->count, list->capacity) = copy;
}

static void clear_batches(struct had_list *list)
{
    for (size_t i = 0; i < list->count; i++) {
        buf_unref(list->items[i].bytes);
    }
    mem_free(list->items);
    *list = (struct had_list){0};
}

void had_add(struct had_model *m, struct buf *bytes)
{
    struct batch b;
    assert_int_equal(batch_parse(bytes->data, bytes->size, &b, NULL), ERR_NONE);
    assert_int_equal(b.size, bytes->size);
    struct had had = {.base = b.base_offset,
                      .last = batch_last_offset(&b),
                      .max_timestamp = b.max_timestamp,
                      .bytes = bytes,
                      .epoch = b.partition_leader_epoch,
                      .producer_id = b.producer_id,
                      .last_sequence = batch_last_sequence(&b)};
    push(&m->now, &had);
    push(&m->ever, &had);
}

void had_cut(struct had_model *m, int64_t offset)
{
    while (m->now.count > 0 && m->now.items[m->now.count - 1].last >= offset) {
        buf_unref(m->now.items[--m->now.count].bytes);
    }
}

void had_forget(struct had_model *m)
{
    clear_batches(&m->now);
    clear_batches(&m->ever);
}

size_t had_from(const struct had_model *m, int64_t offset)
{
    size_t i = m->now.count;
    while (i > 0 && m->now.items[i - 1].last >= offset) {
        i--;
    }
    return i;
}

const struct had *had_last_of(const struct had_model *m, int64_t producer_id)
{
    size_t i = m->now.count;
    while (i > 0 && m->now.items[i - 1].producer_id != producer_id) {
        i--;
    }
    return i > 0 ? &m->now.items[i - 1] : NULL;
}

static bool is(const struct had *had, const uint8_t *data, size_t size)
{
    return had->bytes->size == size && memcmp(had->bytes->data, data, size) == 0;
}

void had_check(const struct had_model *m, int64_t offset, const uint8_t *data, size_t size)
{
    struct batch b;
    size_t i = had_from(m, offset);
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        if (i == m->now.count || !is(&m->now.items[i], data + at, b.size)) {
            fail_msg(
                "read from offset %lld: the batch at %lld differs from the expected batch at %lld",
                (long long)offset, (long long)b.base_offset,
                i == m->now.count ? -1LL : (long long)m->now.items[i].base);
        }
        i++;
    }
}

static const struct had *find(const struct had_list *in, const uint8_t *data, size_t size)
{
    for (size_t i = in->count; i > 0; i--) {
        if (is(&in->items[i - 1], data, size)) {
            return &in->items[i - 1];
        }
    }
    return NULL;
}

void had_adopt(struct had_model *m, int64_t start, int64_t durable, const uint8_t *data,
               size_t size)
{
    struct had_list was = m->now;
    struct batch b;
    size_t i = 0;
    m->now = (struct had_list){0};
    for (; i < was.count && was.items[i].last < start; i++) {
        if (durable >= start) {
            push(&m->now, &was.items[i]); /* Producer state outlives deleted batches. */
        }
    }
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        const struct had *had = find(&m->ever, data + at, b.size);
        if (had == NULL) {
            /* About one seed in thousands fails here without a bug (test_log_multi_log 5207 1). A
             * simulated power loss can tear a write inside the leader epoch, which the CRC does not
             * cover. */
            fail_msg("the batch at offset %lld was never appended", (long long)b.base_offset);
            return;
        }
        bool same = i < was.count && was.items[i].bytes == had->bytes;
        if (!same && batch_last_offset(&b) < durable) {
            fail_msg("the durable batch at offset %lld has changed", (long long)b.base_offset);
        }
        push(&m->now, had);
        i++;
    }
    if (i < was.count && was.items[i].last < durable) {
        fail_msg("the durable batch at offset %lld was lost", (long long)was.items[i].base);
    }
    clear_batches(&was);
}
