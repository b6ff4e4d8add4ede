/* The patterns are compiled by PCRE2, whose syntax agrees with Java's in all common constructs. */
#include "broker/security/ssl_principal_mapper.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <ctype.h>
#include <pcre2.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/mem.h"

/* Rules run on the event loop, so backtracking is limited to a few milliseconds. */
enum { MATCH_STEPS_MAX = 100000, MATCH_HEAP_MAX_KIB = 4096, NAME_MAX_BYTES = 4096 };
#define BLANKS " \t\r\n"

struct rule {
    pcre2_code *pattern;      /* NULL for DEFAULT. */
    struct bytes replacement; /* In PCRE2's syntax. */
    const char *case_change;  /* A replacement that changes the case of its match, or NULL. */
};

struct ssl_principal_mapper {
    struct rule *rules;
    size_t count;
    size_t capacity;
    pcre2_code *whole_name;
    pcre2_match_context *limits;
};

static void describe_pcre2_error(int code, struct err_text *text)
{
    PCRE2_UCHAR message[200] = "";
    pcre2_get_error_message(code, message, sizeof message);
    err_set(text, "%s", (const char *)message);
}

static pcre2_code *compile(const char *pattern, size_t size, struct err_text *text)
{
    int code = 0;
    PCRE2_SIZE offset = 0;
    pcre2_code *compiled = pcre2_compile((PCRE2_SPTR)pattern, size,
                                         PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &code, &offset, NULL);
    if (compiled == NULL) {
        describe_pcre2_error(code, text);
    }
    return compiled;
}

/* Returns the first slash that no backslash escapes, or NULL. */
static const char *find_slash(const char *at)
{
    for (; *at != '\0' && *at != '/'; at++) {
        at += at[0] == '\\' && at[1] != '\0';
    }
    return *at == '/' ? at : NULL;
}

/* Translates a replacement from Java's syntax. A reference takes as many digits as still name a
 * group. As in Kafka, a reference to a missing group is literal text. `end` points at a slash. */
static void translate_replacement(struct rule *rule, const char *at, const char *end)
{
    uint32_t groups = 0;
    pcre2_pattern_info(rule->pattern, PCRE2_INFO_CAPTURECOUNT, &groups);
    bytes_printf(&rule->replacement, "%s", "");
    for (; at < end; at++) {
        if (at[0] == '$' && isdigit((unsigned char)at[1]) && at[1] - '0' <= (int)groups) {
            int group = 0;
            while (isdigit((unsigned char)at[1]) && group * 10 + (at[1] - '0') <= (int)groups) {
                group = group * 10 + (*++at - '0');
            }
            bytes_printf(&rule->replacement, "${%d}", group);
        } else if (at[0] == '$' && at[1] == '{') {
            bytes_printf(&rule->replacement, "$");
        } else {
            at += at[0] == '\\';
            bytes_printf(&rule->replacement, "%s%c", *at == '$' ? "$" : "", *at);
        }
    }
}

/* Parses the rule that starts at `at`. Returns its end, or NULL with the reason in `text`. */
static const char *parse_rule(const char *at, struct rule *rule, struct err_text *text)
{
    err_set(text, "expected DEFAULT, or RULE:pattern/replacement/ with an optional L or U");
    if (strncmp(at, "DEFAULT", 7) == 0) {
        at += 7;
    } else {
        const char *middle = strncmp(at, "RULE:", 5) == 0 ? find_slash(at + 5) : NULL;
        const char *end = middle != NULL ? find_slash(middle + 1) : NULL;
        rule->pattern = end != NULL ? compile(at + 5, (size_t)(middle - at - 5), text) : NULL;
        if (rule->pattern == NULL) {
            return NULL;
        }
        translate_replacement(rule, middle + 1, end);
        rule->case_change = end[1] == 'L' ? "\\L$0" : end[1] == 'U' ? "\\U$0" : NULL;
        at = end + 1 + (rule->case_change != NULL);
    }
    at += strspn(at, BLANKS);
    return *at == ',' || *at == '\0' ? at : NULL;
}

