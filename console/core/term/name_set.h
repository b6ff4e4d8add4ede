/* Shortens the names in a list so that they stay distinguishable.
 *
 * The names of topics, groups and clients often differ only near their end, as in
 * "prod.eu.shop.cart-viewed.v2". A name therefore first loses the prefix that most of the list
 * shares, then its outer levels and the words that other names share, and only then its middle. A
 * word stays if the name would be ambiguous without it. */
#pragma once

#include "console/base/text_format.h"

/* Zero-initialize a set, add its names, and call name_set_finish before shortening any. */
struct name_set {
    char **names;  /* Sanitized copies; sorted and unique once the set is finished. */
    size_t *sizes; /* Their lengths in bytes, once the set is finished. */
    size_t count;
    size_t capacity;
    /* The whole words with which most of the names start: the first `prefix_bytes` of `prefix`. */
    const char *prefix;
    size_t prefix_bytes;
};

void name_set_add(struct name_set *set, const char *name);
void name_set_finish(struct name_set *set);
void name_set_free(struct name_set *set);

/* Returns the width of `name` without the set's common prefix. */
int name_set_compact_cells(const struct name_set *set, const char *name);
/* Like text_fit, but always removes the set's common prefix, so that all names of a column start at
 * the same word. Call it only if some name of the column is too long. Takes time proportional to
 * the size of the set. `name` need not be in the set. */
char *name_set_fit(const struct name_set *set, const char *name, int cells, char out[TEXT_MAX]);
