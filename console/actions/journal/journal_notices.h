/* Adds to snapshots what only this user's change journal knows: the newest interrupted change, and
 * the brokers that were drained. */
#pragma once

#include "console/actions/journal/change_history.h"

/* Starts zeroed. */
struct journal_notices {
    struct change_history list;
    struct change_history interrupted; /* That change alone, with its rows. */
    int64_t read_ms;
};

/* A poll_annotate_fn, whose context is a struct journal_notices. It reads the journal at most once
 * a second. An unreadable journal adds nothing; `change list` reports the error. */
void journal_notices_apply(void *ctx, struct model *draft);
void journal_notices_free(struct journal_notices *n);
