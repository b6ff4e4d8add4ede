/* Creates the journal file, and releases and erases its entries.
 *
 * Happy path: a checkpoint starts between two commits. Its job syncs the segments of every log that
 * has entries, and then records the next commit's sequence number in both headers. Commits continue
 * meanwhile. A checkpoint costs a write for each log, however little that has received. It is due
 * when half of the ring is used, when a job waits for one, and otherwise after the delay that
 * journal_policy.h chooses.
 *
 * An erasure overwrites released entries with zeros, so that deleted records do not outlast their
 * segments. It starts for a purge, or ten minutes after a commit, and takes small steps from the
 * oldest bytes on. Commits continue behind it, and sync their segments if they catch up with it. A
 * step covers only whole blocks that both headers have durably released, so neither a crash nor a
 * torn write can affect replay.
 *
 * Failure modes: a failed sync takes the directory offline and releases nothing, so the next start
 * replays the entries. Without space for the file, commits sync the segments. */
#include "broker/log/files/dir_commits.h"
#include "broker/log/log_internal.h"

enum {
    FILL_BYTES = 1 << 20,
    VOLUME_SHARE = 16, /* The file takes at most this fraction of its volume. */
    FREE_SPACE_FACTOR = 4,
    /* With more files on a faster disk, a syncfs is brief and saves much CPU time. */
    FAST_DISK_FILES_MAX = 256,
    FAST_DISK_LATENCY_US = 250,
    CHECKPOINT_PLANNED_MS = 2500,
    ERASE_STEP_BYTES = 256 << 10,
    ERASE_DELAY_MS = 600000,
    CREATE_RETRY_MS = 60000,
    CHECKPOINT_MAX_MS = 5000
};

struct create_task {
    struct task task;
    struct journal_header header;
    int64_t size;
    struct env_file *file;
};

/* An estimate of what a sync of the file will write. Only the pace depends on it. */
struct unsynced_file {
    struct env_file *file;
    int64_t position;
    int64_t cost; /* See journal_policy_write_cost(). */
};

struct checkpoint_task {
    struct task task;
    int64_t total_cost;
    int64_t done_cost;
    struct unsynced_file *files;
    size_t file_count;
    size_t file_capacity;
    struct bytes tags;     /* the paths of the logs' tag files, each ending in NUL */
    struct env_file *lock; /* the descriptor for syncfs; NULL to sync each file */
    struct commit_points points;
    int64_t tail; /* Of the journal, when the checkpoint began. */
    bool removes_file;
    struct journal_header header;
};

static void submit(struct task *task)
{
    struct log_dir *dir = task->dir;
    if (dir->journal.queue == NULL) {
        dir->journal.queue = env_disk_queue_open(dir->env, ENV_WORKER_LIFECYCLE, dir->path);
    }
    task_submit(task, dir->journal.queue);
}

/* The copies are written one after the other, so that a torn write leaves one of them intact. */
static enum err write_headers(struct env_fs *fs, struct env_file *file,
                              const struct journal_header *header, struct err_text *text)
{
    uint8_t block[ENV_BLOCK_BYTES];
    const struct env_iov iov = {block, sizeof block};
    journal_header_format(header, block);
    for (int64_t i = 0; i < JOURNAL_HEADER_COPIES; i++) {
        RETURN_IF_ERROR(env_fs_write(fs, file, &iov, 1, i * ENV_BLOCK_BYTES, text));
    }
    return ERR_NONE;
}

/* Blocks from fallocate would not do: the first write to each changes the file's metadata. */
static enum err fill_file(struct create_task *t, struct env_fs *fs, const char *path)
{
    LOCAL_FILE(file);
    int flags = ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE | ENV_OPEN_SYNC_WRITES;
    RETURN_IF_ERROR(env_fs_open(fs, path, flags, &file, &t->task.text));
    AUTO_FREE uint8_t *zeros = mem_zalloc(FILL_BYTES);
    for (int64_t at = 0; at < t->size; at += FILL_BYTES) {
        struct env_iov iov = {zeros,
                              t->size - at < FILL_BYTES ? (size_t)(t->size - at) : FILL_BYTES};
        RETURN_IF_ERROR(env_fs_write(fs, file, &iov, 1, at, &t->task.text));
    }
    return write_headers(fs, file, &t->header, &t->task.text);
}

