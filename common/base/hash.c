#include "common/base/hash.h"

#include <sodium/crypto_shorthash_siphash24.h>

static uint64_t key[2];

void hash_set_key(uint64_t high, uint64_t low)
{
    key[0] = high;
    key[1] = low;
}

uint64_t hash_bytes(const void *data, size_t size)
{
    uint64_t hash = 0;
    crypto_shorthash_siphash24((uint8_t *)&hash, size > 0 ? data : "", size, (const uint8_t *)key);
    return hash;
}
