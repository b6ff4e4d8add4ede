/* The xerial framing of snappy: a header, then blocks that each follow a big-endian int32 size.
 * The header is the magic and two big-endian int32 versions. Private to the wire module. */
#ifndef COMMON_WIRE_SNAPPY_FRAMING_H
#define COMMON_WIRE_SNAPPY_FRAMING_H

#define XERIAL_HEADER "\x82SNAPPY\0\0\0\0\1\0\0\0\1"
enum { XERIAL_MAGIC_BYTES = 8, XERIAL_HEADER_BYTES = 16 };

#endif
