#include "tests/fuzz/message_edits.h"

#include <math.h>

#include "common/base/prelude.h"
#include "common/wire/messages/consumer_protocol_assignment.h"
#include "common/wire/messages/consumer_protocol_subscription.h"
#include "common/wire/string_codec.h"
#include "tests/support/rng.h"

enum { VALUES_MAX = 1024, RAW_BYTES_MAX = 32 };

#define CHOOSE(e, array) (array)[message_edits_choose(e, ARRAY_LENGTH(array))]

struct value_list {
    struct wire_value items[VALUES_MAX];
    size_t count;
};

int32_t message_edits_choose(struct message_editor *e, size_t count)
{
    return (int32_t)(wire_get_be(&e->in, count > 256 ? 2 : 1) % count);
}

int64_t message_edits_number(struct message_editor *e, int64_t old, size_t size)
{
    int64_t max = INT64_MAX >> (64 - 8 * size);
    const int64_t usual[] = {0, 1, 2, 3, 4, -1, -2, max, -max - 1, max - 1};
    int32_t choice = message_edits_choose(e, ARRAY_LENGTH(usual) + 5);
    switch (choice) {
    case 0:
        return (int64_t)((uint64_t)old + 1);
    case 1:
        return (int64_t)((uint64_t)old - 1);
    case 2:
        return wire_get_i8(&e->in);
    case 3:
        return INT64_C(1) << message_edits_choose(e, 8 * size - 1);
    case 4:
        return (int64_t)wire_get_be(&e->in, size);
    default:
        return usual[choice - 5];
    }
}

void message_edits_set(struct wire_value value, int64_t number)
{
    if (value.at == NULL) {
        return;
    }
    size_t size = wire_element_size(value.field);
    if (value.field->kind == WIRE_KIND_F64) {
        *(double *)value.at = (double)number;
    } else if (value.field->kind == WIRE_KIND_BOOL) {
        *(bool *)value.at = number != 0;
    } else if (size == 1) {
        *(int8_t *)value.at = (int8_t)number;
    } else if (size == 2) {
        *(int16_t *)value.at = (int16_t)number;
    } else if (size == 4) {
        *(int32_t *)value.at = (int32_t)number;
    } else {
        *(int64_t *)value.at = number;
    }
}

/* Lists arrays, pointers to structs, and all values that are not structs. */
static void list_values(struct wire_value v, struct value_list *out)
{
    bool is_pointer = v.field != NULL && (v.field->flags & WIRE_POINTER);
    if ((v.is_array || is_pointer || v.type == NULL) && out->count < VALUES_MAX) {
        out->items[out->count++] = v;
    }
    if (v.is_array) {
        for (int32_t i = 0; i < wire_value_count(v); i++) {
            list_values(wire_value_item(v, i), out);
        }
        return;
    }
    uint8_t *at = is_pointer ? *(void **)v.at : v.at;
    if (v.type == NULL || at == NULL) {
        return;
    }
    FOR_EACH(f, v.type->fields, v.type->count) {
        if (wire_field_exists(f, v.version)) {
            list_values(
                (struct wire_value){at + f->offset, f->flags & WIRE_ARRAY, v.version, f->type, f},
                out);
        }
    }
}

static bool is_nullable(struct wire_value v)
{
    bool is_element = !v.is_array && (v.field->flags & WIRE_ARRAY);
    return !is_element && wire_field_is_nullable(v.field, v.version);
}

