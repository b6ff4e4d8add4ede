/* Sends Kafka requests to a cluster. This module connects the protocol logic in common/client to
 * the sockets in common/net and runs its timers. Event-loop thread only. */
#ifndef CONSOLE_CLUSTER_ADMIN_CLIENT_H
#define CONSOLE_CLUSTER_ADMIN_CLIENT_H

#include <stdint.h>

#include "common/client/cluster.h"

struct uv_loop_s;
struct asker;
struct way;

/* Creates a client. `bootstrap` is a comma-separated address list; a malformed list returns
 * ERR_INVALID and sets `text`. `connection` may be NULL, and must otherwise outlive the client. */
enum err asker_new(struct uv_loop_s *loop, const char *bootstrap, struct way *connection,
                   struct asker **out, struct err_text *text);
/* Frees the client and drops pending callbacks. Do not call it from a callback. The loop must run
 * afterwards to close the handles. */
void asker_free(struct asker *a);
/* Sends a request as cluster_send() does: `done` runs exactly once, asynchronously. A group's
 * coordinator is looked up for every request, because it may have moved. After a timeout, queries
 * that brokers forward to the controller use separate connections. */
void asker_send(struct asker *a, struct cluster_target target,
                const struct client_request *request);
/* Makes the client reject, with ERR_ACCESS, every API that is not known to be read-only. */
void asker_set_read_only(struct asker *a);
/* Returns true if the client is bootstrapped from controllers (KIP-919). Sets *active to the active
 * controller's id, or -1. */
bool asker_at_controllers(const struct asker *a, int32_t *active);
/* Returns true if a connection to `broker` is ready. */
bool asker_connected(const struct asker *a, int32_t broker);
/* Returns true if no address is reachable. `text` then lists each address with its error. */
bool asker_unreachable(const struct asker *a, struct err_text *text);
/* Returns true if SASL or TLS authentication failed at every address. */
bool asker_refused(const struct asker *a);

#endif
