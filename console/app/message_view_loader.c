#include "console/app/message_view_loader.h"

#include <string.h>

void record_loader_init(struct record_loader *r, struct ui *ui, struct admin_client *admin,
                        void (*changed)(void *ctx), void *ctx)
{
    *r = (struct record_loader){.ui = ui, .admin = admin, .changed = changed, .ctx = ctx};
}

static void on_messages(void *ctx, const struct record_page *m)
{
    struct record_loader *r = ctx;
    view_set_messages(ui_view(r->ui), m);
    r->changed(r->ctx);
}

/* Shows an error in place of the records when no fetch can be sent. */
static void show_error(struct view *v, const char *why)
{
    struct record_page *m = record_page_new(v->scope.topic, v->scope.partition, v->from);
    m->error = why;
    view_set_messages(v, m);
    record_page_unref(m);
}

void record_loader_update(struct record_loader *r)
{
    struct view *v = ui_view(r->ui);
    if (!v->wants_messages || r->peek.busy || r->ui->model == NULL) {
        return;
    }
    const struct model_partition *p =
        model_find_partition(r->ui->model, v->scope.topic, v->scope.partition);
    v->wants_messages = false;
    if (p == NULL) {
        show_error(v, "the cluster no longer lists this partition");
    } else if (p->leader == MODEL_NO_BROKER) {
        show_error(v, "cannot read records: the partition has no leader");
    } else {
        record_fetcher_start(&r->peek, r->admin, v->scope.topic, v->scope.partition, p->leader,
                             v->from, on_messages, r);
    }
}

void record_loader_tick(struct record_loader *r)
{
    struct view *v = ui_view(r->ui);
    if (v->id == VIEW_MESSAGES && v->from.kind == RECORD_PAGE_TAIL && !r->ui->paused) {
        v->wants_messages = true;
    }
}

bool record_loader_is_idle(const struct record_loader *r)
{
    return !r->peek.busy && !ui_view(r->ui)->wants_messages;
}

void record_loader_free(struct record_loader *r)
{
    record_fetcher_free(&r->peek);
}
