#include "console/core/app/poll_priorities.h"

#include "console/core/app/output/listing.h"
#include "console/core/term/column.h"

/* Gives priority to the partitions or groups on screen. */
static void add_rows(const struct ui *ui, int rows, struct poll_scope *scope)
{
    const struct view *v = ui_view(ui);
    size_t first = 0;
    size_t last = ui_visible_rows(ui, rows, &first);
    for (size_t i = first; i < last; i++) {
        const struct row *row = &v->table.rows[v->table.shown[i]];
        const struct row_id *id = &row->id;
        struct object o = {v->ops->rows, id->name, id->number, v, .row = row};
        if (v->ops->identify_row != NULL) {
            v->ops->identify_row(&o);
        }
        if (v->ops->rows == &object_partition) {
            poll_scope_add_partition(scope, id->name, (int32_t)id->number);
        } else if (o.kind == &object_group) {
            poll_scope_add_group(scope, o.name);
        }
    }
}

struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows)
{
    const struct view *v = ui_view(ui);
    struct poll_scope scope = {.parts = v->ops->parts | v->ops->optional_parts |
                                        ui_prompt_parts(ui) | POLL_MONITORED_PARTS};
    poll_scope_add_history(&scope);
    add_rows(ui, rows, &scope);
    if (v->scope.group != NULL) {
        poll_scope_add_group(&scope, v->scope.group);
    }
    listing_add_to_scope(
        &(struct view_poll){&v->scope, v, .connection = ui->target, .scope = &scope});
    /* The time of a topic's last write is read along with its settings. */
    scope.topic_settings |= object_selected(v, OBJECT_OF_VIEW).kind == &object_topic;
    action_poll_scope(&ui->action, &scope);
    return scope;
}
