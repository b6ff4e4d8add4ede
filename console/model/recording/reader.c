/* Reading a tape.
 *
 * Happy path: opening reads the headers alone; loading goes back to the nearest snapshot without a
 * dictionary and decompresses forward from there, keeping the last one for the next step. Failure
 * modes: a torn or damaged record ends its file: what is before it is read. */
#include "console/model/recording/recording.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "console/model/recording/codec.h"
#include "console/model/recording/format.h"

struct place {
    int file;
    int64_t at; /* of the packed bytes */
    struct tape_header header;
};

struct tape {
    char **files;
    size_t file_count;
    size_t file_capacity;
    struct place *places;
    size_t place_count;
    size_t place_capacity;
    struct bytes flat; /* the last snapshot that was unpacked */
    int flat_index;    /* -1: none */
    ZSTD_DCtx *unpacker;
};

/* ---- opening ------------------------------------------------------------------------------------
 */

static int by_text(const void *a, const void *b)
{
    const char *const *x = a;
    const char *const *y = b;
    return strcmp(*x, *y);
}

/* The files of a folder, the oldest first: their names begin with 13 digits of time. */
static void list_folder(struct tape *t, const char *folder)
{
    DIR *d = opendir(folder);
    struct dirent *entry;
    char path[4096];
    while (d != NULL && (entry = readdir(d)) != NULL) {
        size_t size = strlen(entry->d_name);
        size_t suffix = sizeof TAPE_SUFFIX - 1;
        if (size > suffix && strcmp(entry->d_name + size - suffix, TAPE_SUFFIX) == 0 &&
            (size_t)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name) < sizeof path) {
            *MEM_PUSH(t->files, t->file_count, t->file_capacity) = mem_strdup(path);
        }
    }
    if (d != NULL) {
        closedir(d);
    }
    if (t->file_count > 1) {
        qsort(t->files, t->file_count, sizeof *t->files, by_text);
    }
}

static bool read_all(int fd, void *to, size_t size, int64_t at)
{
    uint8_t *bytes = to;
    while (size > 0) {
        ssize_t got = pread(fd, bytes, size, at);
        if (got <= 0) {
            return false;
        }
        bytes += got;
        at += got;
        size -= (size_t)got;
    }
    return true;
}

static void read_headers(struct tape *t, int file)
{
    char kind[TAPE_KIND_BYTES];
    uint8_t raw[TAPE_HEADER_BYTES];
    struct stat stat;
    int fd = open(t->files[file], O_RDONLY | O_CLOEXEC);
    int64_t at = TAPE_KIND_BYTES;
    bool keyed = false;
    bool sound = fd >= 0 && fstat(fd, &stat) == 0 && read_all(fd, kind, sizeof kind, 0) &&
                 memcmp(kind, TAPE_KIND, sizeof kind) == 0;
    while (sound && read_all(fd, raw, sizeof raw, at)) {
        struct place p = {.file = file, .at = at + TAPE_HEADER_BYTES};
        sound = tape_header_read(raw, &p.header) && (keyed || p.header.key) &&
                p.at + p.header.packed_bytes <= stat.st_size;
        if (sound) {
            *MEM_PUSH(t->places, t->place_count, t->place_capacity) = p;
            at = p.at + p.header.packed_bytes;
            keyed = true;
        }
    }
    if (fd >= 0) {
        close(fd);
    }
}

static int by_time(const void *a, const void *b)
{
    const struct place *x = a;
    const struct place *y = b;
    if (x->header.taken_ms != y->header.taken_ms) {
        return x->header.taken_ms < y->header.taken_ms ? -1 : 1;
    }
    return x->file != y->file ? (x->file > y->file) - (x->file < y->file)
                              : (x->at > y->at) - (x->at < y->at);
}

enum err tape_open(const char *path, struct tape **out, struct err_text *text)
{
    struct stat stat_of;
    if (stat(path, &stat_of) != 0) {
        err_set(text, "%.300s: %s", path, strerror(errno));
        return err_from_errno(errno);
    }
    struct tape *t = mem_zalloc(sizeof *t);
    t->flat_index = -1;
    t->unpacker = ZSTD_createDCtx();
    ASSERT(t->unpacker != NULL);
    if (S_ISDIR(stat_of.st_mode)) {
        list_folder(t, path);
    } else {
        *MEM_PUSH(t->files, t->file_count, t->file_capacity) = mem_strdup(path);
    }
    for (size_t i = 0; i < t->file_count; i++) {
        read_headers(t, (int)i);
    }
    if (t->place_count == 0) {
        err_set(text, "%.300s: nothing that this version of barnabas recorded is in it", path);
        tape_close(t);
        return ERR_NOT_FOUND;
    }
    /* Two consoles may have recorded at the same time. */
    qsort(t->places, t->place_count, sizeof *t->places, by_time);
    *out = t;
    return ERR_NONE;
}

