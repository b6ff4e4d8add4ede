/* Rebuilds producer state from a snapshot and the batches after it. Worker threads only.
 *
 * Known limits:
 * - The producer snapshot at the first segment of a log that is not tiered cannot be rebuilt. If
 *   it is damaged while no later one exists, the replica forgets the producers whose batches
 *   have all been deleted, as Kafka does.
 * - The replicas of a topic that is being restored hold all producers of its local segments
 *   until the restore ends. */
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/format.h"
#include "broker/log/format/index_file.h"
#include "broker/log/format/segment_checkpoint.h"

struct replay {
    struct producers *producers;
    int64_t from;
    int64_t start_offset; /* Damage below the log start offset is never repaired. */
    int64_t next_offset;  /* the end of the last batch that was read */
    const struct segment_checkpoint *checkpoint; /* may be NULL */
    bool found_gap;
    int64_t damage_end; /* of the last damage above `from`, or 0 */
};

static void replay_batch(struct replay *replay, const struct scanned_batch *found)
{
    ASSERT(replay->from >= 0);
    if (found->batch.base_offset > replay->from && found->batch.base_offset > replay->next_offset) {
        replay->found_gap = true;
    }
    replay->next_offset = batch_next_offset(&found->batch);
    if (found->batch.producer_id >= 0 && batch_last_offset(&found->batch) >= replay->from) {
        struct producer_append append = producer_append_of(&found->batch, found->bytes);
        producers_update(replay->producers, &append);
    }
}

static void replay_damage(struct replay *replay, const struct damaged_range *damage,
                          int64_t end_offset)
{
    enum { MARKER_BYTES = 78 };
    int64_t from = replay->from > replay->start_offset ? replay->from : replay->start_offset;
    from = damage->first_offset > from ? damage->first_offset : from;
    replay->next_offset = damage->next_offset;
    if (damage->next_offset > replay->from) {
        replay->damage_end = damage->next_offset;
    }

    if (from < damage->next_offset && from < end_offset) {
        producers_mark_damage(replay->producers, from,
                              !damage->single_batch || damage->size == MARKER_BYTES);
    }
}

/* Replays the batches from file position `at`. Returns ERR_CORRUPT if no intact batch is there, so
 * that the position may be wrong. */
static enum err replay_file(struct replay *replay, struct env_fs *fs, const char *path,
                            struct env_file *file, int64_t at, int64_t size, int64_t base,
                            int64_t end_offset, struct err_text *text)
{
    /* The replay must doubt every base offset that recovery doubts, or no repair would repeat it.
     */
    struct segment_context context = {.log_path = path,
                                      .base_offset = base,
                                      .end_offset = INT64_MAX,
                                      .checkpointed_offset = end_offset,
                                      .is_uncompacted = true,
                                      .ignores_epochs = true,
                                      .read_errors_are_damage = true};
    struct segment_checker checker;
    struct scanned_batch found;
    enum err e = ERR_NONE;
    segment_checker_init(&checker, fs, file, at, size, &context);
    while (e == ERR_NONE && checker.next_offset < end_offset) {
        e = segment_checker_next(&checker, &found, text);
        if (e == ERR_NONE && found.batch.base_offset < end_offset) {
            replay_batch(replay, &found);
        } else if (e == ERR_CORRUPT && checker.damage.first_offset >= 0) {
            replay_damage(replay, &checker.damage, end_offset);
            e = ERR_NONE;
        }
    }
    segment_checker_free(&checker);
    return e;
}

/* Replays the batches of one segment up to `end_offset`. */
static enum err replay_segment(struct replay *replay, struct env_fs *fs, const char *path,
                               int64_t base, int64_t end_offset, struct err_text *text)
{
    AUTO_FREE char *file_path = segment_path(path, base, ".log");
    struct env_file *file = NULL;
    int64_t size = 0;
    enum err e = env_fs_open(fs, file_path, ENV_OPEN_READ, &file, text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, file, &size, text);
    }
    if (e == ERR_NONE) {
        struct index_search search = {
            .fs = fs, .log_path = path, .base_offset = base, .file = file, .file_size = size};
        int64_t position = replay->from > base ? index_file_floor(&search, replay->from - 1) : 0;
        const struct segment_checkpoint *checkpoint = replay->checkpoint;
        if (checkpoint != NULL && checkpoint->summary.base_offset == base &&
            checkpoint->summary.end_offset <= replay->from) {
            position = MAX(position, checkpoint->summary.size - checkpoint->last_batch.size);
        }
        e = replay_file(replay, fs, path, file, position, size, base, end_offset, text);
    }
    if (e == ERR_CORRUPT) {
        e = replay_file(replay, fs, path, file, 0, size, base, end_offset, text);
    }
    env_file_unref(file);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err producers_read_snapshot(struct producers *p, struct env_fs *fs, const char *path,
                                 int64_t offset, struct err_text *text)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *file_path = segment_path(path, offset, ".snapshot");
    enum err e = env_fs_read_file(fs, file_path, SNAPSHOT_LIMIT_BYTES, &content, text);
    if (e == ERR_NONE) {
        e = producers_restore(p, content.data, content.size, text);
    }
    return e == ERR_UNSUPPORTED || e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

