/* take: hands over what the ui took along from a screen: to the terminal's clipboard, and to files.
 */
#ifndef CONSOLE_APP_EXPORT_H
#define CONSOLE_APP_EXPORT_H

#include "console/ui/ui.h"

/* Does what ui->copy and ui->write_to ask for and sets them back. What became of it is said in the
 * ui. */
void take_follow(struct ui *ui, struct screen *screen);

#endif
