#include "console/core/poller/poll_rotation.h"

void rotation_select(struct rotation *r, const uint32_t *costs, size_t count, int64_t budget,
                     uint8_t *marks, uint8_t flag)
{
    ASSERT(budget > 0);
    size_t first = r->cursor < count ? r->cursor : 0;
    int64_t total = 0;
    for (size_t n = 0; n < count; n++) {
        size_t i = (first + n) % count;
        if (costs[i] > 0 && total < budget) {
            marks[i] |= flag;
            r->cursor = i + 1;
        }
        total += costs[i];
    }
    r->polls = total / budget + (total % budget != 0);
}
