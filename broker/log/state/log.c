/* Queries and simple updates of a log's in-memory state. Nothing here starts a disk job. */
#include "broker/log/log.h"

#include "broker/log/format/txn_overlap.h"
#include "broker/log/log_internal.h"

struct log_config log_config_of(const struct topic_settings *topic)
{
    const struct {
        enum batch_codec codec;
        int level;
    } codecs[] = {[TOPIC_COMPRESSION_NONE] = {BATCH_NONE, COMPRESSION_DEFAULT_LEVEL},
                  [TOPIC_COMPRESSION_ZSTD] = {BATCH_ZSTD, topic->compression_zstd_level},
                  [TOPIC_COMPRESSION_LZ4] = {BATCH_LZ4, topic->compression_lz4_level},
                  [TOPIC_COMPRESSION_SNAPPY] = {BATCH_SNAPPY, COMPRESSION_DEFAULT_LEVEL},
                  [TOPIC_COMPRESSION_GZIP] = {BATCH_GZIP, topic->compression_gzip_level},
                  [TOPIC_COMPRESSION_PRODUCER] = {BATCH_NONE, COMPRESSION_DEFAULT_LEVEL}};
    return (struct log_config){.topic = *topic,
                               .cleanup_delete = topic->cleanup_policy & TOPIC_CLEANUP_DELETE,
                               .compacted = topic->cleanup_policy & TOPIC_CLEANUP_COMPACT,
                               .log_append_time = topic->timestamp_type == TOPIC_LOG_APPEND_TIME,
                               .recompress = topic->compression_type != TOPIC_COMPRESSION_PRODUCER,
                               .codec = codecs[topic->compression_type].codec,
                               .compression_level = codecs[topic->compression_type].level,
                               .checkpoint_bytes = 1 << 20,
                               .producer_id_expiration_ms = 86400000,
                               .set_aside_retention_ms = INT64_C(604800000)};
}

struct log_config log_config_default(void)
{
    struct topic_settings topic = topic_settings_default();
    topic.local_retention_ms = topic.local_retention_bytes = -1;
    return log_config_of(&topic);
}

void log_notify_owner(struct log *log, int event)
{
    log_activate(log)->events.mask |= event;
    env_post(log->env, &log_activate(log)->events.post);
}

void log_report_change(const struct log *log)
{
    if (log->state == LOG_OPEN && log->owner.events->changed != NULL) {
        log->owner.events->changed(log->owner.ctx);
    }
}

void log_resize(struct log *log, int64_t added_bytes)
{
    log->bytes += added_bytes;
    log_report_change(log);
}

void log_schedule_close_step(struct log *log)
{
    if (log->state != LOG_OPEN) {
        env_post(log->env, &log_activate(log)->closing.post);
    }
}

void log_detach(struct log *log)
{
    struct dir_entry *entry = log->entry;
    if (entry == NULL) {
        return;
    }
    ASSERT(entry->log == log);
    entry->log = NULL;
    log->entry = NULL;
}

struct segment *log_active_segment(const struct log *log)
{
    return log->segment_count == 0 ? NULL : log->segments[log->segment_count - 1];
}

size_t log_first_unflushed(const struct log *log)
{
    size_t i = log->segment_count;
    while (i > 0 && !log->segments[i - 1]->flushed) {
        i--;
    }
    return i;
}

size_t log_segment_index(const struct log *log, int64_t offset)
{
    return BISECT(i, log->segment_count, log->segments[i]->end_offset <= offset);
}

size_t log_segment_by_base(const struct log *log, int64_t base_offset)
{
    /* An empty segment ends at its base offset, so a search for that offset would pass it. */
    size_t i = log_segment_index(log, base_offset - 1);
    while (i < log->segment_count && log->segments[i]->base_offset < base_offset) {
        i++;
    }
    return i < log->segment_count && log->segments[i]->base_offset == base_offset
               ? i
               : log->segment_count;
}

int64_t *log_base_offsets(const struct log *log, size_t count)
{
    int64_t *bases = mem_array(count + 1, sizeof *bases);
    for (size_t i = 0; i < count; i++) {
        bases[i] = log->segments[i]->base_offset;
    }
    return bases;
}

void log_add_segment(struct log *log, struct segment *segment)
{
    int64_t jitter_ms = log->config->segment_jitter_ms;
    int64_t segment_ms = log->config->segment_ms;
    if (jitter_ms > 0) {
        uint64_t upper_bound = (uint64_t)(jitter_ms < segment_ms ? jitter_ms : segment_ms);
        segment->jitter_ms = (int64_t)(env_random(log->env) % upper_bound);
    }
    ASSERT(log->segment_count == 0 || log_active_segment(log)->end_offset <= segment->base_offset);
    *MEM_PUSH(log->segments, log->segment_count, log->segment_capacity) = segment;
}

