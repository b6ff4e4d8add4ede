/* Validates a value against a JSON Schema. Source: drafts 4 to 2020-12 at json-schema.org.
 *
 * `format` and the content keywords are annotations, and $vocabulary is not read. Numbers are
 * exact. One value gets the processor time of cpu_limit.h. */
#pragma once

#include "console/features/records/formats/json_schema.h"

/* Returns ERR_NONE for a valid value, ERR_CORRUPT if `json` is not JSON, and ERR_INVALID if it
 * violates the schema. Returns ERR_UNSUPPORTED if there is no verdict: at a limit, or because of a
 * missing reference or an unusable pattern. `error` then names the field and the cause. */
enum err json_validator_check(const struct json_schema *schema, struct wire_bytes json,
                              struct err_text *error);