void tape_close(struct tape *t)
{
    if (t == NULL) {
        return;
    }
    for (size_t i = 0; i < t->file_count; i++) {
        mem_free(t->files[i]);
    }
    mem_free(t->files);
    mem_free(t->places);
    bytes_free(&t->flat);
    ZSTD_freeDCtx(t->unpacker);
    mem_free(t);
}

int tape_count(const struct tape *t)
{
    return (int)t->place_count;
}

int64_t tape_taken_ms(const struct tape *t, int index)
{
    ASSERT(index >= 0 && index < tape_count(t));
    return t->places[index].header.taken_ms;
}

int tape_before(const struct tape *t, int64_t at_ms)
{
    int index = tape_count(t) - 1;
    while (index >= 0 && t->places[index].header.taken_ms >= at_ms) {
        index--;
    }
    return index;
}

/* ---- loading ------------------------------------------------------------------------------------
 */

static enum err unpack(struct tape *t, const struct place *p, const struct bytes *before,
                       struct bytes *flat)
{
    struct bytes packed = {0};
    int fd = open(t->files[p->file], O_RDONLY | O_CLOEXEC);
    bool sound = fd >= 0 &&
                 read_all(fd, bytes_extend(&packed, p->header.packed_bytes), p->header.packed_bytes,
                          p->at) &&
                 crc32c(packed.data, packed.size) == p->header.crc;
    if (fd >= 0) {
        close(fd);
    }
    uint8_t *to = bytes_extend(flat, p->header.flat_bytes);
    ZSTD_DCtx_reset(t->unpacker, ZSTD_reset_session_and_parameters);
    ZSTD_DCtx_setParameter(t->unpacker, ZSTD_d_windowLogMax, TAPE_WINDOW_LOG);
    if (!p->header.key) {
        ZSTD_DCtx_refPrefix(t->unpacker, before->data, before->size);
    }
    sound = sound && ZSTD_decompressDCtx(t->unpacker, to, p->header.flat_bytes, packed.data,
                                         packed.size) == p->header.flat_bytes;
    bytes_free(&packed);
    return sound ? ERR_NONE : ERR_CORRUPT;
}

/* The one that `index` has as its dictionary: the one before it in the same file. */
static int base_of(const struct tape *t, int index)
{
    int file = t->places[index].file;
    do {
        index--;
    } while (index >= 0 && t->places[index].file != file);
    ASSERT(index >= 0); /* the first of a file has none */
    return index;
}

/* Makes t->flat the snapshot `index`. */
static enum err reach(struct tape *t, int index)
{
    int chain[TAPE_MAX_CHAIN];
    int length = 0;
    int at = index;
    while (at != t->flat_index) {
        if (length == TAPE_MAX_CHAIN) {
            return ERR_CORRUPT;
        }
        chain[length++] = at;
        if (t->places[at].header.key) {
            break;
        }
        at = base_of(t, at);
    }
    while (length > 0) {
        struct bytes flat = {0};
        int next = chain[--length];
        enum err e = unpack(t, &t->places[next], &t->flat, &flat);
        if (e != ERR_NONE) {
            bytes_free(&flat);
            return e;
        }
        bytes_free(&t->flat);
        t->flat = flat;
        t->flat_index = next;
    }
    return ERR_NONE;
}

enum err tape_load(struct tape *t, int index, const struct model **out, struct err_text *text)
{
    ASSERT(index >= 0 && index < tape_count(t));
    enum err e = reach(t, index);
    e = e != ERR_NONE ? e : tape_decode(t->flat.data, t->flat.size, out);
    if (e != ERR_NONE) {
        err_set(text, "%.300s: the snapshot at byte %lld cannot be read: %s",
                t->files[t->places[index].file], (long long)t->places[index].at, err_name(e));
    }
    return e;
}

void tape_newest(const char *folder, char *out, size_t size)
{
    DIR *d = opendir(folder);
    struct dirent *entry;
    char newest[256] = "";
    out[0] = '\0';
    while (d != NULL && (entry = readdir(d)) != NULL) {
        struct tape t = {0};
        char path[4096];
        if (entry->d_name[0] == '.' ||
            (size_t)snprintf(path, sizeof path, "%s/%s", folder, entry->d_name) >= sizeof path) {
            continue;
        }
        list_folder(&t, path);
        for (size_t i = 0; i < t.file_count; i++) {
            const char *name = strrchr(t.files[i], '/') + 1;
            if (strcmp(name, newest) > 0) {
                snprintf(newest, sizeof newest, "%s", name);
                snprintf(out, size, "%s", path);
            }
            mem_free(t.files[i]);
        }
        mem_free(t.files);
    }
    if (d != NULL) {
        closedir(d);
    }
}
