#include "console/features/provision/cluster_recovery.h"

#include <dirent.h>

#include "common/base/guides.h"
#include "common/base/ini.h"
#include "common/base/node_files.h"
#include "common/base/uuid.h"
#include "common/credentials/certificates.h"
#include "common/sasl/jaas.h"
#include "common/sasl/password_hash.h"
#include "console/features/provision/helm_release.h"
#include "console/features/provision/host_name.h"
#include "console/features/provision/node_settings.h"

struct ini_file {
    struct arena *arena;
    struct ini_pair {
        const char *key;
        const char *value;
    } * pairs;
    size_t count;
};

/* The files of one host. The texts are NULL if the file is missing. */
struct host_copy {
    const char *path;
    const char *config; /* as `cluster init` wrote it */
    const char *keystore;
    const char *peer_keystore;
    const char *truststore;
    const char *peer_truststore;
    const char *crl;
    struct revocation_list revocations;
    struct ini_file settings;
    struct layout_node node;
    int32_t first_port;
};

struct recovery {
    struct preparation *p;
    struct arena *arena;
    struct cluster_layout *layout;
    struct host_copy *hosts; /* sorted by node id */
    size_t host_count;
    const struct host_copy *newest;
};

/* Only the broker knows which settings are lists, so an indented line may follow any. */
static bool may_be_list(UNUSED void *ctx, const char *key)
{
    return !ends_with(key, "sasl.jaas.config");
}

static enum err add_pair(void *ctx, const struct ini_entry *entry, UNUSED struct err_text *text)
{
    struct ini_file *file = ctx;
    *ARENA_PUSH(file->arena, file->pairs, file->count) = (struct ini_pair){
        arena_strdup(file->arena, entry->key), arena_strdup(file->arena, entry->value)};
    return ERR_NONE;
}

static enum err parse_settings(const struct recovery *r, const char *name, const char *text,
                               struct ini_file *out)
{
    *out = (struct ini_file){.arena = r->arena};
    struct ini_visitor visitor = {.is_list = may_be_list, .entry = add_pair, .ctx = out};
    return ini_read(name, text, strlen(text), &visitor, r->p->text);
}

/* Returns "" for a missing setting. */
static const char *value_of(const struct ini_file *file, const char *key)
{
    const struct ini_pair *pair =
        ARRAY_FIND(item, file->pairs, file->count, strcmp(item->key, key) == 0);
    return pair != NULL ? pair->value : "";
}

static enum err read_file(const struct recovery *r, const struct host_copy *host, const char *name,
                          const char **out)
{
    return cluster_files_read(r->p, cluster_files_path(r->p->dir, host->path, name), out);
}

/* Undoes what `barnabasd setup --prefix` has changed in the settings. */
static const char *remove_prefix(const char *config, struct arena *arena)
{
    const char *comment = strstr(config, NODE_PREFIX_COMMENT);
    const char *path = comment != NULL ? strchr(comment + strlen(NODE_PREFIX_COMMENT), '/') : NULL;
    if (path == NULL) {
        return config;
    }
    const char *prefix = arena_printf(arena, "%.*s", (int)(strrchr(path, '/') - path), path);
    const char *text = arena_printf(arena, "%.*s", (int)(comment - config), config);
    if (prefix[0] == '\0') {
        return text;
    }
    text =
        node_files_replace_dir(arena, text, arena_printf(arena, "%s/data", prefix), NODE_DATA_DIR);
    return node_files_replace_dir(arena, text, prefix, NODE_CONFIG_DIR);
}

/* A damaged keystore would otherwise stop the rotation after it has reached other hosts. */
static bool is_keystore(const struct recovery *r, const char *pem)
{
    struct bundled_certificate certificate;
    const char *rest = pem;
    return pem != NULL && certificates_next(&rest, pem, r->arena, &certificate) &&
           certificate.has_key;
}

