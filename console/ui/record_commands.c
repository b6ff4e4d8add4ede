#include "console/term/column.h"
#include "console/ui/commands.h"
#include "console/ui/ui_internal.h"

static const struct message *selected_message(const struct view *v)
{
    const struct row *row = table_selected(&v->table);
    return v->id == VIEW_MESSAGES && row != NULL ? row->item : v->message;
}

/* Returns the topic of the view or of its selected row, or NULL after showing a message. */
static const char *require_topic(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    if (row != NULL && (v->id == VIEW_TOPICS || v->ops->row_partitions)) {
        return row->id.name;
    }
    if (v->scope.topic == NULL) {
        UI_INFORM(ui, "select a topic first; press 3 for the list of topics");
    }
    return v->scope.topic;
}

bool record_commands_resolve_name(struct ui *ui, const char *name, char topic[ACTION_TOPIC_BYTES],
                                  int32_t *partition)
{
    const struct model *m = ui_displayed_model(ui);
    if (m != NULL && model_find_topic(m, name) != NULL) {
        snprintf(topic, ACTION_TOPIC_BYTES, "%.249s", name);
        *partition = ANY_PARTITION;
    } else if (m == NULL || !text_parse_partition(name, topic, ACTION_TOPIC_BYTES, partition) ||
               model_find_partition(m, topic, *partition) == NULL) {
        UI_WARN(ui, "unknown topic or partition %s", name);
        return false;
    }
    return true;
}

/* `arguments` is TOPIC[-PARTITION] [FROM] [--jq EXPRESSION]. */
static void open_messages(struct ui *ui, const char *arguments)
{
    char topic[ACTION_TOPIC_BYTES];
    int32_t partition;
    struct position from;
    size_t size = strcspn(arguments, " ");
    const char *rest = arguments + size + strspn(arguments + size, " ");
    const char *jq = query_find_jq(rest);
    char *name = TEXT_FORMAT("%.*s", (int)size, arguments);
    char *from_text = TEXT_FORMAT("%.*s", (int)(jq - rest) - (jq > rest && *jq != '\0'), rest);
    if (size == 0 || !position_parse_browsing(from_text, ui->now_ms, &from)) {
        UI_WARN(ui, "usage: topic tail TOPIC[-PARTITION] [FROM]; FROM is %s", POSITION_USAGE);
    } else if (record_commands_resolve_name(ui, name, topic, &partition)) {
        struct query query;
        struct err_text error;
        query_init(&query, topic, partition);
        query_seek(&query, from);
        if (query_parse(&query, jq, ui->now_ms, &error)) {
            record_commands_open_query(ui, &query);
        } else {
            UI_WARN(ui, "%s", error.text);
            query_free(&query);
        }
    }
}

void record_commands_tail(struct ui *ui, const struct command_call *call)
{
    open_messages(ui, call->text);
}

static void restart_scan(struct view *v)
{
    record_list_restart(v->records);
    v->table.moved = false;
    view_reload(v);
}

void record_commands_seek(struct ui *ui, const struct command_call *call)
{
    struct view *v = ui_view(ui);
    struct position from;
    if (v->id != VIEW_MESSAGES) {
        UI_INFORM(ui, "the :from command works only in the messages view; press t on a topic");
    } else if (!position_parse_browsing(call->text, ui->now_ms, &from)) {
        UI_WARN(ui, ":from expects %s", POSITION_USAGE);
    } else {
        query_seek(&v->records->query, from);
        restart_scan(v);
    }
}

void record_commands_open_query(struct ui *ui, struct query *query)
{
    struct view_target to =
        VIEW_TARGET(VIEW_MESSAGES, .topic = query->topic, .partition = query->partition,
                    .records = record_list_new(query));
    view_stack_open_target(ui, &to);
    record_list_unref(to.records);
}

/* A search covers all partitions unless it names one, because clients hash keys differently. */
void record_commands_search(struct ui *ui, const struct command_call *call)
{
    const char *line = call->text;
    const char *topic = require_topic(ui);
    struct query query;
    struct err_text error;
    if (topic == NULL) {
        return;
    }
    query_init(&query, topic, ANY_PARTITION);
    command_check_count(call->command, 0, &error);
    if (line[0] == '\0' || !query_parse(&query, line, ui->now_ms, &error)) {
        UI_WARN(ui, "%s", error.text);
        query_free(&query);
        return;
    }
    if (ui_view(ui)->records != NULL && query_is_search(&ui_view(ui)->records->query)) {
        view_stack_pop(ui);
    }
    record_commands_open_query(ui, &query);
}

