/* Replays the write-ahead journal.
 *
 * Happy path: the entries are grouped by segment, and consecutive ones are written together.
 * Ordinary recovery then checks the segments, as after any crash. Bytes that seem to be present are
 * written too, because they may exist only in the page cache.
 *
 * Failure modes: entries are never written over files that something else has changed. The marker
 * file shows whether a broker has loaded the partition since, or its directory was replaced. Files
 * can also be restored one by one, so an entry is skipped as well if it is below the recovery
 * point, or would overwrite other intact batches. A damaged commit or a cut segment leaves a hole,
 * which recovery lists as damage, because the entries after it become commit points. */
#include "broker/log/journal/journal_replay.h"

#include "broker/log/dir/durability_marker.h"
#include "broker/log/format/commit_point.h"
#include "broker/log/format/journal_file.h"
#include "broker/log/format/segment_file.h"

enum { UNREADABLE_MAX_BLOCKS = 64 };

/* The entries [first, end) of one segment. */
struct segment_entries {
    const struct journal_entry *first;
    const struct journal_entry *end;
};

/* Bytes that are consecutive in a segment file. */
struct extent {
    int64_t base_offset;
    int64_t position;
    struct bytes data;
};

static int compare_segments(const struct journal_entry *a, const struct journal_entry *b)
{
    int order = strcmp(a->partition, b->partition);
    order = order != 0 ? order : COMPARE(a->marker, b->marker);
    return order != 0 ? order : COMPARE(a->base_offset, b->base_offset);
}

DEFINE_ORDER(by_position, struct journal_entry, compare_segments(a, b),
             COMPARE(a->position, b->position))

static int by_partition(const void *name, const void *entry)
{
    return strcmp(name, ((const struct journal_entry *)entry)->partition);
}

/* Removes the entries whose records are known to be synced, and may have been compacted since. */
static void drop_checkpointed(struct journal_content *content, const struct checkpoint *points)
{
    struct journal_entry *end = content->entries + content->count;
    FOR_EACH(line, points->lines, points->count) {
        char name[LOG_NAME_MAX];
        snprintf(name, sizeof name, "%s-%d", line->topic, (int)line->partition);
        struct journal_entry *entry =
            bsearch(name, content->entries, content->count, sizeof *entry, by_partition);
        while (entry != NULL && entry > content->entries && by_partition(name, entry - 1) == 0) {
            entry--;
        }
        for (; entry != NULL && entry < end && by_partition(name, entry) == 0; entry++) {
            entry->size = entry->end_offset > line->offset ? entry->size : 0;
        }
    }
    size_t kept = 0;
    for (size_t i = 0; i < content->count; i++) {
        if (content->entries[i].size > 0) {
            content->entries[kept++] = content->entries[i];
        }
    }
    content->count = kept;
}

/* Returns ERR_STALE if the file has an intact batch at `position`. */
static enum err check_not_intact(struct env_fs *fs, struct env_file *file, int64_t size,
                                 int64_t base_offset, int64_t position, struct err_text *text)
{
    struct segment_summary summary = {.base_offset = base_offset};
    struct segment_scan_options options = {
        .context = {.base_offset = base_offset, .end_offset = INT64_MAX},
        .index_interval_bytes = INT32_MAX};
    enum err e = segment_scan(fs, file, size, &options, &summary, text);
    index_free(&summary.index);
    if (summary.size > position) {
        return ERR_STALE;
    }
    return e == ERR_CORRUPT || e == ERR_UNSUPPORTED ? ERR_NONE : e;
}

/* Returns ERR_STALE if the extent does not belong in the file. Otherwise it counts the bytes that
 * the file lacks. A lost write leaves zeros, so the file is scanned only if it has other bytes
 * there. A single such byte is damage, which may be outside a batch's checksum. */
