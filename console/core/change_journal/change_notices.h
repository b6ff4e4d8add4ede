/* Adds to snapshots what the change journal and the cluster's stored changes say: the newest
 * interrupted change, and the brokers that this user has drained. */
#pragma once

#include "console/core/change_journal/change_list.h"

/* Starts zeroed. */
struct change_notices {
    struct change_list list;
    struct change_list interrupted; /* That change alone, with its rows. */
    struct cluster_changes cluster;
    int64_t read_ms;
    int64_t read_version; /* Of the cluster's changes. */
};

/* A poll_annotate_fn, whose context is a struct change_notices. It reads the journal at most once
 * a second. An unreadable journal adds nothing; `change list` reports the error. */
void change_notices_apply(void *ctx, struct model *draft);
void change_notices_free(struct change_notices *n);
