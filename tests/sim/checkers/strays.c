#include "tests/sim/checkers/strays.h"

#include "broker/log/set_aside/set_aside.h"
#include "tests/sim/checkers/replica_state_internal.h"

static const struct log_dir *online_dir(const struct server *server, int index)
{
    const struct log_dir *dir = server->broker->dirs[index];
    return dir != NULL && !log_dir_failed(dir) ? dir : NULL;
}

static int count_dirs(const struct server *server)
{
    return server->broker != NULL && server->broker->replicas != NULL ? server->broker->dir_count
                                                                      : 0;
}

/* The server learns of a change after it is committed, so its evidence is compared with the
 * committed state of the same partition epoch. */
static const char *find_fault(const struct checker *checker, const struct set_aside_item *item)
{
    const struct image_partition *partition =
        image_partition_of(checker_committed_image(checker), &item->topic_id, item->partition);
    if (partition == NULL) {
        return item->evidence.was_explained ? NULL : "the metadata never had its topic";
    }
    if (item->evidence.confirmed_epoch < 0) {
        return "no leader has confirmed its records";
    }
    if (item->evidence.confirmed_epoch != partition->partition_epoch) {
        return NULL;
    }
    if (partition->isr.count < partition->replicas.count) {
        return "its partition is not fully in sync";
    }
    bool has_records = item->content.min_end_offset > 0;
    return has_records && item->last_epoch >= 0 && item->last_epoch < partition->clean_since_epoch
               ? "it has missed an unclean election"
               : NULL;
}

void strays_check(const struct checker *checker, const struct server *server)
{
    for (int i = 0; i < count_dirs(server); i++) {
        const struct log_dir *dir = online_dir(server, i);
        if (dir == NULL) {
            continue;
        }
        FOR_EACH_SET_ASIDE(item, dir) {
            bool is_offered = item->kind != SET_ASIDE_HELD && item->state == SET_ASIDE_RECLAIMABLE;
            const char *fault = is_offered ? find_fault(checker, item) : NULL;
            if (fault != NULL) {
                report_violation(&server->simulation->status,
                                 "server %d may reclaim %s, although %s", server->id, item->path,
                                 fault);
            }
        }
    }
}

const char *strays_find_pending(const struct server *server)
{
    for (int i = 0; i < count_dirs(server); i++) {
        const struct log_dir *dir = online_dir(server, i);
        if (dir == NULL) {
            continue;
        }
        FOR_EACH_SET_ASIDE(item, dir) {
            bool is_settled = item->state == SET_ASIDE_UNEXPLAINED ||
                              (item->state == SET_ASIDE_KEPT && item->expires_ms >= 0);
            if (item->kind == SET_ASIDE_UNASSIGNED && !is_settled) {
                return item->path;
            }
        }
    }
    return NULL;
}
