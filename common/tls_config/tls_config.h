/* Reads Kafka's ssl.* settings, which mean the same for a broker's listener and for a client.
 * net_tls_open() loads the result. Source: KIP-651; Kafka's DefaultSslEngineFactory. */
#pragma once

#include "common/base/prelude.h"

/* A keystore or truststore. At most one of `path` and `pem` is set. Any field may be NULL. */
struct tls_config_store {
    const char *path; /* A PEM, PKCS 12, JKS or JCEKS file. */
    const char *pem;
    const char *password;
};

struct tls_config {
    struct tls_config_store keystore;
    struct tls_config_store truststore;
    const char *key_password;  /* NULL if the key has the store's password. */
    const char *cipher_suites; /* Comma-separated IANA names, or NULL for the defaults. */
    bool enable_tls12;
    bool enable_tls13;
    bool verify_host_name;
    bool allow_weak_certificates;
    /* Only a server has the rest. tls_config_read() zeroes it. */
    const char *crl_path; /* A file of certificate revocation lists, or NULL. */
    bool request_client_certificate;
    bool require_client_certificate;
    bool truststore_may_be_empty;
};

bool tls_config_has_store(const struct tls_config_store *store);

/* Returns the text of a setting such as "ssl.key.password", or NULL. Empty text counts as NULL. */
typedef const char *(*tls_config_lookup)(const void *ctx, const char *name);
/* A lookup in a `struct settings`. Returns NULL for an unknown name. */
const char *tls_config_find_setting(const void *settings, const char *name);

/* Fills `out`, whose strings are borrowed from the lookup or allocated in `arena`. TLS versions
 * before 1.2 are never enabled. Returns ERR_INVALID if settings contradict each other. */
enum err tls_config_read(tls_config_lookup lookup, const void *ctx, struct arena *arena,
                         struct tls_config *out, struct err_text *text);
