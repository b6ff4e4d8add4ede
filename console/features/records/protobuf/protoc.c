#include "console/features/records/protobuf/protoc.h"

#include <fcntl.h>
#include <signal.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "common/base/platform.h"
#include "console/features/records/protobuf/protobuf_pool.h"

enum {
    TIMEOUT_SECONDS = 20,
    MAX_MEMORY_BYTES = 1 << 30,
    MAX_OUTPUT_BYTES = 16 << 20,
    MAX_NAME_BYTES = 1024
};

struct protoc {
    pid_t pid; /* 0 once the process has been waited for. */
    int64_t deadline_ms;
    int set_fd;
    int log_fd;
};

struct command {
    struct arena arena;
    char **words;
    posix_spawn_file_actions_t actions;
    int fds[PROTOC_MAX_TEXTS + 2];
    int fd_count;
    int failure; /* An errno value. */
};

static int create_file(struct command *c, const void *data, size_t size)
{
    int fd = platform_anonymous_file();
    /* The offset stays at 0, because protoc may share it. */
    if (fd < 0 || (size > 0 && pwrite(fd, data, size, 0) != (ssize_t)size)) {
        c->failure = fd < 0 ? errno : ENOSPC;
    } else {
        platform_spawn_pass(&c->actions, fd, fd);
    }
    return fd;
}

static int create_input(struct command *c, const void *data, size_t size)
{
    return c->fds[c->fd_count++] = create_file(c, data, size);
}

/* protoc splits its search path at ':' and '='. */
static bool is_plain_name(const char *name)
{
    return name[0] != '\0' && name[0] != '/' && strpbrk(name, ":=\\\n") == NULL &&
           strstr(name, "..") == NULL && strlen(name) <= MAX_NAME_BYTES;
}

static void build_command(struct command *c, const struct protoc *p, const struct protoc_input *in)
{
    c->words = arena_array(&c->arena, in->text_count + in->directory_count + in->file_count + 8,
                           sizeof *c->words);
    char **word = c->words;
    *word++ = arena_strdup(&c->arena, "protoc");
    *word++ = arena_strdup(&c->arena, "--include_imports");
    /* protoc 3.12 to 3.14 need this for `optional` in proto3; later releases ignore it. */
    *word++ = arena_strdup(&c->arena, "--experimental_allow_proto3_optional");
    *word++ = arena_printf(&c->arena, "--descriptor_set_out=" PLATFORM_FD_PATH, p->set_fd);
    *word++ = arena_printf(
        &c->arena, "--descriptor_set_in=" PLATFORM_FD_PATH ":" PLATFORM_FD_PATH,
        create_input(c, in->descriptors.data, (size_t)in->descriptors.size),
        create_input(c, protobuf_builtin_imports.data, (size_t)protobuf_builtin_imports.size));
    for (size_t i = 0; i < in->text_count; i++) {
        *word++ = arena_printf(&c->arena, "--proto_path=%s=" PLATFORM_FD_PATH, in->texts[i].name,
                               create_input(c, in->texts[i].text, strlen(in->texts[i].text)));
    }
    for (size_t i = 0; i < in->directory_count; i++) {
        *word++ = arena_printf(&c->arena, "--proto_path=%s", in->directories[i]);
    }
    for (size_t i = 0; i < in->file_count; i++) {
        *word++ = arena_strdup(&c->arena, in->files[i]);
    }
}

