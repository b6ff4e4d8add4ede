#include "console/features/records/formats/format.h"

#include <wchar.h>

#include "common/base/utf8.h"
#include "console/base/text_format.h"

#include "console/features/records/formats/json_members.h"

/* The part of a key or value that is displayed. */
struct prefix {
    const uint8_t *data;
    int32_t size;
    int32_t full_size;
};

static struct prefix prefix_of(struct wire_bytes data, int32_t max_bytes)
{
    return (struct prefix){data.data, MIN(data.size, max_bytes), data.size};
}

const char *record_format_name(enum record_format format)
{
    static const char *const names[RECORD_FORMAT_COUNT] = {"auto", "text", "JSON", "hex"};
    ASSERT((int)format >= 0 && format < RECORD_FORMAT_COUNT);
    return names[format];
}

/* The size of the UTF-8 character at `s`, or 0 if it is malformed. */
static int32_t character_size(const uint8_t *s, int32_t left)
{
    uint32_t code;
    size_t size = utf8_next(UTF8_STANDARD, (const char *)s, (size_t)left, &code);
    return code == UTF8_MALFORMED ? 0 : (int32_t)size;
}

/* Returns the number of printable ASCII characters at the start of `data`. Most records consist of
 * nothing else, so this tests eight bytes at a time. */
static int32_t printable_prefix_size(const uint8_t *data, int32_t size)
{
    const uint64_t ones = UINT64_C(0x0101010101010101);
    int32_t at = 0;
    for (uint64_t word; size - at >= (int32_t)sizeof word; at += (int32_t)sizeof word) {
        memcpy(&word, data + at, sizeof word);
        /* A byte below ' ' or above '~' sets its top bit in one of the two results. */
        if ((((word - ones * ' ') | (word + ones)) & ones * 0x80) != 0) {
            break;
        }
    }
    while (at < size && data[at] >= ' ' && data[at] <= '~') {
        at++;
    }
    return at;
}

static bool is_text(struct prefix part)
{
    for (int32_t i = 0, used = 0; i < part.size; i += used) {
        used = printable_prefix_size(part.data + i, part.size - i);
        if (used > 0) {
            continue;
        }
        uint8_t byte = part.data[i];
        used = character_size(part.data + i, part.size - i);
        /* If the key or value was truncated for display, tolerate an incomplete UTF-8 character at
         * its end. */
        bool truncated = part.full_size > part.size && part.size - i < 4;
        if ((used == 0 && !truncated) || byte == 0x7f ||
            (byte < ' ' && byte != '\t' && byte != '\n' && byte != '\r')) {
            return false;
        }
        used = used == 0 ? part.size - i : used;
    }
    return true;
}

/* Returns the length of the JSON number, true, false or null at `s`, or 0 if there is none. */
static int32_t json_literal_size(const uint8_t *s, int32_t left)
{
    static const char *const literals[] = {"true", "false", "null"};
    int32_t size = 0;
    while (size < left && (isalnum(s[size]) || strchr("+-.", s[size]) != NULL)) {
        size++;
    }
    if (ARRAY_ANY(item, literals, ARRAY_LENGTH(literals),
                  size == (int32_t)strlen(*item) && memcmp(s, *item, (size_t)size) == 0)) {
        return size;
    }
    return ARRAY_ALL(c, s, size, strchr("0123456789+-.eE", *c) != NULL) ? size : 0;
}

/* Returns true for exactly one JSON object or array. Checking the first byte is not enough: a log
 * line can also start with a bracket, and must not be reformatted. */
