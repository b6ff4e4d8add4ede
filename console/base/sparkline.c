#include "console/base/sparkline.h"

#include <float.h>

#include "console/base/text_format.h"

union float_bits {
    float value;
    uint32_t bits;
};

static uint16_t encode_point(float value)
{
    return (uint16_t)(((union float_bits){value + 1}.bits + 0x8000) >> 16); /* To the nearest. */
}

static float decode_point(uint16_t point)
{
    return point == 0 ? 0 : (union float_bits){.bits = (uint32_t)point << 16}.value - 1;
}

void sparkline_tick(struct sparkline_clock *clock)
{
    clock->merges = false;
    if (clock->sample_count < clock->samples_per_point) {
        clock->sample_count++;
        return;
    }
    clock->samples_per_point = MAX(clock->samples_per_point, 1);
    if (clock->point_count == SPARKLINE_POINTS &&
        clock->samples_per_point < SPARKLINE_MAX_SAMPLES) {
        clock->merges = true;
        clock->samples_per_point *= 2;
        clock->point_count /= 2;
    }
    clock->point_count = MIN(clock->point_count + 1, SPARKLINE_POINTS);
    clock->sample_count = 1;
}

static void merge_pairs(struct sparkline *s)
{
    struct sparkline merged = {0};
    for (int i = 0; i < SPARKLINE_POINTS; i += 2) {
        uint16_t a = s->points[i];
        uint16_t b = s->points[i + 1];
        merged.points[(SPARKLINE_POINTS + i) / 2] =
            a == 0 || b == 0 ? MAX(a, b) : encode_point((decode_point(a) + decode_point(b)) / 2);
    }
    *s = merged;
}

void sparkline_add(struct sparkline *s, const struct sparkline_clock *clock, int64_t value)
{
    uint16_t *newest = &s->points[SPARKLINE_POINTS - 1];
    ASSERT(clock->sample_count > 0);
    if (clock->merges) {
        merge_pairs(s);
    }
    if (clock->sample_count == 1) {
        memmove(s->points, s->points + 1, sizeof s->points - sizeof *s->points);
        *newest = 0;
    }
    if (value >= 0) {
        float mean = *newest == 0 ? (float)value : decode_point(*newest);
        *newest = encode_point(mean + ((float)value - mean) / (float)clock->sample_count);
    }
}

bool sparkline_is_active(const struct sparkline *s)
{
    return decode_point(MAX(s->points[SPARKLINE_POINTS - 1], s->points[SPARKLINE_POINTS - 2])) > 0;
}

const char *sparkline_glyph(float height, bool is_positive)
{
    static const char *const levels[2][SPARKLINE_TOP + 1] = {
        {"_", ".", ":", "-", "=", "+", "#"},
        {"\u2581", "\u2582", "\u2583", "\u2584", "\u2585", "\u2586", "\u2587"}};
    return levels[text_is_utf8()][MAX((int)(height + 0.5f), is_positive ? 1 : 0)];
}

int sparkline_format(const struct sparkline *s, int64_t least_scale, char *out)
{
    enum { RAISED = 3, TOP = SPARKLINE_TOP };
    float peak = 0;
    float least = FLT_MAX;
    float sum = 0;
    int count = 0;
    FOR_EACH(point, s->points, SPARKLINE_POINTS) {
        peak = MAX(peak, decode_point(*point));
        least = *point != 0 ? MIN(least, decode_point(*point)) : least;
        sum += decode_point(*point);
        count += *point != 0;
    }
    if (count == 0 || (peak <= 0 && least_scale <= 0)) {
        return 0;
    }
    float mean = sum / (float)count;
    /* A steady value is drawn at half height. */
    float scale = MAX(MAX(peak, 2 * mean), (float)least_scale);
    /* An old backlog of a million that grows by 100,000 must climb too, so only its change is
     * drawn. The last term hides the rounding of the points. */
    bool is_raised = least_scale > 0 && least > (float)least_scale;
    float range = MAX(MAX(peak - least, (float)least_scale), least / 20);
    FOR_EACH(point, s->points, SPARKLINE_POINTS) {
        float value = decode_point(*point);
        float height = is_raised ? RAISED + (TOP - RAISED) * MAX(value - least, 0.0f) / range
                                 : TOP * value / scale;
        text_add(out, "%s", *point == 0 ? " " : sparkline_glyph(height, value > 0));
    }
    return peak > 0 ? (int)(100 * decode_point(s->points[SPARKLINE_POINTS - 1]) / mean) : 0;
}
