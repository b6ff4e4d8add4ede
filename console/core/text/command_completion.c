#include "console/core/text/command_completion.h"

#include "console/core/feature.h"
#include "console/core/snapshot/storage/dir_contents.h"

void completion_offer(const struct completion *c, const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:,/@+";
    if (starts_with(word, c->prefix) && word[strspn(word, plain)] == '\0') {
        c->add(c->ctx, word);
    }
}

void completion_offer_name(const struct completion *c, const char *name)
{
    if (c->where != COMMAND_AT_PROMPT) {
        completion_offer(c, name);
    } else if (name[0] != '\0' && starts_with(name, c->prefix)) {
        c->add(c->ctx, name);
    }
}

static void offer_topics(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->topic_count; i++) {
        completion_offer(c, m->topics[i].name);
    }
}

static void offer_partitions(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->topic_count; i++) {
        for (int p = 0; p < m->topics[i].partition_count; p++) {
            completion_offer(c, TEXT_FORMAT("%s-%d", m->topics[i].name, p));
        }
    }
}

static void offer_groups(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->group_count; i++) {
        completion_offer_name(c, m->groups[i].group);
    }
}

static void offer_dirs(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->broker_count; i++) {
        for (int k = 0; k < m->brokers[i].dir_count; k++) {
            const char *path = m->brokers[i].dirs[k].path;
            int first = 0; /* Brokers usually have the same paths, which are offered once. */
            while (model_find_dir(&m->brokers[first], path) == NULL) {
                first++;
            }
            if (first == i) {
                completion_offer_name(c, path);
            }
        }
    }
}

static void offer_brokers(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->broker_count; i++) {
        completion_offer(c, TEXT_FORMAT("%d", (int)m->brokers[i].id));
    }
}

static const struct placeholder core_placeholders[] = {
    {"TOPIC DESTINATION", .offer = offer_topics},
    {"TOPIC-PARTITION", .offer = offer_partitions},
    {"GROUP", .offer = offer_groups},
    {"BROKER BROKERS", .offer = offer_brokers},
    {"DIR", .offer = offer_dirs},
    {"TO FROM", .choices = "earliest|latest"},
    {.names = NULL},
};

static const struct placeholder *find_in(const struct placeholder *p, const char *name)
{
    while (p != NULL && p->names != NULL && !command_list_contains(p->names, name)) {
        p++;
    }
    return p != NULL && p->names != NULL ? p : NULL;
}

const struct placeholder *completion_find_placeholder(const char *name)
{
    FEATURES_EACH(table, placeholders) {
        const struct placeholder *p = find_in(table, name);
        if (p != NULL) {
            return p;
        }
    }
    return find_in(core_placeholders, name);
}

static void offer_placeholder(const struct completion *c, const char *name)
{
    const struct placeholder *p = completion_find_placeholder(name);
    if (p == NULL && name[0] >= 'a' && name[0] <= 'z') {
        completion_offer(c, name);
    } else if (p != NULL && p->choices != NULL) {
        completion_offer_argument(c, p->choices);
    } else if (p != NULL) {
        const struct model *m = c->get_model(c->ctx, p->shell_parts);
        if (m != NULL) {
            p->offer(c, m);
        }
    }
}

void completion_offer_argument(const struct completion *c, const char *synopsis)
{
    char *rest = NULL;
    synopsis += strspn(synopsis, "[");
    char *choices = TEXT_FORMAT("%.*s", (int)strcspn(synopsis, " []"), synopsis);
    for (char *w = strtok_r(choices, "|", &rest); w != NULL; w = strtok_r(NULL, "|", &rest)) {
        offer_placeholder(c, w);
    }
    if (starts_with(synopsis, "TOPIC[-PARTITION] BROKERS")) {
        offer_placeholder(c, "TOPIC-PARTITION");
    }
}

static const char *skip_words(const char *text, int count)
{
    for (int i = 0; i < count; i++) {
        text += strcspn(text, " ");
        text += strspn(text, " ");
    }
    return text;
}

static void offer_first_words(const struct completion *c)
{
    for (const struct command_noun *n = c->grammar->nouns; n->name != NULL; n++) {
        completion_offer(c, n->name);
    }
    for (const struct command *row = c->grammar->commands; row->name != NULL; row++) {
        if (strchr(row->name, ' ') == NULL && command_is_available(row, c->where)) {
            completion_offer(c, row->name);
        }
    }
}

void completion_offer_forms(const struct completion *c, const struct command *command)
{
    const struct command *form = command_form_option(command) == NULL ? command : NULL;
    while (form != NULL && (form = command_next_form(form)) != NULL) {
        if (command_is_available(form, c->where)) {
            completion_offer(c, command_form_option(form));
        }
    }
}

void completion_offer_next(const struct completion *c, const char *const words[], int count)
{
    struct command_call call;
    if (count == 0) {
        offer_first_words(c);
    } else if (count == 1 && command_noun_named(c->grammar, words[0]) != NULL) {
        for (const struct command *row = c->grammar->commands; row->name != NULL; row++) {
            if (command_verb(row, words[0]) != NULL && command_is_available(row, c->where)) {
                completion_offer(c, command_verb(row, words[0]));
            }
        }
    } else if (command_resolve(c->grammar, words, count, &call) &&
               command_is_available(call.command, c->where)) {
        completion_offer_argument(c, skip_words(call.command->synopsis, call.count));
    }
}
