/* Worker thread pools. Each log directory has its own, and their threads start on demand.
 * Threads that a whole interval of os_workers_trim() has not needed exit.
 *
 * Each job belongs to a serial queue, which runs one job at a time. A pool's threads serve the
 * ready queues round-robin. A completed job is added to the shared done list before its queue runs
 * the next job, so completions stay in order. Adding to an empty done list wakes the event loop.
 *
 * The event loop frees a queue once it is closed and its last completion has been delivered. This
 * is safe because a worker does not touch the queue after adding the job to the done list.
 *
 * Lock order: the pool's lock, then done_lock. */
#include <unistd.h>

#include "broker/env/disk_stall.h"
#include "broker/os/os_internal.h"

enum {
    MEAN_JOBS = 8, /* A queue's mean run time follows roughly this many recent jobs. */
    /* A job counts for at most this multiple of inline_max_us. One stall therefore does not move a
     * fast queue to its thread, but three in a row do. */
    SAMPLE_MAX_FACTOR = 4
};

struct os_disk {
    struct list node;
    char *path; /* The log directory. */
    struct os_thread_pool pools[ENV_WORKERS];
};

struct env_queue {
    struct list node; /* Entry in the pool's list of ready queues. */
    struct list jobs; /* Waiting jobs. The pool's lock guards this list and `running`. */
    bool running;
    struct os_thread_pool *pool;
    /* The number of submitted jobs whose `done` callback has not run. Only the event-loop thread
     * accesses this field and the next two. */
    size_t outstanding;
    bool closed;
    bool has_short_job;
    int64_t mean_run_us; /* Updated by the thread that runs a short job. */
};

struct job_run {
    struct list node; /* Entry in os->running. */
    struct running_job job;
};

static _Thread_local struct job_run *current_run;

/* libcurl's socket pair and two connections, and a file. */
enum { STORE_DESCRIPTORS = 5 };

static const struct {
    const char *name;
    unsigned size; /* The default number of threads, or 0 for one per CPU. */
    int64_t inline_max_us;
    int niceness;    /* Added to the threads' nice value. */
    int descriptors; /* What each thread keeps open, and so takes from the connections' share. */
} pool_specs[OS_POOLS] = {
    [ENV_WORKER_META] = {"meta", 1, 0, 0, 0},
    /* A write needs the CPU on any thread. A sync mostly waits, so its limit is lower. */
    [ENV_WORKER_APPEND] = {"append", 0, 2000, 0, 0},
    [ENV_WORKER_COMMIT] = {"commit", 16, 700, 0, 0},
    [ENV_WORKER_READ] = {"read", 16, 0, 0, 0},
    [ENV_WORKER_BULK] = {"bulk", 0, 0, 0, 0},
    [ENV_WORKER_CPU] = {"cpu", 0, 0, 0, 0},
    [ENV_WORKER_HTTP] = {"http", 2, 0, 0, 0},
    [ENV_WORKER_LIFECYCLE] = {"logs", 2, 0, 0, 0},
    /* One client can keep these threads busy, so they give way to the event loop and the disks. */
    [ENV_WORKER_CLIENT] = {"client", 0, 0, 10, 0},
    [ENV_WORKER_JOURNAL] = {"wal", 1, 700, 0, 0},
    [ENV_WORKER_CACHED_READ] = {"cached", 0, 0, 0, 0},
    [ENV_WORKER_CLEANER] = {"clean", 1, 0, 0, 0},
    /* Checksums and TLS for old data also give way. The settings give these pools their sizes. */
    [ENV_WORKER_REMOTE_COPY] = {"upload", 0, 0, 10, STORE_DESCRIPTORS},
    [ENV_WORKER_REMOTE_READ] = {"remote", 0, 0, 5, STORE_DESCRIPTORS},
    [ENV_WORKER_REMOTE_DELETE] = {"expire", 0, 0, 5, STORE_DESCRIPTORS},
    [OS_POOL_TLS] = {"tls", 0, 0, 0, 0},
};

/* Adds a job to the done list. Returns true if the event loop must be woken. */
static bool push_completed(struct os *os, struct env_job *job)
{
    pthread_mutex_lock(&os->done_lock);
    bool first = list_empty(&os->done);
    list_push(&os->done, &job->node);
    pthread_mutex_unlock(&os->done_lock);
    return first;
}

void os_wake_loop(const struct os *os)
{
    const uint64_t one = 1;
    ssize_t size = write(os->finished_fd, &one, sizeof one);
    ASSERT(size == sizeof one);
}

struct running_job *os_running_job(UNUSED struct env_fs *fs)
{
    return current_run != NULL ? &current_run->job : NULL;
}

