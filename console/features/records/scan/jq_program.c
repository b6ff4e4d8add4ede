#include "console/features/records/scan/jq_program.h"

#include <jq.h>

#include "console/features/records/formats/format.h"
#include "console/features/records/formats/json_text.h"
#include "console/features/records/scan/jq_filter.h"
#include "console/features/records/scan/jq_numbers.h"

/* Replaces the functions that make no sense for one record. Definitions before the expression also
 * rule out `import` and `include`. `tonumber` and `fromjson` call the built-in `debug`, and so
 * on_debug(), when they round a number. Adding 0 makes libjq 1.7 round it as 1.6 does. */
static const char prelude[] =
    "def _refuse(name): error(name + \" is not available\");"
    "def input: _refuse(\"input\"); def inputs: _refuse(\"inputs\"); def env: _refuse(\"env\");"
    "def halt: _refuse(\"halt\"); def halt_error(code): _refuse(\"halt_error\");"
    "def halt_error: halt_error(1);"
    "def _checked(parse): . as $text | parse | if ($text | type) == \"string\" and"
    " any(.. | numbers; . >= 9007199254740992 or . <= -9007199254740992)"
    " then . as $parsed | $text | debug | $parsed | (.. | numbers) |= . + 0 else . end;"
    "def _tonumber: _checked(tonumber); def tonumber: _tonumber;"
    "def _fromjson: _checked(fromjson); def fromjson: _fromjson;"
    "def debug: .;\n";

struct jq_program {
    jq_state *jq;
    bool computes;
    size_t max_output_bytes;
    struct jq_numbers literals;
    struct jq_numbers numbers; /* Those of the expression and the current record. */
    struct jq_result *result;
    struct bytes output;
    struct bytes second_output;
};

/* The parts of a request. */
struct record_parts {
    struct wire_bytes texts[JQ_PART_COUNT];
    bool is_json[JQ_PART_COUNT];
    const char *formats[JQ_PART_COUNT]; /* The members of "decoded". NULL for null. */
    jv values[JQ_PART_COUNT];
};

/* Keeps the first line of the first message. Its position would refer to the prelude too. */
static void on_compile_error(void *ctx, jv message)
{
    struct err_text *error = ctx;
    if (error->text[0] == '\0' && jv_get_kind(message) == JV_KIND_STRING) {
        const char *text = jv_string_value(message);
        text += strncmp(text, "jq: error: ", 11) == 0 ? 11 : 0;
        const char *end = strstr(text, " (Unix shell quoting");
        end = end != NULL ? end : strstr(text, " at <top-level>");
        err_set(error, "%.*s", (int)(end != NULL ? (size_t)(end - text) : strcspn(text, "\n")),
                text);
    }
    jv_free(message);
}

static void report_rounding(struct jq_result *result, bool is_negative, struct wire_str digits)
{
    result->is_inexact = true;
    err_set(&result->reason, "jq rounds %s%.*s", is_negative ? "-" : "",
            digits.size < 100 ? (int)digits.size : 100, digits.data);
}

static void on_debug(void *ctx, jv text)
{
    report_rounding(((struct jq_program *)ctx)->result, false, wire_str(jv_string_value(text)));
    jv_free(text);
}

/* The worker has no environment, so $ENV would silently give null for every name. */
static bool names_environment(const char *expression)
{
    bool is_quoted = false;
    for (const char *at = expression; *at != '\0'; at++) {
        if (!is_quoted && strncmp(at, "$ENV", 4) == 0 && !isalnum((unsigned char)at[4]) &&
            at[4] != '_') {
            return true;
        }
        if (is_quoted && strncmp(at, "\\(", 2) == 0) {
            return strstr(at, "$ENV") != NULL; /* The end of an interpolation is not looked for. */
        }
        is_quoted = is_quoted != (*at == '"');
        at += at[0] == '\\' && at[1] != '\0';
    }
    return false;
}

