/* Aborted transactions and Kafka's .txnindex files (TransactionIndex, AbortedTxn).
 *
 * The aborted transactions of the whole log are kept in memory. On disk, each one is listed with
 * the segment that contains its abort marker. The files are synced before a later producer snapshot
 * is written, so recovery only has to replay the markers after the snapshot. */
#include <endian.h>
#include <string.h>

#include "broker/log/format/format.h"
#include "common/base/assert.h"

enum { VERSION = 0, ENTRY_BYTES = 34, LIMIT_BYTES = 256 << 20 };

void txns_free(struct txns *t)
{
    mem_free(t->items);
    *t = (struct txns){0};
}

void txns_add(struct txns *t, const struct txn *txn)
{
    size_t at = t->count;
    ASSERT(txn->first_offset <= txn->last_offset);
    while (at > 0 && t->items[at - 1].last_offset > txn->last_offset) {
        at--;
    }
    if (at > 0 && t->items[at - 1].last_offset == txn->last_offset) {
        return;
    }
    (void)MEM_PUSH(t->items, t->count, t->capacity);
    memmove(t->items + at + 1, t->items + at, (t->count - 1 - at) * sizeof *t->items);
    t->items[at] = *txn;
}

void txns_keep(struct txns *t, int64_t from, int64_t to)
{
    size_t kept = 0;
    for (size_t i = 0; i < t->count; i++) {
        if (t->items[i].last_offset >= from && t->items[i].last_offset < to) {
            t->items[kept++] = t->items[i];
        }
    }
    t->count = kept;
}

static int64_t get(const uint8_t *at)
{
    uint64_t be = 0;
    memcpy(&be, at, sizeof be);
    return (int64_t)be64toh(be);
}

void txns_encode(const struct txns *t, int64_t from, int64_t to, struct bytes *out)
{
    struct wire_out writer = {.bytes = *out};
    for (size_t i = 0; i < t->count; i++) {
        const struct txn *txn = &t->items[i];
        if (txn->last_offset >= from && txn->last_offset < to) {
            wire_put_i16(&writer, VERSION);
            wire_put_i64(&writer, txn->producer_id);
            wire_put_i64(&writer, txn->first_offset);
            wire_put_i64(&writer, txn->last_offset);
            wire_put_i64(&writer, txn->stable_offset);
        }
    }
    *out = writer.bytes;
}

enum err txns_decode(const uint8_t *data, size_t size, int64_t below, struct txns *out,
                     struct err_text *text)
{
    if (size % ENTRY_BYTES != 0) {
        err_set(text, "the transaction index (%zu bytes) ends with an incomplete entry", size);
        return ERR_CORRUPT;
    }
    for (size_t at = 0; at < size; at += ENTRY_BYTES) {
        const uint8_t *entry = data + at;
        struct txn txn = {get(entry + 2), get(entry + 10), get(entry + 18), get(entry + 26)};
        bool valid = entry[0] == 0 && entry[1] == VERSION && txn.producer_id >= 0 &&
                     txn.first_offset >= 0 && txn.last_offset >= txn.first_offset;
        if (!valid) {
            err_set(text, "transaction index entry %zu is invalid", at / ENTRY_BYTES);
            return ERR_CORRUPT;
        }
        if (txn.last_offset < below) {
            txns_add(out, &txn);
        }
    }
    return ERR_NONE;
}

enum err txns_read(struct env_fs *fs, const char *log_path, int64_t base_offset, int64_t below,
                   struct txns *out, struct err_text *text)
{
    struct bytes content = {0};
    char *path = segment_path(log_path, base_offset, ".txnindex");
    enum err e = env_fs_read_file(fs, path, LIMIT_BYTES, &content, text);
    if (e == ERR_NONE) {
        e = txns_decode(content.data, content.size, below, out, text);
    }
    bytes_free(&content);
    mem_free(path);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err txns_write(struct env_fs *fs, const char *log_path, int64_t base_offset,
                    const struct bytes *content, struct err_text *text)
{
    if (content->size == 0) {
        return ERR_NONE;
    }
    char *path = segment_path(log_path, base_offset, ".txnindex");
    enum err e = env_fs_replace(fs, path, content->data, content->size, text);
    mem_free(path);
    return e;
}