void os_each_running_job(struct env *env, void (*each)(void *ctx, struct running_job *job),
                         void *ctx)
{
    struct os *os = (struct os *)env;
    pthread_mutex_lock(&os->running_lock);
    LIST_FOREACH(node, &os->running) {
        each(ctx, &CONTAINER_OF(node, struct job_run, node)->job);
    }
    pthread_mutex_unlock(&os->running_lock);
}

static void run_tracked(struct os *os, struct env_job *job)
{
    const struct os_thread_pool *pool = job->queue->pool;
    struct job_run run = {.job = {.dir_path = pool->dir_path, .worker = pool->worker}};
    list_init(&run.node);
    pthread_mutex_lock(&os->running_lock);
    list_push(&os->running, &run.node);
    pthread_mutex_unlock(&os->running_lock);
    current_run = &run;
    job->run(job, &os->fs);
    current_run = NULL;
    pthread_mutex_lock(&os->running_lock);
    list_remove(&run.node);
    pthread_mutex_unlock(&os->running_lock);
}

void os_job_run(struct os *os, struct env_job *job)
{
    int64_t start_us = job->is_short ? os_monotonic_us() : 0;
    run_tracked(os, job);
    if (job->is_short) {
        int64_t run_us = os_monotonic_us() - start_us;
        int64_t max_us = SAMPLE_MAX_FACTOR * job->queue->pool->inline_max_us;
        run_us = run_us < max_us ? run_us : max_us;
        job->queue->mean_run_us += (run_us - job->queue->mean_run_us) / MEAN_JOBS;
    }
}

static bool can_start_job(const struct os_thread_pool *pool)
{
    return !list_empty(&pool->ready_queues) && pool->running_count < pool->size;
}

/* Runs the next job of the first ready queue. The caller holds pool->lock, which is released while
 * the job runs. */
static void run_one(struct os_thread_pool *pool)
{
    struct list *first = list_pop(&pool->ready_queues);
    ASSERT(first != NULL);
    struct env_queue *queue = CONTAINER_OF(first, struct env_queue, node);
    ASSERT(!queue->running && !list_empty(&queue->jobs));
    struct list *node = list_pop(&queue->jobs);
    struct env_job *job = CONTAINER_OF(node, struct env_job, node);
    queue->running = true;
    pool->running_count++;
    pool->peak_count = MAX(pool->peak_count, pool->running_count);
    pthread_mutex_unlock(&pool->lock);

    os_job_run(pool->os, job);

    pthread_mutex_lock(&pool->lock);
    queue->running = false;
    pool->running_count--;
    if (!list_empty(&queue->jobs)) {
        list_push(&pool->ready_queues, &queue->node);
    }
    if (push_completed(pool->os, job)) {
        /* Unlock first, so that the woken loop can submit another job without blocking. */
        pthread_mutex_unlock(&pool->lock);
        os_wake_loop(pool->os);
        pthread_mutex_lock(&pool->lock);
    }
}

static void *worker_main(void *arg)
{
    struct os_thread_pool *pool = arg;
    errno = 0;
    /* On Linux, the nice value belongs to the thread. */
    if (pool->niceness != 0 && nice(pool->niceness) == -1 && errno != 0) {
        logger_warn(pool->os->env.logger,
                    "cannot lower the priority of thread %s: %s; its work can delay other clients",
                    pool->name, strerror(errno));
    }
    pthread_mutex_lock(&pool->lock);
    for (;;) {
        while (!can_start_job(pool) && !pool->stopping && pool->surplus_count == 0) {
            pool->idle_count++;
            pthread_cond_wait(&pool->work, &pool->lock);
            pool->idle_count--;
            pool->signalled_count -= pool->signalled_count > 0;
        }
        if (!can_start_job(pool)) {
            break;
        }
        run_one(pool);
    }
    pool->surplus_count -= pool->surplus_count > 0;
    pool->live_count--;
    ASSERT(pool->live_count > 0 || pool->stopping);
    pthread_mutex_unlock(&pool->lock);
    os_http_close_connections();
    return NULL;
}

static int start_thread(struct os_thread_pool *pool)
{
    pthread_t thread;
    int rc = os_start_thread(&thread, pool->name, worker_main, pool);
    if (rc == 0) {
        *MEM_PUSH(pool->threads, pool->thread_count, pool->thread_capacity) = thread;
        if (pool_specs[pool->worker].descriptors > 0) {
            pool->os->env.conn_count += pool_specs[pool->worker].descriptors;
        }
    } else {
        logger_warn(pool->os->env.logger, "cannot start thread %s: %s", pool->name, strerror(rc));
    }
    return rc;
}

