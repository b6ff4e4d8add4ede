/* Writes recordings.
 *
 * Happy path: the first snapshot of a cluster opens a file. Each snapshot is compressed against the
 * previous one and appended with a single write.
 * Failure modes: a full disk or unwritable directory stops the recording and is reported once.
 * Files are not fsynced, so a power failure can lose the latest snapshots. */
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <zstd.h>

#include "common/base/crc32c.h"
#include "console/base/state_directory.h"
#include "console/core/recording/codec.h"
#include "console/core/recording/file_format.h"
#include "console/core/recording/recording.h"
#include "console/core/recording/redact.h"
#include "console/core/snapshot/timeline.h"

enum { CLUSTER_CHANGES_MAX = 16 };

struct recorder {
    int cluster_changes;
    bool redacted;
    uint8_t salt[REDACT_SALT_BYTES];
    char *folder;
    char *cluster_folder; /* The directory of the open file. */
    char *cluster_id;
    int fd;
    bool failed;
    int64_t file_began_ms;
    int64_t file_bytes;
    int64_t last_ms;
    int64_t counted[MODEL_REASON_COUNT]; /* The health conditions at last_ms. */
    int since_keyframe;
    /* The compression dictionaries: the previous snapshot of each kind. */
    struct bytes full;
    struct bytes partial;
    int64_t base_ms; /* The time of the full snapshot's base, or 0 if it had none. */
    ZSTD_CCtx *compressor;
};

static void put_number(uint8_t *out, uint64_t value, int size)
{
    for (int i = 0; i < size; i++) {
        out[i] = (uint8_t)(value >> (8 * i));
    }
}

static uint64_t get_number(const uint8_t *in, int size)
{
    uint64_t value = 0;
    for (int i = size - 1; i >= 0; i--) {
        value = value << 8 | in[i];
    }
    return value;
}

static void header_write(uint8_t out[RECORDING_HEADER_BYTES], const struct recording_header *h)
{
    memset(out, 0, RECORDING_HEADER_BYTES);
    put_number(out, h->compressed_bytes, 4);
    put_number(out + 4, h->uncompressed_bytes, 4);
    put_number(out + 8, h->crc, 4);
    put_number(out + 12, (uint64_t)h->taken_ms, 8);
    out[20] = h->keyframe;
    out[21] = h->is_partial;
}

bool recording_header_read(const uint8_t in[RECORDING_HEADER_BYTES], struct recording_header *h)
{
    h->compressed_bytes = (uint32_t)get_number(in, 4);
    h->uncompressed_bytes = (uint32_t)get_number(in + 4, 4);
    h->crc = (uint32_t)get_number(in + 8, 4);
    h->taken_ms = (int64_t)get_number(in + 12, 8);
    h->keyframe = in[20] == 1;
    h->is_partial = in[21] == 1;
    return in[20] + in[21] <= 1 && in[22] == 0 && in[23] == 0 && h->compressed_bytes > 0 &&
           h->compressed_bytes <= RECORDING_MAX_SNAPSHOT_BYTES && h->uncompressed_bytes > 0 &&
           h->uncompressed_bytes <= RECORDING_MAX_SNAPSHOT_BYTES && h->taken_ms > 0;
}

struct recorder *recorder_new(const char *folder, bool redacted)
{
    struct recorder *r = mem_zalloc(sizeof *r);
    r->folder = mem_strdup(folder);
    r->redacted = redacted;
    redact_salt(r->salt);
    r->fd = -1;
    r->compressor = ZSTD_createCCtx();
    ASSERT(r->compressor != NULL);
    return r;
}

static void close_file(struct recorder *r)
{
    if (r->fd >= 0) {
        close(r->fd);
        r->fd = -1;
    }
}

void recorder_free(struct recorder *r)
{
    if (r == NULL) {
        return;
    }
    close_file(r);
    bytes_free(&r->full);
    bytes_free(&r->partial);
    ZSTD_freeCCtx(r->compressor);
    mem_free(r->folder);
    mem_free(r->cluster_folder);
    mem_free(r->cluster_id);
    mem_free(r);
}

/* Returns true if `name` has the form that roll_file() generates: <13-digit time>-<pid>.tape. */
static bool is_recorder_file_name(const char *name)
{
    enum { TIME_DIGITS = 13 };
    static const char digits[] = "0123456789";
    if (strspn(name, digits) != TIME_DIGITS || name[TIME_DIGITS] != '-') {
        return false;
    }
    const char *pid = name + TIME_DIGITS + 1;
    size_t pid_digits = strspn(pid, digits);
    return pid_digits > 0 && strcmp(pid + pid_digits, RECORDING_SUFFIX) == 0;
}