static bool is_json(struct prefix part)
{
    int depth = 0;
    /* True if the previous token was a JSON value. Two values in a row are a syntax error. */
    bool after_value = false;
    int32_t used = 1;
    for (int32_t i = 0; i < part.size; i += used) {
        uint8_t c = part.data[i];
        used = 1;
        if (isspace(c)) {
            continue;
        }
        if (c == '{' || c == '[' ? after_value : depth == 0) {
            return false;
        }
        if (c == '{' || c == '[') {
            depth++;
        } else if (c == '}' || c == ']') {
            depth--;
            after_value = true;
        } else if (c == ',' || c == ':') {
            after_value = false;
        } else {
            used = c == '"' ? json_members_step((struct wire_bytes){part.data, part.size}, i)
                            : json_literal_size(part.data + i, part.size - i);
            /* If the data was truncated for display, tolerate an incomplete literal such as "fal"
             * at its end. */
            bool truncated = part.full_size > part.size && part.size - i < 6;
            if (after_value || (used == 0 && !truncated)) {
                return false;
            }
            used = used == 0 ? part.size - i : used;
            after_value = true;
        }
    }
    return (depth > 0 ? part.full_size > part.size : after_value) && is_text(part);
}

/* Picks the display format. Data that is not JSON falls back to text or hex. */
static enum record_format resolve_format(struct prefix part, enum record_format format)
{
    if (format == RECORD_FORMAT_TEXT || format == RECORD_FORMAT_HEX) {
        return format;
    }
    return is_json(part)   ? RECORD_FORMAT_JSON
           : is_text(part) ? RECORD_FORMAT_TEXT
                           : RECORD_FORMAT_HEX;
}

static void add_hex(struct prefix part, struct bytes *out)
{
    enum { BYTES_PER_LINE = 16 };
    for (int32_t at = 0; at < part.size; at += BYTES_PER_LINE) {
        bytes_printf(out, "%08x ", (unsigned)at);
        for (int32_t i = at; i < at + BYTES_PER_LINE; i++) {
            if (i < part.size) {
                bytes_printf(out, "%s%02x", i % 8 == 0 ? " " : "", part.data[i]);
            } else {
                bytes_printf(out, "%s  ", i % 8 == 0 ? " " : "");
            }
            bytes_append(out, " ", 1);
        }
        bytes_append(out, " ", 1);
        for (int32_t i = at; i < at + BYTES_PER_LINE && i < part.size; i++) {
            uint8_t byte = part.data[i];
            bytes_append(out, byte > ' ' && byte < 127 ? (const char *)&byte : ".", 1);
        }
        bytes_append(out, "\n", 1);
    }
}

static void new_line(struct bytes *out, int depth)
{
    enum { MAX_DEPTH = 20 };
    bytes_printf(out, "\n%*s", 2 * (depth < MAX_DEPTH ? depth : MAX_DEPTH), "");
}

/* Changes only white space, so numbers, the order of keys and duplicate keys stay. */
void record_format_indent(struct wire_bytes json, struct bytes *out)
{
    int depth = 0;
    for (int32_t at = 0, size; at < json.size; at += size) {
        uint8_t c = json.data[at];
        uint8_t previous = out->size > 0 ? out->data[out->size - 1] : 0;
        size = json_members_step(json, at);
        if (isspace(c)) {
            continue;
        }
        bool closes = c == '}' || c == ']';
        depth -= closes && depth > 0;
        if (closes ? previous != (c == '}' ? '{' : '[') : previous == '{' || previous == '[') {
            new_line(out, depth);
        }
        bytes_append(out, json.data + at, (size_t)size);
        depth += c == '{' || c == '[';
        if (c == ',') {
            new_line(out, depth);
        } else if (c == ':') {
            bytes_append_text(out, " ");
        }
    }
}

