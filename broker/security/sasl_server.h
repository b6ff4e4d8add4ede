/* The server side of the SASL mechanisms. Each is a row of the table in sasl_server.c, and no other
 * file tests which one is in use. The caller carries their messages and runs their slow work. */
#pragma once

#include "common/sasl/mechanism.h"

enum { SASL_NONCE_BYTES = 24 };

/* What a client's message is checked against. It is borrowed for one step, so a credential that is
 * deleted during an exchange is no longer accepted. */
struct sasl_context {
    const struct broker_settings *settings;
    const char *listener;
    const struct image *image;       /* holds the SCRAM credentials and the tokens */
    const struct jwks *keys;         /* the listener's OAuth signing keys, or NULL */
    uint8_t nonce[SASL_NONCE_BYTES]; /* fresh output of a cryptographic random generator */
    int64_t wall_ms;      /* For OAuth tokens, whose times come from outside the cluster. */
    int64_t timestamp_ms; /* env_retention_start_ms(), for delegation tokens. */
};

/* One authentication. Zero-initialise it and set `mechanism`. The other public fields are results.
 * It may be moved between two calls. */
struct sasl_exchange {
    enum sasl_mechanism mechanism;
    struct bytes reply;    /* the message for the client, which may be empty */
    bool lacks_reply;      /* There is no last message, not even an empty one. */
    char *user;            /* the user name, or NULL; it is proven only by SASL_SUCCESS */
    bool is_user_unknown;  /* `user` matches no credential, so it may be a misplaced password. */
    int64_t lifetime_ms;   /* the time until the credential expires, or 0 if it does not */
    bool is_from_token;    /* The credential was a delegation token of `user`. */
    bool is_recovery;      /* The credential was a recovery password, which needs no certificate. */
    char *token_requester; /* the principal that created that token, or NULL */
    struct err_text why;   /* the cause of a failure, for the log; it contains no secret */
    bool may_disclose;     /* `why` reveals nothing about the users, so the client may see it. */
    void *state;           /* private to the mechanism */
};

enum sasl_outcome {
    SASL_CONTINUE,
    SASL_SUCCESS,
    /* If `reply` is not empty, the client must acknowledge it before it is told of the failure. */
    SASL_FAILURE,
    /* The connection is to be closed without an error, which most clients would not retry. */
    SASL_TRANSIENT_FAILURE,
    /* This is a failure, unless the caller repeats the step with a newer key set. */
    SASL_UNKNOWN_KEY,
    /* The caller runs sasl_exchange_work(), and then repeats the step with the same message. */
    SASL_NEEDS_WORKER
};

/* Processes a client's message, without blocking. After SASL_SUCCESS or SASL_FAILURE the exchange
 * is over. */
enum sasl_outcome sasl_exchange_step(struct sasl_exchange *exchange,
                                     const struct sasl_context *context, struct slice message);
/* Does the part of a step that takes milliseconds or reads files. It uses only the exchange, so it
 * may run on any thread. */
void sasl_exchange_work(struct sasl_exchange *exchange);
/* Frees the exchange's memory and zeroes it. */
void sasl_exchange_clear(struct sasl_exchange *exchange);

/* Checks that each keytab in the settings has the key of its principal. It reads the files, so it
 * is only for startup and --check-config. */
enum err sasl_check_keytabs(const struct broker_settings *settings, struct err_text *text);