static enum err compare_extent(const struct extent *extent, struct env_fs *fs,
                               struct env_file *file, int64_t *missing_bytes, struct err_text *text)
{
    int64_t size = 0;
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    size_t got = 0;
    size_t conflicts = 0;
    size_t first_conflict = 0;
    AUTO_FREE uint8_t *stored = mem_alloc(extent->data.size);
    if (env_fs_read(fs, file, stored, extent->data.size, extent->position, &got, NULL) !=
        ERR_NONE) {
        got = 0; /* The write may replace a bad sector, and fails otherwise. */
    }
    *missing_bytes += (int64_t)(extent->data.size - got);
    for (size_t i = 0; i < got; i++) {
        *missing_bytes += stored[i] != extent->data.data[i];
        if (stored[i] != extent->data.data[i] && stored[i] != 0 && conflicts++ == 0) {
            first_conflict = i;
        }
    }
    return conflicts > 1 ? check_not_intact(fs, file, size, extent->base_offset,
                                            extent->position + (int64_t)first_conflict, text)
                         : ERR_NONE;
}

static enum err write_entries(struct journal_replay *replay, struct segment_entries entries,
                              struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    enum err e = ERR_NONE;
    int64_t restored_bytes = 0;
    for (const struct journal_entry *entry = entries.first; e == ERR_NONE && entry < entries.end;) {
        struct extent extent = {.base_offset = entry->base_offset, .position = entry->position};
        while (entry < entries.end &&
               entry->position == extent.position + (int64_t)extent.data.size) {
            bytes_append(&extent.data, entry->data, entry->size);
            entry++;
        }
        int64_t missing_bytes = 0;
        const struct env_iov iov = {extent.data.data, extent.data.size};
        e = compare_extent(&extent, fs, file, &missing_bytes, text);
        if (e == ERR_NONE) {
            e = env_fs_write(fs, file, &iov, 1, extent.position, text);
        }
        restored_bytes += e == ERR_NONE ? missing_bytes : 0;
        bytes_free(&extent.data);
    }
    replay->restored_bytes += restored_bytes;
    replay->restored_segments += restored_bytes > 0;
    return e;
}

static enum err replay_segment(struct journal_replay *replay, struct segment_entries entries,
                               struct env_fs *fs, struct err_text *text)
{
    const struct journal_entry *first = entries.first;
    struct env_file *file = NULL;
    char *path = path_join(replay->dir_path, first->partition);
    enum err e = journal_check_marker(fs, path, first->marker, text);
    if (e == ERR_NONE) {
        e = segment_open_file(fs, path, first->base_offset, ".log", ENV_OPEN_WRITE, &file, text);
    }
    mem_free(path);
    if (e == ERR_NOT_FOUND) {
        return ERR_NONE; /* Retention has deleted the segment, or else recovery reports the loss. */
    }
    if (e == ERR_NONE) {
        e = write_entries(replay, entries, fs, file, text);
    }
    if (e == ERR_STALE) {
        if (replay->skipped_segments++ == 0) {
            snprintf(replay->skipped_partition, LOG_NAME_MAX, "%s", first->partition);
        }
        e = ERR_NONE;
    }
    if (e == ERR_NONE && file != NULL && replay->lock == NULL) {
        e = segment_sync(fs, file, text);
    }
    env_file_unref(file);
    return e;
}

static enum err replay_content(struct journal_replay *replay, struct journal_content *content,
                               struct env_fs *fs, struct err_text *text)
{
    ARRAY_SORT(content->entries, content->count, by_position);
    drop_checkpointed(content, replay->recovery_points);
    const struct journal_entry *end = content->entries + content->count;
    struct segment_entries entries = {content->entries, content->entries};
    struct commit_points points = {0};
    enum err e = ERR_NONE;
    for (; e == ERR_NONE && entries.first < end; entries.first = entries.end) {
        while (entries.end < end && compare_segments(entries.first, entries.end) == 0) {
            entries.end++;
        }
        size_t skipped = replay->skipped_segments;
        e = replay_segment(replay, entries, fs, text);
        if (replay->skipped_segments == skipped) {
            const struct journal_entry *last = entries.end - 1;
            *MEM_PUSH(points.items, points.count, points.capacity) =
                commit_point_of(last->partition, last->marker, last->end_offset, NULL);
        }
    }
    /* The segments are synced first, because the journal's last commit may never have become
     * durable. */
    if (e == ERR_NONE && replay->lock != NULL) {
        e = sync_all(fs, replay->lock, text);
    }
    if (e == ERR_NONE) {
        e = commit_points_append(&points, fs, replay->dir_path, text);
    }
    mem_free(points.items);
    return e;
}

static bool is_complete(const struct journal_replay *replay)
{
    return !replay->damaged && replay->skipped_segments == 0;
}

