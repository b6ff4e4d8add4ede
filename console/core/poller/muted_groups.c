/* The file is a JSON object that maps each cluster id to an array of group ids. A writer locks the
 * directory and replaces the file by renaming, so readers need no lock. */
#include "console/core/poller/muted_groups.h"

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/secrets/read_file.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/base/state_directory.h"

#define FILE_NAME "muted-groups.json"

struct muted_groups {
    json_t *clusters; /* NULL if the file is missing or invalid. */
    struct stat loaded;
    struct err_text error;
};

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
static json_t *load(const char *path, struct err_text *text)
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
        err_set(text, "cannot read the muted groups in %.200s: %s; correct or delete the file",
                path, why.text);
        json_decref(clusters);
        return NULL;
    }
    return clusters;
}

struct muted_groups *muted_groups_new(void)
{
    return mem_zalloc(sizeof(struct muted_groups));
}

void muted_groups_free(struct muted_groups *list)
{
    if (list != NULL) {
        json_decref(list->clusters);
        mem_free(list);
    }
}

static void refresh(struct muted_groups *list)
{
    char directory[STATE_PATH_BYTES];
    char path[STATE_PATH_BYTES + sizeof "/" FILE_NAME];
    struct stat now = {0};
    bool has_directory = state_directory(directory);
    snprintf(path, sizeof path, "%s/" FILE_NAME, directory);
    bool exists = has_directory && stat(path, &now) == 0;
    if (now.st_ino != list->loaded.st_ino || now.st_size != list->loaded.st_size ||
        now.st_ctim.tv_sec != list->loaded.st_ctim.tv_sec ||
        now.st_ctim.tv_nsec != list->loaded.st_ctim.tv_nsec) {
        json_decref(list->clusters);
        list->error.text[0] = '\0';
        list->clusters = exists ? load(path, &list->error) : NULL;
        list->loaded = now;
    }
}

void muted_groups_apply(struct muted_groups *list, struct model *draft)
{
    LOCAL_ARENA(scratch);
    refresh(list);
    draft->mute_error =
        list->error.text[0] == '\0' ? NULL : arena_strdup(&draft->arena, list->error.text);
    for (int i = 0; i < draft->group_count; i++) {
        draft->groups[i].muted = false;
    }
    const json_t *names =
        draft->cluster_id == NULL ? NULL : json_object_get(list->clusters, draft->cluster_id);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_text_decode(&scratch, json_array_get(names, i));
        struct model_group *g = name == NULL ? NULL : model_find_group(draft, name);
        if (g != NULL) {
            g->muted = true;
        }
    }
}

static enum err fail(const char *path, struct err_text *text)
{
    int number = errno;
    err_set(text,
            "cannot save the muted groups: %.300s: %s; set XDG_STATE_HOME to a writable "
            "directory",
            path, strerror(number));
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

static enum err save(const json_t *clusters, int directory, const char *path, struct err_text *text)
{
    int fd = openat(directory, FILE_NAME ".new", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    bool saved = fd >= 0 && json_dumpfd(clusters, fd, JSON_INDENT(2)) == 0 && fsync(fd) == 0 &&
                 renameat(directory, FILE_NAME ".new", directory, FILE_NAME) == 0;
    enum err e = saved ? ERR_NONE : fail(path, text);
    if (fd >= 0) {
        close(fd);
    }
    return e;
}

/* Returns true if it changed the array. */
static bool update_names(json_t *names, const char *group, bool muted)
{
    json_auto_t *name = json_text_encode(group);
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

enum err muted_groups_set(const char *cluster_id, const char *group, bool muted, bool *changed,
                          struct err_text *text)
{
    char directory[STATE_PATH_BYTES];
    char path[STATE_PATH_BYTES + sizeof "/" FILE_NAME];
    if (cluster_id == NULL) {
        err_set(text, "cannot save the muted groups: the cluster has not reported its id");
        return ERR_NOT_FOUND;
    }
    if (!state_directory(directory)) {
        err_set(text, "cannot save the muted groups: set XDG_STATE_HOME or HOME to the absolute "
                      "path of a private directory");
        return ERR_NOT_FOUND;
    }
    snprintf(path, sizeof path, "%s/" FILE_NAME, directory);
    int fd = lock_directory(directory);
    if (fd < 0) {
        return fail(directory, text);
    }
    json_auto_t *clusters = load(path, text);
    enum err e = clusters == NULL ? ERR_CORRUPT : ERR_NONE;
    if (e == ERR_NONE && json_object_get(clusters, cluster_id) == NULL &&
        json_object_set_new(clusters, cluster_id, json_array()) != 0) {
        err_set(text, "cannot save the muted groups: the cluster id is not valid UTF-8");
        e = ERR_INVALID;
    }
    *changed = e == ERR_NONE && update_names(json_object_get(clusters, cluster_id), group, muted);
    e = *changed ? save(clusters, fd, path, text) : e;
    close(fd);
    return e;
}
