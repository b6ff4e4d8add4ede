#include "console/core/change_journal/change_notices.h"

#include "console/core/engine/action_ops.h"
#include "console/core/engine/undo.h"
#include "console/core/snapshot/healing.h"

enum { READ_EVERY_MS = 1000 };

static void read_journal(struct change_notices *n, const char *cluster_id)
{
    n->list.cluster = n->interrupted.cluster = &n->cluster;
    change_list_update(&n->list, cluster_id, NULL);
    FOR_EACH(c, n->list.changes, n->list.count) {
        if (c->listed && !c->running && !c->entry->stored.is_running &&
            c->entry->status[0] == '\0') {
            change_list_update(&n->interrupted, cluster_id, c->entry->id);
            return;
        }
    }
    change_list_free(&n->interrupted);
}

static bool is_drained(const struct change_list *list, int32_t broker)
{
    FOR_EACH(c, list->changes, list->count) {
        if (c->listed && !c->entry->is_remote &&
            (c->entry->broker == broker || action_brokers_contain(c->entry->brokers, broker))) {
            const struct action_ops *ops = action_kind_named(c->entry->kind);
            return ops != NULL && ops->replay.empties_broker && !c->entry->has_healing;
        }
    }
    return false;
}

static void describe_interrupted(const struct change_entry *entry, struct model *draft)
{
    const struct action_ops *ops = action_kind_named(entry->kind);
    bool can_resume = entry->is_procedure || (ops != NULL && ops->replay.resume != NULL);
    char *progress = change_entry_format_progress(entry, draft, TEXT_BUFFER);
    const char *author = entry->is_remote ? TEXT_FORMAT(" by %s", entry->author) : "";
    can_resume &= undo_find_shared_obstacle(entry, TEXT_BUFFER) == NULL;
    draft->interrupted = arena_printf(&draft->arena, "\"%s\"%s was interrupted%s%s", entry->title,
                                      author, progress[0] == '\0' ? "" : " at ", progress);
    draft->interrupted_advice = arena_printf(
        &draft->arena, "%s %s; to dismiss it: barnabas change forget %s",
        can_resume ? "to continue: barnabas change continue" : "check it: barnabas change describe",
        entry->id, entry->id);
}

void change_notices_apply(void *ctx, struct model *draft)
{
    struct change_notices *n = ctx;
    const struct shared_entries *stored = shared_entries_of(draft);
    if (draft->cluster_id != NULL && (llabs(draft->taken_ms - n->read_ms) >= READ_EVERY_MS ||
                                      stored->version != n->read_version)) {
        n->read_ms = draft->taken_ms;
        n->read_version = stored->version;
        n->cluster.listing = stored;
        read_journal(n, draft->cluster_id);
        n->cluster.listing = NULL;
    }
    for (int i = 0; i < draft->broker_count; i++) {
        int32_t id = draft->brokers[i].id;
        draft->brokers[i].is_drained =
            model_find_goal(draft, HEALING_DRAIN, id) != NULL || is_drained(&n->list, id);
    }
    draft->interrupted = draft->interrupted_advice = NULL;
    if (n->interrupted.count > 0) {
        describe_interrupted(n->interrupted.changes[0].entry, draft);
    }
}

void change_notices_free(struct change_notices *n)
{
    change_list_free(&n->list);
    change_list_free(&n->interrupted);
}
