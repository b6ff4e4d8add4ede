/* Reads a range of whole batches from one segment.
 *
 * Happy path: the batch position cache or a checked span covers the offset, and the batches are in
 * the batch cache or have stayed in the page cache, so the read completes immediately. Otherwise a
 * job seeks with the offset index and checks each batch, which also loads the range into the page
 * cache and adds checked spans. A job that continues where a recent one ended needs no seek.
 *
 * A job for an open file first runs on threads that read only from the page cache. After a miss,
 * the read starts again on the threads that wait for the disk.
 *
 * Failure modes: a read that races with truncation, compaction or deletion starts again. A read
 * ends before a damaged range, and fails if it begins inside one (damage.h). */
#include "broker/log/cleaner/consumer_view.h"
#include "broker/log/repair/derived_files.h"
#include "broker/log/format/batch_scanner.h"
#include "broker/log/format/index_file.h"
#include "broker/log/read/range_check.h"
#include "broker/log/repair/segment_reader.h"

/* The maximum number of concurrent reads per log directory that have to open a segment file. */
enum { OPENING_MAX = 16 };

/* The number of sequential readers that can take turns in a segment without seeking. */
enum { READ_CURSORS = 8 };

/* The place at which a job's range ended. A read that starts there need not check the previous
 * batch again, which would double the cost of a consumer that gets one batch per fetch. */
struct read_cursor {
    struct batch previous; /* the checked header of the batch that ends at `position` */
    int64_t position;      /* 0 if the cursor is not set */
    uint32_t files_version;
};

struct read_task {
    struct task task;
    struct list waiting;   /* links the read into file_cache.waiting_reads while it is delayed */
    struct log_read *read; /* NULL once the read is cancelled */
    int64_t base_offset;
    struct env_file *file; /* if NULL, the job opens the file */
    bool opening;          /* the read has to open its file, and counts toward OPENING_MAX */
    bool opened;
    bool index_on_disk;
    bool index_mismatch;
    bool missed_cache;
    /* The file position at which the scan starts. That is an earlier batch than the first one to
     * return, so that it confirms the latter's base offset. */
    int64_t from;
    struct read_cursor cursor; /* If set, it is tried before `from`. The job advances it. */
    struct segment_reader reader;
    int64_t offset;
    int64_t limit_offset;
    int64_t read_limit_offset; /* the caller's limit, which may be higher */
    int64_t stop_offset;       /* The range takes no further batch once it has reached this. */
    uint32_t max_bytes;
    bool whole_first;
    bool want_bytes;
    uint32_t copy_max_bytes;
    uint32_t keep_max_bytes; /* the limit for a copy that needs no second read */
    struct consumer_view view;
    /* The byte range that was found, filled in by the worker thread. */
    int64_t at;
    int64_t size;
    int64_t next_offset;
    bool past_end; /* the requested offset is past this segment's last batch */
    struct buf *bytes;
    int64_t started_ms;
    struct checked_span_list checked;
    bool may_hide_batch; /* `checked` is then of no use. */
};

static void read_release(struct task *task)
{
    struct read_task *t = CONTAINER_OF(task, struct read_task, task);
    list_remove(&t->waiting);
    env_file_unref(t->file);
    buf_unref(t->bytes);
    mem_free(t->checked.items);
    segment_reader_free(&t->reader);
}

/* Returns true if the stop offset or the header of the next batch shows that the read ends before
 * that batch. It then need not be checked. */
static bool ends_before_next(struct read_task *t)
{
    struct batch batch;
    if (t->size > 0 && t->next_offset >= t->stop_offset) {
        return true;
    }
    if (!segment_checker_peek(&t->reader.checker, &batch)) {
        return false;
    }
    bool too_large = t->size + (int64_t)batch.size > t->max_bytes;
    if (t->size > 0) {
        return too_large || batch_next_offset(&batch) > t->limit_offset;
    }
    return too_large && !t->whole_first && batch_next_offset(&batch) > t->offset;
}

