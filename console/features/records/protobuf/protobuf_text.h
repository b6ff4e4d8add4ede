/* Shows Protobuf types for which there is a descriptor but no source text. */
#pragma once

#include "console/features/records/protobuf/protobuf_message.h"

/* Appends `type` and up to 1,000 types that it uses, other than the well-known ones. The notation
 * is that of a .proto file, but names are full, nothing is nested and options are left out. */
void protobuf_text_append(const struct protobuf_type *type, struct bytes *out);
