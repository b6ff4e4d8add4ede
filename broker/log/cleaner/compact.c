/* The disk work of compacting one log (Kafka's Cleaner).
 *
 * Happy path: MAP records the latest offset of every key in the dirty section. COPY writes the
 * retained records of a group of segments to N.log.cleaned. SEAL syncs that file and its indexes,
 * and SWAP replaces the group with it. The last three phases repeat up to the end of the map.
 *
 * Offsets never change. Compaction retains:
 * - the latest record of each key, unless aborted;
 * - the records past the end of the map, unless aborted, or superseded within the batch at which
 *   the map became full;
 * - a tombstone until its delete horizon (KIP-534), or indefinitely if it follows an
 *   unreadable batch, which may contain its key;
 * - the header of each producer's last batch, and of the last cleanable batch;
 * - a placeholder for each leader epoch's first batch (consumer_view.h);
 * - a transaction marker until its delete horizon, which is set by the first pass that finds no
 *   batch of its transaction;
 * - expired tombstones and markers that another replica still needs (removal.h);
 * - unreadable batches, unchanged.
 *
 * Crash safety: the commit point is the synced rename to N.log.swap. The next open removes .cleaned
 * files and completes .swap files (load/load_swaps.c).
 *
 * Known limit: if a rename needs free space, a compaction swap on a full disk delays reads of
 * its segments until there is some. */
#include "broker/log/cleaner/compact.h"

#include "broker/log/format/batch_rewrite.h"
#include "broker/log/format/batch_scanner.h"
#include "common/wire/record_iterator.h"

enum { WRITE_BYTES = 1 << 20, GROUP_BYTES_MAX = 1900 << 20, BATCH_GROWTH_BYTES_MAX = 100 << 20 };

void compaction_free(struct compaction *c)
{
    if (c == NULL) {
        return;
    }
    mem_free(c->path);
    mem_free(c->sources);
    producer_table_free(&c->producers);
    epochs_free(&c->epochs);
    offset_map_free(&c->map);
    env_file_unref(c->from);
    env_file_unref(c->to);
    bytes_free(&c->pending);
    gap_writer_free(&c->gaps);
    txns_free(&c->aborted);
    txn_tracker_free(&c->txns);
    index_free(&c->summary.index);
    mem_free(c);
}

static enum err open_source(struct compaction *c, struct env_fs *fs, struct err_text *text)
{
    return segment_open_file(fs, c->path, c->sources[c->at].base_offset, ".log", ENV_OPEN_READ,
                             &c->from, text);
}

static void close_source(struct compaction *c)
{
    RELEASE_AND_NULL(env_file_unref, c->from);
    c->position = 0;
    c->at++;
}

/* Starts iterating over a batch's records for compaction. The cleaner must see every key, so it
 * does not enforce max.decompressed.message.bytes. Record values are streamed, so large ones need
 * no extra memory. */
static void begin_records(struct record_iterator *walk, const struct scanned_batch *found)
{
    record_iterator_stream(walk, found->bytes, &found->batch,
                           (struct record_stream_options){.keys = true});
}

/* Returns true if every record of the batch can be parsed. Older broker versions stored batches
 * without validating them, and the keys of a malformed batch must not supersede valid records. */
static bool is_readable(const struct scanned_batch *found)
{
    struct record_iterator walk;
    struct record record;
    begin_records(&walk, found);
    while (record_iterator_next(&walk, &record)) {
    }
    record_iterator_free(&walk);
    return walk.in.error == ERR_NONE;
}

/* Calls `each` for the batches of the segment being compacted, until this step has read and written
 * `budget_bytes` or `each` returns an error. Sets *ended at the end of the segment. */
