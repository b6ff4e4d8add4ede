#include "console/features/groups/group_rebalance.h"

#include "console/core/snapshot/groups/client_groups.h"
#include "console/core/snapshot/groups/group_type.h"

enum { STATIC_MEMBER_LEFT_EPOCH = -2 };

const struct model_member *group_name_awaited(const struct model_group *g, char out[TEXT_MAX])
{
    const struct model_member *first = NULL;
    int count = 0;
    for (int i = 0; i < g->member_count; i++) {
        if (group_waits_for(g, &g->members[i]) && ++count == 1) {
            first = &g->members[i];
            text_add(out, "%s@%s", first->client_id, client_host_text(first->host));
        }
    }
    if (count > 1) {
        text_add(out, " (and %d more)", count - 1);
    }
    return first;
}

bool group_describe_rebalance(const struct model_group *g, char out[TEXT_MAX])
{
    char name[TEXT_MAX] = "";
    const struct model_member *member = group_name_awaited(g, name);
    if (model_group_is_rebalancing(g) && member != NULL) {
        text_add(out, "rebalance waits for %s (member %s)", name, member->member_id);
    } else if (model_group_is_rebalancing(g)) {
        text_add(out, "rebalance waits for %s",
                 strcmp(g->state, "PreparingRebalance") == 0
                     ? "members to rejoin; the classic protocol does not say which"
                     : "the group leader, which the classic protocol does not name");
    } else if (member != NULL) {
        text_add(out, "rebalance waits for %s to ", name);
        if (member->epoch == STATIC_MEMBER_LEFT_EPOCH) {
            text_add(out, "rejoin as a static member");
        } else {
            text_add(out, "%s %s",
                     member->epoch == g->assigned_epoch ? "take its new" : "heartbeat or revoke",
                     group_type_of(g)->work_name);
        }
        text_add(out, " (member %s, epoch %d of %d)", member->member_id, (int)member->epoch,
                 (int)g->assigned_epoch);
    } else if (g->epoch != g->assigned_epoch && g->member_count > 0) {
        text_add(out, "rebalance waits for the coordinator to compute a new assignment");
    } else {
        return false;
    }
    return true;
}
