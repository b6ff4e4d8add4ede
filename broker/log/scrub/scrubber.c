/* Schedules the scrubber of a log directory.
 *
 * Happy path: a pass visits each open log once, and checks the segments that it has at that moment.
 * One short job runs at a time, and the delay before the next one enforces the rate. Damage is
 * listed without evicting the cached pages, because they may hold the only intact copy.
 *
 * Failure modes: the findings of a step that raced with a change to the files are dropped, and the
 * segment is checked again. A log or segment that keeps changing is left to the next pass. */
#include "broker/log/scrub/scrubber.h"

#include "broker/log/repair/derived_files.h"
#include "broker/log/repair/small_files.h"
#include "broker/log/scrub/scrub_position.h"
#include "broker/log/scrub/segment_scrub.h"

enum {
    STEPS_PER_SECOND = 16,
    STEP_MAX_BYTES = 4 << 20,
    /* The least that a step is charged, which bounds the rate of I/O on small files. */
    STEP_MIN_COST_BYTES = 32 << 10,
    ENTRIES_PER_CALLBACK = 1024,
    DEFERRED_LOGS_MAX = 128,
    RESTARTS_MAX = 3,
    BUSY_RETRY_MS = 100,
    BUSY_RETRIES_MAX = 100,
    INITIAL_DELAY_MAX_MS = 30000, /* leaves the disk to replicas that catch up after a restart */
    SAVE_INTERVAL_MS = 10000
};

struct scrubber {
    struct log_dir *dir;
    struct log_scrub_config config;
    struct env_timer timer;
    struct env_queue *queue;
    bool loaded; /* The saved position has been read. */
    bool job_running;
    bool has_stepped;
    bool stopped;
    int64_t created_ms; /* These times are monotonic. */
    int64_t first_step_ms;
    int64_t saved_ms;
    struct token_bucket throttle;
    struct log_scrub_progress progress;
    /* The position within the pass. */
    struct dir_entry *entry; /* NULL after the last partition */
    int64_t offset;          /* The segments below this offset have been checked. */
    int64_t end_offset;      /* the log end offset when the pass reached the log, or -1 */
    int busy_retries;
    bool in_segment;
    int64_t segment_checked_bytes; /* the current segment's share of progress.checked_bytes */
    struct segment_scrub segment;  /* While a step runs, its task holds this instead. */
};

struct step_task {
    struct task task;
    struct segment_scrub scrub;
    struct segment_reader reader;
    int64_t max_bytes;
    int64_t read_bytes;
    enum err error; /* In task.error, ERR_IO would be recorded as a failed write. */
};

struct position_task {
    struct task task;
    struct scrub_position position;
    enum err error;
};

static int64_t remaining_pause_ms(const struct scrubber *s)
{
    int64_t passed_ms = env_timestamp_ms(s->dir->env) - s->progress.last_completed_ms;
    /* A time in the future was written by a wrong clock, and must not stop the scrubber. */
    bool pauses = !s->progress.running && s->progress.last_completed_ms >= 0 && passed_ms >= 0;
    return pauses && passed_ms < s->config.pause_ms ? s->config.pause_ms - passed_ms : 0;
}

static void schedule(struct scrubber *s)
{
    struct env *env = s->dir->env;
    if (!s->progress.enabled || s->job_running || s->stopped || !s->dir->ready) {
        env_timer_cancel(env, &s->timer);
        return;
    }
    int64_t due_ms = s->throttle.updated_ms + MAX(token_bucket_wait_ms(&s->throttle, 0), 1);
    int64_t pause_end_ms = env_deadline_ms(env_now_ms(env), remaining_pause_ms(s));
    due_ms = MAX(due_ms, pause_end_ms);
    env_timer_set(env, &s->timer,
                  s->loaded && due_ms < s->first_step_ms ? s->first_step_ms : due_ms);
}

static void leave_segment(struct scrubber *s)
{
    segment_scrub_free(&s->segment);
    s->in_segment = false;
}

static void move_to_entry(struct scrubber *s, struct dir_entry *entry)
{
    leave_segment(s);
    s->entry = entry;
    s->offset = 0;
    s->end_offset = -1;
    s->busy_retries = 0;
}

static void save_run(struct task *task, struct env_fs *fs)
{
    struct position_task *t = CONTAINER_OF(task, struct position_task, task);
    t->error = scrub_position_write(fs, task->path, &t->position, &task->text);
}

