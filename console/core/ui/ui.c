#include "console/core/health/group_causes.h"
#include "console/core/ui/ui.h"

#include "common/base/uninitialized.h"
#include "console/core/text/causes.h"
#include "console/core/ui/ui_internal.h"

void ui_init(struct ui *ui, const struct grammar *grammar, const char *bootstrap, int interval_ms)
{
    memset(ui, 0, sizeof *ui);
    ui->grammar = grammar;
    ui->bootstrap = bootstrap;
    ui->interval_ms = interval_ms;
    ui->context_style = STYLE_BANNER;
    ui->stack[0] = view_new(&VIEW_TARGET(view_all()[0]));
    ui->screens[0] = ui->stack[0];
    ui->stack[0]->is_on_screen = true;
    ui->depth = 1;
    view_show(ui->stack[0], NULL);
}

void ui_free(struct ui *ui)
{
    view_stack_free(ui);
    prompt_free(&ui->prompt);
    model_unref(ui->model);
    model_unref(ui->recorded);
    action_free(&ui->action);
    explicit_bzero(&ui->panel, sizeof ui->panel);
    mem_free(ui->copy);
    if (ui->job != NULL) {
        ui->job->free(ui->job);
    }
    for (int i = 0; i < UI_MAX_STATES && ui->states[i].type != NULL; i++) {
        if (ui->states[i].type->release != NULL) {
            ui->states[i].type->release(ui->states[i].data);
        }
        mem_free(ui->states[i].data);
    }
    memset(ui, 0, sizeof *ui);
}

void *ui_state(struct ui *ui, const struct ui_state_type *type)
{
    int at = FIND_INDEX(i, UI_MAX_STATES, ui->states[i].type == type || ui->states[i].type == NULL);
    ASSERT(at >= 0);
    if (ui->states[at].type == NULL) {
        ui->states[at].type = type;
        ui->states[at].data = mem_zalloc(type->size);
    }
    return ui->states[at].data;
}

struct view *ui_view(const struct ui *ui)
{
    ASSERT(ui->depth > 0);
    return ui->stack[ui->depth - 1];
}

void ui_set_message(struct ui *ui, enum style style, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(ui->message, sizeof ui->message, fmt, args);
    va_end(args);
    ui->message_style = style;
    ui->message_expiry_ms = 0;
}

/* Reports the result of a background action. The message survives key presses for a few seconds,
 * because the user may be typing. */
static void update_action_panel(struct ui *ui)
{
    const struct action *a = &ui->action;
    if (a->state == ACTION_OUTCOME && ui->created_by != a->preview_id) {
        ui->created_by = a->preview_id;
        text_format(ui->created, "%s",
                    a->result == ACTION_DONE ? text_or(a->plan.created, "") : "");
        ui->created_ms = ui->now_ms;
    }
    if (!action_panel_update(&ui->panel, &ui->action)) {
        return;
    }
    bool done = ui->action.result == ACTION_DONE;
    ui_set_message(ui, done ? STYLE_GOOD : STYLE_WARNING, "%s", ui->action.headline);
    if (action_resumable(&ui->action)) {
        UI_WARN(ui, "To continue, type :change continue. %s", ui->action.headline);
    }
    ui->message_expiry_ms = ui->now_ms + UI_RESULT_DISPLAY_MS;
    ui->bell = ui->bell || !done;
}

void ui_set_poll_error(struct ui *ui, const char *why)
{
    snprintf(ui->poll_error, sizeof ui->poll_error, "%s", why);
    if (why[0] != '\0') {
        action_on_poll_error(&ui->action, why, ui->now_ms);
        update_action_panel(ui);
    }
    ui->refresh = ui->refresh || action_wants_snapshot(&ui->action, ui->now_ms);
}

void ui_deliver_response(struct ui *ui, const struct action_response *response)
{
    action_on_response(&ui->action, response, ui->now_ms);
    update_action_panel(ui);
    ui->refresh = true;
}

