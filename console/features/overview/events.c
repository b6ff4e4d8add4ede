/* The events view lists the incidents in the nodes' histories and the changes that only the console
 * has seen, with the groups' stalls and the notes and mutes, newest first. The incident view has
 * the full text of one incident's events. */

#include "console/base/time_format.h"
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/term/column.h"
#include "console/core/text/timeline_text.h"
#include "console/core/ui/commands.h"
#include "console/core/views/view.h"
#include "console/features/overview/commands.h"
#include "console/features/overview/handover.h"
#include "console/features/overview/screens.h"

static void time_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    cell_text(c, time_format_near(e->at_ms, model_now_ms(row->owner), TEXT_BUFFER));
    cell_sort_by(c, e->at_ms);
    c->unit = UNIT_TIME;
}

static enum style style_of(const struct model_event *e)
{
    /* A group's problem has the colour that it has in the other views. */
    return e->severity == MODEL_HEALTH_OK     ? STYLE_NORMAL
           : starts_with(e->object, "group ") ? STYLE_NOTICE
                                              : view_severity_style(e->severity);
}

static void event_value(const struct row *row, struct cell *c)
{
    const struct model_event *e = row->item;
    c->style = style_of(e);
    text_format(c->text, "%s%s", e->incident != NULL ? "  " : "", e->what);
}

static const struct column columns[] = {
    {"time", 8, 0, TEXT_LEFT, 0, .value = time_value},
    {FIELD(event, "age_ms"), 4, 0, TEXT_RIGHT, 4},
    {FIELD(event, "object"), 12, 28, TEXT_NAME, 0},
    {FIELD(event, "description"), 10, 0, TEXT_LEFT, 0, event_value},
};

static bool is_of_topic(const struct model_event *e, const char *topic, int32_t wanted)
{
    char name[TEXT_MAX];
    int32_t partition;
    if (e->id == 0 || e->object_type == HISTORY_OBJECT_TOPIC) {
        bool is_partition = e->partition >= 0 &&
                            text_parse_partition(e->object, name, sizeof name, &partition) &&
                            str_equal(name, topic);
        return is_partition ? wanted == ANY_PARTITION || wanted == partition
                            : str_equal(e->object, topic);
    }
    return str_equal(e->selected_by, topic);
}

/* A consumer that has a line at 09:20 gets none for its read at 10:10, so that line is part of the
 * answer to "since 10:00". */
static bool is_in_time(const struct view_target *s, const struct model_event *e)
{
    bool is_access = timeline_is_access(e);
    int64_t first_ms = e->at_ms - (is_access && e->count > 1 ? e->node_ms % HISTORY_DAY_MS : 0);
    int64_t last_ms = e->at_ms + (is_access ? HISTORY_ACCESS_PERIOD_MS : 0);
    return last_ms >= s->events.from_ms && (s->events.to_ms == 0 || first_ms <= s->events.to_ms);
}

static bool is_selected(const struct view_target *s, const struct model_event *e)
{
    if (!is_in_time(s, e)) {
        return false;
    }
    if (s->events.user != NULL) {
        return str_equal(e->selected_by, timeline_format_selection(s->events.user, s->topic,
                                                                   s->group, TEXT_BUFFER)) &&
               (s->broker == MODEL_NO_BROKER || e->reporter == s->broker);
    }
    if (timeline_is_access(e)) {
        return false;
    }
    if (s->group != NULL) {
        const char *object = TEXT_FORMAT("group %s", s->group);
        return str_equal(e->object, object) || str_equal(e->selected_by, object);
    }
    if (s->broker != MODEL_NO_BROKER) {
        return e->id != 0 ? e->node == s->broker
                          : str_equal(e->object, TEXT_FORMAT("broker %d", (int)s->broker));
    }
    return s->topic == NULL || is_of_topic(e, s->topic, s->partition);
}

