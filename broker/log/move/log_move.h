/* Moves an open log to another log directory of the same broker (KIP-113). Event loop only.
 *
 * The segment files are copied to a directory with Kafka's "-future" name. Once the copy has caught
 * up, the log pauses its disk work, the directories are renamed, and the same struct log continues
 * in the destination. Appends and reads are delayed during that switch, and none of them fails. */
#pragma once

#include "broker/log/log.h"

enum { LOG_MOVE_STEP_MAX_BYTES = 8 << 20 };

struct log_move;

struct log_move_events {
    /* Called after each disk job of the copy, with the number of bytes that it copied. */
    void (*copied)(void *ctx, int64_t bytes);
    /* Called once, after the move has been freed. With ERR_NONE the log is in the destination.
     * Otherwise it is still in the source; ERR_CANCELLED means that the move was cancelled or that
     * the log was closed or deleted. */
    log_done_fn *ended;
};

/* Creates the future directory in the background. The log must be open and must not be moving.
 * `events` must outlive the move. log_close and log_delete end the move before they complete; after
 * log_close the future directory remains, so that the next start repeats the move. */
struct log_move *log_move_start(struct log *log, struct log_dir *destination,
                                const struct log_move_events *events, void *ctx);
/* Copies about `max_bytes` more, and at least one batch, and switches directories if the copy has
 * then caught up. Returns true if copying is under way, including from an earlier call. Returns
 * false if the move is waiting, for example for disk space; the caller tries again later. */
bool log_move_continue(struct log_move *move, int64_t max_bytes);
/* Removes the copy and ends the move. A move that is already renaming directories completes. */
void log_move_cancel(struct log_move *move);
/* Frees the move without disk I/O or events, before log_free in a simulated crash. */
void log_move_free(struct log_move *move);
/* Returns true if the future directory is durable and the move is not cancelled. */
bool log_move_is_durable(const struct log_move *move);
int64_t log_move_copied_bytes(const struct log_move *move);
/* Returns the offset below which all records have been copied, or 0 before the first batch. */
int64_t log_move_end_offset(const struct log_move *move);
