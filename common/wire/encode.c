/* The table-driven encoder. Fields that the version lacks are omitted. If such a field is not
 * ignorable and has a non-default value, encoding fails with ERR_UNSUPPORTED. */
#include "common/wire/codec_table.h"
#include "common/base/uninitialized.h"
#include "common/base/utf8.h"
#include "common/wire/encode.h"

struct encoder {
    struct wire_out *out;
    int16_t version;
    bool flexible;
    const struct wire_field *failed; /* The first field that cannot be encoded, or NULL. */
};

static void put_fields(struct encoder *e, const struct wire_struct *type, const uint8_t *base);

static ALWAYS_INLINE void put_struct(struct encoder *e, const struct wire_struct *type,
                                     const void *from)
{
    ASSERT(from != NULL);
    if (type->unrolled != NULL) {
        type->unrolled->put(e, from);
    } else {
        put_fields(e, type, from);
    }
}

static void put_length(struct encoder *e, int32_t size, bool compact, size_t width)
{
    if (compact) {
        wire_put_short_uvarint(e->out, (uint64_t)((int64_t)size + 1));
    } else if (width == 2) {
        wire_put_i16(e->out, (int16_t)size);
    } else {
        wire_put_i32(e->out, size);
    }
}

static void fail_unsupported(struct encoder *e, const struct wire_field *f)
{
    if (e->failed == NULL) {
        e->failed = f;
    }
}

static void put_bytes_of(struct encoder *e, const struct wire_field *f, const void *data,
                         int32_t size, size_t width)
{
    bool compact = e->flexible && !(f->flags & WIRE_OLD_STRING);
    /* In a nullable array, only the array itself may be null, not its elements. */
    if (size < 0 && ((f->flags & WIRE_ARRAY) || !wire_field_is_nullable(f, e->version))) {
        fail_unsupported(e, f);
        return;
    }
    if (size < -1 || (size > 0 && data == NULL) || (width == 2 && size > INT16_MAX)) {
        fail_unsupported(e, f);
        return;
    }
    put_length(e, size < 0 ? -1 : size, compact, width);
    if (size > 0) {
        wire_put_raw(e->out, data, (size_t)size);
    }
}

/* Encodes a string field as valid UTF-8. Malformed sequences, as in an error message that was
 * truncated in the middle of a character, are replaced with U+FFFD. */
static void put_string(struct encoder *e, const struct wire_field *f, struct wire_str s)
{
    if (s.size <= 0 || utf8_is_plain(s.data, (size_t)s.size)) {
        put_bytes_of(e, f, s.data, s.size, 2);
        return;
    }
    AUTO_FREE char *data = mem_array((size_t)s.size, 3);
    size_t size = utf8_convert(UTF8_INTERNAL, s.data, (size_t)s.size, UTF8_STANDARD, data);
    put_bytes_of(e, f, data, (int32_t)size, 2);
}

static void put_records(struct encoder *e, const struct wire_field *f, const struct wire_records *r)
{
    if (r->splice == NULL || r->size < 0) {
        put_bytes_of(e, f, r->data, r->size, 4);
        return;
    }
    struct wire_out *out = e->out;
    ASSERT(r->size >= 0);
    put_length(e, r->size, e->flexible, 4);
    *MEM_PUSH(out->splices, out->splice_count, out->splice_capacity) =
        (struct wire_splice){out->bytes.size, r->splice, r->size};
    out->spliced_bytes += r->size;
}

