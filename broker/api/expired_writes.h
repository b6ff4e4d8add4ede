/* Notices batches that are older than their topic's retention when they arrive.
 *
 * A producer that sets its timestamps in seconds writes records of January 1970. They are
 * acknowledged, as in Kafka, and retention deletes them within minutes, read or not. The console
 * reports the entries that this file adds to the failure table. */
#pragma once

#include "broker/log/log.h"

struct request;

/* Returns by how much a batch's newest timestamp precedes `now_ms` if retention may delete the
 * batch at once, and otherwise 0. Both times are Unix times.
 *
 * Kafka Streams writes old windows to its changelogs, which are "compact,delete", in any replay. An
 * operator empties a topic with a retention.ms that even a live batch exceeds. Neither counts. */
static inline int64_t expired_writes_age_ms(const struct log_config *config, int64_t timestamp_ms,
                                            int64_t now_ms)
{
    enum { MIN_AGE_MS = 60000 };
    bool expires_by_timestamp = config->cleanup_delete && !config->compacted &&
                                !config->log_append_time && config->retention_ms >= 0;
    return expires_by_timestamp && timestamp_ms >= 0 &&
                   now_ms - timestamp_ms > MAX(config->retention_ms, MIN_AGE_MS)
               ? now_ms - timestamp_ms
               : 0;
}

/* Counts an acknowledged batch with that age, unless the console has copied it on request. */
void expired_writes_count(const struct request *request, const struct uuid *topic_id,
                          int64_t age_ms);
