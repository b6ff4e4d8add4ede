#include "console/features/records/formats/json_input.h"

#include <math.h>
#include <openssl/bn.h>
#include <time.h>

#include "console/base/json_document.h"
#include "console/features/records/formats/avro_logical.h"
#include "console/features/records/formats/json_tree.h"

#define DIGITS "0123456789"

enum { MAX_DIGITS = 2500 };

static json_t *convert(const struct json_input *in, struct wire_bytes json,
                       const struct json_node *node);

static json_t *convert_container(const struct json_input *in, struct wire_bytes json,
                                 const struct json_node *node)
{
    json_auto_t *container = node->type == JSON_OBJECT ? json_object() : json_array();
    size_t count = 0;
    JSON_TREE_FOR_EACH(child, node) {
        json_t *value = convert(in, json, child);
        if (value == NULL) {
            return NULL;
        }
        if (node->type == JSON_ARRAY) {
            json_array_append_new(container, value);
            continue;
        }
        json_object_set_new_nocheck(container, child->name, value);
        if (json_object_size(container) != ++count) {
            return ERR_FAIL(in->error, NULL, "invalid JSON: duplicate key \"%.80s\"", child->name);
        }
    }
    return json_incref(container);
}

static json_t *convert(const struct json_input *in, struct wire_bytes json,
                       const struct json_node *node)
{
    switch (node->type) {
    case JSON_OBJECT:
    case JSON_ARRAY:
        return convert_container(in, json, node);
    case JSON_STRING:
        return json_stringn_nocheck((const char *)node->text.data, (size_t)node->text.size);
    case JSON_INTEGER:
        return json_integer(node->text.data - json.data);
    case JSON_NULL:
        return json_null();
    default:
        return json_boolean(node->type == JSON_TRUE);
    }
}

json_t *json_input_parse(struct json_input *in, struct wire_bytes json)
{
    LOCAL_ARENA(scratch);
    if (json.size > 0 && !json_document_check_size(json.data, (size_t)json.size, in->error)) {
        return NULL;
    }
    const struct json_node *root = json_tree_parse(json, &scratch, in->error);
    if (root == NULL) {
        err_wrap(in->error, "invalid JSON");
        return NULL;
    }
    in->text = memcpy(arena_alloc(in->arena, (size_t)json.size + 1), json.data, (size_t)json.size);
    return convert(in, json, root);
}

bool json_input_check(struct wire_bytes json, struct err_text *error)
{
    LOCAL_ARENA(arena);
    json_auto_t *value =
        json_input_parse(&(struct json_input){.arena = &arena, .error = error}, json);
    return value != NULL;
}

bool json_input_expect(const struct json_input *in, bool condition, const char *what)
{
    return condition || ERR_FAIL(in->error, false, "expected %s", what);
}

const char *json_input_text(const json_t *value)
{
    const char *text = json_string_value(value);
    return text != NULL && strlen(text) == json_string_length(value) ? text : NULL;
}

const char *json_input_digits(const struct json_input *in, const json_t *value)
{
    return json_is_integer(value) ? in->text + json_integer_value(value) : "";
}

/* Writes the magnitude of a number times 10^scale. Returns false unless that is an integer. */
static bool scale_digits(const char *number, int32_t *scale, char out[MAX_DIGITS])
{
    number += number[0] == '-';
    int whole = (int)strspn(number, DIGITS);
    const char *fraction = number + whole + (number[whole] == '.');
    int places = (int)strspn(fraction, DIGITS);
    long exponent =
        tolower((uint8_t)fraction[places]) == 'e' ? strtol(fraction + places + 1, NULL, 10) : 0;
    if (whole == 0 || exponent < -MAX_DIGITS || exponent > MAX_DIGITS) {
        return false;
    }
    *scale = *scale == JSON_INPUT_ANY_SCALE ? places - (int32_t)exponent : *scale;
    int64_t zeros = (int64_t)*scale + exponent - places;
    if (1 + whole + places + MAX(zeros, 0) >= MAX_DIGITS) {
        return false;
    }
    int size = snprintf(out, MAX_DIGITS, "0%.*s%.*s%.*d", whole, number, places, fraction,
                        (int)MAX(zeros, 0), 0);
    char *dropped = out + MAX(size + MIN(zeros, 0), 1);
    bool is_exact = dropped[strspn(dropped, "0")] == '\0';
    *dropped = '\0';
    return is_exact;
}

bool json_input_integer(const struct json_input *in, const char *digits, int bits, bool is_signed,
                        int64_t *out)
{
    char text[MAX_DIGITS];
    bool is_negative = digits[0] == '-';
    uint64_t max = UINT64_MAX >> (64 - bits + is_signed);
    max = !is_negative ? max : is_signed ? max + 1 : 0;
    const char *plain = digits + is_negative;
    size_t count = strspn(plain, DIGITS);
    bool is_plain = count > 0 && plain[count] != '.' && tolower((uint8_t)plain[count]) != 'e';
    if (is_plain || scale_digits(digits, &(int32_t){0}, text)) {
        errno = 0;
        uint64_t magnitude = strtoull(is_plain ? plain : text, NULL, 10);
        *out = (int64_t)(is_negative ? 0 - magnitude : magnitude);
        if (errno == 0 && magnitude <= max) {
            return true;
        }
    }
    return ERR_FAIL(in->error, false, "expected an %sinteger of %d bits",
                    is_signed ? "" : "unsigned ", bits);
}

