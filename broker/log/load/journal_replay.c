/* Replays the write-ahead journal.
 *
 * Happy path: the entries are grouped by segment, and consecutive ones are written together.
 * Ordinary recovery then checks the segments, as after any crash. Bytes that seem to be present are
 * written too, because they may exist only in the page cache.
 *
 * Failure modes: entries are never written over files that something else has changed. The tag
 * file shows that no broker has loaded the partition since, and that its directory was not
 * replaced. A cleanup job can remove the tag too, so without it the entries are still applied if
 * they continue the same topic's log exactly. Files can also be restored one by one, so an entry is
 * skipped if it is below the recovery point, or would overwrite other intact batches. A damaged
 * commit or a cut segment leaves a hole, which recovery lists as damage, because the entries after
 * it become commit points. A journal that was not replayed completely is set aside.
 *
 * Known limit: after a power loss, damage of more than one bit looks like a torn write if it is
 * in the journal's last commit.
 *
 * Apache Kafka ignores the journal. Recovery points stay below its entries, so Kafka sees an
 * ordinary unclean shutdown. */
#include "broker/log/load/journal_replay.h"

#include "broker/log/dir/durability_file.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/format/commit_point.h"
#include "broker/log/format/journal_file.h"
#include "broker/log/format/segment_file.h"
#include "broker/log/load/topic_id_file.h"
#include "common/base/crc32c.h"
#include "common/base/quantity.h"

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
    order = order != 0 ? order : COMPARE(a->tag, b->tag);
    return order != 0 ? order : COMPARE(a->base_offset, b->base_offset);
}

DEFINE_ORDER(by_position, struct journal_entry, compare_segments(a, b),
             COMPARE(a->position, b->position))

static int by_partition(const void *name, const void *entry)
{
    return strcmp(name, ((const struct journal_entry *)entry)->partition);
}

/* Removes the entries whose records are known to be synced, and may have been compacted since. */
static void drop_checkpointed(struct journal_content *content,
                              const struct offset_checkpoint *points)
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
 * the file lacks.
 *
 * A write that the crash has lost leaves zeros. Other bytes may be batches that another broker has
 * written, so the file is then scanned, and an intact batch in that place is kept. If only one byte
 * differs, it is damage and is overwritten without a scan: a flipped base offset or leader epoch is
 * outside the CRC, so the scan could call that batch intact. */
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
    if (memcmp(stored, extent->data.data, got) == 0) {
        return ERR_NONE;
    }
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

/* Returns ERR_STALE unless partition.metadata still has its copy, which no other broker keeps. */
static enum err check_id_copy(struct env_fs *fs, const char *log_path, struct err_text *text)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, PARTITION_METADATA_FILE);
    enum checked_state state = CHECKED_ABSENT;
    RETURN_IF_ERROR(checked_file_read(fs, path, &content, &state, text));
    return state == CHECKED_UNVERIFIED || content.size == 0 ? ERR_STALE : ERR_NONE;
}

static enum err check_topic_id(struct env_fs *fs, const char *log_path, const struct uuid *topic_id,
                               struct err_text *text)
{
    bool matches = false;
    RETURN_IF_ERROR(topic_id_file_match(fs, log_path, topic_id, false, &matches, text));
    return matches ? ERR_NONE : ERR_STALE;
}

/* Returns ERR_STALE if the topic may have been deleted and created again since the entry was
 * written. A missing partition.metadata does not suggest that, because a broker that creates a
 * topic writes that file before any record. If the partition has commit points, but none with the
 * entry's tag, then the journal and the commit points were written at different times, as when one
 * file was restored from a copy. */
static enum err check_same_topic(const struct commit_points *points,
                                 const struct journal_entry *entry, struct env_fs *fs,
                                 const char *log_path, struct err_text *text)
{
    uint32_t name_crc = commit_point_of(entry->partition, 0, 0, NULL).name_crc;
    bool has_other_tag = false;
    FOR_EACH(point, points->items, points->count) {
        if (point->name_crc != name_crc || uuid_is_zero(&point->topic_id)) {
            continue;
        }
        if (point->tag == entry->tag) {
            return check_topic_id(fs, log_path, &point->topic_id, text);
        }
        has_other_tag = true;
    }
    if (has_other_tag) {
        return ERR_STALE;
    }
    return uuid_is_zero(&entry->topic_id) ? check_id_copy(fs, log_path, text)
                                          : check_topic_id(fs, log_path, &entry->topic_id, text);
}

