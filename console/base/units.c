#include "console/base/units.h"

struct unit {
    const char *name;
    double factor;
};

/* A double represents every integer up to this value exactly. */
static const double EXACT_MAX = 0x1p53;

/* Reads a number and its unit from *text, adds their product to *sum, and advances *text. */
static bool add_quantity(const char **text, const struct unit *units,
                         int (*compare)(const char *, const char *, size_t), double *sum)
{
    char *end = NULL;
    size_t digits = strspn(*text, "0123456789.");
    double number = strtod(*text, &end);
    if (digits == 0 || end != *text + digits) {
        return false;
    }
    end += strspn(end, " ");
    size_t size = strcspn(end, "0123456789");
    for (const struct unit *unit = units; unit->name != NULL; unit++) {
        if (strlen(unit->name) == size && compare(unit->name, end, size) == 0) {
            *sum += number * unit->factor;
            *text = end + size;
            return *sum <= EXACT_MAX;
        }
    }
    return false;
}

bool text_parse_duration(const char *word, int64_t *out_ms)
{
    static const struct unit units[] = {{"ms", 1},       {"s", 1e3},    {"m", 60e3},
                                        {"min", 60e3},   {"h", 3600e3}, {"d", 86400e3},
                                        {"w", 604800e3}, {NULL, 0}};
    double sum = 0.5;
    do {
        /* Case matters: a retention of "6M", meant as months, must not become six minutes. */
        if (!add_quantity(&word, units, strncmp, &sum)) {
            return false;
        }
    } while (*word != '\0');
    *out_ms = (int64_t)sum;
    return true;
}

bool text_parse_size(const char *word, int64_t *out_bytes)
{
    static const struct unit units[] = {
        {"B", 1},        {"KB", 1e3},     {"MB", 1e6},     {"GB", 1e9},     {"TB", 1e12},
        {"KiB", 0x1p10}, {"MiB", 0x1p20}, {"GiB", 0x1p30}, {"TiB", 0x1p40}, {"K", 0x1p10},
        {"M", 0x1p20},   {"G", 0x1p30},   {"T", 0x1p40},   {NULL, 0}};
    double sum = 0.5;
    if (!add_quantity(&word, units, strncasecmp, &sum) || *word != '\0') {
        return false;
    }
    *out_bytes = (int64_t)sum;
    return true;
}
