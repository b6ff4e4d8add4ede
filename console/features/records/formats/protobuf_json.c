#include "console/features/records/formats/protobuf_json.h"

#include <float.h>
#include <math.h>

#include "common/base/base64.h"
#include "console/features/records/formats/avro_logical.h"
#include "console/features/records/formats/json_text.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/protobuf/protobuf_pool.h"

enum {
    MAX_DEPTH = 100, /* As in Protobuf's own parsers. */
    NANOS_PER_SECOND = 1000000000,
    /* Absent fields are shown, so a few bytes can stand for much output. */
    BASE_OUTPUT_BYTES = 1 << 20,
    MAX_EXPANSION = 1000,
    MAX_OUTPUT_BYTES = 16 << 20,
    /* Each parsed message needs memory for all fields of its type, so these limit the time too. */
    BASE_MEMORY_BYTES = 16 << 20,
    MAX_MEMORY_BYTES = 128 << 20
};

struct decoder {
    const struct protobuf_pool *pool;
    struct protobuf_memory memory;
    struct bytes *out;
    size_t max_output_bytes;
    int depth;
    bool is_approximate;
    enum err result;
    struct err_text *error;
};

static bool require(struct decoder *d, bool condition, enum err e, const struct protobuf_type *type,
                    const char *problem)
{
    if (!condition && d->result == ERR_NONE) {
        d->result = e;
        err_set(d->error, "%s: %s", type->name, problem);
    }
    return d->result == ERR_NONE;
}

static bool has_room(struct decoder *d, const struct protobuf_type *type)
{
    return require(d, d->out->size <= d->max_output_bytes && !d->memory.is_exhausted, ERR_TOO_LARGE,
                   type, "the decoded message is too large");
}

/* Starts the next member of an object or an array. */
static void separate(struct decoder *d)
{
    uint8_t previous = d->out->data[d->out->size - 1];
    bytes_append_text(d->out, previous == '{' || previous == '[' ? "" : ",");
}

static bool parse(struct decoder *d, const struct protobuf_type *type, struct wire_bytes data,
                  struct protobuf_message *out)
{
    bool parsed = protobuf_message_parse(type, data, &d->memory, out);
    return has_room(d, type) &&
           require(d, parsed, ERR_CORRUPT, type, "the bytes are not such a message");
}

/* Call this if the JSON form of `m` has no place for undeclared fields. */
static void omit_unknown(struct decoder *d, const struct protobuf_message *m)
{
    d->is_approximate |= protobuf_message_get_unknown(m, 0, &(struct protobuf_field){0},
                                                      &(struct protobuf_value){0});
}

static struct protobuf_value value_of(const struct protobuf_message *m, size_t position)
{
    return protobuf_message_get(m, &m->type->fields[position], 0);
}

static void put_message(struct decoder *d, const struct protobuf_type *type,
                        struct wire_bytes data);

/* proto2 allows any bytes in a string. */
static void put_string(struct decoder *d, struct wire_bytes text)
{
    size_t start = d->out->size;
    if (!json_text_add_string(d->out, text)) {
        d->out->size = start;
        json_text_add_hex(d->out, text);
        d->is_approximate = true;
    }
}

/* Many parsers read "-0" as the integer 0, and read a float as a double first. The shortest digits
 * of the largest float then exceed its range. */
static void put_real(struct decoder *d, double value, bool single)
{
    if (value == 0 && signbit(value)) {
        bytes_append_text(d->out, "-0.0");
    } else {
        json_text_add_real(d->out, value, single && fabs(value) != (double)FLT_MAX);
    }
}

/* A NullValue keeps its name too, because Protobuf for Python rejects null in a list or a map. */
static void put_enum(struct decoder *d, const struct protobuf_type *type, int32_t number)
{
    const struct protobuf_field *symbol = protobuf_type_find(type, number);
    /* Only an invalid descriptor has a name such as "1", which would be read back as a number. */
    if (symbol != NULL && !isdigit((uint8_t)symbol->name[0])) {
        bytes_printf(d->out, "\"%s\"", symbol->name);
    } else {
        bytes_printf(d->out, "%" PRId32, number);
    }
}

