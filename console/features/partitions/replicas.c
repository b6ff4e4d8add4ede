#include "console/features/partitions/replicas.h"

#include "console/core/prediction/leader_choice.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/totals.h"
#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/views/pane.h"
#include "console/core/views/short_names.h"
#include "console/core/views/view.h"

/* An in-sync follower with less time lag than this may only have a batch in flight. */
enum { IN_FLIGHT_MS = 2500 };

/* The owner of each row of the panel. */
struct subject {
    const struct model *m;
    const struct model_partition *p;
};

/* Returns the reason why the replica cannot serve, or NULL if there is none. */
static const char *failure_of(const struct model *m, const struct model_replica *r)
{
    const struct model_broker *b = model_find_broker(m, r->broker);
    if (b == NULL || !b->alive) {
        return b == NULL ? "down" : broker_state_label(b);
    }
    return b->unresponsive_since_ms != 0 ? "unresponsive" : r->offline ? "disk offline" : NULL;
}

bool replica_can_lead(const struct model *m, const struct model_partition *p,
                      const struct model_replica *r)
{
    return r->broker != p->leader && leader_choice_rank(m, p, r) < LEADER_UNRESPONSIVE;
}

int replica_picker_key(const struct model_partition *p, const struct model_replica *r)
{
    for (int i = 0; i < p->replica_count; i++) {
        if (p->replicas[i].broker > 9) {
            int letter = 'a' + (int)(r - p->replicas);
            return letter < 'j' ? letter : 0; /* The keys j and k move the cursor. */
        }
    }
    return '0' + r->broker;
}

/* The leader's and the follower's offsets are read at slightly different times. A lag within that
 * measurement error is only an upper bound. */
static bool is_upper_bound(struct model_lag lag)
{
    return lag.records > 0 && lag.records <= lag.noise;
}

static void add_lag(struct cell *c, struct model_lag lag)
{
    text_add(c->text, "%s%s", is_upper_bound(lag) ? "up to " : "", TEXT_NUMBER(lag.records));
}

/* The state of a follower, from best to worst. */
enum concern { CAUGHT_UP, LAG_UNKNOWN, BEHIND, SLOW, OUT_OF_SYNC, FAILED };

static enum concern concern_of(const struct model *m, const struct model_partition *p,
                               const struct model_replica *r)
{
    struct model_lag lag = model_lag_of(p, r);
    return failure_of(m, r) != NULL                  ? FAILED
           : !r->in_sync                             ? OUT_OF_SYNC
           : r->is_slow                              ? SLOW
           : !model_known(lag.records)               ? LAG_UNKNOWN
           : lag.records > 0 && !is_upper_bound(lag) ? BEHIND
                                                     : CAUGHT_UP;
}

void replicas_summarize_lag(const struct model *m, const struct model_partition *p, struct cell *c)
{
    const struct model_replica *worst = NULL;
    struct model_lag lag = {.records = MODEL_NONE};
    enum concern level = CAUGHT_UP;
    int64_t oldest_ms = 0;
    int troubled = 0;
    for (const struct model_replica *r = p->replicas; r < p->replicas + p->replica_count; r++) {
        if (r->broker == p->leader) {
            continue;
        }
        enum concern concern = concern_of(m, p, r);
        struct model_lag its = model_lag_of(p, r);
        troubled += concern >= OUT_OF_SYNC;
        oldest_ms = oldest_ms == 0 || its.taken_ms < oldest_ms ? its.taken_ms : oldest_ms;
        if (worst == NULL || concern > level || (concern == level && its.records > lag.records)) {
            worst = r;
            level = concern;
            lag = its;
        }
    }
    cell_sort_by(c, model_worst_lag(p));
    c->unit = UNIT_COUNT;
    c->is_lower_bound = totals_follower_lag(p, 1).is_lower_bound;
    c->style = level >= SLOW ? STYLE_WARNING : model_known(lag.records) ? STYLE_NORMAL : STYLE_DIM;
    if (troubled > 1) {
        text_add(c->text, "%d followers behind", troubled);
    } else if (level == FAILED || (level == OUT_OF_SYNC && !model_known(lag.records))) {
        text_add(c->text, "broker %d %s", (int)worst->broker,
                 level == FAILED ? failure_of(m, worst) : "not in sync");
        if (lag.records > 0 && !is_upper_bound(lag)) {
            c->brief_bytes = strlen(c->text);
            text_add(c->text, " (%s)", TEXT_COUNT(lag.records));
        }
    } else {
        add_lag(c, lag);
        if (level >= BEHIND) {
            text_add(c->text, " on broker %d", (int)worst->broker);
        }
        if (model_known(lag.records)) {
            view_add_age(c, model_sampled_ms(m, p, level == CAUGHT_UP ? oldest_ms : lag.taken_ms),
                         m);
        }
    }
}

