#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/marked.h"
#include "console/core/term/row_selection.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/ui_internal.h"

const char *action_dialog_find_obstacle(const struct ui *ui)
{
    return ui->read_only          ? "this console is read-only"
           : ui->recorded == NULL ? NULL
           : ui->model == NULL    ? "this is a recording"
                                  : "in playback; Esc returns to live data";
}

/* Shows a warning and returns true if the console may not change the cluster now. */
static bool is_forbidden(struct ui *ui)
{
    const char *obstacle = action_dialog_find_obstacle(ui);
    if (obstacle != NULL) {
        UI_WARN(ui, "actions are disabled: %s", obstacle);
    }
    return obstacle != NULL;
}

/* Passes the session's options to a new admin action: the cluster name required for confirmation,
 * and the --command-config path. Also requests a poll if the action needs more cluster data. */
static void apply_options(struct ui *ui)
{
    ui->action.protected_name = ui->protected_name;
    ui->action.command_config = ui->command_config;
    action_panel_update(&ui->panel, &ui->action);
    ui->refresh = ui->refresh || ui->action.plan.pending || ui->action.plan.copies_data;
}

/* Opens the confirmation preview for the action `spec`. Takes ownership of its contents. */
static void open_action(struct ui *ui, struct action_spec *spec)
{
    struct err_text why;
    if (spec->ops != NULL && spec->ops->amend != NULL && spec->ops->amend(&ui->action, spec)) {
        ui->panel.hidden = false;
        action_spec_free(spec);
        return;
    }
    /* The controller needs no console, so following its work must not hold up another change. */
    if (ui->action.intent.is_stored && ui->action.state == ACTION_VERIFYING && !ui->action.stop) {
        ui->action.result = ACTION_UNKNOWN;
        action_close(&ui->action);
        change_journal_write_outcome(ui->journal, &ui->action);
    }
    if (action_open(&ui->action, ui->model, ui->bootstrap, spec, &why) != ERR_NONE) {
        UI_WARN(ui, "%s", why.text);
        return;
    }
    apply_options(ui);
}

static size_t marked_count(const struct ui *ui)
{
    return row_selection_count(&ui_view(ui)->table.marks);
}

/* Copies the objects that the user marked in the table to `spec`. */
static void add_marks(const struct ui *ui, struct action_spec *spec)
{
    const struct view *v = ui_view(ui);
    spec->marks = arena_array(&spec->arena, marked_count(ui) + 1, sizeof *spec->marks);
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        if (row_selection_has(&v->table.marks, row->id.name, row->id.number)) {
            spec->marks[spec->mark_count++] = (struct action_mark){
                arena_strdup(&spec->arena, row->id.name),
                object_is_changed_in_bulk(v->ops->rows) ? -1 : (int32_t)row->id.number};
        }
    }
}

/* Shows the error and returns false if actions are disabled or `words` are not valid arguments. */
static bool parse(struct ui *ui, struct action_spec *spec, const struct command *c,
                  struct action_arguments arguments)
{
    struct err_text why;
    if (is_forbidden(ui)) {
        return false;
    }
    bool valid = command_check_count(c, arguments.count, &why) &&
                 action_parse_command(spec, c->action, &arguments, ui->now_ms, ui->journal, &why) ==
                     ERR_NONE;
    if (!valid) {
        UI_WARN(ui, "%s", why.text);
    }
    return valid;
}

static void start_named(struct ui *ui, const char *name, const char *const words[], int count)
{
    struct action_spec spec;
    if (parse(ui, &spec, command_named(ui->grammar, name),
              (struct action_arguments){words, .count = count})) {
        open_action(ui, &spec);
    }
}

static void start_election(struct ui *ui, const struct object *o, bool is_forced)
{
    LOCAL_ARENA(arena);
    struct action_spec spec;
    bool is_in_topic = o->kind == &object_topic || o->kind == &object_partition;
    if (marked_count(ui) > 0 && !is_in_topic && o->kind != &object_broker) {
        UI_WARN(ui, "an election from this view covers the whole cluster; press U to unmark rows");
        return;
    }
    const char *name = !is_in_topic || o->name == NULL ? NULL
                       : o->kind == &object_topic
                           ? o->name
                           : arena_printf(&arena, "%s:%d", o->name, (int)o->number);
    if (!parse(ui, &spec, command_named(ui->grammar, "partition elect"),
               (struct action_arguments){&name, name != NULL, .copy.skips_handover = is_forced})) {
        return;
    }
    if (o->name == NULL) {
        add_marks(ui, &spec);
    } else if (o->kind == &object_broker) {
        spec.broker = (int32_t)o->number;
    }
    open_action(ui, &spec);
}

void action_dialog_elect(struct ui *ui, const struct object *o)
{
    start_election(ui, o, false);
}

