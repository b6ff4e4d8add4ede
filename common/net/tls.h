/* A client-side connection layer for TLS 1.2 and 1.3.
 *
 * The server certificate must chain to a trusted CA, be within its validity period and match the
 * host name. Verification errors identify the certificate and the Kafka setting to check. */
#ifndef COMMON_NET_TLS_H
#define COMMON_NET_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/net/handshake_layer.h"

struct net_tls;

/* The contents of a keystore or truststore, in PEM or PKCS 12 format. */
struct net_tls_store {
    const char *name; /* the store's name for error messages; NULL if none is configured */
    const void *data;
    size_t size;
    const char *password; /* password of the PKCS 12 store or PEM key, or NULL */
};

struct net_tls_options {
    struct net_tls_store truststore; /* trusted CAs; defaults to the system's */
    struct net_tls_store keystore;   /* optional client certificate, chain and private key */
    bool skip_hostname_verification; /* disables host name verification */
    bool require_tls13;
};

/* Creates a TLS context that connections can share. The options are not retained. Returns
 * ERR_INVALID if a store cannot be loaded, with a message that names the store. */
enum err net_tls_new(const struct net_tls_options *options, struct net_tls **out,
                     struct err_text *text);
/* Frees the TLS context. All connections that use it must be closed first. `tls` may be NULL. */
void net_tls_free(struct net_tls *tls);

/* Creates the TLS layer for one connection to `host`, a host name or IP address. */
struct net_layer *net_tls_layer(const struct net_tls *tls, const char *host);

#endif
