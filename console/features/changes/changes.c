/* The past changes of this cluster, by any operator, and the objects of one change. */

#include "console/base/time_format.h"
#include "console/core/app/output/listing.h"
#include "console/core/change_journal/change_list.h"
#include "console/core/engine/action_ops.h"
#include "console/core/term/column.h"
#include "console/core/views/view.h"
#include "console/features/changes/screens.h"

const struct object_kind object_change = {NAME_OWN, .placeholder = "ID|last"};

/* Returns NULL until changes_read() has run. */
static const struct change_list *list_of(const struct view *v)
{
    return v->state;
}

const struct change_list *changes_read(struct view *v, struct cluster_changes *cluster)
{
    const char *cluster_id = v->model == NULL ? NULL : v->model->cluster_id;
    table_release_rows(&v->table);
    v->state = v->state != NULL ? v->state : mem_zalloc(sizeof(struct change_list));
    ((struct change_list *)v->state)->cluster = cluster;
    change_list_update(v->state, cluster_id, v->scope.name);
    view_reload(v);
    return v->state;
}

static void free_list(struct view *v)
{
    if (v->state != NULL) {
        change_list_free(v->state);
    }
    mem_free(v->state);
}

static struct json_t *changes_json(const struct view *v)
{
    return change_list_json(list_of(v), v->ops == &view_change);
}

static bool is_incomplete(const struct change *c)
{
    const char *status = change_status(c);
    return strcmp(status, "interrupted") == 0 || strcmp(status, "unknown") == 0 ||
           strncmp(status, "partly", 6) == 0;
}

static void time_value(const struct row *row, struct cell *c)
{
    const struct change_entry *entry = row->owner;
    text_add(c->text, "%.16s",
             time_format_local(entry->started_ms, TEXT_BUFFER)); /* Up to the minute. */
}

static void status_value(const struct row *row, struct cell *c)
{
    cell_text(c, change_status(row->item));
    if (change_progress(row->item) != NULL) {
        text_add(c->text, ", %s", change_progress(row->item));
    }
    c->style = is_incomplete(row->item) ? STYLE_WARNING : STYLE_NORMAL;
}

static void undo_value(const struct row *row, struct cell *c)
{
    bool possible = change_undo_obstacle(row->item, TEXT_BUFFER) == NULL;
    cell_styled(c, possible ? STYLE_NORMAL : STYLE_DIM, possible ? "yes" : "no");
}

DEFINE_CELL(user_value, struct change,
            cell_text(c, it->entry->stored.short_author != NULL ? it->entry->stored.short_author
                                                                : it->entry->author))

static const struct column list_columns[] = {
    {"started", 16, 16, TEXT_LEFT, 0, .value = time_value},
    {"change", 20, 0, TEXT_LEFT, 0, .item = view_row_owner, SHOW(change_entry, title, TEXT)},
    {"status", 11, 0, TEXT_LEFT, 0, .value = status_value},
    {"undo", 4, 0, TEXT_LEFT, 1, .value = undo_value},
    {"objects", 7, 0, TEXT_RIGHT, 4, SHOW(change, object_count, COUNT)},
    {"user", 6, 20, TEXT_LEFT, 2, .value = user_value},
    {"id", 18, 22, TEXT_LEFT, 6, .value = view_show_name},
};

static void load_list(struct view *v)
{
    for (int i = 0; list_of(v) != NULL && i < list_of(v)->count; i++) {
        const struct change *c = &list_of(v)->changes[i];
        if (c->listed) {
            table_add(&v->table, (struct row){{c->entry->id, 0}, c, c->entry});
        }
    }
}

DEFINE_ROW_TEST(has_problem, void, is_incomplete(it))

static void list_head(const struct view *v, struct view_head *h)
{
    if (list_of(v) != NULL && list_of(v)->error.text[0] != '\0') {
        view_head_text(h, STYLE_WARNING, list_of(v)->error.text);
    } else if (list_of(v) != NULL) {
        int older = list_of(v)->older_count;
        bool is_shared = v->model != NULL && shared_entries_of(v->model)->is_read &&
                         !shared_entries_of(v->model)->is_off;
        older += is_shared ? shared_entries_of(v->model)->omitted_changes : 0;
        HEAD_LINE(h, STYLE_DIM, "Changes made %s, newest first.%s",
                  is_shared || list_of(v)->has_remote ? "by you and your colleagues"
                                                      : "by this user on this machine",
                  older > 0 ? TEXT_FORMAT(" %d older entries are not listed.", older) : "");
    }
}

const struct view_ops view_changes = {
    .name = "changes",
    .position = 340,
    .rows = &object_change,
    VIEW_COLUMNS(list_columns),
    .destroy = free_list,
    .load = load_list,
    .has_problem = has_problem,
    .opens = "change",
    .head = list_head,
    LISTING(.json = changes_json),
};

/* A row of the details has a planned change as its `item`, or else an omission as its `owner`. */
static void object_value(const struct row *row, struct cell *c)
{
    const struct action_row *planned = row->item;
    const struct action_omission *omission = row->owner;
    int32_t partition = planned != NULL ? planned->partition : omission->partition;
    cell_text(c, row->id.name);
    if (partition >= 0) {
        text_add(c->text, "-%d", (int)partition);
    }
    if (planned != NULL && planned->group != NULL) {
        text_add(c->text, " of %s", planned->group);
    }
}

