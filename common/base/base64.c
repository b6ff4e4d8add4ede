#include "common/base/base64.h"

#include <sodium.h>

enum { GROUP_CHARACTERS = 4, GROUP_BYTES = 3 };

static void append_variant(struct bytes *to, const void *data, size_t size, int variant)
{
    size_t size_with_nul = sodium_base64_encoded_len(size, variant);
    sodium_bin2base64((char *)bytes_extend(to, size_with_nul), size_with_nul, size > 0 ? data : "",
                      size, variant);
    to->size--;
}

void base64_append(struct bytes *to, const void *data, size_t size)
{
    append_variant(to, data, size, sodium_base64_VARIANT_ORIGINAL);
}

void base64_append_url_safe(struct bytes *to, const void *data, size_t size)
{
    append_variant(to, data, size, sodium_base64_VARIANT_URLSAFE_NO_PADDING);
}

/* libsodium 1.0.18 takes bytes above 127 for '/' where char is signed. */
static bool decode_groups(const uint8_t *text, size_t count, uint8_t *to)
{
    size_t size = count * GROUP_CHARACTERS;
    return ARRAY_ALL(c, text, size, *c < 0x80) &&
           sodium_base642bin(to, count * GROUP_BYTES, (const char *)text, size, nullptr, nullptr,
                             nullptr, sodium_base64_VARIANT_ORIGINAL_NO_PADDING) == 0;
}

/* libsodium refuses spare bits that are not 0, so the padding is decoded as digits and dropped. */
size_t base64_decode(struct slice text, uint8_t *to, size_t capacity)
{
    if (text.size == 0 || text.size % GROUP_CHARACTERS != 0) {
        return 0;
    }
    size_t count = text.size / GROUP_CHARACTERS - 1; /* The groups before the last one. */
    uint8_t last[GROUP_CHARACTERS];
    memcpy(last, text.data + count * GROUP_CHARACTERS, sizeof last);
    size_t last_size = GROUP_BYTES;
    for (; last_size > 1 && last[last_size] == '='; last_size--) {
        last[last_size] = 'A';
    }
    size_t size = count * GROUP_BYTES + last_size;
    uint8_t decoded[GROUP_BYTES];
    if (size > capacity || !decode_groups(text.data, count, to) ||
        !decode_groups(last, 1, decoded)) {
        return 0;
    }
    memcpy(to + count * GROUP_BYTES, decoded, last_size);
    return size;
}

bool base64_append_decoded(struct bytes *to, const char *text)
{
    struct slice encoded = {.data = (const uint8_t *)text, .size = strlen(text)};
    size_t size = base64_decode(encoded, bytes_extend(to, encoded.size), encoded.size);
    to->size -= encoded.size - size;
    return size > 0;
}