bool json_input_real(const struct json_input *in, const json_t *value, bool single, double *out)
{
    const char *text =
        json_input_text(value) != NULL ? json_string_value(value) : json_input_digits(in, value);
    *out = single ? (double)strtof(text, NULL) : strtod(text, NULL);
    bool valid = json_is_integer(value)
                     ? isfinite(*out)
                     : str_equal(text, "NaN") || str_equal(text + (text[0] == '-'), "Infinity");
    return json_input_expect(in, valid, single ? "a number that fits a float" : "a number");
}

bool json_input_decimal(const struct json_input *in, const json_t *value, int32_t precision,
                        int32_t *scale, struct wire_bytes *out)
{
    char text[MAX_DIGITS];
    const char *digits = json_input_digits(in, value);
    bool has_scale = *scale != JSON_INPUT_ANY_SCALE;
    if (!scale_digits(digits, scale, text) ||
        strlen(text + strspn(text, "0")) > (size_t)precision) {
        return json_input_expect(in, has_scale, "a decimal number") &&
               ERR_FAIL(in->error, false,
                        "expected a number of at most %d digits before the point and %d after it",
                        (int)(precision - *scale), (int)*scale);
    }
    BIGNUM *number = NULL;
    bool converted = BN_dec2bn(&number, text) > 0;
    bool is_negative = converted && digits[0] == '-' && !BN_is_zero(number);
    converted = converted && BN_sub_word(number, is_negative);
    ASSERT(converted);
    int size = BN_num_bits(number) / 8 + 1;
    uint8_t *bytes = arena_alloc(in->arena, (size_t)size);
    BN_bn2binpad(number, bytes, size);
    BN_free(number);
    for (int i = 0; i < size && is_negative; i++) {
        bytes[i] = (uint8_t)~bytes[i];
    }
    *out = (struct wire_bytes){bytes, size};
    return true;
}

bool json_input_string(const struct json_input *in, const json_t *value, struct wire_bytes *out)
{
    *out = (struct wire_bytes){(const uint8_t *)json_string_value(value),
                               (int32_t)json_string_length(value)};
    return json_input_expect(in, json_is_string(value), "a string");
}

bool json_input_hex(const struct json_input *in, const char *text, struct wire_bytes *out)
{
    bool has_prefix = text != NULL && starts_with(text, "0x");
    *out = bytes_parse_hex(in->arena, has_prefix ? text + strlen("0x") : "");
    return json_input_expect(in, has_prefix && out->size >= 0, "bytes such as \"0x1f00\"");
}

const char *json_input_fraction(const char *text, int digits, int64_t *fraction)
{
    bool has_point = digits > 0 && text[0] == '.';
    text += has_point;
    *fraction = 0;
    for (int i = 0; i < digits; i++) {
        *fraction = *fraction * 10 + (has_point && isdigit((uint8_t)*text) ? *text++ - '0' : 0);
    }
    return text;
}

/* Reads all of `text` as "Z" or as an offset such as "+05:30". Source: RFC 3339, section 5.6. */
static bool read_offset(const char *text, int *seconds)
{
    if (strlen(text) != strlen("+05:30") || strchr("+-", text[0]) == NULL ||
        strspn(text + 1, DIGITS) != 2 || text[3] != ':' || strspn(text + 4, DIGITS) != 2) {
        return str_equal(text, "Z");
    }
    int hours = (text[1] - '0') * 10 + text[2] - '0';
    int minutes = (text[4] - '0') * 10 + text[5] - '0';
    *seconds = (text[0] == '-' ? -60 : 60) * (hours * 60 + minutes);
    return hours < 24 && minutes < 60;
}

bool json_input_time(const struct json_input *in, const char *text, enum avro_logical logical,
                     int digits, int64_t *seconds, int64_t *fraction)
{
    LOCAL_BYTES(printed);
    struct tm tm = {.tm_year = 70, .tm_mday = 1};
    char *rest;
    if (logical == AVRO_TIME) {
        rest = strptime(text, "%T", &tm);
    } else {
        long year = strtol(text, &rest, 10); /* strptime() takes only four digits. */
        rest = strptime(rest, logical == AVRO_DATE ? "-%m-%d" : "-%m-%dT%T", &tm);
        tm.tm_year = (int)MAX(MIN(year, INT_MAX / 2), INT_MIN / 2) - 1900;
    }
    /* Not every timegm() accepts a year before 1900. The calendar repeats after 400 years. */
    const int64_t cycle_seconds = INT64_C(146097) * 24 * 3600;
    int cycles = tm.tm_year / 400 - 1;
    tm.tm_year -= cycles * 400;
    *seconds = timegm(&tm) + cycles * cycle_seconds;
    /* Printing the result finds dates that do not exist, which timegm() moves. */
    if (rest != NULL && avro_logical_add_time(logical, *seconds, 0, digits, &printed) &&
        strncmp((char *)printed.data + 1, text, (size_t)(rest - text)) == 0) {
        const char *zone = json_input_fraction(rest, digits, fraction);
        int offset_seconds = 0;
        zone += zone > rest ? strspn(zone, "0") : 0; /* Further zeros lose no precision. */
        if (logical == AVRO_TIMESTAMP ? read_offset(zone, &offset_seconds) : zone[0] == '\0') {
            *seconds -= offset_seconds;
            return true;
        }
    }
    printed.size = 0;
    avro_logical_add_time(logical, 0, 0, digits, &printed);
    return ERR_FAIL(in->error, false, "expected a valid date or time such as %s",
                    (char *)printed.data);
}
