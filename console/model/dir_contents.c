#include "console/model/dir_contents.h"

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

const struct model_dir *model_emptiest_dir(const struct model_broker *b,
                                           const struct model_dir *except,
                                           const int64_t *planned_bytes)
{
    const struct model_dir *best = NULL;
    int64_t best_free = 0;
    for (int i = 0; i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        int64_t free_bytes = (model_known(d->usable_bytes) ? d->usable_bytes : 0) -
                             (planned_bytes != NULL ? planned_bytes[i] : 0);
        if (d != except && d->error == NULL && !d->cordoned &&
            (best == NULL || free_bytes > best_free)) {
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
