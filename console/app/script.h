/* script: the console driven by a file instead of fingers, and what it shows written into files.
 *
 * A line is a step; empty lines and those that begin with # are none. A step is taken when nothing
 * is under way any more: every answer is in, and shown. So a script needs no sleeps, and on a mock,
 * whose time stands still between the steps, it shows the same on every machine. */
#ifndef CONSOLE_APP_SCRIPT_H
#define CONSOLE_APP_SCRIPT_H

#include "common/base/err.h"
#include "console/ui/ui.h"

struct script;

struct script_verb {
    const char *name;
    const char *words;
    const char *help;
};
/* What a line may say; ends with a name of NULL. */
const struct script_verb *script_verbs(void);

/* The whole file is looked at: ERR_INVALID names the line and what was expected. */
enum err script_open(const char *path, struct script **out, struct err_text *text);
void script_free(struct script *s); /* NULL is allowed */

enum script_state {
    SCRIPT_GOES_ON, /* a step was taken: the ui may want something now */
    SCRIPT_WAITS,   /* for what the cluster is to become: ask again when it has said more */
    SCRIPT_ENDED,
    SCRIPT_FAILED /* `text` has the line and the reason */
};
/* When nothing is under way. The ui has been drawn since the step before. */
enum script_state script_step(struct script *s, struct ui *ui, struct screen *screen,
                              struct err_text *text);
/* Why it cannot go on, with the line it is at. */
void script_blame(const struct script *s, const char *why, struct err_text *text);

#endif
