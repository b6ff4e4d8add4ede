/* Happy path: once a minute, a round visits each file. It drops the records of idle objects, and
 * of deleted topics that are not held. It encodes the file in slices if it has changed, and
 * replaces it on a worker. The round pauses after each file, so a full store takes about four
 * minutes.
 *
 * The store's clock counts elapsed time, so no jump of the wall clock erases or shifts the past.
 * The files have its difference from Unix time, from which the next start learns the downtime.
 *
 * Failure modes: after a crash, the time since the last save is a gap. A damaged record is skipped.
 * After a failed write, the store stays in memory, and the next round tries again. None of this
 * stops the node.
 *
 * A start more than eight days after the last save would expire everything, and may only mean that
 * the clock is wrong. The broker then begins an empty store, but keeps the files until the time is
 * proven (env_expiry_ms), and loads them again if the clock returns. It also loads them again if
 * the clock is set back before the first save: a machine that has booted eight hours ahead would
 * otherwise show its past eight hours too early. */
#include "broker/history/node_activity.h"

#include "broker/env/trusted_clock.h"
#include "broker/history/activity_file.h"
#include "broker/history/file.h"
#include "broker/metadata/held_topics.h"

enum {
    ROUND_MS = 60 * 1000,
    IDLE_SAVE_MS = 5 * ROUND_MS, /* Without a save, a crash would make all the idle time a gap. */
    SAVED_BYTES_PER_MS = 160,
    SLICE_SLOTS = 64
};

enum phase {
    PHASE_LOADING,
    PHASE_WAITING, /* For the timer, which visits `file`, or begins a round. */
    PHASE_ENCODING,
    PHASE_WRITING,
    PHASE_CLOSED
};

struct node_activity {
    struct env *env;
    struct node_activity_config config;
    enum phase phase;
    struct activity_store *store;
    int64_t clock_offset_ms; /* The store's time minus the monotonic time. */
    bool has_missed_writes;  /* Since the files were saved, and before they were loaded. */
    /* While the files are kept unchanged: the Unix time from which they are too old. Otherwise 0.
     */
    int64_t held_until_ms;
    /* From a load of the files until the first round: Unix time minus monotonic time, as it was at
     * that load. Otherwise INT64_MIN. */
    int64_t loaded_offset_ms;

    int32_t file; /* A round counts down, so that no header names a file before it exists. */
    int32_t next_slot;
    int64_t round_began_ms; /* These times are on the store's clock. */
    int64_t file_began_ms;
    int64_t written_ms;
    int64_t saved_ms[ACTIVITY_FILES_MAX]; /* Each file has all that was recorded until then. */
    /* These have one bit for each file. */
    uint32_t existing_files;
    uint32_t stale_files;   /* They must be written, whatever the store says. */
    uint32_t erased_files;  /* They may still have a deleted topic. */
    uint32_t erasing_files; /* Likewise, but the write in progress ends that. */
    bool has_failed;        /* A write of this round has. */
    bool is_failing;        /* The last write has. */
    bool is_last_round;
    void (*done)(void *ctx); /* Set once the node is stopping. */
    void *ctx;
    int64_t broker_epoch;

    struct env_timer timer;
    struct env_queue *queue;
    struct env_job job; /* While it runs, it owns the next three fields. */
    struct activity_load load;
    struct history_file out;
    char *name;
};

struct activity_store *node_activity_store(const struct node_activity *self)
{
    return self != nullptr ? self->store : nullptr;
}

int64_t node_activity_now_ms(const struct node_activity *self)
{
    return env_now_ms(self->env) + self->clock_offset_ms;
}

void node_activity_add_write(struct node_activity *self, const struct activity_write *write)
{
    if (node_activity_store(self) != nullptr) {
        activity_store_add_write(self->store, write, node_activity_now_ms(self));
    } else if (self != nullptr) {
        self->has_missed_writes = true;
    }
}

/* A copy from Monday's clean stop, restored on Friday, would say that the broker has missed nothing
 * for four days. Only the metadata shows that it has registered since. */
void node_activity_note_earlier_run(struct node_activity *self, int64_t broker_epoch)
{
    if (self == nullptr || broker_epoch <= self->config.shutdown_epoch || self->has_missed_writes) {
        return;
    }
    self->has_missed_writes = true;
    if (self->store != nullptr) {
        activity_store_mark_last_gap_lost(self->store);
    }
}

/* That broker takes its share of the past with it. If it has led a topic's only partition for most
 * of a week, the others' sum is near 0, and the usual rate would look like a surge. They do not
 * know which topics it has led, so they mark all. */
