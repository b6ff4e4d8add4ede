#include "console/records/avro_json.h"

#include <avro.h>
#include <inttypes.h>
#include <math.h>
#include <string.h>

#include "common/base/utf8.h"
#include "console/records/format.h"

enum {
    MAX_DEPTH = 200,
    BASE_OUTPUT_BYTES = 64 << 10,
    MAX_EXPANSION = 100,
    MAX_OUTPUT_BYTES = 16 << 20
};

struct decoder {
    struct wire_in in;
    struct bytes *out;
    size_t max_output_bytes; /* Every datum adds output, so this also limits the time spent. */
};

static bool require(struct decoder *d, bool condition, enum err error)
{
    if (!condition && d->in.error == ERR_NONE) {
        d->in.error = error;
    }
    return d->in.error == ERR_NONE;
}

static void put(struct decoder *d, const char *text)
{
    bytes_append(d->out, text, strlen(text));
}

static struct wire_bytes read_bytes(struct decoder *d, int64_t size)
{
    if (!require(d, size >= 0 && (uint64_t)size <= wire_in_left(&d->in), ERR_TRUNCATED) ||
        !require(d, size <= MAX_OUTPUT_BYTES, ERR_TOO_LARGE)) {
        return message_text_bytes("");
    }
    return (struct wire_bytes){wire_get_raw(&d->in, (size_t)size), (int32_t)size};
}

static void put_string(struct decoder *d, struct wire_bytes text)
{
    put(d, "\"");
    for (size_t at = 0, used = 0; at < (size_t)text.size; at += used) {
        uint32_t code;
        used =
            utf8_next(UTF8_STANDARD, (const char *)text.data + at, (size_t)text.size - at, &code);
        if (code == '"' || code == '\\' || code == '\n') {
            bytes_printf(d->out, "\\%c", code == '\n' ? 'n' : (char)code);
        } else if (code < ' ' || code == 0x7f) {
            bytes_printf(d->out, "\\u%04x", code);
        } else if (require(d, code != UTF8_MALFORMED, ERR_CORRUPT)) {
            bytes_append(d->out, text.data + at, used);
        }
    }
    put(d, "\"");
}

static void decode_binary(struct decoder *d, int64_t size)
{
    put(d, "\"0x");
    record_format_line(read_bytes(d, size), INT32_MAX, RECORD_FORMAT_HEX, d->out);
    put(d, "\"");
}

/* Prints no more digits than identify the number, so that a search for 0.1 finds it. */
static void decode_real(struct decoder *d, bool single)
{
    double value;
    char text[40];
    if (single) {
        uint32_t bits = __builtin_bswap32(wire_get_u32(&d->in));
        float narrow;
        memcpy(&narrow, &bits, sizeof narrow);
        value = (double)narrow;
    } else {
        uint64_t bits = __builtin_bswap64((uint64_t)wire_get_i64(&d->in));
        memcpy(&value, &bits, sizeof value);
    }
    if (!isfinite(value)) {
        put(d, isnan(value) ? "\"NaN\"" : value > 0 ? "\"Infinity\"" : "\"-Infinity\"");
        return;
    }
    for (int digits = single ? 6 : 15; digits <= 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, value);
        if ((single ? (double)strtof(text, NULL) : strtod(text, NULL)) == value) {
            break;
        }
    }
    put(d, text);
}

static void decode(struct decoder *d, avro_schema_t schema, int depth);

static void decode_collection(struct decoder *d, avro_schema_t items, bool is_map, int depth)
{
    const char *separator = "";
    put(d, is_map ? "{" : "[");
    for (int64_t count; d->in.error == ERR_NONE && (count = wire_get_varint(&d->in)) != 0;) {
        if (count < 0) {
            wire_get_varint(&d->in); /* A negative count is followed by the block's size. */
        }
        for (; count != 0 && d->in.error == ERR_NONE; count += count < 0 ? 1 : -1) {
            put(d, separator);
            separator = ",";
            if (is_map) {
                put_string(d, read_bytes(d, wire_get_varint(&d->in)));
                put(d, ":");
            }
            decode(d, items, depth + 1);
        }
    }
    put(d, is_map ? "}" : "]");
}

static void decode_record(struct decoder *d, avro_schema_t schema, int depth)
{
    put(d, "{");
    for (int i = 0; i < (int)avro_schema_record_size(schema) && d->in.error == ERR_NONE; i++) {
        put(d, i == 0 ? "" : ",");
        put_string(d, message_text_bytes(avro_schema_record_field_name(schema, i)));
        put(d, ":");
        decode(d, avro_schema_record_field_get_by_index(schema, i), depth + 1);
    }
    put(d, "}");
}

static bool read_index(struct decoder *d, int count, int *index)
{
    int64_t value = wire_get_varint(&d->in);
    *index = (int)value;
    return require(d, value >= 0 && value < count, ERR_CORRUPT);
}

static void decode(struct decoder *d, avro_schema_t schema, int depth)
{
    int index;
    if (!require(d, depth <= MAX_DEPTH && d->out->size <= d->max_output_bytes, ERR_TOO_LARGE)) {
        return;
    }
    switch (avro_typeof(schema)) {
    case AVRO_NULL:
        put(d, "null");
        break;
    case AVRO_BOOLEAN:
        put(d, wire_get_i8(&d->in) != 0 ? "true" : "false");
        break;
    case AVRO_INT32:
    case AVRO_INT64:
        bytes_printf(d->out, "%" PRId64, wire_get_varint(&d->in));
        break;
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        decode_real(d, avro_typeof(schema) == AVRO_FLOAT);
        break;
    case AVRO_STRING:
        put_string(d, read_bytes(d, wire_get_varint(&d->in)));
        break;
    case AVRO_BYTES:
        /* Confluent's serializer writes a top-level byte array without its length. */
        decode_binary(d, depth == 0 ? (int64_t)wire_in_left(&d->in) : wire_get_varint(&d->in));
        break;
    case AVRO_FIXED:
        decode_binary(d, avro_schema_fixed_size(schema));
        break;
    case AVRO_ENUM:
        if (read_index(d, avro_schema_enum_number_of_symbols(schema), &index)) {
            put_string(d, message_text_bytes(avro_schema_enum_get(schema, index)));
        }
        break;
    case AVRO_UNION:
        if (read_index(d, (int)avro_schema_union_size(schema), &index)) {
            decode(d, avro_schema_union_branch(schema, index), depth + 1);
        }
        break;
    case AVRO_ARRAY:
        decode_collection(d, avro_schema_array_items(schema), false, depth);
        break;
    case AVRO_MAP:
        decode_collection(d, avro_schema_map_values(schema), true, depth);
        break;
    case AVRO_RECORD:
        decode_record(d, schema, depth);
        break;
    case AVRO_LINK:
        decode(d, avro_schema_link_target(schema), depth + 1);
        break;
    default:
        require(d, false, ERR_UNSUPPORTED);
        break;
    }
}

enum err avro_json_decode(struct avro_obj_t *schema, struct wire_bytes data, struct bytes *out)
{
    size_t limit = BASE_OUTPUT_BYTES + (size_t)data.size * MAX_EXPANSION;
    struct decoder d = {wire_in_of(data.data, (size_t)data.size), out,
                        limit < MAX_OUTPUT_BYTES ? limit : MAX_OUTPUT_BYTES};
    out->size = 0;
    decode(&d, schema, 0);
    require(&d, wire_in_left(&d.in) == 0, ERR_CORRUPT);
    return d.in.error;
}
