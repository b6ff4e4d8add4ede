#include "console/core/change_journal/change_list.h"

#include "console/base/json_strings.h"
#include "console/core/change_journal/change_file.h"
#include "console/core/engine/undo.h"

/* Journal files only grow, so an unchanged size means unchanged contents. */
static enum err read_change(struct change_list *old, const char *root, const char *id, bool in_full,
                            struct change *c, struct err_text *text)
{
    *c = (struct change){.file_bytes = change_file_bytes(root, id)};
    FOR_EACH_MUTABLE(known, old->changes, old->count) {
        if (known->entry != NULL && known->file_bytes == c->file_bytes &&
            strcmp(known->entry->id, id) == 0) {
            *c = *known;
            known->entry = NULL;
            return ERR_NONE;
        }
    }
    RETURN_IF_ERROR(change_file_read(root, id, &c->entry, text));
    c->object_count =
        ARRAY_SUM(int, row, c->entry->rows, c->entry->row_count, row->skip_reason == NULL);
    if (!in_full) {
        change_entry_drop_rows(c->entry); /* A plan can have many thousands. */
    }
    return ERR_NONE;
}

void change_list_update(struct change_list *h, const char *cluster_id, const char *id)
{
    char root[STATE_PATH_BYTES];
    LOCAL_ARENA(arena);
    char **ids = NULL;
    struct change_list old = *h;
    *h = (struct change_list){0};
    int count = change_file_root(root, &h->error) != ERR_NONE ? 0
                : id != NULL                                  ? 1
                             : change_file_list(root, &arena, &ids);
    h->changes = mem_array((size_t)count + 1, sizeof *h->changes);
    for (int i = 0, listed = 0, direct = 0; i < count; i++) {
        struct change *c = &h->changes[h->count];
        struct err_text text;
        const char *name = id != NULL ? id : ids[i];
        bool is_direct = change_file_is_direct(name);
        if (listed == CHANGE_LIST_MAX_LISTED || (is_direct && direct == CHANGE_LIST_MAX_DIRECT)) {
            h->older_count++;
            continue;
        }
        enum err e = read_change(&old, root, name, id != NULL, c, &text);
        if (e == ERR_NONE) {
            c->running = (is_direct || c->entry->status[0] == '\0') &&
                         change_file_is_locked(root, c->entry->id);
            c->listed = id != NULL ||
                        (c->entry->parent[0] == '\0' &&
                         (cluster_id == NULL || strcmp(cluster_id, c->entry->cluster_id) == 0));
            *(is_direct ? &direct : &listed) += c->listed;
            h->count++;
        } else if (id != NULL || e != ERR_CORRUPT) { /* An incomplete plan has sent nothing. */
            h->error = text;
        }
    }
    change_list_free(&old);
}

void change_list_free(struct change_list *h)
{
    for (int i = 0; i < h->count; i++) {
        change_entry_free(h->changes[i].entry);
    }
    mem_free(h->changes);
    *h = (struct change_list){0};
}

const char *change_status(const struct change *c)
{
    return c->running ? "running" : c->entry->status[0] != '\0' ? c->entry->status : "interrupted";
}

const char *change_undo_obstacle(const struct change *c)
{
    return !c->entry->reversible            ? undo_irreversible_reason(c->entry)
           : c->entry->undone_by[0] != '\0' ? "it has already been undone"
           : undo_changed_nothing(c->entry) ? "it changed nothing"
           : c->running                     ? "it is still running"
                                            : NULL;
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
