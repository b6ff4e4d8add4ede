#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/row_actions.h"
#include "console/features/records/records.h"
#include "console/features/set_aside/conditions.h"
#include "console/features/set_aside/kinds.h"
#include "console/features/set_aside/screens.h"

static const struct command commands[] = {
    {"set-aside list", "[TOPIC]", "list the data that brokers keep apart from their live replicas",
     .view = &view_set_aside},
    {"set-aside consume", "ID [topic=TOPIC] [broker=BROKER]",
     "print an item's records; aborted ones, and those whose outcome is not in the item, are "
     "marked. Exits with 1 if part of it was not read",
     .run = consume_item_run, .shared_parameters = record_options_parameters,
     .options = "limit committed no-decode " RECORD_PROTO_OPTIONS, .formats = "csv raw",
     .example = "5f0c21ab --format json"},
    {"set-aside purge", "ID|topic=TOPIC|broker=BROKER...",
     "erase these items, or all those of a topic or broker, and wait until they are gone",
     .action = &action_set_aside_purge,
     .confirm = "TOPIC, or cluster for several, if it may be the last copy",
     .example = "topic=orders broker=3 --dry-run"},
    {.name = nullptr},
};

static const char *require_topic(const struct object *o)
{
    const struct set_aside_entry *item = o->row->item;
    return text_or(item->topic, "")[0] != '\0' ? NULL : "its topic is unknown";
}

static const char *format_undelete(struct arena *arena, const struct object *o)
{
    const struct set_aside_entry *item = o->row->item;
    return arena_printf(arena, "topic undelete %s", command_quote(arena, item->topic));
}

static const struct row_action menu[] = {
    {KINDS(&object_set_aside), "undelete its topic", "topic undelete {name}",
     .format = format_undelete, .find_obstacle = require_topic, .position = 370},
    {KINDS(&object_set_aside), "purge the item", "set-aside purge {id}", .input = INPUT_DELETE,
     .hint = "purge"},
    {KINDS(&object_set_aside), "adopt the strays of a topic", "topic undelete --strays ",
     .needs_barnabas = true},
    {KINDS(&object_topic, &object_set_aside), "purge a deleted topic", "topic purge ",
     .needs_barnabas = true},

    {KINDS(&object_directory, &object_topic), "list deleted and set-aside data", "set-aside list",
     .needs_barnabas = true, .position = 700},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"set-aside list",
     "An array with one element for each item. The exit status is 3 if a broker's items are not "
     "all known.",
     .view = &view_set_aside},
    {},
};

const struct feature feature_set_aside = {
    .nouns = NOUNS({"set-aside", "deleted and stray data", .position = 200}),
    .commands = commands,
    .actions = ACTIONS(&action_set_aside_purge),
    .views = VIEWS(&view_set_aside),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"set-aside.json", "set-aside list", true}),
    .conditions = set_aside_conditions,
    .json_sections = json_sections,
};
