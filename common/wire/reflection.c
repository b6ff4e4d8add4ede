#include "common/wire/reflection.h"

#include "common/wire/codec_table.h"
#include "common/wire/encode.h"

struct wire_value wire_value_of(const struct wire_message *message, int16_t version, void *at)
{
    return (struct wire_value){.at = at, .version = version, .type = &message->body};
}

struct wire_value wire_value_view(const struct wire_message *message, int16_t version,
                                  const void *at)
{
    union {
        const void *view;
        void *at;
    } pointer = {at};
    return wire_value_of(message, version, pointer.at);
}

static int field_count(struct wire_value parent)
{
    return parent.type != NULL ? parent.type->count : 0;
}

static struct wire_value field_at(struct wire_value parent, int index)
{
    const struct wire_field *field = &parent.type->fields[index];
    bool exists = parent.version == WIRE_ALL_VERSIONS || wire_field_exists(field, parent.version);
    return (struct wire_value){.at = exists ? (char *)parent.at + field->offset : NULL,
                               .is_array = (field->flags & WIRE_ARRAY) != 0,
                               .version = parent.version,
                               .type = field->type,
                               .field = field};
}

struct wire_value wire_value_field(struct wire_value parent, const char *name)
{
    int at = FIND_INDEX(i, field_count(parent), strcmp(parent.type->fields[i].name, name) == 0);
    return at >= 0 ? field_at(parent, at) : (struct wire_value){0};
}

struct wire_str wire_value_name(struct wire_value value)
{
    struct wire_value name = value;
    for (int i = 0; i < field_count(value); i++) {
        name = field_at(value, i);
        if (name.field->kind == WIRE_KIND_STR) {
            break;
        }
    }
    ASSERT(name.field != NULL && name.field->kind == WIRE_KIND_STR && !name.is_array);
    return name.at != NULL ? *(struct wire_str *)name.at : WIRE_STR_NULL;
}

int32_t wire_value_count(struct wire_value array)
{
    const struct wire_array *elements = array.at;
    ASSERT(elements == NULL || array.is_array);
    return elements != NULL && elements->count > 0 ? elements->count : 0;
}

struct wire_value wire_value_item(struct wire_value array, int32_t index)
{
    const struct wire_array *elements = array.at;
    ASSERT(index >= 0 && index < wire_value_count(array));
    array.at = (char *)elements->items + (size_t)index * wire_element_size(array.field);
    array.is_array = false;
    return array;
}

static int64_t count_nested(struct wire_value parent, int32_t name_bytes, int64_t weight)
{
    int64_t total = 0;
    bool has_name = false;
    for (int i = 0; i < field_count(parent); i++) {
        struct wire_value value = field_at(parent, i);
        if (value.is_array) {
            int32_t count = wire_value_count(value);
            total += count * weight;
            for (int32_t k = 0; value.type != NULL && k < count; k++) {
                total += count_nested(wire_value_item(value, k), name_bytes, weight);
            }
        } else if (value.at != NULL && value.type != NULL) {
            value.at = value.field->flags & WIRE_POINTER ? *(void **)value.at : value.at;
            total += value.at != NULL ? count_nested(value, name_bytes, weight) : 0;
        } else if (!has_name && value.at != NULL && value.field->kind == WIRE_KIND_STR) {
            has_name = true;
            weight += wire_value_name(value).size / name_bytes;
        }
    }
    return total;
}

int64_t wire_value_count_nested(struct wire_value value, int32_t name_bytes)
{
    return count_nested(value, name_bytes, 1);
}

void wire_value_extend(struct wire_value array, int32_t extra, struct arena *arena)
{
    struct wire_array *elements = array.at;
    ASSERT(elements != NULL);
    int32_t count = wire_value_count(array);
    size_t size = wire_element_size(array.field);
    void *items = arena_array(arena, (size_t)count + (size_t)extra, size);
    if (count > 0) {
        memcpy(items, elements->items, (size_t)count * size);
    }
    *elements = (struct wire_array){items, count + extra};
}

void wire_value_set_items(struct wire_value array, void *items, int32_t count)
{
    ASSERT(array.at != NULL && array.is_array);
    *(struct wire_array *)array.at = (struct wire_array){items, count};
}

void wire_value_move_item(struct wire_value array, int32_t from, int32_t to)
{
    memmove(wire_value_item(array, to).at, wire_value_item(array, from).at,
            wire_element_size(array.field));
}

