/* Compares a segment's derived files with its batches.
 *
 * Kafka's index entries depend on index.interval.bytes and on how batches were grouped into
 * appends, so each entry is checked on its own instead of being compared with a new index. */
#include "broker/log/format/derived_check.h"

#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/index_file.h"

const char *const derived_suffixes[DERIVED_FILES] = {".index", ".timeindex", ".txnindex",
                                                     ".snapshot"};

static const char missing[] = "is missing";
static const char malformed[] = "is malformed";
static const char wrong_entry[] = "has an entry that does not match the segment";
static const char incomplete[] = "does not cover the whole segment";

/* What the batches so far show about a transactional producer. Unknown offsets are -1. */
struct checked_producer {
    int64_t id;
    int64_t marker_offset;    /* the producer's last marker */
    int64_t txn_first_offset; /* its first batch with records after that marker */
    UT_hash_handle hh;
};

static void report(struct derived_check *check, enum derived_file file, const char *reason)
{
    if (check->damage[file] == NULL) {
        check->damage[file] = reason;
    }
}

/* Reports a file that is corrupt or has an unreadable sector, and returns any other error. */
static enum err report_read(struct derived_check *check, enum derived_file file, enum err e,
                            const char *corruption)
{
    if (e != ERR_CORRUPT && e != ERR_IO) {
        return e;
    }
    report(check, file, e == ERR_IO ? "cannot be read" : corruption);
    return ERR_NONE;
}

static enum err read_index(struct derived_check *check, struct env_fs *fs, const char *log_path,
                           enum derived_file file, bool *is_missing, struct err_text *text)
{
    struct bytes none = {0};
    struct bytes content = {0};
    struct segment_index index = {0};
    enum err e =
        index_file_read(fs, log_path, check->base_offset, derived_suffixes[file], &content, text);
    if (e == ERR_NONE) {
        e = index_decode(&index, file == DERIVED_INDEX ? &content : &none,
                         file == DERIVED_INDEX ? &none : &content, check->base_offset, INT64_MAX,
                         NULL);
    }
    bytes_free(&content);
    if (file == DERIVED_INDEX) {
        check->index.offsets = index.offsets;
        check->index.offset_count = index.offset_count;
    } else {
        check->index.times = index.times;
        check->index.time_count = index.time_count;
    }
    *is_missing = e == ERR_NOT_FOUND;
    return e == ERR_NOT_FOUND ? ERR_NONE : report_read(check, file, e, malformed);
}

static enum err read_txn_index(struct derived_check *check, struct env_fs *fs, const char *log_path,
                               struct err_text *text)
{
    bool verified = false;
    enum err e =
        txns_read(fs, log_path, check->base_offset, INT64_MAX, &check->aborted, &verified, text);
    return report_read(check, DERIVED_TXN_INDEX, e, TXN_INDEX_DAMAGED);
}

static enum err read_snapshot(struct derived_check *check, struct env_fs *fs, const char *log_path,
                              struct err_text *text)
{
    struct producers producers = {0};
    enum err e = producers_read_snapshot(&producers, fs, log_path, check->base_offset, text);
    producers_free(&producers);
    return e == ERR_NOT_FOUND ? ERR_NONE
                              : report_read(check, DERIVED_SNAPSHOT, e, SNAPSHOT_DAMAGED);
}

enum err derived_check_begin(struct derived_check *check, struct env_fs *fs, const char *log_path,
                             int64_t base_offset, bool complete, int64_t log_start_offset,
                             struct err_text *text)
{
    *check = (struct derived_check){.base_offset = base_offset,
                                    .log_start_offset = log_start_offset,
                                    .complete = complete,
                                    .end_offset = base_offset,
                                    .max_timestamp = -1,
                                    .awaited_offset = -1};
    enum err e = read_index(check, fs, log_path, DERIVED_INDEX, &check->index_missing, text);
    if (e == ERR_NONE) {
        e = read_index(check, fs, log_path, DERIVED_TIME_INDEX, &check->time_index_missing, text);
    }
    /* An index that holds only padding decodes as one entry of zeros. */
    const struct segment_index *index = &check->index;
    check->next_offset_entry = index->offset_count == 1 && index->offsets[0].position == 0 &&
                               index->offsets[0].relative_offset == 0;
    check->next_time_entry = index->time_count == 1 && index->times[0].timestamp == 0 &&
                             index->times[0].relative_offset == 0;
    RETURN_IF_ERROR(e);
    RETURN_IF_ERROR(read_txn_index(check, fs, log_path, text));
    return read_snapshot(check, fs, log_path, text);
}

/* An entry holds the position of a batch and the last offset of that or a later batch, because
 * older versions of Kafka write one entry for all batches of an append. */
static void check_offset_entries(struct derived_check *check, const struct scanned_batch *found)
{
    const struct segment_index *index = &check->index;
    while (check->next_offset_entry < index->offset_count &&
           index->offsets[check->next_offset_entry].position <= found->position) {
        const struct index_offset *entry = &index->offsets[check->next_offset_entry++];
        if (entry->position == found->position && check->awaited_offset < 0) {
            check->awaited_offset = check->base_offset + entry->relative_offset;
        } else if (!check->follows_skip) {
            report(check, DERIVED_INDEX, wrong_entry);
        }
    }
    int64_t last_offset = batch_last_offset(&found->batch);
    if (check->awaited_offset >= 0 && check->awaited_offset <= last_offset) {
        if (check->awaited_offset < last_offset) {
            report(check, DERIVED_INDEX, wrong_entry);
        }
        check->awaited_offset = -1;
    }
}

