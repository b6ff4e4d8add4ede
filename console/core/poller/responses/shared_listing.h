/* Applies ListSharedEntries to a snapshot. */
#pragma once

#include "common/wire/messages/list_shared_entries.h"
#include "console/core/snapshot/shared_entries.h"

/* Converts an entry, with its first objects, for a caller that has listed it itself. Returns false
 * if it is malformed or of a kind that only a later release knows. */
bool shared_listing_convert(const struct list_shared_entries_response_entry *from,
                            struct arena *arena, struct shared_entry *to);
/* The response must have no error. */
void shared_listing_apply(struct model *draft, const struct list_shared_entries_response *r);
