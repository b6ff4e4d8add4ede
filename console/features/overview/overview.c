/* The overview's rows: the cause of each health problem, a hot partition and the cluster's totals.
 * The shell and exports print them as a table. The screen adds the flows of the busiest topics, and
 * draws the rows in panels. */
#include "console/features/overview/overview.h"

#include "common/base/uninitialized.h"
#include "console/base/advice.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/app/output/print_view_once.h"
#include "console/core/health/group_causes.h"
#include "console/core/health/health_conditions.h"
#include "console/core/health/voters.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/term/column.h"
#include "console/core/text/causes.h"
#include "console/core/text/summary_fields.h"
#include "console/features/overview/handover.h"
#include "console/features/overview/hot_partition.h"
#include "console/features/overview/overview_internal.h"
#include "console/features/overview/problem_notes.h"
#include "console/features/overview/screens.h"

DEFINE_ROW_TEST(has_problem, struct overview_line, it->cause.reason != MODEL_REASON_NONE)

static void severity_value(const struct row *row, struct cell *c)
{
    const struct overview_line *l = row->item;
    cell_text(c, !has_problem(row)             ? ""
                 : l->cause.cause_distance > 0 ? "harm"
                                               : model_severity_name(l->cause.severity));
    cell_sort_by(c, (int64_t)l->cause.severity);
}

DEFINE_CELL(what_value, struct overview_line, model_cause_text(&it->cause, c->text))

DEFINE_CELL(remedy_value, struct overview_line, cell_text(c, it->cause.remedy))

static const struct column columns[] = {
    {"severity", 8, 0, TEXT_LEFT, 0, .value = severity_value},
    {"description", 20, 0, TEXT_LEFT, 0, .value = what_value},
    {"since", 5, 0, TEXT_RIGHT, 0, .value = overview_since_value},
    {"what to do", 10, 0, TEXT_LEFT, 0, .value = remedy_value},
};

static void describe_quorum(const struct model *m, char out[TEXT_MAX])
{
    struct model_voters n = model_count_voters(m);
    if (model_quorum_is_lost(m)) {
        text_add(out, "no controller");
    } else if (m->quorum.leader == MODEL_NO_BROKER ||
               !model_freshness_of(m, 1u << MODEL_QUORUM).complete ||
               model_is_stale(m, m->parts[MODEL_QUORUM].read_ms)) {
        text_add(out, "controller unknown");
    } else {
        text_add(out, "controller %d (%d/%d voters)", (int)m->quorum.leader, n.active, n.all);
    }
}

static void add_totals(struct view *v, struct overview_line *lines)
{
    struct model_counts n = model_count(v->model);
    const struct {
        const char *noun;
        int64_t count;
        const char *opens;
    } totals[OVERVIEW_TOTALS] = {
        {"broker", model_known(n.brokers) ? v->model->broker_count : n.brokers, "brokers"},
        {"topic", n.topics, "topics"},
        {"partition", n.partitions, "partitions"},
        {"group", n.groups, "groups"},
        {"quorum", 0, "quorum"},
    };
    for (int i = 0; i < OVERVIEW_TOTALS; i++) {
        lines[i].opens = view_named(totals[i].opens);
        lines[i].is_total = true;
        if (lines[i].opens->rows_from == MODEL_QUORUM) {
            describe_quorum(v->model, lines[i].cause.what);
        } else {
            text_add(lines[i].cause.what, "%s %s%s", TEXT_COUNT(totals[i].count), totals[i].noun,
                     text_plural(totals[i].count));
        }
        table_add(&v->table, (struct row){{totals[i].noun, 0}, &lines[i], v->model});
    }
}

/* Returns the view of a problem's object, or else the one that lists the affected objects. */
static const struct view_ops *detail_view(const struct model_cause *c)
{
    const char *name = c->group != NULL          ? "group"
                       : c->topic != NULL        ? "partition"
                       : c->subject.name != NULL ? c->subject.view
                       : c->is_reported          ? NULL
                                                 : health_condition_of(c->reason)->view;
    return name != NULL ? view_named(name) : &view_overview;
}

static void add_hot_partition(struct view *v, struct overview_line *l)
{
    l->partition = hot_partition_find(v->model);
    if (l->partition != NULL) {
        l->opens = view_named("partition");
        l->label = "traffic";
        hot_partition_describe(v->model, l->partition, &l->cause);
        table_add(&v->table, (struct row){{"hot partition", 0}, l, v->model});
    }
}

