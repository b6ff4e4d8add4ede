#include "console/features/provision/cluster_layout.h"

#include "common/base/guides.h"
#include "common/base/node_files.h"
#include "common/base/runbooks.h"
#include "common/base/utf8.h"
#include "console/features/provision/backup_url.h"
#include "console/features/provision/host_name.h"
#include "console/features/provision/random_text.h"

enum { PORT_MIN = 1024, PORT_MAX = UINT16_MAX - LAYOUT_EXTERNAL, CONTROLLERS_MAX = 9 };
enum { BACKUP_SETTINGS_MAX = BACKUP_URL_SETTINGS + 2 };

#define WORD_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

struct change {
    struct cluster_layout *layout;
    const struct layout_request *request;
    struct arena *arena;
    struct err_text *text;
};

struct layout_node *cluster_layout_find(const struct cluster_layout *layout, const char *host)
{
    return ARRAY_FIND(node, layout->nodes, layout->node_count, strcmp(node->host, host) == 0);
}

const char *cluster_layout_setting(const struct cluster_layout *layout, const char *key)
{
    size_t size = strlen(key);
    FOR_EACH(setting, layout->settings, layout->setting_count) {
        if (starts_with(*setting, key) && (*setting)[size] == '=') {
            return *setting + size + 1;
        }
    }
    return NULL;
}

int cluster_layout_count_brokers(const struct cluster_layout *layout)
{
    return ARRAY_SUM(int, node, layout->nodes, layout->node_count, node->is_broker);
}

int cluster_layout_count_controllers(const struct cluster_layout *layout)
{
    return ARRAY_SUM(int, node, layout->nodes, layout->node_count, node->is_controller);
}

bool cluster_layout_has_listener(const struct layout_node *node, enum layout_listener listener)
{
    return listener == LAYOUT_CONTROLLER ? node->is_controller
           : listener == LAYOUT_EXTERNAL ? node->external_host != NULL
                                         : listener == LAYOUT_METRICS || node->is_broker;
}

bool cluster_layout_has_peer_keystores(const struct cluster_layout *layout)
{
    return !layout->has_own_ca && (layout->credentials.requires_certificates ||
                                   layout->credentials.stage == ROTATION_USE_NEW);
}

const char *cluster_layout_address(const struct cluster_layout *layout,
                                   const struct layout_node *node, enum layout_listener listener,
                                   struct arena *arena)
{
    return listener == LAYOUT_EXTERNAL
               ? host_name_with_port(node->external_host, node->external_port, arena)
               : host_name_with_port(node->host, layout->port + (int)listener, arena);
}

const char *cluster_layout_addresses(const struct cluster_layout *layout,
                                     enum layout_listener listener, struct arena *arena)
{
    LOCAL_BYTES(list);
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (cluster_layout_has_listener(node, listener)) {
            bytes_printf(&list, ",%s", cluster_layout_address(layout, node, listener, arena));
        }
    }
    return list.size > 0 ? arena_strdup(arena, (const char *)list.data + 1) : "";
}

static bool list_has_item(struct arena *arena, const char *list, const char *item)
{
    return strstr(arena_printf(arena, ",%s,", list), arena_printf(arena, ",%s,", item)) != NULL;
}

static enum err apply_port(struct change *c)
{
    int64_t port = c->layout->port != 0 ? c->layout->port : LAYOUT_DEFAULT_PORT;
    if (c->request->port != NULL &&
        (!str_parse_unsigned(c->request->port, PORT_MAX, &port) || port < PORT_MIN)) {
        return ERR_FAIL(c->text, ERR_INVALID, "--port %.40s: expected a number from %d to %d",
                        c->request->port, PORT_MIN, PORT_MAX);
    }
    if (c->layout->port != 0 && port != c->layout->port) {
        return ERR_FAIL(c->text, ERR_INVALID,
                        "the cluster uses port %d, which cannot be changed: omit --port",
                        c->layout->port);
    }
    c->layout->port = (int32_t)port;
    return ERR_NONE;
}

