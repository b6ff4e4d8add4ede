/* Tracks the snapshots on disk and applies retention to them and to the metadata log (KIP-630).
 *
 * Happy path: startup deletes incomplete snapshots and loads the newest complete one. When the
 * oldest snapshot exceeds the age limit, or the total size exceeds the size limit, that snapshot is
 * deleted and the log start offset advances to the end of the next one. A snapshot is kept while a
 * replica downloads it, so that slow replicas can finish.
 *
 * Failure modes: after a power loss the newest snapshot can be ahead of the log, which is then
 * restarted at the snapshot's end offset. The log start offset is checkpointed lazily, so startup
 * may have to advance it again. If no intact snapshot covers the deleted log prefix, the node has a
 * gap (damage.c). */
#include "broker/quorum/format/snapshot.h"
#include "broker/quorum/state/voter_history.h"
#include "broker/quorum/storage/storage.h"

enum { RETENTION_CHECK_MS = 60000 };

/* Adds a snapshot to the list of snapshots on disk, which is sorted by end offset. It replaces a
 * snapshot with the same ID, as its file has. */
static void insert_snapshot(struct quorum *quorum, const struct quorum_snapshot *snapshot)
{
    struct quorum_snapshots *list = &quorum->snapshots;
    struct quorum_snapshot *slot = quorum_snapshot_find(quorum, snapshot->id);
    if (slot == NULL) {
        slot = MEM_PUSH(list->items, list->count, list->capacity);
        for (; slot > list->items && slot[-1].id.end_offset > snapshot->id.end_offset; slot--) {
            *slot = slot[-1];
        }
    }
    *slot = *snapshot;
    slot->serial = ++list->last_serial;
}

struct removal {
    struct quorum_task task;
    struct snapshot_path *paths;
    size_t count;
    size_t capacity;
};

static enum err remove_run(struct quorum_task *task, struct env_fs *fs)
{
    struct removal *removal = CONTAINER_OF(task, struct removal, task);
    enum err error = ERR_NONE;
    for (size_t i = 0; i < removal->count; i++) {
        enum err e = env_fs_unlink(fs, removal->paths[i].path, &task->text);
        error = e == ERR_NONE || e == ERR_NOT_FOUND ? error : e;
    }
    return error;
}

static void remove_finished(struct quorum_task *task)
{
    if (task->error != ERR_NONE) {
        env_warn(task->quorum->env, "quorum: cannot delete old snapshots: %s", task->text.text);
    }
}

static void remove_release(struct quorum_task *task)
{
    mem_free(CONTAINER_OF(task, struct removal, task)->paths);
}

/* Removes the `count` oldest snapshots from the list and deletes their files. */
static void remove_oldest(struct quorum *quorum, size_t count)
{
    ASSERT(count <= quorum->snapshots.count);
    if (count == 0) {
        return;
    }
    static const struct quorum_task_ops ops = {remove_run, remove_finished, remove_release};
    struct removal *removal = quorum_task_new(quorum, sizeof *removal, &ops);
    for (size_t i = 0; i < count; i++) {
        struct snapshot_path *path = MEM_PUSH(removal->paths, removal->count, removal->capacity);
        snapshot_path(quorum, quorum->snapshots.items[i].id, false, path);
    }
    ARRAY_REMOVE(quorum->snapshots.items, quorum->snapshots.count, 0, count);
    quorum_task_submit(&removal->task, ENV_WORKER_BULK);
}

static size_t count_snapshots_below(const struct quorum *quorum, int64_t offset)
{
    size_t count = 0;
    while (count < quorum->snapshots.count &&
           quorum->snapshots.items[count].id.end_offset < offset) {
        count++;
    }
    return count;
}

static bool exceeds_retention_ms(const struct quorum *quorum,
                                 const struct quorum_snapshot *snapshot)
{
    int64_t retention_ms = quorum->config.retention_ms;
    return retention_ms >= 0 && env_expiry_ms(quorum->env) - snapshot->timestamp_ms > retention_ms;
}

