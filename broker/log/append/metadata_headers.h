/* Protects the base offset and leader epoch of the metadata log's batches.
 *
 * The CRC covers neither. After a crash no offset checkpoint confirms those of the last batches.
 * One flipped bit there could let a voter win an election without the committed records. The
 * offsets are known because this log has no gaps. A Barnabas leader repeats its epoch in the base
 * sequence, which Kafka ignores in a batch without a producer ID. Kafka's batches have no copy. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/batch.h"

/* Returns false if the batch has a copy of its leader epoch, and the two differ. */
bool metadata_header_has_intact_epoch(const struct batch *batch);
/* Adds the number of a segment's damaged headers that recovery would accept to *count, and corrects
 * them if `restores` is set. Does not sync the file. Worker threads only. Returns file system
 * errors. */
enum err metadata_headers_check(struct env_fs *fs, const char *log_path, int64_t base_offset,
                                bool restores, int64_t *count, struct err_text *text);
