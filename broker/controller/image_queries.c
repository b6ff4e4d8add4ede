/* Questions about the brokers and the id lists of a metadata image. */
#include "broker/controller/controller_internal.h"

bool broker_active(const struct image *image, int32_t broker_id)
{
    const struct image_broker *broker = image_broker(image, broker_id);
    return broker != NULL && !broker->fenced && !broker->in_controlled_shutdown;
}

struct uuid default_directory(const struct image *image, int32_t broker_id)
{
    const struct image_broker *broker = image_broker(image, broker_id);
    ASSERT(broker != NULL);
    bool one = broker->log_dir_count == 1 && broker->cordoned_log_dir_count == 0;
    return one ? broker->log_dirs[0] : uuid_from_number(DIRECTORY_UNASSIGNED);
}

int32_t ids_index_of(struct image_ids ids, int32_t id)
{
    return FIND_INDEX(i, ids.count, ids.ids[i] == id);
}

bool ids_contain_all(struct image_ids ids, struct image_ids of)
{
    return ARRAY_ALL(id, of.ids, of.count, ids_contain(ids, *id));
}

struct image_ids ids_without(struct arena *arena, struct image_ids ids, struct image_ids excluded)
{
    int32_t *left = arena_array(arena, (size_t)ids.count + 1, sizeof *left);
    int32_t count = 0;
    for (int32_t i = 0; i < ids.count; i++) {
        if (!ids_contain(excluded, ids.ids[i])) {
            left[count++] = ids.ids[i];
        }
    }
    ASSERT(count <= ids.count);
    return (struct image_ids){left, count};
}

bool uuids_contain(const struct uuid *ids, int32_t count, const struct uuid *id)
{
    return ARRAY_ANY(item, ids, count, uuid_equal(item, id));
}
