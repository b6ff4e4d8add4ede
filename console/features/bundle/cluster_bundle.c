/* Happy path: a child process prints each part into a pipe, a few at a time, so the commands run
 * unchanged and share one password prompt. The parent masks the output and adds it to the archive,
 * which it writes to the file only at the end.
 *
 * Failure modes: a part that fails, crashes or exceeds its time is listed in index.json, and does
 * not affect the others. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>
#include <uv.h>

#include "common/base/version.h"
#include "common/libraries/libarchive.h"
#include "common/secrets/read_file.h"
#include "console/base/clock.h"
#include "console/base/json_strings.h"
#include "console/core/app/options.h"
#include "console/core/text/secret_text.h"
#include "console/features/bundle/bundle_parts.h"
#include "console/features/bundle/commands.h"

enum { FAILED = 1, INCOMPLETE = 3, MAX_CHILDREN = 6 };
/* The time limits of one part and of starting the last one, in multiples of --timeout. */
enum { PART_TIMEOUTS = 8, BUNDLE_TIMEOUTS = 40 };

enum { OUTPUT, ERRORS, STREAMS };

struct child {
    pid_t pid;
    const struct bundle_part *part;
    int fds[STREAMS]; /* Each is -1 after its end. */
    struct bytes unmasked[STREAMS];
};

struct bundle {
    struct archive *archive;
    bool has_archive_error;
    struct child children[MAX_CHILDREN];
    int child_count;
    json_t *files; /* The entries of the index. */
    int part_count;
    int incomplete_count;
};

/* Brokers withhold their passwords, but not the credentials in a URL or in an error message. */
static void mask_json(json_t *value)
{
    LOCAL_ARENA(arena);
    const char *masked = secret_text_mask(&arena, "", json_string_value(value));
    if (masked != json_string_value(value)) {
        json_string_set_nocheck(value, masked);
    }
    JSON_FOR_EACH(item, value) {
        mask_json(item);
    }
    JSON_FOR_EACH_KEY(key, value) {
        mask_json(json_object_get(value, key));
    }
}

static int append_json(const char *text, size_t size, void *to)
{
    bytes_append(to, text, size);
    return 0;
}

/* Appends the masked form of `text`, and frees `text`. */
static void append_masked(struct bytes *text, struct bytes *to)
{
    bytes_append(text, "", 1);
    const char *line = (const char *)text->data;
    json_t *document = json_loads(line, 0, NULL);
    if (document != NULL) {
        mask_json(document);
        json_dump_callback(document, append_json, to, JSON_INDENT(1) | JSON_REAL_PRECISION(15));
        json_decref(document);
    } else {
        while (*line != '\0') {
            LOCAL_ARENA(arena);
            int size = (int)strcspn(line, "\n");
            size += line[size] == '\n';
            char *copy = arena_printf(&arena, "%.*s", size, line);
            bytes_printf(to, "%s", secret_text_mask(&arena, "", copy));
            line += size;
        }
    }
    bytes_free(text);
}

static void add_file(struct bundle *b, const char *name, const struct bytes *contents)
{
    struct archive_entry *entry = libarchive()->archive_entry_new();
    libarchive()->archive_entry_set_pathname(entry, TEXT_FORMAT("barnabas-bundle/%s", name));
    libarchive()->archive_entry_set_mode(entry, AE_IFREG | 0600);
    libarchive()->archive_entry_set_mtime(entry, clock_ms() / 1000, 0);
    libarchive()->archive_entry_set_size(entry, (int64_t)contents->size);
    b->has_archive_error |=
        libarchive()->archive_write_header(b->archive, entry) != ARCHIVE_OK ||
        libarchive()->archive_write_data(b->archive, contents->data, contents->size) !=
            (ssize_t)contents->size;
    libarchive()->archive_entry_free(entry);
}

