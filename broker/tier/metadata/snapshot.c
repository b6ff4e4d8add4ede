/* The snapshot of one partition of __remote_log_metadata, so that a start replays only the records
 * since. It is the file .barnabas-remote-metadata-N in a log directory, where Kafka ignores it:
 *
 *     int32 magic, the cluster id and a NUL, int32 partition, uuid topic id, int64 position,
 *     int32 leader epoch of the last batch, int8 has_lost_records
 *     for each segment: int64 offset of its first record or -1, int8 is_recorded, a record value
 *     uint32 CRC-32C of everything before
 *
 * The segments include the last deleted one of each log, in the state DELETE_FINISHED.
 *
 * Failure modes: a snapshot that is damaged or from another cluster is ignored. One that is
 * outdated, or ahead of the topic, is restored, and partition.c finds that out before the partition
 * counts as loaded. A failed write is only logged. */
#include "broker/env/worker_task.h"
#include "broker/metadata/internal_topics.h"
#include "broker/tier/metadata/internal.h"
#include "common/base/crc32c.h"

enum { MAGIC = 0x524c4d01, CRC_BYTES = 4, SNAPSHOT_MAX_BYTES = 1 << 30 };
/* A large snapshot is written less often: each segment adds a millisecond. */
enum { SNAPSHOT_INTERVAL_MS = 60000 };

struct snapshot_task {
    struct env_task task;
    struct metadata_partition *partition; /* Only for the event loop. */
    char *path;
    struct bytes content;
    enum err error;
    struct err_text text;
};

static void release_task(void *arg)
{
    struct snapshot_task *task = arg;
    mem_free(task->path);
    bytes_free(&task->content);
}

static void submit(struct metadata_partition *p, const struct env_task_ops *ops,
                   struct bytes content)
{
    struct remote_metadata *metadata = p->metadata;
    struct snapshot_task *task = env_task_new(sizeof *task, &metadata->tasks, ops);
    char name[64];
    snprintf(name, sizeof name, ".barnabas-remote-metadata-%" PRId32, p->index);
    task->partition = p;
    task->path = path_join(metadata->config.snapshot_dir, name);
    task->content = content;
    env_job_submit(metadata->env, metadata->queue, &task->task.job);
}

/* Appends the part of the header that must match. */
static void put_identity(const struct metadata_partition *p, struct wire_out *out)
{
    const char *cluster_id = p->metadata->config.cluster_id;
    wire_put_i32(out, MAGIC);
    wire_put_raw(out, cluster_id, strlen(cluster_id) + 1);
    wire_put_i32(out, p->index);
}

static void run_read(void *arg, struct env_fs *fs)
{
    struct snapshot_task *task = arg;
    struct bytes *content = &task->content;
    task->error = env_fs_read_file(fs, task->path, SNAPSHOT_MAX_BYTES, content, &task->text);
    if (task->error != ERR_NONE) {
        return;
    }
    size_t size = content->size > CRC_BYTES ? content->size - CRC_BYTES : 0;
    if (size == 0 || crc32c(content->data, size) != wire_load_be(content->data + size, CRC_BYTES)) {
        task->error = ERR_CORRUPT;
        err_set(&task->text, "%s has a wrong checksum", task->path);
    }
    content->size = size;
}

static enum err begin_restore(struct metadata_partition *p, struct snapshot_task *task)
{
    struct wire_out expected = {0};
    put_identity(p, &expected);
    struct wire_in in = wire_in_of(task->content.data, task->content.size);
    const uint8_t *identity = wire_get_raw(&in, expected.bytes.size);
    struct uuid topic_id = wire_get_uuid(&in);
    int64_t position = wire_get_i64(&in);
    int32_t last_epoch = wire_get_i32(&in);
    bool has_lost_records = wire_get_i8(&in) != 0;
    bool matches =
        in.error == ERR_NONE && memcmp(identity, expected.bytes.data, expected.bytes.size) == 0;
    wire_out_free(&expected);
    if (!matches) {
        err_set(&task->text, "%s is from another cluster, partition or version", task->path);
        return ERR_INVALID;
    }
    p->topic_id = topic_id;
    p->position = position;
    p->last_epoch = last_epoch;
    p->has_lost_records = has_lost_records;
    p->input = task->content;
    p->input_at = p->input.size - wire_in_left(&in);
    p->work = WORK_RESTORE;
    task->content = (struct bytes){0};
    return ERR_NONE;
}

