#include "tests/unit/log/reference_model.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"

static void push(struct model_batches *list, const struct model_batch *entry)
{
    struct model_batch copy = *entry;
    copy.bytes = buf_ref(entry->bytes);
    *MEM_PUSH(list->items, list->count, list->capacity) = copy;
}

static void clear_batches(struct model_batches *list)
{
    for (size_t i = 0; i < list->count; i++) {
        buf_unref(list->items[i].bytes);
    }
    mem_free(list->items);
    *list = (struct model_batches){0};
}

void model_add(struct reference_model *m, struct buf *bytes)
{
    struct batch b;
    assert_int_equal(batch_parse(bytes->data, bytes->size, &b, NULL), ERR_NONE);
    assert_int_equal(b.size, bytes->size);
    struct model_batch entry = {.base = b.base_offset,
                                .last = batch_last_offset(&b),
                                .max_timestamp = b.max_timestamp,
                                .bytes = bytes,
                                .epoch = b.partition_leader_epoch,
                                .producer_id = b.producer_id,
                                .last_sequence = batch_last_sequence(&b)};
    push(&m->current, &entry);
    push(&m->history, &entry);
}

void model_truncate(struct reference_model *m, int64_t offset)
{
    while (m->current.count > 0 && m->current.items[m->current.count - 1].last >= offset) {
        buf_unref(m->current.items[--m->current.count].bytes);
    }
}

void model_clear(struct reference_model *m)
{
    clear_batches(&m->current);
    clear_batches(&m->history);
}

size_t model_index_of(const struct reference_model *m, int64_t offset)
{
    size_t i = m->current.count;
    while (i > 0 && m->current.items[i - 1].last >= offset) {
        i--;
    }
    return i;
}

const struct model_batch *model_last_batch_of(const struct reference_model *m, int64_t producer_id)
{
    size_t i = m->current.count;
    while (i > 0 && m->current.items[i - 1].producer_id != producer_id) {
        i--;
    }
    return i > 0 ? &m->current.items[i - 1] : NULL;
}

static bool batch_matches(const struct model_batch *entry, const uint8_t *data, size_t size)
{
    return entry->bytes->size == size && memcmp(entry->bytes->data, data, size) == 0;
}

void model_check_read(const struct reference_model *m, int64_t offset, const uint8_t *data,
                      size_t size)
{
    struct batch b;
    size_t i = model_index_of(m, offset);
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        if (i == m->current.count || !batch_matches(&m->current.items[i], data + at, b.size)) {
            fail_msg(
                "read from offset %lld: the batch at %lld differs from the expected batch at %lld",
                (long long)offset, (long long)b.base_offset,
                i == m->current.count ? -1LL : (long long)m->current.items[i].base);
        }
        i++;
    }
}

static const struct model_batch *find(const struct model_batches *in, const uint8_t *data,
                                      size_t size)
{
    for (size_t i = in->count; i > 0; i--) {
        if (batch_matches(&in->items[i - 1], data, size)) {
            return &in->items[i - 1];
        }
    }
    return NULL;
}

void model_reconcile(struct reference_model *m, int64_t start, int64_t durable, const uint8_t *data,
                     size_t size)
{
    struct model_batches previous = m->current;
    struct batch b;
    size_t i = 0;
    m->current = (struct model_batches){0};
    for (; i < previous.count && previous.items[i].last < start; i++) {
        if (durable >= start) {
            /* Keep the batches below the log start offset in the reference model. The log still
             * remembers their producers' sequence numbers, so the model must too. */
            push(&m->current, &previous.items[i]);
        }
    }
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        const struct model_batch *entry = find(&m->history, data + at, b.size);
        if (entry == NULL) {
            /* About one seed in thousands fails here without a bug (test_log_random_ops 5207 1). A
             * simulated power loss can tear a write inside the leader epoch, which the CRC does not
             * cover. */
            fail_msg("the batch at offset %lld was never appended", (long long)b.base_offset);
            return;
        }
        bool same = i < previous.count && previous.items[i].bytes == entry->bytes;
        if (!same && batch_last_offset(&b) < durable) {
            fail_msg("the durable batch at offset %lld has changed", (long long)b.base_offset);
        }
        push(&m->current, entry);
        i++;
    }
    if (i < previous.count && previous.items[i].last < durable) {
        fail_msg("the durable batch at offset %lld was lost", (long long)previous.items[i].base);
    }
    clear_batches(&previous);
}
