/* Checks the restore points of every topic with a backup target, after each change of the bucket:
 *   - A record that a leader has reported as backed up is in a point whose objects all exist, until
 *     remote.backup.history.ms has passed since it left the newest point or its topic was deleted.
 *   - If it left because a leader had lost it, it stays as long as its topic does.
 *   - Every listed point has its objects, keeps its records, and joins no diverged logs.
 *   - In the end, every earlier point has expired or was purged, and has left no archive or
 *     description. remote_segments.c then demands the same of the segments.
 * Purges and values that compaction has superseded are exempt. */
#pragma once

#include "tests/sim/env/sim_object_store.h"
#include "tests/sim/simulation.h"

struct restore_points *restore_points_new(void);
void restore_points_free(struct restore_points *self);
/* Notes the clocks, the leaders' reports and the purges. Call this after every event. */
void restore_points_step(struct simulation *run);
/* Call this after each committed metadata batch. One event can commit a deletion and its expiry. */
void restore_points_on_commit(struct simulation *run);
/* Call this when a broker has stored or deleted an object, before any damage to it. */
void restore_points_on_object(struct simulation *run, enum sim_store_op op, const char *key,
                              bool is_late);
/* Call this for each object that an earlier cluster has left, and when the operator removes it. */
void restore_points_on_source_object(struct simulation *run, enum sim_store_op op, const char *key);
/* Call this before a request to purge a deleted topic. Does nothing in a run without tiering. */
void restore_points_on_topic_purge(struct simulation *run, const struct uuid *topic_id);
/* Checks that a deleted topic's backup reaches `end_offset`, if the cluster calls it complete. */
void restore_points_check_final_upload(struct simulation *run, const struct uuid *topic_id,
                                       int32_t index, int64_t end_offset);

/* Returns a random topic with restore points, or a zero id. With `only_lasting`, it must
 * have earlier points that will not expire within a run. */
struct uuid restore_points_choose_topic(struct simulation *run, bool only_lasting);
/* Returns the time of a random point of the topic's partition 0, or -1. */
int64_t restore_points_choose_time(struct simulation *run, const struct uuid *topic_id);
/* Returns true if that partition has had a point with these offsets, at or before the time. */
bool restore_points_had_range(const struct simulation *run, const struct uuid *topic_id,
                              int64_t at_ms, int64_t start_offset, int64_t end_offset);
/* Returns true if a description or one of its archives names the segment. */
bool restore_points_name_segment(const struct simulation *run, const struct uuid *id);
/* Returns true if only the newest points keep objects, and otherwise sets `why`. */
bool restore_points_are_settled(struct simulation *run, struct err_text *why);
