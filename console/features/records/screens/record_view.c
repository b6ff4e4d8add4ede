#include "console/features/records/screens/record_view.h"

#include "console/features/records/commands/record_output.h"
#include "console/features/records/screens.h"

/* The name of each is its topic, and its number the partition or ANY_PARTITION. */
const struct object_kind object_record = {NAME_TOPIC, .number = NUMBER_PARTITION};
const struct object_kind object_draft_record = {NAME_TOPIC, .number = NUMBER_PARTITION};
const struct object_kind object_record_list = {NAME_TOPIC, NUMBER_PARTITION,
                                               .base = &object_with_events};

static void release_ui(void *state)
{
    mem_free(((struct record_ui *)state)->outgoing);
}

struct record_ui *record_view_ui(struct ui *ui)
{
    static const struct ui_state_type type = {sizeof(struct record_ui), release_ui};
    return ui_state(ui, &type);
}

struct record_view *record_view_of(const struct view *v)
{
    return v->ops->listing == &record_view_listing ? v->state : NULL;
}

struct record_list *record_view_list(const struct view *v)
{
    const struct record_view *r = record_view_of(v);
    return r != NULL ? r->list : NULL;
}

const struct message *record_view_message(const struct view *v)
{
    const struct record_view *r = record_view_of(v);
    return r != NULL ? r->message : NULL;
}

bool record_view_is_draft(const struct view *v)
{
    return v->ops->object == &object_draft_record;
}

const struct message *record_view_selected(const struct view *v)
{
    const struct row *row = object_find(v, &object_record).row;
    return row != NULL ? row->item : record_view_message(v);
}

const char *record_view_topic(const struct view *v)
{
    return text_or(object_find(v, &object_record).name, v->scope.topic);
}

bool record_view_may_produce(struct ui *ui)
{
    /* The cluster's id may show that the cluster is protected or read-only. */
    bool is_identified = ui->model != NULL && ui->model->cluster_id != NULL;
    const char *why = ui->read_only          ? "this console is read-only"
                      : !is_identified       ? "no broker has responded yet"
                      : ui->recorded != NULL ? "the screen shows a recording"
                      : record_view_ui(ui)->outgoing != NULL
                          ? "the previous record is still being sent"
                          : NULL;
    if (why != NULL) {
        UI_WARN(ui, "cannot produce: %s", why);
    }
    return why == NULL;
}

void record_view_restart_scan(struct view *v)
{
    record_list_restart(record_view_list(v));
    v->table.moved = false;
    view_reload(v);
}

void record_view_destroy(struct view *v)
{
    struct record_view *r = v->state;
    record_list_unref(r->list);
    mem_free(r->message);
    mem_free(r->partitioner);
    bytes_free(&r->schema.text);
}

static void print_record(struct record_output *output, const struct message *m)
{
    if (!message_is_dirty(m) || record_output_marks_transactions(output, m->projection.size > 0)) {
        record_output_print(output, m);
    }
}

static void print_records(const struct view *v, enum output_format format, FILE *to)
{
    const struct record_view *r = v->state;
    struct record_output output = {.to = to, .json_array = true, .format = format};
    /* JSON keeps every field, so that topic produce can read it. */
    if (r->list != NULL && r->list->columns.count > 0 && format != FORMAT_JSON) {
        output.columns = &r->list->columns;
    }
    if (r->message != NULL) {
        print_record(&output, r->message);
    }
    for (size_t i = 0; r->list != NULL && i < v->table.shown_count; i++) {
        const struct row *row = &v->table.rows[v->table.shown[i]];
        output.topic = r->list->topic_count > 0 ? row->id.name : NULL;
        output.source_topic = row->id.name;
        print_record(&output, row->item);
    }
    record_output_finish(&output);
}

static const char *export(struct view *v, enum output_format format, FILE *to)
{
    const struct record_view *r = v->state;
    if (r->schema.is_shown && format == FORMAT_TABLE) {
        struct gaps gaps = listing_find_gaps(v->model, &v->scope, 0);
        table_print(&v->table, to);
        listing_print_footer(&gaps, to);
    } else {
        print_records(v, format, to);
    }
    return r->list != NULL         ? " (only the records on this page)"
           : format == FORMAT_JSON ? LISTING_UNFILTERED
                                   : "";
}

const struct listing record_view_listing = {.export = export};
