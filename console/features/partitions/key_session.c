#include "console/features/partitions/key_session.h"

#include "console/core/app/interactive/screen_tasks.h"

enum { KEY_SESSION_INTERVAL_MS = 10000 };

struct key_session {
    struct task_host *host;
    struct scanner *scanner; /* NULL between samples. */
    struct query query;
    struct key_sample sample;
    bool is_finished;
    int64_t started_ms;
    int64_t high_watermark; /* The partition's, when the sample started. */
};

static void on_record(void *ctx, const struct message *m)
{
    struct key_session *k = ctx;
    key_sample_add(&k->sample, m);
    scanner_set_paused(k->scanner, key_sample_is_full(&k->sample));
}

static bool shows_sampled_partition(const struct key_session *k)
{
    const struct view *v = ui_view(k->host->ui);
    return v->ops->object == &object_partition && k->host->ui->recorded == NULL &&
           v->scope.partition == k->query.partition && strcmp(v->scope.topic, k->query.topic) == 0;
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct key_session *k = ctx;
    if (k->is_finished || !(report->finished || key_sample_is_full(&k->sample))) {
        return;
    }
    k->is_finished = true;
    if (shows_sampled_partition(k)) {
        struct view *v = ui_view(k->host->ui);
        struct key_summary *keys = v->state = v->state != NULL ? v->state : mem_alloc(sizeof *keys);
        key_sample_finish(&k->sample, keys);
        text_add(keys->problem, "%s", report->problem);
        view_reload(v);
    }
    screen_tasks_request_redraw(k->host);
}

static void stop(void *state)
{
    struct key_session *k = state;
    if (k->scanner != NULL) {
        struct key_summary unused;
        key_sample_finish(&k->sample, &unused);
        scanner_free(k->scanner);
        query_free(&k->query);
        k->scanner = NULL;
    }
}

static void update(void *state, struct task_host *host)
{
    static const struct scanner_events events = {on_record, on_progress};
    struct key_session *k = state;
    k->host = host;
    const struct view *v = ui_view(k->host->ui);
    if (k->scanner != NULL && (k->is_finished || !shows_sampled_partition(k))) {
        stop(k);
    }
    if (k->scanner != NULL || v->ops->object != &object_partition ||
        k->host->ui->recorded != NULL || v->model == NULL) {
        return;
    }
    const struct model_partition *p =
        model_find_partition(v->model, v->scope.topic, v->scope.partition);
    const struct key_summary *keys = v->state;
    int64_t now_ms = (int64_t)uv_now(k->host->loop);
    bool is_due = !k->host->ui->paused && now_ms - k->started_ms >= KEY_SESSION_INTERVAL_MS;
    if (p == NULL || (keys != NULL && !(is_due && (p->high_watermark != k->high_watermark ||
                                                   keys->problem[0] != '\0')))) {
        return;
    }
    *k = (struct key_session){host, .started_ms = now_ms, .high_watermark = p->high_watermark};
    query_init(&k->query, v->scope.topic, v->scope.partition);
    k->query.from = (struct position){POSITION_OFFSETS_BEFORE_END, KEY_SAMPLE_OFFSETS};
    k->scanner = scanner_new(k->host->loop, k->host->target, &k->query, k->host->timeout_ms,
                             &events, k, NULL);
    ASSERT(k->scanner != NULL); /* The poller accepted the same addresses. */
}

static bool is_idle(const void *state)
{
    return ((const struct key_session *)state)->scanner == NULL;
}

const struct screen_task key_session_task = {sizeof(struct key_session), .update = update,
                                             .is_idle = is_idle, .stop = stop};
