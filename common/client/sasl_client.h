/* login: a user and his password, by SASL's PLAIN (RFC 4616), SCRAM-SHA-256 or SCRAM-SHA-512
 * (RFC 5802, 7677).
 *
 * As Kafka does, names and passwords are taken as they are, in UTF-8. The password is wiped when
 * the login is freed, and no message holds it. */
#ifndef COMMON_CLIENT_SASL_CLIENT_H
#define COMMON_CLIENT_SASL_CLIENT_H

#include <stddef.h>
#include <stdint.h>

#include "common/client/sasl.h"

/* What a broker may ask us to compute: below the first a stolen proof is too cheap to break, above
 * the second it could stop us. Kafka allows 4096 to 16384. */
enum { CLIENT_SCRAM_MIN_ROUNDS = 4096, CLIENT_SCRAM_MAX_ROUNDS = 200000 };

struct client_login;

struct client_login_options {
    const char *mechanism;
    const char *user;
    const char *password;
    void (*random)(uint8_t *to, size_t size); /* not to be guessed */
};

/* Strings are copied. ERR_INVALID: no such mechanism, or a name or password that it cannot carry;
 */
enum err client_login_new(const struct client_login_options *options, struct client_login **out,
                          struct err_text *text);
/* After what it started. NULL is allowed. */
void client_login_free(struct client_login *l);
/* For one connection. */
struct client_sasl *client_login_start(struct client_login *l);

#endif
