/* Loads the files that are derived from a log's segments: indexes, leader epochs, producer state
 * and the log's part of the segment manifest. Runs on a worker thread.
 *
 * Nothing is kept in memory unless a checksum or the segments confirm it. */
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/checked_file.h"
#include "broker/log/format/derived_check.h"
#include "broker/log/format/index_file.h"
#include "broker/log/lifecycle/load.h"

/* Opening a log reads this much of its rolled segments in order to rebuild their gap indexes. */
enum { GAP_REBUILD_BYTES = 8 << 20, GAP_REBUILD_OVERHEAD_BYTES = 256 << 10 };

enum err load_index(struct load *load, struct env_fs *fs, int64_t base, int64_t size,
                    struct segment_index *index)
{
    LOCAL_BYTES(offsets);
    LOCAL_BYTES(times);
    RETURN_IF_ERROR(
        index_file_read(fs, load->task.path, base, ".index", &offsets, &load->task.text));
    RETURN_IF_ERROR(
        index_file_read(fs, load->task.path, base, ".timeindex", &times, &load->task.text));
    RETURN_IF_ERROR(index_decode(index, &offsets, &times, base, size, &load->task.text));
    if (size > 0 && index->time_count == 0) {
        /* The segment has data but its time index is empty. Report the index as missing, so that
         * the caller rebuilds it. */
        return ERR_NOT_FOUND;
    }
    return ERR_NONE;
}

/* Returns ERR_CORRUPT unless the batches from scan->at on include those that the last entries of
 * both indexes name, and none has a larger timestamp than the time index. */
static enum err summarize_tail(struct load *load, struct segment_checker *checker,
                               struct index_offset last, struct segment_summary *summary)
{
    struct scanned_batch found;
    int64_t base = summary->base_offset;
    bool found_last = summary->index.offset_count == 0;
    bool found_largest = summary->index.time_count == 0;
    enum err e = ERR_NONE;
    while ((e = segment_checker_next_intact(checker, &found, &load->task.text)) == ERR_NONE) {
        int64_t last_offset = batch_last_offset(&found.batch);
        if (found.batch.max_timestamp > summary->max_timestamp) {
            return ERR_CORRUPT;
        }
        found_last |= found.position == last.position && last_offset <= base + last.relative_offset;
        found_largest |= found.batch.max_timestamp == summary->max_timestamp &&
                         found.batch.base_offset <= summary->max_timestamp_offset &&
                         last_offset >= summary->max_timestamp_offset;
        summary->end_offset = last_offset + 1;
        summary->unindexed_bytes = (int32_t)(checker->scan.at - last.position);
    }
    bool in_range =
        summary->index.offset_count == 0 || base + last.relative_offset < summary->end_offset;
    return e != ERR_NOT_FOUND                        ? e
           : found_last && found_largest && in_range ? ERR_NONE
                                                     : ERR_CORRUPT;
}

/* The active segment's indexes stay in memory, where they are trusted, so every entry is compared
 * with the batch headers. */
static enum err check_active_indexes(struct load *load, struct env_fs *fs,
                                     struct batch_scanner *scan, int64_t base)
{
    struct derived_check check;
    struct scanned_batch found;
    enum err e =
        derived_check_begin(&check, fs, load->task.path, base, true, base, &load->task.text);
    scan->at = 0;
    while (e == ERR_NONE &&
           (e = batch_scanner_next(scan, false, &found, &load->task.text)) == ERR_NONE) {
        found.bytes = NULL; /* Only the header was read. The .txnindex is checked elsewhere. */
        derived_check_batch(&check, &found);
    }
    (void)derived_check_end(&check);
    derived_check_free(&check);
    bool valid = check.damage[DERIVED_INDEX] == NULL && check.damage[DERIVED_TIME_INDEX] == NULL;
    return e != ERR_NOT_FOUND ? e : valid ? ERR_NONE : ERR_CORRUPT;
}

