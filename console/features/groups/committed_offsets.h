/* The requests that change a group's committed offsets, or a share group's start offsets. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/kafka_error.h"

struct action_plan;
struct action_row;
struct admin_request;
struct model_group;

/* Returns the group's offset in the snapshot, or MODEL_NONE. `g` may be NULL. */
int64_t committed_offsets_find(const struct model_group *g, const char *topic, int32_t partition);

/* Makes the plan wait, because the group's offsets are unconfirmed. A shift by -10 from a replaced
 * coordinator's offset 100 would commit 90, although the group is at 200. */
void committed_offsets_await_confirmation(struct action_plan *plan, const struct model_group *g);
/* Returns true if the group's members and offsets have been read and confirmed. Otherwise the plan
 * waits, or says "Cannot VERB". */
bool committed_offsets_are_known(struct action_plan *plan, const struct model_group *g,
                                 const char *verb);

/* These select the rows that set an offset, and those that delete one. */
bool committed_offsets_sets(const struct action_row *row);
bool committed_offsets_deletes(const struct action_row *row);
bool committed_offsets_any(const struct action_plan *plan,
                           bool (*selects)(const struct action_row *row));

/* Sends OffsetCommit (KIP-122), OffsetDelete (KIP-496) or both for the rows of r->plan, which are
 * sorted by topic. Replaces r->data. */
void committed_offsets_send(struct admin_request *r, const char *group);
/* Does the same for a share group (KIP-932), which is created if necessary. A row without an offset
 * keeps its share state. `deletes_topics` deletes the state of all partitions of the rows' topics.
 */
void committed_offsets_send_share(struct admin_request *r, const char *group, bool deletes_topics);
/* Returns the remedy for an error of those requests. */
const char *committed_offsets_advice(enum kafka_error code);
