/* Erases reclaimable items when a volume lacks space.
 *
 * Each step measures the free space and erases one item. Files that only wait for
 * file.delete.delay.ms go first, and then strays that other replicas cover. After that, the owner
 * that holds the most on the volume loses its oldest held log, so that one tenant cannot end
 * another's undelete. */
#include "broker/log/state/volume.h"
#include "broker/log/log_internal.h"

struct measure_task {
    struct task task;
    int64_t erased_count; /* on the volume, when the job was submitted */
    int64_t free_bytes;
    int64_t total_bytes;
};

struct victim {
    struct log_dir *dir;
    struct set_aside_item *item;
    int64_t owner_bytes;
};

/* Returns the next active directory on the volume of `dir`, or NULL. *index starts as 0. */
static struct log_dir *next_on_volume(struct log_dir *dir, int *index)
{
    for (struct log_dir *other; (other = volume_next_dir(dir, index)) != NULL;) {
        if (set_aside_is_active(other)) {
            return other;
        }
    }
    return NULL;
}

#define FOR_EACH_ON_VOLUME(other, dir)                                                             \
    for (int other##_index = 0; other##_index == 0;)                                               \
        for (struct log_dir * other; (other = next_on_volume(dir, &other##_index)) != NULL;)

/* Reclaiming begins when less is free than twice the reserve plus 1 % of the disk. That 1 % counts
 * for at most 1 GiB. */
int64_t set_aside_margin_bytes(int64_t total_bytes)
{
    return 2 * log_reserved_bytes(total_bytes) + MIN(total_bytes / 100, 1 << 30);
}

static int64_t count_erased(struct log_dir *dir)
{
    int64_t count = 0;
    FOR_EACH_ON_VOLUME(other, dir) {
        count += other->set_aside.totals.erased_count;
    }
    return count;
}

static int64_t owner_bytes_on_volume(struct log_dir *dir, const char *name)
{
    int64_t bytes = 0;
    FOR_EACH_ON_VOLUME(other, dir) {
        const struct set_aside_owner *owner = HASH_GET(other->set_aside.owners, name, strlen(name));
        bytes += owner != NULL ? owner->bytes : 0;
    }
    return bytes;
}

static void consider(struct victim *best, struct log_dir *dir, const struct list *items,
                     int64_t owner_bytes)
{
    struct set_aside_item *item = LIST_FIND(each, items, struct set_aside_item, reclaim_node,
                                            !set_aside_is_in_use(dir, each));
    if (item != NULL &&
        (best->item == NULL || owner_bytes > best->owner_bytes ||
         (owner_bytes == best->owner_bytes && item->since_ms < best->item->since_ms))) {
        *best = (struct victim){dir, item, owner_bytes};
    }
}

/* An owner is the principal that deleted the topic, together with the topic's policy prefix. */
static struct victim choose_victim(struct log_dir *dir)
{
    struct victim best = {0};
    FOR_EACH_ON_VOLUME(other, dir) {
        consider(&best, other, &other->set_aside.redundant, INT64_MAX);
        HASH_FOREACH(owner, other->set_aside.owners) {
            consider(&best, other, &owner->items, owner_bytes_on_volume(dir, owner->name));
        }
    }
    return best;
}

/* Returns false if the item's last review was out of date, so that the choice must be made again.
 */
static bool erase_victim(struct victim victim)
{
    struct set_aside_item *item = victim.item;
    set_aside_review(victim.dir, item);
    if (choose_victim(victim.dir).item != item) {
        return false;
    }
    if (item->kind == SET_ASIDE_HELD) {
        env_warn(victim.dir->env,
                 "erasing %s, a replica of a deleted topic, before its time: the disk lacks "
                 "space, inodes or quota",
                 item->path);
    }
    return set_aside_erase(victim.dir, item, "its disk space is needed");
}

static bool has_deleted_files(const struct log_dir *dir)
{
    return dir->space.deleted_bytes > dir->space.removed_bytes;
}

/* Such a write is refused if the steps end, whatever free space the last of them has measured. */
static bool has_waiting_write(struct log_dir *dir)
{
    FOR_EACH_ON_VOLUME(other, dir) {
        if (other->space.is_reclaiming && !other->space.was_freed) {
            return true;
        }
    }
    return false;
}

static void measure_run(struct task *task, struct env_fs *fs)
{
    struct measure_task *t = CONTAINER_OF(task, struct measure_task, task);
    task->error = env_fs_space(fs, task->path, &t->free_bytes, &t->total_bytes, &task->text);
}

static void start_step(struct log_dir *dir, int64_t bytes, bool must_erase);

static void measure_finished(struct task *task)
{
    struct measure_task *t = CONTAINER_OF(task, struct measure_task, task);
    struct log_dir *dir = task->dir;
    int64_t wanted_bytes = dir->set_aside.wanted_bytes;
    bool must_erase = dir->set_aside.must_erase;
    dir->set_aside.is_measuring_space = false;
    dir->set_aside.wanted_bytes = 0;
    dir->set_aside.must_erase = false;
    bool lacks_space = must_erase || has_waiting_write(dir) ||
                       t->free_bytes < wanted_bytes + set_aside_margin_bytes(t->total_bytes);
    struct victim victim = choose_victim(dir);
    if (task_handle_write_error(task, "measure the free space of") || !lacks_space) {
        return;
    }
    /* The next measurement follows the removal in its queue, so that no more is erased than needed.
     */
    FOR_EACH_ON_VOLUME(other, dir) {
        if (other->set_aside.erasing_count > 0) {
            start_step(other, wanted_bytes, false);
            return;
        }
        if (has_deleted_files(other) || (victim.item != NULL && !list_empty(&other->deletions))) {
            dir_run_deletions_now(other);
            start_step(other, wanted_bytes, must_erase && !has_deleted_files(other));
            return;
        }
    }
    if (victim.item == NULL) {
        return;
    }
    bool has_erased = count_erased(dir) != t->erased_count || erase_victim(victim);
    start_step(victim.dir, wanted_bytes, must_erase && !has_erased);
}

static void start_step(struct log_dir *dir, int64_t bytes, bool must_erase)
{
    static const struct task_ops task_ops = {measure_run, measure_finished, NULL};
    struct dir_set_aside *all = &dir->set_aside;
    bool has_reclaimable = false;
    FOR_EACH_ON_VOLUME(other, dir) {
        has_reclaimable |= has_deleted_files(other) || other->set_aside.owners != NULL ||
                           !list_empty(&other->set_aside.redundant);
    }
    if (!has_reclaimable || !set_aside_is_active(dir)) {
        return;
    }
    all->wanted_bytes = MAX(all->wanted_bytes, bytes);
    all->must_erase |= must_erase;
    if (!all->is_measuring_space) {
        struct measure_task *task = task_new(sizeof *task, dir, NULL, &task_ops);
        task->erased_count = count_erased(dir);
        all->is_measuring_space = true;
        task_submit(&task->task, dir->bulk_queue);
    }
}

/* File systems with different ids may share a pool, so each directory measures its own. */
void set_aside_reclaim(struct log_dir *dir, int64_t bytes)
{
    start_step(dir, bytes, false);
    FOR_EACH(other, dir->set_aside.reviewer.dirs, dir->set_aside.reviewer.dir_count) {
        start_step(*other, bytes, false);
    }
}

void set_aside_on_failed_write(struct log_dir *dir)
{
    start_step(dir, 0, true);
}

bool set_aside_is_reclaiming(const struct log_dir *dir)
{
    return ARRAY_ANY(other, dir->set_aside.reviewer.dirs, dir->set_aside.reviewer.dir_count,
                     (*other)->set_aside.is_measuring_space ||
                         (*other)->set_aside.erasing_count > 0);
}
