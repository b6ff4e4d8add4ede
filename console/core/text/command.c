#include "console/core/text/command.h"

#include "common/base/config.h"

/* Returns the number of words in `name` if `words` starts with them, otherwise 0. */
static int match_words(const char *name, const char *const words[], int count)
{
    int matched = 0;
    for (; *name != '\0'; matched++) {
        size_t size = strcspn(name, " ");
        if (matched == count || strlen(words[matched]) != size ||
            strncmp(words[matched], name, size) != 0) {
            return 0;
        }
        name += size + (name[size] == ' ');
    }
    return matched;
}

/* Returns the name that `words` starts with and its command, or NULL. */
static const struct command_alias *find_alias(const struct command_alias *a,
                                              const char *const words[], int count)
{
    while (a->name != NULL && match_words(a->name, words, count) == 0) {
        a++;
    }
    return a->name != NULL ? a : NULL;
}

bool command_resolve_name(const struct grammar *g, const char *const words[], int count,
                          struct command_call *out)
{
    const struct command *c = g->commands;
    while (c->name != NULL && match_words(c->name, words, count) == 0) {
        c++;
    }
    const char *name = c->name;
    if (name == NULL) {
        const struct command_alias *a = find_alias(g->aliases, words, count);
        if (a == NULL) {
            return false;
        }
        name = a->name;
        c = command_named(g, a->command);
        ASSERT(c != NULL);
    }
    int used = match_words(name, words, count);
    *out = (struct command_call){c, .count = MIN(count - used, COMMANDS_MAX_WORDS), .text = "",
                                 .name_word_count = used};
    memcpy(out->words, words + used, (size_t)out->count * sizeof *words);
    return true;
}

const char *command_form_option(const struct command *c)
{
    return strstr(c->name, " --") == NULL ? NULL : strrchr(c->name, ' ') + 1;
}

const struct command *command_next_form(const struct command *c)
{
    /* The row of the console itself has no name, and is not in the table. */
    return c->name[0] != '\0' && c[1].name != NULL && command_form_option(c + 1) != NULL ? c + 1
                                                                                         : NULL;
}

const struct command *command_find_form(const struct command *c, const char *option)
{
    if (command_form_option(c) != NULL) {
        return NULL;
    }
    while ((c = command_next_form(c)) != NULL) {
        const char *name = command_form_option(c);
        if (str_equal(option, name) ||
            (c->option_has_value && starts_with(option, name) && option[strlen(name)] == '=')) {
            break;
        }
    }
    return c;
}

const char *command_take_form_value(const struct command *form, const char *const words[],
                                    int count, int *at)
{
    const char *equals = strchr(words[*at], '=');
    if (equals != NULL) {
        return equals + 1;
    }
    /* After "--", the value stays where it is, as the last argument. */
    bool follows =
        form->option_has_value && *at + 1 < count && !command_word_is_option(words[*at + 1]);
    return follows ? words[++*at] : NULL;
}

bool command_resolve(const struct grammar *g, const char *const words[], int count,
                     struct command_call *out)
{
    if (!command_resolve_name(g, words, count, out)) {
        return false;
    }
    for (int i = 0; i < out->count && !str_equal(out->words[i], "--"); i++) {
        const struct command *form = command_find_form(out->command, out->words[i]);
        if (form == NULL) {
            continue;
        }
        int last = i;
        const char *value = command_take_form_value(form, out->words, out->count, &last);
        ARRAY_REMOVE(out->words, out->count, i, last - i + 1);
        if (value != NULL) {
            out->words[out->count++] = value;
        }
        out->command = form;
        break;
    }
    return true;
}

const struct command *command_named(const struct grammar *g, const char *name)
{
    for (const struct command *c = g->commands; c->name != NULL; c++) {
        if (strcmp(c->name, name) == 0) {
            return c;
        }
    }
    return NULL;
}

const struct command_noun *command_noun_named(const struct grammar *g, const char *name)
{
    for (const struct command_noun *n = g->nouns; n->name != NULL; n++) {
        if (strcmp(n->name, name) == 0) {
            return n;
        }
    }
    return NULL;
}

bool command_selects_partitions(const struct command *c)
{
    return starts_with(c->synopsis + (c->synopsis[0] == '['), "TOPIC[-PARTITION]");
}

bool command_is_action(const struct command *c)
{
    return c->action != NULL;
}

