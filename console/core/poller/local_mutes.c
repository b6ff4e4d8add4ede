/* Each file is a JSON object that maps each cluster id to an array of names. A writer locks the
 * directory and replaces the file by renaming, so readers need no lock. */
#include "console/core/poller/local_mutes.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/secrets/read_file.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/base/state_directory.h"
#include "console/core/snapshot/shared_entries.h"

enum { PATH_BYTES = STATE_PATH_BYTES + sizeof "/muted-groups.json.new" };

struct mute_file {
    json_t *clusters; /* NULL if the file is missing or invalid. */
    struct stat loaded;
    struct err_text error;
};

struct local_mutes {
    struct mute_file groups;
    struct mute_file topics;
};

static const char *plural_of(enum acl_resource_type type)
{
    return type == ACL_TOPIC ? "topics" : "groups";
}

static void format_path(char path[PATH_BYTES], const char *directory, enum acl_resource_type type,
                        const char *suffix)
{
    snprintf(path, PATH_BYTES, "%s/muted-%s.json%s", directory, plural_of(type), suffix);
}

static bool is_valid(json_t *clusters)
{
    JSON_FOR_EACH_KEY(member, clusters) {
        if (!json_is_array(json_object_get(clusters, member))) {
            return false;
        }
    }
    return json_is_object(clusters);
}

/* Returns NULL and sets `text` if the file exists but cannot be used. */
static json_t *load(const char *path, enum acl_resource_type type, struct err_text *text)
{
    AUTO_FREE char *data = NULL;
    struct err_text why = {"expected an object of arrays"};
    if (access(path, F_OK) != 0 && errno == ENOENT) {
        return json_object();
    }
    json_t *clusters = file_read_text(path, TEXT_FILE_STATE, &data, &why) == ERR_NONE
                           ? json_document_parse(path, data, JSON_ALLOW_NUL, NULL, &why)
                           : NULL;
    if (clusters == NULL || !is_valid(clusters)) {
        err_set(text, "cannot read the muted %s in %.200s: %s; correct or delete the file",
                plural_of(type), path, why.text);
        json_decref(clusters);
        return NULL;
    }
    return clusters;
}

struct local_mutes *local_mutes_new(void)
{
    return mem_zalloc(sizeof(struct local_mutes));
}

void local_mutes_free(struct local_mutes *mutes)
{
    if (mutes != NULL) {
        json_decref(mutes->groups.clusters);
        json_decref(mutes->topics.clusters);
        mem_free(mutes);
    }
}

static void refresh(struct mute_file *list, enum acl_resource_type type)
{
    char directory[STATE_PATH_BYTES];
    char path[PATH_BYTES];
    struct stat now = {0};
    bool has_directory = state_directory(directory);
    format_path(path, directory, type, "");
    bool exists = has_directory && stat(path, &now) == 0;
    if (now.st_ino != list->loaded.st_ino || now.st_size != list->loaded.st_size ||
        now.st_ctim.tv_sec != list->loaded.st_ctim.tv_sec ||
        now.st_ctim.tv_nsec != list->loaded.st_ctim.tv_nsec) {
        json_decref(list->clusters);
        list->error.text[0] = '\0';
        list->clusters = exists ? load(path, type, &list->error) : NULL;
        list->loaded = now;
    }
}

static void mark_muted(struct model *draft, enum acl_resource_type type, const char *name)
{
    struct model_group *g = type == ACL_GROUP ? model_find_group(draft, name) : NULL;
    struct model_topic *t = type == ACL_TOPIC ? model_find_topic(draft, name) : NULL;
    if (g != NULL) {
        g->muted = true;
    } else if (t != NULL) {
        t->muted = true;
    }
}

static void apply_file(struct mute_file *list, enum acl_resource_type type, struct model *draft)
{
    LOCAL_ARENA(scratch);
    refresh(list, type);
    if (list->error.text[0] != '\0') {
        draft->mute_error = arena_strdup(&draft->arena, list->error.text);
    }
    const json_t *names =
        draft->cluster_id == NULL ? NULL : json_object_get(list->clusters, draft->cluster_id);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_text_decode(&scratch, json_array_get(names, i));
        if (name != NULL) {
            mark_muted(draft, type, name);
        }
    }
}

