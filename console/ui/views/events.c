/* The events view: changes observed since the console started, newest first. */

#include "console/model/time_format.h"
#include "console/term/column.h"
#include "console/ui/views/view.h"

/* Shows the local time of day without a date, for comparison with broker logs. */
static void time_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    char when[TEXT_MAX];
    const char *clock = strchr(time_format_local(e->at_ms, when), ' ');
    cell_text(c, clock == NULL ? when : clock + 1);
    cell_sort_by(c, e->at_ms);
}

static void style_event(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    if (e->severity != MODEL_HEALTH_OK) {
        /* A group's problem has the colour that it has in the other views. */
        c->style =
            strncmp(e->object, "group ", 6) == 0 ? STYLE_NOTICE : view_severity_style(e->severity);
    }
}

static const struct column columns[] = {
    {"time", 8, 0, TEXT_LEFT, 0, .value = time_value},
    {FIELD(event, "age_ms"), 4, 0, TEXT_RIGHT, 0},
    {FIELD(event, "object"), 16, 60, TEXT_NAME, 0},
    {FIELD(event, "description"), 10, 0, TEXT_LEFT, 0, style_event},
};

static void load(struct view *v)
{
    int64_t sequence = 0;
    for (int i = 0; i < v->model->event_count; i++) {
        const struct model_event *e = &v->model->events[i];
        sequence = i > 0 && e[-1].at_ms == e->at_ms ? sequence + 1 : 0;
        /* A sequence number keeps row ids unique among events with the same timestamp. */
        table_add(&v->table, (struct row){{e->object, e->at_ms * 1000 + sequence}, e, v->model});
    }
}

DEFINE_ROW_TEST(has_problem, struct model_event, it->severity != MODEL_HEALTH_OK)

static void header_line(const struct view *v, struct view_head *h)
{
    bool first = v->model->first_ms == 0 || v->model->first_ms >= v->model->taken_ms;
    if (v->model->event_count == 0) {
        view_head_text(h, STYLE_NORMAL,
                       first ? "no events yet; use barnabas cluster replay last to see events from "
                               "an earlier session"
                             : "nothing has changed since the console started");
    }
}

const struct view_ops view_events = {
    .name = "events",
    .fields = &event_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS | 1u << MODEL_QUORUM,
    .load = load,
    .has_problem = has_problem,
    .head = header_line,
};
