/* A page of records from one partition, and their formatting for display.
 *
 * The fetcher (record_fetcher.h) fills a page, which is then immutable and reference-counted. Pages
 * are not part of a snapshot, so record contents are never written to recordings. */
#ifndef CONSOLE_CLUSTER_RECORD_PAGE_H
#define CONSOLE_CLUSTER_RECORD_PAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/wire/wire.h"

enum {
    MESSAGES_MOST = 200,             /* Records per page. */
    MESSAGES_MAX_BYTES = 256 << 10,  /* Longer keys and values are truncated. */
    MESSAGES_BATCH_BYTES = 64 << 20, /* Limit on a batch's decompressed size. */
    MESSAGES_ALL_BYTES = 16 << 20    /* A page is full once it uses this much memory. */
};

#define MESSAGES_USAGE "earliest, latest, an offset, -N for the last N, or a time: 2h (ago), 14:30"

enum messages_kind { MESSAGES_TAIL, MESSAGES_EARLIEST, MESSAGES_OFFSET, MESSAGES_TIME };

/* The position at which to start reading. */
struct messages_from {
    enum messages_kind kind;
    int64_t value; /* A record count, an offset or Unix time in ms, depending on `kind`. */
};

struct message_part {
    const uint8_t *data; /* NULL for a null key or value. */
    int32_t size;        /* Bytes in `data`, or -1 for null. */
    int32_t whole;       /* The size before truncation. */
};

struct message_header {
    const char *key;
    struct message_part value;
};

struct message {
    int64_t offset;
    int64_t timestamp_ms;
    const char *codec;  /* The batch's compression type, or NULL if uncompressed. */
    const char *marker; /* Describes a control record or unreadable data; else NULL. */
    struct message_part key;
    struct message_part value;
    struct message_header *headers;
    int header_count;
};

struct messages {
    uint32_t refs;
    struct arena arena;
    const char *topic;
    int32_t partition;
    struct messages_from from;
    int64_t log_start; /* Both offsets are MODEL_UNKNOWN until a broker reports them. */
    int64_t log_end;
    const char *error; /* Why reading stopped early, or NULL. */
    struct message *items;
    size_t count;
    size_t capacity;
};

/* Parses a start position (see MESSAGES_USAGE); "" means latest. Returns false if it is invalid. */
bool messages_read_from(const char *word, int64_t now_ms, struct messages_from *out);

struct messages *messages_new(const char *topic, int32_t partition, struct messages_from from);
const struct messages *messages_ref(const struct messages *m);
void messages_unref(const struct messages *m); /* Accepts NULL. */

/* Adds the records at or after offset `next` and returns the next offset to fetch. A partial batch
 * at the end is ignored. An unreadable batch or record becomes a placeholder item. */
int64_t messages_add(struct messages *m, const void *batches, size_t size, int64_t next);
bool messages_full(const struct messages *m);

enum messages_format {
    MESSAGES_AUTO,
    MESSAGES_TEXT,
    MESSAGES_JSON,
    MESSAGES_HEX,
    MESSAGES_FORMATS
};
const char *messages_format_name(enum messages_format format);

/* Returns true for valid UTF-8 with no control characters other than tabs and line breaks. */
bool messages_is_text(struct message_part part);
/* Formats a key or value as one line, truncated to fit in `size` bytes. */
void messages_line(struct message_part part, enum messages_format format, char *out, size_t size);
/* Appends a whole key or value to `out` as text, pretty-printed JSON or a hex dump. */
void messages_lines(struct message_part part, enum messages_format format, struct bytes *out);

#endif
