#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/features/migration/commands.h"

static const struct command commands[] = {
    {"cluster check --migration", "",
     "list what prevents moving an Apache Kafka cluster to barnabasd; exits with 0 (ready), 1 "
     "(warnings), 2 (blockers) or 3 (something is unchecked)",
     .run = migration_check_run, .is_check = true, .position = 20},
    {.name = nullptr},
};

static const struct json_section json_sections[] = {
    {"cluster check --migration",
     .text =
         "An object with `status` (`ready`, `warning`, `unchecked` or `blocker`) and `findings`, "
         "most severe first. Each finding has a `severity` (one of the last three values), a "
         "`problem`, a `remedy` and `objects`, an array of names such as `\"topic orders\"`."},
    {},
};

const struct feature feature_migration = {
    .commands = commands,
    .json_sections = json_sections,
};
