#include "console/features/migration/rules.h"

#include <fnmatch.h>

#include "common/sasl/mechanism.h"
#include "common/wire/features.h"
#include "common/wire/mirror.h"
#include "console/client/admin/configs.h"

/* Kafka's ConfigSource codes (KIP-226). */
enum {
    SOURCE_TOPIC = 1,
    SOURCE_BROKER,
    SOURCE_CLUSTER,
    SOURCE_FILE,
    SOURCE_DEFAULT,
    SOURCE_GROUP = 8
};

void migration_check_feature(struct migration_report *report, const char *name, int level)
{
    struct feature supported = feature_find(wire_str(name));
    if (level >= supported.min && level <= supported.max) {
        return;
    }
    struct arena *a = &report->arena;
    const char *remedy =
        supported.max == 0 ? arena_printf(a,
                                          "Stop the clients that use it, and run `barnabas cluster "
                                          "alter --downgrade-feature %s=0`.",
                                          name)
        : level < supported.min
            ? arena_printf(
                  a, "Upgrade Kafka, and run `barnabas cluster alter --upgrade-feature %s=%d`.",
                  name, supported.min)
            : arena_printf(a,
                           "Run `barnabas cluster alter --downgrade-feature %s=%d`. If Kafka "
                           "rejects that, copy "
                           "the topics to a new cluster.",
                           name, supported.max);
    migration_report_add(report, MIGRATION_BLOCKER, "cluster", remedy,
                         "The feature level %s=%d is not supported.", name, level);
}

struct limitation {
    enum migration_severity severity;
    const char *cause;
    const char *remedy;
};

static const struct limitation plugins = {
    MIGRATION_BLOCKER, "Java plug-ins cannot be loaded",
    "Switch to Kafka's built-in implementation, or remove the setting."};
static const struct limitation policy_plugins = {
    MIGRATION_BLOCKER, "Java plug-ins cannot be loaded",
    "Remove the setting, and state its rules with `barnabas policy alter` after the migration."};
static const struct limitation reporters = {MIGRATION_WARNING, "Java metric reporters will not run",
                                            "Set metrics.listener, and scrape it with Prometheus. "
                                            "Cruise Control needs its Prometheus sampler."};
static const struct limitation providers = {
    MIGRATION_WARNING,
    "only the file, directory and environment providers exist, and dynamic configs cannot use them",
    "Move every dynamic config that contains a ${...} variable to server.properties."};
static const struct limitation other_plugin = {
    MIGRATION_BLOCKER,
    "only the objects of Aiven's plug-in, with metadata in __remote_log_metadata, can be read",
    "Copy the remote records that you need to local topics. Then set remote.storage.enable=false "
    "and remote.log.delete.on.disable=true on each tiered topic, which deletes its remote records, "
    "and remove the setting."};
static const struct limitation two_phase = {
    MIGRATION_BLOCKER, "there is no two-phase commit",
    "Complete the prepared transactions, and remove the setting."};
static const struct limitation static_only = {
    MIGRATION_BLOCKER, "it cannot be set dynamically",
    "Put the value in server.properties, and delete the dynamic config with `barnabas broker "
    "alter` or `barnabas cluster alter`."};
static const struct limitation unknown = {
    MIGRATION_WARNING, "this dynamic config is unknown and will have no effect",
    "Delete it with the alter command of its topic, group, broker or cluster."};
static const struct limitation tiering_option = {
    MIGRATION_BLOCKER, "the built-in tiered storage does not have this option of the plug-in",
    "Return to the default value; `barnabasd --check-config` gives the reason."};
static const struct limitation backups = {
    MIGRATION_WARNING, "Apache Kafka neither updates nor deletes backups",
    "Before going back, remove the setting with `barnabas topic alter`."};
static const struct limitation mirror_topics = {
    MIGRATION_BLOCKER, "Apache Kafka has no mirror topics, and would let producers write to them",
    "Before going back, run `barnabas mirror promote` or `barnabas mirror failover`."};
static const struct limitation user_groups = {
    MIGRATION_BLOCKER, "Apache Kafka would not apply the ACLs for a user's groups, such as denials",
    "Before going back, replace the ACLs for groups with ACLs for users, and remove the setting."};

#define KAFKA "org.apache.kafka."
#define OAUTH KAFKA "common.security.oauthbearer."

