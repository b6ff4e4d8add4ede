/* Serves the calls that this broker sends to itself (broker/rpc/rpc.h) with the ordinary handlers.
 * Such a request has no connection. A Fetch therefore copies its records into memory. */
#pragma once

#include "common/base/prelude.h"

struct rpc_call;

/* These implement struct rpc_handler. `api` is the struct api_context. */
void *local_request_start(void *api, struct rpc_call *call);
void local_request_cancel(void *state);