static enum err read_batches(struct compaction *c, struct env_fs *fs, int64_t budget_bytes,
                             enum err (*each)(struct compaction *c, struct env_fs *fs,
                                              const struct scanned_batch *found,
                                              struct err_text *text),
                             bool *ended, struct err_text *text)
{
    struct segment_checker checker;
    struct scanned_batch found;
    const struct compaction_source *source = &c->sources[c->at];
    struct segment_context context = {.log_path = c->path,
                                      .base_offset = source->base_offset,
                                      .end_offset = source->end_offset,
                                      .epochs = &c->epochs,
                                      .epochs_end_offset = source->end_offset,
                                      .read_errors_are_damage = c->read_errors_are_damage};
    enum err e = ERR_NONE;
    *ended = false;
    segment_checker_init(&checker, fs, c->from, c->position, source->size, &context);
    checker.next_offset = c->position > 0 ? c->next_offset : source->base_offset;
    while (e == ERR_NONE && c->step_bytes < budget_bytes) {
        do { /* Damage that holds no record of the log is dropped. */
            e = segment_checker_next(&checker, &found, text);
        } while (e == ERR_CORRUPT && damaged_range_is_obsolete(&checker.damage, c->start_offset));
        if (e == ERR_NOT_FOUND) {
            *ended = true;
            break;
        }
        if (e == ERR_NONE) {
            e = each(c, fs, &found, text);
        }
        if (e == ERR_NONE) {
            c->position = checker.scan.at;
            c->next_offset = checker.next_offset;
            c->step_bytes += (int64_t)found.batch.size;
            c->read_bytes += (int64_t)found.batch.size;
        }
    }
    segment_checker_free(&checker);
    if (e == ERR_CORRUPT) {
        err_wrap(text, "%s/%020lld.log is corrupt", c->path, (long long)source->base_offset);
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

/* Adds the batch's keys to the offset map. Returns ERR_BUSY if the map is full. */
static enum err map_batch(struct compaction *c, struct env_fs *fs UNUSED,
                          const struct scanned_batch *found, struct err_text *text UNUSED)
{
    struct record_iterator walk;
    struct record record;
    if ((found->batch.attributes & BATCH_CONTROL) ||
        txn_tracker_is_aborted(&c->txns, &found->batch) ||
        batch_last_offset(&found->batch) < c->dirty_offset) {
        return ERR_NONE;
    }
    /* Keys are committed once the whole batch has been parsed. If they cannot all be staged, that
     * takes a separate pass. */
    if ((size_t)found->batch.records_count >= c->map.staged_max && !is_readable(found)) {
        return ERR_NONE;
    }
    /* Without all keys of the first dirty batch, compaction would never make progress. */
    bool must_fit = found->batch.base_offset <= c->dirty_offset;
    bool fits = true;
    begin_records(&walk, found);
    while (fits && record_iterator_next(&walk, &record)) {
        if (record.key.size >= 0) {
            offset_map_stage(&c->map, record.key.data, (size_t)record.key.size, record.offset);
        }
        if (c->map.staged_count == c->map.staged_max) {
            fits = offset_map_commit(&c->map, must_fit);
        }
    }
    record_iterator_free(&walk);
    if (walk.in.error != ERR_NONE) {
        offset_map_discard_staged(&c->map);
    } else if (!fits || !offset_map_commit(&c->map, must_fit)) {
        c->map_end = found->batch.base_offset;
        return ERR_BUSY;
    }
    return ERR_NONE;
}

static void begin_copy(struct compaction *c)
{
    RELEASE_AND_NULL(env_file_unref, c->from);
    c->position = 0;
    c->at = 0;
    c->group = 0;
    c->group_end = 0;
    c->phase = COMPACTION_COPY;
}

static enum err map_step(struct compaction *c, struct env_fs *fs, int64_t budget_bytes,
                         struct err_text *text)
{
    while (c->at < c->source_count && c->step_bytes < budget_bytes) {
        const struct compaction_source *source = &c->sources[c->at];
        bool ended = source->end_offset <= c->dirty_offset;
        enum err e = ERR_NONE;
        if (!ended && c->from == NULL) {
            e = open_source(c, fs, text);
        }
        if (e == ERR_NONE && !ended) {
            e = read_batches(c, fs, budget_bytes, map_batch, &ended, text);
        }
        if (e == ERR_BUSY) {
            begin_copy(c);
            return ERR_NONE;
        }
        RETURN_IF_ERROR(e);
        if (ended) {
            c->map_end = source->end_offset;
            close_source(c);
        }
    }
    if (c->at == c->source_count) {
        begin_copy(c);
    }
    return ERR_NONE;
}

struct batch_filter {
    const struct compaction *clean;
    const struct batch *batch;
    int32_t kept;
    bool aborted;
    bool unused_marker; /* The batch is a marker whose transaction has no batches left. */
    bool needs_horizon; /* A tombstone or an unused marker is kept. */
    bool expired;       /* The batch's delete horizon has passed. */
    bool removable;     /* It has, and no replica needs the batch's tombstones or marker. */
    bool removes_expired;
    size_t decompressed_bytes;
    bool drops_keyless;
};

static bool keep_record(void *ctx, const struct record *record)
{
    struct batch_filter *filter = ctx;
    const struct compaction *c = filter->clean;
    bool keep = record->offset >= c->map_end;
    /* The marker that ends a restore (PRODUCER_RESET_ID) never expires. A new replica rebuilds its
     * producer state from the batches before it, and needs the marker to forget those producers
     * again. */
    bool expires = (filter->unused_marker && filter->batch->producer_id != PRODUCER_RESET_ID) ||
                   record->value.size < 0;
    bool removed = expires && filter->removable;
    if (filter->aborted) {
        keep = false;
    } else if (filter->batch->attributes & BATCH_CONTROL) {
        keep = keep || !removed;
    } else if (!keep && record->key.size >= 0) {
        keep = !removed && !offset_map_supersedes(&c->map, record->key.data,
                                                  (size_t)record->key.size, record->offset);
    }
    filter->removes_expired = filter->removes_expired || removed;
    filter->drops_keyless |= !keep && record->key.size < 0;
    filter->kept += keep;
    filter->needs_horizon = filter->needs_horizon || (keep && expires);
    return keep;
}

/* Counts the records to keep. Returns false, and counts none, if the batch cannot be parsed. */
static bool count_retained(struct batch_filter *filter, const struct scanned_batch *found)
{
    struct record_iterator walk;
    struct record record;
    struct batch_filter counted = *filter;
    const struct batch *batch = &found->batch;
    const struct offset_set *superseded = &filter->clean->map.superseded;
    if (batch->records_count > 0 &&
        batch->records_count ==
            offset_set_count(superseded, batch->base_offset, batch_next_offset(batch))) {
        return true; /* The MAP phase has parsed the batch, and none of its records remains. */
    }
    begin_records(&walk, found);
    record_iterator_skip_offsets(&walk, superseded);
    while (record_iterator_next(&walk, &record)) {
        (void)keep_record(&counted, &record);
        record_iterator_skip_offsets(&walk, superseded);
    }
    record_iterator_free(&walk);
    if (walk.in.error != ERR_NONE) {
        return false;
    }
    *filter = counted;
    filter->decompressed_bytes = (size_t)walk.decompressed_bytes;
    return true;
}

/* A follower learns where an epoch starts only from the batches that it fetches. If the first one
 * were missing, it would later, as the leader, report a wrong end for the preceding epoch. Its own
 * followers would then keep divergent records or truncate committed ones (KIP-101). */
static bool begins_leader_epoch(const struct compaction *c, const struct batch *batch)
{
    return batch->partition_leader_epoch > 0 && epochs_at(&c->epochs, batch->base_offset) !=
                                                    epochs_at(&c->epochs, batch->base_offset - 1);
}

/* A new replica may not receive the first batch of the oldest epoch, because that is epoch 0 or
 * begins below the log start offset. Without any batch of that epoch, it would later, as the
 * leader, accept a follower that has other records at those offsets (KIP-279). */
static bool ends_leader_epoch(const struct compaction *c, const struct batch *batch)
{
    return batch->partition_leader_epoch >= 0 &&
           epochs_at(&c->epochs, batch_next_offset(batch)) > batch->partition_leader_epoch;
}

/* Returns true if the batch header must be kept even when compaction removes all its records. A
 * producer's last batch is kept for its sequence number. The last batch of the compacted range is
 * kept so that followers can advance to the end of that range. */
static bool must_keep_header(const struct compaction *c, const struct batch *batch)
{
    if (batch_next_offset(batch) == c->sources[c->source_count - 1].end_offset) {
        return true;
    }
    const struct producer *producer = producer_table_find(&c->producers, batch->producer_id);
    if (producer == NULL) {
        return false;
    }
    /* If the producer has no batch in its epoch, the header of its marker keeps the epoch. */
    return producer->count > 0
               ? producer->batches[producer->count - 1].last_offset == batch_last_offset(batch)
               : (batch->attributes & BATCH_CONTROL) && producer->epoch == batch->producer_epoch;
}

static enum err write_pending(struct compaction *c, struct env_fs *fs, struct err_text *text)
{
    struct env_iov iov = {.data = c->pending.data, .size = c->pending.size};
    enum err e = ERR_NONE;
    if (c->pending.size > 0) {
        e = env_fs_write(fs, c->to, &iov, 1, c->to_size, text);
    }
    if (e == ERR_NONE) {
        c->to_size += (int64_t)c->pending.size;
        c->written_bytes += (int64_t)c->pending.size;
        c->step_bytes += (int64_t)c->pending.size;
        c->pending.size = 0;
    }
    return e;
}

/* Updates the compacted segment's indexes for the batch that was just added to the output buffer at
 * byte `start`. */
static void index_output_batch(struct compaction *c, size_t start)
{
    struct batch batch;
    enum err parsed = batch_parse(c->pending.data + start, c->pending.size - start, &batch, NULL);
    ASSERT(parsed == ERR_NONE && start + batch.size == c->pending.size);
    (void)batch_derive_max_timestamp(c->pending.data + start, &batch, 0);
    segment_summary_append(&c->summary, &batch, c->index_interval_bytes);
}

static struct batch_filter filter_for(struct compaction *c, const struct batch *batch)
{
    struct batch_filter filter = {.clean = c, .batch = batch};
    struct expired_set expired = {c->skipped_batches == 0 ? c->dirty_offset : 0, c->now_ms};
    filter.aborted = txn_tracker_is_aborted(&c->txns, batch);
    filter.unused_marker = txn_tracker_visit(&c->txns, batch);
    filter.expired = expired_set_contains(expired, batch);
    filter.removable =
        filter.expired &&
        expired_set_contains(filter.unused_marker ? c->rule.markers : c->rule.tombstones, batch);
    return filter;
}

/* Returns the batch's delete horizon after this pass, or -1.
 *
 * A batch in the dirty section can already have a horizon if it was copied from a replica that had
 * compacted it. That horizon starts again. Suppose that this log still has k=v at offset 5, and the
 * tombstone at offset 8 arrives with an expired horizon. A consumer that has just read offset 5
 * here needs delete.retention.ms to reach the tombstone. */
static int64_t next_horizon(const struct compaction *c, const struct batch_filter *filter)
{
    const struct batch *batch = filter->batch;
    int64_t horizon = (batch->attributes & BATCH_DELETE_HORIZON) ? batch->base_timestamp : -1;
    if (batch_next_offset(batch) > c->map_end) {
        return horizon;
    }
    if (!filter->needs_horizon) {
        return (batch->attributes & BATCH_CONTROL) ? -1 : horizon;
    }
    return horizon >= 0 && batch_next_offset(batch) <= c->dirty_offset
               ? horizon
               : env_deadline_ms(c->timestamp_ms, c->delete_retention_ms);
}

/* The placeholder has no producer, so that it does not keep its transaction's marker. */
static void append_placeholder(struct compaction *c, const struct batch *batch)
{
    struct batch header = *batch;
    size_t start = c->pending.size;
    header.size = BATCH_HEADER_BYTES;
    header.attributes &= BATCH_LOG_APPEND_TIME;
    header.base_timestamp = -1;
    header.producer_id = -1;
    header.producer_epoch = -1;
    header.base_sequence = -1;
    header.records_count = 0;
    bytes_extend(&c->pending, BATCH_HEADER_BYTES);
    batch_write_header(c->pending.data + start, &header);
}

/* The cleaner's compression may be far weaker than the producer's, and followers have to fetch the
 * result. */
static int32_t rewritten_bytes_max(const struct batch *batch)
{
    int64_t bytes = (int64_t)batch->size + BATCH_GROWTH_BYTES_MAX;
    return bytes < GROUP_BYTES_MAX ? (int32_t)bytes : GROUP_BYTES_MAX;
}

static enum err copy_batch(struct compaction *c, struct env_fs *fs,
                           const struct scanned_batch *found, struct err_text *text)
{
    const struct batch *batch = &found->batch;
    struct batch_filter filter = filter_for(c, batch);
    size_t start = c->pending.size;
    bool parsed = count_retained(&filter, found);
    c->skipped_batches += !parsed;
    c->kept_records += filter.kept;
    c->dropped_records += parsed ? batch->records_count - filter.kept : 0;
    c->has_dropped_keyless |= filter.drops_keyless;
    c->removed_batches += filter.removes_expired;
    if (filter.expired && filter.needs_horizon) {
        c->retained_batches++;
        c->retained_end = batch_next_offset(batch);
    }
    int64_t horizon = next_horizon(c, &filter);
    bool same_horizon =
        horizon == ((batch->attributes & BATCH_DELETE_HORIZON) ? batch->base_timestamp : -1);
    if (parsed && filter.kept == 0 && !must_keep_header(c, batch)) {
        if (!begins_leader_epoch(c, batch) && !ends_leader_epoch(c, batch)) {
            return ERR_NONE;
        }
        append_placeholder(c, batch);
    } else if (!parsed || (filter.kept == batch->records_count && same_horizon)) {
        bytes_append(&c->pending, found->bytes, found->batch.size);
    } else {
        struct batch_rewrite how = {.codec = batch_codec(&found->batch),
                                    .size_hint = filter.decompressed_bytes,
                                    .delete_horizon_ms = horizon,
                                    .max_bytes = rewritten_bytes_max(&found->batch),
                                    .keep = keep_record,
                                    .ctx = &filter,
                                    .rejected = &c->map.superseded};
        if (!batch_rewrite(found->bytes, &found->batch, &how, &c->pending)) {
            bytes_append(&c->pending, found->bytes, found->batch.size);
            c->skipped_batches++;
        }
    }
    index_output_batch(c, start);
    gap_writer_add(&c->gaps, fs, batch->base_offset, batch_next_offset(batch));
    return c->pending.size >= WRITE_BYTES ? write_pending(c, fs, text) : ERR_NONE;
}

/* Selects the next group of consecutive segments that can be merged into one segment. Returns false
 * if no segment is left in the offset range that the offset map covers. */
static bool begin_group(struct compaction *c)
{
    int64_t max_bytes = c->segment_bytes < GROUP_BYTES_MAX ? c->segment_bytes : GROUP_BYTES_MAX;
    int64_t size = 0;
    int64_t max_entries = c->segment_index_bytes / 12 - 1;
    c->group = c->group_end;
    while (c->group_end < c->source_count && c->sources[c->group_end].base_offset < c->map_end) {
        const struct compaction_source *source = &c->sources[c->group_end];
        size += source->size;
        bool fits = size <= max_bytes && source->base_offset != c->snapshot_offset &&
                    source->end_offset - c->sources[c->group].base_offset <= INT32_MAX &&
                    size / ((int64_t)c->index_interval_bytes + 1) < max_entries;
        if (c->group_end > c->group && !fits) {
            break;
        }
        c->group_end++;
    }
    c->at = c->group;
    return c->group_end > c->group;
}

static char *cleaned_path(const struct compaction *c, const char *suffix)
{
    return segment_path(c->path, c->sources[c->group].base_offset, suffix);
}

static enum err copy_step(struct compaction *c, struct env_fs *fs, int64_t budget_bytes,
                          struct err_text *text)
{
    enum err e = ERR_NONE;
    if (c->to == NULL) {
        if (!begin_group(c)) {
            c->phase = COMPACTION_DONE;
            return ERR_NONE;
        }
        AUTO_FREE char *path = cleaned_path(c, ".log.cleaned");
        e = env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &c->to,
                        text);
        int64_t base = c->sources[c->group].base_offset;
        index_free(&c->summary.index);
        c->summary = segment_summary_empty(base);
        c->to_size = 0;
        gap_writer_create(&c->gaps, fs, c->path, base, GAP_INDEX_CLEANED_SUFFIX);
    }
    RETURN_IF_ERROR(e);
    while (c->at < c->group_end && c->step_bytes < budget_bytes) {
        bool ended = false;
        if (c->from == NULL) {
            RETURN_IF_ERROR(open_source(c, fs, text));
        }
        RETURN_IF_ERROR(read_batches(c, fs, budget_bytes, copy_batch, &ended, text));
        if (ended) {
            close_source(c);
        }
    }
    if (c->at == c->group_end) {
        c->phase = COMPACTION_SEAL;
    }
    return ERR_NONE;
}

static enum err write_index(struct compaction *c, struct env_fs *fs, const struct bytes *content,
                            const char *suffix, struct err_text *text)
{
    AUTO_FREE char *path = cleaned_path(c, suffix);
    return file_put(fs, path, content->data, content->size, true, text);
}

/* Writes the .txnindex of the merged segment directly under its final name. Until the old segments
 * are removed, recovery ignores the entries that belong to them. Omitting a transaction that has no
 * batches left is harmless. */
static enum err write_txns(struct compaction *c, struct env_fs *fs, struct err_text *text)
{
    LOCAL_BYTES(content);
    int64_t base = c->sources[c->group].base_offset;
    txn_tracker_prune(&c->txns, &c->aborted);
    txns_encode(&c->aborted, base, c->sources[c->group_end - 1].end_offset, &content);
    return txns_write_or_remove(fs, c->path, base, &content, text);
}

static enum err write_sealed_files(struct compaction *c, struct env_fs *fs, struct bytes *offsets,
                                   struct bytes *times, struct err_text *text)
{
    RETURN_IF_ERROR(write_pending(c, fs, text));
    ASSERT(c->to_size == c->summary.size);
    RETURN_IF_ERROR(segment_sync(fs, c->to, text));
    RETURN_IF_ERROR(write_index(c, fs, offsets, ".index.cleaned", text));
    RETURN_IF_ERROR(write_index(c, fs, times, ".timeindex.cleaned", text));
    int64_t next_base = c->sources[c->group_end - 1].next_base_offset;
    gap_writer_add(&c->gaps, fs, next_base, next_base);
    RETURN_IF_ERROR(gap_writer_finish(&c->gaps, fs, true, text));
    RETURN_IF_ERROR(write_txns(c, fs, text));
    return env_fs_sync_dir(fs, c->path, text);
}

static enum err seal_step(struct compaction *c, struct env_fs *fs, struct err_text *text)
{
    LOCAL_BYTES(offsets);
    LOCAL_BYTES(times);
    index_add_time(&c->summary.index, c->summary.base_offset, c->summary.max_timestamp,
                   c->summary.max_timestamp_offset);
    index_encode(&c->summary.index, &offsets, &times);
    enum err e = write_sealed_files(c, fs, &offsets, &times, text);
    index_free(&c->summary.index);
    c->phase = COMPACTION_SWAP;
    return e;
}

static const char *const swap_suffixes[] = {".index", ".timeindex", ".log"};

static enum err rename_one(struct compaction *c, struct env_fs *fs, int64_t base_offset,
                           const char *suffix, const char *from_end, const char *to_end,
                           struct err_text *text)
{
    AUTO_FREE char *plain_path = segment_path(c->path, base_offset, suffix);
    LOCAL_BYTES(from);
    LOCAL_BYTES(to);
    bytes_printf(&from, "%s%s", plain_path, from_end);
    bytes_printf(&to, "%s%s", plain_path, to_end);
    return env_fs_rename(fs, (const char *)from.data, (const char *)to.data, text);
}

/* Renames a segment's files by replacing the suffix `from_end` with `to_end`, for example .cleaned
 * with .swap. The .log file is renamed last. */
static enum err rename_all(struct compaction *c, struct env_fs *fs, int64_t base_offset,
                           const char *from_end, const char *to_end, struct err_text *text)
{
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < ARRAY_LENGTH(swap_suffixes); i++) {
        e = rename_one(c, fs, base_offset, swap_suffixes[i], from_end, to_end, text);
        if (e == ERR_NOT_FOUND && (i < 2 || c->swap_retried)) {
            /* A missing file is not an error here: a missing index is rebuilt later, and a retried
             * swap has already renamed some of the files. */
            e = ERR_NONE;
        }
    }
    return e;
}

