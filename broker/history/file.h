/* The file of a node's history: a sequence of records, each of which has an int32 magic number that
 * gives its type, an int32 size, a CRC-32C and a body (common/wire/schema/history_file.msg). A
 * crash can append its summary (common/base/crash.h). */
#pragma once

#include "broker/env/env.h"
#include "broker/history/event_store.h"

#define HISTORY_FILE ".barnabas-history"

void history_file_put_record(struct bytes *out, int32_t magic, const struct wire_message *type,
                             const void *value);

struct history_record_reader {
    int32_t magics[2];
    bool (*take)(void *ctx, int32_t magic, struct wire_in body); /* False if it is malformed. */
    void *ctx;
};

/* Passes on each intact record. Returns the damaged bytes before the last of them, and stores the
 * number of those after it. */
size_t history_file_scan(const struct bytes *content, const struct history_record_reader *reader,
                         size_t *torn_bytes);

/* Appends the events above `after_sequence`, and then the state, to `out`. */
void history_file_encode(const struct event_store *store, int64_t after_sequence,
                         const struct history_stored_state *state, struct bytes *out);
/* Adds the intact events to an empty store, and sets *state if an intact one is found. Returns the
 * number of damaged bytes, not counting a torn end. */
size_t history_file_decode(const struct bytes *content, struct event_store *store,
                           struct history_stored_state *state);

/* The arguments and the result of a job. */
struct history_file {
    char *dir;
    const char *name;
    struct bytes content;
    int64_t position; /* Where to write. 0 replaces the file atomically and durably. */
    bool must_sync;
    enum err error;
    struct err_text text;
};

/* These block. A write leaves most of the metadata log's reserve free, and creates no file in a
 * directory that is not formatted. */
enum err history_file_read(struct history_file *file, struct env_fs *fs);
enum err history_file_write(struct history_file *file, struct env_fs *fs);
