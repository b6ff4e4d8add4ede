#include "console/core/app/commands.h"
#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/text/shared_options.h"
#include "console/core/text/summary_fields.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/overview/commands.h"
#include "console/features/overview/overview.h"
#include "console/features/overview/screens.h"

#define OPTION_WAIT                                                                                \
    "wait", 0, nullptr, "first wait until the check passes or --timeout expires", .position = 180

static const struct parameter cluster_check_parameters[] = {
    {OPTION_WAIT, STORED_IN(struct check_options, waits)},
    {"applications", 0, nullptr, "also exit with 1 if a group that is not muted has a problem",
     STORED_IN(struct check_options, counts_applications)},
    {.name = nullptr},
};

static const struct parameter broker_check_parameters[] = {
    {PARAMETER_ARGUMENT, .value = "BROKER", STORED_IN(struct check_options, broker),
     .parse = parameter_parse_broker},
    {OPTION_WAIT, STORED_IN(struct check_options, waits)},
    {.name = nullptr},
};

static const struct parameter group_check_parameters[] = {
    {PARAMETER_ARGUMENT, .value = "GROUP", STORED_IN(struct check_options, group)},
    {OPTION_WAIT, STORED_IN(struct check_options, waits)},
    {.name = nullptr},
};

static const struct parameter event_parameters[] = {
    {OPTION_BROKERS, STORED_IN(struct event_options, broker)},
    {"topic", 0, "TOPIC", "list only the events of this topic",
     STORED_IN(struct event_options, topic), .at_prompt = true},
    {"group", 0, "GROUP", "list only the events of this group",
     STORED_IN(struct event_options, group), .at_prompt = true},
    {"user", 0, "USER",
     "list the logins, denials, reads, writes and changes of this user, or with * of all users",
     STORED_IN(struct event_options, user), .at_prompt = true},
    {OPTION_FROM, STORED_IN(struct event_options, from)},
    {OPTION_TO, STORED_IN(struct event_options, to)},
    {.name = nullptr},
};

static const struct parameter handover_parameters[] = {
    {OPTION_FROM, STORED_IN(struct event_options, from)},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster check", "",
     "print the cluster's health; exits with 0 (ok), 1 (warning), 2 (critical) or 3 (unknown)",
     .run = health_check_run, .parameters = cluster_check_parameters,
     .prepare = health_check_prepare_cluster, .is_check = true, .example = "--wait --timeout 5m",
     .common = "print the cluster's health, and the causes of problems", .position = 10},
    {"cluster describe", "", "show the cluster's health and totals", .view = &view_overview,
     .position = 30},
    {"cluster describe --events", "", "list what the nodes have recorded, grouped into incidents",
     .view = &view_events, .parameters = event_parameters, .limit_view = events_select,
     .prompt = events_prompt, .options = "filter", .example = "--from 12h", .position = 50},
    {"cluster describe --handover", "",
     "list what failed in the last day, who did what about it, and what is still running",
     .view = &view_handover, .parameters = handover_parameters, .limit_view = events_select,
     .prompt = events_prompt, .options = "filter", .example = "--from 3d"},
    {"cluster describe --id", "", "print only the cluster's id",
     .run = metadata_listings_cluster_id, .position = 100},

    {"topic list --names", "", "print only the names, which takes a single request",
     .run = metadata_listings_topic_names, .options = "filter", .formats = "csv", .position = 30},

    {"group check",
     .help = "test whether a group is keeping up; exits with 0 (yes), 1 (no) or 3 (unknown)",
     .run = health_check_run, .parameters = group_check_parameters,
     .prepare = health_check_prepare_group, .is_check = true, .example = "billing", .position = 70},

    {"broker list --apis", "", "list the versions of the APIs that each broker supports",
     .run = metadata_listings_apis, .options = "filter", .formats = "csv", .position = 30},
    {"broker check",
     .help = "test whether a broker is safe to restart; exits with 0 (yes), 2 (no) or 3 (unknown)",
     .run = health_check_run, .parameters = broker_check_parameters, .is_check = true,
     .example = "2 --wait --timeout 5m", .position = 80},
    {.name = nullptr},
};

static void open_events(struct ui *ui, const struct object *o)
{
    struct view_target to = VIEW_TARGET(&view_events, .partition = ANY_PARTITION);
    object_limit_target(o, &to);
    to.directory = NULL; /* The events of a directory are those of its broker. */
    view_stack_push(ui, &to);
}

static const char *require_remedy(const struct object *o)
{
    return overview_selected_remedy(o->view) != NULL ? NULL : "the row is not a problem";
}

