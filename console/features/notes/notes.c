/* The list of notes and shared mutes, and their lines on the pages of their objects. */
#include "console/base/json_strings.h"
#include "console/base/time_format.h"
#include "console/core/app/output/json_output.h"
#include "console/core/app/output/listing.h"
#include "console/core/snapshot/security_names.h"
#include "console/features/notes/edit.h"
#include "console/features/notes/screens.h"

enum { HEAD_NOTES_MAX = 3 };

const struct object_kind object_note = {NAME_OWN, .placeholder = "NOTE"};

static const struct column columns[] = {
    {FIELD(note, "id"), 10, 0, TEXT_LEFT, 2},      {FIELD(note, "time_ms"), 8, 0, TEXT_LEFT, 0},
    {FIELD(note, "author"), 10, 40, TEXT_LEFT, 0}, {FIELD(note, "kind"), 4, 0, TEXT_LEFT, 1},
    {FIELD(note, "object"), 12, 40, TEXT_NAME, 0}, {FIELD(note, "text"), 16, 0, TEXT_LEFT, 0},
};

static bool join_command(const char *const words[], int count, char *line, struct err_text *text)
{
    struct shared_object object;
    snprintf(line, SECURITY_LINE_BYTES, "%s %s %s", words[0], words[1], words[count - 1]);
    return note_edit_parse_object(words[count - 1], &object, text);
}

static void load(struct view *v)
{
    struct shared_object only;
    struct err_text unused;
    bool is_limited =
        v->scope.command != nullptr &&
        note_edit_parse_object(v->scope.command + strlen("note list "), &only, &unused);
    const struct shared_entries *all = shared_entries_of(v->model);
    FOR_EACH(entry, all->items, all->count) {
        if (entry->kind != SHARED_CHANGE && entry->object_count == 1 &&
            (!is_limited || shared_entry_is_about(entry, entry->kind, &only))) {
            table_add(&v->table, (struct row){{entry->id, 0}, entry, v->model});
        }
    }
}

static void head(const struct view *v, struct view_head *h)
{
    if (shared_entries_of(v->model)->is_off) {
        HEAD_LINE(h, STYLE_DIM,
                  "no note or shared mute can be added while a broker runs Apache Kafka or 0.13.0");
    }
}

static const char *explain_empty(const struct view *v)
{
    return shared_entries_of(v->model)->is_read
               ? "no notes; press # on a group, a topic or a broker to add one"
               : nullptr;
}

static void details(UNUSED const struct view *v, const struct row *row, struct view_head *h)
{
    if (row != nullptr) {
        const struct shared_entry *entry = row->item;
        HEAD_LINE(h, STYLE_NORMAL, "%s %s on %s", entry->kind == SHARED_MUTE ? "mute" : "note",
                  entry->id, shared_object_text(entry->objects, TEXT_BUFFER));
        view_head_text(h, STYLE_NORMAL, entry->summary);
        HEAD_LINE(h, STYLE_DIM, "by %s; expires %.10s",
                  shared_writer_text(&entry->author, TEXT_BUFFER),
                  time_format_local(entry->expires_ms, TEXT_BUFFER));
    }
}

static bool open_row(const struct view *v, const struct row *row, struct view_target *to)
{
    const struct shared_object *object = ((const struct shared_entry *)row->item)->objects;
    to->ops = view_named(object->group != nullptr   ? "group"
                         : object->topic != nullptr ? "partition"
                                                    : "partitions");
    to->group = object->group;
    to->topic = object->topic;
    to->partition = ANY_PARTITION;
    to->broker = object->broker;
    return object->topic != nullptr ? model_find_topic(v->model, object->topic) != nullptr
                                    : object->group != nullptr || object->broker >= 0;
}

const struct view_ops view_notes = {
    .name = "notes",
    .position = 345,
    .fields = &note_fields,
    VIEW_COLUMNS(columns),
    .parts = 1U << MODEL_CLUSTER | 1U << MODEL_SHARED,
    .rows_from = MODEL_SHARED,
    .rows = &object_note,
    .load = load,
    .open = open_row,
    .join_command = join_command,
    .head = head,
    .explain_empty = explain_empty,
    .details = details,
    .detail_rows = 5,
};

