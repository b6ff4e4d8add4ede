/* The committed offsets that the writer of the cluster's description keeps, within a limit.
 *
 * A group belongs to the principal whose memory pays for it at its coordinator. At the limit, the
 * owner with the most bytes loses its newest groups, so each owner is sure of an equal share. */
#pragma once

#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/base/prelude.h"
#include "common/wire/messages/backup_description.h"

struct group_owner {
    UT_hash_handle hh;
    int64_t id; /* See memory_owner_id(). */
    size_t bytes;
    struct list groups;
};

struct saved_group {
    UT_hash_handle hh;
    struct group_owner *owner;
    struct list owner_node;
    struct backup_cluster_offset *offsets; /* Their metadata follows them in the same block. */
    size_t bytes;                          /* Including this struct. */
    int32_t offset_count;
    int32_t absent_rounds; /* The consecutive responses that have lacked a saved offset. */
    bool is_share_group;   /* The offsets are its start offsets. */
    bool is_current;       /* The offsets are from this round. */
    char id[];
};

/* Set max_bytes, and zero the rest. */
struct saved_groups {
    size_t max_bytes;
    size_t bytes;
    struct saved_group *by_id;
    struct group_owner *owners;
    struct saved_group *cursor; /* For the caller. It advances if its group is freed. */
    bool has_overflowed;        /* Offsets were refused or dropped. The caller resets this. */
};

/* Returns the group, which it adds or gives to the owner if necessary, or NULL if there is no
 * space. This function and the next may free the groups of other owners. */
struct saved_group *saved_groups_get(struct saved_groups *groups, struct wire_str id,
                                     int64_t owner_id);
/* Replaces the group's offsets with a copy, or clears is_current if there is no space. The metadata
 * may point into the old offsets. A count of 0 frees the group. */
void saved_groups_set(struct saved_groups *groups, struct saved_group *group,
                      const struct backup_cluster_offset *offsets, size_t count);
void saved_groups_free(struct saved_groups *groups);
