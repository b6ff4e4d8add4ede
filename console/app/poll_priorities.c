#include "console/app/poll_priorities.h"

/* Gives priority to the partitions or groups on screen. */
static void add_rows(const struct ui *ui, int rows, struct poll_scope *scope)
{
    const struct view *v = ui_view(ui);
    size_t first = 0;
    size_t last = ui_visible_rows(ui, rows, &first);
    for (size_t i = first; i < last; i++) {
        const struct row_id *id = &v->table.rows[v->table.shown[i]].id;
        if (v->ops->row_partitions) {
            poll_scope_add_partition(scope, id->name, (int32_t)id->number);
        } else if (v->ops->row_groups) {
            poll_scope_add_group(scope, id->name);
        }
    }
}

struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows)
{
    const struct view *v = ui_view(ui);
    struct poll_scope scope = {.parts = v->ops->parts | POLL_MONITORED_PARTS};
    bool scoped = v->scope.topic != NULL || v->scope.broker != MODEL_NO_BROKER;
    scope.restart_safety = v->id == VIEW_BROKERS || v->id == VIEW_WHAT_IF;
    scope.topic_settings = v->id == VIEW_TOPICS;
    add_rows(ui, rows, &scope);
    if (v->scope.group != NULL) {
        poll_scope_add_group(&scope, v->scope.group);
    }
    if (v->id == VIEW_CONFIGS && scoped) {
        poll_scope_add_settings(&scope, v->scope.topic, v->scope.broker);
    }
    scope.broker_settings = v->id == VIEW_REASSIGNMENTS || (v->id == VIEW_CONFIGS && !scoped);
    if (v->id == VIEW_DIR_REPLICAS) {
        scope.dir_contents[scope.dir_contents_count++] = v->scope.broker;
    }
    action_poll_scope(&ui->action, &scope);
    return scope;
}
