#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/text/command.h"
#include "console/core/text/command_completion.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/topics/bulk_delete.h"
#include "console/features/topics/commands.h"
#include "console/features/topics/conditions.h"
#include "console/features/topics/held_topic_fields.h"
#include "console/features/topics/kinds.h"
#include "console/features/topics/screens.h"

static const struct command commands[] = {
    {"topic list", "[PATTERN]", "list the topics", .view = &view_topics,
     .common = "list the topics", .position = 10},
    {"topic list --deleted", "", "list the deleted topics that are held, backed up or being purged",
     .run = held_topics_list, .options = "filter", .formats = "csv", .position = 20},
    {"topic create", "NAME [PARTITIONS [REPLICAS]] [KEY=VALUE]...",
     "create a topic; omitted values are the cluster's defaults", .action = &action_topic_create,
     .prepare = topic_create_prepare, .example = "orders 6 3 retention.ms=7d", .position = 100},
    {"topic alter --partitions", "TOPIC TOTAL", "increase a topic's partition count to TOTAL",
     .action = &action_topic_grow, .options = "filter", .confirm = "TOPIC, or cluster for several",
     .example = "orders --partitions 12 --confirm orders", .option_has_value = true,
     .position = 120},
    {"topic delete", .help = "delete a topic and all its records", .action = &action_topic_delete,
     .options = "filter", .confirm = "TOPIC", .example = "orders --confirm orders",
     .position = 140},
    {"topic truncate", "TOPIC[-PARTITION] [TO]",
     "delete the records before TO, which is an offset, a time such as 14:30 or 7d (ago), or by "
     "default latest",
     .action = &action_topic_truncate, .file_action = &action_topic_truncate,
     .file_help = "FILE lists offsets, as for kafka-delete-records.sh", .file_synopsis = "@FILE",
     .options = "save-plan filter", .confirm = "TOPIC, or cluster for several",
     .example = "orders 7d --confirm orders", .position = 170},
    {"topic undelete",
     .help = "bring back held topics with their settings and group offsets; give a name, a topic "
             "id or a pattern such as 'app-*'",
     .action = &action_topic_undelete,
     .confirm = "NAME with --replace, cluster to replace several, or access if --as adds readers",
     .example = "orders"},
    {"topic undelete --strays",
     .help = "after the loss of all metadata, recreate topics and group offsets from the brokers' "
             "strays; NAME may be a topic id or a pattern",
     .action = &action_topic_adopt, .example = "'*' --dry-run"},
    {"topic purge", "NAME",
     "erase all deleted topics of this name and their restore points, and wait for every broker; "
     "NAME may be the id of one",
     .action = &action_topic_purge, .confirm = "NAME", .example = "orders --confirm orders"},
    {.name = nullptr},
};

static void offer_held_topics(const struct completion *c, const struct model *m)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        FOR_EACH(item, set_aside_report_of(b)->items, set_aside_report_of(b)->item_count) {
            if (item->kind == SET_ASIDE_HELD && item->state != SET_ASIDE_ERASING) {
                completion_offer_name(c, text_or(item->topic, ""));
            }
        }
    }
}

static const struct placeholder placeholders[] = {
    {"HELD-TOPIC...", .offer = offer_held_topics, .prompt_parts = 1u << MODEL_SET_ASIDE},
    {.names = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_topic), "create a topic", "topic create ", .input = INPUT_CREATE,
     .position = 270},
    {KINDS(&object_topic, &object_partition), "change the topic's retention",
     .line = "topic alter {name} retention.ms=", .takes_marks = true},
    {KINDS(&object_topic, &object_partition), "edit a setting of the topic", "topic alter {name} ",
     .input = INPUT_EDIT, .takes_marks = true},
    {KINDS(&object_topic), "add partitions", .line = "topic alter {name} --partitions ",
     .takes_marks = true},
    {KINDS(&object_partition), "add partitions", "topic alter {name} --partitions ",
     .input = INPUT_CREATE, .takes_marks = true},
    {KINDS(&object_topic, &object_partition), "change the replication factor",
     .line = "topic alter {name} --replication-factor ", .takes_marks = true},
    {KINDS(&object_topic, &object_partition), "truncate: remove old records",
     .line = "topic truncate {id} ", .takes_marks = true},
    {KINDS(&object_topic), "delete the topic", "topic delete {id}", .input = INPUT_DELETE,
     .takes_marks = true},
    {KINDS(&object_topic), "undelete a topic", "topic undelete ", .needs_barnabas = true},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"topic list", "An array.", .view = &view_topics},
    {"topic list --deleted",
     "An array of held topics, the last to be deleted first, and then of those that have only "
     "restore points left.",
     .fields = &held_topic_fields},
    {},
};

const struct feature feature_topics = {
    .nouns = NOUNS({"topic", "topics and their records", "describe --flow", .position = 20}),
    .commands = commands,
    .aliases = ALIASES({"topics", "topic list", .position = 110}),
    .placeholders = placeholders,
    .actions = ACTIONS(&action_topic_adopt, &action_topic_create, &action_topic_delete,
                       &action_topic_grow, &action_topic_purge, &action_topic_truncate,
                       &action_topic_undelete, &bulk_delete_groups, &bulk_delete_topics),
    .views = VIEWS(&view_topics),
    .tabs =
        TABS({"Topics", INPUT_VIEW_3, &view_topics, &object_topic, .summarize = topics_summarize}),
    .menu = menu,
    .conditions = topics_conditions,
    .json_sections = json_sections,
};
