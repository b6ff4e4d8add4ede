#include "common/secrets/write_file.h"

#include <fcntl.h>
#include <libgen.h>
#include <sys/stat.h>
#include <unistd.h>

#include "common/secrets/read_file.h"

struct file_access file_access_own(mode_t mode)
{
    return (struct file_access){mode, geteuid(), getegid()};
}

static enum err report_errno(const char *action, const char *path, struct err_text *text)
{
    enum err e = err_from_errno(errno);
    return ERR_FAIL(text, e, "cannot %s %.300s: %s", action, path, strerror(errno));
}

static bool is_current(const char *path, const char *contents, struct file_access access)
{
    struct stat status;
    char *data = NULL;
    size_t size = 0;
    bool is_equal = lstat(path, &status) == 0 && status.st_mode == (S_IFREG | access.mode) &&
                    status.st_uid == access.owner && status.st_gid == access.group &&
                    file_read(path, &data, &size, NULL) == ERR_NONE && size == strlen(contents) &&
                    memcmp(data, contents, size) == 0;
    file_wipe(data, size);
    return is_equal;
}

static bool write_all(int fd, const char *contents)
{
    for (size_t left = strlen(contents); left > 0;) {
        ssize_t written = write(fd, contents, left);
        if (written < 0 && errno != EINTR) {
            return false;
        }
        contents += MAX(written, 0);
        left -= (size_t)MAX(written, 0);
    }
    return true;
}

static enum err sync_parent(const char *path, struct err_text *text)
{
    AUTO_FREE char *copy = mem_strdup(path);
    const char *parent = dirname(copy);
    int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    enum err e = fd >= 0 && fsync(fd) == 0 ? ERR_NONE : report_errno("sync", parent, text);
    if (fd >= 0) {
        close(fd);
    }
    return e;
}

enum err file_update(const char *path, const char *contents, struct file_access access,
                     bool *is_changed, struct err_text *text)
{
    if (is_current(path, contents, access)) {
        return ERR_NONE;
    }
    LOCAL_ARENA(arena);
    char *temporary = arena_printf(&arena, "%s.XXXXXX", path);
    int fd = mkstemp(temporary);
    if (fd < 0) {
        return report_errno("write", path, text);
    }
    bool is_written = write_all(fd, contents) && fchown(fd, access.owner, access.group) == 0 &&
                      fchmod(fd, access.mode) == 0 && fsync(fd) == 0 &&
                      rename(temporary, path) == 0;
    enum err e = is_written ? sync_parent(path, text) : report_errno("write", path, text);
    if (!is_written) {
        unlink(temporary);
    }
    close(fd);
    *is_changed |= is_written;
    return e;
}

static enum err make_one_directory(const char *path, struct file_access access,
                                   struct err_text *text)
{
    struct stat status;
    if (stat(path, &status) == 0 && S_ISDIR(status.st_mode)) {
        return ERR_NONE;
    }
    /* The umask must not hide a parent from the owner of the directory inside it. */
    if (mkdir(path, 0700) != 0 || lchown(path, access.owner, access.group) != 0 ||
        chmod(path, access.mode) != 0) {
        return report_errno("create the directory", path, text);
    }
    return sync_parent(path, text);
}

enum err file_make_directory(const char *path, struct file_access access, struct err_text *text)
{
    ASSERT(path[0] != '\0');
    AUTO_FREE char *parent = mem_strdup(path);
    for (char *slash = strchr(parent + 1, '/'); slash != NULL && slash[strspn(slash, "/")] != '\0';
         slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        RETURN_IF_ERROR(make_one_directory(parent, file_access_own(0755), text));
        *slash = '/';
    }
    return make_one_directory(path, access, text);
}
