/* Finds the cluster ids of the protected and read-only contexts, so that no other address of their
 * clusters bypasses these settings. */
#pragma once

#include "console/client/config/cluster_context.h"

enum { IDENTIFY_CONTEXTS_MS = 3000 };

/* Completes c->restrictions, which context_apply() listed. Each context without cluster.id is asked
 * for its id, with its own credentials. Blocks for up to IDENTIFY_CONTEXTS_MS in all.
 *
 * A context that does not respond keeps its last known id. If it has none, `t` may be its cluster,
 * and gets its restrictions, unless its address has identified it already. t->notice says so. */
void identify_contexts(struct target *t, struct context *c);
/* Stores `cluster_id`, which may be NULL, as the last known id of t->context in the state
 * directory. Does nothing unless `t` has the addresses of a protected or read-only context. */
void identify_contexts_remember(const struct target *t, const char *cluster_id);
