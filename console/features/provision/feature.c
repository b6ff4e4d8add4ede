#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/features/provision/commands.h"

static const struct command commands[] = {
    {"cluster init", "[HOST]...",
     "write the settings, certificates and passwords of a secure cluster, for `barnabasd setup` on "
     "each host; repeat it to add or replace a host, or to renew or rotate credentials",
     .run = cluster_init_run, .prepare = cluster_init_prepare, .access = COMMAND_STANDALONE,
     .options = "out racks data-dirs controllers port certificates renew replace-host remove-host "
                "rotate recover promote external backup kubernetes name config exec node-timeout "
                "confirm",
     .example = "host1 host2 host3 --out prod", .position = 240},

    {"user provision", "NAME [RIGHT=OBJECT]...",
     "give an application or a person a user with a random password, its ACLs, and the files "
     "NAME.properties "
     "and NAME.kcat. RIGHT is write, read, create, mirror-from or mirror-to for a topic, group, or "
     "transactional-id. A final * makes a name a prefix, and the default group is NAME. "
     "role=viewer can monitor, but not read records; role=operator can read and administer "
     "everything",
     .run = user_provision_run, .access = COMMAND_WRITES,
     .options = "out new-password reuse-password dry-run confirm",
     .example = "billing read=orders write=invoices", .position = 40},
    {.name = nullptr},
};

const struct feature feature_provision = {
    .name = "provision",
    .grammar = &(const struct feature_grammar){.commands = commands},
};
