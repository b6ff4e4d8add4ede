#include "console/actions/engine/action_ops.h"
#include "console/actions/engine/copy_progress.h"
#include "console/actions/engine/kafka_command.h"
#include "console/actions/journal/journal.h"
#include "console/model/config_value.h"
#include "console/model/connect.h"
#include "console/model/connector_secrets.h"
#include "console/model/damage.h"
#include "console/model/set_aside_report.h"
#include "console/model/dir_contents.h"
#include "console/model/healing.h"
#include "console/term/column.h"
#include "console/term/row_selection.h"
#include "console/ui/commands.h"
#include "console/ui/ui_internal.h"
#include "console/ui/views/security.h"

/* Shows a warning and returns true if admin actions are disabled, because the console is read-only
 * or is showing recorded history. */
static bool is_forbidden(struct ui *ui)
{
    if (ui->read_only) {
        UI_WARN(ui, "this console is read-only; actions are disabled");
        return true;
    }
    if (ui->recorded != NULL) {
        UI_WARN(ui, "%s",
                ui->model == NULL
                    ? "actions are disabled while replaying recorded cluster state"
                    : "actions are disabled during playback; press Esc to return to live data");
    }
    return ui->recorded != NULL;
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
        journal_write_outcome(ui->journal, &ui->action);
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

static bool is_marked(const struct ui *ui, const struct row *row)
{
    return row_selection_has(&ui_view(ui)->table.marks, row->id.name, row->id.number);
}

/* Returns the table row that a command applies to. This is the row that the user marked, or else
 * the row under the cursor. Returns NULL if several rows are marked, or if the row disappeared
 * while the user was typing. */
static const struct row *selected_row(const struct ui *ui)
{
    const struct table *t = &ui_view(ui)->table;
    for (size_t i = 0; i < t->row_count && marked_count(ui) == 1; i++) {
        if (is_marked(ui, &t->rows[i])) {
            return &t->rows[i];
        }
    }
    return marked_count(ui) > 0 || t->selection_lost ? NULL : table_selected(t);
}

/* For a command that accepts only one item: shows a warning and returns true if the user has marked
 * several table rows. */
static bool reject_multiple_marks(struct ui *ui, const char *what)
{
    size_t count = marked_count(ui);
    if (count > 1) {
        UI_WARN(ui, "%s; press U to unmark the %zu rows", what, count);
    }
    return count > 1;
}

/* Copies the topics, partitions or brokers that the user marked in the table to `spec`. */
static void add_marks(const struct ui *ui, struct action_spec *spec)
{
    const struct view *v = ui_view(ui);
    spec->marks = arena_array(&spec->arena, marked_count(ui) + 1, sizeof *spec->marks);
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        if (is_marked(ui, row)) {
            spec->marks[spec->mark_count++] = (struct action_mark){
                arena_strdup(&spec->arena, row->id.name),
                v->ops->elects == VIEW_ELECTS_TOPIC ? -1 : (int32_t)row->id.number};
        }
    }
}

/* Shows the error and returns false if actions are disabled or `words` are not valid arguments. */
static bool parse(struct ui *ui, struct action_spec *spec, const struct command *c,
                  const char *const words[], int count)
{
    struct err_text why;
    if (is_forbidden(ui)) {
        return false;
    }
    bool valid =
        command_check_count(c, count, &why) &&
        action_parse(spec, c->action, words, count, ui->now_ms, ui->journal, &why) == ERR_NONE;
    if (!valid) {
        UI_WARN(ui, "%s", why.text);
    }
    return valid;
}

static void start_named(struct ui *ui, const char *name, const char *const words[], int count)
{
    struct action_spec spec;
    if (parse(ui, &spec, command_named(ui->grammar, name), words, count)) {
        open_action(ui, &spec);
    }
}

