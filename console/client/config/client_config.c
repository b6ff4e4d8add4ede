#include "console/client/config/client_config.h"

#include "console/client/config/iam_login.h"

#define ROW(name_, type_, default_, choices_, flags_, doc_)                                        \
    {                                                                                              \
        .name = (name_), .type = (type_), .default_text = (default_), .choices = (choices_),       \
        .unit = "", .flags = (flags_), .doc = (doc_)                                               \
    }
#define TEXT(name_, doc_)   ROW(name_, SETTING_STRING, NULL, NULL, 0, doc_)
#define SECRET(name_, doc_) ROW(name_, SETTING_PASSWORD, NULL, NULL, 0, doc_)
#define SECONDS(name_, default_, doc_)                                                             \
    {                                                                                              \
        .name = (name_), .type = SETTING_INT, .default_text = (default_), .max = 86400,            \
        .unit = "seconds", .doc = (doc_)                                                           \
    }
#define LIMIT(name_, default_, min_, max_, doc_)                                                   \
    {                                                                                              \
        .name = (name_), .type = SETTING_INT, .default_text = (default_), .min = (min_),           \
        .max = (max_), .unit = "", .flags = SETTING_BARNABAS_ONLY, .doc = (doc_)                   \
    }
/* Selects a part of the Java client. The values that mean what the console does are accepted. */
#define JAVA(name_, accepted_, remedy_)                                                            \
    {                                                                                              \
        .name = (name_), .type = SETTING_STRING, .choices = "|" accepted_, .unit = "",             \
        .effect = EFFECT_IGNORED, .unsupported_reason = (remedy_), .flags = SETTING_ANY_CASE       \
    }

#define SECURITY "org.apache.kafka.common.security."
#define OAUTH    SECURITY "oauthbearer."
#define NO_LOGIN_PLUGINS                                                                           \
    "the console cannot load Java classes; remove it, and log in with PLAIN, SCRAM, Kerberos, a "  \
    "certificate or sasl.oauthbearer.token.endpoint.url"
#define NO_TLS_PLUGINS "the console uses OpenSSL and cannot load Java classes; remove it"
#define STORE_TYPE(name_)                                                                          \
    JAVA(name_, "PEM|PKCS12|JKS|JCEKS",                                                            \
         "convert the store to PKCS12 with `keytool -importkeystore`")

