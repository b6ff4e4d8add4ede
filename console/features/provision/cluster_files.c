#include "console/features/provision/cluster_files.h"

#include <jansson.h>
#include <libgen.h>
#include <unistd.h>

#include "common/base/base64.h"
#include "common/base/node_files.h"
#include "common/secrets/protected_path.h"
#include "common/secrets/read_file.h"
#include "common/secrets/write_file.h"
#include "console/base/json_document.h"

/* An array of [relative path, is secret, contents in base64 or null]. */
#define UNFINISHED_FILE ".unfinished.json"

const char *cluster_files_path(struct cluster_dir *dir, const char *parent, const char *name)
{
    return arena_printf(&dir->arena, "%s/%s", parent, name);
}

enum err cluster_files_read(const struct preparation *p, const char *path, const char **out)
{
    char *data = NULL;
    /* The files of --certificates may be links, as those of certbot are. */
    bool is_own = starts_with(path, cluster_files_path(p->dir, p->dir->path, ""));
    RETURN_IF_ERROR(protected_path_check(is_own ? p->dir->path : path, path, p->text));
    enum err e = file_read_text(path, TEXT_FILE_KEYS, &data, p->text);
    *out = arena_strdup_or_null(&p->dir->arena, data);
    password_free(data);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

void cluster_files_add(struct cluster_dir *dir, const struct layout_node *node, const char *name,
                       const char *contents)
{
    const char *parent = node != NULL ? cluster_files_path(dir, dir->path, node->host) : dir->path;
    *MEM_PUSH(dir->files, dir->file_count, dir->file_capacity) = (struct cluster_dir_file){
        .path = name != NULL ? cluster_files_path(dir, parent, name) : parent,
        .contents = contents,
        .is_secret = !str_equal(name, NODE_FILE_TRUSTSTORE),
        .node_id = node != NULL && contents != NULL ? node->id : NO_NODE};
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

/* NULL `contents` remove the file. */
static enum err write_unfinished(struct cluster_dir *dir, const char *contents,
                                 struct err_text *text)
{
    struct cluster_dir_file file = {.path = cluster_files_path(dir, dir->path, UNFINISHED_FILE),
                                    .contents = contents,
                                    .is_secret = true};
    return write_file(dir, &file, text);
}

enum err cluster_files_write(struct cluster_dir *dir, struct err_text *text)
{
    json_auto_t *entries = json_array();
    FOR_EACH(file, dir->files, dir->file_count) {
        LOCAL_BYTES(encoded); /* An edited file need not be UTF-8. */
        if (file->contents != NULL) {
            base64_append(&encoded, file->contents, strlen(file->contents) + 1);
        }
        json_array_append_new(entries, json_pack("[s b s?]", file->path + strlen(dir->path) + 1,
                                                 file->is_secret, encoded.data));
    }
    char *contents = json_dumps(entries, 0);
    ASSERT(contents != NULL && json_array_size(entries) == dir->file_count);
    enum err e = write_unfinished(dir, contents, text);
    free(contents);
    RETURN_IF_ERROR(e);
    FOR_EACH_MUTABLE(file, dir->files, dir->file_count) {
        RETURN_IF_ERROR(write_file(dir, file, text));
    }
    return write_unfinished(dir, NULL, text);
}

static bool decode_entry(struct cluster_dir *dir, json_t *entry, struct cluster_dir_file *out)
{
    const char *name = NULL;
    int is_secret = true;
    json_t *contents = NULL;
    if (json_unpack(entry, "[s b o]", &name, &is_secret, &contents) != 0 ||
        strstr(name, "..") != NULL) {
        return false;
    }
    *out = (struct cluster_dir_file){.path = cluster_files_path(dir, dir->path, name),
                                     .is_secret = is_secret};
    if (!json_is_string(contents)) {
        return json_is_null(contents);
    }
    struct slice encoded = {.data = (const uint8_t *)json_string_value(contents),
                            .size = json_string_length(contents)};
    uint8_t *decoded = arena_alloc(&dir->arena, encoded.size + 1);
    out->contents = (const char *)decoded;
    return base64_decode(encoded, decoded, encoded.size) > 0;
}

enum err cluster_files_recover(struct cluster_dir *dir, struct err_text *text)
{
    const char *path = cluster_files_path(dir, dir->path, UNFINISHED_FILE);
    if (access(path, F_OK) != 0) {
        return ERR_NONE;
    }
    RETURN_IF_ERROR(protected_path_check(dir->path, path, text));
    char *data = NULL;
    enum err e = file_read_text(path, TEXT_FILE_STATE, &data, text);
    RETURN_IF_ERROR(e == ERR_INVALID ? ERR_NONE : e); /* A NUL byte is damage. */
    json_auto_t *entries = data != NULL ? json_document_parse(path, data, 0, NULL, NULL) : NULL;
    password_free(data);
    for (size_t i = 0; i == 0 || i < json_array_size(entries); i++) {
        struct cluster_dir_file file;
        if (!decode_entry(dir, json_array_get(entries, i), &file)) {
            return ERR_FAIL(text, ERR_CORRUPT, "%s is damaged: restore the directory from a backup",
                            path);
        }
        RETURN_IF_ERROR(protected_path_check(dir->path, file.path, text));
        RETURN_IF_ERROR(write_file(dir, &file, text));
    }
    dir->was_interrupted = true;
    return write_unfinished(dir, NULL, text);
}
