#include "console/features/partitions/key_session.h"

#include "console/features/records/scan/scanner.h"
#include "console/features/records/screens/record_session.h"

static void on_record(void *ctx, const struct message *m)
{
    struct key_session *k = &((struct record_session *)ctx)->keys;
    key_sample_add(&k->sample, m);
    scanner_set_paused(k->scanner, key_sample_is_full(&k->sample));
}

static bool shows_sampled_partition(const struct record_session *s)
{
    const struct view *v = ui_view(s->ui);
    return v->ops->object == OBJECT_PARTITION && s->ui->recorded == NULL &&
           v->scope.partition == s->keys.query.partition &&
           strcmp(v->scope.topic, s->keys.query.topic) == 0;
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct record_session *s = ctx;
    struct key_session *k = &s->keys;
    if (k->is_finished || !(report->finished || key_sample_is_full(&k->sample))) {
        return;
    }
    k->is_finished = true;
    if (shows_sampled_partition(s)) {
        struct view *v = ui_view(s->ui);
        v->keys = v->keys != NULL ? v->keys : mem_alloc(sizeof *v->keys);
        key_sample_finish(&k->sample, v->keys);
        text_add(v->keys->problem, "%s", report->problem);
        view_reload(v);
    }
    record_session_request_redraw(s);
}

void key_session_stop(struct record_session *s)
{
    struct key_session *k = &s->keys;
    if (k->scanner != NULL) {
        struct key_summary unused;
        key_sample_finish(&k->sample, &unused);
        scanner_free(k->scanner);
        query_free(&k->query);
        k->scanner = NULL;
    }
}

void key_session_update(struct record_session *s)
{
    static const struct scanner_events events = {on_record, on_progress};
    struct key_session *k = &s->keys;
    const struct view *v = ui_view(s->ui);
    if (k->scanner != NULL && (k->is_finished || !shows_sampled_partition(s))) {
        key_session_stop(s);
    }
    if (k->scanner != NULL || v->ops->object != OBJECT_PARTITION || s->ui->recorded != NULL ||
        v->model == NULL) {
        return;
    }
    const struct model_partition *p =
        model_find_partition(v->model, v->scope.topic, v->scope.partition);
    int64_t now_ms = (int64_t)uv_now(s->redraw.loop);
    bool is_due = !s->ui->paused && now_ms - k->started_ms >= KEY_SESSION_INTERVAL_MS;
    if (p == NULL || (v->keys != NULL && !(is_due && (p->high_watermark != k->high_watermark ||
                                                      v->keys->problem[0] != '\0')))) {
        return;
    }
    *k = (struct key_session){.started_ms = now_ms, .high_watermark = p->high_watermark};
    query_init(&k->query, v->scope.topic, v->scope.partition);
    k->query.from = (struct position){POSITION_OFFSETS_BEFORE_END, KEY_SAMPLE_OFFSETS};
    k->scanner =
        scanner_new(s->redraw.loop, &s->target, &k->query, s->timeout_ms, &events, s, NULL);
    ASSERT(k->scanner != NULL); /* The poller accepted the same addresses. */
}