static enum err install_file(struct create_task *t, struct env_fs *fs, const char *staged,
                             const char *path)
{
    struct task *task = &t->task;
    RETURN_IF_ERROR(fill_file(t, fs, staged));
    RETURN_IF_ERROR(env_fs_rename(fs, staged, path, &task->text));
    RETURN_IF_ERROR(env_fs_sync_dir(fs, task->path, &task->text));
    return env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_SYNC_WRITES, &t->file, &task->text);
}

static void create_run(struct task *task, struct env_fs *fs)
{
    struct create_task *t = CONTAINER_OF(task, struct create_task, task);
    AUTO_FREE char *staged = path_join(task->path, JOURNAL_STAGED_FILE);
    AUTO_FREE char *path = path_join(task->path, JOURNAL_FILE);
    enum err e = install_file(t, fs, staged, path);
    if (e == ERR_NO_SPACE) {
        /* A file that remains has no entries, and the next start removes it. */
        (void)file_remove(fs, staged, NULL);
        (void)file_remove(fs, path, NULL);
    }
    task->error = e;
}

static void go_without_journal(struct log_dir *dir)
{
    dir->journal.state = JOURNAL_ABSENT;
    if (dir->journal.create_after_ms == 0) {
        env_warn(dir->env,
                 "log directory %s has too little space for its write-ahead journal, so small "
                 "writes are slower, and as durable as before. Free disk space, or lower "
                 "log.journal.bytes",
                 dir->path);
    }
    dir->journal.create_after_ms = env_now_ms(dir->env) + CREATE_RETRY_MS;
}

static void create_finished(struct task *task)
{
    struct create_task *t = CONTAINER_OF(task, struct create_task, task);
    struct journal *journal = &task->dir->journal;
    if (task->error == ERR_NO_SPACE) {
        go_without_journal(task->dir);
    } else if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot create the write-ahead journal");
        dir_fail(task->dir, task->error, &task->text);
    } else {
        journal->state = JOURNAL_OPEN;
        journal->file = env_file_ref(t->file);
        journal->id = t->header.id;
        journal->next_sequence = t->header.first_sequence;
        journal->ring_bytes = t->size - JOURNAL_RING_POSITION;
        journal->tail = 0;
        journal->head = 0;
        journal->erasure.next = journal->erasure.end = 0;
    }
}

static void create_release(struct task *task)
{
    env_file_unref(CONTAINER_OF(task, struct create_task, task)->file);
}

void journal_create(struct log_dir *dir)
{
    static const struct task_ops task_ops = {create_run, create_finished, create_release};
    struct journal *journal = &dir->journal;
    if (journal->state != JOURNAL_ABSENT || env_now_ms(dir->env) < journal->create_after_ms) {
        return;
    }
    ASSERT(list_empty(&journal->logs) && journal->file == NULL);
    int64_t size = dir->space.total_bytes / VOLUME_SHARE;
    size = size < journal->configured_bytes ? size : journal->configured_bytes;
    size = size > LOG_JOURNAL_MIN_BYTES ? size - size % ENV_BLOCK_BYTES : LOG_JOURNAL_MIN_BYTES;
    if (dir->space.full || dir->space.free_bytes < log_reserved_bytes(dir->space.total_bytes) +
                                                       FREE_SPACE_FACTOR * size) {
        go_without_journal(dir);
        return;
    }
    struct create_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
    task->header = (struct journal_header){.id = env_random(dir->env), .first_sequence = 1};
    task->size = size;
    journal->state = JOURNAL_CREATING;
    submit(&task->task);
}