/* `barnabasd setup` merges new settings with the edits on the host, so those stay there. */
static enum err read_files(const struct recovery *r, struct host_copy *host)
{
    RETURN_IF_ERROR(read_file(r, host, NODE_FILE_GENERATED_CONFIG, &host->config));
    if (host->config == NULL) {
        RETURN_IF_ERROR(read_file(r, host, NODE_FILE_CONFIG, &host->config));
    }
    RETURN_IF_ERROR(read_file(r, host, NODE_FILE_KEYSTORE, &host->keystore));
    RETURN_IF_ERROR(read_file(r, host, NODE_FILE_PEER_KEYSTORE, &host->peer_keystore));
    RETURN_IF_ERROR(read_file(r, host, NODE_FILE_TRUSTSTORE, &host->truststore));
    RETURN_IF_ERROR(read_file(r, host, NODE_FILE_PEER_TRUSTSTORE, &host->peer_truststore));
    RETURN_IF_ERROR(read_file(r, host, NODE_FILE_CRL, &host->crl));
    const char *missing =
        host->config == NULL              ? NODE_FILE_CONFIG
        : !is_keystore(r, host->keystore) ? NODE_FILE_KEYSTORE
        : host->peer_keystore != NULL && !is_keystore(r, host->peer_keystore)
            ? NODE_FILE_PEER_KEYSTORE
        : certificates_identify(host->truststore, r->arena) == NULL      ? NODE_FILE_TRUSTSTORE
        : certificates_identify(host->peer_truststore, r->arena) == NULL ? NODE_FILE_PEER_TRUSTSTORE
        : !certificates_read_crl(host->crl, r->arena, &host->revocations) ? NODE_FILE_CRL
                                                                          : NULL;
    if (missing != NULL) {
        bool may_be_old = host->peer_truststore == NULL && host->crl == NULL;
        return ERR_FAIL(
            r->p->text, ERR_INVALID,
            "%.300s/%s is missing or damaged: copy all of " NODE_CONFIG_DIR
            " from the host, as root%s",
            host->path, missing,
            may_be_old ? ". If the host has no " NODE_FILE_CRL ", see " GUIDE_SHARED_PASSWORD : "");
    }
    host->config = remove_prefix(host->config, r->arena);
    return parse_settings(r, cluster_files_path(r->p->dir, host->path, NODE_FILE_CONFIG),
                          host->config, &host->settings);
}

/* Returns false unless the node advertises the listener `name` at a valid address. */
static bool read_address(const struct recovery *r, const struct host_copy *host, const char *name,
                         const char **out_host, int32_t *out_port)
{
    const char *prefix = arena_printf(r->arena, "%s://", name);
    for (char *rest = arena_strdup(r->arena, value_of(&host->settings, "advertised.listeners"));
         rest != NULL;) {
        char *item = strsep(&rest, ", ");
        char *colon = strrchr(item, ':');
        int64_t port = 0;
        if (starts_with(item, prefix) && str_parse_unsigned(colon + 1, UINT16_MAX, &port)) {
            *colon = '\0';
            *out_port = (int32_t)port;
            return host_name_parse(item + strlen(prefix), r->arena, out_host, NULL) == ERR_NONE;
        }
    }
    return false;
}

static enum err read_node(const struct recovery *r, struct host_copy *host)
{
    const struct ini_file *settings = &host->settings;
    struct layout_node *node = &host->node;
    const char *metadata_dir = value_of(settings, "metadata.log.dir");
    int64_t id = 0;
    node->is_broker = strstr(value_of(settings, "process.roles"), "broker") != NULL;
    node->is_controller = strstr(value_of(settings, "process.roles"), "controller") != NULL;
    node->rack = value_of(settings, "broker.rack");
    node->data_dirs = value_of(settings, "log.dirs");
    node->metadata_dir = metadata_dir[0] != '\0' ? metadata_dir : node->data_dirs;
    (void)read_address(r, host, "EXTERNAL", &node->external_host, &node->external_port);
    if (!uuid_parse(value_of(settings, "cluster.id"), &(struct uuid){{0}}) ||
        !str_parse_unsigned(value_of(settings, "node.id"), INT32_MAX / 2, &id) ||
        !(node->is_broker || node->is_controller) ||
        !read_address(r, host, node->is_broker ? "BROKERS" : "CONTROLLER", &node->host,
                      &host->first_port)) {
        return ERR_FAIL(
            r->p->text, ERR_INVALID,
            "%.300s has no settings of `cluster init`: cluster.id, node.id, process.roles "
            "or advertised.listeners is missing or differs from what it writes",
            host->path);
    }
    node->id = (int32_t)id;
    host->first_port -= node->is_broker ? LAYOUT_BROKERS : LAYOUT_CONTROLLER;
    return ERR_NONE;
}

