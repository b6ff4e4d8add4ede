/* The section of the topics view that `mirror list` shows, and what other views say of mirrors. */
#include "console/features/mirror/screens.h"

#include "common/wire/mirror.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/core/views/view.h"
#include "console/features/mirror/facts.h"

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_topic *t = row->item;
    int64_t percent = mirrors_first_copy_percent(t);
    if (!str_equal(c->text, mirror_status_name(mirror_of(t)->status))) {
        return; /* The summary is out of date. */
    }
    c->style = mirrors_has_problem(t)                           ? STYLE_WARNING
               : mirrors_has_status(t, MIRROR_STATUS_FOLLOWING) ? STYLE_GOOD
                                                                : STYLE_NORMAL;
    if (mirrors_has_problem(t) && mirror_of(t)->status_partitions < t->partition_count) {
        text_add(c->text, " (%d of %d)", (int)mirror_of(t)->status_partitions, t->partition_count);
    } else if (mirrors_has_status(t, MIRROR_STATUS_FIRST_COPY) && model_known(percent)) {
        text_add(c->text, " (%d%%)", (int)percent);
    }
}

static void message_value(const struct row *row, struct cell *c)
{
    const struct topic_mirror *mirror = mirror_of(row->item);
    bool names_partition =
        (mirror->status >= MIRROR_STATUS_RETRYING || mirror->text_partition > 0) &&
        mirror->status != MIRROR_STATUS_INCOMPLETE && /* That text names its subject. */
        !starts_with(text_or(mirror->text, ""), MIRROR_REPORT_ELSEWHERE);
    cell_text(c, mirror->text == NULL ? ""
                 : names_partition
                     ? TEXT_FORMAT("partition %d: %s", (int)mirror->text_partition, mirror->text)
                     : mirror->text);
}

static const struct column columns[] = {
    {FIELD(mirror, "topic"), 16, 0, TEXT_NAME, 0},
    {FIELD(mirror, "source_cluster_id"), 8, 0, TEXT_LEFT, 3},
    {FIELD(mirror, "state"), 10, 0, TEXT_LEFT, 0, state_value},
    {FIELD(mirror, "lag_records"), 7, 0, TEXT_RIGHT, 0},
    {FIELD(mirror, "lag_ms"), 8, 0, TEXT_RIGHT, 0},
    {FIELD(mirror, "report_age_ms"), 11, 0, TEXT_RIGHT, 2},
    {FIELD(mirror, "message"), 12, 120, TEXT_LEFT, 1, message_value},
};

const struct view_section section_mirrors = {"mirrors", &object_topic, VIEW_COLUMNS(columns),
                                             .fields = &mirror_fields,
                                             .parts = 1u << MODEL_CLUSTER | 1u << MODEL_OFFSETS};

static bool are_listed(const struct view *v)
{
    return v->scope.section == &section_mirrors || mirror_is_reason(v->scope.reason);
}

static void explain_states(const struct view *v, struct view_head *out)
{
    const struct model *m = v->model;
    if (!are_listed(v) || m->loading) {
        return;
    }
    if (model_has_only_kafka_apis(m)) {
        view_head_text(out, STYLE_WARNING, "the states of mirrors need Barnabas's own APIs");
    } else if (!mirrors_are_current(m)) {
        view_head_text(out, STYLE_WARNING,
                       "the states of mirrors are unknown: the coordinator of the group "
                       "barnabas-mirror has not reported them; see: barnabas cluster check");
    } else if (mirrors_summary(m)->omitted_count > 0) {
        HEAD_LINE(out, STYLE_WARNING, "the broker has omitted %s further mirror topics",
                  TEXT_COUNT(mirrors_summary(m)->omitted_count));
    }
}

static int exit_status(const struct view *v)
{
    bool is_complete =
        mirrors_are_current(v->model) && mirrors_summary(v->model)->omitted_count == 0;
    return are_listed(v) && !is_complete ? 3 : 0;
}

