/* Checks a log directory: takes its lock, reads its top-level files, and visits its partitions.
 *
 * Directories that end in -delete, -stray or -future are skipped, because the node serves nothing
 * from them. */
#include "broker/inspect/verify_internal.h"
#include "broker/log/format/journal_file.h"
#include "broker/log/lifecycle/segment_manifest.h"
#include "broker/quorum/quorum.h"

/* The lock also keeps the node from starting during the check. A directory without the file has
 * never been opened, or is a partial copy. */
static bool lock_directory(struct verify *v, struct env_file **lock)
{
    struct verify_file file = {NULL, DIR_LOCK_FILE};
    struct err_text text = {""};
    AUTO_FREE char *path = verify_path(v, file);
    enum err e = env_fs_open(v->fs, path, ENV_OPEN_READ, lock, &text);
    if (e == ERR_NONE) {
        e = env_fs_lock(v->fs, *lock, &text);
    }
    if (e == ERR_IN_USE) {
        verify_report(v, INSPECT_FAILED, (struct verify_file){0},
                      "stop the node first. A running node checks its own files in the background.",
                      "another process uses this log directory");
    } else if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        verify_report(v, INSPECT_FAILED, file, NULL, "%s", text.text);
    }
    return e == ERR_NONE || e == ERR_NOT_FOUND;
}

static enum err parse_meta(const void *data, size_t size, void *out, struct err_text *text)
{
    return meta_parse(data, size, out, text);
}

/* Returns false if this is not a log directory. */
static bool verify_identity(struct verify *v)
{
    struct log_dir_meta meta;
    struct text_file kind = {parse_meta, &meta,
                             "restore or correct the file, and remove its " CHECKED_COPY_SUFFIX
                             " copy. The node does not start with it."};
    enum checked_state state = verify_text_file(v, (struct verify_file){NULL, DIR_META_FILE}, kind);
    bool is_formatted = state != CHECKED_ABSENT && state != CHECKED_MISSING;
    if (!is_formatted) {
        verify_report(v, INSPECT_FAILED, (struct verify_file){0},
                      "name an entry of log.dirs or metadata.log.dir, or restore the file.",
                      "this is not a log directory, because it has no " DIR_META_FILE);
    }
    return is_formatted;
}

static enum err parse_checkpoint(const void *data, size_t size, void *out, struct err_text *text)
{
    enum err e = offset_checkpoint_parse(data, size, out, text);
    if (e != ERR_NONE) {
        offset_checkpoint_free(out);
        *(struct offset_checkpoint *)out = (struct offset_checkpoint){0};
    }
    return e;
}

DEFINE_ORDER(compare_lines, struct offset_checkpoint_line, COMPARE(a->partition, b->partition),
             strcmp(a->topic, b->topic))

static struct offset_checkpoint_line *find_line(const struct offset_checkpoint *checkpoint,
                                                const char *partition)
{
    char topic[LOG_NAME_MAX];
    struct offset_checkpoint_line key = {.topic = topic};
    return checkpoint->count > 0 &&
                   partition_name_parse(partition, topic, sizeof topic, &key.partition)
               ? bsearch(&key, checkpoint->lines, checkpoint->count, sizeof key, compare_lines)
               : NULL;
}

int64_t verify_checkpointed_offset(const struct offset_checkpoint *checkpoint,
                                   const char *partition)
{
    const struct offset_checkpoint_line *line = find_line(checkpoint, partition);
    return line != NULL ? line->offset : -1;
}

static void read_checkpoints(struct verify *v)
{
    struct offset_checkpoint *checkpoints[OFFSET_CHECKPOINTS] = {
        &v->high_watermarks, &v->recovery_points, &v->log_starts, &v->first_dirty_offsets};
    int lost_count = 0;
    for (int i = 0; i < OFFSET_CHECKPOINTS; i++) {
        struct verify_file file = {NULL, offset_checkpoint_names[i]};
        struct text_file kind = {parse_checkpoint, checkpoints[i], NULL};
        if (checkpoints[i] == &v->recovery_points && lost_count > 0 && !v->clean) {
            kind.remedy = "the node needs the recovery points or the high watermarks after a "
                          "crash. Remove both files, which may truncate records, or replace the "
                          "directory.";
        }
        lost_count += verify_text_file(v, file, kind) == CHECKED_LOST;
        ARRAY_SORT(checkpoints[i]->lines, checkpoints[i]->count, compare_lines);
    }
}

