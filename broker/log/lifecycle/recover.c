/* Loads a log's segments, and recovers them after a crash. Runs on a worker thread.
 *
 * Happy path: after a clean shutdown the segment manifest describes the segments. Without it, the
 * indexes are loaded and only the batch headers after their last entries are read.
 *
 * After a crash, segments that are not entirely below the recovery point have every CRC checked and
 * their indexes rebuilt. They may exist only in the page cache, so they are then synced, unless one
 * syncfs has covered the whole log directory. After a write failure they are also rewritten.
 *
 * Failure modes: an invalid batch at or above the recovery point, the checkpointed high
 * watermark and the commit point is an incomplete write, and the log is truncated there, unless a
 * single bit explains it. Anything else is damage, which stays in the file and is listed for repair
 * (damage.h). Records that are missing altogether get a placeholder, so that they are damage too.
 * The log does not open if it has an intact message in format v0 or v1. */
#include "broker/log/lifecycle/load.h"
#include "broker/log/write/metadata_headers.h"

enum { REWRITE_CHUNK_BYTES = 1 << 20 };

int64_t load_checkpointed_end(const struct load *load)
{
    int64_t end = MAX(load->recovery_point, load->high_watermark);
    return load->commit.end_offset > end ? load->commit.end_offset : end;
}

/* Frees the in-memory indexes of a rolled segment whose index files are valid. */
static void mark_flushed(struct segment_summary *summary)
{
    index_free(&summary->index);
    summary->flushed = true;
}

static enum err write_index(struct load *load, struct env_fs *fs, struct segment_summary *summary)
{
    index_add_time(&summary->index, summary->base_offset, summary->max_timestamp,
                   summary->max_timestamp_offset);
    RETURN_IF_ERROR(segment_write_indexes(fs, load->task.path, summary->base_offset,
                                          &summary->index, true, &load->task.text));
    return env_fs_sync_dir(fs, load->task.path, &load->task.text);
}

struct segment_context load_segment_context(const struct load *load, int64_t base_offset)
{
    size_t next = load->segment_count;
    return (struct segment_context){
        .log_path = load->task.path,
        .base_offset = base_offset,
        .end_offset = next < load->base_count ? load->bases[next] : INT64_MAX,
        .epochs = &load->saved_epochs,
        .epochs_end_offset = load->saved_epochs_end,
        .checkpointed_offset = next < load->base_count ? 0 : load_checkpointed_end(load),
        .epoch_limit = load->epoch_limit,
        .is_uncompacted = !load->compacted,
        .lacks_gaps = load->keeps_damage && !load->compacted && next == load->base_count,
        .read_errors_are_damage = load->keeps_damage};
}

/* The check of one segment. */
struct recovery_scan {
    struct load *load;
    bool rebuilds_epochs; /* If false, only the indexes are missing. */
    bool read_failed;
    bool found_torn_write; /* The last damaged range ends with one. */
    bool may_hide_segments;
};

static void on_batch(void *ctx, const struct batch *batch)
{
    const struct recovery_scan *scan = ctx;
    if (scan->rebuilds_epochs) {
        epochs_assign(&scan->load->epochs, batch->partition_leader_epoch, batch->base_offset);
    }
}

/* Reads the header of a range that consists of one batch. */
static bool peek_damaged_batch(struct segment_checker *checker, struct batch *batch)
{
    int64_t at = checker->scan.at;
    checker->scan.at = checker->damage.position;
    bool found = checker->damage.single_batch && segment_checker_peek(checker, batch);
    checker->scan.at = at;
    return found;
}

/* Damage at the end of a file extends to the next file, across any that are missing. */
static bool may_hide_segments(struct segment_checker *checker)
{
    struct batch own;
    return checker->scan.at >= checker->scan.size &&
           !(peek_damaged_batch(checker, &own) &&
             batch_next_offset(&own) == checker->damage.next_offset);
}

