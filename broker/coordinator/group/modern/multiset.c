#include "broker/coordinator/group/modern/multiset.h"

#include "broker/coordinator/runtime/charge.h"

int32_t multiset_count(const struct multiset *set, const void *key, size_t size)
{
    key = size > 0 ? key : "";
    const struct multiset *entry = HASH_GET(set, key, size);
    return entry != NULL ? entry->count : 0;
}

bool multiset_adjust(struct multiset **set, const void *key, size_t size, int delta)
{
    key = size > 0 ? key : "";
    struct multiset *entry = HASH_GET(*set, key, size);
    if (entry == NULL) {
        ASSERT(delta == 1);
        entry = mem_zalloc(sizeof *entry + size + 1);
        entry->count = 1;
        memcpy(entry->key, key, size);
        HASH_ADD_KEYPTR(hh, *set, entry->key, (unsigned)size, entry);
        return true;
    }
    ASSERT(entry->count > 0 && (delta == 1 || delta == -1));
    entry->count += delta;
    if (entry->count > 0) {
        return false;
    }
    HASH_DEL(*set, entry);
    mem_free(entry);
    return true;
}

int64_t multiset_entry_bytes(size_t size)
{
    return coordinator_item_bytes(sizeof(struct multiset) + size + 1);
}

void multiset_free(struct multiset **set)
{
    struct multiset *first = *set;
    HASH_CLEAR(hh, *set);
    HASH_FOREACH(entry, first) {
        mem_free(entry);
    }
}