static void elect(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = selected_row(ui);
    struct action_spec spec;
    bool many = marked_count(ui) > 1;
    if (v->ops->elects == VIEW_ELECTS_NONE || (row == NULL && !many) ||
        ui_displayed_model(ui) == NULL) {
        UI_INFORM(ui, "to elect leaders, select a broker, topic, partition or overview row");
        return;
    }
    if (v->ops->elects == VIEW_ELECTS_ALL && marked_count(ui) > 0) {
        UI_WARN(ui, "an election from this view covers the whole cluster; press U to unmark rows");
        return;
    }
    char name[PROMPT_MAX_BYTES];
    const char *words[] = {name};
    bool named =
        !many && (v->ops->elects == VIEW_ELECTS_PARTITION || v->ops->elects == VIEW_ELECTS_TOPIC);
    if (named && v->ops->elects == VIEW_ELECTS_PARTITION) {
        snprintf(name, sizeof name, "%s:%d", row->id.name, (int)row->id.number);
    } else if (named) {
        words[0] = row->id.name;
    }
    if (!parse(ui, &spec, command_named(ui->grammar, "partition elect"), words, named)) {
        return;
    }
    if (many) {
        add_marks(ui, &spec);
    } else if (v->ops->elects == VIEW_ELECTS_BROKER) {
        spec.broker = (int32_t)row->id.number;
    }
    open_action(ui, &spec);
}

/* Opens the prompt with a reassign command that lists the current replicas. */
static void prompt_reassign(struct ui *ui)
{
    char command[TEXT_MAX] = "partition reassign ";
    const struct view *v = ui_view(ui);
    const struct row *row = selected_row(ui);
    const struct model_partition *p = NULL;
    if (reject_multiple_marks(ui, "select only one partition to reassign")) {
        return;
    }
    if (v->ops->elects == VIEW_ELECTS_PARTITION && row != NULL && ui_displayed_model(ui) != NULL) {
        p = model_find_partition(ui_displayed_model(ui), row->id.name, (int32_t)row->id.number);
    }
    if (p == NULL) {
        UI_INFORM(ui, "to reassign, select a partition in the partitions view (press 4)");
        return;
    }
    bool any = false;
    for (int i = 0; i < p->replica_count; i++) {
        if (!p->replicas[i].removing) {
            text_add(command, "%s%d", any ? "," : "", (int)p->replicas[i].broker);
            any = true;
        }
    }
    command_open_prompt(ui, command);
}

/* Returns the group of the current view or of the selected row, or NULL. */
static const char *selected_group(const struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = selected_row(ui);
    if (!v->ops->resets || ui_displayed_model(ui) == NULL) {
        return NULL;
    }
    return v->scope.group != NULL ? v->scope.group : row == NULL ? NULL : row->id.name;
}

static void prompt_reset(struct ui *ui)
{
    bool of_rows = ui_view(ui)->scope.group != NULL;
    if (!of_rows && reject_multiple_marks(ui, "select only one group to reset offsets")) {
        return;
    }
    if (selected_group(ui) == NULL) {
        UI_INFORM(ui, "to reset offsets, select a group in the groups view (press 5)");
    } else {
        command_open_prompt(ui, "group reset ");
    }
}

/* Formats the id of the selected broker, or shows an error and returns false. */
static bool name_broker(struct ui *ui, char name[PROMPT_MAX_BYTES])
{
    const struct row *row = selected_row(ui);
    if (reject_multiple_marks(ui, "select only one broker")) {
        return false;
    }
    if (ui_view(ui)->ops->elects != VIEW_ELECTS_BROKER || row == NULL) {
        UI_INFORM(ui,
                  "select a broker in the brokers view, or give its id, as in :broker evacuate 1");
        return false;
    }
    snprintf(name, PROMPT_MAX_BYTES, "%d", (int)row->id.number);
    return true;
}

/* Returns true if the broker could lead replicated partitions, but leads and is preferred by none.
 * The journal cannot tell, because another operator may have evacuated or restored the broker. */
static bool is_evacuated(const struct model *m, int32_t broker)
{
    bool has_replica = false;
    FOR_EACH_PARTITION(p, m) {
        if (p->replica_count > 1 && (p->leader == broker || p->replicas[0].broker == broker)) {
            return false;
        }
        has_replica |= p->replica_count > 1 && model_find_replica(p, broker) != NULL;
    }
    return has_replica;
}

