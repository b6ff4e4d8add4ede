/* Keeps the append times of an open log (format/append_times.h) up to date, and saves them.
 *
 * Happy path: each check of the producers dates the newly committed records, and saves the times.
 * A save is synced at most once per resolution (by default an hour), so that thousands of busy logs
 * do not sync at every check. An idle log syncs its last change once, and then writes nothing.
 *
 * Failure modes: records whose time a crash has lost count as committed at the first check after
 * it, which delays the expiry of their producers. If the disk is full, a later check saves.
 *
 * Known limit: a producer's expiry period begins again, once, if no replica knows the append
 * times of its records. That applies to records that only Kafka or 0.12.0 has stored, to those
 * that a leader loads from the object store after an unclean election, and to the last ones
 * before a crash. It applies to all records if both copies in the append times file are damaged,
 * which no crash can cause. */
#include "broker/log/producers/append_time_tracker.h"

#include "broker/log/log_internal.h"

_Static_assert((int)LOG_APPEND_AGES_MAX == (int)APPEND_TIMES_MAX, "log.h repeats this limit");

enum { RESOLUTION_MIN_MS = 1000 };

struct append_time_tracker {
    struct append_times times;
    int64_t synced_ms; /* The monotonic time at which the last synced save began. */
    bool has_changed;  /* `times` differs from what the last save was given. */
    bool is_unsynced;  /* The last save was not synced. */
    bool syncs_next;   /* The next save is synced, however recent the last synced one is. */
    bool is_copying;   /* The log has received old records, and the leader has dated more. */
    bool is_saving;
};

struct save_task {
    struct task task;
    struct bytes content;
    bool sync;
};

static const struct append_times *times_of(const struct log *log)
{
    static const struct append_times none;
    return log->append_times != NULL ? &log->append_times->times : &none;
}

static struct append_time_tracker *edit_tracker(struct log *log)
{
    if (log->append_times == NULL) {
        log->append_times = MEM_NEW(struct append_time_tracker, .syncs_next = true);
    }
    return log->append_times;
}

static void add_time(struct log *log, int64_t end_offset, int64_t time_ms)
{
    ASSERT(end_offset <= log->assigned);
    struct append_time_tracker *self = edit_tracker(log);
    self->has_changed |=
        append_times_add(&self->times, (struct append_time){end_offset, MAX(time_ms, 0)});
}

void append_time_tracker_init(struct log *log, const struct append_times *times, bool is_synced)
{
    if (times->expired_offset > 0 || times->count > 0) {
        edit_tracker(log)->times = *times;
        edit_tracker(log)->is_unsynced = !is_synced;
    }
}

int64_t log_expired_producers_offset(const struct log *log)
{
    return times_of(log)->expired_offset;
}

bool append_time_tracker_expire_below(struct log *log, int64_t offset)
{
    ASSERT(offset <= log->assigned);
    if (offset <= log_expired_producers_offset(log)) {
        return false;
    }
    struct append_time_tracker *self = edit_tracker(log);
    self->has_changed |= append_times_expire_below(&self->times, offset);
    return true;
}

void append_time_tracker_advance(struct log *log)
{
    /* A producer may retry for as long as its batch is not committed. */
    if (producers_count(log->producers) > 0) {
        add_time(log, MIN(log->high_watermark, log->assigned), env_retention_start_ms(log->env));
    }
    int64_t cutoff_ms = env_expiry_ms(log->env) - log->config->producer_id_expiration_ms;
    (void)append_time_tracker_expire_below(log, append_times_offset_at(times_of(log), cutoff_ms));
}

void append_time_tracker_truncate(struct log *log, int64_t end_offset)
{
    struct append_time_tracker *self = log->append_times;
    if (self != NULL && append_times_truncate(&self->times, end_offset)) {
        self->has_changed = self->syncs_next = true;
    }
}

int64_t log_dated_end(const struct log *log)
{
    const struct append_times *times = times_of(log);
    return times->count > 0 ? times->items[times->count - 1].end_offset : 0;
}

