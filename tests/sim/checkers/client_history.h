/* Records what clients produced, consumed and committed, and checks that history for consistency.
 *
 * Each producer (`writer`) numbers its records 0, 1, 2, ... per partition, and a record's value is
 * derived from (writer, part, number). Acknowledgements and reads both state which record is at an
 * offset. No two such statements may disagree, which detects both lost acknowledged records and
 * consumed records that later change. Times are virtual microseconds. */
#pragma once

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/buf.h"
#include "tests/sim/result.h"

enum { CLIENT_HISTORY_PARTS_MAX = 16, CLIENT_HISTORY_WRITERS_MAX = 8 };

struct client_history;

struct client_history *client_history_new(struct run_status *status);
void client_history_free(struct client_history *history);

/* Registers a partition. Returns its index across all topics, which other calls take as `part`. */
int client_history_add_part(struct client_history *history, const char *topic, int32_t partition);
/* States that the partition's topic has chosen to answer acks=1 before replication. A failover may
 * then lose those records. */
void client_history_allow_early_response(struct client_history *history, int part);
/* Registers a producer and returns its index. An idempotent producer's records must be stored once
 * and in order. */
int client_history_add_producer(struct client_history *history, bool idempotent, bool has_acks_one);
int client_history_partition_count(const struct client_history *history);
const char *client_history_part_name(const struct client_history *history,
                                     int part); /* e.g. "topic-0" */

/* Records an ID returned by InitProducerId and checks that it is unique. */
void client_history_producer_id(struct client_history *history, int64_t id);

/* Appends the deterministic value of the given record to `out`. */
void client_history_value(int writer, int part, int64_t number, struct bytes *out);
/* Registers `count` new records of a producer for a partition, numbered from `first`. Call before
 * the first attempt to send them. */
void client_history_sent(struct client_history *history, int writer, int part, int64_t first,
                         int32_t count);
/* Records an acknowledgement. base_offset is -1 for a duplicate acknowledged without an offset.
 * Here and for a read, `leader_epoch` is the epoch in which the broker led when the request was
 * sent, or -1. It matters only after client_history_diverge. */
void client_history_acked(struct client_history *history, int writer, int part, int64_t first,
                          int32_t count, int64_t base_offset, int32_t leader_epoch);
/* Call client_history_attempted before every Produce attempt, and client_history_rejected if its
 * error proves that nothing was written. The difference between the two counts limits how many
 * duplicates of a record the log may hold. */
void client_history_attempted(struct client_history *history, int writer, int part, int64_t first,
                              int32_t count);
void client_history_rejected(struct client_history *history, int writer, int part, int64_t first,
                             int32_t count);
void client_history_read(struct client_history *history, int part, int64_t offset,
                         const uint8_t *value, int32_t size, int32_t leader_epoch);
/* Allows a retry to store the records at the offsets [first, next) of the partition `name` again,
 * because no replica has them any more. */
void client_history_lost(struct client_history *history, const char *name, int64_t first,
                         int64_t next);
/* Notes an excused loss of those offsets. A record without a known offset may have been among them.
 */
void client_history_on_loss(struct client_history *history, const char *name, int64_t first,
                            int64_t next);
/* Forgets the records from offset `first` on, because the leader of `leader_epoch` has lost them.
 * What earlier leaders and followers report about those offsets is ignored from now on. */
void client_history_diverge(struct client_history *history, const char *name, int64_t first,
                            int32_t leader_epoch);
/* Returns the first offset from `offset` on whose record is known and not lost, or -1. */
int64_t client_history_next_record(const struct client_history *history, int part, int64_t offset);
/* Returns the offset after the highest one that was acknowledged or consumed, but at most the first
 * one that has diverged. */
int64_t client_history_end_offset(const struct client_history *history, int part);
/* Checks that every acknowledged record was found. Call after the final read of all partitions. */
void client_history_check_end(struct client_history *history);
/* These return the number of records acknowledged and the number read. */
uint64_t client_history_acked_count(const struct client_history *history);
uint64_t client_history_read_count(const struct client_history *history);

/* Records an OffsetCommit request and returns an ID for the attempt. A commit without a response
 * may still take effect until every server has gone down. */
uint64_t client_history_commit_sent(struct client_history *history, int part, int64_t offset,
                                    int64_t now_us);
enum commit_outcome { COMMIT_ACKED, COMMIT_REJECTED, COMMIT_UNKNOWN };
void client_history_commit_ended(struct client_history *history, int part, uint64_t attempt,
                                 enum commit_outcome outcome, int64_t now_us);
/* Call when all servers are down: in-flight commits can no longer take effect. */
void client_history_end_pending_commits(struct client_history *history, int64_t now_us);
/* Checks that an OffsetFetch sent at `sent_us` returned the latest committed offset (-1 for none).
 * That holds with and without require_stable, and whichever broker has responded. */
void client_history_check_fetched_offset(struct client_history *history, int part, int64_t offset,
                                         int64_t sent_us);
