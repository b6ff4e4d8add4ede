#include "broker/coordinator/runtime/string_set.h"

#include "common/base/hash.h"

struct string_set_entry {
    UT_hash_handle hh;
};

bool string_set_contains(const struct string_set *set, struct wire_str name)
{
    name = name.size > 0 ? name : wire_str("");
    struct string_set_entry *entry = HASH_GET(set->entries, name.data, name.size);
    return entry != NULL;
}

bool string_set_add(struct string_set *set, struct wire_str name)
{
    if (string_set_contains(set, name)) {
        return false;
    }
    struct string_set_entry *entry = arena_alloc(&set->arena, sizeof *entry);
    name = name.size > 0 ? name : wire_str("");
    HASH_ADD_KEYPTR(hh, set->entries, name.data, (unsigned)name.size, entry);
    return true;
}

struct wire_str string_set_next(const struct string_set_entry **entry)
{
    const UT_hash_handle *handle = &(*entry)->hh;
    *entry = handle->next;
    return (struct wire_str){handle->key, (int32_t)handle->keylen};
}

void string_set_free(struct string_set *set)
{
    HASH_CLEAR(hh, set->entries);
    arena_free(&set->arena);
}