/* Returns the change that a command names, or else the selected one, or else "last". */
static const char *change_id(const struct ui *ui, const char *const words[], int count)
{
    return count > 0 ? words[0] : text_or(object_find_argument(ui_view(ui), "ID|last"), "last");
}

static bool takes(const struct command *c, const char *first_arguments)
{
    return starts_with(c->synopsis, first_arguments);
}

static bool shows_group(const struct ui *ui)
{
    const struct view_ops *ops = ui_view(ui)->ops;
    return ops->rows == &object_group || ops->object == &object_group;
}

/* Returns the kind of the first argument if it was omitted. To tell "earliest my-topic" from
 * "my-group earliest" on a group screen, the first of two arguments is a group only if it exists.
 */
static const struct object_kind *find_omitted(const struct ui *ui, const struct command *c,
                                              const char *const words[], int count)
{
    if (takes(c, "GROUP TO ") &&
        (count < 2 || (count == 2 && shows_group(ui) &&
                       model_find_group(ui_displayed_model(ui), words[0]) == NULL))) {
        return &object_group;
    }
    if (takes(c, "TOPIC-PARTITION") && (count == 0 || strpbrk(words[0], ":-/") == NULL)) {
        return &object_partition;
    }
    return count == 0 && strcmp(c->synopsis, "BROKER") == 0 ? &object_broker : NULL;
}

/* Returns true if the marked rows limit the command to some partitions. */
static bool takes_marks(const struct ui *ui, const struct command *c, const char *const words[])
{
    const struct view *v = ui_view(ui);
    return marked_count(ui) > 0 && (takes(c, "[TOPIC[-PARTITION] ") ||
                                    (takes(c, "GROUP TO ") && v->ops->group_offset != NULL &&
                                     str_equal(v->scope.group, words[0])));
}

/* Returns true if the command is for the marked topics or groups of the open view. */
static bool names_marked_rows(const struct ui *ui, const struct command *c,
                              const struct action_spec *spec)
{
    const struct object_kind *rows = ui_view(ui)->ops->rows;
    const char *name = rows == &object_topic   ? spec->topic
                       : rows == &object_group ? spec->group
                                               : "";
    return marked_count(ui) > 0 && str_equal(name, MARKED_ARGUMENT) &&
           command_list_contains(c->options, "filter");
}

/* A command that omits its partition, broker or group applies to the selected one. */
static void start_command(struct ui *ui, const struct command *c, struct action_arguments arguments)
{
    const char *const *words = arguments.words;
    int count = arguments.count;
    const char *named[COMMANDS_MAX_WORDS + 1];
    LOCAL_ARENA(arena);
    struct action_spec spec;
    /* On a group's screen, @FILE is the target of that group. */
    struct command form =
        command_for_arguments(c, words, takes(c, "GROUP TO ") && shows_group(ui) ? 0 : count);
    c = &form;
    const struct object_kind *omitted = find_omitted(ui, c, words, count);
    if (count == 0 && takes(c, "ID|last")) {
        named[count++] = change_id(ui, words, 0);
        words = named;
    } else if (omitted != NULL) {
        struct object o = object_find(ui_view(ui), omitted);
        if (o.name == NULL) {
            UI_WARN(
                ui, "%s needs %.*s, or %s", c->name, (int)strcspn(c->synopsis, " "), c->synopsis,
                o.mark_count > 1 ? "one row; press U to unmark" : "a selected row of that kind");
            return;
        }
        named[0] = object_spell(&arena, &o);
        memcpy(named + 1, words, (size_t)count * sizeof *words);
        words = named;
        count++;
    }
    if (!parse(ui, &spec, c,
               (struct action_arguments){words, count, arguments.options, arguments.copy})) {
        return;
    }
    bool is_bulk = names_marked_rows(ui, c, &spec);
    if (is_bulk && marked_count(ui) > MARKED_MAX_OBJECTS) {
        UI_WARN(ui, "%s takes at most %d rows; mark fewer", c->name, MARKED_MAX_OBJECTS);
        action_spec_free(&spec);
        return;
    }
    if (is_bulk || (takes_marks(ui, c, words) && spec.topic[0] == '\0')) {
        add_marks(ui, &spec);
    }
    open_action(ui, &spec);
}

void action_dialog_run_command(struct ui *ui, const struct command *c,
                               struct action_arguments arguments)
{
    const char *const *words = arguments.words;
    int count = arguments.count;
    if (strcmp(c->name, "change continue") == 0 && action_is_running(&ui->action) &&
        (count == 0 || strcmp(words[0], ui->action.entry_id) == 0)) {
        ui->panel.hidden = false;
    } else if (ui_displayed_model(ui) == NULL) {
        UI_INFORM(ui, "the cluster has not responded yet");
    } else if (takes(c, "[TOPIC[-PARTITION]]") && count == 0 && marked_count(ui) > 0) {
        struct object marked = object_selected(ui_view(ui), OBJECT_OF_ROW);
        start_election(ui, &marked, arguments.copy.skips_handover);
    } else {
        start_command(ui, c, arguments);
    }
}

