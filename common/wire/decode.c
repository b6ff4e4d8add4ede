/* The table-driven decoder. Lengths in the input are untrusted. An array count is checked against
 * the remaining bytes before memory is allocated, and a message may allocate at most
 * WIRE_DECODE_BYTES_PER_BYTE times its encoded size. Valid messages never reach that limit, but
 * false counts in nested arrays do. The schema, not the input, bounds the recursion depth. */
#include "common/wire/codec_table.h"
#include "common/wire/string_codec.h"
#include "common/base/utf8.h"

struct decoder {
    struct wire_in *in;
    struct arena *arena;
    int16_t version;
    bool flexible;
    size_t budget_bytes; /* bytes that decoding this message may still allocate */
};

static void get_fields(struct decoder *d, const struct wire_struct *type, uint8_t *base);

static ALWAYS_INLINE void get_struct(struct decoder *d, const struct wire_struct *type, void *to)
{
    ASSERT(to != NULL && d->in->at <= d->in->end);
    if (type->unrolled != NULL) {
        type->unrolled->get(d, to);
    } else {
        get_fields(d, type, to);
    }
}

static void fail(struct decoder *d, enum err error)
{
    if (d->in->error == ERR_NONE) {
        d->in->error = error;
    }
}

/* Reads the length of a string, byte field or array whose elements take at least `min_bytes` each.
 * Returns -1 for null. */
static int32_t get_length(struct decoder *d, bool null, bool compact, size_t width,
                          size_t min_bytes)
{
    int64_t size;
    if (compact) {
        uint64_t raw = wire_get_short_uvarint(d->in);
        size = raw > (uint64_t)INT32_MAX ? INT64_MAX : (int64_t)raw - 1;
    } else {
        size = width == 2 ? wire_get_i16(d->in) : wire_get_i32(d->in);
    }
    if (d->in->error != ERR_NONE) {
        return 0;
    }
    if (size < -1 || (size == -1 && !null)) {
        fail(d, ERR_CORRUPT);
        return 0;
    }
    if (width == 2 && size > INT16_MAX) {
        fail(d, ERR_CORRUPT); /* compact strings are also limited to INT16_MAX bytes */
        return 0;
    }
    if (size > INT32_MAX || size * (int64_t)min_bytes > (int64_t)wire_in_left(d->in)) {
        fail(d, ERR_TRUNCATED);
        return 0;
    }
    return (int32_t)size;
}

static void *get_memory(struct decoder *d, size_t count, size_t size_bytes)
{
    size_t total_bytes;
    if (__builtin_mul_overflow(count, size_bytes, &total_bytes) || total_bytes > d->budget_bytes) {
        fail(d, ERR_TOO_LARGE);
        return NULL;
    }
    ASSERT(size_bytes > 0);
    d->budget_bytes -= total_bytes;
    return arena_alloc(d->arena, total_bytes);
}

static const uint8_t *get_blob(struct decoder *d, const struct wire_field *f, size_t width,
                               int32_t *size)
{
    /* In a nullable array, only the array itself may be null, not its elements. */
    bool null = !(f->flags & WIRE_ARRAY) && wire_field_is_nullable(f, d->version);
    *size = get_length(d, null, d->flexible && !(f->flags & WIRE_OLD_STRING), width, 1);
    return *size >= 0 ? wire_get_raw(d->in, (size_t)*size) : NULL;
}

static struct wire_str get_string(struct decoder *d, const struct wire_field *f)
{
    struct wire_str raw;
    raw.data = (const char *)get_blob(d, f, 2, &raw.size);
    if (raw.size <= 0 || utf8_is_plain(raw.data, (size_t)raw.size)) {
        return raw;
    }
    size_t size = utf8_convert(UTF8_STANDARD, raw.data, (size_t)raw.size, UTF8_INTERNAL, NULL);
    char *data = get_memory(d, size, 1);
    if (data == NULL) {
        return wire_str("");
    }
    utf8_convert(UTF8_STANDARD, raw.data, (size_t)raw.size, UTF8_INTERNAL, data);
    struct wire_str s = {data, (int32_t)size};
    /* Replacing invalid UTF-8 with U+FFFD makes a string longer. Reject it if it now exceeds the
     * protocol's length limit, because it could not be encoded in a response or record. */
    if (wire_str_encoded_size(s) > INT16_MAX) {
        fail(d, ERR_TOO_LARGE);
    }
    return s;
}

