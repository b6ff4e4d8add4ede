#include "console/features/records/formats/protobuf_encoder.h"

#include <math.h>

#include "common/base/base64.h"
#include "console/features/records/formats/json_input.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/formats/protobuf_json.h"
#include "console/features/records/formats/schema_format.h"

#define DIGITS "0123456789"

enum { MAX_DEPTH = 100, NANO_DIGITS = 9 };

struct encoder {
    struct json_input in;
    const struct protobuf_pool *pool;
    bool skips_validation;
    int depth;
};

static bool read_message(struct encoder *e, const struct protobuf_type *type, json_t *json,
                         struct wire_bytes *out);

static const struct protobuf_field *find_field(struct encoder *e, const struct protobuf_type *type,
                                               const char *name)
{
    const struct protobuf_field *found =
        ARRAY_FIND(field, type->fields, type->field_count,
                   !field->is_name_taken && str_equal(field->name, name));
    if (found == NULL) {
        found =
            ARRAY_FIND(field, type->fields, type->field_count, str_equal(field->json_name, name));
    }
    if (found == NULL && str_equal(name, "@unknown")) {
        return ERR_FAIL(
            e->in.error, NULL,
            "the record has fields that %.80s does not declare; remove \"@unknown\" to drop them",
            type->name);
    }
    err_set(found == NULL ? e->in.error : NULL, "%.80s has no %s \"%.80s\"", type->name,
            type->is_enum ? "value" : "field", name);
    return found;
}

/* Returns the text of a number, which may be in quotes, or "" for another value. */
static const char *find_digits(struct encoder *e, const json_t *json)
{
    const char *text = json_input_text(json);
    if (text == NULL) {
        return json_input_digits(&e->in, json);
    }
    char *end = NULL;
    (void)strtod(text, &end);
    return *end == '\0' && isdigit((uint8_t)text[text[0] == '-']) &&
                   text[strspn(text, DIGITS "+-.eE")] == '\0'
               ? text
               : "";
}

static bool read_real(struct encoder *e, const json_t *json, bool single, double *out)
{
    const char *digits = find_digits(e, json);
    *out = single ? (double)strtof(digits, NULL) : strtod(digits, NULL);
    return (digits[0] != '\0' && isfinite(*out)) || json_input_real(&e->in, json, single, out);
}

/* Accepts the standard and the URL-safe alphabet, with or without padding. */
static bool read_base64(struct encoder *e, const json_t *json, struct wire_bytes *out)
{
    static const char alphabets[] =
        "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz" DIGITS "+/-_";
    const char *text = json_input_text(json);
    size_t size = text != NULL ? strspn(text, alphabets) : 0;
    const char *padding = &"==="[(size + 3) % 4];
    if (!json_input_expect(&e->in,
                           text != NULL && size % 4 != 1 &&
                               (text[size] == '\0' || str_equal(text + size, padding)),
                           "bytes in base64, such as \"HwA=\"")) {
        return false;
    }
    char *padded = arena_printf(e->in.arena, "%.*s%s", (int)size, text, padding);
    for (char *at = padded; *at != '\0'; at++) {
        *at = *at == '-' ? '+' : *at == '_' ? '/' : *at;
    }
    uint8_t *data = arena_alloc(e->in.arena, size + 3);
    struct slice encoded = {.data = (const uint8_t *)padded, .size = strlen(padded)};
    *out = (struct wire_bytes){data, (int32_t)base64_decode(encoded, data, size)};
    return true;
}

static bool holds_null(const struct protobuf_field *field)
{
    return field->type != NULL && (str_equal(field->type->name, "google.protobuf.NullValue") ||
                                   str_equal(field->type->name, "google.protobuf.Value"));
}

static bool read_integer(struct encoder *e, enum protobuf_kind kind, const json_t *json,
                         struct protobuf_value *out)
{
    const char *name = protobuf_kind_name(kind);
    bool valid = json_input_integer(
        &e->in, find_digits(e, json), strstr(name, "64") != NULL ? 64 : 32,
        !starts_with(name, "uint") && !starts_with(name, "fixed"), &out->integer);
    out->natural = (uint64_t)out->integer;
    return valid;
}

