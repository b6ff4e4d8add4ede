#include "console/ui/ui_internal.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "common/base/mem.h"
#include "console/ui/action_dialog.h"
#include "console/ui/record_commands.h"
#include "console/ui/views/security.h"

void command_open_prompt(struct ui *ui, const char *text)
{
    struct table *t = &ui_view(ui)->table;
    /* Keep the cursor on the same item if the table refreshes while the user is typing, because the
     * command may apply to the selected item. */
    t->moved = t->moved || !t->at_end;
    prompt_open(&ui->prompt, ':', text, command_complete, ui);
    prompt_keep_command(&ui->prompt);
}

/* Runs the command ":topic NAME", ":broker ID" or ":group NAME", which opens that object's
 * details. */
static void open_named(struct ui *ui, const char *kind, const char *name)
{
    const struct model *m = ui_displayed_model(ui);
    struct view_target to = {.id = VIEW_PARTITIONS, .broker = MODEL_NO_BROKER};
    struct err_text why;
    char safe[TEXT_MAX];
    char *end = NULL;
    bool exists = false;
    if (strcmp(kind, "group") == 0) {
        to.id = VIEW_GROUP;
        to.group = name;
        exists = m != NULL && model_find_group(m, name) != NULL;
    } else if (strcmp(kind, "transaction") == 0) {
        to.id = VIEW_TRANSACTION;
        to.transaction = name;
        exists = m != NULL; /* Transactions are listed only once their view is open. */
    } else if (strcmp(kind, "topic") == 0) {
        to.topic = name;
        exists = m != NULL && model_find_topic(m, name) != NULL;
    } else {
        long long id = strtoll(name, &end, 10);
        to.broker = (int32_t)id;
        exists = m != NULL && end != name && *end == '\0' && id >= 0 && id <= INT32_MAX &&
                 model_find_broker(m, to.broker) != NULL;
    }
    if (name[0] == '\0') {
        commands_usage(kind, "", &why);
        ui_set_message(ui, STYLE_WARNING, "%s", why.text);
    } else if (!exists) {
        ui_set_message(ui, STYLE_WARNING, "unknown %s %s", kind, text_sanitize(name, safe));
    } else {
        view_stack_open_target(ui, &to);
    }
}

/* Opens a view with an optional filter, written as "orders" or "/orders". */
static void open_filtered(struct ui *ui, enum view_id id, const char *filter)
{
    struct err_text why;
    view_stack_open(ui, id);
    if (filter[0] != '\0' && table_filter(&ui_view(ui)->table, filter + (filter[0] == '/'), &why)) {
        ui_set_message(ui, STYLE_WARNING, "%s", why.text);
    }
}

/* Opens the result of "acl explain", or of a list command with arguments. */
static void open_security(struct ui *ui, enum view_id id, const char *const words[], int count)
{
    char line[SECURITY_LINE_BYTES];
    struct err_text why;
    if (security_view_command(words, count, line, &why)) {
        view_stack_push(ui, &(struct view_target){.id = id,
                                                  .command = count > 2 ? line : NULL,
                                                  .broker = MODEL_NO_BROKER});
    } else {
        ui_set_message(ui, STYLE_WARNING, "%s", why.text);
    }
}

static void set_interval(struct ui *ui, const char *word)
{
    char *end = NULL;
    double seconds = strtod(word, &end);
    if (end == word || *end != '\0' || !(seconds > 0 && seconds <= 600)) {
        ui_set_message(ui, STYLE_WARNING, "usage: interval SECONDS (0.5 to 600)");
    } else {
        ui_set_interval(ui, (int64_t)(seconds * 1000));
    }
}

static void set_theme(struct ui *ui, const char *name)
{
    if (!theme_by_name(name, &ui->display.theme)) {
        ui_set_message(ui, STYLE_WARNING, "unknown theme \"%.60s\"; choose " THEME_NAMES, name);
    }
}

static void set_mouse(struct ui *ui, const char *word)
{
    if (strcmp(word, "on") != 0 && strcmp(word, "off") != 0) {
        ui_set_message(ui, STYLE_WARNING, "usage: mouse on|off");
        return;
    }
    ui->display.no_mouse = strcmp(word, "off") == 0;
    ui_set_message(ui, STYLE_NORMAL, "the mouse is %s", word);
}

static void request_mute(struct ui *ui, const char *group, bool mutes)
{
    struct err_text why;
    if (group[0] == '\0') {
        commands_usage("group", mutes ? "mute" : "unmute", &why);
        ui_set_message(ui, STYLE_WARNING, "%s", why.text);
    } else if (ui->model == NULL || ui->recorded != NULL) {
        ui_set_message(ui, STYLE_WARNING, "groups can be muted only while live data is shown");
    } else {
        mem_free(ui->mute_group);
        ui->mute_group = mem_strdup(group);
        ui->mutes = mutes;
    }
}

