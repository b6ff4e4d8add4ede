/* The key of the index is the name with '_' for each '.', a NUL and the topic id. The id keeps the
 * key unique, because one request can create two topics that collide. */
#include "broker/metadata/topic_collisions.h"

#include "broker/metadata/image_internal.h"

struct collision_key {
    char bytes[256 + sizeof(struct uuid)];
    size_t name_size; /* Includes the NUL. */
};

/* Returns false if the name cannot collide. */
static bool make_key(const char *name, const struct uuid *id, struct collision_key *key)
{
    key->name_size = strlen(name) + 1;
    ASSERT(key->name_size + sizeof *id <= sizeof key->bytes);
    for (size_t i = 0; i < key->name_size; i++) {
        key->bytes[i] = name[i] == '.' ? '_' : name[i];
    }
    memcpy(key->bytes + key->name_size, id, sizeof *id);
    return strchr(key->bytes, '_') != NULL;
}

static struct pmap_key map_key(const struct collision_key *key)
{
    return (struct pmap_key){key->bytes, key->name_size + sizeof(struct uuid)};
}

void topic_collisions_add(struct image *image, const struct image_topic *topic)
{
    struct collision_key key;
    if (make_key(topic->name, &topic->id, &key)) {
        pmap_put(&image->collisions, map_key(&key), name_new(&topic->id));
    }
}

void topic_collisions_remove(struct image *image, const struct image_topic *topic)
{
    struct collision_key key;
    if (make_key(topic->name, &topic->id, &key)) {
        pmap_remove(&image->collisions, map_key(&key));
    }
}

const struct image_topic *topic_collisions_find(const struct image *image, const char *name)
{
    struct collision_key wanted;
    struct collision_key found;
    const struct uuid *id = NULL;
    if (make_key(name, &(struct uuid){{0}}, &wanted)) {
        struct pmap_iterator names = pmap_iterate(&image->collisions, map_key(&wanted));
        struct pmap_value *first = pmap_next(&names);
        id = first != NULL ? &NODE_OF(first, name_node)->id : NULL;
    }
    const struct image_topic *topic = id != NULL ? image_topic_by_id(image, id) : NULL;
    bool collides = topic != NULL && make_key(topic->name, id, &found) &&
                    strcmp(found.bytes, wanted.bytes) == 0;
    return collides ? topic : NULL;
}
