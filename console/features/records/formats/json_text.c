#include "console/features/records/formats/json_text.h"

#include <math.h>

#include "common/base/utf8.h"
#include "console/features/records/formats/format.h"
#include "console/features/records/formats/json_members.h"
#include "console/features/records/formats/real_digits.h"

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

static uint8_t *write_code_unit(uint8_t *at, uint32_t unit)
{
    *at++ = '\\';
    *at++ = 'u';
    for (int shift = 12; shift >= 0; shift -= 4) {
        *at++ = (uint8_t) "0123456789ABCDEF"[unit >> shift & 15];
    }
    return at;
}

/* Writes at most 12 bytes, and returns their end. */
static uint8_t *write_escape(uint8_t *at, uint32_t code)
{
    static const uint8_t letters[] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f',
                                      ['\r'] = 'r', ['"'] = '"',  ['\\'] = '\\'};
    if (code < sizeof letters && letters[code] != 0) {
        *at++ = '\\';
        *at++ = letters[code];
        return at;
    }
    if (code <= 0xffff) {
        return write_code_unit(at, code);
    }
    return write_code_unit(write_code_unit(at, 0xd7c0 + (code >> 10)), 0xdc00 + (code & 0x3ff));
}

/* Escapes the characters above '~' and, if `is_string`, those that a JSON string must escape. Space
 * is reserved for the worst case of one piece at a time, so a large text needs little extra. */
static inline void add_as_ascii(struct bytes *out, struct wire_bytes text, bool is_string)
{
    enum { PIECE_BYTES = 1024, MAX_OUTPUT_PER_BYTE = 6, MAX_ESCAPE_BYTES = 12 };
    size_t size = (size_t)MAX(text.size, 0);
    for (size_t read = 0; read < size;) {
        size_t piece_end = MIN(size, read + PIECE_BYTES);
        uint8_t *at =
            bytes_extend(out, (piece_end - read) * MAX_OUTPUT_PER_BYTE + MAX_ESCAPE_BYTES);
        while (read < piece_end) {
            uint8_t byte = text.data[read];
            if (byte <= '~' && (!is_string || (byte >= ' ' && byte != '"' && byte != '\\'))) {
                *at++ = byte;
                read++;
                continue;
            }
            uint32_t code;
            read += utf8_next(UTF8_STANDARD, (const char *)text.data + read, size - read, &code);
            at = write_escape(at, code == UTF8_MALFORMED ? 0xfffd : code);
        }
        out->size = (size_t)(at - out->data);
    }
}

void json_text_add_ascii_string(struct bytes *out, struct wire_bytes text)
{
    bytes_append(out, "\"", 1);
    add_as_ascii(out, text, true);
    bytes_append(out, "\"", 1);
}

void json_text_escape_non_ascii(struct bytes *out, struct wire_bytes json)
{
    add_as_ascii(out, json, false);
}

void json_text_add_hex(struct bytes *out, struct wire_bytes data)
{
    bytes_append(out, "\"0x", 3);
    record_format_line(data, INT32_MAX, RECORD_FORMAT_HEX, out);
    bytes_append(out, "\"", 1);
}

void json_text_add_data(struct bytes *out, struct wire_bytes data)
{
    if (data.size < 0) {
        bytes_append_text(out, "null");
    } else if (record_is_text(data)) {
        json_text_add_string(out, data);
    } else {
        json_text_add_hex(out, data);
    }
}

void json_text_add_real(struct bytes *out, double value, bool single)
{
    char text[REAL_DIGITS_TEXT_BYTES];
    if (!isfinite(value)) {
        bytes_printf(out, "\"%s\"", isnan(value) ? "NaN" : value > 0 ? "Infinity" : "-Infinity");
        return;
    }
    bytes_append(out, text, real_digits_format(value, single, text));
}

/* Returns the size of the word for a non-finite number that starts at json.data[at], or 0. */
static int32_t non_finite_size(struct wire_bytes json, int32_t at)
{
    static const char *const words[] = {"NaN", "Infinity", "-Infinity"};
    FOR_EACH(word, words, ARRAY_LENGTH(words)) {
        int32_t size = (int32_t)strlen(*word);
        if (size <= json.size - at && memcmp(json.data + at, *word, (size_t)size) == 0) {
            return size;
        }
    }
    return 0;
}

void json_text_quote_non_finite(struct bytes *out, struct wire_bytes json)
{
    int32_t copied = 0;
    for (int32_t at = 0, size; at < json.size; at += size) {
        size = non_finite_size(json, at);
        if (size == 0) {
            size = json_members_step(json, at);
        } else {
            bytes_append(out, json.data + copied, (size_t)(at - copied));
            json_text_add_string(out, (struct wire_bytes){json.data + at, size});
            copied = at + size;
        }
    }
    bytes_append(out, json.data + copied, (size_t)(json.size - copied));
}
