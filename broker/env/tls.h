/* TLS for the connections of env.h.
 *
 * A TLS context holds the certificates and options of one listener name. It serves both the
 * connections that this listener accepts and those that the node opens to the same listener of
 * other nodes. Encryption is invisible above env, and the simulator does not implement it. */
#ifndef BROKER_ENV_TLS_H
#define BROKER_ENV_TLS_H

#include "broker/env/env.h"

/* A keystore or truststore. At most one of `path` and `pem` is set. Any field may be NULL. */
struct env_tls_store {
    const char *path; /* A PEM or PKCS 12 file. */
    const char *pem;
    const char *password; /* The password of a PKCS 12 file. */
};

/* The fields are named after Kafka's ssl.* settings. The functions below copy the strings. */
struct env_tls_config {
    const char *listener;
    struct env_tls_store keystore;
    struct env_tls_store truststore;
    const char *key_password;  /* The password of a PEM or JKS key, or NULL. */
    const char *cipher_suites; /* Comma-separated IANA names, or "" for the defaults. */
    bool enable_tls12;
    bool enable_tls13;
    bool request_client_certificate;
    bool require_client_certificate;
    bool verify_host_name;
    bool allow_dn_changes;
    bool allow_san_changes;
    bool connects_nodes; /* Nodes use this listener, so they must keep trusting its certificate. */
};

/* Creates or replaces a TLS context. This call blocks, so use it only during startup. Returns
 * ERR_STALE if the certificate is outside its validity period; such a context is installed only if
 * the listener has none yet. After other errors nothing changes. From then on, env logs a daily
 * warning while the certificate is near its expiry. */
enum err env_tls_load(struct env *env, const struct env_tls_config *config, struct err_text *text);
/* Replaces a loaded context in the background, and logs the result. Established connections are not
 * affected. If the new stores are unusable, the old context stays in use. */
void env_tls_reload(struct env *env, const struct env_tls_config *config);
/* Receives the reason why new stores are unusable, or NULL. The text is valid during the call. */
typedef void (*env_tls_checked)(void *ctx, const char *failure);
/* Finds out whether env_tls_reload() would succeed, and changes nothing. `done` is called exactly
 * once, from a later event-loop callback. */
void env_tls_check(struct env *env, const struct env_tls_config *config, env_tls_checked done,
                   void *ctx);

/* Secures a connection with the context of `listener`, which must have been loaded. Call this right
 * after env_connect() or in the `accepted` callback. The handshake runs on a worker thread, and
 * ends with the `connected` or `closed` callback within eight seconds. `host` is the name to expect
 * in the server's certificate, or NULL for an accepted connection. */
void env_tls_start(struct env *env, env_conn conn, const char *listener, const char *host);
/* Appends the distinguished name in the peer's verified certificate to `out`, in RFC 2253 form and
 * NUL-terminated. Returns false if the peer sent no certificate. Call this from `connected`. */
bool env_tls_peer_subject(struct env *env, env_conn conn, struct bytes *out);

struct env_tls_ops {
    enum err (*load)(struct env *env, const struct env_tls_config *config, struct err_text *text);
    /* Only checks the stores if `checked` is not NULL. */
    void (*reload)(struct env *env, const struct env_tls_config *config, env_tls_checked checked,
                   void *ctx);
    void (*start)(struct env *env, env_conn conn, const char *listener, const char *host);
    bool (*peer_subject)(struct env *env, env_conn conn, struct bytes *out);
};

#endif
