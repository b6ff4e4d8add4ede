#include "console/app/poll_priorities.h"

#include "console/actions/engine/journal_entry.h"
#include "console/actions/engine/replication_throttle.h"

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

void poll_scope_add_entry(const struct journal_entry *r, struct poll_scope *scope)
{
    for (int i = 0; r != NULL && i < r->row_count; i++) {
        if (r->rows[i].partition >= 0) {
            scope->parts |= 1u << MODEL_OFFSETS;
            poll_scope_add_partition(scope, r->rows[i].topic, r->rows[i].partition);
        }
    }
}

void poll_scope_add_log_dirs(const struct action_spec *spec, struct poll_scope *scope)
{
    if (spec->id == ACTION_MOVE_DIR || spec->directory[0] != '\0') {
        scope->parts |= 1u << MODEL_LOG_DIRS | 1u << MODEL_SETTINGS;
        scope->dir_contents[scope->dir_contents_count++] = spec->broker;
    }
    if (spec->id == ACTION_MOVE_DIR) {
        poll_scope_add_settings(scope, "", spec->broker);
    }
    if (spec->id == ACTION_SKIP_DAMAGE) {
        scope->parts |= 1u << MODEL_LOG_DIRS;
        scope->current_damage = true;
    }
}

/* Requests the configs, groups and offsets that the current admin action needs in the next poll,
 * regardless of which view is on screen. */
static void add_action(const struct action *a, struct poll_scope *scope)
{
    if (a->state == ACTION_CLOSED) {
        return;
    }
    action_poll_scope(a, scope);
    poll_scope_add_log_dirs(&a->spec, scope);
    if (a->spec.id == ACTION_THROTTLE) {
        scope->parts |= 1u << MODEL_SETTINGS;
        scope->broker_settings = true;
    }
    if (a->spec.id == ACTION_SECURITY) {
        scope->parts |= MODEL_SECURITY_PARTS;
    }
    if (a->spec.id == ACTION_ABORT_TRANSACTION) {
        scope->parts |= 1u << MODEL_TRANSACTIONS;
    }
    if (a->spec.id == ACTION_CONFIG) {
        scope->parts |= 1u << MODEL_SETTINGS;
        poll_scope_add_settings(scope, a->spec.topic, a->spec.broker);
    }
    if (a->spec.group[0] != '\0' && a->spec.ops == NULL) {
        poll_scope_add_group(scope, a->spec.group);
        poll_scope_add_entry(a->spec.selection, scope);
        poll_scope_add_entry(a->spec.entry, scope);
        scope->at_ms = a->spec.reset_target == ACTION_TO_TIME ? a->spec.offset : 0;
    }
}

struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows)
{
    const struct view *v = ui_view(ui);
    struct poll_scope scope = {.parts = v->ops->parts | POLL_MONITORED_PARTS};
    bool scoped = v->scope.topic != NULL || v->scope.broker != MODEL_NO_BROKER;
    scope.restart_safety = v->id == VIEW_BROKERS;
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
    add_action(&ui->action, &scope);
    return scope;
}
