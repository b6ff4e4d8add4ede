/* Runs a line typed at the `:` prompt: a command of the command table, or the name of a view. */
#include "console/core/ui/ui_internal.h"

#include "console/core/text/command_suggestions.h"
#include "console/core/ui/commands.h"
#include "console/core/views/command_target.h"

void command_open_prompt(struct ui *ui, const char *text)
{
    struct table *t = &ui_view(ui)->table;
    /* Keep the cursor on the same item if the table refreshes while the user is typing, because the
     * command may apply to the selected item. */
    t->moved = t->moved || !t->at_end;
    prompt_open(&ui->prompt, ':', text, command_complete, ui);
    prompt_keep_command(&ui->prompt);
}

/* Opens the view of a list or describe command. Returns false and sets `why` if it cannot. */
static bool open_view(struct ui *ui, const struct command_call *call, struct err_text *why)
{
    const struct model *m = ui_displayed_model(ui);
    struct command_target t;
    struct command_call arguments = *call;
    int dashes = FIND_INDEX(i, call->count, str_equal(call->words[i], "--"));
    if (dashes >= 0) {
        ARRAY_REMOVE(arguments.words, arguments.count, dashes, 1);
        call = &arguments;
    }
    /* ":quotas /alice" filters the view, as ":topics /orders" does. */
    const char *filter =
        call->count == 1 && call->words[0][0] == '/' && call->command->section != NULL
            ? call->words[0] + 1
            : NULL;
    if (filter != NULL) {
        arguments.count = 0;
        call = &arguments;
    }
    if (!command_check_count(call->command, call->count, why) ||
        !command_target_parse(&t, call->command, call->words, call->count, why)) {
        return false;
    }
    bool names_object = call->count > 0 && call->command->view->source != SOURCE_EXTERNAL;
    if (m == NULL && names_object) {
        return ERR_FAIL(why, false, "the cluster has not responded yet");
    }
    if (names_object && !t.view.ops->is_read_on_demand &&
        command_target_check(&t.view, m, why) != ERR_NONE) {
        return false;
    }
    view_stack_open_target(ui, &t.view);
    return filter == NULL || view_filter(ui_view(ui), filter, why) == ERR_NONE;
}

/* Opens a view with an optional filter, written as "orders" or "/orders". */
static void open_filtered(struct ui *ui, const struct view_ops *ops, const char *filter)
{
    struct err_text why;
    view_stack_open(ui, ops);
    if (filter[0] != '\0' && view_filter(ui_view(ui), filter + (filter[0] == '/'), &why)) {
        UI_WARN(ui, "%s", why.text);
    }
}

/* Removes the quotes of `word` in place, so that it starts where it was typed. A quote without a
 * partner is an ordinary character, and a list of numbers such as "3, 2, 1" is one word. Returns
 * the rest of the line. */
static char *cut_word(char *word)
{
    char *from = word;
    while (*from != '\0' && *from != ' ') {
        char *closing = *from == '\'' || *from == '"' ? strchr(from + 1, *from) : NULL;
        if (closing == NULL) {
            from += from[0] == '\\' && from[1] == '\'';
            *word++ = *from++;
            size_t gap = word[-1] == ',' ? strspn(from, " ") : 0;
            from += isdigit((unsigned char)from[gap]) ? gap : 0;
            continue;
        }
        size_t size = (size_t)(closing - from - 1);
        memmove(word, from + 1, size);
        word += size;
        from = closing + 1;
    }
    from += strspn(from, " ");
    *word = '\0';
    return from;
}

const char *command_quote(struct arena *arena, const char *word)
{
    if (strpbrk(word, " '\"") == NULL) {
        return word;
    }
    char *quoted = arena_alloc(arena, strlen(word) * strlen("'\"'\"'") + sizeof "''");
    char *to = stpcpy(quoted, "'");
    for (; *word != '\0'; word++) {
        to = stpcpy(to, *word == '\'' ? "'\"'\"'" : (char[]){*word, '\0'});
    }
    *to = '\'';
    return quoted;
}

void command_split(const char *text, struct command_words *out)
{
    *out = (struct command_words){.words = {"", ""}};
    snprintf(out->copy, sizeof out->copy, "%s", text);
    /* Advice is written for a shell. */
    char *start = out->copy + (starts_with(text, "barnabas ") ? strlen("barnabas ") : 0);
    for (char *w = start + strspn(start, " "); *w != '\0'; w = cut_word(w)) {
        if (out->count == COMMANDS_MAX_WORDS) {
            out->is_truncated = true;
            return;
        }
        out->words[out->count++] = w;
    }
}

