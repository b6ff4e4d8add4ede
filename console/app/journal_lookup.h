/* Reads the action journal on behalf of the UI, which does no file I/O. */
#ifndef CONSOLE_APP_JOURNAL_LOOKUP_H
#define CONSOLE_APP_JOURNAL_LOOKUP_H

#include "console/actions/journal/journal.h"
#include "console/ui/ui.h"

/* Carries out a pending UI command that needs the history of past actions: undo, resume, forget,
 * evacuate or restore. The command is taken from ui->lookup, which is then cleared. Errors are
 * shown in the message line. */
void journal_lookup_run(struct ui *ui, struct journal *journal);
/* Offers to resume the cluster's interrupted action, if there is one. Returns false without
 * checking if the cluster id is unknown, the console is read-only or a prompt is open. */
bool journal_lookup_offer_resume(struct ui *ui, struct journal *journal);

#endif
