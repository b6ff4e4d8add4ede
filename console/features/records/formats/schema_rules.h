/* Reads the rules of a data contract: the `ruleSet` in a registry's response for one schema. A rule
 * tells serializers to check or transform data, for example to encrypt the fields with a tag. The
 * console applies none. Source: Confluent's "Data Contracts for Schema Registry". */
#pragma once

#include <jansson.h>

#include "console/core/snapshot/field_value.h"

/* Returns a list with a text for each rule, such as "encrypt (ENCRYPT on WRITEREAD, tag PII)". The
 * texts are untrusted, and belong to `arena`. */
struct field_value schema_rules_list(struct arena *arena, const json_t *response);
/* Returns the text of the first rule that a serializer may apply when it writes, or NULL. Only a
 * rule that is disabled, or whose mode is known to concern only reading, is passed over. */
const char *schema_rules_find_for_writing(struct arena *arena, const json_t *response);
