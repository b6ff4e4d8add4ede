/* Turns a record into bytes and back, for a temporary file or a child of the same process. The
 * format is never stored, so it may change freely. */
#pragma once

#include "console/features/records/formats/message.h"

/* Appends the record's position, time, codec, status and headers, and the bytes, the JSON and the
 * type of its key and its value. */
void message_pack(const struct message *m, struct wire_out *out);
/* `data` must come from message_pack(). The result borrows from it; its list of headers is in
 * `arena`. */
struct message message_unpack(const uint8_t *data, size_t size, struct arena *arena);
