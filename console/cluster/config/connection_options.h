/* way: how the brokers of a cluster are reached: through TLS, with a login, by a proxy, at other
 * addresses than those that they advertise. Connections of one console share it. */
#ifndef CONSOLE_CLUSTER_CONFIG_CONNECTION_OPTIONS_H
#define CONSOLE_CLUSTER_CONFIG_CONNECTION_OPTIONS_H

#include <stdint.h>

#include "common/client/cluster.h"
#include "common/net/net.h"

struct settings;
struct way;

/* As client_config.h has them, which are not kept. Reads the files they name and asks for a password
 * where one is needed and not given. *out is NULL when there is nothing particular about the way.
 * ERR_INVALID, ERR_NOT_FOUND, ... with text that names the setting. */
enum err way_new(const struct settings *s, struct way **out, struct err_text *text);
/* After every connection. NULL is allowed, here and below. */
void way_free(struct way *w);

/* What a cluster must know of it. */
void way_apply(struct way *w, struct cluster_options *options);
/* As net_dial, to a broker at HOST:PORT as it advertises itself. A certificate must be for that
 * host, wherever the connection really goes. */
struct net_conn *way_dial(const struct way *w, struct net *net, const char *host, uint16_t port,
                          uint32_t max_frame_bytes, const struct net_conn_events *events,
                          void *ctx);

#endif
