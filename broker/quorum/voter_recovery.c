/* Rebuilds the voter history at startup by scanning the log after the newest snapshot. Uncommitted
 * records take effect too. */
#include "broker/quorum/quorum_internal.h"

enum { SCAN_BYTES = 1 << 20 };

static void scan_from(struct quorum *quorum, int64_t from_offset);

static void scan_end(struct quorum *quorum)
{
    quorum_history_apply(quorum);
    quorum_state_file_open(quorum);
}

static void process_chunk(struct quorum *quorum)
{
    struct log_read *read = &quorum->scan;
    struct buf *buf = read->bytes;
    read->bytes = NULL;
    quorum->scanning = false;
    if (quorum->closing || quorum->failed) {
        buf_unref(buf);
        return;
    }
    struct err_text text = read->text;
    enum err error = read->error;
    if (error == ERR_NONE && (buf == NULL || read->next_offset <= read->offset)) {
        err_set(&text, "a read returned no records although the log end offset was not reached");
        error = ERR_CORRUPT;
    }
    if (error == ERR_NONE) {
        error = quorum_history_read(quorum, buf->data, buf->size, INT64_MIN, &text);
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
    env_file_unref(read->file);
    read->file = NULL;
    process_chunk(quorum);
    if (quorum->closing) {
        quorum_try_finish_close(quorum);
    }
}

static void scan_from(struct quorum *quorum, int64_t from_offset)
{
    int64_t end = log_end(quorum->log);
    ASSERT(!quorum->scanning && from_offset <= end);
    if (from_offset == end) {
        scan_end(quorum);
        return;
    }
    quorum->scan = (struct log_read){
        .offset = from_offset,
        .limit_offset = end,
        .max_bytes = SCAN_BYTES,
        .min_one_batch = true,
        .want_bytes = true,
        .done = scan_done,
        .ctx = quorum,
    };
    quorum->scanning = true;
    if (log_read(quorum->log, &quorum->scan)) {
        process_chunk(quorum);
    }
}

void quorum_recover_voters(struct quorum *quorum, int64_t from_offset)
{
    int64_t start = log_start(quorum->log);
    scan_from(quorum, from_offset > start ? from_offset : start);
}
