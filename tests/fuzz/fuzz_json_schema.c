/* Fuzzes the console's JSON Schema validator. The input is a schema, a zero byte and a value.
 *
 * The value is also checked against a second schema that negates a reference to the first. If both
 * have a verdict, they must disagree. */
#include "console/features/records/formats/json_validator.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static enum err check(struct schema_file *files, int file_count, struct wire_bytes value)
{
    struct err_text error = {""};
    struct json_schema *schema = json_schema_parse(
        &(struct schema_source){.files = files, .file_count = file_count}, &error);
    enum err e = schema != NULL ? json_validator_check(schema, value, &error) : ERR_CORRUPT;
    ASSERT(e == ERR_NONE || error.text[0] != '\0');
    json_schema_free(schema);
    return e;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size > 0 ? memchr(data, '\0', size) : NULL;
    if (end == NULL) {
        return 0;
    }
    struct wire_bytes value = {end + 1, (int32_t)(data + size - end - 1)};
    struct schema_file files[] = {{"urn:fuzz:inner", (const char *)data},
                                  {"urn:fuzz:outer", "{\"not\": {\"$ref\": \"urn:fuzz:inner\"}}"}};
    enum err e = check(files, 1, value);
    if (e == ERR_NONE || e == ERR_INVALID) {
        ASSERT(check(files, 2, value) != e);
    }
    return 0;
}
