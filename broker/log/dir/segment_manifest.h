/* Shared by the room's files only: what a clean stop leaves behind so that the next start need not
 * read a segment.
 *
 * Kafka's files say where a log ends (recovery-point-offset-checkpoint) and what its latest
 * timestamp is (.timeindex), but not how large its segments were, nor when the first record of the
 * active one was made (segment.ms), nor how far its index reaches. So a clean stop writes one file
 * of our own into the log directory, beside the checkpoints: a line for each segment. Apache Kafka
 * takes no notice of it (LogManager.loadLogs looks at directories only). The lines name topic ids
 * too: so the directory is open before thousands of partition.metadata are read, each of which the
 * opening of its log looks at.
 *
 * It is believed only beside the very .kafka_cleanshutdown it was written with, by the broker epoch
 * in both, which every start of a broker changes: what another broker did in the directory
 * meanwhile, Apache Kafka among them, is not overlooked. And a log is believed only if its segments
 * are those, of those sizes, with their indexes. Whatever does not fit is read, as a directory is
 * that Apache Kafka closed. */
#ifndef BROKER_LOG_DIR_SEGMENT_MANIFEST_H
#define BROKER_LOG_DIR_SEGMENT_MANIFEST_H

#include "broker/log/log_internal.h"

#define DIR_KNOWN_FILE ".barnabas-segments"

/* On the core: of a log that has been closed cleanly. */
void known_keep(struct dir_entry *entry, const struct log *log);
/* The file's text. */
void known_format(const struct log_dir *dir, int64_t broker_epoch, struct bytes *out);
/* True if the file was written by a version of Barnabas that did not validate produced records. */
bool manifest_is_version_1(const struct bytes *text);
/* On a worker: every segment in the text, those of a log one after the other; none unless it is
 * whole and of that epoch. A byte is added to the text. */
void known_each(struct bytes *text, int64_t broker_epoch,
                void (*each)(void *ctx, const char *name, const struct uuid *topic_id,
                             const struct known_segment *segment),
                void *ctx);

#endif
