/* Happy path: an event enters the store -> a job appends it to the file shortly afterwards. Each
 * tick also appends the time, by which the next process dates a crash. The file is replaced by the
 * store's content at the start, and whenever it has grown to twice that size.
 *
 * The response to an administrative change waits for the write of its event, which then begins at
 * once. Otherwise a crash just after the response would leave a change without its event.
 *
 * Failure modes: a damaged record is skipped. After a failed write, the events stay in memory, and
 * each tick tries to replace the file. No failure stops the node, and no decision uses the wall
 * clock. */
#include "broker/history/node_history.h"

#include "broker/history/summary.h"
#include "common/base/crash.h"
#include "common/base/crc32c.h"
#include "common/base/hash.h"
#include "common/base/version.h"

enum {
    TICK_MS = 5000,
    WRITE_DELAY_MS = 200,
    WAIT_MAX_MS = 5000,
    FILE_SLACK_BYTES = 64 << 10,
    RATE_WINDOW_TICKS = 12,
    /* A source's further events in the window become one summary for each tick. */
    RATE_MAX = 200,
    NOISY_RATE_MAX = 10,
    RATED_SOURCES_MAX = 256,
    SUMMARY_HASH_BYTES_MAX = 8 << 10,
    PRINCIPAL_BYTES_MAX = 512
};

struct source_rate {
    UT_hash_handle hh;
    struct rate_key {
        int32_t source;
        uint32_t verb; /* A hash of a change's first word: a deletion is not like a creation. */
        int16_t kind;
        int16_t object_type;
    } key;
    int64_t count;
    struct event_summary summary;
};

static void submit_job(struct node_history *self, struct env_job job)
{
    ASSERT(self->queue == NULL);
    self->job = job;
    self->queue = env_queue_open(self->env, ENV_WORKER_BULK);
    env_job_submit(self->env, self->queue, &self->job);
}

static void finish_job(struct node_history *self)
{
    env_queue_close(self->env, self->queue);
    self->queue = NULL;
    bytes_free(&self->file.content);
}

static void schedule_write(struct node_history *self)
{
    self->has_changes = true;
    if (self->phase == NODE_HISTORY_OPEN && self->store_error.text[0] == '\0' &&
        !env_timer_armed(&self->write_timer)) {
        env_timer_after(self->env, &self->write_timer, WRITE_DELAY_MS);
    }
}

/* A callback may add or cancel waits. */
static void end_waits(struct node_history *self, int64_t last_sequence)
{
    while (!list_empty(&self->waits)) {
        struct history_wait *wait = CONTAINER_OF(self->waits.next, struct history_wait, node);
        if (wait->sequence > last_sequence) {
            return;
        }
        void (*done)(struct history_wait *) = wait->done;
        history_cancel_wait(wait);
        done(wait);
    }
}

/* The response to an administrative change waits for the sync of its event, but not for a stalled
 * disk. The change itself does not wait, so a node that crashes before it responds can leave a
 * change without an event, even if the client's retry then succeeds. */
static void on_wait_timeout(struct env_timer *timer)
{
    struct node_history *self = CONTAINER_OF(timer, struct node_history, wait_timer);
    env_warn(self->env,
             "history: a write has taken over %d s, so a crash could lose the events of "
             "acknowledged changes; check the disk of %s",
             WAIT_MAX_MS / 1000, self->file.dir);
    self->is_stalled = true;
    end_waits(self, INT64_MAX);
}

static void hasten_write(struct node_history *self)
{
    env_timer_after(self->env, &self->write_timer, 0);
    if (!env_timer_armed(&self->wait_timer)) {
        env_timer_after(self->env, &self->wait_timer, WAIT_MAX_MS);
    }
}

static void run_write(struct env_job *job, struct env_fs *fs)
{
    struct history_file *file = &CONTAINER_OF(job, struct node_history, job)->file;
    file->error = history_file_write(file, fs);
}

