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

struct net_tls {
    SSL_CTX *ctx;
    bool any_name;
    int server_verify_mode; /* OpenSSL's SSL_VERIFY flags for accepted connections */
};

/* Loads a keystore or a truststore into `ctx`. */
enum err net_tls_load(SSL_CTX *ctx, const struct net_tls_store *s, bool is_keystore,
                      struct err_text *text);

/* Explains why the current certificate of `store` failed verification for `host`. `host` is NULL
 * for the certificate of a client. */
void net_tls_describe_verify_error(X509_STORE_CTX *store, const char *host, struct err_text *why);
/* Explains an OpenSSL protocol error or alert, and returns the corresponding error code. */
enum err net_tls_describe_error(unsigned long error, bool has_client_cert, struct err_text *why);
/* Like net_tls_describe_error, for the server side of a connection. */
enum err net_tls_describe_server_error(unsigned long error, struct err_text *why);

/* `chain` may be NULL, and may include `leaf`. */
void net_tls_find_expiry(const X509 *leaf, const STACK_OF(X509) * chain,
                         struct net_tls_expiry *out);
/* Formats the common name, or the full distinguished name if there is no common name. */
void net_tls_format_name(const X509_NAME *name, char out[128]);
void net_tls_format_date(const ASN1_TIME *when, char out[32]);
/* Appends a distinguished name in the form that net_tls_peer_subject documents. */
void net_tls_append_subject(const X509_NAME *name, struct bytes *out);

#endif