/* The first rule whose pattern matches a name applies. */
static const struct rule {
    const char *pattern;
    const struct limitation *limitation;
    const char *accepted; /* The supported values or list items, separated by commas. */
} rules[] = {
    {"remote.backup.target.ms", &backups, "-1"},
    {MIRROR_SOURCE_SETTING, &mirror_topics, ""},
    {"sasl.oauthbearer.groups.claim.name", &user_groups, ""},
    {"*.policy.class.name", &policy_plugins, ""},
    {"authorizer.class.name", &plugins, KAFKA "metadata.authorizer.StandardAuthorizer"},
    {"client.quota.callback.class", &plugins, ""},
    {"config.providers", &providers, ""},
    {"group.consumer.assignors", &plugins,
     "uniform,range," KAFKA "coordinator.group.assignor.UniformAssignor," KAFKA
     "coordinator.group.assignor.RangeAssignor"},
    {"group.share.assignors", &plugins,
     "simple," KAFKA "coordinator.group.assignor.SimpleAssignor"},
    {"group.streams.assignors", &plugins,
     "sticky," KAFKA "coordinator.group.streams.assignor.StickyTaskAssignor"},
    {"principal.builder.class", &plugins,
     KAFKA "common.security.authenticator.DefaultKafkaPrincipalBuilder"},
    {"replica.selector.class", &plugins,
     KAFKA "common.replica.LeaderSelector," KAFKA "common.replica.RackAwareReplicaSelector"},
    {"sasl.oauthbearer.jwt.retriever.class", &plugins,
     OAUTH "DefaultJwtRetriever," OAUTH "ClientCredentialsJwtRetriever," OAUTH
           "FileJwtRetriever," OAUTH "JwtBearerJwtRetriever"},
    {"sasl.login.callback.handler.class", &plugins, OAUTH "OAuthBearerLoginCallbackHandler"},
    {"sasl.oauthbearer.jwt.validator.class", &plugins,
     OAUTH "DefaultJwtValidator," OAUTH "BrokerJwtValidator"},
    {"sasl.server.callback.handler.class", &plugins,
     OAUTH "OAuthBearerValidatorCallbackHandler," KAFKA
           "common.security.plain.internals.PlainServerCallbackHandler"},
    {"sasl.client.callback.handler.class", &plugins,
     KAFKA "common.security.authenticator.SaslClientCallbackHandler"},
    {"sasl.login.class", &plugins,
     KAFKA "common.security.authenticator.DefaultLogin," KAFKA
           "common.security.kerberos.KerberosLogin"},
    {"sasl.*.class", &plugins, ""},
    {"security.providers", &plugins, ""},
    {"ssl.engine.factory.class", &plugins, KAFKA "common.security.ssl.DefaultSslEngineFactory"},
    {"ssl.provider", &plugins, "SunJSSE"},
    {"ssl.trustmanager.algorithm", &plugins, "PKIX,SunPKIX,SunX509,X509"},
    {"kafka.metrics.reporters", &reporters, ""},
    {"metric.reporters", &reporters, KAFKA "common.metrics.JmxReporter"},
    {"remote.log.metadata.manager.class.name", &other_plugin,
     KAFKA "server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager"},
    {"remote.log.storage.manager.class.name", &other_plugin,
     "io.aiven.kafka.tieredstorage.RemoteStorageManager"},
    {"remote.log.metadata.manager.impl.prefix", &tiering_option, "rlmm.config."},
    {"remote.log.storage.manager.impl.prefix", &tiering_option, "rsm.config."},
    /* Kafka hides these values, so only `barnabasd --check-config` can judge them. */
    {"rsm.config.key.prefix.mask", &tiering_option, "false,hidden"},
    {"rsm.config.segment.format", &tiering_option, "kafka,hidden"},
    {"rsm.config.storage.proxy.*", &tiering_option, ""},
    {"rsm.config.upload.rate.limit.bytes.per.second", &tiering_option, ""},
    {"transaction.two.phase.commit.enable", &two_phase, "false"},
};

/* Removes and returns the first item of a comma-separated list, or returns NULL at its end. */
static char *next_item(char **list)
{
    *list += strspn(*list, ", \t");
    char *item = *list;
    *list += strcspn(item, ", \t");
    if (**list != '\0') {
        *(*list)++ = '\0';
    }
    return item[0] != '\0' ? item : NULL;
}

