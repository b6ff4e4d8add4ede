#include "common/secrets/protected_path.h"

#include <grp.h>
#include <libgen.h>
#include <pwd.h>
#include <sys/stat.h>
#include <unistd.h>

const char *protected_path_resolve(struct arena *arena, const char *path)
{
    char resolved[PATH_MAX];
    char *existing = arena_strdup(arena, path);
    const char *rest = "";
    while (realpath(existing, resolved) == NULL) {
        if (strcmp(existing, ".") == 0 || strcmp(existing, "/") == 0) {
            return path;
        }
        const char *name = basename(arena_strdup(arena, existing));
        rest = arena_printf(arena, "/%s%s", name, rest);
        existing = dirname(existing);
    }
    return arena_printf(arena, "%s%s", rest[0] != '\0' && resolved[1] == '\0' ? "" : resolved,
                        rest);
}

/* In a user namespace, the host's root has another id, which the owner of "/" shows. */
static bool is_trusted_user(uid_t user)
{
    struct stat root;
    char id[16];
    snprintf(id, sizeof id, "%u", user);
    return user == 0 || user == geteuid() || (stat("/", &root) == 0 && user == root.st_uid) ||
           (geteuid() == 0 && str_equal(getenv("SUDO_UID"), id));
}

/* Many distributions give each user a group of the same name, and the umask 002. */
static bool has_private_group(const struct stat *status)
{
    const struct passwd *user = getpwuid(status->st_uid);
    const struct group *group = getgrgid(status->st_gid);
    return user != NULL && group != NULL && strcmp(user->pw_name, group->gr_name) == 0 &&
           group->gr_mem[0] == NULL;
}

static enum err check_access(const char *path, bool may_be_sticky, struct err_text *text)
{
    struct stat status;
    if (lstat(path, &status) != 0) {
        return errno == ENOENT
                   ? ERR_NONE
                   : ERR_FAIL(text, ERR_INVALID, "cannot access %.300s: %s", path, strerror(errno));
    }
    if (S_ISLNK(status.st_mode)) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s is a broken symbolic link: remove it", path);
    }
    if (!is_trusted_user(status.st_uid)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.300s belongs to another user (uid %u), who could replace keys and "
                        "settings: use a directory of your own",
                        path, status.st_uid);
    }
    bool is_shared =
        (status.st_mode & S_IWOTH) || ((status.st_mode & S_IWGRP) && !has_private_group(&status));
    if (is_shared && !(may_be_sticky && (status.st_mode & S_ISVTX))) {
        return ERR_FAIL(text, ERR_INVALID,
                        "other users can change %.300s (mode %04o), and so replace keys and "
                        "settings: run `chmod go-w` on it, or use another directory",
                        path, status.st_mode & 07777);
    }
    return ERR_NONE;
}

enum err protected_path_check(const char *dir, const char *path, struct err_text *text)
{
    LOCAL_ARENA(arena);
    const char *top = protected_path_resolve(&arena, dir);
    char *at = arena_strdup(&arena, protected_path_resolve(&arena, path));
    if (!starts_with(at, top) || (top[1] != '\0' && strchr("/", at[strlen(top)]) == NULL)) {
        return ERR_FAIL(text, ERR_INVALID,
                        "%.200s leads out of %.200s through a symbolic link: replace the link "
                        "with a copy",
                        path, dir);
    }
    for (; strlen(at) > 1; at = dirname(at)) {
        RETURN_IF_ERROR(check_access(at, strlen(at) < strlen(top), text));
    }
    return ERR_NONE;
}
