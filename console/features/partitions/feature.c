#include "console/core/feature.h"
#include "console/features/kinds.h"

static const struct action_ops *const actions[] = {
    &action_acknowledge_losses,
    &action_balance_bytes,
    &action_balance_leaders,
    &action_elect,
    &action_elect_one,
    &action_move_dir,
    &action_partition_replay,
    &action_reassign,
    &action_reassign_cancel,
    &action_reassign_execute,
    &action_reassign_generate,
    &action_reassign_verify,
    &action_set_leader,
    &action_skip_damage,
    &action_throttle,
    &action_topic_replicas,
    &action_unclean,
    nullptr,
};

const struct feature feature_partitions = {
    .name = "partitions",
    .actions = actions,
};
