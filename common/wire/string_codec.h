/* string_codec: protocol strings and their internal form (common/base/utf8.h).
 *
 * wire_decode converts every string field. Strings read without a schema, which are the client id
 * of a request header and the key of a record header, go through wire_str_import. */
#ifndef COMMON_WIRE_STRING_CODEC_H
#define COMMON_WIRE_STRING_CODEC_H

#include "common/wire/wire.h"

/* Converts a received string to the internal encoding (see common/base/utf8.h), in which invalid
 * UTF-8 is replaced and no byte is zero. Returns `raw` itself if it is null or needs no change, and
 * otherwise a copy in `arena`. raw.size must not exceed INT32_MAX / 3. */
struct wire_str wire_str_import(struct arena *arena, struct wire_str raw);

/* The number of bytes that an internal string takes on the wire, without its length prefix. A
 * string field holds at most INT16_MAX. */
size_t wire_str_encoded_size(struct wire_str s);

#endif
