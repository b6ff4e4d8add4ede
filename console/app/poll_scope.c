#include "console/app/poll_scope.h"

#include "console/actions/journal_entry.h"

enum { MOST_PARTITIONS = 500 }; /* of the topics on one screen */

/* Their followers' lag, and what was set on them. */
static void add_topic(const struct ui *ui, const char *name, struct poll_want *want)
{
    const struct model_topic *t = ui->model == NULL ? NULL : model_find_topic(ui->model, name);
    poll_want_add_settings(want, name, MODEL_NO_BROKER);
    for (int i = 0; t != NULL && i < t->partition_count; i++) {
        if (want->partition_count < MOST_PARTITIONS) {
            poll_want_add_partition(want, name, t->partitions[i].partition);
        }
    }
}

static void add_rows(const struct ui *ui, int rows, struct poll_want *want)
{
    const struct view *v = ui_view(ui);
    size_t first = 0;
    size_t last = ui_visible(ui, rows, &first);
    for (size_t i = first; i < last; i++) {
        const struct row_id *id = &v->table.rows[v->table.shown[i]].id;
        if (v->ops->row_partitions) {
            poll_want_add_partition(want, id->name, (int32_t)id->number);
        } else if (v->ops->row_groups) {
            poll_want_add_group(want, id->name);
        } else if (v->id == VIEW_TOPICS) {
            add_topic(ui, id->name, want);
        }
    }
}

void wants_add_rows(const struct action_record *r, struct poll_want *want)
{
    for (int i = 0; r != NULL && i < r->row_count; i++) {
        if (r->rows[i].partition >= 0) {
            want->parts |= 1u << MODEL_OFFSETS;
            poll_want_add_partition(want, r->rows[i].topic, r->rows[i].partition);
        }
    }
}

/* What it rests on beside the verdict's parts, wherever it was opened. */
static void add_action(const struct action *a, struct poll_want *want)
{
    if (a->state == ACTION_CLOSED) {
        return;
    }
    if (a->wish.id == ACTION_THROTTLE) {
        want->parts |= 1u << MODEL_SETTINGS;
        want->broker_settings = true;
    }
    if (a->wish.id == ACTION_CONFIG) {
        want->parts |= 1u << MODEL_SETTINGS;
        poll_want_add_settings(want, a->wish.topic, a->wish.broker);
    }
    if (a->wish.group[0] != '\0') {
        want->parts |= 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS;
        poll_want_add_group(want, a->wish.group);
        wants_add_rows(a->wish.chosen, want);
        wants_add_rows(a->wish.record, want);
        want->at_ms = a->wish.to == ACTION_TO_TIME ? a->wish.offset : 0;
    }
}

struct poll_want wants_of(const struct ui *ui, int rows)
{
    const struct view *v = ui_view(ui);
    /* The verdict stands above every screen. */
    struct poll_want want = {.parts = v->ops->parts | MODEL_VERDICT_PARTS};
    bool one = v->scope.topic != NULL || v->scope.broker != MODEL_NO_BROKER;
    add_rows(ui, rows, &want);
    if (v->scope.group != NULL) {
        poll_want_add_group(&want, v->scope.group);
    }
    if (v->id == VIEW_CONFIGS && one) {
        poll_want_add_settings(&want, v->scope.topic, v->scope.broker);
    }
    want.broker_settings = v->id == VIEW_MOVES || (v->id == VIEW_CONFIGS && !one);
    add_action(&ui->action, &want);
    return want;
}
