#include "console/base/config_value.h"

struct unit {
    int64_t factor;
    const char *name;
};

enum config_unit config_value_unit(const char *name)
{
    if (ends_with(name, ".ms")) {
        return CONFIG_UNIT_MS;
    }
    bool is_size = ends_with(name, ".bytes") || ends_with(name, ".throttled.rate") ||
                   strstr(name, ".bytes.per.") != NULL || ends_with(name, ".buffer.size") ||
                   ends_with(name, ".chunk.size") || ends_with(name, ".receive.size");
    return is_size ? CONFIG_UNIT_BYTES : CONFIG_UNIT_NONE;
}

static bool format_duration(int64_t left_ms, char out[TEXT_MAX])
{
    static const struct unit units[] = {
        {86400000, "d"}, {3600000, "h"}, {60000, "m"}, {1000, "s"}, {1, "ms"}};
    int parts = 0;
    for (size_t i = 0; i < sizeof units / sizeof *units && parts < 2; i++) {
        if (left_ms >= units[i].factor) {
            text_add(out, "%lld%s", (long long)(left_ms / units[i].factor), units[i].name);
            left_ms %= units[i].factor;
            parts++;
        }
    }
    return left_ms == 0;
}

static bool format_size(int64_t bytes, char out[TEXT_MAX])
{
    static const struct unit units[] = {{INT64_C(1) << 40, "TiB"}, {INT64_C(1000000000000), "TB"},
                                        {1 << 30, "GiB"},          {1000000000, "GB"},
                                        {1 << 20, "MiB"},          {1000000, "MB"},
                                        {1 << 10, "KiB"},          {1000, "KB"}};
    for (size_t i = 0; i < sizeof units / sizeof *units; i++) {
        if (bytes % units[i].factor == 0) {
            text_add(out, "%lld%s", (long long)(bytes / units[i].factor), units[i].name);
            return true;
        }
    }
    return false;
}

bool config_value_format(const char *name, int64_t value, char out[TEXT_MAX])
{
    enum config_unit unit = config_value_unit(name);
    bool is_parsable = value > 0 && value <= INT64_C(1) << 52;
    out[0] = '\0';
    if (unit != CONFIG_UNIT_NONE && is_parsable &&
        (unit == CONFIG_UNIT_MS ? format_duration(value, out) : format_size(value, out))) {
        return true;
    }
    out[0] = '\0';
    return false;
}

int64_t config_value_scale(const char *name, int64_t value)
{
    int64_t factor = ends_with(name, ".hours")     ? 3600000
                     : ends_with(name, ".minutes") ? 60000
                     : ends_with(name, ".seconds") ? 1000
                                                   : 1;
    return value < 0 ? value : MIN(value, INT64_MAX / factor) * factor;
}

char *config_value_describe(const char *name, const char *value, char out[TEXT_MAX])
{
    static const struct unit units[] = {{86400000, "day"},
                                        {3600000, "hour"},
                                        {60000, "minute"},
                                        {1000, "second"},
                                        {1, "millisecond"}};
    int64_t n = config_value_scale(name, config_value_number(value));
    bool is_time = config_value_unit(name) == CONFIG_UNIT_MS || config_value_scale(name, 1) > 1;
    bool is_size = config_value_unit(name) == CONFIG_UNIT_BYTES || ends_with(name, ".buffer.size");
    if (value == NULL || (!is_time && !is_size)) {
        return text_sanitize(text_or(value, "the default"), out);
    }
    if (n < 0 || n == INT64_MAX) {
        return text_format(out, "%s", str_equal(value, "-2") ? "the total retention" : "unlimited");
    }
    const struct unit *unit = units;
    while (unit->factor > MAX(n, 1)) {
        unit++;
    }
    double count = (double)n / (double)unit->factor;
    char *number = TEXT_FORMAT(count < 10 ? "%.2g" : "%.0f", count);
    return is_size
               ? text_size(n, out)
               : text_format(out, "%s %s%s", number, unit->name, str_equal(number, "1") ? "" : "s");
}

int64_t config_value_number(const char *text)
{
    int64_t number = 0;
    return str_parse_unsigned(text, INT64_MAX, &number) ? number : -1;
}

static bool parse_number(const char *text, double *out)
{
    char *end = NULL;
    *out = strtod(text, &end);
    return end != text && *end == '\0';
}

bool config_value_equal(const char *a, const char *b)
{
    double x = 0;
    double y = 0;
    if (a == NULL || b == NULL || strcmp(a, b) == 0) {
        return (a == NULL) == (b == NULL);
    }
    if (parse_number(a, &x) && parse_number(b, &y)) {
        /* A broker rounds a fraction to a double, which cannot hold every 64-bit integer. */
        bool are_integers = strpbrk(a, ".eExX") == NULL && strpbrk(b, ".eExX") == NULL;
        return x == y && (!are_integers || strtoll(a, NULL, 10) == strtoll(b, NULL, 10));
    }
    if (strcasecmp(a, "true") == 0 || strcasecmp(a, "false") == 0) {
        return strcasecmp(a, b) == 0;
    }
    for (;; a++, b++) {
        a += strspn(a, " ");
        b += strspn(b, " ");
        if (*a != *b || *a == '\0') {
            return *a == *b;
        }
    }
}

/* Returns true if each item of the comma-separated list `items` is in `list`. */
static bool contains_items(const char *list, const char *items)
{
    for (size_t size = 0; *(items += strspn(items, ", ")) != '\0'; items += size) {
        const char *at = list;
        size = strcspn(items, ", ");
        while (strcspn(at, ", ") != size || strncmp(at, items, size) != 0) {
            at += strcspn(at, ", ");
            if (*at++ == '\0') {
                return false;
            }
        }
    }
    return true;
}

bool config_value_is_equivalent(const char *a, const char *b)
{
    return config_value_equal(a, b) ||
           (a != NULL && b != NULL && contains_items(a, b) && contains_items(b, a));
}
