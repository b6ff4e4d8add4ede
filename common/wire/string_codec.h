/* Converts protocol strings to the in-memory encoding, which is valid UTF-8 with NUL characters
 * escaped (common/base/utf8.h).
 *
 * wire_decode converts message fields automatically. Client IDs and record header keys are parsed
 * separately, so callers must convert them with wire_str_import. */
#pragma once

#include "common/wire/wire.h"

/* Converts a received string to the internal encoding (see common/base/utf8.h), in which invalid
 * UTF-8 is replaced and no byte is zero. Returns `raw` itself if it is null or needs no change, and
 * otherwise a copy in `arena`. raw.size must not exceed INT32_MAX / 3. */
struct wire_str wire_str_import(struct arena *arena, struct wire_str raw);

/* Returns the encoded size of `s` in bytes, excluding the length prefix. The protocol allows at
 * most INT16_MAX. */
size_t wire_str_encoded_size(struct wire_str s);