void local_mutes_apply(struct local_mutes *mutes, struct model *draft)
{
    draft->mute_error = NULL;
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        g->muted = false;
    }
    FOR_EACH_MUTABLE(t, draft->topics, draft->topic_count) {
        t->muted = false;
    }
    apply_file(&mutes->topics, ACL_TOPIC, draft);
    apply_file(&mutes->groups, ACL_GROUP, draft);
    const struct shared_entries *shared = shared_entries_of(draft);
    FOR_EACH(entry, shared->items, shared->count) {
        if (entry->kind == SHARED_MUTE && entry->object_count == 1) {
            mark_muted(draft, entry->objects->type, shared_object_name(entry->objects));
        }
    }
}

static enum err fail(const char *path, enum acl_resource_type type, struct err_text *text)
{
    int number = errno;
    err_set(text,
            "cannot save the muted %s: %.300s: %s; set XDG_STATE_HOME to a writable directory",
            plural_of(type), path, strerror(number));
    return err_from_errno(number);
}

/* Creates and locks the directory. Returns its descriptor, or -1 with errno set. */
static int lock_directory(char *path)
{
    if (state_directory_create(path) != 0) {
        return -1;
    }
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd >= 0 && flock(fd, LOCK_EX) != 0) {
        int number = errno;
        close(fd);
        errno = number;
        return -1;
    }
    return fd;
}

static enum err save(const json_t *clusters, const char *directory, enum acl_resource_type type,
                     struct err_text *text)
{
    char path[PATH_BYTES];
    char new_path[PATH_BYTES];
    format_path(path, directory, type, "");
    format_path(new_path, directory, type, ".new");
    int fd = open(new_path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool saved = fd >= 0 && json_dumpfd(clusters, fd, JSON_INDENT(2)) == 0 && fsync(fd) == 0 &&
                 rename(new_path, path) == 0;
    enum err e = saved ? ERR_NONE : fail(path, type, text);
    if (fd >= 0) {
        close(fd);
    }
    return e;
}

/* Returns true if it changed the array. */
static bool update_names(json_t *names, const char *text, bool muted)
{
    json_auto_t *name = json_text_encode(text);
    size_t count = json_array_size(names);
    for (size_t i = count; i > 0; i--) {
        if (json_equal(json_array_get(names, i - 1), name)) {
            json_array_remove(names, i - 1);
        }
    }
    bool was_muted = json_array_size(names) < count;
    if (muted) {
        json_array_append(names, name);
    }
    return muted != was_muted;
}

enum err local_mutes_set(const char *cluster_id, enum acl_resource_type type, const char *name,
                         bool muted, bool *changed, struct err_text *text)
{
    char directory[STATE_PATH_BYTES];
    char path[PATH_BYTES];
    if (cluster_id == NULL) {
        err_set(text, "cannot save the muted %s: the cluster has not reported its id",
                plural_of(type));
        return ERR_NOT_FOUND;
    }
    if (!state_directory(directory)) {
        err_set(text,
                "cannot save the muted %s: set XDG_STATE_HOME or HOME to the absolute "
                "path of a private directory",
                plural_of(type));
        return ERR_NOT_FOUND;
    }
    format_path(path, directory, type, "");
    int fd = lock_directory(directory);
    if (fd < 0) {
        return fail(directory, type, text);
    }
    json_auto_t *clusters = load(path, type, text);
    enum err e = clusters == NULL ? ERR_CORRUPT : ERR_NONE;
    if (e == ERR_NONE && json_object_get(clusters, cluster_id) == NULL &&
        json_object_set_new(clusters, cluster_id, json_array()) != 0) {
        err_set(text, "cannot save the muted %s: the cluster id is not valid UTF-8",
                plural_of(type));
        e = ERR_INVALID;
    }
    *changed = e == ERR_NONE && update_names(json_object_get(clusters, cluster_id), name, muted);
    e = *changed ? save(clusters, directory, type, text) : e;
    close(fd);
    return e;
}