static enum err apply_settings(struct change *c, const char *const *settings, int count)
{
    struct cluster_layout *layout = c->layout;
    FOR_EACH(setting, settings, count) {
        size_t key_size = strspn(*setting, WORD_CHARACTERS);
        if (key_size == 0 || (*setting)[key_size] != '=' || strpbrk(*setting, "\r\n") != NULL ||
            !utf8_is_plain(*setting, strlen(*setting))) {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "--config %.*s...: expected KEY=VALUE on one line", (int)key_size,
                            *setting);
        }
        int at = FIND_INDEX(i, layout->setting_count,
                            strncmp(layout->settings[i], *setting, key_size + 1) == 0);
        if ((*setting)[key_size + 1] != '\0') {
            layout->settings[at >= 0 ? (size_t)at : layout->setting_count++] = *setting;
        } else if (at >= 0) {
            ARRAY_REMOVE(layout->settings, layout->setting_count, (size_t)at, 1);
        }
    }
    return ERR_NONE;
}

/* Refuses another location, because the objects in the previous one would become unreadable. */
static enum err apply_backup(struct change *c)
{
    struct backup_url_setting location[BACKUP_URL_SETTINGS];
    const char *settings[BACKUP_SETTINGS_MAX] = {BACKUP_URL_ENABLE_KEY "=true",
                                                 "remote.backup.initial.target.ms=900000"};
    int count = BACKUP_SETTINGS_MAX - BACKUP_URL_SETTINGS;
    bool has_store = cluster_layout_setting(c->layout, BACKUP_URL_ENABLE_KEY) != NULL;
    RETURN_IF_ERROR(backup_url_parse(c->request->backup_url, c->arena, location, c->text));
    FOR_EACH(part, location, BACKUP_URL_SETTINGS) {
        const char *current = cluster_layout_setting(c->layout, part->key);
        if (has_store && strcmp(current != NULL ? current : "", part->value) != 0) {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "--backup: the cluster already has a store, with another %s. Move its "
                            "objects, and change that setting with --config",
                            part->key);
        }
        settings[count++] = arena_printf(c->arena, "%s=%s", part->key, part->value);
    }
    return apply_settings(c, settings, count);
}

static bool is_inside(const char *path, const char *dir)
{
    return starts_with(path, dir) && strchr("/", path[strlen(dir)]) != NULL;
}

/* Sets *out to the directories of --data-dirs without their final slashes, or to NULL. */
static enum err parse_data_dirs(struct change *c, const char **out)
{
    *out = NULL;
    for (char *rest = arena_strdup_or_null(c->arena, c->request->data_dirs); rest != NULL;) {
        char *dir = strsep(&rest, ",");
        while (ends_with(dir, "/")) {
            dir[strlen(dir) - 1] = '\0';
        }
        if (dir[0] != '/' || dir[strspn(dir, NODE_PATH_CHARACTERS)] != '\0' ||
            strstr(dir, "//") != NULL || strstr(arena_printf(c->arena, "%s/", dir), "./") != NULL) {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "--data-dirs: \"%.200s\" must be an absolute path of letters, digits "
                            "and /._-+@, such as /srv/disk1/barnabas",
                            dir);
        }
        for (char *others = arena_strdup_or_null(c->arena, *out); others != NULL;) {
            const char *other = strsep(&others, ",");
            if (is_inside(dir, other) || is_inside(other, dir)) {
                return ERR_FAIL(c->text, ERR_INVALID,
                                "--data-dirs: %.200s and %.200s overlap; give one directory for "
                                "each disk",
                                other, dir);
            }
        }
        *out = *out == NULL ? dir : arena_printf(c->arena, "%s,%s", *out, dir);
    }
    return ERR_NONE;
}

