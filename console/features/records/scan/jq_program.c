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

/* The names in the expression's input, in their order there. */
enum name {
    TOPIC,
    PARTITION,
    OFFSET,
    TIMESTAMP,
    TRANSACTION,
    KEY_TYPE,
    VALUE_TYPE,
    HEADERS,
    KEY,
    VALUE,
    DECODED,
    NAME_COUNT
};

/* What a key or a value was taken for. */
enum form { FORM_NULL, FORM_SCHEMA, FORM_JSON, FORM_TEXT, FORM_HEX, FORM_COUNT };

struct jq_program {
    jq_state *jq;
    bool computes;
    size_t max_output_bytes;
    /* These values are the same for all records. */
    jv names[NAME_COUNT];
    jv topic;
    jv no_headers;
    jv forms[FORM_COUNT][FORM_COUNT]; /* The member "decoded", by the forms of key and value. */
    struct jq_numbers literals;
    struct jq_numbers numbers; /* Those of the expression and the current record. */
    struct jq_result *result;
    struct bytes position; /* The digits of the record's partition, offset and timestamp. */
    struct bytes output;
    struct bytes second_output;
};

struct parsed_record {
    const struct message *message;
    struct wire_bytes texts[MESSAGE_PART_COUNT];
    enum form forms[MESSAGE_PART_COUNT];
    jv values[MESSAGE_PART_COUNT];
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

static jv hex_value(struct wire_bytes data)
{
    LOCAL_BYTES(hex);
    json_text_add_hex(&hex, data);
    return jv_string_sized((char *)hex.data + 1, (int)hex.size - 2);
}

/* Returns what json_text_add_data() writes. */
static jv data_value(struct wire_bytes data)
{
    return data.size < 0          ? jv_null()
           : record_is_text(data) ? jv_string_sized((const char *)data.data, data.size)
                                  : hex_value(data);
}

static void build_constants(struct jq_program *p, const char *topic)
{
    static const char *const names[NAME_COUNT] = {
        "topic",      "partition", "offset", "timestamp", "transaction", "key_type",
        "value_type", "headers",   "key",    "value",     "decoded"};
    static const char *const forms[FORM_COUNT] = {NULL, "schema", "json", "text", "hex"};
    for (int i = 0; i < NAME_COUNT; i++) {
        p->names[i] = jv_string(names[i]);
    }
    p->topic = data_value(message_text_bytes(topic));
    p->no_headers = jv_object();
    for (int key = 0; key < FORM_COUNT; key++) {
        for (int value = 0; value < FORM_COUNT; value++) {
            p->forms[key][value] =
                JV_OBJECT(jv_copy(p->names[KEY]), data_value(message_text_bytes(forms[key])),
                          jv_copy(p->names[VALUE]), data_value(message_text_bytes(forms[value])));
        }
    }
}

struct jq_program *jq_program_compile(const char *expression, const char *topic,
                                      size_t max_output_bytes, struct err_text *error)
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
    build_constants(p, topic);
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
static enum form parse_part(const struct message_field *field, jv *out)
{
    struct wire_bytes text = message_field_content(field);
    if (text.size < 0 || field->decoded.size > 0) {
        *out = text.size < 0 ? jv_null() : parse_json(text);
        return text.size < 0 ? FORM_NULL : FORM_SCHEMA;
    }
    if (!record_is_text(text)) {
        *out = hex_value(text);
        return FORM_HEX;
    }
    if (ARRAY_ANY(c, text.data, text.size, *c == '{' || *c == '[')) {
        *out = parse_json(text);
        if (jv_get_kind(*out) == JV_KIND_OBJECT || jv_get_kind(*out) == JV_KIND_ARRAY ||
            exceeds_parser(*out)) {
            return FORM_JSON;
        }
        jv_free(*out);
    }
    *out = jv_string_sized((const char *)text.data, text.size);
    return FORM_TEXT;
}

static bool is_json(enum form form)
{
    return form == FORM_SCHEMA || form == FORM_JSON;
}

/* A name that occurs more than once gets the list of its values. */
static jv group_headers(const struct jq_program *p, const struct message *m)
{
    jv headers = jv_copy(p->no_headers);
    FOR_EACH(header, m->headers, m->header_count) {
        jv name = data_value(message_header_name(header));
        jv value = data_value(header->value);
        jv earlier = jv_object_get(jv_copy(headers), jv_copy(name));
        if (jv_is_valid(earlier)) {
            /* Without a second reference, the list grows in place. */
            headers = jv_object_set(headers, jv_copy(name), jv_null());
            value = jv_array_append(
                jv_get_kind(earlier) == JV_KIND_ARRAY ? earlier : JV_ARRAY(earlier), value);
        }
        headers = jv_object_set(headers, name, value);
    }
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

static jv parse_with_substitutes(const struct jq_program *p, struct wire_bytes json,
                                 bool as_strings)
{
    LOCAL_BYTES(text);
    jq_numbers_rewrite(&p->numbers, json, as_strings, &text);
    return with_doubles(parse_json(bytes_view(&text)));
}

static jv integer_value(const struct jq_program *p, int64_t number, bool as_strings)
{
    if (p->numbers.wide_count == 0) {
        return jv_number((double)number);
    }
    LOCAL_BYTES(digits);
    record_format_integer(number, 0, &digits);
    return parse_with_substitutes(p, bytes_view(&digits), as_strings);
}

static jv part_value(const struct jq_program *p, const struct parsed_record *r,
                     enum message_part part, bool as_strings)
{
    return p->numbers.wide_count > 0 && is_json(r->forms[part])
               ? parse_with_substitutes(p, r->texts[part], as_strings)
               : jv_copy(r->values[part]);
}

static jv build_input(const struct jq_program *p, const struct parsed_record *r, bool as_strings)
{
    const struct message *m = r->message;
    jv members[NAME_COUNT] = {
        [TOPIC] = jv_copy(p->topic),
        [PARTITION] = integer_value(p, m->partition, as_strings),
        [OFFSET] = integer_value(p, m->offset, as_strings),
        [TIMESTAMP] =
            m->timestamp_ms < 0 ? jv_null() : integer_value(p, m->timestamp_ms, as_strings),
        [TRANSACTION] = data_value(message_text_bytes(message_status_name(m))),
        [KEY_TYPE] = m->key.type.size > 0 ? data_value(m->key.type) : jv_invalid(),
        [VALUE_TYPE] = m->value.type.size > 0 ? data_value(m->value.type) : jv_invalid(),
        [HEADERS] = group_headers(p, m),
        [KEY] = part_value(p, r, MESSAGE_KEY, as_strings),
        [VALUE] = part_value(p, r, MESSAGE_VALUE, as_strings),
        [DECODED] = jv_copy(p->forms[r->forms[MESSAGE_KEY]][r->forms[MESSAGE_VALUE]])};
    jv input = jv_object();
    for (int i = 0; i < NAME_COUNT; i++) {
        if (jv_is_valid(members[i])) {
            input = jv_object_set(input, jv_copy(p->names[i]), members[i]);
        }
    }
    return input;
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
static bool ignores_wide_numbers(struct jq_program *p, const struct parsed_record *r)
{
    struct bytes *first = &p->output;
    struct bytes *second = &p->second_output;
    return evaluate(p, build_input(p, r, false), "\"", first, NULL) ==
               evaluate(p, build_input(p, r, true), "\"", second, NULL) &&
           bytes_equal(bytes_view(first), bytes_view(second));
}

/* Fills p->numbers. Returns a number whose rounding may change the result, or NULL. */
static const struct jq_number *prepare_numbers(struct jq_program *p, const struct parsed_record *r)
{
    struct jq_numbers *n = &p->numbers;
    n->count = 0;
    n->wide_count = p->literals.wide_count;
    for (size_t i = 0; i < p->literals.count; i++) {
        *MEM_PUSH(n->items, n->count, n->capacity) = p->literals.items[i];
    }
    const int64_t position[] = {r->message->partition, r->message->offset,
                                MAX(r->message->timestamp_ms, 0)};
    p->position.size = 0;
    FOR_EACH(number, position, ARRAY_LENGTH(position)) {
        record_format_integer(*number, 0, &p->position);
        bytes_append_text(&p->position, " ");
    }
    jq_numbers_add_json(n, bytes_view(&p->position));
    for (int part = 0; part < MESSAGE_PART_COUNT; part++) {
        if (is_json(r->forms[part])) {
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

void jq_program_run(struct jq_program *p, const struct message *m, struct jq_result *result)
{
    struct parsed_record r = {.message = m};
    *result = (struct jq_result){.outcome = JQ_NO_MATCH};
    p->result = result;
    for (enum message_part part = 0; part < MESSAGE_PART_COUNT; part++) {
        const struct message_field *field = part == MESSAGE_KEY ? &m->key : &m->value;
        r.texts[part] = message_field_content(field);
        r.forms[part] = parse_part(field, &r.values[part]);
        if (!jv_is_valid(r.values[part])) {
            describe_error(jv_copy(r.values[part]), &result->reason);
            char *quotation = strstr(result->reason.text, " (while parsing");
            if (quotation != NULL) {
                *quotation = '\0';
            }
            err_wrap(&result->reason, "cannot parse the %s", message_part_name(part));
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
    for (int part = 0; part < MESSAGE_PART_COUNT; part++) {
        jv_free(r.values[part]);
    }
}
