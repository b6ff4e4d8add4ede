#include "console/features/records/formats/bytes.h"

bool bytes_equal(struct wire_bytes a, struct wire_bytes b)
{
    return a.size == b.size && a.size >= 0 &&
           (a.size == 0 || memcmp(a.data, b.data, (size_t)a.size) == 0);
}

bool bytes_contain(struct wire_bytes data, struct wire_bytes part)
{
    return part.size >= 0 && data.size >= part.size &&
           (part.size == 0 ||
            memmem(data.data, (size_t)data.size, part.data, (size_t)part.size) != nullptr);
}

struct wire_bytes bytes_parse_hex(struct arena *arena, const char *digits)
{
    size_t count = strspn(digits, "0123456789abcdefABCDEF");
    if (digits[count] != '\0' || count % 2 != 0) {
        return (struct wire_bytes){nullptr, -1};
    }
    uint8_t *data = arena_alloc(arena, count / 2 + 1);
    for (size_t i = 0; i < count; i += 2) {
        data[i / 2] = (uint8_t)strtol((char[]){digits[i], digits[i + 1], '\0'}, nullptr, 16);
    }
    return (struct wire_bytes){data, (int32_t)(count / 2)};
}