struct jq_program *jq_program_compile(const char *expression, size_t max_output_bytes,
                                      struct err_text *error)
{
    LOCAL_BYTES(text);
    jq_state *jq = jq_init();
    error->text[0] = '\0';
    jq_set_error_cb(jq, on_compile_error, error);
    bytes_printf(&text, "%s%s", prelude, expression);
    if (names_environment(expression)) {
        err_set(error, "$ENV is not available");
    } else if (expression[strspn(expression, " \t\n")] == '\0') {
        err_set(error, "it is empty");
    }
    bool compiled = error->text[0] == '\0' && jq_compile(jq, (char *)text.data);
    if (!compiled) {
        jq_teardown(&jq);
        return NULL;
    }
    struct jq_program *p =
        MEM_NEW(struct jq_program, .jq = jq, .max_output_bytes = max_output_bytes);
    p->computes = jq_numbers_add_expression(&p->literals, expression);
    jq_set_debug_cb(jq, on_debug, p);
    return p;
}

static jv parse_json(struct wire_bytes text)
{
    return jv_parse_sized((const char *)text.data, text.size);
}

/* Returns true if libjq has refused JSON that may be valid. It must not pass for plain text. */
static bool exceeds_parser(jv parsed)
{
    if (jv_is_valid(parsed)) {
        return false;
    }
    jv message = jv_invalid_get_msg(jv_copy(parsed));
    const char *text = jv_get_kind(message) == JV_KIND_STRING ? jv_string_value(message) : "";
    bool exceeds = strncmp(text, "Exceeds depth limit", 19) == 0 ||
                   strncmp(text, "Invalid \\uXXXX\\uXXXX surrogate", 30) == 0;
    jv_free(message);
    return exceeds;
}

/* Raw text counts as JSON only if it is an object or an array, so that the key 007 stays intact. */
static void parse_part(struct record_parts *r, int part)
{
    struct wire_bytes text = r->texts[part];
    if (text.size < 0 || r->is_json[part]) {
        r->values[part] = text.size < 0 ? jv_null() : parse_json(text);
        r->formats[part] = text.size < 0 ? NULL : "schema";
        return;
    }
    if (!record_is_text(text)) {
        LOCAL_BYTES(hex);
        json_text_add_hex(&hex, text);
        r->values[part] = jv_string_sized((char *)hex.data + 1, (int)hex.size - 2);
        r->formats[part] = "hex";
        return;
    }
    jv parsed = parse_json(text);
    r->is_json[part] = jv_get_kind(parsed) == JV_KIND_OBJECT ||
                       jv_get_kind(parsed) == JV_KIND_ARRAY || exceeds_parser(parsed);
    r->formats[part] = r->is_json[part] ? "json" : "text";
    r->values[part] =
        r->is_json[part] ? jv_copy(parsed) : jv_string_sized((const char *)text.data, text.size);
    jv_free(parsed);
}

/* Consumes `pairs`. A name that occurs more than once gets the list of its values. */
static jv group_headers(jv pairs)
{
    jv headers = jv_object();
    for (int i = 0; i < jv_array_length(jv_copy(pairs)); i++) {
        jv pair = jv_array_get(jv_copy(pairs), i);
        jv name = jv_array_get(jv_copy(pair), 0);
        jv value = jv_array_get(pair, 1);
        jv earlier = jv_object_get(jv_copy(headers), jv_copy(name));
        if (jv_is_valid(earlier)) {
            /* Without a second reference, the list grows in place. */
            headers = jv_object_set(headers, jv_copy(name), jv_null());
            value = jv_array_append(
                jv_get_kind(earlier) == JV_KIND_ARRAY ? earlier : JV_ARRAY(earlier), value);
        }
        headers = jv_object_set(headers, name, value);
    }
    jv_free(pairs);
    return headers;
}

/* Consumes `value`. libjq 1.7 keeps the digits of a parsed number, and would compare those of a
 * substitute with those of a literal in the expression. With doubles, it compares as 1.6 does. */
static jv with_doubles(jv value)
{
    jv_kind kind = jv_get_kind(value);
    if (kind == JV_KIND_NUMBER) {
        double number = jv_number_value(value);
        jv_free(value);
        return jv_number(number);
    }
    if (kind == JV_KIND_ARRAY || kind == JV_KIND_OBJECT) {
        jv keys = jv_keys_unsorted(jv_copy(value));
        for (int i = 0; i < jv_array_length(jv_copy(keys)); i++) {
            jv key = jv_array_get(jv_copy(keys), i);
            jv item = with_doubles(jv_get(jv_copy(value), jv_copy(key)));
            value = jv_set(value, key, item);
        }
        jv_free(keys);
    }
    return value;
}

