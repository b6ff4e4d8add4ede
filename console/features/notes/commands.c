#include "console/features/notes/commands.h"

#include "console/base/json_strings.h"
#include "console/client/admin_client.h"
#include "console/core/app/output/poll_once.h"
#include "console/core/engine/marked.h"
#include "console/core/text/command.h"
#include "console/features/notes/edit.h"

static enum note_edit_kind kind_of(const struct command *c)
{
    if (starts_with(c->name, "note ")) {
        return strcmp(c->name, "note add") == 0 ? EDIT_ADD_NOTE : EDIT_DELETE;
    }
    return strstr(c->name, "unmute") != nullptr || command_form_option(c) != nullptr ? EDIT_UNMUTE
                                                                                     : EDIT_MUTE;
}

static enum acl_resource_type muted_type_of(const struct command *c)
{
    return starts_with(c->name, "topic ") ? ACL_TOPIC : ACL_GROUP;
}

static void add_object(struct note_edit *edit, enum acl_resource_type type, const char *name)
{
    *PUSH_ITEM(&edit->arena, edit->objects) =
        shared_object_of(type, arena_strdup(&edit->arena, name));
}

/* `word` is the first argument, and `text` the rest. */
static bool prepare_edit(struct note_edit *edit, const struct command *c, const char *word,
                         const char *text, struct err_text *why)
{
    edit->kind = kind_of(c);
    edit->text = arena_strdup(&edit->arena, edit->kind == EDIT_DELETE ? word : text);
    if (edit->kind != EDIT_ADD_NOTE) {
        if (edit->kind != EDIT_DELETE) {
            add_object(edit, muted_type_of(c), word);
        }
        return true;
    }
    if (text[strspn(text, " \t\n")] == '\0') {
        return ERR_FAIL(why, false, "the note is empty");
    }
    if (strlen(text) > SHARED_NOTE_MAX_BYTES) {
        return ERR_FAIL(why, false, "the note has %zu bytes; shorten it to %d", strlen(text),
                        SHARED_NOTE_MAX_BYTES);
    }
    return note_edit_parse_object(arena_strdup(&edit->arena, word),
                                  PUSH_ITEM(&edit->arena, edit->objects), why);
}

static json_t *json_of_result(const struct note_edit *edit)
{
    const struct shared_object *object = edit->objects.items;
    if (edit->kind >= EDIT_ADD_NOTE) {
        return json_pack("{s:o}", "id",
                         json_text_encode(edit->kind == EDIT_DELETE ? edit->text : edit->id));
    }
    return json_pack("{s:o,s:b,s:b}", object->type == ACL_TOPIC ? "topic" : "group",
                     json_text_encode(shared_object_name(object)), "muted", edit->kind == EDIT_MUTE,
                     "shared", edit->kind == EDIT_MUTE && edit->local_count == 0);
}

static int run_edit(const struct options *o, struct note_edit *edit)
{
    const struct model *m = nullptr;
    bool names_group = edit->objects.count > 0 && edit->objects.items->type == ACL_GROUP;
    struct poll_scope scope = {.parts = 1U << MODEL_CLUSTER | (unsigned)names_group
                                                                  << MODEL_GROUPS};
    int status = poll_once_or_report(o, &scope, nullptr, &m);
    if (status != 0) {
        return status;
    }
    LOCAL_ADMIN(admin, &o->target, o->timeout_ms);
    note_edit_start(edit, m, &o->target, admin.client, o->timeout_ms);
    model_unref(m);
    while (!edit->is_done) {
        (void)uv_run(admin_client_loop(admin.client), UV_RUN_ONCE);
    }
    bool prints_json = edit->status == EDIT_DONE && o->format == FORMAT_JSON;
    if (prints_json) {
        json_text_print_new(json_of_result(edit), stdout);
    }
    if (edit->status != EDIT_DONE || (prints_json && edit->local_count > 0)) {
        PRINT_ERROR("%s", TEXT_SAFE(edit->message));
    } else if (!prints_json) {
        printf("%s\n", TEXT_SAFE(edit->message));
    }
    return edit->status;
}

int note_commands_run(const struct options *o)
{
    struct note_edit edit = {};
    struct err_text why;
    const char *text = "";
    for (int i = 1; i < o->word_count; i++) {
        text = arena_printf(&edit.arena, "%s%s%s", text, i > 1 ? " " : "", o->words[i]);
    }
    int status = 2;
    if (prepare_edit(&edit, o->command, o->words[0], text, &why)) {
        status = run_edit(o, &edit);
    } else {
        PRINT_ERROR("%s", why.text);
    }
    note_edit_free(&edit);
    return status;
}

