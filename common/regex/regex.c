/* The RE2 library has no C interface, so patterns run on the DFA matcher of PCRE2, which reads the
 * text once and does not backtrack. Each pattern is first rewritten from RE2's syntax. That rejects
 * the PCRE2 features that are not linear, such as lookaround and backreferences, and limits the
 * number of states that the matcher must track. */
#include "common/regex/regex.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

#include "common/base/utf8.h"

enum { STATES_MAX = 2000, REPEAT_MAX = 1000, DEPTH_MAX = 100, GROUP_STATES = 3, UNBOUNDED = -1 };

static const char DIGITS[] = "0123456789";
static const char NAME_CHARACTERS[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_^";

struct regex {
    pcre2_code *code;
    pcre2_match_data *match;
};

struct rewriter {
    const char *in;
    struct bytes out;
    const char *error;
    long states; /* An estimate of the matcher's states for the output so far. */
    int depth;
    long states_before_group[DEPTH_MAX];
    /* The item that a repetition would apply to: its states, or 0 if there is no such item, and its
     * position in `out`, or 0 if it is a group. */
    long item_states;
    size_t item_start;
    bool quoting; /* The input is between \Q and \E. */
};

static void copy(struct rewriter *r, size_t size)
{
    bytes_append(&r->out, r->in, size);
    r->in += size;
}

static bool skip(struct rewriter *r, const char *prefix)
{
    bool found = strncmp(r->in, prefix, strlen(prefix)) == 0;
    r->in += found ? strlen(prefix) : 0;
    return found;
}

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != NULL;
}

static void copy_literal(struct rewriter *r)
{
    if (skip(r, UTF8_INTERNAL_NUL)) {
        bytes_printf(&r->out, "\\x00");
        return;
    }
    bytes_append(&r->out, "\\", ispunct((unsigned char)*r->in) != 0);
    do {
        copy(r, 1);
    } while ((*r->in & 0xc0) == 0x80);
}

static void copy_escape(struct rewriter *r)
{
    char c = r->in[1];
    const char *argument = r->in + 1 + (c != '\0');
    size_t braced = *argument == '{' ? 1 + strspn(argument + 1, NAME_CHARACTERS) : 0;
    size_t octal = strspn(r->in + 1, "01234567");
    if (ispunct((unsigned char)c) || is_one_of(c, " dDsSwWafnrtv")) {
        copy(r, 2);
    } else if (is_one_of(c, "pPx") && braced > 0 && argument[braced] == '}') {
        copy(r, braced + 3);
    } else if (is_one_of(c, "pP") && isalpha((unsigned char)*argument)) {
        copy(r, 3);
    } else if (c == 'x' && strspn(argument, "0123456789abcdefABCDEF") >= 2) {
        copy(r, 4);
    } else if (c == '0' || octal > 1) {
        octal = octal < 3 ? octal : 3;
        bytes_printf(&r->out, "\\o{%.*s}", (int)octal, r->in + 1);
        r->in += octal + 1;
    } else {
        r->error = "it has a backreference or an unknown escape sequence";
    }
}

/* Copies one member of a character class. Returns true if it is a single character. */
static bool copy_class_member(struct rewriter *r)
{
    size_t name = strncmp(r->in, "[:", 2) == 0 ? strspn(r->in + 2, NAME_CHARACTERS) : 0;
    bool is_single = true;
    if (*r->in == '\0') {
        r->error = "a character class has no closing ]";
    } else if (name > 0 && strncmp(r->in + 2 + name, ":]", 2) == 0) {
        copy(r, name + 4);
        is_single = false;
    } else if (*r->in == '\\') {
        is_single = !is_one_of(r->in[1], "dDsSwWpP");
        copy_escape(r);
    } else {
        copy_literal(r);
    }
    return is_single;
}

