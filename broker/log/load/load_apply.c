/* Changes a log's files as the judge has decided.
 *
 * Happy path: after a clean shutdown nothing is written.
 *
 * Recovered segments may exist only in the page cache, so they are synced, unless one syncfs has
 * covered the whole log directory. After a write failure they are also rewritten.
 *
 * Failure modes: a crash at any point leaves files that get the same verdicts. If the disk is full,
 * rebuilt indexes stay in memory and are written later. */
#include "broker/log/load/load_apply.h"

#include "broker/log/load/load_derived.h"

enum { REWRITE_CHUNK_BYTES = 1 << 20 };

/* Makes the load replay the producer state across `offset`, where segments may be missing together
 * with their .txnindex files. */
static enum err remove_snapshots_above(struct load *load, struct env_fs *fs, int64_t offset)
{
    struct offset_list *snapshots = &load->facts.files.snapshots;
    while (snapshots->count > 0 && snapshots->items[snapshots->count - 1] > offset) {
        snapshots->count--;
    }
    load->has_removed_snapshots = true;
    return producers_remove_snapshots_above(fs, load->task.path, offset, &load->task.text);
}

static enum err write_placeholder(struct load *load, struct env_fs *fs,
                                  const struct log_range *range)
{
    static const uint8_t zeros[BATCH_HEADER_BYTES];
    struct err_text *text = &load->task.text;
    const struct segment_facts *before = range->segment;
    AUTO_FREE char *path = segment_path(load->task.path, range->first_offset, ".log");
    ASSERT(range->verdict == RANGE_LOST || (range->verdict == RANGE_UNKNOWN && before == NULL));
    ASSERT(before == NULL || before->summary.base_offset < range->first_offset ||
           before->file_size == 0);
    RETURN_IF_ERROR(remove_snapshots_above(load, fs, range->first_offset));
    RETURN_IF_ERROR(segment_write_indexes(fs, load->task.path, range->first_offset,
                                          &(struct segment_index){0}, true, text));
    RETURN_IF_ERROR(env_fs_sync_dir(fs, load->task.path, text));
    RETURN_IF_ERROR(file_put(fs, path, zeros, sizeof zeros, true, text));
    return env_fs_sync_dir(fs, load->task.path, text);
}

enum err load_apply_placeholders(struct load *load, struct env_fs *fs)
{
    FOR_EACH(range, load->plan.ranges, load->plan.count) {
        if (range->action == ACTION_PLACEHOLDER) {
            RETURN_IF_ERROR(write_placeholder(load, fs, range));
        }
    }
    return ERR_NONE;
}

static enum err repair_epoch_file(struct load *load, struct env_fs *fs)
{
    const struct epoch_file_facts *file = &load->facts.epoch_file;
    if (file->damage != NULL) {
        rebuilt_files_add(&load->rebuilt, EPOCH_CHECKPOINT_FILE, file->damage);
    }
    if (file->is_valid) {
        return checked_file_repair(fs, load->task.path, EPOCH_CHECKPOINT_FILE, &file->content,
                                   file->state, &load->task.text);
    }
    /* Without the file, any later recovery scans all segments for their epochs too. */
    return file->state == CHECKED_ABSENT
               ? ERR_NONE
               : file_remove_in(fs, load->task.path, EPOCH_CHECKPOINT_FILE, &load->task.text);
}

/* Passes the ranges that need another replica to the log's list of damage. */
static enum err list_damage(struct load *load, struct env_fs *fs)
{
    load->damage.may_lack_epochs = load->facts.may_lack_epochs;
    FOR_EACH(range, load->plan.ranges, load->plan.count) {
        if (range->action != ACTION_REPAIR && range->action != ACTION_ASK_REPLICAS) {
            continue;
        }
        struct segment_summary *summary =
            &load->facts.segments[range->segment - load->facts.segments].summary;
        struct damaged_range bytes = {.position = summary->size};
        struct err_text cause = {""};
        if (range->invalid != NULL) {
            bytes = range->invalid->range;
            err_set(&cause, "%s", range->invalid->cause);
        } else {
            summary->end_offset = range->next_offset; /* A repair appends to this segment. */
        }
        bytes.first_offset = range->first_offset;
        bytes.next_offset = range->next_offset;
        damage_findings_add(&load->damage, summary->base_offset, &bytes, &cause);
        if (range->invalid != NULL && range->invalid->may_hide_segments) {
            RETURN_IF_ERROR(remove_snapshots_above(load, fs, summary->base_offset));
        }
    }
    return ERR_NONE;
}

