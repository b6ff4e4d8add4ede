/* The voter set and kraft.version by log offset (KIP-853, Kafka's VoterSetHistory). */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/wire.h"

struct batch;
struct quorum;
struct voter_history;
struct quorum_voter_set;

void voter_history_free(struct voter_history *history);
void voter_history_clear(struct voter_history *history);
void voter_history_truncate(struct voter_history *history, int64_t end_offset);
void voter_history_trim(struct voter_history *history, int64_t start_offset);
void voter_history_add(struct voter_history *history, int64_t offset,
                       const struct quorum_voter_set *set);
void voter_history_add_version(struct voter_history *history, int64_t offset, int16_t version);
/* Returns the voter set in effect at `offset`, or NULL if no VotersRecord precedes it. */
const struct quorum_voters_entry *voter_history_at(const struct voter_history *history,
                                                   int64_t offset);
int16_t voter_history_version_at(const struct voter_history *history, int64_t offset);
/* Adds the VotersRecords and KRaftVersionRecords in the validated batches at `data` to the voter
 * set history. For a snapshot, `offset` is the log offset at which they all take effect. For log
 * batches, pass INT64_MIN to use each record's own offset. */
enum err voter_history_read(struct quorum *quorum, const uint8_t *data, size_t size, int64_t offset,
                            struct err_text *text);
/* Notes a validated batch of the log in the epoch table. voter_history_read() includes this. */
void voter_history_add_batch(struct quorum *quorum, const struct batch *batch, const uint8_t *data);

/* Decodes a KRaftVersionRecord. Returns ERR_UNSUPPORTED for a level that this build lacks. */
enum err quorum_parse_version(struct wire_bytes value, int16_t *level, struct err_text *text);
