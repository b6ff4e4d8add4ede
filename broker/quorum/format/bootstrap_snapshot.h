/* Writes the snapshot from which a quorum starts. The bootstrap snapshot ends at offset 0 and lists
 * a new cluster's initial voters (KIP-853, Kafka's Formatter). The first leader copies these voters
 * into the log. */
#pragma once

#include "broker/quorum/format/offline.h"
#include "common/base/prelude.h"

struct quorum_snapshot_source;
struct quorum_voter_set;

/* Atomically adds a snapshot at kraft.version 1 to log directory `dir`. A snapshot with a later
 * epoch than the log's replaces the log at the next start. Does not release `source`. Returns file
 * system errors. */
enum err quorum_create_snapshot(struct env_fs *fs, const char *dir, struct quorum_log_position end,
                                const struct quorum_voter_set *voters,
                                const struct quorum_snapshot_source *source, struct err_text *text);
