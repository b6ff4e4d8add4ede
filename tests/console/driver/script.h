/* Drives the console from a script file (--script) and saves its screens to files.
 *
 * Each line is a step; blank lines and lines starting with # are ignored. A step runs only after
 * all pending responses have been received and drawn, so scripts need no sleeps.
 *
 *   size COLUMNSxROWS               Resizes the screen (initially 80x24).
 *   keys KEY...                     Presses keys, named as on the help screen.
 *   type TEXT                       Types the text, one key at a time.
 *   wait for SCREEN FIELD=VALUE...  Waits until the JSON output of SCREEN has such a row.
 *   pass SECONDS                    Advances the clock, refreshing as usual. Requires --mock.
 *   save-screen FILE                Saves the screen's text.
 *   save-looks FILE                 The same, with a line of style codes below each line.
 *   save-model FILE                 Saves all polled cluster state as JSON. */
#pragma once

#include "common/base/err.h"
#include "console/core/ui/ui.h"

struct script;

/* Reads and validates a script. Returns ERR_NOT_FOUND if it cannot be opened, or ERR_INVALID with
 * the line number of a syntax error. Free the result with script_free. */
enum err script_open(const char *path, struct script **out, struct err_text *text);
void script_free(struct script *s); /* Accepts NULL. */

enum script_state {
    /* A script step ran; the caller must handle its effects as it would after a key press. */
    SCRIPT_RUNNING,
    /* A `wait` step's condition is not met yet; call script_step() again after the next poll. */
    SCRIPT_WAITING,
    SCRIPT_ENDED,
    /* The step failed; script_step() stored the line number and the error in `text`. */
    SCRIPT_FAILED
};
/* Runs the next step. No request may be pending, and the UI must have been drawn since the last
 * step. */
enum script_state script_step(struct script *s, struct ui *ui, struct screen *screen,
                              struct err_text *text);
/* Formats an error message prefixed with the script's path and current line. */
void script_format_error(const struct script *s, const char *why, struct err_text *text);