static ALWAYS_INLINE void get_value(struct decoder *d, const struct wire_field *f, void *at)
{
    int32_t size = 0;
    switch ((enum wire_kind)f->kind) {
    case WIRE_KIND_BOOL:
        *(bool *)at = wire_get_be(d->in, 1) != 0;
        break;
    case WIRE_KIND_I8: {
        uint8_t value = (uint8_t)wire_get_be(d->in, 1);
        *(uint8_t *)at = f->enum_count == 0 || value < f->enum_count ? value : 0;
        break;
    }
    case WIRE_KIND_I16:
    case WIRE_KIND_U16:
        *(uint16_t *)at = (uint16_t)wire_get_be(d->in, 2);
        break;
    case WIRE_KIND_I32:
    case WIRE_KIND_U32:
        *(uint32_t *)at = (uint32_t)wire_get_be(d->in, 4);
        break;
    case WIRE_KIND_I64:
    case WIRE_KIND_F64:
        *(uint64_t *)at = wire_get_be(d->in, 8);
        break;
    case WIRE_KIND_UUID:
        *(struct uuid *)at = wire_get_uuid(d->in);
        break;
    case WIRE_KIND_STR:
        *(struct wire_str *)at = get_string(d, f);
        break;
    case WIRE_KIND_BYTES: {
        const uint8_t *data = get_blob(d, f, 4, &size);
        *(struct wire_bytes *)at = (struct wire_bytes){data, size};
        break;
    }
    case WIRE_KIND_RECORDS: {
        const uint8_t *data = get_blob(d, f, 4, &size);
        *(struct wire_records *)at = (struct wire_records){data, size, NULL};
        break;
    }
    case WIRE_KIND_STRUCT:
        get_struct(d, f->type, at);
        break;
    }
}

static void get_array(struct decoder *d, const struct wire_field *f, struct wire_array *array)
{
    size_t step = wire_element_size(f);
    array->items = NULL;
    array->count =
        get_length(d, wire_field_is_nullable(f, d->version), d->flexible, 4, f->min_element_bytes);
    ASSERT(f->min_element_bytes > 0);
    if (array->count <= 0) {
        return;
    }
    array->items = get_memory(d, (size_t)array->count, step);
    for (int32_t i = 0; i < array->count && d->in->error == ERR_NONE; i++) {
        get_value(d, f, (uint8_t *)array->items + (size_t)i * step);
    }
    if (d->in->error != ERR_NONE) {
        array->count = 0;
    }
}

static ALWAYS_INLINE void get_field(struct decoder *d, const struct wire_field *f, void *at)
{
    if (f->flags & WIRE_ARRAY) {
        get_array(d, f, at);
    } else if (f->flags & WIRE_POINTER) {
        void **target = at;
        bool present = wire_get_i8(d->in) >= (wire_field_is_tagged(f, d->version) ? 1 : 0);
        *target = NULL;
        if (!present && !wire_field_is_nullable(f, d->version)) {
            fail(d, ERR_CORRUPT);
        } else if (present && d->in->error == ERR_NONE) {
            *target = get_memory(d, 1, f->type->size_bytes);
            if (*target != NULL) {
                get_struct(d, f->type, *target);
            }
        }
    } else {
        get_value(d, f, at);
    }
}

static void set_defaults(const struct wire_struct *type, uint8_t *base);

static ALWAYS_INLINE void set_struct_defaults(const struct wire_struct *type, void *at)
{
    if (type->unrolled != NULL) {
        type->unrolled->set_defaults(at);
    } else {
        set_defaults(type, at);
    }
}

static ALWAYS_INLINE void set_default(const struct wire_field *f, void *at)
{
    bool null = f->flags & WIRE_DEFAULT_NULL;
    if (f->flags & WIRE_ARRAY) {
        *(struct wire_array *)at = (struct wire_array){NULL, null ? -1 : 0};
        return;
    }
    if (f->flags & WIRE_POINTER) {
        *(void **)at = NULL;
        return;
    }
    switch ((enum wire_kind)f->kind) {
    case WIRE_KIND_BOOL:
        *(bool *)at = f->default_value != 0;
        break;
    case WIRE_KIND_I8:
        *(int8_t *)at = (int8_t)f->default_value;
        break;
    case WIRE_KIND_I16:
    case WIRE_KIND_U16:
        *(int16_t *)at = (int16_t)f->default_value;
        break;
    case WIRE_KIND_I32:
    case WIRE_KIND_U32:
        *(int32_t *)at = (int32_t)f->default_value;
        break;
    case WIRE_KIND_I64:
        *(int64_t *)at = f->default_value;
        break;
    case WIRE_KIND_F64:
        *(double *)at = (double)f->default_value;
        break;
    case WIRE_KIND_UUID:
        *(struct uuid *)at = uuid_zero();
        break;
    case WIRE_KIND_STR:
        *(struct wire_str *)at = null ? WIRE_STR_NULL : (struct wire_str){"", 0};
        break;
    case WIRE_KIND_BYTES:
        *(struct wire_bytes *)at = (struct wire_bytes){NULL, null ? -1 : 0};
        break;
    case WIRE_KIND_RECORDS:
        *(struct wire_records *)at = (struct wire_records){NULL, null ? -1 : 0, NULL};
        break;
    case WIRE_KIND_STRUCT:
        set_struct_defaults(f->type, at);
        break;
    }
}

