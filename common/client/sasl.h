/* sasl: what a connection wants of a SASL mechanism (RFC 4422). sasl_client.h has the mechanisms. */
#ifndef COMMON_CLIENT_SASL_H
#define COMMON_CLIENT_SASL_H

#include "common/base/buf.h"
#include "common/base/err.h"

enum client_sasl_step { CLIENT_SASL_SEND, CLIENT_SASL_DONE, CLIENT_SASL_FAILED };

/* One at work, for one connection. */
struct client_sasl {
    const char *mechanism; /* "SCRAM-SHA-512" */
    const char *user;      /* in messages */
    /* What to do after the broker said `challenge`, which is empty at first: send `answer`; or it
     * is done, and the broker has proved what the mechanism has it prove; or `why`. */
    enum client_sasl_step (*step)(struct client_sasl *s, struct slice challenge,
                                  struct bytes *answer, struct err_text *why);
    void (*free)(struct client_sasl *s);
};

#endif
