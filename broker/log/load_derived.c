/* Loads the files that are derived from a log's segments: indexes, leader epochs, producer state
 * and the log's part of the segment manifest. Runs on a worker thread. */
#include "broker/log/load.h"
#include "common/base/assert.h"

static enum err read_index_file(struct load *load, struct env_fs *fs, int64_t base,
                                const char *suffix, struct bytes *out)
{
    enum { INDEX_LIMIT_BYTES = 256 << 20 };
    char *path = segment_path(load->task.path, base, suffix);
    enum err e = env_fs_read_file(fs, path, INDEX_LIMIT_BYTES, out, &load->task.text);
    mem_free(path);
    return e;
}

enum err load_index(struct load *load, struct env_fs *fs, int64_t base, int64_t size,
                    struct segment_index *index)
{
    struct bytes offsets = {0};
    struct bytes times = {0};
    enum err e = read_index_file(load, fs, base, ".index", &offsets);
    if (e == ERR_NONE) {
        e = read_index_file(load, fs, base, ".timeindex", &times);
    }
    if (e == ERR_NONE) {
        e = index_decode(index, &offsets, &times, base, size, &load->task.text);
    }
    if (e == ERR_NONE && size > 0 && index->time_count == 0) {
        /* The segment has data but its time index is empty. Report the index as missing, so that
         * the caller rebuilds it. */
        e = ERR_NOT_FOUND;
    }
    bytes_free(&offsets);
    bytes_free(&times);
    return e == ERR_TOO_LARGE ? ERR_CORRUPT : e;
}