static struct log *log_of_member(struct list *node)
{
    return CONTAINER_OF(node, struct log_activity, journal.node)->log;
}

/* Operators free space by removing *.deleted files, and a log keeps its tag for as long as it is
 * open. If a tag cannot be created, the next checkpoint tries again. */
static enum err restore_tags(struct checkpoint_task *t, struct env_fs *fs)
{
    enum err e = ERR_NONE;
    for (size_t at = 0; e == ERR_NONE && at < t->tags.size;) {
        char *path = (char *)t->tags.data + at;
        struct env_file *file = NULL;
        int flags = ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_EXCLUSIVE;
        at += strlen(path) + 1;
        if (env_fs_open(fs, path, flags, &file, NULL) == ERR_NONE) {
            env_file_unref(file);
            *strrchr(path, '/') = '\0';
            e = env_fs_sync_dir(fs, path, &t->task.text);
        }
    }
    return e;
}

static int64_t step_cost(const struct checkpoint_task *t)
{
    return journal_policy_step_cost(t->total_cost, t->done_cost,
                                    t->task.dir->journal.checkpoint_due_percent);
}

/* Writes a file in steps until one step is left, including what is appended meanwhile. */
static enum err write_large_file(struct checkpoint_task *t, struct unsynced_file *unsynced,
                                 struct env_fs *fs)
{
    while (!t->task.dir->journal.checkpoint_is_urgent) {
        int64_t size = 0;
        int64_t bytes = step_cost(t);
        RETURN_IF_ERROR(env_fs_size(fs, unsynced->file, &size, &t->task.text));
        if (size - unsynced->position <= bytes) {
            break;
        }
        env_fs_write_back(fs, unsynced->file, unsynced->position, bytes, true);
        unsynced->position += bytes;
        t->done_cost += MIN(bytes, unsynced->cost);
        unsynced->cost -= MIN(bytes, unsynced->cost);
    }
    return ERR_NONE;
}

/* All data is written before the first sync, so one commit of the file system's journal serves all
 * files. */
static enum err sync_together(struct checkpoint_task *t, size_t first, size_t end,
                              struct env_fs *fs)
{
    for (size_t i = first; i < end; i++) {
        env_fs_write_back(fs, t->files[i].file, 0, 0, false);
    }
    for (size_t i = first; i < end; i++) {
        env_fs_write_back(fs, t->files[i].file, 0, 0, true);
    }
    for (size_t i = first; i < end; i++) {
        RETURN_IF_ERROR(segment_sync(fs, t->files[i].file, &t->task.text));
        t->done_cost += t->files[i].cost;
    }
    return ERR_NONE;
}

/* Commits wait behind whatever is in the disk's queue, and a syncfs fills it. The files are
 * therefore written in small steps, unless the checkpoint becomes urgent. */
static enum err sync_segments(struct checkpoint_task *t, struct env_fs *fs)
{
    for (size_t first = 0, end = 0; first < t->file_count; first = end) {
        if (t->lock != NULL && t->file_count - first >= SYNCFS_MIN_FILES &&
            t->task.dir->journal.checkpoint_is_urgent) {
            return sync_all(fs, t->lock, &t->task.text);
        }
        int64_t room = step_cost(t);
        if (t->files[first].cost > room) {
            RETURN_IF_ERROR(write_large_file(t, &t->files[first], fs));
            room = 0;
        }
        do {
            room -= t->files[end++].cost;
        } while (end < t->file_count && t->files[end].cost <= room);
        RETURN_IF_ERROR(sync_together(t, first, end, fs));
    }
    return ERR_NONE;
}

/* Opens the journal again instead of sharing the commits' handle. The kernel reports a write error
 * only once per open file, so this job could otherwise consume the error of a concurrent commit,
 * whose records would then be acknowledged. */
