/* What the files of tls share. Not for others. */
#ifndef COMMON_NET_TLS_INTERNAL_H
#define COMMON_NET_TLS_INTERNAL_H

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/pkcs12.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "common/net/tls.h"

enum { TLS_MAX_STORE_BYTES = 16 << 20 };

/* tls_keystore.c: puts what the store holds into the context. */
enum err net_tls_load(SSL_CTX *ctx, const struct net_tls_store *s, bool own, struct err_text *text);

/* tls_errors.c */

/* Why the certificate under examination is refused when `host` was asked for. */
void net_tls_refusal(X509_STORE_CTX *store, const char *host, struct err_text *why);
/* Why the other side ended it, or what it speaks instead; `has_own`: we have a certificate. */
enum err net_tls_trouble(unsigned long error, bool has_own, struct err_text *why);

#endif
