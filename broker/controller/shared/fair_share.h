/* Chooses the shared entries that a write evicts from a full store. It does no I/O.
 *
 * The principal that uses the most loses its oldest entry, and the write counts as the writer's.
 * If ops has 3 MiB of a full store of 8 MiB, a tenant that keeps writing thus only replaces its own
 * 5 MiB. An entry counts against its last writer, who had the rights to delete it anyway. If it
 * counted against its author, a colleague could lengthen it to push out the author's others. */
#pragma once

#include "common/base/prelude.h"

/* A principal loses the entries of a lower rank first. A writer loses only its own finished
 * changes, and is refused otherwise. */
enum share_rank { SHARE_FINISHED_CHANGE, SHARE_NOTE, SHARE_MUTE, SHARE_RUNNING_CHANGE };

struct share_entry {
    const char *id;
    const char *principal;
    enum share_rank rank;
    int64_t version;
    int32_t size_bytes;
    bool is_evicted; /* The result. */
};

struct share_write {
    const char *principal;
    int64_t size_bytes;
    int64_t max_bytes;
    /* Finished changes go until this much is free, so that few writes need a search. */
    int64_t spare_bytes;
};

/* `entries` has all but the entry that is written, and is reordered. Returns false if the write
 * does not fit; the marks then mean nothing. */
bool fair_share_choose_evictions(struct share_entry *entries, size_t count,
                                 const struct share_write *write);