struct env_queue *os_pool_queue_open(struct os_thread_pool *pool)
{
    struct env_queue *queue = mem_zalloc(sizeof *queue);
    list_init(&queue->node);
    list_init(&queue->jobs);
    queue->pool = pool;
    return queue;
}

void os_queue_close(UNUSED struct env *env, struct env_queue *queue)
{
    ASSERT(!queue->closed);
    queue->closed = true;
    if (queue->outstanding == 0) {
        mem_free(queue);
    }
}

/* Wakes or starts one thread, if a job is ready to run. */
static void wake_worker(struct os_thread_pool *pool)
{
    pthread_mutex_lock(&pool->lock);
    bool has_work = !list_empty(&pool->ready_queues);
    bool has_idle_thread = pool->idle_count > 0;
    bool enough = pool->idle_count > pool->signalled_count;
    pool->signalled_count += has_work && enough;
    bool grows = has_work && !enough && pool->live_count < pool->size;
    pool->live_count += grows;
    pthread_mutex_unlock(&pool->lock);

    if (has_work && has_idle_thread) {
        /* Signal after unlocking, so that the woken thread does not block. Signal even if a wakeup
         * is pending, because some C libraries can lose one. */
        pthread_cond_signal(&pool->work);
    }
    if (grows && start_thread(pool) != 0) {
        pthread_mutex_lock(&pool->lock);
        pool->live_count--;
        /* If the pool has no thread at all, the event loop runs the jobs. */
        while (pool->live_count == 0 && !list_empty(&pool->ready_queues)) {
            run_one(pool);
        }
        pthread_mutex_unlock(&pool->lock);
    }
}

void os_job_submit(struct env *env, struct env_queue *queue, struct env_job *job)
{
    struct os *os = (struct os *)env;
    struct os_thread_pool *pool = queue->pool;
    ASSERT(!queue->closed && !os->drained);
    ASSERT(queue->outstanding == 0 || (!job->is_short && !queue->has_short_job));
    os->outstanding++;
    queue->outstanding++;
    queue->has_short_job = job->is_short;
    if (job->is_short && queue->mean_run_us < pool->inline_max_us && os_inline_offer(os, job)) {
        return;
    }

    pthread_mutex_lock(&pool->lock);
    list_push(&queue->jobs, &job->node);
    if (!queue->running && list_empty(&queue->node)) {
        list_push(&pool->ready_queues, &queue->node);
    }
    pthread_mutex_unlock(&pool->lock);
    wake_worker(pool);
}

void os_job_complete(struct os *os, struct env_job *job)
{
    struct env_queue *queue = job->queue;
    ASSERT(os->outstanding > 0 && queue->outstanding > 0);
    os->outstanding--;
    queue->outstanding--;
    if (queue->closed && queue->outstanding == 0) {
        mem_free(queue);
    }
    os_update_clock(os);
    job->done(job);
}

void os_workers_deliver(struct os *os)
{
    struct list batch;
    list_init(&batch);
    pthread_mutex_lock(&os->done_lock);
    list_splice(&batch, &os->done);
    pthread_mutex_unlock(&os->done_lock);
    LIST_DRAIN(job, &batch, struct env_job, node) {
        os_job_complete(os, job);
    }
}

/* Returns one thread per CPU, up to OS_THREADS_MAX, because log recovery is limited by checksum
 * computation. The minimum is two threads, to keep the disk busy. */
static unsigned default_pool_size(void)
{
    unsigned processors = (unsigned)os_usable_cores();
    return processors < 2 ? 2 : processors > OS_THREADS_MAX ? OS_THREADS_MAX : processors;
}

static void pools_init(struct os *os, struct os_thread_pool *pools, int count, const char *dir_path,
                       const char *suffix)
{
    for (int i = 0; i < count; i++) {
        struct os_thread_pool *pool = &pools[i];
        pool->os = os;
        pool->dir_path = dir_path;
        pool->worker = (enum env_worker)i;
        snprintf(pool->name, sizeof pool->name, "bnb-%.6s%.5s", pool_specs[i].name, suffix);
        pool->size = pool_specs[i].size > 0 ? pool_specs[i].size : default_pool_size();
        pool->inline_max_us = pool_specs[i].inline_max_us;
        pool->niceness = pool_specs[i].niceness;
        pthread_mutex_init(&pool->lock, NULL);
        pthread_cond_init(&pool->work, NULL);
        list_init(&pool->ready_queues);
    }
}