static ALWAYS_INLINE void put_value(struct encoder *e, const struct wire_field *f, const void *at)
{
    switch ((enum wire_kind)f->kind) {
    case WIRE_KIND_BOOL:
        wire_put_be(e->out, *(const bool *)at ? 1 : 0, 1);
        break;
    case WIRE_KIND_I8:
        wire_put_be(e->out, *(const uint8_t *)at, 1);
        break;
    case WIRE_KIND_I16:
    case WIRE_KIND_U16:
        wire_put_be(e->out, *(const uint16_t *)at, 2);
        break;
    case WIRE_KIND_I32:
    case WIRE_KIND_U32:
        wire_put_be(e->out, *(const uint32_t *)at, 4);
        break;
    case WIRE_KIND_I64:
    case WIRE_KIND_F64:
        wire_put_be(e->out, *(const uint64_t *)at, 8);
        break;
    case WIRE_KIND_UUID:
        wire_put_uuid(e->out, *(const struct uuid *)at);
        break;
    case WIRE_KIND_STR:
        put_string(e, f, *(const struct wire_str *)at);
        break;
    case WIRE_KIND_BYTES: {
        const struct wire_bytes *b = at;
        put_bytes_of(e, f, b->data, b->size, 4);
        break;
    }
    case WIRE_KIND_RECORDS:
        put_records(e, f, at);
        break;
    case WIRE_KIND_STRUCT:
        put_struct(e, f->type, at);
        break;
    }
}

static void put_encoded_array(struct encoder *e, const struct wire_encoded_array *array)
{
    int32_t count = 0;
    for (int32_t i = 0; i < array->part_count; i++) {
        count += array->parts[i]->count;
    }
    put_length(e, count, e->flexible, 4);
    for (int32_t i = 0; i < array->part_count; i++) {
        const struct wire_encoded_items *part = array->parts[i];
        ASSERT(part->version == e->version);
        wire_put_raw(e->out, part->errors + part->error_count, part->encoded_bytes);
    }
}

static ALWAYS_INLINE void put_field(struct encoder *e, const struct wire_field *f, const void *at)
{
    if (f->flags & WIRE_ARRAY) {
        const struct wire_array *array = at;
        if (array->count == WIRE_ARRAY_IS_ENCODED) {
            put_encoded_array(e, array->items);
            return;
        }
        if (array->count < (wire_field_is_nullable(f, e->version) ? -1 : 0) ||
            (array->count > 0 && array->items == NULL)) {
            fail_unsupported(e, f);
            return;
        }
        put_length(e, array->count < 0 ? -1 : array->count, e->flexible, 4);
        size_t step = wire_element_size(f);
        for (int32_t i = 0; i < array->count; i++) {
            put_value(e, f, (const uint8_t *)array->items + (size_t)i * step);
        }
    } else if (f->flags & WIRE_POINTER) {
        const void *target = *(const void *const *)at;
        if (target == NULL && !wire_field_is_nullable(f, e->version)) {
            fail_unsupported(e, f);
            return;
        }
        /* Kafka marks a null struct with -1, but with 0 inside a tagged field. */
        wire_put_i8(e->out, target != NULL ? 1 : wire_field_is_tagged(f, e->version) ? 0 : -1);
        if (target != NULL) {
            put_struct(e, f->type, target);
        }
    } else {
        put_value(e, f, at);
    }
}

static bool struct_is_default(const struct wire_struct *type, const uint8_t *at);

static ALWAYS_INLINE bool number_is_default(const struct wire_field *f, const void *at)
{
    switch ((enum wire_kind)f->kind) {
    case WIRE_KIND_BOOL:
        return *(const bool *)at == (f->default_value != 0);
    case WIRE_KIND_I8:
        return *(const int8_t *)at == (int8_t)f->default_value;
    case WIRE_KIND_I16:
    case WIRE_KIND_U16:
        return *(const int16_t *)at == (int16_t)f->default_value;
    case WIRE_KIND_I32:
    case WIRE_KIND_U32:
        return *(const int32_t *)at == (int32_t)f->default_value;
    case WIRE_KIND_F64:
        return *(const double *)at == (double)f->default_value;
    default:
        return *(const int64_t *)at == f->default_value;
    }
}

