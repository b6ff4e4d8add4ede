#include "console/core/app/output/json_output.h"

#include <jansson.h>

#include "console/base/json_strings.h"
#include "console/core/app/output/listing.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/engine/action_ops.h"
#include "console/core/engine/broker_load.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/engine/kafka_command.h"
#include "console/core/engine/undo.h"
#include "console/core/term/filter.h"
#include "console/core/text/summary_fields.h"

static json_t *encode_entries(struct field_value value, bool is_map)
{
    json_t *all = is_map ? json_object() : json_array();
    FOR_EACH(e, value.entries, value.number) {
        json_t *one = e->text != NULL ? json_text_encode(e->text) : change_file_number(e->number);
        if (is_map) {
            change_file_set(all, e->name, one);
        } else {
            json_array_append_new(all, one);
        }
    }
    return all;
}

static json_t *encode_struct(const struct field_table *t, const struct field *outer,
                             const struct field_source *at);

static json_t *encode_value(const struct field *f, const struct field_source *at,
                            struct field_value value)
{
    struct field_source inner = {at->model, at->item, value.items, at->arena};
    json_t *result = NULL;
    if (!model_known(value_unmarked(value)) || (value.is_lower_bound && f->is_exact_in_json)) {
        return json_null();
    }
    switch (f->unit) {
    case UNIT_DECIMAL:
        result = json_real(strtod(value.text, NULL));
        return result != NULL ? result : json_null(); /* JSON has no infinity. */
    case UNIT_FLAG:
        return json_boolean(value.number);
    case UNIT_MILLI:
    case UNIT_MILLI_BYTE_RATE:
        return json_real((double)value.number / 1000);
    case UNIT_TIME_OR_0:
        return value.number == 0 ? json_null() : json_integer(value.number);
    case UNIT_VALUES:
    case UNIT_MAP:
        return encode_entries(value, f->unit == UNIT_MAP);
    case UNIT_OBJECT:
    case UNIT_SECTION:
        return encode_struct(f->of, f, &inner);
    case UNIT_LIST:
        result = json_array();
        for (size_t i = 0; i < (size_t)value.number; i++) {
            inner.item = (const char *)value.items + i * f->of->size;
            json_array_append_new(result, encode_struct(f->of, f, &inner));
        }
        return result;
    default:
        return f->unit < UNIT_FLAG ? json_text_encode(value.text) : json_integer(value.number);
    }
}

static json_t *encode_field(const struct field *f, const struct field_source *at)
{
    return encode_value(f, at, field_read(f, at));
}

/* Adds a number to the map `name` of an object, and creates the map if necessary. */
static void annotate(json_t *object, const char *name, const char *key, json_t *number)
{
    if (json_object_get(object, name) == NULL) {
        change_file_set(object, name, json_object());
    }
    change_file_set(json_object_get(object, name), key, number);
}

static void add_value(json_t *object, const char *key, const struct field *f,
                      const struct field_source *at, struct field_value value)
{
    change_file_set(object, key, encode_value(f, at, value));
    if (model_known(value.number) && value.is_lower_bound) {
        annotate(object, "lower_bounds", key, encode_value(f, at, value_number(value.number)));
    }
    if (value.stale_ms > 0) {
        annotate(object, "stale_ms", key, json_integer(value.stale_ms));
    }
}

static json_t *encode_struct(const struct field_table *t, const struct field *outer,
                             const struct field_source *at)
{
    json_t *object = json_object();
    for (const struct field *f = t->rows; f->kind != FIELD_END; f++) {
        const char *key = field_json_key(f, outer);
        if (key != NULL) {
            add_value(object, key, f, at, field_read(f, at));
        }
    }
    return object;
}

json_t *json_of_columns(const struct table *t, const struct row *row)
{
    LOCAL_ARENA(arena);
    json_t *object = json_object();
    FOR_EACH(c, t->columns, t->column_count) {
        struct field f = column_reads_field(c) ? *c->field : (struct field){0};
        struct field_value value =
            row != NULL ? column_read(c, t->model, row, &arena, &f.unit) : value_number(MODEL_NONE);
        f.unit = f.unit >= UNIT_LIST ? UNIT_COUNT : f.unit; /* As in the cell. */
        if (c->title[0] != '\0') {
            add_value(object, text_or(c->key, filter_name_of(c->title, TEXT_BUFFER)), &f,
                      &(struct field_source){0}, value);
        }
    }
    return object;
}

json_t *json_of_struct(const struct field_table *t, const struct model *m, const void *parent,
                       const void *item)
{
    LOCAL_ARENA(arena);
    return encode_struct(t, NULL, &(struct field_source){m, parent, item, &arena});
}

json_t *json_of_rows(const struct model *m, struct view_target to)
{
    bool keeps_broker = to.is_leader_only || to.ops->object == &object_directory ||
                        to.ops->source == SOURCE_HISTORY;
    to.broker = keeps_broker ? to.broker : MODEL_NO_BROKER;
    to.events.rows = EVENT_ROWS_EVENTS;
    to.reason = MODEL_REASON_NONE;
    json_t *list = json_array();
    struct view *v = view_new(&to);
    view_show(v, m);
    ASSERT(v->table.fields != NULL || v->table.exports_columns);
    FOR_EACH(row, v->table.rows, v->table.row_count) {
        json_array_append_new(list,
                              v->table.fields == NULL
                                  ? json_of_columns(&v->table, row)
                                  : json_of_struct(v->table.fields, m, row->owner, row->item));
    }
    view_free(v);
    return list;
}

