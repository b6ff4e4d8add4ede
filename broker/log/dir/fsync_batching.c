/* Runs the disk work of many logs as one job (a "round"), so that they can share one syncfs call.
 * If the job fails, the log directory is marked as full or offline. */
#include "broker/log/dir/fsync_batching.h"

#include "broker/log/log_internal.h"

bool dir_prefers_sync_all(const struct log_dir *dir, size_t sync_count)
{
    return sync_count >= SYNCFS_MIN_FILES && env_can_sync_all(dir->env);
}

static void check_member(const struct sync_member *member)
{
    ASSERT((member->state == SYNC_QUEUED) == !list_empty(&member->node));
}

static void round_release(struct task *task)
{
    struct sync_round *round = CONTAINER_OF(task, struct sync_round, task);
    FOR_EACH_MUTABLE(item, round->items, round->item_count) {
        segment_write_release(task->dir, &item->write);
        mem_free(item->path);
        bytes_free(&item->content);
    }
    for (size_t i = 0; i < round->file_count; i++) {
        env_file_unref(round->files[i]);
    }
    mem_free(round->files);
    env_file_unref(round->lock);
    env_file_unref(round->commit.file);
    bytes_free(&round->commit.content);
}

static void round_run(struct task *task, struct env_fs *fs)
{
    struct sync_round *round = CONTAINER_OF(task, struct sync_round, task);
    task->error = round->group->ops->run(round, fs, &task->text);
}

static void round_finished(struct task *task)
{
    struct sync_round *round = CONTAINER_OF(task, struct sync_round, task);
    struct sync_group *group = round->group;
    group->running = false;
    if (task->error != ERR_NONE) {
        err_wrap(&task->text, "%s", group->ops->error_prefix);
        if (task->error == ERR_NO_SPACE && group->ops->retries_when_full) {
            disk_space_mark_full(task->dir, &task->text);
        } else {
            dir_fail(task->dir, task->error, &task->text);
        }
    }
    if (group->ops->on_finish != NULL) {
        group->ops->on_finish(round);
    }
    for (size_t i = 0; i < round->item_count; i++) {
        struct sync_member *member = round->items[i].member;
        ASSERT(member->state == SYNC_RUNNING);
        member->state = SYNC_IDLE;
        group->ops->finish(member->log, &round->items[i], task->error);
    }
    if (!list_empty(&group->waiting)) {
        env_post(task->dir->env, &group->post);
    }
}

static void start_round(struct env_post *post)
{
    static const struct task_ops task_ops = {round_run, round_finished, round_release};
    struct sync_group *group = CONTAINER_OF(post, struct sync_group, post);
    const struct sync_group_ops *ops = group->ops;
    struct log_dir *dir = group->dir;
    if (group->running || list_empty(&group->waiting) ||
        (ops->is_blocked != NULL && ops->is_blocked(dir))) {
        return;
    }
    if (group->queue == NULL) {
        group->queue = env_disk_queue_open(dir->env, group->worker, dir->path);
    }
    size_t limit = 0;
    for (struct list *node = group->waiting.next; node != &group->waiting && limit < ops->max_items;
         node = node->next) {
        limit++;
    }
    struct sync_round *round =
        task_new(sizeof *round + limit * sizeof round->items[0], dir, NULL, &task_ops);
    round->group = group;
    size_t path_count = 0;
    while (!list_empty(&group->waiting) && round->item_count < limit) {
        struct sync_member *member = CONTAINER_OF(group->waiting.next, struct sync_member, node);
        struct sync_item *item = &round->items[round->item_count];
        *item = (struct sync_item){
            .round = round, .member = member, .generation = member->log->generation};
        sync_group_leave(member);
        if (ops->prepare(member->log, item)) {
            ASSERT(member->state == SYNC_IDLE);
            member->state = SYNC_RUNNING;
            path_count += item->path != NULL;
            round->item_count++;
        }
    }
    round->lock =
        dir_prefers_sync_all(dir, round->file_count + path_count) ? env_file_ref(dir->lock) : NULL;
    group->running = true;
    group->started_ms = env_now_ms(dir->env);
    group->started_us = dir->env->callback_start_us;
    if (ops->on_start != NULL) {
        ops->on_start(round);
    }
    if (ops->is_short != NULL && ops->is_short(dir)) {
        env_job_submit_short(dir->env, group->queue, &round->task.base.job);
    } else {
        task_submit(&round->task, group->queue);
    }
}

void sync_group_init(struct sync_group *group, struct log_dir *dir,
                     const struct sync_group_ops *ops, enum env_worker worker)
{
    *group = (struct sync_group){.dir = dir, .ops = ops, .worker = worker};
    list_init(&group->waiting);
    env_post_init(&group->post, start_round);
}

void sync_group_fini(struct sync_group *group)
{
    ASSERT(list_empty(&group->waiting));
    env_post_cancel(group->dir->env, &group->post);
    env_queue_close(group->dir->env, group->queue);
}

void sync_member_init(struct sync_member *member, struct log *log)
{
    *member = (struct sync_member){.state = SYNC_IDLE, .log = log};
    list_init(&member->node);
}

void sync_group_join(struct sync_group *group, struct sync_member *member)
{
    check_member(member);
    ASSERT(member->state != SYNC_RUNNING);
    if (member->state == SYNC_IDLE) {
        member->state = SYNC_QUEUED;
        list_push(&group->waiting, &member->node);
    }
    env_post(group->dir->env, &group->post);
}

void sync_group_leave(struct sync_member *member)
{
    check_member(member);
    if (member->state == SYNC_QUEUED) {
        member->state = SYNC_IDLE;
        list_remove(&member->node);
    }
}