static ALWAYS_INLINE bool field_is_default(const struct wire_field *f, const uint8_t *at)
{
    bool null = f->flags & WIRE_DEFAULT_NULL;
    if (f->flags & WIRE_ARRAY) {
        return ((const struct wire_array *)(const void *)at)->count == (null ? -1 : 0);
    }
    if (f->flags & WIRE_POINTER) {
        /* Unless the default is null, Kafka reads an omitted tag as a struct of default values. */
        return (null || f->tag < 0) && *(const void *const *)(const void *)at == NULL;
    }
    switch ((enum wire_kind)f->kind) {
    case WIRE_KIND_UUID:
        return uuid_is_zero((const struct uuid *)at);
    case WIRE_KIND_STR:
        return ((const struct wire_str *)(const void *)at)->size == (null ? -1 : 0);
    case WIRE_KIND_BYTES:
        return ((const struct wire_bytes *)(const void *)at)->size == (null ? -1 : 0);
    case WIRE_KIND_RECORDS:
        return ((const struct wire_records *)(const void *)at)->size == (null ? -1 : 0);
    case WIRE_KIND_STRUCT:
        return f->type->unrolled != NULL ? f->type->unrolled->is_default(at)
                                         : struct_is_default(f->type, at);
    default:
        return number_is_default(f, at);
    }
}

bool wire_field_is_default(const struct wire_field *f, const uint8_t *at)
{
    return field_is_default(f, at);
}

static bool struct_is_default(const struct wire_struct *type, const uint8_t *at)
{
    return ARRAY_ALL(field, type->fields, type->count,
                     wire_field_is_default(field, at + field->offset));
}

/* Replaces the byte at `size_at` with the size of what follows it, which needs more bytes. */
static void widen_size(struct wire_out *out, size_t size_at)
{
    size_t size = out->bytes.size - size_at - 1;
    AUTO_FREE void *value = mem_dup(out->bytes.data + size_at + 1, size);
    out->bytes.size = size_at;
    wire_put_uvarint(out, size);
    wire_put_raw(out, value, size);
}

/* Encodes the value in place, after one byte for its size. Few values need a longer size. */
static ALWAYS_INLINE void put_tagged_field(struct encoder *e, const struct wire_field *f,
                                           const uint8_t *base)
{
    struct wire_out *out = e->out;
    size_t splice_count = out->splice_count;
    wire_put_short_uvarint(out, (uint64_t)f->tag);
    size_t size_at = out->bytes.size;
    wire_put_be(out, 0, 1);
    put_field(e, f, base + f->offset);
    ASSERT(out->splice_count == splice_count); /* tagged fields never hold zero-copy record data */
    size_t size = out->bytes.size - size_at - 1;
    if (size < 0x80) {
        out->bytes.data[size_at] = (uint8_t)size;
    } else {
        widen_size(out, size_at);
    }
}

/* Encodes a field of the struct at `base`, unless the version lacks it or tags it. Returns true for
 * a tagged field that differs from its default, which the caller encodes after the others. */
static ALWAYS_INLINE bool put_or_defer(struct encoder *e, const struct wire_field *f,
                                       const uint8_t *base)
{
    const uint8_t *at = base + f->offset;
    if (!wire_field_exists(f, e->version)) {
        if (!(f->flags & WIRE_IGNORABLE) && !wire_field_is_default(f, at)) {
            fail_unsupported(e, f);
        }
        return false;
    }
    if (wire_field_is_tagged(f, e->version)) {
        return !field_is_default(f, at);
    }
    put_field(e, f, at);
    return false;
}

/* The tagged fields of a struct that differ from their defaults, in the order of their tags. */
struct tagged_fields {
    const struct wire_field *items[WIRE_TAGGED_FIELDS_MAX];
    int32_t count;
};

static void add_tagged_field(struct tagged_fields *tagged, const struct wire_field *f)
{
    ASSERT(tagged->count < WIRE_TAGGED_FIELDS_MAX);
    int32_t at = tagged->count++;
    for (; at > 0 && tagged->items[at - 1]->tag > f->tag; at--) {
        tagged->items[at] = tagged->items[at - 1];
    }
    tagged->items[at] = f;
}

static void put_fields(struct encoder *e, const struct wire_struct *type, const uint8_t *base)
{
    UNINITIALIZED struct tagged_fields tagged;
    tagged.count = 0;
    FOR_EACH(f, type->fields, type->count) {
        if (put_or_defer(e, f, base)) {
            add_tagged_field(&tagged, f);
        }
    }
    if (e->flexible) {
        wire_put_short_uvarint(e->out, (uint64_t)tagged.count);
        for (int32_t i = 0; i < tagged.count; i++) {
            put_tagged_field(e, tagged.items[i], base);
        }
    }
}

