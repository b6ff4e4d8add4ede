/* Copies a leader's closed segments to the object store. A follower copies only to replace a
 * damaged remote segment. If such a segment is no longer local but its log object is intact, the
 * leader rebuilds it: it copies that object, with new indexes and a new manifest.
 *
 * Happy path: partitions take turns, one segment each. An upload exports the segment from the log,
 * writes COPY_SEGMENT_STARTED, uploads the objects and writes COPY_SEGMENT_FINISHED. The first
 * record is committed before any object exists, so every object can be found and deleted.
 *
 * Failure modes: each attempt has a new segment id, so a delayed upload cannot overwrite the
 * objects of a later one. A failed attempt remains as an unfinished upload, which deletion.c finds.
 * A broker that has lost leadership also deletes its own objects, since its successor may already
 * have forgotten the segment.
 *
 * Source: KIP-405, KIP-956, KIP-1241; Kafka's RLMCopyTask. */
#include "broker/log/cleaner/removal.h"
#include "broker/log/log.h"
#include "broker/log/repair/damage.h"
#include "broker/metrics/counters.h"
#include "broker/tier/tier_internal.h"

enum { REBUILD_PAUSE_MS = 10000 };

enum upload_step {
    STEP_WAITING,
    STEP_REPLAYING,
    STEP_EXPORTING,
    STEP_STARTING,
    STEP_UPLOADING,
    STEP_FINISHING
};

struct segment_upload {
    struct list node; /* In the copier's slots. */
    struct tiered_partition *partition;
    enum upload_step step;
    _Atomic bool cancelled;
    int32_t base_epoch;   /* The leader epoch just before the segment, when the replay began. */
    int64_t clean_offset; /* The log's highest one when the export began. */
    struct log_export files;
    struct remote_segment *source; /* The segment that is being rebuilt, or NULL. */
    struct remote_segment segment; /* Borrows the epochs of `files` or `source`. */
    struct remote_request request;
    int64_t start_sent_ms;
};

struct upload_task {
    struct env_task task;
    struct segment_upload *upload;
    struct remote_call call;
    struct remote_upload content;
    struct object_scan source;
    bool file_failed;
    enum err error;
    struct err_text text;
};

static void count(const struct tiered_partition *partition, enum metric counter, int64_t amount)
{
    counters_add_topic(partition->tier->env->counters, &partition->key.topic_id, counter, amount);
}

void upload_free(struct tiered_partition *partition)
{
    struct segment_upload *upload = partition->upload;
    if (upload != NULL) {
        partition->tier->copier.slots.running_count -= upload->step != STEP_WAITING;
        partition->upload = NULL;
        list_remove(&upload->node);
        remote_request_cancel(&upload->request);
        log_export_free(&upload->files);
        mem_free(upload->source);
        mem_free(upload);
    }
}

static void end_upload(struct segment_upload *upload)
{
    struct tiered_partition *partition = upload->partition;
    if (upload->source != NULL) { /* Ordinary uploads run meanwhile. */
        partition->damage.rebuild_after_ms = env_now_ms(partition->tier->env) + REBUILD_PAUSE_MS;
    }
    upload_free(partition);
    tiered_partition_wake(partition);
}

static void fail_upload(struct segment_upload *upload, const char *cause)
{
    struct tiered_partition *partition = upload->partition;
    struct err_text text;
    err_set(&text, "cannot copy the segment at offset %lld to remote storage: %s",
            (long long)upload->segment.start_offset, cause);
    if (!upload->cancelled) {
        count(partition, METRIC_REMOTE_COPY_ERRORS, 1);
        tiered_partition_fail(partition, &partition->upload_backoff, &text);
    }
    end_upload(upload);
}

/* A partition whose metadata is unavailable waits for it without holding a slot. */
static void fail_write(struct segment_upload *upload, const char *cause)
{
    upload->partition->synced_epoch = -1;
    fail_upload(upload, cause);
}

void upload_cancel(struct tiered_partition *partition)
{
    struct segment_upload *upload = partition->upload;
    if (upload != NULL && upload->step < STEP_UPLOADING && upload->step != STEP_REPLAYING) {
        end_upload(upload);
    } else if (upload != NULL) {
        upload->cancelled = true;
    }
}

