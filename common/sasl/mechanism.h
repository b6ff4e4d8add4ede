/* The SASL mechanisms that Barnabas implements. */
#pragma once

#include "common/sasl/jaas.h"

/* The values of the SCRAM mechanisms are their codes in requests and metadata (KIP-554). */
enum sasl_mechanism {
    SASL_UNSUPPORTED = 0,
    SASL_SCRAM_SHA_256 = 1,
    SASL_SCRAM_SHA_512 = 2,
    SASL_PLAIN,
    SASL_OAUTHBEARER,
    SASL_GSSAPI,
    SASL_MECHANISMS
};

#define SASL_MECHANISM_NAMES "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER or GSSAPI"

struct sasl_mechanism_info {
    const char *name;
    enum jaas_module module;
    const char *module_class; /* the login module's full name, for messages */
    /* An example of the JAAS options with which a node logs in, or NULL if it needs none. */
    const char *node_options;
};

extern const struct sasl_mechanism_info sasl_mechanisms[SASL_MECHANISMS];

/* Looks up a mechanism by its case-sensitive name, such as "SCRAM-SHA-256". */
enum sasl_mechanism sasl_mechanism_of(const char *name);
const char *sasl_mechanism_name(enum sasl_mechanism mechanism);
/* Loads the libraries that the mechanism needs, if any. Returns an error of library_load(). */
enum err sasl_mechanism_load(enum sasl_mechanism mechanism, struct err_text *text);
