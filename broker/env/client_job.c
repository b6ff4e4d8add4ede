/* Runs clients' long computations on the ENV_WORKER_CLIENT pool (see scheduler.h).
 *
 * Happy path: a job waits in its tenant's list -> runs on a worker -> waits for a turn -> `done`.
 * The pool has at most one job of each tenant, and serves them in order of arrival.
 *
 * Failure modes: a cancelled job is released at once, unless a worker has it. Its CPU time is then
 * still charged to the client. */
#include "broker/env/client_job.h"

#include "broker/env/scheduler_internal.h"

static void release_job(struct client_job *job)
{
    struct scheduler *scheduler = job->client->tenant->scheduler;
    scheduler_cancel_turn(&job->turn);
    list_remove(&job->node);
    list_remove(&job->queue_node);
    list_remove(&job->owner_node);
    job->ops->release(job);
    scheduler_client_unref(job->client);
    mem_free(job);
    void (*drained)(void *ctx) = scheduler->drained;
    if (drained != NULL && list_empty(&scheduler->jobs)) {
        scheduler->drained = NULL;
        drained(scheduler->drained_ctx);
    }
}

static void run_on_worker(struct env_job *env_job, struct env_fs *fs UNUSED)
{
    struct client_job *job = CONTAINER_OF(env_job, struct client_job, job);
    if (!job->cancelled) {
        int64_t start_us = env_thread_cpu_us(env_job->env);
        job->ops->run(job);
        job->cpu_us = env_thread_cpu_us(env_job->env) - start_us;
    }
}

static void start_next_job(struct tenant *tenant)
{
    if (tenant->has_job_on_worker || list_empty(&tenant->waiting_jobs)) {
        return;
    }
    struct env *env = tenant->scheduler->env;
    struct client_job *job =
        CONTAINER_OF(list_pop(&tenant->waiting_jobs), struct client_job, queue_node);
    tenant->has_job_on_worker = true;
    job->is_on_worker = true;
    struct env_queue *queue = env_queue_open(env, ENV_WORKER_CLIENT);
    env_job_submit(env, queue, &job->job);
    env_queue_close(env, queue);
}

static void on_worker_done(struct env_job *env_job)
{
    struct client_job *job = CONTAINER_OF(env_job, struct client_job, job);
    struct tenant *tenant = job->client->tenant;
    job->is_on_worker = false;
    tenant->has_job_on_worker = false;
    scheduler_charge_quota(job->client, job->cpu_us);
    start_next_job(tenant);
    if (job->cancelled) {
        release_job(job);
    } else {
        scheduler_request_turn(tenant->scheduler->env, job->client, &job->turn);
    }
}

static void apply_result(struct turn *turn)
{
    struct client_job *job = CONTAINER_OF(turn, struct client_job, turn);
    list_remove(&job->owner_node);
    job->ops->done(job);
    release_job(job);
}

void *client_job_new(size_t size, const struct client_job_ops *ops)
{
    ASSERT(size >= sizeof(struct client_job));
    struct client_job *job = mem_zalloc(size);
    job->ops = ops;
    job->job = (struct env_job){.run = run_on_worker, .done = on_worker_done};
    job->turn = (struct turn){.run = apply_result, .activity = ops->activity};
    list_init(&job->owner_node);
    return job;
}

void client_job_submit(struct env *env, struct scheduler_client *client, struct client_job *job,
                       struct list *owner)
{
    ASSERT(job->client == NULL);
    job->client = scheduler_client_ref(client != NULL ? client : env->scheduler->background);
    list_push(&env->scheduler->jobs, &job->node);
    list_push(&job->client->tenant->waiting_jobs, &job->queue_node);
    if (owner != NULL) {
        list_push(owner, &job->owner_node);
    }
    start_next_job(job->client->tenant);
}

void client_job_cancel(struct client_job *job)
{
    job->cancelled = true;
    list_remove(&job->owner_node);
    if (!job->is_on_worker) {
        release_job(job);
    }
}

void client_jobs_cancel(struct list *owner)
{
    while (!list_empty(owner)) {
        client_job_cancel(CONTAINER_OF(list_pop(owner), struct client_job, owner_node));
    }
}

bool scheduler_drain(struct env *env, void (*drained)(void *ctx), void *ctx)
{
    struct scheduler *scheduler = env->scheduler;
    scheduler->drained = list_empty(&scheduler->jobs) ? NULL : drained;
    scheduler->drained_ctx = ctx;
    return scheduler->drained == NULL;
}

void client_jobs_abandon(struct scheduler *scheduler)
{
    LIST_FOREACH_ENTRY(job, &scheduler->jobs, struct client_job, node) {
        job->client->tenant->has_job_on_worker = false;
        job->is_on_worker = false;
        list_remove(&job->queue_node);
        if (job->cancelled) {
            release_job(job);
        }
    }
}
