/* One page of records from a partition, for the console's message browser, and their formatting.
 *
 * The fetcher (record_fetcher.h) fills a page, which is then immutable and reference-counted. Pages
 * are kept apart from the polled cluster state, so record contents never reach the history files on
 * disk. */
#ifndef CONSOLE_CLUSTER_MESSAGE_BROWSER_PAGE_H
#define CONSOLE_CLUSTER_MESSAGE_BROWSER_PAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/wire/wire.h"

enum {
    RECORD_PAGE_MAX_RECORDS = 200,       /* Records per page. */
    RECORD_PAGE_FIELD_BYTES = 256 << 10, /* Longer keys and values are truncated. */
    RECORD_PAGE_BATCH_BYTES = 64 << 20,  /* Limit on a batch's decompressed size. */
    RECORD_PAGE_TOTAL_BYTES = 16 << 20   /* A page is full once it uses this much memory. */
};

#define RECORD_PAGE_USAGE                                                                          \
    "earliest, latest, an offset, -N for the last N, or a time: 2h (ago), 14:30"

enum record_page_start_kind {
    RECORD_PAGE_TAIL,
    RECORD_PAGE_EARLIEST,
    RECORD_PAGE_OFFSET,
    RECORD_PAGE_TIME
};

/* The position at which to start reading. */
struct record_page_start {
    enum record_page_start_kind kind;
    int64_t value; /* A record count, an offset or Unix time in ms, depending on `kind`. */
};

struct message_part {
    const uint8_t *data; /* NULL for a null key or value. */
    int32_t size;        /* Bytes in `data`, or -1 for null. */
    /* The original size of the key or value; larger than `size` if it was truncated. */
    int32_t full_size;
};

struct message_header {
    const char *key;
    struct message_part value;
};

struct message {
    int64_t offset;
    int64_t timestamp_ms;
    const char *codec; /* The batch's compression type, or NULL if uncompressed. */
    /* Text to display in place of a control record or unreadable data; NULL for a normal record. */
    const char *marker;
    struct message_part key;
    struct message_part value;
    struct message_header *headers;
    int header_count;
};

struct record_page {
    uint32_t refs;
    struct arena arena;
    const char *topic;
    int32_t partition;
    struct record_page_start from;
    int64_t log_start; /* log_start and log_end are MODEL_UNKNOWN until a broker reports them. */
    int64_t log_end;
    const char *error; /* Why reading stopped early, or NULL. */
    struct message *items;
    size_t count;
    size_t capacity;
};

/* Parses a start position (see RECORD_PAGE_USAGE); "" means latest. Returns false if it is invalid.
 */
bool record_page_parse_start(const char *word, int64_t now_ms, struct record_page_start *out);

struct record_page *record_page_new(const char *topic, int32_t partition,
                                    struct record_page_start from);
const struct record_page *record_page_ref(const struct record_page *m);
void record_page_unref(const struct record_page *m); /* Accepts NULL. */

/* Adds the records at or after offset `next` and returns the next offset to fetch. A partial batch
 * at the end is ignored. An unreadable batch or record becomes a placeholder item. */
int64_t record_page_add(struct record_page *m, const void *batches, size_t size, int64_t next);
bool record_page_is_full(const struct record_page *m);

enum record_page_format {
    RECORD_PAGE_AUTO,
    RECORD_PAGE_TEXT,
    RECORD_PAGE_JSON,
    RECORD_PAGE_HEX,
    RECORD_PAGE_FORMATS
};
const char *record_page_format_name(enum record_page_format format);

/* Returns true for valid UTF-8 with no control characters other than tabs and line breaks. */
bool record_page_is_text(struct message_part part);
/* Formats a key or value as one line, truncated to fit in `size` bytes. */
void record_page_format_line(struct message_part part, enum record_page_format format, char *out,
                             size_t size);
/* Appends a whole key or value to `out` as text, pretty-printed JSON or a hex dump. */
void record_page_format_full(struct message_part part, enum record_page_format format,
                             struct bytes *out);

#endif