static bool exceeds_retention_bytes(const struct quorum *quorum)
{
    int64_t bytes = log_bytes(quorum->log);
    for (size_t i = 0; i < quorum->snapshots.count; i++) {
        bytes += quorum->snapshots.items[i].size_bytes;
    }
    return quorum->config.retention_bytes >= 0 && bytes > quorum->config.retention_bytes;
}

/* Advances the log start offset to the end of a snapshot, and deletes the older snapshots. */
static void start_log_at(struct quorum *quorum, struct quorum_snapshot_id next)
{
    ASSERT(next.end_offset <= log_end(quorum->log));
    env_info(quorum->env,
             "quorum: the metadata log of node %" PRId32 " now starts at offset %" PRId64
             "; earlier records are covered by a snapshot",
             quorum->config.node_id, next.end_offset);
    log_advance_start(quorum->log, next.end_offset);
    voter_history_trim(&quorum->voter_history, next.end_offset);
    remove_oldest(quorum, (size_t)(quorum_snapshot_find(quorum, next) - quorum->snapshots.items));
}

/* Deletes the damaged data that a new snapshot covers. A segment is deleted only as a whole, so one
 * that extends beyond the snapshot is closed, and a later snapshot covers its rest. */
static void drop_covered_data(struct quorum *quorum, struct quorum_snapshot_id id)
{
    const struct log_damage *damage = log_damage_from(quorum->log, 0);
    if (damage != NULL && damage->first_offset < id.end_offset) {
        log_roll(quorum->log);
        quorum->repair.trim_offset = log_assigned_end(quorum->log);
    }
    if (quorum->repair.trim_offset <= id.end_offset) {
        quorum->repair.trim_offset = 0;
    }
    start_log_at(quorum, id);
}

static void apply_retention(struct quorum *quorum)
{
    if (quorum->failed || quorum->closing || quorum->load.active) {
        return;
    }
    while (quorum->snapshots.count > 1 && !quorum->snapshots.items[1].damaged &&
           quorum->snapshots.items[1].id.end_offset <= quorum->listener.next_offset &&
           (exceeds_retention_ms(quorum, &quorum->snapshots.items[0]) ||
            exceeds_retention_bytes(quorum))) {
        int64_t pinned_until_ms = quorum->snapshots.items[0].pinned_until_ms;
        if (pinned_until_ms > env_now_ms(quorum->env)) {
            env_timer_set(quorum->env, &quorum->snapshots.retention_timer, pinned_until_ms);
            return;
        }
        start_log_at(quorum, quorum->snapshots.items[1].id);
    }
}

static void on_retention_timer(struct env_timer *timer)
{
    struct quorum *quorum = CONTAINER_OF(timer, struct quorum, snapshots.retention_timer);
    if (quorum->failed || quorum->closing) {
        return;
    }
    quorum_schedule_retention(quorum); /* First, because a pinned snapshot sets another time. */
    apply_retention(quorum);
    log_apply_retention(quorum->log, quorum->high_watermark);
    quorum_wake_listener(quorum); /* Also check whether a time-based snapshot has become due. */
}

void quorum_schedule_retention(struct quorum *quorum)
{
    int64_t interval_ms = quorum->config.snapshot_interval_ms;
    int64_t due_ms =
        env_now_ms(quorum->env) +
        (interval_ms > 0 && interval_ms < RETENTION_CHECK_MS ? interval_ms : RETENTION_CHECK_MS);
    quorum->snapshots.retention_timer.fire = on_retention_timer;
    env_timer_set(quorum->env, &quorum->snapshots.retention_timer, due_ms);
}

