/* Encodes a request for the private Relay API, and decodes its response, for the admin client. */
#pragma once

#include "common/client/conn.h"

/* Returns the header and body of `request`, in `arena`. The version is the highest that the request
 * accepts, and must be able to represent the body. */
struct wire_bytes relayed_request_encode(const struct client_request *request, struct arena *arena);
/* Returns the result of `request`, given that of the Relay request that carried it. The result
 * points into `arena` and into `relay`. */
struct client_result relayed_request_decode(const struct client_request *request,
                                            const struct client_result *relay, struct arena *arena);
