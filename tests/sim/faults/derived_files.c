/* Damages the files that hold no records: flips a bit of one, truncates it or deletes it, on
 * running and on stopped servers. Sometimes it deletes all files with one suffix.
 *
 * Such damage must have no visible effect, unless the log has also lost its segment. No server is
 * protected from it.
 *
 * Limits of the fault model:
 * - Once a batch is damaged, a power loss does not tear the sectors of the commit points.
 *   Otherwise the damage would look like a torn write. Commit points, gap indexes and other
 *   ".deleted" files are damaged or removed only in runs that damage no batches.
 * - meta.properties is not damaged together with its copy, which would amount to a lost disk. No
 *   copy is removed while its file is damaged, because that is how an operator edits the file. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "broker/log/format/journal_file.h"
#include "common/base/crc32c.h"
#include "tests/sim/faults/segment_checkpoints.h"

enum { PATH_BYTES = 256, ON_EXIT_PERCENT = 60, FILES_PER_FAULT_MAX = 6, CLEANUP_PERCENT = 20 };

enum partner { NO_PARTNER, HAS_COPY, HAS_CHECKSUM, CONFIRMS_BATCHES };

static const struct file_kind {
    const char *suffix;
    enum partner partner;
    bool is_essential; /* Nothing else has the content of the file and its copy. */
} kinds[] = {
    {".index", NO_PARTNER, false},
    {".timeindex", NO_PARTNER, false},
    {".txnindex", HAS_CHECKSUM, false},
    {".recovery.deleted", NO_PARTNER, false},
    {".snapshot", NO_PARTNER, false},
    {"/leader-epoch-checkpoint", HAS_COPY, false},
    {"/replication-offset-checkpoint", HAS_COPY, false},
    {"/log-start-offset-checkpoint", HAS_COPY, false},
    {"/recovery-point-offset-checkpoint", HAS_COPY, false},
    {"/cleaner-offset-checkpoint", HAS_COPY, false},
    {"/partition.metadata", HAS_COPY, false},
    {"/meta.properties", HAS_COPY, true},
    {".gaps.deleted", CONFIRMS_BATCHES, false},
    {"/.barnabas-commits", CONFIRMS_BATCHES, false},
    {"/.barnabas-segments", NO_PARTNER, false},
    {"/.kafka_cleanshutdown", NO_PARTNER, false},
};

struct choice {
    struct simulation *run;
    const struct file_kind *kind;
    int seen;
    char path[PATH_BYTES];
};

static void consider_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct choice *choice = ctx;
    size_t length = strlen(path);
    size_t suffix_length = strlen(choice->kind->suffix);
    (void)data;
    if (size > 0 && length > suffix_length && length + 8 < sizeof choice->path &&
        strcmp(path + length - suffix_length, choice->kind->suffix) == 0 &&
        random_below(choice->run, ++choice->seen) == 0) {
        memcpy(choice->path, path, length + 1);
    }
}

/* Returns true if the file has the copy that broker/log/FORMAT.md describes. */
static bool equals_copy(const struct server *server, const char *path, const char *copy_path)
{
    const uint8_t *file = NULL;
    const uint8_t *copy = NULL;
    size_t file_size = 0;
    size_t copy_size = 0;
    char header[32];
    if (!sim_disk_peek(server->node, path, &file, &file_size) ||
        !sim_disk_peek(server->node, copy_path, &copy, &copy_size)) {
        return false;
    }
    size_t length = (size_t)snprintf(header, sizeof header, "barnabas copy, crc %08x\n",
                                     crc32c(file, file_size));
    return copy_size == length + file_size && memcmp(copy, header, length) == 0 &&
           memcmp(copy + length, file, file_size) == 0;
}

/* Changes `path` to that of the partner if this file's partner is the one to damage. Returns false
 * if the pair must be spared.
 *
 * The seed and the path decide between the file, its partner and both. A damaged file keeps the
 * header of its copy, because a file without one counts as Kafka's or as edited by hand. */
static bool choose_of_pair(const struct server *server, const struct file_kind *kind, char *path)
{
    enum partner partner = kind->partner;
    char other[PATH_BYTES + 8];
    size_t length = strlen(path);
    if (partner == NO_PARTNER || partner == CONFIRMS_BATCHES) {
        return partner == NO_PARTNER || !(server->simulation->fault_kinds & (1U << FAULT_FLIP));
    }
    if (partner == HAS_COPY) {
        snprintf(other, sizeof other, "%s.tmp", path);
    } else {
        snprintf(other, sizeof other, "%.*ssum", (int)(length - strlen("index")), path);
    }
    if (strcmp(kind->suffix, "/partition.metadata") == 0 && !sim_disk_exists(server->node, other)) {
        return true; /* A new log has no copy yet. */
    }
    if (partner == HAS_COPY ? !equals_copy(server, path, other)
                            : !sim_disk_exists(server->node, other)) {
        return false;
    }
    uint64_t target = (server->simulation->seed / 2 + strlen(strrchr(path, '/'))) % 4;
    const uint8_t *data = NULL;
    size_t size = 0;
    if (target == 0) {
        memcpy(path, other, strlen(other) + 1);
    } else if (target == 1 && !kind->is_essential &&
               sim_disk_peek(server->node, other, &data, &size) && size > 0) {
        (void)sim_disk_flip(server->node, other, (int64_t)size - 1, 0x41);
        sim_note(server->simulation->sim, "server %d: damaged %s", server->id, other);
    } else if (kind->is_essential) {
        /* A process may have died before it synced the copy, which a power failure would remove. */
        LOCAL_BYTES(copy);
        (void)sim_disk_get(server->node, other, &copy);
        sim_disk_put(server->node, other, copy.data, copy.size);
    }
    return true;
}

