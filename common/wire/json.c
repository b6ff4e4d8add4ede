#include "common/wire/json.h"

#include <math.h>

#include "common/base/utf8.h"
#include "common/wire/codec_table.h"

struct writer {
    int16_t version;
    wire_json_bytes_fn *append_bytes;
    struct bytes *out;
};

static void append_string(struct bytes *out, struct wire_str text)
{
    static const char escaped[] = "\"\\\b\f\n\r\t";
    static const char letters[] = "\"\\bfnrt";
    bytes_printf(out, "\"");
    for (size_t at = 0; at < (size_t)text.size;) {
        uint32_t code = 0;
        size_t size = utf8_next(UTF8_INTERNAL, text.data + at, (size_t)text.size - at, &code);
        const char *found = code > 0 && code < 0x80 ? strchr(escaped, (int)code) : NULL;
        if (found != NULL) {
            bytes_printf(out, "\\%c", letters[found - escaped]);
        } else if (code < ' ') {
            bytes_printf(out, "\\u%04" PRIX32, code);
        } else {
            bytes_append(out, text.data + at, size);
        }
        at += size;
    }
    bytes_printf(out, "\"");
}

/* Uses the fewest digits that identify the value, in the notation of Java's Double.toString. */
static void append_double(struct bytes *out, double value)
{
    enum { DECIMALS_MAX = 16 };
    if (!isfinite(value)) {
        bytes_printf(out, "\"%s\"", isnan(value) ? "NaN" : value < 0 ? "-Infinity" : "Infinity");
        return;
    }
    char text[40];
    int decimals = 0;
    do {
        snprintf(text, sizeof text, "%.*e", ++decimals, value);
    } while (decimals < DECIMALS_MAX && strtod(text, NULL) != value);
    int mantissa_size = (int)strcspn(text, "e");
    int exponent = (int)strtol(text + mantissa_size + 1, NULL, 10);
    if (exponent < -3 || exponent >= 7) {
        bytes_printf(out, "%.*sE%d", mantissa_size, text, exponent);
        return;
    }
    decimals -= exponent + (text[mantissa_size - 1] == '0');
    bytes_printf(out, "%.*f", decimals > 1 ? decimals : 1, value);
}

static void append_struct(const struct writer *w, const struct wire_struct *type, const void *at);

static void append_element(const struct writer *w, const struct wire_field *f, const void *at)
{
    if (at == NULL || (f->kind == WIRE_KIND_STR && ((const struct wire_str *)at)->size < 0) ||
        (f->kind == WIRE_KIND_BYTES && ((const struct wire_bytes *)at)->size < 0)) {
        bytes_printf(w->out, "null");
    } else if (f->kind == WIRE_KIND_BOOL) {
        bytes_printf(w->out, "%s", *(const bool *)at ? "true" : "false");
    } else if (f->kind == WIRE_KIND_F64) {
        append_double(w->out, *(const double *)at);
    } else if (f->kind == WIRE_KIND_UUID) {
        bytes_printf(w->out, "\"%s\"", UUID_TEXT(at));
    } else if (f->kind == WIRE_KIND_STR) {
        append_string(w->out, *(const struct wire_str *)at);
    } else if (f->kind == WIRE_KIND_BYTES) {
        w->append_bytes(f->name, *(const struct wire_bytes *)at, w->out);
    } else if (f->kind == WIRE_KIND_STRUCT) {
        append_struct(w, f->type, at);
    } else {
        bytes_printf(w->out, "%" PRId64, wire_field_integer(f, at));
    }
}

static void append_array(const struct writer *w, const struct wire_field *f,
                         const struct wire_array *array)
{
    if (array->count < 0) {
        bytes_printf(w->out, "null");
        return;
    }
    bytes_printf(w->out, "[");
    for (int32_t i = 0; i < array->count; i++) {
        bytes_printf(w->out, "%s", i > 0 ? "," : "");
        append_element(w, f, (const uint8_t *)array->items + (size_t)i * wire_element_size(f));
    }
    bytes_printf(w->out, "]");
}

static void append_name(struct bytes *out, const char *name)
{
    bytes_printf(out, "\"");
    for (const char *at = name; *at != '\0'; at++) {
        if (*at != '_') {
            bytes_printf(out, "%c", at > name && at[-1] == '_' ? toupper((unsigned char)*at) : *at);
        }
    }
    bytes_printf(out, "\":");
}

static void append_struct(const struct writer *w, const struct wire_struct *type, const void *at)
{
    const char *separator = "";
    bytes_printf(w->out, "{");
    for (const struct wire_field *f = type->fields; f < type->fields + type->count; f++) {
        const void *value = (const uint8_t *)at + f->offset;
        if (!wire_field_exists(f, w->version) ||
            (wire_field_is_tagged(f, w->version) && wire_field_is_default(f, value))) {
            continue;
        }
        bytes_printf(w->out, "%s", separator);
        separator = ",";
        append_name(w->out, f->name);
        if (f->flags & WIRE_ARRAY) {
            append_array(w, f, value);
        } else {
            append_element(w, f, (f->flags & WIRE_POINTER) ? *(const void *const *)value : value);
        }
    }
    bytes_printf(w->out, "}");
}

void wire_json_append(const struct wire_message *m, int16_t version, const void *msg,
                      wire_json_bytes_fn *append_bytes, struct bytes *out)
{
    append_struct(&(struct writer){version, append_bytes, out}, &m->body, msg);
}
