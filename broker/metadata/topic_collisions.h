/* Finds topics whose names differ only in '.' versus '_'. Kafka does not allow two such topics,
 * because their metrics would have the same names. Source: Kafka's Topic.hasCollision. */
#pragma once

#include "broker/metadata/image.h"

/* Returns a topic that collides with a valid topic name or has that name, or else NULL. Always
 * returns NULL for a name with neither character. */
const struct image_topic *topic_collisions_find(const struct image *image, const char *name);

/* These maintain the index while records are applied. */
void topic_collisions_add(struct image *image, const struct image_topic *topic);
void topic_collisions_remove(struct image *image, const struct image_topic *topic);
