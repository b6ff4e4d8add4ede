#include "common/base/murmur2.h"

uint32_t murmur2(const uint8_t *data, size_t size)
{
    const uint32_t multiplier = 0x5bd1e995;
    uint32_t hash = 0x9747b28c ^ (uint32_t)size;
    uint32_t word = 0;
    for (size_t i = 0; i < size; i++) {
        word |= (uint32_t)data[i] << 8 * (i % 4);
        if (i % 4 == 3) {
            word *= multiplier;
            hash = hash * multiplier ^ (word ^ word >> 24) * multiplier;
            word = 0;
        }
    }
    if (size % 4 != 0) {
        hash = (hash ^ word) * multiplier;
    }
    hash = (hash ^ hash >> 13) * multiplier;
    return hash ^ hash >> 15;
}
