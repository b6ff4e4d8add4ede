#include "console/features/records/formats/avro_logical.h"

#include <openssl/bn.h>
#include <time.h>

enum {
    SECONDS_PER_DAY = 86400,
    MAX_DECIMAL_BYTES = 1024, /* The conversion to digits takes quadratic time. */
    MAX_LEADING_ZEROS = 100   /* A decimal that would need more is written with an exponent. */
};

/* ISO 8601 requires a sign for a year that does not have four digits. */
static void add_date(const struct tm *tm, struct bytes *out)
{
    int year = tm->tm_year + 1900;
    const char *sign = year < 0 ? "-" : year > 9999 ? "+" : "";
    bytes_printf(out, "%s%04d-%02d-%02d", sign, abs(year), tm->tm_mon + 1, tm->tm_mday);
}

bool avro_logical_add_time(enum avro_logical logical, int64_t seconds, int64_t fraction, int digits,
                           struct bytes *out)
{
    struct tm tm;
    if (gmtime_r(&(time_t){seconds}, &tm) == NULL || tm.tm_year > INT_MAX - 1900) {
        return false;
    }
    bytes_printf(out, "\"");
    if (logical != AVRO_TIME) {
        add_date(&tm, out);
    }
    if (logical != AVRO_DATE) {
        bytes_printf(out, "%s%02d:%02d:%02d.%0*" PRId64, logical == AVRO_TIME ? "" : "T",
                     tm.tm_hour, tm.tm_min, tm.tm_sec, digits, fraction);
    }
    bytes_printf(out, "%s\"", logical == AVRO_TIMESTAMP ? "Z" : "");
    return true;
}

int64_t avro_logical_units_per_second(const struct avro_type *type)
{
    int64_t units = 1;
    for (int32_t i = 0; i < type->scale; i++) {
        units *= 10;
    }
    return units;
}

bool avro_logical_add_integer(const struct avro_type *type, int64_t value, struct bytes *out)
{
    int64_t per_second = avro_logical_units_per_second(type);
    if (type->logical == AVRO_PLAIN || (type->kind == AVRO_INT && value != (int32_t)value) ||
        (type->logical == AVRO_TIME && (value < 0 || value / per_second >= SECONDS_PER_DAY))) {
        return false;
    }
    int64_t fraction = value % per_second;
    int64_t seconds =
        type->logical == AVRO_DATE ? value * SECONDS_PER_DAY : value / per_second - (fraction < 0);
    return avro_logical_add_time(type->logical, seconds,
                                 fraction < 0 ? fraction + per_second : fraction, type->scale, out);
}

/* Returns the digits of the magnitude of a two's-complement number. Use OPENSSL_free(). */
static char *magnitude_digits(struct wire_bytes number, bool is_negative)
{
    uint8_t bits[MAX_DECIMAL_BYTES];
    for (int32_t i = 0; i < number.size; i++) {
        bits[i] = is_negative ? (uint8_t)~number.data[i] : number.data[i];
    }
    BIGNUM *magnitude = BN_bin2bn(bits, number.size, NULL);
    char *digits =
        magnitude != NULL && BN_add_word(magnitude, is_negative) ? BN_bn2dec(magnitude) : NULL;
    ASSERT(digits != NULL);
    BN_free(magnitude);
    return digits;
}

static bool add_decimal(struct wire_bytes unscaled, int64_t scale, struct bytes *out)
{
    if (unscaled.size == 0 || unscaled.size > MAX_DECIMAL_BYTES) {
        return false;
    }
    bool is_negative = unscaled.data[0] >= 0x80;
    char *digits = magnitude_digits(unscaled, is_negative);
    int64_t whole = (int64_t)strlen(digits) - scale;
    bytes_printf(out, "%s", is_negative ? "-" : "");
    if (scale < 0 || whole < -MAX_LEADING_ZEROS) {
        bytes_printf(out, "%se%" PRId64, digits, -scale);
    } else if (whole > 0) {
        bytes_printf(out, "%.*s%s%s", (int)whole, digits, scale > 0 ? "." : "", digits + whole);
    } else {
        bytes_printf(out, "0.%.*d%s", (int)-whole, 0, digits);
    }
    OPENSSL_free(digits);
    return true;
}

/* The bytes hold the unscaled value and then the scale, both in Avro's own encoding. */
static bool split_big_decimal(struct wire_bytes value, struct wire_bytes *unscaled, int64_t *scale)
{
    struct wire_in in = wire_in_of(value.data, (size_t)value.size);
    int64_t size = wire_get_varint(&in);
    if (size <= 0 || size > value.size) {
        return false;
    }
    *unscaled = (struct wire_bytes){wire_get_raw(&in, (size_t)size), (int32_t)size};
    *scale = wire_get_varint(&in);
    return in.error == ERR_NONE && wire_in_left(&in) == 0 && *scale == (int32_t)*scale;
}

static bool add_big_decimal(struct wire_bytes value, struct bytes *out)
{
    struct wire_bytes unscaled;
    int64_t scale;
    return split_big_decimal(value, &unscaled, &scale) && add_decimal(unscaled, scale, out);
}