static jv part_value(const struct jq_program *p, const struct record_parts *r, int part,
                     bool as_strings)
{
    if (p->numbers.wide_count == 0 || !r->is_json[part]) {
        return jv_copy(r->values[part]);
    }
    LOCAL_BYTES(text);
    jq_numbers_rewrite(&p->numbers, r->texts[part], as_strings, &text);
    return with_doubles(parse_json(bytes_view(&text)));
}

static jv build_input(const struct jq_program *p, const struct record_parts *r, bool as_strings)
{
    jv input = part_value(p, r, JQ_PART_METADATA, as_strings);
    jv headers = group_headers(jv_object_get(jv_copy(input), jv_string("headers")));
    jv formats = jv_object();
    input = jv_object_set(input, jv_string("headers"), headers);
    for (int part = JQ_PART_KEY; part <= JQ_PART_VALUE; part++) {
        jv name = jv_string(part == JQ_PART_KEY ? "key" : "value");
        input = jv_object_set(input, jv_copy(name), part_value(p, r, part, as_strings));
        formats = jv_object_set(formats, name,
                                r->formats[part] == NULL ? jv_null() : jv_string(r->formats[part]));
    }
    return jv_object_set(input, jv_string("decoded"), formats);
}

/* Consumes `value`, and appends it as JSON with the digits of wide numbers between `quote`s. */
static void add_output(const struct jq_numbers *numbers, jv value, const char *quote,
                       struct bytes *out)
{
    jv_kind kind = jv_get_kind(value);
    const struct jq_number *wide =
        kind == JV_KIND_NUMBER ? jq_numbers_find(numbers, jv_number_value(value)) : NULL;
    if (wide != NULL) {
        bytes_printf(out, "%s%s%.*s%s", quote, wide->is_negative ? "-" : "", (int)wide->digits.size,
                     wide->digits.data, quote);
    } else if (numbers->wide_count > 0 && (kind == JV_KIND_ARRAY || kind == JV_KIND_OBJECT)) {
        jv keys = jv_keys_unsorted(jv_copy(value));
        bytes_printf(out, "%c", kind == JV_KIND_ARRAY ? '[' : '{');
        for (int i = 0; i < jv_array_length(jv_copy(keys)); i++) {
            jv key = jv_array_get(jv_copy(keys), i);
            bytes_printf(out, "%s", i == 0 ? "" : ",");
            if (kind == JV_KIND_OBJECT) {
                add_output(numbers, jv_copy(key), quote, out);
                bytes_printf(out, ":");
            }
            add_output(numbers, jv_get(jv_copy(value), key), quote, out);
        }
        bytes_printf(out, "%c", kind == JV_KIND_ARRAY ? ']' : '}');
        jv_free(keys);
    } else {
        jv text = jv_dump_string(jv_copy(value), 0);
        bytes_printf(out, "%s", jv_string_value(text));
        jv_free(text);
    }
    jv_free(value);
}

/* Consumes an invalid value that has a message. */
static void describe_error(jv invalid, struct err_text *error)
{
    jv message = jv_invalid_get_msg(invalid);
    message = jv_get_kind(message) == JV_KIND_STRING ? message : jv_dump_string(message, 0);
    err_set(error, "%s", jv_string_value(message));
    jv_free(message);
}

