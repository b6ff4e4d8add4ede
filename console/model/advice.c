#include "console/model/advice.h"

void advice_quote(struct bytes *out, const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:,/=@%+";
    bool escapes = false;
    if (word[0] != '\0' && word[strspn(word, plain)] == '\0') {
        bytes_printf(out, "%s", word);
        return;
    }
    for (const unsigned char *c = (const unsigned char *)word; *c != '\0'; c++) {
        escapes = escapes || *c < ' ' || *c > '~';
    }
    bytes_printf(out, "%s'", escapes ? "$" : "");
    for (const unsigned char *c = (const unsigned char *)word; *c != '\0'; c++) {
        if (escapes && (*c < ' ' || *c > '~' || *c == '\'' || *c == '\\')) {
            bytes_printf(out, "\\x%02x", *c);
        } else if (*c == '\'') {
            bytes_printf(out, "'\\''");
        } else {
            bytes_append(out, c, 1);
        }
    }
    bytes_printf(out, "'");
}

char *advice_name(const char *name, char out[TEXT_MAX])
{
    LOCAL_BYTES(word);
    advice_quote(&word, name);
    return text_format(out, "%s%s", name[0] == '-' ? "-- " : "", (const char *)word.data);
}

void advice_add(char out[TEXT_MAX], const char *format, ...)
{
    size_t used = strlen(out);
    va_list values;
    va_start(values, format);
    if ((size_t)vsnprintf(out + used, TEXT_MAX - used, format, values) >= TEXT_MAX - used) {
        out[used] = '\0';
    }
    va_end(values);
}

void advice_print(const char *text, const char *options, FILE *to)
{
    bool in_command = false;
    bool in_quotes = false;
    const char *due = "";
    for (const char *c = TEXT_SAFE(text); *c != '\0'; fputc(*c++, to)) {
        if (!in_command) {
            in_command = starts_with(c, ": barnabas ") || starts_with(c, "`barnabas ");
            due = in_command ? options : "";
        } else if (*c == '\'' && (in_quotes || c[-1] != '\\')) {
            in_quotes = !in_quotes;
        } else if (!in_quotes && (*c == ';' || *c == '`' || starts_with(c, " -- "))) {
            fputs(due, to);
            due = "";
            in_command = *c == ' ';
        }
    }
    fputs(due, to);
}
