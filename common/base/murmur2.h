/* MurmurHash2 with the seed that Kafka's partitioners use. Source: Kafka's Utils.murmur2. */
#pragma once

#include "common/base/prelude.h"

uint32_t murmur2(const uint8_t *data, size_t size);