/* Deletes expired recording files, then the oldest ones until a new file fits within the size
 * limit. Files that the user has renamed or added are neither deleted nor counted. */
static void prune(const char *folder, int64_t now_ms)
{
    LOCAL_ARENA(arena);
    char **names = state_directory_list(&arena, folder, RECORDING_SUFFIX);
    int64_t total = RECORDING_FILE_BYTES; /* With all newer files. */
    size_t count = 0;
    while (names[count] != NULL) {
        count++;
    }
    while (count-- > 0) {
        const char *path = arena_printf(&arena, "%s/%s", folder, names[count]);
        struct stat stat;
        if (is_recorder_file_name(names[count]) && lstat(path, &stat) == 0 &&
            S_ISREG(stat.st_mode)) {
            int64_t age_ms = now_ms - strtoll(names[count], NULL, 10);
            total += stat.st_size;
            if (age_ms > RECORDING_KEEP_MS + RECORDING_FILE_MS || total > RECORDING_KEEP_BYTES) {
                unlink(path);
            }
        }
    }
}

/* Returns the cluster's directory. Unsafe characters in the cluster id are replaced by '_'. */
static char *folder_of(const struct recorder *r, const char *cluster_id)
{
    size_t size = strlen(r->folder) + strlen(cluster_id) + 2;
    char *path = mem_zalloc(size);
    snprintf(path, size, "%s/%s", r->folder, cluster_id);
    for (char *c = path + strlen(r->folder) + 1; *c != '\0'; c++) {
        bool plain = (*c >= 'a' && *c <= 'z') || (*c >= 'A' && *c <= 'Z') ||
                     (*c >= '0' && *c <= '9') || *c == '-' || *c == '_';
        *c = plain ? *c : '_';
    }
    return path;
}

static enum err stop_with_error(struct recorder *r, const char *what, const char *path,
                                struct err_text *text)
{
    enum err e = err_from_errno(errno);
    r->failed = true;
    err_set(text, "recording stopped: cannot %s %.300s: %s", what, path, strerror(errno));
    close_file(r);
    return e;
}

static enum err roll_file(struct recorder *r, const struct model *m, struct err_text *text)
{
    char path[4096];
    close_file(r);
    mem_free(r->cluster_folder);
    mem_free(r->cluster_id);
    r->cluster_id = mem_strdup(m->cluster_id);
    r->cluster_folder = folder_of(r, m->cluster_id);
    if (state_directory_create(r->cluster_folder) != 0) {
        return stop_with_error(r, "create", r->cluster_folder, text);
    }
    prune(r->cluster_folder, m->taken_ms);
    snprintf(path, sizeof path, "%.3000s/%013" PRId64 "-%d%s", r->cluster_folder, m->taken_ms,
             (int)getpid(), RECORDING_SUFFIX);
    r->fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (r->fd < 0 ||
        write(r->fd, RECORDING_MAGIC, RECORDING_MAGIC_BYTES) != RECORDING_MAGIC_BYTES) {
        return stop_with_error(r, "write", path, text);
    }
    r->file_began_ms = m->taken_ms;
    r->file_bytes = RECORDING_MAGIC_BYTES;
    /* Make the file's first entry a keyframe, which can be decompressed without earlier entries. */
    r->since_keyframe = RECORDING_KEYFRAME_INTERVAL;
    return ERR_NONE;
}

static size_t compress_snapshot(struct recorder *r, const struct bytes *plain,
                                const struct bytes *dictionary, struct bytes *out)
{
    size_t bound = ZSTD_compressBound(plain->size);
    bytes_extend(out, RECORDING_HEADER_BYTES);
    bytes_extend(out, bound);
    ZSTD_CCtx_reset(r->compressor, ZSTD_reset_session_and_parameters);
    ZSTD_CCtx_setParameter(r->compressor, ZSTD_c_compressionLevel, 1);
    if (dictionary->size > 0) {
        /* The zstd window must cover both the dictionary and the input. */
        int log = 10;
        while (log < RECORDING_WINDOW_LOG && ((size_t)1 << log) < plain->size + dictionary->size) {
            log++;
        }
        ZSTD_CCtx_setParameter(r->compressor, ZSTD_c_windowLog, log);
        /* The fast match finder alone forgets most of a large dictionary. */
        ZSTD_CCtx_setParameter(r->compressor, ZSTD_c_enableLongDistanceMatching, 1);
        ZSTD_CCtx_refPrefix(r->compressor, dictionary->data, dictionary->size);
    }
    size_t compressed = ZSTD_compress2(r->compressor, out->data + RECORDING_HEADER_BYTES, bound,
                                       plain->data, plain->size);
    ASSERT(!ZSTD_isError(compressed)); /* The buffer was sized with ZSTD_compressBound(). */
    return compressed;
}