static enum err update_headers(struct checkpoint_task *t, struct env_fs *fs)
{
    LOCAL_FILE(file);
    AUTO_FREE char *path = path_join(t->task.path, JOURNAL_FILE);
    RETURN_IF_ERROR(
        env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_SYNC_WRITES, &file, &t->task.text));
    return write_headers(fs, file, &t->header, &t->task.text);
}

/* Writes the commit points before the entries are released. While the journal has an entry for
 * offsets 1 and 2, that entry shows that they were durable. Afterwards only a commit point of 3
 * keeps recovery from taking damage there for a torn write. */
static enum err write_points(struct checkpoint_task *t, struct env_fs *fs)
{
    struct env_file *file = t->task.dir->commits.file;
    enum err e = ERR_NONE;
    for (size_t i = 0; e == ERR_NONE && i < t->points.count; i++) {
        e = commit_point_write(&t->points.items[i], fs, file, &t->task.text);
    }
    if (e == ERR_NONE && file != NULL) {
        e = env_fs_sync_data(fs, file, &t->task.text);
    }
    return e == ERR_NO_SPACE ? ERR_NONE : e;
}

static enum err write_checkpoint(struct checkpoint_task *t, struct env_fs *fs)
{
    RETURN_IF_ERROR(restore_tags(t, fs));
    RETURN_IF_ERROR(sync_segments(t, fs));
    RETURN_IF_ERROR(write_points(t, fs));
    if (!t->removes_file) {
        RETURN_IF_ERROR(update_headers(t, fs));
    } else {
        RETURN_IF_ERROR(file_remove_in(fs, t->task.path, JOURNAL_FILE, &t->task.text));
        RETURN_IF_ERROR(env_fs_sync_dir(fs, t->task.path, &t->task.text));
    }
    return ERR_NONE;
}

static void checkpoint_run(struct task *task, struct env_fs *fs)
{
    struct checkpoint_task *t = CONTAINER_OF(task, struct checkpoint_task, task);
    task->error = write_checkpoint(t, fs);
}

void journal_remove_log(struct log *log)
{
    list_remove(&log_activate(log)->journal.node);
    log->dir->journal.log_count--;
}

static void release_entries(struct log *log)
{
    struct journal_member *member = &log_activate(log)->journal;
    member->first_offset = member->next_first_offset;
    if (member->first_offset == INT64_MAX) {
        journal_remove_log(log);
        file_cache_on_sync(log);
    }
    arbiter_wake(log);
}

static void checkpoint_finished(struct task *task)
{
    struct checkpoint_task *t = CONTAINER_OF(task, struct checkpoint_task, task);
    struct log_dir *dir = task->dir;
    struct journal *journal = &dir->journal;
    journal->checkpoint_running = false;
    env_timer_cancel(dir->env, &journal->checkpoint_timer);
    journal->checkpoint_is_urgent = journal->checkpoint_requested;
    if (task->error == ERR_NO_SPACE && !t->removes_file) {
        journal->state = JOURNAL_RETIRING;
    } else if (task->error == ERR_NOT_FOUND && !t->removes_file) {
        env_error(dir->env,
                  "%s/" JOURNAL_FILE " was removed while the broker was using it. The records "
                  "are now synced, and a new journal will be created; do not remove that file",
                  dir->path);
        journal->state = JOURNAL_RETIRING;
        journal->create_after_ms = env_now_ms(dir->env); /* Lack of space is not the cause. */
    } else if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot checkpoint the write-ahead journal");
        dir_fail(dir, task->error == ERR_NO_SPACE ? ERR_IO : task->error, &task->text);
    } else if (!dir->failed) {
        ASSERT(journal->head - t->tail <= journal->ring_bytes); /* No entry was overwritten. */
        journal->tail = journal->checkpoint_head;
        journal->stats.checkpoints++;
        LIST_FOREACH(node, &journal->logs) {
            release_entries(log_of_member(node));
        }
        if (t->removes_file) {
            ASSERT(list_empty(&journal->logs));
            journal->erasure.erased_commits = journal->stats.commits;
            journal_stop(dir);
            go_without_journal(dir);
        }
    }
    journal_schedule_checkpoint(dir);
}

