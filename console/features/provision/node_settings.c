/* Clients log in with SCRAM. Nodes use PLAIN inside TLS, on listeners of their own, because that
 * login does not depend on the metadata: it works before a quorum exists and after its loss, no
 * admin request can break it, and Apache Kafka's controllers support it too. The password
 * counts only together with a node's own certificate, which can be revoked. */
#include "console/features/provision/node_settings.h"

#include "common/base/node_files.h"
#include "common/credentials/initial_user.h"
#include "common/sasl/password_hash.h"
#include "console/features/provision/host_name.h"

static const char *const listener_names[] = {[LAYOUT_CLIENTS] = "CLIENTS",
                                             [LAYOUT_CONTROLLER] = "CONTROLLER",
                                             [LAYOUT_BROKERS] = "BROKERS",
                                             [LAYOUT_EXTERNAL] = "EXTERNAL"};

struct writer {
    const struct cluster_layout *layout;
    const struct layout_node *node;
    struct arena *arena;
    struct bytes *out;
};

bool node_settings_is_reserved(const char *setting)
{
    static const char *const reserved[] = {"cluster.id=",
                                           "credentials.version=",
                                           "node.id=",
                                           "broker.id=",
                                           "process.roles=",
                                           "broker.rack=",
                                           "listeners=",
                                           "advertised.listeners=",
                                           "log.dir=",
                                           "log.dirs=",
                                           "metadata.log.dir=",
                                           "controller.quorum.voters=",
                                           "controller.quorum.bootstrap.servers="};
    return ARRAY_ANY(key, reserved, ARRAY_LENGTH(reserved), starts_with(setting, *key));
}

/* Omits a setting that the operator gives with --config. */
static void put(const struct writer *w, const char *key, const char *value)
{
    if (cluster_layout_setting(w->layout, key) == NULL) {
        bytes_printf(w->out, "%s = %s\n", key, value);
    }
}

static void put_number(const struct writer *w, const char *key, int value)
{
    put(w, key, arena_printf(w->arena, "%d", value));
}

static void put_identity(const struct writer *w)
{
    const struct layout_node *node = w->node;
    put(w, "cluster.id", w->layout->cluster_id);
    put_number(w, "node.id", node->id);
    put(w, "process.roles",
        !node->is_broker      ? "controller"
        : node->is_controller ? "broker,controller"
                              : "broker");
    if (node->rack[0] != '\0') {
        put(w, "broker.rack", node->rack);
    }
    if (node->is_broker) {
        put(w, "log.dirs", node->data_dirs);
    }
    if (strcmp(node->metadata_dir, node->data_dirs) != 0) {
        put(w, "metadata.log.dir", node->metadata_dir);
    }
    put(w, "service.await.in.sync.enable", "true");
}

/* A host that is given as an address listens only there, except for outside clients, which may
 * arrive on another interface. */
static const char *bound_address(const struct writer *w, enum layout_listener listener)
{
    const char *host = w->node->host;
    bool names_host =
        host_name_is_loopback(host) || (host_name_is_address(host) && listener != LAYOUT_EXTERNAL);
    return host_name_with_port(names_host ? host : "", w->layout->port + (int)listener, w->arena);
}

static void put_listeners(const struct writer *w, const char *key, bool is_advertised)
{
    /* A dedicated controller logs in at a broker's first listener, so that must be BROKERS. */
    static const enum layout_listener order[] = {LAYOUT_BROKERS, LAYOUT_CONTROLLER, LAYOUT_CLIENTS,
                                                 LAYOUT_EXTERNAL};
    LOCAL_BYTES(list);
    FOR_EACH(listener, order, ARRAY_LENGTH(order)) {
        if (cluster_layout_has_listener(w->node, *listener)) {
            bytes_printf(&list, ",%s://%s", listener_names[*listener],
                         is_advertised
                             ? cluster_layout_address(w->layout, w->node, *listener, w->arena)
                             : bound_address(w, *listener));
        }
    }
    ASSERT(list.size > 0);
    put(w, key, (const char *)list.data + 1);
}

static void put_network(const struct writer *w)
{
    bytes_printf(w->out, "\n# Only the other nodes need to reach CONTROLLER and BROKERS.\n");
    put_listeners(w, "listeners", false);
    put_listeners(w, "advertised.listeners", true);
    put(w, "listener.security.protocol.map",
        arena_printf(w->arena, "CLIENTS:SASL_SSL,CONTROLLER:SASL_SSL,BROKERS:SASL_SSL%s",
                     w->node->external_host != NULL ? ",EXTERNAL:SASL_SSL" : ""));
    if (w->node->is_broker) {
        put(w, "inter.broker.listener.name", listener_names[LAYOUT_BROKERS]);
    }
    put(w, "controller.listener.names", listener_names[LAYOUT_CONTROLLER]);
    put(w, "controller.quorum.bootstrap.servers",
        cluster_layout_addresses(w->layout, LAYOUT_CONTROLLER, w->arena));
    if (w->node->is_controller) {
        put(w, "controller.quorum.auto.join.enable", "true");
    }
}

