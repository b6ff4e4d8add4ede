#include "console/core/app/command_table.h"

#include "console/core/app/commands.h"
#include "console/core/engine/action_ops.h"
#include "console/core/feature.h"

enum { MAX_ROWS = 1000 };

/* The rows of one type from all features, in the order of their positions. */
struct sorted_rows {
    struct sorted_row {
        const void *row;
        int position;
    } items[MAX_ROWS];
    int count;
};

static void insert_row(struct sorted_rows *rows, const void *row, int position)
{
    ASSERT(rows->count < MAX_ROWS);
    int at = rows->count++;
    for (; at > 0 && rows->items[at - 1].position > position; at--) {
        rows->items[at] = rows->items[at - 1];
    }
    rows->items[at] = (struct sorted_row){row, position};
}

/* A table whose first row has no position comes last. */
#define INSERT_TABLE(rows, table)                                                                  \
    do {                                                                                           \
        int position = INT_MAX;                                                                    \
        for (auto row = (table); row != nullptr && row->name != nullptr; row++) {                  \
            position = row->position != 0 ? row->position : position;                              \
            insert_row(rows, row, position);                                                       \
        }                                                                                          \
    } while (false)

struct collection {
    struct sorted_rows nouns;
    struct sorted_rows commands;
    struct sorted_rows aliases;
    struct sorted_rows options;
};

const struct parameter *command_table_parameters(const struct command *c)
{
    return c->parameters == nullptr && c->action != nullptr ? c->action->parameters : c->parameters;
}

static void collect(struct collection *all, const struct feature_grammar *g)
{
    INSERT_TABLE(&all->nouns, g->nouns);
    INSERT_TABLE(&all->commands, g->commands);
    INSERT_TABLE(&all->aliases, g->aliases);
    INSERT_TABLE(&all->options, g->options);
    for (const struct command *c = g->commands; c != nullptr && c->name != nullptr; c++) {
        INSERT_TABLE(&all->options, command_table_parameters(c));
        INSERT_TABLE(&all->options, c->shared_parameters);
    }
}

static void copy_options(struct parameter *to, const struct sorted_rows *all)
{
    struct parameter *end = to;
    FOR_EACH_ITEM(item, *all) {
        const struct parameter *row = item->row;
        if (!str_equal(row->name, PARAMETER_ARGUMENT) && parameter_find(to, row->name) == nullptr) {
            *end++ = *row;
        }
    }
}

/* Copies the commands of `noun`, each followed by its forms, and returns the end of the copies.
 * If `noun` is NULL, it copies those whose name is one word. */
static struct command *copy_commands(struct command *to, const struct sorted_rows *all,
                                     const char *noun)
{
    FOR_EACH_ITEM(item, *all) {
        const struct command *c = item->row;
        if (noun != nullptr ? command_verb(c, noun) == nullptr : strchr(c->name, ' ') != nullptr) {
            continue;
        }
        *to++ = *c;
        size_t size = strlen(c->name);
        FOR_EACH_ITEM(other, *all) {
            const struct command *form = other->row;
            if (strncmp(form->name, c->name, size) == 0 && starts_with(form->name + size, " --")) {
                *to++ = *form;
            }
        }
    }
    return to;
}

static struct grammar build_grammar()
{
    static struct command_noun nouns[MAX_ROWS + 1];
    static struct command commands[MAX_ROWS + 1];
    static struct command_alias aliases[MAX_ROWS + 1];
    static struct parameter options[MAX_ROWS + 1];
    struct collection all = {};
    collect(&all, &command_table_core);
    FEATURES_EACH(g, grammar) {
        collect(&all, g);
    }
    struct command *end = commands;
    for (int i = 0; i < all.nouns.count; i++) {
        nouns[i] = *(const struct command_noun *)all.nouns.items[i].row;
        end = copy_commands(end, &all.commands, nouns[i].name);
    }
    end = copy_commands(end, &all.commands, nullptr);
    /* Otherwise a command lacks its noun, a form lacks its command, or a name is used twice. */
    ASSERT(end - commands == all.commands.count);
    for (int i = 0; i < all.aliases.count; i++) {
        aliases[i] = *(const struct command_alias *)all.aliases.items[i].row;
    }
    copy_options(options, &all.options);
    return (struct grammar){commands, nouns, aliases, options, prompt_options_run_action};
}

const struct grammar *command_table()
{
    static struct grammar grammar;
    if (grammar.commands == nullptr) {
        grammar = build_grammar();
    }
    return &grammar;
}
