/* The overview screen: each health problem with its duration and remedy, followed by cluster
 * totals.
 *
 * Pressing Enter on a problem lists the affected partitions, brokers or groups. */
#include <stdio.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/ui/views/view.h"

struct line {
    /* The health problem shown on this line. Summary lines, such as the number of topics, reuse
     * this struct for their label and count. */
    struct model_reason reason;
    char note[160];
    bool spark; /* True if `note` holds a sparkline chart rather than text. */
    enum view_id opens;
};

enum { SUMMARY_ROWS = 6, SPARK_CELLS = 40 };

static bool is_reason(const struct line *l)
{
    return l->reason.id != MODEL_REASON_NONE;
}

static void severity_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    if (is_reason(l)) {
        cell_text(c, model_severity_name(l->reason.severity));
        c->style = l->reason.severity == MODEL_HEALTH_OK ? STYLE_NORMAL
                                                         : view_severity_style(l->reason.severity);
    }
    c->number = (int64_t)l->reason.severity;
    c->numeric = true;
}

/* Highlights the "cluster unreachable" line, so that it stands out while the rest of the table is
 * dimmed as stale. */
static enum style text_style(const struct line *l)
{
    return l->reason.id == MODEL_REASON_UNREACHABLE ? STYLE_CRITICAL : STYLE_NORMAL;
}

static void what_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->reason.named[0] != '\0' ? l->reason.named : l->reason.what);
    c->style = text_style(l);
}

static void count_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    if (!is_reason(l) || l->reason.count > 0) {
        cell_number(c, l->reason.count);
    }
}

/* Shows how long a problem has lasted. A ">" prefix, as in ">3m", means that the problem already
 * existed when the console started. */
static void since_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    const struct model *m = row->owner;
    char age[TEXT_MAX];
    int64_t age_ms = model_now_ms(m) - l->reason.since_ms;
    bool before = l->reason.since_ms == m->first_ms && l->reason.id != MODEL_REASON_UNREACHABLE;
    c->number = l->reason.since_ms == 0 ? 0 : age_ms;
    c->numeric = true;
    if (l->reason.since_ms != 0 && model_now_ms(m) > m->first_ms) {
        text_add(c->text, "%s%s", before ? ">" : "", text_age(age_ms, age));
    }
}

static void cause_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, l->reason.cause == NULL ? "" : l->reason.cause);
    c->style = text_style(l);
}

static void advice_value(const struct row *row, struct cell *c)
{
    const struct line *l = row->item;
    cell_text(c, is_reason(l) ? l->reason.advice : l->note);
    c->truncate_start = l->spark;
    c->style = text_style(l);
}

static const struct column columns[] = {
    {"severity", 8, 0, TEXT_LEFT, 5, severity_value},
    {"what", 20, 24, TEXT_LEFT, 0, what_value},
    {"count", 5, 0, TEXT_RIGHT, 0, count_value},
    {"since", 5, 0, TEXT_RIGHT, 6, since_value},
    {"probable cause", 14, 0, TEXT_LEFT, 7, cause_value},
    {"what to do", 12, 28, TEXT_LEFT, 1, advice_value},
};

static void quorum_line(const struct model *m, struct line *l)
{
    const struct model_quorum *q = &m->quorum;
    int64_t behind = 0;
    if (m->parts[MODEL_QUORUM].read_ms == 0) {
        l->reason.count =
            m->parts[MODEL_QUORUM].state == MODEL_UNAUTHORIZED ? MODEL_DENIED : MODEL_UNKNOWN;
        return;
    }
    l->reason.count = q->node_count;
    for (int i = 0; i < q->node_count; i++) {
        behind = q->nodes[i].lag > behind ? q->nodes[i].lag : behind;
    }
    if (q->leader != MODEL_NO_BROKER) {
        const struct model_voters n = model_count_voters(m);
        char voters_up[40] = "";
        if (n.active < n.all) {
            snprintf(voters_up, sizeof voters_up, "%d of %d up, ", n.active, n.all);
        }
        snprintf(l->note, sizeof l->note, "leader %d, %slag %lld", (int)q->leader, voters_up,
                 (long long)behind);
    }
}

/* Writes the name and lag of the consumer group with the largest total lag to l->note. */
static void group_line(const struct model *m, struct line *l)
{
    int64_t worst = -1;
    for (int i = 0; i < m->group_count; i++) {
        int64_t lag = model_group_lag(&m->groups[i]);
        if (lag > worst) {
            worst = lag;
            snprintf(l->note, sizeof l->note, "max lag %lld: %.100s", (long long)lag,
                     m->groups[i].group);
        }
    }
}

static void rate_line(const struct model *m, struct line *l)
{
    char spark[TEXT_MAX];
    l->reason.count = model_known(m->rate_milli) ? m->rate_milli / 1000 : m->rate_milli;
    snprintf(l->note, sizeof l->note, "%s",
             text_sparkline(m->spark, m->spark_count, SPARK_CELLS, spark));
    l->spark = true;
}

