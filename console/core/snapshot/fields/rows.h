/* The notation of the field tables, for the files that define them only. OWNER is the table's
 * struct.
 *
 * A row starts with the source of its value:
 *   tag, AT(member), kind, initial   A stored member. Every member has exactly one such row.
 *   MEMBER(a.b)                      A part of a member, or a member outside of snapshots.
 *   DERIVED(getter)                  A computed value.
 * A stored number may name the METRIC of a broker or log directory that fills it.
 * A row may end with where the value appears: in JSON, in a COLUMN, or as OUTPUT in both.
 *
 * JSON has the order of the rows, and a recording that of the tags. The tag of a sample time must
 * follow those that name its broker or partition, and the tag of the groups that of the topics. */
#pragma once

#include "console/core/snapshot/field_value.h"

/* clang-format off */
#define SIZE(member) sizeof(((OWNER *)NULL)->member)
#define AT(member) .offset = offsetof(OWNER, member), SIZE(member), 1
#define ARRAY(member) \
    .offset = offsetof(OWNER, member), SIZE(member[0]), SIZE(member) / SIZE(member[0])
#define LIST(member, count) AT(member), FIELD_LIST, .count_offset = offsetof(OWNER, count)
#define METRIC(series) .metric = series
#define PUBLIC .redaction = REDACT_NOTHING
#define TOPIC .redaction = REDACT_TOPIC
#define HASHED(word) .redaction = REDACT_NAME, .prefix = word
#define TABLE(...) \
    {sizeof(OWNER), &(OWNER){0}, .rows = (const struct field[]){__VA_ARGS__ {.kind = FIELD_END}}}
/* For a struct that has no pointers and is not recorded. */
#define OPAQUE(type) {sizeof(type), &(type){0}, .rows = &(const struct field){.kind = FIELD_END}}

#define MEMBER(member) AT(member), FIELD_DERIVED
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
