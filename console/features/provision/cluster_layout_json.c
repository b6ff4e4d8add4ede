/* The format of cluster.json. */
#include <jansson.h>

#include "common/base/uuid.h"
#include "common/old_formats/old_console_files.h"
#include "console/features/provision/cluster_layout.h"
#include "console/features/provision/host_name.h"

enum { FORMAT_VERSION = 2 };

const char *cluster_layout_encode(const struct cluster_layout *layout, struct arena *arena)
{
    json_t *nodes = json_array();
    json_t *settings = json_array();
    FOR_EACH(node, layout->nodes, layout->node_count) {
        json_array_append_new(
            nodes,
            json_pack("{si ss sb sb sb ss ss ss ss* si}", "id", node->id, "host", node->host,
                      "broker", node->is_broker, "controller", node->is_controller,
                      "creates_cluster", node->creates_cluster, "rack", node->rack, "data_dirs",
                      node->data_dirs, "metadata_dir", node->metadata_dir, "external_host",
                      node->external_host, "external_port", node->external_port));
    }
    FOR_EACH(setting, layout->settings, layout->setting_count) {
        json_array_append_new(settings, json_string(*setting));
    }
    json_auto_t *document =
        json_pack("{si ss si si ss ss sb so so}", "version", FORMAT_VERSION, "cluster_id",
                  layout->cluster_id, "port", layout->port, "next_node_id", layout->next_node_id,
                  "initial_voters", layout->initial_voters, "data_dirs", layout->data_dirs,
                  "own_ca", layout->has_own_ca, "settings", settings, "nodes", nodes);
    if (layout->is_on_kubernetes) {
        json_object_set_new(document, "kubernetes", json_true());
    }
    credentials_encode(&layout->credentials, document);
    char *text = json_dumps(document, JSON_INDENT(2));
    ASSERT(text != NULL);
    const char *copy = arena_printf(arena, "%s\n", text);
    free(text);
    return copy;
}

static bool decode_node(json_t *json, struct arena *arena, struct layout_node *node)
{
    int flags[3] = {0};
    const char *host = NULL;
    const char *external_host = NULL;
    if (json_unpack(json, "{si ss sb sb sb ss ss ss s?s s?i}", "id", &node->id, "host", &host,
                    "broker", &flags[0], "controller", &flags[1], "creates_cluster", &flags[2],
                    "rack", &node->rack, "data_dirs", &node->data_dirs, "metadata_dir",
                    &node->metadata_dir, "external_host", &external_host, "external_port",
                    &node->external_port) != 0) {
        return false;
    }
    node->is_broker = flags[0];
    node->is_controller = flags[1];
    node->creates_cluster = flags[2];
    node->rack = arena_strdup(arena, node->rack);
    node->data_dirs = arena_strdup(arena, node->data_dirs);
    node->metadata_dir = arena_strdup(arena, node->metadata_dir);
    return (node->is_broker || node->is_controller) &&
           (external_host == NULL ||
            host_name_parse(external_host, arena, &node->external_host, NULL) == ERR_NONE) &&
           host_name_parse(host, arena, &node->host, NULL) == ERR_NONE;
}

static bool decode_lists(const json_t *settings, const json_t *nodes, struct arena *arena,
                         struct cluster_layout *out)
{
    out->setting_count = json_array_size(settings);
    out->node_count = json_array_size(nodes);
    out->settings = arena_array(arena, out->setting_count + 1, sizeof *out->settings);
    out->nodes = arena_array(arena, out->node_count + 1, sizeof *out->nodes);
    bool is_valid = out->node_count > 0 && out->node_count <= LAYOUT_NODES_MAX;
    for (size_t i = 0; is_valid && i < out->setting_count; i++) {
        out->settings[i] =
            arena_strdup_or_null(arena, json_string_value(json_array_get(settings, i)));
        is_valid = out->settings[i] != NULL && strchr(out->settings[i], '=') != NULL;
    }
    for (size_t i = 0; is_valid && i < out->node_count; i++) {
        is_valid = decode_node(json_array_get(nodes, i), arena, &out->nodes[i]) &&
                   out->nodes[i].id < out->next_node_id;
    }
    return is_valid && out->next_node_id < INT32_MAX - LAYOUT_NODES_MAX && out->port <= UINT16_MAX;
}

enum err cluster_layout_decode(const char *json, struct arena *arena, struct cluster_layout *out,
                               struct err_text *text)
{
    json_auto_t *document = json_loads(json, JSON_REJECT_DUPLICATES, NULL);
    json_t *settings = NULL;
    json_t *nodes = NULL;
    int has_own_ca = 0;
    json_int_t version = json_integer_value(json_object_get(document, "version"));
    *out = (struct cluster_layout){0};
    if (version > FORMAT_VERSION) {
        return ERR_FAIL(text, ERR_CORRUPT, "a later release has written it: upgrade barnabas");
    }
    old_console_files_convert_cluster_layout(document);
    if (document == NULL ||
        json_unpack(document, "{ss si si ss ss sb so so}", "cluster_id", &out->cluster_id, "port",
                    &out->port, "next_node_id", &out->next_node_id, "initial_voters",
                    &out->initial_voters, "data_dirs", &out->data_dirs, "own_ca", &has_own_ca,
                    "settings", &settings, "nodes", &nodes) != 0 ||
        !uuid_parse(out->cluster_id, &(struct uuid){{0}}) ||
        !credentials_decode(document, arena, &out->credentials) ||
        !decode_lists(settings, nodes, arena, out)) {
        return ERR_FAIL(text, ERR_CORRUPT, "the file is damaged: restore it from a backup");
    }
    const char **texts[] = {&out->cluster_id, &out->initial_voters, &out->data_dirs};
    for (size_t i = 0; i < ARRAY_LENGTH(texts); i++) {
        *texts[i] = arena_strdup_or_null(arena, *texts[i]);
    }
    out->has_own_ca = has_own_ca;
    out->is_on_kubernetes = json_is_true(json_object_get(document, "kubernetes"));
    return ERR_NONE;
}
