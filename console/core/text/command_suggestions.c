#include "console/core/text/command_suggestions.h"

#include "console/core/text/command_phrases.h"

/* Like command_typo_count() for a name of one or two words. The second word, or the first, may be
 * missing from `typed`, and they may be swapped, as in "list topics". */
static int count_mistakes(const char *const typed[2], const char *name)
{
    enum { MISSING_WORD = 3 };
    char *first = TEXT_FORMAT("%.*s", (int)strcspn(name, " "), name);
    const char *second = name + strlen(first);
    if (*second++ == '\0') {
        int count = command_typo_count(typed[0], first);
        return count < 0 ? -1 : count + 1; /* A match of two words is more convincing. */
    }
    for (int i = 0; i < 2; i++) {
        int noun = command_typo_count(typed[i], first);
        int verb = command_typo_count(typed[1 - i], second);
        if (noun >= 0 && verb >= 0) {
            return noun + verb;
        }
    }
    return strcmp(typed[0], second) == 0 ? MISSING_WORD : -1;
}

#define WORD_SEPARATORS " -,;.:"

static bool has_word(const char *text, const char *word, size_t word_size)
{
    while (*(text += strspn(text, WORD_SEPARATORS)) != '\0') {
        size_t size = strcspn(text, WORD_SEPARATORS);
        if (size == word_size && strncmp(text, word, size) == 0) {
            return true;
        }
        text += size;
    }
    return false;
}

struct suggestion {
    const char *name;
    int mistakes;
};

static void consider(struct suggestion *best, const char *name, int mistakes)
{
    if (mistakes >= 0 && mistakes < best->mistakes) {
        *best = (struct suggestion){name, mistakes};
    }
}

/* Returns the name of the command or noun nearest to `typed`, or NULL. If `noun` is not NULL, only
 * names that start with it are considered. */
static const char *find_nearest(const struct grammar *g, enum command_where where,
                                const char *const typed[2], const char *noun)
{
    struct suggestion best = {NULL, INT_MAX};
    for (const struct command *c = g->commands; c->name != NULL; c++) {
        if (command_is_available(c, where) && command_form_option(c) == NULL &&
            (noun == NULL || command_verb(c, noun) != NULL)) {
            consider(&best, c->name, count_mistakes(typed, c->name));
        }
    }
    if (best.name != NULL || noun != NULL) {
        return best.name;
    }
    for (const struct command_alias *a = g->aliases; a->name != NULL; a++) {
        const struct command *c = command_named(g, a->command);
        if (c != NULL && command_is_available(c, where)) {
            consider(&best, c->name, count_mistakes(typed, a->name));
        }
    }
    for (const struct command_noun *n = g->nouns; n->name != NULL; n++) {
        consider(&best, n->name, best.name == NULL ? command_typo_count(typed[0], n->name) : -1);
    }
    return best.name;
}

static bool has_every_word(const char *text, const char *typed)
{
    bool has_all = *typed != '\0';
    for (; has_all && *typed != '\0'; typed += strspn(typed, WORD_SEPARATORS)) {
        size_t size = strcspn(typed, WORD_SEPARATORS);
        has_all = has_word(text, typed, size);
        typed += size;
    }
    return has_all;
}

/* A form such as --no-maintenance or --off names what it does not do. */
static bool is_named_by(const struct command *c, const char *typed)
{
    const char *form = text_or(command_form_option(c), "");
    bool is_negated = starts_with(form, "--no-") || str_equal(form, "--off");
    const char *space = strchr(c->name, ' ');
    bool has_verb = space != NULL && space[1] != '-';
    return has_every_word(has_verb ? space : c->name, typed) &&
           (!is_negated || strstr(typed, form + strlen("--")) != NULL);
}

const char *command_suggestions_find_for_option(const struct grammar *g, const char *option)
{
    for (const struct command *c = g->commands; c->name != NULL; c++) {
        if (strchr(c->name, ' ') != NULL && command_is_available(c, COMMAND_IN_SHELL) &&
            is_named_by(c, option + strspn(option, "-"))) {
            return c->name;
        }
    }
    return NULL;
}