/* Allocates t->bytes after the range's first batch, if the largest possible range may be copied. */
static void begin_copy(struct read_task *t, struct scanned_batch *first)
{
    bool is_only_batch = t->next_offset >= t->limit_offset || t->size >= t->max_bytes ||
                         (t->size <= t->keep_max_bytes && ends_before_next(t));
    size_t capacity = (size_t)(is_only_batch ? t->size : MIN(t->max_bytes, t->reader.size - t->at));
    if (t->want_bytes || capacity <= t->keep_max_bytes) {
        t->max_bytes = (uint32_t)capacity; /* A damaged header can differ between two reads. */
        t->bytes = buf_new(capacity);
        batch_scanner_read_into(&t->reader.checker.scan, first, t->bytes->data, capacity);
    }
}

static void add_checked_span(struct read_task *t, const struct scanned_batch *found)
{
    struct checked_span span = {.offset = MIN(t->next_offset, found->batch.base_offset),
                                .next_offset = batch_next_offset(&found->batch),
                                .checked_ms = t->started_ms,
                                .position = (int32_t)found->position,
                                .size = found->batch.size & INT32_MAX};
    checked_span_list_add(&t->checked, &span);
    t->may_hide_batch |= batch_may_be_hidden(&found->batch);
}

static void extend_range(struct read_task *t, struct scanned_batch *found)
{
    add_checked_span(t, found);
    t->at = t->size == 0 ? found->position : t->at;
    t->size += (int64_t)found->batch.size;
    t->next_offset = batch_next_offset(&found->batch);
    t->cursor = (struct read_cursor){found->batch, t->at + t->size, t->task.files_version};
    if (found->position == t->at) {
        begin_copy(t, found);
    }
    if (t->bytes == NULL) {
        return;
    }
    ASSERT((size_t)t->size <= t->bytes->capacity);
    if (found->bytes != t->bytes->data + t->bytes->size) {
        memcpy(t->bytes->data + t->bytes->size, found->bytes, found->batch.size);
    }
    t->bytes->size = (size_t)t->size;
}

/* Finds the byte range to return. Every batch on the way is checked, which costs little because the
 * data must be read from disk anyway. Returns ERR_CORRUPT if the range would begin with damage. */
static enum err locate(struct read_task *t)
{
    struct scanned_batch found;
    const struct damaged_range *damage = &t->reader.checker.damage;
    t->next_offset = t->offset;
    while (t->next_offset < t->limit_offset && !ends_before_next(t)) {
        enum err e = segment_reader_next(&t->reader, &found, &t->task.text);
        if (e == ERR_CORRUPT && t->size == 0 && damaged_range_is_obsolete(damage, t->offset)) {
            continue;
        }
        if (e != ERR_NONE) {
            t->past_end = e == ERR_NOT_FOUND && t->size == 0;
            return e == ERR_NOT_FOUND || t->size > 0 ? ERR_NONE : e;
        }
        int64_t next = batch_next_offset(&found.batch);
        if (next <= t->offset) {
            continue;
        }
        bool too_large = t->size + (int64_t)found.batch.size > t->max_bytes;
        if (next > t->limit_offset || (too_large && !(t->size == 0 && t->whole_first)) ||
            !consumer_view_extend(&t->view, &found.batch, t->size, t->whole_first)) {
            break;
        }
        extend_range(t, &found);
    }
    return ERR_NONE;
}

static enum err seek_and_locate(struct read_task *t, struct env_fs *fs)
{
    if (t->cursor.position > 0) {
        segment_reader_start(&t->reader, fs, t->file, t->cursor.position);
        segment_checker_set_previous(&t->reader.checker, &t->cursor.previous);
        enum err e = locate(t);
        if (e != ERR_CORRUPT) {
            return e;
        }
        damage_findings_free(&t->reader.findings); /* The damage may begin before the cursor. */
    }
    if (t->index_on_disk) {
        struct index_search search = {fs,      t->task.path,   t->base_offset,
                                      t->file, t->reader.size, false};
        t->from = index_file_floor(&search, t->offset - 1);
        t->index_mismatch = search.found_mismatch;
    }
    segment_reader_start(&t->reader, fs, t->file, t->from);
    return locate(t);
}