/* Keeps the leader epochs that begin inside the damaged range, as far as they are known. Otherwise
 * the leader would report a divergence there. Between the recovery point and the high watermark the
 * file may predate a truncation, but it is the only evidence, and a wrong epoch does no more harm
 * than a missing one. */
static void assign_damaged_epochs(struct load *load, struct segment_checker *checker)
{
    const struct damaged_range *damage = &checker->damage;
    struct batch next;
    bool next_confirms_file =
        segment_checker_peek(checker, &next) &&
        next.partition_leader_epoch == epochs_at(&load->saved_epochs, next.base_offset);
    FOR_EACH(saved, load->saved_epochs.entries, load->saved_epochs.count) {
        if (saved->start_offset >= damage->first_offset &&
            saved->start_offset < damage->next_offset &&
            saved->epoch > epochs_last(&load->epochs) &&
            (saved->start_offset < load_checkpointed_end(load) || next_confirms_file)) {
            epochs_assign(&load->epochs, saved->epoch, saved->start_offset);
        }
    }
    /* If only the checksummed bytes of one batch are wrong, its own epoch is right. */
    struct batch own;
    if (!damage->header_only && peek_damaged_batch(checker, &own) &&
        own.base_offset == damage->first_offset &&
        own.partition_leader_epoch > epochs_last(&load->epochs) &&
        (load->epoch_limit == 0 || own.partition_leader_epoch < load->epoch_limit)) {
        epochs_assign(&load->epochs, own.partition_leader_epoch, own.base_offset);
    }
    /* A follower without any epoch would truncate to its high watermark, and stay eligible. */
    const struct commit_point *commit = &load->commit;
    if (commit->epoch_end > 0 && commit->epoch > epochs_last(&load->epochs) &&
        commit->epoch_start < damage->next_offset && commit->epoch_end > damage->first_offset) {
        epochs_assign(&load->epochs, commit->epoch,
                      commit->epoch_start > damage->first_offset ? commit->epoch_start
                                                                 : damage->first_offset);
    }
    load->damage.may_lack_epochs |=
        load->saved_epochs.count == 0 ||
        (damage->next_offset > load->saved_epochs_end && !next_confirms_file);
}

/* Returns true if the range continues into a torn write, which no replica may be able to repair. */
static bool spans_commit_point(const struct load *load, const struct damaged_range *damage)
{
    int64_t end = load->commit.end_offset;
    return end == load_checkpointed_end(load) && end > load->start_offset &&
           !damage->single_batch && !damage->unreadable && damage->first_offset < end &&
           damage->next_offset > end;
}

/* Returns false if the damage is an incomplete write, or if the owner cannot repair it. */
static bool on_damage(void *ctx, struct segment_checker *checker, const struct err_text *cause)
{
    struct recovery_scan *scan = ctx;
    struct load *load = scan->load;
    struct damaged_range *damage = &checker->damage;
    /* The log start offset may have passed unsynced records. Damage below it therefore proves no
     * loss at the end of the file, and must not cost the batches that follow it. */
    bool was_synced = damage->first_offset < load_checkpointed_end(load);
    if (damage->first_offset < load->start_offset) {
        was_synced =
            damage->next_offset != INT64_MAX || load_checkpointed_end(load) > load->start_offset;
    }
    bool is_damage = was_synced || damage->unreadable || segment_checker_found_bit_flip(checker);
    /* If a read has failed, the log's end is unknown and must not be guessed. */
    scan->read_failed =
        checker->read_failed && (!is_damage || (damage->next_offset == INT64_MAX && !load->clean));
    if (!load->keeps_damage || !is_damage || scan->read_failed) {
        return false;
    }
    if (damage->next_offset == INT64_MAX) {
        damage->next_offset = load_checkpointed_end(load);
    } else if (spans_commit_point(load, damage)) {
        damage->next_offset = load->commit.end_offset;
        checker->scan.size = checker->scan.at;
        scan->found_torn_write = true;
    }
    if (scan->rebuilds_epochs) {
        assign_damaged_epochs(load, checker);
    }
    scan->may_hide_segments =
        damage->next_offset > load->start_offset && may_hide_segments(checker);
    damage_findings_add(&load->damage, checker->context.base_offset, damage, cause);
    return true;
}

