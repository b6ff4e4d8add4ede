#include "console/core/snapshot/groups/group_type.h"

static const char commit_remedy[] = "check why the consumer is not committing";

const struct group_type group_types[GROUP_TYPE_COUNT] = {
    {GROUP_CLASSIC, "classic", "committed offset", "partitions", commit_remedy,
     "kafka-consumer-groups.sh", "--topic", "--all-topics", .accepts_leave_group = true},
    {GROUP_CONSUMER, "consumer", "committed offset", "partitions", commit_remedy,
     "kafka-consumer-groups.sh", "--topic", "--all-topics", .has_epochs = true,
     .commits_ahead = true, .accepts_leave_group = true},
    {GROUP_SHARE, "share", "start offset", "partitions",
     "check why no consumer acknowledges the record at the start offset", "kafka-share-groups.sh",
     "--topic", "--all-topics", .has_epochs = true, .has_share_state = true},
    {GROUP_STREAMS, "streams", "committed offset", "tasks",
     "check whether the task is restoring its state, or why it is not committing",
     "kafka-streams-groups.sh", "--input-topic", "--all-input-topics", .has_epochs = true,
     .has_topology = true},
};

const struct group_type *group_type_of(const struct model_group *g)
{
    int at = FIND_INDEX(i, GROUP_TYPE_COUNT, str_equal(g->type, group_types[i].name));
    return &group_types[at >= 0 ? at : GROUP_CLASSIC];
}
