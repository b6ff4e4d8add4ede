/* Fuzzes the console's reading of Protobuf descriptors and messages. The input is a 16-bit size, a
 * FileDescriptorSet of that size, and data that is decoded as each message of the set's last file.
 */
#include <jansson.h>

#include "common/base/assert.h"
#include "console/features/records/formats/protobuf_encoder.h"
#include "console/features/records/formats/protobuf_json.h"
#include "console/features/records/protobuf/protobuf_pool.h"
#include "console/features/records/protobuf/protobuf_text.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Unless encoding refuses the JSON, its result must be shown as the same JSON. */
static void check_round_trip(const struct protobuf_pool *pool, const struct protobuf_type *type,
                             const struct bytes *json)
{
    LOCAL_BYTES(encoded);
    LOCAL_BYTES(again);
    bool is_approximate;
    if (protobuf_encoder_append(pool, type, (struct wire_bytes){json->data, (int32_t)json->size},
                                true, &encoded, NULL)) {
        enum err e = protobuf_json_decode(pool, type,
                                          (struct wire_bytes){encoded.data, (int32_t)encoded.size},
                                          &again, &is_approximate, NULL);
        ASSERT(e == ERR_TOO_LARGE || (e == ERR_NONE && again.size == json->size &&
                                      memcmp(again.data, json->data, json->size) == 0));
    }
}

static void decode(const struct protobuf_pool *pool, const struct protobuf_type *type,
                   struct wire_bytes data)
{
    struct bytes out = {0};
    protobuf_text_append(type, &out);
    bool is_approximate;
    if (protobuf_json_decode(pool, type, data, &out, &is_approximate, NULL) == ERR_NONE) {
        json_error_t error;
        json_t *value =
            json_loadb((const char *)out.data, out.size,
                       JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_DECODE_INT_AS_REAL, &error);
        /* These two are limits of Jansson, not of JSON. */
        ASSERT(value != NULL || json_error_code(&error) == json_error_null_byte_in_key ||
               json_error_code(&error) == json_error_numeric_overflow);
        json_decref(value);
        if (!is_approximate) {
            check_round_trip(pool, type, &out);
        }
    }
    bytes_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct wire_in in = wire_in_of(data, size);
    uint16_t set_size = wire_get_u16(&in);
    struct wire_bytes set = {wire_get_raw(&in, set_size), set_size};
    struct protobuf_pool *pool = protobuf_pool_new();
    if (in.error == ERR_NONE && protobuf_pool_add_set(pool, set, NULL) &&
        protobuf_pool_link(pool, NULL)) {
        const struct protobuf_type *file = protobuf_pool_last_file(pool);
        for (size_t i = 0; i < file->nested_count && i < 4; i++) {
            decode(pool, file->nested[i], (struct wire_bytes){in.at, (int32_t)wire_in_left(&in)});
        }
    }
    protobuf_pool_free(pool);
    return 0;
}