static void save_finished(struct task *task)
{
    enum err e = CONTAINER_OF(task, struct position_task, task)->error;
    if (e != ERR_NONE && e != ERR_NO_SPACE) {
        env_warn(task->dir->env,
                 "cannot save the scrubber's position, so a restart will repeat some of its "
                 "work: %s",
                 task->text.text);
    }
    task->dir->scrubber->job_running = false;
    task->dir->scrubber->saved_ms = env_now_ms(task->dir->env); /* The job may have been slow. */
    schedule(task->dir->scrubber);
}

static void save_position(struct scrubber *s)
{
    static const struct task_ops task_ops = {save_run, save_finished, NULL};
    s->saved_ms = env_now_ms(s->dir->env);
    if (s->dir->failed || s->dir->space.full) {
        return;
    }
    struct position_task *t = task_new(sizeof *t, s->dir, NULL, &task_ops);
    t->position = (struct scrub_position){.passes_completed = s->progress.passes_completed,
                                          .last_completed_ms = s->progress.last_completed_ms,
                                          .checked_bytes = s->progress.checked_bytes,
                                          .offset = s->offset};
    if (s->in_segment) {
        t->position.checked_bytes -= s->segment_checked_bytes;
    }
    if (s->entry != NULL) {
        snprintf(t->position.partition, sizeof t->position.partition, "%s", s->entry->name);
    }
    s->job_running = true;
    task_submit(&t->task, s->queue);
}

/* Starts or resumes a pass at `first`. */
static void begin_pass(struct scrubber *s, struct dir_entry *first)
{
    s->progress.running = true;
    s->progress.total_bytes = 0;
    for (size_t i = 0; i < s->dir->stored_count; i++) {
        const struct dir_entry *entry = s->dir->stored[i];
        s->progress.total_bytes += entry->log != NULL ? entry->log->bytes : 0;
    }
    move_to_entry(s, first);
}

static void end_pass(struct scrubber *s)
{
    s->progress.running = false;
    s->progress.total_bytes = s->progress.checked_bytes;
    s->progress.passes_completed++;
    s->progress.last_completed_ms = env_timestamp_ms(s->dir->env);
    env_debug(s->dir->env, "the scrubber has checked %" PRId64 " bytes in %s",
              s->progress.checked_bytes, s->dir->path);
    if (s->config.pause_ms >= SAVE_INTERVAL_MS) {
        save_position(s);
    }
}

static void load_run(struct task *task, struct env_fs *fs)
{
    CONTAINER_OF(task, struct position_task, task)->position = scrub_position_read(fs, task->path);
}

static void load_finished(struct task *task)
{
    const struct scrub_position *saved = &CONTAINER_OF(task, struct position_task, task)->position;
    struct scrubber *s = task->dir->scrubber;
    s->job_running = false;
    s->loaded = true;
    s->saved_ms = env_now_ms(s->dir->env);
    s->progress.passes_completed = saved->passes_completed;
    s->progress.last_completed_ms = saved->last_completed_ms;
    s->progress.checked_bytes = saved->checked_bytes;
    if (saved->partition[0] != '\0') {
        /* The partitions that existed at startup are in the order of their names. */
        struct dir_entry *entry = s->dir->entries;
        while (entry != NULL && strcmp(entry->name, saved->partition) < 0) {
            entry = entry->hh.next;
        }
        begin_pass(s, entry);
        s->offset = entry != NULL && strcmp(entry->name, saved->partition) == 0 ? saved->offset : 0;
    }
    schedule(s);
}

static void step_run(struct task *task, struct env_fs *fs)
{
    struct step_task *t = CONTAINER_OF(task, struct step_task, task);
    t->error = segment_scrub_step(&t->scrub, &t->reader, fs, task->path, t->max_bytes,
                                  &t->read_bytes, &task->text);
}

static void step_release(struct task *task)
{
    struct step_task *t = CONTAINER_OF(task, struct step_task, task);
    segment_scrub_free(&t->scrub);
    segment_reader_free(&t->reader);
}

