/* Checks transactions against what producers and read_committed consumers observe.
 *
 * Every observation is evidence that a transaction was committed or that it never will be. Evidence
 * for both is a violation. That covers aborted reads, lost commits, commits by fenced producers,
 * and atomicity when the producer never learns the outcome.
 *
 * Transactions are numbered in the order in which they begin. A transaction that commits a consumer
 * offset uses its number as the offset. Source: KIP-98, KIP-447, KIP-890. */
#pragma once

#include <stdint.h>

#include "tests/sim/result.h"

/* The numbers of transactional IDs, of data partitions, and of keys that are overwritten. */
enum { TXN_IDS = 2, TXN_PARTS = 3, TXN_SHARED_KEYS = 3 };

struct txn_history *txn_history_new(struct run_status *status);
void txn_history_free(struct txn_history *history); /* `history` may be NULL. */

/* These note an excused loss, after which some observations are no evidence: those in a data
 * partition, those of a transactional ID, or its committed offsets. `divergence` is the first
 * offset that a leader has used again, or INT64_MAX. */
void txn_history_lose_records(struct txn_history *history, int part, int64_t divergence);
void txn_history_lose_state(struct txn_history *history, int id);
void txn_history_lose_offsets(struct txn_history *history, int id);

/* Registers a new producer instance for the transactional ID `id`, and returns its number. */
int txn_history_add_instance(struct txn_history *history, int id);
/* Records an epoch that the instance received, and checks that the instance was not fenced. */
void txn_history_epoch_granted(struct txn_history *history, int instance, int64_t producer_id,
                               int16_t epoch);
/* Returns the number of the instance's new transaction. */
int txn_history_begin(struct txn_history *history, int instance);
/* Keys from TXN_SHARED_KEYS up must be unique, so that compaction keeps their records. */
void txn_history_record_acked(struct txn_history *history, int txn, int part, int64_t offset,
                              int key);
void txn_history_offset_acked(struct txn_history *history, int txn, int64_t now_us);
/* A producer may request a commit only after all its writes were acknowledged. */
void txn_history_commit_sent(struct txn_history *history, int txn);
void txn_history_commit_acked(struct txn_history *history, int txn);
/* The description of a backup gives the transaction as committed. */
void txn_history_backed_up_commit(struct txn_history *history, int txn);

/* A read_committed consumer received a record of `txn`. */
void txn_history_read(struct txn_history *history, int txn, int part, int64_t offset, int key);
/* A read_committed consumer passed the offsets [from, to) without receiving a record. */
void txn_history_skipped(struct txn_history *history, int part, int64_t from, int64_t to);
/* Returns the offset after the partition's last acknowledged record. */
int64_t txn_history_end_offset(const struct txn_history *history, int part);
/* A consumer has read the whole partition. `latest` has the last offset of each shared key, or -1.
 */
void txn_history_check_keys(struct txn_history *history, int part, const int64_t *latest);
/* OffsetFetch returned `offset`. It reflects the outcome of every TxnOffsetCommit that was
 * acknowledged before `stable_us`, which is 0 if the response may be out of date. */
void txn_history_offset_fetched(struct txn_history *history, int id, int64_t offset,
                                int64_t stable_us);
