/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* acknowledge_losses.c */
extern const struct action_ops action_acknowledge_losses;

/* cluster_balance.c */
extern const struct action_ops action_balance_leaders;
extern const struct action_ops action_balance_bytes;

/* cluster_balance_traffic.c */
extern const struct action_ops action_balance_traffic;

/* cluster_throttle.c */
extern const struct action_ops action_throttle;

/* election_file.c */
extern const struct action_ops action_elect_file;
extern const struct action_ops action_unclean_file;

/* move_leaders.c */
extern const struct action_ops action_move_leaders_to;
extern const struct action_ops action_move_leaders_off;
extern const struct action_ops action_spread_leaders;
/* Like the first, but "orders-3" is a partition even if a topic has that name. */
extern const struct action_ops action_elect_to;

/* partition_elect.c */
extern const struct action_ops action_elect_one;
extern const struct action_ops action_elect;
/* Returns why the partition's first replica cannot be elected now, or NULL. */
const char *partition_elect_find_obstacle(const struct model *m, const struct model_partition *p);

/* partition_elect_unclean.c */
extern const struct action_ops action_unclean;

/* partition_lead.c */
extern const struct action_ops action_set_leader;

/* partition_move_dir.c */
extern const struct action_ops action_move_dir;
extern const struct action_ops action_empty_dir;

/* partition_reassign.c */
extern const struct action_ops action_reassign;

/* reassign_selection.c; their data is that of action_reassign. */
extern const struct action_ops action_reassign_selection;
extern const struct action_ops action_cancel_selection;

/* reassignment_file.c */
extern const struct action_ops action_reassign_verify;
extern const struct action_ops action_reassign_cancel;
extern const struct action_ops action_reassign_generate;
extern const struct action_ops action_reassign_execute;
extern const struct action_ops action_reassign_file;

/* skip_damage.c */
extern const struct action_ops action_skip_damage;

/* topic_set_replicas.c */
extern const struct action_ops action_topic_replicas;

/* partition_replay.c */
extern const struct action_ops action_partition_replay;
