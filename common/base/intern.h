/* Stores equal immutable values once, with a reference count. Not thread-safe. */
#pragma once

#include "common/base/prelude.h"

/* A zeroed table is empty. A table holds no memory once all of its values have been released. */
struct intern_table {
    struct interned *values;
};

/* Returns a reference to a copy of the bytes, aligned for any type. Values are compared bytewise,
 * so structs that differ only in their padding are stored separately. */
const void *intern(struct intern_table *table, const void *data, size_t size);
const char *intern_string(struct intern_table *table, const char *text);
/* Releases one reference. `value` may be NULL. */
void intern_release(struct intern_table *table, const void *value);
/* Interns `data` and then releases `old`, which may be NULL or the same as `data`. */
const void *intern_replace(struct intern_table *table, const void *old, const void *data,
                           size_t size);