static bool has_snapshot(const struct compaction *c, struct env_fs *fs, int64_t offset)
{
    struct env_file *file = NULL;
    bool has =
        segment_open_file(fs, c->path, offset, ".snapshot", ENV_OPEN_READ, &file, NULL) == ERR_NONE;
    env_file_unref(file);
    return has;
}

static enum err replace_sources(struct compaction *c, struct env_fs *fs, int64_t base,
                                bool has_later_snapshot, struct err_text *text)
{
    for (size_t i = c->group + 1; i < c->group_end; i++) {
        /* The usual rename to .deleted could fail on a full disk. */
        RETURN_IF_ERROR(segment_remove_files(fs, c->path, c->sources[i].base_offset,
                                             has_later_snapshot ? 0 : SEGMENT_SNAPSHOT, text));
    }
    if (c->group_end - c->group > 1) {
        /* Make the removal of the old segments durable before renaming the .swap file. On a file
         * system without a journal, a crash could otherwise leave overlapping segments. */
        RETURN_IF_ERROR(env_fs_sync_dir(fs, c->path, text));
    }
    RETURN_IF_ERROR(rename_all(c, fs, base, ".swap", "", text));
    return env_fs_sync_dir(fs, c->path, text);
}

static enum err swap_step(struct compaction *c, struct env_fs *fs, struct err_text *text)
{
    int64_t base = c->sources[c->group].base_offset;
    int64_t end = c->sources[c->group_end - 1].end_offset;
    bool has_later_snapshot = end <= c->snapshot_offset || has_snapshot(c, fs, end);
    enum err e = rename_all(c, fs, base, ".cleaned", ".swap", text);
    c->swap_committed = c->swap_committed || e == ERR_NONE;
    if (e == ERR_NONE) {
        e = segment_remove_file(fs, c->path, base, SEGMENT_CHECKPOINT_SUFFIX, text);
    }
    if (e == ERR_NONE) {
        e = env_fs_sync_dir(fs, c->path, text);
    }
    if (e == ERR_NONE) {
        e = gap_index_install(fs, c->path, base, GAP_INDEX_CLEANED_SUFFIX, text);
    }
    if (e == ERR_NOT_FOUND && c->swap_committed) {
        /* Unless an earlier attempt has renamed the new index, another program has removed it. */
        e = c->swap_retried ? ERR_NONE
                            : segment_remove_file(fs, c->path, base, GAP_INDEX_SUFFIX, text);
    }
    if (e == ERR_NONE) {
        e = replace_sources(c, fs, base, has_later_snapshot, text);
    }
    c->swap_retried = e == ERR_NO_SPACE && c->swap_committed;
    RETURN_IF_ERROR(e);
    RELEASE_AND_NULL(env_file_unref, c->to);
    c->swap_committed = false;
    c->phase = COMPACTION_COPY;
    return e;
}