static bool ahead_of_log(const struct quorum *quorum, struct quorum_snapshot_id id)
{
    int64_t end = log_end(quorum->log);
    if (log_start(quorum->log) == id.end_offset && end == id.end_offset) {
        return false; /* the log already starts at this snapshot */
    }
    const struct log_damage *damage = quorum_damage_at(quorum, id.end_offset);
    if (damage != NULL && damage->next_offset == end) {
        return false; /* The epochs of the records after the snapshot are unknown. */
    }
    int32_t last = log_last_epoch(quorum->log);
    return id.epoch > last || (id.epoch == last && id.end_offset > end);
}

bool quorum_snapshot_fits_log(const struct quorum *quorum, struct quorum_snapshot_id id)
{
    int64_t start = log_start(quorum->log);
    return id.end_offset == start || ahead_of_log(quorum, id) ||
           (id.end_offset > start && id.end_offset <= log_end(quorum->log) &&
            quorum_epoch_before(quorum, id.end_offset) == id.epoch);
}

/* Forgets the records that were read for the server, because a snapshot replaces them. */
static void discard_undelivered(struct quorum *quorum)
{
    quorum->listener.read_is_stale = quorum->listener.reading;
    RELEASE_AND_NULL(buf_unref, quorum->listener.chunk);
    quorum_clear_batch_cache(quorum);
}

/* Discards the whole log and restarts it at the snapshot's end offset. */
static void truncate_to_snapshot(struct quorum *quorum, struct quorum_snapshot_id id)
{
    ASSERT(quorum->role != QUORUM_LEADER);
    env_info(quorum->env,
             "quorum: the metadata log of node %" PRId32
             " was fully truncated and restarts at offset %" PRId64 ", where snapshot %" PRId64
             "-%" PRId32 " ends",
             quorum->config.node_id, id.end_offset, id.end_offset, id.epoch);
    log_truncate_fully(quorum->log, id.end_offset);
    voter_history_clear(&quorum->voter_history);
}

void quorum_snapshot_add(struct quorum *quorum, const struct quorum_snapshot *snapshot)
{
    insert_snapshot(quorum, snapshot);
    if (snapshot->id.end_offset >= log_start(quorum->log) &&
        quorum_covers_damage(quorum, snapshot->id.end_offset)) {
        drop_covered_data(quorum, snapshot->id);
        quorum_poll_delayed_fetches(quorum);
    }
    /* Delete the snapshots that end below the log start offset. This can include the new one, if
     * the offset advanced while it was being written. */
    remove_oldest(quorum, count_snapshots_below(quorum, log_start(quorum->log)));
    apply_retention(quorum);
}

/* Adds to the voter history the contents of a snapshot's header batch. */
static bool load_snapshot_voters(struct quorum *quorum, int64_t end_offset, const struct buf *head)
{
    struct err_text text = {{0}};
    enum err error = voter_history_read(quorum, head->data, head->size, end_offset - 1, &text);
    if (error != ERR_NONE) {
        err_wrap(&text, "cannot use the snapshot that ends at offset %" PRId64, end_offset);
        quorum_fail(quorum, error, &text);
        return false;
    }
    return true;
}

void quorum_snapshot_install(struct quorum *quorum, const struct quorum_snapshot *snapshot,
                             const struct buf *head)
{
    if (quorum->role == QUORUM_LEADER && ahead_of_log(quorum, snapshot->id)) {
        return; /* A leader has all committed records, so the source of the snapshot was wrong. */
    }
    insert_snapshot(quorum, snapshot);
    bool ahead = ahead_of_log(quorum, snapshot->id);
    bool repairs = quorum->repair.has_gap && quorum_snapshot_fits_log(quorum, snapshot->id);
    if ((!ahead && !repairs) || quorum->listener.next_offset >= snapshot->id.end_offset) {
        return;
    }
    if (ahead) {
        truncate_to_snapshot(quorum, snapshot->id);
    } else {
        drop_covered_data(quorum, snapshot->id);
    }
    discard_undelivered(quorum);
    if (!load_snapshot_voters(quorum, snapshot->id.end_offset, head)) {
        return;
    }
    quorum_apply_voters(quorum);
    remove_oldest(quorum, count_snapshots_below(quorum, snapshot->id.end_offset));
    quorum->high_watermark = MAX(quorum->high_watermark, snapshot->id.end_offset);
    quorum_load_begin(quorum, quorum_snapshot_find(quorum, snapshot->id));
}

