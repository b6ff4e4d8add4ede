/* Wraps a client request in an Envelope request, to forward it to a remote controller (KIP-590). */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/kafka_error.h"

struct api_call;
struct envelope_response;
struct request;

/* Builds the Envelope for a client's request. The result is allocated from `arena` and
 * points into the client's frame. */
struct envelope_request *envelope_wrap(const struct request *client, struct arena *arena);
/* Decodes the embedded response into call->response, allocating from call->arena. Returns
 * KAFKA_NONE, the Envelope's own error code, or UNKNOWN_SERVER_ERROR if the embedded response is
 * malformed. The caller should retry after NOT_CONTROLLER. */
enum kafka_error envelope_unwrap(const struct api_call *call,
                                 const struct envelope_response *response);
/* Like envelope_unwrap(), on a worker. Returns NULL, and does nothing, unless the response is
 * large. Otherwise `done` receives the result later; cancel the job before cancelling the call. */
struct client_job *envelope_unwrap_large(const struct api_call *call,
                                         const struct envelope_response *response,
                                         void (*done)(void *ctx, enum kafka_error error),
                                         void *ctx);