void compaction_remove_files(const struct compaction *c, struct env_fs *fs)
{
    for (size_t i = 0; c->group < c->source_count && i < ARRAY_LENGTH(swap_suffixes); i++) {
        LOCAL_BYTES(path);
        AUTO_FREE char *plain_path = cleaned_path(c, swap_suffixes[i]);
        bytes_printf(&path, "%s.cleaned", plain_path);
        (void)file_remove(fs, (const char *)path.data, NULL);
    }
    if (c->group < c->source_count && !c->swap_committed) {
        (void)segment_remove_file(fs, c->path, c->sources[c->group].base_offset,
                                  GAP_INDEX_CLEANED_SUFFIX, NULL);
    }
}

enum err compaction_step(struct compaction *c, struct env_fs *fs, int64_t budget_bytes,
                         struct err_text *text)
{
    ASSERT(c->phase != COMPACTION_DONE && budget_bytes > 0);
    enum err e = ERR_NONE;
    c->step_bytes = 0;
    if (c->txns.aborts == NULL) {
        /* The first step does this work, to keep it off the event loop. */
        txn_tracker_init(&c->txns, &c->aborted);
        offset_map_track(&c->map, c->dirty_offset, c->sources[c->source_count - 1].end_offset);
    }
    switch (c->phase) {
    case COMPACTION_MAP:
        e = map_step(c, fs, budget_bytes, text);
        break;
    case COMPACTION_COPY:
        e = copy_step(c, fs, budget_bytes, text);
        break;
    case COMPACTION_SEAL:
        e = seal_step(c, fs, text);
        break;
    case COMPACTION_SWAP:
    case COMPACTION_DONE:
        e = swap_step(c, fs, text);
        break;
    }
    return e;
}