static struct wire_str edit_text(struct message_editor *e, struct wire_str old, bool may_be_null)
{
    static const int32_t long_sizes[] = {249, 250, 256, 1000, INT16_MAX};
    int32_t size = MAX(old.size, 0);
    char *copy = NULL;
    switch (message_edits_choose(e, 10)) {
    case 0:
        return may_be_null ? WIRE_STR_NULL : wire_str("");
    case 1:
        return (struct wire_str){size > 0 ? old.data : "",
                                 message_edits_choose(e, (size_t)size + 1)};
    case 2:
        size = message_edits_choose(e, RAW_BYTES_MAX);
        const void *raw = wire_get_raw(&e->in, (size_t)size);
        return raw != NULL ? (struct wire_str){raw, size} : wire_str("");
    case 3:
        size = CHOOSE(e, long_sizes);
        return (struct wire_str){memset(arena_alloc(e->arena, (size_t)size), 'a', (size_t)size),
                                 size};
    case 4:
        return wire_str(arena_printf(e->arena, "%" PRId64, message_edits_number(e, 0, 8)));
    case 5:
    case 6: /* The names of the objects of one kind differ in their last digit. */
        if (size == 0) {
            return wire_str("");
        }
        copy = arena_dup(e->arena, old.data, (size_t)size);
        copy[size - 1] = (char)('0' + message_edits_choose(e, 4));
        return (struct wire_str){copy, size};
    default:
        return wire_str(e->words[message_edits_choose(e, e->word_count)]);
    }
}

static void edit_bytes(struct message_editor *e, const uint8_t **data, int32_t *size,
                       bool may_be_null)
{
    if (*size > 0 && message_edits_choose(e, 2) == 0) {
        uint8_t *copy = arena_dup(e->arena, *data, (size_t)*size);
        int32_t at = message_edits_choose(e, (size_t)*size);
        copy[at] = (uint8_t)wire_get_i8(&e->in);
        *data = copy;
        return;
    }
    struct wire_str text = edit_text(e, (struct wire_str){(const char *)*data, *size}, may_be_null);
    *data = (const uint8_t *)text.data;
    *size = text.size;
}

/* Gives a copy of a struct its own arrays and structs, so that an edit changes only one of the two.
 */
static void unshare_struct(const struct wire_struct *type, uint8_t *at, struct arena *arena)
{
    FOR_EACH(f, type->fields, type->count) {
        void *items = at + f->offset;
        int32_t count = 1;
        if (f->flags & (WIRE_ARRAY | WIRE_POINTER)) {
            void **pointer = items;
            count = f->flags & WIRE_ARRAY ? ((struct wire_array *)items)->count : *pointer != NULL;
            size_t size = wire_element_size(f);
            items = *pointer = count > 0 ? arena_dup(arena, *pointer, (size_t)count * size) : NULL;
        }
        for (int32_t i = 0; f->type != NULL && i < count; i++) {
            unshare_struct(f->type, (uint8_t *)items + (size_t)i * f->type->size_bytes, arena);
        }
    }
}

static void edit_array(struct message_editor *e, struct wire_value v)
{
    enum { CLEAR, REMOVE_FIRST, REPEAT_LAST, ADD_VARIANT, OPERATIONS };
    struct wire_array *array = v.at;
    int32_t operation = message_edits_choose(e, OPERATIONS);
    int32_t count = wire_value_count(v);
    if (operation == CLEAR) {
        array->count = is_nullable(v) ? -1 : 0;
        return;
    }
    if (operation == REMOVE_FIRST) {
        *array =
            (struct wire_array){count > 1 ? wire_value_item(v, 1).at : NULL, MAX(count - 1, 0)};
        return;
    }
    wire_value_extend(v, 1, e->arena);
    struct wire_value added = wire_value_item(v, count);
    if (count > 0) {
        wire_value_move_item(v, count - 1, count);
    } else if (v.type != NULL) {
        wire_struct_defaults(v.type, added.at);
    }
    if (v.type != NULL) {
        unshare_struct(v.type, added.at, e->arena);
    }
    message_edits_apply(e, added, operation == ADD_VARIANT);
}

