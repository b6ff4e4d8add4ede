#include "console/core/position.h"

#include <limits.h>
#include <string.h>

#include "common/base/prelude.h"

static bool is_end(const char *row)
{
    const void *first = nullptr;
    memcpy((void *)&first, row, sizeof first);
    return first == nullptr;
}

static int read_int(const char *member)
{
    return *(const int *)(const void *)member;
}

void position_merge(void *list, size_t list_size, const void *table, size_t row_size,
                    size_t position_offset)
{
    char *first = list;
    char *end = first;
    while (!is_end(end)) {
        end += row_size;
    }
    int position = INT_MAX;
    for (const char *row = table; row != nullptr && !is_end(row); row += row_size) {
        int own = read_int(row + position_offset);
        position = own != 0 ? own : position;
        char *at = end;
        while (at > first && read_int(at - row_size + position_offset) > position) {
            at -= row_size;
        }
        ASSERT(end + row_size < first + list_size);
        memmove(at + row_size, at, (size_t)(end - at));
        memcpy(at, row, row_size);
        memcpy(at + position_offset, &position, sizeof position);
        end += row_size;
    }
}