static void key_value(const struct row *row, struct cell *c)
{
    const struct subject *of = row->owner;
    int key = replica_picker_key(of->p, row->item);
    if (key != 0 && replica_can_lead(of->m, of->p, row->item)) {
        CELL_ADD(c, STYLE_KEY, "[%c]", key);
    }
}

static void rack_value(const struct row *row, struct cell *c)
{
    const struct subject *of = row->owner;
    const struct model_broker *b = model_find_broker(of->m, (int32_t)row->id.number);
    cell_text(c, b == NULL ? NULL : b->rack);
}

static void role_value(const struct row *row, struct cell *c)
{
    const struct subject *of = row->owner;
    const struct model_replica *r = row->item;
    bool leads = r->broker == of->p->leader;
    text_add(c->text, "%s%s", leads ? "leader" : "follower",
             r->adding     ? ", joining"
             : r->removing ? ", leaving"
                           : "");
    c->style = leads ? STYLE_EMPHASIS : STYLE_NORMAL;
}

static void in_sync_value(const struct row *row, struct cell *c)
{
    const struct model_replica *r = row->item;
    cell_text(c, r->in_sync ? "yes" : r->eligible ? "no, eligible" : "no");
    c->style = r->in_sync ? STYLE_GOOD : STYLE_WARNING;
}

static bool is_current(const struct row *row)
{
    const struct subject *of = row->owner;
    const struct model_replica *r = row->item;
    return failure_of(of->m, r) == NULL &&
           !model_sample_is_stale(of->m, model_sampled_ms(of->m, of->p, r->sampled_ms));
}

static void end_value(const struct row *row, struct cell *c)
{
    const struct model_replica *r = row->item;
    text_add(c->text, "%s%s", r->end_is_lower_bound ? ">=" : "", TEXT_COUNT(r->end_offset));
    c->style = is_current(row) ? STYLE_NORMAL : STYLE_DIM;
}

static void lag_value(const struct row *row, struct cell *c)
{
    const struct subject *of = row->owner;
    if (row->id.number != of->p->leader) {
        add_lag(c, model_lag_of(of->p, row->item));
        c->numeric = true;
        c->style = is_current(row) ? STYLE_NORMAL : STYLE_DIM;
    }
}

static void behind_value(const struct row *row, struct cell *c)
{
    const struct subject *of = row->owner;
    if (row->id.number != of->p->leader) {
        cell_estimate(c, model_replica_progress_of(row->item)->lag_ms);
    }
}

static void trend_value(const struct row *row, struct cell *c)
{
    static const char *const trends[] = {[MODEL_STEADY] = "steady",
                                         [MODEL_GROWING] = "falling behind",
                                         [MODEL_SHRINKING] = "catching up"};
    const struct subject *of = row->owner;
    const struct model_replica *r = row->item;
    enum concern concern = concern_of(of->m, of->p, r);
    enum model_trend trend = model_replica_progress_of(r)->lag_trend;
    int64_t lag_ms = model_replica_progress_of(r)->lag_ms;
    if (concern == FAILED) {
        CELL_ADD(c, STYLE_CRITICAL, "broker %s", failure_of(of->m, r));
    } else if (r->sampled_ms != 0 && !is_current(row)) {
        CELL_ADD(c, STYLE_WARNING, "read %s ago",
                 TEXT_AGE(model_now_ms(of->m) - model_sampled_ms(of->m, of->p, r->sampled_ms)));
    } else if (!model_known(model_lag_of(of->p, r).records)) {
        cell_number(c, MODEL_UNKNOWN);
    } else if (concern == SLOW) {
        cell_styled(c, STYLE_WARNING, "slow");
    } else if (concern == BEHIND && model_known(lag_ms) && lag_ms < IN_FLIGHT_MS) {
        cell_text(c, "keeping up");
    } else if (r->broker != of->p->leader) {
        cell_text(c, concern == CAUGHT_UP ? "caught up" : trends[trend]);
        c->style = concern != CAUGHT_UP && trend == MODEL_GROWING ? STYLE_WARNING : STYLE_NORMAL;
    }
}

