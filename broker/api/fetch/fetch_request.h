/* What the fields of a Fetch request say about its sender. `request` must be a Fetch request. */
#pragma once

#include "broker/api/api.h"
#include "common/wire/messages/fetch.h"

/* Returns the replica id in the request, which is negative for a consumer. */
static inline int32_t fetch_replica_id(const struct request *request)
{
    const struct fetch_request *body = request->body;
    return request->header.api_version >= 15 ? body->replica_state.replica_id : body->replica_id;
}

/* Returns true if another replica asks for batches that are damaged in its log. */
static inline bool fetch_is_repair(const struct request *request)
{
    const struct fetch_request *body = request->body;
    return body->repair && fetch_replica_id(request) < 0;
}

/* Returns true for a consumer with isolation.level=read_committed. */
static inline bool fetch_reads_committed(const struct request *request)
{
    const struct fetch_request *body = request->body;
    return body->isolation_level == 1 && fetch_replica_id(request) < 0;
}