static bool read_value(struct encoder *e, const struct protobuf_field *field, json_t *json,
                       struct protobuf_value *out)
{
    switch (field->kind) {
    case PROTOBUF_DOUBLE:
    case PROTOBUF_FLOAT:
        return read_real(e, json, field->kind == PROTOBUF_FLOAT, &out->real);
    case PROTOBUF_BOOL:
        out->integer = json_is_true(json);
        return json_input_expect(&e->in, json_is_boolean(json), "true or false");
    case PROTOBUF_STRING:
        return json_input_string(&e->in, json, &out->bytes);
    case PROTOBUF_BYTES:
        return read_base64(e, json, &out->bytes);
    case PROTOBUF_GROUP:
    case PROTOBUF_MESSAGE:
        return read_message(e, field->type, json, &out->bytes);
    case PROTOBUF_ENUM:
        if (json_input_text(json) != NULL && find_digits(e, json)[0] == '\0') {
            const struct protobuf_field *symbol =
                find_field(e, field->type, json_string_value(json));
            out->integer = symbol != NULL ? symbol->number : 0;
            return symbol != NULL;
        }
        return (json_is_null(json) && holds_null(field)) || read_integer(e, field->kind, json, out);
    default:
        return read_integer(e, field->kind, json, out);
    }
}

/* Omits a zero as generated code does, so that equal keys have equal bytes. */
static void put_single(const struct protobuf_field *field, struct protobuf_value value,
                       struct bytes *out)
{
    if (field->has_presence || value.integer != 0 || value.bytes.size > 0 || value.real != 0 ||
        signbit(value.real)) {
        protobuf_field_append(field, &value, 1, out);
    }
}

static bool put_map(struct encoder *e, const struct protobuf_field *field, json_t *json,
                    struct bytes *out)
{
    const struct protobuf_field *parts = field->type->fields;
    JSON_FOR_EACH_KEY(name, json) {
        LOCAL_BYTES(entry);
        struct protobuf_value values[2] = {0};
        json_auto_t *key = parts[0].kind == PROTOBUF_BOOL ? json_loads(name, JSON_DECODE_ANY, NULL)
                                                          : json_string(name);
        if (!read_value(e, &parts[0], key, &values[0]) ||
            !read_value(e, &parts[1], json_object_get(json, name), &values[1])) {
            err_wrap(e->in.error, "key %.80s", name);
            return false;
        }
        protobuf_field_append(&parts[0], &values[0], 1, &entry);
        protobuf_field_append(&parts[1], &values[1], 1, &entry);
        put_single(field, (struct protobuf_value){.bytes = bytes_view(&entry)}, out);
    }
    return json_input_expect(&e->in, json_is_object(json), "an object");
}

static bool put_field(struct encoder *e, const struct protobuf_field *field, json_t *json,
                      struct bytes *out)
{
    if (!field->is_repeated) {
        struct protobuf_value value = {0};
        if (!read_value(e, field, json, &value)) {
            return false;
        }
        put_single(field, value, out);
        return true;
    }
    if (field->type != NULL && field->type->is_map_entry) {
        return put_map(e, field, json, out);
    }
    struct protobuf_value *values = arena_array(e->in.arena, json_array_size(json), sizeof *values);
    JSON_FOR_EACH(item, json) {
        if (!read_value(e, field, item, &values[item_index])) {
            err_wrap(e->in.error, "item %zu", item_index + 1);
            return false;
        }
    }
    protobuf_field_append(field, values, json_array_size(json), out);
    return json_input_expect(&e->in, json_is_array(json), "an array");
}

