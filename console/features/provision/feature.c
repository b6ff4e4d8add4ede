#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/text/shared_options.h"
#include "console/features/provision/commands.h"
#include "console/features/restart/restart.h"

#define OPTION_OUT "out", 0, "DIR", "the directory for the files", .position = 330

static const struct parameter init_parameters[] = {
    {OPTION_EXEC, STORED_IN(struct init_options, command)},
    {OPTION_NODE_TIMEOUT, STORED_IN(struct init_options, timeout_ms)},
    {OPTION_OUT, STORED_IN(struct init_options, out_dir)},
    {"racks", 0, "RACK[,...]", "the rack of each HOST, in the same order",
     STORED_IN(struct init_options, layout.racks)},
    {"data-dirs", 0, "DIR[,...]",
     "the log directories of each HOST, one for each disk (default: /var/lib/barnabas/broker)",
     STORED_IN(struct init_options, layout.data_dirs)},
    {"controllers", 0, "HOST[,...]",
     "further hosts that are only controllers (default: the first three HOSTs are also "
     "controllers)",
     STORED_IN(struct init_options, layout.controllers)},
    {"port", 0, "PORT", "the clients' port; the nodes use the next four (default: 9092)",
     STORED_IN(struct init_options, layout.port)},
    {"certificates", 0, "DIR",
     "use your own CA: DIR has ca.pem, and for each host HOST.pem, or HOST.key and HOST.crt",
     STORED_IN(struct init_options, certificates)},
    {"renew", 0, nullptr, "issue new certificates for the HOSTs, by default for all",
     STORED_IN(struct init_options, renews)},
    {"rotate", 0, "KIND[,...]",
     "replace the credentials of nodes, admin, metrics, ca or all; without --exec, repeat it for "
     "each stage",
     STORED_IN(struct init_options, layout.rotated)},
    {"recover", 0, "DIR",
     "rebuild a lost directory from DIR/HOST, a copy of each host's /etc/barnabas, and rotate all "
     "credentials",
     STORED_IN(struct init_options, recovered_from)},
    {"replace-host", 0, "OLD",
     "give the id of the dead node OLD to HOST, by default to a new host of the same name",
     STORED_IN(struct init_options, layout.replaced_host)},
    {"remove-host", 0, "OLD", "revoke the certificates of a retired node, and delete its files",
     STORED_IN(struct init_options, layout.removed_host)},
    {"promote", 0, "HOST", "make the broker HOST a controller too, so that another one can retire",
     STORED_IN(struct init_options, layout.promoted_host)},
    {"external", 0, "ADDRESS[,...]", "a second NAME or NAME:PORT of each HOST, for outside clients",
     STORED_IN(struct init_options, layout.external_addresses)},
    {"backup", 0, "URL",
     "back up all topics to s3://BUCKET/PREFIX?region=REGION, "
     "azure://CONTAINER/PREFIX?account=NAME or file:///DIRECTORY",
     STORED_IN(struct init_options, layout.backup_url)},
    {"kubernetes", 0, nullptr,
     "write a Secret and values for the Helm chart; each HOST is RELEASE-N.RELEASE.NAMESPACE.svc",
     STORED_IN(struct init_options, layout.is_on_kubernetes)},
    {"name", 0, "NAME", "the context to add to console.ini (default: the name of DIR)",
     STORED_IN(struct init_options, context_name), .position = 490},
    {OPTION_CONFIG, STORED_IN(struct init_options, configs)},
    {.name = nullptr},
};

static const struct parameter user_parameters[] = {
    {OPTION_OUT, STORED_IN(struct provision_options, out_dir)},
    {"new-password", 0, nullptr, "give the user a new random password, and rewrite its files",
     STORED_IN(struct provision_options, wants_new_password), .position = 960},
    {"reuse-password", 0, nullptr, "create a missing user with the password in its files",
     STORED_IN(struct provision_options, reuses_password)},
    {.name = nullptr},
};

static const struct command commands[] = {
    {"cluster init", "[HOST]...",
     "write the settings, certificates and passwords of a secure cluster, for `barnabasd setup` on "
     "each host; repeat it to add or replace a host, or to renew or rotate credentials",
     .run = cluster_init_run, .parameters = init_parameters, .prepare = cluster_init_prepare,
     .access = COMMAND_STANDALONE, .options = "confirm", .example = "host1 host2 host3 --out prod",
     .position = 240},

    {"user provision", "NAME [RIGHT=OBJECT]...",
     "give an application or a person a user with a random password, its ACLs, and the files "
     "NAME.properties "
     "and NAME.kcat. RIGHT is write, read, create, mirror-from or mirror-to for a topic, group, or "
     "transactional-id. A final * makes a name a prefix, and the default group is NAME. "
     "role=viewer can monitor, but not read records; role=operator can read and administer "
     "everything",
     .run = user_provision_run, .parameters = user_parameters, .access = COMMAND_WRITES,
     .options = "dry-run confirm", .example = "billing read=orders write=invoices", .position = 40},
    {.name = nullptr},
};

const struct feature feature_provision = {
    .commands = commands,
};
