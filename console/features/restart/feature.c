#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/features/restart/commands.h"

#define RESTART_OPTIONS "exec node-timeout allow-outage dry-run confirm"

static const struct command commands[] = {
    {"cluster restart", "",
     "restart the nodes one at a time, each when it is safe, with its leaders moved away and back",
     .run = cluster_restart_run, .prepare = cluster_restart_prepare, .access = COMMAND_WRITES,
     .options = "rack broker " RESTART_OPTIONS,
     .example = "--exec 'ssh {host} sudo systemctl restart barnabasd'", .position = 170},
    {"cluster continue-restart", "NODE",
     "continue a rolling restart whose console has died, from the node that it has left marked",
     .run = cluster_restart_continue, .prepare = cluster_restart_prepare_takeover,
     .access = COMMAND_WRITES, .options = RESTART_OPTIONS,
     .example = "2 --exec './restart-node {host}'"},
    {"cluster end-outage", "NODE",
     "end a restart or a retirement whose console has died: remove the node's mark, and return its "
     "leaders. With --exec, start the node first if it is down",
     .run = cluster_restart_end_outage, .prepare = cluster_restart_prepare_takeover,
     .access = COMMAND_WRITES, .options = "exec node-timeout dry-run confirm", .example = "2"},

    {"broker retire", "BROKER",
     "take a node out of the cluster for good: drain it, have it stopped, and remove its vote and "
     "its registrations. BROKER may be a dedicated controller",
     .run = broker_retire_run, .prepare = broker_retire_prepare, .access = COMMAND_WRITES,
     .options = "exec node-timeout throttle allow-two-voters allow-outage dry-run confirm",
     .confirm = "BROKER", .example = "4 --dry-run", .position = 190},
    {.name = nullptr},
};

const struct feature feature_restart = {
    .name = "restart",
    .grammar = &(const struct feature_grammar){.commands = commands},
};
