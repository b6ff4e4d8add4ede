#include "common/sasl/mechanism.h"

#include "common/libraries/libraries.h"
#include "common/sasl/kerberos_login.h"

#define KAFKA_SECURITY "org.apache.kafka.common.security."
#define PASSWORD_LOGIN "username=\"NAME\" password=\"PASSWORD\""

const struct sasl_mechanism_info sasl_mechanisms[SASL_MECHANISMS] = {
    [SASL_UNSUPPORTED] = {.name = "none", .module = JAAS_SCRAM},
    [SASL_SCRAM_SHA_256] = {"SCRAM-SHA-256", JAAS_SCRAM, KAFKA_SECURITY "scram.ScramLoginModule",
                            PASSWORD_LOGIN},
    [SASL_SCRAM_SHA_512] = {"SCRAM-SHA-512", JAAS_SCRAM, KAFKA_SECURITY "scram.ScramLoginModule",
                            PASSWORD_LOGIN},
    [SASL_PLAIN] = {"PLAIN", JAAS_PLAIN, KAFKA_SECURITY "plain.PlainLoginModule", PASSWORD_LOGIN},
    [SASL_OAUTHBEARER] = {"OAUTHBEARER", JAAS_OAUTHBEARER,
                          KAFKA_SECURITY "oauthbearer.OAuthBearerLoginModule", NULL},
    [SASL_GSSAPI] = {"GSSAPI", JAAS_KERBEROS, "com.sun.security.auth.module.Krb5LoginModule",
                     KERBEROS_KEYTAB_OPTIONS},
};

enum sasl_mechanism sasl_mechanism_of(const char *name)
{
    int at = FIND_INDEX(i, SASL_MECHANISMS, strcmp(name, sasl_mechanisms[i].name) == 0);
    return at >= 0 ? (enum sasl_mechanism)at : SASL_UNSUPPORTED;
}

const char *sasl_mechanism_name(enum sasl_mechanism mechanism)
{
    return sasl_mechanisms[mechanism].name;
}

enum err sasl_mechanism_load(enum sasl_mechanism mechanism, struct err_text *text)
{
    if (mechanism == SASL_OAUTHBEARER) {
        RETURN_IF_ERROR(library_load(&library_jose, "OAUTHBEARER", text));
        return library_load(&library_curl, "OAUTHBEARER", text);
    }
    return mechanism == SASL_GSSAPI ? library_load(&library_gssapi, "GSSAPI (Kerberos)", text)
                                    : ERR_NONE;
}