static bool may_produce(struct ui *ui)
{
    /* The cluster's id may show that the cluster is protected or read-only. */
    bool is_identified = ui->model != NULL && ui->model->cluster_id != NULL;
    const char *why = ui->read_only          ? "this console is read-only"
                      : !is_identified       ? "no broker has responded yet"
                      : ui->recorded != NULL ? "the screen shows a recording"
                      : ui->outgoing != NULL ? "the previous record is still being sent"
                                             : NULL;
    if (why != NULL) {
        UI_WARN(ui, "cannot produce: %s", why);
    }
    return why == NULL;
}

static void preview(struct ui *ui, const char *topic, const struct message *m)
{
    if (may_produce(ui)) {
        view_stack_push(
            ui, &VIEW_TARGET(VIEW_DRAFT, .topic = topic, .partition = m->partition, .message = m));
    }
}

void record_commands_produce(struct ui *ui, const struct command_call *call)
{
    const char *line = call->text;
    static const char *const names[] = {"key", "header", NULL};
    char topic[ACTION_TOPIC_BYTES];
    LOCAL_ARENA(arena);
    struct message m = {.key.raw = message_text_bytes(NULL),
                        .headers = arena_array(&arena, strlen(line) + 1, sizeof *m.headers)};
    const char *destination = arena_printf(&arena, "%.*s", (int)strcspn(line, " "), line);
    line += strlen(destination);
    line += strspn(line, " ");
    for (const char *name, *value;
         (name = query_next_assignment(&line, names, &arena, &value)) != NULL;) {
        if (strcmp(name, "key") == 0) {
            m.key.raw = message_text_bytes(value);
        } else {
            m.headers[m.header_count++] = message_parse_header(value);
        }
    }
    m.value.raw = message_text_bytes(line);
    if (line[0] == '\0' || strncmp(line, "--", 2) == 0) {
        UI_WARN(ui, "usage: produce TOPIC[-PARTITION] [key=K] [header=H=V]... VALUE");
    } else if (record_commands_resolve_name(ui, destination, topic, &m.partition)) {
        preview(ui, topic, &m);
    }
}

static const struct message *require_record(struct ui *ui)
{
    const struct message *m = selected_message(ui_view(ui));
    if (m == NULL || m->is_marker || ui_view(ui)->id == VIEW_DRAFT) {
        UI_INFORM(ui, "select a record in the messages view first");
        return NULL;
    }
    return m;
}

void record_commands_republish(struct ui *ui, const struct command_call *call)
{
    const char *destination = call->text;
    char topic[ACTION_TOPIC_BYTES];
    const struct message *original = require_record(ui);
    if (original == NULL) {
        return;
    }
    struct message copy = *original;
    copy.projection.size = 0;
    if (destination[0] == '\0') {
        preview(ui, ui_view(ui)->scope.topic, &copy);
    } else if (record_commands_resolve_name(ui, destination, topic, &copy.partition)) {
        preview(ui, topic, &copy);
    }
}

/* `name` is the cluster name that the user typed, or NULL if the user pressed y. */
static void confirm(struct ui *ui, const char *name)
{
    const struct view *v = ui_view(ui);
    /* A table has no widths until it is drawn, so keys typed ahead cannot confirm a preview. */
    if (v->id != VIEW_DRAFT || v->table.widths[0] == 0) {
        UI_INFORM(ui, "a record must be previewed before it can be confirmed");
    } else if (ui->protected_name != NULL &&
               (name == NULL || strcmp(name, ui->protected_name) != 0)) {
        UI_WARN(ui, "this cluster is protected; to produce, type :confirm %s", ui->protected_name);
    } else if (may_produce(ui)) {
        ui->outgoing = message_copy(v->message);
        snprintf(ui->outgoing_topic, sizeof ui->outgoing_topic, "%s", v->scope.topic);
        view_stack_pop(ui);
        UI_INFORM(ui, "producing to %s", ui->outgoing_topic);
    }
}

void record_commands_confirm(struct ui *ui, const struct command_call *call)
{
    confirm(ui, call->text);
}