static void add_incident(struct view *v, const struct model_event *incident)
{
    enum event_rows rows = v->scope.events.rows;
    bool needs_summary = rows != EVENT_ROWS_EVENTS;
    bool lists_events =
        rows == EVENT_ROWS_EVENTS || (rows == EVENT_ROWS_BOTH && incident->next->next != NULL);
    for (const struct model_event *e = incident->next; e != NULL && (needs_summary || lists_events);
         e = e->next) {
        if (!is_selected(&v->scope, e)) {
            continue;
        }
        if (needs_summary) {
            table_add(&v->table, (struct row){{"", incident->id}, incident, v->model});
            needs_summary = false;
        }
        if (lists_events) {
            table_add(&v->table, (struct row){{e->object, e->id}, e, v->model});
        }
    }
}

static bool is_limited(const struct view_target *s)
{
    return s->topic != NULL || s->group != NULL || s->broker != MODEL_NO_BROKER ||
           s->events.from_ms != 0 || s->events.to_ms != 0 || s->events.user != NULL;
}

/* The first row leads to the hand-over if colleagues have been at work. */
static const char handover_object[] = "hand-over";

static void add_handover_row(struct view *v)
{
    const char *summary = handover_summarize(v->model, false, TEXT_BUFFER);
    if (summary[0] != '\0') {
        struct model_event e = {.at_ms = model_now_ms(v->model),
                                .object = handover_object,
                                .what = arena_printf(&v->arena, "last 24 h: %s", summary),
                                .source = "press Enter for the list"};
        table_add(&v->table,
                  (struct row){{e.object, 0}, arena_dup(&v->arena, &e, sizeof e), v->model});
    }
}

/* Adds those of `rest` that are not older than `from_ms`, and removes them from it. */
static void add_unrecorded(struct view *v, struct handover *rest, int64_t from_ms)
{
    for (; rest->count > 0 && rest->items->event.at_ms >= from_ms; rest->items++, rest->count--) {
        const struct handover_event *e = rest->items;
        /* `cluster bundle` stores this view's JSON for strangers, who must not read the notes. */
        bool is_private = e->type != HANDOVER_STALL && v->scope.events.rows == EVENT_ROWS_EVENTS;
        if (!is_private && is_selected(&v->scope, &e->event)) {
            table_add(&v->table, (struct row){{e->name, -e->event.at_ms}, &e->event, v->model});
        }
    }
}

static void load(struct view *v)
{
    struct timeline_cursor cursor = {0};
    struct handover unrecorded = handover_list_unrecorded(v->model, &v->arena);
    int64_t sequence = 0;
    if (v->is_on_screen && !is_limited(&v->scope)) {
        add_handover_row(v);
    }
    for (const struct model_event *e; (e = timeline_next(v->model, &cursor)) != NULL;) {
        add_unrecorded(v, &unrecorded, e->at_ms);
        if (e->next != NULL) {
            add_incident(v, e);
        } else if (is_selected(&v->scope, e)) {
            /* A sequence number keeps row ids unique among events with the same timestamp. */
            sequence = e > v->model->events && e[-1].at_ms == e->at_ms ? sequence + 1 : 0;
            table_add(&v->table,
                      (struct row){{e->object, e->at_ms * 1000 + sequence}, e, v->model});
        }
    }
    add_unrecorded(v, &unrecorded, INT64_MIN);
}

DEFINE_ROW_TEST(has_problem, struct model_event, it->severity != MODEL_HEALTH_OK)

