/* The server side of PLAIN (RFC 4616), SCRAM (RFC 5802) and OAUTHBEARER (RFC 7628). The mechanisms
 * perform no I/O; broker/connections/client_authentication.c carries their messages. */
#ifndef BROKER_SECURITY_SASL_SERVER_H
#define BROKER_SECURITY_SASL_SERVER_H

#include "broker/metadata/image.h"
#include "broker/security/jwt.h"

enum { SASL_NONCE_BYTES = 24 };

/* What a client's message is checked against. It is borrowed for one step, so a credential that is
 * deleted during an exchange is no longer accepted. */
struct sasl_context {
    struct jaas plain_users;         /* options of the form user_NAME="PASSWORD" */
    const struct image *image;       /* holds the SCRAM credentials */
    uint8_t nonce[SASL_NONCE_BYTES]; /* fresh output of a cryptographic random generator */
    struct oauth_config oauth;
    const struct jwks *keys; /* may be NULL */
    int64_t wall_ms;
};

/* One authentication. Zero-initialise it and set `mechanism`. The other public fields are results.
 */
struct sasl_exchange {
    enum sasl_mechanism mechanism;
    struct bytes reply;  /* the message for the client, which may be empty */
    char *user;          /* the user name, or NULL; it is proven only by SASL_SUCCESS */
    int64_t lifetime_ms; /* the time until the credential expires, or 0 if it does not */
    struct err_text why; /* the cause of a failure, for the log; it contains no secret */
    bool may_disclose;   /* `why` reveals nothing about the users, so the client may see it. */
    /* The remaining fields are private to SCRAM. */
    struct bytes auth_message;
    struct bytes channel_binding;
    struct bytes nonce;
    size_t client_nonce_size;
};

enum sasl_outcome {
    SASL_CONTINUE,
    SASL_SUCCESS,
    /* If `reply` is not empty, the client must acknowledge it before it is told of the failure. */
    SASL_FAILURE,
    /* This is a failure, unless the caller repeats the step with a newer key set. */
    SASL_UNKNOWN_KEY
};

/* Processes a client's message. After SASL_SUCCESS or SASL_FAILURE the exchange is over. */
enum sasl_outcome sasl_exchange_step(struct sasl_exchange *exchange,
                                     const struct sasl_context *context, struct slice message);
/* Frees the exchange's memory and zeroes it. */
void sasl_exchange_clear(struct sasl_exchange *exchange);

#endif
