#include "console/cluster/message_browser_page.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"
#include "console/model/model.h"
#include "console/model/time_format.h"
#include "common/base/utf8.h"
#include "common/wire/string_codec.h"

bool record_page_parse_start(const char *word, int64_t now_ms, struct record_page_start *out)
{
    char *end = NULL;
    if (word[0] == '\0' || strcmp(word, "latest") == 0) {
        *out = (struct record_page_start){RECORD_PAGE_TAIL, RECORD_PAGE_MAX_RECORDS / 2};
        return true;
    }
    if (strcmp(word, "earliest") == 0) {
        *out = (struct record_page_start){RECORD_PAGE_EARLIEST, 0};
        return true;
    }
    bool tail = word[0] == '-';
    long long n = strtoll(word + tail, &end, 10);
    if (word[tail] >= '0' && word[tail] <= '9' && *end == '\0' && strlen(word) <= 19) {
        n = tail && n > RECORD_PAGE_MAX_RECORDS ? RECORD_PAGE_MAX_RECORDS : n;
        *out = (struct record_page_start){tail ? RECORD_PAGE_TAIL : RECORD_PAGE_OFFSET, n};
        return !tail || n > 0;
    }
    out->kind = RECORD_PAGE_TIME;
    return time_parse(word, now_ms, &out->value);
}

struct record_page *record_page_new(const char *topic, int32_t partition,
                                    struct record_page_start from)
{
    struct record_page *m = mem_zalloc(sizeof *m);
    m->refs = 1;
    m->topic = arena_strdup(&m->arena, topic);
    m->partition = partition;
    m->from = from;
    m->log_start = MODEL_UNKNOWN;
    m->log_end = MODEL_UNKNOWN;
    return m;
}

const struct record_page *record_page_ref(const struct record_page *m)
{
    union {
        const struct record_page *shared;
        struct record_page *own;
        /* Cast away const to update the reference count, the only field that changes once a page is
         * shared. */
    } u = {.shared = m};
    u.own->refs++;
    return m;
}

void record_page_unref(const struct record_page *m)
{
    union {
        const struct record_page *shared;
        struct record_page *own;
    } u = {.shared = m};
    if (m == NULL || --u.own->refs > 0) {
        return;
    }
    arena_free(&u.own->arena);
    mem_free(u.own->items);
    mem_free(u.own);
}

static struct message_part copy_field(struct record_page *m, struct wire_bytes bytes)
{
    int32_t size = bytes.size > RECORD_PAGE_FIELD_BYTES ? RECORD_PAGE_FIELD_BYTES : bytes.size;
    return (struct message_part){
        .data = bytes.size < 0 ? NULL : arena_dup(&m->arena, bytes.data, (size_t)size),
        .size = size,
        .full_size = bytes.size,
    };
}

static const char *marker_name(struct wire_bytes key)
{
    switch (record_control_type(key)) {
    case CONTROL_ABORT:
        return "transaction abort marker";
    case CONTROL_COMMIT:
        return "transaction commit marker";
    default:
        return "control record";
    }
}

static void add_headers(struct record_page *m, struct message *to, struct record *r)
{
    struct record_header header;
    to->headers = arena_array(&m->arena, (size_t)r->header_count + 1, sizeof *to->headers);
    while (to->header_count < r->header_count && record_next_header(r, &header)) {
        const char *key = wire_str_dup(&m->arena, wire_str_import(&m->arena, header.key));
        to->headers[to->header_count++] =
            (struct message_header){key == NULL ? "" : key, copy_field(m, header.value)};
    }
}

static const char *codec_name(enum batch_codec codec)
{
    static const char *const names[] = {[BATCH_GZIP] = "gzip",
                                        [BATCH_SNAPPY] = "snappy",
                                        [BATCH_LZ4] = "lz4",
                                        [BATCH_ZSTD] = "zstd"};
    return (size_t)codec < sizeof names / sizeof *names ? names[codec] : "unknown";
}

