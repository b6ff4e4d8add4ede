/* Validates a value against a JSON Schema. Source: drafts 4 to 2020-12 at json-schema.org.
 *
 * `format` is an annotation, and numbers are compared as doubles. A value is refused if it meets
 * something that cannot be checked: unevaluatedProperties, unevaluatedItems, a reference that is
 * dynamic or to an anchor, or a pattern outside RE2's syntax. */
#pragma once

#include "console/base/json_strings.h"

/* `documents` maps the name of each reference to its schema, and "" to the schema itself. All JSON
 * must come from json_input_load(). Returns false, with the field and the cause, unless `value` is
 * known to be valid. */
bool json_schema_validate(const json_t *documents, json_t *value, struct err_text *error);
