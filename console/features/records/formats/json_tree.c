#include "console/features/records/formats/json_tree.h"

#include "common/base/utf8.h"

enum { FIRST_HIGH_SURROGATE = 0xd800, FIRST_LOW_SURROGATE = 0xdc00, LAST_SURROGATE = 0xdfff };

struct parser {
    const uint8_t *at;
    const uint8_t *end;
    /* Where the next string's content goes. No string is longer than its notation. */
    uint8_t *strings;
    struct arena *arena;
    int depth;
    const char *problem;
};

static bool fail(struct parser *p, const char *problem)
{
    p->problem = problem;
    return false;
}

/* Returns -1 at the end of the input. */
static int peek(const struct parser *p)
{
    return p->at < p->end ? *p->at : -1;
}

static bool take(struct parser *p, int c)
{
    bool is_next = peek(p) == c;
    p->at += is_next;
    return is_next;
}

static void skip_space(struct parser *p)
{
    for (int c = peek(p); c == ' ' || c == '\n' || c == '\r' || c == '\t'; c = peek(p)) {
        p->at++;
    }
}

static bool take_token(struct parser *p, int c)
{
    skip_space(p);
    return take(p, c);
}

static bool take_digits(struct parser *p)
{
    const uint8_t *start = p->at;
    while (peek(p) >= '0' && peek(p) <= '9') {
        p->at++;
    }
    return p->at > start || fail(p, "expected a digit");
}

static bool parse_number(struct parser *p, struct wire_bytes *out)
{
    out->data = p->at;
    take(p, '-');
    if ((!take(p, '0') && !take_digits(p)) || (take(p, '.') && !take_digits(p))) {
        return false;
    }
    if (take(p, 'e') || take(p, 'E')) {
        p->at += peek(p) == '+' || peek(p) == '-';
        if (!take_digits(p)) {
            return false;
        }
    }
    out->size = (int32_t)(p->at - out->data);
    return true;
}

static bool parse_code_unit(struct parser *p, uint32_t *unit)
{
    *unit = 0;
    for (int i = 0; i < 4; i++, p->at++) {
        int c = peek(p);
        if (c < 0 || !isxdigit(c)) {
            return fail(p, "expected four hexadecimal digits after \\u");
        }
        *unit = *unit << 4 | (uint32_t)(c <= '9' ? c - '0' : (c | ' ') - 'a' + 10);
    }
    return true;
}

