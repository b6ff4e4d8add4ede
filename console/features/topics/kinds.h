/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* topic_add_partitions.c */
extern const struct action_ops action_topic_grow;

/* topic_adopt.c */
extern const struct action_ops action_topic_adopt;

/* topic_create.c */
extern const struct action_ops action_topic_create;

/* topic_delete.c */
extern const struct action_ops action_topic_delete;

/* topic_undelete.c */
extern const struct action_ops action_topic_undelete;

/* topic_purge.c */
extern const struct action_ops action_topic_purge;

/* topic_truncate.c */
extern const struct action_ops action_topic_truncate;
