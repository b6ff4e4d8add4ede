/* What a rebalancing group is waiting for. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* Appends the first awaited member and the number of others. Returns that member, or NULL. */
const struct model_member *group_name_awaited(const struct model_group *g, char out[TEXT_MAX]);
/* Appends a sentence about the group's rebalance. Returns false if there is none. */
bool group_describe_rebalance(const struct model_group *g, char out[TEXT_MAX]);
