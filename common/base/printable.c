#include "common/base/printable.h"

#include "common/base/utf8.h"

bool printable_allows(uint32_t code)
{
    return !(code < 0x20 || (code >= 0x7F && code <= 0x9F) || (code >= 0x2028 && code <= 0x202E) ||
             (code >= 0x2066 && code <= 0x2069) || code == UTF8_MALFORMED);
}

void printable_replace(char *text)
{
    while (*text >= ' ' && *text <= '~') {
        text++;
    }
    char *out = text;
    size_t size = strlen(text);
    for (size_t at = 0; at < size;) {
        uint32_t code;
        size_t length = utf8_next(UTF8_INTERNAL, text + at, size - at, &code);
        if (printable_allows(code)) {
            memmove(out, text + at, length);
            out += length;
        } else {
            *out++ = '?';
        }
        at += length;
    }
    *out = '\0';
}
