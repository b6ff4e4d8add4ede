#include "console/features/records/formats/avro_encoder.h"

#include "common/base/utf8.h"
#include "console/features/records/formats/avro_json.h"
#include "console/features/records/formats/avro_logical.h"
#include "console/features/records/formats/cpu_limit.h"
#include "console/features/records/formats/json_input.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/formats/schema_format.h"

enum { MAX_BYTES = 64 << 20, SECONDS_PER_DAY = 86400 };

struct encoder {
    struct json_input in;
    struct wire_out *out;
    bool in_default;   /* The value is in the notation of a schema's defaults. */
    bool validates;    /* A value must be valid for its logical type. */
    bool is_ambiguous; /* A union was, so an enclosing union must not settle for another branch. */
    int depth;
    struct cpu_limit limit;
};

static bool encode(struct encoder *e, const struct avro_type *type, json_t *value);

static void put_sized(struct wire_out *out, struct wire_bytes data)
{
    wire_put_varint(out, data.size);
    wire_put_raw(out, data.data, (size_t)data.size);
}

/* Adds the remedy to the error of a failed check of avro_logical.h. Returns false. */
static bool refuse_invalid(struct encoder *e, const struct err_text *cause)
{
    return ERR_FAIL(e->in.error, false, "%.200s; " SCHEMA_SKIP_VALIDATION_HINT, cause->text);
}

static bool read_time(struct encoder *e, const struct avro_type *type, const char *text,
                      int64_t *out)
{
    int64_t seconds;
    int64_t fraction;
    int64_t per_second = avro_logical_units_per_second(type);
    if (!json_input_time(&e->in, text, type->logical, type->scale, &seconds, &fraction)) {
        return false;
    }
    int64_t whole = type->logical == AVRO_DATE ? seconds / SECONDS_PER_DAY : seconds;
    bool borrows = whole < 0; /* The whole seconds of the earliest time would overflow. */
    bool fits = !__builtin_mul_overflow(whole + borrows, per_second, out) &&
                !__builtin_add_overflow(*out, fraction - borrows * per_second, out) &&
                (type->kind == AVRO_LONG || *out == (int32_t)*out);
    return json_input_expect(&e->in, fits, "a time within the range of its type");
}

static bool encode_integer(struct encoder *e, const struct avro_type *type, const json_t *value)
{
    static const int64_t exact = INT64_C(1) << 53;
    const char *digits = json_input_digits(&e->in, value);
    /* A default that is not a plain integer has passed through a double. */
    bool may_be_rounded = e->in_default && strspn(digits, "-0123456789") < strcspn(digits, ",]}");
    int64_t number = 0;
    struct err_text cause;
    bool is_text = type->logical != AVRO_PLAIN && json_input_text(value) != NULL;
    bool valid = is_text ? read_time(e, type, json_string_value(value), &number)
                         : json_input_integer(&e->in, digits, type->kind == AVRO_INT ? 32 : 64,
                                              true, &number);
    /* A far year is no mistake if it is spelled out, or if the schema has it as its default. */
    bool is_deliberate = is_text || (e->in_default && type->logical != AVRO_TIME);
    if (valid && e->validates && !is_deliberate &&
        !avro_logical_check_integer(type, number, &cause)) {
        return refuse_invalid(e, &cause);
    }
    wire_put_varint(e->out, number);
    return valid &&
           json_input_expect(&e->in, !may_be_rounded || (number > -exact && number < exact),
                             "at most 53 bits");
}

static bool encode_real(struct encoder *e, bool single, const json_t *value)
{
    union {
        double f64;
        float f32;
        uint64_t u64;
        uint32_t u32;
    } number;
    bool valid = json_input_real(&e->in, value, single, &number.f64);
    if (single) {
        number.f32 = (float)number.f64;
        wire_put_i32(e->out, (int32_t)__builtin_bswap32(number.u32));
    } else {
        wire_put_i64(e->out, (int64_t)__builtin_bswap64(number.u64));
    }
    return valid;
}

static bool read_decimal(struct encoder *e, const struct avro_type *type, const json_t *value,
                         struct wire_out *out)
{
    bool is_big = type->logical == AVRO_BIG_DECIMAL;
    int32_t scale = is_big ? JSON_INPUT_ANY_SCALE : type->scale;
    struct wire_bytes unscaled;
    struct json_input quiet = {.arena = e->in.arena, .text = e->in.text};
    /* Too many digits can still be encoded, so they are left to the validation. */
    if (!json_input_decimal(&e->in, value, is_big ? INT32_MAX : type->precision, &scale,
                            &unscaled) &&
        (is_big || !json_input_decimal(&quiet, value, INT32_MAX, &scale, &unscaled) ||
         (type->kind == AVRO_FIXED && unscaled.size > type->count))) {
        return false;
    }
    if (is_big) {
        put_sized(out, unscaled);
        wire_put_varint(out, scale);
        return true;
    }
    size_t padding = (size_t)MAX(MIN(type->count, MAX_BYTES) - unscaled.size, 0);
    memset(bytes_extend(&out->bytes, padding), unscaled.data[0] >= 0x80 ? 0xff : 0, padding);
    wire_put_raw(out, unscaled.data, (size_t)unscaled.size);
    return true;
}

