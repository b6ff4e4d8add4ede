/* Reads one YAML document with libyaml, within bounds on its size, depth and alias expansion.
 *
 * Scalars stay text, so `no`, `010` and `1e3` reach the caller as written. The first error is kept,
 * as "PATH:LINE: REASON". After it, and for a NULL node, the functions return empty values, so a
 * caller checks `failed` only at the end. */
#pragma once

#include <yaml.h>

#include "common/base/prelude.h"

enum { YAML_READER_MAX_KEYS = 128 };

struct yaml_reader {
    /* The caller sets these three and zeroes the rest. Returned strings are in `arena`. */
    const char *path;
    struct arena *arena;
    struct err_text *text;
    bool failed;
    yaml_document_t document;
    size_t expanded_bytes;
};

struct yaml_member {
    const char *key; /* Valid until yaml_reader_close(). */
    int line;
    const yaml_node_t *value;
};

struct yaml_mapping {
    int line;
    int count;
    struct yaml_member members[YAML_READER_MAX_KEYS];
};

/* Returns the root, or NULL after an error. Call yaml_reader_close() in either case. */
const yaml_node_t *yaml_reader_open(struct yaml_reader *r);
void yaml_reader_close(struct yaml_reader *r);
void yaml_reader_fail(struct yaml_reader *r, int line, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Reads a mapping and resolves its merge keys (<<). `keys` lists the allowed keys, separated by
 * spaces; NULL allows any. A repeated key is an error. */
void yaml_reader_mapping(struct yaml_reader *r, const yaml_node_t *node, const char *keys,
                         struct yaml_mapping *out);
/* Both return a member whose value is NULL and whose line is 0 if the key is absent. */
struct yaml_member yaml_reader_find(const struct yaml_mapping *m, const char *key);
struct yaml_member yaml_reader_require(struct yaml_reader *r, const struct yaml_mapping *m,
                                       const char *key);
/* Returns a scalar in the internal form of utf8.h, or `absent`. */
const char *yaml_reader_text(struct yaml_reader *r, struct yaml_member m, const char *absent);
bool yaml_reader_is_null(struct yaml_member m); /* An unquoted null or ~. */
bool yaml_reader_is_empty(struct yaml_member m); /* Absent, or nothing follows the key. */
int yaml_reader_length(struct yaml_reader *r, struct yaml_member list);
struct yaml_member yaml_reader_item(struct yaml_reader *r, struct yaml_member list, int index);
/* Returns a scalar, or the scalars of a list separated by commas; "" if the member is absent. */
const char *yaml_reader_join(struct yaml_reader *r, struct yaml_member m);
