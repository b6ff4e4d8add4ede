#include "console/core/app/commands.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/text/shared_options.h"
#include "console/core/ui/row_actions.h"
#include "console/features/what_if/commands.h"
#include "console/features/what_if/screens.h"

static const struct parameter parameters[] = {
    {OPTION_BROKERS, STORED_IN(struct what_if_options, brokers)},
    {OPTION_RACK, STORED_IN(struct what_if_options, rack)},
    {"commands", 0, nullptr, "print all suggested moves as a shell script",
     STORED_IN(struct what_if_options, prints_commands), .position = 730},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster what-if", "",
     "show what the failure of a rack or of some nodes would affect, and the moves that would "
     "prevent it; exits with 0 (nothing), 2 (something) or 3 (unknown)",
     .run = what_if_run, .parameters = parameters, .prompt = what_if_prompt,
     .prompt_view = &view_what_if, .prepare = what_if_prepare, .is_check = true,
     .example = "--rack eu-west-1a", .position = 200},
    {.name = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_broker), "show what would happen if it failed", "cluster what-if",
     .takes_marks = true, .position = 60},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"cluster what-if",
     .text = "An object.\n\n"
             "| Field | Meaning |\n"
             "|---|---|\n"
             "| `nodes` | The ids of the nodes that fail |\n"
             "| `safe`, `summary` | Whether nothing would be affected (`null` if unknown), and "
             "that conclusion as text |\n"
             "| `complete`, `notes` | False if the lists may lack something that could not be "
             "read; an array of texts on what they leave out |\n"
             "| `quorum` | `{voters, voters_left, lost, loses_active_controller}`, or `null` if "
             "unknown |\n"
             "| `partitions` | An array of `{topic, partition, effect, in_sync_left, min_isr, "
             "move, advice}`, the worst [effect](console.md#what-if-a-rack-fails) first. `move` is "
             "`{replicas, command}`, or `null` if no reassignment helps |\n"
             "| `groups` | An array of `{group, coordinator_effect, affected_partitions, "
             "worst_effect}`. An effect may be `none` |\n"
             "| `transactions` | The same, with `transactional_id` |"},
    {},
};

const struct feature feature_what_if = {
    .commands = commands,
    .views = VIEWS(&view_what_if),
    .menu = menu,
    .json_sections = json_sections,
};
