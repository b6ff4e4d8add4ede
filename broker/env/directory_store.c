/* An object store in a directory, such as an NFS mount.
 *
 * Happy path: a put writes KEY.upload, syncs it, renames it to KEY, and syncs every directory up to
 * the root. A deletion also removes the directories that it leaves empty. Neither a put nor a get
 * leaves data in the page cache, which belongs to the local logs.
 *
 * Failure modes: the root is never created, so that a missing volume is an error and does not look
 * like missing objects. A deletion, also by another broker, may remove an empty directory that a
 * put is about to use; the put then creates it again. */
#include "broker/env/directory_store.h"

#include "broker/env/object_store.h"

enum { CREATE_ATTEMPTS = 5, SYNC_INTERVAL_BYTES = 16 * OBJECT_READ_MAX_BYTES };

static const char UPLOAD_SUFFIX[] = ".upload";

struct directory_store {
    struct object_store store;
    char *root;
    struct bytes location;
};

static const char *root_of(const struct object_call *call)
{
    return CONTAINER_OF(call->store, struct directory_store, store)->root;
}

/* Returns a path that the caller frees. */
static char *make_path(const struct object_call *call, const char *key, const char *suffix)
{
    struct bytes path = {0};
    bytes_printf(&path, "%s/%s%s", root_of(call), key + (key[0] == '/'), suffix);
    return (char *)path.data;
}

/* Removes the last part of a path. Returns false if the path is already the root. */
static bool move_to_parent(const struct object_call *call, char *path)
{
    char *slash = strrchr(path + strlen(root_of(call)), '/');
    if (slash != NULL) {
        *slash = '\0';
    }
    return slash != NULL;
}

static enum err check_root(const struct object_call *call, struct err_text *text)
{
    int64_t free_bytes = 0;
    int64_t total_bytes = 0;
    enum err e = env_fs_space(call->fs, root_of(call), &free_bytes, &total_bytes, text);
    if (e == ERR_NOT_FOUND) {
        err_set(text, "the directory does not exist; create or mount it, or correct "
                      "rsm.config.storage.root");
        return ERR_INVALID;
    }
    return e;
}

/* Replaces the text of a file error, whose path repeats the key, with its cause and a remedy. */
static enum err explain_error(const struct object_call *call, enum err e, struct err_text *text)
{
    if (e == ERR_NOT_FOUND) {
        err_set(text, "the file does not exist; check that every broker has the same volume "
                      "mounted there, and that nothing else deletes its files");
        RETURN_IF_ERROR(check_root(call, text));
        return e;
    }
    if (e != ERR_NONE && text != NULL) {
        struct err_text original = *text;
        const char *cause = strstr(original.text, ": ");
        err_set(text, "%s; %s", cause != NULL ? cause + 2 : original.text,
                e == ERR_NO_SPACE ? "enlarge the volume, or lower the retention of tiered topics"
                : e == ERR_ACCESS ? "run all brokers as one user, and let that user write there"
                                  : "check the volume and its mount");
    }
    return e;
}

static enum err create_parents(const struct object_call *call, char *path, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (char *slash = strchr(path + strlen(root_of(call)) + 1, '/');
         slash != NULL && (e == ERR_NONE || e == ERR_EXISTS); slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        e = env_fs_mkdir(call->fs, path, text);
        *slash = '/';
    }
    return e == ERR_EXISTS ? ERR_NONE : e;
}

static enum err create_with_parents(const struct object_call *call, char *path,
                                    struct env_file **file, struct err_text *text)
{
    RETURN_IF_ERROR(create_parents(call, path, text));
    return env_fs_open(call->fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, file,
                       text);
}

static enum err create_file(const struct object_call *call, char *path, struct env_file **file,
                            struct err_text *text)
{
    enum err e = ERR_NOT_FOUND;
    for (int i = 0; i < CREATE_ATTEMPTS && e == ERR_NOT_FOUND; i++) {
        e = create_with_parents(call, path, file, text);
    }
    return explain_error(call, e, text);
}