static void edit_value(struct message_editor *e, struct wire_value v)
{
    static const double reals[] = {
        0, -1, 0.5, 1, 1000, 1e-300, 1e19, 1e300, (double)INFINITY, (double)NAN};
    struct wire_str *text = v.at;
    struct wire_bytes *bytes = v.at;
    struct wire_records *records = v.at;
    void **pointer = v.at;
    switch ((enum wire_kind)v.field->kind) {
    case WIRE_KIND_BOOL:
        *(bool *)v.at ^= true;
        break;
    case WIRE_KIND_F64:
        *(double *)v.at = CHOOSE(e, reals);
        break;
    case WIRE_KIND_UUID:
        *(struct uuid *)v.at = e->ids[message_edits_choose(e, e->id_count)];
        break;
    case WIRE_KIND_STR:
        *text = wire_str_import(e->arena, edit_text(e, *text, is_nullable(v)));
        break;
    case WIRE_KIND_BYTES:
        edit_bytes(e, &bytes->data, &bytes->size, is_nullable(v));
        break;
    case WIRE_KIND_RECORDS:
        edit_bytes(e, &records->data, &records->size, is_nullable(v));
        break;
    case WIRE_KIND_STRUCT:
        *pointer =
            *pointer != NULL && is_nullable(v) ? NULL : arena_alloc(e->arena, v.type->size_bytes);
        if (*pointer != NULL) {
            wire_struct_defaults(v.type, *pointer);
        }
        break;
    default:
        message_edits_set(v, message_edits_number(e, wire_field_integer(v.field, v.at),
                                                  wire_element_size(v.field)));
        break;
    }
}

void message_edits_apply(struct message_editor *e, struct wire_value message, int32_t count)
{
    static struct value_list values;
    bool is_listed = false;
    for (int32_t i = 0; i < count; i++) {
        if (!is_listed) {
            values.count = 0;
            list_values(message, &values);
        }
        if (values.count == 0) {
            return;
        }
        struct wire_value v = values.items[message_edits_choose(e, values.count)];
        (v.is_array ? edit_array : edit_value)(e, v);
        is_listed = !v.is_array && v.type == NULL;
    }
}

void message_edits_scatter_numbers(struct message_editor *e, struct wire_value message)
{
    static const int64_t extremes[] = {
        0, 1, -1, INT64_MAX, INT64_MAX - 1, INT64_MAX / 2, INT64_MIN, INT64_MIN + 3};
    static struct value_list values;
    struct rng rng;
    rng_seed(&rng, wire_get_u32(&e->in));
    values.count = 0;
    list_values(message, &values);
    FOR_EACH(v, values.items, values.count) {
        if (!v->is_array && v->field->kind == WIRE_KIND_I64 && rng_below(&rng, 3) == 0) {
            message_edits_set(*v, extremes[rng_below(&rng, ARRAY_LENGTH(extremes))]);
        }
    }
}

struct wire_bytes message_edits_embed(struct message_editor *e, const struct wire_message *schema,
                                      const char *topic, int32_t partition, int32_t count)
{
    struct wire_str name = wire_str(topic);
    struct consumer_protocol_subscription_owned_partition owned = {name, {&partition, 1}};
    struct consumer_protocol_assignment_assigned_partition assigned = {name, {&partition, 1}};
    struct consumer_protocol_subscription subscription = {.topics = {&name, 1},
                                                          .owned_partitions = {&owned, 1}};
    struct consumer_protocol_assignment assignment = {.assigned_partitions = {&assigned, 1}};
    void *message =
        schema == &wire_consumer_protocol_assignment ? (void *)&assignment : &subscription;
    int16_t version =
        (int16_t)(schema->max - (count > 0 ? message_edits_choose(e, (size_t)schema->max + 1) : 0));
    message_edits_apply(e, wire_value_of(schema, version, message), count);
    LOCAL_WIRE_OUT(out);
    wire_put_i16(&out, version);
    ASSERT(wire_encode(schema, version, message, &out) == ERR_NONE);
    return (struct wire_bytes){arena_dup(e->arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}