static void read_run(struct task *task, struct env_fs *fs)
{
    struct read_task *t = CONTAINER_OF(task, struct read_task, task);
    t->opened = t->file == NULL;
    enum err e = segment_reader_open(&t->reader, fs, task->path, &t->file, &task->text);
    if (e == ERR_NONE) {
        env_fs_watch(fs, t->file);
        e = seek_and_locate(t, fs);
        segment_checker_free(&t->reader.checker);
    }
    if (t->bytes != NULL && t->bytes->size < t->bytes->capacity / 4 * 3) {
        struct buf *oversized = t->bytes; /* Callers account only for the size. */
        t->bytes = buf_copy(oversized->data, oversized->size);
        buf_unref(oversized);
    }
    bool copies = t->view.needs_filter || t->size <= (int64_t)t->copy_max_bytes;
    if (e == ERR_NONE && copies && t->size > 0 && t->bytes == NULL) {
        t->bytes = buf_new((size_t)t->size);
        e = env_fs_read(fs, t->file, t->bytes->data, (size_t)t->size, t->at, &t->bytes->size,
                        &task->text);
        if (e == ERR_NONE && t->bytes->size != (size_t)t->size) {
            err_set(&task->text, "the segment file with base offset %lld is shorter than expected",
                    (long long)t->base_offset);
            e = ERR_CORRUPT;
        }
        if (e == ERR_NONE) {
            e = log_check_copy(t->bytes, t->offset, t->next_offset, &task->text);
        }
    }
    if (e == ERR_NONE && t->view.needs_filter) {
        consumer_view_filter(&t->view, &t->bytes, t->read_limit_offset);
        t->size = t->bytes != NULL ? (int64_t)t->bytes->size : 0;
    }
    t->missed_cache = env_fs_missed_cache(fs);
    task->error = t->missed_cache ? ERR_CANCELLED : e; /* That makes the task stale. */
    t->index_mismatch = t->index_mismatch && !t->missed_cache;
}

static void complete_read(struct log_read *read, enum err error)
{
    read->error = error;
    read->done(read);
}

static bool dispatch(struct log *log, struct log_read *read, int64_t from_base);

/* Returns the segment that the job read, or NULL if it has changed or been deleted. */
static struct segment *find_read_segment(const struct read_task *t, struct log *log)
{
    size_t at = log_segment_by_base(log, t->base_offset);
    bool unchanged = !task_is_stale(&t->task, ERR_NONE) && at < log->segment_count;
    return unchanged ? log->segments[at] : NULL;
}

/* Returns NULL unless a read has ended at `offset` since the log's files last changed. */
static struct read_cursor *find_cursor(const struct log *log, const struct segment *segment,
                                       int64_t offset)
{
    if (segment->read_cursors == NULL || log_is_truncating(log) || log_damage_count(log) > 0) {
        return NULL;
    }
    return ARRAY_FIND(cursor, segment->read_cursors, READ_CURSORS,
                      cursor->position > 0 && cursor->files_version == log->files_version &&
                          batch_next_offset(&cursor->previous) == offset);
}

/* Replaces the cursor at which the job began, or else the least recently used one. */
static void save_cursor(const struct read_task *t, struct segment *segment)
{
    if (segment->read_cursors == NULL) {
        segment->read_cursors = mem_zalloc(READ_CURSORS * sizeof t->cursor);
    }
    struct read_cursor *cursors = segment->read_cursors;
    const struct read_cursor *used = find_cursor(t->task.log, segment, t->offset);
    for (ptrdiff_t i = used != NULL ? used - cursors : READ_CURSORS - 1; i > 0; i--) {
        cursors[i] = cursors[i - 1];
    }
    cursors[0] = t->cursor;
}