bool upload_is_running(const struct tiered_partition *partition, const struct uuid *segment_id)
{
    return partition->upload != NULL && uuid_equal(&partition->upload->segment.id, segment_id);
}

static struct upload_task *new_task(struct segment_upload *upload, const struct env_task_ops *ops)
{
    struct tier *tier = upload->partition->tier;
    struct upload_task *task = env_task_new(sizeof *task, &tier->tasks, ops);
    task->upload = upload;
    task->call = (struct remote_call){{.store = tier->store}, &tier->storage};
    task->content.location = tier_locate(upload->partition->remote, &upload->segment);
    return task;
}

static void discard_run(void *ctx, struct env_fs *fs)
{
    struct upload_task *task = ctx;
    task->call.objects.fs = fs;
    task->error = remote_objects_delete(&task->call, &task->content.location, true, &task->text);
}

static void discard_finished(void *ctx)
{
    struct upload_task *task = ctx;
    if (task->error != ERR_NONE && task->error != ERR_CANCELLED) {
        tier_log_line(task->upload->partition, LOGGER_WARN,
                      "cannot delete the objects of an abandoned copy, which is left to the "
                      "partition's leader: %s",
                      task->text.text);
    }
    end_upload(task->upload);
}

/* Deletes the objects of a segment that can never become COPY_FINISHED, and ends the upload. */
static void discard_objects(struct segment_upload *upload)
{
    static const struct env_task_ops ops = {discard_run, discard_finished, NULL};
    tier_submit(upload->partition->tier, ENV_WORKER_REMOTE_COPY, &new_task(upload, &ops)->task);
}

/* A segment also becomes readable if the metadata topic has lost its first record meanwhile. */
static bool is_readable(const struct remote_log *log, const struct uuid *id)
{
    int at = FIND_INDEX(i, log->segment_count, uuid_equal(&log->segments[i]->id, id));
    return at >= 0 && log->segments[at]->state == REMOTE_COPY_FINISHED;
}

static void on_finish_written(struct remote_request *request, enum err error, const char *why)
{
    struct segment_upload *upload = CONTAINER_OF(request, struct segment_upload, request);
    struct tiered_partition *partition = upload->partition;
    if (error == ERR_STALE && !is_readable(partition->remote, &upload->segment.id)) {
        discard_objects(upload);
        return;
    }
    if (error != ERR_NONE) {
        fail_write(upload, why);
        return;
    }
    tier_log_line(partition, LOGGER_INFO,
                  "copied offsets %lld to %lld (%d bytes) to remote storage as segment %s",
                  (long long)upload->segment.start_offset, (long long)upload->segment.end_offset,
                  upload->segment.size_bytes, UUID_TEXT(&upload->segment.id));
    count(partition, METRIC_REMOTE_COPY_BYTES, upload->segment.size_bytes);
    tier_reset_backoff(&partition->upload_backoff);
    end_upload(upload);
}

static void upload_run(void *ctx, struct env_fs *fs)
{
    struct upload_task *task = ctx;
    task->call.objects.fs = fs;
    task->call.objects.cancelled = &task->upload->cancelled;
    task->error =
        remote_objects_upload(&task->call, &task->content, &task->file_failed, &task->text);
    object_scan_free(&task->source);
    const struct tiered_partition *partition = task->upload->partition;
    partition->tier->hooks->uploading(partition, &task->upload->files.producer_snapshot,
                                      task->content.end_offset + 1);
}

static enum err read_source(void *ctx, struct slice *batches, struct err_text *text)
{
    return object_scan_next(ctx, batches, text);
}

static void upload_finished(void *ctx)
{
    struct upload_task *task = ctx;
    struct segment_upload *upload = task->upload;
    struct tier *tier = upload->partition->tier;
    if (tier->is_stopping) {
        end_upload(upload);
    } else if (upload->cancelled) {
        discard_objects(upload);
    } else if (task->error != ERR_NONE) {
        if (!task->file_failed) {
            tier_back_off(tier, &tier->copier.backoff, task->text.text);
            tier_note_store_error(tier);
        }
        fail_upload(upload, task->text.text);
    } else {
        tier_reset_backoff(&tier->copier.backoff);
        tier->hooks->uploaded(upload->partition, &upload->segment.id, upload->clean_offset,
                              &upload->files);
        upload->step = STEP_FINISHING;
        upload->request.done = on_finish_written;
        remote_log_write(upload->partition->remote, &upload->segment, REMOTE_COPY_FINISHED,
                         &upload->request);
    }
}