struct ssl_principal_mapper *ssl_principal_mapper_new(const char *rules, struct err_text *text)
{
    struct ssl_principal_mapper *mapper = mem_zalloc(sizeof *mapper);
    mapper->whole_name = compile("(?s).+", PCRE2_ZERO_TERMINATED, NULL);
    mapper->limits = pcre2_match_context_create(NULL);
    ASSERT(mapper->whole_name != NULL && mapper->limits != NULL);
    pcre2_set_match_limit(mapper->limits, MATCH_STEPS_MAX);
    pcre2_set_heap_limit(mapper->limits, MATCH_HEAP_MAX_KIB);
    for (const char *at = rules + strspn(rules, "," BLANKS); *at != '\0';
         at += strspn(at, "," BLANKS)) {
        struct rule *rule = MEM_PUSH(mapper->rules, mapper->count, mapper->capacity);
        struct err_text why;
        *rule = (struct rule){0};
        const char *end = parse_rule(at, rule, &why);
        if (end == NULL) {
            err_set(text, "ssl.principal.mapping.rules: rule %zu, at '%.80s': %s", mapper->count,
                    at, why.text);
            ssl_principal_mapper_free(mapper);
            return NULL;
        }
        at = end;
    }
    return mapper;
}

void ssl_principal_mapper_free(struct ssl_principal_mapper *mapper)
{
    if (mapper == NULL) {
        return;
    }
    for (size_t i = 0; i < mapper->count; i++) {
        pcre2_code_free(mapper->rules[i].pattern);
        bytes_free(&mapper->rules[i].replacement);
    }
    pcre2_code_free(mapper->whole_name);
    pcre2_match_context_free(mapper->limits);
    mem_free(mapper->rules);
    mem_free(mapper);
}

/* Replaces every match in `name`, in place. Returns a negative PCRE2 code on failure. */
static int replace_all(const struct ssl_principal_mapper *mapper, const pcre2_code *pattern,
                       const void *replacement, uint32_t options, char name[NAME_MAX_BYTES])
{
    PCRE2_UCHAR result[NAME_MAX_BYTES];
    PCRE2_SIZE size = sizeof result;
    int code =
        pcre2_substitute(pattern, (PCRE2_SPTR)name, PCRE2_ZERO_TERMINATED, 0,
                         options | PCRE2_SUBSTITUTE_GLOBAL | PCRE2_SUBSTITUTE_UNSET_EMPTY, NULL,
                         mapper->limits, replacement, PCRE2_ZERO_TERMINATED, result, &size);
    if (code >= 0) {
        memcpy(name, result, size + 1);
    }
    return code;
}

/* Rewrites `name` if the rule matches. Returns a negative PCRE2 code otherwise. */
static int apply_rule(const struct ssl_principal_mapper *mapper, const struct rule *rule,
                      char name[NAME_MAX_BYTES])
{
    if (rule->pattern == NULL) {
        return 0;
    }
    pcre2_match_data *match = pcre2_match_data_create_from_pattern(rule->pattern, NULL);
    int code = pcre2_match(rule->pattern, (PCRE2_SPTR)name, PCRE2_ZERO_TERMINATED, 0,
                           PCRE2_ANCHORED | PCRE2_ENDANCHORED, match, mapper->limits);
    pcre2_match_data_free(match);
    /* Kafka searches again without anchors, which matters for patterns that lack ^ and $. */
    if (code >= 0) {
        code = replace_all(mapper, rule->pattern, rule->replacement.data, 0, name);
    }
    if (code >= 0 && rule->case_change != NULL) {
        code = replace_all(mapper, mapper->whole_name, rule->case_change, PCRE2_SUBSTITUTE_EXTENDED,
                           name);
    }
    return code;
}

struct principal *ssl_principal_mapper_apply(const struct ssl_principal_mapper *mapper,
                                             const char *distinguished_name, struct err_text *text)
{
    char name[NAME_MAX_BYTES];
    size_t size = strlen(distinguished_name) + 1;
    if (size > sizeof name) {
        err_set(text, "the certificate's distinguished name exceeds %d bytes", NAME_MAX_BYTES - 1);
        return NULL;
    }
    memcpy(name, distinguished_name, size);
    int code = PCRE2_ERROR_NOMATCH;
    for (size_t i = 0; i < mapper->count && code == PCRE2_ERROR_NOMATCH; i++) {
        code = apply_rule(mapper, &mapper->rules[i], name);
    }
    struct principal *principal = code >= 0 ? principal_new_user(name) : NULL;
    if (principal != NULL) {
        return principal;
    }
    if (code == PCRE2_ERROR_NOMATCH) {
        err_set(text, "no rule matches; add a rule for this name, or end the list with DEFAULT");
    } else if (code < 0) {
        describe_pcre2_error(code, text);
    } else {
        err_set(text, "the name is not valid UTF-8");
    }
    err_wrap(text, "ssl.principal.mapping.rules cannot map '%.200s'", distinguished_name);
    return NULL;
}