/* Checks every batch of a segment. Clears *intact if it ends with an incomplete write. */
static enum err check_segment(struct load *load, struct env_fs *fs, struct env_file *file,
                              int64_t size, struct segment_summary *summary, bool rebuild_epochs,
                              bool *intact)
{
    struct err_text reason = {{0}};
    struct recovery_scan scan = {.load = load, .rebuilds_epochs = rebuild_epochs};
    struct segment_scan_options options = {.context =
                                               load_segment_context(load, summary->base_offset),
                                           .index_interval_bytes = load->index_interval_bytes,
                                           .on_batch = on_batch,
                                           .on_damage = on_damage,
                                           .ctx = &scan};
    enum err e = segment_scan(fs, file, size, &options, summary, &reason);
    e = scan.read_failed ? ERR_IO : e;
    load->opened.recovered_bytes += summary->size;
    load->task.dir->loads.recovered_bytes += load->counted ? summary->size : 0;
    *intact = e == ERR_NONE && !scan.found_torn_write;
    if (e == ERR_UNSUPPORTED) {
        return ERR_FAIL(&load->task.text, ERR_UNSUPPORTED,
                        "cannot read %s/%020lld.log at offset %lld; nothing was changed: %s",
                        load->task.path, (long long)summary->base_offset,
                        (long long)summary->end_offset, reason.text);
    }
    if (e == ERR_CORRUPT) {
        if (summary->end_offset < load_checkpointed_end(load) ||
            (!rebuild_epochs && !load->keeps_damage)) {
            return ERR_FAIL(
                &load->task.text, ERR_CORRUPT,
                "%s/%020lld.log is corrupt at offset %lld, although the log was synced up to "
                "offset %lld; nothing was changed: %s",
                load->task.path, (long long)summary->base_offset, (long long)summary->end_offset,
                (long long)load_checkpointed_end(load), reason.text);
        }
        return ERR_NONE;
    }
    load->task.text = e == ERR_NONE ? load->task.text : reason;
    return e == ERR_NONE && scan.may_hide_segments
               ? load_remove_snapshots_above(load, fs, summary->base_offset)
               : e;
}

/* Rewrites the file in place. After a failed writeback the kernel marks the pages clean, so a sync
 * alone would not write them. */
static enum err rewrite_file(struct env_fs *fs, struct env_file *file, int64_t size,
                             struct err_text *text)
{
    size_t got = 0;
    AUTO_FREE uint8_t *part = mem_alloc(REWRITE_CHUNK_BYTES);
    for (int64_t at = 0; at < size; at += (int64_t)got) {
        size_t wanted = size - at < REWRITE_CHUNK_BYTES ? (size_t)(size - at) : REWRITE_CHUNK_BYTES;
        RETURN_IF_ERROR(env_fs_read(fs, file, part, wanted, at, &got, text));
        struct env_iov iov = {.data = part, .size = got};
        RETURN_IF_ERROR(got > 0 ? env_fs_write(fs, file, &iov, 1, at, text) : ERR_IO);
    }
    return ERR_NONE;
}

static enum err remove_after(struct load *load, struct env_fs *fs, size_t keep)
{
    enum err e = ERR_NONE;
    for (size_t i = load->base_count; e == ERR_NONE && i > keep; i--) {
        struct env_file *file = NULL;
        int64_t size = 0;
        if (segment_open_file(fs, load->task.path, load->bases[i - 1], ".log", ENV_OPEN_READ, &file,
                              NULL) == ERR_NONE &&
            env_fs_size(fs, file, &size, NULL) == ERR_NONE) {
            load->opened.truncated_bytes += size;
        }
        env_file_unref(file);
        e = segment_remove_files(fs, load->task.path, load->bases[i - 1], 0, &load->task.text);
        if (e == ERR_NONE) {
            e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
        }
    }
    load->base_count = keep;
    return e;
}

