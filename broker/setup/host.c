#include "broker/setup/host.h"

#include <fcntl.h>
#include <grp.h>
#include <libgen.h>
#include <linux/magic.h>
#include <mntent.h>
#include <netdb.h>
#include <pwd.h>
#include <sys/mman.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <unistd.h>

#include "broker/env/env.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/format/format.h"

bool host_find_user(const char *name, struct file_access *out)
{
    const struct passwd *user = getpwnam(name);
    const struct group *group = getgrnam(name);
    if (user != NULL && group != NULL) {
        *out = (struct file_access){.owner = user->pw_uid, .group = group->gr_gid};
    }
    return user != NULL && group != NULL;
}

/* Returns 0, or the errno value of the attempt. */
static int try_bind(const struct addrinfo *address)
{
    int fd = socket(address->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    bool is_bound = fd >= 0 &&
                    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)) == 0 &&
                    bind(fd, address->ai_addr, address->ai_addrlen) == 0;
    int error = is_bound ? 0 : errno;
    if (fd >= 0) {
        close(fd);
    }
    return error;
}

/* Accepts the short and the qualified form of a name. */
static bool names_match(const char *a, const char *b)
{
    size_t size = MIN(strlen(a), strlen(b));
    return strncasecmp(a, b, size) == 0 && strchr(".", a[size]) != NULL &&
           strchr(".", b[size]) != NULL;
}

bool host_has_name(const char *name, struct err_text *why)
{
    char own[HOST_NAME_MAX + 1] = "";
    struct addrinfo *addresses = NULL;
    int error = getaddrinfo(name, "0", &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &addresses);
    if (error != 0) {
        return ERR_FAIL(why, false,
                        "%s has no address (%s): add every node to DNS or to /etc/hosts", name,
                        gai_strerror(error));
    }
    bool is_local = gethostname(own, sizeof own - 1) == 0 && names_match(own, name);
    for (const struct addrinfo *at = addresses; at != NULL; at = at->ai_next) {
        is_local |= try_bind(at) == 0;
    }
    freeaddrinfo(addresses);
    err_set(why,
            "these files are for %s, which is neither the name nor an address of this host, %s: "
            "use this host's own directory",
            name, own);
    return is_local;
}

enum err host_check_port(const struct endpoint *listener, struct err_text *text)
{
    char port[8];
    struct addrinfo *addresses = NULL;
    snprintf(port, sizeof port, "%u", listener->port);
    int error = getaddrinfo(listener->host[0] != '\0' ? listener->host : NULL, port,
                            &(struct addrinfo){.ai_flags = AI_PASSIVE, .ai_socktype = SOCK_STREAM},
                            &addresses);
    if (error != 0) {
        return ERR_FAIL(text, ERR_UNREACHABLE, "listener %s: %s has no address (%s)",
                        listener->name, listener->host, gai_strerror(error));
    }
    for (const struct addrinfo *at = addresses; at != NULL && error == 0; at = at->ai_next) {
        error = try_bind(at);
        error = error == EAFNOSUPPORT && listener->host[0] == '\0' ? 0 : error;
    }
    freeaddrinfo(addresses);
    if (error == EADDRINUSE) {
        return ERR_FAIL(text, ERR_IN_USE,
                        "port %s of listener %s is in use: stop the program that `ss -ltnp sport = "
                        ":%s` shows, or create the cluster with another --port",
                        port, listener->name, port);
    }
    return error == 0 ? ERR_NONE
                      : ERR_FAIL(text, ERR_UNREACHABLE, "listener %s cannot use %s:%s: %s",
                                 listener->name, listener->host, port, strerror(error));
}

int64_t host_open_files_max(void)
{
    struct rlimit limit;
    return getrlimit(RLIMIT_NOFILE, &limit) == 0 ? (int64_t)MIN(limit.rlim_max, INT32_MAX)
                                                 : INT32_MAX;
}

/* Returns the longest mount point in a table that contains `path`, or "". */
static const char *find_mount_point(struct arena *arena, const char *table, const char *path)
{
    const char *found = "";
    FILE *file = setmntent(table, "re");
    for (const struct mntent *entry; file != NULL && (entry = getmntent(file)) != NULL;) {
        size_t size = strlen(entry->mnt_dir);
        while (size > 0 && entry->mnt_dir[size - 1] == '/') {
            size--;
        }
        if (size > strlen(found) && strncmp(path, entry->mnt_dir, size) == 0 &&
            strchr("/", path[size]) != NULL && strcmp(entry->mnt_type, "autofs") != 0) {
            found = arena_printf(arena, "%.*s", (int)size, entry->mnt_dir);
        }
    }
    if (file != NULL) {
        endmntent(file);
    }
    return found;
}

static void note_other_file(void *ctx, const char *name, UNUSED bool is_dir)
{
    static const char *const expected[] = {"lost+found",           ".lock",
                                           ".barnabas-",           "meta.properties",
                                           "bootstrap.checkpoint", "__cluster_metadata-0"};
    struct dir_facts *dir = ctx;
    if (!ARRAY_ANY(prefix, expected, ARRAY_LENGTH(expected), starts_with(name, *prefix))) {
        dir->content = DIR_CONTENT_OTHER;
        err_set(&dir->detail, "%s", name);
    }
}

