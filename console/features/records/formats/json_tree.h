/* Parses the JSON of one record into a tree in an arena. No I/O.
 *
 * Files and responses are parsed with Jansson. For records it has two drawbacks: it rounds decimals
 * and refuses unsigned 64-bit integers, and it needs several times as long as the rest of the work
 * on a record. This parser leaves each number as it was written, so it has no largest one.
 *
 * Source: RFC 8259. */
#pragma once

#include <jansson.h>

#include "common/wire/wire.h"

enum { JSON_TREE_MAX_DEPTH = 2048 };

struct json_node {
    json_type type; /* Every number is a JSON_INTEGER. */
    int32_t count;  /* The items of an array, or the members of an object. */
    /* For a string, its content, which a NUL follows. For a number, its place in the input. */
    struct wire_bytes text;
    const char *name; /* The name of a member. Two members can have the same name. */
    const struct json_node *first;
    const struct json_node *next;
};

/* Returns the only value in `json`, in `arena`. Otherwise returns nullptr, and `error` gives the
 * cause and its position without quoting the input. A member's name must not contain U+0000. The
 * tree can take 24 times the size of the input. */
const struct json_node *json_tree_parse(struct wire_bytes json, struct arena *arena,
                                        struct err_text *error);

/* Declares each item or member in turn. */
#define JSON_TREE_FOR_EACH(child, node)                                                            \
    for (const struct json_node *(child) = (node)->first; (child) != nullptr;                      \
         (child) = (child)->next)
