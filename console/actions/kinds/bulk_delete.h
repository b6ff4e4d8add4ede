/* The kinds to which `topic delete` and `group delete` resolve if their spec has marks. */
#pragma once

#include "console/actions/engine/action_ops.h"

extern const struct action_ops bulk_delete_topics;
extern const struct action_ops bulk_delete_held_topics; /* For a cluster with ListDeletedTopics. */
extern const struct action_ops bulk_delete_groups;