static void evacuate_or_restore(struct ui *ui)
{
    char id[PROMPT_MAX_BYTES];
    if (name_broker(ui, id)) {
        bool restores = is_evacuated(ui_displayed_model(ui), (int32_t)selected_row(ui)->id.number);
        start_named(ui, restores ? "broker return-leaders" : "broker evacuate",
                    (const char *const[]){id}, 1);
    }
}

static void drain_or_fill(struct ui *ui)
{
    char id[PROMPT_MAX_BYTES];
    if (name_broker(ui, id)) {
        const struct model_broker *b =
            model_find_broker(ui_displayed_model(ui), (int32_t)selected_row(ui)->id.number);
        start_named(ui, b != NULL && b->alive && b->replicas == 0 ? "broker fill" : "broker drain",
                    (const char *const[]){id}, 1);
    }
}

/* Opens the prompt with the command that deletes the selected item. */
static void prompt_delete(struct ui *ui)
{
    char command[PROMPT_MAX_BYTES + 1];
    const struct view *v = ui_view(ui);
    const struct row *row = selected_row(ui);
    int size = 0;
    if (v->ops->deletes && reject_multiple_marks(ui, "only one item can be deleted at a time")) {
        return;
    }
    if (!v->ops->deletes || row == NULL) {
        UI_INFORM(ui, "select the topic, group or stopped broker that you want to delete");
        return;
    }
    LOCAL_ARENA(arena);
    if (security_is_view(v->id)) {
        size = snprintf(command, sizeof command, "%s", security_row_delete_command(&arena, v, row));
    } else if (v->id == VIEW_SET_ASIDE) {
        const struct set_aside_entry *item = row->item;
        size = snprintf(command, sizeof command, "set-aside purge %s", item->id);
    } else if (v->ops->elects == VIEW_ELECTS_BROKER) {
        size = snprintf(command, sizeof command, "broker unregister %d", (int)row->id.number);
    } else {
        size = snprintf(command, sizeof command, "%s delete %s", v->ops->resets ? "group" : "topic",
                        command_quote(&arena, row->id.name));
    }
    if (size < (int)sizeof command) {
        command_open_prompt(ui, command);
    }
}

/* Appends " KEY=VALUE" to `command`, using the config's name and current value. */
static void add_setting(char command[PROMPT_MAX_BYTES + 1], const struct model_setting *setting)
{
    char readable[TEXT_MAX];
    size_t used = strlen(command);
    const char *value = setting->value == NULL || setting->sensitive ? "" : setting->value;
    bool has_unit = config_value_format(setting->name, config_value_number(value), readable);
    LOCAL_ARENA(arena);
    int size = snprintf(command + used, PROMPT_MAX_BYTES + 1 - used, " %s=%s", setting->name,
                        command_quote(&arena, has_unit ? readable : value));
    if (size < 0 || used + (size_t)size > PROMPT_MAX_BYTES) {
        /* A shortened value could be applied unnoticed. */
        snprintf(command + used, PROMPT_MAX_BYTES + 1 - used, " %s=", setting->name);
    }
}

void action_dialog_edit_rule(struct ui *ui, const struct security_entry *rule)
{
    LOCAL_ARENA(arena);
    const char *word =
        arena_printf(&arena, "%s=%s", rule->quota, policy_format(&arena, rule->quota, rule->value));
    const char *command =
        arena_printf(&arena, "policy set %s* %s", rule->prefix, command_quote(&arena, word));
    if (strlen(command) < PROMPT_MAX_BYTES) {
        command_open_prompt(ui, command);
    } else {
        UI_WARN(ui, "the rule is too long; use barnabas policy set in a shell");
    }
}