static void copy_class(struct rewriter *r)
{
    copy(r, r->in[1] == '^' ? 2 : 1);
    do {
        if (copy_class_member(r) && r->in[0] == '-' && r->in[1] != ']') {
            copy(r, 1);
            copy_class_member(r);
        }
    } while (r->error == NULL && *r->in != ']');
    copy(r, r->error == NULL);
}

/* Copies an item that matches one character. */
static void copy_item(struct rewriter *r)
{
    r->item_start = r->out.size;
    r->item_states = 1;
    r->states++;
    if (r->quoting || !is_one_of(*r->in, ".[\\")) {
        copy_literal(r);
    } else if (*r->in == '[') {
        copy_class(r);
    } else if (*r->in == '\\') {
        copy_escape(r);
    } else {
        copy(r, 1);
    }
}

/* Handles what follows an opening parenthesis. No group captures. */
static void open_group(struct rewriter *r)
{
    static const char unsupported[] = "it has a lookaround or another unsupported (? construct";
    r->item_states = 0;
    bytes_printf(&r->out, "(?");
    if (skip(r, "?P<") || skip(r, "?<")) {
        r->in += strspn(r->in, NAME_CHARACTERS);
        r->error = skip(r, ">") ? NULL : unsupported;
    } else if (skip(r, "?")) {
        copy(r, strspn(r->in, "imsU-"));
        if (*r->in == ')') {
            copy(r, 1);
            return;
        }
        r->error = skip(r, ":") ? NULL : unsupported;
    }
    bytes_printf(&r->out, ":");
    if (r->depth == DEPTH_MAX) {
        r->error = "its groups are nested too deeply";
        return;
    }
    r->states_before_group[r->depth++] = r->states;
    r->states += GROUP_STATES;
}

static void close_group(struct rewriter *r)
{
    if (r->depth == 0) {
        r->error = "a ) has no opening parenthesis";
        return;
    }
    bytes_printf(&r->out, ")");
    r->item_states = r->states - r->states_before_group[--r->depth];
    r->item_start = 0;
}

/* Consumes *, +, ?, {N}, {N,} or {N,M}. Returns false if the input has none of these. */
static bool read_repetition(struct rewriter *r, long *min, long *max)
{
    char *end = NULL;
    if (is_one_of(*r->in, "*+?")) {
        *min = *r->in == '+';
        *max = *r->in++ == '?' ? 1 : UNBOUNDED;
        return true;
    }
    if (*r->in != '{' || !is_one_of(r->in[1], DIGITS)) {
        return false;
    }
    *min = *max = strtol(r->in + 1, &end, 10);
    if (*end == ',') {
        end++;
        *max = is_one_of(*end, DIGITS) ? strtol(end, &end, 10) : UNBOUNDED;
    }
    r->in = *end == '}' ? end + 1 : r->in;
    return *end == '}';
}

static void repeat_item(struct rewriter *r, long min, long max)
{
    skip(r, "?"); /* A lazy repetition matches the same whole texts. */
    if (r->item_states == 0 || min > REPEAT_MAX || max > REPEAT_MAX) {
        r->error = "a repetition has nothing to repeat, or a count above 1000";
        return;
    }
    if (max != UNBOUNDED) {
        bytes_printf(&r->out, "{%ld,%ld}", min, max);
    } else if (r->item_start == 0 || min == 0) {
        bytes_printf(&r->out, "{%ld,}", min);
    } else {
        /* For x+, the matcher keeps a state for each length so far. For xx*, it keeps two. */
        size_t size = r->out.size - r->item_start;
        AUTO_FREE char *item = mem_dup(r->out.data + r->item_start, size);
        bytes_printf(&r->out, "{%ld}%.*s*", min, (int)size, item);
    }
    r->states += r->item_states * (max > 0 ? max - 1 : min);
    r->item_states = 0;
}

