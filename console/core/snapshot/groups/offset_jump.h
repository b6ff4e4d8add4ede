/* A member that reads a partition again from below its committed offset, and has not committed
 * since. health/group_jumps.h finds it. */
#pragma once

#include "common/base/prelude.h"
#include "console/core/snapshot/field_row.h"

struct offset_jump {
    int64_t at_ms ROW(1, FIELD_QUANTITY, JSON("at_ms", TIME, "When the member went back"));
    int64_t to_offset ROW(2, FIELD_QUANTITY, JSON("to_offset", ID, "The offset that it went to"));
    int64_t position
        ROW(3, FIELD_QUANTITY, JSON("position", ID, "The offset that it fetches next"));
};