static void add_uuid(struct wire_bytes value, struct bytes *out)
{
    for (int32_t i = 0; i < value.size; i++) {
        bool starts_group = i == 4 || i == 6 || i == 8 || i == 10;
        bytes_printf(out, "%s%02x", i == 0 ? "\"" : starts_group ? "-" : "", value.data[i]);
    }
    bytes_printf(out, "\"");
}

static void add_duration(struct wire_bytes value, struct bytes *out)
{
    static const char *const units[] = {"months", "days", "milliseconds"};
    struct wire_in in = wire_in_of(value.data, (size_t)value.size);
    for (int i = 0; i < 3; i++) {
        bytes_printf(out, "%c\"%s\":%" PRIu32, i == 0 ? '{' : ',', units[i],
                     __builtin_bswap32(wire_get_u32(&in)));
    }
    bytes_printf(out, "}");
}

bool avro_logical_add_bytes(const struct avro_type *type, struct wire_bytes value,
                            struct bytes *out)
{
    switch (type->logical) {
    case AVRO_DECIMAL:
        return add_decimal(value, type->scale, out);
    case AVRO_BIG_DECIMAL:
        return add_big_decimal(value, out);
    case AVRO_UUID:
        add_uuid(value, out);
        return true;
    case AVRO_DURATION:
        add_duration(value, out);
        return true;
    default:
        return false;
    }
}

bool avro_logical_check_integer(const struct avro_type *type, int64_t value, struct err_text *error)
{
    /* The Unix times of 0001-01-01 and of 10000-01-01. */
    static const int64_t first_second = -62135596800;
    static const int64_t end_second = 253402300800;
    const char *unit = type->scale == 3   ? "milliseconds"
                       : type->scale == 6 ? "microseconds"
                                          : "nanoseconds";
    int64_t per_second = avro_logical_units_per_second(type);
    int64_t seconds = value / per_second - (value % per_second < 0);
    switch (type->logical) {
    case AVRO_TIME:
        return (seconds >= 0 && seconds < SECONDS_PER_DAY) ||
               ERR_FAIL(error, false,
                        "expected a time of day, or the %s since midnight of less than 24 hours",
                        unit);
    case AVRO_DATE:
        return (value >= first_second / SECONDS_PER_DAY && value < end_second / SECONDS_PER_DAY) ||
               ERR_FAIL(error, false,
                        "expected a date such as \"2024-02-29\", or the days from 1970 to a date "
                        "in the years 1 to 9999");
    case AVRO_TIMESTAMP:
    case AVRO_LOCAL_TIMESTAMP:
        return (seconds >= first_second && seconds < end_second) ||
               ERR_FAIL(error, false,
                        "expected a timestamp as text, or the %s from 1970 to a time in the years "
                        "1 to 9999",
                        unit);
    default:
        return true;
    }
}

struct wire_bytes avro_logical_trim_decimal(struct wire_bytes unscaled)
{
    while (unscaled.size > 1 && unscaled.data[0] == (unscaled.data[1] >= 0x80 ? 0xff : 0)) {
        unscaled = (struct wire_bytes){unscaled.data + 1, unscaled.size - 1};
    }
    return unscaled;
}

static bool has_precision(struct wire_bytes unscaled, int32_t precision)
{
    if (unscaled.size == 0) {
        return false;
    }
    bool is_negative = unscaled.data[0] >= 0x80;
    unscaled = avro_logical_trim_decimal(unscaled);
    if (unscaled.size > MAX_DECIMAL_BYTES) {
        return unscaled.size * 8.0 * AVRO_DIGITS_PER_BIT <= precision;
    }
    char *digits = magnitude_digits(unscaled, is_negative);
    bool fits = strlen(digits) <= (size_t)precision;
    OPENSSL_free(digits);
    return fits;
}

bool avro_logical_is_uuid(struct wire_bytes text)
{
    static const char shape[] = "xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx";
    return text.size == (int32_t)strlen(shape) &&
           ARRAY_ALL(c, text.data, text.size,
                     shape[c - text.data] == '-' ? *c == '-' : isxdigit(*c) != 0);
}

bool avro_logical_check_bytes(const struct avro_type *type, struct wire_bytes value,
                              struct err_text *error)
{
    switch (type->logical) {
    case AVRO_DECIMAL:
        return has_precision(value, type->precision) ||
               ERR_FAIL(error, false,
                        "expected a number of at most %d digits before the point and %d after it",
                        (int)(type->precision - type->scale), (int)type->scale);
    case AVRO_BIG_DECIMAL:
        return split_big_decimal(value, &(struct wire_bytes){0}, &(int64_t){0}) ||
               ERR_FAIL(error, false, "expected a decimal number, or the bytes of one");
    case AVRO_UUID:
        return type->kind == AVRO_FIXED || avro_logical_is_uuid(value) ||
               ERR_FAIL(error, false, "expected " AVRO_UUID_EXAMPLE);
    default:
        return true;
    }
}
