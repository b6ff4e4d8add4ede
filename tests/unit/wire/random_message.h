/* Generates random messages for any schema and compares messages field by field. */
#pragma once

#include "tests/support/rng.h"
#include "common/wire/wire.h"

/* Sets the fields of `version` to random values, biased toward boundary values, and all other
 * fields to their defaults. Allocates from `arena`. */
void message_fill_random(const struct wire_message *m, int16_t version, void *msg, struct rng *rng,
                         struct arena *arena);

/* Compares messages `a` and `b`. Returns the name of the first field that differs, or NULL. */
const char *message_first_difference(const struct wire_message *m, const void *a, const void *b);

/* Returns the highest ratio of decoded size to encoded size among the message's arrays. Sets *where
 * to the name of that field. */
size_t message_max_expansion(const struct wire_message *m, const char **where);
