#include "console/core/app/output/print_contexts.h"

#include "console/core/app/interactive/multi_cluster_monitor.h"
#include "console/core/app/output/list_options.h"
#include "console/core/app/output/listing.h"
#include "console/core/poller/session.h"

struct context_poll {
    struct session session;
    struct multi_cluster_monitor *contexts;
};

static void on_contexts(void *ctx)
{
    struct context_poll *r = ctx;
    if (multi_cluster_monitor_all_reported(r->contexts)) {
        session_stop(&r->session);
    }
}

int print_contexts_run(const struct options *o)
{
    struct context_poll r;
    session_open(&r.session, NULL, NULL);
    session_set_deadline(&r.session, o->timeout_ms);
    r.contexts = multi_cluster_monitor_new(&r.session.loop, on_contexts, &r);
    session_run(&r.session);
    struct view *v = view_new(&(struct view_target){.ops = &view_contexts});
    v->contexts = multi_cluster_monitor_rows(r.contexts);
    view_reload(v);
    int status =
        ARRAY_ALL(c, v->contexts->items, v->contexts->count, model_known(c->age_ms)) ? 0 : 3;
    if (!list_options_print_view(o, v)) {
        status = 2;
    }
    view_free(v);
    multi_cluster_monitor_stop(r.contexts);
    session_close(&r.session);
    multi_cluster_monitor_free(r.contexts);
    return fflush(stdout) == 0 ? status : 1;
}