static bool is_accepted(struct arena *arena, const struct rule *rule, char *value)
{
    const char *accepted = arena_printf(arena, ",%s,", rule->accepted);
    for (const char *item; (item = next_item(&value)) != NULL;) {
        if (strstr(accepted, arena_printf(arena, ",%s,", item)) == NULL) {
            return false;
        }
    }
    return true;
}

static const struct rule *find_rule(const char *name)
{
    bool has_prefix = fnmatch("listener.name.*", name, 0) == 0;
    while (name != NULL) {
        for (size_t i = 0; i < ARRAY_LENGTH(rules); i++) {
            if (fnmatch(rules[i].pattern, name, 0) == 0) {
                return &rules[i];
            }
        }
        const char *dot = strchr(name, '.');
        name = has_prefix && dot != NULL ? dot + 1 : NULL;
    }
    return NULL;
}

static const struct limitation *find_limitation(struct arena *arena, const char *name,
                                                const struct admin_config *config)
{
    char *value = arena_strdup(arena, config->value != NULL ? config->value : "hidden");
    bool dynamic = config->source == SOURCE_BROKER || config->source == SOURCE_CLUSTER;
    const struct rule *rule = find_rule(name);
    if (config->source == SOURCE_GROUP) {
        return NULL;
    }
    if (dynamic && strcmp(name, "config.providers") == 0 && value[0] != '\0') {
        return &static_only;
    }
    if (rule != NULL) {
        return is_accepted(arena, rule, value) ? NULL : rule->limitation;
    }
    if (dynamic && (strcmp(name, "listeners") == 0 || strcmp(name, "advertised.listeners") == 0 ||
                    strcmp(name, "listener.security.protocol.map") == 0 ||
                    (strcmp(name, "max.connections.per.ip") == 0 && strcmp(value, "0") == 0))) {
        return &static_only;
    }
    /* Kafka keeps these configs from an earlier migration without knowing them. */
    bool is_ours = fnmatch("self.healing.*", name, 0) == 0 ||
                   fnmatch("remote.backup.*", name, 0) == 0 ||
                   strcmp(name, "deleted.topic.retention.ms") == 0;
    return dynamic && config->type == 0 && !is_ours ? &unknown : NULL;
}

char *migration_config_value(struct migration_report *report, const struct admin_resource *configs,
                             const char *name)
{
    FOR_EACH_ITEM(config, configs->configs) {
        if (config->value != NULL && config->value[0] != '\0' &&
            strcasecmp(config->name, name) == 0) {
            return arena_strdup(&report->arena, config->value);
        }
    }
    return arena_strdup(&report->arena, "");
}

struct node_check {
    struct migration_report *report;
    const char *object;
    const struct admin_resource *configs;
};

static char *node_value(const struct node_check *n, const char *name)
{
    return migration_config_value(n->report, n->configs, name);
}

static char *listener_value(const struct node_check *n, const char *listener, const char *name)
{
    char *value =
        node_value(n, arena_printf(&n->report->arena, "listener.name.%s.%s", listener, name));
    return value[0] != '\0' ? value : node_value(n, name);
}

/* Returns true if the listener's security protocol includes `layer`, which is "SSL" or "SASL". */
static bool listener_uses(const struct node_check *n, const char *listener, const char *layer)
{
    char *map = node_value(n, "listener.security.protocol.map");
    size_t size = strlen(listener);
    for (const char *item; (item = next_item(&map)) != NULL;) {
        if (strncasecmp(item, listener, size) == 0 && item[size] == ':') {
            return strcasestr(item + size, layer) != NULL;
        }
    }
    return false;
}

static void check_stores(const struct node_check *n, const char *listener)
{
    static const char *const stores[][2] = {{"ssl.keystore.location", "ssl.keystore.type"},
                                            {"ssl.truststore.location", "ssl.truststore.type"}};
    for (int i = 0; i < 2 && listener_uses(n, listener, "SSL"); i++) {
        const char *path = listener_value(n, listener, stores[i][0]);
        const char *type = listener_value(n, listener, stores[i][1]);
        if (path[0] != '\0' && strcasecmp(type, "PEM") != 0 && strcasecmp(type, "PKCS12") != 0 &&
            strcasecmp(type, "JKS") != 0 && strcasecmp(type, "JCEKS") != 0) {
            migration_report_add(
                n->report, MIGRATION_UNCHECKED, n->object,
                "Unless `keytool -list -keystore FILE` shows JKS or PKCS12, convert it with "
                "`keytool -importkeystore -srckeystore FILE -destkeystore NEW -deststoretype "
                "PKCS12`. Then set the store's type to PKCS12.",
                "%s is declared as %s, but only JKS, JCEKS, PKCS#12 and PEM files can be read.",
                path, type);
        }
    }
}

