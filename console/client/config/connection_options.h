/* Options shared by all connections to a cluster: TLS, SASL, a SOCKS5 proxy and overrides for
 * advertised addresses. */
#pragma once

#include "common/client/cluster.h"
#include "common/net/net.h"
#include "common/net/tls.h"

struct settings;
struct connection_options;

/* Builds the options from settings (client_config.h), which are not retained. Reads the key and
 * trust stores, and prompts for a missing password. Sets *out to NULL for direct plaintext
 * connections with default settings. On error, `text` describes the offending setting. */
enum err connection_options_new(const struct settings *s, struct connection_options **out,
                                struct err_text *text);
/* Returns true if connection_options_new() would prompt for a password. */
bool connection_options_need_prompt(const struct settings *s);
/* Frees the options; all connections that use them must be closed first. In this function and those
 * below, `c` may be NULL. */
void connection_options_free(struct connection_options *c);

/* Enables SASL authentication in `options`, if it is configured. */
void connection_options_apply(struct connection_options *c, struct cluster_options *options);
/* Connects to a broker's advertised address, applying any configured address override or SOCKS
 * proxy. The TLS certificate is always verified against the advertised host. */
struct net_conn *connection_options_connect(struct connection_options *c, struct net *net,
                                            const char *host, uint16_t port,
                                            uint32_t max_frame_bytes,
                                            const struct net_conn_events *events, void *ctx);

/* Accepts NULL. */
bool connection_options_use_tls(const struct connection_options *c);
/* Returns the name under which brokers know the console, unless they are configured to derive it
 * differently: the SASL user, the token's subject, the certificate's subject or "ANONYMOUS".
 * Returns NULL for an opaque token, a delegation token or a Kerberos principal. */
const char *connection_options_user(const struct connection_options *c);
/* Describes the certificates of the latest handshake with an address, or the console's own if
 * `host` is NULL. Returns NULL if there are none. */
const struct net_tls_expiry *connection_options_certificate(const struct connection_options *c,
                                                            const char *host, uint16_t port);
/* Returns how long before its expiry a certificate is reported. */
int64_t connection_options_warning_ms(const struct connection_options *c);
/* Returns the number of the revocation list in the cluster's directory, or 0. */
int64_t connection_options_crl_number(const struct connection_options *c);
/* Returns the comment of that list, in `arena`, or NULL. */
const char *connection_options_crl_comment(const struct connection_options *c, struct arena *arena);