static struct slice slice_of_index(const struct bytes *index)
{
    return (struct slice){.data = index->data, .size = index->size};
}

static void on_start_written(struct remote_request *request, enum err error, const char *why)
{
    static const struct env_task_ops ops = {upload_run, upload_finished, NULL};
    struct segment_upload *upload = CONTAINER_OF(request, struct segment_upload, request);
    struct tier *tier = upload->partition->tier;
    if (error != ERR_NONE) {
        fail_write(upload, why);
        return;
    }
    upload->partition->committed_write_ms = upload->start_sent_ms;
    struct upload_task *task = new_task(upload, &ops);
    struct remote_upload *content = &task->content;
    content->file = upload->files.file;
    content->position = upload->files.position;
    content->size = upload->segment.size_bytes;
    if (upload->source != NULL) {
        task->source = (struct object_scan){
            .call = &task->call,
            .segment = upload->source,
            .location = tier_locate(upload->partition->remote, upload->source),
            .max_message_bytes = log_configuration(upload->partition->log)->max_message_bytes};
        content->read_batches = read_source;
        content->ctx = &task->source;
    }
    content->indexes[REMOTE_INDEX_OFFSET] = slice_of_index(&upload->files.offset_index);
    content->indexes[REMOTE_INDEX_TIME] = slice_of_index(&upload->files.time_index);
    content->indexes[REMOTE_INDEX_PRODUCER_SNAPSHOT] =
        slice_of_index(&upload->files.producer_snapshot);
    content->indexes[REMOTE_INDEX_LEADER_EPOCH] = slice_of_index(&upload->files.epoch_checkpoint);
    content->indexes[REMOTE_INDEX_TRANSACTION] = slice_of_index(&upload->files.txn_index);
    content->end_offset = upload->segment.end_offset;
    content->max_timestamp_ms = upload->segment.max_timestamp_ms;
    content->event_timestamp_ms = env_timestamp_ms(tier->env);
    content->broker_id = tier->config.settings->node_id;
    upload->step = STEP_UPLOADING;
    count(upload->partition, METRIC_REMOTE_COPY_REQUESTS, 1);
    tier_submit(tier, ENV_WORKER_REMOTE_COPY, &task->task);
}

static void write_start(struct segment_upload *upload)
{
    upload->step = STEP_STARTING;
    upload->start_sent_ms = env_now_ms(upload->partition->tier->env);
    upload->request.done = on_start_written;
    remote_log_write(upload->partition->remote, &upload->segment, REMOTE_COPY_STARTED,
                     &upload->request);
}

static void on_exported(struct log_export *files)
{
    struct segment_upload *upload = CONTAINER_OF(files, struct segment_upload, files);
    struct tiered_partition *partition = upload->partition;
    partition->start.upload_needs_snapshot = files->error == ERR_STALE;
    if (files->error != ERR_NONE) {
        verification_note_export(partition, files->base_offset, false);
        fail_upload(upload, files->text.text);
        return;
    }
    upload->segment =
        (struct remote_segment){.id = env_random_uuid(partition->tier->env),
                                .start_offset = files->start_offset,
                                .end_offset = files->end_offset - 1,
                                .max_timestamp_ms = files->largest_timestamp_ms,
                                .epochs = files->epochs.entries,
                                .epoch_count = (int32_t)files->epochs.count,
                                .custom_metadata = partition->tier->own_custom_metadata,
                                .size_bytes = files->size,
                                .txn_index_is_empty = files->txn_index.size == 0};
    /* Such an upload would never count as one, and would be repeated for ever. */
    bool has_epochs =
        files->epochs.count > 0 &&
        remote_segment_valid_end(&upload->segment, tier_lineage(partition)) == files->end_offset;
    verification_note_export(partition, files->base_offset, has_epochs);
    if (!has_epochs) {
        fail_upload(upload,
                    "the log's leader epochs do not cover the segment; move the leadership to "
                    "another replica");
        return;
    }
    write_start(upload);
}

