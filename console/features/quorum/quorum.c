#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/health/broker_slowness.h"
#include "console/core/health/health.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/quorum/screens.h"

static void role_value(const struct row *row, struct cell *c)
{
    const struct model_voter *n = row->item;
    const struct model *m = row->owner;
    bool leader = n->node == m->quorum.leader;
    cell_text(c, leader ? "leader" : n->voter ? "voter" : "observer");
    c->style = leader ? STYLE_EMPHASIS : STYLE_NORMAL;
    if (model_find_broker(m, n->node) != NULL && !model_broker_responds(m, n->node)) {
        CELL_ADD(c, STYLE_CRITICAL, ", unreachable");
    }
}

static void show_as_age(const struct row *row, struct cell *c)
{
    const struct model *m = row->owner;
    int64_t age_ms = model_known(c->number) ? model_now_ms(m) - c->number : c->number;
    cell_number(c, age_ms);
    if (model_known(age_ms)) {
        text_age(age_ms, c->text);
        text_add(c->text, " ago");
    }
}

static const struct column columns[] = {
    {FIELD(voter, "node"), 5, 0, TEXT_RIGHT, 0},
    {"role", 8, 0, TEXT_LEFT, 0, .value = role_value},
    {FIELD(voter, "log_end_offset"), 9, 0, TEXT_RIGHT, 0},
    {FIELD(voter, "lag"), 6, 0, TEXT_RIGHT, 0},
    {FIELD(voter, "last_fetch_ms"), 10, 0, TEXT_RIGHT, 1, show_as_age},
    {FIELD(voter, "last_caught_up_ms"), 14, 0, TEXT_RIGHT, 2, show_as_age},
};

static void load(struct view *v)
{
    FOR_EACH(n, v->model->quorum.nodes, v->model->quorum.node_count) {
        if (model_reason_of_voter(v->scope.reason, v->model, n)) {
            table_add(&v->table, (struct row){{"", n->node}, n, v->model});
        }
    }
}

DEFINE_ROW_TEST(has_problem, struct model_voter, !model_known(it->lag) || it->lag > 0)

static void header_line(const struct view *v, struct view_head *h)
{
    const struct model_quorum *q = &v->model->quorum;
    int64_t read_ms = v->model->parts[MODEL_QUORUM].read_ms;
    bool lost = model_quorum_is_lost(v->model);
    bool none = q->leader == MODEL_NO_BROKER;
    bool stale = model_is_stale(v->model, read_ms);
    char *line = view_head_line(h, lost            ? STYLE_CRITICAL
                                   : none || stale ? STYLE_WARNING
                                                   : STYLE_NORMAL);
    const char *loss = broker_may_hide_controller(v->model) ? "no controller within reach"
                                                            : "no controller: quorum lost";
    const char *leader = TEXT_FORMAT("leader %s", TEXT_NUMBER(none ? MODEL_UNKNOWN : q->leader));
    text_add(line, "%s, epoch %s, high watermark %s", lost ? loss : leader,
             TEXT_NUMBER(q->leader_epoch), TEXT_COUNT(q->high_watermark));
    if (stale) {
        text_add(line, " (read %s ago)", TEXT_AGE(model_age_ms(v->model, read_ms)));
    }
}

static struct json_t *quorum_json(const struct view *v)
{
    return json_of_struct(&quorum_fields, v->model, v->model, &v->model->quorum);
}

const struct object_kind object_quorum_node = {.number = NUMBER_BROKER,
                                               .base = &object_with_events};

const struct view_ops view_quorum = {
    .name = "quorum",
    .position = 60,
    .is_kept = true,
    .rows = &object_quorum_node,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_QUORUM,
    .rows_from = MODEL_QUORUM,
    .load = load,
    .has_problem = has_problem,
    .head = header_line,
    LISTING(.json = quorum_json, .csv_fields = &voter_fields, .csv_lists = {"voters", "observers"}),
};
