/* asker: requests to the brokers of a cluster over real sockets.
 *
 * The glue between common/client, which knows the protocol but no socket, and common/net, which
 * knows sockets but no protocol; and the timer that drives the first. All on the loop's thread. */
#ifndef CONSOLE_CLUSTER_ADMIN_CLIENT_H
#define CONSOLE_CLUSTER_ADMIN_CLIENT_H

#include <stdint.h>

#include "common/client/cluster.h"

struct uv_loop_s;
struct asker;
struct way;

/* `bootstrap` as cluster_new takes it; ERR_INVALID with text when it is not like that. `way` may be
 * NULL, and must outlive it. */
enum err asker_new(struct uv_loop_s *loop, const char *bootstrap, struct way *way,
                   struct asker **out, struct err_text *text);
/* No `done` is called any more. Not from inside one. Handles close as the loop runs on. */
void asker_free(struct asker *a);
/* As cluster_send: `done` comes exactly once, later. Who coordinates a group is asked each time: it
 * may have moved since, and the one who did goes on to answer. Once a connection was mute, what
 * brokers ask the active controller of goes by connections of its own, and holds up nothing. */
void asker_send(struct asker *a, struct cluster_target target,
                const struct client_request *request);
/* From here on it asks and changes nothing: whatever is not known to only read is refused, with
 * ERR_ACCESS, before it comes near a connection. */
void asker_set_read_only(struct asker *a);
/* Those who answer are controllers (KIP-919); *active is the one that leads, or -1. */
bool asker_at_controllers(const struct asker *a, int32_t *active);
/* A connection to that broker is ready. */
bool asker_connected(const struct asker *a, int32_t broker);
/* True, with every address and its cause, when none of them can be reached. */
bool asker_unreachable(const struct asker *a, struct err_text *text);
/* ... and none of them will have us: see cluster_refused. */
bool asker_refused(const struct asker *a);

#endif
