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

/* partition_elect.c */
extern const struct action_ops action_elect_one;
extern const struct action_ops action_elect;

/* partition_elect_unclean.c */
extern const struct action_ops action_unclean;

/* partition_lead.c */
extern const struct action_ops action_set_leader;

/* partition_move_dir.c */
extern const struct action_ops action_move_dir;
extern const struct action_ops action_empty_dir;

/* partition_reassign.c */
extern const struct action_ops action_reassign;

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