static void start_export(struct segment_upload *upload, const struct bytes *base_snapshot)
{
    upload->step = STEP_EXPORTING;
    upload->clean_offset = log_highest_clean_offset(upload->partition->log);
    upload->files.base_offset = upload->segment.start_offset;
    upload->files.base_snapshot = base_snapshot;
    upload->files.done = on_exported;
    log_export_segment(upload->partition->log, &upload->files);
}

static void describe_rebuilt_segment(struct segment_upload *upload)
{
    const struct epochs *known = log_leader_epochs(upload->partition->log);
    struct remote_segment *segment = &upload->segment;
    struct epochs *epochs = &upload->files.epochs;
    *segment = *upload->source;
    segment->id = env_random_uuid(upload->partition->tier->env);
    segment->custom_metadata = upload->partition->tier->own_custom_metadata;
    segment->txn_index_is_empty = upload->files.txn_index.size == 0;
    for (size_t i = 0; i < known->count && known->entries[i].start_offset < segment->start_offset;
         i++) {
        (void)epochs_assign(epochs, known->entries[i].epoch, known->entries[i].start_offset);
    }
    for (int32_t i = 0; i < segment->epoch_count; i++) {
        (void)epochs_assign(epochs, segment->epochs[i].epoch, segment->epochs[i].start_offset);
    }
    epochs_format(epochs, &upload->files.epoch_checkpoint);
}

static void on_replayed(struct remote_replay *replay)
{
    struct tier *tier = replay->partition->tier;
    struct segment_upload *upload = replay->partition->upload;
    bool succeeded = replay->files.error == ERR_NONE;
    if (upload->cancelled || tier->is_stopping ||
        log_epoch_at(replay->partition->log, replay->offset - 1) != upload->base_epoch) {
        end_upload(upload);
    } else if (upload->source == NULL) {
        start_export(upload, succeeded ? &replay->files.producer_snapshot : NULL);
    } else if (succeeded) {
        upload->files = replay->files;
        replay->files = (struct log_export){0};
        describe_rebuilt_segment(upload);
        token_bucket_charge(&tier->copier.quota, upload->segment.size_bytes, env_now_ms(tier->env));
        write_start(upload);
    } else if (!remote_segment_is_damaged(upload->source)) { /* It is being taken over. */
        fail_upload(upload, replay->files.text.text);
    } else { /* The segment's offsets remain listed as damage. */
        tier_log_line(replay->partition, LOGGER_DEBUG,
                      "cannot rebuild the remote segment at offset %lld: %s",
                      (long long)replay->offset, replay->files.text.text);
        tier->rebuild_after_ms = MAX(tier->rebuild_after_ms, env_now_ms(tier->env)) +
                                 replay->downloaded_bytes / TIER_REREAD_BYTES_PER_MS;
        end_upload(upload);
    }
}

static void queue_upload(struct tiered_partition *partition, const struct remote_segment *source)
{
    partition->upload = mem_zalloc(sizeof *partition->upload);
    partition->upload->partition = partition;
    partition->upload->source = source != NULL ? remote_segment_clone(source) : NULL;
    list_push(&partition->tier->copier.slots.waiting, &partition->upload->node);
}

void upload_review(struct tiered_partition *partition, const struct upload_plan *plan)
{
    enum { START_RECOVERY_POLL_MS = 200 };
    int64_t now_ms = env_now_ms(partition->tier->env);
    partition->damage.rebuild_offset = plan->rebuild_offset;
    if (plan->rebuilt != NULL) {
        queue_upload(partition, plan->rebuilt);
    }
    if (plan->rolls_log) {
        log_roll(partition->log);
    }
    if (plan->kind != UPLOAD_LOCAL) {
        partition->backlog_since_ms = -1;
        if (plan->kind == UPLOAD_NONE) {
            tier_reset_backoff(&partition->upload_backoff);
        } else if (partition->upload == NULL && now_ms >= partition->upload_backoff.due_ms) {
            queue_upload(partition, plan->borrowed);
        }
        return;
    }
    if (partition->backlog_since_ms == -1 || plan->local.end_offset > partition->backlog_end) {
        partition->backlog_since_ms = now_ms;
        partition->backlog_end = log_end(partition->log);
    }
    if (partition->upload_backoff.due_ms > now_ms) {
        tiered_partition_wake_at(partition, partition->upload_backoff.due_ms);
    } else if (plan->obstacle == OBSTACLE_LOST_START) {
        tiered_partition_wake_at(partition, now_ms + START_RECOVERY_POLL_MS);
    } else if (plan->obstacle == OBSTACLE_TOO_MANY_SEGMENTS) {
        struct err_text text;
        err_set(&text,
                "cannot copy more segments: the partition has %zu small remote segments, and "
                "their metadata is short of memory. Raise segment.bytes, segment.ms and "
                "remote.backup.target.ms, and lower the retention and remote.backup.history.ms, or "
                "raise client.memory.max.bytes",
                partition->remote->segment_count);
        tiered_partition_fail(partition, &partition->upload_backoff, &text);
    } else if (partition->upload == NULL) {
        queue_upload(partition, NULL);
    }
}

