#include "console/features/records/scan/scanner.h"

#include "console/client/admin_client.h"
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/scan/jq_filter.h"
#include "console/features/records/scan/scanner_internal.h"

enum { STEP_NS = 10 * 1000 * 1000 };

/* Works on the oldest response. Returns false if there is none. */
static bool process_response(struct scanner *s)
{
    LIST_FOREACH_ENTRY(request, &s->requests, struct scan_request, link) {
        if (s->processing == NULL && request->frame != NULL) {
            s->processing = request;
        }
    }
    struct scan_request *request = s->processing;
    if (request == NULL) {
        return false;
    }
    uint64_t deadline_ns = uv_hrtime() + STEP_NS;
    while (request->reader_count > 0 &&
           scanner_process_partition(s, request->readers, deadline_ns)) {
        batch_reader_free(request->readers++);
        request->reader_count--;
    }
    /* The record callback may have blocked on a pipe for a long time. */
    uv_update_time(s->idle.loop);
    if (request->reader_count == 0) {
        scan_request_free(request);
        s->processing = NULL;
    }
    return true;
}

static bool has_reached_end(const struct scan_partition *p)
{
    return p->has_range && p->next >= p->end;
}

bool scanner_describe_gap(const struct scanner *s, int index, char out[TEXT_MAX])
{
    const struct scan_partition *p = &s->partitions[index];
    bool has_unread = !has_reached_end(p) || p->error != NULL;
    snprintf(out, TEXT_MAX, "%s-%d: ", s->query->topic, (int)p->id);
    if (p->gap != NULL) {
        text_add(out, "%s", p->gap);
        if (p->gap_count > 1) {
            text_add(out, " (first of %d gaps)", p->gap_count);
        }
        text_add(out, "%s", has_unread ? "; " : "");
    }
    if (!p->has_range) {
        text_add(out, "not read");
    } else if (p->next < p->end) {
        text_add(out, "offsets %" PRId64 " to %" PRId64 " not read", p->next, p->end - 1);
    } else if (has_unread) {
        text_add(out, "not read from offset %" PRId64, p->next);
    }
    if (p->error != NULL) {
        text_add(out, ": %s", p->error);
    }
    return has_unread || p->gap != NULL;
}

static void add_warnings(const struct scanner *s, struct scan_report *r)
{
    static const char *const labels[SCAN_WARNING_COUNT] = {[SCAN_UNDECODED] = "not decoded",
                                                           [SCAN_JQ_FAILED] = "failed in jq",
                                                           [SCAN_JQ_INEXACT] = "may be inexact"};
    for (int kind = 0; kind < SCAN_WARNING_COUNT; kind++) {
        const struct scan_tally *t = &s->tallies[kind];
        if (t->records > 0) {
            text_add(r->warnings[kind], "%s %s: %s", TEXT_COUNT(t->records), labels[kind],
                     t->reason.text);
            r->incomplete = r->incomplete || t->hides_matches;
        }
    }
}

static void build_report(const struct scanner *s, struct scan_report *r)
{
    bool started = s->partition_count > 0;
    int ranged = 0;
    *r = (struct scan_report){.counts = s->counts,
                              .partitions = s->partition_count,
                              .finished = started,
                              .caught_up = started};
    if (s->failed || (!started && s->error.text[0] != '\0')) {
        text_add(r->problem, "%s", s->error.text);
        r->problem_count++;
    }
    for (int i = 0; i < s->partition_count; i++) {
        const struct scan_partition *p = &s->partitions[i];
        bool has_problem = p->error != NULL || p->gap != NULL;
        if (has_problem && r->problem_count++ == 0) {
            scanner_describe_gap(s, i, r->problem);
        }
        r->finished = r->finished && p->phase == SCAN_ENDED;
        r->caught_up = r->caught_up && (has_reached_end(p) || p->error != NULL);
        r->partitions_read += has_reached_end(p) && !has_problem;
        if (p->has_range) {
            int64_t end = s->query->follow ? p->high_watermark : p->end;
            r->first_offset = p->first;
            r->offsets_read += p->next - p->first;
            r->offsets_total += (p->next > end ? p->next : end) - p->first;
            ranged++;
        }
    }
    if (ranged > 0 && !s->query->follow) {
        /* A partition whose range is unknown counts as an average one, not as finished. */
        r->offsets_total += (r->offsets_total / ranged + 1) * (s->partition_count - ranged);
    }
    r->finished = r->finished || s->failed;
    r->incomplete = r->problem_count > 0;
    add_warnings(s, r);
}