static void check_mechanisms(const struct node_check *n, const char *listener)
{
    char *names = listener_value(n, listener, "sasl.enabled.mechanisms");
    for (const char *name; (name = next_item(&names)) != NULL;) {
        if (sasl_mechanism_of(name) == SASL_UNSUPPORTED) {
            migration_report_add(n->report, MIGRATION_BLOCKER, n->object,
                                 "Move its clients to " SASL_MECHANISM_NAMES
                                 ", and remove it from sasl.enabled.mechanisms.",
                                 "Listener %s offers the unsupported SASL mechanism %s.", listener,
                                 name);
        } else if (sasl_mechanism_of(name) == SASL_OAUTHBEARER &&
                   *listener_value(n, listener, "sasl.oauthbearer.jwks.endpoint.url") == '\0' &&
                   *listener_value(n, listener, "oauthbearer.sasl.oauthbearer.jwks.endpoint.url") ==
                       '\0') {
            migration_report_add(n->report, MIGRATION_UNCHECKED, n->object,
                                 "Use signed tokens, and set sasl.oauthbearer.jwks.endpoint.url.",
                                 "Listener %s shows no signing keys for OAUTHBEARER, and unsigned "
                                 "tokens are not supported.",
                                 listener);
        }
    }
}

static void check_outbound(const struct node_check *n, const char *listener, const char *setting)
{
    const char *name = listener_value(n, listener, setting);
    enum sasl_mechanism mechanism = sasl_mechanism_of(name);
    check_stores(n, listener);
    if (listener_uses(n, listener, "SASL") && mechanism == SASL_UNSUPPORTED) {
        migration_report_add(
            n->report, MIGRATION_BLOCKER, n->object,
            "Switch the traffic between nodes to SCRAM, PLAIN, OAuth, Kerberos or mutual TLS.",
            "%s is %s, which is not supported between nodes.", setting, name);
    }
}

static void check_listeners(const struct node_check *n)
{
    char *listeners = node_value(n, "listeners");
    for (char *listener; (listener = next_item(&listeners)) != NULL;) {
        listener[strcspn(listener, ":")] = '\0';
        check_stores(n, listener);
        if (listener_uses(n, listener, "SASL")) {
            check_mechanisms(n, listener);
        }
    }
    char *controllers = node_value(n, "controller.listener.names");
    const char *first = next_item(&controllers);
    if (first != NULL) {
        check_outbound(n, first, "sasl.mechanism.controller.protocol");
    }
    if (strcmp(node_value(n, "process.roles"), "controller") != 0) {
        const char *name = node_value(n, "inter.broker.listener.name");
        check_outbound(n, name[0] != '\0' ? name : node_value(n, "security.inter.broker.protocol"),
                       "sasl.mechanism.inter.broker.protocol");
    }
}

/* Kafka hides the values of a plug-in's settings, but lists their names. */
static void check_object_store(const struct node_check *n)
{
    FOR_EACH_ITEM(config, n->configs->configs) {
        if (starts_with(config->name, "rsm.config.storage.gcs.")) {
            migration_report_add(n->report, MIGRATION_BLOCKER, n->object,
                                 "Switch the plug-in to its S3 backend, on Google's S3 interface "
                                 "(untested) or on a copy of the objects.",
                                 "Remote segments are in Google Cloud Storage, but only S3, Azure "
                                 "and directories are supported.");
            return;
        }
    }
}

void migration_check_configs(struct migration_report *report, const char *object,
                             const struct admin_resource *configs)
{
    bool of_node = configs->type == CONFIG_RESOURCE_BROKER;
    LOCAL_ARENA(scratch);
    FOR_EACH_ITEM(config, configs->configs) {
        int8_t source = config->source;
        if (of_node ? source == SOURCE_DEFAULT : source != SOURCE_TOPIC && source != SOURCE_GROUP) {
            continue;
        }
        const char *name = config->name;
        const struct limitation *found = find_limitation(&scratch, name, config);
        if (found != NULL) {
            migration_report_add(report, found->severity, object, found->remedy,
                                 "%s is set, but %s.", name, found->cause);
        }
    }
    if (of_node) {
        const struct node_check node = {report, object, configs};
        check_listeners(&node);
        check_object_store(&node);
    }
}
