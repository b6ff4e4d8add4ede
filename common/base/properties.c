/* A trailing backslash continues a line, and the next line's leading whitespace is dropped. A key
 * ends at the first unescaped '=', ':' or whitespace. */
#include "common/base/properties.h"

struct reader {
    const char *at;
    const char *end;
    int line;
    bool is_utf8;
};

static bool is_blank(char c)
{
    return c == ' ' || c == '\t' || c == '\f';
}

static bool is_line_end(char c)
{
    return c == '\n' || c == '\r';
}

static void skip_line_end(struct reader *r)
{
    if (r->at < r->end && *r->at == '\r' && r->end - r->at > 1 && r->at[1] == '\n') {
        r->at++;
    }
    r->at += r->at < r->end;
    r->line++;
}

static void skip_blanks(struct reader *r)
{
    while (r->at < r->end && is_blank(*r->at)) {
        r->at++;
    }
}

static void put_utf8(struct bytes *to, uint32_t c)
{
    char out[4];
    size_t size = c < 0x80 ? 1 : c < 0x800 ? 2 : c < 0x10000 ? 3 : 4;
    static const uint8_t lead[] = {0, 0, 0xc0, 0xe0, 0xf0};
    for (size_t i = size; i-- > 0;) {
        out[i] = (char)(size == 1 ? c : i == 0 ? (lead[size] | c) : (0x80 | (c & 0x3f)));
        c >>= 6;
    }
    bytes_append(to, out, size);
}

/* Returns the value of the next four hexadecimal digits, or -1 if they are invalid. */
static int32_t hex4(const struct reader *r)
{
    char digits[5] = "";
    memcpy(digits, r->at, (size_t)MIN(r->end - r->at, 4));
    return strspn(digits, "0123456789abcdefABCDEF") == 4 ? (int32_t)strtol(digits, NULL, 16) : -1;
}

/* Decodes a Unicode escape, combining a surrogate pair into one character. */
static bool put_unicode(struct reader *r, struct bytes *to)
{
    int32_t c = hex4(r);
    if (c < 0) {
        return false;
    }
    r->at += 4;
    if (c >= 0xd800 && c < 0xdc00 && r->end - r->at >= 6 && memcmp(r->at, "\\u", 2) == 0) {
        struct reader ahead = {.at = r->at + 2, .end = r->end};
        int32_t low = hex4(&ahead);
        if (low >= 0xdc00 && low < 0xe000) {
            r->at += 6;
            c = 0x10000 + ((c - 0xd800) << 10) + (low - 0xdc00);
        }
    }
    put_utf8(to, (uint32_t)c);
    return true;
}

static void put_literal(const struct reader *r, char c, struct bytes *to)
{
    if (r->is_utf8) {
        bytes_append(to, &c, 1);
    } else {
        put_utf8(to, (uint8_t)c);
    }
}

/* Decodes the escape sequence after a backslash. Returns false if it is malformed. */
static bool put_escaped(struct reader *r, struct bytes *to)
{
    static const char from[] = "tnrf";
    static const char into[] = "\t\n\r\f";
    if (r->at == r->end) {
        return true;
    }
    char c = *r->at++;
    const char *known = strchr(from, c);
    if (c == 'u') {
        return put_unicode(r, to);
    }
    put_literal(r, (char)(known != NULL && c != '\0' ? into[known - from] : c), to);
    return true;
}

/* Reads a key up to its separator, or a value up to the end of the line. */
static bool read_token(struct reader *r, bool is_key, struct bytes *to)
{
    to->size = 0;
    while (r->at < r->end) {
        if (is_key && (*r->at == '=' || *r->at == ':' || is_blank(*r->at))) {
            break;
        }
        char c = *r->at++;
        if (c != '\\') {
            put_literal(r, c, to);
        } else if (!put_escaped(r, to)) {
            return false;
        }
    }
    bytes_append(to, "", 1);
    return true;
}

static bool read_pair(struct reader *r, struct bytes *key, struct bytes *value)
{
    if (!read_token(r, true, key)) {
        return false;
    }
    skip_blanks(r);
    if (r->at < r->end && (*r->at == '=' || *r->at == ':')) {
        r->at++;
        skip_blanks(r);
    }
    return read_token(r, false, value);
}

static void wipe(struct bytes *b)
{
    if (b->capacity > 0) {
        explicit_bzero(b->data, b->capacity);
    }
    bytes_free(b);
}

/* Joins a line and its continuation lines. The result is empty for a comment or a blank line. */
static void read_logical_line(struct reader *r, struct bytes *to)
{
    to->size = 0;
    for (bool continues = true; continues && r->at < r->end; skip_line_end(r)) {
        skip_blanks(r);
        const char *start = r->at;
        for (continues = false; r->at < r->end && !is_line_end(*r->at); r->at++) {
            continues = *r->at == '\\' && !continues;
        }
        if (r->at == start || (to->size == 0 && (*start == '#' || *start == '!'))) {
            continues = false;
        } else {
            bytes_append(to, start, (size_t)(r->at - start) - continues);
        }
    }
}

static bool contains_nul(const struct bytes *token)
{
    return strlen((const char *)token->data) + 1 < token->size;
}

static enum err read_entries(const char *file, struct reader r, properties_entry entry, void *ctx,
                             struct err_text *text)
{
    struct bytes joined = {0};
    struct bytes key = {0};
    struct bytes value = {0};
    enum err e = ERR_NONE;
    while (e == ERR_NONE && r.at < r.end) {
        int line = r.line;
        read_logical_line(&r, &joined);
        if (joined.size == 0) {
            continue;
        }
        const char *start = (const char *)joined.data;
        struct reader pair = {start, start + joined.size, line, r.is_utf8};
        if (!read_pair(&pair, &key, &value)) {
            err_set(text, "%s:%d: four hexadecimal digits are expected after \\u", file, line);
            e = ERR_INVALID;
        } else if (contains_nul(&key) || contains_nul(&value)) {
            err_set(text, "%s:%d: the character U+0000 is not allowed", file, line);
            e = ERR_INVALID;
        } else {
            e = entry(ctx, line, (const char *)key.data, (const char *)value.data, text);
        }
    }
    wipe(&joined);
    wipe(&key);
    wipe(&value);
    return e;
}

enum err properties_read(const char *file, const char *data, size_t size, properties_entry entry,
                         void *ctx, struct err_text *text)
{
    return read_entries(file, (struct reader){data, data + size, 1, false}, entry, ctx, text);
}

enum err properties_read_utf8(const char *file, const char *data, size_t size,
                              properties_entry entry, void *ctx, struct err_text *text)
{
    return read_entries(file, (struct reader){data, data + size, 1, true}, entry, ctx, text);
}