const struct command *command_of_line(const struct ui *ui, const char *line)
{
    struct command_words w;
    struct command_call call;
    command_split(text_or(line, ""), &w);
    return command_resolve(ui->grammar, w.words, w.count, &call) ? call.command : NULL;
}

/* Returns the typed line from word number `index` on. */
static const char *text_from(const char *text, const struct command_words *w, int index)
{
    return index < w->count ? text + (w->words[index] - w->copy) : "";
}

/* `line` is the command as it was typed. Returns false and sets `why` if it cannot run. */
static bool run_call(struct ui *ui, const struct command_call *call, const char *line,
                     bool is_truncated, struct err_text *why)
{
    const struct command *c = call->command;
    if (!command_is_available(c, COMMAND_AT_PROMPT)) {
        return ERR_FAIL(why, false, "run this command in a shell: barnabas %s",
                        call->count == 0 ? command_usage(c, TEXT_BUFFER) : line);
    }
    if (c->prompt != NULL) {
        /* The function checks its own arguments, because some may contain spaces. */
        if (c->synopsis[0] == '\0' && c->options == NULL && c->parameters == NULL &&
            !command_check_count(c, call->count, why)) {
            return false;
        }
        c->prompt(ui, call);
        return true;
    }
    if (is_truncated) {
        return ERR_FAIL(why, false, "too many arguments: a command has at most %d words",
                        COMMANDS_MAX_WORDS);
    }
    if (c->view != NULL) {
        return open_view(ui, call, why);
    }
    ui->grammar->run_action(ui, call);
    return true;
}

const char *command_page_verb(const struct ui *ui, const char *name)
{
    const struct command_noun *noun = command_noun_named(ui->grammar, name);
    return text_or(noun != NULL ? noun->page_verb : NULL, "describe");
}

/* Handles a line that is not a command. ":topic orders" opens the topic's page. */
static bool open_or_explain(struct ui *ui, const struct command_words *w, struct err_text *why)
{
    LOCAL_ARENA(arena);
    struct err_text missing = {""};
    const char *name =
        arena_printf(&arena, "%s %s", w->words[0], command_page_verb(ui, w->words[0]));
    struct command_call call = {command_named(ui->grammar, name), {w->words[1]}, .count = 1};
    if (w->count == 2 && call.command != NULL && call.command->view != NULL &&
        command_check_count(call.command, 1, why) && open_view(ui, &call, &missing)) {
        return true;
    }
    if (!command_suggestions_explain(ui->grammar, COMMAND_AT_PROMPT, w->words, w->count, why) &&
        missing.text[0] != '\0') {
        *why = missing;
    }
    return false;
}

void command_run(struct ui *ui, const char *text)
{
    struct command_words w;
    struct command_call call;
    struct err_text why;
    bool ran = true;
    command_split(text, &w);
    if (w.count == 0) {
        return;
    }
    bool is_command = command_resolve(ui->grammar, w.words, w.count, &call);
    int name_words = is_command ? call.name_word_count : 0;
    const struct view_ops *named = name_words < 2 ? view_find_kept(w.words[0]) : NULL;
    if (named != NULL) {
        open_filtered(ui, named, text_from(text, &w, 1));
    } else if (is_command) {
        call.text = text_from(text, &w, name_words);
        LOCAL_ARENA(arena);
        const char *selected = command_target_selected(&arena, call.command, ui_view(ui));
        if (call.count == 0 && selected != NULL && command_view(call.command) != NULL) {
            call = (struct command_call){call.command, {selected}, 1, .text = selected};
        }
        ran = run_call(ui, &call, text_from(text, &w, 0), w.is_truncated, &why);
    } else {
        ran = open_or_explain(ui, &w, &why);
    }
    if (!ran) {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
    const struct command_noun *noun = command_noun_named(ui->grammar, w.words[0]);
    bool may_have_password = noun != NULL && noun->takes_passwords && w.count > 3 &&
                             !action_panel_is_open(&ui->panel, &ui->action);
    if (may_have_password || (is_command ? call.command->has_secrets : strchr(text, '=') != NULL)) {
        prompt_forget(&ui->prompt);
    }
}
