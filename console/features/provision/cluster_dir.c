#include "console/features/provision/cluster_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <sys/file.h>
#include <unistd.h>

#include "common/base/ini_merge.h"
#include "common/base/node_files.h"
#include "common/base/runbooks.h"
#include "common/credentials/client_files.h"
#include "common/secrets/protected_path.h"
#include "common/secrets/write_file.h"
#include "console/base/text_format.h"
#include "console/features/provision/cluster_keys.h"
#include "console/features/provision/cluster_recovery.h"
#include "console/features/provision/helm_release.h"
#include "console/features/provision/node_settings.h"

#define LAYOUT_FILE     "cluster.json"
#define ADMIN_KCAT_FILE "admin.kcat"
#define ROLLOUT_FILE    ".unfinished-rollout"

/* Adds a settings file. If it was generated as `before`, which may be NULL, its edits are kept. */
static enum err add_editable(const struct preparation *p, const struct layout_node *node,
                             const char *name, const char *before, const char *after)
{
    struct cluster_dir *dir = p->dir;
    const char *current = NULL;
    cluster_files_add(dir, node, name, after);
    struct cluster_dir_file *file = &dir->files[dir->file_count - 1];
    RETURN_IF_ERROR(cluster_files_read(p, file->path, &current));
    if (before != NULL && current != NULL) {
        LOCAL_BYTES(merged);
        LOCAL_BYTES(overridden);
        ini_merge(current, before, after, &merged, &overridden);
        file->contents = arena_strdup(&dir->arena, (const char *)merged.data);
        /* The recovered files lack the hashes of the passwords that the recovery has drawn. */
        bool follows_recovery = credentials_are_recovered(&dir->before.credentials) &&
                                dir->before.credentials.stage == ROTATION_NONE;
        if (overridden.size > 0 && !follows_recovery) {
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
                       : cluster_files_path(dir, resolved[1] != '\0' ? resolved : "",
                                            basename(arena_strdup(&dir->arena, given)));
    if (!exists) {
        return ERR_NONE;
    }
    const char *path = cluster_files_path(dir, dir->path, LAYOUT_FILE);
    const char *json = NULL;
    RETURN_IF_ERROR(lock_dir(dir, p->text));
    RETURN_IF_ERROR(cluster_files_recover(dir, p->text));
    RETURN_IF_ERROR(cluster_files_read(p, path, &json));
    if (json == NULL) {
        err_set(p->text,
                "%s has files, but no " LAYOUT_FILE ": restore that file, choose an "
                "empty directory for a new cluster, or see " RUNBOOK_LOST_DIRECTORY,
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
    static const char *const own_files[] = {LAYOUT_FILE,
                                            CA_KEY_FILE,
                                            NODE_FILE_TRUSTSTORE,
                                            CLUSTER_DIR_ADMIN_FILE,
                                            ADMIN_KCAT_FILE,
                                            CLUSTER_DIR_RECOVERY_FILE,
                                            PEER_CA_KEY_FILE,
                                            NEXT_CA_KEY_FILE,
                                            NODE_FILE_CRL,
                                            NODE_FILE_PEER_TRUSTSTORE,
                                            CLUSTER_DIR_SCRAPE_FILE};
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
    if (!after->has_own_ca && !cluster_layout_has_peer_keystores(after) && request->renews &&
        request->certificates == NULL) {
        return ERR_FAIL(p->text, ERR_INVALID,
                        "the cluster uses only your certificates: give the new ones with "
                        "--certificates, without --renew");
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
        cluster_files_path(dir, cluster_files_path(dir, dir->path, node->host), NODE_FILE_CONFIG);
    cluster_files_add(dir, node, NODE_FILE_VOTERS,
                      node->creates_cluster
                          ? arena_printf(&dir->arena, "%s\n", dir->after.initial_voters)
                          : NULL);
    cluster_files_add(
        dir, node, NODE_FILE_ADMIN,
        node->creates_cluster ? node_settings_admin_credential(&dir->after, &dir->arena) : NULL);
    return ERR_NONE;
}

static struct client_login login_of(struct cluster_dir *dir, const struct cluster_layout *layout,
                                    const char *truststore, enum layout_listener listener)
{
    bool is_admin = listener == LAYOUT_CLIENTS;
    return (struct client_login){
        .bootstrap = cluster_layout_addresses(layout, listener, &dir->arena),
        .protocol = "SASL_SSL",
        .mechanism = is_admin ? layout->credentials.admin_mechanism : SASL_PLAIN,
        .user = is_admin ? LAYOUT_ADMIN_USER : LAYOUT_NODE_USER,
        .password =
            layout->credentials.passwords[is_admin ? PASSWORD_ADMIN : PASSWORD_RECOVERY].current,
        .ca_pem = truststore,
        .ca_path = cluster_files_path(dir, dir->path, NODE_FILE_TRUSTSTORE)};
}

static enum err prepare_client_files(const struct preparation *p)
{
    static const struct {
        const char *name;
        enum layout_listener listener;
        const char *(*format)(const struct client_login *login, struct arena *arena);
    } kinds[] = {{CLUSTER_DIR_ADMIN_FILE, LAYOUT_CLIENTS, client_files_format_java},
                 {ADMIN_KCAT_FILE, LAYOUT_CLIENTS, client_files_format_librdkafka},
                 {CLUSTER_DIR_RECOVERY_FILE, LAYOUT_BROKERS, client_files_format_java}};
    struct cluster_dir *dir = p->dir;
    FOR_EACH(kind, kinds, ARRAY_LENGTH(kinds)) {
        bool is_peer = kind->listener == LAYOUT_BROKERS;
        struct client_login before =
            login_of(dir, &dir->before, is_peer ? p->old_peer_truststore : p->old_truststore,
                     kind->listener);
        struct client_login after = login_of(
            dir, &dir->after, is_peer ? p->peer_truststore : dir->truststore, kind->listener);
        RETURN_IF_ERROR(
            add_editable(p, NULL, kind->name,
                         dir->before.cluster_id != NULL ? kind->format(&before, &dir->arena) : NULL,
                         kind->format(&after, &dir->arena)));
    }
    return ERR_NONE;
}

static void prepare_removals(struct cluster_dir *dir)
{
    static const char *const names[] = {
        NODE_FILE_CONFIG,        NODE_FILE_KEYSTORE,        NODE_FILE_TRUSTSTORE,
        NODE_FILE_VOTERS,        NODE_FILE_ADMIN,           NODE_FILE_CRL,
        NODE_FILE_PEER_KEYSTORE, NODE_FILE_PEER_TRUSTSTORE, NULL};
    FOR_EACH(node, dir->before.nodes, dir->before.node_count) {
        for (size_t i = 0;
             cluster_layout_find(&dir->after, node->host) == NULL && i < ARRAY_LENGTH(names); i++) {
            cluster_files_add(dir, node, names[i], NULL);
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

/* A second --remove-host would fail, and a second --replace-host would revoke the successor. So if
 * the unfinished rollout is that of the same options, `change` loses them. */
static enum err resume_rollout(const struct preparation *p, struct layout_request *change)
{
    struct cluster_dir *dir = p->dir;
    if (change->removed_host == NULL && change->replaced_host == NULL) {
        return ERR_NONE;
    }
    const char *unfinished = NULL;
    const char *wanted = arena_printf(
        &dir->arena, "remove=%s replace=%s host=%s\n", text_or(change->removed_host, ""),
        text_or(change->replaced_host, ""), change->host_count > 0 ? change->hosts[0] : "");
    RETURN_IF_ERROR(
        cluster_files_read(p, cluster_files_path(dir, dir->path, ROLLOUT_FILE), &unfinished));
    cluster_files_add(dir, NULL, ROLLOUT_FILE, p->request->rolls_out ? wanted : NULL);
    dir->resumes_rollout = p->request->rolls_out && str_equal(unfinished, wanted);
    if (dir->resumes_rollout && change->replaced_host != NULL && change->host_count == 0) {
        change->hosts =
            &p->request->layout.replaced_host; /* --racks and --data-dirs refer to it. */
        change->host_count = 1;
    }
    if (dir->resumes_rollout) {
        change->removed_host = change->replaced_host = NULL;
    }
    return ERR_NONE;
}

enum err cluster_dir_prepare(struct cluster_dir *dir, const struct cluster_dir_request *request,
                             struct err_text *text)
{
    struct preparation p = {.dir = dir, .request = request, .text = text};
    RETURN_IF_ERROR(read_layout(&p));
    if (dir->before.cluster_id == NULL &&
        (request->renews || request->layout.rotated != NULL ||
         request->layout.replaced_host != NULL || request->layout.removed_host != NULL)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%s has no cluster to change: give --out the directory "
                        "with the cluster's " LAYOUT_FILE ", or see " RUNBOOK_LOST_DIRECTORY,
                        dir->path);
    }
    struct layout_request change = request->layout;
    RETURN_IF_ERROR(resume_rollout(&p, &change));
    RETURN_IF_ERROR(cluster_layout_apply(&dir->before, &change, &dir->arena, &dir->after, text));
    RETURN_IF_ERROR(check_request(&p));
    if (change.replaced_host != NULL) {
        warn_of_lost_quorum(dir);
    }
    RETURN_IF_ERROR(cluster_keys_prepare(&p));
    FOR_EACH(node, dir->after.nodes, dir->after.node_count) {
        RETURN_IF_ERROR(prepare_settings(&p, node));
    }
    RETURN_IF_ERROR(prepare_client_files(&p));
    cluster_files_add(dir, NULL, CLUSTER_DIR_SCRAPE_FILE,
                      node_settings_format_scrape(&dir->after, &dir->arena));
    cluster_files_add(dir, NULL, LAYOUT_FILE, cluster_layout_encode(&dir->after, &dir->arena));
    RETURN_IF_ERROR(helm_release_prepare(&p));
    prepare_removals(dir);
    FOR_EACH(file, dir->files, dir->file_count) {
        RETURN_IF_ERROR(protected_path_check(dir->path, file->path, text));
    }
    return ERR_NONE;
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
    return cluster_files_write(dir, text);
}

enum err cluster_dir_end_rollout(struct cluster_dir *dir, struct err_text *text)
{
    ASSERT(dir->is_locked);
    const char *path = cluster_files_path(dir, dir->path, ROLLOUT_FILE);
    return remove(path) == 0 || errno == ENOENT
               ? ERR_NONE
               : ERR_FAIL(text, ERR_IO, "cannot remove %s: %s", path, strerror(errno));
}

enum err cluster_dir_recover(struct cluster_dir *dir, const struct cluster_dir_request *request,
                             const char *source, bool accepts_missing_hosts, struct err_text *text)
{
    struct preparation p = {.dir = dir, .request = request, .text = text};
    enum err e = read_layout(&p);
    if (e == ERR_NONE && credentials_are_recovered(&dir->before.credentials)) {
        return ERR_NONE;
    }
    if (e == ERR_EXISTS || e == ERR_CORRUPT || dir->before.cluster_id != NULL) {
        return ERR_FAIL(text, ERR_INVALID,
                        "--recover writes a new directory, but %.300s has files: move it away. To "
                        "finish a rotation in it, use --rotate instead",
                        dir->path);
    }
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(cluster_recovery_prepare(&p, source, accepts_missing_hosts));
    cluster_files_add(dir, NULL, LAYOUT_FILE, cluster_layout_encode(&dir->after, &dir->arena));
    return cluster_dir_write(dir, text);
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