static void checkpoint_release(struct task *task)
{
    struct checkpoint_task *t = CONTAINER_OF(task, struct checkpoint_task, task);
    for (size_t i = 0; i < t->file_count; i++) {
        env_file_unref(t->files[i].file);
    }
    mem_free(t->files);
    mem_free(t->points.items);
    bytes_free(&t->tags);
    env_file_unref(t->lock);
}

static void add_files(struct checkpoint_task *t, struct log *log)
{
    for (size_t i = log_first_unflushed(log); i < log->segment_count; i++) {
        const struct segment *segment = log->segments[i];
        if (segment->file != NULL) {
            int64_t bytes = MIN(segment->written, log->activity->journal.unsynced_bytes);
            int64_t cost = journal_policy_write_cost(bytes);
            *MEM_PUSH(t->files, t->file_count, t->file_capacity) =
                (struct unsynced_file){env_file_ref(segment->file), segment->written - bytes, cost};
            t->total_cost += cost;
        }
    }
    log_activate(log)->journal.unsynced_bytes = 0;
}

static void start_checkpoint(struct log_dir *dir)
{
    static const struct task_ops task_ops = {checkpoint_run, checkpoint_finished,
                                             checkpoint_release};
    struct journal *journal = &dir->journal;
    struct checkpoint_task *t = task_new(sizeof *t, dir, NULL, &task_ops);
    LIST_FOREACH(node, &journal->logs) {
        struct log *log = log_of_member(node);
        ASSERT(log->journal_tag != 0);
        char *tag = journal_tag_path(log->path, log->journal_tag);
        bytes_append(&t->tags, tag, strlen(tag) + 1);
        mem_free(tag);
        *MEM_PUSH(t->points.items, t->points.count, t->points.capacity) = dir_commits_prepare(
            log, CELL_OF_JOURNAL, log->journal_tag, log->activity->journal.end_offset);
        log_activate(log)->journal.next_first_offset = INT64_MAX;
        add_files(t, log);
    }
    t->lock = dir_prefers_sync_all(dir, t->file_count) ? env_file_ref(dir->lock) : NULL;
    t->removes_file = journal->state == JOURNAL_RETIRING;
    t->tail = journal->tail;
    t->header = (struct journal_header){journal->id, journal->next_sequence};
    journal->checkpoint_head = journal->head;
    journal->checkpoint_start_ms = env_now_ms(dir->env);
    journal->checkpoint_due_percent = 0;
    if (t->file_count > FAST_DISK_FILES_MAX && journal->policy.latency_us < FAST_DISK_LATENCY_US) {
        journal->checkpoint_is_urgent = true;
    }
    journal->checkpoint_requested = false;
    journal->checkpoint_running = true;
    journal->needs = (struct journal_checkpoint_needs){0};
    env_timer_after(dir->env, &journal->checkpoint_timer, CHECKPOINT_MAX_MS);
    submit(&t->task);
}

struct zero_task {
    struct task task;
    int64_t position;
    int64_t size;
};

/* Opens the journal again instead of sharing the commits' handle. The kernel reports a write error
 * only once per open file, so this job could otherwise consume the error of a concurrent commit,
 * whose records would then be acknowledged. */
static void zero_run(struct task *task, struct env_fs *fs)
{
    struct zero_task *t = CONTAINER_OF(task, struct zero_task, task);
    LOCAL_FILE(file);
    AUTO_FREE char *path = path_join(task->path, JOURNAL_FILE);
    AUTO_FREE uint8_t *zeros = mem_zalloc((size_t)t->size);
    struct env_iov iov = {zeros, (size_t)t->size};
    task->error = env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_SYNC_WRITES, &file, &task->text);
    if (task->error == ERR_NONE) {
        task->error = env_fs_write(fs, file, &iov, 1, t->position, &task->text);
    }
}