bool load_has_lost_tail(const struct load *load, size_t i)
{
    if (i == 0 || load->segment_count == 0 || load->bases[i] <= load->start_offset ||
        load->segments[i - 1].end_offset == load->bases[i] ||
        load->continuation >= load->bases[i]) {
        return false;
    }
    bool gap_expected = (load->compacted && load->continuation < 0) ||
                        load->bases[i] - load->bases[i - 1] > INT32_MAX;
    return !gap_expected || load->segments[i - 1].end_offset >= load_checkpointed_end(load);
}

static enum err check_gap(struct load *load, size_t i)
{
    int64_t end = load->segments[i - 1].end_offset;
    if (end >= load_checkpointed_end(load)) {
        return ERR_NONE;
    }
    return ERR_FAIL(
        &load->task.text, ERR_CORRUPT,
        "%s/%020lld.log ends at offset %lld, although the log was synced up to offset %lld; "
        "nothing was changed",
        load->task.path, (long long)load->bases[i - 1], (long long)end,
        (long long)load_checkpointed_end(load));
}

/* Returns ERR_CORRUPT if the offsets of segment `i` overlap those of the previous segment. During
 * crash recovery, an overlap above the checkpointed recovery point and high watermark is not an
 * error; the later segment is removed instead. */
static enum err check_overlap(struct load *load, size_t i, bool trusted)
{
    int64_t end = i > 0 ? load->segments[i - 1].end_offset : load->bases[i];
    if (end <= load->bases[i] || (!trusted && end >= load_checkpointed_end(load))) {
        return ERR_NONE;
    }
    return ERR_FAIL(&load->task.text, ERR_CORRUPT,
                    "%s/%020lld.log ends at offset %lld and overlaps the next segment, %020lld.log",
                    load->task.path, (long long)load->bases[i - 1], (long long)end,
                    (long long)load->bases[i]);
}

static bool is_marked(const struct load *load, int64_t base_offset)
{
    return ARRAY_CONTAINS(load->marked, load->marked_count, base_offset);
}

