/* Lists the choices of the `:` prompt. Until the input names a command, they are the commands and
 * objects that match it. After that, they are the candidates for the command's next argument.
 *
 * A key press reads each name once, and copies only those that enter the list. */

#include "console/core/feature.h"
#include "console/core/text/command_completion.h"
#include "console/core/text/name_match.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/command_target.h"

/* Equally good matches are listed in this order. */
enum kind {
    KIND_VIEW,
    KIND_ACTION,
    KIND_COMMAND,
    KIND_TOPIC,
    KIND_GROUP,
    KIND_BROKER,
    KIND_OTHER_OBJECT,
    KIND_SHELL,
    KIND_COUNT
};
static const char *const kind_names[KIND_COUNT] = {"view", "action", "command",
                                                   [KIND_SHELL] = "shell"};

struct context {
    const struct ui *ui;
    struct prompt_choices *choices;
    struct name_query query;
    const char *selected; /* The argument that the selected row supplies, or NULL. */
    bool is_final;        /* The command needs no argument after this one. */
    bool takes_options;   /* A name that starts with a dash needs "--" before it. */
};

/* A word says more about a short help text than about a long one. */
static int rank_of(enum name_match match, enum kind kind, const char *help)
{
    int length = match == NAME_MATCH_HELP ? (int)MIN(strlen(help), (size_t)TEXT_MAX - 1) : 0;
    return ((int)match * KIND_COUNT + (int)kind) * TEXT_MAX + length;
}

static enum kind kind_of(const struct command *c)
{
    return !command_is_available(c, COMMAND_AT_PROMPT)           ? KIND_SHELL
           : command_is_action(c) || c->access == COMMAND_WRITES ? KIND_ACTION
           : command_view(c) != NULL                             ? KIND_VIEW
                                                                 : KIND_COMMAND;
}

/* Enter opens a view, or explains a shell command. It only fills in any other command. */
static void offer_command(const struct context *x, const struct command *c)
{
    const char *name = c->name;
    enum name_match match = name_match_rank(&x->query, name, c->help);
    enum kind kind = kind_of(c);
    for (const struct command_alias *a = x->ui->grammar->aliases; a->name != NULL; a++) {
        enum name_match other = str_equal(a->command, c->name)
                                    ? name_match_rank(&x->query, a->name, c->help)
                                    : NAME_MATCH_NONE;
        if (other < match || (other == match && name == c->name && kind == KIND_VIEW)) {
            name = a->name;
            match = other;
        }
    }
    if (match == NAME_MATCH_NONE) {
        return;
    }
    LOCAL_ARENA(arena);
    struct err_text usage;
    int count = command_target_selected(&arena, c, ui_view(x->ui)) != NULL;
    bool opens = kind == KIND_VIEW && command_check_count(c, count, &usage);
    /* The views with a short form are the common ones, so they lead the list of all views. */
    int rank = x->query.count == 0 ? name == c->name : rank_of(match, kind, c->help);
    prompt_offer(x->choices, (struct prompt_choice){name, kind_names[kind], name, c->help, rank,
                                                    opens || kind == KIND_SHELL});
}

/* "topic orders" and "orders topic" match a topic as well as "orders" does. */
static enum name_match match_object(const struct context *x, const char *noun, const char *name)
{
    struct name_query q = x->query;
    if (name == NULL || name[0] == '\0' || strnlen(name, PROMPT_MAX_BYTES) == PROMPT_MAX_BYTES) {
        return NAME_MATCH_NONE;
    }
    for (int i = 0; i < 2 && q.count == 2; i++) {
        if (strcasecmp(q.words[i], noun) == 0) {
            q = (struct name_query){q.words[1 - i], {q.words[1 - i]}, 1};
        }
    }
    return name_match_rank(&q, name, q.count > 1 ? noun : "");
}

static void offer_object(const struct context *x, enum kind kind, const char *noun,
                         const char *name, const char *help, enum name_match match)
{
    int rank = rank_of(match, kind, "");
    if (match != NAME_MATCH_NONE && prompt_admit(x->choices, rank)) {
        LOCAL_ARENA(arena);
        const char *text = arena_printf(&arena, "%s %s %s%s", noun, command_page_verb(x->ui, noun),
                                        name[0] == '-' ? "-- " : "", command_quote(&arena, name));
        prompt_offer(x->choices, (struct prompt_choice){text, noun, name, help, rank, true});
    }
}

static void offer_objects(const struct context *x, const struct model *m)
{
    FOR_EACH(t, m->topics, m->topic_count) {
        offer_object(x, KIND_TOPIC, "topic", t->name, "show who writes and reads it",
                     match_object(x, "topic", t->name));
    }
    FOR_EACH(g, m->groups, m->group_count) {
        offer_object(x, KIND_GROUP, "group", g->group, "show its offsets and lag",
                     match_object(x, "group", g->group));
    }
    FOR_EACH(b, m->brokers, m->broker_count) {
        const char *id = TEXT_NUMBER(b->id);
        const char *help = TEXT_FORMAT("%s%s%s", text_or(b->host, ""),
                                       b->rack == NULL ? "" : ", rack ", text_or(b->rack, ""));
        /* A rack may be named like the id of another broker. */
        enum name_match place = MAX(match_object(x, "broker", help), NAME_MATCH_PREFIX);
        offer_object(x, KIND_BROKER, "broker", id, help, MIN(match_object(x, "broker", id), place));
    }
    FEATURES_EACH(f, finder) {
        const char *name;
        for (int i = 0; (name = f->name_at(m, i)) != NULL; i++) {
            offer_object(x, KIND_OTHER_OBJECT, f->noun, name, f->help,
                         match_object(x, f->noun, name));
        }
    }
}

