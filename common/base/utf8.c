#include "common/base/utf8.h"

static bool is_continuation(char byte)
{
    return ((uint8_t)byte & 0xC0) == 0x80;
}

size_t utf8_next(enum utf8_form form, const char *data, size_t size, uint32_t *code)
{
    ASSERT(size > 0);
    const uint8_t *s = (const uint8_t *)data;
    *code = s[0] < 0x80 ? s[0] : UTF8_MALFORMED;
    if (form == UTF8_INTERNAL && size >= 2 && s[0] == 0xC0 && s[1] == 0x80) {
        *code = 0;
        return 2;
    }
    if (s[0] < 0xC2 || s[0] > 0xF4 || size == 1) {
        return 1;
    }
    bool overlong = (s[0] == 0xE0 && s[1] < 0xA0) || (s[0] == 0xF0 && s[1] < 0x90);
    bool beyond_unicode = s[0] == 0xF4 && s[1] > 0x8F;
    if (overlong || beyond_unicode) {
        return 1;
    }
    size_t length = s[0] >= 0xF0 ? 4 : s[0] >= 0xE0 ? 3 : 2;
    uint32_t value = s[0] & (0x7FU >> length);
    for (size_t i = 1; i < length; i++) {
        if (i == size || !is_continuation(data[i])) {
            return i;
        }
        value = value << 6 | (s[i] & 0x3FU);
    }
    /* Surrogate code points are invalid in UTF-8. As in Java, their three bytes count as a single
     * malformed sequence, and so become a single replacement character. */
    *code = value >= 0xD800 && value <= 0xDFFF ? UTF8_MALFORMED : value;
    return length;
}

/* Returns true if all eight bytes are between 1 and 127. The subtraction sets a zero's top bit. */
static bool is_ascii_word(const char *data)
{
    uint64_t word;
    memcpy(&word, data, sizeof word);
    return ((word | (word - 0x0101010101010101U)) & 0x8080808080808080U) == 0;
}

bool utf8_is_plain(const char *data, size_t size)
{
    size_t at = 0;
    while (size - at >= 8 && is_ascii_word(data + at)) {
        at += 8;
    }
    if (at > 0 && size - at < 8 && is_ascii_word(data + size - 8)) {
        return true;
    }
    while (at < size) {
        uint32_t code = (uint8_t)data[at];
        at += code < 0x80 ? 1 : utf8_next(UTF8_STANDARD, data + at, size - at, &code);
        if (code == 0 || code == UTF8_MALFORMED) {
            return false;
        }
    }
    return true;
}

size_t utf8_convert(enum utf8_form from, const char *data, size_t size, enum utf8_form to,
                    char *out)
{
    size_t written = 0;
    for (size_t at = 0; at < size;) {
        uint32_t code;
        const char *bytes = data + at;
        size_t length = utf8_next(from, bytes, size - at, &code);
        at += length;
        if (code == UTF8_MALFORMED) {
            bytes = "\xef\xbf\xbd";
            length = 3;
        } else if (code == 0) {
            bytes = to == UTF8_INTERNAL ? UTF8_INTERNAL_NUL : "\0";
            length = to == UTF8_INTERNAL ? 2 : 1;
        }
        if (out != NULL) {
            memcpy(out + written, bytes, length);
        }
        written += length;
    }
    return written;
}

size_t utf8_utf16_length(const char *data, size_t size)
{
    size_t units = 0;
    for (size_t at = 0; at < size;) {
        uint32_t code;
        size_t length = utf8_next(UTF8_INTERNAL, data + at, size - at, &code);
        units += length == 4 ? 2 : 1;
        at += length;
    }
    return units;
}

size_t utf8_prefix_size(const char *data, size_t size, size_t max_bytes)
{
    if (size <= max_bytes) {
        return size;
    }
    while (max_bytes > 0 && is_continuation(data[max_bytes])) {
        max_bytes--;
    }
    return max_bytes;
}

int32_t utf8_java_hash_abs(const char *data, size_t size)
{
    /* Java hashes UTF-16 code units, so the UTF-8 string must be decoded. */
    uint32_t hash = 0;
    for (size_t i = 0; i < size;) {
        uint32_t c;
        i += utf8_next(UTF8_INTERNAL, data + i, size - i, &c);
        if (c >= 0x10000) {
            c -= 0x10000;
            hash = 31 * hash + (0xD800 + (c >> 10));
            c = 0xDC00 + (c & 0x3FF);
        }
        hash = 31 * hash + c;
    }
    /* Kafka's Utils.abs: the absolute value, or 0 for INT32_MIN. */
    return (int32_t)(hash <= INT32_MAX ? hash : hash == 0x80000000U ? 0 : 0U - hash);
}
