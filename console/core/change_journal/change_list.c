#include "console/core/change_journal/change_list.h"

#include "console/base/json_strings.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/engine/undo.h"

static int count_objects(const struct change_entry *r)
{
    return r->is_remote ? r->stored.object_count
                        : ARRAY_SUM(int, row, r->rows, r->row_count, row->skip_reason == NULL);
}

static bool is_running(const char *root, const struct change_entry *r)
{
    return (r->stored.is_running && !r->stored.is_being_undone) ||
           (!r->is_remote && (change_file_is_direct(r->id) || r->status[0] == '\0') &&
            change_file_is_locked(root, r->id));
}

struct sources {
    char root[STATE_PATH_BYTES];
    struct change_list old;
    char **ids; /* Of the files, newest first. */
    int id_count;
    struct change_entry **remote;
    const char *cluster_id;
};

/* Journal files only grow, so an unchanged size means unchanged contents. */
static enum err read_change(struct sources *from, const char *id, struct change *c,
                            struct err_text *text)
{
    struct cluster_changes *cluster = from->old.cluster;
    *c = (struct change){.file_bytes = change_file_bytes(from->root, id),
                         .edition = cluster_changes_edition(cluster, id)};
    FOR_EACH_MUTABLE(known, from->old.changes, from->old.count) {
        if (known->entry != NULL && known->file_bytes == c->file_bytes &&
            strcmp(known->entry->id, id) == 0 && known->edition == c->edition) {
            *c = *known;
            known->entry = NULL;
            return ERR_NONE;
        }
    }
    RETURN_IF_ERROR(change_file_read(from->root, id, &c->entry, text));
    cluster_changes_merge(cluster, c->entry);
    c->object_count = count_objects(c->entry);
    change_entry_drop_rows(c->entry); /* A plan can have many thousands. */
    return ERR_NONE;
}

static void add_files(struct change_list *h, struct sources *from)
{
    for (int i = 0, listed = 0, direct = 0; i < from->id_count; i++) {
        struct change *c = &h->changes[h->count];
        struct err_text text;
        bool is_direct = change_file_is_direct(from->ids[i]);
        if (listed == CHANGE_LIST_MAX_LISTED || (is_direct && direct == CHANGE_LIST_MAX_DIRECT)) {
            h->older_count++;
            continue;
        }
        enum err e = read_change(from, from->ids[i], c, &text);
        if (e == ERR_NONE) {
            c->running = is_running(from->root, c->entry);
            c->listed =
                c->entry->parent[0] == '\0' &&
                (from->cluster_id == NULL || str_equal(from->cluster_id, c->entry->cluster_id));
            *(is_direct ? &direct : &listed) += c->listed;
            h->count++;
        } else if (e != ERR_CORRUPT) { /* An incomplete plan has sent nothing. */
            h->error = text;
        }
    }
}

DEFINE_ORDER(newest_id_first, char *, strcmp(*b, *a))

/* Takes the entries that have no file, and frees the others. The files keep the order of their ids,
 * which holds even if the clock was set back. */
static void add_remote(struct change_list *h, const struct sources *from)
{
    int listed = 0;
    int at = 0;
    for (struct change_entry **r = from->remote; *r != NULL; r++) {
        char *id = (*r)->id;
        bool has_file = ARRAY_SEARCH(&id, from->ids, from->id_count, newest_id_first) != NULL;
        bool fits = listed < CHANGE_LIST_MAX_LISTED || (*r)->status[0] == '\0';
        h->older_count += !has_file && !fits;
        if (has_file || !fits) {
            change_entry_free(*r);
            continue;
        }
        while (at < h->count && h->changes[at].entry->started_ms > (*r)->started_ms) {
            at++;
        }
        memmove(h->changes + at + 1, h->changes + at,
                (size_t)(h->count++ - at) * sizeof *h->changes);
        h->changes[at++] = (struct change){*r, count_objects(*r), .file_bytes = -1,
                                           .running = is_running(from->root, *r), .listed = true};
        h->has_remote = true;
        listed++;
    }
    mem_free(from->remote);
}

/* The view of one change updates it after every key, and a plan can take long to parse. */
static void read_one(struct change_list *h, struct sources *from, const char *id)
{
    struct change *c = h->changes = mem_array(1, sizeof *h->changes);
    struct change *known = from->old.count == 1 ? from->old.changes : NULL;
    *c = (struct change){.file_bytes = change_file_bytes(from->root, id),
                         .listed = true,
                         .edition = cluster_changes_edition(h->cluster, id)};
    if (known != NULL && str_equal(known->entry->id, id) && known->file_bytes == c->file_bytes &&
        known->edition == c->edition) {
        c->entry = known->entry;
        known->entry = NULL;
    } else {
        struct err_text text;
        if (cluster_changes_read(h->cluster, from->root, id, &c->entry, &text) != ERR_NONE) {
            h->error = text;
            return;
        }
    }
    c->object_count = count_objects(c->entry);
    c->running = is_running(from->root, c->entry);
    h->count = 1;
}

