#include "common/wire/string_codec.h"

#include "common/base/utf8.h"

struct wire_str wire_str_import(struct arena *arena, struct wire_str raw)
{
    ASSERT(raw.size <= INT32_MAX / 3);
    if (raw.size <= 0 || utf8_is_plain(raw.data, (size_t)raw.size)) {
        return raw;
    }
    size_t size = utf8_convert(UTF8_STANDARD, raw.data, (size_t)raw.size, UTF8_INTERNAL, NULL);
    char *data = arena_alloc(arena, size);
    utf8_convert(UTF8_STANDARD, raw.data, (size_t)raw.size, UTF8_INTERNAL, data);
    return (struct wire_str){data, (int32_t)size};
}

size_t wire_str_encoded_size(struct wire_str s)
{
    size_t size = s.size > 0 ? (size_t)s.size : 0;
    return utf8_is_plain(s.data, size)
               ? size
               : utf8_convert(UTF8_INTERNAL, s.data, size, UTF8_STANDARD, NULL);
}