void node_activity_note_unregistration(struct node_activity *self)
{
    if (node_activity_store(self) != nullptr) {
        activity_store_mark_topics_incomplete(self->store, node_activity_now_ms(self));
    }
}

static void submit_job(struct node_activity *self, enum phase phase, struct env_job job)
{
    self->phase = phase;
    self->job = job;
    self->queue = env_queue_open(self->env, ENV_WORKER_BULK);
    env_job_submit(self->env, self->queue, &self->job);
}

static void wait_for(struct node_activity *self, int64_t delay_ms)
{
    bool is_urgent = self->done != nullptr || (self->erased_files != 0 && !self->is_failing);
    self->phase = PHASE_WAITING;
    env_timer_after(self->env, &self->timer, is_urgent ? 0 : delay_ms);
}

static void end_job(struct node_activity *self)
{
    env_queue_close(self->env, self->queue);
    self->queue = nullptr;
}

/* Loading. */

static void run_load(struct env_job *job, struct env_fs *fs)
{
    struct node_activity *self = CONTAINER_OF(job, struct node_activity, job);
    activity_file_load(&self->load, fs, self->out.dir);
}

/* A clock that had jumped may have been corrected while the node was down. If it is behind in any
 * case, the downtime counts as nothing. */
static int64_t estimate_now_ms(int64_t unix_ms, int64_t skew_ms, int64_t saved_ms)
{
    int64_t skewed_ms = unix_ms - skew_ms;
    bool is_plausible = skewed_ms >= saved_ms && skewed_ms - saved_ms <= ACTIVITY_KEPT_MS;
    return is_plausible ? skewed_ms : MAX(unix_ms, saved_ms + 1);
}

/* The files stay as they are through a run that crashes early, has a full disk, or is one of Apache
 * Kafka. Such a run leaves no shutdown file, or one with another epoch. */
static bool has_missed_nothing(const struct node_activity *self)
{
    const struct activity_load *load = &self->load;
    return load->header.is_stopped && self->config.has_shutdown_file && !self->has_missed_writes &&
           (load->header.broker_epoch <= 0 ||
            load->header.broker_epoch == self->config.shutdown_epoch);
}

static void report_damage(const struct node_activity *self)
{
    const struct activity_load *load = &self->load;
    if (load->read_error.text[0] != '\0') {
        env_warn(self->env, "history: the past of some topics and groups is missing: %s",
                 load->read_error.text);
    } else if (load->damaged_bytes > 0) {
        env_warn(self->env,
                 "history: %zu bytes of %s/" ACTIVITY_FILE_PREFIX
                 "* are damaged, so the past of some topics and groups is missing",
                 load->damaged_bytes, self->out.dir);
    }
}

static void on_loaded(struct env_job *job)
{
    struct node_activity *self = CONTAINER_OF(job, struct node_activity, job);
    struct activity_load *load = &self->load;
    end_job(self);
    report_damage(self);
    /* No interval may have a negative number, even if the clock says 1970. */
    int64_t now_ms = MAX(activity_clamp(env_timestamp_ms(self->env)), 2L * ACTIVITY_KEPT_MS);
    struct activity_coverage saved = {};
    if (load->store != nullptr) {
        saved = activity_store_coverage(load->store, 0);
        now_ms = estimate_now_ms(now_ms, load->header.clock_skew_ms, saved.now_ms);
    }
    self->existing_files = (uint32_t)((UINT64_C(1) << load->file_count) - 1);
    bool is_expired = load->store != nullptr && now_ms - saved.now_ms > ACTIVITY_KEPT_MS;
    self->held_until_ms = is_expired ? saved.now_ms + ACTIVITY_KEPT_MS : 0;
    self->loaded_offset_ms = INT64_MIN;
    if (load->store == nullptr || is_expired) {
        activity_store_free(load->store);
        self->store = activity_store_new(self->config.max_bytes, now_ms);
        self->stale_files = self->existing_files;
        saved.saved_until_ms = now_ms;
    } else {
        bool is_stop = has_missed_nothing(self);
        self->loaded_offset_ms = env_timestamp_ms(self->env) - env_now_ms(self->env);
        self->store = load->store;
        activity_store_add_gap(
            self->store, (struct activity_coverage_gap){saved.saved_until_ms, now_ms, is_stop});
        self->stale_files =
            load->damaged_bytes > 0 || load->read_error.text[0] != '\0' ? self->existing_files : 1;
    }
    load->store = nullptr;
    self->clock_offset_ms = now_ms - env_now_ms(self->env);
    FOR_EACH_MUTABLE(saved_ms, self->saved_ms, ACTIVITY_FILES_MAX) {
        *saved_ms = now_ms;
    }
    self->file = -1;
    wait_for(self, ROUND_MS);
}