/* Returns false if the file is missing or unreadable. */
static bool read_top_level_file(struct verify *v, const char *name, struct bytes *content)
{
    struct verify_file file = {NULL, name};
    struct err_text text = {""};
    AUTO_FREE char *path = verify_path(v, file);
    enum err e = env_fs_read_file(v->fs, path, JOURNAL_MAX_BYTES, content, &text);
    if (e != ERR_NONE && e != ERR_NOT_FOUND) {
        verify_report(v, INSPECT_FAILED, file, NULL, "%s", text.text);
    }
    return e == ERR_NONE;
}

/* Kafka leaves the clean shutdown file in a directory that holds only the metadata log, so the
 * manifest may be out of date for that log. */
static void on_manifest_entry(void *ctx, const char *name, UNUSED const struct uuid *topic_id,
                              const struct manifest_entry *segment)
{
    struct verify *v = ctx;
    if (strcmp(name, QUORUM_TOPIC "-0") != 0) {
        *MEM_PUSH(v->manifest, v->manifest_count, v->manifest_capacity) =
            (struct listed_segment){mem_strdup(name), *segment};
    }
}

DEFINE_ORDER(compare_listed, struct listed_segment, strcmp(a->partition, b->partition),
             COMPARE(a->entry.base_offset, b->entry.base_offset))

static void read_shutdown_state(struct verify *v)
{
    LOCAL_BYTES(marker);
    LOCAL_BYTES(manifest);
    v->clean = read_top_level_file(v, DIR_CLEAN_FILE, &marker);
    if (v->clean && read_top_level_file(v, DIR_MANIFEST_FILE, &manifest)) {
        if (!manifest_has_valid_checksum(manifest.data, manifest.size)) {
            verify_report(v, INSPECT_REBUILDABLE, (struct verify_file){NULL, DIR_MANIFEST_FILE},
                          NULL, "the file does not match its checksum");
        }
        manifest_parse(&manifest, clean_shutdown_parse(marker.data, marker.size), on_manifest_entry,
                       v);
    }
    ARRAY_SORT(v->manifest, v->manifest_count, compare_listed);
}

static void verify_journal(struct verify *v)
{
    struct verify_file file = {NULL, JOURNAL_FILE};
    LOCAL_BYTES(bytes);
    struct journal_content content = {0};
    if (read_top_level_file(v, JOURNAL_FILE, &bytes) &&
        journal_parse(&bytes, &content) != ERR_NONE) {
        verify_report(v, INSPECT_FAILED, file, NULL, "a later version of barnabasd wrote the file");
    } else if (content.damaged) {
        verify_report(v, INSPECT_DAMAGED, file,
                      "start the node, which replays the rest and copies missing records from "
                      "other replicas. Check the disk.",
                      "some commits do not match their checksums");
    } else if (content.count > 0) {
        verify_report(v, INSPECT_INCOMPLETE_WRITE, file,
                      "none is needed. The next start of barnabasd replays the journal; Apache "
                      "Kafka would not.",
                      "the segments may lack %zu append(s) that the journal holds", content.count);
    }
    /* Until the replay, a high watermark proves only the records before the first entry. */
    FOR_EACH(entry, content.entries, content.count) {
        struct offset_checkpoint_line *line = find_line(&v->high_watermarks, entry->partition);
        if (line != NULL) {
            struct batch first;
            bool is_valid = batch_parse(entry->data, entry->size, &first, NULL) == ERR_NONE;
            line->offset = MIN(line->offset, is_valid ? first.base_offset : entry->base_offset);
        }
    }
    mem_free(content.entries);
}

