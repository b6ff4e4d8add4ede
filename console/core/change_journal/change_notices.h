/* Adds to snapshots what only this user's change journal knows: the newest interrupted change, and
 * the brokers that were drained. */
#pragma once

#include "console/core/change_journal/change_list.h"

/* Starts zeroed. */
struct change_notices {
    struct change_list list;
    struct change_list interrupted; /* That change alone, with its rows. */
    int64_t read_ms;
};

/* A poll_annotate_fn, whose context is a struct change_notices. It reads the journal at most once
 * a second. An unreadable journal adds nothing; `change list` reports the error. */
void change_notices_apply(void *ctx, struct model *draft);
void change_notices_free(struct change_notices *n);
