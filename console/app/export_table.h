/* Exports rows from the current view to the clipboard or to a file. */
#ifndef CONSOLE_APP_EXPORT_TABLE_H
#define CONSOLE_APP_EXPORT_TABLE_H

#include "console/ui/ui.h"

/* Performs and clears the requests in ui->copy and ui->write_to. The result appears in the UI's
 * message line. */
void export_run_pending(struct ui *ui, struct screen *screen);

#endif