static json_t *contexts_of(const struct view_contexts *c)
{
    json_t *list = json_array();
    FOR_EACH(x, c->items, c->count) {
        bool has_data = model_known(x->age_ms);
        json_t *o = json_object();
        change_file_set(o, "context", json_text_encode(x->name));
        change_file_set(o, "verdict",
                        has_data ? json_text_encode(model_health_name(x->health)) : json_null());
        change_file_set(o, "reachable", json_boolean(!x->unreachable));
        change_file_set(o, "problem", json_text_encode(x->problem));
        change_file_set(o, "bootstrap_servers", json_text_encode(x->bootstrap));
        json_array_append_new(list, o);
    }
    return list;
}

json_t *json_of_whole_view(const struct view *v)
{
    const struct listing *listing = listing_of(v->ops);
    if (v->ops->source == SOURCE_CONTEXTS) {
        return contexts_of(v->contexts);
    }
    bool has_own_rows = v->scope.section != NULL && v->scope.section->fields != NULL;
    json_t *document = listing->json != NULL && !has_own_rows ? listing->json(v)
                                                              : json_of_rows(v->model, v->scope);
    FOR_EACH_EXTENSION(x, v->ops, extend_json) {
        (*x)->extend_json(v, document);
    }
    return document;
}

json_t *json_document(const struct model *m, const struct view_target *target)
{
    struct view *v = view_new(target);
    v->model = model_ref(m);
    json_t *document = json_of_whole_view(v);
    view_free(v);
    return document;
}

void json_add_gaps(json_t *object, const struct gaps *gaps)
{
    static const char *const keys[GAP_KINDS] = {"incomplete", "not_checked"};
    for (int kind = 0; kind < GAP_KINDS; kind++) {
        if (gaps->counts[kind] > 0) {
            change_file_set(object, keys[kind], json_text_encode(gaps->texts[kind]));
        }
    }
    if (gaps->counts[GAP_INCOMPLETE] > 0 && json_object_get(object, "complete") != NULL) {
        change_file_set(object, "complete", json_false());
    }
}

void json_print(const struct model *m, const struct view_target *target, const struct gaps *gaps,
                FILE *to)
{
    json_print_listing(json_document(m, target), view_target_section(target).fields, gaps, to);
}

void json_print_listing(json_t *document, const struct field_table *fields, const struct gaps *gaps,
                        FILE *to)
{
    if (json_is_object(document)) {
        json_add_gaps(document, gaps);
    } else if (json_array_size(document) == 0 && gaps->counts[GAP_INCOMPLETE] > 0) {
        /* An empty array would pass for "there are none". */
        json_array_append_new(document, fields != NULL ? json_of_struct(fields, NULL, NULL, NULL)
                                                       : json_object());
    }
    for (size_t i = 0; i < json_array_size(document); i++) {
        json_add_gaps(json_array_get(document, i), gaps);
    }
    json_text_print_new(document, to);
}

void json_print_missing(bool is_certain, const char *message, FILE *to)
{
    json_t *o = json_object();
    change_file_set(o, "error", json_text_encode(is_certain ? "not_found" : "unknown"));
    change_file_set(o, "message", json_text_encode(message));
    json_text_print_new(o, to);
}

void json_print_check(const struct model *m, enum model_health health, const char *summary,
                      FILE *to)
{
    json_t *o = json_object();
    LOCAL_ARENA(arena);
    struct field_source at = {m, NULL, m, &arena};
    change_file_set(o, "cluster_id", json_text_encode(m->cluster_id));
    change_file_set(o, "verdict", json_text_encode(model_health_name(health)));
    change_file_set(o, "summary", json_text_encode(summary));
    change_file_set(o, "causes", encode_field(field_find(&cluster_fields, "causes"), &at));
    change_file_set(o, "reasons", encode_field(field_find(&cluster_fields, "reasons"), &at));
    change_file_set(o, "taken_ms", encode_field(field_find(&cluster_fields, "taken_ms"), &at));
    change_file_set(o, "unusual", encode_field(field_find(&cluster_fields, "unusual"), &at));
    json_text_print_new(o, to);
}

/* Returns the JSON for a planned change to a config, topic, group or broker. */
static json_t *object_of(const struct action_row *row)
{
    return json_pack("{so so so so}", "name", json_text_encode(row->topic), "old",
                     json_text_encode(row->from_text), "new", json_text_encode(row->to_text),
                     "skip_reason", json_text_encode(row->skip_reason));
}

/* Returns the partition's leader after the planned change. Returns MODEL_UNKNOWN if the change
 * removes the leader's replica, because the controller then picks the new leader. */