/* put_fields() and struct_is_default() for the structs that have a struct wire_unrolled. */
#include "common/wire/unrolled_encoder.h"

const char *wire_encode_fields(const struct wire_message *m, int16_t version, const void *msg,
                               struct wire_out *out)
{
    ASSERT(version >= m->min && version <= m->max);
    struct encoder e = {out, version, wire_message_flexible(m, version), NULL};
    put_struct(&e, &m->body, msg);
    return e.failed != NULL ? e.failed->name : NULL;
}

const struct wire_encoded_items *wire_encode_items(const struct wire_message *message,
                                                   int16_t version, const struct wire_struct *type,
                                                   const void *items, int32_t count,
                                                   struct arena *arena)
{
    ASSERT(strcmp(type->fields[0].name, "error_code") == 0);
    LOCAL_WIRE_OUT(out);
    LOCAL_BYTES(errors);
    struct encoder e = {&out, version, wire_message_flexible(message, version), NULL};
    for (int32_t i = 0; i < count; i++) {
        const void *item = (const uint8_t *)items + (size_t)i * type->size_bytes;
        put_struct(&e, type, item);
        if (*(const enum kafka_error *)item != KAFKA_NONE) {
            bytes_append(&errors, item, sizeof(enum kafka_error));
        }
    }
    ASSERT(count > 0 && e.failed == NULL && out.splice_count == 0);
    size_t object_bytes = sizeof(struct wire_encoded_items) + errors.size + out.bytes.size;
    struct wire_encoded_items *part = arena_alloc(arena, object_bytes);
    *part = (struct wire_encoded_items){.object_bytes = (uint32_t)object_bytes,
                                        .encoded_bytes = (uint32_t)out.bytes.size,
                                        .count = count,
                                        .version = version,
                                        .error_count =
                                            (int32_t)(errors.size / sizeof(enum kafka_error))};
    if (errors.size > 0) {
        memcpy(part->errors, errors.data, errors.size);
    }
    memcpy(part->errors + part->error_count, out.bytes.data, out.bytes.size);
    return part;
}

struct wire_encoded_array *wire_encode_repeated(const struct wire_message *message, int16_t version,
                                                const struct wire_struct *type, const void *item,
                                                int32_t count, struct arena *arena,
                                                uint8_t **encoded)
{
    LOCAL_WIRE_OUT(out);
    struct encoder e = {&out, version, wire_message_flexible(message, version), NULL};
    put_struct(&e, type, item);
    ASSERT(count > 0 && e.failed == NULL && out.splice_count == 0);
    size_t size = out.bytes.size * (size_t)count;
    struct wire_encoded_items *part = arena_alloc(arena, sizeof *part + size);
    *part = (struct wire_encoded_items){.object_bytes = (uint32_t)(sizeof *part + size),
                                        .encoded_bytes = (uint32_t)size,
                                        .count = count,
                                        .version = version};
    *encoded = (uint8_t *)part->errors;
    for (size_t at = 0; at < size; at += out.bytes.size) {
        memcpy(*encoded + at, out.bytes.data, out.bytes.size);
    }
    struct wire_encoded_array array = {arena_dup(arena, &part, sizeof(void *)), 1};
    return arena_dup(arena, &array, sizeof array);
}

enum err wire_encode(const struct wire_message *m, int16_t version, const void *msg,
                     struct wire_out *out)
{
    size_t bytes_before = out->bytes.size;
    size_t splices_before = out->splice_count;
    int64_t spliced_before = out->spliced_bytes;
    if (wire_encode_fields(m, version, msg, out) == NULL) {
        return ERR_NONE;
    }
    out->bytes.size = bytes_before;
    out->splice_count = splices_before;
    out->spliced_bytes = spliced_before;
    return ERR_UNSUPPORTED;
}
