/* Compares a partition's description with the objects in the store. */
#pragma once

#include "broker/tier/format/remote_objects.h"
#include "common/base/prelude.h"

struct backup_location;
struct backup_partition;
struct backup_partition_segment;
struct backup_problems;

/* The result borrows from the arguments. Use it with settings that have location->key_prefix. */
struct remote_location backup_locate_segment(const struct backup_location *location,
                                             const char *topic,
                                             const struct backup_partition_segment *segment);

/* The offsets [log start, prefix_end) and [suffix_start, end) of a partition have no problem. */
struct backup_extent {
    int64_t prefix_end;
    int64_t suffix_start;
    int32_t borrowed_segment_count;
};

enum backup_depth {
    BACKUP_CHECK_KEYS,     /* Takes no request, and finds only gaps and invalid keys. */
    BACKUP_CHECK_LISTING,  /* Finds missing and truncated objects: one request for 333 segments. */
    BACKUP_CHECK_MANIFESTS /* Also checks every manifest and size. */
};

/* Shares one listing between the checks of a folder's segments, which should come by ascending
 * offset. The caller sets `call`, zeroes the rest, and frees `listing`. */
struct segment_lookup {
    struct remote_call call;
    char folder[OBJECT_KEY_MAX_BYTES + 1]; /* Of `listing`. */
    struct object_listing listing;
    bool has_compressed_log;            /* An intact log object was shorter than its segment. */
    char key[OBJECT_KEY_MAX_BYTES + 1]; /* The object that was checked last. */
    struct err_text text;
};

/* Checks one segment. backup_classify_error() tells its problems from a failure of the store. */
enum err backup_check_segment(struct segment_lookup *lookup, const struct remote_location *location,
                              int32_t size_bytes, enum backup_depth depth);

/* Adds the problems by offset. Fails only if the store does. The call's key prefix is unused. */
enum err backup_check_segments(const struct remote_call *call,
                               const struct backup_location *location,
                               const struct backup_partition *description, enum backup_depth depth,
                               struct backup_extent *extent, struct backup_problems *problems,
                               struct arena *arena, struct err_text *text);
