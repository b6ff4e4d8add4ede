/* Simulated worker pools and serial job queues.
 *
 * A job starts when its queue is idle and its pool has a free thread. It then runs on a fiber as a
 * sim_task, whose single event is reused for the start, each file operation and the completion. */
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "tests/sim/env/sim_internal.h"

static void start_fire(struct sim_event *event);

void sim_jobs_init(struct sim_node *node)
{
    list_init(&node->queues);
    list_init(&node->tasks);
    list_init(&node->pools);
    node->worker_threads = 2;
}

static struct sim_pool *find_or_add_pool(struct sim_node *node, enum env_worker worker,
                                         const char *dir_path)
{
    LIST_FOREACH(all, &node->pools) {
        struct sim_pool *pool = CONTAINER_OF(all, struct sim_pool, all);
        if (pool->worker == worker &&
            (pool->dir_path == NULL || dir_path == NULL ? pool->dir_path == dir_path
                                                        : strcmp(pool->dir_path, dir_path) == 0)) {
            return pool;
        }
    }
    struct sim_pool *pool = mem_zalloc(sizeof *pool);
    pool->worker = worker;
    pool->dir_path = dir_path != NULL ? mem_strdup(dir_path) : NULL;
    pool->start = (struct sim_event){.node = node, .fire = start_fire};
    list_init(&pool->ready);
    list_push(&node->pools, &pool->all);
    return pool;
}

struct env_queue *sim_queue_open(struct env *env, enum env_worker worker, const char *dir_path)
{
    struct sim_node *node = sim_node_of(env);
    struct env_queue *queue = mem_zalloc(sizeof *queue);
    queue->pool = find_or_add_pool(node, worker, dir_path);
    list_init(&queue->ready);
    list_init(&queue->jobs);
    list_push(&node->queues, &queue->all);
    return queue;
}

static void queue_free(struct env_queue *queue)
{
    ASSERT(list_empty(&queue->jobs) && list_empty(&queue->ready));
    list_remove(&queue->all);
    mem_free(queue);
}

void sim_queue_close(struct env *env, struct env_queue *queue)
{
    struct sim_node *node = sim_node_of(env);
    if (!node->up) {
        return; /* The node has crashed; sim_node_restart will free its queues. */
    }
    ASSERT(!queue->closed);
    queue->closed = true;
    if (queue->unfinished == 0 && list_empty(&queue->jobs)) {
        queue_free(queue);
    }
}

static void look_for_work(struct sim_node *node, struct sim_pool *pool)
{
    if (!list_empty(&pool->ready) && pool->running < node->worker_threads &&
        !heap_node_linked(&pool->start.heap)) {
        sim_schedule(node->sim, &pool->start, node->sim->now_us + sim_between(node->sim, 1, 60));
    }
}

static void queue_ready(struct sim_node *node, struct env_queue *queue)
{
    if (!queue->running && !list_empty(&queue->jobs) && list_empty(&queue->ready)) {
        list_push(&queue->pool->ready, &queue->ready);
        look_for_work(node, queue->pool);
    }
}

void sim_job_submit(struct env *env, struct env_queue *queue, struct env_job *job)
{
    struct sim_node *node = sim_node_of(env);
    if (!node->up) {
        list_init(&job->node);
        return;
    }
    ASSERT(!queue->closed);
    list_push(&queue->jobs, &job->node);
    queue_ready(node, queue);
}

static void task_free(struct sim_task *task)
{
    struct sim *sim = task->node->sim;
    sim_unschedule(sim, &task->event);
    *MEM_PUSH(sim->fibers, sim->fiber_count, sim->fiber_capacity) = task->fiber;
    list_remove(&task->all);
    mem_free(task);
}

/* Calls the job's `done` on the event loop. The queue's next job may already have started. */
static void done_fire(struct sim_event *event)
{
    struct sim_task *task = CONTAINER_OF(event, struct sim_task, event);
    struct sim_node *node = task->node;
    struct env_queue *queue = task->queue;
    struct env_job *job = task->job;
    sim_record(node->sim, node, "done", NULL, (int64_t)queue->pool->worker, 0);
    task_free(task);
    job->done(job);
    queue->unfinished--;
    if (queue->closed && queue->unfinished == 0 && list_empty(&queue->jobs)) {
        queue_free(queue);
    }
}

static void run_ended(struct sim_task *task)
{
    struct sim_node *node = task->node;
    struct env_queue *queue = task->queue;
    int64_t done_us = node->sim->now_us + sim_between(node->sim, 1, 60);
    queue->last_done_us = done_us > queue->last_done_us ? done_us : queue->last_done_us;
    task->event.fire = done_fire;
    sim_schedule(node->sim, &task->event, queue->last_done_us);
    queue->running = false;
    queue_ready(node, queue);
    queue->pool->running--;
    look_for_work(node, queue->pool);
}

static void op_fire(struct sim_event *event)
{
    struct sim_task *task = CONTAINER_OF(event, struct sim_task, event);
    if (sim_fiber_resume(task->fiber)) {
        run_ended(task);
    }
}

