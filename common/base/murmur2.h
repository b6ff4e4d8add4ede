/* MurmurHash2 with the seed that Kafka's partitioners use. Source: Kafka's Utils.murmur2. */
#ifndef COMMON_BASE_MURMUR2_H
#define COMMON_BASE_MURMUR2_H

#include <stddef.h>
#include <stdint.h>

uint32_t murmur2(const uint8_t *data, size_t size);

#endif
