#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/quorum/kinds.h"
#include "console/features/quorum/screens.h"

static const struct command commands[] = {
    {"broker unregister --controller", "NODE",
     "remove the registration of a stopped controller, which would block feature upgrades",
     .action = &action_unregister_controller, .confirm = "NODE", .example = "4 --confirm 4",
     .position = 210},

    {"quorum describe", "", "show the voters and observers of the metadata quorum",
     .view = &view_quorum},
    {"quorum add-voter", "NODE NAME://HOST:PORT",
     "make a running observer a voter; give its controller listeners, separated by commas",
     .action = &action_add_voter, .example = "4 CONTROLLER://host4:9093"},
    {"quorum remove-voter", "NODE", "remove a voter from the quorum",
     .action = &action_remove_voter, .confirm = "NODE", .example = "4 --confirm 4"},
    {.name = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_quorum_node), "add it as a voter", "quorum add-voter {id} ",
     .input = INPUT_CREATE, .hint = "add voter", .position = 880},
    {KINDS(&object_quorum_node), "remove the voter", "quorum remove-voter {id}",
     .input = INPUT_DELETE, .hint = "remove"},
    {KINDS(&object_quorum_node), "unregister the controller",
     .line = "broker unregister --controller {id}"},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"quorum describe", "An object.", .fields = &quorum_fields},
    {},
};

const struct feature feature_quorum = {
    .nouns = NOUNS({"quorum", "the controllers", .position = 170}),
    .commands = commands,
    .actions = ACTIONS(&action_remove_voter, &action_unregister_controller),
    .views = VIEWS(&view_quorum),
    .tabs = TABS({"Cluster", INPUT_VIEW_9, .view = &view_quorum}),
    .subtabs = SUBTABS({"Cluster", 10, "Quorum", .view = &view_quorum}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"quorum.json", "quorum describe", false}),
    .json_sections = json_sections,
};
