/* messages: some records of one partition, as they were read for somebody to look at.
 *
 * Made by whoever asks (record_fetcher.h), then constant and shared by reference. They are never part of a
 * snapshot: nothing of them gets into the history. */
#ifndef CONSOLE_CLUSTER_RECORD_PAGE_H
#define CONSOLE_CLUSTER_RECORD_PAGE_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/wire/wire.h"

enum {
    MESSAGES_MOST = 200,             /* read at once */
    MESSAGES_MAX_BYTES = 256 << 10,  /* that are kept of one key or value */
    MESSAGES_BATCH_BYTES = 64 << 20, /* that a batch may unpack to */
    MESSAGES_ALL_BYTES = 16 << 20    /* after which no further record is taken */
};

#define MESSAGES_USAGE "earliest, latest, an offset, -N for the last N, or a time: 2h (ago), 14:30"

enum messages_kind { MESSAGES_TAIL, MESSAGES_EARLIEST, MESSAGES_OFFSET, MESSAGES_TIME };

/* Where to begin. */
struct messages_from {
    enum messages_kind kind;
    int64_t value; /* how many, or an offset, or a wall time in ms */
};

struct message_part {
    const uint8_t *data; /* NULL when it is null */
    int32_t size;        /* that are here; -1 when it is null */
    int32_t whole;       /* bytes it had */
};

struct message_header {
    const char *key;
    struct message_part value;
};

struct message {
    int64_t offset;
    int64_t timestamp_ms;
    const char *codec;  /* of its batch: "gzip"; NULL: none */
    const char *marker; /* what is no message: "commit", or why a batch cannot be read; else NULL */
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
    int64_t log_start; /* may be marks */
    int64_t log_end;
    const char *error; /* why there are none, or no more; NULL */
    struct message *items;
    size_t count;
    size_t capacity;
};

/* "" is the latest. False: MESSAGES_USAGE. */
bool messages_read_from(const char *word, int64_t now_ms, struct messages_from *out);

struct messages *messages_new(const char *topic, int32_t partition, struct messages_from from);
const struct messages *messages_ref(const struct messages *m);
void messages_unref(const struct messages *m); /* NULL is allowed */

/* Takes records from `next` on out of whole batches; a torn one at the end is left. Returns the
 * offset after the last that was looked at. What cannot be read becomes an item that says so. */
int64_t messages_add(struct messages *m, const void *batches, size_t size, int64_t next);
bool messages_full(const struct messages *m);

/* ---- how bytes are shown ------------------------------------------------------------------------
 */

enum messages_format {
    MESSAGES_AUTO,
    MESSAGES_TEXT,
    MESSAGES_JSON,
    MESSAGES_HEX,
    MESSAGES_FORMATS
};
const char *messages_format_name(enum messages_format format);

/* Valid UTF-8 without control characters but tab and newline. */
bool messages_is_text(struct message_part part);
/* One line, cut at `cells` bytes. */
void messages_line(struct message_part part, enum messages_format format, char *out, size_t size);
/* All of it, with newlines: hex as offsets, bytes and letters, JSON with its parts on lines of
 * their own but otherwise as it came. */
void messages_lines(struct message_part part, enum messages_format format, struct bytes *out);

#endif
