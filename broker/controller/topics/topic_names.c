/* The lookup of a topic by its name, and the name_set container. */
#include "broker/controller/controller_internal.h"

const struct image_topic *topic_lookup(const struct image *image, struct wire_str name)
{
    return name.size < 0 ? NULL : image_topic_by_text(image, name.data, (size_t)name.size);
}

struct name_set_member {
    UT_hash_handle hh;
    char name[];
};

bool name_set_add(struct name_set *set, const void *data, size_t size)
{
    ASSERT(data != NULL);
    if (name_set_has(set, data, size)) {
        return false;
    }
    struct name_set_member *member = arena_alloc(&set->arena, sizeof *member + size);
    memcpy(member->name, data, size);
    HASH_ADD_KEYPTR(hh, set->members, member->name, (unsigned)size, member);
    return true;
}

bool name_set_add_partition(struct name_set *set, const struct uuid *topic_id, int32_t partition)
{
    uint8_t key[sizeof topic_id->bytes + sizeof partition];
    memcpy(key, topic_id->bytes, sizeof topic_id->bytes);
    memcpy(key + sizeof topic_id->bytes, &partition, sizeof partition);
    return name_set_add(set, key, sizeof key);
}

bool name_set_has(const struct name_set *set, const void *data, size_t size)
{
    struct name_set_member *member = HASH_GET(set->members, data, size);
    return member != NULL;
}

void name_set_free(struct name_set *set)
{
    HASH_CLEAR(hh, set->members);
    arena_free(&set->arena);
}

void duplicates_count(struct duplicates *duplicates, struct wire_str name)
{
    if (!name_set_add(&duplicates->seen, name.data, (size_t)name.size)) {
        name_set_add(&duplicates->repeated, name.data, (size_t)name.size);
    }
}

bool duplicates_contain(const struct duplicates *duplicates, struct wire_str name)
{
    return name_set_has(&duplicates->repeated, name.data, (size_t)name.size);
}

bool duplicates_take_first(struct duplicates *duplicates, struct wire_str name)
{
    return !duplicates_contain(duplicates, name) ||
           name_set_add(&duplicates->reported, name.data, (size_t)name.size);
}

void duplicates_free(void *duplicates)
{
    struct duplicates *sets = duplicates;
    name_set_free(&sets->seen);
    name_set_free(&sets->repeated);
    name_set_free(&sets->reported);
}
