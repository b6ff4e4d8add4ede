/* The line editor for `:` commands and `/` filters. It does no terminal I/O. */
#ifndef CONSOLE_TERM_PROMPT_H
#define CONSOLE_TERM_PROMPT_H

#include <stdbool.h>

enum { PROMPT_MAX_BYTES = 512 };

struct prompt {
    bool open;
    char lead;                       /* The prompt character: ':' or '/'. */
    char text[PROMPT_MAX_BYTES + 1]; /* The current input, in UTF-8. */
    /* Optional callback that lists the commands for Tab completion. It returns command number
     * `index`, "" to skip that index, or NULL after the last command. */
    const char *(*word)(int index);
    /* Optional callback that lists names, such as topics, for Tab completion of an argument. It is
     * used when no command matches the input. It returns name number `index` from `names`, or NULL
     * after the last. Set both fields before calling prompt_key(). */
    const char *(*name)(const void *names, int index);
    const void *names;
    /* The text that the user had typed before pressing Tab to cycle through completions. */
    char stem[PROMPT_MAX_BYTES + 1];
    int completion; /* Index of the completion shown, or -1. */
};

enum prompt_event { PROMPT_EDITED, PROMPT_IGNORED, PROMPT_ACCEPTED, PROMPT_CANCELLED };

/* Opens the prompt with `text` as its initial input. */
void prompt_open(struct prompt *p, char lead, const char *text, const char *(*word)(int index));
/* Handles a key; the prompt must be open. PROMPT_ACCEPTED and PROMPT_CANCELLED close the prompt but
 * leave its text intact. */
enum prompt_event prompt_key(struct prompt *p, int key);

#endif