void action_dialog_edit_config(struct ui *ui)
{
    char command[PROMPT_MAX_BYTES + 1];
    const struct view *v = ui_view(ui);
    const struct table *t = &v->table;
    const struct row *cursor = selected_row(ui);
    const struct model_settings *s =
        v->model == NULL || (v->scope.topic == NULL && v->scope.group == NULL &&
                             v->scope.broker == MODEL_NO_BROKER)
            ? NULL
            : view_find_settings(v);
    int count = 0;
    if (v->scope.group != NULL) {
        LOCAL_ARENA(arena);
        snprintf(command, sizeof command, "group alter-config %s",
                 command_quote(&arena, v->scope.group));
    } else if (v->scope.topic == NULL) {
        snprintf(command, sizeof command, "broker alter-config %d", (int)v->scope.broker);
    } else {
        snprintf(command, sizeof command, "topic alter-config %s", v->scope.topic);
    }
    for (size_t i = 0; s != NULL && i < t->row_count; i++) {
        const struct model_setting *setting = model_find_setting(s, t->rows[i].id.name);
        if (setting != NULL && (&t->rows[i] == cursor || is_marked(ui, &t->rows[i]))) {
            add_setting(command, setting);
            count++;
        }
    }
    if (count == 0) {
        UI_INFORM(ui, "to alter a config, press d on a topic or broker and select the config");
    } else if (strlen(command) == PROMPT_MAX_BYTES) {
        /* The command filled the prompt buffer. Reject it, because a config value may be cut
         * short. */
        UI_WARN(ui, "the command would be too long; mark fewer configs");
    } else {
        command_open_prompt(ui, command);
    }
}

/* Formats the selected partition as "orders:3", or shows an error and returns false. */
static bool name_partition(struct ui *ui, const char *command, char name[PROMPT_MAX_BYTES])
{
    const struct row *row = selected_row(ui);
    if (reject_multiple_marks(ui, TEXT_FORMAT("select only one partition for :%s", command))) {
        return false;
    }
    if (ui_view(ui)->ops->elects != VIEW_ELECTS_PARTITION || row == NULL) {
        UI_INFORM(ui, "%s needs TOPIC-PARTITION, or a selected partition", command);
        return false;
    }
    snprintf(name, PROMPT_MAX_BYTES, "%s:%d", row->id.name, (int)row->id.number);
    return true;
}

/* Copies the id of the selected consumer group to `name`, or shows an error and returns false. Sets
 * *of_rows to true if the view's rows are partitions of that group. */
static bool name_group(struct ui *ui, char name[PROMPT_MAX_BYTES], bool *of_rows)
{
    const char *group = selected_group(ui);
    *of_rows = ui_view(ui)->scope.group != NULL;
    if (!*of_rows && reject_multiple_marks(ui, "select only one group to reset offsets")) {
        return false;
    }
    if (group == NULL) {
        UI_INFORM(ui, "group reset needs a group: type its id or select it in the groups view");
        return false;
    }
    if (snprintf(name, PROMPT_MAX_BYTES, "%s", group) >= PROMPT_MAX_BYTES) {
        /* Reject a group id that does not fit: once truncated, it could match a different group. */
        UI_WARN(ui, "the group id exceeds %d bytes; run barnabas group reset in a shell",
                PROMPT_MAX_BYTES - 1);
        return false;
    }
    return true;
}

static void abort_transaction(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = v->id == VIEW_TRANSACTIONS ? selected_row(ui) : NULL;
    const char *name = row != NULL ? row->id.name : v->scope.transaction;
    if (name == NULL) {
        UI_INFORM(ui, "to abort a transaction, press T and select one");
    } else {
        start_named(ui, "transaction abort", &name, 1);
    }
}

/* Returns the id of the change that is open or selected, or NULL. */
static const char *selected_change(const struct ui *ui)
{
    const struct row *row = ui_view(ui)->id == VIEW_CHANGES ? selected_row(ui) : NULL;
    return row != NULL ? row->id.name : ui_view(ui)->scope.change;
}

/* Returns the change that a command names, or else the selected one, or else "last". */
static const char *change_id(const struct ui *ui, const char *const words[], int count)
{
    return count > 0 ? words[0] : selected_change(ui) != NULL ? selected_change(ui) : "last";
}

static bool takes(const struct command *c, const char *first_arguments)
{
    return starts_with(c->synopsis, first_arguments);
}

/* Tells "earliest my-topic" from "my-group earliest": on a group screen, the first of two arguments
 * is a group only if it exists. */