static void prompt_for_destination(struct ui *ui, bool republishing)
{
    struct view *v = ui_view(ui);
    const char *topic = require_topic(ui);
    const struct message *m = republishing ? require_record(ui) : NULL;
    if (topic == NULL || (republishing && m == NULL) || !may_produce(ui)) {
        return;
    }
    int32_t partition = m != NULL                ? m->partition
                        : v->id == VIEW_MESSAGES ? v->scope.partition
                                                 : ANY_PARTITION;
    char *line = TEXT_FORMAT("%s %s", republishing ? "republish" : "produce", topic);
    if (partition != ANY_PARTITION) {
        size_t separator = strlen(line);
        text_add(line, "-%d", (int)partition);
        /* If another topic has this name, a colon removes the ambiguity. */
        if (ui->model == NULL || model_find_topic(ui->model, strchr(line, ' ') + 1) != NULL) {
            line[separator] = '\0';
            text_add(line, ":%d", (int)partition);
        }
    }
    text_add(line, "%s", republishing ? "" : " ");
    command_open_prompt(ui, line);
}

void record_commands_show_schema(struct ui *ui, UNUSED const struct command_call *call)
{
    const struct message *m = require_record(ui);
    if (m != NULL) {
        view_stack_push(ui, &VIEW_TARGET(VIEW_SCHEMA, .topic = ui_view(ui)->scope.topic,
                                         .partition = m->partition, .message = m));
    }
}

static void copy_value(struct ui *ui, const struct message *m)
{
    LOCAL_BYTES(text);
    record_format_line(message_shown_value(m), UI_MAX_COPY_BYTES + 1, RECORD_FORMAT_AUTO, &text);
    if (text.size > UI_MAX_COPY_BYTES) {
        UI_WARN(ui, "too large for the clipboard; press w to export to a .json file");
    } else {
        mem_free(ui->copy);
        ui->copy = mem_strdup((char *)text.data);
        UI_INFORM(ui, "copied the record's value");
    }
}

static bool handle_list_key(struct ui *ui, struct view *v, enum input input)
{
    struct record_list *list = v->records;
    if (input == INPUT_FILTER) {
        command_open_prompt(ui, "search ");
    } else if (input == INPUT_REPLAY) {
        command_open_prompt(ui, TEXT_FORMAT("topic copy %s ", list->query.topic));
    } else if (input == INPUT_CANCEL) {
        list->cancelled = !list->report.finished;
    } else if (input == INPUT_REFRESH) {
        restart_scan(v);
    } else if (input == INPUT_NEXT_MATCH && record_list_is_full(list) && !list->report.finished &&
               !list->cancelled) {
        record_list_drop_oldest(list, list->count);
        v->table.moved = false;
        view_reload(v);
    } else if (input == INPUT_LAST && list->query.follow) {
        v->table.moved = false;
        view_reload(v);
    } else {
        return false;
    }
    return true;
}

bool record_commands_handle_key(struct ui *ui, int key)
{
    struct view *v = ui_view(ui);
    const struct message *selected = selected_message(v);
    enum input input = keys_lookup(key);
    if (v->id == VIEW_DRAFT && key == 'y') {
        confirm(ui, NULL);
    } else if (input == INPUT_TAIL && v->id == VIEW_PARTITION) {
        struct view_target to =
            VIEW_TARGET(VIEW_MESSAGES, .topic = v->scope.topic, .partition = v->scope.partition,
                        .from = {POSITION_BEFORE_END, QUERY_TAIL_RECORDS});
        view_stack_open_target(ui, &to);
    } else if (input == INPUT_TAIL) {
        const char *topic = require_topic(ui);
        if (topic != NULL) {
            open_messages(ui, topic);
        }
    } else if (input == INPUT_PRODUCE || input == INPUT_REPUBLISH) {
        prompt_for_destination(ui, input == INPUT_REPUBLISH);
    } else if (input == INPUT_SCHEMA && v->ops->shows_records) {
        record_commands_show_schema(ui, NULL);
    } else if (input == INPUT_SCHEMA) {
        bool has_topic = v->id == VIEW_TOPICS || v->id == VIEW_PARTITION || v->ops->row_partitions;
        view_stack_push(ui,
                        &VIEW_TARGET(VIEW_SUBJECTS, .topic = has_topic ? require_topic(ui) : NULL));
    } else if (input == INPUT_COPY && selected != NULL) {
        copy_value(ui, selected);
    } else {
        return v->id == VIEW_MESSAGES && handle_list_key(ui, v, input);
    }
    return true;
}