static bool put_members(struct encoder *e, const struct protobuf_type *type, json_t *json,
                        struct bytes *out)
{
    AUTO_FREE const char **chosen = mem_zalloc((type->oneof_count + 1) * sizeof *chosen);
    AUTO_FREE json_t **members = mem_zalloc((type->field_count + 1) * sizeof(json_t *));
    JSON_FOR_EACH_KEY(name, json) {
        const struct protobuf_field *field = find_field(e, type, name);
        if (field == NULL) {
            return false;
        }
        if (members[field - type->fields] != NULL) {
            return ERR_FAIL(e->in.error, false, "%.80s and %.80s name the same field; remove one",
                            field->name, field->json_name);
        }
        members[field - type->fields] = json_object_get(json, name);
    }
    FOR_EACH(field, type->fields, type->field_count) {
        json_t *member = members[field - type->fields];
        if (member == NULL ||
            (json_is_null(member) && (field->is_repeated || !holds_null(field)))) {
            if (field->is_required) {
                return ERR_FAIL(e->in.error, false, "the required field %.80s is missing",
                                field->name);
            }
            continue;
        }
        if (field->oneof > 0 && chosen[field->oneof] != NULL) {
            return ERR_FAIL(e->in.error, false,
                            "the fields %.80s and %.80s are in the same oneof; remove one",
                            chosen[field->oneof], field->name);
        }
        chosen[field->oneof] = field->name;
        if (!put_field(e, field, member, out)) {
            err_wrap(e->in.error, "field %.80s", field->name);
            return false;
        }
    }
    return json_input_expect(&e->in, json_is_object(json), "an object");
}

static bool read_duration(struct encoder *e, const char *text, int64_t *seconds, int64_t *nanos)
{
    char *rest;
    errno = 0;
    *seconds = strtoll(text, &rest, 10);
    bool valid = isdigit((uint8_t)text[text[0] == '-']) && errno == 0 &&
                 str_equal(json_input_fraction(rest, NANO_DIGITS, nanos), "s");
    *nanos = text[0] == '-' ? -*nanos : *nanos;
    return json_input_expect(&e->in, valid, "a duration such as \"1.5s\"");
}

/* Checks the bytes of a Timestamp or a Duration, which may come from text or from an object. */
static bool check_time(struct encoder *e, const struct protobuf_type *type,
                       const struct bytes *data)
{
    enum protobuf_json_form form = protobuf_json_form_of(type);
    if (e->skips_validation || data->size == 0 ||
        (form != PROTOBUF_JSON_TIMESTAMP && form != PROTOBUF_JSON_DURATION)) {
        return true;
    }
    struct protobuf_memory memory = {.max_bytes = 1 << 20};
    struct protobuf_message m;
    bool valid =
        protobuf_message_parse(type, bytes_view(data), &memory, &m) &&
        protobuf_json_is_valid_time(form, protobuf_message_get(&m, &type->fields[0], 0).integer,
                                    protobuf_message_get(&m, &type->fields[1], 0).integer);
    arena_free(&memory.arena);
    return valid ||
           ERR_FAIL(e->in.error, false, "%s; " SCHEMA_SKIP_VALIDATION_HINT,
                    form == PROTOBUF_JSON_TIMESTAMP
                        ? "a Timestamp must lie in the years 1 to 9999, with 0 to 999999999 nanos"
                        : "a Duration must be within 10,000 years, with less than a second in "
                          "nanos of the same sign");
}

/* Reads text such as "user.displayName,photo". */
static bool put_field_mask(struct encoder *e, const struct protobuf_field *paths, const char *text,
                           struct bytes *out)
{
    if (!json_input_expect(&e->in,
                           strchr(text, '_') == NULL && strstr(text, ",,") == NULL &&
                               text[0] != ',' && !ends_with(text, ","),
                           "paths in lowerCamelCase, such as \"user.displayName,photo\"")) {
        return false;
    }
    for (; *text != '\0'; text += *text == ',') {
        LOCAL_BYTES(path);
        for (; *text != '\0' && *text != ','; text++) {
            bool is_word = *text >= 'A' && *text <= 'Z';
            bytes_printf(&path, "%s%c", is_word ? "_" : "",
                         is_word ? tolower((uint8_t)*text) : *text);
        }
        put_single(paths, (struct protobuf_value){.bytes = bytes_view(&path)}, out);
    }
    return true;
}

