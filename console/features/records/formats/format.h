/* Formats keys, values and headers for a terminal.
 *
 * The output holds only characters that occupy a cell in the current locale. All others, including
 * C0 and C1 controls and bidirectional marks, are written as escapes such as \x1b. Every function
 * appends to `out` and leaves it NUL-terminated. */
#pragma once

#include "console/features/records/formats/message.h"

enum record_format {
    RECORD_FORMAT_AUTO,
    RECORD_FORMAT_TEXT,
    RECORD_FORMAT_JSON,
    RECORD_FORMAT_HEX,
    RECORD_FORMAT_COUNT
};
const char *record_format_name(enum record_format format);

/* Returns true for valid UTF-8 with no ASCII control characters except tabs and line breaks. */
bool record_is_text(struct wire_bytes data);
/* Returns true if the first `max_bytes` of `data` are shown as a JSON object or array. */
bool record_format_is_json(struct wire_bytes data, int32_t max_bytes, enum record_format format);
/* Formats the first `max_bytes` of `data` as one line of text or hexadecimal digits. */
void record_format_line(struct wire_bytes data, int32_t max_bytes, enum record_format format,
                        struct bytes *out);
/* Formats the first `max_bytes` of `data` as lines of text, indented JSON or a hex dump. */
void record_format_full(struct wire_bytes data, int32_t max_bytes, enum record_format format,
                        struct bytes *out);
/* Formats headers as "a=1, b=2", stopping once `out` holds `max_bytes`. */
void record_format_headers(const struct message *m, int32_t max_bytes, enum record_format format,
                           struct bytes *out);
/* Appends valid JSON with indentation. Unlike the functions above, this neither escapes nor
 * terminates its output. */
void record_format_indent(struct wire_bytes json, struct bytes *out);
/* Appends a decimal number, after enough spaces to fill `min_cells`. It is not terminated either.
 */
void record_format_integer(int64_t number, int min_cells, struct bytes *out);
