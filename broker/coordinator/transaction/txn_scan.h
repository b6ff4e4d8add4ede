/* Counts the loaded transactions for metrics, in steps between which anything may change. Only one
 * scan can be in progress; it may be abandoned at any time. */
#pragma once

#include "common/base/prelude.h"

struct transactions;

/* The caller zeroes this struct to begin. */
struct txn_scan {
    int64_t id_count;
    int64_t open_count;
    int64_t oldest_age_ms;
    int32_t next_shard;
};

/* Counts at most one transactional ID. Returns false when the totals are complete. */
bool txn_scan_next(struct transactions *service, struct txn_scan *scan);
