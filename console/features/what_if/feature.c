#include "console/core/app/commands.h"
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

const struct feature feature_what_if = {
    .commands = commands,
    .views = VIEWS(&view_what_if),
    .menu = menu,
};
