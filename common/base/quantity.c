#include "common/base/quantity.h"

#include "common/base/prelude.h"

struct quantity_text quantity_size(int64_t bytes)
{
    static const char *const units[] = {"B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"};
    struct quantity_text out;
    double shown = (double)bytes;
    size_t unit = 0;
    while (shown >= 1023.95 && unit + 1 < ARRAY_LENGTH(units)) {
        shown /= 1024;
        unit++;
    }
    snprintf(out.text, sizeof out.text, "%.*f %s", unit > 0, shown, units[unit]);
    return out;
}
