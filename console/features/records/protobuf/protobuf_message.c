#include "console/features/records/protobuf/protobuf_message.h"

#include <protobuf-c/protobuf-c.h>

enum { ALLOCATION_OVERHEAD_BYTES = 16 };
enum wire_type { VARINT, FIXED64, LENGTH_PREFIXED, START_GROUP, END_GROUP, FIXED32 };

/* A parsed message is a ProtobufCMessage and an array of these: one for each field, then one for
 * each oneof, whose members share it. */
struct slot {
    union {
        size_t count;              /* Of a repeated field. */
        protobuf_c_boolean is_set; /* Of a single field. */
        uint32_t number;           /* Of the member of a oneof that is set. */
    };
    union {
        uint8_t *items;
        ProtobufCBinaryData largest_value;
    };
};

union item {
    int32_t i32;
    int64_t i64;
    uint32_t u32;
    uint64_t u64;
    float f32;
    double f64;
    ProtobufCBinaryData bytes;
};

enum representation { SIGNED, UNSIGNED, REAL, BYTES };

/* Strings are parsed as bytes, because they may contain a zero byte. */
static const struct {
    const char *name;
    ProtobufCType parsed_as;
    enum representation representation;
    size_t size;
} kinds[PROTOBUF_KIND_END] = {
    [PROTOBUF_DOUBLE] = {"double", PROTOBUF_C_TYPE_DOUBLE, REAL, 8},
    [PROTOBUF_FLOAT] = {"float", PROTOBUF_C_TYPE_FLOAT, REAL, 4},
    [PROTOBUF_INT64] = {"int64", PROTOBUF_C_TYPE_INT64, SIGNED, 8},
    [PROTOBUF_UINT64] = {"uint64", PROTOBUF_C_TYPE_UINT64, UNSIGNED, 8},
    [PROTOBUF_INT32] = {"int32", PROTOBUF_C_TYPE_INT32, SIGNED, 4},
    [PROTOBUF_FIXED64] = {"fixed64", PROTOBUF_C_TYPE_FIXED64, UNSIGNED, 8},
    [PROTOBUF_FIXED32] = {"fixed32", PROTOBUF_C_TYPE_FIXED32, UNSIGNED, 4},
    [PROTOBUF_BOOL] = {"bool", PROTOBUF_C_TYPE_INT64, SIGNED, 8},
    [PROTOBUF_STRING] = {"string", PROTOBUF_C_TYPE_BYTES, BYTES, sizeof(ProtobufCBinaryData)},
    [PROTOBUF_GROUP] = {"group", PROTOBUF_C_TYPE_BYTES, BYTES, sizeof(ProtobufCBinaryData)},
    [PROTOBUF_MESSAGE] = {"message", PROTOBUF_C_TYPE_BYTES, BYTES, sizeof(ProtobufCBinaryData)},
    [PROTOBUF_BYTES] = {"bytes", PROTOBUF_C_TYPE_BYTES, BYTES, sizeof(ProtobufCBinaryData)},
    [PROTOBUF_UINT32] = {"uint32", PROTOBUF_C_TYPE_UINT32, UNSIGNED, 4},
    [PROTOBUF_ENUM] = {"enum", PROTOBUF_C_TYPE_INT32, SIGNED, 4},
    [PROTOBUF_SFIXED32] = {"sfixed32", PROTOBUF_C_TYPE_SFIXED32, SIGNED, 4},
    [PROTOBUF_SFIXED64] = {"sfixed64", PROTOBUF_C_TYPE_SFIXED64, SIGNED, 8},
    [PROTOBUF_SINT32] = {"sint32", PROTOBUF_C_TYPE_SINT32, SIGNED, 4},
    [PROTOBUF_SINT64] = {"sint64", PROTOBUF_C_TYPE_SINT64, SIGNED, 8},
};

const char *protobuf_kind_name(enum protobuf_kind kind)
{
    return kinds[kind].name;
}

static bool is_message(const struct protobuf_field *field)
{
    return field->kind == PROTOBUF_MESSAGE || field->kind == PROTOBUF_GROUP;
}

/* A single message that occurs several times is merged, so every occurrence is kept. */
static bool is_merged(const struct protobuf_field *field)
{
    return is_message(field) && !field->is_repeated && field->oneof == 0;
}

static size_t slot_offset(const struct protobuf_type *type, const struct protobuf_field *field)
{
    size_t index = field->oneof > 0 ? type->field_count + (size_t)field->oneof - 1
                                    : (size_t)(field - type->fields);
    return sizeof(ProtobufCMessage) + index * sizeof(struct slot);
}