static int compare_ids(const void *a, const void *b)
{
    return ((const struct host_copy *)a)->node.id - ((const struct host_copy *)b)->node.id;
}

static enum err read_hosts(struct recovery *r, const char *source)
{
    DIR *listing = opendir(source);
    if (listing == NULL) {
        return ERR_FAIL(r->p->text, ERR_INVALID, "--recover %.300s: %s", source, strerror(errno));
    }
    for (const struct dirent *entry;
         r->host_count <= LAYOUT_NODES_MAX && (entry = readdir(listing)) != NULL;) {
        if (entry->d_name[0] != '.') {
            *ARENA_PUSH(r->arena, r->hosts, r->host_count) =
                (struct host_copy){.path = cluster_files_path(r->p->dir, source, entry->d_name)};
        }
    }
    closedir(listing);
    if (r->host_count == 0 || r->host_count > LAYOUT_NODES_MAX) {
        return ERR_FAIL(r->p->text, ERR_INVALID,
                        "--recover %.300s: expected one folder for each host, with a copy of "
                        "its " NODE_CONFIG_DIR,
                        source);
    }
    FOR_EACH_MUTABLE(host, r->hosts, r->host_count) {
        RETURN_IF_ERROR(read_files(r, host));
        RETURN_IF_ERROR(read_node(r, host));
    }
    qsort(r->hosts, r->host_count, sizeof *r->hosts, compare_ids);
    return ERR_NONE;
}

static struct credentials_summary summary_of(const struct recovery *r, const struct host_copy *host)
{
    return credentials_summary_parse(host->revocations.summary, r->arena);
}

/* A new host changes the summary of a list, but not its number. */
static void choose_newest(struct recovery *r)
{
    r->newest = r->hosts;
    FOR_EACH(host, r->hosts, r->host_count) {
        int32_t lead = host->revocations.number - r->newest->revocations.number;
        if (lead > 0 || (lead == 0 && summary_of(r, host).next_node_id >
                                          summary_of(r, r->newest).next_node_id)) {
            r->newest = host;
        }
    }
}

static bool is_revoked(const struct recovery *r, const char *keystore)
{
    const struct revocation_list *list = &r->newest->revocations;
    const char *own = certificates_identify(keystore, r->arena);
    return ARRAY_ANY(id, list->ids, list->id_count, str_equal(*id, own));
}

/* Returns why the host cannot be in one cluster with the newest and the other hosts, or NULL. */
static const char *find_mismatch(const struct recovery *r, const struct host_copy *host)
{
    const struct host_copy *newest = r->newest;
    struct credentials_summary own = summary_of(r, host);
    struct credentials_summary wanted = summary_of(r, newest);
    if (strcmp(value_of(&host->settings, "cluster.id"),
               value_of(&newest->settings, "cluster.id")) != 0 ||
        host->first_port != newest->first_port ||
        (host->peer_keystore == NULL) != (newest->peer_keystore == NULL)) {
        return "is from another cluster than the others: remove the wrong folders";
    }
    if (is_revoked(r, host->peer_keystore != NULL ? host->peer_keystore : host->keystore)) {
        return "has a revoked certificate: copy the files again if they are from before a "
               "rotation, or remove the folder if its host was removed or replaced";
    }
    if (ARRAY_ANY(other, r->hosts, r->host_count,
                  other != host && (other->node.id == host->node.id ||
                                    strcmp(other->node.host, host->node.host) == 0))) {
        return "has the same node or host as another folder: keep only the current one";
    }
    return wanted.open_stage != ROTATION_ACCEPT_BOTH && credentials_summary_conflicts(&own, &wanted)
               ? "is from another copy of the directory than the others: set up all hosts from one "
                 "copy"
               : NULL;
}