static enum err load_segment(struct load *load, struct env_fs *fs, size_t i, bool check,
                             bool *intact)
{
    int64_t base = load->bases[i];
    bool last = i + 1 == load->base_count;
    struct segment_summary *summary =
        MEM_PUSH(load->segments, load->segment_count, load->segment_capacity);
    *summary = (struct segment_summary){.base_offset = base, .end_offset = base};
    struct env_file *file = NULL;
    int64_t size = 0;
    *intact = true;
    enum err e = segment_open_file(fs, load->task.path, base, ".log", ENV_OPEN_WRITE, &file,
                                   &load->task.text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, file, &size, &load->task.text);
    }
    if (e == ERR_NONE && check && load->is_metadata_log) {
        e = metadata_headers_restore(fs, file, base, size, &load->restored_headers,
                                     &load->task.text);
    }
    bool rebuild_index = check || is_marked(load, base);
    if (e == ERR_NONE && !rebuild_index) {
        enum err loaded = load_index(load, fs, base, size, &summary->index);
        if (loaded == ERR_NONE) {
            loaded = load_summary_from_index(load, fs, file, size, summary);
        }
        rebuild_index = loaded != ERR_NONE;
        bool is_damaged = loaded == ERR_NOT_FOUND || loaded == ERR_CORRUPT ||
                          loaded == ERR_UNSUPPORTED || (loaded == ERR_IO && load->keeps_damage);
        e = is_damaged ? ERR_NONE : loaded;
    }
    if (e == ERR_NONE && rebuild_index) {
        e = check_segment(load, fs, file, size, summary, check, intact);
    }
    if (e == ERR_NONE && rebuild_index && !check) {
        load_report_rebuilt_indexes(load, summary);
    }
    if (e == ERR_NONE && (last || summary->max_timestamp < 0)) {
        e = env_fs_modified(fs, file, &summary->modified_ms, &load->task.text);
    }
    if (e == ERR_NONE && !*intact) {
        load->opened.truncated_bytes += size - summary->size;
        e = env_fs_truncate(fs, file, summary->size, &load->task.text);
    }
    if (e == ERR_NONE && check && load->had_write_failure) {
        e = rewrite_file(fs, file, summary->size, &load->task.text);
    }
    bool is_synced = load->is_synced && summary->end_offset <= load_checkpointed_end(load);
    if (e == ERR_NONE && ((check && !is_synced) || !*intact)) {
        e = segment_sync(fs, file, &load->task.text);
    }
    if (e == ERR_NONE && rebuild_index && (last || !*intact) &&
        load->index_count + load->time_index_count > 0) {
        e = segment_remove_indexes(fs, load->task.path, base, &load->task.text);
    }
    /* If the disk is full, a rebuilt index stays in memory and is written later. Indexes are
     * written in segment order, so if the previous segment's index is waiting, this one must wait
     * too. */
    bool disk_full = load->segment_count > 1 && !load->segments[load->segment_count - 2].flushed;
    if (e == ERR_NONE && rebuild_index && !last && *intact && !disk_full) {
        e = write_index(load, fs, summary);
        disk_full = e == ERR_NO_SPACE;
        e = disk_full ? ERR_NONE : e;
    }
    if (e == ERR_NONE && !last && *intact && !disk_full) {
        mark_flushed(summary);
    }
    env_file_unref(file);
    return e;
}

/* Returns the index of the first segment to recover, normally the first that ends at or above the
 * recovery point. If leader-epoch-checkpoint is missing, all segments are recovered in order to
 * rebuild it. */
static size_t first_to_check(const struct load *load)
{
    size_t i = load->base_count;
    if (load->verify || load->epochs.count == 0) {
        return 0;
    }
    if (load->clean) {
        return i;
    }
    while (i > 0 && (i == load->base_count || load->bases[i] >= load->recovery_point)) {
        i--;
    }
    return i;
}

static enum err load_each(struct load *load, struct env_fs *fs, size_t check_from)
{
    enum err e = ERR_NONE;
    while (e == ERR_NONE && load->segment_count < load->base_count) {
        size_t i = load->segment_count;
        bool intact = true;
        e = check_overlap(load, i, i <= check_from);
        if (e == ERR_NONE && i > check_from && load_has_lost_tail(load, i)) {
            e = check_gap(load, i);
            RETURN_IF_ERROR(e);
            return remove_after(load, fs, i);
        }
        if (e == ERR_NONE && i >= check_from && load->task.dir->shutting_down) {
            err_set(&load->task.text, "the broker is shutting down");
            /* The broker is shutting down. Abandon the recovery; the next start repeats it. */
            e = ERR_CANCELLED;
        }
        if (e == ERR_NONE) {
            e = load_segment(load, fs, i, i >= check_from, &intact);
        }
        if (e == ERR_NONE && !intact && i + 1 < load->base_count) {
            e = remove_after(load, fs, i + 1);
        }
        size_t count = load->base_count;
        bool precedes_gap =
            e == ERR_NONE && i + 1 < count && load->segments[i].end_offset < load->bases[i + 1];
        load->continuation = precedes_gap ? gap_index_skip(fs, load->task.path, load->bases[i],
                                                           load->segments[i].end_offset)
                                          : -1;
        if (precedes_gap && load->continuation < 0 && is_marked(load, load->bases[i])) {
            load->continuation = load->segments[i].end_offset; /* The gap may be that damage. */
        }
        if (e == ERR_NONE && load->keeps_damage) {
            e = load_replace_missing_after(load, fs, i);
        }
        check_from += i < check_from && load->base_count > count;
    }
    return e;
}