void wire_value_remove_failed(struct wire_value array, const enum kafka_error *errors)
{
    int32_t count = wire_value_count(array);
    int32_t kept = 0;
    for (int32_t i = 0; i < count; i++) {
        if (errors[i] == 0) {
            wire_value_move_item(array, i, kept++);
        }
    }
    if (count > 0) {
        ((struct wire_array *)array.at)->count = kept;
    }
}

static bool is_one_of(const char *name, const char *const *names)
{
    while (*names != NULL && strcmp(*names, name) != 0) {
        names++;
    }
    return *names != NULL;
}

static struct wire_value first_array(struct wire_value parent)
{
    for (int i = 0; i < field_count(parent); i++) {
        struct wire_value value = field_at(parent, i);
        if (value.at != NULL && value.is_array) {
            return value;
        }
    }
    return (struct wire_value){0};
}

static void fill_rejected_field(struct wire_value to, struct wire_value requested)
{
    static const char *const identifiers[] = {"partition_index", "partition",        "name",
                                              "topic",           "topic_name",       "topic_id",
                                              "group_id",        "transactional_id", "producer_id",
                                              "resource_type",   "resource_name",    NULL};
    /* These fields are -1 after an error, although their schemas have no such default. */
    static const char *const offsets[] = {"committed_offset", "low_watermark", NULL};
    const char *name = to.field->name;
    if (requested.field != NULL && is_one_of(name, identifiers)) {
        struct wire_value from =
            requested.type != NULL ? wire_value_field(requested, name) : requested;
        if (from.at != NULL && from.field->kind == to.field->kind) {
            memcpy(to.at, from.at, wire_element_size(to.field));
        }
    } else if (is_one_of(name, offsets)) {
        *(int64_t *)to.at = -1;
    } else if (strcmp(name, "protocol_name") == 0 && wire_field_is_nullable(to.field, to.version)) {
        *(struct wire_str *)to.at = WIRE_STR_NULL;
    }
}

void wire_value_reject(struct wire_value result, struct wire_value requested,
                       enum kafka_error error, const char *message, struct arena *arena)
{
    bool has_error_code = false;
    wire_struct_defaults(result.type, result.at);
    for (int i = 0; i < field_count(result); i++) {
        struct wire_value to = field_at(result, i);
        if (to.at == NULL) {
            continue;
        }
        if (to.is_array) {
            /* DescribeClientQuotas reports an error with a null array, which is not its default. */
            if (strcmp(to.field->name, "entries") == 0 &&
                wire_field_is_nullable(to.field, to.version)) {
                wire_value_set_items(to, NULL, -1);
            }
        } else if (strcmp(to.field->name, "error_code") == 0) {
            *(enum kafka_error *)to.at = error;
            has_error_code = true;
        } else if (strcmp(to.field->name, "error_message") == 0) {
            *(struct wire_str *)to.at = wire_str(message);
        } else {
            fill_rejected_field(to, requested);
        }
    }
    if (!has_error_code) {
        struct wire_value results = first_array(result);
        struct wire_value items = first_array(requested);
        wire_value_extend(results, wire_value_count(items), arena);
        for (int32_t i = 0; i < wire_value_count(items); i++) {
            wire_value_reject(wire_value_item(results, i), wire_value_item(items, i), error,
                              message, arena);
        }
    }
}

static void add_errors(int64_t *counts, int size, enum kafka_error code, int32_t amount)
{
    if (counts != NULL) {
        counts[code >= 0 && code + 1 < size ? code + 1 : 0] += amount;
    }
}

static void count_encoded_errors(const struct wire_encoded_array *array, int64_t *counts, int size,
                                 enum kafka_error *last)
{
    for (int32_t i = 0; i < array->part_count; i++) {
        const struct wire_encoded_items *part = array->parts[i];
        add_errors(counts, size, KAFKA_NONE, part->count - part->error_count);
        for (int32_t k = 0; k < part->error_count; k++) {
            *last = part->errors[k];
            add_errors(counts, size, *last, 1);
        }
    }
}