static void rewrite_token(struct rewriter *r)
{
    long min = 0;
    long max = 0;
    bool is_assertion = r->in[0] == '\\' && is_one_of(r->in[1], "AbBz");
    if (skip(r, r->quoting ? "\\E" : "\\Q")) {
        r->quoting = !r->quoting;
    } else if (r->quoting) {
        copy_item(r);
    } else if (skip(r, "(")) {
        open_group(r);
    } else if (skip(r, ")")) {
        close_group(r);
    } else if (is_assertion || is_one_of(*r->in, "|^$")) {
        copy(r, is_assertion ? 2 : 1);
        r->states++;
        r->item_states = 0;
    } else if (read_repetition(r, &min, &max)) {
        repeat_item(r, min, max);
    } else {
        copy_item(r);
    }
    if (r->states > STATES_MAX) {
        r->error = "it has more than 2000 elements after expanding its repetitions; shorten it";
    }
}

struct regex *regex_compile(const char *pattern, size_t size, char *error, size_t error_size)
{
    AUTO_FREE char *input = str_from_bytes(pattern, size);
    struct rewriter r = {.in = input};
    bytes_printf(&r.out, "(?:");
    while (r.error == NULL && *r.in != '\0') {
        rewrite_token(&r);
    }
    bytes_printf(&r.out, ")\\z");
    int status = 0;
    size_t offset = 0;
    uint32_t options = PCRE2_UTF | PCRE2_ANCHORED | PCRE2_DOLLAR_ENDONLY | PCRE2_NO_AUTO_POSSESS |
                       PCRE2_NO_START_OPTIMIZE;
    pcre2_code *code = r.error != NULL
                           ? NULL
                           : pcre2_compile(r.out.data, r.out.size, options, &status, &offset, NULL);
    bytes_free(&r.out);
    if (code == NULL) {
        unsigned char message[256] = "";
        pcre2_get_error_message(status, message, sizeof message);
        snprintf(error, error_size, "%s", r.error != NULL ? r.error : (const char *)message);
        return NULL;
    }
    return MEM_NEW(struct regex, .code = code, .match = pcre2_match_data_create(1, NULL));
}

bool regex_matches(const struct regex *regex, const char *text, size_t size)
{
    AUTO_FREE char *subject = mem_alloc(3 * size + 1);
    size = utf8_convert(UTF8_INTERNAL, text, size, UTF8_STANDARD, subject);
    int status = PCRE2_ERROR_DFA_WSSIZE;
    for (size_t count = 256; status == PCRE2_ERROR_DFA_WSSIZE; count *= 8) {
        AUTO_FREE int *workspace = mem_array(count, sizeof *workspace);
        status = pcre2_dfa_match(regex->code, (PCRE2_SPTR)subject, size, 0, 0, regex->match, NULL,
                                 workspace, count);
    }
    return status >= 0;
}

void regex_find_prefix(const char *pattern, size_t size, char out[REGEX_PREFIX_BYTES])
{
    AUTO_FREE char *text = str_from_bytes(pattern, size);
    const char *at = text + strspn(text, "^(");
    size_t count = 0;
    for (; count < REGEX_PREFIX_BYTES - 1; at++) {
        bool is_escaped = at[0] == '\\' && (at[1] == '.' || at[1] == '-');
        at += is_escaped;
        if (!is_escaped && !isalnum((unsigned char)*at) && *at != '-' && *at != '_') {
            break;
        }
        out[count++] = *at;
    }
    /* The last character counts only if no repetition can apply to it. */
    count -= count > 0 && *at != '\0' && strchr(".[$)", *at) == NULL;
    bool is_in_group = memchr(text, '(', (size_t)(at - text)) != NULL;
    for (; *at != '\0'; at++) {
        /* "(ab)+" and "(ab)c" are rare enough to go without a prefix too. */
        if (*at == '|' || (*at == ')' && is_in_group && at[1 + strspn(at + 1, ")$")] != '\0')) {
            count = 0;
        }
    }
    out[count] = '\0';
}

void regex_free(struct regex *regex)
{
    if (regex != NULL) {
        pcre2_match_data_free(regex->match);
        pcre2_code_free(regex->code);
        mem_free(regex);
    }
}
