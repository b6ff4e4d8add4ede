#include "console/app/record_loader.h"

#include <string.h>

void reader_init(struct reader *r, struct ui *ui, struct asker *asker, void (*changed)(void *ctx),
                 void *ctx)
{
    *r = (struct reader){.ui = ui, .asker = asker, .changed = changed, .ctx = ctx};
}

static void on_messages(void *ctx, const struct messages *m)
{
    struct reader *r = ctx;
    view_take_messages(ui_view(r->ui), m);
    r->changed(r->ctx);
}

/* Nobody can be asked. */
static void say_why(struct view *v, const char *why)
{
    struct messages *m = messages_new(v->scope.topic, v->scope.partition, v->from);
    m->error = why;
    view_take_messages(v, m);
    messages_unref(m);
}

void reader_follow(struct reader *r)
{
    struct view *v = ui_view(r->ui);
    if (!v->wants_messages || r->peek.busy || r->ui->model == NULL) {
        return;
    }
    const struct model_partition *p =
        model_find_partition(r->ui->model, v->scope.topic, v->scope.partition);
    v->wants_messages = false;
    if (p == NULL) {
        say_why(v, "the cluster no longer lists this partition");
    } else if (p->leader == MODEL_NO_BROKER) {
        say_why(v, "it has no leader: nobody can read it");
    } else {
        peek_start(&r->peek, r->asker, v->scope.topic, v->scope.partition, p->leader, v->from,
                   on_messages, r);
    }
}

void reader_tick(struct reader *r)
{
    struct view *v = ui_view(r->ui);
    if (v->id == VIEW_MESSAGES && v->from.kind == MESSAGES_TAIL && !r->ui->paused) {
        v->wants_messages = true;
    }
}

bool reader_is_quiet(const struct reader *r)
{
    return !r->peek.busy && !ui_view(r->ui)->wants_messages;
}

void reader_free(struct reader *r)
{
    peek_free(&r->peek);
}