static struct cell fill_cell(const struct model *m, const struct model_topic *t, const char *key)
{
    const struct column *found =
        ARRAY_FIND(c, columns, ARRAY_LENGTH(columns), str_equal(c->key, key));
    ASSERT(found != NULL);
    struct column column = column_bind(*found);
    struct cell cell = {0};
    column_fill(&column, m, &(struct row){.item = t}, &cell);
    cell_group_digits(&cell);
    return cell;
}

/* Adds the source, state, lag and message of `t`, unless it is NULL or no mirror topic. */
static void describe_mirror(const struct model *m, const struct model_topic *t,
                            struct view_head *out)
{
    if (t == NULL || mirror_of(t) == NULL) {
        return;
    }
    char *line = view_head_line(out, mirrors_has_problem(t) ? STYLE_WARNING : STYLE_NORMAL);
    text_add(line, "mirror of cluster %s: %s", mirror_of(t)->source_cluster_id,
             fill_cell(m, t, "state").text);
    if (model_known(mirrors_lag_records(m, t).number)) {
        text_add(line, ", lag %s record%s", fill_cell(m, t, "lag_records").text,
                 text_plural(mirror_of(t)->lag_records));
    }
    if (model_known(mirrors_lag_ms(m, t).number)) {
        text_add(line, ", time lag %s", fill_cell(m, t, "lag_ms").text);
    }
    if (mirrors_has_status(t, MIRROR_STATUS_SILENT)) {
        text_add(line, ", no report for %s", fill_cell(m, t, "report_age_ms").text);
    }
    view_head_text(out, mirrors_has_problem(t) ? STYLE_WARNING : STYLE_NOTICE,
                   fill_cell(m, t, "message").text);
}

static void describe_topic(const struct view *v, struct view_head *out)
{
    if (v->scope.topic != NULL) {
        describe_mirror(v->model, model_find_topic(v->model, v->scope.topic), out);
    }
}

/* A mirror's message ends with the remedy, for which its column has no room. */
static int draw_pane(const struct view *v, const struct row *row, struct screen *s,
                     struct area body)
{
    enum { ROWS = 8 };
    if (row == NULL || !are_listed(v) || body.rows < ROWS + PANE_MIN_TABLE_ROWS) {
        return 0;
    }
    struct view_head h = {0};
    describe_mirror(v->model, row->item, &h);
    struct panel_frame frame = {.title = row->id.name};
    struct area rest = panel_draw(s, pane_bottom_rows(body, ROWS), frame);
    for (int i = 0; i < h.count && rest.rows > 0; i++) {
        rest = pane_bottom_rows(
            rest, rest.rows - panel_draw_text(s, rest, h.lines[i].style, h.lines[i].text));
    }
    return ROWS;
}

static void mirror_lag_value(const struct row *row, struct cell *c)
{
    if (mirror_of(row->item) == NULL) {
        cell_text(c, "");
    }
}

static const struct column mirror_column = {
    FIELD_AS("mirror lag", mirror, "lag_ms"), 10, 0, TEXT_RIGHT, 3, mirror_lag_value};

static void add_columns(struct view *v)
{
    if (are_listed(v)) {
        table_set_columns(&v->table, columns, ARRAY_LENGTH(columns));
        v->table.fields = &mirror_fields;
    } else if (ARRAY_ANY(t, v->model->topics, v->model->topic_count, mirror_of(t) != NULL)) {
        view_insert_columns(v, "size", &mirror_column, 1);
    }
}

static bool hides_row(const struct view *v, const struct row *row)
{
    const struct model_topic *t = row->item;
    return are_listed(v) && mirror_of(t) == NULL;
}

static bool find_problem(const struct row *row, char *out)
{
    const struct model_topic *t = row->item;
    if (mirrors_has_problem(t) && out != NULL) {
        text_add(out, "mirror %s", mirror_status_name(mirror_of(t)->status));
    }
    return mirrors_has_problem(t);
}

const struct view_extension mirror_in_topics = {
    "topics",
    10,
    .add_columns = add_columns,
    .hides_row = hides_row,
    .head = explain_states,
    .pane = draw_pane,
    .find_problem = find_problem,
    .affects_idle_rows = true,
    .exit_status = exit_status,
};
const struct view_extension mirror_in_partitions = {"partitions", 10, .head = describe_topic};
