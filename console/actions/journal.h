/* ledger: what is written down of every change, before and after it is made.
 *
 * In $XDG_STATE_HOME/barnabas (else ~/.local/state/barnabas), for its owner's eyes only:
 *   audit.jsonl      a line before each request and one after: who, from where, on which cluster,
 *                    what, the old and the new values, how to take it back, what came of it. The
 *                    same goes to syslog in short.
 *   plans/ID.jsonl   a line for the whole, one for each row, `planned`; then a line for each thing
 *                    that happened, `end` last. All rows are on the disk before the first request
 *                    leaves. Locked while it is carried out: an unlocked file without `end` was cut
 *                    off, by a lost terminal or a crash.
 *
 * What cannot be written down is not done: then ledger_sending fails, and nothing is sent. */
#ifndef CONSOLE_ACTIONS_JOURNAL_H
#define CONSOLE_ACTIONS_JOURNAL_H

#include <stdio.h>

#include "console/actions/journal_entry.h"

struct ledger;

/* Touches nothing yet. */
struct ledger *ledger_new(void);
/* A plan that is under way stays without an end. NULL is allowed. */
void ledger_free(struct ledger *l);

/* Before the batch of an action in ACTION_READY is sent. The first time it sets a->record_id. Text
 * reads on its own. */
enum err ledger_sending(struct ledger *l, struct action *a, struct err_text *text);
/* With the answer to it, the action not told yet. */
void ledger_answered(struct ledger *l, const struct action *a, const struct action_answer *answer);
/* Writes the end, once the action has come to one, or is found to have nothing left to do; else
 * does nothing. */
void ledger_follow(struct ledger *l, const struct action *a);

/* ---- what was written earlier. Records are the caller's. ---------------------------------------
 */

/* By its id, or "last": the newest that may have changed something. ERR_NOT_FOUND, ERR_IO,
 * ERR_CORRUPT with text. */
enum err ledger_load(struct ledger *l, const char *id, struct action_record **out,
                     struct err_text *text);
/* The newest of the cluster that was cut off. NULL: there is none. */
struct action_record *ledger_unfinished(struct ledger *l, const char *cluster_id);
/* The newest evacuation of the broker that was not taken back. NULL: there is none. */
struct action_record *ledger_evacuation(struct ledger *l, const char *cluster_id, int32_t broker);
/* Ends one that was cut off: it is not offered again. ERR_BUSY with text: it is under way. */
enum err ledger_forget(struct ledger *l, const char *id, struct err_text *text);
/* The newest plans, a line each. */
void ledger_print(struct ledger *l, FILE *to);

#endif