/* Returns ERR_STALE if another segment begins among the entries' offsets. */
static enum err check_not_rolled(struct segment_entries entries, struct env_fs *fs,
                                 const char *log_path, struct err_text *text)
{
    struct offset_list bases = {0};
    enum err e = segment_list_offsets(fs, log_path, SEGMENT_RECORDS, &bases, text);
    bool has_later =
        ARRAY_ANY(base, bases.items, bases.count,
                  *base > entries.first->base_offset && *base < entries.end[-1].end_offset);
    mem_free(bases.items);
    return e == ERR_NONE && has_later ? ERR_STALE : e;
}

static void note_epoch(void *epoch, const struct scanned_batch *found)
{
    *(int32_t *)epoch = found->batch.partition_leader_epoch;
}

/* Returns ERR_STALE unless the intact batches of the file end where a batch of the entries begins,
 * in position, offset and leader epoch. */
static enum err check_continuation(struct segment_entries entries, struct env_fs *fs,
                                   struct env_file *file, struct err_text *text)
{
    int64_t size = 0;
    int32_t epoch = -1;
    struct batch next;
    struct segment_summary summary = {0};
    struct segment_scan_options options = {
        .context = {.base_offset = entries.first->base_offset, .end_offset = INT64_MAX},
        .index_interval_bytes = INT32_MAX,
        .on_batch = note_epoch,
        .ctx = &epoch};
    RETURN_IF_ERROR(env_fs_size(fs, file, &size, text));
    enum err e = segment_scan(fs, file, size, &options, &summary, text);
    index_free(&summary.index);
    if (e != ERR_NONE && e != ERR_CORRUPT) {
        return e == ERR_UNSUPPORTED ? ERR_STALE : e;
    }
    const struct journal_entry *entry = ARRAY_FIND(
        item, entries.first, (size_t)(entries.end - entries.first),
        item->position <= summary.size && summary.size < item->position + (int64_t)item->size);
    size_t at = entry != NULL ? (size_t)(summary.size - entry->position) : 0;
    bool continues = entry != NULL &&
                     batch_parse(entry->data + at, entry->size - at, &next, NULL) == ERR_NONE &&
                     next.base_offset >= summary.end_offset && next.partition_leader_epoch >= epoch;
    return continues ? ERR_NONE : ERR_STALE;
}

static enum err compare_entries(struct segment_entries entries, struct env_fs *fs,
                                struct env_file *file, bool *has_all, struct err_text *text)
{
    *has_all = true;
    for (const struct journal_entry *entry = entries.first; *has_all && entry < entries.end;
         entry++) {
        size_t got = 0;
        AUTO_FREE uint8_t *stored = mem_alloc(entry->size);
        RETURN_IF_ERROR(env_fs_read(fs, file, stored, entry->size, entry->position, &got, text));
        *has_all = got == entry->size && memcmp(stored, entry->data, got) == 0;
    }
    return ERR_NONE;
}

/* Returns ERR_STALE if entries whose tag file is missing do not apply. If another broker has run
 * but left the log as it was, they only restore records that it could have found in the page cache.
 * A failed read decides nothing, so it is an error, and the next start tries again. */
static enum err check_without_tag(const struct journal_replay *replay,
                                  const struct commit_points *points,
                                  struct segment_entries entries, struct env_fs *fs,
                                  const char *log_path, struct err_text *text)
{
    LOCAL_FILE(file);
    bool has_all = false;
    enum err e = segment_open_file(fs, log_path, entries.first->base_offset, ".log", ENV_OPEN_READ,
                                   &file, text);
    RETURN_IF_ERROR(e == ERR_NOT_FOUND ? ERR_STALE : e);
    RETURN_IF_ERROR(compare_entries(entries, fs, file, &has_all, text));
    if (has_all || replay->follows_clean_shutdown) {
        return has_all ? ERR_NONE : ERR_STALE;
    }
    RETURN_IF_ERROR(check_same_topic(points, entries.first, fs, log_path, text));
    RETURN_IF_ERROR(check_not_rolled(entries, fs, log_path, text));
    return check_continuation(entries, fs, file, text);
}

/* Returns true if retention can explain why the entries' segment is missing. It deletes a segment
 * only after a later one has begun. Without a later one, the entries may be the only copy of
 * acknowledged records, and the journal must be kept. */
static bool may_have_expired(const struct journal_replay *replay, struct segment_entries entries,
                             struct env_fs *fs)
{
    struct offset_list bases = {0};
    AUTO_FREE char *path = path_join(replay->dir_path, entries.first->partition);
    (void)segment_list_offsets(fs, path, SEGMENT_RECORDS, &bases, NULL); /* Then none is known. */
    bool has_later = ARRAY_ANY(base, bases.items, bases.count, *base > entries.first->base_offset);
    mem_free(bases.items);
    return has_later;
}