static void start_load(struct node_activity *self)
{
    RELEASE_AND_NULL(activity_store_free, self->store);
    self->load = (struct activity_load){.max_bytes = self->config.max_bytes};
    submit_job(self, PHASE_LOADING, (struct env_job){.run = run_load, .done = on_loaded});
}

/* Saving. */

static void finish(struct node_activity *self)
{
    self->phase = PHASE_CLOSED;
    self->done(self->ctx);
}

static void end_file(struct node_activity *self, int64_t pause_ms)
{
    if (--self->file >= 0) {
        wait_for(self, pause_ms);
    } else if (self->is_last_round) {
        finish(self);
    } else {
        wait_for(self, MAX(self->round_began_ms + ROUND_MS - node_activity_now_ms(self), pause_ms));
    }
}

static void run_write(struct env_job *job, struct env_fs *fs)
{
    struct history_file *out = &CONTAINER_OF(job, struct node_activity, job)->out;
    out->error = history_file_write(out, fs);
}

static void on_written(struct env_job *job)
{
    struct node_activity *self = CONTAINER_OF(job, struct node_activity, job);
    bool has_failed = self->out.error != ERR_NONE;
    int64_t pause_ms = (int64_t)self->out.content.size / SAVED_BYTES_PER_MS;
    end_job(self);
    bytes_free(&self->out.content);
    MEM_FREE_AND_NULL(self->name);
    if (has_failed && !self->is_failing) {
        env_warn(self->env,
                 "history: cannot store the past of topics and groups, so a restart would lose its "
                 "end; check the disk: %s",
                 self->out.text.text);
    }
    self->is_failing = has_failed;
    if (has_failed) {
        self->has_failed = true;
        self->stale_files |= 1U << self->file;
        self->erased_files |= self->erasing_files;
    } else {
        self->saved_ms[self->file] = self->written_ms = self->file_began_ms;
    }
    self->erasing_files = 0;
    end_file(self, pause_ms);
}

static void encode_slice(struct node_activity *self)
{
    int32_t end =
        MIN((self->file + 1) * ACTIVITY_FILE_SLOTS, activity_store_slot_count(self->store));
    for (int n = 0; n < SLICE_SLOTS && self->next_slot < end; n++) {
        activity_file_encode_slot(self->store, self->next_slot++, node_activity_now_ms(self),
                                  &self->out.content);
    }
    if (self->next_slot < end) {
        env_timer_after(self->env, &self->timer, 1);
        return;
    }
    self->out.name = self->name = activity_file_name(self->file);
    submit_job(self, PHASE_WRITING, (struct env_job){.run = run_write, .done = on_written});
}

static void begin_file(struct node_activity *self, int64_t now_ms)
{
    int64_t saved_ms = now_ms;
    for (int32_t file = 0; file < ACTIVITY_FILES_MAX; file++) {
        saved_ms = file != self->file ? MIN(saved_ms, self->saved_ms[file]) : saved_ms;
    }
    activity_store_set_saved(self->store, saved_ms, self->broker_epoch);
    bool is_stopped = self->is_last_round && self->file == 0 && !self->has_failed;
    activity_file_encode_header(self->store, now_ms, env_timestamp_ms(self->env) - now_ms,
                                is_stopped, &self->out.content);
    uint32_t bit = 1U << self->file;
    self->existing_files |= bit;
    self->stale_files &= ~bit;
    self->erasing_files = self->erased_files & bit;
    self->erased_files &= ~bit;
    self->file_began_ms = now_ms;
    self->next_slot = self->file * ACTIVITY_FILE_SLOTS;
    self->phase = PHASE_ENCODING;
    encode_slice(self);
}

static void erase_slot(struct node_activity *self, int32_t slot)
{
    if (slot >= 0) {
        self->erased_files |= self->existing_files & 1U << (slot / ACTIVITY_FILE_SLOTS);
        activity_store_erase(self->store, slot);
    }
}

static void drop_old_records(struct node_activity *self, int64_t now_ms)
{
    int32_t end =
        MIN((self->file + 1) * ACTIVITY_FILE_SLOTS, activity_store_slot_count(self->store));
    for (int32_t slot = self->file * ACTIVITY_FILE_SLOTS; slot < end; slot++) {
        const struct uuid *topic_id = activity_store_topic_at(self->store, slot);
        if (topic_id != nullptr && *self->config.is_image_current &&
            image_topic_by_id(self->config.image, topic_id) == nullptr &&
            !held_topic_exists(self->config.image, topic_id)) {
            erase_slot(self, slot);
        } else {
            activity_store_expire(self->store, slot, now_ms);
        }
    }
}

