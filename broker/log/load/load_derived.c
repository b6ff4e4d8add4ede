/* Rebuilds the gap indexes and the producer state of a log whose segments are in order. */
#include "broker/log/load/load_derived.h"

/* Opening a log reads this much of its rolled segments in order to rebuild their gap indexes. */
enum { GAP_REBUILD_BYTES = 8 << 20, GAP_REBUILD_OVERHEAD_BYTES = 256 << 10 };

/* A rolled segment that exceeds the budget is left to the scrubber. */
static enum err rebuild_gap_index(struct load *load, struct env_fs *fs, size_t i,
                                  int64_t *budget_bytes)
{
    const struct segment_summary *segment = &load->segments[i];
    bool is_last = i + 1 == load->segment_count;
    struct segment_context context = {.log_path = load->task.path,
                                      .base_offset = segment->base_offset,
                                      .end_offset =
                                          is_last ? segment->end_offset : segment[1].base_offset};
    /* The index would vouch for a gap that no other replica has confirmed yet. */
    bool precedes_doubt = ARRAY_ANY(entry, load->damage.entries, load->damage.count,
                                    log_damage_is_unconfirmed(&entry->range) &&
                                        entry->range.segment_base_offset == segment->base_offset);
    if (precedes_doubt || (is_last ? segment->size == 0 : segment->size > *budget_bytes)) {
        return ERR_NONE;
    }
    *budget_bytes -= segment->size + GAP_REBUILD_OVERHEAD_BYTES;
    enum err e = segment_rebuild_gap_index(fs, &context, segment->size, &load->task.text);
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

enum err load_derived_gap_indexes(struct load *load, struct env_fs *fs)
{
    const struct offset_list *files = &load->facts.files.gap_indexes;
    const char *path = load->task.path;
    int64_t budget_bytes = GAP_REBUILD_BYTES;
    enum err e = ERR_NONE;
    /* Both lists are sorted. */
    for (size_t i = 0, k = 0; e == ERR_NONE && (i < load->segment_count || k < files->count);) {
        if (i == load->segment_count ||
            (k < files->count && files->items[k] < load->segments[i].base_offset)) {
            e = segment_remove_file(fs, path, files->items[k++], GAP_INDEX_SUFFIX,
                                    &load->task.text);
            continue;
        }
        const struct segment_summary *segment = &load->segments[i];
        bool exists = k < files->count && files->items[k] == segment->base_offset;
        bool rebuilds = !exists && load->facts.traits.is_compacted;
        if (exists && !load->from_manifest &&
            (!segment->flushed || segment->end_offset >= load->facts.checkpoints.recovery_point)) {
            rebuilds = gap_index_skip(fs, path, segment->base_offset, segment->end_offset) < 0;
            e = i + 1 == load->segment_count
                    ? gap_index_truncate(fs, path, segment->base_offset, segment->end_offset,
                                         &load->task.text)
                    : gap_index_sync(fs, path, segment->base_offset, &load->task.text);
        }
        if (e == ERR_NONE && rebuilds) {
            e = rebuild_gap_index(load, fs, i, &budget_bytes);
        }
        k += exists;
        i++;
    }
    return e;
}

static bool begins_segment(const struct load *load, int64_t offset)
{
    for (size_t i = load->segment_count; i > 0; i--) {
        if (load->segments[i - 1].base_offset <= offset) {
            return load->segments[i - 1].base_offset == offset;
        }
    }
    return false;
}

/* Removes the snapshot if it is damaged. A failed read only makes recovery use an older one. */
static enum err read_snapshot(struct load *load, struct env_fs *fs, int64_t offset, bool *valid)
{
    enum err e = producers_read_snapshot(&load->producers, fs, load->task.path, offset, NULL);
    *valid = e == ERR_NONE;
    if (e != ERR_CORRUPT) {
        return ERR_NONE;
    }
    load->lost_snapshot = true;
    rebuilt_files_add_segment(&load->rebuilt, offset, ".snapshot", SNAPSHOT_DAMAGED);
    return segment_remove_file(fs, load->task.path, offset, ".snapshot", &load->task.text);
}

/* The replay accepts a batch whose only flaw is its leader epoch, and takes the lost segments after
 * it for a gap. They may hold the abort marker of any earlier record. */
static void mark_hidden_segments(struct load *load)
{
    const struct producers_damage replayed = load->producers.damage;
    FOR_EACH(range, load->plan.ranges, load->plan.count) {
        const struct invalid_bytes *invalid = range->invalid;
        bool was_seen = replayed.found && (replayed.first_offset == range->first_offset ||
                                           replayed.last_offset == range->first_offset);
        if (range->action == ACTION_REPAIR && invalid != NULL && invalid->may_hide_segments &&
            invalid->range.header_only && invalid->range.next_offset != INT64_MAX && !was_seen) {
            producers_mark_damage(&load->producers, range->first_offset, false);
            producers_limit_stable_offset(&load->producers, 0);
        }
    }
}

/* Returns the newest segment checkpoint if it is still valid, and otherwise NULL. */
static struct segment_checkpoint *newest_checkpoint(const struct load *load)
{
    size_t count = load->has_removed_snapshots ? 0 : load->facts.segment_checkpoints.count;
    struct segment_checkpoint *newest =
        count > 0 ? &load->facts.segment_checkpoints.items[count - 1] : NULL;
    return newest != NULL && begins_segment(load, newest->summary.base_offset) &&
                   newest->summary.end_offset <= load->opened.end_offset
               ? newest
               : NULL;
}

static void remove_expired_producers(struct load *load, struct env_fs *fs)
{
    const struct log_open_result *opened = &load->opened;
    if (load->facts.files.has_append_times) {
        load->append_times =
            append_times_read(fs, load->task.path, &load->facts.epochs, opened->start_offset,
                              opened->end_offset, &load->append_times_synced);
    }
    producers_remove_expired(&load->producers, load->append_times.expired_offset,
                             opened->end_offset);
}

enum err load_derived_producers(struct load *load, struct env_fs *fs)
{
    const struct log_files *files = &load->facts.files;
    const struct checkpointed_offsets *points = &load->facts.checkpoints;
    const struct manifest_entry *last =
        points->manifest_count > 0 ? &points->manifest[points->manifest_count - 1] : NULL;
    bool had_producers = last != NULL && last->producers > 0;
    int64_t end_offset = load->opened.end_offset;
    enum err e = ERR_NONE;
    int64_t best = -1;
    int64_t first = load->segment_count > 0 ? load->segments[0].base_offset : 0;
    for (size_t i = files->snapshots.count; e == ERR_NONE && i > 0; i--) {
        int64_t offset = files->snapshots.items[i - 1];
        if (offset <= end_offset && offset >= first && best < 0) {
            bool valid = load->from_manifest && !had_producers && offset == end_offset;
            e = valid ? ERR_NONE : read_snapshot(load, fs, offset, &valid);
            best = valid ? offset : -1;
        } else if (offset > end_offset || !begins_segment(load, offset)) {
            e = segment_remove_file(fs, load->task.path, offset, ".snapshot", &load->task.text);
        }
    }
    load->best_snapshot = best;
    if (!load->lost_snapshot && best < end_offset && had_producers) {
        load->lost_snapshot = true;
        rebuilt_files_add_segment(&load->rebuilt, end_offset, ".snapshot", "is missing");
    }
    if (e == ERR_NONE) {
        size_t count = load->segment_count;
        int64_t *bases = mem_array(count + 1, sizeof *bases);
        for (size_t i = 0; i < count; i++) {
            bases[i] = load->segments[i].base_offset;
        }
        e = producers_rebuild(&load->producers, fs, load->task.path, best, newest_checkpoint(load),
                              bases, count, files->txn_indexes.count + files->txn_sums.count > 0,
                              load->opened.start_offset, load->local_start_offset, end_offset,
                              &load->rebuilt, &load->task.text);
        mem_free(bases);
        mark_hidden_segments(load);
        remove_expired_producers(load, fs);
    }
    return e;
}

/* Writes the aborted transactions that recovery found to .txnindex files. Call this before writing
 * a new producer snapshot, because the next recovery does not look for abort markers below that
 * snapshot. */
static enum err save_txns(struct load *load, struct env_fs *fs)
{
    enum err e = ERR_NONE;
    const struct txns *aborted = &load->producers.aborted;
    for (size_t i = 0; e == ERR_NONE && aborted->count > 0 && i < load->segment_count; i++) {
        LOCAL_BYTES(content);
        int64_t base = load->segments[i].base_offset;
        int64_t end = load->segments[i].end_offset;
        if (end > load->best_snapshot) {
            txns_encode(aborted, base, end, &content);
            e = txns_write(fs, load->task.path, base, &content, &load->task.text);
        }
    }
    return e;
}

static enum err write_snapshot_files(struct load *load, struct env_fs *fs, struct bytes *content)
{
    AUTO_FREE char *path = segment_path(load->task.path, load->opened.end_offset, ".snapshot");
    RETURN_IF_ERROR(save_txns(load, fs));
    RETURN_IF_ERROR(file_put(fs, path, content->data, content->size, true, &load->task.text));
    return env_fs_sync_dir(fs, load->task.path, &load->task.text);
}

enum err load_derived_renew_snapshot(struct load *load, struct env_fs *fs, bool *disk_full)
{
    const struct segment_summary *last = &load->segments[load->segment_count - 1];
    bool outdated =
        load->best_snapshot < last->base_offset &&
        (load->facts.files.snapshots.count > 0 || producers_count(&load->producers) > 0);
    if (load->producers.damage.found || (!outdated && !load->lost_snapshot)) {
        return ERR_NONE;
    }
    LOCAL_BYTES(content);
    producers_snapshot(&load->producers, &content);
    enum err e = write_snapshot_files(load, fs, &content);
    *disk_full = e == ERR_NO_SPACE;
    return *disk_full ? ERR_NONE : e;
}
