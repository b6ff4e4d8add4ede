/* The kinds of action that the command table names, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* abort_transaction.c */
extern const struct action_ops action_abort_transaction;

/* alter_configs.c */
extern const struct action_ops action_alter_configs;
extern const struct action_ops action_log_levels;
extern const struct action_ops action_subscription_config;
extern const struct action_ops action_group_config;
extern const struct action_ops action_cluster_config;
extern const struct action_ops action_broker_config;
extern const struct action_ops action_topic_config;
extern const struct action_ops action_cordon;
extern const struct action_ops action_uncordon;

/* alter_healing.c */
extern const struct action_ops action_healing_accept;
extern const struct action_ops action_healing_cancel;
extern const struct action_ops action_healing_pause;
extern const struct action_ops action_healing_resume;
extern const struct action_ops action_begin_maintenance;
extern const struct action_ops action_end_maintenance;

/* alter_schemas.c */
extern const struct action_ops action_schema_register;
extern const struct action_ops action_schema_level;

/* alter_security.c */
extern const struct action_ops action_security;
extern const struct action_ops action_user_create;
extern const struct action_ops action_user_set_password;
extern const struct action_ops action_user_delete;
extern const struct action_ops action_acl_allow;
extern const struct action_ops action_acl_deny;
extern const struct action_ops action_acl_delete;
extern const struct action_ops action_quota_set;
extern const struct action_ops action_quota_delete;
extern const struct action_ops action_policy_set;
extern const struct action_ops action_policy_delete;

/* backup.c */
extern const struct action_ops action_backup_restore;
extern const struct action_ops action_backup_take_over;
extern const struct action_ops action_backup_claim;
extern const struct action_ops action_backup_fork;
extern const struct action_ops action_backup_purge;

/* broker_drain.c */
extern const struct action_ops action_drain;

/* broker_evacuate.c */
extern const struct action_ops action_evacuate;
extern const struct action_ops action_transfer_leaders;

/* broker_fill.c */
extern const struct action_ops action_spread;

/* broker_restore.c */
extern const struct action_ops action_restore;

/* acknowledge_losses.c */
extern const struct action_ops action_acknowledge_losses;
/* broker_unregister.c */
extern const struct action_ops action_unregister;
extern const struct action_ops action_unregister_controller;

/* change_undo.c */
extern const struct action_ops action_undo;
extern const struct action_ops action_resume;

/* cluster_balance.c */
extern const struct action_ops action_balance_leaders;
extern const struct action_ops action_balance_traffic;
extern const struct action_ops action_balance_bytes;

/* cluster_throttle.c */
extern const struct action_ops action_throttle;

/* connector_config.c */
extern const struct action_ops action_connector_create;
extern const struct action_ops action_connector_config;
extern const struct action_ops action_connector_delete;

/* connector_offsets.c */
extern const struct action_ops action_connector_offsets;
extern const struct action_ops action_connector_reset;

/* connector_state.c */
extern const struct action_ops action_connector_restart;
extern const struct action_ops action_connector_pause;
extern const struct action_ops action_connector_stop;
extern const struct action_ops action_connector_resume;

/* election_file.c */
extern const struct action_ops action_elect_file;
extern const struct action_ops action_unclean_file;

/* group_delete.c */
extern const struct action_ops action_group_delete;

/* group_remove_member.c */
extern const struct action_ops action_group_remove_member;

/* group_skip.c */
extern const struct action_ops action_group_skip;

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

/* quorum_voters.c */
extern const struct action_ops action_quorum_voter;

/* reassignment_file.c */
extern const struct action_ops action_reassign_verify;
extern const struct action_ops action_reassign_cancel;
extern const struct action_ops action_reassign_generate;
extern const struct action_ops action_reassign_execute;
extern const struct action_ops action_reassign_file;

/* reset_groups.c */
extern const struct action_ops action_reset_groups;
extern const struct action_ops action_reset_matching;
extern const struct action_ops action_reset_file;

/* reset_offsets.c */
extern const struct action_ops action_reset;
extern const struct action_ops action_create_share_group;

/* set_aside_purge.c */
extern const struct action_ops action_set_aside_purge;

/* skip_damage.c */
extern const struct action_ops action_skip_damage;

/* token_create.c */
extern const struct action_ops action_token_create;

/* token_expire.c */
extern const struct action_ops action_token_expire;

/* mirror_failover.c. An argument may list several names or patterns, separated by commas. */
extern const struct action_ops action_mirror_failover;
extern const struct action_ops action_mirror_promote;

/* token_renew.c */
extern const struct action_ops action_token_renew;

/* topic_add_partitions.c */
extern const struct action_ops action_topic_grow;

/* topic_create.c */
extern const struct action_ops action_topic_adopt;
extern const struct action_ops action_topic_create;

/* topic_delete.c */
extern const struct action_ops action_topic_delete;
extern const struct action_ops action_topic_hold;
extern const struct action_ops action_topic_undelete;
extern const struct action_ops action_topic_purge;

/* topic_set_replicas.c */
extern const struct action_ops action_topic_replicas;

/* topic_truncate.c */
extern const struct action_ops action_topic_truncate;

/* update_features.c */
extern const struct action_ops action_update_features;
extern const struct action_ops action_upgrade_feature;
extern const struct action_ops action_downgrade_feature;

/* user_block.c */
extern const struct action_ops action_user_block;
extern const struct action_ops action_user_unblock;

/* partition_replay.c */
extern const struct action_ops action_partition_replay;

/* evacuation.c */
extern const struct action_ops action_return_leaders;

/* connector_set.c */
extern const struct action_ops action_connectors_state;
extern const struct action_ops action_connectors_restart;