/* Returns ERR_STALE if the entries do not apply to the log, and ERR_NOT_FOUND if their segment is
 * missing. */
static enum err replay_segment(struct journal_replay *replay, const struct commit_points *points,
                               struct segment_entries entries, struct env_fs *fs,
                               struct err_text *text)
{
    const struct journal_entry *first = entries.first;
    struct env_file *file = NULL;
    char *path = path_join(replay->dir_path, first->partition);
    enum err e = journal_check_tag(fs, path, first->tag, text);
    if (e == ERR_STALE) {
        e = check_without_tag(replay, points, entries, fs, path, text);
    }
    if (e == ERR_NONE) {
        e = segment_open_file(fs, path, first->base_offset, ".log", ENV_OPEN_WRITE, &file, text);
    }
    mem_free(path);
    if (e == ERR_NONE) {
        e = write_entries(replay, entries, fs, file, text);
    }
    if (e == ERR_NONE && replay->lock == NULL) {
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
    struct commit_points saved = {0};
    enum err e = ERR_NONE;
    commit_points_read(&saved, fs, replay->dir_path);
    for (; e == ERR_NONE && entries.first < end; entries.first = entries.end) {
        while (entries.end < end && compare_segments(entries.first, entries.end) == 0) {
            entries.end++;
        }
        e = replay_segment(replay, &saved, entries, fs, text);
        bool is_skipped =
            e == ERR_STALE || (e == ERR_NOT_FOUND && !may_have_expired(replay, entries, fs));
        if (is_skipped && replay->skipped_segments++ == 0) {
            snprintf(replay->skipped_partition, LOG_NAME_MAX, "%s", entries.first->partition);
        }
        /* The commit point of a missing segment lets recovery report the loss. */
        if (e != ERR_STALE) {
            const struct journal_entry *last = entries.end - 1;
            *MEM_PUSH(points.items, points.count, points.capacity) =
                commit_point_of(last->partition, last->tag, last->end_offset, NULL);
        }
        e = e == ERR_STALE || e == ERR_NOT_FOUND ? ERR_NONE : e;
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
    mem_free(saved.items);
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
                                  const struct bytes *file, struct journal_content *content,
                                  const char *path, struct err_text *text)
{
    if (content->count > 0) {
        RETURN_IF_ERROR(replay_content(replay, content, fs, text));
    }
    if (!is_complete(replay)) {
        /* The broker may stop again before it has told the controller. */
        RETURN_IF_ERROR(durability_file_remove(fs, replay->dir_path, text));
        snprintf(replay->set_aside_name, sizeof replay->set_aside_name,
                 JOURNAL_FILE "-%08x" JOURNAL_UNREPLAYED_SUFFIX, crc32c(file->data, file->size));
        AUTO_FREE char *kept = path_join(replay->dir_path, replay->set_aside_name);
        RETURN_IF_ERROR(env_fs_rename(fs, path, kept, text));
    } else {
        RETURN_IF_ERROR(file_remove(fs, path, text));
    }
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
        e = replay_and_remove(replay, fs, &file, &content, path, text);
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
                    " bytes of %zu segment%s from the write-ahead journal",
                    replay->dir_path, replay->restored_bytes, QUANTITY(replay->restored_segments));
    }
    if (replay->damaged) {
        logger_error(logger,
                     "the write-ahead journal of log directory %s was damaged, so records from the "
                     "last minute before the crash may be missing. They are copied from other "
                     "replicas where those exist; check the disk",
                     replay->dir_path);
    } else if (replay->skipped_segments > 0) {
        logger_warn(logger,
                    "log directory %s: did not replay the write-ahead journal for %zu segment%s, "
                    "such as one of %s, because another broker has opened them since the crash, or "
                    "their files were replaced or removed. Records from the last minute before "
                    "the crash may "
                    "be missing; they are copied from other replicas where those exist",
                    replay->dir_path, QUANTITY(replay->skipped_segments),
                    replay->skipped_partition);
    }
    if (replay->set_aside_name[0] != '\0') {
        logger_warn(logger,
                    "%s/%s is a write-ahead journal that was not replayed completely. Read its "
                    "records with barnabasd dump-log, and then remove the file",
                    replay->dir_path, replay->set_aside_name);
    }
    return is_complete(replay);
}