static void read_all(struct change_list *h, struct sources *from)
{
    LOCAL_ARENA(arena);
    size_t remote_count = 0;
    from->id_count = change_file_list(from->root, &arena, &from->ids);
    from->remote = cluster_changes_list(h->cluster);
    while (from->remote[remote_count] != NULL) {
        remote_count++;
    }
    h->changes = mem_array((size_t)from->id_count + remote_count + 1, sizeof *h->changes);
    add_files(h, from);
    add_remote(h, from);
}

void change_list_update(struct change_list *h, const char *cluster_id, const char *id)
{
    struct sources from = {.old = *h, .cluster_id = cluster_id};
    *h = (struct change_list){.cluster = h->cluster};
    if (change_file_root(from.root, &h->error) == ERR_NONE) {
        if (id != NULL) {
            read_one(h, &from, id);
        } else {
            read_all(h, &from);
        }
    }
    change_list_free(&from.old);
}

void change_list_free(struct change_list *h)
{
    for (int i = 0; i < h->count; i++) {
        change_entry_free(h->changes[i].entry);
    }
    mem_free(h->changes);
    *h = (struct change_list){.cluster = h->cluster};
}

const char *change_status(const struct change *c)
{
    return c->running ? "running" : c->entry->status[0] != '\0' ? c->entry->status : "interrupted";
}

const char *change_progress(const struct change *c)
{
    const char *progress = text_or(c->entry->stored.progress, "");
    return c->entry->status[0] == '\0' && progress[0] != '\0' ? progress : NULL;
}

const char *change_undo_obstacle(const struct change *c, char out[TEXT_MAX])
{
    return !c->entry->reversible            ? undo_irreversible_reason(c->entry)
           : c->entry->undone_by[0] != '\0' ? "it has already been undone"
           : undo_changed_nothing(c->entry) ? "it changed nothing"
           : c->running                     ? "it is still running"
                                            : undo_find_shared_obstacle(c->entry, out);
}

static json_t *object_json(const struct action_row *row)
{
    json_t *o = json_object();
    bool is_text = row->from_text != NULL || row->to_text != NULL;
    change_file_set(o, "name", json_text_encode(row->topic));
    change_file_set(o, "partition", change_file_number(row->partition));
    change_file_set(o, "before",
                    is_text ? json_text_encode(row->from_text) : change_file_number(row->before));
    change_file_set(o, "after",
                    is_text ? json_text_encode(row->to_text) : change_file_number(row->after));
    if (row->replicas.count > 0) {
        change_file_set(o, "replicas_before", change_file_brokers(row->replicas));
        change_file_set(o, "replicas_after", change_file_brokers(row->to_replicas));
    }
    change_file_set_group_and_dirs(o, row);
    change_file_set(o, "skip_reason", json_text_encode(row->skip_reason));
    change_file_set(o, "failed", json_boolean(row->state == ACTION_ROW_FAILED));
    return o;
}

static json_t *change_json(const struct change *c, bool details)
{
    const struct change_entry *r = c->entry;
    json_t *o = json_object();
    change_file_set(o, "id", json_text_encode(r->id));
    change_file_set(o, "action", json_text_encode(r->title));
    change_file_set(o, "cluster_id", json_text_encode(r->cluster_id));
    change_file_set(o, "user", json_text_encode(r->user));
    change_file_set(o, "started_ms", change_file_number(r->started_ms));
    change_file_set(o, "status", json_text_encode(change_status(c)));
    change_file_set(o, "reversible", json_boolean(r->reversible));
    change_file_set(o, "irreversible_reason",
                    json_text_encode(r->reversible ? NULL : undo_irreversible_reason(r)));
    change_file_set(o, "undone_by",
                    json_text_encode(r->undone_by[0] == '\0' ? NULL : r->undone_by));
    const struct stored_change *stored = &r->stored;
    change_file_set(o, "author", json_text_encode(r->author));
    change_file_set(o, "shared", json_boolean(stored->version != 0));
    change_file_set(o, "updated_by", json_text_encode(stored->editor));
    change_file_set(o, "progress", json_text_encode(change_progress(c)));
    if (details) {
        json_t *objects = JSON_ARRAY_OF(item, r->rows, r->row_count, object_json(item));
        change_file_set(o, "changes", objects);
        change_file_set(o, "left_out", change_file_omissions(r->omissions, r->omission_count));
    }
    return o;
}

json_t *change_list_json(const struct change_list *h, bool details)
{
    if (details) {
        return h->count == 0 ? json_null() : change_json(&h->changes[0], true);
    }
    json_t *list = json_array();
    for (int i = 0; i < h->count; i++) {
        if (h->changes[i].listed) {
            json_array_append_new(list, change_json(&h->changes[i], false));
        }
    }
    return list;
}
