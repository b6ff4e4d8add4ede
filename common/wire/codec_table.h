/* The generated tables that describe messages to the encoder and decoder. Private to this
 * module. */
#pragma once

#include "common/wire/wire.h"

/* For the steps of the loops over fields, which gcc would not inline because they are recursive.
 * Without optimization, each field of an unrolled loop would get the code for every kind. */
#ifdef __OPTIMIZE__
#define ALWAYS_INLINE inline __attribute__((always_inline))
#else
#define ALWAYS_INLINE inline
#endif

enum wire_kind {
    WIRE_KIND_BOOL,
    WIRE_KIND_I8,
    WIRE_KIND_I16,
    WIRE_KIND_U16,
    WIRE_KIND_I32,
    WIRE_KIND_U32,
    WIRE_KIND_I64,
    WIRE_KIND_F64,
    WIRE_KIND_UUID,
    WIRE_KIND_STR,
    WIRE_KIND_BYTES,
    WIRE_KIND_RECORDS,
    WIRE_KIND_STRUCT
};

enum wire_field_flags {
    WIRE_ARRAY = 1 << 0,
    WIRE_POINTER = 1 << 1,   /* a struct that may be null */
    WIRE_IGNORABLE = 1 << 2, /* silently omitted in versions that lack the field */
    WIRE_DEFAULT_NULL = 1 << 3,
    /* The string has an int16 length prefix even in flexible versions, like the request header's
     * client ID. */
    WIRE_OLD_STRING = 1 << 4
};

/* The most tagged fields of one struct. The generated tables check it. */
enum { WIRE_TAGGED_FIELDS_MAX = 64 };

struct wire_field {
    const char *name;
    uint8_t kind;
    uint8_t flags;
    int16_t min, max;           /* versions that have the field */
    int16_t null_min, null_max; /* versions in which the field is nullable */
    int16_t tag;                /* the tag number of a tagged field (KIP-482), otherwise -1 */
    int16_t tag_min, tag_max;   /* versions in which the field is a tagged field */
    /* For an array field, the smallest encoded size of one element in any version. */
    uint16_t min_element_bytes;
    uint8_t enum_count;    /* If it is not 0, an int8 outside [0, enum_count) is decoded as 0. */
    uint32_t offset;       /* byte offset in the C struct */
    int64_t default_value; /* default value of a boolean or numeric field */
    const struct wire_struct *type;
};

struct encoder;
struct decoder;

/* The loops over one struct's fields, unrolled by generate.py for the messages that carry records.
 * They call the same function for each field as the loops do, but with a constant table row, so the
 * compiler removes the tests of the field's kind and flags. */
struct wire_unrolled {
    void (*put)(struct encoder *e, const uint8_t *base);
    bool (*is_default)(const uint8_t *base);
    void (*get)(struct decoder *d, uint8_t *base);
    void (*set_defaults)(uint8_t *base);
};

struct wire_struct {
    const struct wire_field *fields;
    int count;
    size_t size_bytes;
    const struct wire_unrolled *unrolled; /* NULL for most structs */
};

struct wire_message {
    const char *name;
    int16_t min, max;
    int16_t flexible_min, flexible_max;
    struct wire_struct body;
};

/* Every array in a generated struct has this shape. */
struct wire_array {
    void *items;
    int32_t count;
};

extern const struct wire_message *const wire_messages[];
extern const size_t wire_message_count;
extern const struct wire_api wire_apis[];
extern const size_t wire_api_count;
/* The entries of wire_apis, indexed by API key. Unknown keys are NULL. */
extern const struct wire_api *const wire_apis_by_key[];
extern const size_t wire_key_count;

/* Returns the in-memory size of the field's value, or of one element if the field is an array. */
static inline size_t wire_element_size(const struct wire_field *field)
{
    static const size_t sizes[] = {
        [WIRE_KIND_BOOL] = sizeof(bool),
        [WIRE_KIND_I8] = 1,
        [WIRE_KIND_I16] = 2,
        [WIRE_KIND_U16] = 2,
        [WIRE_KIND_I32] = 4,
        [WIRE_KIND_U32] = 4,
        [WIRE_KIND_I64] = 8,
        [WIRE_KIND_F64] = 8,
        [WIRE_KIND_UUID] = sizeof(struct uuid),
        [WIRE_KIND_STR] = sizeof(struct wire_str),
        [WIRE_KIND_BYTES] = sizeof(struct wire_bytes),
        [WIRE_KIND_RECORDS] = sizeof(struct wire_records),
    };
    return field->kind == WIRE_KIND_STRUCT ? field->type->size_bytes : sizes[field->kind];
}

/* Returns true if the field's value at `at` is its default, which a tagged field omits. */
bool wire_field_is_default(const struct wire_field *f, const uint8_t *at);

/* Returns the value at `at` of an integer field, or of one of its elements. */
int64_t wire_field_integer(const struct wire_field *f, const void *at);

static inline bool wire_field_is_integer(const struct wire_field *f)
{
    return f->kind >= WIRE_KIND_I8 && f->kind <= WIRE_KIND_I64 && !(f->flags & WIRE_ARRAY);
}

static inline bool wire_field_exists(const struct wire_field *f, int16_t version)
{
    return version >= f->min && version <= f->max;
}

static inline bool wire_field_is_nullable(const struct wire_field *f, int16_t version)
{
    return version >= f->null_min && version <= f->null_max;
}

static inline bool wire_field_is_tagged(const struct wire_field *f, int16_t version)
{
    return f->tag >= 0 && version >= f->tag_min && version <= f->tag_max;
}

/* These read and write a big-endian number of 1 to 8 bytes. Most fields are such numbers, so the
 * usual case makes no call. */
static ALWAYS_INLINE uint64_t wire_get_be(struct wire_in *in, size_t size)
{
    if (in->error != ERR_NONE || in->end - in->at < (ptrdiff_t)size) {
        (void)wire_get_raw(in, size); /* Sets the error. */
        return 0;
    }
    in->at += size;
    return wire_load_be(in->at - size, size);
}

static ALWAYS_INLINE void wire_put_be(struct wire_out *out, uint64_t v, size_t size)
{
    struct bytes *bytes = &out->bytes;
    if (bytes->size + size <= bytes->capacity) {
        bytes->size += size;
    } else {
        bytes_extend(bytes, size);
    }
    wire_store_be(bytes->data + bytes->size - size, v, size);
}

/* Like wire_get_uvarint() and wire_put_uvarint(), without a call for a value of one byte. */
static inline uint64_t wire_get_short_uvarint(struct wire_in *in)
{
    bool is_one_byte = in->error == ERR_NONE && in->at < in->end && *in->at < 0x80;
    return is_one_byte ? *in->at++ : wire_get_uvarint(in);
}

static inline void wire_put_short_uvarint(struct wire_out *out, uint64_t v)
{
    if (v < 0x80) {
        wire_put_be(out, v, 1);
    } else {
        wire_put_uvarint(out, v);
    }
}
