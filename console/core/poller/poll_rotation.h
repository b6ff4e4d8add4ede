/* Lets the partitions or groups of a large cluster take turns, so that the load of one poll is
 * bounded and every object is still sampled. */
#pragma once

#include "common/base/prelude.h"

struct rotation {
    size_t cursor; /* The index of the object whose turn is next. */
    int64_t polls; /* The number of polls that all objects need at the last budget. */
};

/* Gives turns to `count` objects, from the cursor on, until their costs add up to `budget`. An
 * object with cost 0 needs no turn. Sets `flag` in the element of `marks` of each chosen object. */
void rotation_select(struct rotation *r, const uint32_t *costs, size_t count, int64_t budget,
                     uint8_t *marks, uint8_t flag);
