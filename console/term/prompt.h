/* prompt: a line being typed at the bottom of the screen: `:` a command, `/` a filter.
 *
 * A state machine without a terminal: keys in, text out. */
#ifndef CONSOLE_TERM_PROMPT_H
#define CONSOLE_TERM_PROMPT_H

#include <stdbool.h>

enum { PROMPT_MAX_BYTES = 512 };

struct prompt {
    bool open;
    char lead;                       /* ':' or '/' */
    char text[PROMPT_MAX_BYTES + 1]; /* UTF-8 */
    /* What Tab completes a line to, by index: "" = not this one, NULL after the last. NULL: to
     * nothing. */
    const char *(*word)(int index);
    /* What the last word of a line completes to when no whole line does: likewise, of those in
     * `names`. To be set before a key. */
    const char *(*name)(const void *names, int index);
    const void *names;
    char stem[PROMPT_MAX_BYTES + 1]; /* what was typed before the first Tab */
    int turn;                        /* which completion of the stem is shown, -1 = none */
};

enum prompt_event { PROMPT_EDITED, PROMPT_IGNORED, PROMPT_ACCEPTED, PROMPT_CANCELLED };

/* `text` is what stands there at first. */
void prompt_open(struct prompt *p, char lead, const char *text, const char *(*word)(int index));
/* The prompt must be open. After ACCEPTED and CANCELLED it is closed; the text stays readable. */
enum prompt_event prompt_key(struct prompt *p, int key);

#endif
