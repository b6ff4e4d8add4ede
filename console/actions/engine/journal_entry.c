#include "console/actions/engine/journal_entry.h"

#include <string.h>

#include "common/base/mem.h"

struct journal_entry *journal_entry_new(void)
{
    struct journal_entry *r = mem_zalloc(sizeof *r);
    r->irreversible = r->kind = r->title = r->cluster_id = r->user = r->group = r->topic =
        r->status = r->undone_by = r->parent = "";
    r->broker = MODEL_NO_BROKER;
    return r;
}

void journal_entry_free(struct journal_entry *r)
{
    if (r != NULL) {
        arena_free(&r->arena);
        mem_free(r);
    }
}

bool journal_entry_has_recreated_topic(const struct journal_entry *r, const struct model *m)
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
