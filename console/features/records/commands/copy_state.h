/* What remains of a `topic copy`, and the file from which --continue reads it. The file holds
 * offsets, never record contents or search conditions. */
#pragma once

#include "console/base/state_directory.h"
#include "console/features/records/scan/partitioner.h"
#include "console/features/records/scan/query.h"

struct record_position {
    int index; /* Into `ranges`. */
    int64_t offset;
};

struct copy_state {
    char path[STATE_PATH_BYTES]; /* "" until the file exists. */
    uint32_t identity; /* A checksum of the topics' ids and of the options that select records. */
    struct offset_range *ranges; /* One for each selected partition. */
    int range_count;
    enum partitioner partitioner;
    bool is_undecided; /* No partitioner fitted, so no record with a key has been copied. */
    /* Records within `ranges` that have been copied. They arise when one partition of the
     * destination fails while the others succeed. */
    struct record_position *copied;
    size_t copied_count;
    size_t copied_capacity;
};

/* Replaces the file, or creates one in the state directory. The file also holds q->from and q->to,
 * so that a time such as 2h keeps its meaning. Returns false with a message on failure. */
bool copy_state_save(struct copy_state *c, const struct query *q, struct err_text *error);
bool copy_state_load(struct copy_state *c, const char *path, struct query *q,
                     struct err_text *error);
/* Searches `copied` as it was loaded. */
bool copy_state_contains(const struct copy_state *c, struct record_position position);
void copy_state_free(struct copy_state *c);