static void run_job(void *arg)
{
    struct sim_task *task = arg;
    task->job->run(task->job, &task->fs);
}

static void begin_fire(struct sim_event *event)
{
    struct sim_task *task = CONTAINER_OF(event, struct sim_task, event);
    task->event.fire = op_fire;
    if (sim_fiber_start(task->fiber, run_job, task)) {
        run_ended(task);
    }
}

static struct sim_fiber *take_fiber(struct sim *sim)
{
    return sim->fiber_count > 0 ? sim->fibers[--sim->fiber_count] : sim_fiber_new();
}

static void start_fire(struct sim_event *event)
{
    struct sim_pool *pool = CONTAINER_OF(event, struct sim_pool, start);
    struct sim_node *node = event->node;
    struct list *first = list_pop(&pool->ready);
    if (first == NULL || pool->running >= node->worker_threads) {
        return;
    }
    struct env_queue *queue = CONTAINER_OF(first, struct env_queue, ready);
    struct list *job = list_pop(&queue->jobs);
    ASSERT(job != NULL && !queue->running);
    queue->running = true;
    queue->unfinished++;
    pool->running++;
    struct sim_task *task = mem_zalloc(sizeof *task);
    *task = (struct sim_task){
        .fs = {.ops = &sim_fs_ops},
        .progress = {.dir_path = pool->dir_path, .worker = pool->worker},
        .node = node,
        .queue = queue,
        .job = CONTAINER_OF(job, struct env_job, node),
        .fiber = take_fiber(node->sim),
        .event = {.node = node, .fire = begin_fire},
    };
    list_push(&node->tasks, &task->all);
    sim_record(node->sim, node, "job", NULL, (int64_t)pool->worker, 0);
    sim_schedule(node->sim, &task->event, node->sim->now_us);
    look_for_work(node, pool);
}

void sim_each_running_job(struct env *env, void (*each)(void *ctx, struct running_job *job),
                          void *ctx)
{
    LIST_FOREACH(all, &sim_node_of(env)->tasks) {
        each(ctx, &CONTAINER_OF(all, struct sim_task, all)->progress);
    }
}

bool sim_task_wait(struct sim_task *task, int64_t delay_us)
{
    if (task->cancelled) {
        task->cancelled_ops++;
        /* After a crash, every file operation fails. Detect a job that retries forever. */
        ASSERT(task->cancelled_ops < 1000000);
        return false;
    }
    sim_schedule(task->node->sim, &task->event, task->node->sim->now_us + delay_us);
    sim_fiber_suspend(task->fiber);
    return !task->cancelled;
}

void sim_task_crash(struct sim_task *task)
{
    task->node->crash_now = true;
    sim_fiber_suspend(task->fiber);
    ASSERT(task->cancelled);
}

static void tear_write(struct sim_task *task)
{
    struct sim *sim = task->node->sim;
    int64_t at = task->write_at;
    if (task->writing == NULL || sim_chance(sim, 2)) {
        return;
    }
    for (int i = 0; i < task->iov_count; i++) {
        int64_t size = (int64_t)task->iov[i].size;
        int64_t part = sim_between(sim, 0, size);
        sim_inode_write(task->writing, task->iov[i].data, part, at);
        if (part < size) {
            return;
        }
        at += size;
    }
}

void sim_jobs_crash(struct sim_node *node)
{
    struct list *item;
    LIST_FOREACH(torn, &node->tasks) {
        tear_write(CONTAINER_OF(torn, struct sim_task, all));
    }
    while ((item = list_pop(&node->tasks)) != NULL) {
        struct sim_task *task = CONTAINER_OF(item, struct sim_task, all);
        task->cancelled = true;
        if (task->event.fire == op_fire) {
            bool ended = sim_fiber_resume(task->fiber);
            ASSERT(ended);
        }
        list_init(&task->job->node);
        task_free(task);
    }
    LIST_FOREACH(all, &node->pools) {
        struct sim_pool *pool = CONTAINER_OF(all, struct sim_pool, all);
        pool->running = 0;
        sim_unschedule(node->sim, &pool->start);
        while (list_pop(&pool->ready) != NULL) {
        }
    }
    LIST_FOREACH(all, &node->queues) {
        struct env_queue *queue = CONTAINER_OF(all, struct env_queue, all);
        while (list_pop(&queue->jobs) != NULL) {
        }
    }
}

void sim_jobs_free_queues(struct sim_node *node)
{
    ASSERT(list_empty(&node->tasks));
    LIST_FOREACH(all, &node->queues) {
        queue_free(CONTAINER_OF(all, struct env_queue, all));
    }
    LIST_FOREACH(all, &node->pools) {
        struct sim_pool *pool = CONTAINER_OF(all, struct sim_pool, all);
        list_remove(all);
        mem_free(pool->dir_path);
        mem_free(pool);
    }
}

void sim_worker_threads(struct sim_node *node, int threads)
{
    ASSERT(threads > 0);
    node->worker_threads = threads;
}
