#include "console/provision/cluster_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/base/ini_merge.h"
#include "common/base/node_files.h"
#include "common/base/runbooks.h"
#include "common/net/tls_extract.h"
#include "common/secrets/protected_path.h"
#include "common/secrets/read_file.h"
#include "common/secrets/write_file.h"
#include "console/provision/certificates.h"
#include "console/provision/client_files.h"
#include "console/provision/node_settings.h"

#define LAYOUT_FILE     "cluster.json"
#define CA_KEY_FILE     "ca.key"
#define ADMIN_KCAT_FILE "admin.kcat"
#define NODE_LOGIN_FILE "node.properties"

enum { NO_NODE = -1, EXPIRY_WARNING_DAYS = 30 };

struct preparation {
    struct cluster_dir *dir;
    const struct cluster_dir_request *request;
    struct err_text *text;
    const char *old_truststore; /* NULL for a new cluster */
    const char *ca_key;         /* NULL unless the directory has it */
};

static const char *join_path(struct cluster_dir *dir, const char *parent, const char *name)
{
    return arena_printf(&dir->arena, "%s/%s", parent, name);
}

/* Sets *out to NULL if the file does not exist. */
static enum err read_text(const struct preparation *p, const char *path, const char **out)
{
    char *data = NULL;
    size_t size = 0;
    /* The files of --certificates may be links, as those of certbot are. */
    bool is_own = starts_with(path, join_path(p->dir, p->dir->path, ""));
    RETURN_IF_ERROR(protected_path_check(is_own ? p->dir->path : path, path, p->text));
    enum err e = file_read(path, &data, &size, p->text);
    *out = arena_strdup_or_null(&p->dir->arena, data);
    file_wipe(data, size);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static void add_file(struct cluster_dir *dir, const struct layout_node *node, const char *name,
                     const char *contents)
{
    const char *parent = node != NULL ? join_path(dir, dir->path, node->host) : dir->path;
    *MEM_PUSH(dir->files, dir->file_count, dir->file_capacity) =
        (struct cluster_dir_file){.path = name != NULL ? join_path(dir, parent, name) : parent,
                                  .contents = contents,
                                  .is_secret = !str_equal(name, NODE_FILE_TRUSTSTORE),
                                  .node_id = node != NULL && contents != NULL ? node->id : NO_NODE};
}

/* Adds a settings file. If it was generated as `before`, which may be NULL, its edits are kept. */
static enum err add_editable(const struct preparation *p, const struct layout_node *node,
                             const char *name, const char *before, const char *after)
{
    struct cluster_dir *dir = p->dir;
    const char *current = NULL;
    add_file(dir, node, name, after);
    struct cluster_dir_file *file = &dir->files[dir->file_count - 1];
    RETURN_IF_ERROR(read_text(p, file->path, &current));
    if (before != NULL && current != NULL) {
        LOCAL_BYTES(merged);
        LOCAL_BYTES(overridden);
        ini_merge(current, before, after, &merged, &overridden);
        file->contents = arena_strdup(&dir->arena, (const char *)merged.data);
        if (overridden.size > 0) {
            bytes_printf(&dir->warnings, "%s: your values of %s were replaced\n", file->path,
                         (const char *)overridden.data + strlen(", "));
        }
    }
    return ERR_NONE;
}

static bool has_files(const char *path)
{
    DIR *listing = opendir(path);
    const struct dirent *entry = NULL;
    while (listing != NULL && (entry = readdir(listing)) != NULL &&
           (entry->d_name[0] == '.' || strcmp(entry->d_name, "lost+found") == 0)) {
    }
    bool has_entry = entry != NULL;
    if (listing != NULL) {
        closedir(listing);
    }
    return has_entry;
}

static enum err lock_dir(struct cluster_dir *dir, struct err_text *text)
{
    dir->lock_fd = open(dir->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    dir->is_locked = dir->lock_fd >= 0;
    if (!dir->is_locked) {
        enum err e = err_from_errno(errno);
        return ERR_FAIL(text, e, "cannot open %s: %s", dir->path, strerror(errno));
    }
    if (flock(dir->lock_fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        return ERR_FAIL(text, ERR_BUSY,
                        "another command is changing %s: try again when it has ended", dir->path);
    }
    return ERR_NONE;
}

static enum err read_layout(struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    const char *given = p->request->path;
    char resolved[PATH_MAX] = "";
    bool exists = realpath(given, resolved) != NULL;
    if (!exists && realpath(dirname(arena_strdup(&dir->arena, given)), resolved) == NULL) {
        return ERR_FAIL(p->text, ERR_INVALID, "--out %s: cannot use its parent directory: %s",
                        given, strerror(errno));
    }
    dir->path = exists ? arena_strdup(&dir->arena, resolved)
                       : join_path(dir, resolved[1] != '\0' ? resolved : "",
                                   basename(arena_strdup(&dir->arena, given)));
    if (!exists) {
        return ERR_NONE;
    }
    const char *path = join_path(dir, dir->path, LAYOUT_FILE);
    const char *json = NULL;
    RETURN_IF_ERROR(lock_dir(dir, p->text));
    RETURN_IF_ERROR(read_text(p, path, &json));
    if (json == NULL) {
        err_set(p->text,
                "%s has files, but no " LAYOUT_FILE ": restore that file, or choose an "
                "empty directory for a new cluster",
                dir->path);
        return has_files(dir->path) ? ERR_EXISTS : ERR_NONE;
    }
    enum err e = cluster_layout_decode(json, &dir->arena, &dir->before, p->text);
    if (e != ERR_NONE) {
        err_wrap(p->text, "%s", path);
    }
    return e;
}

static enum err check_request(const struct preparation *p)
{
    static const char *const own_files[] = {
        LAYOUT_FILE,     CA_KEY_FILE,     NODE_FILE_TRUSTSTORE,   CLUSTER_DIR_ADMIN_FILE,
        ADMIN_KCAT_FILE, NODE_LOGIN_FILE, CLUSTER_DIR_SCRAPE_FILE};
    const struct cluster_dir_request *request = p->request;
    const struct cluster_layout *after = &p->dir->after;
    FOR_EACH(name, own_files, ARRAY_LENGTH(own_files)) {
        if (cluster_layout_find(after, *name) != NULL) {
            return ERR_FAIL(p->text, ERR_INVALID, "%s is the name of a file in %s, not a host",
                            *name, p->dir->path);
        }
    }
    FOR_EACH(setting, request->layout.settings, request->layout.setting_count) {
        if (node_settings_is_reserved(*setting)) {
            return ERR_FAIL(p->text, ERR_INVALID,
                            "--config: %.*s follows from the hosts and the other options; see "
                            "`barnabas cluster init --help`",
                            (int)strcspn(*setting, "="), *setting);
        }
    }
    if (after->has_own_ca && request->certificates != NULL) {
        return ERR_FAIL(
            p->text, ERR_INVALID,
            "the cluster has a CA of its own, so --certificates does not apply: use --renew");
    }
    if (!after->has_own_ca && request->renews) {
        return ERR_FAIL(
            p->text, ERR_INVALID,
            "the cluster uses your certificates: give the new ones with --certificates, "
            "without --renew");
    }
    return ERR_NONE;
}

static enum err prepare_authority(struct preparation *p)
{
    struct cluster_dir *dir = p->dir;
    bool is_new = dir->before.cluster_id == NULL;
    const char *path = join_path(dir, dir->path, NODE_FILE_TRUSTSTORE);
    RETURN_IF_ERROR(read_text(p, path, &p->old_truststore));
    RETURN_IF_ERROR(read_text(p, join_path(dir, dir->path, CA_KEY_FILE), &p->ca_key));
    dir->truststore = p->old_truststore;
    if (p->request->certificates != NULL) {
        RETURN_IF_ERROR(
            protected_path_check(p->request->certificates, p->request->certificates, p->text));
        path = join_path(dir, p->request->certificates, NODE_FILE_TRUSTSTORE);
        RETURN_IF_ERROR(read_text(p, path, &dir->truststore));
    } else if (is_new) {
        struct certificate_authority ca;
        RETURN_IF_ERROR(
            certificates_create_authority(dir->after.cluster_id, &dir->arena, &ca, p->text));
        dir->truststore = ca.certificate;
        p->ca_key = ca.key;
        add_file(dir, NULL, CA_KEY_FILE, ca.key);
    }
    err_set(p->text, "%s does not exist: it must hold the certificate of the nodes' CA", path);
    return dir->truststore != NULL
               ? tls_extract_certificates(path, &dir->truststore, &dir->arena, p->text)
               : ERR_INVALID;
}

/* Reads HOST.pem, or else HOST.key and HOST.crt. Sets *out to NULL if there are none. */
static enum err read_given_keystore(const struct preparation *p, const char *host, const char **out)
{
    static const char *const suffixes[] = {"pem", "key", "crt"};
    const char *parts[ARRAY_LENGTH(suffixes)] = {NULL};
    struct arena *arena = &p->dir->arena;
    for (size_t i = 0; p->request->certificates != NULL && i < ARRAY_LENGTH(suffixes); i++) {
        RETURN_IF_ERROR(read_text(
            p, arena_printf(arena, "%s/%s.%s", p->request->certificates, host, suffixes[i]),
            &parts[i]));
    }
    const char *chain = parts[2] != NULL ? parts[2] : parts[0];
    *out = parts[1] != NULL ? arena_printf(arena, "%s\n%s", parts[1], chain != NULL ? chain : "")
                            : chain;
    return ERR_NONE;
}

static bool has_new_external_host(const struct cluster_dir *dir, const struct layout_node *node)
{
    const struct layout_node *old = cluster_layout_find(&dir->before, node->host);
    return node->external_host != NULL &&
           (old == NULL || !str_equal(old->external_host, node->external_host));
}

/* Sets *out to the node's next key and certificate, or to NULL if it keeps the `current` ones. */
static enum err choose_keystore(const struct preparation *p, const struct layout_node *node,
                                const char *current, const char **out)
{
    struct cluster_dir *dir = p->dir;
    bool names_any = ARRAY_ANY(other, dir->after.nodes, dir->after.node_count, other->is_named);
    bool needs_one = current == NULL || node->is_new || has_new_external_host(dir, node);
    *out = NULL;
    if (!dir->after.has_own_ca) {
        RETURN_IF_ERROR(read_given_keystore(p, node->host, out));
        err_set(p->text,
                "%s has no certificate: put its key and certificate chain into %s.pem, in "
                "the directory of --certificates",
                node->host, node->host);
        return *out == NULL &&
                       (current == NULL || (node->is_named && p->request->certificates != NULL))
                   ? ERR_INVALID
                   : ERR_NONE;
    }
    if (!needs_one && !(p->request->renews && (node->is_named || !names_any))) {
        return ERR_NONE;
    }
    if (p->ca_key == NULL) {
        return ERR_FAIL(p->text, ERR_NOT_FOUND,
                        "%s/" CA_KEY_FILE " does not exist: put it back, to "
                        "issue the certificate of %s",
                        dir->path, node->host);
    }
    return certificates_issue(&(struct certificate_authority){dir->truststore, p->ca_key}, node->id,
                              node->host, node->external_host, &dir->arena, out, p->text);
}

/* A certificate that stays as it is does not stop the change of another node. */
static void warn_of_kept_keystore(struct cluster_dir *dir, const struct layout_node *node,
                                  const char *keystore)
{
    struct checked_certificates checked;
    struct err_text why;
    enum err e =
        certificates_check(keystore, dir->truststore, node->host, &dir->arena, &checked, &why);
    if (e == ERR_NONE) {
        err_set(&why, "its certificate expires in %d days", checked.days_left);
    }
    if (e != ERR_NONE || checked.days_left <= EXPIRY_WARNING_DAYS) {
        bytes_printf(&dir->warnings, "%s: %s; use %s\n", node->host, why.text,
                     dir->after.has_own_ca ? "--renew" : "--certificates");
    }
}

static enum err prepare_keystore(const struct preparation *p, const struct layout_node *node)
{
    struct cluster_dir *dir = p->dir;
    const char *current = NULL;
    const char *next = NULL;
    struct checked_certificates checked;
    RETURN_IF_ERROR(read_text(
        p, join_path(dir, join_path(dir, dir->path, node->host), NODE_FILE_KEYSTORE), &current));
    RETURN_IF_ERROR(choose_keystore(p, node, current, &next));
    if (node->external_host != NULL && (next != NULL || has_new_external_host(dir, node))) {
        RETURN_IF_ERROR(certificates_check(next != NULL ? next : current, dir->truststore,
                                           node->external_host, &dir->arena, &checked, p->text));
    }
    if (next == NULL) {
        warn_of_kept_keystore(dir, node, current);
        add_file(dir, node, NODE_FILE_KEYSTORE, current);
        return ERR_NONE;
    }
    if (certificates_check(next, dir->truststore, node->host, &dir->arena, &checked, p->text) !=
        ERR_NONE) {
        err_wrap(p->text, "%s", node->host);
        return ERR_INVALID;
    }
    dir->truststore = checked.truststore;
    add_file(dir, node, NODE_FILE_KEYSTORE, checked.keystore);
    if (p->old_truststore != NULL && certificates_check(next, p->old_truststore, node->host,
                                                        &dir->arena, &checked, NULL) != ERR_NONE) {
        bytes_printf(&dir->warnings,
                     "%s: nodes and clients with the previous ca.pem will refuse its "
                     "new certificate; first give them a ca.pem with both CAs\n",
                     node->host);
    }
    return ERR_NONE;
}

/* A successor under another name inherits the edits of the dead node's settings. */
static enum err prepare_settings(const struct preparation *p, const struct layout_node *node)
{
    struct cluster_dir *dir = p->dir;
    const struct layout_node *old =
        ARRAY_FIND(item, dir->before.nodes, dir->before.node_count, item->id == node->id);
    RETURN_IF_ERROR(
        add_editable(p, old != NULL ? old : node, NODE_FILE_CONFIG,
                     old != NULL ? node_settings_format(&dir->before, old, &dir->arena) : NULL,
                     node_settings_format(&dir->after, node, &dir->arena)));
    dir->files[dir->file_count - 1].path =
        join_path(dir, join_path(dir, dir->path, node->host), NODE_FILE_CONFIG);
    add_file(dir, node, NODE_FILE_TRUSTSTORE, dir->truststore);
    add_file(dir, node, NODE_FILE_VOTERS,
             node->creates_cluster ? arena_printf(&dir->arena, "%s\n", dir->after.initial_voters)
                                   : NULL);
    add_file(dir, node, NODE_FILE_ADMIN,
             node->creates_cluster ? node_settings_admin_credential(&dir->after, &dir->arena)
                                   : NULL);
    return ERR_NONE;
}

static struct client_login login_of(struct cluster_dir *dir, const struct cluster_layout *layout,
                                    const char *truststore, enum layout_listener listener)
{
    bool is_admin = listener == LAYOUT_CLIENTS;
    return (struct client_login){
        .bootstrap = cluster_layout_addresses(layout, listener, &dir->arena),
        .protocol = "SASL_SSL",
        .mechanism = is_admin ? SASL_SCRAM_SHA_512 : SASL_PLAIN,
        .user = is_admin ? LAYOUT_ADMIN_USER : LAYOUT_NODE_USER,
        .password = is_admin ? layout->admin_password : layout->node_password,
        .ca_pem = truststore,
        .ca_path = join_path(dir, dir->path, NODE_FILE_TRUSTSTORE)};
}

static enum err prepare_client_files(const struct preparation *p)
{
    static const struct {
        const char *name;
        enum layout_listener listener;
        const char *(*format)(const struct client_login *login, struct arena *arena);
    } kinds[] = {{CLUSTER_DIR_ADMIN_FILE, LAYOUT_CLIENTS, client_files_format_java},
                 {ADMIN_KCAT_FILE, LAYOUT_CLIENTS, client_files_format_librdkafka},
                 {NODE_LOGIN_FILE, LAYOUT_BROKERS, client_files_format_java}};
    struct cluster_dir *dir = p->dir;
    FOR_EACH(kind, kinds, ARRAY_LENGTH(kinds)) {
        struct client_login before = login_of(dir, &dir->before, p->old_truststore, kind->listener);
        struct client_login after = login_of(dir, &dir->after, dir->truststore, kind->listener);
        RETURN_IF_ERROR(
            add_editable(p, NULL, kind->name,
                         dir->before.cluster_id != NULL ? kind->format(&before, &dir->arena) : NULL,
                         kind->format(&after, &dir->arena)));
    }
    return ERR_NONE;
}

static void prepare_removals(struct cluster_dir *dir)
{
    static const char *const names[] = {NODE_FILE_CONFIG, NODE_FILE_KEYSTORE, NODE_FILE_TRUSTSTORE,
                                        NODE_FILE_VOTERS, NODE_FILE_ADMIN,    NULL};
    FOR_EACH(node, dir->before.nodes, dir->before.node_count) {
        for (size_t i = 0;
             cluster_layout_find(&dir->after, node->host) == NULL && i < ARRAY_LENGTH(names); i++) {
            add_file(dir, node, names[i], NULL);
        }
    }
}

static void warn_of_lost_quorum(struct cluster_dir *dir)
{
    const struct cluster_layout *after = &dir->after;
    if (cluster_layout_count_controllers(after) < LAYOUT_FULL_REPLICATION &&
        ARRAY_ANY(node, after->nodes, after->node_count, node->is_new && node->is_controller)) {
        bytes_printf(&dir->warnings,
                     "the other controllers do not form a majority, so the successor "
                     "waits until you follow " RUNBOOK_LOST_QUORUM "\n");
    }
}

enum err cluster_dir_prepare(struct cluster_dir *dir, const struct cluster_dir_request *request,
                             struct err_text *text)
{
    struct preparation p = {.dir = dir, .request = request, .text = text};
    RETURN_IF_ERROR(read_layout(&p));
    if (dir->before.cluster_id == NULL &&
        (request->renews || request->layout.replaced_host != NULL ||
         request->layout.removed_host != NULL)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s has no cluster to change: give --out the directory "
                        "with the cluster's " LAYOUT_FILE,
                        dir->path);
    }
    RETURN_IF_ERROR(
        cluster_layout_apply(&dir->before, &request->layout, &dir->arena, &dir->after, text));
    RETURN_IF_ERROR(check_request(&p));
    if (request->layout.replaced_host != NULL) {
        warn_of_lost_quorum(dir);
    }
    RETURN_IF_ERROR(prepare_authority(&p));
    FOR_EACH(node, dir->after.nodes, dir->after.node_count) {
        RETURN_IF_ERROR(prepare_keystore(&p, node));
    }
    FOR_EACH(node, dir->after.nodes, dir->after.node_count) {
        RETURN_IF_ERROR(prepare_settings(&p, node));
    }
    RETURN_IF_ERROR(prepare_client_files(&p));
    add_file(dir, NULL, NODE_FILE_TRUSTSTORE, dir->truststore);
    if (dir->after.metrics_password != NULL) {
        add_file(dir, NULL, CLUSTER_DIR_SCRAPE_FILE,
                 node_settings_format_scrape(&dir->after, &dir->arena));
    }
    add_file(dir, NULL, LAYOUT_FILE, cluster_layout_encode(&dir->after, &dir->arena));
    prepare_removals(dir);
    FOR_EACH(file, dir->files, dir->file_count) {
        RETURN_IF_ERROR(protected_path_check(dir->path, file->path, text));
    }
    return ERR_NONE;
}

static enum err write_file(struct cluster_dir *dir, struct cluster_dir_file *file,
                           struct err_text *text)
{
    if (file->contents == NULL) {
        file->is_changed = remove(file->path) == 0;
        if (!file->is_changed && errno != ENOENT && errno != ENOTEMPTY) {
            return ERR_FAIL(text, ERR_IO, "cannot remove %s: %s", file->path, strerror(errno));
        }
        return ERR_NONE;
    }
    RETURN_IF_ERROR(file_make_directory(dirname(arena_strdup(&dir->arena, file->path)),
                                        file_access_own(0700), text));
    return file_update(file->path, file->contents, file_access_own(file->is_secret ? 0600 : 0644),
                       &file->is_changed, text);
}

enum err cluster_dir_write(struct cluster_dir *dir, struct err_text *text)
{
    if (!dir->is_locked) {
        RETURN_IF_ERROR(file_make_directory(dir->path, file_access_own(0700), text));
        RETURN_IF_ERROR(protected_path_check(dir->path, dir->path, text));
        RETURN_IF_ERROR(lock_dir(dir, text));
        if (has_files(dir->path)) {
            return ERR_FAIL(text, ERR_BUSY, "another command has just created %s: repeat this one",
                            dir->path);
        }
    }
    FOR_EACH_MUTABLE(file, dir->files, dir->file_count) {
        RETURN_IF_ERROR(write_file(dir, file, text));
    }
    return ERR_NONE;
}

void cluster_dir_free(struct cluster_dir *dir)
{
    if (dir->is_locked) {
        close(dir->lock_fd);
    }
    mem_free(dir->files);
    bytes_free(&dir->warnings);
    arena_free(&dir->arena);
}
