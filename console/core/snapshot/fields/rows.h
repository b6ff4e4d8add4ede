/* The notation of the field tables, for the files that define them only. OWNER is the table's
 * struct.
 *
 * A STORED_TABLE describes a struct of the snapshot, and has a row for each member (field_row.h).
 * The rows that it lists come first, so it can add computed values and order the output. Without
 * such rows, write STORED_STRUCT(name), and that only if code needs the table. Both belong in a
 * file whose name ends with fields.c. A TABLE has only the listed rows.
 *
 * A row starts with the source of its value:
 *   AT(member)        In a STORED_TABLE, the member's row.
 *   MEMBER(a.b)       Any other member, or a part of one.
 *   DERIVED(getter)   A computed value.
 *   tag, OFFSET_OF(member), kind, ...   As ROW(), for a number in a struct of common/.
 * A row may end with where the value appears: in JSON, in a COLUMN, or as OUTPUT in both.
 *
 * JSON has the order of the rows, and a recording that of the tags. The tag of a sample time must
 * follow those that name its broker or partition, and the tag of the groups that of the topics. */
#pragma once

#include "console/core/snapshot/field_value.h"
#include "console/core/snapshot/members.h"

/* clang-format off */
#define MEMBER_IN(type, member) .offset = offsetof(type, member), sizeof(((type *)NULL)->member), 1
#define ARRAY_IN(type, member) \
    .offset = offsetof(type, member), sizeof(((type *)NULL)->member[0]), \
    sizeof(((type *)NULL)->member) / sizeof(((type *)NULL)->member[0])
#define OFFSET_OF(member) MEMBER_IN(OWNER, member)
#define METRIC(series) .metric = series
#define PUBLIC .redaction = REDACT_NOTHING
#define TOPIC .redaction = REDACT_TOPIC
#define HASHED(word) .redaction = REDACT_NAME, .prefix = word
#define TABLE_OF(type, stored, ...) {sizeof(type), &(type){0}, .is_stored = stored, \
    .rows = (const struct field[]){__VA_ARGS__ {.kind = FIELD_END}}}
#define TABLE(...) TABLE_OF(OWNER, false, __VA_ARGS__)

/* These paste the name of OWNER, without "struct", into that of a macro of members.h. */
#define WITHOUT_struct
#define OWNER_NAME(owner) PASTE_NAME(WITHOUT_, owner)
#define PASTE_NAME(prefix, name) prefix##name
#define PASTE_MEMBERS(name) PASTE_EXPANDED_MEMBERS(name)
#define PASTE_EXPANDED_MEMBERS(name) MEMBERS_##name
#define PASTE_MEMBER(name, member) PASTE_EXPANDED_MEMBER(name, member)
#define PASTE_EXPANDED_MEMBER(name, member) MEMBER_##name##_##member
#define STORED_TABLE(...) TABLE_OF(OWNER, true, __VA_ARGS__ PASTE_MEMBERS(OWNER_NAME(OWNER)))
#define STORED_STRUCT(name) TABLE_OF(struct name, true, MEMBERS_##name)
#define AT(member) PASTE_MEMBER(OWNER_NAME(OWNER), member)

#define MEMBER(member) OFFSET_OF(member), FIELD_DERIVED
#define DERIVED(getter) .kind = FIELD_DERIVED, .get = getter
#define OUTPUT(name, unit, heading, description) .key = name, UNIT_##unit, heading, description
#define JSON(name, unit, description) OUTPUT(name, unit, NULL, description)
#define COLUMN(name, unit, heading) OUTPUT(name, unit, heading, NULL)

/* Defines a getter from an expression that yields an integer, a string or a struct field_value.
 * The expression may use the OWNER `it`, the snapshot `m`, and the struct field_source `at`. */
#define GETTER(name, expression) \
    static struct field_value name(const struct field_source *at) \
    { \
        __attribute__((unused)) const OWNER *it = at->item; \
        __attribute__((unused)) const struct model *m = at->model; \
        return _Generic((expression), struct field_value: value_itself, char *: value_text, \
                        const char *: value_text, default: value_number)(expression); \
    }
#define PARENT(type) ((const struct type *)at->parent)
/* clang-format on */

static inline struct field_value value_itself(struct field_value value)
{
    return value;
}
