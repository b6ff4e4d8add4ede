/* Worker thread pools.
 *
 * Each job belongs to a serial queue, which runs one job at a time. A pool's threads serve the
 * ready queues round-robin. A completed job is added to the shared done list before its queue runs
 * the next job, so completions stay in order. Adding to an empty done list wakes the event loop.
 *
 * The event loop frees a queue once it is closed and its last completion has been delivered. This
 * is safe because a worker does not touch the queue after adding the job to the done list.
 *
 * Lock order: the pool's lock, then done_lock. */
#include <signal.h>
#include <string.h>
#include <unistd.h>

#include "broker/os/os_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum { STACK_BYTES = 512 * 1024 };

struct env_queue {
    struct list node; /* Entry in the pool's list of ready queues. */
    struct list jobs; /* Waiting jobs. The pool's lock guards this list and `running`. */
    bool running;
    struct os_thread_pool *pool;
    /* The number of submitted jobs whose `done` callback has not run. Only the event-loop thread
     * accesses this field and `closed`. */
    size_t outstanding;
    bool closed;
};

static const struct {
    const char *name;
    unsigned size; /* The number of threads, or 0 for one per CPU. */
} pool_specs[OS_POOLS] = {
    [ENV_WORKER_META] = {"bnb-meta", 1},     [ENV_WORKER_APPEND] = {"bnb-append", 2},
    [ENV_WORKER_COMMIT] = {"bnb-commit", 2}, [ENV_WORKER_READ] = {"bnb-read", 2},
    [ENV_WORKER_BULK] = {"bnb-bulk", 0},     [ENV_WORKER_CPU] = {"bnb-cpu", 0},
    [OS_POOL_TLS] = {"bnb-tls", 0},          [ENV_WORKER_HTTP] = {"bnb-http", 2},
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

static void wake_loop(const struct os *os)
{
    const uint64_t one = 1;
    ssize_t size = write(os->finished_fd, &one, sizeof one);
    ASSERT(size == sizeof one);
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
    pthread_mutex_unlock(&pool->lock);

    job->run(job, &pool->os->fs);

    pthread_mutex_lock(&pool->lock);
    queue->running = false;
    if (!list_empty(&queue->jobs)) {
        list_push(&pool->ready_queues, &queue->node);
    }
    if (push_completed(pool->os, job)) {
        /* Unlock first, so that the woken loop can submit another job without blocking. */
        pthread_mutex_unlock(&pool->lock);
        wake_loop(pool->os);
        pthread_mutex_lock(&pool->lock);
    }
}

static void *worker_main(void *arg)
{
    struct os_thread_pool *pool = arg;
    pthread_mutex_lock(&pool->lock);
    for (;;) {
        while (list_empty(&pool->ready_queues) && !pool->stopping) {
            pool->idle_count++;
            pthread_cond_wait(&pool->work, &pool->lock);
            pool->idle_count--;
            pool->signalled_count -= pool->signalled_count > 0;
        }
        if (list_empty(&pool->ready_queues)) {
            break;
        }
        run_one(pool);
    }
    pthread_mutex_unlock(&pool->lock);
    return NULL;
}

/* Starts a worker with all signals blocked, because the event loop handles signals. */
static int start_thread(struct os_thread_pool *pool)
{
    sigset_t all;
    sigset_t before;
    pthread_attr_t attr;
    sigfillset(&all);
    pthread_attr_init(&attr);
    pthread_attr_setstacksize(&attr, STACK_BYTES);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&pool->threads[pool->started], &attr, worker_main, pool);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    pthread_attr_destroy(&attr);
    if (rc == 0) {
        pthread_setname_np(pool->threads[pool->started], pool->name);
        pool->started++;
    } else {
        logger_warn(pool->os->env.logger, "cannot start thread %s: %s", pool->name, strerror(rc));
    }
    return rc;
}

struct env_queue *os_queue_open(struct env *env, enum env_worker worker)
{
    return os_pool_queue_open(&((struct os *)env)->pools[worker]);
}

