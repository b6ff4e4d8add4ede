/* Fuzzes the path of `topic consume --format json | topic produce` in every schema format. A value
 * that is decoded and accepted again must decode to the same text, with the same type and schema.
 *
 * The input is a byte that selects the format and the place of the schema id, a 16-bit size, a
 * schema of that size, and a record's value. A Protobuf schema is a FileDescriptorProto, so that no
 * protoc runs. The registry is replaced by the linker. */
#include <jansson.h>
#include <openssl/evp.h>

#include "console/features/records/commands/record_input.h"
#include "console/features/records/commands/record_output.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/formats/schema_registry.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum { FORMAT_BITS = 3, IN_HEADER = 4 };

static const char *registered_type;
static struct schema_file registered_file = {.name = ""};

/* NOLINTBEGIN(bugprone-reserved-identifier) */
struct schema_registry *__wrap_schema_registry_new(const struct settings *settings,
                                                   int64_t timeout_ms);
void __wrap_schema_registry_free(struct schema_registry *r);
enum err __wrap_schema_registry_fetch(struct schema_registry *r,
                                      const struct schema_request *request, int64_t now_ms,
                                      struct schema_source *out, struct err_text *error);

struct schema_registry *__wrap_schema_registry_new(UNUSED const struct settings *settings,
                                                   UNUSED int64_t timeout_ms)
{
    return mem_alloc(1);
}

void __wrap_schema_registry_free(struct schema_registry *r)
{
    mem_free(r);
}

enum err __wrap_schema_registry_fetch(UNUSED struct schema_registry *r,
                                      UNUSED const struct schema_request *request,
                                      UNUSED int64_t now_ms, struct schema_source *out,
                                      UNUSED struct err_text *error)
{
    out->type = registered_type;
    out->files = &registered_file;
    out->file_count = 1;
    return ERR_NONE;
}
/* NOLINTEND(bugprone-reserved-identifier) */

static bool is_equal(struct wire_bytes a, struct wire_bytes b)
{
    return a.size == b.size && (a.size <= 0 || memcmp(a.data, b.data, (size_t)a.size) == 0);
}

static bool decode(struct record_decoder *d, struct message *m)
{
    struct err_text error;
    enum err e;
    while ((e = record_decoder_decode(d, m, MESSAGE_VALUE, 0, &error)) == ERR_BUSY) {
    }
    return e == ERR_NONE;
}

static bool encode(struct message *m, bool validates, struct arena *arena)
{
    struct record_decoder *d = record_decoder_new(NULL, "t", 0);
    struct err_text error;
    enum err e;
    if (!validates) {
        record_decoder_skip_validation(d);
    }
    while ((e = record_decoder_encode(d, m, MESSAGE_VALUE, NULL, 0, arena, &error)) == ERR_BUSY) {
    }
    record_decoder_free(d);
    return e == ERR_NONE;
}

/* Returns the output for one record, without its newline. */
static struct wire_bytes print(const struct message *m, const struct record_columns *columns,
                               struct arena *arena)
{
    char *text = NULL;
    size_t size = 0;
    struct record_output output = {
        .to = open_memstream(&text, &size), .format = FORMAT_JSON, .columns = columns};
    record_output_print(&output, m);
    record_output_finish(&output);
    fclose(output.to);
    struct wire_bytes line = {arena_dup(arena, text, size), (int32_t)size - 1};
    free(text);
    return line;
}

/* Whatever the value holds, its fields must make valid JSON. */
static void check_columns(const struct message *m)
{
    struct record_columns columns = record_columns_suggest(m, 500);
    LOCAL_ARENA(arena);
    struct wire_bytes line = print(m, &columns, &arena);
    json_error_t error;
    json_auto_t *parsed = json_loadb((const char *)line.data, (size_t)line.size,
                                     JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
    ASSERT(parsed != NULL || json_error_code(&error) == json_error_stack_overflow);
}

static void check_round_trip(const struct message *original, bool validates)
{
    LOCAL_ARENA(arena);
    struct message copy;
    struct err_text error;
    struct wire_bytes line = print(original, NULL, &arena);
    enum err e = record_input_parse(line, &arena, &copy, (const char *[]){NULL, NULL}, &error);
    ASSERT(e == ERR_NONE);
    if (!encode(&copy, validates, &arena)) {
        return;
    }
    struct record_decoder *d = record_decoder_new(NULL, "t", 0);
    copy.value = (struct message_field){.raw = copy.value.raw};
    bool is_decoded = decode(d, &copy);
    ASSERT(is_decoded && copy.value.schema_id == original->value.schema_id);
    ASSERT(is_equal(copy.value.type, original->value.type));
    if (!is_equal(copy.value.decoded, original->value.decoded)) {
        fprintf(stderr, "%.*s became %.*s\n", original->value.decoded.size,
                (const char *)original->value.decoded.data, copy.value.decoded.size,
                (const char *)copy.value.decoded.data);
        ASSERT(false);
    }
    bool keeps_bytes = str_equal(registered_type, "JSON") || original->value.is_approximate;
    ASSERT(!keeps_bytes || is_equal(copy.value.raw, original->value.raw));
    record_decoder_free(d);
}

static const char *copy_schema(struct arena *arena, const uint8_t *data, size_t size)
{
    uint8_t *text = arena_alloc(arena, 2 * size + 5);
    if (str_equal(registered_type, "PROTOBUF")) {
        EVP_EncodeBlock(text, data, (int)size);
    } else {
        memcpy(text, data, size);
    }
    return (char *)text;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const types[] = {"AVRO", "AVRO", "JSON", "PROTOBUF"};
    static const uint8_t id[] = {0, 0, 0, 0, 1};
    struct wire_in in = wire_in_of(data, size);
    uint8_t flags = (uint8_t)wire_get_i8(&in);
    uint16_t schema_size = wire_get_u16(&in);
    const uint8_t *schema = wire_get_raw(&in, schema_size);
    if (in.error != ERR_NONE || schema_size == 0) {
        return 0;
    }
    LOCAL_ARENA(arena);
    LOCAL_BYTES(value);
    registered_type = types[flags & FORMAT_BITS];
    registered_file.text = copy_schema(&arena, schema, schema_size);
    bool in_header = (flags & IN_HEADER) != 0;
    struct record_header header = {wire_str("__value_schema_id"), {id, sizeof id}};
    bytes_append(&value, id, sizeof id);
    bytes_append(&value, in.at, wire_in_left(&in));
    size_t skipped = in_header ? sizeof id : 0;
    struct message m = {.key.raw = message_text_bytes(NULL),
                        .value.raw = {value.data + skipped, (int32_t)(value.size - skipped)},
                        .headers = &header,
                        .header_count = in_header};
    struct record_decoder *d = record_decoder_new(NULL, "t", 0);
    if (decode(d, &m)) {
        check_round_trip(&m, false);
        /* The validator of JSON Schema can take seconds, and has a fuzzer of its own. */
        if (!str_equal(registered_type, "JSON")) {
            check_round_trip(&m, true);
        }
    }
    check_columns(&m);
    record_decoder_free(d);
    return 0;
}
