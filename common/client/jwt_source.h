/* Produces the JWTs that a client makes or holds itself: the assertion that it presents to a token
 * endpoint (RFC 7523, KIP-1139), or the unsecured token of a development cluster (KIP-255). */
#pragma once

#include "common/sasl/jaas.h"

struct jwt_source;

/* The source of the sasl.oauthbearer.* settings. */
struct oauth_settings {
    const struct settings *values;
    /* Returns the name under which a setting applies, such as one with a listener's prefix. If this
     * is NULL, the plain names are used. */
    const char *(*key_of)(const void *ctx, const char *name);
    const void *ctx;
    const char *socks5;  /* The proxy for the token endpoint, or NULL. */
    bool encodes_header; /* sasl.oauthbearer.header.urlencode, which only clients have */
};

#define OAUTH_SETTING(getter, s, name)                                                             \
    getter((s)->values, (s)->key_of != NULL ? (s)->key_of((s)->ctx, name) : (name))

/* The constructors retain no argument. On failure they return NULL and set `text`. */

/* The file is read again for every token. */
struct jwt_source *jwt_source_of_file(const char *path);
/* Uses the sasl.oauthbearer.assertion.* settings. */
struct jwt_source *jwt_source_of_assertion(const struct oauth_settings *s, struct err_text *text);
/* Uses the unsecuredLogin* options. */
struct jwt_source *jwt_source_of_unsecured(const struct jaas *jaas, struct err_text *text);
void jwt_source_free(struct jwt_source *source); /* Accepts NULL. */

/* Returns a token to free with password_free(), or NULL with a message in `text`. Any thread may
 * call it, but only one at a time. */
char *jwt_source_next(struct jwt_source *source, struct err_text *text);

/* Returns a copy of a bearer token (RFC 6750) without trailing white space, or NULL if `text` is
 * none. */
char *jwt_copy_token(const char *text);
