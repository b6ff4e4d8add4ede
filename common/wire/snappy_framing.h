/* The snappy stream format of the xerial library, which Kafka's Java client uses. The header holds
 * magic bytes and two int32 version numbers. Each compressed block after it is prefixed with its
 * int32 size. All integers are big-endian. */
#pragma once

#define XERIAL_HEADER "\x82SNAPPY\0\0\0\0\1\0\0\0\1"
enum { XERIAL_MAGIC_BYTES = 8, XERIAL_HEADER_BYTES = 16 };