static void add_to_index(struct bundle *b, const struct bundle_part *part, int status,
                         bool has_file, const char *messages)
{
    const char *state = status == 0                    ? "complete"
                        : status == BUNDLE_UNSUPPORTED ? "unsupported"
                        : has_file                     ? "incomplete"
                                                       : "missing";
    b->incomplete_count += status != 0 && status != BUNDLE_UNSUPPORTED;
    json_object_set_new(b->files, part->file,
                        json_pack("{ss ss? so}", "state", state, "command", part->command,
                                  "messages", json_text_encode(messages)));
    fprintf(stderr, "[%zu/%d] %s: %s\n", json_object_size(b->files), b->part_count, part->file,
            state);
}

static void close_pipe(int *fd)
{
    if (*fd >= 0) {
        close(*fd);
        *fd = -1;
    }
}

static bool start_child(struct bundle *b, const struct bundle_part *part, const struct options *o)
{
    ASSERT(b->child_count < MAX_CHILDREN);
    int output[2] = {-1, -1};
    int errors[2] = {-1, -1};
    pid_t pid = uv_pipe(output, 0, 0) == 0 && uv_pipe(errors, 0, 0) == 0 ? fork() : -1;
    if (pid == 0) {
        dup2(output[1], STDOUT_FILENO);
        dup2(errors[1], STDERR_FILENO);
        close_pipe(&output[0]);
        close_pipe(&errors[0]);
        alarm((unsigned)(o->timeout_ms * PART_TIMEOUTS / 1000 + 1));
        int status = part->print(part, o);
        _exit(fflush(stdout) == 0 && !ferror(stdout) ? status : FAILED);
    }
    close_pipe(&output[1]);
    close_pipe(&errors[1]);
    if (pid < 0) {
        close_pipe(&output[0]);
        close_pipe(&errors[0]);
        return false;
    }
    b->children[b->child_count++] =
        (struct child){.pid = pid, .part = part, .fds = {output[0], errors[0]}};
    return true;
}

/* Reads from all children until one has closed its pipes, and returns its index. */
static int await_child(struct bundle *b)
{
    for (;;) {
        struct pollfd pipes[MAX_CHILDREN * STREAMS];
        int count = b->child_count * STREAMS;
        for (int i = 0; i < count; i++) {
            pipes[i] = (struct pollfd){b->children[i / STREAMS].fds[i % STREAMS], POLLIN, 0};
        }
        poll(pipes, (nfds_t)count, -1);
        for (int i = 0; i < count; i++) {
            struct child *child = &b->children[i / STREAMS];
            if (pipes[i].revents != 0 &&
                file_read_some(pipes[i].fd, &child->unmasked[i % STREAMS]) <= 0) {
                close_pipe(&child->fds[i % STREAMS]);
            }
            if (child->fds[OUTPUT] < 0 && child->fds[ERRORS] < 0) {
                return i / STREAMS;
            }
        }
    }
}

static void finish_child(struct bundle *b)
{
    int status = 0;
    int at = await_child(b);
    struct child child = b->children[at];
    while (waitpid(child.pid, &status, 0) < 0) {
        ASSERT(errno == EINTR);
    }
    b->children[at] = b->children[--b->child_count];
    LOCAL_BYTES(output);
    LOCAL_BYTES(errors);
    append_masked(&child.unmasked[OUTPUT], &output);
    append_masked(&child.unmasked[ERRORS], &errors);
    bytes_printf(&errors, "%s",
                 WIFEXITED(status)             ? ""
                 : WTERMSIG(status) == SIGALRM ? "timed out; raise --timeout"
                                               : strsignal(WTERMSIG(status)));
    /* Output that ends in the middle of a URL cannot be masked. */
    bool has_file = output.size > 0 && WIFEXITED(status);
    if (has_file) {
        add_file(b, child.part->file, &output);
    }
    add_to_index(b, child.part, WIFEXITED(status) ? WEXITSTATUS(status) : FAILED, has_file,
                 (const char *)errors.data);
}

