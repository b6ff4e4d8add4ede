/* Writes, loads and deletes snapshots, and finds and repairs damage. */
#pragma once

#include "broker/quorum/roles/roles.h"

/* Returns true if a snapshot that ends at end_offset makes some damaged data unnecessary. */
bool quorum_covers_damage(const struct quorum *quorum, int64_t end_offset);
/* Logs what this node is waiting for and the remedy, if damage keeps it from working. */
void quorum_report_damage(struct quorum *quorum);
/* Reacts to a gap that has appeared or closed. Call it when the damage may have changed. */
void quorum_update_gap(struct quorum *quorum);
/* The log_repair_done callback for a gap. */
void quorum_on_gap_written(void *ctx, enum err error, const struct err_text *text);
/* Determines the gap and what is known about the last record, once the files are loaded. */
void quorum_damage_on_loaded(struct quorum *quorum);
void quorum_on_log_damaged(void *ctx, struct log *log);
/* Does nothing if the snapshot has been deleted or rewritten. `cause` names the file. */
void quorum_on_snapshot_damaged(struct quorum *quorum, uint64_t serial, const char *cause);

void quorum_recheck_start(struct quorum *quorum);

bool quorum_deliver_snapshot(struct quorum *quorum); /* returns true if it delivered a chunk */

void quorum_schedule_retention(struct quorum *quorum);
/* Returns true if the snapshot is ahead of the log, or ends with one of the log's records. */
bool quorum_snapshot_fits_log(const struct quorum *quorum, struct quorum_snapshot_id id);
void quorum_snapshot_add(struct quorum *quorum, const struct quorum_snapshot *snapshot);
/* Registers a downloaded snapshot. If it is ahead of the log, it replaces the log. If this node has
 * a gap, it replaces the records that it covers. */
void quorum_snapshot_install(struct quorum *quorum, const struct quorum_snapshot *snapshot,
                             const struct buf *head);
/* Finds the snapshots on disk at startup, then calls quorum_recover_voters() with `done`. */
void quorum_snapshots_open(struct quorum *quorum, quorum_done_fn *done);
void quorum_check_snapshots(const struct quorum *quorum); /* asserts invariants in any role */

bool quorum_snapshot_due(const struct quorum *quorum);
/* Requests a final snapshot if the next startup would otherwise replay many records. */
void quorum_snapshot_on_close(struct quorum *quorum);

/* Adds the log's voter records in [from_offset, end_offset) to the voter history and applies it.
 * Then calls `done`, possibly before it returns, unless the quorum has failed or is closing. */
void quorum_recover_voters(struct quorum *quorum, int64_t from_offset, int64_t end_offset,
                           quorum_done_fn *done);
