#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/views/view.h"
#include "console/features/settings/commands.h"
#include "console/features/settings/kinds.h"

static const struct command_noun nouns[] = {
    {"subscription", "clients' own metrics", .position = 210},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster describe --config", "", "compare the settings of all brokers", .view = &view_configs,
     .position = 60},
    {"cluster describe --features", "", "list the feature levels, such as metadata.version",
     .view = &view_configs, .section = &section_features, .options = "filter", .position = 90},
    {"cluster alter", "KEY[=VALUE]...",
     "change the default settings of all brokers; KEY without a value removes the override",
     .action = &action_cluster_config, .confirm = "cluster when reducing retention",
     .example = "min.insync.replicas=2", .position = 140},
    {"cluster alter --upgrade-feature", "FEATURE=LEVEL...",
     "raise feature levels, once all nodes support them", .action = &action_upgrade_feature,
     .confirm = "cluster for metadata.version and kraft.version",
     .example = "group.version=1 --dry-run"},
    {"cluster alter --downgrade-feature", "FEATURE=LEVEL...",
     "lower feature levels; level 0 disables a feature", .action = &action_downgrade_feature,
     .confirm = "cluster", .example = "group.version=0 --confirm cluster"},

    {"topic describe --config", "TOPIC", "show a topic's settings", .view = &view_configs,
     .example = "orders", .position = 60},
    {"topic alter", "TOPIC KEY[=VALUE]...",
     "change a topic's retention or other settings; KEY without a value removes the override. "
     "TOPIC may be a quoted pattern such as 'orders.*'",
     .action = &action_topic_config, .options = "filter",
     .confirm = "TOPIC when reducing retention",
     .example = "orders retention.ms=14d segment.bytes=256MiB", .position = 110},

    {"group describe --config", "GROUP", "show a group's settings", .view = &view_configs,
     .example = "billing", .position = 60},
    {"group alter", "GROUP KEY[=VALUE]...",
     "change a group's settings; KEY without a value removes the override",
     .action = &action_group_config, .options = "filter",
     .example = "billing consumer.session.timeout.ms=60s", .position = 110},

    {"broker describe --config", "BROKER", "show a broker's settings", .view = &view_configs,
     .example = "2", .position = 60},
    {"broker describe --loggers", "BROKER", "show a broker's log levels", .view = &view_configs,
     .section = &section_loggers, .example = "2", .options = "filter"},
    {"broker alter", "BROKER KEY[=VALUE]...",
     "change a broker's settings; KEY without a value removes the override",
     .action = &action_broker_config, .confirm = "BROKER when reducing retention",
     .example = "2 message.max.bytes=4MiB", .position = 140},
    {"broker alter --loggers", "BROKER [LOGGER=]LEVEL...",
     "change a broker's log level until it restarts; LEVEL is ERROR, WARN, INFO or DEBUG",
     .action = &action_log_levels, .example = "2 DEBUG"},
    {"broker cordon", "BROKER DIR",
     "stop placing new replicas in a log directory; DIR may be * for all", .action = &action_cordon,
     .example = "2 /disk1/kafka", .position = 220},
    {"broker cordon --off", "BROKER DIR", "the same as broker uncordon", .action = &action_uncordon,
     .example = "2 /disk1/kafka"},
    {"broker uncordon", "BROKER DIR", "let a log directory receive new replicas again",
     .action = &action_uncordon, .example = "2 /disk1/kafka"},

    {"subscription list", "", "list the subscriptions to clients' own metrics",
     .run = subscription_list_run, .options = "filter", .formats = "csv"},
    {"subscription alter", "NAME KEY[=VALUE]...",
     "create or change a subscription. KEY is metrics, interval.ms or match; without a value it is "
     "removed, and the subscription ends with its last setting",
     .action = &action_subscription_config,
     .example = "senders metrics=org.apache.kafka.producer."},
    {.name = nullptr},
};

static const struct command_alias aliases[] = {
    {"configs", "cluster describe --config", .position = 80},
    {.name = nullptr},
};

static const struct action_ops *const actions[] = {
    &action_alter_configs,
    &action_log_levels,
    &action_subscription_config,
    &action_update_features,
    nullptr,
};

static const struct feature_grammar grammar = {
    .nouns = nouns, .commands = commands, .aliases = aliases};

const struct feature feature_settings = {
    .name = "settings",
    .grammar = &grammar,
    .actions = actions,
};
