#include "console/base/advice.h"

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

void advice_propose(struct advice_action *action, char remedy[TEXT_MAX],
                    enum advice_action_kind kind, const char *purpose, const char *command)
{
    static const char program[] = "barnabas ";
    ASSERT(starts_with(command, program));
    size_t start = strlen(remedy);
    advice_add(remedy, "%s: %s", purpose, command);
    if (remedy[start] != '\0') {
        *action = (struct advice_action){.kind = kind, .text_start = start};
        text_add(action->command, "%s", command + strlen(program));
    }
}

void advice_withdraw(struct advice_action *action, char remedy[TEXT_MAX])
{
    ASSERT(action->kind != ADVICE_NO_ACTION && action->text_start < strlen(remedy));
    remedy[action->text_start] = '\0';
    *action = (struct advice_action){0};
}

/* Returns the length of the command, or of its part before an unquoted `stop`. */
static size_t measure_command(const char *command, const char *stop)
{
    bool in_quotes = false;
    const char *c = command;
    for (; *c != '\0' && (in_quotes || (*c != ';' && *c != '`' && !starts_with(c, stop))); c++) {
        in_quotes ^= *c == '\'' && (in_quotes || c[-1] != '\\');
    }
    return (size_t)(c - command);
}

const char *advice_find_command(const char *text, size_t *size)
{
    for (const char *c = text; *c != '\0'; c++) {
        if (starts_with(c, ": barnabas ") || starts_with(c, "`barnabas ")) {
            const char *command = strchr(c, 'b');
            *size = measure_command(command, ";");
            return command;
        }
    }
    return NULL;
}

void advice_print(const char *text, const char *options, FILE *to)
{
    const char *rest = TEXT_SAFE(text);
    size_t size;
    for (const char *c; (c = advice_find_command(rest, &size)) != NULL; rest = c + size) {
        const char *names = c + measure_command(c, " -- ");
        fprintf(to, "%.*s%s%.*s", (int)(names - rest), rest, options, (int)(c + size - names),
                names);
    }
    fputs(rest, to);
}
