#include "console/core/term/background.h"

struct background background_from_environment(const char *colors)
{
    return (struct background){.is_light = colors != NULL &&
                                           (ends_with(colors, ";7") || ends_with(colors, ";15"))};
}

/* The channels of "rgb:R/G/B" have one to four hexadecimal digits. */
void background_read_reply(struct background *b, const char *reply)
{
    static const double weights[] = {0.299, 0.587, 0.114}; /* The luma of ITU-R BT.601. */
    char channels[3][5];
    double luma = 0;
    if (sscanf(reply, "11;%*[rgba]:%4[^/]/%4[^/]/%4[^/]", channels[0], channels[1], channels[2]) !=
        3) {
        return;
    }
    for (int i = 0; i < 3; i++) {
        luma += weights[i] * (double)strtol(channels[i], NULL, 16) / (1 << 4 * strlen(channels[i]));
    }
    b->is_light = luma > 0.5;
}
