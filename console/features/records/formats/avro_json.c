/* Converts Avro's binary encoding to JSON. Source: the Apache Avro 1.12 specification.
 *
 * Records are untrusted, so every length, the nesting and the size of the output have limits. */
#include "console/features/records/formats/avro_json.h"

#include "console/features/records/formats/avro_logical.h"
#include "console/features/records/formats/avro_schema.h"
#include "console/features/records/formats/json_text.h"
#include "console/features/records/formats/message.h"

/* A null takes at most a byte, so a few bytes of a wide record can stand for much output. */
enum { BASE_OUTPUT_BYTES = 1 << 20, MAX_EXPANSION = 1000, MAX_OUTPUT_BYTES = 16 << 20 };

static const char too_large[] = "the decoded data is too large";

struct decoder {
    struct wire_in in;
    struct bytes *out;
    size_t max_output_bytes;  /* Every datum adds output, so this also limits the time spent. */
    const char *failed_field; /* The innermost field that could not be read, or NULL. */
    const char *problem;      /* NULL if in.error says enough. */
};

static bool require(struct decoder *d, bool condition, enum err error, const char *problem)
{
    if (!condition && d->in.error == ERR_NONE) {
        d->in.error = error;
        d->problem = problem;
    }
    return d->in.error == ERR_NONE;
}

static struct wire_bytes read_bytes(struct decoder *d, int64_t size)
{
    if (!require(d, size >= 0 && (uint64_t)size <= wire_in_left(&d->in), ERR_TRUNCATED,
                 "a length exceeds the rest of the data") ||
        !require(d, size <= MAX_OUTPUT_BYTES, ERR_TOO_LARGE, too_large)) {
        return message_text_bytes("");
    }
    return (struct wire_bytes){wire_get_raw(&d->in, (size_t)size), (int32_t)size};
}

static void put_string(struct decoder *d, struct wire_bytes text)
{
    require(d, json_text_add_string(d->out, text), ERR_CORRUPT, "a string is not UTF-8");
}

static void decode_binary(struct decoder *d, const struct avro_type *type, int64_t size)
{
    struct wire_bytes value = read_bytes(d, size);
    if (d->in.error == ERR_NONE && !avro_logical_add_bytes(type, value, d->out)) {
        json_text_add_hex(d->out, value);
    }
}

static void decode_real(struct decoder *d, bool single)
{
    double value;
    if (single) {
        uint32_t bits = __builtin_bswap32(wire_get_u32(&d->in));
        float narrow;
        memcpy(&narrow, &bits, sizeof narrow);
        value = (double)narrow;
    } else {
        uint64_t bits = __builtin_bswap64((uint64_t)wire_get_i64(&d->in));
        memcpy(&value, &bits, sizeof value);
    }
    json_text_add_real(d->out, value, single);
}

/* Readers disagree about other bytes: Java's takes 2 for false, and fastavro for true. */
static void decode_boolean(struct decoder *d)
{
    int8_t value = wire_get_i8(&d->in);
    require(d, value == 0 || value == 1, ERR_CORRUPT, "a boolean is neither 0 nor 1");
    bytes_append_text(d->out, value == 1 ? "true" : "false");
}

static void decode_integer(struct decoder *d, const struct avro_type *type)
{
    int64_t value = wire_get_varint(&d->in);
    if (!avro_logical_add_integer(type, value, d->out)) {
        bytes_printf(d->out, "%" PRId64, value);
    }
}

bool avro_json_remove_length(struct wire_bytes *data)
{
    struct wire_in in = wire_in_of(data->data, (size_t)data->size);
    int64_t size = wire_get_varint(&in);
    bool has_length = size > 0 && (uint64_t)size == wire_in_left(&in);
    if (has_length) {
        *data = (struct wire_bytes){in.at, (int32_t)size};
    }
    return has_length;
}

/* Confluent's serializers write a top-level byte array without its length, and other writers with
 * it. The encoder omits the length, except for a big-decimal, which those serializers lack. Data
 * that may be framed otherwise is shown as bytes, rather than as a wrong number. */
static void decode_top_level_bytes(struct decoder *d, const struct avro_type *type)
{
    struct wire_bytes all = read_bytes(d, (int64_t)wire_in_left(&d->in));
    struct wire_bytes content = all;
    bool has_length = avro_json_remove_length(&content);
    /* The encoder would shorten 00 02 01 to 02 01, which looks like a length and one byte. */
    struct wire_bytes shortest = avro_logical_trim_decimal(all);
    has_length =
        has_length || (type->logical == AVRO_DECIMAL && avro_json_remove_length(&shortest));
    if (has_length != (type->logical == AVRO_BIG_DECIMAL) ||
        !avro_logical_add_bytes(type, content, d->out)) {
        json_text_add_hex(d->out, all);
    }
}

static void decode(struct decoder *d, const struct avro_type *type, int depth);

static void decode_collection(struct decoder *d, const struct avro_type *type, int depth)
{
    bool is_map = type->kind == AVRO_MAP;
    const char *separator = "";
    bytes_append_text(d->out, is_map ? "{" : "[");
    for (int64_t count; d->in.error == ERR_NONE && (count = wire_get_varint(&d->in)) != 0;) {
        if (count < 0) {
            wire_get_varint(&d->in); /* A negative count is followed by the block's size. */
        }
        for (; count != 0 && d->in.error == ERR_NONE; count += count < 0 ? 1 : -1) {
            bytes_append_text(d->out, separator);
            separator = ",";
            if (is_map) {
                put_string(d, read_bytes(d, wire_get_varint(&d->in)));
                bytes_append_text(d->out, ":");
            }
            decode(d, type->children[0], depth + 1);
        }
    }
    bytes_append_text(d->out, is_map ? "}" : "]");
}