static bool read_duration(struct encoder *e, const json_t *value, struct wire_out *out)
{
    static const char *const units[] = {"months", "days", "milliseconds"};
    bool valid = json_object_size(value) == ARRAY_LENGTH(units);
    for (size_t i = 0; valid && i < ARRAY_LENGTH(units); i++) {
        int64_t count = 0;
        valid = json_input_integer(
            &e->in, json_input_digits(&e->in, json_object_get(value, units[i])), 32, false, &count);
        wire_put_i32(out, (int32_t)__builtin_bswap32((uint32_t)count));
    }
    return json_input_expect(&e->in, valid, "the counts \"months\", \"days\" and \"milliseconds\"");
}

/* A default has one character for each byte. */
static bool read_default_bytes(struct encoder *e, const json_t *value, struct wire_out *out)
{
    uint32_t code = 0;
    for (size_t at = 0, size = json_string_length(value); at < size && code <= UINT8_MAX;) {
        at += utf8_next(UTF8_STANDARD, json_string_value(value) + at, size - at, &code);
        wire_put_i8(out, (int8_t)code);
    }
    return json_input_expect(&e->in, json_is_string(value) && code <= UINT8_MAX, "bytes");
}

static bool read_binary(struct encoder *e, const struct avro_type *type, const json_t *value,
                        struct wire_out *out)
{
    const char *text = json_input_text(value);
    struct wire_bytes data;
    if (e->in_default) {
        return read_default_bytes(e, value, out);
    }
    if (type->logical != AVRO_PLAIN && (text == NULL || !starts_with(text, "0x"))) {
        if (type->logical != AVRO_UUID) {
            return type->logical == AVRO_DURATION ? read_duration(e, value, out)
                                                  : read_decimal(e, type, value, out);
        }
        if (text == NULL || !avro_logical_is_uuid(message_text_bytes(text))) {
            return json_input_expect(&e->in, false, AVRO_UUID_EXAMPLE);
        }
        text = arena_printf(e->in.arena, "0x%.8s%.4s%.4s%.4s%s", text, text + 9, text + 14,
                            text + 19, text + 24);
    }
    if (!json_input_hex(&e->in, text, &data)) {
        return false;
    }
    wire_put_raw(out, data.data, (size_t)data.size);
    return true;
}

static bool encode_binary(struct encoder *e, const struct avro_type *type, const json_t *value)
{
    LOCAL_WIRE_OUT(data);
    if (!read_binary(e, type, value, &data)) {
        return false;
    }
    if (type->kind == AVRO_FIXED && data.bytes.size != (size_t)type->count) {
        return ERR_FAIL(e->in.error, false, "expected %d bytes", (int)type->count);
    }
    /* See decode_top_level_bytes() in avro_json.c. */
    bool is_unframed = type->kind == AVRO_BYTES && e->depth == 1 &&
                       (type->logical != AVRO_BIG_DECIMAL || json_is_string(value));
    struct wire_bytes content = bytes_view(&data.bytes);
    struct err_text cause;
    if (e->validates && !avro_logical_check_bytes(type, content, &cause) &&
        !(is_unframed && json_is_string(value) && avro_json_remove_length(&content) &&
          avro_logical_check_bytes(type, content, NULL))) {
        return refuse_invalid(e, &cause);
    }
    if (type->kind == AVRO_BYTES && !is_unframed) {
        wire_put_varint(e->out, (int64_t)data.bytes.size);
    }
    wire_put_raw(e->out, data.bytes.data, data.bytes.size);
    return true;
}

static int find_name(const struct avro_type *type, const char *name)
{
    return FIND_INDEX(i, type->count, str_equal(type->names[i], name));
}

static bool encode_text(struct encoder *e, const struct avro_type *type, const json_t *value)
{
    struct wire_bytes text;
    if (!json_input_string(&e->in, value, &text)) {
        return false;
    }
    if (type->kind == AVRO_STRING) {
        struct err_text cause;
        put_sized(e->out, text);
        return !e->validates || avro_logical_check_bytes(type, text, &cause) ||
               refuse_invalid(e, &cause);
    }
    if (!json_input_expect(&e->in, json_input_text(value) != NULL, "a symbol")) {
        return false;
    }
    int index = find_name(type, json_string_value(value));
    wire_put_varint(e->out, index);
    return index >= 0 || ERR_FAIL(e->in.error, false, "%.80s has no symbol \"%.80s\"", type->name,
                                  json_string_value(value));
}