static void add_head(const struct view *v, struct view_head *h)
{
    const struct model *m = v->model;
    const struct view_target *s = &v->scope;
    char text[TEXT_MAX];
    /* A shell command reports these as the gaps of its listing. */
    if (s->events.rows == EVENT_ROWS_INCIDENTS) {
        for (enum history_state state = HISTORY_UNREAD; state <= HISTORY_NOT_OFFERED; state++) {
            view_head_text(h, state == HISTORY_NOT_OFFERED ? STYLE_DIM : STYLE_WARNING,
                           timeline_describe_sources(m, state, text));
        }
        if (s->events.user == NULL) {
            view_head_text(h, STYLE_DIM, timeline_describe_start(m, s->events.from_ms, text));
        }
        for (enum access_gap gap = 0; s->events.user != NULL && gap < ACCESS_GAP_TOO_SHORT; gap++) {
            view_head_text(h, STYLE_WARNING,
                           timeline_describe_access_gap(m, gap, s->events.from_ms, text));
        }
        if (is_limited(s)) {
            HEAD_LINE(h, STYLE_DIM, "press 7 for all events");
        }
    }
    if (s->events.user != NULL) {
        bool is_short = timeline_describe_access_gap(m, ACCESS_GAP_TOO_SHORT, s->events.from_ms,
                                                     text)[0] != '\0';
        view_head_text(h, is_short ? STYLE_WARNING : STYLE_DIM, timeline_describe_reach(m, text));
    }
    view_head_text(h, STYLE_DIM, timeline_describe_clocks(m, text));
    if (m->recorded_event_count == TIMELINE_RECORDED_EVENTS) {
        HEAD_LINE(h, STYLE_DIM, "a recorded snapshot has only the last %d events of the nodes",
                  TIMELINE_RECORDED_EVENTS);
    }
    if (m->event_count == 0 && m->timeline == NULL) {
        bool first = m->first_ms == 0 || m->first_ms >= m->taken_ms;
        view_head_text(h, STYLE_NORMAL,
                       first ? "no events yet; use barnabas cluster replay last to see events from "
                               "an earlier session"
                             : "nothing has changed since the console started");
    }
}

/* The texts of these kinds say more than a summary does. */
static int significance_of(const struct model_event *e)
{
    static const int32_t rising[] = {
        HISTORY_BROKER_FENCED, HISTORY_LOG_WARNING, HISTORY_LINK_FAILED,      HISTORY_LOG_ERROR,
        HISTORY_NODE_CRASHED,  HISTORY_NODE_FAILED, HISTORY_UNCLEAN_ELECTION, HISTORY_RECORDS_LOST};
    return FIND_INDEX(i, (int)ARRAY_LENGTH(rising), rising[i] == e->kind);
}

/* Shows the full summary, and the event that is most likely to explain it. */
static void add_details(UNUSED const struct view *v, const struct row *row, struct view_head *h)
{
    const struct model_event *summary = row->item;
    const struct model_event *worst = summary->next;
    int count = 0;
    for (const struct model_event *e = summary->next; e != NULL; e = e->next, count++) {
        worst = significance_of(e) > significance_of(worst) ? e : worst;
    }
    HEAD_LINE(h, STYLE_NORMAL, "%s, %s", time_format_local(summary->at_ms, TEXT_BUFFER),
              count == 0 ? text_or(summary->source, "seen by this console")
                         : TEXT_FORMAT("%s event%s", TEXT_COUNT(count), text_plural(count)));
    HEAD_LINE(h, style_of(summary), "%s: %s", summary->object, summary->what);
    if (count > 1 && worst->severity != MODEL_HEALTH_OK &&
        !starts_with(summary->what, worst->what)) {
        HEAD_LINE(h, STYLE_NORMAL, "%s: %s", worst->object, worst->what);
    }
}

static bool open_incident(UNUSED const struct view *v, const struct row *row,
                          struct view_target *to)
{
    const struct model_event *e = row->item;
    bool is_handover = e->object == handover_object;
    *to = VIEW_TARGET(is_handover ? view_named("handover") : &view_incident, .events.id = e->id);
    return is_handover || e->id != 0;
}

void events_poll_past(struct view_poll *p)
{
    p->scope->past = true;
}

const struct view_ops view_events = {
    .name = "events",
    .position = 70,
    .is_kept = true,
    .source = SOURCE_HISTORY,
    .fields = &event_fields,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER,
    .load = load,
    .has_problem = has_problem,
    .open = open_incident,
    .head = add_head,
    .details = add_details,
    .detail_rows = 7,
    LISTING(.needs = NEEDS_HISTORY, .shell_parts = 1u << MODEL_SHARED, .poll = events_poll_past),
};

/* A row is one line of an event's text. Its owner is the event, and so is the first line's item. */
DEFINE_CELL(line_time, struct model_event,
            cell_text(c, it == NULL ? "" : time_format_near(it->at_ms, it->at_ms, TEXT_BUFFER)))