static void offer_remedy(struct ui *ui, const struct object *o)
{
    /* The command may replace the view, and with it the remedy. */
    const char *command = TEXT_FORMAT("%s", overview_selected_remedy(o->view)->command);
    if (command[0] != '\0') {
        command_run(ui, command);
    } else {
        view_stack_open_selected(ui);
    }
}

static void chart_next_series(struct ui *ui, UNUSED const struct object *o)
{
    overview_chart_next_series(ui_view(ui));
}

static void chart_longer_time(struct ui *ui, UNUSED const struct object *o)
{
    overview_chart_step_span(ui_view(ui), 1);
}

static void chart_shorter_time(struct ui *ui, UNUSED const struct object *o)
{
    if (!overview_chart_step_span(ui_view(ui), -1)) {
        UI_INFORM(ui, "this is the chart's shortest time; press < to look further back");
    }
}

static const struct row_action menu[] = {
    {KINDS(&object_with_events), "list the events", .input = INPUT_EVENTS, .run = open_events,
     .position = 750},

    {KINDS(&object_cluster), "preview the remedy, or show the evidence", .input = INPUT_REMEDY,
     .find_obstacle = require_remedy, .run = offer_remedy, .position = 1000},
    {KINDS(&object_cluster), "enlarge the chart, or show its next series", .input = INPUT_FORMAT,
     .run = chart_next_series, .hint = "chart"},
    {KINDS(&object_cluster), "chart a longer time", .input = INPUT_SORT_BACK,
     .run = chart_longer_time},
    {KINDS(&object_cluster), "chart a shorter time", .input = INPUT_SORT_NEXT,
     .run = chart_shorter_time},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"cluster describe",
     "An object. `cluster check`, `broker check` and `group check` print only `cluster_id`, "
     "`verdict`, `causes`, `reasons`, `taken_ms` and a one-line `summary`. `verdict` and `summary` "
     "are about the checked object.",
     .fields = &cluster_fields},
    {"cluster describe --events",
     "An array of [events](console.md#events-and-incidents). The newest incident is first, and the "
     "events of one incident are in the order of time.",
     .view = &view_events},
    {"cluster describe --handover",
     .text = "An array of `{at_ms, kind, description, author, id, status, unfinished, can_undo}`. "
             "What is unfinished comes first, and then the newest. `kind` is `incident`, "
             "`group_stalled`, `change`, `note`, `mute`, `work` for the cluster's moves and a "
             "broker's maintenance, or `request` for a change that was made with another tool. "
             "Only a `change` has an `id` and a `status`, as in `change list`."},
    {"cluster describe --id",
     .text = "An object, `{cluster_id}`. It takes no snapshot and needs no rights on the cluster, "
             "so it suits health checks. It waits up to `--timeout` for a broker, and exits with 1 "
             "if the login fails."},
    {"topic list --names", .text = "An array of `{topic}`. It suits health checks in the same way "
                                   "as `cluster describe --id`."},
    {"broker list --apis",
     .text = "An array of `{broker, api, key, min, max, address, rack}`, where `min` and `max` are "
             "versions. A broker that does not respond has one row without an API. The command "
             "suits health checks in the same way as `cluster describe --id`."},
    {"cluster list",
     .text = "An array with one element per cluster in `console.ini`.\n\n"
             "| Field | Meaning |\n"
             "|---|---|\n"
             "| `context`, `bootstrap_servers` | The context's name and address |\n"
             "| `reachable` | False if the cluster did not respond |\n"
             "| `verdict` | As in [cluster describe](#cluster-describe); `null` without data |\n"
             "| `problem` | The most severe finding, or the connection error |"},
    {},
};

const struct feature feature_overview = {
    .nouns = NOUNS({"cluster", "health and balance", .position = 10}),
    .commands = commands,
    .aliases = ALIASES({"overview", "cluster describe", .position = 10},
                       {"events", "cluster describe --events", .position = 40},
                       {"handover", "cluster describe --handover", .position = 41}),
    .views = VIEWS(&view_overview, &view_events, &view_incident, &view_handover),
    .tabs = TABS({"Overview", INPUT_VIEW_1, .view = &view_overview},
                 {"Events", INPUT_VIEW_7, .view = &view_events}),
    .subtabs = SUBTABS({"Topics", 60, "Events", .view = &view_events},
                       {"Groups", 70, "Events", .view = &view_events},
                       {"Brokers", 50, "Events", .view = &view_events}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"check.json", "cluster check", false},
                              {"events.json", "cluster describe --events --from 30d", true}),
    .json_sections = json_sections,
};
