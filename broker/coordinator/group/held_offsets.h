/* The committed offsets of deleted topics that may be undeleted. */
#pragma once

#include "common/base/prelude.h"

struct committed_offset;
struct coordinator_batch;
struct group;
struct image;
struct image_topic;
struct uuid;

enum { HELD_ALIAS_PREFIX = '!' };

/* Returns true if the offset is not one of `current`, the topic that now has its name, or NULL. */
bool held_offsets_is_hidden(const struct committed_offset *offset,
                            const struct image_topic *current);
/* Returns true if the topic `id` is held, or is live and is not `current`, which may be NULL. */
bool held_offsets_may_return(const struct image *image, const struct uuid *id,
                             const struct image_topic *current);
/* Returns true if no offset of the group has yet to move to the new name of its topic. */
bool held_offsets_are_renamed(const struct group *group);
/* Returns the offset of another topic that a commit to this partition would overwrite, or NULL. */
const struct committed_offset *
held_offsets_find(const struct group *group, const struct image_topic *topic, int32_t partition);
/* Adds the record that copies such an offset to its alias. */
void held_offsets_save(struct coordinator_batch *batch, const struct group *group,
                       const struct committed_offset *offset);
/* Moves the offsets of undeleted topics back. Returns false until that is committed. */
bool held_offsets_restore(struct group *group);
/* Returns the newest offset outside a transaction, or -1 if there is none or it is hidden. `offset`
 * may be NULL. */
int64_t held_offsets_latest_of(const struct committed_offset *offset,
                               const struct image_topic *current);
