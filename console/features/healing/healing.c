/* The healing view: one row for each goal of the controller, with its moves and obstacles. */
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/health/condition_causes.h"
#include "console/core/snapshot/healing.h"
#include "console/core/term/column.h"
#include "console/core/text/meter.h"
#include "console/core/views/short_names.h"
#include "console/core/views/view.h"
#include "console/features/healing/screens.h"

DEFINE_ROW_TEST(is_blocked, struct model_goal, it->obstacle_count > 0)
DEFINE_STYLE(style_state, struct model_goal,
             is_blocked(row)                  ? STYLE_WARNING
             : it->state == HEALING_GOAL_DONE ? STYLE_GOOD
                                              : STYLE_NOTICE)

static const struct column columns[] = {
    {FIELD(goal, "goal"), 9, 9, TEXT_LEFT, 0},
    {FIELD(goal, "broker"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(goal, "state"), 8, 8, TEXT_LEFT, 0, style_state},
    {FIELD(goal, "moves_done"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(goal, "moves_running"), 6, 0, TEXT_RIGHT, 2},
    {FIELD(goal, "moves_waiting"), 5, 0, TEXT_RIGHT, 0},
    {FIELD(goal, "copied_bytes"), 9, 0, TEXT_RIGHT, 5},
    {FIELD(goal, "left_bytes"), 9, 0, TEXT_RIGHT, 3},
    {FIELD(goal, "bytes_per_second"), 9, 0, TEXT_RIGHT, 1},
    {FIELD(goal, "max_bytes_per_second"), 9, 0, TEXT_RIGHT, 4},
    {FIELD(goal, "eta_ms"), 4, 0, TEXT_RIGHT, 0},
};

static void load(struct view *v)
{
    const struct model_healing *h = model_healing_of(v->model);
    FOR_EACH(g, h->goals, h->goal_count) {
        table_add(&v->table,
                  (struct row){{healing_trigger_name((int)g->trigger), g->broker}, g, h});
    }
}

static void head(const struct view *v, struct view_head *out)
{
    const struct model_healing *h = v->model->healing;
    if (h == NULL) {
        view_head_text(out, STYLE_NORMAL,
                       v->model->parts[MODEL_HEALING].is_unsupported
                           ? "Self-healing needs barnabasd on every node."
                           : NULL);
        return;
    }
    bool is_active = h->state == HEALING_ACTIVE;
    HEAD_LINE(out, is_active ? STYLE_NORMAL : STYLE_WARNING, "self-healing is %s: %s",
              healing_state_name((int)h->state),
              is_active
                  ? TEXT_FORMAT("up to %s moves and by default %s/s per broker",
                                TEXT_COUNT(h->max_moves_per_broker), TEXT_SIZE(h->max_bytes_per_s))
                  : h->state_reason);
    HEAD_LINE(
        out, STYLE_DIM,
        "rebuild after %s: %s   rack: %s   disk over %s%%: %s   fill: %s   grow: %s",
        TEXT_AGE(MAX(h->rebuild_delay_ms, 0)), healing_mode_name((int)h->modes[HEALING_REBUILD]),
        healing_mode_name((int)h->modes[HEALING_RACK]), TEXT_NUMBER(h->disk_threshold_percent),
        healing_mode_name((int)h->modes[HEALING_DISK]),
        healing_mode_name((int)h->modes[HEALING_FILL]),
        healing_mode_name((int)h->modes[HEALING_GROW]));
    char marks[TEXT_MAX] = "";
    FOR_EACH(mark, h->marks, h->mark_count) {
        text_add(marks, "%s broker %d for %s", marks[0] == '\0' ? "in maintenance:" : ",",
                 (int)mark->broker, TEXT_AGE(MAX(model_now_ms(v->model) - mark->since_ms, 0)));
    }
    view_head_text(out, STYLE_NOTICE, marks);
}

static void describe_goal(const struct view *v, const struct model_goal *g, struct view_head *out)
{
    enum { MAX_OBSTACLES = 8, METER_CELLS = 10, TOPIC_CELLS = 32 };
    struct model_cause cause = model_goal_cause(g);
    HEAD_LINE(out, STYLE_NORMAL, "%s: %s", healing_goal_name(g->trigger, g->broker).text,
              g->reason);
    view_head_text(out, STYLE_NORMAL, g->state == HEALING_GOAL_WAITING ? cause.symptoms : NULL);
    view_head_text(out, STYLE_NOTICE, g->state == HEALING_GOAL_BLOCKED ? NULL : cause.remedy);
    FOR_EACH(o, g->obstacles, MIN(g->obstacle_count, MAX_OBSTACLES)) {
        HEAD_LINE(out, STYLE_WARNING, "blocked: %s; %s", model_obstacle_text(o, TEXT_BUFFER),
                  o->remedy);
    }
    int listed = MIN(g->move_count, VIEW_MAX_HEAD_LINES - 1 - out->count);
    FOR_EACH(move, g->moves, listed) {
        HEAD_LINE(
            out, move->running ? STYLE_NORMAL : STYLE_DIM, "%-15s %10s  %s -> %s  %s-%d",
            move->running
                ? meter_with_percent(move->copied_bytes, move->size_bytes, METER_CELLS, TEXT_BUFFER)
                : "planned",
            TEXT_SIZE(move->size_bytes), move->original, move->target,
            v->is_on_screen ? short_names_topic(v->model, move->topic, TOPIC_CELLS, TEXT_BUFFER)
                            : move->topic,
            (int)move->partition);
    }
    if (g->moves_running + g->moves_waiting > listed) {
        HEAD_LINE(out, STYLE_DIM, "and %s more",
                  TEXT_COUNT(g->moves_running + g->moves_waiting - listed));
    }
}

static void details(const struct view *v, const struct row *row, struct view_head *out)
{
    const struct model_healing *h = model_healing_of(v->model);
    if (row != NULL) {
        describe_goal(v, row->item, out);
        return;
    }
    view_head_text(out, STYLE_NORMAL, h->decision_count > 0 ? "recent decisions" : NULL);
    FOR_EACH(d, h->decisions, MIN(h->decision_count, VIEW_MAX_HEAD_LINES - 1)) {
        HEAD_LINE(out, STYLE_NORMAL, "%3s ago  %s",
                  TEXT_AGE(MAX(model_now_ms(v->model) - d->at_ms, 0)), d->text);
    }
}

/* The head says that the cluster has no self-healing. */
static const char *explain_empty(const struct view *v)
{
    const struct model_part *part = &v->model->parts[MODEL_HEALING];
    return part->is_unsupported && part->state != MODEL_UNAUTHORIZED ? "(nothing to show)" : NULL;
}

static int exit_status(const struct view *v)
{
    return v->model->parts[MODEL_HEALING].state == MODEL_UNAUTHORIZED ? 3 : 0;
}

static struct json_t *healing_json(const struct view *v)
{
    const struct model *m = v->model;
    return json_of_struct(&healing_fields, m, m,
                          m->parts[MODEL_HEALING].is_unsupported ? model_healing_of(m)
                                                                 : m->healing);
}

/* Its name is the trigger, and its number a broker or MODEL_NO_BROKER. */
const struct object_kind object_goal = {};

const struct view_ops view_healing = {
    .name = "self-healing",
    .position = 420,
    .rows = &object_goal,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_HEALING,
    .rows_from = MODEL_HEALING,
    .load = load,
    .head = head,
    .details = details,
    .below_details = "brokers",
    .has_problem = is_blocked,
    .opens = "reassignments",
    .explain_empty = explain_empty,
    .exit_status = exit_status,
    LISTING(.json = healing_json, .csv_fields = &goal_fields, .csv_lists = {"goals"}),
};