static struct slot *slot_of(const struct protobuf_message *m, const struct protobuf_field *field)
{
    return (struct slot *)(void *)((char *)m->parsed + slot_offset(m->type, field));
}

void protobuf_type_prepare(struct protobuf_type *type, struct arena *arena)
{
    unsigned count = (unsigned)type->field_count;
    ProtobufCFieldDescriptor *fields = arena_array(arena, count, sizeof *fields);
    ProtobufCIntRange *ranges = arena_array(arena, count + 1, sizeof *ranges);
    for (unsigned i = 0; i < count; i++) {
        const struct protobuf_field *field = &type->fields[i];
        size_t offset = slot_offset(type, field);
        fields[i] = (ProtobufCFieldDescriptor){
            .name = field->name,
            .id = (uint32_t)field->number,
            .label = field->is_repeated || is_merged(field) ? PROTOBUF_C_LABEL_REPEATED
                                                            : PROTOBUF_C_LABEL_OPTIONAL,
            .type = kinds[field->kind].parsed_as,
            .quantifier_offset = (unsigned)offset,
            .offset = (unsigned)(offset + offsetof(struct slot, items)),
            .flags = field->oneof > 0 ? PROTOBUF_C_FIELD_FLAG_ONEOF : 0};
        type->needs_rewriting |=
            field->kind == PROTOBUF_GROUP || (is_message(field) && field->oneof > 0);
        ranges[i] = (ProtobufCIntRange){field->number, i};
    }
    ranges[count].orig_index = count;
    ProtobufCMessageDescriptor layout = {.magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC,
                                         .name = type->name,
                                         .sizeof_message =
                                             sizeof(ProtobufCMessage) +
                                             (count + type->oneof_count) * sizeof(struct slot),
                                         .n_fields = count,
                                         .fields = fields,
                                         .n_field_ranges = count,
                                         .field_ranges = ranges};
    type->layout = arena_dup(arena, &layout, sizeof layout);
}

const struct protobuf_field *protobuf_type_find(const struct protobuf_type *type, int32_t number)
{
    size_t low = BISECT(i, type->field_count, type->fields[i].number < number);
    return low < type->field_count && type->fields[low].number == number ? &type->fields[low]
                                                                         : NULL;
}

static void *allocate(void *ctx, size_t size)
{
    struct protobuf_memory *memory = ctx;
    size += ALLOCATION_OVERHEAD_BYTES;
    memory->is_exhausted |= memory->arena.used_bytes + size > memory->max_bytes;
    return memory->is_exhausted ? NULL : arena_alloc(&memory->arena, size);
}

static void keep(UNUSED void *ctx, UNUSED void *pointer)
{
}

/* Joins the occurrences of a message into the first, since their concatenation is their merger. */
static bool merge(struct slot *slot, struct protobuf_memory *memory)
{
    ProtobufCBinaryData *parts = (void *)slot->items;
    size_t size = ARRAY_SUM(size_t, part, parts, slot->count, part->len);
    ProtobufCBinaryData all = {0, allocate(memory, size)};
    for (size_t i = 0; i < slot->count && all.data != NULL; i++) {
        if (parts[i].len > 0) {
            memcpy(all.data + all.len, parts[i].data, parts[i].len);
            all.len += parts[i].len;
        }
    }
    parts[0] = all;
    slot->count = 1;
    return all.data != NULL;
}

static void put_tag(struct wire_out *out, int32_t number, enum wire_type wire_type)
{
    wire_put_uvarint(out, (uint64_t)number << 3 | wire_type);
}

static void put_prefixed(struct wire_out *out, int32_t number, const uint8_t *data, size_t size)
{
    put_tag(out, number, LENGTH_PREFIXED);
    wire_put_uvarint(out, size);
    wire_put_raw(out, data, size);
}

/* Skips the value after `tag`. Returns its content, without a length or the end of a group. */
static struct wire_bytes take_value(struct wire_in *in, uint64_t tag)
{
    const uint8_t *start = in->at;
    const uint8_t *end = in->at;
    uint64_t current = tag;
    for (int64_t depth = 0; in->error == ERR_NONE; current = wire_get_uvarint(in)) {
        uint64_t wire_type = current & 7;
        uint64_t size = wire_type == FIXED64 ? 8 : wire_type == FIXED32 ? 4 : 0;
        if (wire_type == VARINT) {
            wire_get_uvarint(in);
        } else if (wire_type == LENGTH_PREFIXED) {
            size = wire_get_uvarint(in);
            start = depth == 0 ? in->at : start;
        }
        wire_get_raw(in, (size_t)MIN(size, INT32_MAX));
        depth += (wire_type == START_GROUP) - (wire_type == END_GROUP);
        bool is_last_end = wire_type == END_GROUP && depth <= 0;
        end = is_last_end ? end : in->at;
        if (wire_type > FIXED32 || (is_last_end && current != tag + 1)) {
            in->error = ERR_CORRUPT;
        }
        if (depth <= 0) {
            break;
        }
    }
    return (struct wire_bytes){start, (int32_t)(end - start)};
}