static void set_defaults(const struct wire_struct *type, uint8_t *base)
{
    FOR_EACH(f, type->fields, type->count) {
        set_default(f, base + f->offset);
    }
}

/* Reads a field of the struct at `base`. It gets its default if the version lacks it or tags it. */
static ALWAYS_INLINE void get_or_default(struct decoder *d, const struct wire_field *f,
                                         uint8_t *base)
{
    if (!wire_field_exists(f, d->version) || wire_field_is_tagged(f, d->version)) {
        set_default(f, base + f->offset);
    } else {
        get_field(d, f, base + f->offset);
    }
}

/* Iterates over the tagged fields at the end of a struct. Their tags must be in ascending order. */
struct tag_reader {
    uint64_t left;
    int64_t tag; /* of the current field; -1 before the first */
    struct wire_in value;
};

static ALWAYS_INLINE struct tag_reader begin_tags(struct decoder *d)
{
    uint64_t count = d->flexible ? wire_get_short_uvarint(d->in) : 0;
    if (count > 0 && count > wire_in_left(d->in) / 2) {
        fail(d, ERR_CORRUPT);
    }
    return (struct tag_reader){.left = count, .tag = -1};
}

/* Consumes the next field. Returns false after the last one, and after an error. */
static ALWAYS_INLINE bool next_tag(struct decoder *d, struct tag_reader *tags)
{
    struct wire_in *in = d->in;
    if (tags->left == 0 || in->error != ERR_NONE) {
        return false;
    }
    uint64_t tag = wire_get_short_uvarint(in);
    uint64_t size = wire_get_short_uvarint(in);
    if (in->error != ERR_NONE || tag > INT32_MAX || (int64_t)tag <= tags->tag ||
        size > (uint64_t)(in->end - in->at)) {
        fail(d, ERR_CORRUPT);
        return false;
    }
    tags->left--;
    tags->tag = (int64_t)tag;
    tags->value = (struct wire_in){.at = in->at, .end = in->at + size};
    in->at += size;
    return true;
}

/* Decodes the current tagged field into `f`. A tag that this version does not have is skipped. */
static ALWAYS_INLINE void get_tagged_field(struct decoder *d, struct tag_reader *tags,
                                           const struct wire_field *f, uint8_t *base)
{
    if (!wire_field_is_tagged(f, d->version) || !wire_field_exists(f, d->version)) {
        return;
    }
    struct wire_in *outer = d->in;
    d->in = &tags->value;
    get_field(d, f, base + f->offset);
    d->in = outer;
    if (tags->value.error != ERR_NONE) {
        fail(d, tags->value.error);
    } else if (tags->value.at < tags->value.end) {
        fail(d, ERR_CORRUPT);
    }
}

static void get_fields(struct decoder *d, const struct wire_struct *type, uint8_t *base)
{
    FOR_EACH(f, type->fields, type->count) {
        get_or_default(d, f, base);
    }
    for (struct tag_reader tags = begin_tags(d); next_tag(d, &tags);) {
        const struct wire_field *known =
            ARRAY_FIND(f, type->fields, type->count, f->tag == tags.tag);
        if (known != NULL) {
            get_tagged_field(d, &tags, known, base);
        }
    }
}

/* get_fields() and set_defaults() for the structs that have a struct wire_unrolled. */
#include "common/wire/unrolled_decoder.h"

enum err wire_decode_within(const struct wire_message *m, int16_t version, struct wire_in *in,
                            void *msg, struct arena *arena, size_t max_bytes)
{
    ASSERT(version >= m->min && version <= m->max);
    size_t budget_bytes = wire_in_left(in) * WIRE_DECODE_BYTES_PER_BYTE + WIRE_DECODE_BYTES_EXTRA;
    struct decoder d = {in, arena, version, wire_message_flexible(m, version),
                        budget_bytes < max_bytes ? budget_bytes : max_bytes};
    get_struct(&d, &m->body, msg);
    return in->error;
}

enum err wire_decode(const struct wire_message *m, int16_t version, struct wire_in *in, void *msg,
                     struct arena *arena)
{
    return wire_decode_within(m, version, in, msg, arena, SIZE_MAX);
}

void wire_defaults(const struct wire_message *m, void *msg)
{
    wire_struct_defaults(&m->body, msg);
}

void wire_struct_defaults(const struct wire_struct *type, void *at)
{
    set_struct_defaults(type, at);
}