static void on_read(void *arg)
{
    struct snapshot_task *task = arg;
    struct metadata_partition *p = task->partition;
    enum err error = task->error == ERR_NONE ? begin_restore(p, task) : task->error;
    if (error != ERR_NONE && error != ERR_NOT_FOUND) {
        env_warn(p->metadata->env,
                 "replaying " REMOTE_LOG_METADATA_TOPIC "-%" PRId32
                 " from its start, because its snapshot cannot be used: %s",
                 p->index, task->text.text);
    }
    p->is_reading_snapshot = false;
    remote_metadata_wake(p->metadata, p);
}

void remote_snapshot_read(struct metadata_partition *p)
{
    static const struct env_task_ops ops = {run_read, on_read, release_task};
    p->is_reading_snapshot = true;
    submit(p, &ops, (struct bytes){0});
}

static bool restore_segment(struct metadata_partition *p, struct wire_in *in)
{
    LOCAL_ARENA(arena);
    struct remote_record record;
    int64_t record_offset = wire_get_i64(in);
    bool is_recorded = wire_get_i8(in) != 0;
    bool is_valid = remote_record_decode(in, &arena, &record) == NULL &&
                    record.type == REMOTE_RECORD_SEGMENT && record_offset < INT64_MAX;
    if (is_valid) {
        record.segment.is_recorded =
            is_recorded && record_offset >= 0 && record.segment.state == REMOTE_COPY_FINISHED;
        remote_segments_add(p, &record, record_offset);
    }
    return is_valid;
}

bool remote_snapshot_continue_restore(struct metadata_partition *p)
{
    struct wire_in in = wire_in_of(p->input.data + p->input_at, p->input.size - p->input_at);
    while (wire_in_left(&in) > 0) {
        if (!restore_segment(p, &in)) {
            env_warn(p->metadata->env,
                     "replaying " REMOTE_LOG_METADATA_TOPIC "-%" PRId32
                     " from its start, because its snapshot has a malformed entry",
                     p->index);
            (void)remote_segments_lose_records(p, INT64_MAX);
            p->position = -1;
            p->last_epoch = -1;
            return true;
        }
        if (scheduler_turn_is_over(p->metadata->env)) {
            p->input_at = p->input.size - wire_in_left(&in);
            return false;
        }
    }
    p->differs_from_snapshot = false;
    return true;
}

static void run_write(void *arg, struct env_fs *fs)
{
    struct snapshot_task *task = arg;
    struct bytes *content = &task->content;
    uint32_t crc = crc32c(content->data, content->size);
    wire_store_be(bytes_extend(content, CRC_BYTES), crc, CRC_BYTES);
    task->error = env_fs_replace(fs, task->path, content->data, content->size, &task->text);
}

static void on_written(void *arg)
{
    const struct snapshot_task *task = arg;
    struct metadata_partition *p = task->partition;
    struct env *env = p->metadata->env;
    if (task->error != ERR_NONE) {
        p->differs_from_snapshot = true;
        env_log(env, warning_limit_level(env, &p->metadata->snapshot_warning, 0),
                "cannot write the snapshot of " REMOTE_LOG_METADATA_TOPIC "-%" PRId32
                ", so the next start will replay more of it: %s",
                p->index, task->text.text);
    }
    p->is_writing_snapshot = false;
    remote_metadata_wake(p->metadata, p);
}

static void save_segment(const struct stored_segment *entry, struct wire_out *out)
{
    const struct remote_log *log = &entry->log->log;
    wire_put_i64(out, entry->record_offset);
    wire_put_i8(out, entry->segment.is_recorded ? 1 : 0);
    remote_record_encode(&(struct remote_record){REMOTE_RECORD_SEGMENT, log->topic, log->topic_id,
                                                 log->partition, entry->segment},
                         out);
}

bool remote_snapshot_continue_save(struct metadata_partition *p)
{
    static const struct env_task_ops ops = {run_write, on_written, release_task};
    struct env *env = p->metadata->env;
    if (p->output.bytes.size == 0) {
        put_identity(p, &p->output);
        wire_put_uuid(&p->output, p->topic_id);
        wire_put_i64(&p->output, p->position);
        wire_put_i32(&p->output, p->last_epoch);
        wire_put_i8(&p->output, p->has_lost_records ? 1 : 0);
        p->next_to_save = p->segments.next;
    }
    while (p->next_to_save != &p->segments) {
        struct stored_segment *entry = CONTAINER_OF(p->next_to_save, struct stored_segment, node);
        p->next_to_save = p->next_to_save->next;
        save_segment(entry, &p->output);
        remote_segments_prune(entry);
        if (scheduler_turn_is_over(env)) {
            return false;
        }
    }
    p->differs_from_snapshot = false;
    p->is_writing_snapshot = true;
    p->next_snapshot_ms = env_now_ms(env) + SNAPSHOT_INTERVAL_MS + p->segment_count;
    submit(p, &ops, p->output.bytes);
    p->output = (struct wire_out){0};
    return true;
}
