#include "common/base/iso_duration.h"

enum { FRACTION_DIGITS_MAX = 9 };

static bool skip(const char **text, char upper)
{
    bool found = toupper((unsigned char)**text) == upper;
    *text += found;
    return found;
}

/* Adds a part such as "-3H" to *total_ms and advances. Changes nothing, and returns false, unless
 * the text continues with a number of this unit that fits. */
static bool add_part(const char **text, char unit, int64_t unit_ms, int64_t *total_ms)
{
    bool negative = **text == '-';
    if (!isdigit((unsigned char)(*text)[negative || **text == '+'])) {
        return false;
    }
    char *end;
    errno = 0;
    int64_t ms = strtoll(*text, &end, 10);
    const char *at = end;
    int fraction_ms = 0;
    if (unit == 'S' && (skip(&at, '.') || skip(&at, ','))) {
        size_t digits = strspn(at, "0123456789");
        for (size_t i = 0; i < 3; i++) {
            fraction_ms = fraction_ms * 10 + (i < digits ? at[i] - '0' : 0);
        }
        at += digits <= FRACTION_DIGITS_MAX ? digits : 0;
    }
    if (errno != 0 || !skip(&at, unit) || __builtin_mul_overflow(ms, unit_ms, &ms) ||
        __builtin_add_overflow(ms, negative ? -fraction_ms : fraction_ms, &ms) ||
        __builtin_add_overflow(ms, *total_ms, &ms)) {
        return false;
    }
    *total_ms = ms;
    *text = at;
    return true;
}

bool iso_duration_parse(const char *text, int64_t *out_ms)
{
    int64_t ms = 0;
    bool negative = !skip(&text, '+') && skip(&text, '-');
    if (!skip(&text, 'P')) {
        return false;
    }
    bool has_part = add_part(&text, 'D', 86400000, &ms);
    if (skip(&text, 'T')) {
        has_part = add_part(&text, 'H', 3600000, &ms);
        has_part |= add_part(&text, 'M', 60000, &ms);
        has_part |= add_part(&text, 'S', 1000, &ms);
    }
    if (!has_part || *text != '\0' || __builtin_mul_overflow(ms, negative ? -1 : 1, &ms) ||
        ms < 0) {
        return false;
    }
    *out_ms = ms;
    return true;
}
