/* Notices segments that are missing or too short when a log is opened. Runs on a worker thread.
 *
 * A placeholder segment of invalid bytes takes the place of the lost records. They are then found
 * as damage, now and after any restart, and are repaired like any other damage. */
#include "broker/log/lifecycle/load.h"

enum err load_remove_snapshots_above(struct load *load, struct env_fs *fs, int64_t offset)
{
    while (load->snapshot_count > 0 && load->snapshots[load->snapshot_count - 1] > offset) {
        load->snapshot_count--;
    }
    return producers_remove_snapshots_above(fs, load->task.path, offset, &load->task.text);
}

static enum err write_placeholder(struct load *load, struct env_fs *fs, int64_t base)
{
    static const uint8_t zeros[BATCH_HEADER_BYTES];
    AUTO_FREE char *path = segment_path(load->task.path, base, ".log");
    RETURN_IF_ERROR(load_remove_snapshots_above(load, fs, base));
    RETURN_IF_ERROR(segment_remove_indexes(fs, load->task.path, base, &load->task.text));
    RETURN_IF_ERROR(file_put(fs, path, zeros, sizeof zeros, true, &load->task.text));
    return env_fs_sync_dir(fs, load->task.path, &load->task.text);
}

static void insert_base(struct load *load, size_t i, int64_t base)
{
    *MEM_INSERT(load->bases, load->base_count, load->base_capacity, i) = base;
}

/* Retention raises the log start offset checkpoint before it deletes a segment, and the first
 * leader epoch soon after. Kafka raises only the latter reliably. If both are lower than the first
 * segment, something else has removed the earlier ones, and the other replicas must not follow.
 *
 * Local retention raises neither, so only the manifest shows where a tiered log's segments began.
 * If none is left, its first producer snapshot does. Returns INT64_MAX if there is no evidence. */
static int64_t expected_start(const struct load *load)
{
    if (load->may_lack_start && load->clean && load->manifest_count > 0) {
        return load->manifest[0].base_offset;
    }
    if (load->may_lack_start && load->base_count > 0) {
        return INT64_MAX;
    }
    if (load->may_lack_start && load->snapshot_count > 0 &&
        load->snapshots[0] < load_checkpointed_end(load)) {
        return load->snapshots[0];
    }
    if (load->epochs.count > 0) {
        return load->epochs.entries[0].start_offset;
    }
    if (load->keeps_damage && load->base_count > 0 &&
        load_checkpointed_end(load) > load->bases[0]) {
        /* The epochs of these records are lost too. If retention did delete the earlier segments,
         * the repair finds no copy and starts the log after them. */
        return load->start_offset;
    }
    return load->commit.epoch_end > 0 && load->commit.previous_epoch < 0 ? load->commit.epoch_start
                                                                         : INT64_MAX;
}

enum err load_replace_missing_start(struct load *load, struct env_fs *fs)
{
    int64_t start = expected_start(load);
    int64_t end = load->base_count > 0 ? load->bases[0] : load_checkpointed_end(load);
    start = start > load->start_offset ? start : load->start_offset;
    /* A log that restarted at a higher offset may have older checkpoints, but no commit point. */
    bool was_synced = end <= load_checkpointed_end(load) || load->commit.end_offset > start;
    /* An index is written after the sync of its segment, and deleted before such a restart. */
    bool has_index = load->base_count > 0 && load->index_count > 0 && load->indexed[0] < end;
    if (load->is_metadata_log || start >= end || end - start > INT32_MAX ||
        !(was_synced || has_index)) {
        return ERR_NONE;
    }
    if (!was_synced) {
        load->commit.end_offset = end; /* Otherwise the placeholder would count as a torn write. */
    }

    /* A repair needs the leader epochs, and must fit in one segment. */
    bool has_epochs = load->epochs.count > 0 || load->commit.epoch_end > 0;
    if (load->base_count == 0 && (!has_epochs || load->index_count > 2)) {
        return ERR_NONE; /* The log does not open, and the replica is copied again. */
    }
    /* In a copy of a compacted log, the first epoch begins at the first remaining batch. */
    if (load->is_only_compacted && !load->may_lack_start && end - load->start_offset <= INT32_MAX) {
        start = load->start_offset;
    }
    insert_base(load, 0, start);
    return write_placeholder(load, fs, start);
}

/* Returns true if the manifest of the last clean shutdown lists more data between the beginning of
 * segment `i` and the next segment than the files hold. */
static bool manifest_shows_loss(const struct load *load, size_t i)
{
    for (size_t k = 0; load->clean && k + 1 < load->manifest_count; k++) {
        if (load->manifest[k].base_offset == load->bases[i]) {
            return load->manifest[k].size > load->segments[i].size ||
                   load->manifest[k + 1].base_offset < load->bases[i + 1];
        }
    }
    return false;
}

/* Returns true if an index remains of a segment in the gap after segment `i`. Compaction leaves
 * one only if it is interrupted. */
static bool index_shows_loss(const struct load *load, size_t i)
{
    return load->swap_count == 0 &&
           ARRAY_ANY(item, load->indexed, load->index_count,
                     *item > load->bases[i] && *item >= load->segments[i].end_offset &&
                         *item < load->bases[i + 1]);
}

static bool lacks_synced_records(const struct load *load, size_t i)
{
    int64_t end = load->segments[i].end_offset;
    if (end >= load_checkpointed_end(load)) {
        return false;
    }
    if (i + 1 == load->base_count) {
        return load->start_offset < load_checkpointed_end(load);
    }
    return load_has_lost_tail(load, i + 1) ||
           (end < load->bases[i + 1] && load->bases[i + 1] > load->start_offset &&
            (manifest_shows_loss(load, i) || index_shows_loss(load, i)));
}

enum err load_replace_missing_after(struct load *load, struct env_fs *fs, size_t i)
{
    if (!lacks_synced_records(load, i)) {
        return ERR_NONE;
    }
    int64_t base = load->segments[i].end_offset;
    if (base > load->bases[i]) {
        insert_base(load, i + 1, base);
    } else {
        index_free(&load->segments[--load->segment_count].index);
    }
    return write_placeholder(load, fs, base);
}

static bool has_segment(const struct load *load, int64_t base)
{
    size_t low = BISECT(i, load->base_count, load->bases[i] < base);
    return low < load->base_count && load->bases[low] == base;
}

enum err load_remove_orphaned_indexes(struct load *load, struct env_fs *fs)
{
    enum err e = ERR_NONE;
    for (size_t k = 0; e == ERR_NONE && load->base_count > 0 && k < load->index_count; k++) {
        if (!has_segment(load, load->indexed[k])) {
            e = segment_remove_indexes(fs, load->task.path, load->indexed[k], &load->task.text);
        }
    }
    return e;
}