/* Consumes `input`. `out` is left empty unless the outcome is JQ_PROJECTION. */
static enum jq_outcome evaluate(struct jq_program *p, jv input, const char *quote,
                                struct bytes *out, struct err_text *error)
{
    enum jq_outcome outcome = JQ_NO_MATCH;
    size_t repeats = 0; /* The outputs so far, while each is the record. */
    jv value;
    out->size = 0;
    jq_start(p->jq, jv_copy(input), 0);
    while (outcome != JQ_ABORTED && jv_is_valid(value = jq_next(p->jq))) {
        if (outcome != JQ_PROJECTION && jv_equal(jv_copy(value), jv_copy(input))) {
            outcome = JQ_MATCH;
            repeats++;
            jv_free(value);
            continue;
        }
        for (; repeats > 0 && out->size <= p->max_output_bytes; repeats--) {
            add_output(&p->numbers, jv_copy(input), quote, out);
            bytes_printf(out, "\n");
        }
        add_output(&p->numbers, value, quote, out);
        bytes_printf(out, "\n");
        outcome = out->size > p->max_output_bytes ? JQ_ABORTED : JQ_PROJECTION;
    }
    if (outcome != JQ_ABORTED && jv_invalid_has_msg(jv_copy(value))) {
        describe_error(value, error);
        outcome = JQ_ERROR;
    }
    jv_free(input);
    out->size = outcome == JQ_PROJECTION ? out->size - 1 : 0;
    return outcome;
}

/* Returns true if the expression gives the same result when wide numbers are strings. It has then
 * computed nothing from them. */
static bool ignores_wide_numbers(struct jq_program *p, const struct record_parts *r)
{
    struct bytes *first = &p->output;
    struct bytes *second = &p->second_output;
    return evaluate(p, build_input(p, r, false), "\"", first, NULL) ==
               evaluate(p, build_input(p, r, true), "\"", second, NULL) &&
           bytes_equal(bytes_view(first), bytes_view(second));
}

/* Fills p->numbers. Returns a number whose rounding may change the result, or NULL. */
static const struct jq_number *prepare_numbers(struct jq_program *p, const struct record_parts *r)
{
    struct jq_numbers *n = &p->numbers;
    n->count = 0;
    n->wide_count = p->literals.wide_count;
    for (size_t i = 0; i < p->literals.count; i++) {
        *MEM_PUSH(n->items, n->count, n->capacity) = p->literals.items[i];
    }
    for (int part = 0; part < JQ_PART_COUNT; part++) {
        if (r->is_json[part]) {
            jq_numbers_add_json(n, r->texts[part]);
        }
    }
    const struct jq_number *ambiguous = n->wide_count == 0 ? NULL : jq_numbers_assign(n);
    for (size_t i = 0; ambiguous == NULL && p->computes && i < n->count; i++) {
        if (n->items[i].is_wide && !n->items[i].is_literal) {
            return ignores_wide_numbers(p, r) ? NULL : &n->items[i];
        }
    }
    return ambiguous;
}

void jq_program_run(struct jq_program *p, const struct jq_request *request, const uint8_t *body,
                    struct jq_result *result)
{
    struct record_parts r;
    *result = (struct jq_result){.outcome = JQ_NO_MATCH};
    p->result = result;
    for (int part = 0; part < JQ_PART_COUNT; part++) {
        r.texts[part] = (struct wire_bytes){body, request->sizes[part]};
        r.is_json[part] = request->is_json[part] != 0;
        body += request->sizes[part] > 0 ? request->sizes[part] : 0;
        parse_part(&r, part);
        if (!jv_is_valid(r.values[part])) {
            describe_error(jv_copy(r.values[part]), &result->reason);
            char *quotation = strstr(result->reason.text, " (while parsing");
            if (quotation != NULL) {
                *quotation = '\0';
            }
            err_wrap(&result->reason, "cannot parse the %s", part == JQ_PART_KEY ? "key" : "value");
            result->outcome = JQ_ERROR;
        }
    }
    if (result->outcome != JQ_ERROR) {
        const struct jq_number *rounded = prepare_numbers(p, &r);
        /* Only the last run may report the parsing of a wide number. */
        result->is_inexact = false;
        if (rounded != NULL) {
            report_rounding(result, rounded->is_negative, rounded->digits);
        }
        result->outcome = evaluate(p, build_input(p, &r, false), "", &p->output, &result->reason);
        result->is_inexact = result->is_inexact && result->outcome != JQ_ERROR;
        result->projection = bytes_view(&p->output);
    }
    for (int part = 0; part < JQ_PART_COUNT; part++) {
        jv_free(r.values[part]);
    }
}
