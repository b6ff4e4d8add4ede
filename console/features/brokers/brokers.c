#include "console/core/app/output/listing.h"
#include "console/core/health/health.h"
#include "console/core/prediction/outage.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/planned_outages.h"
#include "console/core/term/column.h"
#include "console/core/text/summary_fields.h"
#include "console/core/views/object_summary.h"
#include "console/core/views/view.h"
#include "console/features/brokers/screens.h"

static void address_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    cell_text(c, NULL);
    if (b->host != NULL) {
        snprintf(c->text, sizeof c->text, "%.255s:%d", b->host, (int)b->port);
    }
}

/* Returns NULL if the broker has no mark. */
static const char *mark_label(const struct model *m, int32_t id)
{
    const struct planned_outage *outage = planned_outage_find(m, id);
    if (outage != NULL) {
        return planned_outage_is_abandoned(outage) ? "abandoned"
               : outage->is_retirement             ? "retiring"
                                                   : "restarting";
    }
    return model_is_in_maintenance(m, id)                       ? "maintenance"
           : model_is_evacuated(m, id)                          ? "evacuated"
           : model_evacuation_of(m, id) == EVACUATION_RETURNING ? "returning"
                                                                : NULL;
}

static const char *disk_label(const struct model_broker *b)
{
    return broker_hung_dir(b) != NULL   ? "disk hung"
           : broker_full_dir(b) != NULL ? "disk full"
                                        : NULL;
}

static void state_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct model *m = row->owner;
    /* If no broker responds, a last known state of "up" cannot be trusted. */
    const char *state = b->alive && m->unreachable_ms != 0 ? "no answer" : broker_state_label(b);
    const char *mark = mark_label(m, b->id);
    bool is_marked = mark != NULL;
    const char *disk_fault = disk_label(b);
    bool is_blocked = str_equal(state, "up") && disk_fault != NULL;
    state = is_blocked ? disk_fault : state;
    if (is_marked) {
        cell_text(c, str_equal(state, "up") ? mark : TEXT_FORMAT("%s, %s", state, mark));
    } else {
        /* Where an evacuation leaves no mark, the lack of leaders is its only sign. */
        const char *idle = model_stores_intents(m) ? "idle" : "evacuated";
        cell_text(c, !b->idle || is_blocked ? state : b->replicas > 0 ? idle : "empty");
    }
    bool is_slow = broker_is_slow(b, SLOW_RESPONSES) || broker_is_slow(b, SLOW_FOLLOWER) ||
                   broker_status_of(b)->restart_step == BROKER_STEP_CATCHING_UP;
    c->style = is_blocked ? STYLE_CRITICAL
               : b->idle || (model_broker_responds(m, b->id) && (is_marked || is_slow))
                   ? STYLE_WARNING
               : model_broker_responds(m, b->id) ? STYLE_GOOD
                                                 : STYLE_CRITICAL;
}

DEFINE_STYLE(style_rack, struct model_broker, it->rack == NULL ? STYLE_DIM : STYLE_NORMAL)

/* Shows how far the broker's leader count is from an even share, such as "+50%". */
static void skew_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct model *m = row->owner;
    int64_t leaders = 0;
    int64_t up = 0;
    for (int i = 0; i < m->broker_count; i++) {
        leaders += m->brokers[i].leaders;
        up += m->brokers[i].alive;
    }
    if (!b->alive || leaders == 0) {
        cell_number(c, MODEL_NONE);
        return;
    }
    int64_t percent = (b->leaders * up * 100 + leaders / 2) / leaders - 100;
    cell_number(c, percent);
    snprintf(c->text, sizeof c->text, "%+d%%", (int)percent);
}

/* Shows the disk usage of each log directory, such as "45%, 93%". */
static void dirs_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    for (int i = 0; i < b->dir_count; i++) {
        const struct model_dir *d = &b->dirs[i];
        int64_t used = model_dir_used_percent(d);
        text_add(c->text, "%s%s%s", i == 0 ? "" : ", ",
                 d->error != NULL ? "failed" : TEXT_NUMBER(used),
                 d->error == NULL && model_known(used) ? "%" : "");
        c->number = MAX(used, c->number);
        if (d->error != NULL || model_reason_of_dir(MODEL_REASON_DIR_FULL, d)) {
            c->style = STYLE_WARNING;
        }
    }
    c->numeric = true;
    if (b->dir_count == 0) {
        cell_number(c, MODEL_UNKNOWN);
    }
}

DEFINE_CELL(add_age, struct model_broker, view_add_age(c, it->dirs_read_ms, row->owner))

/* Shows whether the broker can restart without making partitions or the quorum unavailable. */
static void restart_value(const struct row *row, struct cell *c)
{
    const struct model_broker *b = row->item;
    const struct model *m = row->owner;
    cell_sort_by(c, b->stop.loses_quorum
                        ? INT64_MAX
                        : (b->stop.offline + b->stop.unclean) * 1000000 + b->stop.unwritable);
    c->style = STYLE_WARNING;
    if (!b->alive) {
        cell_styled(c, STYLE_DIM, text_is_utf8() ? "\u2014" : "-");
    } else if (m->unreachable_ms != 0) {
        cell_text(c, NULL);
    } else if (b->unresponsive_since_ms != 0) {
        text_add(c->text, "no reply for %s", TEXT_AGE(model_now_ms(m) - b->unresponsive_since_ms));
    } else {
        struct outage_verdict restart = outage_judge_broker(m, b);
        cell_text(c, restart.brief);
        c->style = restart.safety == OUTAGE_UNSAFE ? STYLE_CRITICAL
                   : restart.safety == OUTAGE_SAFE && !model_is_stale(m, restart.read_ms)
                       ? STYLE_NORMAL
                       : STYLE_WARNING;
    }
}