struct open_job {
    struct quorum_task task;
    quorum_done_fn *done;
    struct snapshot_path dir;
    struct quorum_snapshot *found;
    size_t count;
    size_t capacity;
    char **parts;
    size_t part_count;
    size_t part_capacity;
    bool bootstrap;   /* a bootstrap snapshot (end offset 0) exists */
    struct buf *head; /* the newest header batch that is readable, or NULL */
    int64_t head_end;
    struct err_text damage;           /* describes the newest damaged snapshot */
    struct err_text bootstrap_damage; /* empty unless the bootstrap snapshot is unreadable */
};

static void on_name(void *ctx, const char *name, bool is_dir)
{
    struct open_job *job = ctx;
    struct quorum_snapshot_id id;
    bool part = false;
    if (is_dir || !snapshot_name_parse(name, &id, &part)) {
        return;
    }
    if (part) {
        *MEM_PUSH(job->parts, job->part_count, job->part_capacity) = mem_strdup(name);
    } else if (id.end_offset > 0) {
        *MEM_PUSH(job->found, job->count, job->capacity) = (struct quorum_snapshot){.id = id};
    } else if (id.epoch == 0) {
        job->bootstrap = true;
    }
}

/* Reads a snapshot's header. With `whole`, also checks the rest of the file. */
static enum err open_snapshot(struct open_job *job, struct env_fs *fs,
                              struct quorum_snapshot *snapshot, bool whole)
{
    struct snapshot_path path;
    struct env_file *file = NULL;
    struct err_text *text = &job->task.text;
    snapshot_path(job->task.quorum, snapshot->id, false, &path);
    bool first = job->head == NULL;
    enum err e = snapshot_read_header(fs, path.path, snapshot, first ? &job->head : NULL, text);
    if (e == ERR_NONE && first) {
        job->head_end = snapshot->id.end_offset;
    }
    if (e == ERR_NONE && whole) {
        e = env_fs_open(fs, path.path, ENV_OPEN_READ, &file, text);
    }
    if (file != NULL) {
        e = snapshot_check(fs, file, snapshot->size_bytes, text);
        err_wrap(text, "%s", path.path);
        env_file_unref(file);
    }
    snapshot->damaged = e == ERR_CORRUPT;
    if (snapshot->damaged && job->damage.text[0] == '\0') {
        job->damage = *text;
    }
    return snapshot->damaged ? ERR_NONE : e;
}

static enum err open_run(struct quorum_task *task, struct env_fs *fs)
{
    struct open_job *job = CONTAINER_OF(task, struct open_job, task);
    enum err e = env_fs_list(fs, job->dir.path, on_name, job, &task->text);
    for (size_t i = 0; e == ERR_NONE && i < job->part_count; i++) {
        struct snapshot_path path;
        snprintf(path.path, sizeof path.path, "%.1000s/%.90s", job->dir.path, job->parts[i]);
        e = env_fs_unlink(fs, path.path, &task->text);
    }
    /* The names are sorted, so this begins with the newest snapshot. The first intact one is
     * checked before the node can lead, because loading it begins only afterwards. */
    bool found_intact = false;
    for (size_t i = job->count; e == ERR_NONE && i > 0; i--) {
        e = open_snapshot(job, fs, &job->found[i - 1], !found_intact);
        found_intact = found_intact || !job->found[i - 1].damaged;
    }
    if (e == ERR_NONE && job->bootstrap && job->head == NULL) {
        struct snapshot_path path;
        struct quorum_snapshot snapshot = {0};
        snapshot_path(task->quorum, snapshot.id, false, &path);
        e = snapshot_read_header(fs, path.path, &snapshot, &job->head, &task->text);
        if (e == ERR_CORRUPT) {
            job->bootstrap_damage = task->text;
            e = ERR_NONE;
        }
    }
    return e;
}

