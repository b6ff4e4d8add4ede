#include "console/base/config_value.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/settings/commands.h"
#include "console/features/settings/kinds.h"
#include "console/features/settings/screens.h"

static const struct command commands[] = {
    {"cluster describe --config", "", "compare the settings of all brokers", .view = &view_configs,
     .position = 60},
    {"cluster describe --features", "", "list the feature levels, such as metadata.version",
     .view = &view_configs, .section = &section_features, .options = "filter", .position = 90},
    {"cluster alter", "KEY[=VALUE]...",
     "change the default settings of all brokers; KEY without a value removes the override",
     .action = &action_alter_configs, .confirm = "cluster when reducing retention",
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

/* Returns the command for the selected or marked settings of a topic, group, broker or cluster. */
static const char *format_settings(struct arena *arena, const struct object *o, bool has_values)
{
    const struct view *v = o->view;
    const char *name = text_or(v->scope.group, v->scope.topic);
    const char *line = name != NULL ? arena_printf(arena, "%s alter %s",
                                                   v->scope.group != NULL ? "group" : "topic",
                                                   command_quote(arena, name))
                       : v->scope.broker != MODEL_NO_BROKER
                           ? arena_printf(arena, "broker alter %d", (int)v->scope.broker)
                           : "cluster alter";
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        const struct model_setting *s =
            object_includes_row(o, row) && row->id.number == CONFIGS_SETTING_ROW
                ? model_find_setting(configs_find_settings(v), row->id.name)
                : NULL;
        if (s == NULL || strlen(line) > PROMPT_MAX_BYTES) {
            continue;
        }
        char readable[TEXT_MAX];
        const char *value = !has_values || s->value == NULL || s->sensitive ? "" : s->value;
        bool has_unit = config_value_format(s->name, config_value_number(value), readable);
        line = arena_printf(arena, "%s %s%s", line, command_quote(arena, s->name),
                            has_values ? "=" : "");
        line = row_actions_append_value(arena, line, has_unit ? readable : value);
    }
    return line;
}

static const char *format_edit_settings(struct arena *arena, const struct object *o)
{
    return format_settings(arena, o, true);
}

static const char *format_remove_settings(struct arena *arena, const struct object *o)
{
    return format_settings(arena, o, false);
}

static const char *format_log_level(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "broker alter --loggers %d %s=", (int)o->view->scope.broker,
                        command_quote(arena, o->name));
}

static void open_settings(struct ui *ui, const struct object *o)
{
    struct view_target to = VIEW_TARGET(&view_configs);
    object_limit_target(o, &to);
    view_stack_push(ui, &to);
}

static const struct row_action menu[] = {
    {KINDS(&object_client), "subscribe to client metrics", .line = "subscription alter ",
     .position = 630},

    {KINDS(&object_with_settings), "describe the settings", .input = INPUT_DESCRIBE,
     .run = open_settings, .position = 740},

    {KINDS(&object_setting), "edit the value", "topic alter {id}=", INPUT_EDIT, .takes_marks = true,
     .format = format_edit_settings, .has_several_commands = true, .position = 760},
    {KINDS(&object_setting), "remove the override", "topic alter {id}", INPUT_DELETE,
     .takes_marks = true, .format = format_remove_settings, .hint = "unset",
     .has_several_commands = true},
    {KINDS(&object_logger), "set the log level", "broker alter --loggers {id}=", INPUT_EDIT,
     .format = format_log_level},
    {KINDS(&object_feature), "upgrade",
     "cluster alter --upgrade-feature {id}=", .input = INPUT_EDIT, .hint = "upgrade"},
    {KINDS(&object_feature), "downgrade", .line = "cluster alter --downgrade-feature {id}="},
    {KINDS(&object_broker), "edit a setting", "broker alter {id} ", .input = INPUT_EDIT},
    {KINDS(&object_broker), "list the log levels", .line = "broker describe --loggers {id}"},

    {KINDS(&object_cluster), "edit a default setting", "cluster alter ", .input = INPUT_EDIT,
     .position = 1040},
    {KINDS(&object_cluster), "list the feature levels", .line = "cluster describe --features"},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"describe --config",
     "An array of settings. `cluster describe --config` lists those of all brokers. `broker "
     "describe --loggers` has the same form, with a logger as `name` and its level as `value`.",
     .fields = &setting_fields},
    {"cluster describe --features", "An array.", .section = &section_features},
    {"subscription list", .text = "An array of `{name, settings}`. `settings` maps `metrics`, "
                                  "`interval.ms` and `match` to their values, as strings."},
    {},
};

const struct feature feature_settings = {
    .nouns = NOUNS({"subscription", "clients' own metrics", .position = 210}),
    .commands = commands,
    .aliases = ALIASES({"configs", "cluster describe --config", .position = 80}),
    .actions = ACTIONS(&action_alter_configs, &action_log_levels, &action_subscription_config,
                       &action_update_features),
    .views = VIEWS(&view_configs),
    .subtabs = SUBTABS({"Topics", 40, "Settings", .view = &view_configs},
                       {"Groups", 50, "Settings", .view = &view_configs},
                       {"Brokers", 40, "Settings", .view = &view_configs},
                       {"Cluster", 60, "Settings", .view = &view_configs}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"features.json", "cluster describe --features", false}),
    .json_sections = json_sections,
};
