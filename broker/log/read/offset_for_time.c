/* Finds offsets by timestamp, for ListOffsets.
 *
 * The search picks the first segment whose largest timestamp reaches the target, seeks with the
 * time index, and scans batch headers and then records.
 *
 * A MAX_TIMESTAMP search starts in the segment with the largest timestamp. That record may have
 * been compacted away or lie past the limit, so other segments that could beat the result are
 * searched afterwards. Data at or above limit_offset is never read, as it may be partly written.
 *
 * A search that passes a damaged range waits for its repair. It fails while the range's source is
 * unavailable, and ignores the range if no copy of it exists. A read error also fails the search,
 * because a wrong answer would make a consumer skip records. */
#include "broker/log/cleaner/consumer_view.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/repair/derived_files.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/index_file.h"
#include "broker/log/repair/segment_reader.h"
#include "common/wire/record_iterator.h"

struct lookup_task {
    struct task task;
    struct log_lookup *lookup;
    int64_t base_offset;
    int64_t file_size;
    struct segment_reader reader;
    struct env_file *file;
    int64_t from;        /* file position to start at; -1 to search the index files */
    int64_t from_offset; /* the offset to start at in a MAX_TIMESTAMP search */
    int64_t timestamp_ms;
    bool largest;
    bool is_first_candidate; /* this is the first segment of a MAX_TIMESTAMP search */
    int64_t start_offset;
    int64_t limit_offset;
    struct consumer_view view;
    /* The matching record, filled in by the worker thread. */
    int64_t offset; /* -1 if the segment has no matching record */
    int64_t found_timestamp_ms;
    int32_t leader_epoch;
    bool index_mismatch;
};

static void lookup_release(struct task *task)
{
    struct lookup_task *t = CONTAINER_OF(task, struct lookup_task, task);
    segment_reader_free(&t->reader);
    env_file_unref(t->file);
}

/* Reports the batch's first offset as the lookup result. This is the fallback for a batch whose
 * records cannot be parsed, and ensures that a consumer skips no record. */
static void match_whole_batch(struct lookup_task *t, const struct batch *batch)
{
    t->offset = batch->base_offset > t->start_offset ? batch->base_offset : t->start_offset;
    t->found_timestamp_ms = batch->max_timestamp;
    t->leader_epoch = batch->partition_leader_epoch;
}

/* Only a batch with retained tombstones needs the sizes of its values, which come with the keys. */
static void begin_records(const struct lookup_task *t, struct record_iterator *walk,
                          const struct scanned_batch *found)
{
    bool keys = expired_set_contains(t->view.hidden, &found->batch);
    record_iterator_stream(walk, found->bytes, &found->batch,
                           (struct record_stream_options){.keys = keys});
}

static bool is_readable(const struct lookup_task *t, const struct batch *batch,
                        const struct record *record)
{
    return record->offset >= t->start_offset && record->offset < t->limit_offset &&
           !consumer_view_hides(&t->view, batch, record);
}

/* Finds the batch's first readable record with a timestamp of at least `timestamp_ms`. */
static void search_batch(struct lookup_task *t, const struct scanned_batch *found,
                         int64_t timestamp_ms)
{
    struct record_iterator walk;
    struct record record;
    begin_records(t, &walk, found);
    while (record_iterator_next(&walk, &record)) {
        if (record.timestamp >= timestamp_ms && is_readable(t, &found->batch, &record)) {
            t->offset = record.offset;
            t->found_timestamp_ms = record.timestamp;
            t->leader_epoch = found->batch.partition_leader_epoch;
            break;
        }
    }
    if (walk.in.error != ERR_NONE) {
        match_whole_batch(t, &found->batch);
    }
    record_iterator_free(&walk);
}

/* Reads the next intact batch that overlaps the offset range, or returns ERR_NOT_FOUND. */
static enum err next_batch(struct lookup_task *t, struct scanned_batch *found)
{
    const struct segment_checker *checker = &t->reader.checker;
    enum err e = ERR_NONE;
    do {
        e = checker->next_offset >= t->limit_offset
                ? ERR_NOT_FOUND
                : segment_reader_next(&t->reader, found, &t->task.text);
    } while (e == ERR_CORRUPT || (e == ERR_NONE && checker->next_offset <= t->start_offset));
    return e == ERR_NONE && found->batch.base_offset >= t->limit_offset ? ERR_NOT_FOUND : e;
}

