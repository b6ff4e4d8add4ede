/* Decides whether the terminal has a light background. This module does no I/O.
 *
 * Source: OSC 11 and DSR in "XTerm Control Sequences"; rxvt's COLORFGBG. */
#pragma once

#include "common/base/prelude.h"

/* Asks for the colour, and then for the status, which even terminals without OSC 11 report. */
#define BACKGROUND_QUERY "\033]11;?\033\\\033[5n"

struct background {
    bool is_light;
};

/* Returns the initial state for a value of $COLORFGBG, such as "0;15", which may be NULL. */
struct background background_from_environment(const char *colors);
/* Applies the text of an OSC from the terminal, such as "11;rgb:ff/ff/ff". Others are ignored. */
void background_read_reply(struct background *b, const char *reply);
