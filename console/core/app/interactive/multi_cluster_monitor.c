#include "console/core/app/interactive/multi_cluster_monitor.h"

#include <uv.h>

#include "console/base/clock.h"
#include "console/client/config/cluster_context.h"
#include "console/client/config/connection_options.h"
#include "console/core/poller/poller.h"
#include "console/core/text/causes.h"

enum { FIRST_REFRESH_MS = 300, REFRESH_INTERVAL_MS = 1000, MESSAGE_BYTES = 300 };

struct monitored_cluster {
    char name[CONTEXT_NAME_BYTES];
    struct target target;
    struct context context;
    struct connection_options *way;
    struct poll *poll; /* NULL if the connection could not be configured. */
    struct health_summary {
        bool awaits_services;
        enum model_health verdict;
        int64_t taken_ms;
        char top_problem[MESSAGE_BYTES]; /* The most severe health problem. */
        /* `newest` is the latest health, possibly from partial poll results. `completed` is the
         * health from the last complete poll. */
    } newest, completed;
    char why[MESSAGE_BYTES]; /* The current connection error, or "". */
};

struct multi_cluster_monitor {
    uv_timer_t clock;
    void (*changed)(void *ctx);
    void *ctx;
    struct monitored_cluster *clusters;
    int count;
    struct view_context rows[CONTEXT_MONITOR_MAX];
    struct view_contexts shown;
};

static void on_snapshot(void *ctx, const struct model *m)
{
    struct monitored_cluster *w = ctx;
    struct model_cause causes[MODEL_MAX_CAUSES];
    int count = model_causes(m, causes);
    w->newest =
        (struct health_summary){.verdict = model_evaluate_health(m), .taken_ms = m->taken_ms};
    w->newest.awaits_services = m->awaits_services;
    if (count > 0) {
        snprintf(w->newest.top_problem, sizeof w->newest.top_problem, "%.*s",
                 (int)sizeof w->newest.top_problem - 1, causes[0].what);
    }
}

static void on_poll_ended(void *ctx, const char *why)
{
    struct monitored_cluster *w = ctx;
    w->completed = w->newest;
    snprintf(w->why, sizeof w->why, "%s", why);
}

static enum err create_poller(struct monitored_cluster *w, uv_loop_t *loop, struct err_text *text)
{
    static const struct poll_events events = {on_snapshot, on_poll_ended};
    RETURN_IF_ERROR(context_apply(&w->target, &w->context, text));
    if (connection_options_need_prompt(w->context.settings)) {
        return ERR_FAIL(text, ERR_ACCESS, "password required; press Enter to connect");
    }
    RETURN_IF_ERROR(connection_options_new(w->context.settings, &w->way, text));
    return poll_new(loop, w->target.bootstrap, w->way, POLL_STAGE_MS, POLL_REQUEST_MS, &events, w,
                    &w->poll, text);
}

static void start_monitoring(struct monitored_cluster *w, uv_loop_t *loop)
{
    struct err_text text = {""};
    w->target.context = w->name;
    enum err e = create_poller(w, loop, &text);
    if (e != ERR_NONE) {
        snprintf(w->why, sizeof w->why, "%.299s", text.text);
        return;
    }
    struct poll_scope scope = {.parts = MODEL_HEALTH_PARTS,
                               .services = w->target.settings,
                               .standard_apis = w->target.standard_apis};
    poll_set_interval(w->poll, CONTEXT_MONITOR_INTERVAL_MS);
    poll_set_scope(w->poll, &scope);
}

static void refresh(struct multi_cluster_monitor *c)
{
    for (int i = 0; i < c->count; i++) {
        const struct monitored_cluster *w = &c->clusters[i];
        c->rows[i] = (struct view_context){
            .name = w->name,
            .bootstrap = text_or(w->target.bootstrap, ""),
            .health = w->completed.verdict,
            .age_ms =
                w->completed.taken_ms == 0 ? MODEL_UNKNOWN : clock_ms() - w->completed.taken_ms,
            .problem = w->why[0] != '\0' ? w->why : w->completed.top_problem,
            .unreachable = w->why[0] != '\0',
        };
    }
}

static void on_clock(uv_timer_t *timer)
{
    struct multi_cluster_monitor *c = timer->data;
    refresh(c);
    c->changed(c->ctx);
}

struct multi_cluster_monitor *multi_cluster_monitor_new(struct uv_loop_s *loop,
                                                        void (*changed)(void *ctx), void *ctx)
{
    char names[CONTEXT_MONITOR_MAX][CONTEXT_NAME_BYTES];
    struct multi_cluster_monitor *c = mem_zalloc(sizeof *c);
    c->changed = changed;
    c->ctx = ctx;
    c->count = context_names(names, CONTEXT_MONITOR_MAX);
    c->clusters = mem_array((size_t)c->count + 1, sizeof *c->clusters);
    for (int i = 0; i < c->count; i++) {
        memcpy(c->clusters[i].name, names[i], sizeof names[i]);
        start_monitoring(&c->clusters[i], loop);
    }
    c->shown = (struct view_contexts){c->rows, c->count};
    refresh(c);
    uv_timer_init(loop, &c->clock);
    c->clock.data = c;
    uv_timer_start(&c->clock, on_clock, FIRST_REFRESH_MS, REFRESH_INTERVAL_MS);
    return c;
}

void multi_cluster_monitor_pause(struct multi_cluster_monitor *c, bool paused)
{
    for (int i = 0; i < c->count; i++) {
        if (c->clusters[i].poll != NULL) {
            poll_set_paused(c->clusters[i].poll, paused);
        }
    }
    if (paused) {
        uv_timer_stop(&c->clock);
    } else if (!uv_is_active((uv_handle_t *)&c->clock)) {
        uv_timer_start(&c->clock, on_clock, FIRST_REFRESH_MS, REFRESH_INTERVAL_MS);
    }
}

const struct view_contexts *multi_cluster_monitor_rows(const struct multi_cluster_monitor *c)
{
    return &c->shown;
}

bool multi_cluster_monitor_all_reported(const struct multi_cluster_monitor *c)
{
    return !ARRAY_ANY(cluster, c->clusters, c->count,
                      (cluster->completed.taken_ms == 0 || cluster->completed.awaits_services) &&
                          cluster->why[0] == '\0');
}

void multi_cluster_monitor_stop(struct multi_cluster_monitor *c)
{
    for (int i = 0; c != NULL && i < c->count; i++) {
        if (c->clusters[i].poll != NULL) {
            RELEASE_AND_NULL(poll_free, c->clusters[i].poll);
        }
    }
    if (c != NULL) {
        uv_close((uv_handle_t *)&c->clock, NULL);
    }
}

void multi_cluster_monitor_free(struct multi_cluster_monitor *c)
{
    for (int i = 0; c != NULL && i < c->count; i++) {
        connection_options_free(c->clusters[i].way);
        context_free(&c->clusters[i].context);
    }
    if (c != NULL) {
        mem_free(c->clusters);
        mem_free(c);
    }
}
