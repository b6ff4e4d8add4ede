/* Rebuilds the voter history at startup by scanning the log after the newest snapshot. Uncommitted
 * records take effect too. A damaged range is skipped, and scanned once it has been repaired. */
#include "broker/quorum/state/voter_history.h"
#include "broker/quorum/storage/storage.h"

enum { SCAN_BYTES = 1 << 20 };

static void scan_from(struct quorum *quorum, int64_t from_offset);

static void process_chunk(struct quorum *quorum)
{
    struct log_read *read = &quorum->scan.read;
    struct buf *buf = read->bytes;
    read->bytes = NULL;
    quorum->scan.reading = false;
    if (quorum->closing || quorum->failed) {
        buf_unref(buf);
        return;
    }
    const struct log_damage *damage = quorum_damage_at(quorum, read->offset);
    bool removed = read->offset < log_start(quorum->log) || read->offset >= log_end(quorum->log);
    if (removed || (read->error != ERR_NONE && damage != NULL)) {
        buf_unref(buf);
        scan_from(quorum, removed ? read->offset : damage->next_offset);
        return;
    }
    struct err_text text = read->text;
    enum err error = read->error;
    if (error == ERR_NONE && (buf == NULL || read->next_offset <= read->offset)) {
        err_set(&text, "a read returned no records although the log end offset was not reached");
        error = ERR_CORRUPT;
    }
    if (error == ERR_NONE) {
        error = voter_history_read(quorum, buf->data, buf->size, INT64_MIN, &text);
    }
    buf_unref(buf);
    if (error != ERR_NONE) {
        err_wrap(&text, "cannot scan the metadata log for voter records");
        quorum_fail(quorum, error, &text);
        return;
    }
    scan_from(quorum, read->next_offset);
}

static void scan_done(struct log_read *read)
{
    struct quorum *quorum = read->ctx;
    RELEASE_AND_NULL(env_file_unref, read->file);
    process_chunk(quorum);
    if (quorum->closing) {
        quorum_try_finish_close(quorum);
    }
}

static void scan_from(struct quorum *quorum, int64_t from_offset)
{
    struct quorum_scan *scan = &quorum->scan;
    int64_t start = log_start(quorum->log);
    int64_t end = log_end(quorum->log);
    from_offset = from_offset > start ? from_offset : start;
    ASSERT(!scan->reading);
    if (from_offset >= end || from_offset >= scan->end_offset) {
        quorum_apply_voters(quorum);
        scan->done(quorum);
        return;
    }
    scan->read = (struct log_read){
        .offset = from_offset,
        .limit_offset = end,
        .max_bytes = SCAN_BYTES,
        .min_one_batch = true,
        .want_bytes = true,
        .done = scan_done,
        .ctx = quorum,
    };
    scan->reading = true;
    if (log_read(quorum->log, &scan->read)) {
        process_chunk(quorum);
    }
}

void quorum_recover_voters(struct quorum *quorum, int64_t from_offset, int64_t end_offset,
                           quorum_done_fn *done)
{
    quorum->scan.end_offset = end_offset;
    quorum->scan.done = done;
    scan_from(quorum, from_offset);
}