/* Returns the first host that the newest files name and that has no folder, or NULL. */
static const char *find_missing_host(const struct recovery *r)
{
    struct credentials_summary summary = summary_of(r, r->newest);
    FOR_EACH(listed, summary.hosts, summary.host_count) {
        if (cluster_layout_find(r->layout, listed->name) == NULL) {
            return listed->name;
        }
    }
    /* The list of release 0.12.0 has no summary, but the settings name the controllers. */
    const char *found = arena_printf(
        r->arena, ",%s,", cluster_layout_addresses(r->layout, LAYOUT_CONTROLLER, r->arena));
    char *rest = arena_strdup(
        r->arena, value_of(&r->newest->settings, "controller.quorum.bootstrap.servers"));
    while (summary.version == 0 && rest != NULL) {
        const char *address = strsep(&rest, ",");
        if (strstr(found, arena_printf(r->arena, ",%s,", address)) == NULL) {
            return address;
        }
    }
    return NULL;
}

static enum err recover_nodes(const struct recovery *r, bool accepts_missing_hosts)
{
    struct cluster_layout *layout = r->layout;
    *layout = (struct cluster_layout){.cluster_id = value_of(&r->newest->settings, "cluster.id"),
                                      .port = r->newest->first_port,
                                      .next_node_id =
                                          MIN(summary_of(r, r->newest).next_node_id, INT32_MAX / 2),
                                      .initial_voters = "",
                                      .has_own_ca = r->newest->peer_keystore == NULL};
    FOR_EACH(host, r->hosts, r->host_count) {
        const char *mismatch = find_mismatch(r, host);
        if (mismatch != NULL) {
            return ERR_FAIL(r->p->text, ERR_INVALID, "%.300s %s", host->path, mismatch);
        }
        *ARENA_PUSH(r->arena, layout->nodes, layout->node_count) = host->node;
        layout->next_node_id = MAX(layout->next_node_id, host->node.id + 1);
        if (layout->data_dirs == NULL && host->node.is_broker) {
            layout->data_dirs = host->node.data_dirs;
        }
    }
    layout->is_on_kubernetes = helm_release_of(layout).name[0] != '\0';
    const char *missing = find_missing_host(r);
    if (missing != NULL && !accepts_missing_hosts) {
        return ERR_FAIL(
            r->p->text, ERR_INVALID,
            "the files of %.255s are missing, so the rotation would lock it out: copy them "
            "too. If that host is gone for good, add --confirm missing",
            missing);
    }
    if (missing != NULL) {
        bytes_printf(&r->p->dir->warnings,
                     "%s is left out, like any other host without a folder: remove its node with "
                     "`barnabas broker retire`\n",
                     missing);
    }
    err_set(r->p->text, "--recover needs the files of at least one broker and one controller");
    return layout->data_dirs != NULL && cluster_layout_count_controllers(layout) > 0 ? ERR_NONE
                                                                                     : ERR_INVALID;
}

/* Returns an option of one of the host's JAAS settings, or NULL. */
static const char *read_option(const struct recovery *r, const struct host_copy *host,
                               const char *key, const char *name)
{
    struct jaas jaas;
    struct err_text unused;
    if (jaas_read(value_of(&host->settings, key), &jaas, &unused) != ERR_NONE) {
        return NULL;
    }
    const char *value = arena_strdup_or_null(r->arena, jaas_option(&jaas, name));
    jaas_free(&jaas);
    return value != NULL && value[0] != '\0' && value[strspn(value, "0123456789abcdef,")] == '\0'
               ? value
               : NULL;
}