enum err load_summary_from_index(struct load *load, struct env_fs *fs, struct env_file *file,
                                 int64_t size, struct segment_summary *summary)
{
    int64_t base = summary->base_offset;
    struct batch_scanner scan;
    struct scanned_batch first;
    struct segment_index index = summary->index;
    struct index_offset last = {0};
    if (index.offset_count > 0) {
        last = index.offsets[index.offset_count - 1];
    }
    *summary = segment_summary_empty(base);
    summary->size = size;
    summary->index = index;
    if (index.time_count > 0) {
        summary->max_timestamp = index.times[index.time_count - 1].timestamp;
        summary->max_timestamp_offset = base + index.times[index.time_count - 1].relative_offset;
    }
    int64_t from = index_floor(&index, base, summary->max_timestamp_offset);
    batch_scanner_init(&scan, fs, file, 0, size);
    scan.exact_timestamps = true;
    enum err e = batch_scanner_next(&scan, false, &first, &load->task.text);
    if (e == ERR_NONE) {
        summary->first_timestamp = first.batch.max_timestamp;
    }
    if (e == ERR_NONE || e == ERR_NOT_FOUND) {
        /* The batch before the last indexed one confirms the base offsets of those that follow. */
        int64_t before_last = index_floor(&index, base, base + last.relative_offset - 1);
        struct segment_context context = load_segment_context(load, base);
        struct segment_checker checker;
        segment_checker_init(&checker, fs, file, MIN(from, before_last), size, &context);
        e = summarize_tail(load, &checker, last, summary);
        segment_checker_free(&checker);
    }
    if (e == ERR_NONE && base == load->bases[load->base_count - 1]) {
        e = check_active_indexes(load, fs, &scan, base);
    }
    batch_scanner_free(&scan);
    return e;
}

void load_report_rebuilt_indexes(struct load *load, const struct segment_summary *summary)
{
    /* Without timestamps, an empty time index is valid, and only a scan can confirm it. */
    if (summary->max_timestamp >= 0) {
        rebuilt_files_add_segment(&load->rebuilt, summary->base_offset, ".index",
                                  "or its .timeindex is missing or does not match the segment");
    }
}

bool load_files_match_manifest(const struct load *load, struct env_fs *fs)
{
    bool same = load->manifest_count == load->base_count && load->index_count == load->base_count &&
                load->time_index_count == load->base_count;
    for (size_t i = 0; same && i < load->manifest_count; i++) {
        const struct manifest_entry *k = &load->manifest[i];
        struct env_file *file = NULL;
        int64_t size = -1;
        AUTO_FREE char *path = segment_path(load->task.path, load->bases[i], ".log");
        same = k->base_offset == load->bases[i] &&
               env_fs_open(fs, path, ENV_OPEN_READ, &file, NULL) == ERR_NONE &&
               env_fs_size(fs, file, &size, NULL) == ERR_NONE && size == k->size &&
               (i == 0 || load->manifest[i - 1].end_offset <= k->base_offset);
        env_file_unref(file);
    }
    return same;
}

