/* Holds expired tombstones and markers until every replica has removed what they cancel.
 *
 * Happy path: the replicas compact at about the same pace, so nothing is retained. A tombstone is
 * removed once it is below every clean offset. A committed transaction's records can be replaced by
 * records far beyond its marker, so a marker waits until every replica has compacted as far as this
 * log had when it found the transaction empty.
 *
 * Failure modes: after log.cleaner.replica.timeout.ms, a pass removes what was retained when the
 * wait began, and a new wait begins. The removed offset then tells the absent replica to copy the
 * log again.
 *
 * Crash safety: the removed offset is saved before the segments that it describes. If the file is
 * missing, invalid, or older than a compaction by Kafka, the log assumes the worst. */
#include "broker/log/cleaner/removal.h"

#include "broker/log/cleaner/compact.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/log_internal.h"
#include "common/base/crc32c.h"

enum { FILE_VERSION = 0, FILE_BYTES = 54, LONG_FILE_BYTES = 62, FILE_LIMIT_BYTES = 4096 };
enum { NEEDED_FILE_BYTES = 14 };

static const struct removal_state *state_of(const struct log *log)
{
    static const struct removal_state never_compacted;
    return log->removal.state != NULL ? log->removal.state : &never_compacted;
}

static struct removal_state *edit_state(struct log *log)
{
    if (log->removal.state == NULL) {
        log->removal.state = mem_zalloc(sizeof *log->removal.state);
    }
    return log->removal.state;
}

void removal_destroy(struct log *log)
{
    MEM_FREE_AND_NULL(log->removal.state);
}

/* Returns true if the record differs from the one that the log had. */
static bool set_record(struct log *log, const struct removal_record *record)
{
    bool differs = memcmp(record, &state_of(log)->record, sizeof *record) != 0;
    if (differs) {
        edit_state(log)->record = *record;
    }
    return differs;
}

bool expired_set_contains(struct expired_set set, const struct batch *batch)
{
    return (batch->attributes & BATCH_DELETE_HORIZON) && batch->base_timestamp <= set.time_ms &&
           batch_next_offset(batch) <= set.end_offset;
}

static void encode_record(const struct removal_record *record, struct bytes *content)
{
    struct wire_out out = {0};
    wire_put_i16(&out, FILE_VERSION);
    wire_put_i64(&out, record->removed_offset);
    wire_put_i64(&out, record->mapped_offset);
    wire_put_i64(&out, record->retained.end_offset);
    wire_put_i64(&out, record->retained.time_ms);
    wire_put_i64(&out, record->waiting.end_offset);
    wire_put_i64(&out, record->waiting.time_ms);
    /* Only an unfinished pass needs the long form. */
    if (record->cleaned_offset != record->mapped_offset) {
        wire_put_i64(&out, record->cleaned_offset);
    }
    wire_put_i32(&out, (int32_t)crc32c(out.bytes.data, out.bytes.size));
    ASSERT(out.bytes.size == FILE_BYTES || out.bytes.size == LONG_FILE_BYTES);
    *content = out.bytes;
}

static bool decode_record(const struct bytes *content, struct removal_record *record)
{
    if (content->size != FILE_BYTES && content->size != LONG_FILE_BYTES) {
        return false;
    }
    struct wire_in in = wire_in_of(content->data, content->size);
    int16_t version = wire_get_i16(&in);
    record->removed_offset = wire_get_i64(&in);
    record->mapped_offset = wire_get_i64(&in);
    record->retained.end_offset = wire_get_i64(&in);
    record->retained.time_ms = wire_get_i64(&in);
    record->waiting.end_offset = wire_get_i64(&in);
    record->waiting.time_ms = wire_get_i64(&in);
    record->cleaned_offset =
        content->size == LONG_FILE_BYTES ? wire_get_i64(&in) : record->mapped_offset;
    return version == FILE_VERSION &&
           (uint32_t)wire_get_i32(&in) == crc32c(content->data, content->size - sizeof(uint32_t));
}

static void encode_needed_time(int64_t needed_ms, struct bytes *content)
{
    struct wire_out out = {0};
    wire_put_i16(&out, FILE_VERSION);
    wire_put_i64(&out, needed_ms);
    wire_put_i32(&out, (int32_t)crc32c(out.bytes.data, out.bytes.size));
    ASSERT(out.bytes.size == NEEDED_FILE_BYTES);
    *content = out.bytes;
}