static void visit_file(struct node_activity *self)
{
    int64_t now_ms = node_activity_now_ms(self);
    drop_old_records(self, now_ms);
    bool has_changed = activity_store_take_change(self->store, self->file);
    ASSERT(self->file >= 0 && self->file < ACTIVITY_FILES_MAX);
    bool is_missing = self->file < activity_file_count(self->store) &&
                      (self->existing_files >> self->file & 1) == 0 && self->file > 0;
    bool needs_header =
        self->file == 0 && (self->is_last_round || now_ms - self->written_ms >= IDLE_SAVE_MS);
    if (has_changed || is_missing || needs_header || (self->stale_files >> self->file & 1) != 0) {
        begin_file(self, now_ms);
    } else {
        self->saved_ms[self->file] = now_ms;
        end_file(self, 0);
    }
}

/* Returns false if the files must stay as they are. */
static bool release_files(struct node_activity *self)
{
    int64_t unix_ms = env_timestamp_ms(self->env);
    bool is_held = self->held_until_ms != 0 && env_expiry_ms(self->env) <= self->held_until_ms;
    bool must_reload =
        is_held ? unix_ms <= self->held_until_ms
                : unix_ms - env_now_ms(self->env) + CLOCK_TOLERANCE_MS < self->loaded_offset_ms;
    if ((!is_held && !must_reload) || self->erased_files != 0) {
        self->held_until_ms = 0;
        self->loaded_offset_ms = INT64_MIN;
        return true;
    }
    if (self->done != nullptr) {
        finish(self);
    } else if (must_reload) {
        self->has_missed_writes = true;
        start_load(self);
    } else {
        wait_for(self, ROUND_MS);
    }
    return false;
}

static void begin_round(struct node_activity *self)
{
    int32_t count = activity_file_count(self->store);
    while (count < ACTIVITY_FILES_MAX && (self->existing_files >> count) != 0) {
        count++;
    }
    self->round_began_ms = node_activity_now_ms(self);
    for (int32_t file = count; file < ACTIVITY_FILES_MAX; file++) {
        self->saved_ms[file] = self->round_began_ms;
    }
    self->file = count - 1;
    self->has_failed = false;
    self->is_last_round = self->done != nullptr;
}

static void on_timer(struct env_timer *timer)
{
    struct node_activity *self = CONTAINER_OF(timer, struct node_activity, timer);
    if (self->phase == PHASE_ENCODING) {
        encode_slice(self);
        return;
    }
    ASSERT(self->phase == PHASE_WAITING);
    if (self->file < 0 || (self->done != nullptr && !self->is_last_round)) {
        if (!release_files(self)) {
            return;
        }
        begin_round(self);
    }
    visit_file(self);
}

enum activity_erasure node_activity_erase_topic(struct node_activity *self,
                                                const struct uuid *topic_id)
{
    if (node_activity_store(self) == nullptr) {
        return self != nullptr ? ACTIVITY_ERASING : ACTIVITY_ERASED;
    }
    erase_slot(self, activity_store_find_topic(self->store, topic_id));
    self->erased_files |= self->held_until_ms != 0 ? self->existing_files : 0;
    if ((self->erased_files | self->erasing_files) == 0) {
        return ACTIVITY_ERASED;
    }
    if (self->phase == PHASE_WAITING) {
        env_timer_after(self->env, &self->timer, 0);
    }
    return self->is_failing ? ACTIVITY_ERASURE_FAILS : ACTIVITY_ERASING;
}

struct node_activity *node_activity_open(struct env *env, const struct node_activity_config *config)
{
    struct node_activity *self =
        MEM_NEW(struct node_activity, .env = env, .config = *config, .timer.fire = on_timer,
                .out.dir = mem_strdup(config->dir));
    self->config.dir = self->out.dir;
    start_load(self);
    return self;
}

bool node_activity_close(struct node_activity *self, int64_t broker_epoch, void (*done)(void *ctx),
                         void *ctx)
{
    if (self == nullptr || self->phase == PHASE_CLOSED) {
        return true;
    }
    self->broker_epoch = broker_epoch;
    self->done = done;
    self->ctx = ctx;
    if (self->phase == PHASE_WAITING) {
        wait_for(self, 0);
    }
    return false;
}

void node_activity_free(struct node_activity *self)
{
    if (self == nullptr) {
        return;
    }
    env_timer_cancel(self->env, &self->timer);
    activity_store_free(self->store);
    activity_store_free(self->load.store);
    bytes_free(&self->out.content);
    mem_free(self->out.dir);
    mem_free(self->name);
    mem_free(self);
}