/* Lets later reads rely on the job's check. That needs a watch that began before the job. */
static void save_checked_spans(const struct read_task *t, struct segment *segment)
{
    struct log *log = t->task.log;
    if (!t->may_hide_batch && segment->file == t->file && !log_is_truncating(log) &&
        log_damage_count(log) == 0 &&
        env_file_stayed_watched(log->env, t->file, t->at, (size_t)t->size, t->started_ms)) {
        checked_spans_insert(&segment->checked, &log->dir->files.checked_spans, t->checked.items,
                             t->checked.count);
    }
}

/* `segment` is NULL if it has changed. */
static void save_for_later_reads(const struct read_task *t, struct segment *segment)
{
    if (t->size == 0 || segment == NULL || segment->file == NULL) {
        return;
    }
    /* A reader that has caught up continues through the batch position cache. */
    if (t->cursor.position < segment->written) {
        save_cursor(t, segment);
    }
    save_checked_spans(t, segment);
}

/* The job also waits while too many other reads are opening files. */
static void submit_read(struct log *log, struct read_task *t, const struct segment *segment)
{
    struct log_dir *dir = log->dir;
    bool opens = t->file == NULL;
    if (opens && dir->files.reads_opening >= OPENING_MAX &&
        arbiter_admits(log, ACCESS_READ, segment)) {
        list_push(&dir->files.waiting_reads, &t->waiting);
        return;
    }
    /* Each read has its own queue, so that the readers of one log do not wait for each other. */
    enum env_worker worker =
        opens || t->read->missed_cache ? ENV_WORKER_READ : ENV_WORKER_CACHED_READ;
    struct env_queue *queue = env_disk_queue_open(log->env, worker, dir->path);
    if (arbiter_submit(&t->task, ACCESS_READ, segment, queue)) {
        t->opening = opens;
        dir->files.reads_opening += opens ? 1 : 0;
    }
    env_queue_close(log->env, queue);
}

static void start_waiting_read(struct log_dir *dir)
{
    ASSERT(dir->files.reads_opening > 0);
    dir->files.reads_opening--;
    while (dir->files.reads_opening < OPENING_MAX && !list_empty(&dir->files.waiting_reads)) {
        struct read_task *t =
            CONTAINER_OF(list_pop(&dir->files.waiting_reads), struct read_task, waiting);
        submit_read(t->task.log, t, find_read_segment(t, t->task.log));
    }
}

/* Stores the result in the caller's log_read, as copied bytes or as a reference to the segment
 * file. Returns false if the file cannot be kept open for the fetch response. */
static bool transfer_result(struct read_task *t, struct segment *segment)
{
    struct log_read *read = t->read;
    if (t->bytes != NULL) {
        read->bytes = t->bytes;
        t->bytes = NULL;
    } else if (read->copy_max_bytes == 0) {
        read->file = env_file_ref(t->file);
    } else if (segment != NULL && segment->file != NULL &&
               sendfile_tracker_add(t->task.log, segment)) {
        read->file = env_file_ref(segment->file);
    } else {
        return false;
    }
    return true;
}