static void pools_trim(struct os_thread_pool *pools, int count)
{
    FOR_EACH_MUTABLE(pool, pools, count) {
        for (size_t t = pool->thread_count; t-- > 0;) {
            if (pthread_tryjoin_np(pool->threads[t], NULL) == 0) {
                pool->threads[t] = pool->threads[--pool->thread_count];
            }
        }
        pthread_mutex_lock(&pool->lock);
        unsigned needed = MAX(pool->peak_count, 1U);
        pool->peak_count = pool->running_count;
        /* The object store's threads stay, because they keep their connections for reuse. */
        if (pool->live_count > needed && pool_specs[pool->worker].descriptors == 0) {
            pool->surplus_count = pool->live_count - needed;
            pthread_cond_broadcast(&pool->work);
        }
        pthread_mutex_unlock(&pool->lock);
    }
}

void os_workers_trim(struct os *os)
{
    pools_trim(os->pools, OS_POOLS);
    LIST_FOREACH_ENTRY(disk, &os->disks, struct os_disk, node) {
        pools_trim(disk->pools, ENV_WORKERS);
    }
}

static void pools_end(struct os_thread_pool *pools, int count)
{
    FOR_EACH_MUTABLE(pool, pools, count) {
        pthread_mutex_lock(&pool->lock);
        pool->stopping = true;
        pthread_cond_broadcast(&pool->work);
        pthread_mutex_unlock(&pool->lock);
        for (size_t t = 0; t < pool->thread_count; t++) {
            pthread_join(pool->threads[t], NULL);
        }
        ASSERT(list_empty(&pool->ready_queues));
        mem_free(pool->threads);
        pthread_mutex_destroy(&pool->lock);
        pthread_cond_destroy(&pool->work);
    }
}

/* Thread names end in the number of their log directory, in the order of first use. */
static struct os_disk *find_or_add_disk(struct os *os, const char *dir_path)
{
    int number = 0;
    LIST_FOREACH_ENTRY(disk, &os->disks, struct os_disk, node) {
        if (strcmp(disk->path, dir_path) == 0) {
            return disk;
        }
        number++;
    }
    char suffix[16];
    snprintf(suffix, sizeof suffix, "-%d", number);
    struct os_disk *disk = mem_zalloc(sizeof *disk);
    disk->path = mem_strdup(dir_path);
    pools_init(os, disk->pools, ENV_WORKERS, disk->path, suffix);
    list_push(&os->disks, &disk->node);
    return disk;
}

static struct os_thread_pool *find_pool(struct env *env, enum env_worker worker,
                                        const char *dir_path)
{
    struct os *os = (struct os *)env;
    return dir_path == NULL ? &os->pools[worker] : &find_or_add_disk(os, dir_path)->pools[worker];
}

struct env_queue *os_queue_open(struct env *env, enum env_worker worker, const char *dir_path)
{
    return os_pool_queue_open(find_pool(env, worker, dir_path));
}

void os_set_threads(struct env *env, enum env_worker worker, const char *dir_path, int threads)
{
    struct os_thread_pool *pool = find_pool(env, worker, dir_path);
    pthread_mutex_lock(&pool->lock);
    unsigned old_size = pool->size;
    pool->size = threads > 0 ? (unsigned)threads : default_pool_size();
    pthread_mutex_unlock(&pool->lock);
    for (unsigned i = old_size; i < pool->size; i++) {
        wake_worker(pool);
    }
}

void os_file_job_submit(struct os *os, const struct env_file *file, enum env_worker worker,
                        struct env_job *job)
{
    const char *path = os_file_path(file);
    struct os_thread_pool *pools = os->pools;
    size_t longest = 0;
    LIST_FOREACH_ENTRY(disk, &os->disks, struct os_disk, node) {
        size_t length = strlen(disk->path);
        if (length > longest && strncmp(path, disk->path, length) == 0 && path[length] == '/') {
            longest = length;
            pools = disk->pools;
        }
    }
    struct env_queue *queue = os_pool_queue_open(&pools[worker]);
    env_job_submit(&os->env, queue, job);
    env_queue_close(&os->env, queue);
}

void os_workers_init(struct os *os)
{
    pthread_mutex_init(&os->done_lock, NULL);
    list_init(&os->done);
    pthread_mutex_init(&os->running_lock, NULL);
    list_init(&os->running);
    list_init(&os->disks);
    pools_init(os, os->pools, OS_POOLS, NULL, "");
}

void os_workers_end(struct os *os)
{
    ASSERT(os->outstanding == 0);
    pools_end(os->pools, OS_POOLS);
    os_http_close_connections(); /* This thread runs the jobs if no other can be started. */
    LIST_FOREACH_ENTRY(disk, &os->disks, struct os_disk, node) {
        pools_end(disk->pools, ENV_WORKERS);
        mem_free(disk->path);
        mem_free(disk);
    }
    pthread_mutex_destroy(&os->done_lock);
    pthread_mutex_destroy(&os->running_lock);
}