/* A damaged or unreadable file gives INT64_MAX, so that the period begins again. */
static int64_t read_needed_time(struct env_fs *fs, const char *log_path)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, REMOVAL_NEEDED_FILE);
    enum err e = env_fs_read_file(fs, path, NEEDED_FILE_BYTES, &content, NULL);
    if (e != ERR_NONE || content.size != NEEDED_FILE_BYTES) {
        return e == ERR_NOT_FOUND ? 0 : INT64_MAX;
    }
    struct wire_in in = wire_in_of(content.data, content.size);
    int16_t version = wire_get_i16(&in);
    int64_t needed_ms = wire_get_i64(&in);
    bool is_valid = version == FILE_VERSION && needed_ms >= 0 &&
                    wire_get_u32(&in) == crc32c(content.data, content.size - sizeof(uint32_t));
    return is_valid ? needed_ms : INT64_MAX;
}

enum err removal_read(struct env_fs *fs, const char *log_path, struct removal_record *record,
                      struct err_text *text)
{
    LOCAL_BYTES(content);
    AUTO_FREE char *path = path_join(log_path, REMOVAL_FILE);
    enum err e = env_fs_read_file(fs, path, FILE_LIMIT_BYTES, &content, text);
    if (e == ERR_TOO_LARGE || (e == ERR_NONE && !decode_record(&content, record))) {
        *record = (struct removal_record){.removed_offset = -1};
        e = ERR_NONE;
    }
    record->needed_ms =
        e == ERR_NONE && record->retained.end_offset > 0 ? read_needed_time(fs, log_path) : 0;
    return e;
}

struct save_task {
    struct task task;
    struct bytes content;
    struct bytes needed_time; /* empty if REMOVAL_NEEDED_FILE is up to date */
};

static void save_run(struct task *task, struct env_fs *fs)
{
    const struct save_task *t = CONTAINER_OF(task, struct save_task, task);
    task->error = file_replace_in(fs, task->path, REMOVAL_FILE, &t->content, &task->text);
    if (task->error == ERR_NONE && t->needed_time.size > 0) {
        task->error =
            file_replace_in(fs, task->path, REMOVAL_NEEDED_FILE, &t->needed_time, &task->text);
    }
}

static void save_finished(struct task *task)
{
    struct log *log = task->log;
    ASSERT(state_of(log)->running_saves > 0);
    edit_state(log)->running_saves--;
    if (task_handle_write_error(task, "save the compaction state of")) {
        edit_state(log)->changed = true;
        edit_state(log)->saved_needed_ms = -1;
    }
}

static void save_release(struct task *task)
{
    bytes_free(&CONTAINER_OF(task, struct save_task, task)->content);
    bytes_free(&CONTAINER_OF(task, struct save_task, task)->needed_time);
}

/* If the save cannot start now, the next call makes up for it. */
static void save_record(struct log *log)
{
    static const struct task_ops task_ops = {save_run, save_finished, save_release};
    if (!state_of(log)->changed || !arbiter_admits(log, ACCESS_SMALL_FILE, NULL) ||
        !partition_ensure_created(log)) {
        return;
    }
    struct save_task *task = task_new(sizeof *task, log->dir, log, &task_ops);
    encode_record(&state_of(log)->record, &task->content);
    if (state_of(log)->saved_needed_ms != state_of(log)->record.needed_ms) {
        edit_state(log)->saved_needed_ms = state_of(log)->record.needed_ms;
        encode_needed_time(state_of(log)->record.needed_ms, &task->needed_time);
    }
    edit_state(log)->changed = false;
    edit_state(log)->running_saves++;
    arbiter_submit(&task->task, ACCESS_SMALL_FILE, NULL, log_queue(log, LOG_QUEUE_CLEANER));
}

static void update_record(struct log *log, const struct removal_record *record)
{
    if (set_record(log, record)) {
        edit_state(log)->changed = true;
    }
    save_record(log);
}

bool removal_is_saved(const struct log *log)
{
    return !state_of(log)->changed && state_of(log)->running_saves == 0;
}

/* Returns the offset up to which this log's own compaction has come. */
static int64_t compacted_offset(const struct log *log)
{
    int64_t offset = log->entry->first_dirty_offset;
    return offset <= log->assigned ? offset : -1;
}

/* Lets consumers see the retained batches for the rest of the delete.retention.ms that began
 * before the log was opened. If a wrong clock has dated that in the future, it begins now. */
static void resume_visibility(struct log *log)
{
    struct removal_state *state = edit_state(log);
    state->saved_needed_ms = state->record.needed_ms;
    if (state->record.needed_ms > env_latest_ms(log->env)) {
        state->record.needed_ms = INT64_MAX;
    }
    int64_t elapsed_ms = MAX(env_expiry_ms(log->env) - state->record.needed_ms, 0);
    state->visible_until_ms = env_deadline_ms(
        env_now_ms(log->env), MAX(log->config->delete_retention_ms - elapsed_ms, 0));
}