/* With several disks, the metadata is on the system disk, so that any one of them may fail. */
static void assign_dirs(struct layout_node *node, const char *data_dirs)
{
    node->data_dirs = node->is_broker ? data_dirs : "";
    node->metadata_dir =
        node->is_broker && strchr(data_dirs, ',') == NULL ? data_dirs : NODE_DATA_DIR;
}

static enum err change_dirs(struct change *c, struct layout_node *node, const char *data_dirs)
{
    if (node->is_new) {
        assign_dirs(node, data_dirs);
        return ERR_NONE;
    }
    for (char *rest = arena_strdup(c->arena, node->data_dirs); rest != NULL;) {
        const char *dir = strsep(&rest, ",");
        if (!list_has_item(c->arena, data_dirs, dir)) {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "--data-dirs omits %.200s, where %.100s keeps data: list it too. To "
                            "give up a directory, follow " GUIDE_MOVING_REPLICAS,
                            dir, node->host);
        }
    }
    node->data_dirs = data_dirs;
    return ERR_NONE;
}

static enum err find_existing(struct change *c, const char *option, const char *word,
                              struct layout_node **out)
{
    const char *host = NULL;
    RETURN_IF_ERROR(host_name_parse(word, c->arena, &host, c->text));
    *out = cluster_layout_find(c->layout, host);
    err_set(c->text, "%s %s: the cluster has no such host", option, host);
    return *out != NULL ? ERR_NONE : ERR_INVALID;
}

static enum err remove_node(struct change *c)
{
    struct cluster_layout *layout = c->layout;
    struct layout_node *node = NULL;
    RETURN_IF_ERROR(find_existing(c, "--remove-host", c->request->removed_host, &node));
    const char *host = node->host;
    size_t index = (size_t)(node - layout->nodes);
    ARRAY_REMOVE(layout->nodes, layout->node_count, index, 1);
    if (cluster_layout_count_brokers(layout) == 0 ||
        cluster_layout_count_controllers(layout) == 0) {
        return ERR_FAIL(
            c->text, ERR_INVALID,
            "--remove-host %s: the cluster needs a broker and a controller; add one first", host);
    }
    return ERR_NONE;
}

/* With auto-join, the node becomes a voter at its next start (KIP-853). */
static enum err promote_node(struct change *c)
{
    struct layout_node *node = NULL;
    RETURN_IF_ERROR(find_existing(c, "--promote", c->request->promoted_host, &node));
    node->is_controller = true;
    return ERR_NONE;
}

/* The successor keeps the node's id, and with it the node's replicas. */
static enum err replace_node(struct change *c)
{
    struct layout_node *node = NULL;
    RETURN_IF_ERROR(find_existing(c, "--replace-host", c->request->replaced_host, &node));
    const char *host = node->host;
    if (c->layout->is_on_kubernetes) {
        return ERR_FAIL(
            c->text, ERR_INVALID,
            "--replace-host would revoke the certificate of a pod that still uses it: "
            "see \"Replacing a volume\" in kubernetes.md, or use --rotate after a leak");
    }
    if (c->request->host_count > 1 || c->request->controllers != NULL) {
        return ERR_FAIL(c->text, ERR_INVALID,
                        "--replace-host takes at most one HOST, the successor");
    }
    if (c->layout->node_count == 1) {
        return ERR_FAIL(c->text, ERR_INVALID,
                        "--replace-host %s: a successor would have no other node to join. If the "
                        "data disks survive, see " RUNBOOK_LOST_METADATA
                        "; otherwise create a new cluster",
                        node->host);
    }
    if (c->request->host_count == 1) {
        RETURN_IF_ERROR(host_name_parse(c->request->hosts[0], c->arena, &host, c->text));
    }
    if (strcmp(host, node->host) != 0 && cluster_layout_find(c->layout, host) != NULL) {
        return ERR_FAIL(c->text, ERR_INVALID, "%s is already a node, so it cannot replace %s", host,
                        node->host);
    }
    node->host = host;
    node->creates_cluster = false;
    node->is_new = node->is_named = true;
    return ERR_NONE;
}

