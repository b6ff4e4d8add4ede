#include "console/features/records/scan/query.h"

#include "console/base/time_format.h"
#include "console/features/records/scan/jq_filter.h"

/* The first four names are in the order of enum term_kind. */
static const char *const query_names[] = {"key",  "value", "header",    "text",
                                          "from", "to",    "partition", NULL};

static bool parse_count(const char *word, int64_t *out)
{
    return str_parse_unsigned(word, 999'999'999'999'999'999, out);
}

bool position_parse(const char *word, int64_t now_ms, struct position *out)
{
    *out = (struct position){POSITION_BEFORE_END, 0};
    if (word[0] == '-') {
        return parse_count(word + 1, &out->value) && out->value > 0;
    }
    if (strcmp(word, "earliest") == 0) {
        out->kind = POSITION_EARLIEST;
    } else if (parse_count(word, &out->value)) {
        out->kind = POSITION_OFFSET;
    } else if (time_parse(word, now_ms, &out->value)) {
        /* ListOffsets gives special meanings to negative times. */
        *out = (struct position){POSITION_TIME, MAX(out->value, 0)};
    } else {
        return strcmp(word, "latest") == 0;
    }
    return true;
}

bool position_parse_browsing(const char *word, int64_t now_ms, struct position *out)
{
    *out = (struct position){POSITION_BEFORE_END, QUERY_TAIL_RECORDS};
    return word[0] == '\0' || strcmp(word, "latest") == 0 || position_parse(word, now_ms, out);
}

void query_init(struct query *q, const char *topic, int32_t partition)
{
    *q = (struct query){.partition = partition, .to = {POSITION_BEFORE_END, 0}};
    q->topic = arena_strdup(&q->arena, topic);
}

void query_free(struct query *q)
{
    arena_free(&q->arena);
}

void query_seek(struct query *q, struct position from)
{
    q->from = from;
    q->to = (struct position){POSITION_BEFORE_END, 0};
    q->follow = from.kind == POSITION_BEFORE_END;
}

static void add_term(struct query *q, const char *name, const char *value)
{
    struct query_term *term = &q->terms[q->term_count++];
    for (term->kind = TERM_KEY; strcmp(query_names[term->kind], name) != 0; term->kind++) {
        ASSERT(term->kind < TERM_TEXT);
    }
    term->source = arena_strdup(&q->arena, value);
    term->text = message_text_bytes(term->source);
    if (term->kind == TERM_HEADER) {
        struct record_header header = message_parse_header(term->source);
        term->header_name = header.key;
        term->text = header.value;
    }
    const char *text = (const char *)term->text.data;
    bool is_hex = term->text.size > 2 && starts_with(text, "0x");
    term->binary = is_hex ? bytes_parse_hex(&q->arena, text + 2) : message_text_bytes(NULL);
}

bool query_set(struct query *q, const char *name, const char *value, int64_t now_ms,
               struct err_text *error)
{
    bool is_from = strcmp(name, "from") == 0;
    if (is_from || strcmp(name, "to") == 0) {
        if (!position_parse(value, now_ms, is_from ? &q->from : &q->to)) {
            return ERR_FAIL(error, false, "%s expects %s", name, POSITION_USAGE);
        }
        err_set(error, "%s %s: the range ends before it starts", name, value);
        return q->from.kind != q->to.kind ||
               (q->to.kind == POSITION_BEFORE_END ? q->from.value >= q->to.value
                                                  : q->from.value <= q->to.value);
    }
    if (strcmp(name, "partition") == 0) {
        int64_t number = 0;
        bool valid = str_parse_unsigned(value, INT32_MAX, &number);
        q->partition = (int32_t)number;
        err_set(error, "partition expects a partition number, not \"%s\"", value);
        return valid;
    }
    if (strcmp(name, "jq") == 0) {
        q->jq = arena_strdup(&q->arena, value);
        return jq_filter_check(value, error);
    }
    if (q->term_count == QUERY_MAX_TERMS) {
        return ERR_FAIL(error, false, "%s: a search can have at most %d conditions", name,
                        QUERY_MAX_TERMS);
    }
    add_term(q, name, value);
    return true;
}

/* Quotes are removed only if they enclose the whole word, so "id":"7" is searched for as typed. */
static const char *next_word(const char **line, struct arena *arena)
{
    const char *start = *line;
    const char *quote = *start == '"' || *start == '\'' ? strchr(start + 1, *start) : NULL;
    bool quoted = quote != NULL && (quote[1] == ' ' || quote[1] == '\0');
    const char *end = quoted ? quote + 1 : start + strcspn(start, " ");
    *line = end + strspn(end, " ");
    return arena_printf(arena, "%.*s", (int)(end - start) - 2 * quoted, start + quoted);
}

const char *query_next_assignment(const char **line, const char *const names[], struct arena *arena,
                                  const char **value)
{
    for (; *names != NULL; names++) {
        size_t size = strlen(*names);
        if (strncmp(*line, *names, size) == 0 && (*line)[size] == '=') {
            *line += size + 1;
            *value = next_word(line, arena);
            break;
        }
    }
    return *names;
}

static size_t jq_prefix_size(const char *word)
{
    bool is_option = strncmp(word, "--jq", 4) == 0 && strchr(" =", word[4]) != NULL;
    return is_option ? strnlen(word, 5) : strncmp(word, "jq=", 3) == 0 ? 3 : 0;
}

const char *query_find_jq(const char *line)
{
    while (*line != '\0' && jq_prefix_size(line) == 0) {
        line += strcspn(line, " ");
        line += strspn(line, " ");
    }
    return line;
}

/* A single quote cannot start an expression, so it is the quoting of a shell. */
static const char *unquote_expression(const char *text, struct arena *arena)
{
    size_t size = strlen(text);
    bool quoted = size >= 2 && text[0] == '\'' && text[size - 1] == '\'';
    return quoted ? arena_printf(arena, "%.*s", (int)size - 2, text + 1) : text;
}

bool query_parse(struct query *q, const char *line, int64_t now_ms, struct err_text *error)
{
    while (*line != '\0') {
        if (jq_prefix_size(line) > 0) {
            return query_set(q, "jq", unquote_expression(line + jq_prefix_size(line), &q->arena),
                             now_ms, error);
        }
        const char *value = "";
        const char *name = query_next_assignment(&line, query_names, &q->arena, &value);
        if (name == NULL) {
            name = "text";
            value = next_word(&line, &q->arena);
        }
        if (!query_set(q, name, value, now_ms, error)) {
            return false;
        }
    }
    return true;
}

bool query_is_search(const struct query *q)
{
    return q->term_count > 0 || q->jq != NULL;
}

bool query_has_term(const struct query *q, enum term_kind kind)
{
    return ARRAY_ANY(term, q->terms, q->term_count, term->kind == kind);
}

bool query_covers_time(const struct query *q, int64_t timestamp_ms)
{
    return (q->from.kind != POSITION_TIME || timestamp_ms >= q->from.value) &&
           (q->to.kind != POSITION_TIME || timestamp_ms <= q->to.value);
}

bool query_omits(const struct query *q, const struct message *m)
{
    return q->committed_only && message_is_dirty(m);
}

static bool bytes_match(const struct query_term *term, struct wire_bytes data)
{
    return term->kind == TERM_KEY || term->kind == TERM_HEADER
               ? bytes_equal(data, term->text) || bytes_equal(data, term->binary)
               : bytes_contain(data, term->text) || bytes_contain(data, term->binary);
}

static bool field_matches(const struct query_term *term, const struct message_field *field)
{
    struct wire_bytes json = field->decoded;
    if (field->decoded.size > 0) {
        bool is_string = json.size >= 2 && json.data[0] == '"';
        if (bytes_match(term, json) ||
            (is_string && bytes_match(term, (struct wire_bytes){json.data + 1, json.size - 2}))) {
            return true;
        }
    }
    return bytes_match(term, field->raw) || (term->kind != TERM_KEY && field->type.size > 0 &&
                                             bytes_contain(field->type, term->text));
}

static bool header_matches(const struct query_term *term, const struct record_header *header)
{
    if (term->kind == TERM_TEXT) {
        return bytes_match(term, message_header_name(header)) || bytes_match(term, header->value);
    }
    return wire_str_equal(header->key, term->header_name) &&
           (term->text.size < 0 || bytes_match(term, header->value));
}

static bool term_matches(const struct query_term *term, const struct message *m)
{
    if (term->kind == TERM_KEY || term->kind == TERM_VALUE) {
        return field_matches(term, term->kind == TERM_KEY ? &m->key : &m->value);
    }
    return ARRAY_ANY(header, m->headers, m->header_count, header_matches(term, header)) ||
           (term->kind == TERM_TEXT &&
            (field_matches(term, &m->key) || field_matches(term, &m->value)));
}

bool query_matches(const struct query *q, const struct message *m)
{
    return ARRAY_ALL(term, q->terms, q->term_count, term_matches(term, m));
}

static void describe_position(struct position position, char out[TEXT_MAX])
{
    if (position.kind == POSITION_TIME) {
        text_add(out, "%s", time_format_local(position.value, TEXT_BUFFER));
    } else if (position.kind == POSITION_OFFSET) {
        text_add(out, "offset %" PRId64, position.value);
    } else if (position.value > 0) {
        text_add(out, "%s %s%s before the end", TEXT_COUNT(position.value),
                 position.kind == POSITION_BEFORE_END ? "record" : "offset",
                 text_plural(position.value));
    } else {
        text_add(out, "%s", position.kind == POSITION_EARLIEST ? "earliest" : "latest");
    }
}

void query_describe(const struct query *q, char out[TEXT_MAX])
{
    static const char *const verbs[] = {"key is", "value contains", "has header", "contains"};
    for (int i = 0; i < q->term_count; i++) {
        text_add(out, "%s \"%.100s\", ", verbs[q->terms[i].kind], q->terms[i].source);
    }
    if (q->jq != NULL) {
        text_add(out, "jq '%.200s', ", q->jq);
    }
    text_add(out, "from ");
    describe_position(q->from, out);
    if (!q->follow) {
        text_add(out, " to ");
        describe_position(q->to, out);
    }
}
