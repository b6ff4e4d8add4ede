/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* alter_configs.c */
extern const struct action_ops action_alter_configs;
extern const struct action_ops action_group_config;
extern const struct action_ops action_broker_config;
extern const struct action_ops action_topic_config;

/* update_features.c */
extern const struct action_ops action_update_features;
extern const struct action_ops action_upgrade_feature;
extern const struct action_ops action_downgrade_feature;

/* cordon.c */
extern const struct action_ops action_cordon;
extern const struct action_ops action_uncordon;

/* log_levels.c */
extern const struct action_ops action_log_levels;

/* subscription_alter.c */
extern const struct action_ops action_subscription_config;
