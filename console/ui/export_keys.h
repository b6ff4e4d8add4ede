/* take: what ui.c leaves to export_keys.c: what the operator takes along from a screen. For these
 * two only.
 */
#ifndef CONSOLE_UI_EXPORT_KEYS_H
#define CONSOLE_UI_EXPORT_KEYS_H

#include "console/ui/ui.h"

/* The names of the marked rows, or of the cursor's, into ui->copy. */
void take_names(struct ui *ui);
/* Asks for the file. */
void take_rows(struct ui *ui);

#endif
