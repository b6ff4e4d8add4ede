/* Known limit: if a broker crashes within five seconds of a partition's first record, and
 * someone then removes that partition's directory by hand, the broker may not notice that
 * records are missing. */
#include "broker/replica/state/new_partition.h"

#include "broker/metadata/held_topics.h"

/* Adopted and restored partitions also begin above leader epoch 0, but with records. */
static bool began_empty(const struct replica *replica)
{
    const struct image *image = replica->manager->image;
    return image != NULL && !held_topic_was_undeleted(image, &replica->key.topic_id) &&
           !stored_table_has(image, STORED_RESTORES, UUID_TEXT(&replica->key.topic_id));
}

bool new_partition_is_unchanged(const struct replica *replica,
                                const struct image_partition *partition)
{
    return partition->partition_epoch == 0 &&
           (partition->leader_epoch == 0 || began_empty(replica));
}

bool new_partition_has_first_leader(const struct replica *replica)
{
    return replica->leader_epoch == 0 || (replica->partition_epoch == 0 && began_empty(replica));
}