/* A smaller cluster gets the brokers' defaults. A lower value would count as the operator's choice,
 * and would keep the topics from growing with the cluster. */
static void put_replication(const struct writer *w)
{
    if (cluster_layout_count_brokers(w->layout) >= LAYOUT_FULL_REPLICATION) {
        bytes_printf(w->out, "\n");
        put_number(w, "default.replication.factor", LAYOUT_FULL_REPLICATION);
        put_number(w, "min.insync.replicas", 2);
    }
}

/* Returns the hashes of the accepted passwords, for a JAAS option. */
static const char *format_hashes(const struct writer *w, enum password_id id)
{
    const struct password *password = &w->layout->credentials.passwords[id];
    LOCAL_BYTES(hashes);
    bytes_printf(&hashes, "%s", password_hash_of(password->current).hex);
    if (password->other != NULL) {
        bytes_printf(&hashes, ",%s", password_hash_of(password->other).hex);
    }
    if (password->lost_hashes != NULL) {
        bytes_printf(&hashes, ",%s", password->lost_hashes);
    }
    return arena_strdup(w->arena, (const char *)hashes.data);
}

static const char *format_node_login(const struct writer *w)
{
    const struct password *password = &w->layout->credentials.passwords[PASSWORD_NODE];
    LOCAL_BYTES(login);
    bytes_printf(&login,
                 "%s required\n    username=\"" LAYOUT_NODE_USER
                 "\" password=\"%s\"\n    user_" LAYOUT_NODE_USER "=\"%s\"",
                 sasl_mechanisms[SASL_PLAIN].module_class, password->current, password->current);
    if (password->other != NULL) {
        bytes_printf(&login, "\n    " PASSWORD_HASH_OPTION LAYOUT_NODE_USER "=\"%s\"",
                     format_hashes(w, PASSWORD_NODE));
    }
    if (w->layout->credentials.crl_number > 0) {
        bytes_printf(&login, "\n    " PASSWORD_HASH_RECOVERY_OPTION LAYOUT_NODE_USER "=\"%s\"",
                     format_hashes(w, PASSWORD_RECOVERY));
    }
    return arena_printf(w->arena, "%s;", (const char *)login.data);
}

static void put_for_peers(const struct writer *w, const char *key, const char *value)
{
    put(w, arena_printf(w->arena, "listener.name.controller.%s", key), value);
    if (w->node->is_broker) {
        put(w, arena_printf(w->arena, "listener.name.brokers.%s", key), value);
    }
}

static void put_node_certificates(const struct writer *w)
{
    bytes_printf(w->out,
                 "\n# That password counts only with a node's certificate that is not revoked.\n");
    put_number(w, "credentials.version", w->layout->credentials.version);
    put(w, "ssl.crl.location", NODE_CONFIG_DIR "/" NODE_FILE_CRL);
    if (cluster_layout_setting(w->layout, "ssl.crl.location") != NULL) {
        put_for_peers(w, "ssl.crl.location", NODE_CONFIG_DIR "/" NODE_FILE_CRL);
    }
    put_for_peers(w, "ssl.truststore.location", NODE_CONFIG_DIR "/" NODE_FILE_PEER_TRUSTSTORE);
    if (cluster_layout_has_peer_keystores(w->layout)) {
        put_for_peers(w, "ssl.keystore.location", NODE_CONFIG_DIR "/" NODE_FILE_PEER_KEYSTORE);
    }
    if (!w->layout->credentials.requires_certificates) {
        return;
    }
    put(w, "sasl.node.user", LAYOUT_NODE_USER);
    put_for_peers(w, "ssl.client.auth", "requested"); /* An administrator has no certificate. */
    put_for_peers(w, "ssl.principal.mapping.rules", "RULE:^CN=node [0-9]+$/" LAYOUT_NODE_USER "/");
}