/* The segments of a log, and the offsets to replay. */
struct replay_log {
    struct env_fs *fs;
    const char *path;
    const int64_t *bases;
    size_t base_count;
    int64_t start_offset;
    int64_t end_offset;
    struct err_text *text;
    bool needs_snapshot; /* The log has remote records before its first segment. */
    int64_t remote_end;  /* The segments below this offset also have a remote copy. */
    const struct segment_checkpoint *checkpoint; /* may be NULL */
    int64_t log_start_offset; /* At most start_offset. The records below it are deleted. */
};

/* Any remote record may belong to a transaction whose marker is local. */
static void mark_missing_snapshot(const struct replay_log *log, struct producers *p)
{
    producers_mark_damage(p, log->bases[0], false);
    producers_limit_stable_offset(p, 0);
    p->damage.lacks_snapshot = true;
}

/* Returns the offset at which segment `i` ends, but at most `limit`. */
static int64_t segment_end(const struct replay_log *log, size_t i, int64_t limit)
{
    return i + 1 < log->base_count && log->bases[i + 1] < limit ? log->bases[i + 1] : limit;
}

static enum err replay_range(const struct replay_log *log, struct replay *replay, int64_t end)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < log->base_count && log->bases[i] < end; i++) {
        int64_t below = segment_end(log, i, end);
        if (below <= replay->from) {
            continue;
        }
        e = replay_segment(replay, log->fs, log->path, log->bases[i], below, log->text);
        /* A segment with a remote copy may be deleted unrepaired, but its records remain readable.
         * The state at its end must then come from remote storage. Deleted records do not count:
         * nothing repairs them, so they would stop all uploads for as long as their segment exists.
         */
        int64_t missing_end = replay->next_offset < below ? below : replay->damage_end;
        if (below <= log->remote_end && missing_end > log->log_start_offset) {
            mark_missing_snapshot(log, replay->producers);
        }
    }
    return e;
}

/* Replays the log up to `end` into `p`, which holds the state at `from`.
 *
 * Compaction removes the marker of a transaction that has no batches left. A snapshot from before
 * that marker would leave the transaction open for ever, so the whole log is replayed instead. */
static enum err replay_from(const struct replay_log *log, struct producers *p, int64_t from,
                            int64_t end)
{
    struct replay replay = {.producers = p,
                            .from = from,
                            .start_offset = log->start_offset,
                            .checkpoint = log->checkpoint};
    enum err e = replay_range(log, &replay, end);
    if (e == ERR_NONE && replay.found_gap && p->open.count > 0 && p->open.first_offsets[0] < from) {
        producers_free(p);
        e = replay_range(log,
                         &(struct replay){.producers = p,
                                          .from = log->start_offset,
                                          .start_offset = log->start_offset},
                         end);
    }
    return e;
}

/* Advances `p`, which holds the state at *at, to the offset `end` in segment `last`. A valid
 * snapshot saves replaying the earlier segments. */
static enum err advance_to_segment(const struct replay_log *log, struct producers *p, int64_t *at,
                                   size_t last, int64_t end)
{
    enum err e = ERR_NOT_FOUND;
    for (size_t i = last + 1;
         (e == ERR_NOT_FOUND || e == ERR_CORRUPT) && i > 0 && log->bases[i - 1] >= *at; i--) {
        struct producers snapshot = {0};
        e = producers_read_snapshot(&snapshot, log->fs, log->path, log->bases[i - 1], log->text);
        if (e == ERR_NONE) {
            producers_swap(p, &snapshot);
            *at = log->bases[i - 1];
        }
        producers_free(&snapshot);
    }
    if (e != ERR_NONE && *at == log->bases[0] && log->needs_snapshot) {
        mark_missing_snapshot(log, p);
    }
    if (e == ERR_NONE || e == ERR_NOT_FOUND || e == ERR_CORRUPT) {
        e = replay_from(log, p, *at, end);
    }
    *at = end;
    return e;
}

