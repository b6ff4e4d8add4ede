#include "console/features/mirror/copy/groups/offset_set.h"

DEFINE_ORDER(compare_slots, struct group_offset, COMPARE(a->slot, b->slot))

void offset_set_sort(struct offset_set *set)
{
    ARRAY_SORT(set->items, set->count, compare_slots);
}

void offset_set_copy(struct offset_set *to, const struct offset_set *from)
{
    ASSERT(to != from);
    size_t bytes =
        ARRAY_SUM(size_t, in, from->items, from->count, sizeof *in + strlen(in->metadata) + 1);
    mem_free(to->items);
    *to = (struct offset_set){from->sample, from->read_ms, mem_alloc(bytes + 1), from->count};
    char *text = (char *)(to->items + to->count);
    for (int32_t i = 0; i < from->count; i++) {
        size_t size = strlen(from->items[i].metadata) + 1;
        to->items[i] = from->items[i];
        to->items[i].metadata = memcpy(text, from->items[i].metadata, size);
        text += size;
    }
}

void offset_set_clear(struct offset_set *set)
{
    mem_free(set->items);
    *set = (struct offset_set){0};
}

const struct group_offset *offset_set_find(const struct offset_set *set, size_t slot)
{
    struct group_offset key = {.slot = slot};
    return ARRAY_SEARCH(&key, set->items, set->count, compare_slots);
}

bool offset_set_contains(const struct offset_set *set, const struct group_offset *offset)
{
    const struct group_offset *found = offset_set_find(set, offset->slot);
    return found != NULL && found->offset == offset->offset &&
           strcmp(found->metadata, offset->metadata) == 0;
}

bool offset_set_contains_all(const struct offset_set *set, const struct offset_set *part)
{
    return ARRAY_ALL(offset, part->items, part->count, offset_set_contains(set, offset));
}