static void search(const struct ui *ui, struct prompt_choices *choices)
{
    LOCAL_ARENA(arena);
    struct context x = {ui, choices, .query = name_match_parse(&arena, choices->input)};
    const struct model *m = ui_displayed_model(ui);
    for (const struct command *c = ui->grammar->commands; c->name != NULL; c++) {
        /* An option with a value follows the arguments, so it cannot start a line. */
        if ((x.query.count > 0 || command_view(c) != NULL) && !c->option_has_value) {
            offer_command(&x, c);
        }
    }
    if (m != NULL && x.query.count > 0) {
        offer_objects(&x, m);
    }
}

static const struct model *get_model(void *ctx, UNUSED unsigned parts)
{
    const struct context *context = ctx;
    return ui_displayed_model(context->ui);
}

static void add(void *ctx, const char *word)
{
    const struct context *context = ctx;
    bool is_selected = context->selected != NULL && str_equal(word, context->selected);
    struct prompt_choices *choices = context->choices;
    if (!prompt_admit(choices, !is_selected) ||
        ARRAY_ANY(c, choices->items, choices->count, str_equal(c->name, word))) {
        return;
    }
    LOCAL_ARENA(arena);
    bool needs_dashes = context->takes_options && command_word_is_option(word);
    const char *text =
        arena_printf(&arena, "%s%s", needs_dashes ? "-- " : "", command_quote(&arena, word));
    prompt_offer(choices, (struct prompt_choice){text, "", word, is_selected ? "selected" : "",
                                                 !is_selected, context->is_final});
    /* The selected name is not listed if it is too long, and no other may replace it. */
    choices->has_default = choices->count > 0 && choices->items[0].rank == 0;
}

/* Removes the "--" that ends the options. Returns false if there is none. */
static bool remove_dashes(struct command_words *w)
{
    int at = FIND_INDEX(i, w->count, str_equal(w->words[i], "--"));
    if (at >= 0) {
        ARRAY_REMOVE(w->words, w->count, at, 1);
    }
    return at >= 0;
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
    if (starts_with(synopsis, "GROUP TO ")) {
        return object_find(v, &object_group).name != NULL &&
               model_find_group(v->model, first) == NULL;
    }
    return (starts_with(synopsis, "TOPIC-PARTITION BROKER") ||
            starts_with(synopsis, "TOPIC[-PARTITION] BROKER")) &&
           object_find(v, &object_partition).name != NULL && strpbrk(first, ":-[") == NULL &&
           model_find_topic(v->model, first) == NULL;
}

static void complete_argument(const struct ui *ui, struct prompt_choices *choices)
{
    LOCAL_ARENA(arena);
    struct context context = {.ui = ui, .choices = choices};
    struct completion c = {.prefix = choices->word,
                           .grammar = context.ui->grammar,
                           .where = COMMAND_AT_PROMPT,
                           .get_model = get_model,
                           .add = add,
                           .ctx = &context};
    struct command_words w;
    struct command_call call;
    struct err_text usage;
    command_split(choices->line, &w);
    bool has_dashes = remove_dashes(&w);
    if (!command_resolve(ui->grammar, w.words, w.count, &call)) {
        return;
    }
    context.takes_options =
        !has_dashes && (command_is_action(call.command) || command_next_form(call.command) != NULL);
    if (!has_dashes && starts_with(choices->word, "--")) {
        struct context options = {.ui = ui, .choices = choices};
        struct completion forms = c;
        forms.ctx = &options;
        completion_offer_forms(&forms, call.command);
    }
    bool omitted = omits_target(ui, &w);
    if (omitted) {
        w.words[w.count] = "";
        context.is_final = command_check_count(call.command, call.count + 2, &usage);
        completion_offer_next(&c, w.words, w.count + 1);
    }
    /* A plain command has no preview, so its argument is never chosen by default. */
    if (call.count == 0 && str_equal(choices->line, choices->input) &&
        kind_of(call.command) != KIND_COMMAND) {
        context.selected = command_target_selected(&arena, call.command, ui_view(ui));
    }
    if (!omitted || (call.count == 0 && choices->count == 0)) {
        context.is_final = command_check_count(call.command, call.count + 1, &usage);
        completion_offer_next(&c, w.words, w.count);
    }
}

unsigned ui_prompt_parts(const struct ui *ui)
{
    const struct command *c =
        ui->prompt.open && ui->prompt.lead == ':' ? command_of_line(ui, ui->prompt.text) : NULL;
    const char *synopsis = c != NULL ? c->synopsis : "";
    const struct placeholder *first =
        completion_find_placeholder(TEXT_FORMAT("%.*s", (int)strcspn(synopsis, " "), synopsis));
    return first != NULL ? first->prompt_parts : 0;
}

void command_complete(const void *ctx, struct prompt_choices *choices)
{
    const struct ui *ui = ctx;
    struct command_words w;
    struct command_call call;
    command_split(choices->input, &w);
    /* "open transactions" is a search, because that command takes no arguments. */
    bool is_command = command_resolve(ui->grammar, w.words, w.count, &call) &&
                      (call.count == 0 || call.command->synopsis[0] != '\0' ||
                       kind_of(call.command) != KIND_COMMAND);
    choices->is_search =
        !is_command || (w.count == call.name_word_count && choices->word[0] != '\0');
    choices->has_default = !is_command && w.count > 0;
    if (choices->is_search) {
        search(ui, choices);
    } else {
        complete_argument(ui, choices);
    }
}
