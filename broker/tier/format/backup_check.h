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

/* Adds the problems by offset. Fails only if the store does. The call's key prefix is unused. */
enum err backup_check_segments(const struct remote_call *call,
                               const struct backup_location *location,
                               const struct backup_partition *description, enum backup_depth depth,
                               struct backup_extent *extent, struct backup_problems *problems,
                               struct arena *arena, struct err_text *text);