DEFINE_CELL(line_text, struct model_event, cell_styled(c, style_of(row->owner), row->id.name))
DEFINE_ROW_TEST(line_has_problem, struct model_event, style_of(row->owner) != STYLE_NORMAL)

static const struct column line_columns[] = {
    {"time", 8, 0, TEXT_LEFT, 0, .value = line_time},
    {"event", 10, 0, TEXT_LEFT, 0, .value = line_text},
};

static void add_lines(struct view *v, const struct model_event *e)
{
    enum { LINE_CELLS = 69 }; /* With the time, a line fits in 80 columns. */
    LOCAL_BYTES(safe);
    if (!starts_with(e->what, e->object) && !starts_with(e->what, "node ")) {
        bytes_printf(&safe, "%s: ", TEXT_SAFE(e->object));
    }
    text_append_sanitized(&safe, e->what);
    bytes_append(&safe, "", 1);
    const struct model_event *item = e;
    for (const char *rest = (char *)safe.data; *rest != '\0'; item = NULL) {
        size_t size = text_line(rest, LINE_CELLS);
        table_add(&v->table,
                  (struct row){{arena_printf(&v->arena, "%.*s", (int)size, rest), e->id}, item, e});
        rest += size + strspn(rest + size, " ");
    }
}

static void load_incident(struct view *v)
{
    const struct timeline *t = timeline_of(v->model);
    const struct model_event *member =
        ARRAY_FIND(e, t->events, t->event_count, e->id == v->scope.events.id);
    if (member != NULL) {
        v->summary = member->incident;
        for (const struct model_event *e = member->incident->next; e != NULL; e = e->next) {
            add_lines(v, e);
        }
    }
}

static void add_incident_head(const struct view *v, struct view_head *h)
{
    const struct model_event *e = v->summary;
    if (e == NULL) {
        HEAD_LINE(h, STYLE_WARNING, "this snapshot does not have the incident");
    } else {
        HEAD_LINE(h, style_of(e), "%s %s: %s", time_format_local(e->at_ms, TEXT_BUFFER), e->object,
                  e->what);
    }
}

const struct view_ops view_incident = {
    .name = "incident",
    .position = 360,
    .fields = &event_fields,
    VIEW_COLUMNS(line_columns),
    .parts = 1u << MODEL_CLUSTER,
    .load = load_incident,
    .has_problem = line_has_problem,
    .head = add_incident_head,
};

bool events_select(const struct options *o, int64_t now_ms, struct view_target *to,
                   struct err_text *text)
{
    const struct event_options *given = o->own;
    if ((given->from != NULL && !time_parse(given->from, now_ms, &to->events.from_ms)) ||
        (given->to != NULL && !time_parse(given->to, now_ms, &to->events.to_ms))) {
        return ERR_FAIL(text, false, "--from and --to expect a time: " TIME_FORMAT_USAGE);
    }
    if (given->to != NULL && to->events.to_ms <= to->events.from_ms) {
        return ERR_FAIL(text, false, "--to must be later than --from");
    }
    if ((given->topic != NULL) + (given->group != NULL) + (given->broker != NULL) > 1) {
        return ERR_FAIL(text, false, "use only one of --broker, --topic and --group");
    }
    if (given->user != NULL &&
        (given->user[0] == '\0' || strlen(given->user) > TIMELINE_USER_MAX_BYTES ||
         strchr(given->user, '\n') != NULL)) {
        return ERR_FAIL(text, false, "--user expects a name of 1 to %d bytes, or *",
                        TIMELINE_USER_MAX_BYTES);
    }
    to->events.user = given->user;
    to->topic = given->topic;
    to->partition = ANY_PARTITION;
    to->group = given->group;
    return given->broker == NULL || command_parse_broker(given->broker, &to->broker, text);
}

void events_prompt(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text why;
    struct view_target to = VIEW_TARGET(call->command->view);
    if (options_parse_prompt(call, &arena, &o, &why) == ERR_NONE &&
        events_select(&o, ui->now_ms, &to, &why)) {
        view_stack_open_target(ui, &to);
    } else {
        UI_WARN(ui, "%s", TEXT_SAFE(why.text));
    }
}
