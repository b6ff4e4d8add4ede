/* The C library has no function for the shortest digits, and trying precisions with snprintf() and
 * strtod() takes over a microsecond. The usual magnitudes therefore use 128-bit integers, in which
 * the same rounding and the same test are exact. */
#include "console/features/records/formats/real_digits.h"

#include <float.h>
#include <math.h>

__extension__ typedef unsigned __int128 wide_uint;

static size_t format_with_library(double value, bool is_single, char out[REAL_DIGITS_TEXT_BYTES])
{
    for (int digits = is_single ? FLT_DIG : DBL_DIG;; digits++) {
        int size = snprintf(out, REAL_DIGITS_TEXT_BYTES, "%.*g", digits, value);
        if (digits == DBL_DECIMAL_DIG ||
            (is_single ? (double)strtof(out, nullptr) : strtod(out, nullptr)) == value) {
            return (size_t)size;
        }
    }
}

/* Writes digits / 10^places without trailing zeros. */
static size_t format_fixed(bool is_negative, uint64_t digits, int places,
                           char out[REAL_DIGITS_TEXT_BYTES])
{
    char text[REAL_DIGITS_TEXT_BYTES];
    char *start = text + sizeof text;
    for (; places > 0 && digits % 10 == 0; places--) {
        digits /= 10;
    }
    for (int written = 0; digits > 0 || written <= places; written++, digits /= 10) {
        if (written == places && places > 0) {
            *--start = '.';
        }
        *--start = (char)('0' + digits % 10);
    }
    if (is_negative) {
        *--start = '-';
    }
    size_t size = (size_t)(text + sizeof text - start);
    memcpy(out, start, size);
    out[size] = '\0';
    return size;
}

/* Returns the digits of significand * scale / 2^shift, rounded to the nearest or the even. Sets
 * *distance to the rounding error, in units of 2^-shift. */
static uint64_t round_scaled(uint64_t significand, wide_uint scale, int shift, wide_uint *distance)
{
    wide_uint one = (wide_uint)1 << shift;
    wide_uint exact = significand * scale;
    wide_uint rest = exact & (one - 1);
    uint64_t digits = (uint64_t)(exact >> shift);
    bool rounds_up = rest * 2 > one || (rest * 2 == one && digits % 2 == 1);
    *distance = rounds_up ? one - rest : rest;
    return digits + rounds_up;
}

size_t real_digits_format(double value, bool is_single, char out[REAL_DIGITS_TEXT_BYTES])
{
    /* In this range "%g" writes no exponent, even after rounding up. */
    double magnitude = fabs(value);
    if (magnitude < 1e-3 || magnitude >= (is_single ? 1e5 : 1e14)) {
        return format_with_library(value, is_single, out);
    }
    int bits = is_single ? FLT_MANT_DIG : DBL_MANT_DIG;
    int exponent = 0;
    uint64_t significand = (uint64_t)(frexp(magnitude, &exponent) * (double)(UINT64_C(1) << bits));
    int shift = bits - exponent; /* The magnitude is significand / 2^shift. */
    wide_uint least_digits = is_single ? 100'000 : 100'000'000'000'000;
    wide_uint scale = 1;
    int places = 0;
    for (; (significand * scale) >> shift < least_digits; places++) {
        scale *= 10;
    }
    /* The digits read back if they are less than half of a step away, where a step is `scale`.
     * Below a power of two the step is smaller, but those have few digits here, and are exact. */
    for (;; places++, scale *= 10) {
        wide_uint distance = 0;
        uint64_t digits = round_scaled(significand, scale, shift, &distance);
        if (distance * 2 < scale) {
            return format_fixed(value < 0, digits, places, out);
        }
    }
}