static void note_damaged_epochs(struct server *server, const char *path)
{
    const char *file = strrchr(path, '/');
    if (strcmp(file, "/leader-epoch-checkpoint") != 0) {
        return;
    }
    char directory[PATH_BYTES];
    snprintf(directory, sizeof directory, "%.*s", (int)(file - path), path);
    char *dash = strrchr(directory, '-');
    char *end = NULL;
    int32_t partition = (int32_t)strtol(dash + 1, &end, 10);
    *dash = '\0';
    int tracked =
        checker_find_log(server->simulation->checker, strrchr(directory, '/') + 1, partition);
    if (*end == '\0' && tracked >= 0) {
        server->disk.damaged_epochs |= UINT64_C(1) << tracked;
    }
}

static void damage_file(struct server *server, const char *path)
{
    struct simulation *run = server->simulation;
    struct bytes content = {0};
    if (!sim_disk_get(server->node, path, &content) || content.size == 0) {
        return;
    }
    int64_t at = random_below(run, (int64_t)content.size);
    int64_t how = random_below(run, 10);
    /* Deleting meta.properties is how an operator makes a directory unformatted. */
    if (how == 0 && strstr(path, "meta.properties") == NULL) {
        sim_disk_remove(server->node, path);
        sim_note(run->sim, "server %d: deleted %s", server->id, path);
    } else if (how <= 2) {
        sim_disk_put(server->node, path, content.data, (size_t)at);
        sim_note(run->sim, "server %d: truncated %s to %lld bytes", server->id, path,
                 (long long)at);
    } else {
        (void)sim_disk_flip(server->node, path, at, (uint8_t)(1U << random_below(run, 8)));
        sim_note(run->sim, "server %d: flipped a bit in byte %lld of %s", server->id, (long long)at,
                 path);
    }
    bytes_free(&content);
    note_damaged_epochs(server, path);
    count_fault(run, FAULT_DERIVED_FILE);
}

struct cleanup {
    struct server *server;
    const char *suffix;
    struct bytes paths; /* NUL-terminated, one after another */
};

static void add_if_matching(void *ctx, const char *path, UNUSED const uint8_t *data,
                            UNUSED size_t size)
{
    struct cleanup *cleanup = ctx;
    const char *suffix = strrchr(path, '.');
    if (suffix == NULL || strcmp(suffix, cleanup->suffix) != 0) {
        return;
    }
    char original[PATH_BYTES];
    snprintf(original, sizeof original, "%.*s", (int)(suffix - path), path);
    if (strcmp(suffix, ".tmp") != 0 || equals_copy(cleanup->server, original, path)) {
        bytes_append(&cleanup->paths, path, strlen(path) + 1);
    }
}

/* An operator's cleanup job removes every file of a kind that is garbage in Apache Kafka, or that
 * Kafka rebuilds. The files named *.deleted confirm batches, as in choose_of_pair(). */
static void remove_by_pattern(struct server *server)
{
    static const char *const suffixes[] = {".tmp",      ".index",   ".timeindex",
                                           ".snapshot", ".deleted", ".deleted"};
    struct simulation *run = server->simulation;
    int64_t count = run->fault_kinds & (1U << FAULT_FLIP) ? 4 : (int64_t)ARRAY_LENGTH(suffixes);
    struct cleanup cleanup = {.server = server, .suffix = suffixes[random_below(run, count)]};
    sim_disk_walk(server->node, "/data", add_if_matching, &cleanup);
    for (size_t at = 0; at < cleanup.paths.size;
         at += strlen((char *)cleanup.paths.data + at) + 1) {
        sim_disk_remove(server->node, (char *)cleanup.paths.data + at);
    }
    sim_note(run->sim, "server %d: deleted *%s", server->id, cleanup.suffix);
    count_fault(run, FAULT_DERIVED_FILE);
    bytes_free(&cleanup.paths);
}

void faults_damage_derived_files(struct server *server)
{
    struct simulation *run = server->simulation;
    faults_replace_segment_checkpoints(server);
    if (random_chance(run, CLEANUP_PERCENT)) {
        remove_by_pattern(server);
        return;
    }
    for (int64_t left = 1 + random_below(run, FILES_PER_FAULT_MAX); left > 0; left--) {
        struct choice choice = {.run = run,
                                .kind = &kinds[random_below(run, sizeof kinds / sizeof *kinds)]};
        sim_disk_walk(server->node, "/data", consider_file, &choice);
        if (choice.seen > 0 && choose_of_pair(server, choice.kind, choice.path)) {
            damage_file(server, choice.path);
        }
    }
}

static void damage_journal_header(struct server *server)
{
    static const char path[] = SERVER_METADATA_DIR "/" JOURNAL_FILE;
    struct simulation *run = server->simulation;
    const uint8_t *data = NULL;
    size_t size = 0;
    if (sim_disk_peek(server->node, path, &data, &size) &&
        memcmp(data, data + ENV_BLOCK_BYTES, ENV_BLOCK_BYTES) == 0) {
        int64_t at = random_below(run, JOURNAL_HEADER_COPIES) * ENV_BLOCK_BYTES;
        (void)sim_disk_flip(server->node, path, at + random_below(run, 30), 1);
        sim_note(run->sim, "server %d: damaged a header of %s", server->id, path);
    }
}

void faults_derived_files_on_server_exit(struct server *server)
{
    struct simulation *run = server->simulation;
    if ((run->fault_kinds & (1U << FAULT_DERIVED_FILE)) && random_chance(run, ON_EXIT_PERCENT)) {
        faults_damage_derived_files(server);
        damage_journal_header(server);
    }
}
