/* The formats in which a schema can describe keys and values. Each turns data into JSON. */
#pragma once

#include "common/wire/wire.h"

enum { SCHEMA_MAX_FILES = 256 };

struct schema_file {
    const char *name; /* The name in the reference to this file, or "" for the schema itself. */
    const char *text;
};

/* A schema and the schemas that it refers to. Each file follows those that it uses. */
struct schema_source {
    struct arena arena; /* Owns the rest. */
    const char *type;   /* The registry's schemaType. */
    struct schema_file *files;
    int file_count;
};

/* A key or a value, without its schema id. */
struct schema_data {
    struct wire_bytes payload;
    /* If the id is in a header, the rest of that header. Otherwise the size is -1. */
    struct wire_bytes header_rest;
    bool has_id;
    const char *message; /* The Protobuf message that the operator named, or NULL. */
};

struct schema_format {
    const char *type;
    const char *title;
    bool uses_references; /* Decoding needs the schemas that the schema refers to. */
    /* A query with which some registries return a form that compiles where the usual one does not.
     * May be NULL. */
    const char *fallback_query;
    /* Builds *state, which starts as NULL and must be freed whatever the result. ERR_BUSY means
     * that the same call must be repeated shortly. Other errors set `error`. If this is NULL,
     * the format has no state, and memory_bytes and free are NULL too. */
    enum err (*compile)(void **state, const struct schema_source *source, int64_t now_ms,
                        struct err_text *error);
    /* Replaces the contents of `out` with one valid JSON value, or fails and sets `error`. */
    enum err (*decode)(const void *state, const struct schema_data *data, struct bytes *out,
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
