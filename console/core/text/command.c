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

/* Returns true if `word` is nearer to `other` without a prefix that negates it, as "unpause" is to
 * "pause". */
static bool is_negation_of(const char *word, const char *other)
{
    static const char *const prefixes[] = {"un", "de", "dis", "no-", "non-"};
    return ARRAY_ANY(prefix, prefixes, ARRAY_LENGTH(prefixes),
                     starts_with(word, *prefix) &&
                         setting_name_distance(word + strlen(*prefix), other) + 1 <
                             setting_name_distance(word, other));
}

int command_typo_count(const char *typed, const char *name)
{
    enum { MIN_ABBREVIATION = 3 };
    size_t size = strlen(typed);
    size_t distance = setting_name_distance(typed, name);
    if (distance > 1 && size >= MIN_ABBREVIATION && strncmp(name, typed, size) == 0) {
        return 1;
    }
    bool is_near = distance <= (size + 1) / 3;
    return is_near && !is_negation_of(typed, name) && !is_negation_of(name, typed) ? (int)distance
                                                                                   : -1;
}