/* Finds or adds the node. */
static enum err name_node(struct change *c, const char *word, bool is_broker,
                          struct layout_node **out)
{
    struct cluster_layout *layout = c->layout;
    const char *host = NULL;
    RETURN_IF_ERROR(host_name_parse(word, c->arena, &host, c->text));
    struct layout_node *node = cluster_layout_find(layout, host);
    if (node != NULL && (node->is_named || (node->is_broker && !is_broker))) {
        return ERR_FAIL(c->text, ERR_INVALID, "%s is %s", host,
                        node->is_named
                            ? "given twice: a host runs one node"
                            : "already a broker, so it cannot be a dedicated controller");
    }
    if (node == NULL && layout->node_count == LAYOUT_NODES_MAX) {
        return ERR_FAIL(c->text, ERR_INVALID, "a cluster has at most %d nodes", LAYOUT_NODES_MAX);
    }
    if (node == NULL) {
        bool has_dedicated = c->request->controllers != NULL ||
                             ARRAY_ANY(other, layout->nodes, layout->node_count, !other->is_broker);
        bool is_controller =
            !is_broker ||
            (!has_dedicated && cluster_layout_count_controllers(layout) < LAYOUT_FULL_REPLICATION);
        node = &layout->nodes[layout->node_count++];
        *node = (struct layout_node){layout->next_node_id++, host,       is_broker,
                                     is_controller,          .rack = "", .is_new = true};
        assign_dirs(node, layout->data_dirs);
    }
    node->is_named = true;
    *out = node;
    return ERR_NONE;
}

/* `racks` is the rest of --racks, or NULL without that option. */
static enum err describe_node(struct change *c, struct layout_node *node, char **racks,
                              const char *data_dirs)
{
    if (c->request->racks != NULL) {
        const char *rack = strsep(racks, ",");
        if (rack == NULL || rack[0] == '\0' || rack[strspn(rack, WORD_CHARACTERS)] != '\0') {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "--racks needs a name of letters, digits and ._- for each HOST, in the "
                            "same order, but has none for %s",
                            node->host);
        }
        node->rack = node->is_broker ? rack : "";
    }
    return data_dirs != NULL && node->is_broker ? change_dirs(c, node, data_dirs) : ERR_NONE;
}

static enum err name_nodes(struct change *c, const char *data_dirs)
{
    const struct layout_request *request = c->request;
    struct cluster_layout *layout = c->layout;
    char *racks = arena_strdup_or_null(c->arena, request->racks);
    struct layout_node *node = NULL;
    if (request->replaced_host != NULL) {
        RETURN_IF_ERROR(replace_node(c));
        node = ARRAY_FIND(item, layout->nodes, layout->node_count, item->is_named);
        ASSERT(node != NULL);
        RETURN_IF_ERROR(describe_node(c, node, &racks, data_dirs));
    }
    for (int i = 0; request->replaced_host == NULL && i < request->host_count; i++) {
        RETURN_IF_ERROR(name_node(c, request->hosts[i], true, &node));
        RETURN_IF_ERROR(describe_node(c, node, &racks, data_dirs));
    }
    if (racks != NULL || (data_dirs != NULL && node == NULL)) {
        return ERR_FAIL(c->text, ERR_INVALID, "%s",
                        racks != NULL ? "--racks has more racks than there are HOSTs"
                                      : "--data-dirs applies to the HOSTs, but none is given");
    }
    for (char *rest = arena_strdup_or_null(c->arena, request->controllers); rest != NULL;) {
        RETURN_IF_ERROR(name_node(c, strsep(&rest, ","), false, &node));
    }
    return ERR_NONE;
}

