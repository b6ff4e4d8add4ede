/* A v0 or v1 message starts with an int64 offset, an int32 length, the CRC-32 of the remaining
 * bytes, and the magic byte. */
#include "common/wire/legacy_message.h"

#include <zlib.h>

#include "common/wire/batch.h"

enum { LENGTH_AT = 8, CRC_AT = 12, MAGIC_AT = 16, MIN_LENGTH_BYTES = 14 };

size_t legacy_message_size(const uint8_t *data, size_t size)
{
    if (size <= MAGIC_AT || data[MAGIC_AT] > 1) {
        return 0;
    }
    struct wire_in in = wire_in_of(data + LENGTH_AT, sizeof(int32_t));
    int32_t length = wire_get_i32(&in);
    return length < MIN_LENGTH_BYTES ? 0 : (size_t)length + BATCH_PREFIX_BYTES;
}

bool legacy_message_is_valid(const uint8_t *data, size_t size)
{
    size_t message_size = legacy_message_size(data, size);
    if (message_size == 0 || message_size > size) {
        return false;
    }
    struct wire_in in = wire_in_of(data + CRC_AT, sizeof(uint32_t));
    return wire_get_u32(&in) == crc32_z(0, data + MAGIC_AT, message_size - MAGIC_AT);
}
