/* The committed offsets from which `topic consume --as-group` starts, and which it advances.
 *
 * The console does not join the group. Like a consumer that calls assign(), it commits without a
 * generation, which the coordinator accepts only while the group has no members. */
#pragma once

#include "console/core/app/options.h"
#include "console/client/admin/admin.h"
#include "console/features/records/scan/scanner.h"

struct group_position {
    const struct options *options;
    const char *group;
    struct admin admin; /* Its own loop lets a callback of the scanner wait for a commit. */
    const char *topic;
    int64_t *offsets; /* By partition: the committed offset, or -1. */
    int offset_count;
    struct change_journal *journal; /* NULL until the first commit. */
    enum kafka_error code;          /* The outcome of the latest request. */
    struct err_text error;          /* Why that request failed, or "". */
};

/* Reads the offsets, waiting up to --timeout for the coordinator, and makes them the start of `q`,
 * which then borrows from `g`. Returns false and sets g->error on failure. Call
 * group_position_close() either way. */
bool group_position_open(struct group_position *g, const struct options *o, struct query *q);
/* Commits the next offset of each of the scan's `count` partitions, so the records before it must
 * have left the process. Do not call this from the scanner's `record` callback. Returns false and
 * sets g->error on failure. */
bool group_position_commit(struct group_position *g, const struct scanner *scanner, int count);
/* Ends the entry in the change journal. Does nothing if `g` is all zeros. */
void group_position_close(struct group_position *g);
