/* The requests with which recovering leaders learn the other replicas' log positions. */
#pragma once

#include "common/base/prelude.h"

struct log;
struct replica_manager;

/* Returns the leader epoch of the last written record, or -1 if the log has none. */
int32_t log_position_last_epoch(const struct log *log);
/* Asks broker `id` for the position of each log that a recovery lacks. Does nothing while an
 * earlier request to that broker is in flight or has just ended. */
void log_position_query_send(struct replica_manager *manager, int32_t id);
void log_position_queries_stop(struct replica_manager *manager);