bool record_page_is_full(const struct record_page *m)
{
    return m->count >= RECORD_PAGE_MAX_RECORDS || m->arena.used_bytes >= RECORD_PAGE_TOTAL_BYTES;
}

static struct message *add_item(struct record_page *m, int64_t offset, int64_t timestamp_ms)
{
    struct message *to = MEM_PUSH(m->items, m->count, m->capacity);
    *to = (struct message){.offset = offset,
                           .timestamp_ms = timestamp_ms < 0 ? MODEL_NONE : timestamp_ms,
                           .key = {NULL, -1, -1},
                           .value = {NULL, -1, -1}};
    return to;
}

/* Adds the batch's records from offset `next` onwards to the page, until the page is full. Returns
 * the offset at which to continue reading. */
static int64_t add_batch(struct record_page *m, const uint8_t *data, const struct batch *b,
                         int64_t next)
{
    struct record_iterator walk;
    struct record r;
    struct err_text why;
    bool crc_ok = batch_crc_ok(data, b);
    err_set(&why, "CRC mismatch");
    if (!crc_ok ||
        record_iterator_init(&walk, data, b->size, RECORD_PAGE_BATCH_BYTES, &why) != ERR_NONE) {
        add_item(m, b->base_offset, b->max_timestamp)->marker =
            arena_printf(&m->arena, "unreadable batch: %s", why.text);
        return batch_next_offset(b);
    }
    while (!record_page_is_full(m) && record_iterator_next(&walk, &r)) {
        if (r.offset < next) {
            continue;
        }
        struct message *to = add_item(m, r.offset, r.timestamp);
        to->codec = batch_codec(b) == BATCH_NONE ? NULL : codec_name(batch_codec(b));
        to->marker = (b->attributes & BATCH_CONTROL) != 0 ? marker_name(r.key) : NULL;
        to->key = copy_field(m, r.key);
        to->value = copy_field(m, r.value);
        add_headers(m, to, &r);
        next = r.offset + 1;
    }
    if (walk.in.error != ERR_NONE) {
        add_item(m, next, b->max_timestamp)->marker = "unreadable record";
    }
    record_iterator_free(&walk);
    return record_page_is_full(m) ? next : batch_next_offset(b);
}

int64_t record_page_add(struct record_page *m, const void *batches, size_t size, int64_t next)
{
    const uint8_t *at = batches;
    struct batch b;
    while (!record_page_is_full(m) && size > 0) {
        struct err_text why;
        enum err e = batch_parse(at, size, &b, &why);
        if (e == ERR_TRUNCATED) {
            break;
        }
        if (e != ERR_NONE) {
            m->error = arena_strdup(&m->arena, why.text);
            break;
        }
        next = batch_next_offset(&b) > next ? add_batch(m, at, &b, next) : next;
        at += b.size;
        size -= b.size;
    }
    return next;
}

const char *record_page_format_name(enum record_page_format format)
{
    static const char *const names[RECORD_PAGE_FORMATS] = {"auto", "text", "JSON", "hex"};
    ASSERT((int)format >= 0 && format < RECORD_PAGE_FORMATS);
    return names[format];
}

/* The size of the UTF-8 character at `s`, or 0 if it is malformed. */
static int32_t character_size(const uint8_t *s, int32_t left)
{
    uint32_t code;
    size_t size = utf8_next(UTF8_STANDARD, (const char *)s, (size_t)left, &code);
    return code == UTF8_MALFORMED ? 0 : (int32_t)size;
}

