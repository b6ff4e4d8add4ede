#include "console/core/app/reference/json_reference.h"
#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/clients/screens.h"

static const struct command commands[] = {
    {"client list", "", "list the clients with their traffic, the busiest first",
     .view = &view_clients},
    {"client list --failures", "",
     "list the rejected writes, failed logins and other failures of the last ten minutes",
     .view = &view_client_failures},
    {.name = nullptr},
};

static const char *require_quota_entity(const struct object *o)
{
    const struct model_client *c = o->view->ops->quota(o->view, o->row).client;
    return c == NULL                ? "the client is unknown"
           : c->kind == CLIENT_NODE ? "quotas do not apply to brokers; use :cluster throttle"
           : c->is_truncated        ? "the user or the client id is too long"
           : c->user == NULL && c->client_id[0] == '\0' ? "it has no client id and no known user"
                                                        : NULL;
}

static const char *format_client_quota(struct arena *arena, const struct object *o)
{
    struct view_quota q = o->view->ops->quota(o->view, o->row);
    return client_quota_command(arena, q.client->user, q.client->client_id, q.measure) +
           strlen("barnabas ");
}

static const struct row_action menu[] = {
    {KINDS(&object_client), "set a quota", "quota alter {id} ", INPUT_EDIT,
     .format = format_client_quota, .find_obstacle = require_quota_entity, .hint = "quota",
     .position = 610},
    {KINDS(&object_client), "list the failures of clients", "client list --failures",
     .needs_barnabas = true},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"client list",
     "An object with `clients` (the busiest first), `omitted_per_second` (the traffic of clients "
     "that are not listed) and `incomplete` (why some brokers' clients are unknown, or `null`). If "
     "no broker reports clients, as on Apache Kafka, `clients` lists the members of consumer "
     "groups. The command observes the cluster for two seconds, and exits with 3 if it lacks "
     "Describe on the cluster.",
     .fields = &client_fields},
    {"client list --failures", "An array with the recent failures on each broker.",
     .view = &view_client_failures},
    {},
};

const struct feature feature_clients = {
    .nouns = NOUNS({"client", "traffic and failures", .position = 60}),
    .commands = commands,
    .aliases = ALIASES({"clients", "client list", .position = 180},
                       {"failures", "client list --failures", .position = 190}),
    .views = VIEWS(&view_clients, &view_client, &view_client_failures),
    .tabs = TABS({"Clients", INPUT_VIEW_8, .view = &view_clients}),
    .menu = menu,
    .bundle = BUNDLE_LISTINGS({"clients.json", "client list", true},
                              {"client-failures.json", "client list --failures", true}),
    .json_sections = json_sections,
};