static void on_written(struct env_job *job)
{
    struct node_history *self = CONTAINER_OF(job, struct node_history, job);
    struct history_file *file = &self->file;
    bool has_failed = file->error != ERR_NONE;
    if (has_failed && self->store_error.text[0] == '\0') {
        env_warn(
            self->env,
            "history: cannot store new events, so a restart would lose them; check the disk: %s",
            file->text.text);
    }
    err_set(&self->store_error, "%s", has_failed ? file->text.text : "");
    file->position = has_failed ? 0 : file->position + (int64_t)file->content.size;
    finish_job(self);
    /* A write that is not synced has no new events. */
    self->synced_sequence = has_failed ? self->synced_sequence : self->written_sequence;
    self->is_stalled = false;
    env_timer_cancel(self->env, &self->wait_timer);
    if (self->phase != NODE_HISTORY_OPEN) {
        self->done(self->ctx);
        return;
    }
    end_waits(self, has_failed ? INT64_MAX : self->synced_sequence);
    if (!list_empty(&self->waits)) {
        hasten_write(self);
    } else if (self->has_changes) {
        schedule_write(self);
    }
}

static void start_write(struct node_history *self)
{
    struct history_file *file = &self->file;
    if (self->queue != NULL) {
        return;
    }
    if (file->position > 2 * (int64_t)self->store->bytes + FILE_SLACK_BYTES) {
        file->position = 0;
    }
    self->state.alive_ms = env_timestamp_ms(self->env);
    self->state.dropped_until_ms = self->store->dropped_until_ms;
    self->state.is_stopped = self->phase == NODE_HISTORY_CLOSED;
    history_file_encode(self->store, file->position > 0 ? self->written_sequence : 0, &self->state,
                        &file->content);
    self->written_sequence = self->store->last_sequence;
    file->must_sync = self->has_changes;
    self->has_changes = false;
    env_timer_cancel(self->env, &self->write_timer);
    submit_job(self, (struct env_job){.run = run_write, .done = on_written});
}

static void on_write_due(struct env_timer *timer)
{
    start_write(CONTAINER_OF(timer, struct node_history, write_timer));
}

void node_history_add(struct node_history *self, struct history_stored_event *event,
                      bool needs_acknowledgement)
{
    event->sequence = self->store->last_sequence + 1;
    event->loss = needs_acknowledgement && self->is_broker ? ++self->state.last_loss : 0;
    event->count += event_store_replaced_count(self->store, event);
    event_store_add(self->store, event);
    if (history_kind_info(event->kind)->event_class == HISTORY_CLASS_CHANGES) {
        self->change_sequence = event->sequence;
    }
    schedule_write(self);
    if (event->loss > 0 && env_timer_armed(&self->write_timer)) {
        env_timer_after(self->env, &self->write_timer, 0);
    }
}

/* A loss is an unclean election, leading without committed records, truncating committed records or
 * those from before an unclean election, or a skipped range. Truncating uncommitted records after
 * an ordinary failover is not a loss. */
int64_t node_history_loss_count(const struct node_history *self)
{
    return self != NULL ? self->state.last_loss - self->state.acknowledged_loss : 0;
}

/* A broker that cannot read its history at a start needs another acknowledgement, because the file
 * may have had a report. Removing the file of a stopped node removes its reports. */
void node_history_acknowledge(struct node_history *self, int64_t last_loss)
{
    ASSERT(last_loss > self->state.acknowledged_loss && last_loss <= self->state.last_loss);
    self->state.acknowledged_loss = last_loss;
    schedule_write(self);
}

/* Frequent events are summarized, and a search for any topic of a summary finds it. A group gets at
 * most one event of each kind in ten minutes. */
