#include "common/base/manpage_generator.h"

/* Appends one line, escaping the characters that are special to roff: backslashes, hyphens, and a
 * leading dot or quote. */
static void append_escaped(struct bytes *to, const char *text)
{
    if (text[0] == '.' || text[0] == '\'') {
        bytes_printf(to, "\\&");
    }
    for (; *text != '\0'; text++) {
        if (*text == '\\') {
            bytes_printf(to, "\\e");
        } else if (*text == '-') {
            bytes_printf(to, "\\-");
        } else if (*text == '\n') {
            bytes_append(to, " ", 1);
        } else {
            bytes_append(to, text, 1);
        }
    }
    bytes_append(to, "\n", 1);
}

void man_begin(struct bytes *to, const char *name, int section, const char *version,
               const char *summary)
{
    bytes_printf(to, ".TH %s %d \"\" \"Barnabas %s\"\n.SH NAME\n", name, section, version);
    bytes_printf(to, "%s \\- ", name);
    append_escaped(to, summary);
}

void man_heading(struct bytes *to, const char *title)
{
    bytes_printf(to, ".SH ");
    append_escaped(to, title);
}

void man_text(struct bytes *to, const char *text)
{
    bytes_printf(to, ".PP\n");
    append_escaped(to, text);
}

void man_term(struct bytes *to, const char *term, const char *text)
{
    bytes_printf(to, ".TP\n.B ");
    append_escaped(to, term);
    append_escaped(to, text);
}

void man_command(struct bytes *to, const char *line)
{
    bytes_printf(to, ".br\n.B ");
    append_escaped(to, line);
}
