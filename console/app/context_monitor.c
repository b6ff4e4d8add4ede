#include "console/app/context_monitor.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <uv.h>

#include "common/base/mem.h"
#include "common/base/config.h"
#include "console/model/clock.h"
#include "console/cluster/poller.h"
#include "console/cluster/config/context.h"
#include "console/cluster/config/connection_options.h"

enum { FIRST_MS = 300, SECOND_MS = 1000, WHY_BYTES = 300 };

struct watched {
    char name[CONTEXT_NAME_BYTES];
    struct target target;
    struct context context;
    struct way *way;
    struct poll *poll; /* NULL: it cannot be asked */
    struct judgement {
        enum model_verdict verdict;
        int64_t taken_ms;
        char first[WHY_BYTES]; /* reason of the verdict */
    } newest, whole;           /* of part of a round, perhaps; of the last one that ended */
    char why[WHY_BYTES];       /* it does not answer at present; "" */
};

struct contexts {
    uv_timer_t clock;
    void (*changed)(void *ctx);
    void *ctx;
    struct watched *all;
    int count;
    struct view_context rows[CONTEXTS_MOST];
    struct view_contexts shown;
};

static void updated(void *ctx, const struct model *m)
{
    struct watched *w = ctx;
    struct model_reason reasons[MODEL_MAX_REASONS];
    int count = model_reasons(m, reasons);
    w->newest = (struct judgement){.verdict = model_judge(m), .taken_ms = m->taken_ms};
    if (count > 0) {
        model_reason_text(&reasons[0], w->newest.first, sizeof w->newest.first);
    }
}

static void ended(void *ctx, const char *why)
{
    struct watched *w = ctx;
    w->whole = w->newest;
    snprintf(w->why, sizeof w->why, "%s", why);
}

/* Somebody would have to type, and the terminal is in use. */
static bool wants_password(const struct settings *s)
{
    const char *protocol = settings_string(s, "security.protocol");
    const char *config = settings_string(s, "sasl.jaas.config");
    return protocol != NULL && strncmp(protocol, "SASL", 4) == 0 && config != NULL &&
           strstr(config, "password") == NULL && settings_string(s, "password.file") == NULL &&
           getenv("BARNABAS_PASSWORD") == NULL;
}

static void watch(struct watched *w, uv_loop_t *loop)
{
    static const struct poll_events events = {updated, ended};
    struct err_text text = {""};
    w->target.context = w->name;
    enum err e = context_apply(&w->target, &w->context, &text);
    if (e == ERR_NONE && wants_password(w->context.settings)) {
        err_set(&text, "it wants a password: Enter asks for it");
        e = ERR_ACCESS;
    }
    if (e == ERR_NONE) {
        e = way_new(w->context.settings, &w->way, &text);
    }
    if (e == ERR_NONE) {
        e = poll_new(loop, w->target.bootstrap, w->way, POLL_STAGE_MS, POLL_REQUEST_MS, &events, w,
                     &w->poll, &text);
    }
    if (e != ERR_NONE) {
        snprintf(w->why, sizeof w->why, "%.299s", text.text);
        return;
    }
    struct poll_want want = {.parts = MODEL_VERDICT_PARTS};
    poll_set_interval(w->poll, CONTEXTS_EVERY_MS);
    poll_set_want(w->poll, &want);
}

static void refresh(struct contexts *c)
{
    for (int i = 0; i < c->count; i++) {
        const struct watched *w = &c->all[i];
        c->rows[i] = (struct view_context){
            .name = w->name,
            .where = w->target.bootstrap == NULL ? "" : w->target.bootstrap,
            .verdict = w->whole.verdict,
            .age_ms = w->whole.taken_ms == 0 ? MODEL_UNKNOWN : clock_ms() - w->whole.taken_ms,
            .why = w->why[0] != '\0' ? w->why : w->whole.first,
            .silent = w->why[0] != '\0',
        };
    }
}

static void on_clock(uv_timer_t *timer)
{
    struct contexts *c = timer->data;
    refresh(c);
    c->changed(c->ctx);
}

struct contexts *contexts_new(struct uv_loop_s *loop, void (*changed)(void *ctx), void *ctx)
{
    char names[CONTEXTS_MOST][CONTEXT_NAME_BYTES];
    struct contexts *c = mem_zalloc(sizeof *c);
    c->changed = changed;
    c->ctx = ctx;
    c->count = context_names(names, CONTEXTS_MOST);
    c->all = mem_array((size_t)c->count + 1, sizeof *c->all);
    for (int i = 0; i < c->count; i++) {
        memcpy(c->all[i].name, names[i], sizeof names[i]);
        watch(&c->all[i], loop);
    }
    c->shown = (struct view_contexts){c->rows, c->count};
    refresh(c);
    uv_timer_init(loop, &c->clock);
    c->clock.data = c;
    uv_timer_start(&c->clock, on_clock, FIRST_MS, SECOND_MS);
    return c;
}

void contexts_pause(struct contexts *c, bool paused)
{
    for (int i = 0; i < c->count; i++) {
        if (c->all[i].poll != NULL) {
            poll_set_paused(c->all[i].poll, paused);
        }
    }
    if (paused) {
        uv_timer_stop(&c->clock);
    } else if (!uv_is_active((uv_handle_t *)&c->clock)) {
        uv_timer_start(&c->clock, on_clock, FIRST_MS, SECOND_MS);
    }
}

const struct view_contexts *contexts_shown(const struct contexts *c)
{
    return &c->shown;
}

bool contexts_settled(const struct contexts *c)
{
    for (int i = 0; i < c->count; i++) {
        if (c->all[i].whole.taken_ms == 0 && c->all[i].why[0] == '\0') {
            return false;
        }
    }
    return true;
}

void contexts_stop(struct contexts *c)
{
    for (int i = 0; c != NULL && i < c->count; i++) {
        if (c->all[i].poll != NULL) {
            poll_free(c->all[i].poll);
            c->all[i].poll = NULL;
        }
    }
    if (c != NULL) {
        uv_close((uv_handle_t *)&c->clock, NULL);
    }
}

void contexts_free(struct contexts *c)
{
    for (int i = 0; c != NULL && i < c->count; i++) {
        way_free(c->all[i].way);
        context_free(&c->all[i].context);
    }
    if (c != NULL) {
        mem_free(c->all);
        mem_free(c);
    }
}