static bool encode_collection(struct encoder *e, const struct avro_type *type, json_t *value)
{
    size_t count = json_array_size(value) + json_object_size(value);
    if (count > 0) {
        wire_put_varint(e->out, (int64_t)count);
    }
    JSON_FOR_EACH(item, value) {
        if (!encode(e, type->children[0], item)) {
            err_wrap(e->in.error, "item %zu", item_index + 1);
            return false;
        }
    }
    JSON_FOR_EACH_KEY(key, value) {
        put_sized(e->out, message_text_bytes(key));
        if (!encode(e, type->children[0], json_object_get(value, key))) {
            err_wrap(e->in.error, "key %.80s", key);
            return false;
        }
    }
    wire_put_varint(e->out, 0);
    return true;
}

static bool encode_default(struct encoder *e, const struct avro_type *type, const char *text)
{
    if (text == NULL) {
        return ERR_FAIL(e->in.error, false, "it is missing, and has no default");
    }
    struct encoder inner = *e;
    inner.in_default = true;
    json_auto_t *value = json_input_parse(&inner.in, message_text_bytes(text));
    bool valid = value != NULL && encode(&inner, type, value);
    e->limit = inner.limit;
    err_wrap(valid ? NULL : e->in.error, "it is missing, and its default cannot be used");
    return valid;
}

/* Searching the record's fields for each key would take seconds for 40,000 fields. */
static bool has_only_known_fields(struct encoder *e, const struct avro_type *type, json_t *value)
{
    size_t known =
        ARRAY_SUM(size_t, name, type->names, type->count, json_object_get(value, *name) != NULL);
    if (known >= json_object_size(value)) {
        return true;
    }
    json_auto_t *unknown = json_copy(value);
    FOR_EACH(name, type->names, type->count) {
        json_object_del(unknown, *name);
    }
    return ERR_FAIL(e->in.error, false, "%.80s has no field \"%.80s\"", type->name,
                    json_object_iter_key(json_object_iter(unknown)));
}

static bool encode_record(struct encoder *e, const struct avro_type *type, json_t *value)
{
    if (!has_only_known_fields(e, type, value)) {
        return false;
    }
    for (int32_t i = 0; i < type->count; i++) {
        json_t *member = json_object_get(value, type->names[i]);
        if (member != NULL ? !encode(e, type->children[i], member)
                           : !encode_default(e, type->children[i], type->defaults[i])) {
            err_wrap(e->in.error, "field %.80s", type->names[i]);
            return false;
        }
    }
    return true;
}

static bool encode_branch(struct encoder *e, const struct avro_type *type, int32_t index,
                          json_t *value)
{
    wire_put_varint(e->out, index);
    return encode(e, type->children[index], value);
}

/* Returns the branch that {"BRANCH": VALUE} names, or -1 if `value` does not have that form. */
static int32_t find_named_branch(const struct avro_type *type, const json_t *value, int32_t first)
{
    for (int32_t i = first; i < type->count && json_object_size(value) == 1; i++) {
        const struct avro_type *branch = type->children[i];
        const json_t *inner = json_object_get(value, branch->name);
        /* For an optional map of numbers, {"map": 1} can only be the map itself. */
        bool is_content = !avro_schema_is_choice(type) && !json_is_object(inner) &&
                          (branch->kind == AVRO_MAP || branch->kind == AVRO_RECORD);
        if (inner != NULL && branch->kind != AVRO_NULL && !is_content) {
            return i;
        }
    }
    return -1;
}

/* No other branch is tried after a failure. With the branches uuid and map of strings,
 * {"string": "order-1"} must be refused as a UUID, and must not become a map. */
static bool encode_named_branch(struct encoder *e, const struct avro_type *type, int32_t index,
                                json_t *value)
{
    const char *name = type->children[index]->name;
    if (find_named_branch(type, value, index + 1) >= 0) {
        e->is_ambiguous = true;
        return ERR_FAIL(e->in.error, false, "the union has several branches named %.80s", name);
    }
    bool valid = encode_branch(e, type, index, json_object_get(value, name));
    err_wrap(valid ? NULL : e->in.error, "branch %.80s", name);
    return valid;
}

static void add_name(struct bytes *list, const char *name)
{
    enum { MAX_LIST_BYTES = 160 };
    if (list->size < MAX_LIST_BYTES) {
        bytes_printf(list, "%s%.80s", list->size > 0 ? ", " : "", name);
        bytes_printf(list, "%s", list->size >= MAX_LIST_BYTES ? ", ..." : "");
    }
}