static void collect_parts(struct bundle *b, const struct bundle_part *parts,
                          const struct options *o)
{
    uint64_t deadline_ns = uv_hrtime() + (uint64_t)o->timeout_ms * BUNDLE_TIMEOUTS * 1000000;
    signal(SIGCHLD, SIG_DFL); /* An inherited SIG_IGN would discard the exit statuses. */
    FOR_EACH(part, parts, b->part_count) {
        while (b->child_count == MAX_CHILDREN) {
            finish_child(b);
        }
        if (uv_hrtime() > deadline_ns) {
            add_to_index(b, part, FAILED, false, "no time was left; raise --timeout");
        } else if (!start_child(b, part, o)) {
            add_to_index(b, part, FAILED, false,
                         TEXT_FORMAT("cannot start a process: %s", strerror(errno)));
        }
    }
    while (b->child_count > 0) {
        finish_child(b);
    }
}

/* Creates the file, which must not exist. If `contents` is empty, only tests that this works. */
static bool create_file(const char *path, const struct bytes *contents)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before); /* No signal may leave a partial file. */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    ssize_t written = fd < 0 ? -1 : 0;
    for (size_t at = 0; written >= 0 && at < contents->size; at += (size_t)written) {
        written = write(fd, contents->data + at, contents->size - at);
    }
    bool is_written = written >= 0 && fsync(fd) == 0;
    if (!is_written) {
        PRINT_ERROR("cannot write %s: %s; choose another path", TEXT_SAFE(path), strerror(errno));
    }
    if (fd >= 0) {
        close(fd);
        if (!is_written || contents->size == 0) {
            unlink(path);
        }
    }
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return is_written;
}

static ssize_t append_block(UNUSED struct archive *archive, void *to, const void *data, size_t size)
{
    bytes_append(to, data, size);
    return (ssize_t)size;
}

int cluster_bundle_run(const struct options *o)
{
    struct err_text text;
    if (library_load(&library_archive, "cluster bundle", &text) != ERR_NONE) {
        PRINT_ERROR("%s", text.text);
        return FAILED;
    }
    const char *path = o->words[0];
    LOCAL_ARENA(arena);
    LOCAL_BYTES(tar);
    LOCAL_BYTES(index_text);
    struct bundle b = {0};
    const struct bundle_part *parts =
        create_file(path, &tar) ? bundle_parts_list(o, &arena, &b.part_count) : NULL;
    if (parts == NULL) {
        return FAILED;
    }
    b.files = json_object();
    b.archive = libarchive()->archive_write_new();
    b.has_archive_error =
        libarchive()->archive_write_set_format_ustar(b.archive) != ARCHIVE_OK ||
        (ends_with(path, "gz") &&
         libarchive()->archive_write_add_filter_gzip(b.archive) != ARCHIVE_OK) ||
        libarchive()->archive_write_set_bytes_in_last_block(b.archive, 1) != ARCHIVE_OK ||
        libarchive()->archive_write_open(b.archive, &tar, NULL, append_block, NULL) != ARCHIVE_OK;
    collect_parts(&b, parts, o);
    json_t *index =
        json_pack("{ss sI sb so}", "console_version", version_string(), "time_ms",
                  (json_int_t)clock_ms(), "complete", b.incomplete_count == 0, "files", b.files);
    json_dump_callback(index, append_json, &index_text, JSON_INDENT(1) | JSON_SORT_KEYS);
    add_file(&b, "index.json", &index_text);
    int status = b.incomplete_count > 0 ? INCOMPLETE : 0;
    if (b.has_archive_error || libarchive()->archive_write_close(b.archive) != ARCHIVE_OK) {
        PRINT_ERROR("cannot build the archive: %s",
                    text_or(libarchive()->archive_error_string(b.archive), ""));
        status = FAILED;
    } else if (!create_file(path, &tar)) {
        status = FAILED;
    } else if (o->format == FORMAT_JSON) {
        json_text_print(index, stdout);
    } else {
        printf("Wrote %s. It has the names of hosts, users, topics and groups.\n", TEXT_SAFE(path));
    }
    if (status == INCOMPLETE) {
        PRINT_ERROR("%d of %d parts are missing or incomplete; index.json has the causes",
                    b.incomplete_count, b.part_count);
    }
    json_decref(index);
    libarchive()->archive_write_free(b.archive);
    return status;
}