static void read_finished(struct task *task)
{
    struct read_task *t = CONTAINER_OF(task, struct read_task, task);
    struct log *log = task->log;
    struct log_read *read = t->read;
    struct segment *segment = find_read_segment(t, log);
    if (t->opened && task->error == ERR_NONE && segment != NULL && segment->file == NULL &&
        file_cache_make_space(log->dir)) {
        file_cache_put(log, segment, env_file_ref(t->file));
    }
    if (t->index_mismatch && segment != NULL) {
        log_rebuild_derived_files(log, t->base_offset);
    }
    if (t->opening) {
        start_waiting_read(log->dir);
    }
    if (read == NULL) {
        return;
    }
    read->log_task = NULL;
    read->missed_cache |= t->missed_cache;
    if (log->state != LOG_OPEN &&
        (log->state != LOG_CLOSING || !arbiter_admits(log, ACCESS_READ, NULL))) {
        complete_read(read, ERR_CANCELLED);
        return;
    }
    bool stale = task_is_stale(task, task->error) ||
                 (task->error != ERR_NONE && read->offset < log->local_start);
    enum err reported = stale ? ERR_NONE : segment_reader_report(&t->reader, log, &task->text);
    if (task->error == ERR_CORRUPT) {
        /* Once the range is listed, starting again gives the result that its state calls for. */
        stale = reported == ERR_NONE || reported == ERR_CANCELLED;
        task->error = reported;
    }
    bool all_hidden = !stale && task->error == ERR_NONE && t->view.needs_filter && t->size == 0;
    read->offset = all_hidden ? t->next_offset : read->offset;
    if (stale || all_hidden || t->past_end) {
        /* Retry a read that raced with truncation, compaction or deletion. If the offset is in a
         * gap at the end of this segment, continue with the next segment. */
        if (dispatch(log, read, stale || all_hidden ? -1 : t->base_offset + 1)) {
            complete_read(read, read->error);
        }
        return;
    }
    if (task->error == ERR_UNSUPPORTED) {
        err_wrap(&task->text, "cannot read %s/%020lld.log", log->path, (long long)t->base_offset);
        log_fail(log, task->error, &task->text);
    }
    if (task->error != ERR_NONE) {
        read->text = task->text;
        err_wrap(&read->text, "cannot read %s at offset %lld", log->name, (long long)read->offset);
        complete_read(read, task->error);
        return;
    }
    save_for_later_reads(t, segment);
    read->at = t->at;
    read->size = (uint32_t)t->size;
    read->next_offset = t->next_offset;
    if (t->size > 0 && !transfer_result(t, segment)) {
        read->must_copy = true;
        if (!dispatch(log, read, -1)) {
            return;
        }
    }
    complete_read(read, read->error);
}

static struct read_task *read_task_new(struct log *log, struct log_read *read,
                                       struct segment *segment)
{
    static const struct task_ops task_ops = {read_run, read_finished, read_release};
    struct read_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    list_init(&task->waiting);
    task->read = read;
    read->log_task = task;
    task->base_offset = segment->base_offset;
    task->file = segment->file == NULL ? NULL : env_file_ref(segment->file);
    segment_reader_prepare(&task->reader, log, segment);
    task->index_on_disk = segment->flushed;
    if (!segment->flushed) {
        task->from = index_floor(&segment->index, segment->base_offset, read->offset - 1);
    }
    const struct read_cursor *cursor = find_cursor(log, segment, read->offset);
    if (cursor != NULL && !read->recheck) {
        task->cursor = *cursor;
    }
    task->started_ms = env_now_ms(log->env);
    task->offset = read->offset;
    task->max_bytes = read->max_bytes;
    task->whole_first = read->min_one_batch;
    task->copy_max_bytes = read->copy_max_bytes;
    task->keep_max_bytes = MAX(read->copy_max_bytes, read->keep_checked ? read->max_bytes : 0);
    task->read_limit_offset = read->limit_offset;
    if (read->for_consumer) {
        task->view = consumer_view_of(log, read->copy_max_bytes);
    }
    return task;
}

/* Returns true if the batches must be copied into memory instead of being sent from the file with
 * sendfile. */
static bool must_copy(struct log *log, const struct log_read *read, const struct segment *segment)
{
    if (read->want_bytes || read->must_copy) {
        return true;
    }
    bool is_pinned = segment->file != NULL && !list_empty(&segment->pin_node);
    return read->copy_max_bytes > 0 && !is_pinned && !sendfile_tracker_available(log->dir);
}