static void report_set_aside_journal(void *ctx, const char *name, UNUSED bool is_dir)
{
    if (journal_is_set_aside(name)) {
        verify_note_unknown(ctx, (struct verify_file){NULL, name},
                            "read its records with barnabasd dump-log, and then remove the file.",
                            "the journal was not replayed completely");
    }
}

static void find_missing_partitions(struct verify *v, const struct listing *dirs)
{
    const char *reported = "";
    for (size_t i = 0; i < v->manifest_count; i++) {
        const char *name = v->manifest[i].partition;
        if (v->manifest[i].entry.size > 0 && strcmp(name, reported) != 0 &&
            (dirs->count == 0 ||
             bsearch(&name, dirs->names, dirs->count, sizeof name, str_compare_elements) == NULL)) {
            verify_report(v, INSPECT_DAMAGED, (struct verify_file){name, NULL},
                          "start the node, which copies the partition from its leader. If it has "
                          "no other replica, restore the directory from a saved copy first.",
                          "the partition had records at the last shutdown, but is missing");
            reported = name;
        }
    }
}

struct size_count {
    struct verify *v;
    const char *dir_path;
};

/* A file that cannot be opened is reported when it is checked. */
static void count_segment(void *ctx, const char *name, bool is_dir)
{
    const struct size_count *count = ctx;
    struct env_file *file = NULL;
    int64_t base_offset = 0;
    int64_t size = 0;
    if (!is_dir && segment_name_parse(name, ".log", &base_offset) &&
        segment_open_file(count->v->fs, count->dir_path, base_offset, ".log", ENV_OPEN_READ, &file,
                          NULL) == ERR_NONE &&
        env_fs_size(count->v->fs, file, &size, NULL) == ERR_NONE) {
        count->v->total_bytes += size;
    }
    env_file_unref(file);
}

static bool is_partition(const char *name)
{
    char topic[LOG_NAME_MAX];
    int32_t partition = 0;
    return partition_name_parse(name, topic, sizeof topic, &partition);
}

static void verify_partitions(struct verify *v)
{
    struct listing dirs = {0};
    if (verify_list(v, NULL, &dirs)) {
        find_missing_partitions(v, &dirs);
    }
    for (size_t i = 0; i < dirs.count; i++) {
        AUTO_FREE char *path = path_join(v->path, dirs.names[i]);
        if (is_partition(dirs.names[i])) {
            (void)env_fs_list(v->fs, path, count_segment, &(struct size_count){v, path}, NULL);
        }
    }
    verify_progress(v, 0);
    for (size_t i = 0; i < dirs.count; i++) {
        if (is_partition(dirs.names[i])) {
            verify_partition(v, dirs.names[i]);
        }
    }
    listing_free(&dirs);
}

static enum inspect_status verify_dir(struct env *env, struct env_fs *fs, const char *path)
{
    struct verify v = {.env = env, .fs = fs, .path = path};
    struct env_file *lock = NULL;
    if (lock_directory(&v, &lock) && verify_identity(&v)) {
        read_shutdown_state(&v);
        read_checkpoints(&v);
        verify_journal(&v);
        /* A failed listing is reported with the partitions. */
        (void)env_fs_list(fs, path, report_set_aside_journal, &v, NULL);
        commit_points_read(&v.commit_points, fs, path);
        verify_bootstrap_checkpoint(&v);
        verify_partitions(&v);
    }
    env_file_unref(lock);
    offset_checkpoint_free(&v.high_watermarks);
    offset_checkpoint_free(&v.recovery_points);
    mem_free(v.commit_points.items);
    offset_checkpoint_free(&v.log_starts);
    offset_checkpoint_free(&v.first_dirty_offsets);
    for (size_t i = 0; i < v.manifest_count; i++) {
        mem_free(v.manifest[i].partition);
    }
    mem_free(v.manifest);
    return verify_summarize(&v);
}

enum inspect_status inspect_verify_dirs(struct env *env, struct env_fs *fs, char *const *paths,
                                        int count)
{
    enum inspect_status status = INSPECT_INTACT;
    for (int i = 0; i < count; i++) {
        status = inspect_worst(status, verify_dir(env, fs, paths[i]));
    }
    return status;
}
