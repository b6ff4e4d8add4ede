#include "console/core/app/poll_priorities.h"

#include "console/core/app/output/listing_gaps.h"
#include "console/core/snapshot/timeline.h"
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
        if (v->ops->rows == OBJECT_PARTITION) {
            poll_scope_add_partition(scope, id->name, (int32_t)id->number);
        } else if (o.kind == OBJECT_GROUP) {
            poll_scope_add_group(scope, o.name);
        }
    }
}

void poll_scope_add_view_settings(struct poll_scope *scope, const struct view_target *view)
{
    const struct view_ops *ops = view_ops_of(view->id);
    const struct listing *listing = listing_of(view->id);
    scope->topic_settings = listing->polls_topic_settings && view->section == NULL;
    scope->broker_settings = listing->polls_broker_settings;
    scope->features = view->section == &section_features;
    if (ops->source == SOURCE_HISTORY) {
        poll_scope_add_history(scope);
        (void)timeline_format_selection(view->events.user, view->topic, view->group,
                                        scope->history_selection);
    }
    scope->service_subject = view->connector == NULL ? NULL : mem_strdup(view->connector);
    scope->service_detail =
        listing->service_detail != SERVICE_STATES ? listing->service_detail : SERVICE_TOPICS;
    if (view->section == &section_loggers) {
        poll_scope_add_loggers(scope, view->broker);
    } else if (ops->rows == OBJECT_SETTING && view->group != NULL) {
        poll_scope_add_named_settings(scope, CONFIG_RESOURCE_GROUP, view->group);
    } else if (ops->rows == OBJECT_SETTING && !scope->features) {
        poll_scope_add_settings(scope, view->topic, view->broker);
    }
}

struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows)
{
    const struct view *v = ui_view(ui);
    struct poll_scope scope = {.parts = v->ops->parts | v->ops->optional_parts |
                                        ui_prompt_parts(ui) | POLL_MONITORED_PARTS};
    poll_scope_add_history(&scope);
    scope.restart_safety = listing_of(v->id)->polls_restart_safety;
    add_rows(ui, rows, &scope);
    if (v->scope.group != NULL) {
        poll_scope_add_group(&scope, v->scope.group);
    }
    poll_scope_add_view_settings(&scope, &v->scope);
    /* On the screen, a broker's settings include its log levels, and the cluster's its features. */
    if (v->ops->rows == OBJECT_SETTING && v->scope.section == NULL && v->scope.topic == NULL &&
        v->scope.group == NULL) {
        scope.features = v->scope.broker == MODEL_NO_BROKER;
        if (!scope.features) {
            poll_scope_add_loggers(&scope, v->scope.broker);
        }
    }
    /* The page of a topic or group has an Access tab unless ACLs are off. */
    if ((v->scope.topic != NULL || v->scope.group != NULL) && v->model != NULL &&
        !v->model->security.has_probed_authorizer && !v->model->security.restricted) {
        scope.parts |= 1u << MODEL_ACLS;
    }
    /* The time of a topic's last write is read along with its settings. */
    scope.topic_settings |= object_selected(v, OBJECT_OF_VIEW).kind == OBJECT_TOPIC;
    if (v->ops->object == OBJECT_DIRECTORY) {
        scope.dir_contents[scope.dir_contents_count++] = v->scope.broker;
    }
    action_poll_scope(&ui->action, &scope);
    return scope;
}