static void flush_summary(struct node_history *self, struct event_summary *summary)
{
    if (summary->occurrences == 0) {
        return;
    }
    struct history_stored_event *event = event_summary_finish(summary);
    if (summary->occurrences > 1) {
        event->text = wire_str(arena_printf(&summary->arena, "%s (and %" PRId64 " similar events)",
                                            event->text.data, summary->occurrences - 1));
    }
    node_history_add(self, event,
                     history_kind_info(event->kind)->event_class == HISTORY_CLASS_LOSSES);
    event_summary_clear(summary);
}

static void flush_summaries(struct node_history *self, bool ends_window)
{
    HASH_FOREACH(rate, self->rates) {
        flush_summary(self, &rate->summary);
        if (ends_window) {
            HASH_DEL(self->rates, rate);
            mem_free(rate);
        }
    }
}

static bool await_changes(struct history_recorder *recorder, struct history_wait *wait)
{
    struct node_history *self = CONTAINER_OF(recorder, struct node_history, recorder);
    if (self->phase != NODE_HISTORY_OPEN || self->store_error.text[0] != '\0' || self->is_stalled) {
        return false;
    }
    HASH_FOREACH(rate, self->rates) {
        if (history_kind_info(rate->key.kind)->event_class == HISTORY_CLASS_CHANGES) {
            flush_summary(self, &rate->summary);
        }
    }
    if (self->change_sequence <= self->synced_sequence) {
        return false;
    }
    wait->sequence = self->change_sequence;
    list_push(&self->waits, &wait->node);
    hasten_write(self);
    return true;
}

static void update_since(int64_t *since_ms, bool is_recorded, int64_t now_ms)
{
    *since_ms = !is_recorded ? 0 : *since_ms > 0 ? *since_ms : now_ms;
}

static void set_access_level(struct history_recorder *recorder, enum logger_level level)
{
    struct node_history *self = CONTAINER_OF(recorder, struct node_history, recorder);
    int64_t now_ms = env_timestamp_ms(self->env);
    self->access_level = level;
    update_since(&self->state.logins_since_ms, level >= LOGGER_INFO, now_ms);
    /* A dedicated controller has no topics, so it misses nothing. */
    update_since(&self->state.topic_uses_since_ms, level >= LOGGER_DEBUG || !self->is_broker,
                 now_ms);
    schedule_write(self);
}

static void add_gap(struct history_recorder *recorder, const char *principal)
{
    struct node_history *self = CONTAINER_OF(recorder, struct node_history, recorder);
    struct principal_gaps *gaps = &self->store->gaps;
    int64_t now_ms = env_timestamp_ms(self->env);
    if (principal != NULL) {
        principal_gaps_add(gaps, principal_gaps_hash(wire_str(principal)), now_ms);
    } else {
        gaps->all_until_ms = MAX(gaps->all_until_ms, now_ms);
    }
    schedule_write(self);
}

static void on_tick(struct env_timer *timer)
{
    struct node_history *self = CONTAINER_OF(timer, struct node_history, tick);
    env_timer_after(self->env, timer, TICK_MS);
    flush_summaries(self, ++self->tick_count % RATE_WINDOW_TICKS == 0);
    start_write(self);
}

static struct source_rate *rate_of(struct node_history *self, struct rate_key key)
{
    struct source_rate *rate = HASH_GET(self->rates, &key, sizeof key);
    if (rate == NULL && HASH_COUNT(self->rates) >= RATED_SOURCES_MAX) {
        key.source = key.kind;
        key.verb = 0;
        rate = HASH_GET(self->rates, &key, sizeof key);
    }
    if (rate == NULL) {
        rate = MEM_NEW(struct source_rate, .key = key);
        HASH_ADD(hh, self->rates, key, sizeof key, rate);
    }
    return rate;
}

