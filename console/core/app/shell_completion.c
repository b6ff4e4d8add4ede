#include "console/core/app/commands.h"

#include "console/client/config/connection_options.h"
#include "console/core/app/command_table.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/poller/services.h"
#include "console/core/term/filter.h"
#include "console/core/text/command_completion.h"
#include "console/core/views/view.h"

enum { MAX_WORDS = 64, MAX_CONTEXTS = 64, CLUSTER_TIMEOUT_MS = 1000 };

/* Bash replaces only the part of a word after a colon, so the script strips what precedes it. */
static const char bash_script[] =
    "_barnabas() {\n"
    "    local found line=${COMP_LINE:0:COMP_POINT}\n"
    "    local word=${line##* }\n"
    "    COMPREPLY=()\n"
    "    found=$(\"${1/#\\~/$HOME}\" " SHELL_COMPLETION_ARGUMENT " \"$line\" 2>/dev/null) ||\n"
    "        compopt -o default\n"
    "    [ -z \"$found\" ] || mapfile -t COMPREPLY <<<\"$found\"\n"
    "    [[ $word != *:* || $COMP_WORDBREAKS != *:* ]] ||\n"
    "        COMPREPLY=(\"${COMPREPLY[@]#\"${word%:*}\":}\")\n"
    "}\n"
    "complete -F _barnabas barnabas\n";

static const char zsh_script[] =
    "#compdef barnabas\n"
    "_barnabas() {\n"
    "    local found line=\"${words[1,CURRENT-1]} ${compstate[quote]}$PREFIX\"\n"
    "    if found=$(\"${words[1]}\" " SHELL_COMPLETION_ARGUMENT " \"$line\" 2>/dev/null); then\n"
    "        compadd -- ${(f)found}\n"
    "    else\n"
    "        _files\n"
    "    fi\n"
    "}\n"
    "(( $+functions[compdef] )) || { autoload -Uz compinit && compinit; }\n"
    "if [ \"${funcstack[1]}\" = _barnabas ]; then _barnabas; else compdef _barnabas barnabas; fi\n";

int shell_completion_run(const struct options *o)
{
    const char *shell = o->words[0];
    if (strcmp(shell, "bash") != 0 && strcmp(shell, "zsh") != 0) {
        PRINT_ERROR("no completion for the shell %s; choose bash or zsh", shell);
        return 2;
    }
    fputs(strcmp(shell, "bash") == 0 ? bash_script : zsh_script, stdout);
    return 0;
}

/* The complete words before the cursor. */
struct typed_line {
    char *argv[MAX_WORDS];
    int argc;
    const char *operands[MAX_WORDS];
    int operand_count;
    const struct parameter *pending; /* The option whose value is being typed, or NULL. */
    const struct model *model;
};

static bool selects_form(const struct typed_line *line, const char *word)
{
    struct command_call call;
    return command_resolve(command_table(), line->operands, line->operand_count, &call) &&
           command_find_form(call.command, word) != NULL;
}

static void add_word(struct typed_line *line, char *word)
{
    line->argv[line->argc++] = word;
    if (line->pending != NULL || line->argc == 1) {
        line->pending = NULL;
    } else if (!command_word_is_option(word) || selects_form(line, word)) {
        line->operands[line->operand_count++] = word;
    } else {
        PARAMETERS_EACH(row, command_table()->options) {
            bool named = word[1] == '-' ? strcmp(word + 2, row->name) == 0
                                        : strlen(word) == 2 && word[1] == row->letter;
            if (named && row->value != NULL && row->value[0] != '[') {
                line->pending = row;
            }
        }
    }
}

static const struct model *poll_names(void *ctx, unsigned parts)
{
    struct typed_line *line = ctx;
    LOCAL_ARENA(arena);
    struct options o;
    struct context context;
    struct err_text text;
    char why[ONCE_ERROR_BYTES];
    if (line->model != NULL) {
        return line->model;
    }
    /* The unfinished command is invalid, but its connection options are stored regardless. */
    options_parse(line->argc, line->argv, &arena, &o, &text);
    o.timeout_ms = CLUSTER_TIMEOUT_MS;
    if (context_apply(&o.target, &context, &text) == ERR_NONE &&
        !connection_options_need_prompt(context.settings) &&
        connection_options_new(context.settings, &o.target.connection, &text) == ERR_NONE) {
        struct poll_scope scope = {.parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS};
        /* A service that is not among the parts gets only a short time to respond. */
        scope.parts |= parts & ~services_parts();
        scope.services = (parts & services_parts()) != 0 ? context.settings : NULL;
        poll_snapshot_once(&o, &scope, NULL, &line->model, why);
    }
    connection_options_free(o.target.connection);
    context_free(&context);
    return line->model;
}