void command_toggle_mute(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = v->id == VIEW_GROUPS ? table_selected(&v->table) : NULL;
    const char *name = v->id == VIEW_GROUP ? v->scope.group : row == NULL ? NULL : row->id.name;
    const struct model_group *g =
        name == NULL || v->model == NULL ? NULL : model_find_group(v->model, name);
    if (g == NULL) {
        ui_set_message(ui, STYLE_NORMAL, "select a group in the groups view (5) to mute it");
    } else {
        request_mute(ui, g->group, !g->muted);
    }
}

/* Runs a command that does not change the cluster. `word` is its name and `rest` its arguments. */
static void run_local_command(struct ui *ui, enum command_id id, const char *word, const char *rest)
{
    if (record_commands_run(ui, id, rest)) {
        return;
    }
    switch ((int)id) {
    case COMMAND_OPEN:
        open_named(ui, word, rest);
        break;
    case COMMAND_MUTE:
    case COMMAND_UNMUTE:
        rest += strcspn(rest, " ");
        request_mute(ui, rest + strspn(rest, " "), id == COMMAND_MUTE);
        break;
    case COMMAND_AT:
        snprintf(ui->at, sizeof ui->at, "%s", rest[0] == '\0' ? "?" : rest);
        break;
    case COMMAND_WRITE:
        snprintf(ui->write_to, sizeof ui->write_to, "%s", rest);
        break;
    case COMMAND_URP:
        view_stack_push(ui, &(struct view_target){.id = VIEW_PARTITIONS,
                                                  .broker = MODEL_NO_BROKER,
                                                  .reason = MODEL_REASON_OUT_OF_SYNC});
        break;
    case COMMAND_INTERNAL:
        view_stack_toggle_internal(ui);
        break;
    case COMMAND_INTERVAL:
        set_interval(ui, rest);
        break;
    case COMMAND_SORT:
        sort_by_title(ui, rest);
        break;
    case COMMAND_THEME:
        set_theme(ui, rest);
        break;
    case COMMAND_MOUSE:
        set_mouse(ui, rest);
        break;
    case COMMAND_PAUSE:
        ui->paused = !ui->paused;
        break;
    case COMMAND_REFRESH:
        ui->refresh = true;
        break;
    case COMMAND_CONTEXTS:
        view_stack_open(ui, VIEW_CONTEXTS);
        break;
    case COMMAND_HELP:
        view_stack_open(ui, VIEW_HELP);
        break;
    case COMMAND_QUIT:
        action_dialog_quit(ui);
        break;
    default:
        break;
    }
}

/* Expands the aliases "q" and "ctx". */
static const char *expand_alias(const char *word)
{
    return strcmp(word, "q") == 0 ? "quit" : strcmp(word, "ctx") == 0 ? "contexts" : word;
}

void command_split(const char *text, struct command_words *out)
{
    char *more = NULL;
    *out = (struct command_words){.words = {"", ""}};
    snprintf(out->copy, sizeof out->copy, "%s", text);
    for (char *w = strtok_r(out->copy, " ", &more); w != NULL && out->count < COMMANDS_MAX_WORDS;
         w = strtok_r(NULL, " ", &more)) {
        out->words[out->count++] = w;
    }
}

void command_run(struct ui *ui, const char *text)
{
    struct command_words split;
    enum view_id id;
    struct err_text why;
    command_split(text, &split);
    const char **words = split.words;
    int count = split.count;
    const char *rest = text + strspn(text, " ");
    rest += strcspn(rest, " ");
    rest += strspn(rest, " ");
    const char *word = expand_alias(words[0]);
    const struct command *c = commands_find(word, words[1]);
    if (count == 0) {
        return;
    }
    if (view_by_name(word, &id)) {
        open_filtered(ui, id, rest);
    } else if (c != NULL && c->id == COMMAND_SHOW &&
               (view_by_name(c->view, &id) || view_extra_by_name(c->view, &id)) &&
               security_is_view(id)) {
        open_security(ui, id, words, count);
    } else if (c != NULL && c->id == COMMAND_SHOW && c->min_args == 2) {
        open_named(ui, word, count > 2 ? words[2] : "");
    } else if (c != NULL && c->id == COMMAND_SHOW && count == 2 && view_by_name(c->view, &id)) {
        view_stack_open(ui, id);
    } else if (c != NULL && !commands_in_prompt(c)) {
        ui_set_message(ui, STYLE_WARNING, "run this command in a shell: barnabas %s%s", c->name,
                       c->synopsis);
    } else if (c != NULL && commands_is_action(c)) {
        action_dialog_run_command(ui, c, words, count);
    } else if (c != NULL) {
        run_local_command(ui, c->id, word, rest);
    } else if (commands_usage(word, "", &why)) {
        ui_set_message(ui, STYLE_WARNING, "%s", why.text);
    } else {
        char safe[TEXT_MAX];
        ui_set_message(ui, STYLE_WARNING, "unknown command %s; press ? for a list",
                       text_sanitize(word, safe));
    }
    /* A rejected user command may contain a password that was typed as an argument. */
    if (strcmp(word, "user") == 0 && count > 3 && !action_is_open(&ui->action)) {
        prompt_forget(&ui->prompt);
    }
}
