/* What all of the reader's jobs on the object store share: the quota, counters and warnings. */
#include "broker/metrics/counters.h"
#include "broker/tier/reader/reader_internal.h"

enum { WARNING_INTERVAL_MS = 30000, WARNINGS_PER_INTERVAL = 10 };

bool reader_may_warn(struct remote_reader *reader)
{
    (void)logger_limit_is_first(&reader->warnings, env_now_ms(reader->env), WARNING_INTERVAL_MS);
    return reader->warnings.count <= WARNINGS_PER_INTERVAL;
}

static void count(const struct cached_segment *segment, enum metric counter, int64_t amount)
{
    counters_add_topic(segment->reader->env->counters, &segment->key.partition.topic_id, counter,
                       amount);
}

void reader_count_error(struct cached_segment *segment, const char *message)
{
    struct env *env = segment->reader->env;
    int32_t partition = segment->key.partition.partition;
    count(segment, METRIC_REMOTE_FETCH_ERRORS, 1);
    if (logger_limit_is_first(&segment->warnings, env_now_ms(env), WARNING_INTERVAL_MS) &&
        reader_may_warn(segment->reader)) {
        logger_partition(env_logger(env), LOGGER_WARN, segment->topic, partition,
                         "cannot read the remote segment with offsets %lld to %lld of %s-%d: %s",
                         (long long)segment->metadata->start_offset,
                         (long long)segment->metadata->end_offset, segment->topic, partition,
                         message);
    }
}

void reader_report_damage(const struct cached_segment *segment,
                          const struct remote_segment *metadata, enum err error,
                          const char *message)
{
    const struct remote_reader_config *config = &segment->reader->config;
    if (error == ERR_NOT_FOUND || error == ERR_CORRUPT) {
        struct remote_location location = segment_cache_location(segment, metadata);
        config->found_damage(config->ctx, &location, error, message);
    }
}

void *download_new(size_t size, const struct stream *stream, const struct env_task_ops *ops)
{
    struct download *download = env_task_new(size, &stream->segment->reader->tasks, ops);
    download->segment = stream->segment;
    download->client = stream->user.parent;
    download->uses_quota = stream_uses_quota(stream);
    return download;
}

void download_submit(struct download *download, int64_t expected_bytes)
{
    struct remote_reader *reader = download->segment->reader;
    struct env_queue *queue = env_queue_open(reader->env, ENV_WORKER_REMOTE_READ);
    download->segment->job_count++;
    reader->running_downloads++;
    if (download->uses_quota) {
        (void)remote_reader_charge(reader, expected_bytes);
        download->uses_quota = expected_bytes == 0;
    }
    env_job_submit(reader->env, queue, &download->task.job);
    env_queue_close(reader->env, queue);
}

struct remote_call download_call(const struct download *download, struct env_fs *fs)
{
    const struct remote_reader_config *config = &download->segment->reader->config;
    return (struct remote_call){{config->store, fs, .cancelled = &download->cancelled},
                                config->storage};
}

void download_end(struct download *download)
{
    struct cached_segment *segment = download->segment;
    struct remote_reader *reader = segment->reader;
    count(segment, METRIC_REMOTE_FETCH_REQUESTS, 1);
    count(segment, METRIC_REMOTE_FETCH_BYTES, download->downloaded_bytes);
    if (download->uses_quota) {
        (void)remote_reader_charge(reader, download->downloaded_bytes);
    }
    if (download->error != ERR_NONE && !download->cancelled) {
        reader_count_error(segment, download->text.text);
        reader->config.download_failed(reader->config.ctx);
    }
    segment->job_count--;
    reader->running_downloads--;
    if (!reader->is_stopped) {
        env_post(reader->env, &reader->dispatch);
    }
}