static void print_word(UNUSED void *ctx, const char *word)
{
    puts(word);
}

static void offer_options(const struct completion *c, const struct typed_line *line)
{
    struct command_call call = {.command = &command_table_default};
    command_resolve(command_table(), line->operands, line->operand_count, &call);
    completion_offer_forms(c, call.command);
    PARAMETERS_EACH(row, command_table()->options) {
        if (option_applies(row, call.command)) {
            char word[80];
            snprintf(word, sizeof word, "--%s", row->name);
            completion_offer(c, word);
        }
    }
}

/* Completes the last name in the value of --filter, --sort or --columns. */
static void offer_columns(const char *typed, const struct typed_line *line)
{
    struct command_call call;
    if (!command_resolve(command_table(), line->operands, line->operand_count, &call) ||
        !option_applies(line->pending, call.command)) {
        return;
    }
    if (command_is_action(call.command)) { /* It filters the list of its noun. */
        command_resolve(command_table(), (const char *[]){line->operands[0], "list"}, 2, &call);
    }
    const struct view_ops *ops = command_view(call.command);
    if (ops == NULL) {
        return;
    }
    int start = (int)strlen(typed);
    while (start > 0 && strchr(" ,!", typed[start - 1]) == NULL) {
        start--;
    }
    struct prompt_choices choices = {0};
    struct table t;
    struct view_section shown =
        view_target_section(&VIEW_TARGET(ops, .section = call.command->section));
    table_init(&t, shown.columns, shown.column_count);
    t.fields = shown.fields;
    snprintf(choices.word, sizeof choices.word, "%s", typed + start);
    choices.is_search = true;
    filter_complete(&t, &choices);
    FOR_EACH_ITEM(choice, choices) {
        const char *word = TEXT_FORMAT("%.*s%s", start, typed, choice->name);
        if (str_equal(line->pending->name, "filter")) {
            /* After a single candidate, the shell would close the quote before the operator. */
            printf("%s=\n%s!=\n", word, word);
        } else {
            puts(word);
        }
    }
    arena_free(&choices.arena);
    table_free(&t);
}

/* Returns the space that ends the first word, which may start with a quote, or NULL. */
static char *find_word_end(char *text)
{
    char *from = *text == '\'' || *text == '"' ? strchr(text + 1, *text) : text;
    return from == NULL ? NULL : strchr(from, ' ');
}

static void offer_option_value(const struct completion *c, const struct parameter *row)
{
    if (command_list_contains("filter sort columns", row->name)) {
        offer_columns(c->prefix + strspn(c->prefix, "'\""), c->ctx);
    } else if (strcmp(row->name, "context") == 0) {
        char names[MAX_CONTEXTS][CONTEXT_NAME_BYTES];
        for (int i = 0, count = context_names(names, MAX_CONTEXTS); i < count; i++) {
            completion_offer(c, names[i]);
        }
    } else {
        completion_offer_argument(c, row->value);
    }
}

int shell_completion_print_candidates(char *text)
{
    struct typed_line line = {.operands = {"", ""}};
    for (char *end; (end = find_word_end(text)) != NULL && line.argc < MAX_WORDS - 1;
         text = end + 1) {
        *end = '\0';
        if (text[0] != '\0') {
            add_word(&line, text);
        }
    }
    const struct completion c = {text,       command_table(), COMMAND_IN_SHELL,
                                 poll_names, print_word,      &line};
    if (line.pending != NULL && strstr(line.pending->value, "FILE") != NULL) {
        return 1;
    }
    if (line.pending != NULL) {
        offer_option_value(&c, line.pending);
    } else if (text[0] == '-') {
        offer_options(&c, &line);
    } else {
        int first = strcmp(line.operands[0], "help") == 0;
        completion_offer_next(&c, line.operands + first, line.operand_count - first);
    }
    model_unref(line.model);
    return 0;
}
