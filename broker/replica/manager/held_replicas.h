/* The replicas of deleted topics whose data is held (metadata/held_topics.h). */
#pragma once

#include "broker/replica/manager/set_aside_judge.h"

struct broker_heartbeat_request;
struct log_dir;
struct replica;
struct replica_manager;
struct uuid;

/* Checks the next few held topics, and lists the replicas that this broker should have but lacks.
 */
void held_replicas_report_lost(struct replica_manager *manager, struct arena *arena,
                               struct broker_heartbeat_request *request);
/* Returns the first offset of a leader's epoch. The records from before an undelete are below it.
 */
int64_t held_replicas_epoch_start(const struct replica *replica);
/* Returns the online directory that holds the partition, or is about to, or else NULL. */
struct log_dir *held_replicas_find_dir(const struct replica_manager *manager, const char *topic,
                                       const struct uuid *topic_id, int32_t partition);

/* The rest is private to the replica module. */

/* Holds the directories of the topics that were deleted or renamed while this broker was down. */
void held_replicas_catch_up(struct replica_manager *manager);
/* Frees the replica's closed log, and holds its files. */
void held_replicas_add_closed(struct replica *replica);
/* Holds the files that a replica without a log has in `dir`. */
void held_replicas_add_unopened(const struct replica *replica, struct log_dir *dir);
/* Empty or old metadata also lacks a hold, so only the mark shows whether the hold has ended. */
enum mark_relation held_replicas_compare_mark(const struct replica_manager *manager,
                                              struct held_mark mark);
/* Returns the directory in which the replica's log is still open under a former name, or NULL. */
struct log_dir *held_replicas_find_closing_dir(const struct replica *replica);
/* Returns true if a directory has an unassigned stray of the replica's partition. */
bool held_replicas_has_stray(const struct replica *replica);
/* Returns the number of removed replicas that take memory until they are closed or erased. */
int32_t held_replicas_count_unerased(const struct replica_manager *manager);
