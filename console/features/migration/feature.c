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

const struct feature feature_migration = {
    .commands = commands,
};
