/* The append times of an open log. They never describe offsets above its assigned end offset.
 * Private to the log module. */
#pragma once

#include "broker/log/format/append_times.h"
#include "broker/log/log.h"

/* Takes over the times that were read when the log was opened. */
void append_time_tracker_init(struct log *log, const struct append_times *times, bool is_synced);
/* Dates the records that were committed since the last call, and raises the expired offset past
 * those that are older than producer.id.expiration.ms. */
void append_time_tracker_advance(struct log *log);
/* Raises the expired offset. Returns false if it was that high already. */
bool append_time_tracker_expire_below(struct log *log, int64_t offset);
/* Adds what another replica knows about the records that this log has too. Returns true if the
 * expired offset has risen. */
bool append_time_tracker_adopt(struct log *log, int64_t expired_offset,
                               const struct log_append_age *ages, size_t count);
void append_time_tracker_truncate(struct log *log, int64_t end_offset);
/* Starts writing the times if they have changed, or if a sync of earlier changes is due. If that is
 * not possible now, the next call makes up for it. */
void append_time_tracker_save(struct log *log);
/* Encodes the times into the empty `content`, unless they are synced already. The caller closes
 * the log, and must write and sync them. */
void append_time_tracker_take_changes(struct log *log, struct bytes *content);
