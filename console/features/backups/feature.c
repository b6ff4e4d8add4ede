#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/backups/backup_effects.h"
#include "console/features/backups/backup_list.h"
#include "console/features/backups/backup_options.h"
#include "console/features/backups/catalog.h"
#include "console/features/backups/facts.h"
#include "console/features/backups/kinds.h"
#include "console/features/backups/screens.h"

static const struct parameter list_parameters[] = {
    {OPTION_SOURCE, STORED_IN(struct restore_options, key_prefix)},
    {OPTION_SOURCE_CLUSTER, STORED_IN(struct restore_options, cluster_id)},
    {OPTION_VERIFY, STORED_IN(struct restore_options, verifies)},
    {OPTION_AT, STORED_IN(struct restore_options, at_ms)},
    {"points", 0, nullptr, "list each restore point",
     STORED_IN(struct restore_options, lists_points)},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"backup describe", "", "show what a disaster would lose of each topic, and the restores",
     .view = &view_backups},
    {"backup list", "[NAME]...",
     "list the topics of a backup with their restore points, or the partitions of some; exits "
     "with 1 if it has a problem",
     .run = backup_list_run, .parameters = list_parameters, .options = "filter", .formats = "csv",
     .example = "'*' --source cluster-1/"},
    {"backup restore", "NAME... [KEY=VALUE]...",
     "create topics from a backup. NAME may be a topic id or a pattern such as '*', and KEY=VALUE "
     "replaces a setting",
     .action = &action_backup_restore, .options = "no-wait",
     .confirm = "cluster with --defaults or a lock-out, or access if principals gain any",
     .example = "orders --source cluster-1/ --dry-run"},
    {"backup purge",
     .help = "erase a topic's earlier restore points, and with them its deleted records",
     .action = &action_backup_purge, .confirm = "TOPIC", .example = "orders --before 2d --dry-run"},
    {"backup claim", "", "make this cluster the owner of its key prefix in the object store",
     .action = &action_backup_claim, .confirm = "cluster", .example = "--confirm cluster"},
    {"backup claim --borrowed", "TOPIC",
     "copy the segments that a restored topic borrows from its source; TOPIC may be a pattern",
     .action = &action_backup_take_over, .options = "no-wait", .example = "orders"},
    {"backup claim --fork", "",
     "let a copy of a cluster, or a reverted one, continue under a new key prefix. It reads the "
     "existing objects, and never deletes them",
     .action = &action_backup_fork, .confirm = "cluster", .example = "--dry-run"},
    {.name = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_backup), "restore topics from a backup", "backup restore ", INPUT_CREATE,
     .needs_barnabas = true, .hint = "restore", .position = 420},
    {KINDS(&object_backup), "take over the borrowed segments",
     .line = "backup claim --borrowed {id}"},
    {KINDS(&object_backup), "purge earlier restore points", "backup purge {id}",
     .input = INPUT_DELETE, .hint = "purge"},
    {KINDS(&object_backup), "claim the key prefix", "backup claim", .needs_barnabas = true},
    {KINDS(&object_backup), "fork to a new key prefix", "backup claim --fork",
     .needs_barnabas = true},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"backup describe", "An array with one object for each topic that is not internal.",
     .view = &view_backups},
    {"backup list",
     "An array of topics. The source and the problems are printed on standard error.",
     .fields = &catalog_topic_fields},
    {"backup list with names or --verify", "An array of partitions.",
     .fields = &catalog_partition_fields},
    {"backup list --points", "An array of restore points.", .fields = &catalog_point_fields},
    {},
};

const struct feature feature_backups = {
    .nouns = NOUNS({"backup", "restoring topics", .position = 140}),
    .commands = commands,
    .aliases = ALIASES({"backups", "backup describe", .position = 290}),
    .actions = ACTIONS(&action_backup_claim, &action_backup_fork, &action_backup_purge,
                       &action_backup_restore, &action_backup_take_over),
    .facts = &backup_facts,
    .polling = &backup_polling,
    .conditions = backup_conditions,
    .consequences = &backup_effects,
    .views = VIEWS(&view_backups),
    .subtabs =
        SUBTABS({"Cluster", 40, "Backups", &view_backups, .is_available = page_has_barnabas}),
    .menu = menu,
    .extensions = VIEW_EXTENSIONS(&backups_in_topics),
    .bundle = BUNDLE_LISTINGS({"backups.json", "backup describe", true}),
    .json_sections = json_sections,
};
