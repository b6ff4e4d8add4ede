#include "console/features/records/commands/write_guard.h"

bool write_guard_allows(const struct options *o, const char *cluster_id, struct err_text *error)
{
    struct target target = target_for_cluster(&o->target, cluster_id);
    if (target.read_only && !o->dry_run) {
        return ERR_FAIL(error, false, "this console is read-only");
    }
    if (target.is_protected && !o->dry_run &&
        (o->confirm[0] == NULL || strcmp(o->confirm[0], target.context) != 0)) {
        return ERR_FAIL(error, false, "this cluster is protected and requires --confirm %s",
                        target.context);
    }
    return true;
}