static void add_lines(const struct model *m, struct shared_object object, bool is_muted,
                      struct view_head *h)
{
    const struct shared_entry *mute = shared_entry_find_latest(m, SHARED_MUTE, &object);
    if (mute != nullptr) {
        view_head_text(h, STYLE_NORMAL, shared_entry_text(mute, model_now_ms(m), TEXT_BUFFER));
    } else if (is_muted) {
        view_head_text(h, STYLE_NORMAL, "muted on this machine only");
    }
    int count = 0;
    FOR_EACH(entry, shared_entries_of(m)->items, shared_entries_of(m)->count) {
        if (shared_entry_is_about(entry, SHARED_NOTE, &object) && count++ < HEAD_NOTES_MAX) {
            view_head_text(h, STYLE_NORMAL, shared_entry_text(entry, model_now_ms(m), TEXT_BUFFER));
        }
    }
    if (count > HEAD_NOTES_MAX) {
        HEAD_LINE(h, STYLE_DIM, "`note list` has %d earlier note%s", count - HEAD_NOTES_MAX,
                  text_plural(count - HEAD_NOTES_MAX));
    }
}

static void add_group_lines(const struct view *v, struct view_head *h)
{
    const struct model_group *g = model_find_group(v->model, v->scope.group);
    add_lines(v->model, shared_object_of(ACL_GROUP, v->scope.group), g != nullptr && g->muted, h);
}

static void add_topic_or_broker_lines(const struct view *v, struct view_head *h)
{
    if (v->scope.topic != nullptr) {
        const struct model_topic *t = model_find_topic(v->model, v->scope.topic);
        add_lines(v->model, shared_object_of(ACL_TOPIC, v->scope.topic), t != nullptr && t->muted,
                  h);
    } else if (v->scope.broker != MODEL_NO_BROKER) {
        add_lines(v->model, (struct shared_object){ACL_CLUSTER, .broker = v->scope.broker}, false,
                  h);
    }
}

static void add_cluster_lines(const struct view *v, struct view_head *h)
{
    add_lines(v->model, shared_object_of(ACL_CLUSTER, ""), false, h);
}

/* `document` is one object, or an array whose objects all get the key. */
static void add_json(const struct view *v, json_t *document)
{
    const struct model *m = v->model;
    const struct view_target *page = &v->scope;
    struct shared_object object = page->group != nullptr ? shared_object_of(ACL_GROUP, page->group)
                                  : page->topic != nullptr
                                      ? shared_object_of(ACL_TOPIC, page->topic)
                                      : (struct shared_object){ACL_CLUSTER, .broker = page->broker};
    json_auto_t *notes = json_array();
    FOR_EACH(entry, shared_entries_of(m)->items, shared_entries_of(m)->count) {
        if (entry->kind != SHARED_CHANGE && shared_entry_is_about(entry, entry->kind, &object)) {
            json_array_append_new(notes, json_of_struct(&note_fields, m, m, entry));
        }
    }
    if (json_array_size(notes) == 0) {
        return;
    }
    if (json_is_object(document)) {
        json_object_set(document, "notes", notes);
    }
    JSON_FOR_EACH(row, document) {
        json_object_set(row, "notes", notes);
    }
}

static void add_topic_or_broker_json(const struct view *v, json_t *rows)
{
    if (v->scope.topic != nullptr ? v->scope.shows_details : v->scope.broker != MODEL_NO_BROKER) {
        add_json(v, rows);
    }
}

const struct view_extension notes_in_group = {"group", 5, .head = add_group_lines,
                                              .extend_json = add_json};
const struct view_extension notes_in_partitions = {
    "partitions", 5, .head = add_topic_or_broker_lines, .extend_json = add_topic_or_broker_json};
/* The flow has the lines of the partitions' extensions. */
const struct view_extension notes_in_flow = {"partition", 5, .extend_json = add_json};
const struct view_extension notes_in_overview = {"overview", 5, .head = add_cluster_lines,
                                                 .extend_json = add_json};
