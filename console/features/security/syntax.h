/* What the syntax of users, ACLs, quotas and policy rules has in common. Each of the four has a
 * file KIND_syntax.c, and security_syntax.c chooses among them. */
#pragma once

#include "console/features/security/security_syntax.h"

struct security_parser {
    struct arena *arena;
    struct security_command *command;
    struct err_text *text;
    const char *verb;
    char **words; /* The arguments after the verb. The parser may change them. */
    int count;
};

struct security_syntax {
    /* Adds the entries of p->command. Returns false, and sets p->text, if a word is invalid. */
    bool (*parse)(const struct security_parser *p);
    /* Returns true if `filter`, which is an entry of `c`, matches `e`. */
    bool (*selects)(const struct security_command *c, const struct security_entry *filter,
                    const struct security_entry *e);
};

static inline bool syntax_reject(const struct security_parser *p, const char *word, const char *why)
{
    return ERR_FAIL(p->text, false, "%.100s: %s", word, why);
}

static inline void syntax_add_entry(const struct security_parser *p, struct security_entry e)
{
    e.kind = p->command->kind;
    if (p->command->verb == SECURITY_SET) {
        security_name_entry(p->arena, &e);
    }
    *PUSH_ITEM(p->arena, p->command->entries) = e;
}

/* Returns the text after `key` and `separator`, or NULL if the word does not start with them. */
static inline char *syntax_value_of(char *word, const char *key, char separator)
{
    size_t size = strlen(key);
    return strncasecmp(word, key, size) == 0 && word[size] == separator ? word + size + 1 : NULL;
}

static inline bool syntax_is_filter(const struct security_parser *p)
{
    return p->command->verb == SECURITY_LIST || p->command->verb == SECURITY_DELETE;
}
