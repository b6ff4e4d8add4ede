/* Runs clients' long computations on the ENV_WORKER_CLIENT pool (see scheduler.h). */
#pragma once

#include "broker/env/scheduler.h"
#include "common/base/prelude.h"

/* A function call on a worker thread. The job owns its input and its result, because it can outlive
 * the request or state that started it: it may read an image clone, but no event-loop state. Each
 * tenant's jobs run one at a time, in order of submission, and the tenants take turns. */
struct client_job {
    /* All fields are private to the scheduler. */
    const struct client_job_ops *ops;
    struct scheduler_client *client;
    struct env_job job;
    struct turn turn;
    struct list node;       /* Entry in the scheduler's list of all jobs. */
    struct list queue_node; /* Entry in the tenant's list of waiting jobs. */
    struct list owner_node;
    int64_t cpu_us;
    bool is_on_worker;
    _Atomic bool cancelled;
};

/* Each callback receives the pointer that client_job_new() returned. */
struct client_job_ops {
    const char *activity;   /* As in struct turn. */
    void (*run)(void *job); /* Runs on a worker thread. */
    /* Applies the result, in a turn of the client. It does not run if the job was cancelled. */
    void (*done)(void *job);
    /* Frees what the job holds, on the event loop. It always runs, and runs last. */
    void (*release)(void *job);
};

/* Allocates a zeroed struct of `size` bytes that begins with a struct client_job. The caller fills
 * in the input and must then submit it. The scheduler frees it after `release`. */
void *client_job_new(size_t size, const struct client_job_ops *ops);
/* `owner` is NULL, or a list that holds the job until just before `done`; see client_jobs_cancel().
 */
void client_job_submit(struct env *env, struct scheduler_client *client, struct client_job *job,
                       struct list *owner);
/* Prevents the call to `done`, which must not have begun. The job may be freed at once. */
void client_job_cancel(struct client_job *job);
void client_jobs_cancel(struct list *owner); /* Cancels every job in the list. */

/* Returns true if no job exists. Otherwise calls `drained` once, after the last one is released. */
bool scheduler_drain(struct env *env, void (*drained)(void *ctx), void *ctx);

/* Forgets that any job waits for a worker or runs on one, and releases the cancelled jobs. */
void client_jobs_abandon(struct scheduler *scheduler);
