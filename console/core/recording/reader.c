/* Reads the snapshots that the console has recorded on disk.
 *
 * Happy path: opening reads only the entry headers. Each entry is compressed against the previous
 * one, so loading starts at the nearest self-contained entry (keyframe) and caches the result.
 * Failure modes: reading a file stops at a truncated entry or malformed header; the entries before
 * it remain readable. */
#include "console/core/recording/recording.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "common/base/crc32c.h"
#include "console/base/state_directory.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/file_format.h"

struct index_entry {
    int file;
    int64_t at; /* File position of the compressed bytes. */
    struct recording_header header;
};

struct recording {
    struct arena arena; /* For the paths of the files. */
    const char **files;
    size_t file_count;
    struct index_entry *entries;
    size_t entry_count;
    size_t entry_capacity;
    /* The latest snapshot of each kind up to entries[cached_index]. The index may be -1. */
    struct bytes full;
    struct bytes partial;
    int cached_index;
    ZSTD_DCtx *decompressor;
};

/* Lists a directory's recording files, oldest first. Their names start with a 13-digit
 * timestamp. */
static void list_folder(struct recording *t, const char *folder)
{
    for (char **name = state_directory_list(&t->arena, folder, RECORDING_SUFFIX); *name; name++) {
        *ARENA_PUSH(&t->arena, t->files, t->file_count) =
            arena_printf(&t->arena, "%s/%s", folder, *name);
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

static void read_headers(struct recording *t, int file)
{
    char magic[RECORDING_MAGIC_BYTES];
    uint8_t raw[RECORDING_HEADER_BYTES];
    struct stat stat;
    int fd = open(t->files[file], O_RDONLY | O_CLOEXEC);
    int64_t at = RECORDING_MAGIC_BYTES;
    bool has_keyframe = false;
    bool valid = fd >= 0 && fstat(fd, &stat) == 0 && read_all(fd, magic, sizeof magic, 0) &&
                 memcmp(magic, RECORDING_MAGIC, sizeof magic) == 0;
    while (valid && read_all(fd, raw, sizeof raw, at)) {
        struct index_entry p = {.file = file, .at = at + RECORDING_HEADER_BYTES};
        valid = recording_header_read(raw, &p.header) && (has_keyframe || p.header.keyframe) &&
                p.at + p.header.compressed_bytes <= stat.st_size;
        if (valid) {
            *MEM_PUSH(t->entries, t->entry_count, t->entry_capacity) = p;
            at = p.at + p.header.compressed_bytes;
            has_keyframe = true;
        }
    }
    if (fd >= 0) {
        close(fd);
    }
}

DEFINE_ORDER(by_time, struct index_entry, COMPARE(a->header.taken_ms, b->header.taken_ms),
             COMPARE(a->file, b->file), COMPARE(a->at, b->at));

enum err recording_open(const char *path, struct recording **out, struct err_text *text)
{
    struct stat stat_of;
    if (stat(path, &stat_of) != 0) {
        err_set(text, "%.300s: %s", path, strerror(errno));
        return err_from_errno(errno);
    }
    struct recording *t = mem_zalloc(sizeof *t);
    t->cached_index = -1;
    t->decompressor = ZSTD_createDCtx();
    ASSERT(t->decompressor != NULL);
    if (S_ISDIR(stat_of.st_mode)) {
        list_folder(t, path);
    } else {
        *ARENA_PUSH(&t->arena, t->files, t->file_count) = arena_strdup(&t->arena, path);
    }
    for (size_t i = 0; i < t->file_count; i++) {
        read_headers(t, (int)i);
    }
    if (t->entry_count == 0) {
        err_set(text,
                "%.300s: no recording in a format that this version of barnabas supports; "
                "replay a recording with the version that wrote it",
                path);
        recording_close(t);
        return ERR_NOT_FOUND;
    }
    /* Sort the entries by time, because files overlap if two consoles recorded concurrently. */
    ARRAY_SORT(t->entries, t->entry_count, by_time);
    *out = t;
    return ERR_NONE;
}

void recording_close(struct recording *t)
{
    if (t == NULL) {
        return;
    }
    arena_free(&t->arena);
    mem_free(t->entries);
    bytes_free(&t->full);
    bytes_free(&t->partial);
    ZSTD_freeDCtx(t->decompressor);
    mem_free(t);
}

int recording_count(const struct recording *t)
{
    return (int)t->entry_count;
}

int64_t recording_taken_ms(const struct recording *t, int index)
{
    ASSERT(index >= 0 && index < recording_count(t));
    return t->entries[index].header.taken_ms;
}

int recording_index_before(const struct recording *t, int64_t at_ms)
{
    return BISECT(i, recording_count(t), t->entries[i].header.taken_ms < at_ms) - 1;
}

static enum err decompress(struct recording *t, const struct index_entry *p,
                           const struct bytes *dictionary, struct bytes *plain)
{
    LOCAL_BYTES(compressed);
    int fd = open(t->files[p->file], O_RDONLY | O_CLOEXEC);
    bool valid = fd >= 0 &&
                 read_all(fd, bytes_extend(&compressed, p->header.compressed_bytes),
                          p->header.compressed_bytes, p->at) &&
                 crc32c(compressed.data, compressed.size) == p->header.crc;
    if (fd >= 0) {
        close(fd);
    }
    uint8_t *to = bytes_extend(plain, p->header.uncompressed_bytes);
    ZSTD_DCtx_reset(t->decompressor, ZSTD_reset_session_and_parameters);
    ZSTD_DCtx_setParameter(t->decompressor, ZSTD_d_windowLogMax, RECORDING_WINDOW_LOG);
    if (!p->header.keyframe) {
        ZSTD_DCtx_refPrefix(t->decompressor, dictionary->data, dictionary->size);
    }
    valid = valid &&
            ZSTD_decompressDCtx(t->decompressor, to, p->header.uncompressed_bytes, compressed.data,
                                compressed.size) == p->header.uncompressed_bytes;
    return valid ? ERR_NONE : ERR_CORRUPT;
}

/* Returns the index of the previous entry in the same file, on which entry `index` depends. */
static int dictionary_index(const struct recording *t, int index)
{
    int file = t->entries[index].file;
    do {
        index--;
    } while (index >= 0 && t->entries[index].file != file);
    /* The first entry of a file needs no dictionary, so a previous entry must exist. */
    ASSERT(index >= 0);
    return index;
}

/* Decompresses cluster snapshot `index` into the cache. */
static enum err seek_to(struct recording *t, int index)
{
    int chain[RECORDING_MAX_CHAIN];
    int length = 0;
    int at = index;
    while (at != t->cached_index) {
        if (length == RECORDING_MAX_CHAIN) {
            return ERR_CORRUPT;
        }
        chain[length++] = at;
        if (t->entries[at].header.keyframe) {
            break;
        }
        at = dictionary_index(t, at);
    }
    while (length > 0) {
        struct bytes plain = {0};
        int next = chain[--length];
        struct bytes *cached = t->entries[next].header.is_partial ? &t->partial : &t->full;
        enum err e = decompress(t, &t->entries[next], cached, &plain);
        if (e != ERR_NONE) {
            bytes_free(&plain);
            return e;
        }
        if (t->entries[next].header.keyframe) {
            bytes_free(&t->partial);
        }
        bytes_free(cached);
        *cached = plain;
        t->cached_index = next;
    }
    return ERR_NONE;
}

enum err recording_load(struct recording *t, int index, const struct model **out,
                        struct err_text *text)
{
    ASSERT(index >= 0 && index < recording_count(t));
    const struct model *m = NULL;
    enum err e = seek_to(t, index);
    if (e == ERR_NONE) {
        e = recording_decode(t->full.data, t->full.size, &m);
    }
    if (e == ERR_NONE && t->entries[index].header.is_partial) {
        e = recording_decode_partial(t->partial.data, t->partial.size, m, out);
        model_unref(m);
    } else if (e == ERR_NONE) {
        *out = m;
    }
    if (e != ERR_NONE) {
        err_set(text, "%.300s: the snapshot at byte %lld cannot be read: %s",
                t->files[t->entries[index].file], (long long)t->entries[index].at, err_name(e));
    }
    return e;
}

void recording_find_newest(const char *folder, char *out, size_t size)
{
    LOCAL_ARENA(arena);
    const char *newest = "";
    out[0] = '\0';
    for (char **cluster = state_directory_list(&arena, folder, ""); *cluster != NULL; cluster++) {
        const char *path = arena_printf(&arena, "%s/%s", folder, *cluster);
        for (char **name = state_directory_list(&arena, path, RECORDING_SUFFIX); *name; name++) {
            if (**cluster != '.' && strcmp(*name, newest) > 0) {
                newest = *name;
                snprintf(out, size, "%s", path);
            }
        }
    }
}