const struct log_config *log_configuration(const struct log *log)
{
    return log->config;
}

int64_t log_start(const struct log *log)
{
    return log->start;
}

int64_t log_local_start(const struct log *log)
{
    return log->local_start;
}

int64_t log_assigned_end(const struct log *log)
{
    return log->assigned;
}

int64_t log_end(const struct log *log)
{
    return log->written;
}

int64_t log_min_idle_ms(struct log *log)
{
    if (log->idle.end_offset != log->assigned) { /* A truncation has moved the end. */
        log->idle.end_offset = log->assigned;
        log->idle.since_ms = env_retention_start_ms(log->env);
    }
    return MAX(env_expiry_ms(log->env) - log->idle.since_ms, 0);
}

int64_t log_durable_end(const struct log *log)
{
    return log->durable;
}

int64_t log_bytes(const struct log *log)
{
    return log->bytes;
}

const struct err_text *log_error_text(const struct log *log)
{
    static const struct err_text none = {""};
    return log->error_text != NULL ? log->error_text : &none;
}

bool log_failed(const struct log *log)
{
    return log->failed;
}

int64_t log_recovered_high_watermark(const struct log *log)
{
    return log->recovered_high_watermark;
}

void log_set_high_watermark(struct log *log, int64_t high_watermark)
{
    if (high_watermark != log->high_watermark) {
        log_activate(log); /* Offset checkpoints look for changed offsets only in active logs. */
    }
    log->high_watermark = high_watermark;
    if (log->producers->ended.count > 0) {
        producers_on_high_watermark(log_edit_producers(log), high_watermark);
    }
}

void log_begin_epoch(struct log *log, int32_t leader_epoch)
{
    ASSERT(leader_epoch >= 0);
    log->epoch_file.dirty =
        epochs_assign(&log->epochs, leader_epoch, log->assigned) || log->epoch_file.dirty;
}

int32_t log_last_epoch(const struct log *log)
{
    return epochs_last(&log->epochs);
}

int32_t log_epoch_at(const struct log *log, int64_t offset)
{
    return epochs_at(&log->epochs, offset);
}

void log_end_of_epoch(const struct log *log, int32_t leader_epoch, int32_t *found_epoch,
                      int64_t *end_offset)
{
    epochs_end_of(&log->epochs, leader_epoch, log->written, found_epoch, end_offset);
}

static struct log_producer describe_producer(const struct producer *producer)
{
    return (struct log_producer){
        .id = producer->id,
        .epoch = producer->epoch,
        .last_sequence =
            producer->count > 0 ? producer->batches[producer->count - 1].last_sequence : -1,
        .last_timestamp = producer->last_timestamp,
        .coordinator_epoch = producer->coordinator_epoch,
        .txn_first_offset = producer->txn_first_offset,
        .marker_offset = producer->marker_offset,
    };
}

struct log_producer log_find_producer(const struct log *log, int64_t producer_id)
{
    const struct producer *producer = producer_table_find(&log->producers->table, producer_id);
    return producer != NULL && log->producers_loaded
               ? describe_producer(producer)
               : (struct log_producer){-1, -1, -1, -1, -1, -1, -1};
}

size_t log_producers(const struct log *log, struct log_producer *out)
{
    const struct producer_table *table = &log->producers->table;
    struct producer_iterator iterator = {0};
    for (size_t i = 0; out != NULL && i < table->count; i++) {
        out[i] = describe_producer(producer_table_next(table, &iterator));
    }
    return table->count;
}

struct producer_list {
    struct producer_table table;
    struct producer_iterator iterator;
};

struct producer_list *producer_list_new(const struct log *log, size_t *count)
{
    struct producer_list *list = mem_zalloc(sizeof *list);
    list->table = producer_table_share(&log->producers->table);
    *count = list->table.count;
    return list;
}

struct log_producer producer_list_next(struct producer_list *list)
{
    const struct producer *producer = producer_table_next(&list->table, &list->iterator);
    ASSERT(producer != NULL);
    return describe_producer(producer);
}

void producer_list_free(struct producer_list *list)
{
    if (list != NULL) {
        producer_table_free(&list->table);
        mem_free(list);
    }
}

int64_t log_last_stable_offset(const struct log *log, int64_t high_watermark)
{
    int64_t stable = log->producers_loaded ? producers_stable_offset(log->producers, high_watermark)
                                           : log->truncation->stable_offset;
    return stable > log->start ? stable : log->start;
}

bool log_last_stable_known(const struct log *log)
{
    return log->producers_loaded && !log->producers->damage.lacks_snapshot;
}

