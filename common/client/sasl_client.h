/* Client credentials for SASL PLAIN (RFC 4616), SCRAM-SHA-256 and SCRAM-SHA-512 (RFC 5802, RFC
 * 7677), OAUTHBEARER (RFC 7628) and GSSAPI (RFC 4752).
 *
 * As in Kafka, user names and passwords are UTF-8 and are not normalised. The password never
 * appears in error messages and is erased from memory when the credentials are freed. */
#pragma once

#include "common/client/sasl.h"
#include "common/sasl/kerberos_login.h"

/* The accepted range of SCRAM iterations. Fewer would make a captured proof cheap to crack, and
 * more would let a broker stall the client. Kafka allows 4096 to 16384. */
enum { CLIENT_SCRAM_MIN_ITERATIONS = 4096, CLIENT_SCRAM_MAX_ITERATIONS = 200000 };

struct client_credentials;

struct client_credentials_options {
    const char *mechanism;
    const char *user;     /* With OAUTHBEARER, the name appears only in error messages. */
    const char *password; /* With OAUTHBEARER, this is the bearer token. */
    void (*random)(void *ctx, uint8_t *to, size_t size); /* secure random source for SCRAM nonces */
    void *random_ctx;
    bool
        is_token; /* With SCRAM, `user` and `password` are the id and HMAC of a delegation token. */
    struct kerberos_login kerberos; /* With GSSAPI, this replaces `user` and `password`. */
};

/* Copies the credentials. Returns ERR_INVALID for an unsupported mechanism or an empty user name or
 * password. */
enum err client_credentials_new(const struct client_credentials_options *options,
                                struct client_credentials **out, struct err_text *text);
/* Replaces the password or token for later logins and re-authentications. The owner of an OAuth
 * token calls this with a new token well before the old one expires. */
void client_credentials_set_password(struct client_credentials *l, const char *password);
/* Returns true if `l` is not NULL and was created from equal options. */
bool client_credentials_match(const struct client_credentials *l,
                              const struct client_credentials_options *options);
/* Frees the credentials, after all sessions that use them have been freed. `l` may be NULL. */
void client_credentials_free(struct client_credentials *l);
/* Creates the SASL session for one connection to `host`. The caller owns the session. */
struct client_sasl *client_sasl_start(struct client_credentials *l, const char *host);