/* Loads the indexes of the last segment, which becomes the active segment. */
static enum err load_active_index(struct load *load, struct env_fs *fs)
{
    if (load->segment_count == 0) {
        return ERR_NONE;
    }
    struct segment_summary *last = &load->segments[load->segment_count - 1];
    if (!last->flushed) {
        return ERR_NONE;
    }
    last->flushed = false;
    enum err e = load_index(load, fs, last->base_offset, last->size, &last->index);
    /* load_index reports an empty time index as missing, but an empty one is valid if the segment's
     * records have no timestamps. */
    return e == ERR_NOT_FOUND && last->max_timestamp < 0 ? ERR_NONE : e;
}

static enum err restart_at_log_start(struct load *load, struct env_fs *fs)
{
    /* All segments lie below the log start offset. As in Kafka, the log restarts there. */
    enum err e = remove_after(load, fs, 0);
    load->opened.truncated_bytes = 0;
    for (size_t i = 0; i < load->segment_count; i++) {
        index_free(&load->segments[i].index);
    }
    load->segment_count = 0;
    if (e == ERR_NONE) {
        struct env_file *file = NULL;
        e = segment_open_file(fs, load->task.path, load->start_offset, ".log",
                              ENV_OPEN_WRITE | ENV_OPEN_CREATE, &file, &load->task.text);
        env_file_unref(file);
    }
    if (e == ERR_NONE) {
        e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
    }
    *MEM_PUSH(load->segments, load->segment_count, load->segment_capacity) =
        segment_summary_empty(load->start_offset);
    return e;
}

/* Returns ERR_CORRUPT if the log ends below its checkpointed recovery point or high watermark,
 * unless the missing records are below the log start offset. */
static enum err check_end(struct load *load)
{
    bool has_all = load->opened.end_offset >= load_checkpointed_end(load);
    if (has_all || load->start_offset >= load_checkpointed_end(load) || load->opened.created) {
        return ERR_NONE;
    }
    return ERR_FAIL(
        &load->task.text, ERR_CORRUPT,
        "%s ends at offset %lld, although it was synced up to offset %lld; it is copied again "
        "if another replica leads; otherwise restore the missing segment files",
        load->task.path, (long long)load->opened.end_offset,
        (long long)load_checkpointed_end(load));
}

/* Completes an interrupted deletion of segments below the log start offset. */
static enum err drop_below_start(struct load *load, struct env_fs *fs)
{
    bool disk_full = false;
    size_t drop = 0;
    if (load->segment_count == 0) {
        return ERR_NONE;
    }
    enum err e = load_renew_snapshot(load, fs, &disk_full);
    while (!disk_full && drop + 1 < load->segment_count &&
           load->segments[drop + 1].base_offset <= load->start_offset) {
        drop++;
    }
    for (size_t i = 0; e == ERR_NONE && i < drop; i++) {
        e = load_remove_segment(load, fs, load->segments[i].base_offset, false);
        index_free(&load->segments[i].index);
    }
    ARRAY_REMOVE(load->segments, load->segment_count, 0, drop);
    return e;
}

/* A crash can undo an advance of the log start offset after the leader epochs below it have been
 * removed. A tiered log needs the epochs of all its records, so it takes them from the batches. */
static bool lacks_first_epochs(const struct load *load)
{
    return load->tiered && load->base_count > 0 && load->epochs.count > 0 &&
           load->epochs.entries[0].start_offset > load->bases[0] &&
           load->epochs.entries[0].start_offset > load->start_offset;
}

