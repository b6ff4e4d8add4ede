/* Fuzzes the console's Avro support. The input is one datum of a recursive schema that has every
 * type. If it is also a schema followed by a zero byte, the rest is a datum of that schema. */
#include <string.h>

#include "common/base/assert.h"
#include "console/features/records/formats/avro_encoder.h"
#include "console/features/records/formats/avro_json.h"
#include "console/features/records/formats/avro_schema.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const char every_type[] =
    "{\"type\":\"record\",\"name\":\"Node\",\"fields\":[{\"name\":\"value\",\"type\":["
    "\"null\",\"boolean\",\"int\",\"long\",\"float\",\"double\",\"string\",\"bytes\","
    "{\"type\":\"fixed\",\"name\":\"Id\",\"size\":4},"
    "{\"type\":\"enum\",\"name\":\"State\",\"symbols\":[\"NEW\",\"PAID\"]},"
    "{\"type\":\"array\",\"items\":\"null\"},{\"type\":\"map\",\"values\":\"Node\"},\"Node\","
    "{\"type\":\"bytes\",\"logicalType\":\"decimal\",\"precision\":9,\"scale\":2},"
    "{\"type\":\"bytes\",\"logicalType\":\"big-decimal\"},"
    "{\"type\":\"fixed\",\"name\":\"U\",\"size\":16,\"logicalType\":\"uuid\"},"
    "{\"type\":\"fixed\",\"name\":\"D\",\"size\":12,\"logicalType\":\"duration\"},"
    "{\"type\":\"int\",\"logicalType\":\"date\"},"
    "{\"type\":\"long\",\"logicalType\":\"time-micros\"},"
    "{\"type\":\"long\",\"logicalType\":\"timestamp-millis\"}]}]}";

static void decode(const char *schema_text, const uint8_t *data, size_t size)
{
    struct avro_schema *schema = avro_schema_parse(&schema_text, 1, NULL);
    struct bytes json = {0};
    ASSERT(schema != NULL || schema_text != every_type);
    if (schema != NULL && avro_json_decode(schema, (struct wire_bytes){data, (int32_t)size}, &json,
                                           NULL) == ERR_NONE) {
        for (size_t i = 0; i < json.size; i++) {
            ASSERT(json.data[i] >= ' ' && json.data[i] != 0x7f);
        }
    }
    /* Nested unions take the encoder to its limit on time, which is too slow for fuzzing. */
    if (schema != NULL && MAX(json.size, size) < 200) {
        LOCAL_WIRE_OUT(encoded);
        avro_encoder_append(schema, (struct wire_bytes){json.data, (int32_t)json.size}, true,
                            &encoded, NULL);
        avro_encoder_append(schema, (struct wire_bytes){data, (int32_t)size}, true, &encoded, NULL);
    }
    bytes_free(&json);
    avro_schema_free(schema);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const uint8_t *end = size == 0 ? NULL : memchr(data, 0, size);
    decode(every_type, data, size);
    if (end != NULL) {
        decode((const char *)data, end + 1, size - (size_t)(end + 1 - data));
    }
    return 0;
}