/* Reads a journal that has bad sectors, with zeros in their place. If both headers or many blocks
 * are unreadable, the whole disk is probably failing, and the error stands. */
static enum err read_by_block(struct journal_replay *replay, struct env_fs *fs, const char *path,
                              struct bytes *out, struct err_text *text)
{
    struct env_file *file = NULL;
    int64_t size = 0;
    int64_t unreadable = 0;
    enum err e = env_fs_open(fs, path, ENV_OPEN_READ | ENV_OPEN_DIRECT, &file, text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, file, &size, text);
    }
    for (int64_t at = 0; e == ERR_NONE && at < size && at < JOURNAL_MAX_BYTES;
         at += ENV_BLOCK_BYTES) {
        size_t got = 0;
        uint8_t *block = memset(bytes_extend(out, ENV_BLOCK_BYTES), 0, ENV_BLOCK_BYTES);
        e = env_fs_read(fs, file, block, ENV_BLOCK_BYTES, at, &got, text);
        bool lacks_header = unreadable == 1 && at == ENV_BLOCK_BYTES;
        if (e == ERR_IO && !lacks_header && ++unreadable <= UNREADABLE_MAX_BLOCKS) {
            replay->damaged = true; /* The block may have held the last commit. */
            e = ERR_NONE;
        }
    }
    env_file_unref(file);
    return e;
}

static enum err replay_and_remove(struct journal_replay *replay, struct env_fs *fs,
                                  struct journal_content *content, const char *path,
                                  struct err_text *text)
{
    if (content->count > 0) {
        RETURN_IF_ERROR(replay_content(replay, content, fs, text));
    }
    if (!is_complete(replay)) {
        /* The journal is the only evidence of the loss, and the broker may stop again before it has
         * told the controller. */
        RETURN_IF_ERROR(durability_marker_remove(fs, replay->dir_path, text));
    }
    RETURN_IF_ERROR(file_remove(fs, path, text));
    return env_fs_sync_dir(fs, replay->dir_path, text);
}

enum err journal_replay_run(struct journal_replay *replay, struct env_fs *fs, struct err_text *text)
{
    struct bytes file = {0};
    struct journal_content content = {0};
    AUTO_FREE char *path = path_join(replay->dir_path, JOURNAL_FILE);
    enum err e = env_fs_read_file(fs, path, JOURNAL_MAX_BYTES, &file, text);
    if (e == ERR_NOT_FOUND) {
        return file_remove_in(fs, replay->dir_path, JOURNAL_STAGED_FILE, text);
    }
    e = e == ERR_IO ? read_by_block(replay, fs, path, &file, text) : e;
    if (e == ERR_NONE && (e = journal_parse(&file, &content)) != ERR_NONE) {
        err_set(text, "a later version of barnabasd wrote %s", path);
    }
    replay->damaged = replay->damaged || content.damaged;
    if (e == ERR_NONE) {
        e = replay_and_remove(replay, fs, &content, path, text);
    }
    if (e != ERR_NONE) {
        err_wrap(text, "cannot replay " JOURNAL_FILE "; correct the cause, or remove it and "
                       ".barnabas-synced and lose the last records");
    }
    mem_free(content.entries);
    bytes_free(&file);
    return e;
}

bool journal_replay_report(const struct journal_replay *replay, const struct logger *logger)
{
    if (replay->restored_bytes > 0) {
        logger_info(logger,
                    "log directory %s: restored %" PRId64
                    " bytes of %zu segment(s) from the write-ahead journal",
                    replay->dir_path, replay->restored_bytes, replay->restored_segments);
    }
    if (replay->damaged) {
        logger_error(logger,
                     "the write-ahead journal of log directory %s was damaged, so records from the "
                     "last seconds before the crash may be missing. They are copied from other "
                     "replicas where those exist; check the disk",
                     replay->dir_path);
    } else if (replay->skipped_segments > 0) {
        logger_warn(logger,
                    "log directory %s: did not replay the write-ahead journal for %zu segment(s), "
                    "such as one of %s, because another broker has opened them since the crash, or "
                    "their files were replaced. Records from the last seconds before the crash may "
                    "be missing; they are copied from other replicas where those exist",
                    replay->dir_path, replay->skipped_segments, replay->skipped_partition);
    }
    return is_complete(replay);
}
