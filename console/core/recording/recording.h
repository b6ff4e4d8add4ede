/* Records the last hour of cluster snapshots on disk for playback.
 *
 * Files are named FOLDER/<start time in ms>-<pid>.tape, have mode 0600, and roll every ten minutes
 * or 8 MiB. A file starts with a magic string. Each entry is a little-endian header (file_format.h)
 * followed by a snapshot (codec.h), compressed by zstd with the previous snapshot of its kind, full
 * or partial, as dictionary. Every 32nd snapshot is a keyframe, which is full and empties both
 * dictionaries.
 *
 * Retention is one hour and 64 MiB per cluster. Readers ignore a truncated final entry. Record
 * contents, config listings and secrets are never stored. */
#pragma once

#include "console/core/snapshot/model.h"

enum {
    RECORDING_KEEP_MS = 3600000,
    RECORDING_FILE_MS = 600000,
    RECORDING_FILE_BYTES = 8 << 20,
    RECORDING_KEEP_BYTES = 64 << 20,
    RECORDING_MS_PER_MIB = 3000, /* The time between uneventful snapshots, by their size. */
    RECORDING_KEYFRAME_INTERVAL = 32,
    RECORDING_MAX_SNAPSHOT_BYTES = 64 << 20
};

struct recorder;

/* Creates a recorder that writes to `folder`/<cluster id>, creating directories on the first write.
 * If `redacted` is true, names are replaced by hashes (redact.h). */
struct recorder *recorder_new(const char *folder, bool redacted);
void recorder_free(struct recorder *r); /* Accepts NULL. */
/* Appends a cluster snapshot, unless it has no cluster id or follows the previous one too soon.
 * The first I/O error is returned with `text` and stops the recording; later calls return
 * ERR_NONE. */
enum err recorder_add(struct recorder *r, const struct model *m, struct err_text *text);

struct recording;

/* Opens one file, or all files in a directory in time order. Returns ERR_NOT_FOUND and sets `text`
 * if there are no cluster snapshots. */
enum err recording_open(const char *path, struct recording **out, struct err_text *text);
void recording_close(struct recording *t); /* Accepts NULL. */
int recording_count(const struct recording *t);
int64_t recording_taken_ms(const struct recording *t, int index);
/* Returns the index of the last cluster snapshot taken before `at_ms`, or -1. */
int recording_index_before(const struct recording *t, int64_t at_ms);
/* Loads cluster snapshot `index`, which the caller must unref. Returns ERR_CORRUPT if it is
 * unreadable. */
enum err recording_load(struct recording *t, int index, const struct model **out,
                        struct err_text *text);

/* Writes to `out` the subdirectory of `folder` for the most recently recorded cluster, or "". */
void recording_find_newest(const char *folder, char *out, size_t size);
