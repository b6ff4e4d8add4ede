#include "console/core/feature.h"
#include "console/features/kinds.h"
#include "console/features/topics/bulk_delete.h"

static const struct action_ops *const actions[] = {
    &action_topic_adopt,    &action_topic_create,
    &action_topic_delete,   &action_topic_grow,
    &action_topic_purge,    &action_topic_truncate,
    &action_topic_undelete, &bulk_delete_groups,
    &bulk_delete_topics,    nullptr,
};

const struct feature feature_topics = {
    .name = "topics",
    .actions = actions,
};
