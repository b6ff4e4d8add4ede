#include "broker/env/env.h"

enum { LONGEST_WAIT_MS = 86400000 }; /* an idle loop wakes up once a day */

int64_t env_now_ms(const struct env *env)
{
    return env->now_ms;
}

int64_t env_thread_cpu_us(const struct env *env)
{
    return env->thread_cpu_us != NULL ? env->thread_cpu_us() : 0;
}

int64_t env_stopwatch_us(const struct env *env)
{
    return env->stopwatch_us != NULL ? env->stopwatch_us() : env->callback_start_us;
}

int64_t env_wall_ms(const struct env *env)
{
    return env->wall_ms;
}

uint64_t env_random(struct env *env)
{
    return env->ops->random(env);
}

void env_random_bytes(struct env *env, uint8_t *to, size_t size)
{
    uint64_t word = 0;
    for (size_t i = 0; i < size; i++) {
        word = i % sizeof word == 0 ? env_random(env) : word >> 8;
        to[i] = (uint8_t)word;
    }
}

struct uuid env_random_uuid(struct env *env)
{
    for (;;) {
        uint64_t high = env_random(env);
        struct uuid u = uuid_from_random(high, env_random(env));
        if (UUID_TEXT(&u)[0] != '-') {
            return u;
        }
    }
}

/* Segments get half of a small limit and a quarter of a large one. A segment can be closed and
 * reopened when descriptors are scarce, whereas a connection cannot. */
int env_segment_files_max(const struct env *env)
{
    enum { SMALL_LIMIT = 4096 };
    int files = env->open_files_max;
    return (files < SMALL_LIMIT ? files : SMALL_LIMIT) / 4 + files / 4;
}

int env_conns_max(const struct env *env)
{
    enum { WORKER_FILES = 16, CONNS_MIN = 4 };
    int files = env->open_files_max;
    int left = files - env_segment_files_max(env) - files / 16 - WORKER_FILES;
    return files == 0 ? 0 : left > CONNS_MIN ? left : CONNS_MIN;
}

int env_conn_count(const struct env *env)
{
    return env->conn_count;
}

bool env_can_sync_all(const struct env *env)
{
    return env->can_sync_all;
}

const struct logger *env_logger(const struct env *env)
{
    return env->logger;
}

void env_set_log_level(struct env *env, enum logger_level level)
{
    if (env->logger != NULL) {
        env->logger->level = level;
    }
}

void env_timer_set(struct env *env, struct env_timer *timer, int64_t due_ms)
{
    ASSERT(timer->fire != NULL);
    env_timer_cancel(env, timer);
    heap_push(&env->timers, &timer->node, due_ms);
}

void env_timer_after(struct env *env, struct env_timer *timer, int64_t delay_ms)
{
    env_timer_set(env, timer, env_deadline_ms(env_now_ms(env), delay_ms));
}

void env_timer_cancel(struct env *env, struct env_timer *timer)
{
    if (heap_node_linked(&timer->node)) {
        heap_remove(&env->timers, &timer->node);
    }
}

bool env_timer_armed(const struct env_timer *timer)
{
    return heap_node_linked(&timer->node);
}

void env_post_init(struct env_post *post, void (*run)(struct env_post *post))
{
    list_init(&post->node);
    post->run = run;
}

void env_post(struct env *env, struct env_post *post)
{
    ASSERT(post->run != NULL);
    if (list_empty(&post->node)) {
        list_push(&env->posts, &post->node);
    }
}

void env_post_cancel(struct env *env UNUSED, struct env_post *post)
{
    list_remove(&post->node);
}

void env_init(struct env *env, const struct env_ops *ops, struct logger *logger)
{
    *env = (struct env){.ops = ops, .logger = logger};
    list_init(&env->posts);
}

int64_t env_wait_ms(const struct env *env)
{
    if (!list_empty(&env->posts)) {
        return 0;
    }
    const struct heap_node *first = heap_first(&env->timers);
    if (first == NULL) {
        return -1;
    }
    int64_t wait_ms = first->key > env->now_ms ? first->key - env->now_ms : 0;
    return wait_ms < LONGEST_WAIT_MS ? wait_ms : LONGEST_WAIT_MS;
}

void env_run_due(struct env *env)
{
    /* Timers and callbacks that are scheduled while this function runs wait for the next event-loop
     * iteration, so that they cannot starve I/O. */
    struct list ready;
    list_init(&ready);
    list_splice(&ready, &env->posts);
    struct list *node;
    while ((node = list_pop(&ready)) != NULL) {
        struct env_post *post = CONTAINER_OF(node, struct env_post, node);
        post->run(post);
    }
    uint64_t horizon = env->timers.pushes;
    struct heap_node *first;
    while ((first = heap_first(&env->timers)) != NULL && first->key <= env->now_ms &&
           first->order < horizon) {
        struct env_timer *timer = CONTAINER_OF(first, struct env_timer, node);
        heap_remove(&env->timers, first);
        timer->fire(timer);
    }
}

void env_fini(struct env *env)
{
    while (heap_first(&env->timers) != NULL) {
        heap_remove(&env->timers, heap_first(&env->timers));
    }
    heap_free(&env->timers);
    while (list_pop(&env->posts) != NULL) {
    }
}

