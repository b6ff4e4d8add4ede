#include "common/jvm/jvm_options.h"

#include <fnmatch.h>

#define SPACES " \t\n\v\f\r"

/* The first row that matches an option applies. Options without a row or remedy need no report. */
static const struct {
    const char *patterns;
    const char *remedy;
    bool affects_clients;
} OPTION_KINDS[] = {
    /* Other modules implement these. */
    {"-Djava.net.preferIPv4Stack -Djava.security.auth.login.config -Djava.security.krb5.conf "
     "-Djavax.net.ssl.trustStore -Djavax.net.ssl.trustStorePassword -Djavax.net.ssl.trustStoreType "
     "-Duser.home -Dhttp.nonProxyHosts "
     "-Dhttp*.proxyHost -Dhttp*.proxyPort -Dhttp*.proxyUser -Dhttp*.proxyPassword -DproxyHost "
     "-DproxyPort -DsocksProxyHost -DsocksProxyPort -Daws.accessKeyId -Daws.secretAccessKey "
     "-Daws.sessionToken -Daws.profile -Daws.*File -Daws.role* -Daws.region -Daws.container* "
     "-Daws.disableEc2Metadata* -Daws.ec2MetadataServiceEndpoint* -Daws.endpointUrl "
     "-Daws.endpointUrlS3 -Daws.endpointUrlSts -Daws.useFipsEndpoint",
     NULL, false},
    {"-javaagent -agentlib -agentpath -Dcom.sun.management.jmxremote.port",
     "there are no agents and no JMX; for metrics, set metrics.listener", false},
    {"-Dlog4j*.configuration*", "set logger.level and logger.format", false},
    /* These concern only the JVM itself. */
    {"-Dcom.sun.management.* -Djava.rmi.* -Djava.awt.* -Djava.io.tmpdir -Djava.security.egd "
     "-D*.encoding -Dlog4j* -Dkafka.logs.dir",
     NULL, false},
    {"-D*.ssl.* -Djdk.tls.* -Dhttps.protocols -Dhttps.cipherSuites -Djava.security.properties",
     "use the ssl.* settings, or OpenSSL's configuration", true},
    {"-D*.krb5.* -D*.jgss.*", "use krb5.conf", true},
    {"-D*networkaddress.* -Dsun.net.inetaddr.* -Djdk.net.hosts.file -Djava.net.prefer*",
     "each connection asks the system's resolver, so configure that", true},
    {"-D*[pP]rox[yi]* -Djava.net.socks.*", "use https.proxyHost and http.nonProxyHosts", true},
    {"@* -XX:VMOptionsFile", "put the file's options into KAFKA_OPTS", true},
    {"-D*", "check that nothing depends on it, and remove it", false},
};

static char *remove_quotes(char *text)
{
    char *to = text;
    char quote = '\0';
    for (const char *at = text; *at != '\0'; at++) {
        if (*at == quote || (quote == '\0' && (*at == '"' || *at == '\''))) {
            quote ^= *at;
        } else {
            *to++ = *at;
        }
    }
    *to = '\0';
    return text;
}

char *jvm_options_from(struct arena *arena, const char *(*get)(void *ctx, const char *name),
                       void *ctx)
{
    /* In the order in which the JVM gets them, so that the last definition of a property wins. */
    static const char *const VARIABLES[] = {
        "JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "KAFKA_HEAP_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
        "KAFKA_JMX_OPTS",    "KAFKA_LOG4J_OPTS", "KAFKA_OPTS",      "EXTRA_ARGS",
        "_JAVA_OPTIONS"};
    char *options = arena_strdup(arena, "");
    for (size_t i = 0; i < ARRAY_LENGTH(VARIABLES); i++) {
        const char *value = get(ctx, VARIABLES[i]);
        /* The JVM interprets quotes in its own variables. Kafka's scripts pass them on. */
        if (value != NULL && ends_with(VARIABLES[i], "_OPTIONS")) {
            value = remove_quotes(arena_strdup(arena, value));
        }
        options = value != NULL ? arena_printf(arena, "%s %s", options, value) : options;
    }
    return options;
}

static const char *get_own_variable(UNUSED void *ctx, const char *name)
{
    return getenv(name);
}

char *jvm_options(struct arena *arena)
{
    return jvm_options_from(arena, get_own_variable, NULL);
}

char *jvm_find_definition(struct arena *arena, const char *options, const char *name)
{
    const char *prefix = arena_printf(arena, "-D%s=", name);
    const char *value = NULL;
    /* The options are split at white space, so a value cannot contain spaces. */
    for (const char *at = options; *at != '\0'; at += strcspn(at, SPACES)) {
        at += strspn(at, SPACES);
        value = starts_with(at, prefix) ? at + strlen(prefix) : value;
    }
    return value == NULL ? NULL : arena_printf(arena, "%.*s", (int)strcspn(value, SPACES), value);
}

const char *jvm_find_property(struct arena *arena, const char *options, const char *name)
{
    const char *value = jvm_find_definition(arena, options, name);
    return str_equal(value, "") ? NULL : value;
}

bool jvm_is_ipv4_only(void)
{
    LOCAL_ARENA(arena);
    const char *value = jvm_find_property(&arena, jvm_options(&arena), "java.net.preferIPv4Stack");
    return value != NULL && strcasecmp(value, "true") == 0;
}

static bool matches_any(const char *patterns, const char *text)
{
    LOCAL_ARENA(arena);
    bool matches = false;
    for (char *rest = arena_strdup(&arena, patterns); rest != NULL && !matches;) {
        matches = fnmatch(strsep(&rest, " "), text, 0) == 0;
    }
    return matches;
}

bool jvm_next_ignored_option(char **options, struct jvm_ignored_option *out)
{
    for (char *name; (name = strsep(options, SPACES)) != NULL;) {
        name[strcspn(name, starts_with(name, "-XX:") ? "=" : "=:")] = '\0';
        int row =
            FIND_INDEX(i, ARRAY_LENGTH(OPTION_KINDS), matches_any(OPTION_KINDS[i].patterns, name));
        if (row >= 0 && OPTION_KINDS[row].remedy != NULL) {
            *out = (struct jvm_ignored_option){name, OPTION_KINDS[row].remedy,
                                               OPTION_KINDS[row].affects_clients};
            return true;
        }
    }
    return false;
}