static enum kafka_error count_errors(const struct wire_struct *type, int16_t version,
                                     const uint8_t *from, int64_t *counts, int size)
{
    enum kafka_error last = KAFKA_NONE;
    FOR_EACH(f, type->fields, type->count) {
        const void *at = from + f->offset;
        if (f->kind == WIRE_KIND_I16 && wire_field_exists(f, version) &&
            (strcmp(f->name, "error_code") == 0 || strcmp(f->name, "partition_error_code") == 0)) {
            enum kafka_error code = *(const int16_t *)at;
            last = code != 0 ? code : last;
            add_errors(counts, size, code, 1);
        } else if (f->kind == WIRE_KIND_STRUCT && (f->flags & WIRE_ARRAY) &&
                   wire_field_exists(f, version)) {
            const struct wire_array *array = at;
            if (array->count == WIRE_ARRAY_IS_ENCODED) {
                count_encoded_errors(array->items, counts, size, &last);
            }
            for (int32_t i = 0; i < array->count; i++) {
                const uint8_t *item =
                    (const uint8_t *)array->items + (size_t)i * f->type->size_bytes;
                enum kafka_error code = count_errors(f->type, version, item, counts, size);
                last = code != 0 ? code : last;
            }
        }
    }
    return last;
}

enum kafka_error wire_count_errors(const struct wire_message *message, int16_t version,
                                   const void *response, int64_t *counts, int size)
{
    return count_errors(&message->body, version, response, counts, size);
}

static void copy_field(const struct wire_field *to_field, void *to,
                       const struct wire_field *from_field, const void *from, struct arena *arena);

static void copy_struct(const struct wire_struct *to_type, char *to,
                        const struct wire_struct *from_type, const char *from, struct arena *arena)
{
    FOR_EACH(t, to_type->fields, to_type->count) {
        FOR_EACH(f, from_type->fields, from_type->count) {
            if (to_type == from_type ? t == f : strcmp(t->name, f->name) == 0) {
                copy_field(t, to + t->offset, f, from + f->offset, arena);
                break;
            }
        }
    }
}

static void copy_element(const struct wire_field *to_field, void *to,
                         const struct wire_field *from_field, const void *from, struct arena *arena)
{
    if (to_field->kind == WIRE_KIND_STRUCT) {
        copy_struct(to_field->type, to, from_field->type, from, arena);
    } else if (to_field->kind == WIRE_KIND_STR) {
        *(struct wire_str *)to = wire_str(wire_str_dup(arena, *(const struct wire_str *)from));
    } else if (to_field->kind == WIRE_KIND_BYTES) {
        const struct wire_bytes *bytes = from;
        *(struct wire_bytes *)to = (struct wire_bytes){
            arena_dup(arena, bytes->data, (size_t)MAX(bytes->size, 0)), bytes->size};
    } else if (to_field->kind == WIRE_KIND_RECORDS) {
        const struct wire_records *records = from;
        ASSERT(records->splice == NULL);
        *(struct wire_records *)to = (struct wire_records){
            arena_dup(arena, records->data, (size_t)MAX(records->size, 0)), records->size, NULL};
    } else {
        memcpy(to, from, wire_element_size(to_field));
    }
}

static void copy_field(const struct wire_field *to_field, void *to,
                       const struct wire_field *from_field, const void *from, struct arena *arena)
{
    ASSERT(to_field->kind == from_field->kind);
    ASSERT(((to_field->flags ^ from_field->flags) & WIRE_ARRAY) == 0);
    if (to_field->flags & WIRE_ARRAY) {
        const struct wire_array *source = from;
        size_t count = source->count > 0 ? (size_t)source->count : 0;
        char *items = arena_array(arena, count, wire_element_size(to_field));
        for (size_t i = 0; i < count; i++) {
            copy_element(to_field, items + i * wire_element_size(to_field), from_field,
                         (const char *)source->items + i * wire_element_size(from_field), arena);
        }
        *(struct wire_array *)to = (struct wire_array){items, source->count};
        return;
    }
    from = from_field->flags & WIRE_POINTER ? *(void *const *)from : from;
    if (to_field->flags & WIRE_POINTER) {
        void **pointer = to;
        to = *pointer = from != NULL ? arena_alloc(arena, to_field->type->size_bytes) : NULL;
    }
    ASSERT((to == NULL) == (from == NULL));
    if (from != NULL) {
        copy_element(to_field, to, from_field, from, arena);
    }
}

/* Describes a whole message or an array element as if it were a field. */
static struct wire_field field_of(struct wire_value value)
{
    struct wire_field field = {.kind = WIRE_KIND_STRUCT, .type = value.type};
    if (value.field != NULL) {
        field = *value.field;
        field.flags &= value.is_array ? UINT8_MAX : (uint8_t)~WIRE_ARRAY;
    }
    return field;
}

void wire_value_copy(struct wire_value to, struct wire_value from, struct arena *arena)
{
    struct wire_field to_field = field_of(to);
    struct wire_field from_field = field_of(from);
    ASSERT(to.at != NULL && from.at != NULL);
    copy_field(&to_field, to.at, &from_field, from.at, arena);
}
