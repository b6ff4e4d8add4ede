/* Runs the disk work of many logs as one job (a "round"), so that they can share one syncfs call.
 * If the job fails, the log directory is marked as full or offline.
 *
 * Known limit: Linux before 5.17, or 5.15 with the backport, does not report a failed commit of
 * the file system's journal from syncfs. */
#include "broker/log/write/fsync_batching.h"

#include "broker/log/log_internal.h"
#include "common/base/cpu_cache.h"

struct part_task {
    struct task task;
    struct sync_round *round;
    struct sync_part part;
};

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
    journal_round_release(round);
    buf_unref(round->item_memory);
}

struct sync_part sync_round_as_part(struct sync_round *round)
{
    return (struct sync_part){round, round->items, round->item_count};
}

static void round_run(struct task *task, struct env_fs *fs)
{
    struct sync_round *round = CONTAINER_OF(task, struct sync_round, task);
    const struct sync_group_ops *ops = round->group->ops;
    if (!round->is_split && ops->run_part != NULL) {
        struct sync_part whole = sync_round_as_part(round);
        task->error = ops->run_part(&whole, fs, &task->text);
    }
    if (task->error == ERR_NONE && ops->run != NULL) {
        task->error = ops->run(round, fs, &task->text);
    }
}

static void part_run(struct task *task, struct env_fs *fs)
{
    struct part_task *t = CONTAINER_OF(task, struct part_task, task);
    task->error = t->round->group->ops->run_part(&t->part, fs, &task->text);
}

static void part_finished(struct task *task)
{
    struct part_task *t = CONTAINER_OF(task, struct part_task, task);
    struct sync_round *round = t->round;
    bool has_failed = task->error != ERR_NONE || !segment_writes_succeeded(&t->part);
    if (has_failed && round->task.error == ERR_NONE) {
        round->task.error = task->error;
        round->task.text = task->text;
    }
    ASSERT(round->running_parts > 0);
    if (--round->running_parts > 0) {
        return;
    }
    if (round->task.error == ERR_NONE && round->group->ops->run != NULL) {
        task_submit(&round->task, round->group->queue);
    } else {
        task_complete(&round->task);
    }
}

static void submit_parts(struct sync_round *round, size_t count)
{
    static const struct task_ops task_ops = {part_run, part_finished, NULL};
    struct log_dir *dir = round->group->dir;
    round->is_split = true;
    round->running_parts = count;
    for (size_t i = 0; i < count; i++) {
        size_t first = round->item_count * i / count;
        size_t end = round->item_count * (i + 1) / count;
        struct part_task *t = task_new(sizeof *t, dir, NULL, &task_ops);
        t->round = round;
        t->part = (struct sync_part){round, round->items + first, end - first};
        struct env_queue *queue = env_disk_queue_open(dir->env, round->group->worker, dir->path);
        task_submit(&t->task, queue);
        env_queue_close(dir->env, queue);
    }
}

static void submit_round(struct sync_round *round)
{
    struct sync_group *group = round->group;
    const struct sync_group_ops *ops = group->ops;
    size_t parts = ops->count_parts != NULL ? ops->count_parts(round) : 1;
    parts = MIN(parts, round->item_count);
    if (parts > 1) {
        submit_parts(round, MIN(parts, (size_t)SYNC_ROUND_MAX_PARTS));
    } else if (ops->is_short != NULL && ops->is_short(group->dir)) {
        env_job_submit_short(group->dir->env, group->queue, &round->task.base.job);
    } else {
        task_submit(&round->task, group->queue);
    }
}

static void prefetch_items(const struct sync_item *items, size_t count)
{
    struct log_prefetch prefetch = {0};
    FOR_EACH(item, items, MIN(count, (size_t)LOG_PREFETCH_MAX)) {
        cpu_cache_load(item, sizeof *item);
        cpu_cache_load(item->write.batches.next, sizeof(struct pending_batch));
        cpu_cache_load(item->journal.batches.next, sizeof(struct pending_batch));
        prefetch.entries[prefetch.count++].log = item->member->log;
    }
    log_prefetch(&prefetch);
}

static void prefetch_waiting(const struct sync_group *group)
{
    struct log_prefetch prefetch = {0};
    for (struct list *node = group->waiting.next;
         node != &group->waiting && prefetch.count < LOG_PREFETCH_MAX; node = node->next) {
        prefetch.entries[prefetch.count++].log = CONTAINER_OF(node, struct sync_member, node)->log;
    }
    log_prefetch(&prefetch);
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
        if (i % LOG_PREFETCH_MAX == 0) {
            prefetch_items(&round->items[i], round->item_count - i);
        }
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
    struct sync_round *round = task_new(sizeof *round, dir, NULL, &task_ops);
    round->item_memory = buf_new(limit * sizeof *round->items);
    round->items = (void *)round->item_memory->data;
    round->group = group;
    for (size_t i = 0; !list_empty(&group->waiting) && round->item_count < limit; i++) {
        if (i % LOG_PREFETCH_MAX == 0) {
            prefetch_waiting(group);
        }
        struct sync_member *member = CONTAINER_OF(group->waiting.next, struct sync_member, node);
        if (round->item_count > 0 && ops->has_room != NULL && !ops->has_room(round, member->log)) {
            break;
        }
        struct sync_item *item = &round->items[round->item_count];
        *item = (struct sync_item){
            .round = round, .member = member, .generation = member->log->generation};
        sync_group_leave(member);
        if (ops->prepare(member->log, item)) {
            ASSERT(member->state == SYNC_IDLE);
            member->state = SYNC_RUNNING;
            round->path_count += item->path != NULL;
            round->item_count++;
        }
    }
    round->lock = dir_prefers_sync_all(dir, round->file_count + round->path_count)
                      ? env_file_ref(dir->lock)
                      : NULL;
    group->running = true;
    group->started_ms = env_now_ms(dir->env);
    group->started_us = dir->env->callback_start_us;
    if (ops->on_start != NULL) {
        ops->on_start(round);
    }
    submit_round(round);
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

bool segment_writes_succeeded(const struct sync_part *part)
{
    return !ARRAY_ANY(item, part->items, part->item_count,
                      item->write.segment != NULL && !item->write.succeeded);
}

void segment_write_release(struct log_dir *dir, struct segment_write *write)
{
    if (write->segment != NULL) {
        pending_batches_drop(dir, &write->batches, -1);
        env_file_unref(write->file);
        mem_free(write->path);
        mem_free(write->log_path);
    }
}
