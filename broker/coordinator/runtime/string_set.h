/* A set of names, which are not copied. */
#pragma once

#include "common/wire/wire.h"

/* A zeroed struct is empty. */
struct string_set {
    struct arena arena;
    struct string_set_entry *entries;
};

/* Returns false if the set already contains the name. */
bool string_set_add(struct string_set *set, struct wire_str name);
bool string_set_contains(const struct string_set *set, struct wire_str name);
/* Returns the name of *entry, and moves to the next one, or to NULL. The first is set->entries. */
struct wire_str string_set_next(const struct string_set_entry **entry);
void string_set_free(struct string_set *set);