static void put_code_point(struct parser *p, uint32_t code)
{
    static const uint8_t first_bytes[] = {0, 0xc0, 0xe0, 0xf0};
    int later_count = (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    *p->strings++ = (uint8_t)(first_bytes[later_count] | code >> 6 * later_count);
    while (later_count-- > 0) {
        *p->strings++ = (uint8_t)(0x80 | (code >> 6 * later_count & 0x3f));
    }
}

static bool parse_unicode_escape(struct parser *p)
{
    uint32_t code = 0;
    uint32_t low = 0;
    if (!parse_code_unit(p, &code)) {
        return false;
    }
    if (code >= FIRST_HIGH_SURROGATE && code <= LAST_SURROGATE) {
        if (code >= FIRST_LOW_SURROGATE || !take(p, '\\') || !take(p, 'u') ||
            !parse_code_unit(p, &low) || low < FIRST_LOW_SURROGATE || low > LAST_SURROGATE) {
            return fail(p, "half of a UTF-16 surrogate pair is missing");
        }
        code = 0x10000 + ((code - FIRST_HIGH_SURROGATE) << 10) + (low - FIRST_LOW_SURROGATE);
    }
    put_code_point(p, code);
    return true;
}

/* The backslash has been read. */
static bool parse_escape(struct parser *p)
{
    static const uint8_t meanings[] = {['"'] = '"',  ['\\'] = '\\', ['/'] = '/',  ['b'] = '\b',
                                       ['f'] = '\f', ['n'] = '\n',  ['r'] = '\r', ['t'] = '\t'};
    if (take(p, 'u')) {
        return parse_unicode_escape(p);
    }
    int c = peek(p);
    if (c < 0 || c >= (int)sizeof meanings || meanings[c] == 0) {
        return fail(p, "a backslash must begin an escape such as \\n or \\\\");
    }
    *p->strings++ = meanings[c];
    p->at++;
    return true;
}

static void copy_plain_ascii(struct parser *p)
{
    const uint8_t *at = p->at;
    const uint8_t *end = p->end;
    uint8_t *to = p->strings;
    while (at < end && *at >= ' ' && *at < 0x80 && *at != '"' && *at != '\\') {
        *to++ = *at++;
    }
    p->at = at;
    p->strings = to;
}

static bool parse_other_character(struct parser *p)
{
    if (peek(p) < ' ') {
        return fail(p, p->at == p->end || *p->at == '\n'
                           ? "a string lacks its closing quote"
                           : "a control character in a string must be escaped");
    }
    uint32_t code = 0;
    size_t size = utf8_next(UTF8_STANDARD, (const char *)p->at, (size_t)(p->end - p->at), &code);
    if (code == UTF8_MALFORMED) {
        return fail(p, "the text is not UTF-8");
    }
    put_code_point(p, code);
    p->at += size;
    return true;
}

/* The opening quote has been read. */
static bool parse_string(struct parser *p, struct wire_bytes *out)
{
    out->data = p->strings;
    for (copy_plain_ascii(p); !take(p, '"'); copy_plain_ascii(p)) {
        if (!(take(p, '\\') ? parse_escape(p) : parse_other_character(p))) {
            return false;
        }
    }
    out->size = (int32_t)(p->strings - out->data);
    *p->strings++ = '\0';
    return true;
}

static bool parse_name(struct parser *p, struct json_node *member)
{
    struct wire_bytes name = {};
    if (!take_token(p, '"')) {
        return fail(p, "expected a name in double quotes");
    }
    if (!parse_string(p, &name)) {
        return false;
    }
    member->name = (const char *)name.data;
    if (strlen(member->name) != (size_t)name.size) {
        return fail(p, "a name must not contain \\u0000");
    }
    return take_token(p, ':') || fail(p, "expected a colon");
}

static bool parse_value(struct parser *p, struct json_node *node);

/* The opening bracket has been read. */
static bool parse_container(struct parser *p, struct json_node *node)
{
    bool is_object = node->type == JSON_OBJECT;
    int closing = is_object ? '}' : ']';
    if (p->depth == JSON_TREE_MAX_DEPTH) {
        return fail(p, "the value is nested too deeply");
    }
    p->depth++;
    for (const struct json_node **link = &node->first; !take_token(p, closing); node->count++) {
        if (node->count > 0 && !take(p, ',')) {
            return fail(p, is_object ? "expected a comma or }" : "expected a comma or ]");
        }
        struct json_node *child = arena_alloc(p->arena, sizeof *child);
        if ((is_object && !parse_name(p, child)) || !parse_value(p, child)) {
            return false;
        }
        *link = child;
        link = &child->next;
    }
    p->depth--;
    return true;
}

static bool parse_word(struct parser *p, const char *word)
{
    size_t size = strlen(word);
    if ((size_t)(p->end - p->at) < size || memcmp(p->at, word, size) != 0) {
        return fail(p, "expected a value");
    }
    p->at += size;
    return true;
}

static bool parse_value(struct parser *p, struct json_node *node)
{
    skip_space(p);
    int c = peek(p);
    if (c == '-' || (c >= '0' && c <= '9')) {
        node->type = JSON_INTEGER;
        return parse_number(p, &node->text);
    }
    switch (c) {
    case '"':
        p->at++;
        node->type = JSON_STRING;
        return parse_string(p, &node->text);
    case '{':
    case '[':
        p->at++;
        node->type = c == '{' ? JSON_OBJECT : JSON_ARRAY;
        return parse_container(p, node);
    case 't':
        node->type = JSON_TRUE;
        return parse_word(p, "true");
    case 'f':
        node->type = JSON_FALSE;
        return parse_word(p, "false");
    default:
        node->type = JSON_NULL;
        return parse_word(p, "null");
    }
}

const struct json_node *json_tree_parse(struct wire_bytes json, struct arena *arena,
                                        struct err_text *error)
{
    if (json.size <= 0) {
        return ERR_FAIL(error, nullptr, "it is empty");
    }
    struct parser p = {.at = json.data,
                       .end = json.data + json.size,
                       .strings = arena_alloc(arena, (size_t)json.size),
                       .arena = arena};
    struct json_node *root = arena_alloc(arena, sizeof *root);
    if (parse_value(&p, root)) {
        skip_space(&p);
        p.problem = p.at < p.end ? "other text follows the value" : nullptr;
    }
    if (p.problem == nullptr) {
        return root;
    }
    return p.at == p.end
               ? ERR_FAIL(error, nullptr, "%s at the end", p.problem)
               : ERR_FAIL(error, nullptr, "%s at byte %td", p.problem, p.at - json.data + 1);
}
