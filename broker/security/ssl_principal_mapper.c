#include "broker/security/ssl_principal_mapper.h"

#include "common/regex/java_regex.h"

#define BLANKS " \t\r\n"

struct rule {
    struct java_regex *pattern; /* NULL for DEFAULT. */
    const char *replacement;
    char letter_case; /* The character after the rule's last slash. */
};

struct ssl_principal_mapper {
    struct rule *rules;
    size_t count;
    size_t capacity;
    struct arena arena; /* Holds the replacements. */
};

/* Returns the first slash that no backslash escapes, or NULL. */
static const char *find_slash(const char *at)
{
    for (; *at != '\0' && *at != '/'; at++) {
        at += at[0] == '\\' && at[1] != '\0';
    }
    return *at == '/' ? at : NULL;
}

/* Parses the rule that starts at `at`. Returns its end, or NULL with the reason in `text`. */
static const char *parse_rule(const char *at, struct rule *rule, struct arena *arena,
                              struct err_text *text)
{
    err_set(text, "expected DEFAULT, or RULE:pattern/replacement/ with an optional L or U");
    if (strncmp(at, "DEFAULT", 7) == 0) {
        at += 7;
    } else {
        const char *middle = strncmp(at, "RULE:", 5) == 0 ? find_slash(at + 5) : NULL;
        const char *end = middle != NULL ? find_slash(middle + 1) : NULL;
        rule->pattern =
            end != NULL ? java_regex_compile(at + 5, (size_t)(middle - at - 5), text) : NULL;
        if (rule->pattern == NULL) {
            return NULL;
        }
        rule->replacement = arena_printf(arena, "%.*s", (int)(end - middle - 1), middle + 1);
        rule->letter_case = end[1];
        at = end + 1 + (end[1] == 'L' || end[1] == 'U');
    }
    at += strspn(at, BLANKS);
    return *at == ',' || *at == '\0' ? at : NULL;
}

struct ssl_principal_mapper *ssl_principal_mapper_new(const char *rules, struct err_text *text)
{
    struct ssl_principal_mapper *mapper = mem_zalloc(sizeof *mapper);
    for (const char *at = rules + strspn(rules, "," BLANKS); *at != '\0';
         at += strspn(at, "," BLANKS)) {
        struct rule *rule = MEM_PUSH(mapper->rules, mapper->count, mapper->capacity);
        struct err_text why;
        *rule = (struct rule){0};
        const char *end = parse_rule(at, rule, &mapper->arena, &why);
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
        java_regex_free(mapper->rules[i].pattern);
    }
    arena_free(&mapper->arena);
    mem_free(mapper->rules);
    mem_free(mapper);
}

/* Rewrites `name` if the rule matches, and otherwise returns ERR_NOT_FOUND. */
static enum err apply_rule(const struct rule *rule, char name[JAVA_REGEX_NAME_BYTES],
                           struct err_text *text)
{
    if (rule->pattern == NULL) {
        return ERR_NONE;
    }
    RETURN_IF_ERROR(java_regex_match(rule->pattern, name, text));
    /* Kafka searches again without anchors, which matters for patterns that lack ^ and $. */
    RETURN_IF_ERROR(java_regex_replace(rule->pattern, rule->replacement,
                                       JAVA_REGEX_EVERY_MATCH | JAVA_REGEX_LENIENT, name, text));
    return java_regex_change_case(rule->letter_case, name, text);
}

struct principal *ssl_principal_mapper_apply(const struct ssl_principal_mapper *mapper,
                                             const char *distinguished_name, struct err_text *text)
{
    char name[JAVA_REGEX_NAME_BYTES];
    size_t size = strlen(distinguished_name) + 1;
    if (size > sizeof name) {
        return ERR_FAIL(text, NULL, "the certificate's distinguished name exceeds %d bytes",
                        JAVA_REGEX_NAME_BYTES - 1);
    }
    memcpy(name, distinguished_name, size);
    enum err error = ERR_NOT_FOUND;
    for (size_t i = 0; i < mapper->count && error == ERR_NOT_FOUND; i++) {
        error = apply_rule(&mapper->rules[i], name, text);
    }
    struct principal *principal = error == ERR_NONE ? principal_new_user(name) : NULL;
    if (principal != NULL) {
        return principal;
    }
    if (error == ERR_NOT_FOUND) {
        err_set(text, "no rule matches; add a rule for this name, or end the list with DEFAULT");
    } else if (error == ERR_NONE) {
        err_set(text, "the name is not valid UTF-8");
    }
    err_wrap(text, "ssl.principal.mapping.rules cannot map '%.200s'", distinguished_name);
    return NULL;
}
