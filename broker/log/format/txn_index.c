/* Aborted transactions and Kafka's .txnindex files (TransactionIndex, AbortedTxn).
 *
 * The aborted transactions of the whole log are kept in memory. On disk, each one is listed with
 * the segment that contains its abort marker. The files are synced before a later producer snapshot
 * is written, so recovery only has to replay the markers after the snapshot.
 *
 * Only a scan of the segment could show that a .txnindex is damaged or missing, so each has a
 * .txnsum file with its CRC-32C. After a crash between the two writes, or after Kafka has changed
 * the .txnindex, they disagree, and the segment is scanned. */

#include "broker/log/format/segment_file.h"
#include "common/base/crc32c.h"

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
    *MEM_INSERT(t->items, t->count, t->capacity, at) = *txn;
}

size_t txns_count_below(const struct txns *t, int64_t offset)
{
    return BISECT(i, t->count, t->items[i].last_offset < offset);
}

void txns_keep(struct txns *t, int64_t from, int64_t to)
{
    size_t first = txns_count_below(t, from);
    size_t end = txns_count_below(t, to);
    t->count = end > first ? end - first : 0;
    if (first > 0 && t->count > 0) {
        memmove(t->items, t->items + first, t->count * sizeof *t->items);
    }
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
    for (size_t i = txns_count_below(t, from); i < t->count && t->items[i].last_offset < to; i++) {
        const struct txn *txn = &t->items[i];
        wire_put_i16(&writer, VERSION);
        wire_put_i64(&writer, txn->producer_id);
        wire_put_i64(&writer, txn->first_offset);
        wire_put_i64(&writer, txn->last_offset);
        wire_put_i64(&writer, txn->stable_offset);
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

static void format_checksum(const struct bytes *content, struct bytes *out)
{
    bytes_printf(out, "crc %08x, %zu bytes\n",
                 content->size > 0 ? crc32c(content->data, content->size) : 0, content->size);
}

static enum err read_file(struct env_fs *fs, const char *log_path, int64_t base_offset,
                          const char *suffix, struct bytes *out, bool *exists,
                          struct err_text *text)
{
    AUTO_FREE char *path = segment_path(log_path, base_offset, suffix);
    enum err e = env_fs_read_file(fs, path, LIMIT_BYTES, out, text);
    *exists = e != ERR_NOT_FOUND;
    return e == ERR_NOT_FOUND ? ERR_NONE : e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

enum err txns_read(struct env_fs *fs, const char *log_path, int64_t base_offset, int64_t below,
                   struct txns *out, bool *verified, struct err_text *text)
{
    LOCAL_BYTES(content);
    LOCAL_BYTES(stored);
    LOCAL_BYTES(computed);
    bool has_index = false;
    bool has_checksum = false;
    enum err e = read_file(fs, log_path, base_offset, ".txnindex", &content, &has_index, text);
    if (e == ERR_NONE) {
        e = read_file(fs, log_path, base_offset, ".txnsum", &stored, &has_checksum, text);
    }
    format_checksum(&content, &computed);
    if (e == ERR_NONE && has_checksum &&
        (stored.size != computed.size || memcmp(stored.data, computed.data, stored.size) != 0)) {
        e = ERR_FAIL(text, ERR_CORRUPT, "the transaction index does not match its checksum");
    }
    if (e == ERR_NONE) {
        e = txns_decode(content.data, content.size, below, out, text);
    }
    *verified = e == ERR_NONE && has_index == has_checksum;
    return e;
}

static enum err replace_file(struct env_fs *fs, const char *log_path, int64_t base_offset,
                             const char *suffix, const struct bytes *content, struct err_text *text)
{
    AUTO_FREE char *path = segment_path(log_path, base_offset, suffix);
    return env_fs_replace(fs, path, content->data, content->size, text);
}

enum err txns_write(struct env_fs *fs, const char *log_path, int64_t base_offset,
                    const struct bytes *content, struct err_text *text)
{
    if (content->size == 0) {
        return ERR_NONE;
    }
    LOCAL_BYTES(checksum);
    format_checksum(content, &checksum);
    RETURN_IF_ERROR(replace_file(fs, log_path, base_offset, ".txnindex", content, text));
    return replace_file(fs, log_path, base_offset, ".txnsum", &checksum, text);
}

enum err txns_write_or_remove(struct env_fs *fs, const char *log_path, int64_t base_offset,
                              const struct bytes *content, struct err_text *text)
{
    if (content->size > 0) {
        return txns_write(fs, log_path, base_offset, content, text);
    }
    RETURN_IF_ERROR(segment_remove_file(fs, log_path, base_offset, ".txnindex", text));
    return segment_remove_file(fs, log_path, base_offset, ".txnsum", text);
}

enum err txns_require_index(struct env_fs *fs, const char *log_path, int64_t base_offset,
                            struct err_text *text)
{
    LOCAL_FILE(file);
    RETURN_IF_ERROR(segment_open_file(fs, log_path, base_offset, ".txnsum",
                                      ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file, text));
    return env_fs_sync_dir(fs, log_path, text);
}
