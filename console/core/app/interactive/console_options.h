/* The options with which the interactive console starts. */
#pragma once

#include "console/core/app/options.h"

struct console_options {
    const char *from; /* The start of the overview's events, or NULL. */
    bool redacts;     /* Hash topic, group, host and client names in the recording. */
    struct ui_display display;
    bool theme_is_set; /* These two keep console.ini from changing `display`. */
    bool mouse_is_set;
};

extern const struct parameter console_options_parameters[];

static inline struct console_options *console_options_of(const struct options *o)
{
    return o->own;
}

/* Reads the display settings that no option has set from console.ini. Returns ERR_INVALID, with the
 * line in `text`, if one has an unknown value. */
enum err console_options_load_display(struct console_options *o, struct err_text *text);
