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

/* Returns false if the name of the partition's future directory would exceed 255 bytes. */
bool log_move_name_fits(const char *topic, int32_t partition);
/* Creates the future directory in the background. The log must be open and must not be moving.
 * `events` must outlive the move. log_close and log_delete end the move before they complete; after
 * log_close the future directory remains, so that the next start repeats the move. */
struct log_move *log_move_start(struct log *log, struct log_dir *destination,
                                const struct log_move_events *events, void *ctx);
/* Copies about `max_bytes` more, and at least one batch, and switches directories if the copy has
 * then caught up. Returns true if copying is under way, including from an earlier call. Returns
 * false if the move is waiting, for example for a truncation; the caller tries again later. */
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

/* A remnant is a partition directory that a move has left behind. It proves that the replica had a
 * log in some other log directory. The values can be combined as a bit mask. */
enum log_remnant {
    LOG_REMNANT_FUTURE = 1,    /* an unfinished copy that was found at startup */
    LOG_REMNANT_SET_ASIDE = 4, /* not from a move; only log_dir_take_set_aside finds it */
    LOG_REMNANT_SOURCE = 2     /* the old files of a log that has moved to another directory */
};

/* Returns the kinds of remnant that the directory has for a partition, or 0. */
int log_dir_remnants(const struct log_dir *dir, const struct uuid *topic_id, int32_t partition);
/* Deletes the partition's remnants in the background, or renames them to "-stray" if `keep_data`
 * is set. */
void log_dir_remove_remnants(struct log_dir *dir, const struct uuid *topic_id, int32_t partition,
                             bool keep_data);
/* Returns true while a crash could undo the removal of a remnant or of a cancelled copy. */
bool log_dir_is_removing_remnants(const struct log_dir *dir);
/* Deletes the remnants of all partitions for which `is_hosted` returns false. */
void log_dir_prune_remnants(struct log_dir *dir,
                            bool (*is_hosted)(void *ctx, const struct uuid *topic_id,
                                              int32_t partition),
                            void *ctx);
