#include "console/term/background.h"

struct background background_from_environment(const char *colors)
{
    return (struct background){.is_light = colors != NULL &&
                                           (ends_with(colors, ";7") || ends_with(colors, ";15"))};
}

/* Parses "rgb:R/G/B", whose channels have one to four hexadecimal digits. */
static void parse_reply(struct background *b)
{
    static const double weights[] = {0.299, 0.587, 0.114}; /* The luma of ITU-R BT.601. */
    char channels[3][5];
    double luma = 0;
    if (sscanf(b->reply, "%*[rgba]:%4[^/]/%4[^/]/%4[^/\033]", channels[0], channels[1],
               channels[2]) != 3) {
        return;
    }
    for (int i = 0; i < 3; i++) {
        luma += weights[i] * (double)strtol(channels[i], NULL, 16) / (1 << 4 * strlen(channels[i]));
    }
    b->is_light = luma > 0.5;
}

bool background_consume_key(struct background *b, int key)
{
    if (!b->is_in_reply) {
        return false;
    }
    size_t size = strlen(b->reply);
    if (key > 0 && key < 128 && (isxdigit(key) || strchr("rg:/#\033", key) != NULL) &&
        size + 1 < sizeof b->reply) {
        b->reply[size] = (char)key;
        return true;
    }
    /* Any other key ends the reply, so a truncated one cannot disable the keyboard. */
    bool is_terminator = key == '\a' || key == '\\';
    parse_reply(b);
    *b = (struct background){.is_light = b->is_light};
    return is_terminator;
}