static void decode_record(struct decoder *d, const struct avro_type *type, int depth)
{
    bytes_append_text(d->out, "{");
    for (int32_t i = 0; i < type->count && d->in.error == ERR_NONE; i++) {
        bytes_append_text(d->out, i == 0 ? "" : ",");
        put_string(d, message_text_bytes(type->names[i]));
        bytes_append_text(d->out, ":");
        decode(d, type->children[i], depth + 1);
        if (d->in.error != ERR_NONE && d->failed_field == NULL) {
            d->failed_field = type->names[i];
        }
    }
    bytes_append_text(d->out, "}");
}

static bool may_be_object(const struct avro_type *type)
{
    return type->kind == AVRO_RECORD || type->kind == AVRO_MAP || type->kind == AVRO_UNION ||
           type->logical == AVRO_DURATION;
}

/* Returns true if the next datum could be mistaken for {"BRANCH": VALUE}. For example, in the union
 * of null and a map of maps, {"map":{}} must be the empty map and not a map with one key. */
static bool resembles_named_branch(const struct decoder *d, const struct avro_type *branch)
{
    if (branch->kind == AVRO_RECORD) {
        return branch->count == 1 && str_equal(branch->names[0], branch->name) &&
               may_be_object(branch->children[0]);
    }
    if (branch->kind != AVRO_MAP || !may_be_object(branch->children[0])) {
        return branch->kind == AVRO_UNION;
    }
    struct decoder ahead = *d;
    int64_t count = wire_get_varint(&ahead.in);
    if (count < 0) {
        wire_get_varint(&ahead.in);
    }
    struct wire_bytes key = read_bytes(&ahead, wire_get_varint(&ahead.in));
    return count != 0 &&
           wire_str_is((struct wire_str){(const char *)key.data, key.size}, branch->name);
}

static void decode_choice(struct decoder *d, const struct avro_type *type, int depth)
{
    int64_t index = wire_get_varint(&d->in);
    if (!require(d, index >= 0 && index < type->count, ERR_CORRUPT,
                 "the schema has no such enum symbol or union branch")) {
        return;
    }
    if (type->kind == AVRO_ENUM) {
        put_string(d, message_text_bytes(type->names[index]));
        return;
    }
    const struct avro_type *branch = type->children[index];
    bool is_named = branch->kind != AVRO_NULL &&
                    (avro_schema_is_choice(type) || resembles_named_branch(d, branch));
    if (is_named) {
        bytes_append_text(d->out, "{");
        put_string(d, message_text_bytes(branch->name));
        bytes_append_text(d->out, ":");
    }
    decode(d, branch, depth + 1);
    bytes_append_text(d->out, is_named ? "}" : "");
}

static void decode(struct decoder *d, const struct avro_type *type, int depth)
{
    if (!require(d, depth <= AVRO_MAX_DEPTH, ERR_TOO_LARGE, "values are nested too deeply") ||
        !require(d, d->out->size <= d->max_output_bytes, ERR_TOO_LARGE, too_large)) {
        return;
    }
    switch (type->kind) {
    case AVRO_NULL:
        bytes_append_text(d->out, "null");
        break;
    case AVRO_BOOLEAN:
        decode_boolean(d);
        break;
    case AVRO_INT:
    case AVRO_LONG:
        decode_integer(d, type);
        break;
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        decode_real(d, type->kind == AVRO_FLOAT);
        break;
    case AVRO_STRING:
        put_string(d, read_bytes(d, wire_get_varint(&d->in)));
        break;
    case AVRO_BYTES:
        decode_binary(d, type, wire_get_varint(&d->in));
        break;
    case AVRO_FIXED:
        decode_binary(d, type, type->count);
        break;
    case AVRO_ENUM:
    case AVRO_UNION:
        decode_choice(d, type, depth);
        break;
    case AVRO_ARRAY:
    case AVRO_MAP:
        decode_collection(d, type, depth);
        break;
    case AVRO_RECORD:
        decode_record(d, type, depth);
        break;
    }
}

enum err avro_json_decode(const struct avro_schema *schema, struct wire_bytes data,
                          struct bytes *out, struct err_text *error)
{
    size_t limit = BASE_OUTPUT_BYTES + (size_t)data.size * MAX_EXPANSION;
    struct decoder d = {.in = wire_in_of(data.data, (size_t)data.size),
                        .out = out,
                        .max_output_bytes = MIN(limit, MAX_OUTPUT_BYTES)};
    out->size = 0;
    if (schema->root->kind == AVRO_BYTES) {
        decode_top_level_bytes(&d, schema->root);
    } else {
        decode(&d, schema->root, 0);
    }
    if (!require(&d, wire_in_left(&d.in) == 0, ERR_CORRUPT, "data follows the end of the datum")) {
        err_set(error, "%s", d.problem != NULL ? d.problem : err_name(d.in.error));
        if (d.failed_field != NULL) {
            err_wrap(error, "field %.200s", d.failed_field);
        }
    }
    return d.in.error;
}

const char *avro_json_type_name(const struct avro_schema *schema, struct wire_bytes data)
{
    const struct avro_type *type = schema->root;
    bool is_choice = avro_schema_is_choice(type);
    if (type->kind == AVRO_UNION) {
        struct wire_in in = wire_in_of(data.data, (size_t)data.size);
        int64_t index = wire_get_varint(&in);
        if (in.error != ERR_NONE || index < 0 || index >= type->count) {
            return NULL;
        }
        type = type->children[index];
    }
    return is_choice || type->kind >= AVRO_RECORD ? type->name : NULL;
}
