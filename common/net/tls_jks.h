/* Reads Java key stores and trust stores (JKS), which OpenSSL does not support. */
#ifndef COMMON_NET_TLS_JKS_H
#define COMMON_NET_TLS_JKS_H

#include <openssl/x509.h>

#include "common/net/tls.h"

/* Returns true if the store begins with the magic number of JKS or of its variant JCEKS. */
bool jks_has_magic(const struct net_tls_store *store);

/* Reads a keystore: appends the chain to `certificates`, leaf first, and sets *key. If `key` is
 * NULL, reads a truststore instead and appends the certificates that Java would trust.
 *
 * As in Java, the store's checksum is verified only if the store's password is given. Returns NULL,
 * or a static description of the problem. The caller frees the outputs in both cases. */
const char *jks_read(const struct net_tls_store *store, STACK_OF(X509) * certificates,
                     EVP_PKEY **key);

#endif
