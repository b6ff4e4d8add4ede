/* Private declarations of the TLS layer. */
#ifndef COMMON_NET_TLS_INTERNAL_H
#define COMMON_NET_TLS_INTERNAL_H

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "common/net/tls.h"

enum { TLS_MAX_STORE_BYTES = 16 << 20 };

/* Loads a keystore or a truststore into `ctx`. */
enum err net_tls_load(SSL_CTX *ctx, const struct net_tls_store *s, bool is_keystore,
                      struct err_text *text);

/* Explains why the current certificate of `store` failed verification for `host`. */
void net_tls_describe_verify_error(X509_STORE_CTX *store, const char *host, struct err_text *why);
/* Explains an OpenSSL protocol error or alert, and returns the corresponding error code. */
enum err net_tls_describe_error(unsigned long error, bool has_client_cert, struct err_text *why);

#endif
