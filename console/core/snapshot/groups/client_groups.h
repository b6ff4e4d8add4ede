/* Describes consumer group members as clients, which is all that Kafka's APIs reveal about them. */
#pragma once

#include "common/base/prelude.h"
#include "console/core/snapshot/clients.h"

/* Returns the client of a member, without partitions. Its user, its connections and its rates are
 * unknown. The result points into `arena` and into the snapshot. */
struct model_client client_of_member(struct arena *arena, const struct model_group *g,
                                     const struct model_member *member);
/* Returns true if the member has the client's client id and host. */
bool client_is_member(const struct model_client *client, const struct model_member *member);
/* Returns the clients that the brokers report or, if none does, those of all group members with the
 * rates at which they commit. The result points into `arena` and into the snapshot. */
const struct model_clients *clients_or_members(struct arena *arena, const struct model *m);
/* Kafka reports a member's host as Java formats it: "/10.0.0.7". Skips the slash; accepts NULL. */
const char *client_host_text(const char *host);