static enum err set_external_address(struct change *c, struct layout_node *node, char *address)
{
    int64_t port = c->layout->port + LAYOUT_EXTERNAL;
    char *colon = strrchr(address, ':');
    if (colon != NULL && (colon == strchr(address, ':') || colon[-1] == ']')) {
        if (!str_parse_unsigned(colon + 1, UINT16_MAX, &port) || port == 0) {
            return ERR_FAIL(c->text, ERR_INVALID, "--external %.200s: expected NAME or NAME:PORT",
                            address);
        }
        *colon = '\0';
    }
    if (!node->is_broker) {
        return ERR_FAIL(c->text, ERR_INVALID, "--external: %s is not a broker, so omit it",
                        node->host);
    }
    node->external_port = (int32_t)port;
    return host_name_parse(address, c->arena, &node->external_host, c->text);
}

static enum err apply_external_addresses(struct change *c)
{
    char *rest = arena_strdup(c->arena, c->request->external_addresses);
    int count = 0;
    for (; rest != NULL && count < c->request->host_count; count++) {
        struct layout_node *node = NULL;
        RETURN_IF_ERROR(find_existing(c, "--external", c->request->hosts[count], &node));
        RETURN_IF_ERROR(set_external_address(c, node, strsep(&rest, ",")));
    }
    err_set(c->text, "--external needs one address for each HOST, in the same order");
    return rest == NULL && count == c->request->host_count ? ERR_NONE : ERR_INVALID;
}

static enum err check_external_addresses(const struct change *c)
{
    const struct cluster_layout *layout = c->layout;
    FOR_EACH(node, layout->nodes, layout->node_count) {
        FOR_EACH(other, layout->nodes, node->external_host != NULL ? layout->node_count : 0) {
            if (other != node && other->is_broker &&
                (other->external_host == NULL ||
                 (str_equal(other->external_host, node->external_host) &&
                  other->external_port == node->external_port))) {
                return ERR_FAIL(c->text, ERR_INVALID,
                                "%s has no external address of its own, but outside clients must "
                                "reach each broker: give it a name or a port with --external",
                                other->host);
            }
        }
    }
    return ERR_NONE;
}

static enum err check_nodes(const struct change *c)
{
    const struct cluster_layout *layout = c->layout;
    if (cluster_layout_count_brokers(layout) == 0) {
        return ERR_FAIL(c->text, ERR_INVALID, "a new cluster needs at least one HOST for a broker");
    }
    if (cluster_layout_count_controllers(layout) > CONTROLLERS_MAX) {
        return ERR_FAIL(c->text, ERR_INVALID,
                        "--controllers: at most %d are allowed; 3 or 5 suffice", CONTROLLERS_MAX);
    }
    bool has_racks = ARRAY_ANY(node, layout->nodes, layout->node_count, node->rack[0] != '\0');
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (host_name_is_loopback(node->host) != host_name_is_loopback(layout->nodes->host)) {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "%.200s and %.200s cannot reach each other, because only one is on the "
                            "loopback interface",
                            layout->nodes->host, node->host);
        }
        if (has_racks && node->is_broker && node->rack[0] == '\0') {
            return ERR_FAIL(c->text, ERR_INVALID,
                            "%s has no rack, but other brokers have: give one with --racks",
                            node->host);
        }
    }
    return ERR_NONE;
}

static void create_cluster(struct cluster_layout *layout, struct arena *arena)
{
    layout->cluster_id = random_text_uuid(arena);
    layout->credentials = credentials_create(arena);
    LOCAL_BYTES(voters);
    FOR_EACH_MUTABLE(node, layout->nodes, layout->node_count) {
        node->creates_cluster = node->is_controller;
        if (node->is_controller) {
            bytes_printf(&voters, ",%d@%s:%s", node->id,
                         cluster_layout_address(layout, node, LAYOUT_CONTROLLER, arena),
                         random_text_uuid(arena));
        }
    }
    ASSERT(voters.size > 0);
    layout->initial_voters = arena_strdup(arena, (const char *)voters.data + 1);
}