/* Writes the commands of `noun`, which may be NULL, that have every word of `verb`, unless they are
 * too many. A real word is better evidence than a similar spelling: "partition list-damage" means
 * `list --damage` and not `skip-damage`. */
static void find_by_words(const struct grammar *g, enum command_where where, const char *noun,
                          const char *verb, char out[TEXT_MAX])
{
    enum { SUGGESTIONS_MAX = 3 };
    int count = 0;
    bool has_base = false;
    for (const struct command *c = g->commands; c->name != NULL; c++) {
        bool is_form = command_form_option(c) != NULL;
        bool is_in_scope =
            noun == NULL || (strlen(noun) == strcspn(c->name, " ") && starts_with(c->name, noun));
        bool matches = is_in_scope && command_is_available(c, where) && is_named_by(c, verb);
        if (matches && !(is_form && has_base)) {
            text_add(out, "%s\"%s\"", count++ > 0 ? " or " : "", c->name);
        }
        has_base = is_form ? has_base : matches;
    }
    if (count > SUGGESTIONS_MAX) {
        out[0] = '\0';
    }
}

/* Writes the commands in quotes, or leaves `out` empty. */
static void find_suggestions(const struct grammar *g, enum command_where where,
                             const char *const words[], int count, char out[TEXT_MAX])
{
    const char *second = count > 1 ? words[1] : "";
    const char *noun = command_phrases_find_noun(g, words[0]);
    const char *verb = noun != NULL ? second : words[0];
    if (noun == NULL) {
        noun = command_phrases_find_noun(g, second); /* As in "stop broker". */
    }
    int argument = noun != NULL ? 2 : 1;
    text_add(out, "%s", command_phrases_match(g, where, words, count).commands);
    if (out[0] != '\0' || (argument < count && command_phrases_has_reversal(words[argument]))) {
        return;
    }
    verb = noun != NULL && verb[0] == '\0' ? "list" : verb;
    const char *const typed[2] = {noun != NULL ? noun : verb, noun != NULL ? verb : second};
    find_by_words(g, where, noun, verb, out);
    const char *nearest = out[0] == '\0' ? find_nearest(g, where, typed, noun) : NULL;
    /* "stop-rebalance" is spelled much like "rebalance". */
    if (nearest != NULL && (!command_phrases_has_reversal(verb) ||
                            command_phrases_has_reversal(text_or(strchr(nearest, ' '), " ") + 1))) {
        text_add(out, "\"%s\"", nearest);
    }
}

bool command_suggestions_explain(const struct grammar *g, enum command_where where,
                                 const char *const words[], int count, struct err_text *text)
{
    const char *noun = words[0];
    bool has_noun = command_noun_named(g, noun) != NULL;
    char message[TEXT_MAX] = "";
    char suggestions[TEXT_MAX] = "";
    if (has_noun && count == 1) {
        text_add(message, "%s needs a verb", noun);
    } else {
        text_add(message, "unknown command %.60s%s%.60s", words[0], has_noun ? " " : "",
                 has_noun ? words[1] : "");
        find_suggestions(g, where, words, count, suggestions);
    }
    if (suggestions[0] != '\0') {
        text_add(message, "; did you mean %s?", suggestions);
    } else if (!has_noun) {
        text_add(message, where == COMMAND_IN_SHELL ? "; see --help" : "; press ? for a list");
    } else {
        const char *separator = "; choose ";
        for (const struct command *c = g->commands; c->name != NULL; c++) {
            if (command_verb(c, noun) != NULL && command_is_available(c, where)) {
                text_add(message, "%s%s", separator, command_verb(c, noun));
                separator = ", ";
            }
        }
    }
    err_set(text, "%s", TEXT_SAFE(message));
    return suggestions[0] != '\0';
}