/* Returns false if the step's findings may stem from a concurrent change to the files. */
static bool report_findings(const struct step_task *t, struct log *log)
{
    struct err_text text;
    if (t->reader.findings.count == 0 && t->error == ERR_NONE) {
        return true;
    }
    if (log->state != LOG_OPEN || log->failed || t->scrub.end_offset <= log->local_start ||
        task_is_stale(&t->task, t->error) ||
        segment_reader_report(&t->reader, log, &text) == ERR_CANCELLED) {
        return false;
    }
    if (t->error != ERR_NONE) {
        log_report(log, LOGGER_WARN, "the scrubber cannot check %s/%020" PRId64 ".log: %s",
                   log->path, t->scrub.base_offset, t->task.text.text);
    }
    return true;
}

static void apply_step(struct scrubber *s, struct step_task *t)
{
    struct log *log = t->task.log;
    struct segment_scrub *scrub = &s->segment;
    bool reliable = report_findings(t, log);
    *scrub = t->scrub;
    t->scrub = (struct segment_scrub){0};
    if (!reliable) {
        scrub->restarts++;
        scrub->finished = false;
        scrub->position = 0;
        scrub->next_offset = scrub->base_offset;
    }
    s->progress.checked_bytes += scrub->position - s->segment_checked_bytes;
    s->segment_checked_bytes = scrub->position;
    if (scrub->finished && scrub->derived_damaged) {
        log_rebuild_derived_files(log, scrub->base_offset);
    }
    if (scrub->finished || scrub->restarts > RESTARTS_MAX) {
        ASSERT(scrub->end_offset > s->offset);
        s->offset = scrub->end_offset;
        leave_segment(s);
    }
}

static void step_finished(struct task *task)
{
    struct step_task *t = CONTAINER_OF(task, struct step_task, task);
    struct scrubber *s = task->dir->scrubber;
    ASSERT(s->job_running);
    s->job_running = false;
    token_bucket_take(&s->throttle, (double)MAX(t->read_bytes - STEP_MIN_COST_BYTES, 0));
    if (s->in_segment) {
        apply_step(s, t);
    }
    schedule(s);
}

static void submit_step(struct scrubber *s, struct log *log, const struct segment *segment)
{
    static const struct task_ops task_ops = {step_run, step_finished, step_release};
    if (!s->in_segment || s->segment.base_offset != segment->base_offset ||
        s->segment.position > segment->written) {
        leave_segment(s);
        s->segment = segment_scrub_begin(log, segment);
        s->segment_checked_bytes = 0;
        s->in_segment = true;
    }
    struct step_task *t = task_new(sizeof *t, s->dir, log, &task_ops);
    segment_reader_prepare(&t->reader, log, segment);
    t->scrub = s->segment;
    s->segment = (struct segment_scrub){0};
    t->max_bytes = s->config.bytes_per_second / STEPS_PER_SECOND;
    t->max_bytes = MIN(t->max_bytes, STEP_MAX_BYTES);
    s->job_running = true;
    s->busy_retries = 0;
    arbiter_submit(&t->task, ACCESS_SCAN, segment, s->queue);
}

/* Nothing checks the commit points, so they replace a log's files only until its first visit. The
 * next logs share the syncs. Returns true while the files of the first log are being written. */
static bool write_deferred_files(struct dir_entry *entry)
{
    bool is_writing = log_write_deferred_files(entry->log);
    for (int i = 0; is_writing && entry != NULL && i < DEFERRED_LOGS_MAX;
         i++, entry = entry->hh.next) {
        if (entry->log != NULL) {
            log_write_deferred_files(entry->log);
        }
    }
    return is_writing;
}

enum visit { VISIT_WORKED, VISIT_BUSY, VISIT_DONE };

static enum visit visit_log(struct scrubber *s, struct log *log)
{
    if (log == NULL || log->failed || (log->state != LOG_OPEN && log->state != LOG_OPENING)) {
        return VISIT_DONE;
    }
    if (!arbiter_admits(log, ACCESS_STATE, NULL) || write_deferred_files(log->entry)) {
        return VISIT_BUSY;
    }
    if (s->end_offset < 0 && log->created) {
        s->end_offset = log->written;
        log_check_small_files(log);
        return VISIT_WORKED;
    }
    s->offset = MAX(s->offset, log->local_start);
    size_t i = log_segment_index(log, s->offset);
    while (i < log->segment_count && log->segments[i]->written == 0) {
        i++;
    }
    if (i == log->segment_count || s->offset >= s->end_offset) {
        return VISIT_DONE;
    }
    if (!arbiter_admits(log, ACCESS_SCAN, log->segments[i])) {
        return VISIT_BUSY;
    }
    if (s->in_segment && s->segment.end_offset <= s->offset) {
        leave_segment(s); /* The log start offset has passed the part that was being checked. */
    }
    submit_step(s, log, log->segments[i]);
    return VISIT_WORKED;
}

