#include "console/model/group_type.h"

#include <string.h>

const struct group_type group_types[GROUP_TYPE_COUNT] = {
    {GROUP_CLASSIC, "classic", .accepts_leave_group = true},
    {GROUP_CONSUMER, "consumer", .has_epochs = true, .accepts_leave_group = true},
    {GROUP_SHARE, "share", .has_share_state = true},
};

const struct group_type *group_type_of(const struct model_group *g)
{
    for (int i = 0; g->type != NULL && i < GROUP_TYPE_COUNT; i++) {
        if (strcmp(g->type, group_types[i].name) == 0) {
            return &group_types[i];
        }
    }
    return &group_types[GROUP_CLASSIC];
}
