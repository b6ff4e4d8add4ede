/* Checks that the schema ids of copied records mean the same in the destination's registry.
 *
 * A copy keeps each record's bytes, and so its id. If id 7 is {units, cents} in the source's
 * registry and {cents, units} in the destination's, consumers there would read swapped values. */
#pragma once

#include "console/features/records/formats/message.h"

struct schema_match;
struct settings;

/* Both are borrowed until schema_match_free(). */
struct schema_match_side {
    const struct settings *settings; /* client_config.h */
    const char *topic;
};

/* Returns nullptr if there is nothing to compare: a side names no registry, or both name the same.
 * `timeout_ms` applies to each request to a registry. */
struct schema_match *schema_match_new(struct schema_match_side source,
                                      struct schema_match_side destination, int64_t timeout_ms);
void schema_match_free(struct schema_match *match); /* Accepts nullptr. */

/* Returns false, with the cause and the ways out, if the key or the value names a schema of the
 * source's registry that the destination's lacks or defines differently, or if a registry fails.
 *
 * The first record with an id blocks until both registries have answered. Keys and values are each
 * checked until they have shown 1,000 ids, as binary numbers do that merely start like one. */
bool schema_match_check(struct schema_match *match, const struct message *m,
                        struct err_text *error);