DEFINE_STYLE(dim_if_stale, void, is_current(row) ? c->style : STYLE_DIM)

static void leaders_value(const struct row *row, struct cell *c)
{
    const struct subject *of = row->owner;
    const struct model_broker *b = model_find_broker(of->m, (int32_t)row->id.number);
    cell_number(c, b == NULL ? MODEL_UNKNOWN : b->leaders);
}

/* The first column appears only in the leader picker. */
static const struct column columns[] = {
    {"key", 3, 0, TEXT_LEFT, 0, .value = key_value},
    {FIELD(replica, "broker"), 6, 0, TEXT_RIGHT, 0},
    {"rack", 4, 16, TEXT_LEFT, 8, .value = rack_value},
    {"role", 8, 0, TEXT_LEFT, 0, .value = role_value},
    {"in sync", 7, 0, TEXT_LEFT, 0, .value = in_sync_value},
    {"end offset", 10, 0, TEXT_RIGHT, 5, .value = end_value},
    {"lag", 9, 0, TEXT_RIGHT, 0, .value = lag_value},
    {"time lag", 8, 0, TEXT_RIGHT, 7, .value = behind_value},
    {"trend", 14, 0, TEXT_LEFT, 0, .value = trend_value},
    {FIELD(replica, "size_bytes"), 9, 0, TEXT_RIGHT, 6, dim_if_stale},
    {"leaders on broker", 7, 0, TEXT_RIGHT, 9, .value = leaders_value},
};

void replicas_draw(const struct model *m, const struct model_partition *p, int32_t picked,
                   struct screen *s, struct area area, bool boxed)
{
    struct subject of = {m, p};
    struct table t;
    bool picking = picked != MODEL_NO_BROKER;
    char *title = TEXT_FORMAT("%s %s-%d", picking ? "Choose the new leader of" : "Replicas of",
                              p->topic->name, (int)p->partition);
    char *note = TEXT_FORMAT("%d of %d in sync, min ISR %s", model_in_sync_count(p),
                             p->replica_count, TEXT_NUMBER(p->topic->min_insync));
    table_init(&t, columns + !picking, (int)(sizeof columns / sizeof *columns) - !picking);
    for (int i = 0; i < p->replica_count; i++) {
        table_add(&t, (struct row){{"", p->replicas[i].broker}, &p->replicas[i], &of});
    }
    table_end(&t);
    const struct model_replica *cursor = model_find_replica(p, picked);
    t.selected = cursor == NULL ? 0 : (size_t)(cursor - p->replicas);
    t.stale = m->unreachable_ms != 0 || model_quorum_is_lost(m);
    struct panel_frame frame = {
        title, note, t.stale ? STYLE_DIM : view_fault_style(model_partition_fault(p)), boxed};
    table_draw_in(&t, s, short_names_draw_panel(m, s, area, frame),
                  TABLE_PLAIN_TITLES | (cursor == NULL ? 0 : TABLE_CURSOR));
    table_free(&t);
}

int replicas_draw_pane(const struct view *v, const struct model_partition *p, int32_t picked,
                       struct screen *s, struct area body)
{
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int wanted = MIN(MAX(p->replica_count, 3) + 2 + boxed, body.rows);
    if (picked == MODEL_NO_BROKER && body.rows - wanted < PANE_MIN_TABLE_ROWS) {
        return 0;
    }
    int rows = MAX(wanted, body.rows - (int)v->table.row_count - 2);
    replicas_draw(v->model, p, picked, s, pane_fitted_rows(body, rows, wanted), boxed);
    return rows;
}

int replicas_pane(const struct view *v, const struct row *row, struct screen *s, struct area body)
{
    return row != NULL ? replicas_draw_pane(v, row->item, MODEL_NO_BROKER, s, body) : 0;
}
