/* Fuzzes the console's Avro decoder. The input is one datum of a recursive schema that has every
 * type. The schema is fixed because libavro, not the console, parses schemas. */
#include <avro.h>

#include "common/base/assert.h"
#include "console/records/avro_json.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char schema_json[] =
    "{\"type\":\"record\",\"name\":\"Node\",\"fields\":[{\"name\":\"value\",\"type\":["
    "\"null\",\"boolean\",\"int\",\"long\",\"float\",\"double\",\"string\",\"bytes\","
    "{\"type\":\"fixed\",\"name\":\"Id\",\"size\":4},"
    "{\"type\":\"enum\",\"name\":\"State\",\"symbols\":[\"NEW\",\"PAID\"]},"
    "{\"type\":\"array\",\"items\":\"null\"},{\"type\":\"map\",\"values\":\"Node\"},\"Node\"]}]}";

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static avro_schema_t schema;
    if (schema == NULL) {
        int error = avro_schema_from_json_length(schema_json, sizeof schema_json - 1, &schema);
        ASSERT(error == 0);
    }
    struct bytes json = {0};
    if (avro_json_decode(schema, (struct wire_bytes){data, (int32_t)size}, &json) == ERR_NONE) {
        ASSERT(json.data[0] == '{' && json.data[json.size - 1] == '}');
        for (size_t i = 0; i < json.size; i++) {
            ASSERT(json.data[i] >= ' ' && json.data[i] != 0x7f);
        }
    }
    bytes_free(&json);
    return 0;
}
