#include "console/core/snapshot/storage/dir_contents.h"

#include <math.h>

DEFINE_ORDER(by_name, struct model_dir_replica, strcmp(a->topic, b->topic),
             COMPARE(a->partition, b->partition));

bool dir_contents_known(const struct model_broker *b)
{
    return b != NULL && b->dir_count > 0 && b->dirs[0].contents != NULL;
}

void dir_contents_sort(struct model_dir *d)
{
    qsort(d->contents, (size_t)d->content_count, sizeof *d->contents, by_name);
}

struct replica_location dir_contents_locate(const struct model_broker *b, const char *topic,
                                            int32_t partition)
{
    const struct model_dir_replica key = {.topic = topic, .partition = partition};
    struct replica_location at = {0};
    for (int i = 0; dir_contents_known(b) && i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        const struct model_dir_replica *found =
            bsearch(&key, d->contents, (size_t)d->content_count, sizeof key, by_name);
        if (found != NULL && found->is_future) {
            at.future_dir = d;
            at.future = found;
        } else if (found != NULL) {
            at.dir = d;
            at.current = found;
        }
    }
    return at;
}

const struct model_dir *model_find_dir(const struct model_broker *b, const char *path)
{
    return b == NULL ? NULL : ARRAY_FIND(dir, b->dirs, b->dir_count, strcmp(dir->path, path) == 0);
}

struct disk_account model_dir_account(const struct model_dir *d)
{
    struct disk_account account = d->account != NULL
                                      ? *d->account
                                      : (struct disk_account){.live_bytes = MAX(d->size_bytes, 0)};
    account.total_bytes = model_known(d->usable_bytes) ? MAX(d->total_bytes, 0) : 0;
    account.free_bytes = MAX(d->usable_bytes, 0);
    return account;
}

static bool shares_disk(const struct model_dir *a, const struct model_dir *b)
{
    return a == b || (a->account != NULL && b->account != NULL &&
                      disk_account_is_shared(a->account, b->account));
}

void model_broker_sum_disks(struct model_broker *b)
{
    b->total_bytes = b->usable_bytes = MODEL_UNKNOWN;
    for (int i = 0; i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        if (d->error == NULL && !ARRAY_ANY(other, b->dirs, i, shares_disk(other, d))) {
            b->total_bytes = model_sum(b->total_bytes, d->total_bytes);
            b->usable_bytes = model_sum(b->usable_bytes, d->usable_bytes);
        }
    }
}

struct disk_account model_broker_account(const struct model_broker *b)
{
    struct disk_account sum = {.total_bytes =
                                   model_known(b->usable_bytes) ? MAX(b->total_bytes, 1) : 0,
                               .free_bytes = b->usable_bytes};
    for (int i = 0; i < b->dir_count; i++) {
        const struct disk_account *a = b->dirs[i].account;
        if (a != NULL && !ARRAY_ANY(other, b->dirs, i, shares_disk(other, &b->dirs[i]))) {
            sum.reclaimable_bytes = model_sum(sum.reclaimable_bytes, a->reclaimable_bytes);
            sum.reserved_bytes = model_sum(sum.reserved_bytes, a->reserved_bytes);
            sum.promised_bytes = model_sum(sum.promised_bytes, a->promised_bytes);
            sum.reassigned_bytes = model_sum(sum.reassigned_bytes, a->reassigned_bytes);
        }
    }
    return sum;
}

double model_broker_restore_bytes(const struct model_broker *b)
{
    double sum = b->dir_count == 0 ? HUGE_VAL : 0;
    for (int i = 0; i < b->dir_count; i++) {
        struct disk_account account = model_dir_account(&b->dirs[i]);
        if (!ARRAY_ANY(other, b->dirs, i, shares_disk(other, &b->dirs[i]))) {
            sum +=
                MAX(disk_account_spare_bytes(&account, DISK_WORK_RESTORE, DISK_START_PERCENT), 0);
        }
    }
    return sum;
}

double model_dir_spare_bytes(const struct model_broker *b, const struct model_dir *d,
                             const int64_t *planned_bytes)
{
    struct disk_account account = model_dir_account(d);
    /* The limit lets the planned bytes decide between directories of unknown size. */
    double bytes =
        MIN(disk_account_spare_bytes(&account, DISK_WORK_MOVE, DISK_START_PERCENT), 1e15);
    for (int i = 0; planned_bytes != NULL && i < b->dir_count; i++) {
        bytes -= shares_disk(&b->dirs[i], d) ? (double)planned_bytes[i] : 0;
    }
    return bytes;
}

const struct model_dir *model_emptiest_dir(const struct model_broker *b,
                                           const struct model_dir *except,
                                           const int64_t *planned_bytes)
{
    const struct model_dir *best = NULL;
    double best_free = 0;
    for (int i = 0; i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        double free_bytes = model_dir_spare_bytes(b, d, planned_bytes);
        /* Directories on one disk take turns. */
        bool wins_tie = best != NULL && planned_bytes != NULL && shares_disk(d, best) &&
                        planned_bytes[i] < planned_bytes[best - b->dirs];
        if (d != except && d->error == NULL && !d->cordoned &&
            (best == NULL || free_bytes > best_free || wins_tie)) {
            best = d;
            best_free = free_bytes;
        }
    }
    return best;
}

bool model_broker_is_cordoned(const struct model_broker *b)
{
    bool any = ARRAY_ANY(dir, b->dirs, b->dir_count, dir->cordoned);
    return any && model_emptiest_dir(b, NULL, NULL) == NULL;
}