static enum err search_by_timestamp(struct lookup_task *t, struct env_fs *fs)
{
    struct scanned_batch found;
    segment_reader_start(&t->reader, fs, t->file, t->from);
    enum err e = ERR_NONE;
    while (t->offset < 0 && (e = next_batch(t, &found)) == ERR_NONE) {
        if (found.batch.max_timestamp >= t->timestamp_ms) {
            search_batch(t, &found, t->timestamp_ms);
        }
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

/* Returns the largest timestamp among the batch's readable records. */
static int64_t largest_in_range(const struct lookup_task *t, const struct scanned_batch *found)
{
    struct record_iterator walk;
    struct record record;
    int64_t largest = -1;
    begin_records(t, &walk, found);
    while (record_iterator_next(&walk, &record)) {
        if (record.timestamp > largest && is_readable(t, &found->batch, &record)) {
            largest = record.timestamp;
        }
    }
    largest = walk.in.error == ERR_NONE ? largest : found->batch.max_timestamp;
    record_iterator_free(&walk);
    return largest;
}

/* Scans the segment from position `from` for the batch with the largest timestamp. Stores the
 * batch in *best and its timestamp in *largest (-1 if there is none). *largest_empty receives the
 * largest timestamp of the batches that compaction has emptied, or whose records may be hidden. */
static enum err scan_largest(struct lookup_task *t, struct env_fs *fs, int64_t from,
                             struct scanned_batch *best, int64_t *largest, int64_t *largest_empty)
{
    struct scanned_batch found;
    enum err e = ERR_NONE;
    *largest = -1;
    *largest_empty = -1;
    segment_reader_start(&t->reader, fs, t->file, from);
    while ((e = next_batch(t, &found)) == ERR_NONE) {
        int64_t timestamp = found.batch.max_timestamp;
        bool may_hide = expired_set_contains(t->view.hidden, &found.batch);
        if (found.batch.records_count == 0 || may_hide) {
            *largest_empty = timestamp > *largest_empty ? timestamp : *largest_empty;
        }
        if (found.batch.records_count == 0) {
            continue;
        }
        if (timestamp > *largest && (may_hide || found.batch.base_offset < t->start_offset ||
                                     batch_next_offset(&found.batch) > t->limit_offset)) {
            timestamp = largest_in_range(t, &found);
        }
        if (timestamp > *largest) {
            *largest = timestamp;
            *best = found;
        }
    }
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

static enum err search_max_timestamp(struct lookup_task *t, struct env_fs *fs)
{
    struct scanned_batch best = {0};
    int64_t largest = -1;
    int64_t largest_empty = -1;
    enum err e = scan_largest(t, fs, t->from, &best, &largest, &largest_empty);
    if (e == ERR_NONE && (largest_empty > largest || t->reader.findings.count > 0) && t->from > 0) {
        /* The batch that the time index points to is empty after compaction, or may be damaged, so
         * scan the whole segment. */
        e = scan_largest(t, fs, 0, &best, &largest, &largest_empty);
    }
    if (e == ERR_NONE && largest >= 0) {
        segment_reader_start(&t->reader, fs, t->file, best.position);
        t->reader.checker.next_offset = best.batch.base_offset;
        e = segment_reader_next(&t->reader, &best, &t->task.text);
        if (e == ERR_NONE) {
            search_batch(t, &best, largest);
        }
    }
    return e;
}

static void lookup_run(struct task *task, struct env_fs *fs)
{
    struct lookup_task *t = CONTAINER_OF(task, struct lookup_task, task);
    enum err e = ERR_NONE;
    t->offset = -1;
    if (t->base_offset < 0) {
        return; /* No segment is left to search. */
    }
    e = segment_reader_open(&t->reader, fs, task->path, &t->file, &task->text);
    if (e == ERR_NONE && t->from < 0) {
        struct index_search search = {fs,      t->task.path, t->base_offset,
                                      t->file, t->file_size, false};
        t->from = t->largest ? index_file_floor(&search, t->from_offset)
                             : index_file_time_floor(&search, t->timestamp_ms);
        t->index_mismatch = search.found_mismatch;
    }
    if (e == ERR_NONE) {
        e = t->largest ? search_max_timestamp(t, fs) : search_by_timestamp(t, fs);
    }
    task->error = e == ERR_CORRUPT ? ERR_NONE : e; /* The reader's findings have the damage. */
}

static void complete_lookup(struct log_lookup *lookup, enum err error)
{
    lookup->error = error;
    lookup->done(lookup);
}

static void dispatch(struct log *log, struct log_lookup *lookup, int64_t from_base);

static void keep_better_result(struct log_lookup *lookup, const struct lookup_task *t)
{
    int64_t best = lookup->found_timestamp_ms;
    if (t->offset >= 0 && (lookup->offset < 0 || t->found_timestamp_ms > best ||
                           (t->found_timestamp_ms == best && t->offset < lookup->offset))) {
        lookup->offset = t->offset;
        lookup->found_timestamp_ms = t->found_timestamp_ms;
        lookup->leader_epoch = t->leader_epoch;
    }
}

/* Lists the damage that the search has passed. Returns ERR_BUSY if the search has to be repeated
 * later, or the error of the lookup. */
static enum err check_passed_damage(struct log *log, struct lookup_task *t)
{
    enum err e = segment_reader_report(&t->reader, log, &t->task.text);
    if (log->failed && t->reader.findings.count > 0) {
        /* The disk has failed, so the records may well exist, and must not be skipped. */
        t->task.text = *log_error_text(log);
        return log->error;
    }
    for (size_t i = 0; e == ERR_NONE && i < t->reader.findings.count; i++) {
        const struct log_damage *passed = &t->reader.findings.entries[i].range;
        const struct log_damage *listed = log_damage_from(log, passed->first_offset);
        if (listed != NULL && listed->first_offset < passed->next_offset) {
            /* Only records that are lost for good are skipped. Unreadable ones may return. */
            e = damage_read_error(log, listed, &t->task.text);
            e = e == ERR_CORRUPT ? ERR_NONE : e;
        }
    }
    return e == ERR_CANCELLED ? ERR_BUSY : e;
}

static void lookup_finished(struct task *task)
{
    struct lookup_task *t = CONTAINER_OF(task, struct lookup_task, task);
    struct log *log = task->log;
    struct log_lookup *lookup = t->lookup;
    if (log->state != LOG_OPEN) {
        complete_lookup(lookup, ERR_CANCELLED);
        return;
    }
    /* If the log start offset has advanced, the error may only mean that the segment was
     * deleted. */
    if (task_is_stale(task, task->error) ||
        (task->error != ERR_NONE && t->start_offset != log->local_start)) {
        lookup->offset = -1;
        dispatch(log, lookup, -1);
        return;
    }
    if (t->index_mismatch) {
        log_rebuild_derived_files(log, t->base_offset);
    }
    if (task->error == ERR_NONE) {
        task->error = check_passed_damage(log, t);
    }
    if (task->error == ERR_BUSY) {
        lookup->awaits_repair = true;
        dispatch(log, lookup, -1);
        return;
    }
    if (task->error != ERR_NONE) {
        lookup->text = task->text;
        err_wrap(&lookup->text, "cannot find an offset by timestamp in %s", log->name);
        complete_lookup(lookup, task->error);
        return;
    }
    keep_better_result(lookup, t);
    if (t->base_offset < 0 || (lookup->offset >= 0 && !t->largest)) {
        complete_lookup(lookup, ERR_NONE);
        return;
    }
    dispatch(log, lookup, t->is_first_candidate ? 0 : t->base_offset + 1);
}

/* Returns true if `segment` may contain a better match than the current result. */
static bool may_improve_result(const struct log_lookup *lookup, const struct segment *segment)
{
    if (segment->written == 0) {
        return false;
    }
    if (lookup->timestamp_ms == LOG_MAX_TIMESTAMP) {
        return lookup->offset < 0 || segment->max_timestamp > lookup->found_timestamp_ms ||
               (segment->max_timestamp == lookup->found_timestamp_ms &&
                segment->end_offset <= lookup->offset);
    }
    return segment->max_timestamp >= lookup->timestamp_ms;
}

/* Returns the offset at which to start searching the segment for its largest timestamp in the range
 * [start, limit). */
static int64_t largest_floor(const struct segment *segment, int64_t start, int64_t limit)
{
    /* This index may be empty, because a rolled segment keeps its index only on disk once it is
     * flushed. */
    const struct segment_index *index = &segment->index;
    if (segment->base_offset < start) {
        return start;
    }
    if (segment->max_timestamp_offset < limit) {
        return segment->max_timestamp_offset;
    }
    for (size_t i = index->time_count; i > 0; i--) {
        int64_t offset = segment->base_offset + index->times[i - 1].relative_offset;
        if (offset < limit) {
            return offset;
        }
    }
    return segment->base_offset;
}

/* Returns the index of the segment with the largest timestamp, among those from index `i` on that
 * start below `limit`. */
static size_t latest_segment(const struct log *log, size_t i, int64_t limit)
{
    size_t best = log->segment_count;
    for (; i < log->segment_count && log->segments[i]->base_offset < limit; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->written > 0 && (best == log->segment_count ||
                                     segment->max_timestamp > log->segments[best]->max_timestamp)) {
            best = i;
        }
    }
    return best;
}

static void dispatch(struct log *log, struct log_lookup *lookup, int64_t from_base)
{
    static const struct task_ops task_ops = {lookup_run, lookup_finished, lookup_release};
    struct lookup_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    if (lookup->limit_offset > log->written) {
        lookup->limit_offset = log->written; /* Records appended during the search are ignored. */
    }
    int64_t limit = lookup->limit_offset;
    size_t i = log_segment_index(log, log->local_start);
    task->is_first_candidate = lookup->timestamp_ms == LOG_MAX_TIMESTAMP && from_base < 0;
    if (task->is_first_candidate) {
        i = latest_segment(log, i, limit);
    }
    while (i < log->segment_count && (log->segments[i]->base_offset < from_base ||
                                      !(may_improve_result(lookup, log->segments[i]) ||
                                        damage_hides_timestamps(log, log->segments[i])))) {
        i++;
    }
    task->lookup = lookup;
    task->timestamp_ms = lookup->timestamp_ms;
    task->largest = lookup->timestamp_ms == LOG_MAX_TIMESTAMP;
    task->start_offset = log->local_start;
    task->limit_offset = limit;
    task->view = consumer_view_of(log, 0);
    task->base_offset = -1;
    const struct segment *segment = NULL;
    if (i < log->segment_count && log->local_start < limit &&
        log->segments[i]->base_offset < limit) {
        segment = log->segments[i];
        task->base_offset = segment->base_offset;
        task->file_size = segment->written;
        segment_reader_prepare(&task->reader, log, segment);
        task->file = segment->file == NULL ? NULL : env_file_ref(segment->file);
        task->from = -1;
        task->from_offset = largest_floor(segment, log->local_start, limit);
        if (damage_hides_timestamps(log, segment)) {
            task->from = 0;
        } else if (!segment->flushed) {
            int64_t floor = task->largest ? task->from_offset
                                          : index_time_floor(&segment->index, segment->base_offset,
                                                             lookup->timestamp_ms);
            task->from = index_floor(&segment->index, segment->base_offset,
                                     floor < limit ? floor : limit - 1);
        }
    }
    if (lookup->awaits_repair) {
        lookup->awaits_repair = false;
        damage_list_delay(log, &task->task);
    } else {
        arbiter_submit(&task->task, ACCESS_READ, segment, log_queue(log, LOG_QUEUE_READ));
    }
}

void log_lookup(struct log *log, struct log_lookup *lookup)
{
    ASSERT(lookup->done != NULL);
    ASSERT(log->state == LOG_OPEN);
    lookup->offset = -1;
    lookup->found_timestamp_ms = -1;
    lookup->leader_epoch = -1;
    lookup->awaits_repair = false;
    dispatch(log, lookup, -1);
}