static bool read_any(struct encoder *e, json_t *json, const char *url, struct wire_bytes *out)
{
    const char *slash = strrchr(url, '/');
    const struct protobuf_type *type =
        slash == NULL ? NULL : protobuf_pool_find(e->pool, message_text_bytes(slash + 1));
    if (type == NULL) {
        return ERR_FAIL(e->in.error, false,
                        "the schema lacks the type %.200s; give \"type_url\" and \"value\" instead",
                        url);
    }
    json_auto_t *members = json_copy(json);
    json_object_del(members, "@type");
    json_t *value = json_object_get(members, "value");
    /* Protobuf's libraries disagree on whether an Empty has a "value". */
    if (protobuf_json_form_of(type) == PROTOBUF_JSON_OBJECT &&
        (value == NULL || !str_equal(type->name, "google.protobuf.Empty"))) {
        return read_message(e, type, members, out);
    }
    return json_input_expect(&e->in, value != NULL && json_object_size(members) == 1,
                             "\"@type\" and \"value\"") &&
           read_message(e, type, value, out);
}

static bool put_message(struct encoder *e, const struct protobuf_type *type, json_t *json,
                        struct bytes *out)
{
    /* The positions of the fields of google.protobuf.Value. */
    static const int choices[] = {
        [JSON_NULL] = 0,  [JSON_INTEGER] = 1, [JSON_STRING] = 2, [JSON_TRUE] = 3,
        [JSON_FALSE] = 3, [JSON_OBJECT] = 4,  [JSON_ARRAY] = 5};
    enum protobuf_json_form form = protobuf_json_form_of(type);
    const char *text = json_input_text(json);
    const char *url = json_input_text(json_object_get(json, "@type"));
    struct protobuf_value values[3] = {0};
    bool valid;
    if (form == PROTOBUF_JSON_ONLY_FIELD || form == PROTOBUF_JSON_CHOSEN_FIELD) {
        int position = form == PROTOBUF_JSON_ONLY_FIELD ? 0 : choices[json_typeof(json)];
        return put_field(e, &type->fields[position], json, out);
    }
    if (form == PROTOBUF_JSON_FIELD_MASK && text != NULL) {
        return put_field_mask(e, type->fields, text, out);
    }
    if (form == PROTOBUF_JSON_TIMESTAMP && text != NULL) {
        valid = json_input_time(&e->in, text, AVRO_TIMESTAMP, NANO_DIGITS, &values[0].integer,
                                &values[1].integer);
    } else if (form == PROTOBUF_JSON_DURATION && text != NULL) {
        valid = read_duration(e, text, &values[0].integer, &values[1].integer);
    } else if (form == PROTOBUF_JSON_DECIMAL && !json_is_object(json)) {
        int32_t scale = JSON_INPUT_ANY_SCALE;
        valid = json_input_decimal(&e->in, json, INT32_MAX, &scale, &values[0].bytes);
        values[2].integer = scale;
    } else if (form == PROTOBUF_JSON_ANY && url != NULL) {
        values[0].bytes = message_text_bytes(url);
        valid = read_any(e, json, url, &values[1].bytes);
    } else {
        return put_members(e, type, json, out);
    }
    for (size_t i = 0; valid && i < type->field_count; i++) {
        put_single(&type->fields[i], values[i], out);
    }
    return valid;
}

static bool read_message(struct encoder *e, const struct protobuf_type *type, json_t *json,
                         struct wire_bytes *out)
{
    LOCAL_BYTES(data);
    bool valid = json_input_expect(&e->in, ++e->depth <= MAX_DEPTH, "fewer nested messages") &&
                 put_message(e, type, json, &data) && check_time(e, type, &data);
    e->depth--;
    *out = data.size == 0 ? message_text_bytes("")
                          : (struct wire_bytes){arena_dup(e->in.arena, data.data, data.size),
                                                (int32_t)data.size};
    return valid;
}

bool protobuf_encoder_append(const struct protobuf_pool *pool, const struct protobuf_type *type,
                             struct wire_bytes json, bool skips_validation, struct bytes *out,
                             struct err_text *error)
{
    LOCAL_ARENA(arena);
    struct encoder e = {.in = {.arena = &arena, .error = error},
                        .pool = pool,
                        .skips_validation = skips_validation};
    json_auto_t *value = json_input_parse(&e.in, json);
    struct wire_bytes message;
    if (value == NULL || !read_message(&e, type, value, &message)) {
        return false;
    }
    bytes_append(out, message.data, (size_t)message.size);
    return true;
}
