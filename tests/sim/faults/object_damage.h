/* Objects that are deleted, cut, overwritten or flipped, and what the brokers must do about them:
 *   - A leader keeps the local records of a copy that was damaged from the start.
 *   - Records that any replica still has are copied again.
 *   - Otherwise their offsets are reported. Only then is the object restored, as by an operator. */
#pragma once

#include "tests/sim/simulation.h"

enum { DAMAGED_OBJECTS_MAX = 8, DAMAGED_KEY_BYTES = 256 };

struct damaged_object {
    char key[DAMAGED_KEY_BYTES];
    struct bytes original;
    bool is_restored;
};

struct object_damage {
    bool reads_back; /* The brokers have a budget for that, so they must find every flipped bit. */
    struct damaged_object objects[DAMAGED_OBJECTS_MAX];
    int count;
};

void object_damage_inject(struct simulation *run);
/* May damage a segment whose last object the server has just stored. */
void object_damage_on_upload(struct simulation *run, const struct server *server, const char *key);
/* Returns true if no damaged object is still needed, and otherwise sets `why`. */
bool object_damage_is_settled(struct simulation *run, char *why, size_t size);
void object_damage_free(struct object_damage *damage);
