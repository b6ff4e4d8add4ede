/* The hand-over as a screen, and as the output of `cluster describe --handover`. */

#include "console/base/json_strings.h"
#include "console/base/time_format.h"
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/shared_entries.h"
#include "console/core/term/column.h"
#include "console/core/text/timeline_text.h"
#include "console/features/overview/handover.h"
#include "console/features/overview/screens.h"

static int64_t start_ms(const struct view *v)
{
    int64_t from_ms = v->scope.events.from_ms;
    return from_ms != 0 ? from_ms : model_now_ms(v->model) - HANDOVER_DEFAULT_MS;
}

static bool is_failure(const struct handover_event *e)
{
    return e->type == HANDOVER_INCIDENT || e->type == HANDOVER_STALL;
}

static bool is_interrupted(const struct handover_event *e)
{
    return str_equal(e->status, "interrupted");
}

static enum style style_of(const struct handover_event *e)
{
    return e->type == HANDOVER_INCIDENT ? view_severity_style(e->event.severity)
           : is_interrupted(e)          ? STYLE_WARNING
           : is_failure(e)              ? STYLE_NOTICE
           : e->is_open                 ? STYLE_EMPHASIS
                                        : STYLE_NORMAL;
}

/* The seconds would cost the text three of its few cells. */
static void time_value(const struct row *row, struct cell *c)
{
    const struct handover_event *e = row->item;
    const char *time = time_format_near(e->event.at_ms, model_now_ms(row->owner), TEXT_BUFFER);
    text_add(c->text, "%.*s", (int)MAX(strlen(time), strlen(":00")) - (int)strlen(":00"), time);
    cell_sort_by(c, e->event.at_ms);
    c->unit = UNIT_TIME;
}

DEFINE_CELL(by_value, struct handover_event, cell_text(c, text_or(it->by, "")))
DEFINE_CELL(text_value, struct handover_event, cell_styled(c, style_of(it), it->text))
DEFINE_CELL(id_value, struct handover_event,
            cell_styled(c, STYLE_DIM, it->type == HANDOVER_CHANGE ? it->name : ""))
DEFINE_ROW_TEST(has_problem, struct handover_event, is_failure(it) || it->is_open)

static const struct column columns[] = {
    {"time", 5, 11, TEXT_LEFT, 0, .value = time_value},
    {"by", 8, 15, TEXT_LEFT, 0, .value = by_value},
    {"what happened", 56, 0, TEXT_LEFT, 0, .value = text_value},
    {"change", 22, 22, TEXT_LEFT, 3, .value = id_value},
};

static void load(struct view *v)
{
    struct handover list = handover_list(v->model, start_ms(v), &v->arena);
    FOR_EACH_ITEM(e, list) {
        int64_t number = e->type == HANDOVER_STALL ? e->event.at_ms : e->event.id;
        table_add(&v->table, (struct row){{text_or(e->name, ""), number}, e, v->model});
    }
}

static void identify_row(struct object *o)
{
    const struct handover_event *e = o->row->item;
    o->kind = e->type == HANDOVER_CHANGE  ? view_named("change")->object
              : e->type == HANDOVER_STALL ? &object_group
                                          : nullptr;
}

static bool open_row(UNUSED const struct view *v, const struct row *row, struct view_target *to)
{
    const struct handover_event *e = row->item;
    *to = e->type == HANDOVER_CHANGE  ? VIEW_TARGET(view_named("change"), .name = e->name)
          : e->type == HANDOVER_STALL ? VIEW_TARGET(view_named("group"), .group = e->name)
          : e->type == HANDOVER_WORK  ? VIEW_TARGET(view_named(e->view))
                                      : VIEW_TARGET(&view_incident, .events.id = e->event.id);
    return e->type != HANDOVER_NOTE && e->type != HANDOVER_MUTE;
}

static void add_head(const struct view *v, struct view_head *h)
{
    const struct model *m = v->model;
    const struct shared_entries *stored = shared_entries_of(m);
    int open_count = ARRAY_SUM(int, row, v->table.rows, v->table.row_count,
                               ((const struct handover_event *)row->item)->is_open);
    HEAD_LINE(h, STYLE_DIM, "Failures, changes and notes since %.16s. %s",
              time_format_local(start_ms(v), TEXT_BUFFER),
              open_count == 0   ? "Nothing is unfinished."
              : open_count == 1 ? "The first is unfinished."
                                : TEXT_FORMAT("The first %d are unfinished.", open_count));
    if (!m->loading && (!stored->is_read || stored->is_off)) {
        HEAD_LINE(h, STYLE_DIM, "This cluster stores no changes; `change list` has your own.");
    } else if (stored->omitted_changes > 0) {
        HEAD_LINE(h, STYLE_DIM, "Only the last %d changes are listed.", SHARED_POLLED_CHANGES);
    }
    if (v->is_on_screen) { /* A shell command reports this as a gap of its listing. */
        view_head_text(h, STYLE_WARNING,
                       timeline_describe_sources(m, HISTORY_MISSING, TEXT_BUFFER));
    }
}

static void add_details(UNUSED const struct view *v, const struct row *row, struct view_head *h)
{
    const struct handover_event *e = row->item;
    HEAD_LINE(h, STYLE_NORMAL, "%s%s%s", time_format_local(e->event.at_ms, TEXT_BUFFER),
              e->author != nullptr ? ", by " : "", text_or(e->author, ""));
    view_head_text(h, style_of(e), e->text);
    if (is_interrupted(e)) {
        HEAD_LINE(h, STYLE_NORMAL, "to continue: barnabas change continue %s", e->name);
    }
    if (e->can_undo) {
        HEAD_LINE(h, STYLE_NORMAL, "to undo: press u, or: barnabas change undo %s", e->name);
    }
}

static json_t *encode_event(const struct handover_event *e)
{
    bool is_change = e->type == HANDOVER_CHANGE;
    return json_pack(
        "{sI ss so so so so sb sb}", "at_ms", (json_int_t)e->event.at_ms, "kind", e->event.source,
        "description", json_text_encode(e->text), "author", json_text_encode(e->author), "id",
        json_text_encode(is_change ? e->name : nullptr), "status", json_text_encode(e->status),
        "unfinished", e->is_open, "can_undo", e->can_undo);
}

static json_t *encode_handover(const struct view *v)
{
    LOCAL_ARENA(arena);
    struct handover list = handover_list(v->model, start_ms(v), &arena);
    return JSON_ARRAY_OF(e, list.items, list.count, encode_event(e));
}

const struct view_ops view_handover = {
    .name = "handover",
    .position = 75,
    .tab = "events",
    .source = SOURCE_HISTORY,
    VIEW_COLUMNS(columns),
    .parts = 1u << MODEL_CLUSTER,
    .load = load,
    .identify_row = identify_row,
    .has_problem = has_problem,
    .open = open_row,
    .head = add_head,
    .details = add_details,
    .detail_rows = 6,
    LISTING(.needs = NEEDS_HISTORY,
            .shell_parts = 1u << MODEL_SHARED | 1u << MODEL_REASSIGNMENTS | 1u << MODEL_HEALING,
            .poll = events_poll_past, .json = encode_handover),
};
