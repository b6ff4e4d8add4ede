#include "console/core/app/interactive/screen_tasks.h"

#include "console/core/feature.h"

enum { REDRAW_MS = 100 };

struct running_task {
    const struct screen_task *ops;
    void *state;
};

static void on_redraw(uv_timer_t *timer)
{
    struct task_host *host = timer->data;
    host->changed(host->ctx);
}

void screen_tasks_request_redraw(struct task_host *host)
{
    if (!uv_is_active((uv_handle_t *)&host->redraw)) {
        uv_timer_start(&host->redraw, on_redraw, REDRAW_MS, 0);
    }
}

void screen_tasks_start(struct task_host *host)
{
    uv_timer_init(host->loop, &host->redraw);
    host->redraw.data = host;
    FEATURES_EACH(ops, task) {
        struct running_task *task = MEM_PUSH(host->tasks, host->task_count, host->task_capacity);
        *task = (struct running_task){ops, mem_zalloc(ops->state_size)};
        if (task->ops->start != nullptr) {
            task->ops->start(task->state, host);
        }
    }
}

void screen_tasks_update(struct task_host *host)
{
    FOR_EACH(task, host->tasks, host->task_count) {
        task->ops->update(task->state, host);
    }
}

bool screen_tasks_are_idle(const struct task_host *host)
{
    return ARRAY_ALL(task, host->tasks, host->task_count,
                     task->ops->is_idle == nullptr || task->ops->is_idle(task->state));
}

void screen_tasks_stop(struct task_host *host)
{
    FOR_EACH(task, host->tasks, host->task_count) {
        if (task->ops->stop != nullptr) {
            task->ops->stop(task->state);
        }
    }
    uv_close((uv_handle_t *)&host->redraw, nullptr);
}

void screen_tasks_free(struct task_host *host)
{
    FOR_EACH(task, host->tasks, host->task_count) {
        mem_free(task->state);
    }
    mem_free(host->tasks);
}
