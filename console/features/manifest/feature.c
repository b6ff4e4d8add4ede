#include "console/core/app/options.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/row_actions.h"
#include "console/features/manifest/apply.h"
#include "console/features/manifest/commands.h"

static const struct parameter export_parameters[] = {
    {OPTION_PREFIX, STORED_IN(struct export_options, prefix)},
    {"only", 0, "SECTION[,...]", "export only these of defaults, topics, acls, quotas and policies",
     STORED_IN(struct export_options, sections)},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster export", "",
     "print the topics, their settings, ACLs, quotas and policies as YAML; exits with 3 if "
     "something "
     "could not be read",
     .run = cluster_export_run, .parameters = export_parameters, .example = "--prefix shop.",
     .position = 210},
    {"cluster apply",
     .help = "make the cluster match a file in the format of cluster export; --dry-run exits with "
             "0 (no difference) or 4 (drift)",
     .action = &action_apply, .prepare = apply_prepare, .options = "throttle",
     .confirm = "cluster for destructive changes", .example = "topics.yaml --dry-run"},
    {.name = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_cluster), "apply a file of topics", .line = "cluster apply ", .position = 1070},
    {.label = nullptr},
};

const struct feature feature_manifest = {
    .commands = commands,
    .actions = ACTIONS(&action_apply),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"export.yaml", "cluster export", false}),
};
