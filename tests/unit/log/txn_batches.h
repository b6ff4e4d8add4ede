/* Appends transactional batches and markers, as a producer and its coordinator would write them. */
#pragma once

#include "broker/log/log.h"

enum txn_kind { TXN_NONE, TXN_DATA, TXN_COMMIT, TXN_ABORT }; /* TXN_NONE is non-transactional. */

/* Appends a one-record batch at the log end offset. Returns the result of
 * log_append_as_follower(). */
enum err txn_append(struct log *log, int64_t producer_id, enum txn_kind kind, int64_t time_ms);
