/* Includes uthash with a keyed hash (SipHash), so that a client cannot choose names or ids that
 * all fall into one bucket. uthash iterates in insertion order, so the key affects only speed. */
#pragma once

#include <stddef.h>
#include <stdint.h>

/* Sets the key for the whole process; it is zero until then. Call this before the first table is
 * filled and before other threads start. */
void hash_set_key(uint64_t high, uint64_t low);
uint64_t hash_bytes(const void *data, size_t size);

#define HASH_FUNCTION(data, size, hash) ((hash) = (unsigned)hash_bytes((data), (size_t)(size)))
#include <uthash.h>

/* The macros below take a table whose handle is named `hh`. */

/* Evaluates to the item whose key is the `size` bytes at `key`, or to NULL. */
#define HASH_GET(table, key, size)                                                                 \
    ({                                                                                             \
        __typeof__(*(table)) *hash_item;                                                           \
        HASH_FIND(hh, table, key, (unsigned)(size), hash_item);                                    \
        hash_item;                                                                                 \
    })

/* Declares `item` as a pointer to each item in turn. The loop body may remove the current item. */
#define HASH_FOREACH(item, table)                                                                  \
    for (__typeof__(*(table)) *item = (table), *item##_next = NULL;                                \
         item != NULL && (item##_next = item->hh.next, 1); item = item##_next)