bool record_page_is_text(struct message_part part)
{
    for (int32_t i = 0, used = 0; i < part.size; i += used) {
        uint8_t byte = part.data[i];
        used = character_size(part.data + i, part.size - i);
        /* If the key or value was truncated for display, tolerate an incomplete UTF-8 character at
         * its end. */
        bool truncated = part.full_size > part.size && part.size - i < 4;
        if ((used == 0 && !truncated) ||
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
    for (size_t i = 0; i < sizeof literals / sizeof *literals; i++) {
        if (size == (int32_t)strlen(literals[i]) && memcmp(s, literals[i], (size_t)size) == 0) {
            return size;
        }
    }
    for (int32_t i = 0; i < size; i++) {
        if (strchr("0123456789+-.eE", s[i]) == NULL) {
            return 0;
        }
    }
    return size;
}

/* Returns the length of the JSON string at `s` including quotes, or `left` if it is
 * unterminated. */
static int32_t json_string_size(const uint8_t *s, int32_t left)
{
    int32_t i = 1;
    while (i < left && s[i] != '"') {
        i += s[i] == '\\' ? 2 : 1;
    }
    return i < left ? i + 1 : left;
}

/* Returns true for exactly one JSON object or array. Checking the first byte is not enough: a log
 * line can also start with a bracket, and must not be reformatted. */
static bool is_json(struct message_part part)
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
            used = c == '"' ? json_string_size(part.data + i, part.size - i)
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
    return (depth > 0 ? part.full_size > part.size : after_value) && record_page_is_text(part);
}

/* Picks the display format. Data that is not JSON falls back to text or hex. */
static enum record_page_format resolve_format(struct message_part part,
                                              enum record_page_format format)
{
    if (format == RECORD_PAGE_TEXT || format == RECORD_PAGE_HEX) {
        return format;
    }
    return is_json(part)               ? RECORD_PAGE_JSON
           : record_page_is_text(part) ? RECORD_PAGE_TEXT
                                       : RECORD_PAGE_HEX;
}

void record_page_format_line(struct message_part part, enum record_page_format format, char *out,
                             size_t size)
{
    ASSERT(size > 4);
    size_t at = 0;
    bool hex = resolve_format(part, format) == RECORD_PAGE_HEX;
    for (int32_t i = 0; i < part.size && at + 4 < size; i++) {
        uint8_t byte = part.data[i];
        if (hex) {
            at += (size_t)snprintf(out + at, size - at, "%02x", byte);
        } else {
            out[at++] = (char)(isspace(byte) ? ' ' : byte == '\0' ? '?' : byte);
        }
    }
    out[at] = '\0';
}

static void add_hex(struct message_part part, struct bytes *out)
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

/* Pretty-prints JSON by changing only whitespace, preserving numbers, key order and duplicate
 * keys. */
static void add_json(struct message_part part, struct bytes *out)
{
    int depth = 0;
    bool quoted = false;
    for (int32_t i = 0; i < part.size; i++) {
        char c = (char)part.data[i];
        if (quoted) {
            bytes_append(out, &c, 1);
            if (c == '\\' && i + 1 < part.size) {
                bytes_append(out, &part.data[++i], 1);
            }
            quoted = c != '"';
        } else if (c == '}' || c == ']') {
            bool empty = out->size > 0 && (out->data[out->size - 1] == (c == '}' ? '{' : '['));
            depth -= depth > 0;
            if (!empty) {
                new_line(out, depth);
            }
            bytes_append(out, &c, 1);
        } else if (!isspace((unsigned char)c)) {
            bool opened = out->size > 0 &&
                          (out->data[out->size - 1] == '{' || out->data[out->size - 1] == '[');
            if (opened) {
                new_line(out, depth);
            }
            bytes_append(out, &c, 1);
            depth += c == '{' || c == '[';
            quoted = c == '"';
            if (c == ',') {
                new_line(out, depth);
            } else if (c == ':') {
                bytes_append(out, " ", 1);
            }
        }
    }
}

void record_page_format_full(struct message_part part, enum record_page_format format,
                             struct bytes *out)
{
    switch (resolve_format(part, format)) {
    case RECORD_PAGE_HEX:
        add_hex(part, out);
        break;
    case RECORD_PAGE_JSON: {
        struct bytes formatted = {0};
        add_json(part, &formatted);
        bytes_append(out, formatted.data, formatted.size);
        bytes_free(&formatted);
        break;
    }
    default:
        bytes_append(out, part.data, part.size > 0 ? (size_t)part.size : 0);
        break;
    }
}