static void record_from(struct node_history *self, int32_t source, const struct history_event *in,
                        const char *text)
{
    enum history_class event_class = history_kind_info((int)in->kind)->event_class;
    enum history_object type = in->name != NULL && in->object_type != HISTORY_OBJECT_NODE
                                   ? in->object_type
                                   : HISTORY_OBJECT_NONE;
    uint32_t verb = event_class == HISTORY_CLASS_CHANGES ? crc32c(text, strcspn(text, " ")) : 0;
    struct source_rate *rate =
        rate_of(self, (struct rate_key){source, verb, (int16_t)in->kind, (int16_t)type});
    struct event_summary *summary = &rate->summary;
    if (summary->occurrences == 0) {
        int32_t default_node_id = event_class == HISTORY_CLASS_CHANGES ? -1 : self->node_id;
        summary->event = (struct history_stored_event){
            .time_ms = env_timestamp_ms(self->env),
            .kind = (int16_t)in->kind,
            .key = in->key != NULL ? *in->key : -1,
            .node_id = in->node_id != NULL ? *in->node_id : default_node_id,
            .object_type = (int8_t)type,
            .principal = wire_str(arena_printf(&summary->arena, "%.*s", PRINCIPAL_BYTES_MAX,
                                               in->principal != NULL ? in->principal : "")),
            .text = wire_str(arena_strdup(&summary->arena, text)),
            .source = rate->key.source};
    } else if (rate->key.source != source && in->principal != NULL &&
               !wire_str_is(summary->event.principal, in->principal)) {
        summary->event.principal = wire_str("several clients");
    }
    event_summary_add(summary, type != HISTORY_OBJECT_NONE ? in->name : NULL,
                      in->partition != NULL ? *in->partition : -1, MAX(in->count, 1));
    bool is_noisy = event_class == HISTORY_CLASS_LOG || event_class == HISTORY_CLASS_CLIENTS;
    if (++rate->count <= (is_noisy ? NOISY_RATE_MAX : RATE_MAX) ||
        summary->hashes.size >= SUMMARY_HASH_BYTES_MAX) {
        flush_summary(self, summary);
    }
}

/* As for the other shared limits, only anonymous clients count by address. */
static int32_t source_of_principal(const char *principal)
{
    static const char anonymous[] = "User:ANONYMOUS ";
    const char *address = strstr(principal, " at ");
    bool is_whole = address == NULL || strncmp(principal, anonymous, strlen(anonymous)) == 0;
    return (int32_t)crc32c(principal, is_whole ? strlen(principal) : (size_t)(address - principal));
}

/* The access audit has folded these events already, and a summary would lose their topics. Each
 * kind of a principal is a source, so that denials do not displace its reads. Anyone can fail to
 * log in under any name, so those events are one source. */
static void record_access(struct node_history *self, const struct history_event *in,
                          const char *text)
{
    struct event_summary summary = {0};
    int32_t hash =
        in->kind == HISTORY_LOGIN_FAILED ? 0 : principal_gaps_hash(wire_str(in->principal));
    summary.event = (struct history_stored_event){.time_ms = env_timestamp_ms(self->env),
                                                  .kind = (int16_t)in->kind,
                                                  .key = -1,
                                                  .node_id = self->node_id,
                                                  .object_type = (int8_t)in->object_type,
                                                  .principal = wire_str(in->principal),
                                                  .text = wire_str(text),
                                                  .source = hash ^ (int32_t)in->kind};
    event_summary_add(&summary, in->object_type != HISTORY_OBJECT_NONE ? in->name : NULL, -1, 1);
    flush_summary(self, &summary);
}

static bool is_unclean_election_of(const struct history_stored_event *event, const void *ctx)
{
    const struct history_event *loss = ctx;
    ASSERT(loss->partition != NULL);
    /* An event about several partitions names only their topics. */
    return event->kind == HISTORY_UNCLEAN_ELECTION &&
           event_summary_covers(event, wire_str(loss->name)) &&
           (event->partition < 0 || event->partition == *loss->partition);
}