static void put_value(struct decoder *d, const struct protobuf_field *field,
                      struct protobuf_value value)
{
    switch (field->kind) {
    case PROTOBUF_DOUBLE:
    case PROTOBUF_FLOAT:
        put_real(d, value.real, field->kind == PROTOBUF_FLOAT);
        break;
    case PROTOBUF_UINT32:
    case PROTOBUF_UINT64:
    case PROTOBUF_FIXED32:
    case PROTOBUF_FIXED64:
        bytes_printf(d->out, "%" PRIu64, value.natural);
        break;
    case PROTOBUF_BOOL:
        bytes_append_text(d->out, value.integer != 0 ? "true" : "false");
        break;
    case PROTOBUF_STRING:
        put_string(d, value.bytes);
        break;
    case PROTOBUF_BYTES:
        bytes_append_text(d->out, "\"");
        base64_append(d->out, value.bytes.data, (size_t)value.bytes.size);
        bytes_append_text(d->out, "\"");
        break;
    case PROTOBUF_ENUM:
        put_enum(d, field->type, (int32_t)value.integer);
        break;
    case PROTOBUF_MESSAGE:
    case PROTOBUF_GROUP:
        put_message(d, field->type, value.bytes);
        break;
    default:
        bytes_printf(d->out, "%" PRId64, value.integer);
        break;
    }
}

static void put_map_entry(struct decoder *d, const struct protobuf_type *type,
                          struct wire_bytes data)
{
    struct protobuf_message entry;
    if (parse(d, type, data, &entry)) {
        omit_unknown(d, &entry);
        const char *quote = type->fields[0].kind == PROTOBUF_STRING ? "" : "\"";
        bytes_append_text(d->out, quote);
        put_value(d, &type->fields[0], value_of(&entry, 0));
        bytes_printf(d->out, "%s:", quote);
        put_value(d, &type->fields[1], value_of(&entry, 1));
    }
}

static void put_field(struct decoder *d, const struct protobuf_message *m,
                      const struct protobuf_field *field)
{
    if (!field->is_repeated) {
        put_value(d, field, protobuf_message_get(m, field, 0));
        return;
    }
    bool is_map = field->type != NULL && field->type->is_map_entry;
    bytes_append_text(d->out, is_map ? "{" : "[");
    for (size_t i = 0; i < protobuf_message_count(m, field) && has_room(d, m->type); i++) {
        separate(d);
        if (is_map) {
            put_map_entry(d, field->type, protobuf_message_get(m, field, i).bytes);
        } else {
            put_value(d, field, protobuf_message_get(m, field, i));
        }
    }
    bytes_append_text(d->out, is_map ? "}" : "]");
}

static void put_members(struct decoder *d, const struct protobuf_message *m)
{
    for (size_t i = 0; i < m->type->field_count && has_room(d, m->type); i++) {
        const struct protobuf_field *field = &m->type->fields[i];
        if (field->is_repeated || !field->has_presence || protobuf_message_count(m, field) > 0) {
            separate(d);
            put_string(d,
                       message_text_bytes(field->is_name_taken ? field->json_name : field->name));
            bytes_append_text(d->out, ":");
            put_field(d, m, field);
        }
    }
    struct protobuf_field field;
    struct protobuf_value value;
    size_t count = 0;
    for (; has_room(d, m->type) && protobuf_message_get_unknown(m, count, &field, &value);
         count++) {
        separate(d);
        bytes_printf(d->out,
                     "%s{\"number\":%" PRId32 ",\"value\":", count == 0 ? "\"@unknown\":[" : "",
                     field.number);
        if (field.kind == PROTOBUF_BYTES) {
            json_text_add_hex(d->out, value.bytes);
        } else {
            put_value(d, &field, value);
        }
        bytes_append_text(d->out, "}");
    }
    bytes_append_text(d->out, count > 0 ? "]" : "");
}

/* Returns the digits, 3, 6 or 9, that the nanoseconds need, and scales them to those digits. */
static int32_t shorten_nanos(int64_t *nanos)
{
    int32_t digits = 9;
    for (; digits > 3 && *nanos % 1000 == 0; digits -= 3) {
        *nanos /= 1000;
    }
    return digits;
}

bool protobuf_json_is_valid_time(enum protobuf_json_form form, int64_t seconds, int64_t nanos)
{
    static const int64_t first_second = -62135596800; /* 0001-01-01T00:00:00Z */
    static const int64_t last_second = 253402300799;  /* 9999-12-31T23:59:59Z */
    static const int64_t max_duration_seconds = 315576000000;
    if (form == PROTOBUF_JSON_TIMESTAMP) {
        return seconds >= first_second && seconds <= last_second && nanos >= 0 &&
               nanos < NANOS_PER_SECOND;
    }
    ASSERT(form == PROTOBUF_JSON_DURATION);
    return seconds >= -max_duration_seconds && seconds <= max_duration_seconds &&
           nanos > -NANOS_PER_SECOND && nanos < NANOS_PER_SECOND &&
           seconds * COMPARE(nanos, 0) >= 0;
}

