/* Keeps numbers exact on their way through libjq 1.6, which holds every number in a double.
 *
 * A number is wide if a double would change its digits or cannot hold its neighbours: a 64-bit id,
 * or a long decimal. In libjq's input, each wide number is replaced by a substitute: a nearby
 * double, chosen so that all numbers of the record and the expression keep their order. Comparisons
 * are then exact, and the digits can be restored in the output. Arithmetic is not exact. */
#pragma once

#include "common/wire/wire.h"

struct jq_number {
    struct wire_str digits; /* Without a sign. Borrowed from the text that it was found in. */
    bool is_negative;
    bool is_wide;
    bool is_literal; /* It is in the expression, so its double cannot be chosen. */
    double substitute; /* Set by jq_numbers_assign(). */
};

/* A zeroed struct is empty. */
struct jq_numbers {
    struct jq_number *items;
    size_t count;
    size_t capacity;
    size_t wide_count;
};

/* Adds the numbers in a JSON text, which must outlive their use. */
void jq_numbers_add_json(struct jq_numbers *n, struct wire_bytes json);
/* Adds the numbers in an expression, with both signs. Returns true if the expression may compute
 * with numbers or convert them, and false if it can only move and compare them. */
bool jq_numbers_add_expression(struct jq_numbers *n, const char *expression);
/* Chooses the substitutes. Returns a number that could not be given its own, or NULL. */
const struct jq_number *jq_numbers_assign(struct jq_numbers *n);

/* The following functions need jq_numbers_assign(). */

/* Appends `json` with each wide number replaced by its substitute, or else enclosed in quotes. */
void jq_numbers_rewrite(const struct jq_numbers *n, struct wire_bytes json, bool as_strings,
                        struct bytes *out);
/* Returns the wide number for which `value` is the substitute, or NULL. */
const struct jq_number *jq_numbers_find(const struct jq_numbers *n, double value);
