/* The log is looked through for voters and kraft.version when it is opened, from where the newest
 * snapshot ends to its end: what is not committed holds as well. */
#include "broker/quorum/quorum_internal.h"

enum { SCAN_BYTES = 1 << 20 };

static void scan_on(struct quorum *quorum, int64_t from_offset);

static void scan_end(struct quorum *quorum)
{
    quorum_history_apply(quorum);
    quorum_store_open(quorum);
}

static void scan_take(struct quorum *quorum)
{
    struct log_read *read = &quorum->scan;
    struct buf *buf = read->bytes;
    read->bytes = NULL;
    quorum->scanning = false;
    if (quorum->closing || quorum->broken) {
        buf_unref(buf);
        return;
    }
    struct err_text text = read->text;
    enum err error = read->error;
    if (error == ERR_NONE && (buf == NULL || read->next_offset <= read->offset)) {
        err_set(&text, "it ends before its end");
        error = ERR_CORRUPT;
    }
    if (error == ERR_NONE) {
        error = quorum_history_read(quorum, buf->data, buf->size, INT64_MIN, &text);
    }
    buf_unref(buf);
    if (error != ERR_NONE) {
        err_wrap(&text, "look for voters in the metadata log");
        quorum_fail(quorum, error, &text);
        return;
    }
    scan_on(quorum, read->next_offset);
}

static void scan_done(struct log_read *read)
{
    struct quorum *quorum = read->ctx;
    env_file_unref(read->file);
    read->file = NULL;
    scan_take(quorum);
    if (quorum->closing) {
        quorum_close_step(quorum);
    }
}

static void scan_on(struct quorum *quorum, int64_t from_offset)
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
        .whole_first = true,
        .want_bytes = true,
        .done = scan_done,
        .ctx = quorum,
    };
    quorum->scanning = true;
    if (log_read(quorum->log, &quorum->scan)) {
        scan_take(quorum);
    }
}

void quorum_scan_begin(struct quorum *quorum, int64_t from_offset)
{
    int64_t start = log_start(quorum->log);
    scan_on(quorum, from_offset > start ? from_offset : start);
}
