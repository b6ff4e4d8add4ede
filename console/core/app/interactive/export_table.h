/* Exports rows from the current view to the clipboard or to a file. */
#pragma once

#include "console/core/ui/ui.h"

/* Carries out a clipboard copy (ui->copy) or file export (ui->write_to) that the user requested,
 * and clears those fields. The result appears in the UI's message line. */
void export_run_pending(struct ui *ui, struct screen *screen);