static void on_event(struct history_recorder *recorder, const struct history_event *event,
                     const char *text)
{
    struct node_history *self = CONTAINER_OF(recorder, struct node_history, recorder);
    if (event->needs_unclean_election && event_store_find(self->store, HISTORY_CLASS_LOSSES,
                                                          is_unclean_election_of, event) == NULL) {
        return;
    }
    if (history_kind_info((int)event->kind)->event_class == HISTORY_CLASS_ACCESS) {
        record_access(self, event, text);
        return;
    }
    int32_t source =
        event->principal != NULL ? source_of_principal(event->principal) : (int32_t)event->kind;
    record_from(self, source, event, text);
}

/* The format string identifies the statement. Its file and line would change whenever code moves,
 * and with them the stored bytes, from which the simulator computes the hash of a run. */
static void on_warning(void *ctx, const struct logger_record *record, const char *format)
{
    const struct logger_context *at = &record->context;
    struct history_event event = {.kind = record->level == LOGGER_ERROR ? HISTORY_LOG_ERROR
                                                                        : HISTORY_LOG_WARNING,
                                  .object_type = HISTORY_OBJECT_TOPIC,
                                  .name = at->topic,
                                  .partition = at->topic != NULL ? &at->partition : NULL};
    record_from(ctx, (int32_t)crc32c(format, strlen(format)), &event, record->message);
}

struct node_history *node_history_new(struct env *env, int32_t node_id, bool is_broker,
                                      size_t max_bytes)
{
    struct node_history *self = MEM_NEW(
        struct node_history, .env = env, .node_id = node_id, .is_broker = is_broker,
        .incarnation = (int64_t)(env_random(env) >> 1), .store = event_store_new(max_bytes),
        .recorder = {on_event, await_changes, set_access_level, add_gap}, .max_bytes = max_bytes,
        .tick.fire = on_tick, .write_timer.fire = on_write_due, .wait_timer.fire = on_wait_timeout);
    list_init(&self->waits);
    env->history = &self->recorder;
    if (env->logger != NULL) {
        env->logger->on_warning = on_warning;
        env->logger->warning_ctx = self;
    }
    history_record(env, &(struct history_event){.kind = HISTORY_NODE_STARTED},
                   "node %d started, with version %s", node_id, version_string());
    return self;
}

struct node_history *node_history_of(const struct env *env)
{
    return env->history != NULL ? CONTAINER_OF(env->history, struct node_history, recorder) : NULL;
}

void node_history_free(struct node_history *self)
{
    if (self == NULL) {
        return;
    }
    self->phase = NODE_HISTORY_CLOSED;
    flush_summaries(self, true);
    env_timer_cancel(self->env, &self->tick);
    env_timer_cancel(self->env, &self->write_timer);
    env_timer_cancel(self->env, &self->wait_timer);
    ASSERT(list_empty(&self->waits)); /* Their connections have been freed. */
    self->env->history = NULL;
    if (self->env->logger != NULL) {
        self->env->logger->on_warning = NULL;
    }
    event_store_free(self->store);
    bytes_free(&self->file.content);
    mem_free(self->file.dir);
    mem_free(self);
}

static void record_at(struct node_history *self, int64_t time_ms, enum history_kind kind,
                      const char *text, bool needs_acknowledgement)
{
    struct history_stored_event event = {.time_ms = time_ms,
                                         .kind = (int16_t)kind,
                                         .key = -1,
                                         .node_id = self->node_id,
                                         .partition = -1,
                                         .count = 1,
                                         .text = wire_str(text),
                                         .source = (int32_t)kind};
    node_history_add(self, &event, needs_acknowledgement);
}

static void run_read(struct env_job *job, struct env_fs *fs)
{
    struct history_file *file = &CONTAINER_OF(job, struct node_history, job)->file;
    file->error = history_file_read(file, fs);
}

