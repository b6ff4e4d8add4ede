#include "console/features/records/commands/record_input.h"

#include <jansson.h>

#include "console/base/clock.h"
#include "console/base/json_document.h"
#include "console/base/json_strings.h"
#include "console/base/text_format.h"
#include "console/core/text/command.h"

#define HEADER_FIELDS "key key_hex value value_hex"
#define RECORD_FIELDS                                                                              \
    HEADER_FIELDS                                                                                  \
    " topic partition offset timestamp_ms compression transaction marker value_bytes headers"      \
    " key_decoded key_approximate key_original_hex key_type key_prefix_hex"                        \
    " key_schema key_schema_id key_schema_guid"                                                    \
    " value_decoded value_approximate value_original_hex value_type value_prefix_hex"              \
    " value_schema value_schema_id value_schema_guid"

/* Returns NULL if the field is absent or null. */
static json_t *get_field(const json_t *object, const char *name)
{
    json_t *value = json_object_get(object, name);
    return json_is_null(value) ? NULL : value;
}

static bool check_fields(json_t *object, const char *known, struct err_text *error)
{
    JSON_FOR_EACH_KEY(name, object) {
        if (!command_list_contains(known, name)) {
            return ERR_FAIL(error, false, "unknown field \"%.80s\"", name);
        }
    }
    err_set(error, "expected an object with the field \"value\", which may be null");
    return json_object_get(object, "value") != NULL || get_field(object, "value_hex") != NULL;
}

static bool parse_bytes(const json_t *object, const char *name, struct arena *arena,
                        struct wire_bytes *out, struct err_text *error)
{
    const json_t *text = get_field(object, name);
    const json_t *hex = get_field(object, TEXT_FORMAT("%s_hex", name));
    const char *data = json_string_value(hex != NULL ? hex : text);
    size_t size = json_string_length(hex != NULL ? hex : text);
    if (text == NULL && hex == NULL) {
        *out = message_text_bytes(NULL);
    } else if (data == NULL || (text != NULL && hex != NULL)) {
        return ERR_FAIL(error, false, "expected a string in either \"%s\" or \"%s_hex\"", name,
                        name);
    } else if (hex == NULL) {
        *out = (struct wire_bytes){arena_dup(arena, data, size + 1), (int32_t)size};
    } else {
        *out = bytes_parse_hex(arena, data);
        if (out->size < 0 || strlen(data) != size) {
            return ERR_FAIL(error, false, "\"%s_hex\" must consist of pairs of hexadecimal digits",
                            name);
        }
    }
    return true;
}

static bool parse_field(const json_t *object, const char *name, struct arena *arena,
                        struct message_field *field, const char **schema, struct err_text *error)
{
    const json_t *own_schema = get_field(object, TEXT_FORMAT("%s_schema", name));
    const json_t *id = get_field(object, TEXT_FORMAT("%s_schema_id", name));
    struct wire_bytes prefix;
    struct wire_bytes original;
    if (own_schema != NULL && json_string_length(own_schema) == 0) {
        return ERR_FAIL(error, false, "\"%s_schema\" must be a string, such as \"latest\", or null",
                        name);
    }
    *schema = own_schema != NULL ? arena_strdup(arena, json_string_value(own_schema)) : *schema;
    if (!parse_bytes(object, name, arena, &field->raw, error) ||
        !parse_bytes(object, TEXT_FORMAT("%s_prefix", name), arena, &prefix, error) ||
        !parse_bytes(object, TEXT_FORMAT("%s_original", name), arena, &original, error)) {
        return false;
    }
    field->is_approximate = json_is_true(get_field(object, TEXT_FORMAT("%s_approximate", name)));
    bool is_decoded = prefix.size >= 0 || id != NULL ||
                      get_field(object, TEXT_FORMAT("%s_decoded", name)) != NULL ||
                      get_field(object, TEXT_FORMAT("%s_schema_guid", name)) != NULL;
    if (!is_decoded || *schema != NULL || field->raw.size < 0) {
        return true;
    }
    if (prefix.size < 0 || field->raw.size == 0) {
        return ERR_FAIL(error, false,
                        "a decoded %s needs JSON text, and \"%s_prefix_hex\" or --%s-schema", name,
                        name, name);
    }
    field->decoded = field->raw;
    bool has_original = field->is_approximate && original.size > prefix.size &&
                        memcmp(original.data, prefix.data, (size_t)prefix.size) == 0;
    field->raw = has_original ? original : prefix;
    field->prefix_size = prefix.size;
    field->schema_id = (int32_t)json_integer_value(id);
    const char *type = JSON_TEXT(object, TEXT_FORMAT("%s_type", name));
    field->type = message_text_bytes(arena_strdup(arena, text_or(type, "")));
    return true;
}

