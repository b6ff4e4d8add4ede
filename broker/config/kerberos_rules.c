#include "broker/config/kerberos_rules.h"

#include "common/regex/java_regex.h"

#define DIGITS "0123456789"

struct rule {
    char *text;         /* a copy, which the other strings point into */
    const char *format; /* NULL for DEFAULT */
    long component_count;
    struct java_regex *pattern; /* may be NULL */
    struct java_regex *from;    /* may be NULL */
    const char *to;
    int flags;
    char letter_case;
};

struct name_parts {
    const char *parts[3]; /* the realm and the components */
    long component_count;
};

static void rule_free(struct rule *rule)
{
    java_regex_free(rule->pattern);
    java_regex_free(rule->from);
    mem_free(rule->text);
}

static bool skip(char **rest, const char *prefix)
{
    bool found = *rest != NULL && starts_with(*rest, prefix);
    if (found) {
        *rest += strlen(prefix);
    }
    return found;
}

/* Compiles the text before `delimiter`. Sets *rest to NULL if that fails. */
static struct java_regex *take_regex(char **rest, const char *delimiter, struct err_text *text)
{
    const char *pattern = strsep(rest, delimiter);
    struct java_regex *regex =
        *rest != NULL ? java_regex_compile(pattern, strlen(pattern), text) : NULL;
    *rest = regex != NULL ? *rest : NULL;
    return regex;
}

/* The caller frees `rule`, whatever the result. */
static enum err parse_rule(const char *source, struct rule *rule, struct err_text *text)
{
    *rule = (struct rule){.text = mem_strdup(source)};
    char *rest = rule->text;
    if (strcmp(rest, "DEFAULT") == 0) {
        return ERR_NONE;
    }
    err_set(text, "expected DEFAULT or RULE:[COUNT:FORMAT](PATTERN)s/FROM/TO/g/L, without commas, "
                  "where PATTERN contains no ')'");
    if (skip(&rest, "RULE:[") && strspn(rest, DIGITS) > 0) {
        rule->component_count = strtol(rest, &rest, 10);
        rule->format = skip(&rest, ":") ? strsep(&rest, "]") : NULL;
    }
    rest = rule->format != NULL ? rest : NULL;
    if (skip(&rest, "(")) {
        rule->pattern = take_regex(&rest, ")", text);
    }
    if (skip(&rest, "s/")) {
        rule->from = take_regex(&rest, "/", text);
        rule->to = strsep(&rest, "/");
        rule->flags = skip(&rest, "g") ? JAVA_REGEX_EVERY_MATCH : 0;
    }
    skip(&rest, "/");
    if (skip(&rest, "L") || skip(&rest, "U")) {
        rule->letter_case = rest[-1];
    }
    if (rest == NULL || *rest != '\0') {
        err_wrap(text, "rule '%.100s'", source);
        return ERR_INVALID;
    }
    return ERR_NONE;
}

enum err kerberos_rules_check(struct setting_list rules, struct err_text *text)
{
    enum err error = ERR_NONE;
    for (size_t i = 0; error == ERR_NONE && i < rules.count; i++) {
        struct rule rule;
        error = parse_rule(rules.items[i], &rule, text);
        rule_free(&rule);
    }
    return error;
}

static enum err format_name(const char *format, const struct name_parts *name,
                            char out[JAVA_REGEX_NAME_BYTES], struct err_text *text)
{
    size_t size = 0;
    out[0] = '\0';
    for (const char *at = format; *at != '\0';) {
        const char *piece = at;
        size_t piece_size = strcspn(at, "$");
        if (piece_size == 0) {
            size_t digits = strspn(at + 1, DIGITS);
            long index = digits > 0 ? strtol(at + 1, NULL, 10) : -1;
            if (index < 0 || index > name->component_count) {
                return ERR_FAIL(text, ERR_INVALID,
                                "the format '%.80s' may refer only to $0 to $%ld", format,
                                name->component_count);
            }
            piece = name->parts[index];
            piece_size = strlen(piece);
            at += 1 + digits;
        } else {
            at += piece_size;
        }
        if (size + piece_size >= JAVA_REGEX_NAME_BYTES) {
            return ERR_FAIL(text, ERR_INVALID, "the name is too long");
        }
        memcpy(out + size, piece, piece_size);
        size += piece_size;
        out[size] = '\0';
    }
    return ERR_NONE;
}

/* Returns ERR_NOT_FOUND if the rule does not apply. */
static enum err apply_rule(const struct rule *rule, const struct name_parts *name,
                           const char *default_realm, char out[JAVA_REGEX_NAME_BYTES],
                           struct err_text *text)
{
    if (rule->format == NULL ? strcmp(name->parts[0], default_realm) != 0
                             : rule->component_count != name->component_count) {
        return ERR_NOT_FOUND;
    }
    enum err error = format_name(rule->format != NULL ? rule->format : "$1", name, out, text);
    if (error == ERR_NONE && rule->pattern != NULL) {
        error = java_regex_match(rule->pattern, out, text);
    }
    if (error == ERR_NONE && rule->from != NULL) {
        error = java_regex_replace(rule->from, rule->to, rule->flags, out, text);
    }
    if (error == ERR_NONE && strpbrk(out, "/@") != NULL) {
        err_set(text, "the result '%.100s' must contain neither '/' nor '@'", out);
        error = ERR_INVALID;
    }
    RETURN_IF_ERROR(error);
    return java_regex_change_case(rule->letter_case, out, text);
}

/* Splits NAME[/HOST]@REALM in place. */
static bool split_principal(char *principal, struct name_parts *name)
{
    char *realm = principal;
    char *host = strsep(&realm, "@");
    const char *first = strsep(&host, "/");
    *name = (struct name_parts){{realm, first, host}, host != NULL ? 2 : 1};
    return realm != NULL && strpbrk(realm, "/@") == NULL &&
           (host == NULL || strchr(host, '/') == NULL);
}

char *kerberos_rules_apply(struct setting_list rules, const char *default_realm,
                           const char *principal, struct err_text *text)
{
    char user[JAVA_REGEX_NAME_BYTES];
    AUTO_FREE char *copy = mem_strdup(principal);
    struct name_parts name;
    enum err error = ERR_NOT_FOUND;
    if (!split_principal(copy, &name)) {
        err_set(text, "a principal must have the form NAME@REALM or NAME/HOST@REALM");
        error = ERR_INVALID;
    }
    for (size_t i = 0; error == ERR_NOT_FOUND && i < rules.count; i++) {
        struct rule rule;
        error = parse_rule(rules.items[i], &rule, text);
        if (error == ERR_NONE) {
            error = apply_rule(&rule, &name, default_realm, user, text);
        }
        rule_free(&rule);
    }
    if (error == ERR_NOT_FOUND) {
        err_set(text, "no rule applies, and DEFAULT covers only the realm '%.100s'; add a rule",
                default_realm);
    }
    if (error != ERR_NONE) {
        err_wrap(text, KERBEROS_RULES_SETTING " cannot map '%.150s'", principal);
    }
    return error == ERR_NONE ? mem_strdup(user) : NULL;
}
