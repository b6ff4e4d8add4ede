/* Writes the audit lines (broker/env/audit.h) of a change to a shard. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/kafka_error.h"

struct audit_batch;
struct coordinator_call;
struct coordinator_shard;

/* Returns the call's "PRINCIPAL at ADDRESS", in its arena. */
const char *coordinator_requester(const struct coordinator_call *call);
/* Finishes the lines of a change that began at `start_offset` and whose last append returned
 * `error`. They are discarded if nothing was appended. Otherwise they are written after the commit,
 * even if the client disconnects, or as unconfirmed after a failure. Leaves `batch` empty. */
void coordinator_audit(struct coordinator_shard *shard, struct audit_batch *batch,
                       int64_t start_offset, enum kafka_error error);
