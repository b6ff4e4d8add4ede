/* Decides whether the terminal has a light background. This module does no I/O.
 *
 * Source: OSC 11 and DSR in "XTerm Control Sequences"; rxvt's COLORFGBG. */
#pragma once

#include "common/base/prelude.h"

/* Asks for the colour, and then for the status, which even terminals without OSC 11 report. */
#define BACKGROUND_QUERY        "\033]11;?\033\\\033[5n"
#define BACKGROUND_REPLY_PREFIX "\033]11;"
#define BACKGROUND_STATUS_REPLY "\033[0n"

struct background {
    bool is_light;
    bool is_in_reply; /* The caller sets this when it has read BACKGROUND_REPLY_PREFIX. */
    char reply[32];
};

/* Returns the initial state for a value of $COLORFGBG, such as "0;15", which may be NULL. */
struct background background_from_environment(const char *colors);
/* Returns true if `key` is part of the terminal's reply, and false if the user typed it. */
bool background_consume_key(struct background *b, int key);