static void spawn(struct command *c, struct protoc *p)
{
    static const struct {
        int resource;
        rlim_t value;
    } limits[] = {{RLIMIT_AS, MAX_MEMORY_BYTES},
                  {RLIMIT_FSIZE, MAX_OUTPUT_BYTES},
                  {RLIMIT_CPU, TIMEOUT_SECONDS},
                  {RLIMIT_CORE, 0}};
    posix_spawn_file_actions_addopen(&c->actions, STDIN_FILENO, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_adddup2(&c->actions, p->log_fd, STDOUT_FILENO);
    posix_spawn_file_actions_adddup2(&c->actions, p->log_fd, STDERR_FILENO);
    c->failure = posix_spawnp(&p->pid, c->words[0], &c->actions, NULL, c->words, (char *[]){NULL});
    for (size_t i = 0; i < sizeof limits / sizeof *limits && c->failure == 0; i++) {
        platform_limit_child(p->pid, limits[i].resource, limits[i].value);
    }
}

struct protoc *protoc_start(const struct protoc_input *input, int64_t now_ms,
                            struct err_text *error)
{
    ASSERT(input->text_count <= PROTOC_MAX_TEXTS);
    ASSERT(input->text_count == 0 || input->directory_count == 0);
    FOR_EACH(text, input->texts, input->text_count) {
        if (!is_plain_name(text->name)) {
            return ERR_FAIL(error, NULL, "the import name \"%.100s\" is not a plain relative path",
                            text->name);
        }
    }
    struct command c = {0};
    posix_spawn_file_actions_init(&c.actions);
    struct protoc *p = mem_zalloc(sizeof *p);
    p->deadline_ms = now_ms + TIMEOUT_SECONDS * INT64_C(1000);
    p->set_fd = create_file(&c, NULL, 0);
    p->log_fd = create_file(&c, NULL, 0);
    build_command(&c, p, input);
    if (input->text_count > 0) {
        /* protoc would take a file in the working directory for an import name. */
        posix_spawn_file_actions_addchdir_np(&c.actions, "/");
    }
    if (c.failure == 0) {
        spawn(&c, p);
    }
    for (int i = 0; i < c.fd_count; i++) {
        close(c.fds[i]);
    }
    posix_spawn_file_actions_destroy(&c.actions);
    arena_free(&c.arena);
    if (c.failure != 0) {
        err_set(error, "cannot run protoc: %s%s", strerror(c.failure),
                c.failure == ENOENT ? "; install it (Debian: protobuf-compiler)" : "");
        p->pid = 0;
        protoc_free(p);
        return NULL;
    }
    return p;
}

static void report_failure(const struct protoc *p, int status, struct err_text *error)
{
    char log[8192] = "";
    char *rest;
    err_set(error, "protoc ended with %s %d", WIFEXITED(status) ? "status" : "signal",
            WIFEXITED(status) ? WEXITSTATUS(status) : WTERMSIG(status));
    if (pread(p->log_fd, log, sizeof log - 1, 0) <= 0) {
        return;
    }
    for (char *line = strtok_r(log, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (strcasestr(line, "warning") == NULL) {
            err_set(error, "protoc: %.300s", line);
            return;
        }
    }
}

enum err protoc_poll(struct protoc *p, int64_t now_ms, struct bytes *set, struct err_text *error)
{
    int status = 0;
    pid_t ended = waitpid(p->pid, &status, WNOHANG);
    if (ended == 0 && now_ms < p->deadline_ms) {
        return ERR_BUSY;
    }
    if (ended == 0) {
        return ERR_FAIL(error, ERR_TIMEOUT, "protoc did not finish in %d seconds", TIMEOUT_SECONDS);
    }
    p->pid = 0;
    /* If SIGCHLD is ignored, there is no status, and only the output shows success. */
    off_t size = lseek(p->set_fd, 0, SEEK_END);
    if (status != 0 || size <= 0 || size > MAX_OUTPUT_BYTES ||
        pread(p->set_fd, bytes_extend(set, (size_t)size), (size_t)size, 0) != size) {
        report_failure(p, status, error);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

void protoc_free(struct protoc *p)
{
    if (p == NULL) {
        return;
    }
    if (p->pid != 0) {
        kill(p->pid, SIGKILL);
        waitpid(p->pid, NULL, 0);
    }
    close(p->set_fd);
    close(p->log_fd);
    mem_free(p);
}
