#include "common/sasl/mechanism.h"

#include <string.h>

static const char *const names[SASL_MECHANISMS] = {
    [SASL_UNSUPPORTED] = "none",
    [SASL_SCRAM_SHA_256] = "SCRAM-SHA-256",
    [SASL_SCRAM_SHA_512] = "SCRAM-SHA-512",
    [SASL_PLAIN] = "PLAIN",
    [SASL_OAUTHBEARER] = "OAUTHBEARER",
};

enum sasl_mechanism sasl_mechanism_of(const char *name)
{
    for (enum sasl_mechanism mechanism = 0; mechanism < SASL_MECHANISMS; mechanism++) {
        if (strcmp(name, names[mechanism]) == 0) {
            return mechanism;
        }
    }
    return SASL_UNSUPPORTED;
}

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    return names[mechanism];
}

enum jaas_module sasl_mechanism_module(enum sasl_mechanism mechanism)
{
    return mechanism == SASL_PLAIN         ? JAAS_PLAIN
           : mechanism == SASL_OAUTHBEARER ? JAAS_OAUTHBEARER
                                           : JAAS_SCRAM;
}
