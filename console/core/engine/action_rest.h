/* Requests of the actions that change a REST service, such as Kafka Connect, instead of a broker.
 *
 * Such a kind has a `service`, query() and send(). The engine shows the service's addresses in
 * the preview, records them, and refuses an undo at other addresses. To read a change back, set
 * plan->needs_verification and supply advance(), whose reason for BATCH_STEP_STOP follows "The
 * request was accepted, but". */
#pragma once

#include "console/client/rest_client.h"

struct action;
struct action_query;
struct admin_request;

/* Receives every response, and must set q->error for a failure that matters. The body stays valid
 * as long as the query. It may send more requests. */
typedef void action_rest_read_fn(struct action_query *q, const struct rest_response *response,
                                 void *item);
/* Sends a request that changes nothing. `body` may be NULL; it and `path` are copied. */
void action_rest_query(struct action_query *q, const char *method, const char *path,
                       const json_t *body, action_rest_read_fn *read, void *item);
/* Discards the query, which the engine starts again after the next poll. The caller bounds this. */
void action_rest_repeat_query(struct action_query *q);

/* Sends a request for the rows of r->batch. If r->read_response is set, it may rewrite r->message
 * and r->result, or send the next request. */
void action_rest_send(struct admin_request *r, const struct action *a, const char *method,
                      const char *path, const json_t *body);
