#include "console/core/text/meter.h"

#include "console/core/snapshot/model.h"

/* Scales value / total to 0..steps, rounding down. */
static int scale(int64_t value, int64_t total, int steps)
{
    if (value <= 0 || value >= total) {
        return value <= 0 ? 0 : steps;
    }
    int scaled = (int)((double)value * steps / (double)total);
    return scaled < steps ? scaled : steps - 1;
}

char *meter_text(int64_t value, int64_t total, int cells, char out[TEXT_MAX])
{
    bool known = model_known(value) && model_known(total);
    const char *on = text_is_utf8() ? METER_FILLED : "#";
    const char *off = text_is_utf8() ? METER_EMPTY : ".";
    cells = MIN(cells, METER_MAX_CELLS);
    int filled = scale(value, total, cells);
    filled = filled == 0 && value > 0 ? 1 : filled;
    out[0] = '\0';
    for (int i = 0; i < cells; i++) {
        text_add(out, "%s", !known ? " " : i < filled ? on : off);
    }
    return out;
}

char *meter_with_percent(int64_t value, int64_t total, int cells, char out[TEXT_MAX])
{
    meter_text(value, total, cells, out);
    if (model_known(value) && model_known(total)) {
        text_add(out, " %3d%%", scale(value, total, 100));
    } else {
        text_add(out, "    %s", glyph(GLYPH_MISSING));
    }
    return out;
}