static void open_release(struct quorum_task *task)
{
    struct open_job *job = CONTAINER_OF(task, struct open_job, task);
    for (size_t i = 0; i < job->part_count; i++) {
        mem_free(job->parts[i]);
    }
    mem_free(job->parts);
    mem_free(job->found);
    buf_unref(job->head);
}

/* Aligns the log with the snapshots at startup. */
static void reconcile_log(struct quorum *quorum)
{
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    int64_t start = log_start(quorum->log);
    if (newest != NULL && ahead_of_log(quorum, newest->id)) {
        truncate_to_snapshot(quorum, newest->id);
        remove_oldest(quorum, quorum->snapshots.count - 1);
        return;
    }
    remove_oldest(quorum, count_snapshots_below(quorum, start));
    const struct quorum_snapshot *oldest = quorum_snapshot_oldest(quorum);
    if (start > 0 && oldest != NULL && oldest->id.end_offset <= log_end(quorum->log)) {
        log_advance_start(quorum->log, oldest->id.end_offset);
    }
}

static void open_finished(struct quorum_task *task)
{
    struct open_job *job = CONTAINER_OF(task, struct open_job, task);
    struct quorum *quorum = task->quorum;
    if (quorum->closing || quorum->failed) {
        return;
    }
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "cannot load the list of metadata snapshots");
        quorum_fail(quorum, task->error, &task->text);
        return;
    }
    for (size_t i = 0; i < job->count; i++) {
        insert_snapshot(quorum, &job->found[i]);
    }
    reconcile_log(quorum);
    if (job->damage.text[0] != '\0') {
        env_error(quorum->env, "quorum: a metadata snapshot is damaged: %s", job->damage.text);
    }
    /* The first leader copies the initial voters into the log. */
    if (job->bootstrap_damage.text[0] != '\0' && log_end(quorum->log) == 0) {
        err_wrap(&job->bootstrap_damage, "the initial voters are unknown; empty the directory and "
                                         "run `barnabasd format` again");
        quorum_fail(quorum, ERR_CORRUPT, &job->bootstrap_damage);
        return;
    }
    const struct quorum_snapshot *intact = quorum_snapshot_newest_intact(quorum);
    if (intact != NULL) {
        struct quorum_snapshot_id id = intact->id;
        quorum_load_begin(quorum, intact);
        /* Recovery may have missed an epoch that begins in a damaged range. A leader would then
         * accept a diverged follower, so the range must go before this node can lead. */
        if (quorum_covers_damage(quorum, id.end_offset) && quorum_snapshot_fits_log(quorum, id)) {
            drop_covered_data(quorum, id);
        }
    }
    bool head_is_current = job->head != NULL && job->head_end >= log_start(quorum->log);
    if (head_is_current && !load_snapshot_voters(quorum, job->head_end, job->head)) {
        return;
    }
    quorum_schedule_retention(quorum);
    quorum_recover_voters(quorum, job->head_end, INT64_MAX, job->done);
}

void quorum_snapshots_open(struct quorum *quorum, quorum_done_fn *done)
{
    static const struct quorum_task_ops ops = {open_run, open_finished, open_release};
    struct open_job *job = quorum_task_new(quorum, sizeof *job, &ops);
    job->done = done;
    snapshot_dir(quorum, &job->dir);
    quorum_task_submit(&job->task, ENV_WORKER_META);
}

void quorum_check_snapshots(const struct quorum *quorum)
{
    const struct quorum_snapshot *oldest = quorum_snapshot_oldest(quorum);
    const struct quorum_snapshot *newest = quorum_snapshot_newest(quorum);
    ASSERT(oldest == NULL || oldest->id.end_offset <= newest->id.end_offset);
    ASSERT(quorum->load.active || (quorum->load.task == NULL && quorum->load.chunk == NULL));
    ASSERT(quorum->download.active || quorum->download.task == NULL);
}