static bool parse_headers(const json_t *headers, struct arena *arena, struct message *m,
                          struct err_text *error)
{
    m->header_count = (int32_t)json_array_size(headers);
    m->headers = arena_array(arena, json_array_size(headers) + 1, sizeof *m->headers);
    for (int32_t i = 0; i < m->header_count; i++) {
        json_t *header = json_array_get(headers, (size_t)i);
        struct wire_bytes name;
        if (!check_fields(header, HEADER_FIELDS, error) ||
            !parse_bytes(header, "key", arena, &name, error) ||
            !parse_bytes(header, "value", arena, &m->headers[i].value, error)) {
            err_wrap(error, "header %d", (int)i + 1);
            return false;
        }
        if (name.size < 0) {
            return ERR_FAIL(error, false, "header %d has no key", (int)i + 1);
        }
        m->headers[i].key = (struct wire_str){(const char *)name.data, name.size};
    }
    err_set(error, "\"headers\" must be an array");
    return headers == NULL || json_is_array(headers);
}

static bool is_absent_or_count(const json_t *value, int64_t max)
{
    return value == NULL || (json_is_integer(value) && json_integer_value(value) >= 0 &&
                             json_integer_value(value) <= max);
}

static bool parse_record(json_t *object, struct arena *arena, struct message *m,
                         const char *schemas[MESSAGE_PART_COUNT], struct err_text *error)
{
    const json_t *partition = get_field(object, "partition");
    const json_t *timestamp = get_field(object, "timestamp_ms");
    const json_t *transaction = get_field(object, "transaction");
    const json_t *codec = get_field(object, "compression");
    *m = (struct message){
        .partition = partition == NULL ? ANY_PARTITION : (int32_t)json_integer_value(partition),
        .timestamp_ms = timestamp != NULL ? json_integer_value(timestamp)
                        : json_object_get(object, "timestamp_ms") != NULL ? -1
                                                                          : clock_ms(),
        .codec = BATCH_ZSTD};
    while (m->codec != BATCH_NONE && !str_equal(json_string_value(codec), message_codec_name(m))) {
        m->codec--;
    }
    if (!is_absent_or_count(partition, INT32_MAX) || !is_absent_or_count(timestamp, INT64_MAX)) {
        err_set(error, "\"partition\" and \"timestamp_ms\" must be non-negative integers or null");
    } else if (codec != NULL && m->codec == BATCH_NONE) {
        err_set(error, "\"compression\" must be gzip, snappy, lz4, zstd or null");
    } else if (transaction != NULL && !str_equal(json_string_value(transaction), "committed")) {
        err_set(error, "the record's transaction was not committed; use topic consume --committed");
    } else {
        return check_fields(object, RECORD_FIELDS, error) &&
               parse_field(object, "key", arena, &m->key, &schemas[MESSAGE_KEY], error) &&
               parse_field(object, "value", arena, &m->value, &schemas[MESSAGE_VALUE], error) &&
               parse_headers(get_field(object, "headers"), arena, m, error);
    }
    return false;
}

enum err record_input_parse(struct wire_bytes text, struct arena *arena, struct message *out,
                            const char *schemas[MESSAGE_PART_COUNT], struct err_text *error)
{
    if (!json_document_check_size(text.data, (size_t)text.size, error)) {
        return ERR_INVALID;
    }
    json_error_t syntax;
    json_t *object = json_loadb((const char *)text.data, (size_t)text.size,
                                JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES, &syntax);
    if (object == NULL) {
        return ERR_FAIL(error, ERR_INVALID, "expected one JSON object for each record: %s",
                        syntax.text);
    }
    enum err e = !json_is_string(get_field(object, "marker"))
                     ? (parse_record(object, arena, out, schemas, error) ? ERR_NONE : ERR_INVALID)
                     : ERR_NOT_FOUND;
    json_decref(object);
    return e;
}

const char *record_input_temporary_directory(void)
{
    const char *directory = getenv("TMPDIR");
    return directory != NULL && directory[0] != '\0' ? directory : "/tmp";
}