static const struct setting_def own_defs[] = {
    ROW("command.config", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "path of a Kafka client properties file"),
    ROW("map", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "addresses to connect to instead of those that brokers advertise, written as "
        "ADVERTISED=REACHABLE, where each side is HOST or HOST:PORT"),
    ROW("protected", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "require the user to confirm every change by typing the cluster's name (its section name "
        "in console.ini)"),
    ROW("read.only", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "reject all changes to the cluster"),
    ROW("colour", SETTING_STRING, NULL, "blue|cyan|green|purple", SETTING_BARNABAS_ONLY,
        "the colour of the title bar, by which to recognize this cluster; amber and red are "
        "reserved for problems"),
    ROW("cluster.id", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "the id by which protected and read.only recognize this cluster at other addresses; by "
        "default the console asks bootstrap.servers for it"),
    ROW("standard.apis", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "poll only with Kafka's APIs, even if the brokers have DescribeStatistics"),
    ROW("password.file", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "a file whose first line is the password of the user in sasl.jaas.config"),
    {.name = "certificate.warning.days",
     .type = SETTING_INT,
     .default_text = "30",
     .max = 3650,
     .unit = "",
     .flags = SETTING_BARNABAS_ONLY,
     .doc = "report a health warning this many days before a TLS certificate expires"},
    ROW("socks5", SETTING_STRING, NULL, NULL, SETTING_BARNABAS_ONLY,
        "HOST:PORT of a SOCKS5 proxy, such as ssh -D; the proxy resolves host names"),

    ROW("bootstrap.servers", SETTING_LIST, NULL, NULL, 0,
        "broker addresses for the initial connection"),
    ROW("bootstrap.controllers", SETTING_LIST, NULL, NULL, 0,
        "controller addresses, used if bootstrap.servers is not set"),
    ROW("security.protocol", SETTING_STRING, "PLAINTEXT", "PLAINTEXT|SSL|SASL_PLAINTEXT|SASL_SSL",
        SETTING_ANY_CASE, "protocol used to connect to brokers"),
    ROW("sasl.mechanism", SETTING_STRING, "GSSAPI", NULL, 0,
        "PLAIN, SCRAM-SHA-256, SCRAM-SHA-512, OAUTHBEARER, AWS_MSK_IAM or GSSAPI (Kerberos)"),
    TEXT("sasl.kerberos.service.name",
         "the first part of the brokers' Kerberos principals, such as kafka"),
    ROW("sasl.jaas.config", SETTING_PASSWORD, NULL, NULL, 0,
        "JAAS login: MODULE required username=\"NAME\" password=\"...\"; the password is optional"),
    ROW("sasl.oauthbearer.token.endpoint.url", SETTING_STRING, NULL, NULL, 0,
        "the OAuth token endpoint, or file:/PATH for a file that holds a token"),
    ROW("sasl.oauthbearer.client.credentials.client.id", SETTING_STRING, NULL, NULL, 0,
        "client id for the token endpoint; overrides the JAAS option clientId"),
    ROW("sasl.oauthbearer.client.credentials.client.secret", SETTING_PASSWORD, NULL, NULL, 0,
        "client secret for the token endpoint; overrides the JAAS option clientSecret"),
    ROW("sasl.oauthbearer.scope", SETTING_STRING, NULL, NULL, 0,
        "the scope to request; overrides the JAAS option scope"),
    ROW("sasl.oauthbearer.header.urlencode", SETTING_BOOL, "false", NULL, 0,
        "URL-encode the client id and secret before sending them"),
    TEXT("sasl.oauthbearer.assertion.file",
         "a file that holds a signed assertion, which replaces the client secret"),
    TEXT("sasl.oauthbearer.assertion.private.key.file",
         "a PEM key with which the console signs assertions itself"),
    SECRET("sasl.oauthbearer.assertion.private.key.passphrase", "password of that key"),
    ROW("sasl.oauthbearer.assertion.algorithm", SETTING_STRING, "RS256", "RS256|ES256",
        SETTING_ANY_CASE, "RS256 or ES256"),
    TEXT("sasl.oauthbearer.assertion.claim.iss",
         "the assertion's issuer; if set, assertions replace the client secret"),
    TEXT("sasl.oauthbearer.assertion.claim.aud", "the assertion's audience"),
    TEXT("sasl.oauthbearer.assertion.claim.sub", "the assertion's subject"),
    SECONDS("sasl.oauthbearer.assertion.claim.exp.seconds", "300", "the assertion's lifetime"),
    SECONDS("sasl.oauthbearer.assertion.claim.nbf.seconds", "60",
            "how long before its creation the assertion is valid"),
    ROW("sasl.oauthbearer.assertion.claim.jti.include", SETTING_BOOL, "false", NULL, 0,
        "give each assertion a random id"),
    TEXT("sasl.oauthbearer.assertion.template.file",
         "a JSON file with more of the assertion's \"header\" and \"payload\""),
    {.name = "sasl.oauthbearer.jwt.retriever.class",
     .type = SETTING_STRING,
     .default_text = OAUTH "DefaultJwtRetriever",
     .choices = OAUTH "DefaultJwtRetriever|" OAUTH "ClientCredentialsJwtRetriever|" OAUTH
                      "FileJwtRetriever|" OAUTH "JwtBearerJwtRetriever",
     .unit = "",
     .unsupported_reason = NO_LOGIN_PLUGINS,
     .doc = "Kafka's JwtBearerJwtRetriever selects the jwt-bearer grant"},
    TEXT("ssl.truststore.location",
         "trusted CA certificates, as PEM, PKCS12 or JKS; defaults to the system trust store"),
    SECRET("ssl.truststore.password", "password of the PKCS12 or JKS file"),
    SECRET("ssl.truststore.certificates", "trusted CA certificates, as PEM text"),
    TEXT("ssl.keystore.location", "client certificate and private key, as PEM, PKCS12 or JKS"),
    SECRET("ssl.keystore.password", "password of the PKCS12 or JKS file"),
    SECRET("ssl.keystore.key", "the client's private key, as PEM text"),
    SECRET("ssl.keystore.certificate.chain", "the client's certificates, as PEM text"),
    SECRET("ssl.key.password", "password of the private key, if it is not the keystore's"),
    TEXT("ssl.crl.location", "revocation lists for the brokers' certificates, as in librdkafka"),
    {.name = "ssl.endpoint.identification.algorithm",
     .type = SETTING_STRING,
     .default_text = "https",
     .choices = "https|ldap|ldaps|",
     .unit = "",
     .unsupported_reason = "expected https or an empty value",
     .flags = SETTING_ANY_CASE,
     .doc = "https to verify the broker's host name, or empty to skip verification"},
    ROW("ssl.enabled.protocols", SETTING_LIST, "TLSv1.2,TLSv1.3",
        "TLSv1.3|TLSv1.2|TLSv1.1|TLSv1|SSLv3|SSLv2Hello", 0,
        "allowed TLS versions; those before TLSv1.2 are never used"),
    ROW("ssl.protocol", SETTING_STRING, "TLSv1.3", "TLSv1.3|TLSv1.2|TLSv1.1|TLSv1|TLS|SSLv3|SSL",
        SETTING_ANY_CASE, "TLSv1.2 prevents the use of TLSv1.3"),
    ROW("ssl.allow.weak.certificates", SETTING_BOOL, "false", NULL, SETTING_BARNABAS_ONLY,
        "accept certificates with SHA-1 signatures or 1024-bit RSA keys, as Java does"),
    ROW("ssl.cipher.suites", SETTING_LIST, NULL, NULL, 0,
        "allowed cipher suites, by their IANA names"),

    ROW("schema.registry.url", SETTING_LIST, NULL, NULL, 0,
        "http or https addresses of the schema registry with which to decode records"),
    ROW("schema.registry.ssl.truststore.location", SETTING_STRING, NULL, NULL, 0,
        "CA certificates for the schema registry; defaults to the system trust store"),
    ROW("basic.auth.user.info", SETTING_PASSWORD, NULL, NULL, 0,
        "USER:PASSWORD for the schema registry"),
    ROW("bearer.auth.token", SETTING_PASSWORD, NULL, NULL, 0,
        "bearer token for the schema registry"),
    SECRET("schema.registry.basic.auth.user.info", "overrides basic.auth.user.info"),
    SECRET("schema.registry.bearer.auth.token", "overrides bearer.auth.token"),
    ROW("protobuf.files", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        ".proto files or descriptor sets with which to decode Protobuf without a registry"),
    ROW("protobuf.import.paths", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "directories that hold the imports of the .proto files, besides their own directories"),
    ROW("protobuf.key.message", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "the message in the Protobuf files that keys hold, such as shop.OrderId"),
    ROW("protobuf.value.message", SETTING_LIST, NULL, NULL, SETTING_BARNABAS_ONLY,
        "the message in the Protobuf files that values hold, such as shop.Order, or "
        "orders=shop.Order for one topic"),
    LIMIT("jq.cpu.ms", "1000", 50, 600000,
          "CPU time that a jq expression gets for a record, and again for each MiB of it"),
    LIMIT("jq.memory.mib", "512", 1, 65536, "memory that a jq expression may use"),
    LIMIT("jq.output.mib", "16", 1, 256, "output that a jq expression may produce for a record"),

    TEXT("schema.registry.ssl.keystore.location",
         "client certificate and key for the schema registry"),
    SECRET("schema.registry.ssl.keystore.key", "private key for the schema registry, as PEM text"),
    SECRET("schema.registry.ssl.keystore.certificate.chain",
           "certificates of that key, as PEM text"),
    SECRET("schema.registry.ssl.truststore.certificates",
           "CA certificates for the schema registry, as PEM text"),
    SECRET("schema.registry.ssl.keystore.password", "password of the registry's keystore"),
    SECRET("schema.registry.ssl.key.password", "password of the private key for the registry"),
    SECRET("schema.registry.ssl.truststore.password", "password of the registry's truststore"),
    ROW("schema.registry.ssl.endpoint.identification.algorithm", SETTING_STRING, "https", "https|",
        SETTING_ANY_CASE,
        "https to verify the registry's host name, or empty to skip verification"),

    /* The format of a store is detected from its contents. */
    STORE_TYPE("ssl.keystore.type"),
    STORE_TYPE("ssl.truststore.type"),
    STORE_TYPE("schema.registry.ssl.keystore.type"),
    STORE_TYPE("schema.registry.ssl.truststore.type"),
    JAVA("sasl.client.callback.handler.class",
         SECURITY "authenticator.SaslClientCallbackHandler|" SECURITY
                  "kerberos.KerberosClientCallbackHandler|" OAUTH
                  "internals.OAuthBearerSaslClientCallbackHandler|"
                  "software.amazon.msk.auth.iam.IAMClientCallbackHandler|" IAM_OAUTH_HANDLER,
         NO_LOGIN_PLUGINS),
    JAVA("sasl.login.callback.handler.class",
         OAUTH "OAuthBearerLoginCallbackHandler|" OAUTH
               "secured.OAuthBearerLoginCallbackHandler|" OAUTH
               "internals.unsecured.OAuthBearerUnsecuredLoginCallbackHandler|" IAM_OAUTH_HANDLER,
         NO_LOGIN_PLUGINS),
    JAVA("sasl.login.class",
         SECURITY "authenticator.DefaultLogin|" SECURITY "kerberos.KerberosLogin|" OAUTH
                  "internals.OAuthBearerRefreshingLogin",
         NO_LOGIN_PLUGINS),
    JAVA("security.providers", "", NO_TLS_PLUGINS),
    JAVA("ssl.engine.factory.class", SECURITY "ssl.DefaultSslEngineFactory", NO_TLS_PLUGINS),
    JAVA("ssl.keymanager.algorithm", "SunX509|NewSunX509|PKIX", NO_TLS_PLUGINS),
    JAVA("ssl.provider", "SunJSSE", NO_TLS_PLUGINS),
    JAVA("ssl.trustmanager.algorithm", "PKIX|SunPKIX|SunX509|X509|X.509", NO_TLS_PLUGINS),
    {.name = NULL},
};

enum { MAX_PARTS = 8 };

static const struct setting_def *parts[MAX_PARTS + 1] = {own_defs};
static const struct client_settings *added[MAX_PARTS];
static size_t added_count;

void client_config_add(const struct client_settings *settings)
{
    ASSERT(added_count + 1 < MAX_PARTS);
    added[added_count++] = settings;
    parts[added_count] = settings->defs;
}

const struct setting_def *const *client_config_parts(void)
{
    return parts;
}

enum err client_config_check(const struct settings *s, struct err_text *text)
{
    FOR_EACH(settings, added, added_count) {
        RETURN_IF_ERROR((*settings)->check(s, text));
    }
    return ERR_NONE;
}

struct settings *client_config_new(void)
{
    return settings_new(settings_table_new(parts, added_count + 1));
}

void client_config_free(struct settings *s)
{
    if (s != NULL) {
        const struct settings_table *table = settings_table_of(s);
        settings_free(s);
        settings_table_free((struct settings_table *)(uintptr_t)table);
    }
}

bool client_config_uses(const struct settings *s, const char *layer)
{
    return strstr(settings_string(s, "security.protocol"), layer) != NULL;
}