static void zero_finished(struct task *task)
{
    struct journal *journal = &task->dir->journal;
    struct journal_erasure *erasure = &journal->erasure;
    ASSERT(journal->state == JOURNAL_OPEN || journal->state == JOURNAL_RETIRING);
    erasure->is_writing = false;
    if (task->error == ERR_NONE) {
        erasure->next += CONTAINER_OF(task, struct zero_task, task)->size;
        if (erasure->next == erasure->end) {
            erasure->erased_commits = erasure->end_commits;
        }
    } else if (task->error == ERR_IO) {
        err_wrap(&task->text, "cannot erase old entries of the write-ahead journal");
        dir_fail(task->dir, task->error, &task->text);
    } else {
        env_warn(task->dir->env, "replacing the write-ahead journal to erase its old entries: %s",
                 task->text.text);
        journal->state = JOURNAL_RETIRING;
    }
    env_post(task->dir->env, &journal->checkpoint_post);
}

static void on_erase_timer(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, journal.erasure.timer);
    dir->journal.erasure.wanted_commits = dir->journal.stats.commits;
    env_post(dir->env, &dir->journal.checkpoint_post);
}

/* Continues or schedules an erasure. No commit may be running. */
static void continue_erasure(struct log_dir *dir)
{
    static const struct task_ops task_ops = {zero_run, zero_finished, NULL};
    struct journal *journal = &dir->journal;
    struct journal_erasure *erasure = &journal->erasure;
    if (journal->state != JOURNAL_OPEN) {
        return;
    }
    if (erasure->wanted_commits < journal->stats.commits && !env_timer_armed(&erasure->timer)) {
        erasure->timer.fire = on_erase_timer;
        env_timer_after(dir->env, &erasure->timer, ERASE_DELAY_MS);
    }
    if (erasure->is_writing || !journal_is_erasing(dir)) {
        return;
    }
    if (erasure->next == erasure->end) {
        erasure->next = MAX(erasure->next, journal->head - journal->ring_bytes);
        erasure->end = journal->head;
        erasure->end_commits = journal->stats.commits;
    }
    ASSERT(erasure->next < erasure->end && journal->head - erasure->next <= journal->ring_bytes);
    int64_t released_bytes = MIN(erasure->end, journal->tail) - erasure->next;
    if (released_bytes == 0) {
        journal->checkpoint_requested = true;
        return;
    }
    int64_t at = erasure->next % journal->ring_bytes;
    struct zero_task *t = task_new(sizeof *t, dir, NULL, &task_ops);
    t->position = JOURNAL_RING_POSITION + at;
    t->size = MIN(MIN(released_bytes, journal->ring_bytes - at), ERASE_STEP_BYTES);
    ASSERT(t->size > 0 && t->size % ENV_BLOCK_BYTES == 0 && at % ENV_BLOCK_BYTES == 0);
    erasure->is_writing = true;
    submit(&t->task);
}

void journal_erase_removed_logs(struct log_dir *dir)
{
    struct journal_erasure *erasure = &dir->journal.erasure;
    erasure->wanted_commits = MAX(erasure->wanted_commits, erasure->removed_commits);
    env_post(dir->env, &dir->journal.checkpoint_post);
}

bool journal_is_erasing(const struct log_dir *dir)
{
    return dir->journal.erasure.erased_commits < dir->journal.erasure.wanted_commits;
}

/* The running checkpoint should end in time, and before the commits have used seven eighths of the
 * space that was free. */