static void add_summary_rows(const struct model *m, struct line *lines)
{
    struct model_counts n = model_count(m);
    const struct {
        const char *what;
        int64_t count;
        enum view_id opens;
    } summary[SUMMARY_ROWS] = {
        {"brokers", n.brokers, VIEW_BROKERS},
        {"topics", n.topics, VIEW_TOPICS},
        {"partitions", n.partitions, VIEW_PARTITIONS},
        {"records/s", 0, VIEW_TOPICS},
        {"groups", n.groups, VIEW_GROUPS},
        {"quorum nodes", 0, VIEW_QUORUM},
    };
    for (int i = 0; i < SUMMARY_ROWS; i++) {
        lines[i].reason.what = summary[i].what;
        lines[i].reason.count = summary[i].count;
        lines[i].opens = summary[i].opens;
    }
    rate_line(m, &lines[3]);
    group_line(m, &lines[4]);
    quorum_line(m, &lines[5]);
}

/* Returns the view that lists the objects affected by a health problem. */
static enum view_id detail_view(enum model_reason_id id)
{
    switch (id) {
    case MODEL_REASON_NONE:
    case MODEL_REASON_UNREACHABLE:
    case MODEL_REASON_UNREAD:
    case MODEL_REASON_COUNT:
        return VIEW_OVERVIEW;
    case MODEL_REASON_OFFLINE:
    case MODEL_REASON_UNDER_MIN_ISR:
    case MODEL_REASON_AT_MIN_ISR:
    case MODEL_REASON_OUT_OF_SYNC:
    case MODEL_REASON_NOT_PREFERRED:
        return VIEW_PARTITIONS;
    case MODEL_REASON_NO_QUORUM:
    case MODEL_REASON_VOTER_UNRESPONSIVE:
    case MODEL_REASON_VOTER_BEHIND:
        return VIEW_QUORUM;
    case MODEL_REASON_DIR_FAILED:
    case MODEL_REASON_DIR_FULL:
        return VIEW_LOG_DIRS;
    case MODEL_REASON_MISSING:
    case MODEL_REASON_FENCED:
    case MODEL_REASON_IDLE:
    case MODEL_REASON_UNRESPONSIVE:
        return VIEW_BROKERS;
    case MODEL_REASON_GROUP_BEHIND:
        return VIEW_GROUPS;
    case MODEL_REASON_THROTTLED:
        return VIEW_TOPICS;
    case MODEL_REASON_REASSIGNING:
        return VIEW_REASSIGNMENTS;
    }
    UNREACHABLE("unknown type of health problem");
}

static void load(struct view *v)
{
    struct model_reason reasons[MODEL_MAX_REASONS];
    int count = model_reasons(v->model, reasons);
    struct line *lines = mem_array((size_t)count + SUMMARY_ROWS, sizeof *lines);
    v->extra = lines;
    for (int i = 0; i < count; i++) {
        lines[i].reason = reasons[i];
        lines[i].opens = detail_view(reasons[i].id);
    }
    add_summary_rows(v->model, lines + count);
    for (int i = 0; i < count + SUMMARY_ROWS; i++) {
        table_add(&v->table,
                  (struct row){{lines[i].reason.what, is_reason(&lines[i])}, &lines[i], v->model});
    }
}

static bool has_problem(const struct row *row)
{
    return is_reason(row->item);
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    (void)v;
    const struct line *l = row->item;
    to->id = l->opens;
    to->reason = l->reason.id == MODEL_REASON_NO_QUORUM ? MODEL_REASON_NONE : l->reason.id;
    return l->opens != VIEW_OVERVIEW;
}

static bool header_line(const struct view *v, int index, struct cell *line)
{
    const struct row *row = table_selected(&v->table);
    if (index == 0) {
        enum model_health health = model_evaluate_health(v->model);
        text_add(line->text, "health   %s", model_health_name(health));
        line->style = health == MODEL_HEALTH_UNKNOWN ? STYLE_CRITICAL : view_severity_style(health);
        return true;
    }
    /* The second header line shows the cause of the selected problem, because a narrow window hides
     * the cause column. The line is kept even when empty, so that the table does not jump. */
    if (index == 1) {
        const struct line *l = row == NULL ? NULL : row->item;
        if (l != NULL && is_reason(l) && l->reason.cause[0] != '\0') {
            text_add(line->text, "%-8s %s", model_severity_name(l->reason.severity),
                     l->reason.cause);
        } else if (l != NULL && l->reason.id == MODEL_REASON_UNREAD) {
            /* Repeat the fetch error above the table, because its table column may truncate it. */
            char safe[TEXT_MAX];
            text_add(line->text, "%-8s %s", "unknown", text_sanitize(l->reason.what, safe));
        } else {
            text_add(line->text, " ");
        }
        return true;
    }
    return false;
}

const struct view_ops view_overview = {
    .name = "overview",
    .columns = columns,
    .column_count = sizeof columns / sizeof *columns,
    .parts = 1u << MODEL_CLUSTER | 1u << MODEL_CONFIGS | 1u << MODEL_GROUPS | 1u << MODEL_QUORUM |
             1u << MODEL_OFFSETS | 1u << MODEL_MEMBERS | 1u << MODEL_LOG_DIRS,
    .elects = VIEW_ELECTS_ALL,
    .load = load,
    .has_problem = has_problem,
    .open = open_row,
    .head = header_line,
};
