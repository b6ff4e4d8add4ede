/* The segment manifest, .barnabas-segments, lets a start after a clean shutdown avoid reading any
 * segment. Private to the log module and barnabasd verify.
 *
 * Kafka's files do not record a segment's size, first timestamp or unindexed bytes. A clean
 * shutdown therefore writes them, with the topic ID, as one line per segment. Kafka ignores the
 * file, because LogManager.loadLogs only considers directories.
 *
 * The manifest is used only if its broker epoch matches .kafka_cleanshutdown, which proves that no
 * other broker has used the directory since. A log whose files differ from the manifest is loaded
 * from its segments instead. */
#pragma once

#include "broker/log/log_internal.h"

#define DIR_MANIFEST_FILE ".barnabas-segments"

/* Records the segments of a cleanly closed log for the manifest. Event loop only. */
void manifest_record_log(struct dir_entry *entry, const struct log *log);
/* Writes the content of the manifest to `out`, which must be empty. */
void manifest_format(const struct log_dir *dir, int64_t broker_epoch, struct bytes *out);
bool manifest_has_valid_checksum(const void *text, size_t size);
/* Calls `each` for every segment in the manifest, unless its checksum or broker epoch does not
 * match. Appends a NUL byte to `text`. */
void manifest_parse(struct bytes *text, int64_t broker_epoch,
                    void (*each)(void *ctx, const char *name, const struct uuid *topic_id,
                                 const struct manifest_entry *segment),
                    void *ctx);