static void on_read(struct env_job *job)
{
    struct node_history *self = CONTAINER_OF(job, struct node_history, job);
    struct history_file *file = &self->file;
    struct event_store *early = self->store;
    self->store = event_store_new(self->max_bytes);
    self->started_ms = env_timestamp_ms(self->env);
    self->state = (struct history_stored_state){
        .begins_ms = self->started_ms, .alive_ms = -1, .metadata_offset = -1, .metadata_epoch = -1};
    char crash_summary[CRASH_SUMMARY_BYTES];
    crash_take_summary(&file->content, crash_summary);
    crash_set_summary_file(file->dir, HISTORY_FILE);
    size_t damaged_bytes = history_file_decode(&file->content, self->store, &self->state);
    finish_job(self);
    self->is_continued = self->state.alive_ms != -1;
    struct err_text text;
    /* A full disk can keep a clean stop out of the file. */
    if (self->is_continued && !self->state.is_stopped && !self->has_shutdown_file) {
        err_set(&text, "node %d crashed%s%s", self->node_id,
                crash_summary[0] != '\0' ? " with " : ", was killed or lost power", crash_summary);
        record_at(self, self->state.alive_ms, HISTORY_NODE_CRASHED, text.text, false);
    }
    LIST_FOREACH_ENTRY(entry, &early->entries, struct event_entry, in_store) {
        node_history_add(self, &entry->event, entry->event.loss > 0);
    }
    event_store_free(early);
    if (file->error != ERR_NONE && file->error != ERR_NOT_FOUND) {
        env_warn(self->env, "history: earlier events are missing; check the disk: %s",
                 file->text.text);
        /* The next write replaces the file, which must not end a report unnoticed. */
        err_set(&text,
                "node %d could not read its history, so it is unknown whether records were lost",
                self->node_id);
        record_at(self, self->started_ms, HISTORY_UNREADABLE, text.text, true);
    } else if (damaged_bytes > 0) {
        env_warn(self->env,
                 "history: %zu bytes of %s/" HISTORY_FILE " are damaged, so events may be missing",
                 damaged_bytes, file->dir);
    }
    set_access_level(&self->recorder, self->access_level);
    self->phase = NODE_HISTORY_OPEN;
    env_timer_after(self->env, &self->tick, TICK_MS);
    start_write(self);
    self->done(self->ctx);
}

/* The file is .barnabas-history in the metadata directory, of up to about 16 MiB. Apache Kafka
 * ignores it. The recorded time of a crash can be 5 seconds early, or about 30 seconds after a
 * power failure. */
void node_history_open(struct node_history *self, const char *dir, bool has_shutdown_file,
                       void (*done)(void *ctx), void *ctx)
{
    ASSERT(self->phase == NODE_HISTORY_IN_MEMORY);
    self->phase = NODE_HISTORY_LOADING;
    self->file.dir = mem_strdup(dir);
    self->file.name = HISTORY_FILE;
    self->has_shutdown_file = has_shutdown_file;
    self->done = done;
    self->ctx = ctx;
    submit_job(self, (struct env_job){.run = run_read, .done = on_read});
}

bool node_history_close(struct node_history *self, const char *failure, void (*done)(void *ctx),
                        void *ctx)
{
    if (self == NULL) {
        return true;
    }
    ASSERT(self->phase != NODE_HISTORY_LOADING);
    self->done = done;
    self->ctx = ctx;
    if (self->phase == NODE_HISTORY_OPEN) {
        self->phase = NODE_HISTORY_CLOSING;
        env_timer_cancel(self->env, &self->tick);
        env_timer_cancel(self->env, &self->write_timer);
        env_timer_cancel(self->env, &self->wait_timer);
        flush_summaries(self, true);
        struct history_event event = {.kind = failure != NULL ? HISTORY_NODE_FAILED
                                                              : HISTORY_NODE_STOPPED};
        history_record(self->env, &event, "node %d stopped%s%s", self->node_id,
                       failure != NULL ? ": " : " cleanly", failure != NULL ? failure : "");
    }
    if (self->phase == NODE_HISTORY_CLOSING && self->queue == NULL) {
        self->phase = NODE_HISTORY_CLOSED;
        start_write(self);
    }
    return self->queue == NULL;
}
