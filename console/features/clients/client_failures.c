/* The failures view: what clients have failed to do in the last ten minutes, by broker. */
#include "console/core/app/output/listing.h"
#include "console/core/health/client_failures.h"
#include "console/core/health/health_conditions.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/clients/screens.h"

DEFINE_STYLE(style_state, struct model_client_failure,
             client_failure_reason(it) != MODEL_REASON_NONE ? STYLE_NOTICE : STYLE_DIM)
DEFINE_ROW_TEST(has_problem, struct model_client_failure,
                client_failure_reason(it) != MODEL_REASON_NONE)

static const struct column columns[] = {
    {FIELD(client_failure, "kind"), 14, 19, TEXT_LEFT, 3},
    {FIELD(client_failure, "client_id"), 9, 30, TEXT_LEFT, 0},
    {FIELD(client_failure, "user"), 9, 24, TEXT_LEFT, 0},
    {FIELD(client_failure, "host"), 9, 24, TEXT_LEFT, 2},
    {FIELD(client_failure, "object"), 9, 30, TEXT_LEFT, 0},
    {FIELD(client_failure, "error"), 17, 40, TEXT_LEFT, 0},
    {FIELD(client_failure, "broker"), 6, 0, TEXT_RIGHT, 4},
    {FIELD(client_failure, "count"), 7, 0, TEXT_RIGHT, 1},
    {FIELD(client_failure, "state"), 10, 0, TEXT_LEFT, 0, style_state},
    {FIELD(client_failure, "first_age"), 5, 0, TEXT_RIGHT, 5},
    {FIELD(client_failure, "last_age"), 5, 0, TEXT_RIGHT, 4},
};

static void load(struct view *v)
{
    FOR_EACH(b, v->model->brokers, v->model->broker_count) {
        const struct model_client_failure *all = broker_status_of(b)->client_failures;
        FOR_EACH(f, all, client_failures_of_broker(v->model, b)) {
            if (v->scope.reason == MODEL_REASON_NONE ||
                v->scope.reason == client_failure_reason(f)) {
                int64_t number = (int64_t)b->id * BROKER_MAX_CLIENT_FAILURES + (f - all);
                table_add(&v->table,
                          (struct row){{client_failure_kind_name(f->kind), number}, f, v->model});
            }
        }
    }
}

/* An empty table must not pass for a cluster in which no client fails. */
static void head(const struct view *v, struct view_head *h)
{
    if (ARRAY_ANY(b, v->model->brokers, v->model->broker_count,
                  !broker_status_of(b)->reports_client_failures)) {
        HEAD_LINE(h, STYLE_DIM,
                  "not all brokers report failures; that needs barnabasd and Describe on "
                  "the cluster");
    }
}

static void details(UNUSED const struct view *v, const struct row *row, struct view_head *h)
{
    if (row != NULL) {
        const struct model_client_failure *f = row->item;
        HEAD_LINE(h, STYLE_NORMAL, "%s%s", client_failure_kind_name(f->kind),
                  f->is_shared ? ", the latest of several different ones" : "");
        view_head_text(h, STYLE_NORMAL, f->detail);
        const char *advice = health_condition_of(client_failure_condition(f))->advice;
        view_head_text(h, STYLE_NORMAL, client_failure_remedy(f, advice));
    }
}

const struct view_ops view_client_failures = {
    .name = "failures",
    .position = 310,
    .tab = "clients",
    .fields = &client_failure_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_LOG_DIRS,
    .load = load,
    .has_problem = has_problem,
    .head = head,
    .details = details,
    .detail_rows = 5,
    LISTING(.needs = NEEDS_LIVE_BROKERS),
};
