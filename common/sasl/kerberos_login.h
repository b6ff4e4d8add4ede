/* The options of Java's Krb5LoginModule that name the principal and its credentials. The
 * others concern Java's own handling of tickets, and have no effect. */
#pragma once

#include "common/sasl/jaas.h"

#define KERBEROS_KEYTAB_OPTIONS "useKeyTab=true keyTab=\"PATH\" principal=\"kafka/HOST@REALM\""

/* The struct does not own its strings, and each may be NULL. */
struct kerberos_login {
    bool uses_keytab;         /* If false, the tickets come from a ticket cache. */
    const char *principal;    /* NULL selects the ticket cache's principal. */
    const char *keytab;       /* Set if uses_keytab is, and so is `principal`. */
    const char *ticket_cache; /* NULL selects the user's default cache. */
    const char *service;      /* The first component of the brokers' principals. */
};

/* Reads a Krb5LoginModule entry, or an empty `jaas`, which selects the default ticket cache.
 * `service` is the value of sasl.kerberos.service.name, or NULL. The result borrows from both.
 * Returns ERR_INVALID if the options are incomplete, or if `needs_service` and there is none.
 * Otherwise it loads the Kerberos library, and returns the result of sasl_mechanism_load(). */
enum err kerberos_login_read(const struct jaas *jaas, const char *service, bool needs_service,
                             struct kerberos_login *out, struct err_text *text);
struct kerberos_login kerberos_login_copy(const struct kerberos_login *login, struct arena *arena);
bool kerberos_login_equal(const struct kerberos_login *a, const struct kerberos_login *b);