static void update_pace(struct journal *journal, int64_t now_ms)
{
    int64_t used_bytes = journal->head - journal->checkpoint_head;
    int64_t free_bytes = journal_free_bytes(journal);
    int64_t by_space = 100 * used_bytes / MAX((used_bytes + free_bytes) / 8 * 7, 1);
    int64_t by_time = 100 * (now_ms - journal->checkpoint_start_ms) / CHECKPOINT_PLANNED_MS;
    journal->checkpoint_due_percent = (int)MIN(MAX(by_space, by_time), 200);
    if (free_bytes < 0) {
        journal->checkpoint_is_urgent = true;
    }
}

static void arm_checkpoint_timer(struct log_dir *dir)
{
    struct journal *journal = &dir->journal;
    if (!env_timer_armed(&journal->checkpoint_timer)) {
        journal->waiting_since_ms = env_now_ms(dir->env);
    }
    int64_t delay_ms =
        journal_policy_checkpoint_delay_ms(journal->needs, dir->checkpoints.recovery_interval_ms);
    env_timer_set(dir->env, &journal->checkpoint_timer, journal->waiting_since_ms + delay_ms);
}

void journal_check_rolled_segments(struct log *log)
{
    if (log->segment_count > 1 &&
        log->activity->journal.next_first_offset < log_active_segment(log)->base_offset) {
        log->dir->journal.needs.has_rolled_segment = true;
        env_post(log->env, &log->dir->journal.checkpoint_post);
    }
}

void journal_schedule_checkpoint(struct log_dir *dir)
{
    struct journal *journal = &dir->journal;
    if (journal->checkpoint_running) {
        update_pace(journal, env_now_ms(dir->env));
    }
    /* A running commit may still be writing to the segments. Its end calls this function again. */
    if (journal->checkpoint_running || dir->committers[ENV_WORKER_JOURNAL].running || dir->failed ||
        dir->close.state != DIR_CLOSE_NONE) {
        return;
    }
    continue_erasure(dir);
    bool retiring = journal->state == JOURNAL_RETIRING;
    if (!retiring && list_empty(&journal->logs)) {
        journal->checkpoint_requested = false;
        journal->checkpoint_is_urgent = false;
    } else if (retiring || journal->checkpoint_requested ||
               journal->head - journal->tail >= journal->ring_bytes / 2) {
        start_checkpoint(dir);
    } else {
        arm_checkpoint_timer(dir);
    }
}

static void on_checkpoint_post(struct env_post *post)
{
    journal_schedule_checkpoint(CONTAINER_OF(post, struct log_dir, journal.checkpoint_post));
}

static void on_checkpoint_timer(struct env_timer *timer)
{
    struct log_dir *dir = CONTAINER_OF(timer, struct log_dir, journal.checkpoint_timer);
    if (dir->journal.checkpoint_running) {
        dir->journal.checkpoint_is_urgent = true;
        return;
    }
    dir->journal.checkpoint_requested = true;
    journal_schedule_checkpoint(dir);
}

void journal_init(struct log_dir *dir)
{
    list_init(&dir->journal.logs);
    env_post_init(&dir->journal.checkpoint_post, on_checkpoint_post);
    dir->journal.checkpoint_timer.fire = on_checkpoint_timer;
}

void log_dir_configure_journal(struct log_dir *dir, int64_t bytes, int64_t memory_bytes)
{
    ASSERT(bytes >= 0 && bytes <= JOURNAL_MAX_BYTES && dir->journal.state == JOURNAL_ABSENT);
    dir->journal.configured_bytes = bytes;
    dir->journal.memory_bytes = memory_bytes;
}

void journal_stop(struct log_dir *dir)
{
    env_timer_cancel(dir->env, &dir->journal.checkpoint_timer);
    env_timer_cancel(dir->env, &dir->journal.erasure.timer);
    env_post_cancel(dir->env, &dir->journal.checkpoint_post);
    RELEASE_AND_NULL(env_file_unref, dir->journal.file);
}

void journal_fini(struct log_dir *dir)
{
    ASSERT(list_empty(&dir->journal.logs) && dir->journal.charged_bytes == 0);
    journal_stop(dir);
    env_queue_close(dir->env, dir->journal.queue);
}