static void put_security(const struct writer *w)
{
    bool can_rotate = w->layout->credentials.crl_number > 0;
    const char *scram = can_rotate ? "SCRAM-SHA-512,SCRAM-SHA-256" : "SCRAM-SHA-512";
    const char *login = format_node_login(w);
    bytes_printf(w->out, "\n# Clients log in with SCRAM, and may do only what an ACL allows.\n");
    put(w, "ssl.keystore.location", NODE_CONFIG_DIR "/" NODE_FILE_KEYSTORE);
    put(w, "ssl.truststore.location", NODE_CONFIG_DIR "/" NODE_FILE_TRUSTSTORE);
    put(w, "sasl.enabled.mechanisms", scram);
    put(w, "authorizer.class.name", "org.apache.kafka.metadata.authorizer.StandardAuthorizer");
    put(w, "super.users", "User:" LAYOUT_ADMIN_USER ";User:" LAYOUT_NODE_USER);
    bytes_printf(w->out,
                 "\n# The nodes' password is not in the metadata, so it works without a quorum.\n");
    put(w, "sasl.mechanism.controller.protocol", "PLAIN");
    put(w, "listener.name.controller.sasl.enabled.mechanisms",
        arena_printf(w->arena, "PLAIN,%s", scram));
    put(w, NODE_SETTINGS_NODE_LOGIN, login);
    if (w->node->is_broker) {
        put(w, "sasl.mechanism.inter.broker.protocol", "PLAIN");
        put(w, "listener.name.brokers.sasl.enabled.mechanisms", "PLAIN");
        put(w, "listener.name.brokers.plain.sasl.jaas.config", login);
    }
    if (can_rotate) {
        put_node_certificates(w);
    }
}

/* Returns false if --config has replaced the generated login. */
static bool has_metrics_login(const struct cluster_layout *layout)
{
    const char *protocol = cluster_layout_setting(layout, "metrics.security.protocol");
    return layout->credentials.passwords[PASSWORD_METRICS].current != NULL &&
           (protocol == NULL || strcasecmp(protocol, "SASL_SSL") == 0) &&
           cluster_layout_setting(layout, NODE_SETTINGS_METRICS_USERS) == NULL;
}

static void put_metrics(const struct writer *w)
{
    bytes_printf(w->out, "\n# The host has only a hash of the password in prometheus.yml.\n");
    put(w, "metrics.listener", bound_address(w, LAYOUT_METRICS));
    put(w, "metrics.security.protocol", "SASL_SSL");
    if (has_metrics_login(w->layout)) {
        put(w, NODE_SETTINGS_METRICS_USERS,
            arena_printf(
                w->arena, "%s required\n    " PASSWORD_HASH_OPTION LAYOUT_METRICS_USER "=\"%s\";",
                sasl_mechanisms[SASL_PLAIN].module_class, format_hashes(w, PASSWORD_METRICS)));
    }
}

const char *node_settings_format_scrape(const struct cluster_layout *layout, struct arena *arena)
{
    if (!has_metrics_login(layout)) {
        return NULL;
    }
    const char *own_address = cluster_layout_setting(layout, "metrics.listener");
    const char *colon = own_address != NULL ? strrchr(own_address, ':') : NULL;
    int port = colon != NULL ? (int)strtol(colon + 1, NULL, 10) : layout->port + LAYOUT_METRICS;
    LOCAL_BYTES(text);
    bytes_printf(
        &text,
        "# `barnabas cluster init` replaces this file. Keep ca.pem in the same directory.\n"
        "scrape_configs:\n"
        "  - job_name: barnabas-%s\n"
        "    scrape_interval: 15s\n"
        "    scheme: https\n"
        "    tls_config: {ca_file: " NODE_FILE_TRUSTSTORE "}\n"
        "    basic_auth: {username: " LAYOUT_METRICS_USER ", password: \"%s\"}\n"
        "    static_configs:\n"
        "      - targets:\n",
        layout->cluster_id, layout->credentials.passwords[PASSWORD_METRICS].current);
    FOR_EACH(node, layout->nodes, layout->node_count) {
        bytes_printf(&text, "          - \"%s\"\n", host_name_with_port(node->host, port, arena));
    }
    return arena_strdup(arena, (const char *)text.data);
}

const char *node_settings_format(const struct cluster_layout *layout,
                                 const struct layout_node *node, struct arena *arena)
{
    LOCAL_BYTES(text);
    struct writer w = {layout, node, arena, &text};
    bytes_printf(&text, "# Written by `barnabas cluster init`. Both that command and `barnabasd "
                        "setup` keep your edits.\n[broker]\n");
    put_identity(&w);
    put_network(&w);
    put_replication(&w);
    put_security(&w);
    if (layout->credentials.passwords[PASSWORD_METRICS].current != NULL) {
        put_metrics(&w);
    }
    FOR_EACH(setting, layout->settings, layout->setting_count) {
        int key_size = (int)strcspn(*setting, "=");
        bytes_printf(&text, "%s%.*s = %s\n", setting == layout->settings ? "\n" : "", key_size,
                     *setting, *setting + key_size + 1);
    }
    return arena_strdup(arena, (const char *)text.data);
}

const char *node_settings_admin_credential(const struct cluster_layout *layout, struct arena *arena)
{
    const struct credentials *credentials = &layout->credentials;
    return arena_printf(arena, "%s\n",
                        initial_user_format(credentials->admin_mechanism, LAYOUT_ADMIN_USER,
                                            credentials->passwords[PASSWORD_ADMIN].current,
                                            layout->cluster_id, arena));
}
