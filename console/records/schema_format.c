#include "console/records/schema_format.h"

#include <jansson.h>

#include "console/records/avro_json.h"
#include "console/records/avro_schema.h"
#include "console/records/json_text.h"
#include "console/records/protobuf_format.h"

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
                            struct err_text *error)
{
    return avro_json_decode(state, data->payload, out, error);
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
                            struct bytes *out, struct err_text *error)
{
    json_error_t failure;
    if (data->payload.size > MAX_JSON_BYTES) {
        return ERR_FAIL(error, ERR_TOO_LARGE, "it is larger than %d MiB", MAX_JSON_BYTES >> 20);
    }
    out->size = 0;
    json_text_quote_non_finite(out, data->payload);
    json_t *value =
        json_loadb((const char *)out->data, out->size,
                   JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &failure);
    if (value == NULL) {
        return ERR_FAIL(error, ERR_CORRUPT, "it is not valid JSON at byte %d", failure.position);
    }
    json_decref(value);
    return ERR_NONE;
}

static const struct schema_format avro_format = {.type = "AVRO",
                                                 .title = "Avro",
                                                 .uses_references = true,
                                                 .compile = compile_avro,
                                                 .decode = decode_avro,
                                                 .memory_bytes = avro_bytes,
                                                 .free = free_avro};
static const struct schema_format json_format = {
    .type = "JSON", .title = "JSON Schema", .decode = decode_json};

const struct schema_format *schema_format_find(const char *type)
{
    static const struct schema_format *const formats[] = {&avro_format, &json_format,
                                                          &protobuf_format};
    int at = FIND_INDEX(i, ARRAY_LENGTH(formats), strcmp(formats[i]->type, type) == 0);
    return at >= 0 ? formats[at] : NULL;
}