size_t log_append_ages(const struct log *log, struct log_append_age *out)
{
    const struct append_times *times = times_of(log);
    int64_t now_ms = env_expiry_ms(log->env);
    FOR_EACH(item, times->items, times->count) {
        *out++ = (struct log_append_age){item->end_offset, MAX(now_ms - item->time_ms, 0),
                                         env_clock_is_unchecked(log->env) ? item->time_ms : 0};
    }
    return times->count;
}

/* Returns the usual distance between two entries. */
static int64_t resolution_ms(const struct log *log)
{
    return MAX(log->config->producer_id_expiration_ms / APPEND_TIMES_MAX, RESOLUTION_MIN_MS);
}

/* Returns the offset below which the records are known to be older than the resolution. */
static int64_t old_records_end(const struct log *log)
{
    int64_t time_ms = env_retention_start_ms(log->env) - resolution_ms(log);
    return MAX(append_times_offset_at(times_of(log), time_ms), log_expired_producers_offset(log));
}

bool append_time_tracker_adopt(struct log *log, int64_t expired_offset,
                               const struct log_append_age *ages, size_t count)
{
    int64_t own_dated_end = MAX(log_dated_end(log), log_expired_producers_offset(log));
    int64_t leader_dated_end = expired_offset;
    FOR_EACH(age, ages, count) {
        leader_dated_end = MAX(leader_dated_end, age->end_offset);
        int64_t time_ms = env_retention_start_ms(log->env) - MAX(age->age_ms, 0);
        add_time(log, MIN(age->end_offset, log->assigned),
                 age->time_ms > 0 ? MIN(time_ms, age->time_ms) : time_ms);
    }
    bool has_expired = append_time_tracker_expire_below(log, MIN(expired_offset, log->assigned));
    if (old_records_end(log) > own_dated_end) {
        edit_tracker(log)->is_copying = true;
    }
    /* After a crash during a copy, the leader sends the ages again. Once the copy is complete, a
     * reassignment may delete the leader's log, so this log must not lose them any more. */
    struct append_time_tracker *self = log->append_times;
    if (self != NULL && self->is_copying && leader_dated_end <= log->assigned) {
        self->is_copying = false;
        self->syncs_next = true;
    }
    return has_expired;
}

void append_time_tracker_take_changes(struct log *log, struct bytes *content)
{
    struct append_time_tracker *self = log->append_times;
    if (self != NULL && (self->has_changed || self->is_unsynced)) {
        append_times_encode(&self->times, &log->epochs, content);
        self->has_changed = self->is_unsynced = false;
    }
}

static void save_run(struct task *task, struct env_fs *fs)
{
    const struct save_task *t = CONTAINER_OF(task, struct save_task, task);
    task->error = append_times_write(fs, task->path, &t->content, t->sync, &task->text);
}

static void save_finished(struct task *task)
{
    struct append_time_tracker *self = task->log->append_times;
    ASSERT(self->is_saving);
    self->is_saving = false;
    if (task_handle_write_error(task, "save the append times of")) {
        self->has_changed = true;
        self->syncs_next |= CONTAINER_OF(task, struct save_task, task)->sync;
    } else {
        append_time_tracker_save(task->log);
    }
}

static void save_release(struct task *task)
{
    bytes_free(&CONTAINER_OF(task, struct save_task, task)->content);
}

void append_time_tracker_save(struct log *log)
{
    static const struct task_ops task_ops = {save_run, save_finished, save_release};
    struct append_time_tracker *self = log->append_times;
    if (self == NULL || self->is_saving || !log->created) {
        return;
    }
    int64_t now_ms = env_now_ms(log->env);
    bool sync = self->syncs_next || now_ms - self->synced_ms >= resolution_ms(log);
    bool is_due = self->has_changed || (self->is_unsynced && sync);
    if (!is_due || log->dir->space.full || !arbiter_admits(log, ACCESS_SMALL_FILE, NULL)) {
        return;
    }
    struct save_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    append_time_tracker_take_changes(log, &task->content);
    task->sync = sync;
    self->synced_ms = sync ? now_ms : self->synced_ms;
    self->is_unsynced = !sync;
    self->syncs_next = false;
    self->is_saving = true;
    arbiter_submit(&task->task, ACCESS_SMALL_FILE, NULL, log_queue(log, LOG_QUEUE_BULK));
}
