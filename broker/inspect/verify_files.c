/* File access for verify. A failure is reported as a finding. */
#include "broker/inspect/verify_internal.h"

char *verify_path(const struct verify *v, struct verify_file file)
{
    char *dir = file.partition != NULL ? path_join(v->path, file.partition) : mem_strdup(v->path);
    if (file.name == NULL) {
        return dir;
    }
    char *path = path_join(dir, file.name);
    mem_free(dir);
    return path;
}

static void add_name(struct listing *listing, const char *name)
{
    *MEM_PUSH(listing->names, listing->count, listing->capacity) =
        arena_strdup(&listing->arena, name);
}

static void on_subdirectory(void *ctx, const char *name, bool is_dir)
{
    if (is_dir) {
        add_name(ctx, name);
    }
}

static void on_file(void *ctx, const char *name, bool is_dir)
{
    if (!is_dir) {
        add_name(ctx, name);
    }
}

bool verify_list(struct verify *v, const char *partition, struct listing *out)
{
    struct verify_file dir = {partition, NULL};
    struct err_text text = {""};
    AUTO_FREE char *path = verify_path(v, dir);
    enum err e =
        env_fs_list(v->fs, path, partition == NULL ? on_subdirectory : on_file, out, &text);
    if (e != ERR_NONE) {
        verify_report(v, INSPECT_FAILED, dir, NULL, "%s", text.text);
    }
    return e == ERR_NONE;
}

void listing_free(struct listing *listing)
{
    arena_free(&listing->arena);
    mem_free(listing->names);
}

struct env_file *verify_open(struct verify *v, struct verify_file file, int64_t *size)
{
    struct env_file *handle = NULL;
    struct err_text text = {""};
    AUTO_FREE char *path = verify_path(v, file);
    if (env_fs_open(v->fs, path, ENV_OPEN_READ, &handle, &text) != ERR_NONE ||
        env_fs_size(v->fs, handle, size, &text) != ERR_NONE) {
        verify_report(v, INSPECT_FAILED, file, NULL, "%s", text.text);
        RELEASE_AND_NULL(env_file_unref, handle);
    }
    return handle;
}

enum checked_state verify_text_file(struct verify *v, struct verify_file file,
                                    struct text_file kind)
{
    LOCAL_BYTES(content);
    struct err_text text = {""};
    enum checked_state state = CHECKED_ABSENT;
    enum inspect_status if_lost = kind.remedy != NULL ? INSPECT_DAMAGED : INSPECT_REBUILDABLE;
    AUTO_FREE char *path = verify_path(v, file);
    if (checked_file_read(v->fs, path, &content, &state, &text) != ERR_NONE) {
        verify_report(v, INSPECT_FAILED, file, NULL, "%s", text.text);
        state = CHECKED_LOST;
    } else if (state == CHECKED_LOST) {
        verify_report(v, if_lost, file, kind.remedy, "the file %s", checked_state_damage(state));
    } else if (state != CHECKED_ABSENT &&
               kind.parse(content.data, content.size, kind.out, &text) != ERR_NONE) {
        verify_report(v, if_lost, file, kind.remedy, "%s", text.text);
        state = CHECKED_LOST;
    } else if (checked_state_damage(state) != NULL) {
        verify_report(v, INSPECT_REBUILDABLE, file, NULL, "the file %s",
                      checked_state_damage(state));
    }
    return state;
}