struct env_queue *env_queue_open(struct env *env, enum env_worker worker)
{
    return env_disk_queue_open(env, worker, NULL);
}

struct env_queue *env_disk_queue_open(struct env *env, enum env_worker worker, const char *dir_path)
{
    ASSERT(worker < ENV_WORKERS);
    return env->ops->queue_open(env, worker, worker == ENV_WORKER_META ? NULL : dir_path);
}

void env_disk_set_threads(struct env *env, enum env_worker worker, const char *dir_path,
                          int threads)
{
    ASSERT(worker < ENV_WORKERS && threads >= 0);
    if (env->ops->set_threads != NULL) {
        env->ops->set_threads(env, worker, dir_path, threads);
    }
}

void env_set_threads(struct env *env, enum env_worker worker, int threads)
{
    env_disk_set_threads(env, worker, NULL, threads);
}

void env_queue_close(struct env *env, struct env_queue *queue)
{
    if (queue != NULL) {
        env->ops->queue_close(env, queue);
    }
}

static void submit_job(struct env *env, struct env_queue *queue, struct env_job *job, bool is_short)
{
    ASSERT(queue != NULL && job->run != NULL && job->done != NULL);
    job->queue = queue;
    job->env = env;
    job->is_short = is_short;
    env->ops->job_submit(env, queue, job);
}

void env_job_submit(struct env *env, struct env_queue *queue, struct env_job *job)
{
    submit_job(env, queue, job, false);
}

void env_job_submit_short(struct env *env, struct env_queue *queue, struct env_job *job)
{
    submit_job(env, queue, job, true);
}

enum err env_listen(struct env *env, struct env_listener *listener, const char *host, uint16_t port,
                    struct err_text *text)
{
    ASSERT(listener->events != NULL && listener->accepted != NULL);
    ASSERT(listener->max_frame_bytes > 0);
    return env->ops->listen(env, listener, host, port, text);
}

void env_unlisten(struct env *env, struct env_listener *listener)
{
    env->ops->unlisten(env, listener);
}

env_conn env_connect(struct env *env, const char *host, uint16_t port, uint32_t max_frame_bytes,
                     const struct env_conn_events *events, void *ctx)
{
    ASSERT(events != NULL && max_frame_bytes > 0);
    return env->ops->connect(env, host, port, max_frame_bytes, events, ctx);
}

bool env_file_stayed_cached(const struct env *env, const struct env_file *file, int64_t at,
                            size_t size, int64_t since_ms)
{
    ASSERT(at >= 0 && size > 0);
    return env->ops->file_stayed_cached(file, at, size, since_ms);
}

bool env_file_stayed_watched(const struct env *env, const struct env_file *file, int64_t at,
                             size_t size, int64_t since_ms)
{
    ASSERT(at >= 0 && size > 0);
    return env->ops->file_stayed_watched(file, at, size, since_ms);
}

void env_send(struct env *env, env_conn conn, const struct env_send_part *pieces, int count)
{
    ASSERT(count >= 0);
    env->ops->send(env, conn, pieces, count);
}

struct env_partial_frame env_partial_frame_of(const struct buf *received, uint32_t size)
{
    struct env_partial_frame progress = {.size = size, .received = (uint32_t)received->size};
    for (size_t i = 0; i < sizeof progress.head && i < received->size; i++) {
        progress.head[i] = received->data[i];
    }
    return progress;
}

size_t env_conn_queued(const struct env *env, env_conn conn)
{
    return env->ops->conn_queued(env, conn);
}

void env_conn_pause(struct env *env, env_conn conn, bool paused)
{
    env->ops->conn_pause(env, conn, paused);
}

void env_conn_set_max_frame(struct env *env, env_conn conn, uint32_t max_frame_bytes)
{
    ASSERT(max_frame_bytes > 0 && max_frame_bytes <= INT32_MAX);
    env->ops->conn_set_max_frame(env, conn, max_frame_bytes);
}

void env_close(struct env *env, env_conn conn, bool flush_first)
{
    env->ops->close(env, conn, flush_first);
}

void env_half_close(struct env *env, env_conn conn)
{
    env->ops->half_close(env, conn);
}

void env_reset(struct env *env, env_conn conn)
{
    env->ops->reset(env, conn);
}

void env_reset_when_idle(struct env *env, env_conn conn)
{
    env->ops->reset_when_idle(env, conn);
}

struct env_file *env_file_ref(struct env_file *file)
{
    uint32_t before = atomic_fetch_add_explicit(&file->refs, 1, memory_order_relaxed);
    ASSERT(before > 0);
    return file;
}

bool env_file_shared(const struct env_file *file)
{
    return atomic_load_explicit(&file->refs, memory_order_acquire) > 1;
}

void env_file_unref(struct env_file *file)
{
    if (file == NULL) {
        return;
    }
    uint32_t before = atomic_fetch_sub_explicit(&file->refs, 1, memory_order_acq_rel);
    ASSERT(before > 0);
    if (before == 1) {
        file->close(file);
    }
}
