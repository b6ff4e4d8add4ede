#include "broker/os/file_watch.h"

#include <sys/stat.h>

#include "common/base/hash.h"

enum { POLL_INTERVAL_MS = 2000 };

struct file_watch {
    struct env *env;
    void (*changed)(void *ctx);
    void *ctx;
    struct file_set files;
    uint64_t previous_digest; /* The result of the previous poll. */
    int64_t deadline_ms;
    struct env_timer timer;
    struct env_queue *queue;
    struct env_job job;
    bool is_polling; /* The job owns `polled`. */
    struct file_set polled;
};

static uint64_t add_status(uint64_t digest, const char *path)
{
    struct stat status = {0};
    int error = stat(path, &status) == 0 ? 0 : errno;
    uint64_t facts[] = {digest,
                        (uint64_t)error,
                        status.st_ino,
                        (uint64_t)status.st_size,
                        (uint64_t)status.st_ctim.tv_sec,
                        (uint64_t)status.st_ctim.tv_nsec};
    return hash_bytes(facts, sizeof facts);
}

enum err file_reader_read(const struct file_reader *reader, const char *path, size_t limit,
                          struct bytes *out, struct err_text *text)
{
    struct file_set *files = reader->files;
    if (files != NULL) {
        bytes_append(&files->paths, path, strlen(path) + 1);
        files->digest = add_status(files->digest, path);
    }
    return env_fs_read_file(reader->fs, path, limit, out, text);
}

static void poll_run(struct env_job *job, struct env_fs *fs UNUSED)
{
    struct file_set *polled = &CONTAINER_OF(job, struct file_watch, job)->polled;
    for (size_t at = 0; at < polled->paths.size;) {
        const char *path = (const char *)polled->paths.data + at;
        polled->digest = add_status(polled->digest, path);
        at += strlen(path) + 1;
    }
}

static void poll_done(struct env_job *job)
{
    struct file_watch *watch = CONTAINER_OF(job, struct file_watch, job);
    uint64_t digest = watch->polled.digest;
    bool is_stable = digest == watch->previous_digest;
    watch->previous_digest = digest;
    watch->is_polling = false;
    bytes_free(&watch->polled.paths);
    if (is_stable &&
        (digest != watch->files.digest || env_now_ms(watch->env) >= watch->deadline_ms)) {
        watch->changed(watch->ctx);
    } else {
        env_timer_after(watch->env, &watch->timer, POLL_INTERVAL_MS);
    }
}

static void start_poll(struct env_timer *timer)
{
    struct file_watch *watch = CONTAINER_OF(timer, struct file_watch, timer);
    ASSERT(!watch->is_polling);
    watch->is_polling = true;
    watch->polled = (struct file_set){0};
    bytes_append(&watch->polled.paths, watch->files.paths.data, watch->files.paths.size);
    env_job_submit(watch->env, watch->queue, &watch->job);
}

struct file_watch *file_watch_new(struct env *env, void (*changed)(void *ctx), void *ctx)
{
    return MEM_NEW(struct file_watch, .env = env, .changed = changed, .ctx = ctx,
                   .timer.fire = start_poll, .queue = env_queue_open(env, ENV_WORKER_READ),
                   .job = {.run = poll_run, .done = poll_done});
}

void file_watch_start(struct file_watch *watch, struct file_set *files, int64_t max_age_ms)
{
    bytes_free(&watch->files.paths);
    watch->files = *files;
    watch->previous_digest = files->digest;
    watch->deadline_ms = max_age_ms > 0 ? env_now_ms(watch->env) + max_age_ms : INT64_MAX;
    *files = (struct file_set){0};
    if (!watch->is_polling && (watch->files.paths.size > 0 || max_age_ms > 0)) {
        env_timer_after(watch->env, &watch->timer, POLL_INTERVAL_MS);
    }
}

void file_watch_free(struct file_watch *watch)
{
    ASSERT(!watch->is_polling);
    env_timer_cancel(watch->env, &watch->timer);
    env_queue_close(watch->env, watch->queue);
    bytes_free(&watch->files.paths);
    mem_free(watch);
}