/* Encodes a value that names no branch, and returns the only branch that it fits, or -1. A default
 * belongs to the first that it fits. No error favours a branch, since it may be the wrong one. */
static int32_t infer_branch(struct encoder *e, const struct avro_type *type, json_t *value)
{
    LOCAL_BYTES(all);
    LOCAL_BYTES(fitting);
    int32_t chosen = -1;
    int count = 0;
    for (int32_t i = 0; i < type->count && !(e->in_default && count > 0); i++) {
        size_t start = e->out->bytes.size;
        bool fits = encode_branch(e, type, i, value);
        if (e->is_ambiguous || e->limit.is_reached) {
            return -1;
        }
        if (fits) {
            add_name(&fitting, type->children[i]->name);
            chosen = i;
            count++;
        } else {
            e->out->bytes.size = start;
        }
        if (type->children[i]->kind != AVRO_NULL) {
            add_name(&all, type->children[i]->name);
        }
    }
    if (count == 1) {
        return chosen;
    }
    e->is_ambiguous = count > 1;
    bytes_printf(&all, "%s", "");
    return ERR_FAIL(
        e->in.error, -1, "the value fits %s of the union; write {\"BRANCH\": VALUE} with one of %s",
        count > 1 ? "several branches" : "no branch", (char *)(count > 1 ? fitting : all).data);
}

static bool encode_union(struct encoder *e, const struct avro_type *type, json_t *value)
{
    int32_t index = e->in_default ? -1 : find_named_branch(type, value, 0);
    if (index >= 0) {
        return encode_named_branch(e, type, index, value);
    }
    if (type->count == 0) {
        return ERR_FAIL(e->in.error, false, "the union has no branches");
    }
    if (type->count == type->null_count + 1 && !json_is_null(value)) {
        return encode_branch(
            e, type, FIND_INDEX(i, type->count, type->children[i]->kind != AVRO_NULL), value);
    }
    /* Validity must not select the branch. Otherwise a mistyped UUID in a Paid could make it a
     * Cancelled, whose id is any string. */
    size_t start = e->out->bytes.size;
    bool validates = e->validates;
    e->validates = false;
    index = infer_branch(e, type, value);
    e->validates = validates;
    if (index < 0 || !validates) {
        return index >= 0;
    }
    e->out->bytes.size = start;
    return encode_branch(e, type, index, value);
}

static bool encode_kind(struct encoder *e, const struct avro_type *type, json_t *value)
{
    switch (type->kind) {
    case AVRO_NULL:
        return json_input_expect(&e->in, json_is_null(value), "null");
    case AVRO_BOOLEAN:
        wire_put_i8(e->out, json_is_true(value));
        return json_input_expect(&e->in, json_is_boolean(value), "true or false");
    case AVRO_INT:
    case AVRO_LONG:
        return encode_integer(e, type, value);
    case AVRO_FLOAT:
    case AVRO_DOUBLE:
        return encode_real(e, type->kind == AVRO_FLOAT, value);
    case AVRO_BYTES:
    case AVRO_FIXED:
        return encode_binary(e, type, value);
    case AVRO_STRING:
    case AVRO_ENUM:
        return encode_text(e, type, value);
    case AVRO_ARRAY:
        return json_input_expect(&e->in, json_is_array(value), "an array") &&
               encode_collection(e, type, value);
    case AVRO_MAP:
        return json_input_expect(&e->in, json_is_object(value), "an object") &&
               encode_collection(e, type, value);
    case AVRO_RECORD:
        return json_input_expect(&e->in, json_is_object(value), "an object") &&
               encode_record(e, type, value);
    default:
        return encode_union(e, type, value);
    }
}

static bool encode(struct encoder *e, const struct avro_type *type, json_t *value)
{
    if (e->depth++ > AVRO_MAX_DEPTH || e->out->bytes.size + e->in.arena->used_bytes > MAX_BYTES) {
        e->limit.is_reached = true;
    }
    bool valid = cpu_limit_allows(&e->limit) && encode_kind(e, type, value);
    e->depth--;
    return valid;
}

bool avro_encoder_append(const struct avro_schema *schema, struct wire_bytes json, bool validates,
                         struct wire_out *out, struct err_text *error)
{
    LOCAL_ARENA(arena);
    struct encoder e = {
        .in = {.arena = &arena, .error = error}, .out = out, .validates = validates};
    err_set(error, "%s", "");
    json_auto_t *value = json_input_parse(&e.in, json);
    bool valid = value != NULL && encode(&e, schema->root, value);
    return !e.limit.is_reached
               ? valid
               : ERR_FAIL(error, false,
                          "the value or the schema is too complex or is nested too deeply");
}
