#include "console/core/app/reference/json_reference.h"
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

static const struct json_section json_sections[] = {
    {"cluster bundle",
     .text = "The archive's `index.json`: an object with `console_version`, `time_ms`, `complete` "
             "and `files`. That maps each part's name to its `state` (`complete`, `incomplete`, "
             "`missing` or `unsupported`), its `command` or `null`, and its `messages`."},
    {},
};

const struct feature feature_bundle = {
    .commands = commands,
    .json_sections = json_sections,
};
