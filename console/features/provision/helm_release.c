#include "console/features/provision/helm_release.h"

#include <jansson.h>

#include "common/base/base64.h"
#include "common/base/node_files.h"
#include "console/features/provision/random_text.h"

#define REVISION_KEY "revision"

/* A label holds a StatefulSet's name and a hash of 11 characters, and has at most 63. */
enum { RELEASE_NAME_MAX = 52, SECRET_MAX_BYTES = 1 << 20 };

struct helm_release helm_release_of(const struct cluster_layout *layout)
{
    struct helm_release release = {0};
    char zone[5] = "";
    bool is_pod = sscanf(layout->nodes->host, "%*[^.].%63[^.].%63[^.].%4[^.]", release.name,
                         release.namespace_name, zone) == 3 &&
                  strcmp(zone, "svc") == 0;
    return is_pod ? release : (struct helm_release){0};
}

static enum err check_hosts(const struct preparation *p, const struct helm_release *release)
{
    const struct cluster_layout *layout = &p->dir->after;
    if (release->name[0] < 'a' || strlen(release->name) > RELEASE_NAME_MAX) {
        return ERR_FAIL(
            p->text, ERR_INVALID,
            "--kubernetes: %s is not the name of a pod: use RELEASE-0.RELEASE.NAMESPACE.svc, where "
            "RELEASE starts with a letter and has at most %d characters",
            layout->nodes->host, RELEASE_NAME_MAX);
    }
    for (size_t i = 0; i < layout->node_count; i++) {
        const char *expected = arena_printf(&p->dir->arena, "%s-%zu%s", release->name, i,
                                            strchr(layout->nodes->host, '.'));
        if (strcmp(layout->nodes[i].host, expected) != 0) {
            return ERR_FAIL(p->text, ERR_INVALID,
                            "%s would take the place of %s: a StatefulSet numbers its pods from 0, "
                            "so add them in order, and remove only the last",
                            layout->nodes[i].host, expected);
        }
    }
    return ERR_NONE;
}

/* Returns NULL if the chart supports all options of the cluster. */
static const char *describe_unsupported(const struct cluster_dir *dir)
{
    const struct cluster_layout *layout = &dir->after;
    if (dir->before.cluster_id != NULL && !dir->before.is_on_kubernetes) {
        return "the chart cannot take over an existing cluster: omit --kubernetes";
    }
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (!node->is_broker) {
            return "every pod is a broker: omit --controllers";
        }
        if (node->rack[0] != '\0') {
            return "a pod's rack is its zone: omit --racks";
        }
        if (strcmp(node->data_dirs, NODE_DATA_DIR) != 0) {
            return "a pod has one volume: omit --data-dirs";
        }
    }
    if (cluster_layout_setting(layout, "metrics.listener") != NULL ||
        cluster_layout_setting(layout, "metrics.security.protocol") != NULL) {
        return "the probes use the generated metrics.listener and metrics.security.protocol: omit "
               "both from --config";
    }
    return NULL;
}

static json_t *encode_file(const char *contents)
{
    LOCAL_BYTES(encoded);
    base64_append(&encoded, contents, strlen(contents));
    return json_stringn(encoded.size > 0 ? (const char *)encoded.data : "", encoded.size);
}

/* Returns the size of the files in bytes. */
static size_t collect_node_files(struct cluster_dir *dir, json_t *data)
{
    size_t size_bytes = 0;
    FOR_EACH(file, dir->files, dir->file_count) {
        if (file->node_id != NO_NODE) {
            const char *host = file->path + strlen(dir->path) + 1;
            const char *key = arena_printf(&dir->arena, "%.*s.%s", (int)strcspn(host, "."), host,
                                           strrchr(file->path, '/') + 1);
            json_object_set_new(data, key, encode_file(file->contents));
            size_bytes += strlen(file->contents);
        }
    }
    return size_bytes;
}

