/* Both sides of the SASL mechanism GSSAPI (RFC 4752), with MIT Kerberos. As in Kafka, no security
 * layer is negotiated, so only TLS protects the data.
 *
 * The library reads krb5.conf and keytabs itself, and a client's first step may wait for the KDC or
 * for DNS, so steps must not run on an event loop. A session may move between threads. Error
 * messages name the principal, the keytab and the remedy, and contain no key. */
#pragma once

#include "common/sasl/kerberos_login.h"

struct kerberos_session;

/* Makes the library read the file that -Djava.security.krb5.conf names in KAFKA_OPTS, unless
 * KRB5_CONFIG is set. It changes the environment, so call it before any thread starts. */
void kerberos_apply_java_options(void);
/* Checks that the login's keytab is readable and has a key of its principal. Contacts no KDC. */
enum err kerberos_check_keytab(const struct kerberos_login *login, struct err_text *text);

/* Creates a client's session with the service at `host`. The arguments are copied, and nothing is
 * read yet. Tickets from a keytab are shared in this process's memory, and are replaced by the
 * first session after half of their lifetime. With `wants_new_tickets`, the session gets its own.
 */
struct kerberos_session *kerberos_client_new(const struct kerberos_login *login, const char *host,
                                             bool wants_new_tickets);
/* Creates a server's session, which reads the login's keytab anew. `replay_cache` is a name such as
 * "file2:PATH", or NULL for the library's default. */
struct kerberos_session *kerberos_server_new(const struct kerberos_login *login,
                                             const char *replay_cache);
void kerberos_session_free(struct kerberos_session *session); /* Accepts NULL. */

enum kerberos_step {
    KERBEROS_SEND, /* The reply, which may be empty, must be sent. */
    KERBEROS_DONE,
    KERBEROS_FAILED,
    /* A server's failure that a new connection may avoid. Source: Kafka's KerberosError. */
    KERBEROS_FAILED_FOR_NOW
};

/* Processes the peer's message, which is empty in a client's first step, and appends the reply. */
enum kerberos_step kerberos_session_step(struct kerberos_session *session, struct slice message,
                                         struct bytes *reply, struct err_text *why);

/* These are for a server, and the session owns the results. The client's principal, such as
 * "alice@EXAMPLE.COM", is NULL until its ticket is accepted. The realm is "" if there is none. */
const char *kerberos_session_client(const struct kerberos_session *session);
const char *kerberos_session_default_realm(struct kerberos_session *session);
