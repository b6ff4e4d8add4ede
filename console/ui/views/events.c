/* What has changed since the console began to look, the latest first. */
#include <string.h>

#include "console/model/time_format.h"
#include "console/ui/views/view.h"

/* By the clock, as logs have it; no more than an hour is kept, so that it needs no date. */
static void time_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    char when[TEXT_MAX];
    const char *clock = strchr(moment_text(e->at_ms, when), ' ');
    cell_text(c, clock == NULL ? when : clock + 1);
    c->number = e->at_ms;
    c->numeric = true;
}

static void age_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    const struct model *m = row->owner;
    cell_number(c, model_now_ms(m) - e->at_ms);
    text_age(model_now_ms(m) - e->at_ms, c->text);
}

static void object_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    cell_text(c, e->object);
}

static void what_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    cell_text(c, e->what);
    c->style = e->severity == MODEL_VERDICT_OK ? STYLE_NORMAL : view_severity_style(e->severity);
}

static const struct column columns[] = {
    {"time", 8, 0, TEXT_LEFT, 0, time_value},
    {"ago", 4, 0, TEXT_RIGHT, 0, age_value},
    {"object", 16, 60, TEXT_LEFT, 0, object_value},
    {"what", 10, 0, TEXT_LEFT, 0, what_value},
};

static void load(struct view *v)
{
    int64_t same_ms = 0;
    for (int i = 0; i < v->model->event_count; i++) {
        const struct model_event *e = &v->model->events[i];
        same_ms = i > 0 && e[-1].at_ms == e->at_ms ? same_ms + 1 : 0;
        /* Events of one moment are told apart by their order. */
        table_add(&v->table, (struct row){{e->object, e->at_ms * 1000 + same_ms}, e, v->model});
    }
}

static bool wrong(const struct row *row)
{
    const struct model_event *e = row->item;
    return e->severity != MODEL_VERDICT_OK;
}

static bool head(const struct view *v, int index, struct cell *line)
{
    if (index > 0 || v->model->event_count > 0) {
        return false;
    }
    bool first = v->model->first_ms == 0 || v->model->first_ms >= v->model->taken_ms;
    text_add(line->text, "%s",
             first ? "changes are seen from the second look on; --replay last has earlier ones"
                   : "nothing has changed since this console began to look");
    return true;
}

const struct view_ops view_events = {
    .name = "events",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS | 1u << MODEL_QUORUM,
    .load = load,
    .wrong = wrong,
    .head = head,
};
