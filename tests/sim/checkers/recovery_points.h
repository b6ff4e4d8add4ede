/* Checks the recovery points of every topic with a backup target, after each change of the bucket:
 *   - A record that a leader has reported as backed up is in a point whose objects all exist, until
 *     remote.backup.history.ms has passed since it left the newest point or its topic was deleted.
 *   - If it left because a leader had lost it, it stays as long as its topic does.
 *   - Every listed point has its objects, keeps its records, and joins no diverged histories.
 *   - In the end, every earlier point has expired or was purged, and has left no archive or
 *     description. remote_segments.c then demands the same of the segments.
 * Purges and values that compaction has superseded are exempt. */
#pragma once

#include "tests/sim/env/sim_object_store.h"
#include "tests/sim/simulation.h"

struct recovery_points *recovery_points_new(void);
void recovery_points_free(struct recovery_points *self);
/* Notes the clocks, the leaders' reports and the purges. Call this after every event. */
void recovery_points_step(struct simulation *run);
/* Call this after each committed metadata batch. One event can commit a deletion and its expiry. */
void recovery_points_on_commit(struct simulation *run);
/* Call this when a broker has stored or deleted an object, before any damage to it. */
void recovery_points_on_object(struct simulation *run, enum sim_store_op op, const char *key,
                               bool is_late);
/* Call this for each object that an earlier cluster has left, and when the operator removes it. */
void recovery_points_on_source_object(struct simulation *run, enum sim_store_op op,
                                      const char *key);
/* Call this before a request to purge a deleted topic. Does nothing in a run without tiering. */
void recovery_points_on_topic_purge(struct simulation *run, const struct uuid *topic_id);
/* Checks that a deleted topic's backup reaches `end_offset`, if the cluster calls it complete. */
void recovery_points_check_final_upload(struct simulation *run, const struct uuid *topic_id,
                                        int32_t index, int64_t end_offset);

/* Returns a random topic with recovery points, or a zero id. With `only_lasting`, it must
 * have earlier points that will not expire within a run. */
struct uuid recovery_points_choose_topic(struct simulation *run, bool only_lasting);
/* Returns the time of a random point of the topic's partition 0, or -1. */
int64_t recovery_points_choose_time(struct simulation *run, const struct uuid *topic_id);
/* Returns true if that partition has had a point with these offsets, at or before the time. */
bool recovery_points_had_range(const struct simulation *run, const struct uuid *topic_id,
                               int64_t at_ms, int64_t start_offset, int64_t end_offset);
/* Returns true if a description or one of its archives names the segment. */
bool recovery_points_name_segment(const struct simulation *run, const struct uuid *id);
/* Returns true if only the newest points keep objects, and otherwise sets `why`. */
bool recovery_points_are_settled(struct simulation *run, struct err_text *why);
