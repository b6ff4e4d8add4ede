/* Sends the requests of the partition phases, or calls the kind's own send(). */
#pragma once

#include "common/base/prelude.h"
#include "console/core/engine/admin_request.h"

/* Sends the current batch of `a` through its kind's send(). If `validate_only` is set, sends the
 * whole plan for validation. `a` must stay valid until `done` runs. */
void admin_request_start(struct admin_request *r, struct admin_client *client,
                         const struct action *a, bool validate_only, admin_request_done_fn *done,
                         void *ctx);

/* Sends AlterPartitionReassignments (KIP-455) or ElectLeaders (KIP-460) through any broker,
 * according to the phase of r->batch. */
void admin_request_send_partitions(struct admin_request *r);
