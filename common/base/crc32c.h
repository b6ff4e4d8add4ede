/* CRC-32C (Castagnoli), the checksum of Kafka's record batches and snapshots, computed by ISA-L. */
#pragma once

#include "common/base/prelude.h"

uint32_t crc32c(const void *data, size_t size);
/* Extends `crc`, the checksum of the preceding bytes, over `data`. */
uint32_t crc32c_extend(uint32_t crc, const void *data, size_t size);
