#include "console/features/records/formats/schema_format.h"

#include <jansson.h>

#include "console/features/records/formats/avro_encoder.h"
#include "console/features/records/formats/avro_json.h"
#include "console/features/records/formats/avro_schema.h"
#include "console/features/records/formats/json_text.h"
#include "console/features/records/formats/json_tree.h"
#include "console/features/records/formats/json_validator.h"
#include "console/features/records/formats/protobuf_format.h"

enum { MAX_JSON_BYTES = 16 << 20 };

static enum err compile_avro(void **state, const struct schema_source *source,
                             UNUSED int64_t now_ms, struct err_text *error)
{
    const char *texts[SCHEMA_MAX_FILES];
    for (int i = 0; i < source->file_count; i++) {
        texts[i] = source->files[i].text;
    }
    *state = avro_schema_parse(texts, source->file_count, error);
    return *state != NULL ? ERR_NONE : ERR_INVALID;
}

static enum err decode_avro(const void *state, const struct schema_data *data, struct bytes *out,
                            bool *is_approximate, struct err_text *error)
{
    *is_approximate = false;
    return avro_json_decode(state, data->payload, out, error);
}

static const char *name_avro_type(const void *state, const struct schema_data *data)
{
    return avro_json_type_name(state, data->payload);
}

static bool encode_avro(const void *state, const struct schema_data *data, struct wire_bytes json,
                        struct wire_out *out, struct err_text *error)
{
    return avro_encoder_append(state, json, !data->skips_validation, out, error);
}

static size_t avro_bytes(const void *state)
{
    return ((const struct avro_schema *)state)->arena.used_bytes;
}

static void free_avro(void *state)
{
    avro_schema_free(state);
}

/* The payload is JSON already. It is not validated against the schema: an operator must be able to
 * see the record that a consumer rejects. */
static enum err decode_json(UNUSED const void *state, const struct schema_data *data,
                            struct bytes *out, bool *is_approximate, struct err_text *error)
{
    LOCAL_ARENA(scratch);
    if (data->payload.size > MAX_JSON_BYTES) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "it is larger than %d MiB", MAX_JSON_BYTES >> 20);
    }
    out->size = 0;
    json_text_quote_non_finite(out, data->payload);
    *is_approximate = out->size != (size_t)data->payload.size;
    if (json_tree_parse(bytes_view(out), &scratch, error) == NULL) {
        err_wrap(error, "it is not valid JSON");
        return ERR_CORRUPT;
    }
    return ERR_NONE;
}

static enum err compile_json(void **state, const struct schema_source *source,
                             UNUSED int64_t now_ms, struct err_text *error)
{
    *state = json_schema_parse(source, error);
    return *state != NULL ? ERR_NONE : ERR_INVALID;
}

static const char *name_json_type(const void *state, UNUSED const struct schema_data *data)
{
    const struct json_schema *schema = state;
    return schema != NULL && !schema->exceeds_limits
               ? JSON_TEXT(schema->resources[0]->root, "title")
               : NULL;
}

static bool encode_json(const void *state, const struct schema_data *data, struct wire_bytes json,
                        struct wire_out *out, struct err_text *error)
{
    wire_put_raw(out, json.data, (size_t)json.size);
    if (data->skips_validation) {
        return json_input_check(json, error);
    }
    struct err_text cause;
    enum err e = json_validator_check(state, json, &cause);
    return e == ERR_NONE || ERR_FAIL(error, false, "%.300s%s", cause.text,
                                     e == ERR_CORRUPT ? "" : "; " SCHEMA_SKIP_VALIDATION_HINT);
}

static size_t json_bytes(const void *state)
{
    enum { TREE_BYTES_PER_TEXT_BYTE = 10 }; /* An estimate. */
    const struct json_schema *schema = state;
    return schema->arena.used_bytes + strlen(schema->input.text) * TREE_BYTES_PER_TEXT_BYTE;
}

static void free_json(void *state)
{
    json_schema_free(state);
}

static const struct schema_format avro_format = {.type = "AVRO",
                                                 .title = "Avro",
                                                 .decodes_with_schema = true,
                                                 .compile = compile_avro,
                                                 .decode = decode_avro,
                                                 .type_name = name_avro_type,
                                                 .encode = encode_avro,
                                                 .memory_bytes = avro_bytes,
                                                 .free = free_avro};
static const struct schema_format json_format = {.type = "JSON",
                                                 .title = "JSON Schema",
                                                 .compile = compile_json,
                                                 .decode = decode_json,
                                                 .type_name = name_json_type,
                                                 .encode = encode_json,
                                                 .memory_bytes = json_bytes,
                                                 .free = free_json};

const struct schema_format *schema_format_find(const char *type)
{
    static const struct schema_format *const formats[] = {&avro_format, &json_format,
                                                          &protobuf_format};
    int at = FIND_INDEX(i, ARRAY_LENGTH(formats), strcmp(formats[i]->type, type) == 0);
    return at >= 0 ? formats[at] : NULL;
}