bool log_knows_transactions(const struct log *log)
{
    return log->producers_loaded && !log->producers->damage.found;
}

bool log_lacks_remote_transactions(const struct log *log)
{
    const struct producers_damage *damage = &log->producers->damage;
    return damage->found && MAX(damage->first_offset, log->start) < log->local_start;
}

size_t log_each_aborted_txn(const struct log *log, int64_t from, int64_t to,
                            void (*each)(void *ctx, int64_t producer_id, int64_t first_offset),
                            void *ctx)
{
    return txns_each_overlapping(&log->producers->aborted, from, to, each, ctx);
}

void write_queue_schedule(struct log *log)
{
    env_post(log->env, &log_activate(log)->writer.post);
}

bool log_has_unsaved_epoch(const struct log *log, int64_t offset)
{
    size_t i = log->epochs.count;
    while (i > 0 && log->epochs.entries[i - 1].start_offset >= offset) {
        i--;
    }
    return i > 0 && log->epochs.entries[i - 1].start_offset >= log->epoch_file.end_offset;
}

struct log_view log_view_of(const struct log *log)
{
    return (struct log_view){.config = log->config,
                             .segments = log->segments,
                             .segment_count = log->segment_count,
                             .start_offset = log->local_start,
                             .size_bytes = log->bytes,
                             .now_ms = env_expiry_ms(log->env),
                             .latest_ms = env_latest_ms(log->env),
                             .monotonic_ms = env_now_ms(log->env)};
}

struct segment_checkpoint_owner log_segment_checkpoint_owner(const struct log *log)
{
    return (struct segment_checkpoint_owner){.directory_id = log->dir->meta.directory_id,
                                             .topic_id = log->topic_id,
                                             .partition = log->entry->partition};
}

bool log_is_truncating(const struct log *log)
{
    return log->truncation->state != TRUNCATION_NONE;
}

void log_unblock_delete(struct log *log)
{
    if (log->activity->closing.state == CLOSING_AWAITS_SPACE) {
        log_activate(log)->closing.state = CLOSING_IDLE;
    }
}

void log_deliver_events(struct env_post *post)
{
    struct log *log = CONTAINER_OF(post, struct log_activity, events.post)->log;
    int events = log->activity->events.mask;
    log_activate(log)->events.mask = 0;
    if (log->state != LOG_OPEN) {
        return;
    }
    if (events & LOG_EVENT_FAILED) {
        if (log->owner.events->failed != NULL) {
            log->owner.events->failed(log->owner.ctx, log, log->error, log_error_text(log));
        }
        return;
    }
    if ((events & LOG_EVENT_WRITTEN) && log->owner.events->written != NULL) {
        log->owner.events->written(log->owner.ctx, log);
    }
    /* A callback may close or delete the log, but the log is not freed until later. */
    if ((events & LOG_EVENT_DURABLE) && log->state == LOG_OPEN &&
        log->owner.events->durable != NULL) {
        log->owner.events->durable(log->owner.ctx, log);
    }
    if ((events & LOG_EVENT_FULL) && log->state == LOG_OPEN && log->owner.events->full != NULL) {
        log->owner.events->full(log->owner.ctx, log);
    }
    if ((events & LOG_EVENT_COMPACTED) && log->state == LOG_OPEN &&
        log->owner.events->compacted != NULL) {
        log->owner.events->compacted(log->owner.ctx, log);
    }
    if ((events & LOG_EVENT_DAMAGED) && log->state == LOG_OPEN) {
        log->owner.events->damaged(log->owner.ctx, log);
    }
}

/* Returns true if no record appended after the latest truncation is durable yet. */
bool log_ends_at_truncation(const struct log *log)
{
    return log_is_truncating(log) || log->durable <= log->truncation->offset;
}

int64_t log_recoverable_end(const struct log *log)
{
    return MIN(log_replayable_end(log), log->activity->journal.first_offset);
}

int64_t log_replayable_end(const struct log *log)
{
    int64_t end = log->durable;
    if (!log_ends_at_truncation(log)) {
        return end;
    }
    /* Truncation fsyncs only the last segment. If an earlier segment has not been flushed yet, only
     * the records before that segment are certain to survive a crash. */
    end = MIN(end, log->truncation->file_end_offset);
    size_t i = log_first_unflushed(log);
    return log->activity->closing.state == CLOSING_FLUSHED || i + 1 >= log->segment_count
               ? end
               : MIN(end, log->segments[i]->base_offset);
}

struct pending_batch *write_queue_first(const struct log *log)
{
    const struct list *batches = &log->activity->writer.batches;
    return list_empty(batches) ? NULL : CONTAINER_OF(batches->next, struct pending_batch, node);
}
