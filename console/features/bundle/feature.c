#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/features/bundle/commands.h"

static const struct command commands[] = {
    {"cluster bundle", "FILE",
     "write settings, metrics, events and listings to a tar archive for a bug report; exits with 3 "
     "if parts are missing",
     .run = cluster_bundle_run, .example = "bundle.tar.gz", .position = 270},
    {.name = nullptr},
};

const struct feature feature_bundle = {
    .commands = commands,
};