/* Copies a message in a form that libprotobuf-c reads correctly. That library rejects groups, and
 * replaces a message in a oneof by its next occurrence, where Protobuf merges the two. */
static bool rewrite(const struct protobuf_type *type, struct wire_bytes data,
                    struct protobuf_memory *memory, struct wire_out *out)
{
    struct choice {
        const struct protobuf_field *field;
        struct bytes merged;
    } *choices = allocate(memory, (type->oneof_count + 1) * sizeof *choices);
    struct wire_in in = wire_in_of(data.data, (size_t)data.size);
    if (choices == NULL) {
        return false;
    }
    while (wire_in_left(&in) > 0 && in.error == ERR_NONE) {
        const uint8_t *start = in.at;
        uint64_t tag = wire_get_uvarint(&in);
        struct wire_bytes value = take_value(&in, tag);
        const struct protobuf_field *field =
            protobuf_type_find(type, (int32_t)MIN(tag >> 3, INT32_MAX));
        struct choice *choice = field != NULL && field->oneof > 0 ? &choices[field->oneof] : NULL;
        if (choice != NULL && choice->field != field) {
            choice->field = field;
            choice->merged.size = 0;
        }
        if (field == NULL || !is_message(field)) {
            wire_put_raw(out, start, (size_t)(in.at - start));
        } else if ((tag & 7) != (field->kind == PROTOBUF_GROUP ? START_GROUP : LENGTH_PREFIXED)) {
            in.error = ERR_CORRUPT;
        } else if (choice != NULL) {
            bytes_append(&choice->merged, value.data, (size_t)value.size);
        } else {
            put_prefixed(out, field->number, value.data, (size_t)value.size);
        }
    }
    FOR_EACH_MUTABLE(choice, choices + 1, type->oneof_count) {
        if (choice->field != NULL && is_message(choice->field)) {
            put_prefixed(out, choice->field->number, choice->merged.data, choice->merged.size);
        }
        bytes_free(&choice->merged);
    }
    return in.error == ERR_NONE;
}

bool protobuf_message_parse(const struct protobuf_type *type, struct wire_bytes data,
                            struct protobuf_memory *memory, struct protobuf_message *out)
{
    LOCAL_WIRE_OUT(rewritten);
    if (type->needs_rewriting && data.size > 0) {
        if (!rewrite(type, data, memory, &rewritten)) {
            return false;
        }
        data = (struct wire_bytes){rewritten.bytes.data, (int32_t)rewritten.bytes.size};
    }
    ProtobufCAllocator allocator = {allocate, keep, memory};
    *out = (struct protobuf_message){
        type, protobuf_c_message_unpack(type->layout, &allocator, (size_t)data.size, data.data)};
    if (out->parsed == NULL) {
        return false;
    }
    for (unsigned i = 0; i < out->parsed->n_unknown_fields; i++) {
        uint32_t number = out->parsed->unknown_fields[i].tag;
        if (number == 0 || number > PROTOBUF_MAX_FIELD_NUMBER) {
            return false;
        }
    }
    for (size_t i = 0; i < type->field_count; i++) {
        struct slot *slot = slot_of(out, &type->fields[i]);
        if (is_merged(&type->fields[i]) && slot->count > 1 && !merge(slot, memory)) {
            return false;
        }
    }
    return true;
}

size_t protobuf_message_count(const struct protobuf_message *m, const struct protobuf_field *field)
{
    const struct slot *slot = slot_of(m, field);
    return field->is_repeated || is_merged(field) ? slot->count
           : field->oneof > 0                     ? slot->number == (uint32_t)field->number
                                                  : slot->is_set != 0;
}

