/* Options shared by all connections to a cluster: TLS, SASL, a SOCKS5 proxy and overrides for
 * advertised addresses. */
#ifndef CONSOLE_CLUSTER_CONFIG_CONNECTION_OPTIONS_H
#define CONSOLE_CLUSTER_CONFIG_CONNECTION_OPTIONS_H

#include <stdint.h>

#include "common/client/cluster.h"
#include "common/net/net.h"

struct settings;
struct way;

/* Builds the options from settings (client_config.h), which are not retained. Reads the key and
 * trust stores, and prompts for a missing password. Sets *out to NULL for direct plaintext
 * connections. On error, `text` describes the offending setting. */
enum err way_new(const struct settings *s, struct way **out, struct err_text *text);
/* Call this only after all connections are closed. This function and those below accept NULL. */
void way_free(struct way *c);

/* Enables SASL authentication in `options`, if it is configured. */
void way_apply(struct way *c, struct cluster_options *options);
/* Connects to a broker's advertised address through any mapping or proxy. The TLS certificate is
 * always verified against the advertised host. */
struct net_conn *way_dial(const struct way *c, struct net *net, const char *host, uint16_t port,
                          uint32_t max_frame_bytes, const struct net_conn_events *events,
                          void *ctx);

#endif
