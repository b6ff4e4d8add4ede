#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/snapshot/healing.h"
#include "console/core/text/command.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/brokers/kinds.h"
#include "console/features/brokers/screens.h"
#include "console/features/partitions/partitions.h"

static const struct command commands[] = {
    {"cluster describe --links", "",
     "show which nodes can connect to each other, and why others cannot", .view = &view_links,
     .options = "filter", .position = 70},

    {"broker list", "", "list the brokers", .view = &view_brokers, .position = 10},
    {"broker list --dirs", "", "list the log directories of all brokers", .view = &view_log_dirs},
    {"broker evacuate",
     .help = "move leadership off a broker, or off several such as 2,3, without moving data",
     .action = &action_evacuate, .options = COMMAND_SAVE_OPTIONS " force", .example = "2",
     .position = 90},
    {"broker evacuate --no-maintenance", "BROKER [FOLLOWER]",
     "move leadership off a broker that is still to be rebuilt if it fails. With FOLLOWER, give "
     "only the partitions with that follower another preferred leader",
     .action = &action_transfer_leaders, .options = COMMAND_SAVE_OPTIONS " force", .example = "3"},
    {"broker return-leaders",
     .help = "end the evacuation of a broker or of several, and move leadership back",
     .action = &action_restore, .options = COMMAND_SAVE_OPTIONS, .example = "2", .position = 120},
    {"broker drain", .help = "move all replicas off a broker, or off several such as 4,5",
     .action = &action_drain, .options = COMMAND_MOVE_OPTIONS " no-wait", .example = "4 --dry-run",
     .position = 160},
    {"broker fill", .help = "move replicas to a new broker until it has an even share",
     .action = &action_spread, .options = COMMAND_MOVE_OPTIONS " no-wait", .example = "4 --dry-run",
     .position = 180},
    {"broker unregister", .help = "remove the registration of a stopped broker",
     .action = &action_unregister, .confirm = "BROKER", .example = "4 --confirm 4",
     .position = 200},
    {.name = nullptr},
};

static const char *require_stopped(const struct object *o)
{
    return model_broker_is_alive(o->view->model, (int32_t)o->number) ? "the broker is running"
                                                                     : NULL;
}

static const struct model_broker *find_broker(const struct object *o)
{
    return model_find_broker(o->view->model, (int32_t)o->number);
}

static const char *require_leaders(const struct object *o)
{
    const struct model *m = o->view->model;
    const struct model_broker *b = find_broker(o);
    if (b == NULL || b->replicas == 0) {
        return "it has no replicas";
    }
    /* Where the controller cannot evacuate, only the order of the replicas shows an evacuation. */
    bool is_reordered = b->leader_roles == 0 && (b->idle || model_is_in_maintenance(m, b->id));
    return model_is_evacuated(m, b->id) || is_reordered ? "it is evacuated" : NULL;
}

static const char *require_evacuation(const struct object *o)
{
    const struct model *m = o->view->model;
    const struct model_broker *b = find_broker(o);
    if (b != NULL && (model_is_in_maintenance(m, b->id) || model_is_evacuated(m, b->id))) {
        return NULL;
    }
    return b == NULL || b->replicas == 0 ? "it has no replicas" : NULL;
}

static const char *require_running(const struct object *o)
{
    const struct model *m = o->view->model;
    return !model_broker_is_alive(m, (int32_t)o->number) ? "the broker is down"
           : m->topic_count == 0                         ? "the cluster has no topics"
                                                         : NULL;
}

static const struct row_action menu[] = {
    {KINDS(&object_broker, &object_broker_pair), "evacuate: move its leaders off it",
     "broker evacuate {numbers}", INPUT_PICK_LEADER, .takes_marks = true,
     .find_obstacle = require_leaders, .hint = "evacuate", .position = 40},
    {KINDS(&object_broker, &object_broker_pair), "return its leaders",
     "broker return-leaders {numbers}", INPUT_PICK_LEADER, .takes_marks = true,
     .find_obstacle = require_evacuation, .hint = "return leaders"},

    {KINDS(&object_directory), "move all replicas out", "broker drain {number} --dir {name}",
     .input = INPUT_MOVE, .position = 660},
    {KINDS(&object_directory), "cordon: place no new replicas here",
     .line = "broker cordon {number} {name}"},
    {KINDS(&object_directory), "uncordon", .line = "broker uncordon {number} {name}"},

    {KINDS(&object_broker), "drain: move all replicas off it", .line = "broker drain {numbers}",
     .takes_marks = true, .position = 830},
    {KINDS(&object_broker), "fill: move replicas to it", "broker fill {id}", INPUT_PICK_LEADER,
     .find_obstacle = require_running, .hint = "fill"},
    {KINDS(&object_broker), "unregister", "broker unregister {id}", .input = INPUT_DELETE,
     .find_obstacle = require_stopped, .hint = "unregister"},

    {KINDS(&object_cluster), "list the links between nodes", "cluster describe --links",
     .needs_barnabas = true, .position = 990},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"broker list",
     "An array.\n\n"
     "Rates, latencies and `response_us` need two polls, so they are `null` with `--sample 0`. On "
     "Apache Kafka, the values from `version` on are `null`, except for `response_us` and "
     "`bytes_in_per_second`.",
     .view = &view_brokers},
    {"broker list --dirs", "An array.", .view = &view_log_dirs},
    {"The replicas of a log directory",
     "An array, which the console exports from the list of the replicas in one directory.",
     .view = &view_dir_replicas},
    {"cluster describe --links",
     "An array with one object for each link. If the list is hidden or cannot be read, the exit "
     "status is 3.",
     .view = &view_links},
    {},
};

const struct feature feature_brokers = {
    .nouns = NOUNS({"broker", "maintenance and disks", "describe --leaders", .position = 40}),
    .commands = commands,
    .aliases = ALIASES({"links", "cluster describe --links", .position = 70},
                       {"brokers", "broker list", .position = 90},
                       {"log-dirs", "broker list --dirs", .position = 100}),
    .actions = ACTIONS(&action_drain, &action_evacuate, &action_return_leaders, &action_spread,
                       &action_transfer_leaders, &action_unregister),
    .views = VIEWS(&view_brokers, &view_log_dirs, &view_dir_replicas, &view_links),
    .tabs = TABS(
        {"Brokers", INPUT_VIEW_2, &view_brokers, &object_broker, .summarize = brokers_summarize}),
    .subtabs = SUBTABS({"Brokers", 30, "Disks", .view = &view_log_dirs},
                       {"Cluster", 50, "Disks", .view = &view_log_dirs}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"links.json", "cluster describe --links", true},
                              {"brokers.json", "broker list", false},
                              {"log-dirs.json", "broker list --dirs", false}),
    .json_sections = json_sections,
};