static void forget(struct ui *ui, const char *id)
{
    struct err_text why;
    if (is_forbidden(ui)) {
        return;
    }
    if (change_journal_forget(ui->journal,
                              change_journal_resolve_unfinished(ui->journal, id, TEXT_BUFFER),
                              &why) == ERR_NONE) {
        UI_INFORM(ui, "interrupted action abandoned; the changes it already made remain in effect");
    } else {
        UI_WARN(ui, "%s", why.text);
    }
}

void action_dialog_forget(struct ui *ui, const struct command_call *call)
{
    forget(ui, change_id(ui, call->words, call->count));
}

bool action_dialog_offer_resume(struct ui *ui)
{
    /* While the user is typing, the next keystroke could answer the prompt by accident. */
    bool typing = ui->prompt.open || ui->menu.open || ui->interval_menu_open ||
                  ui->action.state != ACTION_CLOSED;
    if (ui->read_only || typing || ui->model == NULL || ui->model->cluster_id == NULL) {
        return false;
    }
    struct change_entry *entry = change_journal_find_unfinished(ui->journal, ui->model->cluster_id);
    if (entry != NULL) {
        action_offer_resume(&ui->action, entry, ui->model);
    }
    return true;
}

void action_dialog_quit(struct ui *ui)
{
    if (!action_has_more(&ui->action) || ui->quit_warned) {
        ui->quit = true;
        return;
    }
    struct action_progress t = action_progress(&ui->action);
    ui->switch_to[0] = '\0';
    UI_WARN(ui, "an action is running (%d of %d done); quit again to interrupt it", t.done,
            t.done + t.failed + t.left);
    ui->quit_warned = true;
}

static void handle_resume_key(struct ui *ui, int key)
{
    struct change_entry *entry = ui->action.spec.entry;
    ui->action.spec.entry = NULL;
    action_free(&ui->action);
    key = ui->panel.drawn ? key : 0;
    if (key == 'r' || (keys_lookup(key) == INPUT_UNDO && entry->reversible)) {
        start_named(ui, key == 'r' ? "change continue" : "change undo",
                    (const char *const[]){entry->id}, 1);
    } else if (key == 'c') {
        forget(ui, entry->id);
    } else {
        UI_INFORM(ui, "postponed; use :change continue|undo|forget %s", entry->id);
    }
    change_entry_free(entry);
}

/* Not every terminal has a clipboard, so the dialog also shows a few lines of the command. */
static void copy_kafka_command(struct ui *ui)
{
    enum { SHOWN_CELLS = 200 };
    char *command = action_kafka_command(&ui->action);
    if (str_equal(command, KAFKA_COMMAND_NONE)) {
        mem_free(command);
        ui->panel.note = "Kafka's tools have no equivalent command.";
        return;
    }
    const char *safe = TEXT_SAFE(command);
    text_fit(safe, MIN(text_cells(safe), SHOWN_CELLS), TEXT_LEFT, ui->panel.kafka_command);
    if (strlen(command) > UI_MAX_COPY_BYTES) {
        mem_free(command);
        ui->panel.note = "The command is too large for the clipboard. In a shell, --dry-run "
                         "--kafka-command prints it.";
        return;
    }
    mem_free(ui->copy);
    ui->copy = command;
    ui->panel.note = "Copied the Kafka command.";
}

void action_dialog_handle_key(struct ui *ui, int key)
{
    action_panel_update(&ui->panel, &ui->action);
    if (ui->action.state == ACTION_RESUME_PROMPT) {
        handle_resume_key(ui, key);
        return;
    }
    if (keys_lookup(key) == INPUT_COPY && ui->action.state == ACTION_PREVIEW &&
        ui->action.plan.possible) {
        copy_kafka_command(ui);
        return;
    }
    if (key == 't' && ui->action.plan.copies_data && action_is_running(&ui->action) &&
        copy_progress_applies(&ui->action)) {
        ui->panel.hidden = true;
        command_open_prompt(ui, "cluster throttle ");
        return;
    }
    bool changes_nothing = ui->action.state <= ACTION_CHECKING;
    if (!action_panel_key(&ui->panel, &ui->action, key, ui->now_ms) && changes_nothing) {
        UI_INFORM(ui, "nothing was changed");
    } else if (ui->panel.hidden && copy_progress_applies(&ui->action)) {
        UI_INFORM(ui, "the %s continues; :change continue shows its progress again",
                  ui->action.plan.copies_data ? "reassignment" : "move");
    }
    ui->refresh = ui->refresh || action_wants_snapshot(&ui->action, ui->now_ms);
}
