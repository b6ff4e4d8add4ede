#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/text/command_completion.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/connect/connect_config.h"
#include "console/features/connect/connector_effects.h"
#include "console/features/connect/facts.h"
#include "console/features/connect/kinds.h"
#include "console/features/connect/screens.h"

static const struct command commands[] = {
    {"connector list", "[TOPIC]",
     "list the connectors with their state and lag, or those that write or read a topic",
     .view = &view_connectors},
    {"connector list --plugins", "", "list the connector classes, converters and transformations",
     .view = &view_connector_plugins},
    {"connector describe", "CONNECTOR",
     "show a connector's tasks, topics, masked config and stack traces", .view = &view_connector,
     .example = "archive"},
    {"connector describe --offsets", "CONNECTOR", "list a connector's offsets",
     .view = &view_connector_offsets, .example = "archive", .options = "filter"},
    {"connector restart", "CONNECTOR... [failed|TASK]",
     "restart connectors and their tasks, only what has failed, or one task. CONNECTOR may be a "
     "pattern such as '*'",
     .action = &action_connector_restart, .example = "'*' failed"},
    {"connector pause", "CONNECTOR...", "suspend a connector's tasks",
     .action = &action_connector_pause, .example = "archive"},
    {"connector resume", "CONNECTOR...", "start a paused or stopped connector",
     .action = &action_connector_resume, .example = "archive"},
    {"connector stop", "CONNECTOR...",
     "shut down a connector's tasks, so that its offsets can be changed",
     .action = &action_connector_stop, .example = "archive"},
    {"connector create", "CONNECTOR|@FILE [@FILE] [KEY=VALUE]...",
     "create a connector from JSON, a properties file or arguments",
     .action = &action_connector_create, .has_secrets = true,
     .example = "@archive.json initial_state=STOPPED"},
    {"connector alter", "CONNECTOR @FILE|KEY[=VALUE]...",
     "change a connector's settings; KEY without a value removes it, and a file replaces them all",
     .action = &action_connector_config, .has_secrets = true, .example = "archive tasks.max=4"},
    {"connector reset", "CONNECTOR @FILE|PARTITION=OFFSET...",
     "reset a stopped connector's offsets; OFFSET is a number, earliest or latest for a sink, JSON "
     "for a "
     "source, or none",
     .action = &action_connector_offsets, .example = "archive orders-0=42"},
    {"connector reset --all", "CONNECTOR", "remove all offsets of a stopped connector",
     .action = &action_connector_reset, .example = "archive"},
    {"connector delete", "CONNECTOR", "delete a connector; its offsets remain",
     .action = &action_connector_delete, .confirm = "CONNECTOR if its config has secrets",
     .example = "archive"},
    {.name = nullptr},
};

static const struct parameter options[] = {
    {"connect-url", 0, "URL", .setting = "connect.url", .is_general = true, .position = 80},
    {.name = nullptr},
};

static void offer_connectors(const struct completion *c, const struct model *m)
{
    FOR_EACH_CONNECTOR(connector, m) {
        completion_offer_name(c, connector->id);
    }
}

static const struct placeholder placeholders[] = {
    {"CONNECTOR CONNECTOR...", .offer = offer_connectors, .shell_parts = 1u << MODEL_CONNECT},
    {.names = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_connector), "restart", "connector restart {names}", .takes_marks = true,
     .position = 1110},
    {KINDS(&object_connector), "restart all failed connectors",
     .line = "connector restart * failed"},
    {KINDS(&object_connector), "restart only its failed tasks", "connector restart {names} failed",
     .takes_marks = true},
    {KINDS(&object_connector), "pause", "connector pause {names}", .takes_marks = true},
    {KINDS(&object_connector), "resume", "connector resume {names}", .takes_marks = true},
    {KINDS(&object_connector), "stop", "connector stop {names}", .takes_marks = true},
    {KINDS(&object_connector), "edit a setting or offset", "connector alter {id} ", INPUT_EDIT,
     .format = connect_format_edit},
    {KINDS(&object_connector), "list the offsets", .line = "connector describe --offsets {id}"},
    {KINDS(&object_connector), "set offsets", .line = "connector reset {id} "},
    {KINDS(&object_connector), "reset the offsets", "connector reset --all {id}",
     .input = INPUT_OFFSET, .hint = "reset"},
    {KINDS(&object_connector), "create a connector", "connector create ", .input = INPUT_CREATE},
    {KINDS(&object_connector), "delete the connector", "connector delete {id}",
     .input = INPUT_DELETE},
    {KINDS(&object_connector), "list the plug-ins", .line = "connector list --plugins"},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"connector list", "An array of connectors. `connector describe` prints one of them.",
     .view = &view_connectors},
    {"connector describe --offsets", "An array.", .view = &view_connector_offsets},
    {"connector list --plugins", "An array.", .view = &view_connector_plugins},
    {},
};

const struct feature feature_connect = {
    .nouns = NOUNS({"connector", "Kafka Connect", .position = 120}),
    .commands = commands,
    .aliases = ALIASES({"connectors", "connector list", .position = 200}),
    .options = options,
    .placeholders = placeholders,
    .actions =
        ACTIONS(&action_connector_config, &action_connector_create, &action_connector_delete,
                &action_connector_offsets, &action_connector_pause, &action_connector_restart,
                &action_connectors_restart, &action_connectors_state),
    .settings = &connect_config_settings,
    .facts = &connect_facts,
    .polling = &connect_polling,
    .conditions = connect_conditions,
    .consequences = &connector_effects,
    .views =
        VIEWS(&view_connectors, &view_connector, &view_connector_offsets, &view_connector_plugins),
    .tabs = TABS({"Connect", INPUT_NONE, &view_connectors, .is_available = connect_is_polled}),
    .menu = menu,
    .extensions =
        VIEW_EXTENSIONS(&connect_in_topics, &connect_in_partitions, &connect_in_all_views),
    .finder = &connect_finder,
    .key_help =
        &(const struct key_help){INPUT_OFFSET,
                                 "reset the offsets of a group or connector, or seek in records"},
    .mask_prompt = connect_mask_prompt,
    .json_sections = json_sections,
};