static bool put_timestamp(struct decoder *d, const struct protobuf_message *m)
{
    int64_t seconds = value_of(m, 0).integer;
    int64_t fraction = value_of(m, 1).integer;
    if (!protobuf_json_is_valid_time(PROTOBUF_JSON_TIMESTAMP, seconds, fraction)) {
        return false;
    }
    int digits = shorten_nanos(&fraction);
    return avro_logical_add_time(AVRO_TIMESTAMP, seconds, fraction, digits, d->out);
}

static bool put_duration(struct decoder *d, const struct protobuf_message *m)
{
    int64_t seconds = value_of(m, 0).integer;
    int64_t fraction = value_of(m, 1).integer;
    if (!protobuf_json_is_valid_time(PROTOBUF_JSON_DURATION, seconds, fraction)) {
        return false;
    }
    int digits = shorten_nanos(&fraction);
    bytes_printf(d->out, "\"%s%" PRId64, seconds == 0 && fraction < 0 ? "-" : "", seconds);
    if (fraction != 0) {
        bytes_printf(d->out, ".%0*" PRIdMAX, digits, imaxabs(fraction));
    }
    bytes_append_text(d->out, "s\"");
    return true;
}

static bool put_decimal(struct decoder *d, const struct protobuf_message *m)
{
    struct avro_type type = {
        .kind = AVRO_BYTES, .logical = AVRO_DECIMAL, .scale = (int32_t)value_of(m, 2).integer};
    struct wire_bytes number = value_of(m, 0).bytes;
    if (!avro_logical_add_bytes(&type, number, d->out)) {
        return false;
    }
    bool is_padded = number.size > 1 && number.data[0] == (number.data[1] < 0x80 ? 0 : 0xff);
    d->is_approximate |= is_padded || value_of(m, 1).natural != 0;
    return true;
}

/* Appends a path in lowerCamelCase. Returns false if parsers would not restore it. */
static bool put_path(struct decoder *d, struct wire_bytes path)
{
    for (int32_t i = 0; i < path.size; i++) {
        bool is_word = path.data[i] == '_' && i + 1 < path.size;
        uint8_t c = path.data[i += is_word];
        if (!(c >= 'a' && c <= 'z') && (is_word || !(isdigit(c) || c == '.'))) {
            return false;
        }
        bytes_append(d->out, &(uint8_t){is_word ? (uint8_t)toupper(c) : c}, 1);
    }
    return path.size > 0;
}

static bool put_field_mask(struct decoder *d, const struct protobuf_message *m)
{
    size_t start = d->out->size;
    bytes_append_text(d->out, "\"");
    for (size_t i = 0; i < protobuf_message_count(m, m->type->fields); i++) {
        bytes_append_text(d->out, i > 0 ? "," : "");
        if (!put_path(d, protobuf_message_get(m, m->type->fields, i).bytes)) {
            d->out->size = start;
            return false;
        }
    }
    bytes_append_text(d->out, "\"");
    return true;
}

static bool put_only_field(struct decoder *d, const struct protobuf_message *m)
{
    put_field(d, m, &m->type->fields[0]);
    return true;
}

/* The first field of a Value is its null. */
static bool put_chosen_field(struct decoder *d, const struct protobuf_message *m)
{
    for (size_t i = 1; i < m->type->field_count; i++) {
        if (protobuf_message_count(m, &m->type->fields[i]) > 0) {
            d->is_approximate |= !isfinite(value_of(m, i).real); /* "NaN" would be a string. */
            put_field(d, m, &m->type->fields[i]);
            return true;
        }
    }
    bytes_append_text(d->out, "null");
    d->is_approximate |=
        protobuf_message_count(m, m->type->fields) == 0 || value_of(m, 0).integer != 0;
    return true;
}

static bool put_any(struct decoder *d, const struct protobuf_message *m);

/* Types with a JSON form of their own. `put` writes nothing and returns false if the value has no
 * such form. A schema may define these names itself, so the number of fields is checked too. */
