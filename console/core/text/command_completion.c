#include "console/core/text/command_completion.h"

#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/security.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/core/snapshot/storage/set_aside_report.h"
#include "console/core/snapshot/transactions.h"
#include "console/core/text/security_syntax.h"
#include "console/features/connect/facts.h"

void completion_offer(const struct completion *c, const char *word)
{
    static const char plain[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:,/@+";
    if (starts_with(word, c->prefix) && word[strspn(word, plain)] == '\0') {
        c->add(c->ctx, word);
    }
}

/* The prompt quotes what it inserts, so it takes any name. */
static void offer_name(const struct completion *c, const char *name)
{
    if (c->where != COMMAND_AT_PROMPT) {
        completion_offer(c, name);
    } else if (name[0] != '\0' && starts_with(name, c->prefix)) {
        c->add(c->ctx, name);
    }
}

static void offer_held_topics(const struct completion *c, const struct model *m)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        FOR_EACH(item, set_aside_report_of(b)->items, set_aside_report_of(b)->item_count) {
            if (item->kind == SET_ASIDE_HELD && item->state != SET_ASIDE_ERASING) {
                offer_name(c, text_or(item->topic, ""));
            }
        }
    }
}

static void offer_clients(const struct completion *c, const struct model *m)
{
    LOCAL_ARENA(arena);
    FOR_EACH(client, clients_of(m)->items, clients_of(m)->count) {
        const char *id = text_or(client->client_id, "");
        if (client->kind != CLIENT_NODE && !client->is_truncated && id[0] != '\0') {
            offer_name(c, arena_printf(&arena, "client=%s", security_escape(&arena, id)));
        }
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
        offer_name(c, m->groups[i].group);
    }
}

static void offer_transactions(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->transactions.count; i++) {
        offer_name(c, m->transactions.items[i].name);
    }
}

static void offer_connectors(const struct completion *c, const struct model *m)
{
    FOR_EACH_CONNECTOR(connector, m) {
        offer_name(c, connector->id);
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
                offer_name(c, path);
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

static void offer_users(const struct completion *c, const struct model *m)
{
    for (const char *name = ""; (name = security_next_principal(m, name)) != NULL;) {
        completion_offer(c, security_user_name(name));
    }
}

static void offer_resources(const struct completion *c, const struct model *m)
{
    for (int i = 0; i < m->topic_count + m->group_count; i++) {
        bool is_topic = i < m->topic_count;
        char *word =
            TEXT_FORMAT(is_topic ? "topic:%s" : "group:%s",
                        is_topic ? m->topics[i].name : m->groups[i - m->topic_count].group);
        completion_offer(c, word);
    }
    completion_offer(c, "cluster");
}

static void offer_placeholder(const struct completion *c, const char *name)
{
    static const struct {
        const char *name;
        void (*offer)(const struct completion *c, const struct model *m);
    } sources[] = {{"TOPIC", offer_topics},
                   {"TOPIC-PARTITION", offer_partitions},
                   {"DESTINATION", offer_topics},
                   {"HELD-TOPIC...", offer_held_topics},
                   {"ENTITY", offer_clients},
                   {"GROUP", offer_groups},
                   {"USER", offer_users},
                   {"RESOURCE", offer_resources},
                   {"RESOURCE...", offer_resources},
                   {"BROKER", offer_brokers},
                   {"TXN", offer_transactions},
                   {"CONNECTOR", offer_connectors},
                   {"CONNECTOR...", offer_connectors},
                   {"DIR", offer_dirs}};
    if (name[0] >= 'a' && name[0] <= 'z') {
        completion_offer(c, name);
    } else if (strcmp(name, "TO") == 0 || strcmp(name, "FROM") == 0) {
        completion_offer(c, "earliest");
        completion_offer(c, "latest");
    } else if (strcmp(name, "OPERATIONS") == 0) {
        completion_offer_argument(c, "producer|consumer|OPERATION|all");
    } else if (strcmp(name, "OPERATION") == 0) {
        completion_offer_argument(c, "read|write|create|delete|alter|describe|describe-configs|"
                                     "alter-configs|cluster-action");
    }
    for (size_t i = 0; i < sizeof sources / sizeof *sources; i++) {
        const struct model *m = strcmp(name, sources[i].name) == 0 ? c->get_model(c->ctx) : NULL;
        if (m != NULL) {
            sources[i].offer(c, m);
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
