#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/marked.h"
#include "console/core/feature.h"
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

bool action_dialog_is_forbidden(struct ui *ui)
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

void action_dialog_open(struct ui *ui, struct action_spec *spec)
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

void action_dialog_add_marks(const struct ui *ui, struct action_spec *spec)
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

bool action_dialog_parse(struct ui *ui, struct action_spec *spec, const struct command *c,
                         struct action_arguments arguments)
{
    struct err_text why;
    if (action_dialog_is_forbidden(ui)) {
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

static bool takes(const struct command *c, const char *first_arguments)
{
    return starts_with(c->synopsis, first_arguments);
}

bool action_dialog_takes_selection(const struct command *c)
{
    return command_list_contains(c->options, "filter");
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
    if (action_dialog_takes_selection(c) && takes(c, "TOPIC[-PARTITION]")) {
        bool names_one = count > 0 && (strpbrk(words[0], ":-/[") != NULL ||
                                       model_find_topic(ui_displayed_model(ui), words[0]) != NULL);
        bool lacks_one = !names_one && !command_check_count(c, count, NULL);
        return !lacks_one                                ? NULL
               : ui_view(ui)->ops->rows == &object_topic ? &object_topic
                                                         : &object_partition;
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

/* Returns true if the command is for the marked partitions, topics or groups of the open view. */
static bool names_marked_rows(const struct ui *ui, const struct command *c,
                              const struct action_spec *spec)
{
    const struct object_kind *rows = ui_view(ui)->ops->rows;
    const char *name = rows == &object_topic || rows == &object_partition ? spec->topic
                       : rows == &object_group                            ? spec->group
                                                                          : "";
    return marked_count(ui) > 0 && str_equal(name, MARKED_ARGUMENT) &&
           action_dialog_takes_selection(c);
}

DEFINE_ORDER(compare_topics, struct action_mark, strcmp(a->topic, b->topic))

/* For a command that changes whole topics, a marked partition stands for its topic. */
static void widen_marks_to_topics(struct action_spec *spec)
{
    int count = 0;
    ARRAY_SORT(spec->marks, spec->mark_count, compare_topics);
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        if (count == 0 || !str_equal(spec->marks[count - 1].topic, mark->topic)) {
            spec->marks[count++] = (struct action_mark){mark->topic, -1};
        }
    }
    spec->mark_count = count;
}

/* Returns false after a warning if the command cannot take that many rows. */
static bool add_selection(struct ui *ui, const struct command *c, struct action_spec *spec)
{
    action_dialog_add_marks(ui, spec);
    if (command_selects_partitions(c)) {
        return true;
    }
    if (ui_view(ui)->ops->rows == &object_partition) {
        widen_marks_to_topics(spec);
    }
    if (spec->mark_count > MARKED_MAX_OBJECTS) {
        UI_WARN(ui, "%s takes at most %d rows; mark fewer", c->name, MARKED_MAX_OBJECTS);
    }
    return spec->mark_count <= MARKED_MAX_OBJECTS;
}

void action_dialog_run_command(struct ui *ui, const struct command *c,
                               struct action_arguments arguments)
{
    if (ui_displayed_model(ui) == NULL) {
        UI_INFORM(ui, "the cluster has not responded yet");
        return;
    }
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
    if (omitted != NULL) {
        struct object o = object_find(ui_view(ui), omitted);
        if (o.name == NULL && (o.mark_count <= 1 || !action_dialog_takes_selection(c))) {
            UI_WARN(
                ui, "%s needs %.*s, or %s", c->name, (int)strcspn(c->synopsis, " "), c->synopsis,
                o.mark_count > 1 ? "one row; press U to unmark" : "a selected row of that kind");
            return;
        }
        named[0] = o.name != NULL ? object_spell(&arena, &o) : MARKED_ARGUMENT;
        memcpy(named + 1, words, (size_t)count * sizeof *words);
        words = named;
        count++;
    }
    if (!action_dialog_parse(
            ui, &spec, c,
            (struct action_arguments){words, count, arguments.options, arguments.copy})) {
        return;
    }
    bool is_bulk = names_marked_rows(ui, c, &spec);
    if (is_bulk && !add_selection(ui, c, &spec)) {
        action_spec_free(&spec);
        return;
    }
    if (!is_bulk && takes_marks(ui, c, words) && spec.topic[0] == '\0') {
        action_dialog_add_marks(ui, &spec);
    }
    action_dialog_open(ui, &spec);
}

bool action_dialog_offer_resume(struct ui *ui)
{
    /* While the user is typing, the next keystroke could answer the prompt by accident. */
    bool typing = ui->prompt.open || ui->menu.open || ui->interval_menu_open ||
                  ui->action.state != ACTION_CLOSED;
    /* Only a complete poll shows whether a colleague has continued the change. */
    if (ui->read_only || typing || ui->model == NULL || ui->model->cluster_id == NULL ||
        ui->model->loading) {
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
    FEATURES_EACH(handle, handle_dialog_key) {
        if (handle(ui, key)) {
            return;
        }
    }
    if (keys_lookup(key) == INPUT_COPY && ui->action.state == ACTION_PREVIEW &&
        ui->action.plan.possible) {
        copy_kafka_command(ui);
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