DEFINE_STYLE(style_response, void, broker_is_slow(it, SLOW_RESPONSES) ? STYLE_WARNING : c->style)

DEFINE_CELL(trend_value, struct model_broker, cell_sparkline(c, &it->recent_rates, 0))

enum { RESPONSE_RANK = 4 };
static const struct column columns[] = {
    {FIELD(broker, "broker"), 6, 0, TEXT_RIGHT, 0},
    {"address", 14, 0, TEXT_LEFT, 8, .value = address_value},
    {FIELD(broker, "state"), 9, 0, TEXT_LEFT, 0, state_value},
    {FIELD(broker, "rack"), 4, 16, TEXT_NAME, 1, style_rack},
    {FIELD(broker, "leaders"), 7, 0, TEXT_RIGHT, 0},
    {"skew", 5, 0, TEXT_RIGHT, 9, .value = skew_value},
    {FIELD(broker, "replicas"), 8, 0, TEXT_RIGHT, 1},
    {FIELD(broker, "out_of_sync"), 11, 0, TEXT_RIGHT, 1, view_warn_if_positive},
    {"restart?", 16, 0, TEXT_LEFT, 0, .value = restart_value},
    {FIELD(broker, "bytes_in_per_second"), 8, 0, TEXT_RIGHT, 5},
    TREND_COLUMN(5, trend_value),
    {FIELD(broker, "bytes_out_per_second"), 9, 0, TEXT_RIGHT, 5, .use = COLUMN_BARNABAS},
    {FIELD(broker, "response_us"), 8, 0, TEXT_RIGHT, RESPONSE_RANK, style_response},
    {FIELD(broker, "size_bytes"), 9, 0, TEXT_RIGHT, 9},
    {FIELD(broker, "disk_usable_bytes"), 9, 0, TEXT_RIGHT, 7, add_age},
    {"disks used", 10, 40, TEXT_LEFT, 5, .value = dirs_value},
    {FIELD(broker, "version"), 7, 24, TEXT_LEFT, 7, .use = COLUMN_BARNABAS},
    {FIELD(broker, "uptime_ms"), 6, 0, TEXT_RIGHT, 7, .use = COLUMN_BARNABAS},
    {FIELD(broker, "restart_count"), 7, 0, TEXT_RIGHT, 6, view_warn_if_positive,
     .use = COLUMN_BARNABAS},
};

static void load(struct view *v)
{
    struct column *response = v->table.columns;
    while (response->value != style_response) {
        response++;
    }
    response->rank = RESPONSE_RANK;
    FOR_EACH(b, v->model->brokers, v->model->broker_count) {
        if (b->alive && broker_is_slow(b, SLOW_RESPONSES)) {
            response->rank = 0; /* It explains the state "slow". */
        }
        if (model_reason_of_broker(v->scope.reason, b)) {
            table_add(&v->table, (struct row){{"", b->id}, b, v->model});
        }
    }
}

DEFINE_ROW_TEST(has_problem, struct model_broker,
                !model_broker_responds(row->owner, it->id) ||
                    broker_status_of(it)->restart_count > 0)

/* Brokers are easier to find by id, so a problem comes first only if it could be out of view. */
static struct row_rank rank_row(const struct row *row)
{
    enum { FIRST_PAGE_ROWS = 10 };
    const struct model *m = row->owner;
    const struct model_broker *b = row->item;
    bool is_impaired = broker_is_slow(b, SLOW_RESPONSES) || broker_is_slow(b, SLOW_FOLLOWER) ||
                       b->out_of_sync > 0 || ARRAY_ANY(d, b->dirs, b->dir_count, d->error != NULL);
    int severity = model_broker_responds(m, b->id) ? is_impaired : 2;
    return (struct row_rank){m->broker_count > FIRST_PAGE_ROWS ? severity : 0, MODEL_NONE};
}

static bool open_page(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    const struct model_broker *b = row->item;
    /* Of a broker that is down, the replicas matter. */
    *to = (struct view_target){view_named("partitions"), .broker = b->id,
                               .is_leader_only = b->leaders > 0};
    return true;
}

const struct view_ops view_brokers = {
    .name = "brokers",
    .position = 20,
    .is_kept = true,
    .rows = &object_broker,
    .pane = broker_detail_pane,
    .fields = &broker_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_LOG_DIRS | 1u << MODEL_QUORUM,
    .load = load,
    .has_problem = has_problem,
    .rank = rank_row,
    .cause_kind = CAUSE_BROKER,
    .open = open_page,
    LISTING(.needs = NEEDS_LIVE_BROKERS, .polls_restart_safety = true),
};

void brokers_summarize(const struct view *v, struct object_summary *out)
{
    static const struct summary_fact facts[] = {
        {"", "out_of_sync", " out of sync"},  {"", "bytes_in_per_second", " in"},
        {"", "bytes_out_per_second", " out"}, {"", "disk_usable_bytes", " free"},
        {"uptime ", "uptime_ms", ""},         {0}};
    const struct model_broker *b = model_find_broker(v->model, v->scope.broker);
    text_add(out->name, "Broker %d", (int)v->scope.broker);
    if (b == NULL) { /* A controller has events too. */
        return;
    }
    if (b->host != NULL) {
        text_add(out->name, " at %s:%d", b->host, (int)b->port);
    }
    text_add(out->facts, "leads %s of its %s partition%s", TEXT_COUNT(b->leaders),
             TEXT_COUNT(b->replicas), text_plural(b->replicas));
    cell_sparkline(&out->trend, &b->recent_rates, 0);
    out->trend_label = "writes";
    object_summary_add_row(&view_brokers, v->model, &(struct row){.item = b, .owner = v->model},
                           facts, out);
}
