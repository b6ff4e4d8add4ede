/* tls: TLS 1.2 and 1.3 as a layer of a connection, client side.
 *
 * The other side's certificate must lead to a trusted authority,
 * be valid today and hold the name that was asked for. Why one was refused is said in words that
 * name the certificate and what to do, by Kafka's names of settings. */
#ifndef COMMON_NET_TLS_H
#define COMMON_NET_TLS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "common/base/err.h"
#include "common/net/layer.h"

struct net_tls;

/* Certificates and keys as they are in a file: PEM or PKCS 12. */
struct net_tls_store {
    const char *name; /* in messages; NULL: there is no store */
    const void *data;
    size_t size;
    const char *password; /* of the store, or of the PEM's key; NULL: none */
};

struct net_tls_options {
    struct net_tls_store trusted; /* authorities; none: those of the system */
    struct net_tls_store own;     /* our certificate, its chain and its key; none: we have none */
    bool any_name;                /* the certificate may be anybody's whom an authority knows */
    bool not_below_13;
};

/* What connections to one cluster share; the options are not kept. ERR_INVALID with text that names
 * the store and what is wrong with it. */
enum err net_tls_new(const struct net_tls_options *options, struct net_tls **out,
                     struct err_text *text);
/* After its layers. NULL is allowed. */
void net_tls_free(struct net_tls *tls);

/* For a connection to `host`, a name or a numeric address. */
struct net_layer *net_tls_layer(const struct net_tls *tls, const char *host);

#endif
