/* Inspects the memory and disks of all servers and checks the replication invariants:
 *   - Each epoch of the metadata quorum or of a partition has at most one leader.
 *   - Committed batches are identical on all replicas, for metadata and partitions alike.
 *   - A metadata snapshot, and an image loaded from it, match the committed log.
 *   - The ISR is a subset of the replicas and contains the leader. Its members have durably stored
 *     all committed records.
 *   - A high watermark never decreases within one process and leader epoch, and a new leader never
 *     exposes a lower one than its predecessors.
 *
 * The broker needs no test hooks for this. New leaders are reported to faults_on_new_leader. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct image;
struct simulation;
struct server;
struct checker;

struct checker *checker_new(struct simulation *run);
void checker_free(struct checker *checker);

/* Checks the invariants. Runs after every simulated event. */
void checker_step(struct checker *checker);
/* Does the part of that which concerns the metadata log. */
void checker_step_metadata(struct checker *checker);
/* Call when a loss in the tracked log has been excused. */
void checker_on_loss(struct checker *checker, int tracked);
/* Call when a server's process has exited, just before its broker is freed. */
void checker_on_server_exit(struct checker *checker, struct server *server);

/* Returns true if every server is ready and has all metadata, and every partition has a leader and
 * a full, caught-up ISR. Otherwise writes the reason to `why`, which may be NULL. */
bool checker_converged(struct checker *checker, char *why, size_t size);
/* Partition health according to the newest metadata on any server. */
struct checker_partition_health {
    bool leaderless;       /* Some partition has no leader. */
    bool under_replicated; /* Some partition is under-replicated. */
    bool reassigning;      /* Some partition is being reassigned. */
};
struct checker_partition_health checker_partition_health(const struct checker *checker);
/* Returns true if all running brokers agree on the leaders of __consumer_offsets, so that no stale
 * coordinator can respond to a client. */
bool checker_coordinators_agreed(const struct checker *checker);
/* Returns true if losing this server's disks loses no data: each of its partitions has other
 * replicas and a full ISR, no metadata is uncommitted, and no log directory has failed. */
bool checker_can_wipe(struct checker *checker, const struct server *server);
/* Returns true if every voter has written its quorum-state file. A voter without that file could
 * assume that the cluster is new. */
bool checker_voters_have_state(const struct checker *checker);
/* checker_delivered returns the offset up to which one server has applied the metadata log, or -1
 * if it is down. checker_committed returns the highest such offset of any server. */
int64_t checker_delivered(const struct checker *checker, const struct server *server);
int64_t checker_committed(const struct checker *checker);

/* Returns the number of tracked logs. Index 0 is the metadata log. */
int checker_log_count(const struct checker *checker);
/* Returns true if the cleaner rewrites the log in this run. */
const struct tracked_log *checker_log(const struct checker *checker, int tracked);
bool checker_is_compacted(const struct checker *checker, int tracked);
/* Returns the latest committed metadata. */
const struct image *checker_committed_image(const struct checker *checker);
/* Returns the offset after the last batch seen of a log that is not compacted, pruned or tiered. */
int64_t checker_verified_offset(const struct checker *checker, int tracked);
/* Compares a segment that the server has uploaded with the committed batches of a tiered log. */
void checker_compare_batches(struct checker *checker, int tracked, const struct server *server,
                             const uint8_t *data, size_t size);
/* Returns the latest committed leader epoch of a partition, which must exist. */
int32_t checker_committed_leader_epoch(const struct checker *checker, const char *topic,
                                       int32_t partition);
/* Returns the partition's index among the logs that the checker tracks, or -1 if it is not tracked
 * (a temporary topic, for example). */
int checker_find_log(const struct checker *checker, const char *topic, int32_t partition);
/* Returns the highest high watermark that any replica of the log has had. */
int64_t checker_high_watermark(const struct checker *checker, int tracked);
/* Returns the leader of the log's latest epoch, or NULL if that process has exited. */
struct server *checker_leader(const struct checker *checker, int tracked);
uint64_t checker_elections(const struct checker *checker); /* Metadata quorum elections seen. */
uint64_t checker_leader_changes(const struct checker *checker); /* Partition leader epochs seen. */
uint64_t checker_snapshots(const struct checker *checker);      /* Metadata snapshots verified. */
/* Returns how many times a server caught up by fetching and loading a metadata snapshot. */
uint64_t checker_fetched_snapshots(const struct checker *checker);
