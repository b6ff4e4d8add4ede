/* Implements `:topic copy`, which shows the shell command that copies the records of the screen. */
#ifndef CONSOLE_APP_COPY_ADVICE_H
#define CONSOLE_APP_COPY_ADVICE_H

#include "console/app/options.h"

void copy_advice_show(struct ui *ui, const struct command_call *call);

#endif