/* The edit that the prompt has asked for. It has no objects or text while there is none. */
static void release_edit(void *state)
{
    note_edit_free(state);
}

static const struct ui_state_type edit_type = {.size = sizeof(struct note_edit),
                                               .release = release_edit};

static void add_marked(struct note_edit *edit, const struct view *v, enum acl_resource_type type)
{
    struct object marked = object_selected(v, OBJECT_OF_ROW);
    if (marked.kind != (type == ACL_TOPIC ? &object_topic : &object_group) ||
        marked.mark_count <= 1) {
        return;
    }
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        if (object_includes_row(&marked, row)) {
            add_object(edit, type, row->id.name);
        }
    }
    if (edit->objects.count > 1) {
        ARRAY_REMOVE(edit->objects.items, edit->objects.count, 0, 1); /* MARKED_ARGUMENT */
    }
}

/* A note is taken as it was typed, unless it is one quoted word, as a shell needs it. */
static const char *typed_note(const struct command_call *call)
{
    /* Each word starts where it was typed. */
    const char *typed = call->count < 2 ? "" : call->text + (call->words[1] - call->words[0]);
    return call->count == 2 && (typed[0] == '"' || typed[0] == '\'') ? call->words[1] : typed;
}

void note_commands_prompt(struct ui *ui, const struct command_call *call)
{
    struct note_edit *edit = ui_state(ui, &edit_type);
    struct err_text why;
    enum note_edit_kind kind = kind_of(call->command);
    /* A group's name may have spaces. */
    const char *word = call->count == 1 || (call->count > 1 && kind == EDIT_ADD_NOTE)
                           ? call->words[0]
                           : call->text;
    if (call->count == 0) {
        UI_WARN(ui, "usage: %s", command_usage(call->command, TEXT_BUFFER));
    } else if (ui->model == nullptr || ui->recorded != nullptr) {
        UI_WARN(ui, "mutes and notes can be changed only while live data is shown");
    } else if (edit->text != nullptr) {
        UI_WARN(ui, "wait until the cluster has stored the last mute or note");
    } else if (!prepare_edit(edit, call->command, word, typed_note(call), &why)) {
        note_edit_free(edit);
        UI_WARN(ui, "%s", why.text);
    } else if (kind <= EDIT_UNMUTE && str_equal(word, MARKED_ARGUMENT)) {
        add_marked(edit, ui_view(ui), muted_type_of(call->command));
    }
}

struct task_state {
    struct admin_client *client; /* NULL until the first edit. */
    struct note_edit *edit;
};

static void on_done(void *ctx)
{
    screen_tasks_request_redraw(ctx);
}

static void start_edit(struct task_state *task, struct task_host *host)
{
    struct err_text why;
    struct target *target = arena_dup(&task->edit->arena, host->target, sizeof *target);
    target->is_ambiguous = false; /* The screen shows the cluster. */
    if (task->client == nullptr &&
        admin_client_new(host->loop, target->bootstrap, target->connection, &task->client, &why) !=
            ERR_NONE) {
        UI_WARN(host->ui, "%s", why.text);
        note_edit_free(task->edit);
        return;
    }
    task->edit->done = on_done;
    task->edit->ctx = host;
    UI_INFORM(host->ui, "saving%s", glyph(GLYPH_ELLIPSIS));
    note_edit_start(task->edit, host->ui->model, target, task->client, host->timeout_ms);
}

static void update_task(void *state, struct task_host *host)
{
    struct task_state *task = state;
    struct ui *ui = host->ui;
    struct note_edit *edit = task->edit = ui_state(ui, &edit_type);
    if (edit->text != nullptr && edit->progress == nullptr) {
        start_edit(task, host);
    }
    if (edit->is_done) {
        ui_set_message(ui, edit->status == EDIT_DONE ? STYLE_NORMAL : STYLE_WARNING, "%s",
                       TEXT_SAFE(edit->message));
        ui->refresh = true;
        note_edit_free(edit);
    }
}

static bool is_idle(const void *state)
{
    const struct task_state *task = state;
    return task->edit == nullptr || task->edit->text == nullptr;
}

static void stop_task(void *state)
{
    admin_client_free(((struct task_state *)state)->client);
}

const struct screen_task note_commands_task = {.state_size = sizeof(struct task_state),
                                               .update = update_task,
                                               .is_idle = is_idle,
                                               .stop = stop_task};
