/* The requests that change a group's committed offsets, for reset_offsets.c. */
#pragma once

#include "common/base/prelude.h"

struct action_plan;
struct action_row;
struct admin_request;

/* These select the rows that set an offset, and those that delete one. */
bool committed_offsets_sets(const struct action_row *row);
bool committed_offsets_deletes(const struct action_row *row);
bool committed_offsets_any(const struct action_plan *plan,
                           bool (*selects)(const struct action_row *row));

/* Sends OffsetCommit (KIP-122), OffsetDelete (KIP-496) or both for the rows of r->plan, which are
 * sorted by topic. Replaces r->data. */
void committed_offsets_send(struct admin_request *r, const char *group);
