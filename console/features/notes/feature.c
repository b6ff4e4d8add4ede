/* What operators tell each other about an object: that its problems do not matter, or a note. */
#include "console/core/poller/poll_shared_entries.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/text/command_completion.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/row_actions.h"
#include "console/features/notes/commands.h"
#include "console/features/notes/screens.h"

static const struct command commands[] = {
    {"group mute", "GROUP", "stop reporting the problems of a retired group, to all operators",
     .run = note_commands_run, .prompt = note_commands_prompt, .example = "billing",
     .position = 121},
    {"group mute --off", "GROUP", "the same as group unmute", .run = note_commands_run,
     .prompt = note_commands_prompt, .example = "billing"},
    {"group unmute", "GROUP", "report a muted group's problems again", .run = note_commands_run,
     .prompt = note_commands_prompt, .example = "billing"},
    {"topic mute", "TOPIC", "stop reporting that a topic's traffic is unusual, to all operators",
     .run = note_commands_run, .prompt = note_commands_prompt, .example = "orders",
     .position = 900},
    {"topic unmute", "TOPIC", "report a muted topic's traffic again", .run = note_commands_run,
     .prompt = note_commands_prompt, .example = "orders"},

    {"note list", "[OBJECT]", "list the notes and the shared mutes, or those of one object",
     .view = &view_notes, .position = 10},
    {"note add", "OBJECT TEXT...",
     "leave a note for other operators; OBJECT is group=GROUP, topic=TOPIC, broker=BROKER or "
     "cluster",
     .run = note_commands_run, .prompt = note_commands_prompt, .access = COMMAND_WRITES,
     .example = "group=billing 'the fix ships at 09:00'"},
    {"note delete", "NOTE", "delete a note or a shared mute, given its id",
     .run = note_commands_run, .prompt = note_commands_prompt, .access = COMMAND_WRITES,
     .example = "3fa85c21d0"},
    {.name = nullptr},
};

static void offer_objects(const struct completion *c, const struct model *m)
{
    completion_offer(c, "cluster");
    FOR_EACH(b, m->brokers, m->broker_count) {
        completion_offer(c, TEXT_FORMAT("broker=%" PRId32, b->id));
    }
    FOR_EACH(t, m->topics, m->topic_count) {
        completion_offer(c, TEXT_FORMAT("topic=%s", t->name));
    }
    FOR_EACH(g, m->groups, m->group_count) {
        completion_offer_name(c, TEXT_FORMAT("group=%s", g->group));
    }
}

static void offer_notes(const struct completion *c, const struct model *m)
{
    FOR_EACH(entry, shared_entries_of(m)->items, shared_entries_of(m)->count) {
        if (entry->kind != SHARED_CHANGE) {
            completion_offer(c, entry->id);
        }
    }
}

static const struct placeholder placeholders[] = {
    {"OBJECT", .offer = offer_objects},
    {"NOTE", .offer = offer_notes},
    {.names = nullptr},
};

static const char *format_object(struct arena *arena, const struct object *o)
{
    if (o->kind == &object_broker) {
        return arena_printf(arena, "broker=%" PRId64, o->number);
    }
    if (o->kind == &object_topic || o->kind == &object_group) {
        return arena_printf(arena, "%s=%s", o->kind == &object_topic ? "topic" : "group",
                            command_quote(arena, o->name));
    }
    return "cluster";
}

static const char *format_add(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "note add %s ", format_object(arena, o));
}

static const char *format_list(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "note list %s", format_object(arena, o));
}

/* The list of partitions is also the page of a topic or a broker. */
static const char *format_add_to_page(struct arena *arena, const struct object *o)
{
    const struct view_target *page = &o->view->scope;
    struct object shown = {page->group != nullptr            ? &object_group
                           : page->topic != nullptr          ? &object_topic
                           : page->broker != MODEL_NO_BROKER ? &object_broker
                                                             : &object_cluster,
                           text_or(page->group, page->topic), .number = page->broker};
    return format_add(arena, &shown);
}

static const struct row_action menu[] = {
    {KINDS(&object_group), "mute its problems", .line = "group mute {id}", .takes_marks = true,
     .position = 550},
    {KINDS(&object_group), "unmute its problems", .line = "group unmute {id}", .takes_marks = true},

    {KINDS(&object_topic), "mute reports about its traffic", .line = "topic mute {id}",
     .takes_marks = true, .position = 1400},
    {KINDS(&object_topic), "unmute those reports", .line = "topic unmute {id}",
     .takes_marks = true},
    {KINDS(&object_group, &object_topic, &object_broker), "add a note", "note add {id} ",
     INPUT_NOTE, .format = format_add, .needs_barnabas = true},
    {KINDS(&object_group, &object_topic, &object_broker), "list its notes", "note list {id}",
     .format = format_list, .needs_barnabas = true},
    {KINDS(&object_cluster), "list the notes and mutes", "note list", .needs_barnabas = true},
    {KINDS(&object_note), "delete the note or mute", "note delete {id}", .input = INPUT_DELETE},
    {KINDS(&object_screen), "add a note on this page", "note add cluster ", INPUT_NOTE,
     .format = format_add_to_page, .needs_barnabas = true, .is_general = true},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"note list",
     "An array, the newest first. `note add` and `note delete` print `{id}`. `group mute` and "
     "`topic mute` print the name, `muted` and `shared`, which is false for a mute on this machine "
     "only. If a group, a topic, a broker or the cluster has notes or a shared mute, its "
     "`describe` command has the same array under the key `notes`, in each row if it prints "
     "several.",
     .view = &view_notes},
    {},
};

const struct feature feature_notes = {
    .polling = &(const struct feature_polling){.request = poll_shared_entries_request},
    .nouns = NOUNS({"note", "notes for colleagues", .position = 75}),
    .commands = commands,
    .aliases = ALIASES({"notes", "note list", .position = 900}),
    .placeholders = placeholders,
    .views = VIEWS(&view_notes),
    .extensions =
        VIEW_EXTENSIONS(&notes_in_group, &notes_in_partitions, &notes_in_flow, &notes_in_overview),
    .menu = menu,
    .task = &note_commands_task,
    .json_sections = json_sections,
};
