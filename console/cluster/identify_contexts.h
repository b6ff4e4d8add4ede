/* Finds the cluster ids of the protected and read-only contexts, so that no other address of their
 * clusters bypasses these settings. */
#ifndef CONSOLE_CLUSTER_IDENTIFY_CONTEXTS_H
#define CONSOLE_CLUSTER_IDENTIFY_CONTEXTS_H

#include "console/cluster/config/cluster_context.h"

enum { IDENTIFY_CONTEXTS_MS = 3000 };

/* Completes c->restrictions, which context_apply() listed. Each context without cluster.id is asked
 * for its id, with its own credentials. Blocks for up to IDENTIFY_CONTEXTS_MS in all, and adds a
 * warning to t->notice for each context that does not respond. */
void identify_contexts(struct target *t, struct context *c);

#endif
