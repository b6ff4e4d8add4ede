/* The requests that change a share group's start offsets (KIP-932), for reset_offsets.c. Both need
 * a group without members. `r->plan` has one row per partition, sorted by topic. */
#pragma once

#include "common/base/prelude.h"

struct admin_request;

/* Sends AlterShareGroupOffsets, which creates the group if necessary. A row whose `after` is
 * MODEL_NONE keeps its share state, but without a start offset. */
void share_offsets_alter(struct admin_request *r, const char *group);
/* Sends DeleteShareGroupOffsets, which deletes the state of all partitions of the rows' topics. */
void share_offsets_delete(struct admin_request *r, const char *group);