struct protobuf_value protobuf_message_get(const struct protobuf_message *m,
                                           const struct protobuf_field *field, size_t index)
{
    struct protobuf_value value = {.bytes = {(const uint8_t *)"", 0}};
    const struct slot *slot = slot_of(m, field);
    size_t size = kinds[field->kind].size;
    union item item;
    if (index >= protobuf_message_count(m, field)) {
        return value;
    }
    memcpy(&item,
           field->is_repeated || is_merged(field) ? (const void *)(slot->items + index * size)
                                                  : (const void *)&slot->largest_value,
           size);
    switch (kinds[field->kind].representation) {
    case SIGNED:
        value.integer = size == 4 ? item.i32 : item.i64;
        break;
    case UNSIGNED:
        value.natural = size == 4 ? item.u32 : item.u64;
        break;
    case REAL:
        value.real = size == 4 ? (double)item.f32 : item.f64;
        break;
    case BYTES:
        if (item.bytes.len > 0) {
            value.bytes = (struct wire_bytes){item.bytes.data, (int32_t)item.bytes.len};
        }
        break;
    }
    return value;
}

bool protobuf_message_get_unknown(const struct protobuf_message *m, size_t index,
                                  struct protobuf_field *field, struct protobuf_value *value)
{
    if (index >= m->parsed->n_unknown_fields) {
        return false;
    }
    const ProtobufCMessageUnknownField *unknown = &m->parsed->unknown_fields[index];
    struct wire_in in = wire_in_of(unknown->data, unknown->len);
    bool is_varint = unknown->wire_type == PROTOBUF_C_WIRE_TYPE_VARINT;
    *field = (struct protobuf_field){.number = (int32_t)unknown->tag,
                                     .kind = is_varint ? PROTOBUF_UINT64 : PROTOBUF_BYTES};
    *value = (struct protobuf_value){0};
    if (is_varint || unknown->wire_type == PROTOBUF_C_WIRE_TYPE_LENGTH_PREFIXED) {
        value->natural = wire_get_uvarint(&in);
    }
    size_t left = wire_in_left(&in);
    value->bytes = (struct wire_bytes){unknown->data + unknown->len - left, (int32_t)left};
    return true;
}

static union item item_of(enum protobuf_kind kind, struct protobuf_value value)
{
    bool is_narrow = kinds[kind].size == 4;
    uint64_t bits = kinds[kind].representation == SIGNED ? (uint64_t)value.integer : value.natural;
    switch (kinds[kind].representation) {
    case BYTES:
        return (union item){
            .bytes = {(size_t)value.bytes.size, (uint8_t *)(uintptr_t)value.bytes.data}};
    case REAL:
        return is_narrow ? (union item){.f32 = (float)value.real} : (union item){.f64 = value.real};
    default:
        return is_narrow ? (union item){.u32 = (uint32_t)bits} : (union item){.u64 = bits};
    }
}

static void append_groups(const struct protobuf_field *field, const struct protobuf_value *values,
                          size_t count, struct bytes *out)
{
    struct wire_out groups = {.bytes = *out};
    FOR_EACH(value, values, count) {
        put_tag(&groups, field->number, START_GROUP);
        wire_put_raw(&groups, value->bytes.data, (size_t)value->bytes.size);
        put_tag(&groups, field->number, END_GROUP);
    }
    *out = groups.bytes;
}

/* Messages can be concatenated, so this packs a message that has only the one field. */
void protobuf_field_append(const struct protobuf_field *field, const struct protobuf_value *values,
                           size_t count, struct bytes *out)
{
    LOCAL_BYTES(items);
    if (field->kind == PROTOBUF_GROUP) {
        append_groups(field, values, count, out);
        return;
    }
    if (count == 0) {
        return;
    }
    for (size_t i = 0; i < count; i++) {
        union item item = item_of(field->kind, values[i]);
        bytes_append(&items, &item, kinds[field->kind].size);
    }
    struct single {
        ProtobufCMessage base;
        size_t count;
        void *items;
    };
    bool packs =
        field->is_repeated && field->is_packed && kinds[field->kind].representation != BYTES;
    ProtobufCFieldDescriptor only = {.id = (uint32_t)field->number,
                                     .label = PROTOBUF_C_LABEL_REPEATED,
                                     .type = kinds[field->kind].parsed_as,
                                     .quantifier_offset = offsetof(struct single, count),
                                     .offset = offsetof(struct single, items),
                                     .flags = packs ? PROTOBUF_C_FIELD_FLAG_PACKED : 0};
    ProtobufCMessageDescriptor layout = {
        .magic = PROTOBUF_C__MESSAGE_DESCRIPTOR_MAGIC, .n_fields = 1, .fields = &only};
    struct single m = {{.descriptor = &layout}, count, items.data};
    protobuf_c_message_pack(&m.base,
                            bytes_extend(out, protobuf_c_message_get_packed_size(&m.base)));
}
