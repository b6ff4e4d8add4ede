/* Connects the prompt to command_completion.h, and adds what depends on the screen: the names of
 * views, and the arguments of a command whose target is the selected row. */

#include "console/model/command_completion.h"
#include "console/ui/ui_internal.h"

struct context {
    const struct ui *ui;
    struct prompt_choices *choices;
};

static const struct model *get_model(void *ctx)
{
    const struct context *context = ctx;
    return ui_displayed_model(context->ui);
}

static void add(void *ctx, const char *word)
{
    const struct context *context = ctx;
    prompt_offer(context->choices, word);
}

/* Returns true if the command's first argument may be omitted, because the selected row supplies
 * it, and the user has not typed it. */
static bool omits_target(const struct ui *ui, const struct command_words *w)
{
    struct command_call call;
    const struct view *v = ui_view(ui);
    if (!command_resolve(ui->grammar, w->words, w->count, &call) || v->model == NULL ||
        !command_is_action(call.command)) {
        return false;
    }
    const char *synopsis = call.command->synopsis;
    const char *first = call.count > 0 ? call.words[0] : "";
    if (starts_with(synopsis, "GROUP TO")) {
        return v->ops->resets && model_find_group(v->model, first) == NULL;
    }
    return starts_with(synopsis, "TOPIC-PARTITION BROKER") &&
           v->ops->elects == VIEW_ELECTS_PARTITION && strpbrk(first, ":-") == NULL;
}

void command_complete(const void *ctx, struct prompt_choices *choices)
{
    struct context context = {ctx, choices};
    struct completion c = {.prefix = choices->word,
                           .grammar = context.ui->grammar,
                           .where = COMMAND_AT_PROMPT,
                           .get_model = get_model,
                           .add = add,
                           .ctx = &context};
    struct command_words w;
    command_split(choices->line, &w);
    for (int i = 0; w.count == 0 && i < VIEW_NAMED_COUNT; i++) {
        const char *name = view_ops_of((enum view_id)i)->name;
        if (command_noun_named(c.grammar, name) == NULL) {
            completion_offer(&c, name);
        }
    }
    bool omitted = omits_target(context.ui, &w);
    if (omitted) {
        w.words[w.count] = "";
        completion_offer_next(&c, w.words, w.count + 1);
    }
    if (!omitted || (w.count <= 2 && choices->count == 0)) {
        completion_offer_next(&c, w.words, w.count);
    }
}
