#include "console/records/json_text.h"

#include <math.h>

#include "common/base/utf8.h"
#include "console/records/format.h"

bool json_text_add_string(struct bytes *out, struct wire_bytes text)
{
    bool is_utf8 = true;
    bytes_append(out, "\"", 1);
    for (size_t at = 0, used = 0; at < (size_t)text.size; at += used) {
        uint32_t code;
        used =
            utf8_next(UTF8_STANDARD, (const char *)text.data + at, (size_t)text.size - at, &code);
        if (code == '"' || code == '\\' || code == '\n') {
            bytes_printf(out, "\\%c", code == '\n' ? 'n' : (char)code);
        } else if (code < ' ' || code == 0x7f) {
            bytes_printf(out, "\\u%04x", code);
        } else if (code == UTF8_MALFORMED) {
            is_utf8 = false;
        } else {
            bytes_append(out, text.data + at, used);
        }
    }
    bytes_append(out, "\"", 1);
    return is_utf8;
}

void json_text_add_hex(struct bytes *out, struct wire_bytes data)
{
    bytes_append(out, "\"0x", 3);
    record_format_line(data, INT32_MAX, RECORD_FORMAT_HEX, out);
    bytes_append(out, "\"", 1);
}

void json_text_add_real(struct bytes *out, double value, bool single)
{
    char text[40];
    if (!isfinite(value)) {
        bytes_printf(out, "\"%s\"", isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity");
        return;
    }
    for (int digits = single ? 6 : 15; digits <= 17; digits++) {
        snprintf(text, sizeof text, "%.*g", digits, value);
        if ((single ? (double)strtof(text, NULL) : strtod(text, NULL)) == value) {
            break;
        }
    }
    bytes_printf(out, "%s", text);
}

/* Returns the size of the word for a non-finite number that starts at `at`, or 0. */
static size_t non_finite_size(const uint8_t *at, size_t left)
{
    static const char *const words[] = {"NaN", "Infinity", "-Infinity"};
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        size_t size = strlen(words[i]);
        if (size <= left && memcmp(at, words[i], size) == 0) {
            return size;
        }
    }
    return 0;
}

void json_text_quote_non_finite(struct bytes *out, struct wire_bytes json)
{
    size_t copied = 0;
    bool is_quoted = false;
    for (size_t at = 0; at < (size_t)json.size; at++) {
        size_t size = is_quoted ? 0 : non_finite_size(json.data + at, (size_t)json.size - at);
        if (size > 0) {
            bytes_append(out, json.data + copied, at - copied);
            json_text_add_string(out, (struct wire_bytes){json.data + at, (int32_t)size});
            copied = at + size;
            at = copied - 1;
        }
        is_quoted = is_quoted != (json.data[at] == '"');
        at += json.data[at] == '\\';
    }
    bytes_append(out, json.data + copied, (size_t)json.size - copied);
}