static bool omits_group(const struct ui *ui, const char *const words[], int count)
{
    return count < 2 || (count == 2 && ui_view(ui)->ops->resets &&
                         model_find_group(ui_displayed_model(ui), words[0]) == NULL);
}

/* A command that omits its partition, broker or group applies to the selected one. */
static void start_command(struct ui *ui, const struct command *c, const char *const words[],
                          int count)
{
    const char *named[COMMANDS_MAX_WORDS + 1];
    char name[PROMPT_MAX_BYTES];
    struct action_spec spec;
    bool of_rows = false;
    /* On a group's screen, @FILE is the target of that group. */
    struct command form =
        command_form(c, words, takes(c, "GROUP TO") && ui_view(ui)->ops->resets ? 0 : count);
    c = &form;
    bool needs_group = takes(c, "GROUP TO") && omits_group(ui, words, count);
    bool needs_broker = count == 0 && strcmp(c->synopsis, "BROKER") == 0;
    if (count == 0 && takes(c, "ID|last")) {
        named[count++] = change_id(ui, words, 0);
        words = named;
    } else if (needs_group || needs_broker ||
               (takes(c, "TOPIC-PARTITION") && (count == 0 || strpbrk(words[0], ":-/") == NULL))) {
        if (needs_group    ? !name_group(ui, name, &of_rows)
            : needs_broker ? !name_broker(ui, name)
                           : !name_partition(ui, c->name, name)) {
            return;
        }
        named[0] = name;
        memcpy(named + 1, words, (size_t)count * sizeof *words);
        words = named;
        count++;
    }
    if (!parse(ui, &spec, c, words, count)) {
        return;
    }
    of_rows |= takes(c, "[TOPIC[-PARTITION] ") && marked_count(ui) > 0;
    if (of_rows && spec.topic[0] == '\0') {
        add_marks(ui, &spec);
    }
    open_action(ui, &spec);
}

void action_dialog_run_command(struct ui *ui, const struct command *c, const char *const words[],
                               int count)
{
    if (count == 0 && strcmp(c->name, "change continue") == 0 && action_is_running(&ui->action)) {
        ui->panel.hidden = false;
    } else if (ui_displayed_model(ui) == NULL) {
        UI_INFORM(ui, "the cluster has not responded yet");
    } else if (takes(c, "[TOPIC[-PARTITION]]") && count == 0 && marked_count(ui) > 0) {
        elect(ui); /* Elect leaders only for the items that the user marked in the table. */
    } else {
        start_command(ui, c, words, count);
    }
}