struct env_queue *os_pool_queue_open(struct os_thread_pool *pool)
{
    struct env_queue *queue = mem_zalloc(sizeof *queue);
    list_init(&queue->node);
    list_init(&queue->jobs);
    queue->pool = pool;
    return queue;
}

void os_queue_close(struct env *env, struct env_queue *queue)
{
    (void)env;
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
    pthread_mutex_unlock(&pool->lock);

    if (has_work && has_idle_thread) {
        /* Signal after unlocking, so that the woken thread does not block. Signal even if a wakeup
         * is pending, because some C libraries can lose one. */
        pthread_cond_signal(&pool->work);
    }
    if (has_work && !enough && pool->started < pool->size && start_thread(pool) != 0 &&
        pool->started == 0) {
        /* No worker thread could be started, so run the jobs on the event loop. */
        pthread_mutex_lock(&pool->lock);
        while (!list_empty(&pool->ready_queues)) {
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
    os->outstanding++;
    queue->outstanding++;

    pthread_mutex_lock(&pool->lock);
    list_push(&queue->jobs, &job->node);
    if (!queue->running && list_empty(&queue->node)) {
        list_push(&pool->ready_queues, &queue->node);
    }
    pthread_mutex_unlock(&pool->lock);
    if (!os->defers_wakeups) {
        wake_worker(pool);
    } else if (pool->deferred_wakeups < pool->size) {
        pool->deferred_wakeups++;
    }
}

void os_workers_defer_wakeups(struct os *os)
{
    os->defers_wakeups = true;
}

void os_workers_wake(struct os *os)
{
    os->defers_wakeups = false;
    for (int i = 0; i < OS_POOLS; i++) {
        for (; os->pools[i].deferred_wakeups > 0; os->pools[i].deferred_wakeups--) {
            wake_worker(&os->pools[i]);
        }
    }
}

void os_workers_deliver(struct os *os)
{
    struct list batch;
    list_init(&batch);
    pthread_mutex_lock(&os->done_lock);
    list_splice(&batch, &os->done);
    pthread_mutex_unlock(&os->done_lock);
    struct list *node;
    while ((node = list_pop(&batch)) != NULL) {
        struct env_job *job = CONTAINER_OF(node, struct env_job, node);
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
}

/* Returns one thread per CPU, up to OS_THREADS_MAX, because log recovery is limited by checksum
 * computation. The minimum is two threads, to keep the disk busy. */
static unsigned default_pool_size(void)
{
    unsigned processors = uv_available_parallelism();
    return processors < 2 ? 2 : processors > OS_THREADS_MAX ? OS_THREADS_MAX : processors;
}

void os_workers_init(struct os *os)
{
    pthread_mutex_init(&os->done_lock, NULL);
    list_init(&os->done);
    for (int i = 0; i < OS_POOLS; i++) {
        struct os_thread_pool *pool = &os->pools[i];
        pool->os = os;
        pool->name = pool_specs[i].name;
        pool->size = pool_specs[i].size > 0 ? pool_specs[i].size : default_pool_size();
        ASSERT(pool->size >= 1 && pool->size <= OS_THREADS_MAX);
        pthread_mutex_init(&pool->lock, NULL);
        pthread_cond_init(&pool->work, NULL);
        list_init(&pool->ready_queues);
    }
}

void os_workers_end(struct os *os)
{
    ASSERT(os->outstanding == 0);
    for (int i = 0; i < OS_POOLS; i++) {
        struct os_thread_pool *pool = &os->pools[i];
        pthread_mutex_lock(&pool->lock);
        pool->stopping = true;
        pthread_cond_broadcast(&pool->work);
        pthread_mutex_unlock(&pool->lock);
        for (unsigned t = 0; t < pool->started; t++) {
            pthread_join(pool->threads[t], NULL);
        }
        ASSERT(list_empty(&pool->ready_queues));
        pthread_mutex_destroy(&pool->lock);
        pthread_cond_destroy(&pool->work);
    }
    pthread_mutex_destroy(&os->done_lock);
}