bool load_from_manifest(struct load *load, struct env_fs *fs)
{
    size_t count = load->manifest_count;
    if (!load->clean || load->verify || load->lost_epochs || count == 0 ||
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
               index_checksum(&index) != last->index_crc) {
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
    if (is_last ? segment->size == 0 : segment->size > *budget_bytes) {
        return ERR_NONE;
    }
    *budget_bytes -= segment->size + GAP_REBUILD_OVERHEAD_BYTES;
    enum err e = segment_rebuild_gap_index(fs, &context, segment->size, &load->task.text);
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

enum err load_gap_indexes(struct load *load, struct env_fs *fs, bool from_manifest)
{
    const char *path = load->task.path;
    int64_t budget_bytes = GAP_REBUILD_BYTES;
    enum err e = ERR_NONE;
    /* Both lists are sorted. */
    for (size_t i = 0, k = 0;
         e == ERR_NONE && (i < load->segment_count || k < load->gap_index_count);) {
        if (i == load->segment_count ||
            (k < load->gap_index_count && load->gap_indexes[k] < load->segments[i].base_offset)) {
            e = segment_remove_file(fs, path, load->gap_indexes[k++], GAP_INDEX_SUFFIX,
                                    &load->task.text);
            continue;
        }
        const struct segment_summary *segment = &load->segments[i];
        bool exists = k < load->gap_index_count && load->gap_indexes[k] == segment->base_offset;
        bool rebuilds = !exists && load->compacted;
        if (exists && !from_manifest &&
            (!segment->flushed || segment->end_offset >= load->recovery_point)) {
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

/* Kafka's file has no copy, and after a crash it may lack the epochs above the recovery point.
 * Recovery takes those from the batches. */
static enum err check_epochs(struct load *load, struct env_fs *fs, bool *valid)
{
    size_t count = load->base_count;
    while (!load->clean && count > 0 &&
           (count == load->base_count || load->bases[count] >= load->recovery_point)) {
        count--;
    }
    return epochs_match_segments(&load->epochs, fs, load->task.path, load->bases, count,
                                 load->start_offset, valid, &load->task.text);
}

/* Kafka does not checkpoint the log start offset of a log that starts with its first segment and is
 * not tiered. If the topic has been tiered since, only the first leader epoch shows the offset. */
static void infer_kafka_log_start(struct load *load)
{
    if (load->tiered && load->start_offset == 0 && load->base_count > 0 && load->epochs.count > 0 &&
        load->epochs.entries[0].start_offset == load->bases[0]) {
        load->start_offset = load->bases[0];
    }
}

enum err load_epochs(struct load *load, struct env_fs *fs)
{
    LOCAL_BYTES(content);
    enum checked_state state = CHECKED_ABSENT;
    AUTO_FREE char *path = path_join(load->task.path, EPOCH_CHECKPOINT_FILE);
    enum err e = checked_file_read(fs, path, &content, &state, &load->task.text);
    /* The recovery point passes a record only after its epoch has been written to the file. */
    bool required = load->base_count > 0 && load->recovery_point > load->bases[0] &&
                    load->recovery_point > load->start_offset;
    const char *damage =
        state == CHECKED_ABSENT && required ? "is missing" : checked_state_damage(state);
    bool valid = e == ERR_NONE && state != CHECKED_ABSENT && state != CHECKED_LOST;
    if (valid && epochs_parse(content.data, content.size, &load->epochs, NULL) != ERR_NONE) {
        valid = false;
        damage = "is corrupt";
    } else if (valid && state == CHECKED_UNVERIFIED && load->epochs.count > 0) {
        e = check_epochs(load, fs, &valid);
        damage = valid ? NULL : "does not match the segments";
    }
    if (valid && state == CHECKED_UNVERIFIED) {
        infer_kafka_log_start(load);
    }
    if (e == ERR_NONE && valid) {
        e = checked_file_repair(fs, load->task.path, EPOCH_CHECKPOINT_FILE, &content, state,
                                &load->task.text);
    } else if (e == ERR_NONE && state != CHECKED_ABSENT) {
        /* Without the file, this and any later recovery scan all segments for their epochs. */
        epochs_free(&load->epochs);
        e = file_remove(fs, path, &load->task.text);
    }
    load->lacks_epoch_file = state == CHECKED_ABSENT && load->recovery_point <= 0 &&
                             !uuid_is_zero(&load->commit.topic_id);
    if (load->lacks_epoch_file) {
        (void)epochs_assign(&load->epochs, load->commit.first_epoch, 0);
    }
    if (damage != NULL) {
        load->lost_epochs = !valid;
        rebuilt_files_add(&load->rebuilt, EPOCH_CHECKPOINT_FILE, damage);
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

enum err load_producers(struct load *load, struct env_fs *fs, int64_t end_offset)
{
    enum err e = ERR_NONE;
    int64_t best = -1;
    int64_t first = load->segment_count > 0 ? load->segments[0].base_offset : 0;
    for (size_t i = load->snapshot_count; e == ERR_NONE && i > 0; i--) {
        int64_t offset = load->snapshots[i - 1];
        if (offset <= end_offset && offset >= first && best < 0) {
            bool valid = load->no_producers && offset == end_offset;
            e = valid ? ERR_NONE : read_snapshot(load, fs, offset, &valid);
            best = valid ? offset : -1;
        } else if (offset > end_offset || !begins_segment(load, offset)) {
            e = segment_remove_file(fs, load->task.path, offset, ".snapshot", &load->task.text);
        }
    }
    load->best_snapshot = best;
    const struct manifest_entry *last =
        load->manifest_count > 0 ? &load->manifest[load->manifest_count - 1] : NULL;
    if (!load->lost_snapshot && best < end_offset && last != NULL && last->producers > 0) {
        load->lost_snapshot = true;
        rebuilt_files_add_segment(&load->rebuilt, end_offset, ".snapshot", "is missing");
    }
    if (e == ERR_NONE) {
        size_t count = load->segment_count;
        int64_t *bases = mem_array(count + 1, sizeof *bases);
        for (size_t i = 0; i < count; i++) {
            bases[i] = load->segments[i].base_offset;
        }
        e = producers_rebuild(&load->producers, fs, load->task.path, best, bases, count, load->txns,
                              load->opened.start_offset, load->local_start_offset, end_offset,
                              &load->rebuilt, &load->task.text);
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

enum err load_renew_snapshot(struct load *load, struct env_fs *fs, bool *disk_full)
{
    const struct segment_summary *last = &load->segments[load->segment_count - 1];
    bool outdated = load->best_snapshot < last->base_offset &&
                    (load->snapshot_count > 0 || producers_count(&load->producers) > 0);
    if (load->producers.damage.found || (!outdated && !load->lost_snapshot)) {
        return ERR_NONE;
    }
    LOCAL_BYTES(content);
    producers_snapshot(&load->producers, &content);
    enum err e = write_snapshot_files(load, fs, &content);
    *disk_full = e == ERR_NO_SPACE;
    return *disk_full ? ERR_NONE : e;
}
