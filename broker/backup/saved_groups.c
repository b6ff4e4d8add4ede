#include "broker/backup/saved_groups.h"

static void attach_group(struct saved_groups *groups, struct saved_group *group, int64_t owner_id)
{
    struct group_owner *owner = HASH_GET(groups->owners, &owner_id, sizeof owner_id);
    if (owner == NULL) {
        owner = MEM_NEW(struct group_owner, .id = owner_id);
        list_init(&owner->groups);
        HASH_ADD(hh, groups->owners, id, sizeof owner_id, owner);
    }
    group->owner = owner;
    owner->bytes += group->bytes;
    list_push(&owner->groups, &group->owner_node);
}

static void detach_group(struct saved_groups *groups, struct saved_group *group)
{
    struct group_owner *owner = group->owner;
    owner->bytes -= group->bytes;
    list_remove(&group->owner_node);
    if (list_empty(&owner->groups)) {
        ASSERT(owner->bytes == 0);
        HASH_DEL(groups->owners, owner);
        mem_free(owner);
    }
}

static void free_group(struct saved_groups *groups, struct saved_group *group)
{
    if (groups->cursor == group) {
        groups->cursor = group->hh.next;
    }
    groups->bytes -= group->bytes;
    detach_group(groups, group);
    HASH_DEL(groups->by_id, group);
    mem_free(group->offsets);
    mem_free(group);
}

/* Returns false if the group's owner would be the largest, and the limit would be exceeded. */
static bool resize_group(struct saved_groups *groups, struct saved_group *group,
                         size_t offset_bytes)
{
    size_t bytes = sizeof *group + group->hh.keylen + offset_bytes;
    size_t owner_bytes = group->owner->bytes - group->bytes + bytes;
    while (groups->bytes - group->bytes + bytes > groups->max_bytes) {
        struct group_owner *largest = group->owner;
        HASH_FOREACH(owner, groups->owners) {
            largest = owner->bytes > largest->bytes ? owner : largest;
        }
        groups->has_overflowed = true;
        if (largest->bytes <= owner_bytes) {
            return false;
        }
        ASSERT(largest != group->owner);
        free_group(groups, CONTAINER_OF(largest->groups.prev, struct saved_group, owner_node));
    }
    groups->bytes = groups->bytes - group->bytes + bytes;
    group->owner->bytes = owner_bytes;
    group->bytes = bytes;
    return true;
}

struct saved_group *saved_groups_get(struct saved_groups *groups, struct wire_str id,
                                     int64_t owner_id)
{
    size_t size = (size_t)id.size;
    struct saved_group *group = HASH_GET(groups->by_id, id.data, size);
    if (group == NULL) {
        group = mem_zalloc(sizeof *group + size + 1);
        memcpy(group->id, id.data, size);
        HASH_ADD_KEYPTR(hh, groups->by_id, group->id, (unsigned)size, group);
        attach_group(groups, group, owner_id);
        if (!resize_group(groups, group, 0)) {
            free_group(groups, group);
            return NULL;
        }
    } else if (group->owner->id != owner_id) {
        detach_group(groups, group);
        attach_group(groups, group, owner_id);
    }
    return group;
}

void saved_groups_set(struct saved_groups *groups, struct saved_group *group,
                      const struct backup_cluster_offset *offsets, size_t count)
{
    size_t bytes = count * sizeof *offsets;
    FOR_EACH(offset, offsets, count) {
        bytes += (size_t)offset->metadata.size;
    }
    if (count == 0) {
        free_group(groups, group);
        return;
    }
    if (!resize_group(groups, group, bytes)) {
        group->is_current = false;
        return;
    }
    void *replaced = group->offsets;
    group->offsets = memcpy(mem_zalloc(bytes), offsets, count * sizeof *offsets);
    group->offset_count = (int32_t)count;
    char *text = (char *)(group->offsets + count);
    FOR_EACH_MUTABLE(offset, group->offsets, count) {
        offset->metadata.data = memcpy(text, offset->metadata.data, (size_t)offset->metadata.size);
        text += offset->metadata.size;
    }
    mem_free(replaced);
}

void saved_groups_free(struct saved_groups *groups)
{
    HASH_FOREACH(group, groups->by_id) {
        free_group(groups, group);
    }
    ASSERT(groups->bytes == 0 && groups->owners == NULL);
}
