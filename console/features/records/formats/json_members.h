/* Finds values in JSON text without parsing it, so that numbers keep all their digits and a large
 * record needs no tree. The text is untrusted. If it is malformed, the results are still parts of
 * it, but need not be valid JSON. */
#pragma once

#include "common/wire/wire.h"

/* An iterator over an object or an array. Set `rest` to the text, and zero the other fields. */
struct json_members {
    struct wire_bytes rest;
    int64_t count; /* The members that have been read. */
    bool is_object;
    struct wire_bytes name;  /* With its quotes. It is set only for an object. */
    struct wire_bytes value; /* JSON text, without the white space around it. */
};

/* Reads the next member. Returns false at the end, and for any other kind of value. */
bool json_members_next(struct json_members *m);
/* Returns the value at a path such as "lines.0.sku", or null bytes. A name may itself have dots,
 * and "_" in the path also matches a space. */
struct wire_bytes json_members_find(struct wire_bytes json, const char *path);
/* Replaces the contents of `out` with the text of a JSON string. Returns false for another value.
 */
bool json_members_unquote(struct wire_bytes json, struct bytes *out);
/* Returns the size of the string at json.data[at], with its quotes, or 1 if no string starts there.
 * An unterminated string takes the rest. A scan in these steps never looks inside a string. */
int32_t json_members_step(struct wire_bytes json, int32_t at);
