/* The rights that changes of committed offsets need; see console/core/engine/rights.h. */
#pragma once

#include "console/core/engine/rights.h"

/* The `list` operation of a kind whose rows set or delete offsets. */
void group_rights_list_offsets(struct right_list *out, const struct action_plan *plan,
                               const struct action_spec *spec);