const struct view_ops *command_view(const struct command *c)
{
    return c->view != NULL ? c->view : c->prompt_view;
}

bool command_is_available(const struct command *c, enum command_where where)
{
    return command_is_action(c) || c->view != NULL ||
           (where == COMMAND_IN_SHELL ? c->run != NULL || c->opens_console : c->prompt != NULL);
}

const char *command_verb(const struct command *c, const char *noun)
{
    size_t size = strlen(noun);
    bool has_noun = strncmp(c->name, noun, size) == 0 && c->name[size] == ' ';
    return has_noun && command_form_option(c) == NULL ? c->name + size + 1 : NULL;
}

bool command_list_contains(const char *list, const char *word)
{
    while (list != NULL && *list != '\0') {
        size_t size = strcspn(list, " ");
        if (strlen(word) == size && strncmp(list, word, size) == 0) {
            return true;
        }
        list += size + (list[size] == ' ');
    }
    return false;
}

bool command_word_is_option(const char *word)
{
    return word[0] == '-' && (word[1] < '0' || word[1] > '9');
}

char *command_usage(const struct command *c, char out[TEXT_MAX])
{
    const char *option = command_form_option(c);
    if (!c->option_has_value) {
        return text_format(out, "%s%s%s", c->name, c->synopsis[0] == '\0' ? "" : " ", c->synopsis);
    }
    const char *value = strrchr(c->synopsis, ' ');
    ASSERT(option != NULL && value != NULL);
    return text_format(out, "%.*s%.*s %s%s", (int)(option - c->name), c->name,
                       (int)(value - c->synopsis), c->synopsis, option, value);
}

void command_append_forms(const struct command *c, enum command_where where, char out[TEXT_MAX])
{
    const char *separator = "; other forms: ";
    while ((c = command_next_form(c)) != NULL) {
        if (command_is_available(c, where)) {
            text_add(out, "%s%s", separator, command_form_option(c));
            separator = ", ";
        }
    }
}

void command_append_aliases(const struct grammar *g, const struct command *c, char out[TEXT_MAX])
{
    const char *separator = "; short form: ";
    for (const struct command_alias *a = g->aliases; a->name != NULL; a++) {
        if (strcmp(a->command, c->name) == 0) {
            text_add(out, "%s%s", separator, a->name);
            separator = " or ";
        }
    }
}

struct command command_for_arguments(const struct command *c, const char *const words[], int count)
{
    struct command form = *c;
    /* A group id may start with @ too. */
    bool is_group = count > 1 && starts_with(c->synopsis, "GROUP");
    if (c->file_action != NULL && count > 0 && words[0][0] == '@' && !is_group) {
        form.action = c->file_action;
        form.synopsis = c->file_synopsis;
    }
    return form;
}

bool command_check_count(const struct command *c, int count, struct err_text *text)
{
    int min = 0;
    int max = 0;
    int depth = 0;
    for (const char *s = c->synopsis; *s != '\0'; s++) {
        depth += (*s == '[') - (*s == ']');
        if (s == c->synopsis || s[-1] == ' ') {
            min += depth == 0;
            max++;
        }
    }
    bool has_other_form = c->file_action != NULL && c->synopsis != c->file_synopsis;
    err_set(text, "usage: %s%s", command_usage(c, TEXT_BUFFER), has_other_form ? ", or @FILE" : "");
    return count >= min && (count <= max || strstr(c->synopsis, "...") != NULL);
}

bool command_parse_broker(const char *word, int32_t *out, struct err_text *text)
{
    const char *expected = parameter_parse_broker(out, word);
    return expected == NULL || ERR_FAIL(text, false, "%.300s: expected %s", word, expected);
}

int command_typo_count(const char *typed, const char *name)
{
    enum { MIN_ABBREVIATION = 3 };
    size_t size = strlen(typed);
    size_t distance = setting_name_distance(typed, name);
    if (distance > 1 && size >= MIN_ABBREVIATION && strncmp(name, typed, size) == 0) {
        return 1;
    }
    return distance <= (size + 1) / 3 ? (int)distance : -1;
}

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
    for (; *text != '\0'; text += strspn(text, WORD_SEPARATORS)) {
        size_t size = strcspn(text, WORD_SEPARATORS);
        if (size == word_size && strncmp(text, word, size) == 0) {
            return true;
        }
        text += size;
    }
    return false;
}

