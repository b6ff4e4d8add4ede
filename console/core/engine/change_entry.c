#include "console/core/engine/change_entry.h"

#include <jansson.h>

#include "common/base/crc32c.h"
#include "console/core/engine/action_ops.h"
#include "console/core/text/command.h"

struct change_entry *change_entry_new(void)
{
    struct change_entry *r = mem_zalloc(sizeof *r);
    r->irreversible = r->kind = r->title = r->cluster_id = r->user = r->author = r->group =
        r->topic = r->status = r->undone_by = r->undoes = r->parent = r->server = "";
    r->broker = MODEL_NO_BROKER;
    return r;
}

void change_entry_free(struct change_entry *r)
{
    if (r != NULL) {
        json_decref(r->notes);
        arena_free(&r->row_arena);
        arena_free(&r->arena);
        mem_free(r);
    }
}

void change_entry_drop_rows(struct change_entry *r)
{
    arena_free(&r->row_arena);
    r->rows = NULL;
    r->omissions = NULL;
    r->row_count = r->omission_count = 0;
}

bool change_entry_has_recreated_topic(const struct change_entry *r, const struct model *m)
{
    for (int i = 0; i < r->row_count; i++) {
        /* Look up the topic that this change affects. A config change stores its topic in r->topic,
         * and a partition change stores it in row->topic. */
        const struct action_row *row = &r->rows[i];
        const struct model_topic *t =
            model_find_topic(m, r->topic[0] != '\0' ? r->topic : row->topic);
        if (t != NULL && !uuid_is_zero(&t->id) && !uuid_is_zero(&row->topic_id) &&
            !uuid_equal(&t->id, &row->topic_id)) {
            return true;
        }
    }
    return false;
}

int change_entry_compare_objects(const struct checked_object *a, const struct checked_object *b)
{
    return a->type != b->type ? COMPARE(b->type, a->type) : strcmp(a->name, b->name);
}

char *change_entry_digest_server(const char *url, char out[TEXT_MAX])
{
    return text_format(out, "%08" PRIx32, crc32c(url, strlen(url)));
}

bool change_entry_is_for_server(const struct change_entry *r, const char *url)
{
    return command_list_contains(r->server,
                                 r->is_remote ? change_entry_digest_server(url, TEXT_BUFFER) : url);
}

char *change_entry_format_progress(const struct change_entry *r, const struct model *m,
                                   char out[TEXT_MAX])
{
    int done = 0;
    int total = 0;
    out[0] = '\0';
    if (r->is_remote && !r->stored.has_plan) {
        return text_format(out, "%s", r->stored.progress);
    }
    if ((r->phases & (1u << ACTION_PHASE_REPLICAS | 1u << ACTION_PHASE_LEADERS)) == 0) {
        return out;
    }
    FOR_EACH(row, r->rows, r->row_count) {
        const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
        total += row->skip_reason == NULL && row->partition >= 0;
        done += row->skip_reason == NULL && p != NULL && !model_is_reassigning(p) &&
                (action_brokers_equal(row->replicas, row->to_replicas)
                     ? p->leader == row->after
                     : action_has_target_replicas(p, row->to_replicas));
    }
    return text_format(out, "%s of %s partition%s", TEXT_COUNT(done), TEXT_COUNT(total),
                       text_plural(total));
}
