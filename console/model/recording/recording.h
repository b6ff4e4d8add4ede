/* tape: the last hour of snapshots on the disk, to be stepped through and played again.
 *
 * FILES. FOLDER/<when it began, ms>-<pid>.tape, 0600 in a folder of 0700, a new one every ten
 * minutes or eight megabytes. A file begins with its kind; then records: a header (struct
 * tape_header, little-endian) and the snapshot (codec.h), compressed by zstd with the snapshot
 * before as its dictionary, every 32nd without. The recorder keeps an hour and 64 MB a folder;
 * the oldest go. A torn last record, of a console that was killed, is not there for a reader.
 *
 * No keys, values of records or secrets: a snapshot has none; settings are left out. */
#ifndef CONSOLE_MODEL_RECORDING_RECORDING_H
#define CONSOLE_MODEL_RECORDING_RECORDING_H

#include <stdbool.h>
#include <stdint.h>

#include "common/base/err.h"
#include "console/model/model.h"

enum {
    TAPE_KEEP_MS = 3600000,
    TAPE_FILE_MS = 600000,
    TAPE_FILE_BYTES = 8 << 20,
    TAPE_KEEP_BYTES = 64 << 20,
    TAPE_KEY_EVERY = 32,
    TAPE_MAX_SNAPSHOT_BYTES = 64 << 20
};

/* ---- writing ------------------------------------------------------------------------------------
 */

struct recorder;

/* `redacted`: without names (redact.h). Writes below `folder`/<cluster id>; makes what is missing
 * there, when there is something to write. */
struct recorder *recorder_new(const char *folder, bool redacted);
void recorder_free(struct recorder *r); /* NULL is allowed */
/* A snapshot without a cluster id, or not newer than the last, is left out. When it fails, nothing
 * more is written, and the first failure has text; ERR_NONE after it. */
enum err recorder_add(struct recorder *r, const struct model *m, struct err_text *text);

/* ---- reading ------------------------------------------------------------------------------------
 */

struct tape;

/* Of one file, or of all files of a folder in the order of time. ERR_NOT_FOUND with text when there
 * is no snapshot at all. */
enum err tape_open(const char *path, struct tape **out, struct err_text *text);
void tape_close(struct tape *t); /* NULL is allowed */
int tape_count(const struct tape *t);
int64_t tape_taken_ms(const struct tape *t, int index);
/* The last one that is older than `at_ms`, or -1. */
int tape_before(const struct tape *t, int64_t at_ms);
/* The caller's reference. */
enum err tape_load(struct tape *t, int index, const struct model **out, struct err_text *text);

/* Where the newest file below `folder` is: all of the cluster seen last, whose files hold ten
 * minutes each. "" when there is none. */
void tape_newest(const char *folder, char *out, size_t size);

#endif
