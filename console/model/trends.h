/* history: what follows from how the numbers moved.
 *
 * It is shown the last snapshot of every round before it is frozen, takes the new samples into
 * trails of its own, and fills in what one snapshot alone cannot tell: rates, trends, time behind,
 * how groups get on, and what has changed since the snapshot before (events).
 *
 * TIME BEHIND is read off the trail of the log's end: how long ago the end was where the reader is
 * now. It is a guess between two samples, and blank when the trail does not reach back so far. */
#ifndef CONSOLE_MODEL_TRENDS_H
#define CONSOLE_MODEL_TRENDS_H

#include "console/model/model.h"

struct history;

struct history *history_new(void);
void history_free(struct history *h); /* NULL is allowed */
/* `draft` must be derived. Times of snapshots must not go back. */
void history_note(struct history *h, struct model *draft);
/* The snapshot that was made of the draft: the next one is compared with it. Takes a reference. */
void history_keep(struct history *h, const struct model *m);

/* Appends to the draft's events what differs from `before`. */
void events_compare(const struct model *before, struct model *draft);

#endif
