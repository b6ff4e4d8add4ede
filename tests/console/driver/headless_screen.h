/* Resizes a screen from screen_open_headless(), and reads it back. */
#pragma once

#include "console/core/term/screen.h"

void screen_resize_headless(struct screen *s, int rows, int columns);
/* Prints the screen contents, one line per row, without trailing spaces. */
void screen_dump(struct screen *s, FILE *to);
/* Like screen_dump, but follows each styled line with a line of style codes: g, n, w and c for
 * good, notice, warning and critical (upper case under the cursor), # for the selection, k for a
 * key, t for a title, = for the title bar and ! for a critical one. Other styles, and all styles
 * without colour, show their attributes: # reverse, % reverse and more, _ underline, . dim and
 * b bold. */
void screen_dump_styles(struct screen *s, FILE *to);