static bool read_segment(struct log *log, struct log_read *read, struct segment *segment,
                         int64_t limit)
{
    read->error = damage_list_check_read(log, segment, read, &limit);
    if (read->error != ERR_NONE) {
        return true;
    }
    uint32_t wanted = read->max_bytes;
    bool copies = must_copy(log, read, segment);
    if (copies && read->copy_max_bytes > 0 && wanted > read->copy_max_bytes) {
        read->max_bytes = read->copy_max_bytes;
    }
    int64_t stop_offset = INT64_MAX;
    bool completed =
        !read->recheck &&
        log_read_cached(log, read, segment, segment->file != NULL && !copies, limit, &stop_offset);
    if (completed && read->size > 0 && read->bytes == NULL && !read->size_only) {
        bool pinned = read->copy_max_bytes == 0 || sendfile_tracker_add(log, segment);
        ASSERT(pinned);
        read->file = env_file_ref(segment->file);
    }
    if (!completed) {
        struct read_task *task = read_task_new(log, read, segment);
        task->want_bytes = copies;
        task->next_offset = read->next_offset;
        task->limit_offset = limit;
        task->stop_offset = stop_offset;
        submit_read(log, task, segment);
    }
    read->max_bytes = wanted;
    return completed;
}

/* Returns false if segment `i` is still waiting for its first write, so that there is no data to
 * read yet. */
static bool is_readable(const struct log *log, size_t i)
{
    const struct segment *segment = log->segments[i];
    return segment->written > 0 || (segment->size == 0 && i + 1 < log->segment_count);
}

/* Starts or restarts a read, skipping segments whose base offset is below `from_base`. Returns true
 * if the read is complete. */
static bool dispatch(struct log *log, struct log_read *read, int64_t from_base)
{
    read->error = ERR_NONE;
    read->file = NULL;
    read->bytes = NULL;
    read->size = 0;
    read->at = 0;
    read->next_offset = read->offset;
    read->more_segments = false;
    read->damage_end_offset = -1;
    /* Cap the read at the current log end offset, and keep that cap for retries. Otherwise a read
     * that moves on to the next segment could skip records that were appended to the previous one
     * meanwhile. */
    read->limit_offset = MIN(read->limit_offset, log->written);
    int64_t limit = read->limit_offset;
    if (read->offset < log->local_start || read->offset > limit) {
        err_set(&read->text, "offset %lld of %s is outside the readable range [%lld, %lld]",
                (long long)read->offset, log->name, (long long)log->local_start, (long long)limit);
        read->error = ERR_OUT_OF_RANGE;
        return true;
    }
    if (read->offset == limit) {
        return true;
    }
    size_t i = log_segment_index(log, read->offset);
    while (i < log->segment_count && log->segments[i]->base_offset < from_base) {
        i++;
    }
    if (i == log->segment_count || log->segments[i]->base_offset >= limit || !is_readable(log, i)) {
        return true;
    }
    read->more_segments = i + 1 < log->segment_count && log->segments[i + 1]->base_offset < limit;
    return read_segment(log, read, log->segments[i], limit);
}

bool log_read(struct log *log, struct log_read *read)
{
    ASSERT(read->done != NULL);
    ASSERT(log->state != LOG_OPENING);
    read->log_task = NULL;
    read->must_copy = false;
    read->missed_cache = false;
    read->untested_since_ms = INT64_MAX;
    read->damage_end_offset = -1;
    if (log->state != LOG_OPEN) {
        read->error = ERR_CLOSED;
        err_set(&read->text, "log %s is closed", log->name);
        read->size = 0;
        read->file = NULL;
        read->bytes = NULL;
        return true;
    }
    return dispatch(log, read, -1);
}

void log_read_cancel(struct log_read *read)
{
    struct read_task *task = read->log_task;
    if (task != NULL) {
        ASSERT(task->read == read);
        task->read = NULL;
        read->log_task = NULL;
    }
}