enum err load_summary_from_index(struct load *load, struct env_fs *fs, struct env_file *file,
                                 int64_t size, struct segment_summary *summary)
{
    int64_t base = summary->base_offset;
    struct batch_scanner scan;
    struct scanned_batch found;
    struct index_offset last = {0};
    if (summary->index.offset_count > 0) {
        last = summary->index.offsets[summary->index.offset_count - 1];
    }
    struct segment_index index = summary->index;
    *summary = segment_summary_empty(base);
    summary->size = size;
    summary->index = index;
    if (summary->index.time_count > 0) {
        const struct index_time *time = &summary->index.times[summary->index.time_count - 1];
        summary->max_timestamp = time->timestamp;
        summary->max_timestamp_offset = base + time->relative_offset;
    }
    int64_t from = load->old_time_indexes
                       ? 0
                       : index_floor(&summary->index, base, summary->max_timestamp_offset);
    batch_scanner_init(&scan, fs, file, 0, size);
    scan.exact_timestamps = true;
    enum err e = batch_scanner_next(&scan, false, &found, &load->task.text);
    if (e == ERR_NONE) {
        summary->first_timestamp = found.batch.max_timestamp;
    }
    scan.at = from < last.position ? from : last.position;
    while (e == ERR_NONE &&
           (e = batch_scanner_next(&scan, false, &found, &load->task.text)) == ERR_NONE) {
        if (found.batch.base_offset < summary->end_offset ||
            batch_last_offset(&found.batch) - base > INT32_MAX ||
            found.batch.max_timestamp > summary->max_timestamp) {
            e = ERR_CORRUPT;
        }
        summary->end_offset = batch_next_offset(&found.batch);
        summary->unindexed_bytes = (int32_t)(scan.at - last.position);
        if (summary->index.offset_count > 0 && found.position == last.position &&
            summary->end_offset - 1 != base + last.relative_offset) {
            e = ERR_CORRUPT; /* The index does not match this segment. */
        }
    }
    batch_scanner_free(&scan);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

bool load_files_match_manifest(const struct load *load, struct env_fs *fs)
{
    bool same = load->manifest_count == load->base_count && load->index_count == load->base_count &&
                load->time_index_count == load->base_count;
    for (size_t i = 0; same && i < load->manifest_count; i++) {
        const struct manifest_entry *k = &load->manifest[i];
        struct env_file *file = NULL;
        int64_t size = -1;
        char *path = segment_path(load->task.path, load->bases[i], ".log");
        same = k->base_offset == load->bases[i] &&
               env_fs_open(fs, path, ENV_OPEN_READ, &file, NULL) == ERR_NONE &&
               env_fs_size(fs, file, &size, NULL) == ERR_NONE && size == k->size &&
               (i == 0 || load->manifest[i - 1].end_offset <= k->base_offset);
        env_file_unref(file);
        mem_free(path);
    }
    return same;
}

/* Returns true if the indexes are consistent with the manifest entry. */
static bool index_matches_manifest(const struct segment_index *index,
                                   const struct manifest_entry *k)
{
    if (index->time_count > 0 &&
        index->times[index->time_count - 1].timestamp != k->max_timestamp) {
        return false;
    }
    return index->offset_count == 0 ||
           k->base_offset + index->offsets[index->offset_count - 1].relative_offset < k->end_offset;
}

bool load_from_manifest(struct load *load, struct env_fs *fs)
{
    size_t count = load->manifest_count;
    if (!load->clean || load->verify || count == 0 ||
        load->manifest[count - 1].end_offset != load->recovery_point ||
        !load_files_match_manifest(load, fs)) {
        return false;
    }
    struct segment_index index = {0};
    const struct manifest_entry *last = &load->manifest[count - 1];
    if (last->unindexed_bytes == last->size && (last->size == 0 || last->max_timestamp >= 0)) {
        /* The active segment is too small to have any offset index entries. Build its single time
         * index entry from the manifest instead of reading the index files. */
        index_add_time(&index, last->base_offset, last->max_timestamp, last->max_timestamp_offset);
    } else if (load_index(load, fs, last->base_offset, last->size, &index) != ERR_NONE ||
               !index_matches_manifest(&index, last)) {
        index_free(&index);
        return false;
    }
    ASSERT(load->segment_count == 0);
    for (size_t i = 0; i < count; i++) {
        const struct manifest_entry *k = &load->manifest[i];
        *MEM_PUSH(load->segments, load->segment_count, load->segment_capacity) =
            (struct segment_summary){.base_offset = k->base_offset,
                                     .end_offset = k->end_offset,
                                     .size = k->size,
                                     .max_timestamp = k->max_timestamp,
                                     .max_timestamp_offset = k->max_timestamp_offset,
                                     .first_timestamp = k->first_timestamp,
                                     .unindexed_bytes = (int32_t)k->unindexed_bytes,
                                     .flushed = i + 1 < count};
    }
    load->segments[count - 1].index = index;
    load->no_producers = last->producers == 0;
    return true;
}

enum err load_epochs(struct load *load, struct env_fs *fs)
{
    struct bytes content = {0};
    char *path = path_join(load->task.path, "leader-epoch-checkpoint");
    enum err e = env_fs_read_file(fs, path, CHECKPOINT_LIMIT_BYTES, &content, &load->task.text);
    if (e == ERR_NONE) {
        e = epochs_parse(content.data, content.size, &load->epochs, &load->task.text);
        if (e != ERR_NONE) {
            err_wrap(&load->task.text, "%s is corrupt", path);
        }
    }
    bytes_free(&content);
    mem_free(path);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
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

enum err load_producers(struct load *load, struct env_fs *fs, int64_t end_offset)
{
    enum err e = ERR_NONE;
    int64_t best = -1;
    int64_t first = load->segment_count > 0 ? load->segments[0].base_offset : 0;
    for (size_t i = load->snapshot_count; e == ERR_NONE && i > 0; i--) {
        int64_t offset = load->snapshots[i - 1];
        if (offset <= end_offset && offset >= first && best < 0) {
            bool empty = load->no_producers && offset == end_offset;
            if (empty || producers_read_snapshot(&load->producers, fs, load->task.path, offset,
                                                 NULL) == ERR_NONE) {
                best = offset;
            } else {
                producers_free(&load->producers);
            }
        } else if (offset > end_offset || !begins_segment(load, offset)) {
            e = segment_remove_file(fs, load->task.path, offset, ".snapshot", &load->task.text);
        }
    }
    load->best_snapshot = best;
    if (e == ERR_NONE) {
        size_t count = load->segment_count;
        int64_t *bases = mem_array(count + 1, sizeof *bases);
        for (size_t i = 0; i < count; i++) {
            bases[i] = load->segments[i].base_offset;
        }
        e = producers_rebuild(&load->producers, fs, load->task.path, best, bases, count, load->txns,
                              load->opened.start_offset, end_offset, &load->task.text);
        mem_free(bases);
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
        struct bytes content = {0};
        int64_t base = load->segments[i].base_offset;
        int64_t end = load->segments[i].end_offset;
        if (end > load->best_snapshot) {
            txns_encode(aborted, base, end, &content);
            e = txns_write(fs, load->task.path, base, &content, &load->task.text);
        }
        bytes_free(&content);
    }
    return e;
}

enum err load_renew_snapshot(struct load *load, struct env_fs *fs, bool *disk_full)
{
    const struct segment_summary *last = &load->segments[load->segment_count - 1];
    if (load->clean || load->best_snapshot >= last->base_offset ||
        (load->snapshot_count == 0 && producers_count(&load->producers) == 0)) {
        return ERR_NONE;
    }
    struct bytes content = {0};
    char *path = segment_path(load->task.path, load->opened.end_offset, ".snapshot");
    producers_snapshot(&load->producers, &content);
    enum err e = save_txns(load, fs);
    if (e == ERR_NONE) {
        e = file_put(fs, path, content.data, content.size, true, &load->task.text);
    }
    if (e == ERR_NONE) {
        e = env_fs_sync_dir(fs, load->task.path, &load->task.text);
    }
    mem_free(path);
    bytes_free(&content);
    *disk_full = e == ERR_NO_SPACE;
    return *disk_full ? ERR_NONE : e;
}