/* An entry holds the largest timestamp so far, and any offset of a batch that has it. */
static void check_time_entries(struct derived_check *check, const struct batch *batch)
{
    const struct segment_index *index = &check->index;
    check->max_timestamp = MAX(check->max_timestamp, batch->max_timestamp);
    for (; check->next_time_entry < index->time_count; check->next_time_entry++) {
        const struct index_time *entry = &index->times[check->next_time_entry];
        int64_t offset = check->base_offset + entry->relative_offset;
        if (offset > batch_last_offset(batch)) {
            return;
        }
        bool was_skipped = check->follows_skip && offset < batch->base_offset;
        if (!was_skipped &&
            (entry->timestamp != batch->max_timestamp || entry->timestamp < check->max_timestamp)) {
            report(check, DERIVED_TIME_INDEX, wrong_entry);
        }
    }
}

static struct checked_producer *find_or_add_producer(struct derived_check *check, int64_t id)
{
    struct checked_producer *producer = HASH_GET(check->producers, &id, sizeof id);
    if (producer == NULL) {
        producer =
            MEM_NEW(struct checked_producer, .id = id, .marker_offset = -1, .txn_first_offset = -1);
        HASH_ADD(hh, check->producers, id, sizeof producer->id, producer);
    }
    return producer;
}

static void free_producers(struct derived_check *check)
{
    struct checked_producer *first = check->producers;
    HASH_CLEAR(hh, check->producers);
    HASH_FOREACH(producer, first) {
        mem_free(producer);
    }
}

/* Returns the .txnindex entry for a marker in `batch`, or NULL. Entries before it have no marker,
 * which only compaction or a damaged range can explain. */
static const struct txn *take_aborted(struct derived_check *check, const struct batch *batch)
{
    const struct txn *match = NULL;
    while (check->next_aborted < check->aborted.count &&
           check->aborted.items[check->next_aborted].last_offset <= batch_last_offset(batch)) {
        const struct txn *txn = &check->aborted.items[check->next_aborted++];
        if (txn->last_offset >= batch->base_offset) {
            match = txn;
        } else if (txn->last_offset < check->end_offset) {
            report(check, DERIVED_TXN_INDEX, wrong_entry);
        }
    }
    return match;
}

static void check_marker(struct derived_check *check, const struct scanned_batch *found,
                         const struct checked_producer *producer, const struct txn *txn)
{
    bool aborts = producer_append_of(&found->batch, found->bytes).aborts;
    bool has_records = producer->txn_first_offset >= 0;
    if (txn == NULL) {
        if (aborts && has_records &&
            (check->complete || check->next_aborted < check->aborted.count)) {
            report(check, DERIVED_TXN_INDEX, "lacks an aborted transaction");
        }
        return;
    }
    /* Compaction can empty a marker, whose type is then unknown. */
    if ((!aborts && found->batch.records_count > 0) || txn->producer_id != producer->id ||
        txn->first_offset <= producer->marker_offset ||
        (has_records && txn->first_offset > producer->txn_first_offset) ||
        txn->stable_offset > txn->last_offset + 1) {
        report(check, DERIVED_TXN_INDEX, wrong_entry);
    }
}

static void check_aborted_entries(struct derived_check *check, const struct scanned_batch *found)
{
    const struct batch *batch = &found->batch;
    const struct txn *txn = take_aborted(check, batch);
    bool transactional = (batch->attributes & BATCH_TRANSACTIONAL) != 0;
    bool marker = transactional && (batch->attributes & BATCH_CONTROL) != 0;
    if (txn != NULL && !marker) {
        report(check, DERIVED_TXN_INDEX, wrong_entry);
    }
    if (!transactional) {
        return;
    }
    struct checked_producer *producer = find_or_add_producer(check, batch->producer_id);
    if (marker) {
        check_marker(check, found, producer, txn);
        producer->marker_offset = batch->base_offset;
        producer->txn_first_offset = -1;
    } else if (producer->txn_first_offset < 0 && batch->records_count > 0 &&
               batch->base_offset >= check->log_start_offset) {
        producer->txn_first_offset = batch->base_offset;
    }
}

void derived_check_batch(struct derived_check *check, const struct scanned_batch *found)
{
    check_offset_entries(check, found);
    check_time_entries(check, &found->batch);
    check_aborted_entries(check, found);
    check->end_offset = batch_next_offset(&found->batch);
    check->has_batches = true;
    check->follows_skip = false;
}

void derived_check_skip(struct derived_check *check)
{
    check->follows_skip = true;
    check->awaited_offset = -1;
    free_producers(check); /* The range may hold their markers. */
}

/* Entries of the .txnindex beyond the segment are valid: an interrupted compaction leaves them. */
static void check_completeness(struct derived_check *check)
{
    const struct segment_index *index = &check->index;
    if (check->index_missing && check->has_batches) {
        report(check, DERIVED_INDEX, missing);
    }
    if (check->time_index_missing && check->has_batches) {
        report(check, DERIVED_TIME_INDEX, missing);
    }
    if (check->max_timestamp >
        (index->time_count > 0 ? index->times[index->time_count - 1].timestamp : -1)) {
        report(check, DERIVED_TIME_INDEX, incomplete);
    }
    if (check->follows_skip) {
        return;
    }
    if (check->next_offset_entry < index->offset_count || check->awaited_offset >= 0) {
        report(check, DERIVED_INDEX, wrong_entry);
    }
    if (check->next_time_entry < index->time_count) {
        report(check, DERIVED_TIME_INDEX, wrong_entry);
    }
}

bool derived_check_end(struct derived_check *check)
{
    if (check->complete) {
        check_completeness(check);
    }
    return ARRAY_ALL(item, check->damage, DERIVED_FILES, *item == NULL);
}

void derived_check_free(struct derived_check *check)
{
    index_free(&check->index);
    txns_free(&check->aborted);
    free_producers(check);
}
