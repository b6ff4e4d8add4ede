/* The schema formats of keys and values. Each turns data into JSON and back.
 *
 * Decoding must keep whatever encoding needs, or else encoding must refuse. For example,
 * {"order_id":7} could be a Paid or a Cancelled in an Avro union. The JSON therefore names the
 * branch, and the encoder never tries another branch than the named one. fuzz_record_decoder
 * checks this for every format. */
#pragma once

#include "common/wire/wire.h"
#include "console/core/snapshot/field_value.h"

enum { SCHEMA_MAX_FILES = 256 };

struct schema_file {
    const char *name; /* The name in the reference to this file, or "" for the schema itself. */
    const char *text;
};

/* A schema and the schemas that it refers to. Each file follows those that it uses. */
struct schema_source {
    struct arena arena; /* Owns the rest. */
    const char *type;   /* The registry's schemaType. */
    int32_t id;         /* 0 unless the registry's response has it. */
    struct schema_file *files;
    int file_count;
    /* The texts of schema_rules_list(), without those of the references. */
    struct field_value rules;
    /* NULL unless the schema or a reference has a rule for writing: "it has the rule ...". */
    const char *write_rule;
};

/* A key or a value, without its schema id. */
struct schema_data {
    struct wire_bytes payload;
    /* If the id is in a header, the rest of that header. Otherwise the size is -1. */
    struct wire_bytes header_rest;
    bool has_id;
    const char *message; /* The Protobuf message that the operator named, or NULL. */
    /* Encoding accepts a value that the format can represent, even if the schema forbids it. */
    bool skips_validation;
};

/* Ends the error for a value that `skips_validation` would let through. */
#define SCHEMA_SKIP_VALIDATION_HINT "topic produce --no-validate skips this check"

struct schema_format {
    const char *type;
    const char *title;
    bool decodes_with_schema; /* Otherwise only encoding needs the references and a valid schema. */
    /* A query with which some registries return a form that compiles where the usual one does not.
     * May be NULL. */
    const char *fallback_query;
    /* Builds *state, which starts as NULL and must be freed whatever the result. ERR_BUSY means
     * that the same call must be repeated shortly. Other errors set `error`. */
    enum err (*compile)(void **state, const struct schema_source *source, int64_t now_ms,
                        struct err_text *error);
    /* Replaces the contents of `out` with one valid JSON value, or fails and sets `error`.
     * *is_approximate tells whether encoding that JSON would give another value. */
    enum err (*decode)(const void *state, const struct schema_data *data, struct bytes *out,
                       bool *is_approximate, struct err_text *error);
    /* Returns the full name of the type of `data`, which `state` owns, or NULL if it has none: an
     * Avro record or the branch of a top-level union, a Protobuf message, or the title of a JSON
     * Schema. */
    const char *(*type_name)(const void *state, const struct schema_data *data);
    /* Appends the encoding of `json`, or fails and sets `error`. The payload of `data` is only the
     * framing, which may be in `out`. */
    bool (*encode)(const void *state, const struct schema_data *data, struct wire_bytes json,
                   struct wire_out *out, struct err_text *error);
    /* These measure and append the framing: the bytes after the schema id that select a message.
     * They are NULL if the format has none. `message` is as in struct schema_data. */
    int32_t (*framing_size)(const void *state, const struct schema_data *data);
    bool (*put_framing)(const void *state, const char *message, struct wire_out *out,
                        struct err_text *error);
    /* Returns the name of the type of `data`, or NULL after setting `error`. If `source` is not
     * readable text, appends the type's definition to `text`. May be NULL. */
    const char *(*describe)(const void *state, const struct schema_source *source,
                            const struct schema_data *data, struct bytes *text,
                            struct err_text *error);
    size_t (*memory_bytes)(const void *state);
    void (*free)(void *state); /* Accepts NULL. */
};

/* Returns the format for a registry's schemaType, or NULL. */
const struct schema_format *schema_format_find(const char *type);
