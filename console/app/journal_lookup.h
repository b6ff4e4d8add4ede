/* recall: looks up, for the ui, what the ledger has written down. */
#ifndef CONSOLE_APP_JOURNAL_LOOKUP_H
#define CONSOLE_APP_JOURNAL_LOOKUP_H

#include "console/actions/journal.h"
#include "console/ui/ui.h"

/* Does what ui->ask says and sets it back. What cannot be done is said in the ui. */
void recall_follow(struct ui *ui, struct ledger *ledger);
/* Offers to go on with what was begun on this cluster and not ended. False: not now. The cluster is
 * not yet known, nothing may be changed on it, or somebody is typing. */
bool recall_offer(struct ui *ui, struct ledger *ledger);

#endif
