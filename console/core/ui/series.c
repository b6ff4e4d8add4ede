#include "console/core/ui/series.h"

#include "console/core/engine/marked.h"
#include "console/core/ui/row_actions.h"
#include "console/core/ui/ui_internal.h"

struct series_state {
    struct arena arena;
    const char **lines;
    int count;
    int started_count;
    int64_t survey_id; /* Identifies the action of the latest line. */
};

static void release(void *state)
{
    arena_free(&((struct series_state *)state)->arena);
}

static struct series_state *state_of(struct ui *ui)
{
    static const struct ui_state_type type = {sizeof(struct series_state), release};
    return ui_state(ui, &type);
}

static void stop(struct ui *ui, struct series_state *s)
{
    int left = s->count - s->started_count;
    if (left > 0) {
        const char *earlier = TEXT_FORMAT("%s", ui->message);
        UI_WARN(ui, "skipped the other %d marked row%s%s%s", left, text_plural(left),
                earlier[0] == '\0' ? "" : "; for this one, ", earlier);
    }
    s->count = s->started_count = 0;
}

static void run_next(struct ui *ui, struct series_state *s)
{
    int64_t former_id = ui->action.survey_id;
    ui->message[0] = '\0';
    command_run(ui, s->lines[s->started_count++]);
    s->survey_id = ui->action.survey_id;
    if (s->survey_id == former_id) {
        stop(ui, s);
    } else if (s->count > 1) {
        ui->action.series_number = s->started_count;
        ui->action.series_count = s->count;
    }
}

void series_start(struct ui *ui, const char *const lines[], int count)
{
    struct series_state *s = state_of(ui);
    arena_free(&s->arena);
    *s = (struct series_state){};
    FOR_EACH(line, lines, count) {
        /* Several rows may stand for one object, as the leader map's do for their leader. */
        if (s->count == 0 || !str_equal(s->lines[s->count - 1], *line)) {
            const char *copy = arena_strdup(&s->arena, *line);
            *ARENA_PUSH(&s->arena, s->lines, s->count) = copy;
        }
    }
    if (s->count > 0) {
        run_next(ui, s);
    }
}

void series_run_line(struct ui *ui, const char *line)
{
    const struct view *v = ui_view(ui);
    const struct command *c = command_of_line(ui, line);
    const char *at = strstr(line, " " MARKED_ARGUMENT);
    struct object marked = object_selected(v, OBJECT_OF_ROW);
    if (at == nullptr || c == nullptr || !command_is_action(c) || marked.mark_count == 0 ||
        action_dialog_takes_selection(c)) {
        command_run(ui, line);
        return;
    }
    LOCAL_ARENA(arena);
    const char **lines = nullptr;
    int count = 0;
    FOR_EACH(row, v->table.rows, marked.kind != nullptr ? v->table.row_count : 0) {
        struct object one = object_of_row(v, row);
        if (!object_includes_row(&marked, row) || one.kind != marked.kind) {
            continue;
        }
        const char *name = row_actions_format_id(&arena, &one);
        const char *own = arena_printf(&arena, "%.*s %s%s", (int)(at - line), line, name,
                                       at + strlen(" " MARKED_ARGUMENT));
        /* Clients choose names. One must neither pass for an option, nor be shortened. */
        if (name[name[0] == '\''] == '-' || strlen(own) >= PROMPT_MAX_BYTES) {
            UI_WARN(ui, "%s must be changed on its own; unmark it", TEXT_SAFE(name));
            return;
        }
        *ARENA_PUSH(&arena, lines, count) = own;
    }
    series_start(ui, lines, count);
}

void series_handle_dialog_key(struct ui *ui, int key)
{
    const struct action *a = &ui->action;
    /* The controller needs no console to finish its work, so the next row need not wait for it. */
    bool is_settled = (a->state == ACTION_OUTCOME && a->result == ACTION_DONE) ||
                      (a->state == ACTION_PREVIEW && a->plan.already_applied) ||
                      (a->state == ACTION_VERIFYING && a->intent.is_stored && !a->stop);
    action_dialog_handle_key(ui, key);
    if (a->series_count == 0 || action_panel_is_open(&ui->panel, a)) {
        return;
    }
    struct series_state *s = state_of(ui);
    if (is_settled && s->survey_id == a->survey_id && s->started_count < s->count) {
        run_next(ui, s);
    } else {
        stop(ui, s);
    }
}
