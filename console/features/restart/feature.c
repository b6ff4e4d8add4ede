#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/text/shared_options.h"
#include "console/core/ui/row_actions.h"
#include "console/features/restart/commands.h"
#include "console/features/restart/conditions.h"

static const struct parameter restart_parameters[] = {
    {OPTION_BROKERS, STORED_IN(struct restart_options, brokers)},
    {OPTION_RACK, STORED_IN(struct restart_options, rack)},
    {OPTION_EXEC, STORED_IN(struct restart_options, command)},
    {OPTION_NODE_TIMEOUT, STORED_IN(struct restart_options, timeout_ms)},
    {OPTION_ALLOW_OUTAGE, STORED_IN(struct restart_options, allows_outage)},
    {.name = nullptr},
};

static const struct parameter continue_parameters[] = {
    {PARAMETER_ARGUMENT, .value = "NODE", STORED_IN(struct restart_options, node),
     .parse = parameter_parse_broker},
    {OPTION_EXEC, STORED_IN(struct restart_options, command)},
    {OPTION_NODE_TIMEOUT, STORED_IN(struct restart_options, timeout_ms)},
    {OPTION_ALLOW_OUTAGE, STORED_IN(struct restart_options, allows_outage)},
    {.name = nullptr},
};

static const struct parameter end_parameters[] = {
    {PARAMETER_ARGUMENT, .value = "NODE", STORED_IN(struct restart_options, node),
     .parse = parameter_parse_broker},
    {OPTION_EXEC, STORED_IN(struct restart_options, command)},
    {OPTION_NODE_TIMEOUT, STORED_IN(struct restart_options, timeout_ms)},
    {.name = nullptr},
};

static const struct parameter retire_parameters[] = {
    {PARAMETER_ARGUMENT, .value = "BROKER", STORED_IN(struct restart_options, node),
     .parse = parameter_parse_broker},
    {OPTION_EXEC, STORED_IN(struct restart_options, command)},
    {OPTION_NODE_TIMEOUT, STORED_IN(struct restart_options, timeout_ms)},
    {OPTION_ALLOW_OUTAGE, STORED_IN(struct restart_options, allows_outage)},
    {OPTION_ALLOW_TWO_VOTERS, STORED_IN(struct restart_options, allows_two_voters)},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster restart", "",
     "restart the nodes one at a time, each when it is safe, with its leaders moved away and back",
     .run = cluster_restart_run, .parameters = restart_parameters,
     .prepare = cluster_restart_prepare, .access = COMMAND_WRITES, .options = "dry-run confirm",
     .example = "--exec 'ssh {host} sudo systemctl restart barnabasd'", .position = 170},
    {"cluster continue-restart",
     .help =
         "continue a rolling restart whose console has died, from the node that it has left marked",
     .run = cluster_restart_continue, .parameters = continue_parameters,
     .prepare = cluster_restart_prepare, .access = COMMAND_WRITES, .options = "dry-run confirm",
     .example = "2 --exec './restart-node {host}'"},
    {"cluster end-outage",
     .help = "end a restart or a retirement whose console has died: remove the node's mark, and "
             "return its leaders. With --exec, start the node first if it is down",
     .run = cluster_restart_end_outage, .parameters = end_parameters,
     .prepare = cluster_restart_prepare, .access = COMMAND_WRITES, .options = "dry-run confirm",
     .example = "2"},

    {"broker retire",
     .help = "take a node out of the cluster for good: drain it, have it stopped, and remove its "
             "vote and its registrations. BROKER may be a dedicated controller",
     .run = broker_retire_run, .parameters = retire_parameters, .prepare = cluster_restart_prepare,
     .access = COMMAND_WRITES, .options = "throttle dry-run confirm", .confirm = "BROKER",
     .example = "4 --dry-run", .position = 190},
    {.name = nullptr},
};

/* These commands run only in a shell, so choosing a row shows the line to type there. */
static const struct row_action menu[] = {
    {KINDS(&object_broker), "restart it safely", "cluster restart --broker {numbers}",
     .takes_marks = true, .position = 831},
    {KINDS(&object_broker), "retire: remove it for good", .line = "broker retire {id}"},
    {KINDS(&object_broker, &object_cluster), "restart all nodes, one at a time",
     .line = "cluster restart"},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"cluster restart",
     .text = "An object.\n\n"
             "| Field | Meaning |\n"
             "|---|---|\n"
             "| `result`, `message` | `done`, `stopped` (it can be resumed), `refused`, `invalid` "
             "or `unknown`; the outcome as text |\n"
             "| `id` | The id for `change continue`, or `null` if nothing was started |\n"
             "| `nodes` | An array of `{node, role, rack, host, state, old_version, new_version, "
             "verified, unrestored_partitions}`, in the planned order |\n"
             "| `acks_one_topics` | The names of the topics that [would refuse their `acks=1` "
             "writes](operations.md#rolling-restarts) during the restart. Empty in `change "
             "continue`. |\n\n"
             "`state` is `pending`, `evacuating`, `restarting`, `failed`, `rejoining` or `done`. "
             "`verified` is false if only the command's exit status shows the restart. If a leader "
             "could not be restored, `result` is `partial` and the exit status 1."},
    {},
};

const struct feature feature_restart = {
    .commands = commands,
    .conditions = restart_conditions,
    .menu = menu,
    .json_sections = json_sections,
};