/* A shell command prints the cluster's notes above the table. */
static void add_cluster_note(struct view *v, struct overview_line *l)
{
    const struct shared_entry *note = problem_notes_find_on_cluster(v->model);
    if (note != NULL && v->is_on_screen) {
        l->opens = view_named("notes");
        l->label = "note";
        l->cause.severity = MODEL_HEALTH_OK;
        text_add(l->cause.what, "%s", shared_writer_text(&note->author, TEXT_BUFFER));
        text_add(l->cause.symptoms, "%s", note->summary);
        l->cause.since_ms = note->author.time_ms;
        table_add(&v->table, (struct row){{"note", 0}, l, v->model});
    }
}

/* A cluster that is healthy now says nothing else of the night. */
static void add_handover(struct view *v, struct overview_line *l)
{
    bool is_healthy = model_evaluate_health(v->model) == MODEL_HEALTH_OK;
    if (handover_summarize(v->model, is_healthy, l->cause.what)[0] != '\0') {
        l->opens = &view_handover;
        l->label = "last 24h";
        table_add(&v->table, (struct row){{"hand-over", 0}, l, v->model});
    }
}

/* Returns the partition at whose next record the line's group is stuck, or NULL. */
static const struct model_offset *find_stuck_offset(const struct model *m,
                                                    const struct model_cause *c)
{
    const struct model_group *g = c->group == NULL ? NULL : model_find_group(m, c->group);
    const struct model_offset *o = g == NULL ? NULL : group_diagnosis_offset(g);
    return o != NULL && o->progress == MODEL_STALLED &&
                   (model_known(o->committed) || model_known(o->log_start_offset)) &&
                   c->cause_distance == 0
               ? o
               : NULL;
}

static struct overview_remedy choose_remedy(const struct model *m, const struct overview_line *l)
{
    /* The lines of causes are one array, so a harm finds the action of its incident. */
    const struct advice_action *action = &(l - l->cause.cause_distance)->cause.action;
    const struct model_offset *stuck = find_stuck_offset(m, &l->cause);
    struct overview_remedy remedy = {0};
    if (action->kind != ADVICE_NO_ACTION) {
        const char *verb = strchr(action->command, ' ') + 1;
        text_add(remedy.command, "%s", action->command);
        text_add(remedy.label, "%.*s", (int)strcspn(verb, " "), verb);
    } else if (stuck != NULL) {
        text_add(remedy.command, "topic consume --from %lld %s:%d",
                 (long long)MAX(stuck->committed, stuck->log_start_offset),
                 ADVICE_NAME(stuck->topic), (int)stuck->partition);
        text_add(remedy.label, "records");
    } else if (l->opens == &view_overview && l->cause.reason != MODEL_REASON_NONE) {
        text_add(remedy.command, "cluster describe --events");
        text_add(remedy.label, "events");
    }
    return remedy;
}

static void add_causes(struct view *v, const struct overview_line *lines, int count)
{
    FOR_EACH(l, lines, count) {
        table_add(&v->table, (struct row){{l->cause.what, OVERVIEW_CAUSE_ROW}, l, v->model});
    }
}

static void load(struct view *v)
{
    UNINITIALIZED struct model_cause causes[MODEL_MAX_CAUSES];
    struct overview *o = mem_zalloc(sizeof *o);
    v->extra = o;
    int count = model_causes(v->model, causes);
    o->lines = arena_array(&v->arena, (size_t)count + OVERVIEW_TOTALS, sizeof *o->lines);
    for (int i = 0; i < count; i++) {
        struct overview_line *l = &o->lines[o->cause_count++];
        l->cause = causes[i];
        l->topic = l->cause.topic;
        l->opens = detail_view(&l->cause);
        l->remedy = choose_remedy(v->model, l);
        l->note = problem_notes_find(v->model, &l->cause);
    }
    /* The cursor follows the order of the rows, and the hand-over is drawn above the notices. */
    int problems = 0;
    while (problems < count && causes[problems].severity != MODEL_HEALTH_OK) {
        problems++;
    }
    add_causes(v, o->lines, problems);
    if (v->is_on_screen) {
        add_handover(v, &o->handover_line);
    }
    add_causes(v, o->lines + problems, count - problems);
    add_hot_partition(v, &o->hot_line);
    add_cluster_note(v, &o->note_line);
    add_totals(v, o->lines + o->cause_count);
    if (v->is_on_screen) {
        overview_load_flows(v, o);
        overview_rank_objects(v, o);
    }
}

static bool open_row(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    const struct overview_line *l = row->item;
    bool unfiltered = health_condition_of(l->cause.reason)->unfiltered || l->cause.group != NULL ||
                      l->cause.subject.name != NULL || l->topic != NULL;
    to->ops = l->opens;
    to->group = l->cause.group;
    to->name = l->cause.subject.name;
    if (l->partition != NULL) {
        to->topic = l->partition->topic->name;
        to->partition = l->partition->partition;
    }
    if (l->topic != NULL) {
        to->topic = l->topic;
        to->partition = ANY_PARTITION;
    }
    to->reason = unfiltered ? MODEL_REASON_NONE : l->cause.reason;
    return l->opens != &view_overview;
}

