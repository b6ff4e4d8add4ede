/* The users of PLAIN, for protocols other than SASL. */
#pragma once

#include "common/sasl/jaas.h"

/* Returns NULL if `users` has the option user_USER="PASSWORD", or its hash.
 * Otherwise returns a static cause for the log, which the client must not see. The comparison takes
 * constant time. Thread-safe. */
const char *sasl_plain_check(const struct jaas *users, const char *user, const char *password);