/* Removes the segment checkpoints that a scan has not used, and those without a segment. Others
 * stay for the next crash, which an idle log may meet without another write. */
static enum err settle_checkpoints(struct load *load, struct env_fs *fs)
{
    struct log_facts *facts = &load->facts;
    FOR_EACH_ITEM(base, facts->files.checkpoints) {
        int at =
            FIND_INDEX(i, facts->segment_count, facts->segments[i].summary.base_offset == *base);
        struct segment_facts *segment = at >= 0 ? &facts->segments[at] : NULL;
        if (segment != NULL && segment->reading < SEGMENT_REINDEXED) {
            segment->summary.checkpointed_bytes = segment->summary.size;
        } else if (segment == NULL || segment->summary.checkpointed_bytes == 0) {
            RETURN_IF_ERROR(
                segment_checkpoint_truncate(fs, load->task.path, *base, 0, &load->task.text));
        }
    }
    return ERR_NONE;
}

/* Keeps the bytes of a segment from `position` on. A full disk does not prevent the opening. */
static enum err keep_bytes(struct load *load, struct env_fs *fs, int64_t base, int64_t position,
                           bool renames)
{
    struct set_aside_file file = {.first_offset = MAX(base, load->plan.end_offset),
                                  .removed_from = load->plan.end_offset,
                                  .created_ms = load->now_ms,
                                  .largest_timestamp_ms = load->now_ms};
    enum err e = discarded_keep_segment(fs, load->task.path, base, position, renames, &file,
                                        &load->task.text);
    load->facts.files.has_set_aside |= e == ERR_NONE;
    load->lacked_space_to_keep |= e == ERR_NO_SPACE;
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static int64_t size_of_segment(struct load *load, struct env_fs *fs, int64_t base)
{
    LOCAL_FILE(file);
    int64_t size = 0;
    bool is_known = segment_open_file(fs, load->task.path, base, ".log", ENV_OPEN_READ, &file,
                                      NULL) == ERR_NONE &&
                    env_fs_size(fs, file, &size, NULL) == ERR_NONE;
    return is_known ? size : 0;
}

/* Removes the segments from number `keep` on, the last one first. */
static enum err remove_segments(struct load *load, struct env_fs *fs, size_t keep, bool sets_aside)
{
    struct offset_list *bases = &load->facts.files.segments;
    for (; bases->count > keep; bases->count--) {
        int64_t base = bases->items[bases->count - 1];
        int64_t size = size_of_segment(load, fs, base);
        load->opened.truncated_bytes += size;
        if (sets_aside && size > 0) {
            RETURN_IF_ERROR(keep_bytes(load, fs, base, 0, true));
        }
        RETURN_IF_ERROR(segment_remove_files(fs, load->task.path, base, 0, &load->task.text));
        RETURN_IF_ERROR(env_fs_sync_dir(fs, load->task.path, &load->task.text));
    }
    return ERR_NONE;
}

/* Removes what follows the range at which the log ends, if there is such a range. */
static enum err truncate_tail(struct load *load, struct env_fs *fs)
{
    const struct log_plan *plan = &load->plan;
    const struct log_range *tail = plan->count > 0 ? &plan->ranges[plan->count - 1] : NULL;
    if (tail == NULL || !judge_ends_log(tail)) {
        ASSERT(load->facts.segment_count == load->facts.files.segments.count);
        return ERR_NONE;
    }
    const struct segment_summary *summary = &tail->segment->summary;
    int64_t excess_bytes = tail->segment->file_size - summary->size;
    bool sets_aside = tail->action == ACTION_SET_ASIDE;
    ASSERT(tail->verdict == RANGE_TORN || tail->verdict == RANGE_UNKNOWN);
    ASSERT(MAX(tail->first_offset, load->facts.checkpoints.start_offset) >=
           judge_synced_end(&load->facts));
    RETURN_IF_ERROR(remove_segments(load, fs, load->facts.segment_count, sets_aside));
    if (!tail->segment->is_cut) {
        return ERR_NONE;
    }
    if (sets_aside && tail->invalid->range.next_offset > tail->first_offset) {
        RETURN_IF_ERROR(keep_bytes(load, fs, summary->base_offset, summary->size, false));
    }
    LOCAL_FILE(file);
    load->opened.truncated_bytes += excess_bytes;
    RETURN_IF_ERROR(segment_open_file(fs, load->task.path, summary->base_offset, ".log",
                                      ENV_OPEN_WRITE, &file, &load->task.text));
    return env_fs_truncate(fs, file, summary->size, &load->task.text);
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

static enum err make_durable(struct load *load, struct env_fs *fs,
                             const struct segment_facts *segment)
{
    const struct segment_summary *summary = &segment->summary;
    bool is_recovered = segment->reading == SEGMENT_RECOVERED;
    bool rewrites = is_recovered && load->had_write_failure;
    bool is_synced = load->is_synced && summary->end_offset <= judge_synced_end(&load->facts);
    if (!segment->is_cut && !rewrites && (!is_recovered || is_synced)) {
        return ERR_NONE;
    }
    LOCAL_FILE(file);
    RETURN_IF_ERROR(segment_open_file(fs, load->task.path, summary->base_offset, ".log",
                                      ENV_OPEN_WRITE, &file, &load->task.text));
    if (rewrites) {
        RETURN_IF_ERROR(rewrite_file(fs, file, summary->size, &load->task.text));
    }
    return segment_sync(fs, file, &load->task.text);
}

static bool pass_damage(UNUSED void *ctx, UNUSED struct segment_checker *checker,
                        UNUSED const struct err_text *cause)
{
    return true;
}

/* Rebuilds an index that the survey has dropped. */
static enum err rescan_index(struct load *load, struct env_fs *fs, struct segment_summary *summary)
{
    LOCAL_FILE(file);
    const struct log_traits *traits = &load->facts.traits;
    struct segment_summary scanned = {0};
    struct segment_scan_options options = {.context = {.log_path = load->task.path,
                                                       .base_offset = summary->base_offset,
                                                       .end_offset = summary->end_offset,
                                                       .is_uncompacted = !traits->is_compacted,
                                                       .ignores_epochs = true,
                                                       .read_errors_are_damage = true},
                                           .index_interval_bytes = traits->index_interval_bytes,
                                           .on_damage = pass_damage};
    RETURN_IF_ERROR(segment_open_file(fs, load->task.path, summary->base_offset, ".log",
                                      ENV_OPEN_READ, &file, &load->task.text));
    enum err e = segment_scan(fs, file, summary->size, &options, &scanned, &load->task.text);
    summary->index = scanned.index;
    return e;
}

/* Writes the indexes of a rolled segment, and frees them. Indexes are written in segment order, so
 * once one has found no space, the later ones must wait too. */
static enum err flush_indexes(struct load *load, struct env_fs *fs, struct segment_facts *segment,
                              bool *disk_full)
{
    struct segment_summary *summary = &segment->summary;
    bool is_scanned = segment->reading >= SEGMENT_REINDEXED;
    if (segment->lacks_index && (is_scanned || *disk_full)) {
        RETURN_IF_ERROR(rescan_index(load, fs, summary));
    }
    if (is_scanned && !*disk_full) {
        index_add_time(&summary->index, summary->base_offset, summary->max_timestamp,
                       summary->max_timestamp_offset);
        enum err e = segment_write_indexes(fs, load->task.path, summary->base_offset,
                                           &summary->index, true, &load->task.text);
        if (e == ERR_NONE) {
            e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
        }
        *disk_full = e == ERR_NO_SPACE;
        RETURN_IF_ERROR(*disk_full ? ERR_NONE : e);
    }
    if (!*disk_full) {
        index_free(&summary->index);
        summary->flushed = true;
    }
    return ERR_NONE;
}

/* Syncs the surveyed segments, writes their indexes, and moves them to load->segments. */
static enum err adopt_segments(struct load *load, struct env_fs *fs)
{
    struct log_facts *facts = &load->facts;
    bool has_indexes = facts->files.indexes.count + facts->files.time_indexes.count > 0;
    bool disk_full = false;
    for (size_t i = 0; i < facts->segment_count; i++) {
        struct segment_facts *segment = &facts->segments[i];
        struct segment_summary *summary = &segment->summary;
        RETURN_IF_ERROR(make_durable(load, fs, segment));
        /* Without timestamps, an empty time index is valid, and only a scan can confirm it. */
        if (segment->reading == SEGMENT_REINDEXED && summary->max_timestamp >= 0) {
            rebuilt_files_add_segment(&load->rebuilt, summary->base_offset, ".index",
                                      "or its .timeindex is missing or does not match the segment");
        }
        if (i + 1 < facts->segment_count) {
            RETURN_IF_ERROR(flush_indexes(load, fs, segment, &disk_full));
        } else if (segment->reading >= SEGMENT_REINDEXED && has_indexes) {
            RETURN_IF_ERROR(segment_remove_indexes(fs, load->task.path, summary->base_offset,
                                                   &load->task.text));
        }
        *MEM_PUSH(load->segments, load->segment_count, load->segment_capacity) = *summary;
        summary->index = (struct segment_index){0};
    }
    return ERR_NONE;
}

/* A segment whose modification time is not read counts as written now, so a broker that restarts
 * every night would never roll or delete it by that time. The time matters for the active segment,
 * for one without timestamps, and from the first one with future timestamps on. */
static enum err read_modification_times(struct load *load, struct env_fs *fs)
{
    bool follows_future = false;
    for (size_t i = 0; i < load->segment_count; i++) {
        struct segment_summary *segment = &load->segments[i];
        LOCAL_FILE(file);
        follows_future |= segment->max_timestamp > load->now_ms;
        if (i + 1 == load->segment_count) {
            segment->modified_ms = MAX(segment->modified_ms, load->facts.last_modified_ms);
        } else if (segment->modified_ms == 0 && (follows_future || segment->max_timestamp < 0)) {
            RETURN_IF_ERROR(segment_open_file(fs, load->task.path, segment->base_offset, ".log",
                                              ENV_OPEN_READ, &file, &load->task.text));
            RETURN_IF_ERROR(env_fs_modified(fs, file, &segment->modified_ms, &load->task.text));
        }
    }
    return ERR_NONE;
}

/* Removes the listed files below `end_offset` that belong to no segment. Sets *removed if any. */
static enum err remove_orphans(struct load *load, struct env_fs *fs,
                               const struct offset_list *files, const char *suffix,
                               int64_t end_offset, bool *removed)
{
    const struct offset_list *bases = &load->facts.files.segments;
    FOR_EACH_ITEM(offset, *files) {
        size_t at = BISECT(i, bases->count, bases->items[i] < *offset);
        if (*offset < end_offset && (at == bases->count || bases->items[at] != *offset)) {
            RETURN_IF_ERROR(
                segment_remove_file(fs, load->task.path, *offset, suffix, &load->task.text));
            *removed = true;
        }
    }
    return ERR_NONE;
}

/* A crash leaves the indexes of deleted segments, which could later be taken for lost segments.
 * Kafka does not know .txnsum files, and leaves them behind too. The damage files have served
 * their purpose, and are written again if the damage lasts. */
static enum err remove_obsolete_files(struct load *load, struct env_fs *fs)
{
    const struct log_files *files = &load->facts.files;
    bool removed = files->damage_files.count > 0;
    FOR_EACH_ITEM(base, files->damage_files) {
        RETURN_IF_ERROR(
            segment_remove_file(fs, load->task.path, *base, DAMAGE_FILE_SUFFIX, &load->task.text));
    }
    if (files->segments.count > 0) {
        const struct {
            const struct offset_list *files;
            const char *suffix;
            int64_t end_offset;
        } kinds[] = {{&files->indexes, ".index", INT64_MAX},
                     {&files->time_indexes, ".timeindex", INT64_MAX},
                     {&files->txn_sums, ".txnsum", INT64_MAX},
                     {&files->txn_indexes, ".txnindex", files->segments.items[0]}};
        for (size_t i = 0; i < ARRAY_LENGTH(kinds); i++) {
            RETURN_IF_ERROR(remove_orphans(load, fs, kinds[i].files, kinds[i].suffix,
                                           kinds[i].end_offset, &removed));
        }
    }
    return removed ? env_fs_sync_dir(fs, load->task.path, &load->task.text) : ERR_NONE;
}

/* All segments lie below the log start offset. As in Kafka, the log restarts there. */
static enum err restart_at_log_start(struct load *load, struct env_fs *fs)
{
    int64_t start_offset = load->facts.checkpoints.start_offset;
    AUTO_FREE char *path = segment_path(load->task.path, start_offset, ".log");
    ASSERT(load->plan.end_offset < start_offset);
    RETURN_IF_ERROR(remove_segments(load, fs, 0, false));
    load->opened.truncated_bytes = 0;
    load->opened.end_offset = start_offset;
    FOR_EACH_MUTABLE(segment, load->segments, load->segment_count) {
        index_free(&segment->index);
    }
    load->segment_count = 0;
    *MEM_PUSH(load->segments, load->segment_count, load->segment_capacity) =
        segment_summary_empty(start_offset);
    RETURN_IF_ERROR(env_fs_touch(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE, &load->task.text));
    return env_fs_sync_dir(fs, load->task.path, &load->task.text);
}

/* Sets the log's offsets, and limits the leader epochs to them. */
static void set_offsets(struct load *load)
{
    struct log_facts *facts = &load->facts;
    const struct epochs *saved = &facts->epoch_file.epochs;
    int64_t start_offset = facts->checkpoints.start_offset;
    load->local_start_offset =
        MAX(start_offset, load->segment_count > 0 ? load->segments[0].base_offset : 0);
    load->opened.start_offset = facts->traits.is_tiered ? start_offset : load->local_start_offset;
    (void)epochs_truncate_end(&facts->epochs, load->opened.end_offset);
    (void)epochs_truncate_start(&facts->epochs, load->opened.start_offset);
    load->epoch_file_current =
        !facts->epoch_file.is_deferred && facts->epochs.count == saved->count;
    for (size_t i = 0; load->epoch_file_current && i < saved->count; i++) {
        load->epoch_file_current =
            facts->epochs.entries[i].epoch == saved->entries[i].epoch &&
            facts->epochs.entries[i].start_offset == saved->entries[i].start_offset;
    }
}

/* Completes an interrupted deletion of segments below the log start offset. */
static enum err drop_below_start(struct load *load, struct env_fs *fs)
{
    bool disk_full = false;
    size_t drop = 0;
    if (load->segment_count == 0) {
        return ERR_NONE;
    }
    enum err e = load_derived_renew_snapshot(load, fs, &disk_full);
    while (!disk_full && drop + 1 < load->segment_count &&
           load->segments[drop + 1].base_offset <= load->facts.checkpoints.start_offset) {
        drop++;
    }
    for (size_t i = 0; i < drop; i++) {
        if (e == ERR_NONE) {
            e = segment_remove_files(fs, load->task.path, load->segments[i].base_offset,
                                     SEGMENT_SNAPSHOT, &load->task.text);
        }
        index_free(&load->segments[i].index);
    }
    ARRAY_REMOVE(load->segments, load->segment_count, 0, drop);
    return e;
}

/* Comparing the names would miss a replaced file, so loads that may replace one are excluded. */
static bool names_are_synced(const struct load *load, struct env_fs *fs)
{
    const struct log_files *files = &load->facts.files;
    return load->facts.checkpoints.is_clean || load->opened.created ||
           (load->is_synced && load->rebuilt.count == 0 &&
            files->txn_indexes.count + files->txn_sums.count + files->gap_indexes.count == 0 &&
            survey_name_checksum(fs, load->task.path) == files->name_checksum);
}

enum err load_apply(struct load *load, struct env_fs *fs)
{
    static enum err (*const steps[])(struct load *, struct env_fs *) = {
        repair_epoch_file,    list_damage,    settle_checkpoints,
        truncate_tail,        adopt_segments, read_modification_times,
        remove_obsolete_files};
    const struct log_facts *facts = &load->facts;
    load->from_manifest =
        facts->segment_count > 0 && facts->segments[0].reading == SEGMENT_FROM_MANIFEST;
    load->opened.recovered_bytes = facts->scanned_bytes;
    load->opened.end_offset = load->plan.end_offset;
    for (size_t i = 0; i < ARRAY_LENGTH(steps); i++) {
        RETURN_IF_ERROR(steps[i](load, fs));
    }
    if (facts->checkpoints.start_offset > load->plan.end_offset) {
        RETURN_IF_ERROR(restart_at_log_start(load, fs));
    }
    set_offsets(load);
    RETURN_IF_ERROR(load_derived_producers(load, fs));
    RETURN_IF_ERROR(drop_below_start(load, fs));
    RETURN_IF_ERROR(load_derived_gap_indexes(load, fs));
    return names_are_synced(load, fs) ? ERR_NONE
                                      : env_fs_sync_dir(fs, load->task.path, &load->task.text);
}
