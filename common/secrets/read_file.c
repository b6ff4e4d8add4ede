#include "common/secrets/read_file.h"

#include <sys/stat.h>
#include <unistd.h>

enum { MAX_BYTES = 16 << 20, STEP_BYTES = 16 << 10 };

void file_wipe(char *data, size_t size)
{
    if (data != NULL) {
        explicit_bzero(data, size);
        mem_free(data);
    }
}

void password_free(char *secret)
{
    if (secret != NULL) {
        file_wipe(secret, strlen(secret));
    }
}

enum err file_refuse_pipe(const char *path, struct err_text *text)
{
    struct stat status;
    if (stat(path, &status) == 0 && S_ISFIFO(status.st_mode)) {
        return ERR_FAIL(text, ERR_INVALID, "%s is a pipe: write its contents to a regular file",
                        path);
    }
    return ERR_NONE;
}

enum err file_read(const char *path, char **data, size_t *size, struct err_text *text)
{
    FILE *in = fopen(path, "re");
    size_t capacity = 0;
    size_t used = 0;
    char *all = NULL;
    if (in == NULL) {
        enum err e = err_from_errno(errno);
        return ERR_FAIL(text, e, "cannot read %.300s: %s", path, strerror(errno));
    }
    setvbuf(in, NULL, _IONBF, 0); /* Keep secrets out of stdio's buffer. */
    size_t got = 1;
    while (got > 0 && used < MAX_BYTES) {
        if (used + STEP_BYTES >= capacity) {
            size_t larger = capacity * 2 + STEP_BYTES + 1;
            char *moved = mem_alloc(larger);
            memcpy(moved, all != NULL ? all : "", used);
            file_wipe(all, used);
            all = moved;
            capacity = larger;
        }
        got = fread(all + used, 1, capacity - used - 1, in);
        used += got;
    }
    int errnum = ferror(in) ? errno : 0;
    fclose(in);
    if (errnum != 0 || used >= MAX_BYTES) {
        file_wipe(all, used);
        err_set(text, "cannot read %.300s: %s", path,
                errnum != 0 ? strerror(errnum) : "the file is larger than 16 MB");
        return errnum != 0 ? err_from_errno(errnum) : ERR_TOO_LARGE;
    }
    all[used] = '\0';
    *data = all;
    *size = used;
    return ERR_NONE;
}

enum err file_read_into(UNUSED void *ctx, const char *path, struct bytes *out,
                        struct err_text *text)
{
    char *data = NULL;
    size_t size = 0;
    enum err e = file_read(path, &data, &size, text);
    bytes_append(out, data, size);
    file_wipe(data, size);
    return e;
}

ssize_t file_read_some(int fd, struct bytes *out)
{
    char piece[STEP_BYTES];
    ssize_t size = read(fd, piece, sizeof piece);
    if (size > 0) {
        bytes_append(out, piece, (size_t)size);
        explicit_bzero(piece, (size_t)size);
    }
    return size;
}
