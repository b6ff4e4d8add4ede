/* Exact arithmetic on the text of JSON numbers. As doubles, two 64-bit ids can be equal, and 19.9
 * is no multiple of 0.01. */
#pragma once

#include "common/base/prelude.h"

enum { JSON_NUMBER_MAX_DIGITS = 1000 };

/* The value is digits times 10^exponent. Equal numbers have equal members. */
struct json_number {
    int sign;                                /* -1, 0 or 1. */
    int64_t exponent;                        /* Not negative for an integer. */
    char digits[JSON_NUMBER_MAX_DIGITS + 1]; /* Without leading or trailing zeros; "" for zero. */
};

/* Reads the valid JSON number at the start of `text`. Returns false, and stores zero, if its digits
 * or its exponent are too long. */
bool json_number_parse(const char *text, struct json_number *out);
/* Returns a negative number, 0 or a positive number, like strcmp(). */
int json_number_compare(const struct json_number *a, const struct json_number *b);
bool json_number_is_multiple(const struct json_number *number, const struct json_number *divisor);
/* Appends JSON text that is the same for equal numbers. */
void json_number_append(const struct json_number *number, struct bytes *out);