static int64_t leader_after(const struct action_row *row)
{
    bool stays = row->to_replicas.count == 0 ||
                 ARRAY_CONTAINS(row->to_replicas.ids, row->to_replicas.count, row->after);
    return stays ? row->after : MODEL_UNKNOWN;
}

static json_t *changes_of(const struct action *a)
{
    const struct action_plan *plan = &a->plan;
    json_t *list = json_array();
    for (int i = 0; i < plan->row_count; i++) {
        if (plan->rows[i].partition < 0) {
            json_array_append_new(list, object_of(&plan->rows[i]));
            continue;
        }
        json_t *o = json_object();
        change_file_set(o, "topic", json_text_encode(plan->rows[i].topic));
        change_file_set(o, "partition", json_integer(plan->rows[i].partition));
        change_file_set_group_and_dirs(o, &plan->rows[i]);
        if (a->spec.ops->preview.row_json != NULL) {
            json_object_update_new(o, a->spec.ops->preview.row_json(&plan->rows[i]));
        } else if (action_copies_locally(a)) {
            change_file_set(o, "before", json_text_encode(plan->rows[i].from_text));
            change_file_set(o, "after", json_text_encode(plan->rows[i].to_text));
        } else {
            change_file_set(o, "before", change_file_number(plan->rows[i].before));
            change_file_set(o, "after", change_file_number(leader_after(&plan->rows[i])));
        }
        if (plan->rows[i].replicas.count > 0) {
            change_file_set(o, "replicas_before", change_file_brokers(plan->rows[i].replicas));
            change_file_set(o, "replicas_after", change_file_brokers(plan->rows[i].to_replicas));
        }
        if (plan->unclean) {
            change_file_set(o, "logs", json_text_encode(plan->rows[i].detail));
        }
        change_file_set(o, "skip_reason", json_text_encode(plan->rows[i].skip_reason));
        json_array_append_new(list, o);
    }
    return list;
}

static json_t *totals_of(const struct action_plan *plan, const struct broker_totals *t)
{
    return json_pack("{sIsisiso*}", "bytes", (json_int_t)t->bytes, "replicas", t->replicas,
                     "leaders", t->leaders, "bytes_per_second",
                     plan->has_traffic ? json_integer(t->bytes_per_s) : NULL);
}

static json_t *loads_of(const struct action_plan *plan)
{
    return JSON_ARRAY_OF(l, plan->loads, plan->load_count,
                         json_pack("{sisoso}", "broker", (int)l->broker, "before",
                                   totals_of(plan, &l->before), "after",
                                   totals_of(plan, &l->after)));
}

void json_print_action(const struct action *a, int status, const char *ending, FILE *to)
{
    static const char *const results[] = {"done", "refused", "invalid", "unknown", "drift"};
    ASSERT(status >= 0 && status < (int)ARRAY_LENGTH(results));
    bool ended = a->state == ACTION_OUTCOME;
    /* There is no plan to print if the action never started, for example because its topic was not
     * found. */
    bool planned = a->state != ACTION_CLOSED;
    json_t *o = json_object();
    json_t *plan = json_object();
    char *kafka = planned ? action_kafka_command(a) : NULL;
    for (int i = 0; i < a->plan.detail_count; i++) {
        change_file_set(plan, a->plan.details[i].label, json_text_encode(a->plan.details[i].text));
    }
    json_t *figures = json_object();
    FOR_EACH(line, a->plan.consequences, a->plan.consequence_count) {
        change_file_set(plan, line->label, json_text_encode(line->text));
    }
    FOR_EACH(figure, a->plan.figures, a->plan.figure_count) {
        change_file_set(figures, figure->name, change_file_number(figure->value));
    }
    change_file_set(o, "action", json_text_encode(planned ? a->plan.title : NULL));
    change_file_set(o, "plan", plan);
    change_file_set(o, "changes", changes_of(a));
    change_file_set(o, "left_out",
                    change_file_omissions(a->plan.omissions, a->plan.omission_count));
    change_file_set(o, "consequences", figures);
    change_file_set(o, "irreversible_reason",
                    json_text_encode(planned ? action_irreversible_reason(a) : NULL));
    change_file_set(o, "brokers", loads_of(&a->plan));
    change_file_set(o, "eta_ms",
                    copy_progress_applies(a) ? json_integer(a->moves.eta_ms) : json_null());
    change_file_set(o, "possible", json_boolean(a->plan.possible));
    change_file_set(o, "notice", json_text_encode(a->plan.notice));
    change_file_set(o, "kafka_command", json_text_encode(kafka));
    mem_free(kafka);
    change_file_set(o, "result", json_text_encode(results[status]));
    change_file_set(o, "message", json_text_encode(ended ? a->headline : ending));
    change_file_set(o, "advice", json_text_encode(ended ? a->advice : ""));
    change_file_set(o, "current_state", json_text_encode(ended ? a->observed : ""));
    struct action_progress t = action_progress(a);
    change_file_set(o, "done", json_integer(t.done));
    change_file_set(o, "failed", json_integer(t.failed));
    change_file_set(o, "not_attempted", json_integer(t.left));
    change_file_set(o, "id", json_text_encode(a->entry_id[0] == '\0' ? NULL : a->entry_id));
    json_text_print_new(o, to);
}
