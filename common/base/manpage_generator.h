/* Writes manual pages in roff format. The programs generate their manual pages and --help from the
 * same tables, so the two always agree. */
#pragma once

#include "common/base/prelude.h"

/* Writes the title and the NAME section. `summary` is a one-line description of the program. */
void man_begin(struct bytes *to, const char *name, int section, const char *version,
               const char *summary);
void man_heading(struct bytes *to, const char *title);
/* Writes a paragraph. The text is escaped, so it may contain any character. */
void man_text(struct bytes *to, const char *text);
/* Writes a term with an indented definition below it. */
void man_term(struct bytes *to, const char *term, const char *text);
/* Writes a command line in bold. */
void man_command(struct bytes *to, const char *line);