static void copy_layout(const struct cluster_layout *before, const struct layout_request *request,
                        struct arena *arena, struct cluster_layout *after)
{
    *after = *before;
    after->nodes = arena_array(arena, LAYOUT_NODES_MAX, sizeof *after->nodes);
    after->settings = arena_array(
        arena, before->setting_count + (size_t)request->setting_count + BACKUP_SETTINGS_MAX + 1,
        sizeof *after->settings);
    for (size_t i = 0; i < before->node_count; i++) {
        after->nodes[i] = before->nodes[i];
        after->nodes[i].is_named = after->nodes[i].is_new = false;
    }
    for (size_t i = 0; i < before->setting_count; i++) {
        after->settings[i] = before->settings[i];
    }
}

static enum err change_nodes(struct change *c, const char *data_dirs)
{
    if (c->request->removed_host != NULL) {
        RETURN_IF_ERROR(remove_node(c));
    }
    RETURN_IF_ERROR(name_nodes(c, data_dirs));
    if (c->request->promoted_host != NULL) {
        RETURN_IF_ERROR(promote_node(c));
    }
    if (c->request->external_addresses != NULL) {
        RETURN_IF_ERROR(apply_external_addresses(c));
    }
    RETURN_IF_ERROR(check_external_addresses(c));
    return check_nodes(c);
}

enum err cluster_layout_apply(const struct cluster_layout *before,
                              const struct layout_request *request, struct arena *arena,
                              struct cluster_layout *after, struct err_text *text)
{
    struct change c = {after, request, arena, text};
    const char *data_dirs = NULL;
    bool is_new = before->cluster_id == NULL;
    ASSERT(before->node_count <= LAYOUT_NODES_MAX);
    copy_layout(before, request, arena, after);
    RETURN_IF_ERROR(apply_port(&c));
    /* An existing cluster keeps the level that its operator has chosen. */
    if (is_new) {
        after->settings[after->setting_count++] = "kafka.authorizer.logger=debug";
    }
    if (request->backup_url != NULL) {
        RETURN_IF_ERROR(apply_backup(&c));
    }
    RETURN_IF_ERROR(apply_settings(&c, request->settings, request->setting_count));
    RETURN_IF_ERROR(parse_data_dirs(&c, &data_dirs));
    after->is_on_kubernetes |= request->is_on_kubernetes;
    if (is_new) {
        after->next_node_id = 1;
        after->data_dirs = data_dirs != NULL ? data_dirs : NODE_DATA_DIR;
        after->has_own_ca = request->has_own_ca;
    }
    RETURN_IF_ERROR(change_nodes(&c, data_dirs));
    if (is_new) {
        create_cluster(after, arena);
    }
    if (request->rotated != NULL) {
        RETURN_IF_ERROR(
            credentials_choose_kinds(&after->credentials, request->rotated, arena, text));
        if (!request->keeps_stage || after->credentials.stage == ROTATION_NONE) {
            credentials_advance(&after->credentials, arena);
        }
    }
    return ERR_NONE;
}

struct credentials_summary cluster_layout_summarize(const struct cluster_layout *layout,
                                                    struct arena *arena)
{
    const struct credentials *c = &layout->credentials;
    /* The end of a rotation changes no host's files, so the last stage already has its summary. */
    bool is_open = c->stage == ROTATION_ACCEPT_BOTH || c->stage == ROTATION_USE_NEW;
    struct credentials_summary summary = {.version = c->version,
                                          .previous_version = c->previous_version,
                                          .open_stage = is_open ? (int32_t)c->stage : 0,
                                          .next_node_id = layout->next_node_id};
    snprintf(summary.kinds, sizeof summary.kinds, "%s",
             is_open ? credentials_name_kinds(c, arena) : "none");
    memcpy(summary.stage_id, c->stage_id, sizeof summary.stage_id);
    FOR_EACH(node, layout->nodes, layout->node_count) {
        *ARENA_PUSH(arena, summary.hosts, summary.host_count) =
            (struct credentials_host){node->id, node->host};
    }
    return summary;
}