static void on_timer(uv_timer_t *timer)
{
    scanner_wake(timer->data);
}

static void step(uv_idle_t *idle)
{
    struct scanner *s = idle->data;
    struct scan_report report;
    bool worked = !s->paused && !s->failed && process_response(s);
    if (!s->paused && !s->failed) {
        scanner_send_requests(s);
    }
    build_report(s, &report);
    if (!worked || s->awaits_schema) {
        uv_idle_stop(idle);
        if (!report.finished && !s->paused) {
            uv_timer_start(&s->timer, on_timer,
                           s->awaits_schema ? RECORD_DECODER_POLL_MS : SCAN_POLL_MS, 0);
        }
    }
    s->events->progress(s->ctx, &report);
}

void scanner_wake(struct scanner *s)
{
    uv_idle_start(&s->idle, step);
}

void scanner_set_paused(struct scanner *s, bool paused)
{
    int64_t now_ms = (int64_t)uv_now(s->idle.loop);
    if (s->paused && !paused) {
        /* A partition is not retried during a pause, so the pause does not count as failing. */
        FOR_EACH_MUTABLE(p, s->partitions, s->partition_count) {
            p->failing_since_ms = MIN(now_ms, p->failing_since_ms + now_ms - s->paused_ms);
        }
        scanner_wake(s);
    }
    s->paused_ms = s->paused ? s->paused_ms : now_ms;
    s->paused = paused;
}

struct offset_range scanner_unread_range(const struct scanner *s, int index)
{
    return (struct offset_range){s->partitions[index].next, s->partitions[index].end};
}

bool scanner_next_offset(const struct scanner *s, int index, int32_t *partition, int64_t *offset)
{
    *partition = s->partitions[index].id;
    *offset = s->partitions[index].next;
    return s->partitions[index].has_range && !s->failed;
}

const struct topic_client *scanner_client(const struct scanner *s)
{
    return &s->client;
}

struct scanner *scanner_new(struct uv_loop_s *loop, const struct target *target,
                            const struct query *query, int64_t timeout_ms,
                            const struct scanner_events *events, void *ctx, struct err_text *error)
{
    struct scanner *s =
        MEM_NEW(struct scanner, .query = query, .events = events, .ctx = ctx, .open_handles = 2,
                .started_ms = (int64_t)uv_now(loop), .fetch_bytes = SCAN_MIN_FETCH_BYTES);
    if (topic_client_init(&s->client, loop, target, query->topic, timeout_ms, error) != ERR_NONE) {
        mem_free(s);
        return NULL;
    }
    admin_client_set_max_response(s->client.admin, BATCH_READER_MAX_BYTES);
    s->decoder = record_decoder_new(target->settings, query->topic, timeout_ms);
    list_init(&s->requests);
    s->jq = query->jq == NULL ? NULL : jq_filter_new(query->jq, query->topic, target->settings);
    uv_idle_init(loop, &s->idle);
    uv_timer_init(loop, &s->timer);
    s->idle.data = s->timer.data = s;
    scanner_wake(s);
    return s;
}

static void on_closed(uv_handle_t *handle)
{
    struct scanner *s = handle->data;
    if (--s->open_handles == 0) {
        mem_free(s);
    }
}

void scanner_free(struct scanner *s)
{
    if (s == NULL) {
        return;
    }
    jq_filter_free(s->jq);
    scan_queue_clear(&s->queue);
    topic_client_free(&s->client);
    LIST_FOREACH(node, &s->requests) {
        scan_request_free(CONTAINER_OF(node, struct scan_request, link));
    }
    for (int i = 0; i < s->partition_count; i++) {
        mem_free(s->partitions[i].error);
        mem_free(s->partitions[i].gap);
        marker_index_free(&s->partitions[i].markers);
    }
    mem_free(s->partitions);
    record_decoder_free(s->decoder);
    uv_close((uv_handle_t *)&s->idle, on_closed);
    uv_close((uv_handle_t *)&s->timer, on_closed);
}