static void read_content(struct env_fs *fs, struct arena *arena, struct dir_facts *dir)
{
    LOCAL_BYTES(meta);
    enum checked_state state = CHECKED_ABSENT;
    enum err e = checked_file_read(fs, arena_printf(arena, "%s/meta.properties", dir->path), &meta,
                                   &state, &dir->detail);
    if (e == ERR_NONE && state != CHECKED_ABSENT) {
        dir->content = DIR_CONTENT_FORMATTED;
        e = meta_parse(meta.data, meta.size, &dir->meta, &dir->detail);
    } else if (e == ERR_NONE) {
        dir->content = DIR_CONTENT_NONE;
        e = env_fs_list(fs, dir->path, note_other_file, dir, &dir->detail);
        e = e == ERR_NOT_FOUND ? ERR_NONE : e;
    }
    dir->content = e == ERR_NONE ? dir->content : DIR_CONTENT_UNREADABLE;
}

/* This only tests the lock, because taking it would stop a node that is just starting. */
static bool is_locked(const char *path)
{
    struct flock lock = {.l_type = F_WRLCK, .l_whence = SEEK_SET};
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    bool is_locked = fd >= 0 && fcntl(fd, F_OFD_GETLK, &lock) == 0 && lock.l_type != F_UNLCK;
    if (fd >= 0) {
        close(fd);
    }
    return is_locked;
}

void host_survey_dir(struct env_fs *fs, struct arena *arena, struct dir_facts *dir)
{
    read_content(fs, arena, dir); /* This also triggers an automount. */
    const char *path = protected_path_resolve(arena, dir->path);
    const char *wanted = find_mount_point(arena, "/etc/fstab", path);
    bool is_mounted = strlen(find_mount_point(arena, "/proc/self/mounts", path)) >= strlen(wanted);
    dir->unmounted = is_mounted ? NULL : wanted;
    dir->lacks_parent = access(dirname(arena_strdup(arena, dir->path)), F_OK) != 0;
    dir->is_locked = is_locked(arena_printf(arena, "%s/.lock", dir->path));
}

bool host_describe_volume(const char *path, struct host_volume *out)
{
    struct stat status;
    struct statfs volume;
    if (stat(path, &status) != 0 || statfs(path, &volume) != 0) {
        return false;
    }
    *out = (struct host_volume){.id = status.st_dev,
                                .free_bytes = (int64_t)volume.f_bavail * volume.f_bsize,
                                .is_in_memory = volume.f_type == TMPFS_MAGIC};
    return true;
}

enum err host_claim_dir(const char *path, struct file_access access, struct err_text *text)
{
    struct stat status;
    RETURN_IF_ERROR(file_make_directory(path, access, text));
    if (stat(path, &status) != 0 ||
        (status.st_uid != access.owner &&
         (chown(path, access.owner, access.group) != 0 || chmod(path, access.mode) != 0))) {
        enum err e = err_from_errno(errno);
        return ERR_FAIL(text, e, "cannot give %s to the node's user: %s", path, strerror(errno));
    }
    return ERR_NONE;
}

static bool redirect_input(struct host_command command)
{
    const char *text = command.input != NULL ? command.input : "";
    int fd = memfd_create("input", 0);
    return fd >= 0 && write(fd, text, strlen(text)) == (ssize_t)strlen(text) &&
           lseek(fd, 0, SEEK_SET) == 0 && fchmod(fd, 0600) == 0 &&
           (command.user == NULL || fchown(fd, command.user->owner, command.user->group) == 0) &&
           dup2(fd, STDIN_FILENO) >= 0;
}

/* Runs in the child process. It returns only after an error, with errno set. */
static void execute(struct host_command command, char **environment, int output_fd)
{
    const struct file_access *user = command.user;
    if (dup2(output_fd, STDOUT_FILENO) >= 0 && dup2(output_fd, STDERR_FILENO) >= 0 &&
        redirect_input(command) &&
        (user == NULL ||
         (setgroups(0, NULL) == 0 && setgid(user->group) == 0 && setuid(user->owner) == 0))) {
        union {
            const char *const *constant;
            char *const *mutable;
        } arguments = {command.arguments};
        execvpe(command.arguments[0], arguments.mutable, environment);
    }
}

static char **filter_environment(struct arena *arena)
{
    size_t count = 0;
    while (environ[count] != NULL) {
        count++;
    }
    char **kept = arena_array(arena, count + 1, sizeof *kept);
    char **next = kept;
    FOR_EACH(variable, environ, count) {
        if (!starts_with(*variable, "KAFKA_") && !starts_with(*variable, "NOTIFY_SOCKET=") &&
            !starts_with(*variable, "JOURNAL_STREAM=")) {
            *next++ = *variable;
        }
    }
    return kept;
}

bool host_run(struct host_command command, struct bytes *output)
{
    LOCAL_ARENA(arena);
    char **environment = filter_environment(&arena);
    int ends[2];
    if (pipe2(ends, O_CLOEXEC) != 0) {
        bytes_printf(output, "cannot create a pipe: %s", strerror(errno));
        return false;
    }
    pid_t pid = fork();
    if (pid == 0) {
        execute(command, environment, ends[1]);
        dprintf(ends[1], "cannot run %s: %s", command.arguments[0], strerror(errno));
        _exit(127);
    }
    bytes_printf(output, "%s", pid < 0 ? strerror(errno) : "");
    close(ends[1]);
    char block[1024];
    for (ssize_t size; (size = TEMP_FAILURE_RETRY(read(ends[0], block, sizeof block))) > 0;) {
        bytes_printf(output, "%.*s", (int)size, block);
    }
    close(ends[0]);
    if (output->size > 0 && output->data[output->size - 1] == '\n') {
        output->data[--output->size] = '\0';
    }
    int status = 0;
    return pid > 0 && TEMP_FAILURE_RETRY(waitpid(pid, &status, 0)) == pid && status == 0;
}