static enum err write_piece(const struct object_call *call, struct env_file *file,
                            struct env_iov piece, int64_t at, bool is_last, struct err_text *text)
{
    enum err e = env_fs_write(call->fs, file, &piece, 1, at, text);
    if (e == ERR_NONE && (is_last || (at + (int64_t)piece.size) % SYNC_INTERVAL_BYTES == 0)) {
        e = env_fs_sync_data(call->fs, file, text);
        env_fs_evict(call->fs, file);
    }
    return explain_error(call, e, text);
}

static enum err write_content(const struct object_call *call, struct env_file *file,
                              const struct object_source *source, struct err_text *text)
{
    int64_t capacity = source->size < OBJECT_READ_MAX_BYTES ? source->size : OBJECT_READ_MAX_BYTES;
    uint8_t *buffer = mem_alloc((size_t)capacity + 1);
    enum err e = ERR_NONE;
    for (int64_t at = 0; e == ERR_NONE && at < source->size; at += capacity) {
        bool is_last = source->size - at <= capacity;
        struct env_iov piece = {buffer, (size_t)(is_last ? source->size - at : capacity)};
        e = object_call_is_cancelled(call) ? ERR_CANCELLED
                                           : source->read(source->ctx, buffer, piece.size, text);
        if (e == ERR_NONE) {
            e = write_piece(call, file, piece, at, is_last, text);
        }
    }
    mem_free(buffer);
    int64_t size = 0;
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(explain_error(call, env_fs_size(call->fs, file, &size, text), text));
    if (size != source->size) {
        err_set(text, "the file has %lld bytes after %lld were written; check the volume",
                (long long)size, (long long)source->size);
        return ERR_CORRUPT;
    }
    return ERR_NONE;
}

/* Syncs directories that this put did not create too, because their creator may have crashed. */
static enum err publish_file(const struct object_call *call, const char *upload_path,
                             const char *key, struct err_text *text)
{
    AUTO_FREE char *path = make_path(call, key, "");
    enum err e = env_fs_rename(call->fs, upload_path, path, text);
    while (e == ERR_NONE && move_to_parent(call, path)) {
        e = env_fs_sync_dir(call->fs, path, text);
    }
    if (e == ERR_NOT_FOUND) {
        err_set(text, "the upload was aborted, probably by a new leader of the partition");
        return ERR_IO;
    }
    return explain_error(call, e, text);
}

/* Takes every step even if the file is missing, because an earlier attempt may have crashed. */
static enum err delete_file(const struct object_call *call, const char *key, const char *suffix,
                            struct err_text *text)
{
    AUTO_FREE char *path = make_path(call, key, suffix);
    enum err e = env_fs_unlink(call->fs, path, text);
    bool is_gone = e == ERR_NONE || e == ERR_NOT_FOUND;
    while (is_gone && move_to_parent(call, path)) {
        bool is_root = strcmp(path, root_of(call)) == 0;
        e = is_root ? ERR_IN_USE : env_fs_rmdir(call->fs, path, NULL);
        if (e != ERR_NONE && e != ERR_NOT_FOUND) { /* The directory is still in use. */
            e = env_fs_sync_dir(call->fs, path, text);
            is_gone = e == ERR_NOT_FOUND;
        }
    }
    return explain_error(call, e, text);
}

static enum err put_object(const struct object_call *call, const char *key,
                           const struct object_source *source, struct err_text *text)
{
    AUTO_FREE char *upload_path = make_path(call, key, UPLOAD_SUFFIX);
    struct env_file *file = NULL;
    enum err e = create_file(call, upload_path, &file, text);
    if (e == ERR_NONE) {
        e = write_content(call, file, source, text);
        env_file_unref(file);
    }
    if (e == ERR_NONE) {
        e = publish_file(call, upload_path, key, text);
    }
    if (e != ERR_NONE) { /* If this fails too, object_store_abort_uploads() remains. */
        (void)delete_file(call, key, UPLOAD_SUFFIX, NULL);
    }
    return e;
}

static enum err open_object(const struct object_call *call, const char *key, struct env_file **file,
                            int64_t *size, struct err_text *text)
{
    AUTO_FREE char *path = make_path(call, key, "");
    RETURN_IF_ERROR(env_fs_open(call->fs, path, ENV_OPEN_DIRECT, file, text));
    return env_fs_size(call->fs, *file, size, text);
}

