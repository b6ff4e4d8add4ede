#include "console/provision/cluster_layout.h"

#include "common/base/node_files.h"
#include "common/base/runbooks.h"
#include "common/base/utf8.h"
#include "console/provision/host_name.h"
#include "console/provision/random_text.h"

enum { PORT_MIN = 1024, PORT_MAX = 65533, CONTROLLERS_MAX = 9 };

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
    return listener == LAYOUT_CONTROLLER ? node->is_controller : node->is_broker;
}

const char *cluster_layout_address(const struct cluster_layout *layout,
                                   const struct layout_node *node, enum layout_listener listener,
                                   struct arena *arena)
{
    return arena_printf(arena, strchr(node->host, ':') != NULL ? "[%s]:%d" : "%s:%d", node->host,
                        layout->port + (int)listener);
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

static enum err apply_settings(struct change *c)
{
    struct cluster_layout *layout = c->layout;
    FOR_EACH(setting, c->request->settings, c->request->setting_count) {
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
                            "give up a directory, follow \"Moving replicas\" in disks.md",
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

/* The successor keeps the node's id, and with it the node's replicas. */
static enum err replace_node(struct change *c)
{
    struct layout_node *node = NULL;
    RETURN_IF_ERROR(find_existing(c, "--replace-host", c->request->replaced_host, &node));
    const char *host = node->host;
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
    layout->admin_password = random_text_password(arena);
    layout->node_password = random_text_password(arena);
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
    after->settings = arena_array(arena, before->setting_count + (size_t)request->setting_count + 1,
                                  sizeof *after->settings);
    for (size_t i = 0; i < before->node_count; i++) {
        after->nodes[i] = before->nodes[i];
        after->nodes[i].is_named = after->nodes[i].is_new = false;
    }
    for (size_t i = 0; i < before->setting_count; i++) {
        after->settings[i] = before->settings[i];
    }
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
    RETURN_IF_ERROR(apply_settings(&c));
    RETURN_IF_ERROR(parse_data_dirs(&c, &data_dirs));
    if (is_new) {
        after->next_node_id = 1;
        after->data_dirs = data_dirs != NULL ? data_dirs : NODE_DATA_DIR;
        after->has_own_ca = request->has_own_ca;
    }
    if (request->removed_host != NULL) {
        RETURN_IF_ERROR(remove_node(&c));
    }
    RETURN_IF_ERROR(name_nodes(&c, data_dirs));
    RETURN_IF_ERROR(check_nodes(&c));
    if (is_new) {
        create_cluster(after, arena);
    }
    return ERR_NONE;
}
