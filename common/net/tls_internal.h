/* Private declarations of the TLS layer. */
#pragma once

#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include "common/net/tls.h"
#include "common/net/tls_store.h"

struct net_tls {
    SSL_CTX *ctx;
    STACK_OF(X509_CRL) * crls; /* NULL without revocation lists */
    bool any_name;
    bool has_truststore;
    bool allow_weak_certificates;
    int server_verify_mode; /* OpenSSL's SSL_VERIFY flags for accepted connections */
};

/* Moves the usable keys of a keystore into the context. Returns ERR_INVALID if there are none. */
enum err net_tls_use_keys(const struct net_tls *tls, struct tls_store *store,
                          struct err_text *text);

/* Returns true, and says so in `why`, if a CA's list has a lower number in `next`. */
bool net_tls_has_older_crl(const struct net_tls *current, const struct net_tls *next,
                           struct err_text *why);
/* Returns true, and says so in `why`, which may be NULL, if a list revokes the certificate. */
bool net_tls_is_revoked(const struct net_tls *tls, X509 *certificate, struct err_text *why);

/* Decides on the current certificate of `store` in a verification callback, given OpenSSL's
 * verdict, and sets the error of `store` accordingly. `host` is NULL for the chain of a client. */
bool net_tls_review_certificate(const struct net_tls *tls, X509_STORE_CTX *store, bool verified,
                                const char *host);
/* Checks the key and the signature algorithm. `allow_weak` admits what Java does: SHA-1, and RSA
 * and DSA keys from 1024 bits. `why` may be NULL. */
bool net_tls_is_strong_enough(X509 *certificate, bool allow_weak, struct err_text *why);
/* Returns true if the certificate names `host` with a wildcard that only Java accepts. */
bool net_tls_matches_wildcard(const X509 *certificate, const char *host);
/* `usage` is XKU_SSL_SERVER or XKU_SSL_CLIENT. */
bool net_tls_has_usage(X509 *certificate, uint32_t usage);
bool net_tls_is_rsa_or_dsa(const EVP_PKEY *key);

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
/* Returns the key for a server with the same truststore. The context must have a keystore. */
const struct tls_key *net_tls_client_key(const struct net_tls *tls);
