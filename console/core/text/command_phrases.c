#include "console/core/text/command_phrases.h"

#include "console/core/feature.h"

enum { MAX_TERMS = 12, TERM_BYTES = 32 };

struct term {
    char text[TERM_BYTES];
    const char *meaning; /* That of its synonym, or NULL. */
    int word;            /* The index of the typed word. */
};

struct terms {
    struct term items[MAX_TERMS];
    int count;
};

static size_t singular_size(const char *text, size_t size)
{
    return size - (size > 2 && tolower((unsigned char)text[size - 1]) == 's');
}

/* Returns true if `term` is among the first `size` bytes of `list`, between spaces or bars. */
static bool is_listed(const char *list, size_t size, const char *term)
{
    size_t term_size = singular_size(term, strlen(term));
    for (size_t at = 0, length; at < size; at += length + 1) {
        length = MIN(strcspn(list + at, " |"), size - at);
        if (singular_size(list + at, length) == term_size &&
            strncasecmp(list + at, term, term_size) == 0) {
            return true;
        }
    }
    return false;
}

static const char *find_meaning(const char *term)
{
    FEATURES_EACH(vocabulary, vocabulary) {
        for (const struct command_synonym *s = vocabulary->words; s->words != nullptr; s++) {
            if (is_listed(s->words, strlen(s->words), term)) {
                return s->meaning;
            }
        }
    }
    return nullptr;
}

/* Leaves out the terms that are ignored, and all from the first word that does not fit. It also
 * leaves out the ids of brokers, which may stand before a reversal: "broker maintenance 2 off". */
static struct terms split_terms(const char *const words[], int count)
{
    static const char separators[] = "-_.";
    struct terms out = {};
    for (int i = 0; i < count; i++) {
        int first = out.count;
        if (words[i][strspn(words[i], "0123456789,")] == '\0') {
            continue;
        }
        for (const char *at = words[i]; *(at += strspn(at, separators)) != '\0';) {
            size_t size = strcspn(at, separators);
            if (out.count == MAX_TERMS || size >= TERM_BYTES) {
                out.count = first;
                return out;
            }
            struct term *t = &out.items[out.count];
            *t = (struct term){.word = i};
            memcpy(t->text, at, size);
            t->meaning = find_meaning(t->text);
            out.count += !str_equal(t->meaning, "");
            at += size;
        }
    }
    return out;
}

static bool is_term(const struct term *t, const char *list, size_t size)
{
    return is_listed(list, size, t->text) ||
           (t->meaning != nullptr && is_listed(list, size, t->meaning));
}

/* Returns one bit for each part of the phrase that the term matches. Sets one bit in *required for
 * each part that is not optional. */
static unsigned find_parts(const char *phrase, const struct term *t, unsigned *required)
{
    unsigned parts = 0;
    for (unsigned bit = 1; *(phrase += strspn(phrase, " -")) != '\0'; bit <<= 1) {
        size_t size = strcspn(phrase, " -");
        bool is_optional = phrase[size - 1] == '?';
        parts |= is_term(t, phrase, size - is_optional) ? bit : 0;
        *required |= is_optional ? 0 : bit;
        phrase += size;
    }
    return parts;
}

/* Returns the number of typed terms that the phrase accounts for, or 0 if it does not match. */
static int count_matched_terms(const char *phrase, const struct terms *typed)
{
    unsigned required = 0;
    unsigned matched = 0;
    unsigned of_word = 0;
    int count = 0;
    for (int i = 0; i < typed->count; i++) {
        unsigned parts = find_parts(phrase, &typed->items[i], &required);
        if (parts == 0) {
            break;
        }
        of_word |= parts;
        if (i + 1 == typed->count || typed->items[i + 1].word != typed->items[i].word) {
            matched = of_word;
            count = i + 1;
        }
    }
    bool is_reversed =
        count < typed->count && str_equal(typed->items[count].meaning, COMMAND_REVERSAL);
    return (required & ~matched) == 0 && !is_reversed ? count : 0;
}

/* The prompt explains how to run a command that works only in a shell. */
static bool is_offered(const struct command *c, enum command_where where)
{
    return where == COMMAND_AT_PROMPT || command_is_available(c, where);
}

static bool is_offered_line(const struct grammar *g, enum command_where where, const char *line)
{
    const char *words[COMMANDS_MAX_WORDS];
    int count = 0;
    struct command_call call;
    char *rest = TEXT_FORMAT("%s", line);
    while (rest != nullptr && count < COMMANDS_MAX_WORDS) {
        words[count++] = strsep(&rest, " ");
    }
    return command_resolve(g, words, count, &call) && is_offered(call.command, where);
}

static void consider_phrase(const struct grammar *g, enum command_where where,
                            const struct terms *typed, struct command_phrase phrase,
                            struct phrase_match *best)
{
    struct phrase_match match = {.term_count = count_matched_terms(phrase.terms, typed)};
    if (match.term_count <= best->term_count) {
        return;
    }
    for (char *rest = TEXT_FORMAT("%s", phrase.commands); rest != nullptr;) {
        const char *line = strsep(&rest, ";");
        line += strspn(line, " ");
        if (is_offered_line(g, where, line)) {
            text_add(match.commands, "%s\"%s\"", match.commands[0] == '\0' ? "" : " or ", line);
        }
    }
    if (match.commands[0] != '\0') {
        *best = match;
    }
}

struct phrase_match command_phrases_match(const struct grammar *g, enum command_where where,
                                          const char *const words[], int count)
{
    struct phrase_match best = {};
    struct terms typed = split_terms(words, count);
    /* Of two matches the first wins. A phrase comes before a command's name, which may match only
     * through a synonym: "healing off" is not "healing cancel". */
    FEATURES_EACH(vocabulary, vocabulary) {
        for (const struct command_phrase *p = vocabulary->phrases; p->terms != nullptr; p++) {
            consider_phrase(g, where, &typed, *p, &best);
        }
    }
    for (const struct command *c = g->commands; c->name != nullptr; c++) {
        if (strchr(c->name, ' ') != nullptr) {
            consider_phrase(g, where, &typed, (struct command_phrase){c->name, c->name}, &best);
        }
    }
    return best;
}

const char *command_phrases_find_noun(const struct grammar *g, const char *word)
{
    struct terms typed = split_terms(&word, 1);
    for (const struct command_noun *n = g->nouns; n->name != nullptr; n++) {
        if (typed.count > 0 && count_matched_terms(n->name, &typed) == typed.count) {
            return n->name;
        }
    }
    return nullptr;
}

bool command_phrases_has_reversal(const char *word)
{
    struct terms typed = split_terms(&word, 1);
    return ARRAY_ANY(t, typed.items, typed.count, str_equal(t->meaning, COMMAND_REVERSAL));
}
