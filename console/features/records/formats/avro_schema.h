/* Parses an Avro schema into the types that avro_json.h decodes with. Source: the Apache
 * Avro 1.12 specification.
 *
 * Avro's C library is not used because it discards logical types. Only what decoding with the
 * writer's schema needs is checked, so aliases and the spelling of names are ignored. A default is
 * checked when it is used. */
#pragma once

#include "common/base/prelude.h"

enum { AVRO_MAX_DEPTH = 200 }; /* The limit on nesting, in a schema and in a datum. */

#define AVRO_DIGITS_PER_BIT 0.30102999566398 /* log10(2), for the precision of decimals. */

enum avro_kind {
    AVRO_NULL,
    AVRO_BOOLEAN,
    AVRO_INT,
    AVRO_LONG,
    AVRO_FLOAT,
    AVRO_DOUBLE,
    AVRO_BYTES,
    AVRO_STRING,
    AVRO_ARRAY,
    AVRO_MAP,
    AVRO_UNION,
    AVRO_RECORD,
    AVRO_ENUM,
    AVRO_FIXED
};

/* A logical type that is unknown or invalid is AVRO_PLAIN, as the specification requires. */
enum avro_logical {
    AVRO_PLAIN,
    AVRO_DECIMAL,
    AVRO_BIG_DECIMAL,
    AVRO_UUID,
    AVRO_DATE,
    AVRO_TIME,
    AVRO_TIMESTAMP,
    AVRO_LOCAL_TIMESTAMP,
    AVRO_DURATION
};

struct avro_type {
    enum avro_kind kind;
    enum avro_logical logical;
    int32_t scale;     /* The digits after the point: of a decimal, or of the seconds of a time. */
    int32_t precision; /* The most digits of a decimal. */
    const char *name;  /* The full name, or else that of the kind. */
    const char **defaults; /* For each field, JSON text or NULL. */
    int32_t count;         /* The fields, symbols or branches, or the bytes of a fixed. */
    int32_t null_count;    /* The branches that are null. */
    const char **names;    /* The names of the fields or symbols. */
    /* The fields, the branches, or the one type of the items. They can form cycles. */
    const struct avro_type **children;
};

struct avro_schema {
    struct arena arena; /* Owns the types. */
    const struct avro_type *root;
};

/* Parses `count` (at least one) JSON texts, each of which may use the named types of those before
 * it. The last is the writer's schema. Returns NULL and sets `error` if one is invalid. */
struct avro_schema *avro_schema_parse(const char *const texts[], int count, struct err_text *error);
void avro_schema_free(struct avro_schema *schema); /* Accepts NULL. */
/* Returns true for a union with several branches besides null. */
bool avro_schema_is_choice(const struct avro_type *type);