void removal_init(struct log *log, const struct removal_record *record)
{
    int64_t assumed = compacted_offset(log);
    ASSERT(log->removal.state == NULL);
    log->removal = (struct log_removal){.replicas = {INT64_MAX, INT64_MAX}};
    (void)set_record(log, record);
    if (record->removed_offset < 0) {
        /* The offset may have come from another replica, so only the high watermark bounds it. */
        assumed = MAX(assumed, log->high_watermark);
        log_report(log, LOGGER_WARN,
                   "%s/" REMOVAL_FILE " is corrupt and will be rewritten; a replica that is behind "
                   "offset %lld will copy the partition again",
                   log->path, (long long)assumed);
    }
    if (record->removed_offset < 0 || assumed > record->mapped_offset) {
        edit_state(log)->record =
            (struct removal_record){.removed_offset = MAX(assumed, record->removed_offset),
                                    .mapped_offset = assumed,
                                    .cleaned_offset = compacted_offset(log)};
        edit_state(log)->changed = record->removed_offset < 0;
    }
    if (log->removal.state != NULL) {
        log->removal.state->keyless_end = log->removal.state->record.mapped_offset;
    }
    if (state_of(log)->record.needed_ms > 0) {
        resume_visibility(log);
    }
}

int64_t log_clean_offset(const struct log *log)
{
    return MAX(MAX(compacted_offset(log), log->removal.copied_clean_offset),
               MAX(log->local_start, 1));
}

int64_t log_removed_offset(const struct log *log)
{
    return state_of(log)->record.removed_offset;
}

int64_t log_highest_clean_offset(const struct log *log)
{
    const struct removal_record *record = &state_of(log)->record;
    return MAX(log_clean_offset(log), MAX(record->cleaned_offset, record->removed_offset));
}

int64_t log_mapped_offset(const struct log *log)
{
    int64_t offset = MAX(state_of(log)->record.mapped_offset, log_highest_clean_offset(log));
    return offset > 1 ? MIN(offset, log->assigned) : 0;
}

void log_adopt_mapped_offset(struct log *log, int64_t offset, int64_t clean_offset)
{
    struct removal_record record = state_of(log)->record;
    if (clean_offset > offset + 1) {
        record.mapped_offset = MAX(record.mapped_offset, MIN(clean_offset, log->assigned));
        update_record(log, &record);
    }
}

int64_t log_keyless_end(const struct log *log)
{
    return MAX(state_of(log)->keyless_end, log->removal.copied_clean_offset);
}

void log_delay_compaction(struct log *log, int64_t delay_ms)
{
    if (delay_ms == 0 || log->removal.delayed_until_ms == 0) {
        log->removal.delayed_until_ms = delay_ms > 0 ? env_now_ms(log->env) + delay_ms : 0;
    }
}

bool log_has_missed_removal(const struct log *log, int64_t offset, int64_t removed_offset)
{
    return offset < removed_offset && log_highest_clean_offset(log) < removed_offset;
}

bool log_may_mix_batches(const struct log *log, int64_t offset, int64_t highest_clean_offset,
                         int64_t removed_offset)
{
    int64_t own_removed = log_removed_offset(log);
    bool other_is_behind = offset < own_removed && highest_clean_offset < own_removed;
    bool is_behind = log_has_missed_removal(log, offset, removed_offset);
    return highest_clean_offset == 0 || (!other_is_behind && !is_behind);
}

/* A consumer may read a record from an in-sync replica that has not compacted it away, and then
 * continue on this one. It gets delete.retention.ms to reach the tombstone. */
static bool in_sync_replica_needs_retained(const struct log *log)
{
    int64_t in_sync = log->removal.replicas.in_sync;
    return in_sync > 0 && in_sync < state_of(log)->record.retained.end_offset;
}

static bool consumers_need_retained(const struct log *log)
{
    return in_sync_replica_needs_retained(log) ||
           env_now_ms(log->env) < state_of(log)->visible_until_ms;
}

/* Saves when an in-sync replica begins or ceases to need the retained batches. */
static void update_needed_time(struct log *log)
{
    struct removal_record record = state_of(log)->record;
    bool is_needed = in_sync_replica_needs_retained(log);
    if (is_needed != (record.needed_ms == INT64_MAX)) {
        record.needed_ms = is_needed ? INT64_MAX : env_retention_start_ms(log->env);
        update_record(log, &record);
    }
}

void log_set_replica_clean_offsets(struct log *log, struct replica_clean_offsets offsets)
{
    if (in_sync_replica_needs_retained(log)) {
        edit_state(log)->visible_until_ms =
            env_deadline_ms(env_now_ms(log->env), log->config->delete_retention_ms);
    }
    log->removal.replicas = offsets;
    update_needed_time(log);
}