static int count_shared_words(const char *name, const char *typed)
{
    int count = 0;
    for (size_t size = 0; *name != '\0'; name += size + (name[size] != '\0')) {
        size = strcspn(name, WORD_SEPARATORS);
        count += size > 0 && has_word(typed, name, size);
    }
    return count;
}

const char *command_find_by_keywords(const struct grammar *g, enum command_where where,
                                     const char *typed)
{
    const char *best = NULL;
    int most = 0;
    for (const struct command *c = g->commands; c->name != NULL; c++) {
        const char *space = strchr(c->name, ' ');
        int count = count_shared_words(c->name, typed);
        if (count > most && space != NULL && count_shared_words(space + 1, typed) > 0 &&
            command_is_available(c, where)) {
            best = c->name;
            most = count;
        }
    }
    return best;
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
    if (best.name == NULL && noun == NULL) {
        char *keywords = TEXT_FORMAT("%s %s", typed[0], typed[1]);
        best.name = command_find_by_keywords(g, where, keywords);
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

/* Appends the commands of `noun`, which may be NULL, that have every word of `verb`, and returns
 * false if there are none or too many. A real word is better evidence than a similar spelling:
 * "partition list-damage" means `list --damage` and not `skip-damage`. */
static bool append_by_words(const struct grammar *g, enum command_where where, const char *noun,
                            const char *verb, bool searches_help, char out[TEXT_MAX])
{
    enum { SUGGESTIONS_MAX = 3 };
    char names[TEXT_MAX] = "";
    int count = 0;
    bool has_base = false;
    for (const struct command *c = g->commands; c->name != NULL; c++) {
        bool is_form = command_form_option(c) != NULL;
        size_t noun_size = strcspn(c->name, " ");
        bool has_verb = c->name[noun_size] == ' ' && c->name[noun_size + 1] != '-';
        bool is_in_scope = noun != NULL ? strlen(noun) == noun_size && starts_with(c->name, noun)
                                        : !searches_help || !has_verb;
        char text[TEXT_MAX];
        text_format(text, "%s %s", c->name + (has_verb ? noun_size : 0),
                    searches_help ? c->help : "");
        bool matches = is_in_scope && command_is_available(c, where) && has_every_word(text, verb);
        if (matches && !(is_form && has_base)) {
            text_add(names, "%s\"%s\"", count++ > 0 ? " or " : "", c->name);
        }
        has_base = is_form ? has_base : matches;
    }
    if (count == 0 || count > SUGGESTIONS_MAX) {
        return false;
    }
    text_add(out, "; did you mean %s?", names);
    return true;
}

static bool append_suggestions(const struct grammar *g, enum command_where where,
                               const char *const typed[2], const char *noun, char out[TEXT_MAX])
{
    const char *verb = typed[noun != NULL];
    if (append_by_words(g, where, noun, verb, false, out) ||
        append_by_words(g, where, noun, verb, true, out)) {
        return true;
    }
    const char *nearest = find_nearest(g, where, typed, noun);
    if (nearest != NULL) {
        text_add(out, "; did you mean \"%s\"?", nearest);
    }
    return nearest != NULL;
}

bool command_explain_unknown(const struct grammar *g, enum command_where where,
                             const char *const words[], int count, struct err_text *text)
{
    const char *const typed[2] = {words[0], count > 1 ? words[1] : ""};
    const char *noun = command_noun_named(g, words[0]) == NULL ? NULL : words[0];
    char message[TEXT_MAX] = "";
    if (noun != NULL && count == 1) {
        text_add(message, "%s needs a verb", noun);
    } else {
        text_add(message, "unknown command %.60s%s%.60s", words[0], noun == NULL ? "" : " ",
                 noun == NULL ? "" : typed[1]);
    }
    bool has_suggestion = append_suggestions(g, where, typed, noun, message);
    if (!has_suggestion && noun == NULL) {
        text_add(message, where == COMMAND_IN_SHELL ? "; see --help" : "; press ? for a list");
    } else if (!has_suggestion) {
        const char *separator = "; choose ";
        for (const struct command *c = g->commands; c->name != NULL; c++) {
            if (command_verb(c, noun) != NULL && command_is_available(c, where)) {
                text_add(message, "%s%s", separator, command_verb(c, noun));
                separator = ", ";
            }
        }
    }
    err_set(text, "%s", TEXT_SAFE(message));
    return has_suggestion;
}
