#include "console/core/app/options.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/text/command.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/groups/commands.h"
#include "console/features/groups/group_detail.h"
#include "console/features/groups/kinds.h"
#include "console/features/groups/screens.h"

/* Lets the table appear after one poll, unless --sample asks for the status too. */
static enum err prepare_list(struct options *o, UNUSED struct err_text *text)
{
    if (o->sample_ms < 0 && o->format == FORMAT_TABLE && !o->list.has_details) {
        o->sample_ms = 0;
    }
    return ERR_NONE;
}

static enum err prepare_reset(struct options *o, struct err_text *text)
{
    err_set(text, "%s: --format csv requires --dry-run", o->command->name);
    return o->format == FORMAT_CSV && !o->dry_run ? ERR_INVALID : ERR_NONE;
}

static const struct command commands[] = {
    {"group list", "[TOPIC]", "list the groups with their lag", .view = &view_groups,
     .prepare = prepare_list, .options = "details", .common = "list the groups with their lag",
     .position = 10},
    {"group describe", "GROUP", "show a group's members, offsets and lag", .view = &view_group,
     .options = "filter", .example = "billing",
     .common = "show a group's offsets, and why it lags"},
    {"group describe --members", "GROUP", "list a group's members with their partitions or tasks",
     .view = &view_group_members, .options = "filter", .example = "billing"},
    {"group describe --tasks", "GROUP", "list the active and standby tasks of a streams group",
     .view = &view_group_tasks, .example = "word-count", .options = "filter"},
    {"group describe --topology", "GROUP", "show the source and internal topics of a streams group",
     .view = &view_group_topology, .example = "word-count"},
    {"group reset", "GROUP TO [TOPIC[-PARTITION]]",
     "move a group's offsets, even while it runs. TO is earliest, latest, an offset, +N, -N, a "
     "time "
     "such as 14:30, 2h (ago) or yesterday, current (latest where there is no commit), @FILE "
     "(CSV), "
     "or none to delete them. A topic selects all its partitions, or TOPIC:0,1,2. GROUP may be "
     "new, "
     "or a pattern such as '*'",
     .confirm = "GROUP if it is running", .action = &action_reset_matching,
     .file_action = &action_reset_file,
     .file_help = "FILE has the lines group,topic,partition,offset, and all its groups are reset",
     .file_synopsis = "@FILE", .options = COMMAND_SAVE_OPTIONS, .formats = "csv",
     .prepare = prepare_reset, .example = "billing 2h orders", .common = "move a group's offsets",
     .position = 80},
    {"group reset --create-share", "NAME TO TOPIC[-PARTITION]",
     "create a share group that starts at TO, which is as in `group reset`",
     .action = &action_create_share_group, .example = "workers earliest jobs"},
    {"group skip",
     .help =
         "get a group past a bad record: copy the records from its committed offset through "
         "OFFSET to a dead-letter topic, and commit the next offset. A running group is paused for "
         "that; one that cannot be is awaited for 2 minutes, or for --timeout",
     .action = &action_group_skip, .prepare = group_skip_prepare,
     .confirm = "GROUP, or access if the copies have more readers",
     .example = "billing orders:2 798 --confirm billing"},
    {"group delete", .help = "delete an empty group and its offsets",
     .action = &action_group_delete, .options = "filter", .confirm = "GROUP",
     .example = "billing --confirm billing", .position = 120},
    {"group remove-member", "GROUP MEMBER|all",
     "remove a member without waiting for its session to expire; MEMBER is a member id or an "
     "instance id",
     .action = &action_group_remove_member, .confirm = "GROUP for all",
     .example = "billing billing-3"},
    {.name = nullptr},
};

static const char *require_topology(const struct object *o)
{
    const struct model_group *g = model_find_group(o->view->model, o->name);
    return g != NULL && group_type_of(g)->has_topology ? NULL : "not a streams group";
}

static const char *require_one_topic(const struct object *o)
{
    const struct model_group *g = model_find_group(o->view->model, o->name);
    return g == NULL || g->offset_count == 0    ? "it has no offsets"
           : group_detail_has_several_topics(g) ? "it has several; see its Topics tab"
                                                : NULL;
}

static void open_group_topic(struct ui *ui, const struct object *o)
{
    const struct model_group *g = model_find_group(o->view->model, o->name);
    view_stack_push(ui, &VIEW_TARGET(view_named("partition"), .topic = g->offsets->topic,
                                     .partition = ANY_PARTITION));
}

static const char *format_remove_member(struct arena *arena, const struct object *o)
{
    return arena_printf(arena, "group remove-member %s %s",
                        command_quote(arena, o->view->scope.group), command_quote(arena, o->name));
}

static bool has_tasks(const struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    return g != NULL && group_type_of(g)->has_topology;
}

/* A streams group also has internal topics. */
static bool has_several_topics(const struct view *v)
{
    const struct model_group *g = group_detail_selected(v);
    return has_tasks(v) || (g != NULL && group_detail_has_several_topics(g));
}

static const struct row_action menu[] = {
    {KINDS(&object_member), "remove the member", "group remove-member {id}", INPUT_DELETE,
     .format = format_remove_member, .hint = "remove", .position = 470},
    {KINDS(&object_group), "show the lag and its cause", .line = "group describe {id}"},
    {KINDS(&object_group), "reset the offsets", "group reset {id} ", .input = INPUT_OFFSET,
     .hint = "reset"},
    {KINDS(&object_group), "skip a bad record", .line = "group skip {id} "},
    {KINDS(&object_group), "list the members", .line = "group describe --members {id}"},
    {KINDS(&object_group), "show who writes and reads its topic", .run = open_group_topic,
     .find_obstacle = require_one_topic},
    {KINDS(&object_group), "list the tasks", "group describe --tasks {id}",
     .find_obstacle = require_topology},
    {KINDS(&object_group), "show the topology", "group describe --topology {id}",
     .find_obstacle = require_topology},

    {KINDS(&object_group), "edit a setting", "group alter {id} ", .input = INPUT_EDIT,
     .takes_marks = true, .position = 551},
    {KINDS(&object_group), "create a share group", .line = "group reset --create-share "},
    {KINDS(&object_group), "delete the group", "group delete {id}", .input = INPUT_DELETE,
     .takes_marks = true},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"group list",
     "An array. `group describe` and its forms `--members`, `--tasks` and `--topology` select one "
     "group. `members` and `offsets` are `null` if the coordinator did not return them.",
     .view = &view_groups},
    {},
};

const struct feature feature_groups = {
    .nouns = NOUNS({"group", "lag and offsets", .position = 30}),
    .commands = commands,
    .aliases = ALIASES({"groups", "group list", .position = 170}),
    .actions = ACTIONS(&action_group_delete, &action_group_remove_member, &action_group_skip,
                       &action_reset, &action_reset_groups),
    .views = VIEWS(&view_groups, &view_group, &view_group_members, &view_group_tasks,
                   &view_group_topology),
    .tabs =
        TABS({"Groups", INPUT_VIEW_5, &view_groups, &object_group, .summarize = groups_summarize}),
    .subtabs =
        SUBTABS({"Groups", 10, "Partitions", .view = &view_group},
                {"Groups", 20, "Topics", &view_group_topology, .is_available = has_several_topics},
                {"Groups", 30, "Members", .view = &view_group_members},
                {"Groups", 40, "Tasks", &view_group_tasks, .is_available = has_tasks}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"groups.json", "group list", false}),
    .json_sections = json_sections,
};