const struct overview_remedy *overview_selected_remedy(const struct view *v)
{
    const struct row *row = v->ops == &view_overview ? object_selected(v, OBJECT_OF_ROW).row : NULL;
    const struct overview_line *l = row != NULL ? row->item : NULL;
    return l == NULL || l->is_total || l->flow != NULL ? NULL : &l->remedy;
}

/* A problem's text changes with its counts, so its kind and its object identify it. */
static struct row_id identify_problem(const struct model_cause *c)
{
    bool has_broker = c->object_count > 0 && c->objects->kind == CAUSE_BROKER;
    enum model_reason_id reason = c->is_restart_step ? MODEL_REASON_FENCED : c->reason;
    return (struct row_id){text_or(c->group, text_or(c->topic, text_or(c->subject.name, ""))),
                           (has_broker ? c->objects->number * MODEL_REASON_COUNT : 0) + reason};
}

static const struct model_cause *shown_cause(const struct table *t, size_t index)
{
    return &((const struct overview_line *)t->rows[t->shown[index]].item)->cause;
}

/* Moves the cursor to a problem that was not listed at the last call. Keys that act on the selected
 * row are then refused for a moment (table_cursor_has_jumped). */
static void select_new_problem(struct view *v)
{
    struct table *t = &v->table;
    struct marks *known = &overview_state(v)->known_problems;
    for (size_t i = 0; i < t->shown_count; i++) {
        const struct model_cause *c = shown_cause(t, i);
        struct row_id id = identify_problem(c);
        /* A notice must not take the cursor from a warning that the operator is reading. */
        if (overview_needs_action(c) && c->cause_distance == 0 &&
            c->severity >= shown_cause(t, t->selected)->severity &&
            !row_selection_has(known, id.name, id.number)) {
            if (i != t->selected) {
                table_jump(t, i);
            }
            break;
        }
    }
    const struct overview *o = v->extra;
    row_selection_clear(known);
    FOR_EACH(l, o->lines, o->cause_count) {
        struct row_id id = identify_problem(&l->cause);
        row_selection_set(known, id.name, id.number, true);
    }
}

static bool shrink_chart(UNUSED struct ui *ui, struct view *v, int key)
{
    bool shrinks =
        overview_state(v)->is_enlarged && key == KEY_CODE_ESCAPE && v->table.filter[0] == '\0';
    overview_state(v)->is_enlarged &= !shrinks;
    return shrinks;
}

static void header_line(const struct view *v, struct view_head *h)
{
    HEAD_LINE(h, STYLE_NORMAL, "health   %s", model_health_name(model_evaluate_health(v->model)));
}

static const struct model_offset *group_offset(const struct view *v, const struct row *row)
{
    const struct overview_line *l = row->item;
    int count;
    return l->cause.group == NULL
               ? NULL
               : model_worst_offset(model_find_group(v->model, l->cause.group), &count);
}

static void identify_row(struct object *o)
{
    const struct overview_line *l = o->row->item;
    o->name = text_or(l->topic, text_or(l->cause.group, l->cause.subject.name));
    o->kind = l->topic != NULL                ? &object_topic
              : l->cause.group != NULL        ? &object_group
              : l->cause.subject.name != NULL ? l->opens->object
                                              : NULL;
}

static void free_state(struct view *v)
{
    row_selection_clear(&overview_state(v)->known_problems);
}

static void print_overview(struct view *v, FILE *to)
{
    const char *id = v->model->cluster_id;
    fprintf(to, "cluster  %s\n", id == NULL ? glyph(GLYPH_MISSING) : TEXT_SAFE(id));
    print_view_table(v, to);
}

static struct json_t *cluster_json(const struct view *v)
{
    return json_of_struct(&cluster_fields, v->model, NULL, v->model);
}

const struct view_ops view_overview = {
    .name = "overview",
    .position = 10,
    .is_kept = true,
    .object = &object_cluster,
    .identify_row = identify_row,
    VIEW_COLUMNS(columns),
    .parts = MODEL_OVERVIEW_PARTS,
    .load = load,
    .group_offset = group_offset,
    .has_problem = has_problem,
    .open = open_row,
    .head = header_line,
    .handle_key = shrink_chart,
    .draw = overview_draw,
    .state_size = sizeof(struct overview_state),
    .destroy = free_state,
    .select_news = select_new_problem,
    LISTING(.needs = NEEDS_LIVE_BROKERS | NEEDS_PARTITIONS | NEEDS_GROUPS,
            .shows_group_status = true, .print = print_overview, .json = cluster_json,
            .csv_fields = &cluster_fields),
};