static void forget(struct ui *ui, const char *id)
{
    struct err_text why;
    if (is_forbidden(ui)) {
        return;
    }
    if (journal_forget(ui->journal, journal_resolve_unfinished(ui->journal, id, TEXT_BUFFER),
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
    bool typing = ui->prompt.open || ui->interval_menu_open || ui->action.state != ACTION_CLOSED;
    if (ui->read_only || typing || ui->model == NULL || ui->model->cluster_id == NULL) {
        return false;
    }
    struct journal_entry *entry = journal_find_unfinished(ui->journal, ui->model->cluster_id);
    if (entry != NULL) {
        action_offer_resume(&ui->action, entry, ui->model);
    }
    return true;
}

/* Cancels the reassignment of the selected partition. */
static void cancel_reassignment(struct ui *ui)
{
    command_run(ui, "partition reassign cancel");
}

static void pick_leader(struct ui *ui)
{
    const struct row *row = selected_row(ui);
    if (is_forbidden(ui) || reject_multiple_marks(ui, "select only one partition")) {
        return;
    }
    if (!view_supports_key(ui_view(ui)->ops, INPUT_PICK_LEADER) || row == NULL) {
        UI_INFORM(ui, "to choose a leader, select a partition in the partitions view (press 4)");
    } else {
        leader_picker_open(ui, row->id.name, (int32_t)row->id.number);
    }
}

/* Opens the prompt with a move of the selected replica to the emptiest other directory. */
static void prompt_dir_move(struct ui *ui, const struct row *row, bool cancels)
{
    char command[PROMPT_MAX_BYTES + 1];
    const struct model_broker *b = row->owner;
    const struct model_dir *to =
        model_emptiest_dir(b, model_find_dir(b, ui_view(ui)->scope.directory), NULL);
    if (snprintf(command, sizeof command, "partition move-dir %s-%d %d %s", row->id.name,
                 (int)row->id.number, (int)b->id,
                 cancels      ? "cancel"
                 : to != NULL ? to->path
                              : "") < (int)sizeof command) {
        command_open_prompt(ui, command);
    } else {
        UI_WARN(ui, "the names are too long; run barnabas partition move-dir instead");
    }
}

static void start_dir_action(struct ui *ui, enum input input)
{
    const struct row *row = selected_row(ui);
    if (reject_multiple_marks(ui, "select only one row")) {
        return;
    }
    if (row == NULL || !view_supports_key(ui_view(ui)->ops, input)) {
        UI_INFORM(ui, "select a directory in the log dirs view (press 0)");
    } else if (ui_view(ui)->id == VIEW_DIR_REPLICAS) {
        prompt_dir_move(ui, row, input == INPUT_CANCEL);
    } else {
        const struct model_dir *d = row->item;
        const char *name = input == INPUT_MOVE_DIR ? "broker empty-dir"
                           : d->cordoned           ? "broker uncordon"
                                                   : "broker cordon";
        const char *words[] = {TEXT_NUMBER(row->id.number), d->path};
        start_named(ui, name, words, 2);
    }
}

static void list_or_skip_damage(struct ui *ui)
{
    const struct row *row = selected_row(ui);
    if (ui_view(ui)->id != VIEW_DAMAGE) {
        view_stack_open(ui, VIEW_DAMAGE);
    } else if (row == NULL) {
        UI_INFORM(ui, "select one damaged range to skip");
    } else {
        const struct damaged_range *r = row->item;
        const char *words[] = {r->topic, TEXT_NUMBER(r->partition), TEXT_NUMBER(r->first_offset)};
        start_named(ui, "partition skip-damage", words, 3);
    }
}

static void block_user(struct ui *ui)
{
    const struct row *row = selected_row(ui);
    LOCAL_ARENA(arena);
    if (ui_view(ui)->id != VIEW_USERS || row == NULL) {
        UI_INFORM(ui, "select one user first; press u for the list of users");
    } else {
        start_named(
            ui, "user block",
            (const char *const[]){security_escape(&arena, security_user_name(row->id.name))}, 1);
    }
}

static void prompt_quota(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    struct view_quota quota = v->ops->quota == NULL ? (struct view_quota){0}
                                                    : v->ops->quota(v, table_selected(&v->table));
    const struct model_client *c = quota.client;
    if (c == NULL) {
        UI_INFORM(ui, "select a client first; press W for the list of clients");
        return;
    }
    LOCAL_ARENA(arena);
    enum { LIMIT_BYTES = 24 }; /* Room for what the user types. */
    const char *command = client_quota_command(&arena, c->user, c->client_id, quota.measure);
    if (c->kind == CLIENT_NODE) {
        UI_INFORM(ui,
                  "quotas do not apply to brokers; to limit replication, type :cluster throttle");
    } else if (c->is_truncated || strlen(command) + LIMIT_BYTES > PROMPT_MAX_BYTES) {
        UI_WARN(ui, "the user or the client id is too long; use barnabas quota set in a shell");
    } else if (c->user == NULL && c->client_id[0] == '\0') {
        UI_WARN(ui, "the member has no client id, and its user is unknown");
    } else {
        command_open_prompt(ui, command);
    }
}

void action_dialog_list_changes(struct ui *ui, const struct command_call *call)
{
    (void)call;
    view_stack_open(ui, VIEW_CHANGES);
}

void action_dialog_describe_change(struct ui *ui, const struct command_call *call)
{
    struct journal_entry *entry = NULL;
    struct err_text why;
    if (journal_load(ui->journal, change_id(ui, call->words, call->count), &entry, &why) !=
        ERR_NONE) {
        UI_WARN(ui, "%s", why.text);
        return;
    }
    view_stack_push(ui, &VIEW_TARGET(VIEW_CHANGE, .change = entry->id));
    journal_entry_free(entry);
}

static void undo_or_resume(struct ui *ui, enum input input)
{
    const char *id = selected_change(ui);
    if (reject_multiple_marks(ui, "select only one change")) {
        return;
    }
    if (id == NULL) {
        UI_INFORM(ui, "select a change in the list of changes (press H)");
    } else if (input == INPUT_RESUME && action_is_running(&ui->action) &&
               strcmp(id, ui->action.entry_id) == 0) {
        ui->panel.hidden = false;
    } else {
        action_dialog_run_command(
            ui, command_named(ui->grammar, input == INPUT_UNDO ? "change undo" : "change continue"),
            &id, 1);
    }
}

static void start_healing_action(struct ui *ui, enum input input)
{
    const struct view *v = ui_view(ui);
    const struct row *row = selected_row(ui);
    if (v->id != VIEW_HEALING || v->model == NULL) {
        UI_INFORM(ui, "open the self-healing view first (press h)");
    } else if (input == INPUT_PAUSE_HEALING) {
        bool is_paused = model_healing_of(v->model)->state == HEALING_PAUSED;
        start_named(ui, is_paused ? "healing resume" : "healing pause", NULL, 0);
    } else if (row == NULL) {
        UI_INFORM(ui, "select one goal");
    } else {
        const struct model_goal *g = row->item;
        const char *words[] = {row->id.name, TEXT_NUMBER(g->broker)};
        start_named(ui, input == INPUT_ACCEPT ? "healing accept" : "healing cancel", words,
                    g->broker == MODEL_NO_BROKER ? 1 : 2);
        /* The view has already shown the proposal's moves, so it needs no other preview. */
        if (input == INPUT_ACCEPT && g->state == HEALING_GOAL_PROPOSED &&
            ui->action.state == ACTION_PREVIEW && ui->action.plan.possible) {
            action_confirm(&ui->action, ui->now_ms);
            ui->refresh = true;
        }
    }
}

/* Opens the prompt with the selected setting or offset. It omits a masked or overlong value. */
static void edit_connector(struct ui *ui, const struct model_connector *c)
{
    LOCAL_ARENA(arena);
    const struct view *v = ui_view(ui);
    const struct row *row = selected_row(ui);
    bool is_offset = v->id == VIEW_CONNECTOR_OFFSETS;
    struct connect_setting edited = {0};
    if (row != NULL && is_offset) {
        edited = (struct connect_setting){row->id.name,
                                          ((const struct connect_offset *)row->item)->offset};
    } else if (row != NULL && v->id == VIEW_CONNECTOR) {
        struct cell line = {0};
        column_fill(&v->ops->columns[1], v->model, row, &line);
        FOR_EACH(s, c->config, c->config_count) {
            edited = starts_with(line.text, TEXT_FORMAT("%s=", s->name)) ? *s : edited;
        }
    }
    const char *start = arena_printf(&arena, "connector alter-%s %s %s%s",
                                     is_offset ? "offsets" : "config", command_quote(&arena, c->id),
                                     edited.name == NULL ? "" : command_quote(&arena, edited.name),
                                     edited.name == NULL ? "" : "=");
    const char *whole =
        edited.value == NULL || strstr(edited.value, CONNECTOR_SECRET_MASK) != NULL ||
                !str_equal(edited.value, TEXT_SAFE(edited.value))
            ? start
            : arena_printf(&arena, "%s%s", start, command_quote(&arena, edited.value));
    if (strlen(start) < PROMPT_MAX_BYTES) {
        command_open_prompt(ui, strlen(whole) < PROMPT_MAX_BYTES ? whole : start);
    } else {
        UI_WARN(ui, "the names are too long; run the command in a shell");
    }
}

/* Returns false if the key does not apply to a connector in this view. */
static bool start_connector_action(struct ui *ui, enum input input)
{
    static const char *const verbs[INPUT_QUIT + 1] = {[INPUT_RESTART] = "restart",
                                                      [INPUT_STOP] = "stop",
                                                      [INPUT_EDIT] = "",
                                                      [INPUT_PAUSE_HEALING] = "pause",
                                                      [INPUT_RESET] = "reset-offsets",
                                                      [INPUT_DELETE] = "delete"};
    const struct view *v = ui_view(ui);
    if (verbs[input] == NULL || !view_supports_key(v->ops, INPUT_RESTART)) {
        return false;
    }
    const struct row *row = v->id == VIEW_CONNECTORS ? selected_row(ui) : NULL;
    const char *id = row != NULL ? row->id.name : v->scope.connector;
    const struct model_connector *c =
        id == NULL || v->model == NULL ? NULL : connector_find(v->model, id);
    if (c == NULL) {
        UI_INFORM(ui, "select one connector");
    } else if (input == INPUT_EDIT) {
        edit_connector(ui, c);
    } else {
        bool resumes = input == INPUT_PAUSE_HEALING &&
                       (c->status.state == CONNECT_PAUSED || c->status.state == CONNECT_STOPPED);
        bool only_failed =
            input == INPUT_RESTART && connector_worst_status(c)->state == CONNECT_FAILED;
        start_named(ui, TEXT_FORMAT("connector %s", resumes ? "resume" : verbs[input]),
                    (const char *const[]){c->id, "failed"}, 1 + only_failed);
    }
    return true;
}

void action_dialog_start(struct ui *ui, enum input input)
{
    static void (*const handlers[INPUT_QUIT + 1])(struct ui * ui) = {
        [INPUT_ELECT] = elect,
        [INPUT_PICK_LEADER] = pick_leader,
        [INPUT_MOVE] = prompt_reassign,
        [INPUT_CANCEL] = cancel_reassignment,
        [INPUT_RESET] = prompt_reset,
        [INPUT_QUOTA] = prompt_quota,
        [INPUT_ABORT] = abort_transaction,
        [INPUT_DAMAGE] = list_or_skip_damage,
        [INPUT_DELETE] = prompt_delete,
        [INPUT_BLOCK] = block_user,
        [INPUT_DRAIN] = drain_or_fill,
        [INPUT_EVACUATE] = evacuate_or_restore,
    };
    const struct view *v = ui_view(ui);
    if (start_connector_action(ui, input)) {
        return;
    }
    if (input == INPUT_ACCEPT || input == INPUT_PAUSE_HEALING ||
        (input == INPUT_CANCEL && v->id == VIEW_HEALING)) {
        start_healing_action(ui, input);
    } else if (input == INPUT_MOVE_DIR || input == INPUT_CORDON ||
               (input == INPUT_CANCEL && v->id == VIEW_DIR_REPLICAS)) {
        start_dir_action(ui, input);
    } else if (input == INPUT_ADD && v->ops->add_command != NULL) {
        command_open_prompt(ui, v->ops->add_command);
    } else if (input == INPUT_ADD) {
        UI_INFORM(ui, "to add a user, an ACL or a quota, press u first");
    } else if (input == INPUT_CHANGES || input == INPUT_HEALING) {
        view_stack_open(ui, input == INPUT_CHANGES ? VIEW_CHANGES : VIEW_HEALING);
    } else if (input == INPUT_UNDO || input == INPUT_RESUME) {
        undo_or_resume(ui, input);
    } else if (handlers[input] != NULL) {
        handlers[input](ui);
    }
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
    struct journal_entry *entry = ui->action.spec.entry;
    ui->action.spec.entry = NULL;
    action_free(&ui->action);
    key = ui->panel.drawn ? key : 0;
    if (key == 'r' || (key == 'b' && entry->reversible)) {
        start_named(ui, key == 'r' ? "change continue" : "change undo",
                    (const char *const[]){entry->id}, 1);
    } else if (key == 'c') {
        forget(ui, entry->id);
    } else {
        UI_INFORM(ui, "postponed; use :change continue|undo|forget %s", entry->id);
    }
    journal_entry_free(entry);
}

static void copy_kafka_command(struct ui *ui)
{
    char *command = action_kafka_command(&ui->action);
    if (strlen(command) > UI_MAX_COPY_BYTES) {
        mem_free(command);
        ui->panel.note =
            "The Kafka command is too large for the clipboard. --dry-run prints it in a shell.";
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