struct replica_clean_offsets log_replica_clean_offsets(const struct log *log)
{
    return log->removal.replicas;
}

struct expired_set removal_hidden_set(const struct log *log)
{
    struct expired_set hidden = state_of(log)->record.retained;
    hidden.end_offset =
        consumers_need_retained(log) ? 0 : MIN(hidden.end_offset, compacted_offset(log));
    return hidden;
}

int64_t log_removal_wait_ms(const struct log *log)
{
    const struct removal_record *record = &state_of(log)->record;
    bool waits = log->config->compacted &&
                 MAX(log->removal.replicas.all, log->local_start) < record->retained.end_offset;
    return waits ? MAX(env_expiry_ms(log->env) - record->waiting.time_ms, 0) : -1;
}

struct removal_rule removal_rule_for(const struct log *log, int64_t dirty_offset)
{
    const struct removal_record *record = &state_of(log)->record;
    int64_t timeout_ms = log->dir->cleaner.config.replica_timeout_ms;
    int64_t now_ms = env_expiry_ms(log->env);
    int64_t mapped = MAX(record->mapped_offset, dirty_offset);
    int64_t clean = consumers_need_retained(log) ? 0 : log->removal.replicas.all;
    struct removal_rule rule = {.timed_out = clean < record->waiting.end_offset &&
                                             now_ms - record->waiting.time_ms >= timeout_ms};
    clean = timeout_ms == 0 ? INT64_MAX : rule.timed_out ? record->waiting.end_offset : clean;
    rule.ends_wait = clean >= record->waiting.end_offset;
    rule.removed_offset = MIN(clean, mapped);
    rule.tombstones = (struct expired_set){MIN(clean, dirty_offset), now_ms};
    if (clean >= mapped) {
        rule.markers = rule.tombstones;
    } else if (rule.ends_wait) {
        rule.markers = record->waiting;
    }
    return rule;
}

void removal_on_step(struct log *log, const struct compaction *c)
{
    struct removal_record record = state_of(log)->record;
    if (c->phase == COMPACTION_MAP) {
        return;
    }
    record.mapped_offset = MAX(record.mapped_offset, c->map_end);
    if (c->phase == COMPACTION_DONE) {
        record.cleaned_offset = MAX(record.cleaned_offset, c->map_end);
    }
    if (c->has_dropped_keyless) {
        edit_state(log)->keyless_end = record.mapped_offset;
    }
    if (c->removed_batches > 0) {
        record.removed_offset = MAX(record.removed_offset, c->rule.removed_offset);
    }
    if (c->phase == COMPACTION_DONE && c->retained_end == 0) {
        record.retained = record.waiting = (struct expired_set){0};
    } else if (c->phase == COMPACTION_DONE) {
        record.retained = (struct expired_set){c->retained_end, c->now_ms};
        if (c->rule.ends_wait) {
            record.waiting = (struct expired_set){record.mapped_offset, c->now_ms};
        }
    }
    update_record(log, &record);
    update_needed_time(log);
}

void removal_on_truncate(struct log *log, int64_t offset)
{
    struct removal_record record = state_of(log)->record;
    log->removal.copied_clean_offset = MIN(log->removal.copied_clean_offset, offset);
    record.removed_offset = MIN(record.removed_offset, offset);
    record.retained.end_offset = MIN(record.retained.end_offset, offset);
    record.waiting.end_offset = MIN(record.waiting.end_offset, offset);
    record.mapped_offset = MIN(record.mapped_offset, offset);
    record.cleaned_offset = MIN(record.cleaned_offset, offset);
    if (state_of(log)->keyless_end > offset) {
        edit_state(log)->keyless_end = offset;
    }
    update_record(log, &record);
}

bool log_copy_from(struct log *log, int64_t clean_offset, int64_t removed_offset)
{
    int64_t *copied = &log->removal.copied_clean_offset;
    *copied = log->assigned == log->local_start ? clean_offset
                                                : MIN(*copied, MAX(clean_offset, log->assigned));
    return log_adopt_removal(log, log->assigned, removed_offset);
}

bool log_adopt_removal(struct log *log, int64_t offset, int64_t removed_offset)
{
    if (removed_offset <= offset) {
        return true;
    }
    struct removal_record record = state_of(log)->record;
    record.removed_offset = MAX(record.removed_offset, removed_offset);
    update_record(log, &record);
    return removal_is_saved(log);
}

void log_end_copy(struct log *log)
{
    removal_on_truncate(log, log->assigned);
}
