/* The order of the lists to which several features add rows: the nouns, a noun's commands, the
 * short forms, the options, the menu, and a page's sub-tabs.
 *
 * A list is sorted by its rows' `position`, and users see that order. To add a row:
 *
 * - Give it no position. It then directly follows the row above it in its table, or comes last in
 *   the list if no row above it has a position.
 * - Only to put it after a row of another table, give it that row's position plus 1, and start a
 *   new paragraph of your table with it. A row without a position has that of the row above it. */
#pragma once

#include <stddef.h>

/* Inserts copies of the rows of `table`, which may be NULL, into the array `list`, and stores their
 * positions in them. Both end at the first row whose first member, a pointer, is NULL. */
#define POSITION_MERGE(list, table)                                                                \
    position_merge(list, sizeof(list), (const typeof(*(list)) *){table}, sizeof *(list),           \
                   offsetof(typeof(*(list)), position))
void position_merge(void *list, size_t list_size, const void *table, size_t row_size,
                    size_t position_offset);