/* Compares with the previous Secret, which may be NULL, so that edits of broker.ini count too.
 * A new pod changes only the summary in the others' revocation lists, which is worth no restart. */
static const char *choose_revision(const char *previous_secret, const json_t *data,
                                   bool has_same_revocations, struct arena *arena)
{
    json_auto_t *previous = previous_secret != NULL ? json_loads(previous_secret, 0, NULL) : NULL;
    json_t *previous_data = NULL;
    const char *revision = NULL;
    bool is_same = json_unpack(previous, "{s{s{ss}} so}", "metadata", "annotations", REVISION_KEY,
                               &revision, "data", &previous_data) == 0;
    const char *key = NULL;
    json_t *contents = NULL;
    json_object_foreach(previous_data, key, contents)
    {
        const json_t *next = json_object_get(data, key);
        is_same &= json_equal(contents, next) ||
                   (next != NULL && has_same_revocations && ends_with(key, NODE_FILE_CRL));
    }
    return is_same ? arena_strdup(arena, revision) : random_text_uuid(arena);
}

static const char *format_secret(const struct helm_release *release, const char *revision,
                                 json_t *data, struct arena *arena)
{
    json_auto_t *secret =
        json_pack("{ss ss s{ss ss s{ss}} sO}", "apiVersion", "v1", "kind", "Secret", "metadata",
                  "name", release->name, "namespace", release->namespace_name, "annotations",
                  REVISION_KEY, revision, "data", data);
    char *text = json_dumps(secret, JSON_INDENT(2) | JSON_SORT_KEYS);
    ASSERT(text != NULL);
    const char *copy = arena_printf(arena, "%s\n", text);
    free(text);
    return copy;
}

static const char *format_values(const struct cluster_layout *layout,
                                 const struct helm_release *release, const char *revision,
                                 struct arena *arena)
{
    LOCAL_BYTES(text);
    bytes_printf(&text,
                 "# `barnabas cluster init` replaces this file. It has no secrets.\n"
                 "cluster:\n"
                 "  release: %s/%s\n"
                 "  revision: \"%s\"\n"
                 "  nodes: %zu\n"
                 "  port: %d\n"
                 "  externalPorts: [",
                 release->namespace_name, release->name, revision, layout->node_count,
                 layout->port);
    FOR_EACH(node, layout->nodes, layout->node_count) {
        if (node->external_host != NULL) {
            bytes_printf(&text, "%s%d", node == layout->nodes ? "" : ", ", node->external_port);
        }
    }
    return arena_printf(arena, "%s]\n", (const char *)text.data);
}

enum err helm_release_prepare(const struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    if (!dir->after.is_on_kubernetes) {
        return ERR_NONE;
    }
    const char *unsupported = describe_unsupported(dir);
    if (unsupported != NULL) {
        return ERR_FAIL(p->text, ERR_INVALID, "on Kubernetes, %s", unsupported);
    }
    struct helm_release release = helm_release_of(&dir->after);
    RETURN_IF_ERROR(check_hosts(p, &release));
    json_auto_t *data = json_object();
    if (collect_node_files(dir, data) >= SECRET_MAX_BYTES) {
        return ERR_FAIL(p->text, ERR_INVALID,
                        "the files of %zu nodes exceed the 1 MiB of a Secret: use fewer nodes, or "
                        "a ca.pem with fewer certificates",
                        dir->after.node_count);
    }
    const char *previous = NULL;
    RETURN_IF_ERROR(
        cluster_files_read(p, cluster_files_path(dir, dir->path, HELM_SECRET_FILE), &previous));
    const char *revision = choose_revision(
        previous, data, dir->before.credentials.crl_number == dir->after.credentials.crl_number,
        &dir->arena);
    cluster_files_add(dir, NULL, HELM_SECRET_FILE,
                      format_secret(&release, revision, data, &dir->arena));
    cluster_files_add(dir, NULL, HELM_VALUES_FILE,
                      format_values(&dir->after, &release, revision, &dir->arena));
    return ERR_NONE;
}