static enum err write_snapshot(struct recorder *r, const struct model *m, struct err_text *text)
{
    struct bytes plain = {0};
    LOCAL_BYTES(out);
    enum err e = ERR_NONE;
    bool keyframe = r->since_keyframe >= RECORDING_KEYFRAME_INTERVAL;
    int64_t base_ms = m->base == NULL ? 0 : m->base->taken_ms;
    bool is_partial = !keyframe && base_ms != 0 && base_ms == r->base_ms;
    if (is_partial) {
        recording_encode_partial(m, &plain);
    } else {
        recording_encode(m, &plain);
    }
    if (plain.size > RECORDING_MAX_SNAPSHOT_BYTES) {
        bytes_free(&plain);
        return ERR_NONE; /* Oversized cluster snapshots are skipped. */
    }
    if (keyframe) {
        bytes_free(&r->full);
        bytes_free(&r->partial);
    }
    struct bytes *dictionary = is_partial ? &r->partial : &r->full;
    size_t compressed = compress_snapshot(r, &plain, dictionary, &out);
    struct recording_header header = {.compressed_bytes = (uint32_t)compressed,
                                      .uncompressed_bytes = (uint32_t)plain.size,
                                      .crc = crc32c(out.data + RECORDING_HEADER_BYTES, compressed),
                                      .taken_ms = m->taken_ms,
                                      .keyframe = keyframe,
                                      .is_partial = is_partial};
    header_write(out.data, &header);
    size_t size = RECORDING_HEADER_BYTES + compressed;
    errno = ENOSPC; /* A short write does not set errno, but means that the disk is full. */
    if (write(r->fd, out.data, size) != (ssize_t)size) {
        e = stop_with_error(r, "write to", r->cluster_folder, text);
    }
    r->file_bytes += (int64_t)size;
    r->since_keyframe = keyframe ? 1 : r->since_keyframe + 1;
    r->last_ms = m->taken_ms;
    memcpy(r->counted, m->counted, sizeof r->counted);
    r->base_ms = base_ms;
    bytes_free(dictionary);
    *dictionary = plain;
    return e;
}

/* Encoding takes time in proportion to the cluster, so a large snapshot delays the next one, unless
 * that has an event or other health conditions. */
static bool is_due(const struct recorder *r, const struct model *m)
{
    const struct timeline *t = timeline_of(m);
    return m->taken_ms - r->last_ms > (int64_t)(r->full.size >> 20) * RECORDING_MS_PER_MIB ||
           (t->event_count > 0 && t->events[t->event_count - 1].at_ms > r->last_ms) ||
           (m->event_count > 0 && m->events[0].at_ms > r->last_ms) ||
           memcmp(r->counted, m->counted, sizeof r->counted) != 0;
}

enum err recorder_add(struct recorder *r, const struct model *m, struct err_text *text)
{
    if (r->failed || m->cluster_id == NULL || m->cluster_id[0] == '\0' ||
        m->taken_ms <= r->last_ms || !is_due(r, m)) {
        return ERR_NONE;
    }
    bool new_cluster = r->fd < 0 || strcmp(r->cluster_id, m->cluster_id) != 0;
    /* Each cluster id has its own directory and disk limit, and the broker chooses the id. */
    if (new_cluster && ++r->cluster_changes > CLUSTER_CHANGES_MAX) {
        r->failed = true;
        close_file(r);
        err_set(text, "recording stopped: the cluster id has changed %d times",
                CLUSTER_CHANGES_MAX);
        return ERR_TOO_LARGE;
    }
    if (new_cluster || r->file_bytes >= RECORDING_FILE_BYTES ||
        m->taken_ms - r->file_began_ms >= RECORDING_FILE_MS) {
        RETURN_IF_ERROR(roll_file(r, m, text));
    }
    if (!r->redacted) {
        return write_snapshot(r, m, text);
    }
    const struct model *redacted = redact(m, r->salt);
    enum err e = write_snapshot(r, redacted, text);
    model_unref(redacted);
    return e;
}