enum err producers_replay(struct producers *p, struct env_fs *fs, const char *path,
                          const int64_t *bases, size_t base_count, int64_t start_offset,
                          int64_t remote_end, int64_t end_offset, struct err_text *text)
{
    ASSERT(base_count > 0 && p->table.count == 0);
    struct replay_log log = {fs,           path,       bases,       base_count,
                             start_offset, end_offset, text,        start_offset < bases[0],
                             remote_end,   NULL,       start_offset};
    int64_t at = bases[0];
    enum err e = advance_to_segment(&log, p, &at, base_count - 1, end_offset);
    if (e == ERR_NONE && p->damage.lacks_snapshot) {
        err_set(text, "the first producer snapshot of %s is missing or damaged", path);
        return ERR_STALE;
    }
    if (e == ERR_NONE && p->damage.found) {
        err_set(text, "offset %lld of %s is damaged", (long long)p->damage.first_offset, path);
        return ERR_CORRUPT;
    }
    return e;
}

static enum err remove_checkpoints_above(struct env_fs *fs, const char *path, int64_t offset,
                                         struct err_text *text)
{
    struct offset_list bases = {0};
    enum err e = segment_list_offsets(fs, path, SEGMENT_CHECKPOINTS, &bases, text);
    for (size_t i = bases.count; e == ERR_NONE && i > 0; i--) {
        e = segment_checkpoint_truncate(fs, path, bases.items[i - 1], offset, text);
    }
    mem_free(bases.items);
    return e;
}

enum err producers_remove_snapshots_above(struct env_fs *fs, const char *path, int64_t offset,
                                          struct err_text *text)
{
    RETURN_IF_ERROR(remove_checkpoints_above(fs, path, offset, text));
    struct offset_list snapshots = {0};
    enum err e = segment_list_offsets(fs, path, SEGMENT_SNAPSHOT, &snapshots, text);
    size_t kept = snapshots.count;
    while (e == ERR_NONE && kept > 0 && snapshots.items[kept - 1] > offset) {
        e = segment_remove_file(fs, path, snapshots.items[--kept], ".snapshot", text);
    }
    mem_free(snapshots.items);
    return e == ERR_NONE && kept < snapshots.count ? env_fs_sync_dir(fs, path, text) : e;
}

enum txn_index_state { TXN_INDEX_VALID, TXN_INDEX_UNVERIFIED, TXN_INDEX_INVALID };

/* Adds the aborted transactions that end below `snapshot` to `p`, and sets states[i] for each
 * segment whose .txnindex has to be rewritten. */
static enum err load_aborted(const struct replay_log *log, int64_t snapshot, struct producers *p,
                             enum txn_index_state *states)
{
    struct producers scanned = {0};
    int64_t scanned_to = log->bases[0];
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < log->base_count && log->bases[i] < snapshot; i++) {
        /* An interrupted compaction leaves entries for later segments in the first index of its
         * group. They are ignored, because those segments may have been truncated since. */
        int64_t below = segment_end(log, i, snapshot);
        bool verified = false;
        struct txns listed = {0};
        struct txns *found = &listed;
        e = txns_read(log->fs, log->path, log->bases[i], below, &listed, &verified, log->text);
        if (e == ERR_CORRUPT || (e == ERR_NONE && !verified)) {
            states[i] = e == ERR_CORRUPT ? TXN_INDEX_INVALID : TXN_INDEX_UNVERIFIED;
            e = advance_to_segment(log, &scanned, &scanned_to, i, below);
            txns_keep(&scanned.aborted, log->bases[i], below);
            found = &scanned.aborted;
        }
        if (scanned.damage.found && states[i] == TXN_INDEX_UNVERIFIED) {
            found = &listed; /* An unverified index is better than an incomplete scan. */
        } else if (scanned.damage.found && states[i] == TXN_INDEX_INVALID &&
                   below > log->start_offset) {
            producers_mark_damage(p, scanned.damage.first_offset, false);
            producers_limit_stable_offset(p, scanned.damage.stable_limit);
            p->damage.lacks_snapshot |= scanned.damage.lacks_snapshot;
        }
        states[i] = scanned.damage.found ? TXN_INDEX_VALID : states[i];
        for (size_t k = 0; k < found->count; k++) {
            txns_add(&p->aborted, &found->items[k]);
        }
        txns_free(&listed);
    }
    producers_free(&scanned);
    return e;
}

