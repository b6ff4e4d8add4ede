#include "common/base/intern.h"

#include "common/base/hash.h"

struct interned {
    UT_hash_handle hh;
    size_t refs;
    _Alignas(max_align_t) uint8_t data[];
};

const void *intern(struct intern_table *table, const void *data, size_t size)
{
    data = size > 0 ? data : "";
    struct interned *entry = HASH_GET(table->values, data, size);
    if (entry == NULL) {
        entry = mem_zalloc(sizeof *entry + size);
        memcpy(entry->data, data, size);
        HASH_ADD_KEYPTR(hh, table->values, entry->data, (unsigned)size, entry);
    }
    entry->refs++;
    return entry->data;
}

const char *intern_string(struct intern_table *table, const char *text)
{
    return intern(table, text, strlen(text) + 1);
}

void intern_release(struct intern_table *table, const void *value)
{
    if (value == NULL) {
        return;
    }
    struct interned *entry = CONTAINER_OF((uintptr_t)value, struct interned, data);
    ASSERT(entry->refs > 0 && table->values != NULL);
    if (--entry->refs == 0) {
        HASH_DEL(table->values, entry);
        mem_free(entry);
    }
}

const void *intern_replace(struct intern_table *table, const void *old, const void *data,
                           size_t size)
{
    const void *value = intern(table, data, size);
    intern_release(table, old);
    return value;
}
