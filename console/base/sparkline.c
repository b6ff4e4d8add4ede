#include "console/base/sparkline.h"

#include "console/base/text_format.h"

union float_bits {
    float value;
    uint32_t bits;
};

void sparkline_append(struct sparkline *s, int64_t value)
{
    union float_bits point = {value < 0 ? 0 : (float)value + 1};
    memmove(s->points, s->points + 1, sizeof s->points - sizeof *s->points);
    s->points[SPARKLINE_POINTS - 1] = (uint16_t)(point.bits >> 16);
}

static float decode_point(uint16_t point)
{
    return point == 0 ? 0 : (union float_bits){.bits = (uint32_t)point << 16}.value - 1;
}

int sparkline_format(const struct sparkline *s, char *out)
{
    enum { TOP = 6 }; /* A full block would touch the row above. */
    static const char *const levels[2][TOP + 1] = {
        {"_", ".", ":", "-", "=", "+", "#"},
        {"\u2581", "\u2582", "\u2583", "\u2584", "\u2585", "\u2586", "\u2587"}};
    float peak = 0;
    float sum = 0;
    int count = 0;
    FOR_EACH(point, s->points, SPARKLINE_POINTS) {
        peak = MAX(peak, decode_point(*point));
        sum += decode_point(*point);
        count += *point != 0;
    }
    if (peak <= 0) {
        return 0;
    }
    float mean = sum / (float)count;
    float scale = MAX(peak, 2 * mean); /* A steady value is drawn at half height. */
    FOR_EACH(point, s->points, SPARKLINE_POINTS) {
        float value = decode_point(*point);
        int level = MAX((int)(TOP * value / scale + 0.5f), value > 0 ? 1 : 0);
        text_add(out, "%s", *point == 0 ? " " : levels[text_is_utf8()][level]);
    }
    return (int)(100 * decode_point(s->points[SPARKLINE_POINTS - 1]) / mean);
}