/* The log and the role may have changed while the upload waited for a slot. */
static bool confirm_due_segment(struct tiered_partition *partition,
                                struct log_segment_info *segment)
{
    struct upload_plan plan = tiered_partition_plan(partition, false).upload;
    if (plan.rolls_log) {
        log_roll(partition->log);
    }
    *segment = plan.local;
    return plan.kind == UPLOAD_LOCAL;
}

/* A damaged local segment is uploaded after its repair. With the default sizes, a topic with 10
 * MB/s takes about 106,000 upload requests a day. */
static void start_upload(struct segment_upload *upload)
{
    struct tiered_partition *partition = upload->partition;
    struct copier *copier = &partition->tier->copier;
    struct log_segment_info segment;
    ASSERT(tier_mode_has_replica(partition->mode) &&
           partition->tier->hooks->may_write(partition->tier));
    if (upload->source != NULL) {
        segment = (struct log_segment_info){.base_offset = upload->source->start_offset};
    } else if (!confirm_due_segment(partition, &segment)) {
        upload_free(partition);
        return;
    }
    list_push(&copier->slots.running, &upload->node);
    copier->slots.running_count++;
    token_bucket_take(&copier->quota, (double)segment.bytes);
    upload->segment.start_offset = segment.base_offset;
    /* The local log may not know the producer state after its own damage. */
    bool follows_damage = log_damage_count(partition->log) > 0 &&
                          log_damage_at(partition->log, 0)->next_offset <= segment.base_offset;
    if (upload->source == NULL &&
        !(follows_damage && segment.base_offset < partition->summary.end_offset)) {
        start_export(upload, NULL);
        return;
    }
    upload->step = STEP_REPLAYING;
    upload->base_epoch = log_epoch_at(partition->log, segment.base_offset - 1);
    /* After a failure, a take-over replays the batches, because that records their damage. */
    bool is_intact = upload->source != NULL && !remote_segment_is_damaged(upload->source) &&
                     partition->upload_backoff.message == NULL;
    remote_replay_start(&(struct remote_replay){.partition = partition,
                                                .offset = segment.base_offset,
                                                .indexed = upload->source,
                                                .reuses_indexes = is_intact,
                                                .cancelled = &upload->cancelled,
                                                .done = on_replayed});
}

static void on_copier_timer(struct env_timer *timer)
{
    upload_dispatch(CONTAINER_OF(timer, struct tier, copier.timer));
}

void upload_dispatch(struct tier *tier)
{
    struct copier *copier = &tier->copier;
    int64_t now_ms = env_now_ms(tier->env);
    /* Every attempt reads a whole segment and adds records to the metadata topic, so hundreds of
     * partitions must not each find out that the store is down. */
    int32_t limit = copier->backoff.message != NULL ? 1 : copier->slots.limit;
    while (copier->slots.running_count < limit && !list_empty(&copier->slots.waiting) &&
           tier->hooks->may_write(tier)) {
        int64_t due_ms = now_ms + token_bucket_charge(&copier->quota, 0, now_ms);
        due_ms = due_ms > copier->backoff.due_ms ? due_ms : copier->backoff.due_ms;
        if (due_ms > now_ms) {
            copier->timer.fire = on_copier_timer;
            env_timer_set(tier->env, &copier->timer, due_ms);
            return;
        }
        start_upload(CONTAINER_OF(list_pop(&copier->slots.waiting), struct segment_upload, node));
    }
}
