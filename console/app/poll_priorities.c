#include "console/app/poll_priorities.h"

#include "console/term/column.h"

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

void poll_scope_add_view_settings(struct poll_scope *scope, const struct view_target *view)
{
    scope->topic_settings = view->id == VIEW_TOPICS;
    scope->broker_settings = view->id == VIEW_REASSIGNMENTS;
    scope->features = view->id == VIEW_FEATURES;
    if (view->id == VIEW_EVENTS) {
        poll_scope_add_history(scope);
        text_format(scope->history_selection, "%s%.255s", view->group != NULL ? "group " : "",
                    text_or(view->group, text_or(view->topic, "")));
    }
    scope->connector = view->connector == NULL ? NULL : mem_strdup(view->connector);
    scope->connect_detail = view->id == VIEW_CONNECTOR           ? CONNECT_CONFIG
                            : view->id == VIEW_CONNECTOR_OFFSETS ? CONNECT_OFFSETS
                            : view->id == VIEW_CONNECTOR_PLUGINS ? CONNECT_PLUGINS
                                                                 : CONNECT_TOPICS;
    if (view->id == VIEW_LOGGERS) {
        poll_scope_add_loggers(scope, view->broker);
    } else if (view->id == VIEW_CONFIGS && view->group != NULL) {
        poll_scope_add_named_settings(scope, CONFIG_RESOURCE_GROUP, view->group);
    } else if (view->id == VIEW_CONFIGS) {
        poll_scope_add_settings(scope, view->topic, view->broker);
    }
}

struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows)
{
    const struct view *v = ui_view(ui);
    struct poll_scope scope = {.parts = v->ops->parts | POLL_MONITORED_PARTS};
    poll_scope_add_history(&scope);
    scope.restart_safety = v->id == VIEW_BROKERS || v->id == VIEW_WHAT_IF;
    add_rows(ui, rows, &scope);
    if (v->scope.group != NULL) {
        poll_scope_add_group(&scope, v->scope.group);
    }
    poll_scope_add_view_settings(&scope, &v->scope);
    if (v->id == VIEW_DIR_REPLICAS) {
        scope.dir_contents[scope.dir_contents_count++] = v->scope.broker;
    }
    action_poll_scope(&ui->action, &scope);
    return scope;
}