static const struct special_type {
    const char *name;
    size_t field_count;
    enum protobuf_json_form form;
    bool (*put)(struct decoder *d, const struct protobuf_message *m);
} special_types[] = {
    {"google.protobuf.Timestamp", 2, PROTOBUF_JSON_TIMESTAMP, put_timestamp},
    {"google.protobuf.Duration", 2, PROTOBUF_JSON_DURATION, put_duration},
    {"google.protobuf.FieldMask", 1, PROTOBUF_JSON_FIELD_MASK, put_field_mask},
    {"google.protobuf.Any", 2, PROTOBUF_JSON_ANY, put_any},
    {"google.protobuf.Struct", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.ListValue", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.Value", 6, PROTOBUF_JSON_CHOSEN_FIELD, put_chosen_field},
    {"google.protobuf.DoubleValue", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.FloatValue", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.Int64Value", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.UInt64Value", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.Int32Value", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.UInt32Value", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.BoolValue", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.StringValue", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"google.protobuf.BytesValue", 1, PROTOBUF_JSON_ONLY_FIELD, put_only_field},
    {"confluent.type.Decimal", 3, PROTOBUF_JSON_DECIMAL, put_decimal},
};

static const struct special_type *find_special_type(const struct protobuf_type *type)
{
    return ARRAY_FIND(item, special_types, ARRAY_LENGTH(special_types),
                      item->field_count == type->field_count &&
                          strcmp(item->name, type->name) == 0);
}

enum protobuf_json_form protobuf_json_form_of(const struct protobuf_type *type)
{
    const struct special_type *special = find_special_type(type);
    return special != NULL ? special->form : PROTOBUF_JSON_OBJECT;
}

static bool put_any(struct decoder *d, const struct protobuf_message *m)
{
    struct wire_bytes url = value_of(m, 0).bytes;
    if (url.size == 0 && value_of(m, 1).bytes.size == 0) {
        bytes_append_text(d->out, "{}");
        return true;
    }
    int32_t name_at = url.size;
    while (name_at > 0 && url.data[name_at - 1] != '/') {
        name_at--;
    }
    const struct protobuf_type *type =
        name_at <= 0 ? NULL
                     : protobuf_pool_find(
                           d->pool, (struct wire_bytes){url.data + name_at, url.size - name_at});
    struct protobuf_message content;
    if (type == NULL || !protobuf_message_parse(type, value_of(m, 1).bytes, &d->memory, &content)) {
        return false;
    }
    bytes_append_text(d->out, "{\"@type\":");
    put_string(d, url);
    if (find_special_type(type) != NULL) {
        bytes_append_text(d->out, ",\"value\":");
        put_message(d, type, value_of(m, 1).bytes);
    } else {
        put_members(d, &content);
    }
    bytes_append_text(d->out, "}");
    return true;
}

static void put_message(struct decoder *d, const struct protobuf_type *type, struct wire_bytes data)
{
    struct protobuf_message m;
    if (!require(d, d->depth < MAX_DEPTH, ERR_TOO_LARGE, type, "messages are nested too deeply") ||
        !parse(d, type, data, &m)) {
        return;
    }
    const struct special_type *special = find_special_type(type);
    d->depth++;
    if (special != NULL && special->put(d, &m)) {
        omit_unknown(d, &m);
    } else {
        bytes_append_text(d->out, "{");
        put_members(d, &m);
        bytes_append_text(d->out, "}");
    }
    d->depth--;
}

enum err protobuf_json_decode(const struct protobuf_pool *pool, const struct protobuf_type *type,
                              struct wire_bytes data, struct bytes *out, bool *is_approximate,
                              struct err_text *error)
{
    size_t expanded = (size_t)data.size * MAX_EXPANSION;
    struct decoder d = {.pool = pool,
                        .memory.max_bytes = MIN(BASE_MEMORY_BYTES + expanded, MAX_MEMORY_BYTES),
                        .out = out,
                        .max_output_bytes = MIN(BASE_OUTPUT_BYTES + expanded, MAX_OUTPUT_BYTES),
                        .error = error};
    out->size = 0;
    if (require(&d, data.size <= MAX_OUTPUT_BYTES, ERR_TOO_LARGE, type,
                "the message is too large")) {
        put_message(&d, type, data);
    }
    has_room(&d, type);
    *is_approximate = d.is_approximate;
    arena_free(&d.memory.arena);
    return d.result;
}