static void describe_state(const struct row *row, bool after, struct cell *c)
{
    const struct action_row *r = row->item;
    const struct change_entry *entry = row->owner;
    if (r == NULL) {
        return;
    }
    const char *text = after ? r->to_text : r->from_text;
    int64_t number = after ? r->after : r->before;
    struct action_brokers replicas = after ? r->to_replicas : r->replicas;
    bool of_partitions =
        (entry->phases & (1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS)) != 0;
    if (replicas.count > 0) {
        text_add(c->text, "replicas ");
        action_brokers_list(c->text, replicas);
    }
    /* If the leader's replica is removed, the controller chooses the next leader. */
    if (of_partitions && model_known(number) &&
        (replicas.count == 0 || action_brokers_contain(replicas, (int32_t)number))) {
        text_add(c->text, "%sleader %d", replicas.count > 0 ? ", " : "", (int)number);
    } else if (!of_partitions && text == NULL && model_known(number)) {
        text_add(c->text, "%lld", (long long)number);
    } else if (replicas.count == 0) {
        cell_text(c, text != NULL || of_partitions ? text : "none");
    }
}

DEFINE_CELL(before_value, void, describe_state(row, false, c))

static void after_value(const struct row *row, struct cell *c)
{
    describe_state(row, true, c);
    if (row->item != NULL) {
        action_format_dirs(row->item, c->text);
    }
}

static void note_value(const struct row *row, struct cell *c)
{
    const struct action_row *planned = row->item;
    if (planned == NULL) {
        CELL_ADD(c, STYLE_WARNING, "left out: %s",
                 ((const struct action_omission *)row->owner)->reason);
    } else if (planned->skip_reason != NULL) {
        text_add(c->text, "skipped: %s", planned->skip_reason);
    } else if (planned->state == ACTION_ROW_FAILED) {
        CELL_ADD(c, STYLE_WARNING, "failed");
    }
}

static const struct column detail_columns[] = {
    {"object", 12, 60, TEXT_NAME, 0, .value = object_value},
    {"before", 8, 60, TEXT_LEFT, 0, .value = before_value},
    {"planned", 8, 60, TEXT_LEFT, 0, .value = after_value},
    {"note", 4, 0, TEXT_LEFT, 0, .value = note_value},
};

static void load_details(struct view *v)
{
    if (list_of(v) == NULL || list_of(v)->count == 0) {
        return;
    }
    const struct change_entry *r = list_of(v)->changes[0].entry;
    for (int i = 0; i < r->omission_count; i++) {
        table_add(&v->table,
                  (struct row){{r->omissions[i].name, r->row_count + i}, NULL, &r->omissions[i]});
    }
    for (int i = 0; i < r->row_count; i++) {
        table_add(&v->table, (struct row){{r->rows[i].topic, i}, &r->rows[i], r});
    }
}

DEFINE_ROW_TEST(is_not_applied, struct action_row, it == NULL || it->state == ACTION_ROW_FAILED)

static void details_head(const struct view *v, struct view_head *h)
{
    if (list_of(v) == NULL || list_of(v)->count == 0) {
        list_head(v, h);
        return;
    }
    const struct change *c = &list_of(v)->changes[0];
    const struct change_entry *r = c->entry;
    const char *obstacle = change_undo_obstacle(c, TEXT_BUFFER);
    HEAD_LINE(h, STYLE_TITLE, "%s", r->title);
    HEAD_LINE(h, STYLE_NORMAL, "started %s by %s on cluster %s",
              time_format_local(r->started_ms, TEXT_BUFFER), r->author, r->cluster_id);
    text_add(view_head_line(h, is_incomplete(c) ? STYLE_WARNING : STYLE_NORMAL), "status: %s%s%s",
             change_status(c), r->undone_by[0] == '\0' ? "" : " by ", r->undone_by);
    if (r->stored.editor != NULL && !str_equal(r->stored.editor, r->author)) {
        HEAD_LINE(h, STYLE_NORMAL, "last updated %s by %s",
                  time_format_local(r->stored.updated_ms, TEXT_BUFFER), r->stored.editor);
    }
    HEAD_LINE(h, STYLE_NORMAL,
              obstacle == NULL ? "to undo: barnabas change undo %s" : "cannot be undone: %s",
              obstacle == NULL ? r->id : obstacle);
    if (v->is_on_screen && table_selected(&v->table) != NULL) {
        /* A narrow screen cuts the note in the table. */
        note_value(table_selected(&v->table), &h->lines[h->count++]);
    }
}

const struct view_ops view_change = {
    .name = "change",
    .position = 350,
    .object = &object_change,
    .tab = "changes",
    VIEW_COLUMNS(detail_columns),
    .destroy = free_list,
    .load = load_details,
    .has_problem = is_not_applied,
    .head = details_head,
    LISTING(.json = changes_json, .csv_lists = {"changes", "left_out"}),
};
