/* Describes segments by the segment manifest, or by their indexes and last batches. */
#include "broker/log/load/survey_indexes.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/derived_check.h"
#include "broker/log/format/index_file.h"

static enum err read_indexes(const struct survey *survey, int64_t base, int64_t size,
                             struct segment_index *index)
{
    LOCAL_BYTES(offsets);
    LOCAL_BYTES(times);
    RETURN_IF_ERROR(
        index_file_read(survey->fs, survey->path, base, ".index", &offsets, survey->text));
    RETURN_IF_ERROR(
        index_file_read(survey->fs, survey->path, base, ".timeindex", &times, survey->text));
    RETURN_IF_ERROR(index_decode(index, &offsets, &times, base, size, survey->text));
    if (size > 0 && index->time_count == 0) {
        /* The segment has data but its time index is empty. Report the index as missing, so that
         * the caller rebuilds it. */
        return ERR_NOT_FOUND;
    }
    return ERR_NONE;
}

/* Returns ERR_CORRUPT unless the batches from scan->at on include those that the last entries of
 * both indexes name, and none has a larger timestamp than the time index. */
static enum err summarize_tail(const struct survey *survey, struct segment_checker *checker,
                               struct index_offset last, struct segment_summary *summary)
{
    struct scanned_batch found;
    int64_t base = summary->base_offset;
    bool found_last = summary->index.offset_count == 0;
    bool found_largest = summary->index.time_count == 0;
    enum err e = ERR_NONE;
    while ((e = segment_checker_next_intact(checker, &found, survey->text)) == ERR_NONE) {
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
static enum err check_active_indexes(const struct survey *survey, struct batch_scanner *scan,
                                     int64_t base)
{
    struct derived_check check;
    struct scanned_batch found;
    enum err e =
        derived_check_begin(&check, survey->fs, survey->path, base, true, base, survey->text);
    scan->at = 0;
    while (e == ERR_NONE &&
           (e = batch_scanner_next(scan, false, &found, survey->text)) == ERR_NONE) {
        found.bytes = NULL; /* Only the header was read. The .txnindex is checked elsewhere. */
        derived_check_batch(&check, &found);
    }
    (void)derived_check_end(&check);
    derived_check_free(&check);
    bool valid = check.damage[DERIVED_INDEX] == NULL && check.damage[DERIVED_TIME_INDEX] == NULL;
    return e != ERR_NOT_FOUND ? e : valid ? ERR_NONE : ERR_CORRUPT;
}

static enum err summarize(const struct survey *survey, const struct segment_context *context,
                          struct env_file *file, int64_t size, struct segment_summary *summary)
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
    batch_scanner_init(&scan, survey->fs, file, 0, size);
    scan.exact_timestamps = true;
    enum err e = batch_scanner_next(&scan, false, &first, survey->text);
    if (e == ERR_NONE) {
        summary->first_timestamp = first.batch.max_timestamp;
    }
    if (e == ERR_NONE || e == ERR_NOT_FOUND) {
        /* The batch before the last indexed one confirms the base offsets of those that follow. */
        int64_t before_last = index_floor(&index, base, base + last.relative_offset - 1);
        struct segment_checker checker;
        segment_checker_init(&checker, survey->fs, file, MIN(from, before_last), size, context);
        e = summarize_tail(survey, &checker, last, summary);
        segment_checker_free(&checker);
    }
    if (e == ERR_NONE && context->end_offset == INT64_MAX) {
        e = check_active_indexes(survey, &scan, base);
    }
    batch_scanner_free(&scan);
    return e;
}

enum err survey_indexes_summarize(const struct survey *survey,
                                  const struct segment_context *context, struct env_file *file,
                                  int64_t size, struct segment_summary *summary)
{
    RETURN_IF_ERROR(read_indexes(survey, summary->base_offset, size, &summary->index));
    return summarize(survey, context, file, size, summary);
}

bool survey_indexes_match_manifest(const struct survey *survey, struct log_facts *facts)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    const struct log_files *files = &facts->files;
    bool same = points->manifest_count == files->segments.count &&
                files->indexes.count == files->segments.count &&
                files->time_indexes.count == files->segments.count;
    for (size_t i = 0; same && i < points->manifest_count; i++) {
        const struct manifest_entry *k = &points->manifest[i];
        struct env_file *file = NULL;
        int64_t size = -1;
        AUTO_FREE char *path = segment_path(survey->path, files->segments.items[i], ".log");
        same = k->base_offset == files->segments.items[i] &&
               env_fs_open(survey->fs, path, ENV_OPEN_READ, &file, NULL) == ERR_NONE &&
               env_fs_size(survey->fs, file, &size, NULL) == ERR_NONE && size == k->size &&
               (i == 0 || points->manifest[i - 1].end_offset <= k->base_offset);
        if (same && i + 1 == points->manifest_count) {
            same = env_fs_modified(survey->fs, file, &facts->last_modified_ms, NULL) == ERR_NONE;
        }
        env_file_unref(file);
    }
    return same;
}

bool survey_indexes_use_manifest(const struct survey *survey, struct log_facts *facts)
{
    const struct checkpointed_offsets *points = &facts->checkpoints;
    size_t count = points->manifest_count;
    if (!points->is_clean || count == 0 ||
        points->manifest[count - 1].end_offset != points->recovery_point ||
        ARRAY_ANY(entry, points->manifest, count, entry->index_crc == MANIFEST_INCOMPLETE_INDEX) ||
        !survey_indexes_match_manifest(survey, facts)) {
        return false;
    }
    struct segment_index index = {0};
    const struct manifest_entry *last = &points->manifest[count - 1];
    if (last->unindexed_bytes == last->size && (last->size == 0 || last->max_timestamp >= 0)) {
        /* The active segment is too small to have any offset index entries. Build its single time
         * index entry from the manifest instead of reading the index files. */
        index_add_time(&index, last->base_offset, last->max_timestamp, last->max_timestamp_offset);
    } else if (read_indexes(survey, last->base_offset, last->size, &index) != ERR_NONE ||
               index_checksum(&index) != last->index_crc) {
        index_free(&index);
        return false;
    }
    ASSERT(facts->segment_count == 0);
    for (size_t i = 0; i < count; i++) {
        const struct manifest_entry *k = &points->manifest[i];
        struct segment_summary summary = {.base_offset = k->base_offset,
                                          .end_offset = k->end_offset,
                                          .size = k->size,
                                          .max_timestamp = k->max_timestamp,
                                          .max_timestamp_offset = k->max_timestamp_offset,
                                          .first_timestamp = k->first_timestamp,
                                          .unindexed_bytes = (int32_t)k->unindexed_bytes};
        *MEM_PUSH(facts->segments, facts->segment_count, facts->segment_capacity) =
            (struct segment_facts){.summary = summary,
                                   .file_size = k->size,
                                   .reading = SEGMENT_FROM_MANIFEST,
                                   .continuation = -1};
    }
    facts->segments[count - 1].summary.index = index;
    return true;
}