/* Above the recovery point, leader-epoch-checkpoint may lack an epoch or predate a truncation. */
static void save_epochs(struct load *load)
{
    struct epochs *saved = &load->saved_epochs;
    for (size_t i = 0; i < load->epochs.count; i++) {
        *MEM_PUSH(saved->entries, saved->count, saved->capacity) = load->epochs.entries[i];
    }
    int64_t end = load->commit.epoch_end > load->recovery_point
                      ? commit_point_confirm_epochs(&load->commit, saved)
                      : 0;
    load->saved_epochs_end = end > 0 ? end : load->recovery_point;
}

static enum err reconcile_indexes(struct load *load, struct env_fs *fs)
{
    RETURN_IF_ERROR(load_remove_orphaned_indexes(load, fs));
    RETURN_IF_ERROR(load_remove_leading_indexes(load, fs));
    return load_active_index(load, fs);
}

enum err load_segments(struct load *load, struct env_fs *fs)
{
    /* Apache Kafka does not remove the clean shutdown marker from a directory that holds only the
     * metadata log. It may have run and crashed since the marker was written. */
    if (load->is_metadata_log && load->clean && !load_files_match_manifest(load, fs)) {
        load->clean = false;
    }
    enum err e = load_epochs(load, fs);
    if (e == ERR_NONE && load->keeps_damage) {
        e = load_replace_missing_start(load, fs);
    }
    load->verify = load->verify || lacks_first_epochs(load);
    size_t check_from = first_to_check(load);
    struct bytes as_read = {0};
    epochs_format(&load->epochs, &as_read);
    save_epochs(load);
    if (e == ERR_NONE && check_from < load->base_count) {
        (void)epochs_truncate_end(&load->epochs, load->bases[check_from]);
    }
    bool from_manifest = e == ERR_NONE && load->marked_count == 0 && load_from_manifest(load, fs);
    if (e == ERR_NONE && !from_manifest) {
        e = load_each(load, fs, check_from);
    }
    if (e == ERR_NONE && !from_manifest) {
        e = reconcile_indexes(load, fs);
    }
    size_t count = load->segment_count;
    load->opened.end_offset = count == 0 ? 0 : load->segments[count - 1].end_offset;
    if (e == ERR_NONE) {
        e = check_end(load);
    }
    if (e == ERR_NONE && load->start_offset > load->opened.end_offset) {
        e = restart_at_log_start(load, fs);
        load->opened.end_offset = load->start_offset;
    }
    load->local_start_offset = load->start_offset;
    if (load->segment_count > 0 && load->segments[0].base_offset > load->start_offset) {
        load->local_start_offset = load->segments[0].base_offset;
    }
    load->opened.start_offset = load->tiered ? load->start_offset : load->local_start_offset;
    if (e == ERR_NONE) {
        (void)epochs_truncate_end(&load->epochs, load->opened.end_offset);
        (void)epochs_truncate_start(&load->epochs, load->opened.start_offset);
        LOCAL_BYTES(now);
        epochs_format(&load->epochs, &now);
        load->epoch_file_current = !load->lacks_epoch_file && now.size == as_read.size &&
                                   memcmp(now.data, as_read.data, now.size) == 0;
        e = load_producers(load, fs, load->opened.end_offset);
    }
    bytes_free(&as_read);
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(drop_below_start(load, fs));
    RETURN_IF_ERROR(load_gap_indexes(load, fs, from_manifest));
    if (!load->clean && !load->opened.created && !load_names_are_synced(load, fs)) {
        RETURN_IF_ERROR(env_fs_sync_dir(fs, load->task.path, &load->task.text));
    }
    return ERR_NONE;
}

enum err load_remove_segment(struct load *load, struct env_fs *fs, int64_t base_offset,
                             bool keep_txns)
{
    return segment_remove_files(fs, load->task.path, base_offset,
                                SEGMENT_SNAPSHOT | (keep_txns ? SEGMENT_TXNS | SEGMENT_GAPS : 0),
                                &load->task.text);
}
