#include "console/features/records/formats/json_number.h"

#include <openssl/bn.h>

enum { MAX_EXPONENT = 1000000000, MAX_PRINTED_ZEROS = 20 };

static void set_zero(struct json_number *out)
{
    out->sign = 0;
    out->exponent = 0;
    out->digits[0] = '\0';
}

bool json_number_parse(const char *text, struct json_number *out)
{
    size_t size = 0;
    bool is_fraction = false;
    out->sign = text[0] == '-' ? -1 : 1;
    out->exponent = 0;
    for (text += text[0] == '-'; isdigit((uint8_t)*text) || *text == '.'; text++) {
        if (*text == '.') {
            is_fraction = true;
        } else if (size == JSON_NUMBER_MAX_DIGITS) {
            set_zero(out);
            return false;
        } else {
            out->digits[size] = *text;
            size += size > 0 || *text != '0';
            out->exponent -= is_fraction;
        }
    }
    for (; size > 0 && out->digits[size - 1] == '0'; size--) {
        out->exponent++;
    }
    out->digits[size] = '\0';
    int64_t exponent = tolower((uint8_t)*text) == 'e' ? strtoll(text + 1, NULL, 10) : 0;
    if (size == 0 || exponent < -MAX_EXPONENT || exponent > MAX_EXPONENT) {
        set_zero(out);
        return size == 0;
    }
    out->exponent += exponent;
    return true;
}

/* Returns the number of digits before the point, which is not positive for 0.5 or 0.05. */
static int64_t count_whole_digits(const struct json_number *number)
{
    return (int64_t)strlen(number->digits) + number->exponent;
}

int json_number_compare(const struct json_number *a, const struct json_number *b)
{
    if (a->sign != b->sign) {
        return a->sign - b->sign;
    }
    int order = COMPARE(count_whole_digits(a), count_whole_digits(b));
    order = order != 0 ? order : strcmp(a->digits, b->digits);
    return a->sign * order;
}

bool json_number_is_multiple(const struct json_number *number, const struct json_number *divisor)
{
    /* With a smaller exponent, the number's digits would have to end in a zero. */
    if (number->sign == 0 || divisor->sign == 0 || number->exponent < divisor->exponent) {
        return number->sign == 0;
    }
    /* More zeros cannot help: each digit of the divisor adds less than four prime factors. */
    int64_t zeros = MIN(number->exponent - divisor->exponent, 4 * (int64_t)strlen(divisor->digits));
    LOCAL_BYTES(scaled);
    bytes_printf(&scaled, "%s%.*d", number->digits, (int)zeros, 0);
    BIGNUM *rest = NULL;
    BIGNUM *modulus = NULL;
    BN_CTX *context = BN_CTX_new();
    bool computed = context != NULL && BN_dec2bn(&rest, (char *)scaled.data) > 0 &&
                    BN_dec2bn(&modulus, divisor->digits) > 0 &&
                    BN_mod(rest, rest, modulus, context);
    ASSERT(computed);
    bool is_multiple = BN_is_zero(rest);
    BN_free(rest);
    BN_free(modulus);
    BN_CTX_free(context);
    return is_multiple;
}

void json_number_append(const struct json_number *number, struct bytes *out)
{
    const char *digits = number->digits;
    int64_t whole = count_whole_digits(number);
    bytes_printf(out, "%s", number->sign < 0 ? "-" : number->sign == 0 ? "0" : "");
    if (number->exponent > MAX_PRINTED_ZEROS || whole < -MAX_PRINTED_ZEROS) {
        bytes_printf(out, "%se%" PRId64, digits, number->exponent);
    } else if (number->exponent >= 0) {
        bytes_printf(out, "%s%.*d", digits, (int)number->exponent, 0);
    } else if (whole > 0) {
        bytes_printf(out, "%.*s.%s", (int)whole, digits, digits + whole);
    } else {
        bytes_printf(out, "0.%.*d%s", (int)-whole, 0, digits);
    }
}
