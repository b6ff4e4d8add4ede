#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/healing.h"
#include "console/core/text/command.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/healing/conditions.h"
#include "console/features/healing/kinds.h"
#include "console/features/healing/screens.h"

#define GOAL_SYNOPSIS "rebuild|drain|fill|rack|disk|grow|rebalance [BROKER]"

static const struct command commands[] = {
    {"broker evacuate --mark-only",
     .help = "only begin the maintenance; the controller moves the leaders unless a node runs "
             "Apache Kafka",
     .action = &action_begin_maintenance, .example = "2", .position = 110},
    {"broker return-leaders --mark-only",
     .help = "only end the maintenance; the controller returns the leaders that it has moved",
     .action = &action_end_maintenance, .example = "2", .position = 130},

    {"healing describe", "",
     "show what the cluster is moving and why, what is blocked, and its recent decisions",
     .view = &view_healing},
    {"healing accept", GOAL_SYNOPSIS, "start a proposal, or a rebuild before its delay has passed",
     .action = &action_healing_accept, .options = "throttle", .example = "rebuild 4"},
    {"healing cancel", GOAL_SYNOPSIS,
     "cancel the remaining moves; a drained broker may then receive replicas again",
     .action = &action_healing_cancel, .example = "drain 4"},
    {"healing pause", "", "let the running moves finish, and start no others",
     .action = &action_healing_pause},
    {"healing pause --off", "", "the same as healing resume", .action = &action_healing_resume},
    {"healing resume", "", "end a pause", .action = &action_healing_resume},
    {.name = nullptr},
};

static const char *require_proposal(const struct object *o)
{
    const struct model_goal *g = o->row->item;
    return g->state == HEALING_GOAL_DONE ? "it is done"
           : g->requested                ? "it has been requested already"
                                         : nullptr;
}

/* To cancel a finished drain lets the broker receive replicas again. */
static const char *require_work(const struct object *o)
{
    const struct model_goal *g = o->row->item;
    return g->state == HEALING_GOAL_DONE && g->trigger != HEALING_DRAIN ? "it is done"
           : g->state == HEALING_GOAL_PROPOSED && g->moves_running == 0 ? "it is only proposed"
                                                                        : nullptr;
}

static const struct row_action menu[] = {
    {KINDS(&object_goal), "accept the proposal", "healing accept {name} {number}", INPUT_REMEDY,
     .find_obstacle = require_proposal, .hint = "start", .position = 910},
    {KINDS(&object_goal), "cancel the remaining moves", "healing cancel {name} {number}",
     .input = INPUT_CANCEL, .find_obstacle = require_work},
    {KINDS(&object_goal), "pause self-healing", "healing pause", .needs_barnabas = true},
    {KINDS(&object_goal), "resume self-healing", "healing resume", .needs_barnabas = true},

    {KINDS(&object_goal), "rebalance the cluster's disk usage", .line = "cluster rebalance",
     .position = 970},
    {KINDS(&object_goal), "throttle replication", .line = "cluster throttle "},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"healing describe",
     "An object. The CSV has one row for each goal. On Apache Kafka, `state` is `unsupported`.",
     .fields = &healing_fields},
    {},
};

const struct feature feature_healing = {
    .nouns = NOUNS({"healing", "automatic replica moves", .position = 160}),
    .commands = commands,
    .aliases = ALIASES({"self-healing", "healing describe", .position = 280}),
    .actions = ACTIONS(&action_begin_maintenance, &action_end_maintenance, &action_healing_accept,
                       &action_healing_cancel, &action_healing_pause, &action_healing_resume),
    .views = VIEWS(&view_healing),
    .subtabs =
        SUBTABS({"Cluster", 30, "Healing", &view_healing, .is_available = page_has_barnabas}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"healing.json", "healing describe", true}),
    .conditions = healing_conditions,
    .json_sections = json_sections,
};
