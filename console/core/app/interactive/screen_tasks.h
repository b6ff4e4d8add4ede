/* The I/O that features perform for the interactive console, beside the poller's.
 *
 * Views and the UI do no I/O. After every event, each task compares the UI with what it is doing,
 * and starts or cancels work to match. Tasks do not run with --replay. Event-loop thread only. */
#pragma once

#include <uv.h>

#include "console/client/config/cluster_context.h"
#include "console/core/ui/ui.h"

/* The console, as its tasks see it. The application sets the public members. */
struct task_host {
    struct ui *ui;
    uv_loop_t *loop;
    const struct target *target;
    int64_t timeout_ms;
    void (*changed)(void *ctx); /* Handles a change of the UI at once, and updates every task. */
    void *ctx;

    uv_timer_t redraw;
    struct running_task *tasks;
    size_t task_count;
    size_t task_capacity;
};

/* Only `update` is required. `state` starts zeroed, and lasts until the loop has closed. */
struct screen_task {
    size_t state_size;
    void (*start)(void *state, struct task_host *host);
    void (*update)(void *state, struct task_host *host);
    /* Returns true if only a key press or new data can make the task change the screen. */
    bool (*is_idle)(const void *state);
    void (*stop)(void *state); /* The terminal is restored, and the UI still exists. */
};

/* Calls host->changed soon, at a limited rate. */
void screen_tasks_request_redraw(struct task_host *host);

/* For the application. Close the loop between the last two. */
void screen_tasks_start(struct task_host *host);
void screen_tasks_update(struct task_host *host);
bool screen_tasks_are_idle(const struct task_host *host);
void screen_tasks_stop(struct task_host *host);
void screen_tasks_free(struct task_host *host);