static void summarize_causes(struct ui *ui)
{
    UNINITIALIZED struct model_cause causes[MODEL_MAX_CAUSES];
    const struct model *m = ui_displayed_model(ui);
    int count = m == NULL ? 0 : model_causes(m, causes);
    ui->notice_count = ui->problem_count = 0;
    for (int i = 0; i < count; i++) {
        if (causes[i].cause_distance == 0) {
            ++*(causes[i].severity == MODEL_HEALTH_OK ? &ui->notice_count : &ui->problem_count);
        }
    }
    bool unhealthy = count > 0 && model_evaluate_health(m) > MODEL_HEALTH_OK;
    text_sanitize(unhealthy ? causes[0].what : "", ui->worst_cause);
    text_format(ui->symptoms, "%s", m == NULL ? "" : model_describe_symptoms(m, TEXT_BUFFER));
}

void ui_select_created(struct ui *ui, bool is_unexpected)
{
    enum { MAX_AGE_MS = 60000 };
    struct table *t = &ui_view(ui)->table;
    bool is_recent = ui->now_ms - ui->created_ms < MAX_AGE_MS;
    for (size_t i = 0; is_recent && ui->created[0] != '\0' && i < t->shown_count; i++) {
        if (str_equal(t->rows[t->shown[i]].id.name, ui->created)) {
            (is_unexpected && i != t->selected ? table_jump : table_select)(t, i);
            ui->created[0] = '\0';
        }
    }
}

/* The cursor stays while a prompt or a menu is open, because those act on the selected row. */
static void move_cursor_to_news(struct ui *ui)
{
    bool has_dialog = action_panel_is_open(&ui->panel, &ui->action);
    if (ui->recorded != NULL || ui->prompt.open || ui->menu.open || ui->picker != NULL) {
        return;
    }
    if (ui_view(ui)->ops->select_news != NULL && !has_dialog) {
        ui_view(ui)->ops->select_news(ui_view(ui));
    }
    ui_select_created(ui, !has_dialog);
}

void ui_show(struct ui *ui, const struct model *m)
{
    const struct model *before = ui->model;
    ui->model = model_ref(m);
    summarize_causes(ui);
    if (before != NULL && before->parts[MODEL_CLUSTER].read_ms != 0 &&
        model_evaluate_health(m) > MODEL_HEALTH_OK &&
        model_evaluate_health(m) > model_evaluate_health(before)) {
        ui->bell = true;
    }
    if (ui->recorded == NULL) {
        view_show(ui_view(ui), m);
        prompt_refresh_choices(&ui->prompt);
    }
    if (m->unreachable_ms == 0) {
        action_on_snapshot(&ui->action, m);
        update_action_panel(ui);
    }
    move_cursor_to_news(ui);
    model_unref(before);
}

const struct model *ui_displayed_model(const struct ui *ui)
{
    return ui->recorded != NULL ? ui->recorded : ui->model;
}

void ui_show_recorded(struct ui *ui, const struct model *m, int index, int count)
{
    const struct model *before = ui->recorded;
    ui->recorded = m == NULL ? NULL : model_ref(m);
    ui->past_index = index;
    ui->past_count = count;
    summarize_causes(ui);
    view_show(ui_view(ui), ui_displayed_model(ui));
    model_unref(before);
}

void ui_show_contexts(struct ui *ui, const struct view_contexts *contexts)
{
    struct view *v = ui_view(ui);
    ui->contexts = contexts;
    if (v->ops->source == SOURCE_CONTEXTS) {
        v->contexts = contexts;
        view_reload(v);
    }
}

void ui_set_interval(struct ui *ui, int64_t interval_ms)
{
    interval_ms = MAX(interval_ms, UI_MIN_INTERVAL_MS);
    interval_ms = MIN(interval_ms, UI_MAX_INTERVAL_MS);
    ui->interval_ms = (int)interval_ms;
    UI_INFORM(ui, "refreshing every %g s", ui->interval_ms / 1000.0);
}