/* Returns false if the current log is busy. */
static bool continue_pass(struct scrubber *s)
{
    for (int i = 0; s->entry != NULL && i < ENTRIES_PER_CALLBACK; i++) {
        enum visit visit = visit_log(s, s->entry->log);
        if (visit == VISIT_WORKED ||
            (visit == VISIT_BUSY && s->busy_retries++ < BUSY_RETRIES_MAX)) {
            return visit == VISIT_WORKED;
        }
        move_to_entry(s, s->entry->hh.next);
    }
    if (s->entry == NULL) {
        end_pass(s);
    }
    return true;
}

static void step_due(struct env_timer *timer)
{
    static const struct task_ops load_ops = {load_run, load_finished, NULL};
    struct scrubber *s = CONTAINER_OF(timer, struct scrubber, timer);
    struct log_dir *dir = s->dir;
    if (dir->failed || dir->shutting_down) {
        return;
    }
    if (!s->loaded) {
        s->job_running = true;
        task_submit(task_new(sizeof(struct position_task), dir, NULL, &load_ops), s->queue);
        return;
    }
    if (s->has_stepped && env_now_ms(dir->env) - s->saved_ms >= SAVE_INTERVAL_MS) {
        save_position(s);
        schedule(s);
        return;
    }
    s->has_stepped = true;
    if (!s->progress.running) {
        s->progress.checked_bytes = 0;
        begin_pass(s, dir->entries);
        log_dir_check_small_files(dir);
    }
    if (continue_pass(s)) {
        token_bucket_charge(&s->throttle, STEP_MIN_COST_BYTES, env_now_ms(dir->env));
        schedule(s);
    } else {
        env_timer_after(dir->env, timer, BUSY_RETRY_MS);
    }
}

void log_dir_configure_scrubber(struct log_dir *dir, const struct log_scrub_config *config)
{
    ASSERT(config->bytes_per_second >= 0 && config->pause_ms >= 0);
    struct scrubber *s = dir->scrubber;
    if (s == NULL && config->bytes_per_second == 0) {
        return;
    }
    if (s == NULL) {
        s = dir->scrubber = mem_zalloc(sizeof *s);
        s->dir = dir;
        s->timer.fire = step_due;
        s->queue = env_disk_queue_open(dir->env, ENV_WORKER_BULK, dir->path);
        s->progress.last_completed_ms = -1;
        s->created_ms = env_now_ms(dir->env);
        s->stopped = dir->close.state != DIR_CLOSE_NONE;
    }
    s->config = *config;
    token_bucket_set_rate(&s->throttle, (double)config->bytes_per_second, 0, env_now_ms(dir->env));
    s->first_step_ms =
        s->created_ms +
        (config->pause_ms < INITIAL_DELAY_MAX_MS ? config->pause_ms : INITIAL_DELAY_MAX_MS);
    s->progress.enabled = config->bytes_per_second > 0;
    schedule(s);
}

struct log_scrub_progress log_dir_scrub_progress(const struct log_dir *dir)
{
    if (dir->scrubber == NULL) {
        return (struct log_scrub_progress){.last_completed_ms = -1};
    }
    struct log_scrub_progress progress = dir->scrubber->progress;
    progress.enabled = progress.enabled && !dir->failed;
    progress.running = progress.running && progress.enabled;
    progress.total_bytes = MAX(progress.total_bytes, progress.checked_bytes);
    return progress;
}

void scrubber_forget_entry(struct log_dir *dir, const struct dir_entry *entry)
{
    if (dir->scrubber != NULL && dir->scrubber->entry == entry) {
        move_to_entry(dir->scrubber, entry->hh.next);
    }
}

void scrubber_stop(struct log_dir *dir)
{
    struct scrubber *s = dir->scrubber;
    if (s == NULL) {
        return;
    }
    s->stopped = true;
    schedule(s);
    if (s->has_stepped) {
        save_position(s);
    }
}

void scrubber_free(struct log_dir *dir)
{
    struct scrubber *s = dir->scrubber;
    if (s != NULL) {
        env_timer_cancel(dir->env, &s->timer);
        env_queue_close(dir->env, s->queue);
        segment_scrub_free(&s->segment);
        mem_free(s);
        dir->scrubber = NULL;
    }
}
