#include "console/features/records/screens/record_session.h"

#include "console/features/records/scan/key_scan.h"
#include "console/features/records/scan/record_producer.h"
#include "console/features/records/screens/record_view.h"

/* A search continues behind other screens. A tail stops while it is hidden, and while a command is
 * being typed that may refer to the selected record. */
static void update_pause(struct record_session *s)
{
    const struct view *v = ui_view(s->ui);
    bool full = record_list_is_full(s->list);
    bool held =
        s->list->query.follow ? record_view_list(v) != s->list || (full && v->table.moved) : full;
    s->list->paused = held || (s->list->query.follow && s->list->report.caught_up &&
                               (s->ui->paused || s->ui->prompt.open));
    scanner_set_paused(s->scanner, s->list->paused);
}

static void on_record(void *ctx, const struct message *m)
{
    struct record_session *s = ctx;
    while (record_list_is_full(s->list)) {
        record_list_drop_oldest(s->list, 1);
    }
    record_list_add(s->list, m);
    update_pause(s);
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct record_session *s = ctx;
    const struct scan_report *before = &s->list->report;
    if (s->list->topic_count == 0 && report->offsets_read == before->offsets_read &&
        report->counts.records == before->counts.records && report->finished == before->finished &&
        report->caught_up == before->caught_up && strcmp(report->problem, before->problem) == 0) {
        return;
    }
    record_list_report(s->list, report);
    /* The rows must be reloaded at once, because they may point to dropped records. */
    if (record_view_list(ui_view(s->ui)) == s->list) {
        view_reload(ui_view(s->ui));
    }
    screen_tasks_request_redraw(s->host);
}

static void stop_scan(struct record_session *s)
{
    scanner_free(s->scanner);
    record_list_unref(s->list);
    s->scanner = NULL;
    s->list = NULL;
}

static void update_scan(struct record_session *s)
{
    static const struct scanner_events events = {on_record, on_progress};
    struct record_list *shown = record_view_list(ui_view(s->ui));
    if (s->list != NULL && (s->list->refs == 1 || s->list->needs_scan || s->list->cancelled ||
                            s->list->report.finished)) {
        stop_scan(s);
    }
    if (shown != NULL && shown->needs_scan && !shown->cancelled) {
        if (s->list != NULL) {
            record_list_restart(s->list);
            stop_scan(s);
        }
        s->list = shown;
        shown->refs++;
        shown->needs_scan = false;
        s->scanner = scanner_new(s->host->loop, s->host->target, &shown->query, s->host->timeout_ms,
                                 &events, s, NULL);
        ASSERT(s->scanner != NULL); /* The poller accepted the same addresses. */
    }
    if (s->list != NULL) {
        update_pause(s);
    }
}

static struct partitioner_choice choose_partitioner(const struct record_session *s)
{
    return s->outgoing_keys == NULL ? (struct partitioner_choice){0}
                                    : partitioner_choose(&s->outgoing_keys->sample, NULL);
}

static void on_produced(void *ctx)
{
    struct record_session *s = ctx;
    bool produced = record_producer_result(s->producer)->produced > 0;
    struct partitioner_choice choice = choose_partitioner(s);
    bool is_doubtful = produced && choice.verdict != PARTITIONER_DECIDED;
    ui_set_message(s->ui,
                   is_doubtful ? STYLE_WARNING
                   : produced  ? STYLE_GOOD
                               : STYLE_CRITICAL,
                   "%s%s", record_producer_describe(s->producer, TEXT_BUFFER),
                   is_doubtful ? "; its producers may put this key elsewhere" : "");
    RELEASE_AND_NULL(key_scan_free, s->outgoing_keys);
    s->ui->bell = s->ui->bell || !produced;
    RELEASE_AND_NULL(record_producer_free, s->producer);
    MEM_FREE_AND_NULL(s->choices->outgoing);
    s->host->changed(s->host->ctx);
}

static void produce(struct record_session *s)
{
    s->producer = record_producer_new(s->host->loop, s->host->target, s->choices->outgoing_topic,
                                      s->host->timeout_ms, NULL);
    ASSERT(s->producer != NULL);
    record_producer_settings(s->producer)->partitioner = choose_partitioner(s).partitioner;
    record_producer_send(s->producer, s->choices->outgoing, 1, on_produced, s);
}

/* Produces the confirmed record, or names the hash in its preview, once the keys are sampled. */
static void use_sample(void *ctx)
{
    struct record_session *s = ctx;
    struct record_view *r = record_view_of(ui_view(s->ui));
    if (s->choices->outgoing != NULL) {
        produce(s);
    } else if (s->outgoing_keys != NULL && r != NULL && r->partitioner == NULL) {
        r->partitioner = mem_alloc(sizeof *r->partitioner);
        *r->partitioner = choose_partitioner(s);
        screen_tasks_request_redraw(s->host);
    }
}

/* The sample of a preview is kept for the confirmed record, so that both use the same hash. */
static void update_outgoing(struct record_session *s)
{
    struct view *v = ui_view(s->ui);
    const struct message *m = s->choices->outgoing;
    const char *topic = s->choices->outgoing_topic;
    if (s->producer != NULL) {
        return;
    }
    if (m == NULL && record_view_is_draft(v)) {
        m = record_view_message(v);
        topic = v->scope.topic;
    }
    bool needs_hash = m != NULL && m->partition == ANY_PARTITION && m->key.raw.size >= 0;
    if (s->outgoing_keys != NULL &&
        (!needs_hash || !str_equal(s->outgoing_keys->query.topic, topic))) {
        RELEASE_AND_NULL(key_scan_free, s->outgoing_keys);
    }
    if (needs_hash && s->outgoing_keys == NULL) {
        struct record_view *r = record_view_of(v);
        if (r != NULL) {
            MEM_FREE_AND_NULL(r->partitioner);
        }
        s->outgoing_keys =
            key_scan_new(s->host->loop, s->host->target, topic, s->host->timeout_ms, use_sample, s);
    } else if (!needs_hash || s->outgoing_keys->is_finished) {
        use_sample(s);
    }
}

static void start(void *state, struct task_host *host)
{
    struct record_session *s = state;
    s->host = host;
    s->ui = host->ui;
    schema_session_start(s, host->loop);
}

static void update(void *state, UNUSED struct task_host *host)
{
    struct record_session *s = state;
    s->choices = record_view_ui(s->ui);
    update_scan(s);
    schema_session_update(s);
    update_outgoing(s);
}

static bool is_idle(const void *state)
{
    const struct record_session *s = state;
    return s->producer == NULL && (s->outgoing_keys == NULL || s->outgoing_keys->is_finished) &&
           s->schemas.decoder == NULL &&
           (s->list == NULL || s->list->paused || s->list->report.caught_up);
}

static void stop(void *state)
{
    struct record_session *s = state;
    stop_scan(s);
    schema_session_stop(s);
    if (s->producer != NULL) {
        fprintf(stderr, "barnabas: closed while producing. %s\n",
                record_producer_describe(s->producer, TEXT_BUFFER));
    } else if (s->outgoing_keys != NULL && s->choices->outgoing != NULL) {
        fprintf(stderr, "barnabas: closed before the record was produced\n");
    }
    key_scan_free(s->outgoing_keys);
    record_producer_free(s->producer);
}

const struct screen_task record_session_task = {sizeof(struct record_session), start, update,
                                                is_idle, stop};