/* A full disk is not an error, because the next start scans the segment again. */
static enum err rewrite_txn_indexes(const struct replay_log *log, const struct txns *aborted,
                                    const enum txn_index_state *states,
                                    struct rebuilt_files *rebuilt)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < log->base_count; i++) {
        if (states[i] == TXN_INDEX_VALID) {
            continue;
        }
        LOCAL_BYTES(content);
        txns_encode(aborted, log->bases[i], segment_end(log, i, log->end_offset), &content);
        e = txns_write_or_remove(log->fs, log->path, log->bases[i], &content, log->text);
        rebuilt_files_add_segment(rebuilt, log->bases[i], ".txnindex",
                                  states[i] == TXN_INDEX_INVALID
                                      ? TXN_INDEX_DAMAGED
                                      : "has no checksum, as is normal if Kafka wrote it");
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

/* Removes the .txnindex of each replayed segment in which the replay has found no abort marker.
 *
 * Such a file can be left from a replay while the log was damaged. Suppose that a producer's commit
 * marker at offset 15 was unreadable, and that its next marker is an abort. That replay took the
 * committed records before 15 for aborted, and may have written them to an index. An index is
 * trusted once a snapshot follows it, and only those of segments with aborted transactions are
 * rewritten before that, so a wrong entry in any other would stay. */
static enum err remove_stale_txn_indexes(const struct replay_log *log, int64_t snapshot,
                                         const struct txns *aborted)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < log->base_count; i++) {
        int64_t base = log->bases[i];
        int64_t end = segment_end(log, i, log->end_offset);
        if (end <= snapshot || txns_count_below(aborted, end) > txns_count_below(aborted, base)) {
            continue;
        }
        struct txns listed = {0};
        bool verified = false;
        if (txns_read(log->fs, log->path, base, end, &listed, &verified, NULL) != ERR_NONE ||
            listed.count > 0) {
            e = txns_write_or_remove(log->fs, log->path, base, &(struct bytes){0}, log->text);
            if (e == ERR_NONE) {
                e = env_fs_sync_dir(log->fs, log->path, log->text);
            }
        }
        txns_free(&listed);
    }
    return e;
}

/* Replays the whole local log if `snapshot` is -1. */
static enum err replay_after_snapshot(const struct replay_log *log, struct producers *p,
                                      int64_t snapshot)
{
    if (snapshot < 0 && log->remote_end > 0) {
        return advance_to_segment(log, p, &(int64_t){log->bases[0]}, 0, log->end_offset);
    }
    return replay_from(log, p, snapshot >= 0 ? snapshot : log->start_offset, log->end_offset);
}

enum err producers_rebuild(struct producers *p, struct env_fs *fs, const char *path,
                           int64_t snapshot, struct segment_checkpoint *checkpoint,
                           const int64_t *bases, size_t base_count, bool txns,
                           int64_t log_start_offset, int64_t start_offset, int64_t end_offset,
                           struct rebuilt_files *rebuilt, struct err_text *text)
{
    ASSERT((snapshot >= 0 || p->table.count == 0) && start_offset <= end_offset);
    bool has_remote = base_count > 0 && log_start_offset < start_offset;
    struct replay_log log = {fs,
                             path,
                             bases,
                             base_count,
                             start_offset,
                             end_offset,
                             text,
                             has_remote && log_start_offset < bases[0],
                             has_remote ? start_offset : 0,
                             checkpoint,
                             log_start_offset};
    enum txn_index_state *states = mem_zalloc((base_count + 1) * sizeof *states);
    enum err e = ERR_NONE;
    int64_t indexed_end = snapshot; /* The .txnindex files list the abort markers below this. */
    struct txns unindexed = {0};
    if (checkpoint != NULL && checkpoint->summary.end_offset > snapshot) {
        ASSERT(checkpoint->summary.end_offset <= end_offset);
        producers_swap(p, &checkpoint->producers);
        unindexed = p->aborted;
        p->aborted = (struct txns){0};
        snapshot = checkpoint->summary.end_offset;
        indexed_end = checkpoint->summary.base_offset;
    }
    if (txns && base_count > 0 && indexed_end > start_offset) {
        e = load_aborted(&log, indexed_end, p, states);
    }
    FOR_EACH_ITEM(txn, unindexed) {
        txns_add(&p->aborted, txn);
    }
    txns_free(&unindexed);
    if (e == ERR_NONE && p->damage.found) {
        /* A .txnindex may now be written from incomplete state, and those below a snapshot are
         * trusted. Without the snapshots, the replay after the repair corrects them. */
        e = producers_remove_snapshots_above(fs, path, p->damage.first_offset, text);
    }
    if (e == ERR_NONE) {
        e = replay_after_snapshot(&log, p, snapshot);
    }
    if (e == ERR_NONE && txns && !p->damage.found) {
        e = remove_stale_txn_indexes(&log, indexed_end, &p->aborted);
    }
    if (e == ERR_NONE && rebuilt != NULL) {
        e = rewrite_txn_indexes(&log, &p->aborted, states, rebuilt);
    }
    mem_free(states);
    return e;
}