static enum err get_range(const struct object_call *call, const char *key, int64_t at, size_t size,
                          struct bytes *out, struct err_text *text)
{
    struct env_file *file = NULL;
    int64_t file_size = 0;
    enum err e = open_object(call, key, &file, &file_size, text);
    if (e == ERR_NONE && at < file_size) {
        size_t wanted = (uint64_t)(file_size - at) < size ? (size_t)(file_size - at) : size;
        size_t got = 0;
        e = env_fs_read(call->fs, file, bytes_extend(out, wanted), wanted, at, &got, text);
        out->size -= wanted - got;
    }
    env_file_unref(file);
    return explain_error(call, e, text);
}

static enum err stat_object(const struct object_call *call, const char *key,
                            struct object_stat *stat, struct err_text *text)
{
    if (object_key_has_long_part(key)) {
        return ERR_TOO_LARGE; /* The caller then shortens the key. */
    }
    struct env_file *file = NULL;
    *stat = (struct object_stat){0};
    enum err e = open_object(call, key, &file, &stat->size, text);
    env_file_unref(file);
    return explain_error(call, e, text);
}

static enum err delete_object(const struct object_call *call, const char *key,
                              struct err_text *text)
{
    return delete_file(call, key, "", text);
}

static enum err abort_uploads(const struct object_call *call, const char *key,
                              struct err_text *text)
{
    return delete_file(call, key, UPLOAD_SUFFIX, text);
}

struct folder_walk {
    const struct object_call *call;
    const char *folder;
    struct object_listing *listing;
    struct err_text *text;
    enum err error;
};

static void add_file(void *ctx, const char *name, bool is_dir)
{
    struct folder_walk *walk = ctx;
    const char *suffix = strrchr(name, '.');
    if (walk->error != ERR_NONE || strcmp(name, walk->listing->start_after) < 0 ||
        (!is_dir && suffix != NULL && strcmp(suffix, UPLOAD_SUFFIX) == 0)) {
        return;
    }
    char key[OBJECT_KEY_MAX_BYTES + OBJECT_NAME_MAX_BYTES + 2];
    snprintf(key, sizeof key, "%s%s%s", walk->folder, name, is_dir ? "/" : "");
    struct object_stat stat = {0};
    enum err e = object_call_is_cancelled(walk->call) ? ERR_CANCELLED : ERR_NONE;
    if (e == ERR_NONE && !is_dir) {
        e = stat_object(walk->call, key, &stat, walk->text);
    }
    if (e == ERR_NONE) {
        e = object_listing_add(walk->listing, key + strlen(walk->folder), stat.size, walk->text);
    }
    walk->error = e == ERR_NOT_FOUND ? ERR_NONE : e; /* The file was deleted meanwhile. */
}

static enum err list_folder(const struct object_call *call, const char *folder,
                            struct object_listing *listing, struct err_text *text)
{
    struct folder_walk walk = {call, folder, listing, text, ERR_NONE};
    AUTO_FREE char *path = make_path(call, folder, "");
    path[strlen(path) - 1] = '\0';
    enum err e = explain_error(call, env_fs_list(call->fs, path, add_file, &walk, text), text);
    return e == ERR_NONE || e == ERR_NOT_FOUND ? walk.error : e;
}

static void close_store(struct object_store *store)
{
    struct directory_store *self = CONTAINER_OF(store, struct directory_store, store);
    bytes_free(&self->location);
    mem_free(self->root);
    mem_free(self);
}

struct object_store *directory_store_open(const char *root)
{
    static const struct object_store_ops ops = {.put = put_object,
                                                .get = get_range,
                                                .stat = stat_object,
                                                .remove = delete_object,
                                                .abort_uploads = abort_uploads,
                                                .list = list_folder,
                                                .close = close_store};
    struct directory_store *self = MEM_NEW(struct directory_store, .root = mem_strdup(root));
    bytes_printf(&self->location, "directory %s", root);
    self->store.ops = &ops;
    self->store.location = (const char *)self->location.data;
    return &self->store;
}