static enum err recover_credentials(const struct recovery *r)
{
    const struct host_copy *newest = r->newest;
    struct credentials *c = &r->layout->credentials;
    struct password *passwords = c->passwords;
    *c = credentials_create(r->arena);
    c->version = c->crl_number = newest->revocations.number;
    passwords[PASSWORD_NODE] =
        (struct password){.current = read_option(r, newest, NODE_SETTINGS_NODE_LOGIN, "password"),
                          .lost_hashes = read_option(r, newest, NODE_SETTINGS_NODE_LOGIN,
                                                     PASSWORD_HASH_OPTION LAYOUT_NODE_USER)};
    passwords[PASSWORD_RECOVERY].lost_hashes = read_option(
        r, newest, NODE_SETTINGS_NODE_LOGIN, PASSWORD_HASH_RECOVERY_OPTION LAYOUT_NODE_USER);
    passwords[PASSWORD_METRICS].lost_hashes = read_option(r, newest, NODE_SETTINGS_METRICS_USERS,
                                                          PASSWORD_HASH_OPTION LAYOUT_METRICS_USER);
    if (passwords[PASSWORD_NODE].current == NULL || !credentials_are_recovered(c)) {
        return ERR_FAIL(r->p->text, ERR_INVALID,
                        "%.300s: " NODE_SETTINGS_NODE_LOGIN
                        " lacks the passwords that `cluster init` writes",
                        newest->path);
    }
    FOR_EACH(id, newest->revocations.ids, newest->revocations.id_count) {
        credentials_record(c, NO_NODE, *id, r->arena)->state = CERTIFICATE_REVOKED;
    }
    return ERR_NONE;
}

static bool is_generated_login(const struct recovery *r, const char *key)
{
    return strcmp(key, NODE_SETTINGS_NODE_LOGIN) == 0 ||
           strcmp(key, "listener.name.brokers.plain.sasl.jaas.config") == 0 ||
           (strcmp(key, NODE_SETTINGS_METRICS_USERS) == 0 &&
            r->layout->credentials.passwords[PASSWORD_METRICS].lost_hashes != NULL);
}

/* A setting was given with --config if all hosts have it, and `cluster init` would not write it.
 * Any other difference stays in the host's broker.ini, as an edit does. */
static enum err recover_settings(const struct recovery *r)
{
    struct cluster_layout *layout = r->layout;
    const struct host_copy *newest = r->newest;
    struct ini_file generated;
    RETURN_IF_ERROR(parse_settings(
        r, newest->path, node_settings_format(layout, &newest->node, r->arena), &generated));
    FOR_EACH(pair, newest->settings.pairs, newest->settings.count) {
        const char *setting = arena_printf(r->arena, "%s=%s", pair->key, pair->value);
        if (strcmp(pair->value, value_of(&generated, pair->key)) != 0 && pair->value[0] != '\0' &&
            strchr(pair->value, '\n') == NULL && !node_settings_is_reserved(setting) &&
            !is_generated_login(r, pair->key) &&
            !ARRAY_ANY(host, r->hosts, r->host_count,
                       strcmp(value_of(&host->settings, pair->key), pair->value) != 0)) {
            *ARENA_PUSH(r->arena, layout->settings, layout->setting_count) = setting;
        }
    }
    return ERR_NONE;
}

static void add_files(const struct recovery *r)
{
    struct cluster_dir *dir = r->p->dir;
    cluster_files_add(dir, NULL, NODE_FILE_TRUSTSTORE, r->newest->truststore);
    cluster_files_add(dir, NULL, NODE_FILE_PEER_TRUSTSTORE, r->newest->peer_truststore);
    cluster_files_add(dir, NULL, NODE_FILE_CRL, r->newest->crl);
    FOR_EACH(host, r->hosts, r->host_count) {
        cluster_files_add(dir, &host->node, NODE_FILE_CONFIG, host->config);
        cluster_files_add(dir, &host->node, NODE_FILE_KEYSTORE, host->keystore);
        cluster_files_add(dir, &host->node, NODE_FILE_PEER_KEYSTORE, host->peer_keystore);
    }
}

enum err cluster_recovery_prepare(struct preparation *p, const char *source,
                                  bool accepts_missing_hosts)
{
    struct recovery r = {.p = p, .arena = &p->dir->arena, .layout = &p->dir->after};
    RETURN_IF_ERROR(read_hosts(&r, source));
    choose_newest(&r);
    RETURN_IF_ERROR(recover_nodes(&r, accepts_missing_hosts));
    RETURN_IF_ERROR(recover_credentials(&r));
    RETURN_IF_ERROR(recover_settings(&r));
    add_files(&r);
    return ERR_NONE;
}