static void add_escaped(const uint8_t *data, int32_t size, bool multiline, struct bytes *out)
{
    for (int32_t at = 0, used = 0; at < size; at += used) {
        used = printable_prefix_size(data + at, size - at);
        if (used > 0) {
            bytes_append(out, data + at, (size_t)used);
            continue;
        }
        uint32_t code;
        used =
            (int32_t)utf8_next(UTF8_STANDARD, (const char *)data + at, (size_t)(size - at), &code);
        if (code == '\n') {
            bytes_printf(out, "%s", multiline ? "\n" : "\\n");
        } else if (code == '\t') {
            bytes_printf(out, "%s", multiline ? "    " : "\\t");
        } else if (code < 0x80 || code == UTF8_MALFORMED) {
            bytes_printf(out, "\\x%02x", data[at]);
            used = 1;
        } else if (text_is_utf8() && wcwidth((wchar_t)code) > 0) {
            bytes_append(out, data + at, (size_t)used);
        } else {
            bytes_printf(out, code > 0xffff ? "\\U%08x" : "\\u%04x", code);
        }
    }
}

static void terminate(struct bytes *out)
{
    bytes_append(out, "", 1);
    out->size--;
}

bool record_is_text(struct wire_bytes data)
{
    return is_text(prefix_of(data, INT32_MAX));
}

bool record_format_is_json(struct wire_bytes data, int32_t max_bytes, enum record_format format)
{
    return resolve_format(prefix_of(data, max_bytes), format) == RECORD_FORMAT_JSON;
}

void record_format_line(struct wire_bytes data, int32_t max_bytes, enum record_format format,
                        struct bytes *out)
{
    static const char digits[] = "0123456789abcdef";
    struct prefix part = prefix_of(data, max_bytes);
    if (format == RECORD_FORMAT_TEXT || (format != RECORD_FORMAT_HEX && is_text(part))) {
        add_escaped(part.data, part.size, false, out);
    } else {
        /* The prefix distinguishes binary data from text that consists of digits. */
        bytes_append(out, "0x", format == RECORD_FORMAT_HEX ? 0 : 2);
        uint8_t *at = bytes_extend(out, 2 * (size_t)MAX(part.size, 0));
        for (int32_t i = 0; i < part.size; i++) {
            *at++ = (uint8_t)digits[part.data[i] >> 4];
            *at++ = (uint8_t)digits[part.data[i] & 15];
        }
    }
    terminate(out);
}

void record_format_full(struct wire_bytes data, int32_t max_bytes, enum record_format format,
                        struct bytes *out)
{
    struct prefix part = prefix_of(data, max_bytes);
    LOCAL_BYTES(indented);
    switch (resolve_format(part, format)) {
    case RECORD_FORMAT_HEX:
        add_hex(part, out);
        break;
    case RECORD_FORMAT_JSON:
        record_format_indent((struct wire_bytes){part.data, part.size}, &indented);
        add_escaped(indented.data, (int32_t)indented.size, true, out);
        break;
    default:
        add_escaped(part.data, part.size, true, out);
        break;
    }
    terminate(out);
}

void record_format_headers(const struct message *m, int32_t max_bytes, enum record_format format,
                           struct bytes *out)
{
    for (int32_t i = 0; i < m->header_count && out->size < (size_t)max_bytes; i++) {
        bytes_append(out, ", ", i == 0 ? 0 : 2);
        record_format_line(message_header_name(&m->headers[i]), max_bytes, RECORD_FORMAT_TEXT, out);
        bytes_append(out, "=", m->headers[i].value.size < 0 ? 0 : 1);
        record_format_line(m->headers[i].value, max_bytes, format, out);
    }
    terminate(out);
}

/* An export prints several numbers for each record, and bytes_printf() formats each twice. */
void record_format_integer(int64_t number, int min_cells, struct bytes *out)
{
    char text[sizeof "-9223372036854775808"];
    char *end = text + sizeof text;
    char *start = end;
    ASSERT(min_cells <= (int)sizeof text);
    uint64_t rest = number < 0 ? -(uint64_t)number : (uint64_t)number;
    do {
        *--start = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (number < 0) {
        *--start = '-';
    }
    while (end - start < min_cells) {
        *--start = ' ';
    }
    bytes_append(out, start, (size_t)(end - start));
}
