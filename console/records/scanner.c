#include "console/records/scanner_internal.h"

#include <inttypes.h>

#include "common/base/mem.h"
#include "console/records/record_decoder.h"

enum { STEP_NS = 10 * 1000 * 1000, RECORDS_PER_CLOCK_READ = 64 };

/* An expression that exceeds its limits on every record would take a second for each. */
enum { MAX_JQ_ABORTS = 3 };

static void note_reason(struct scanner *s, enum scan_warning kind, const struct err_text *reason,
                        bool hides_matches)
{
    struct scan_tally *t = &s->tallies[kind];
    if (t->reason.text[0] == '\0' || (hides_matches && !t->hides_matches)) {
        err_set(&t->reason, "%s (first at partition %d, offset %" PRId64 ")", reason->text,
                (int)s->message.partition, s->message.offset);
        t->hides_matches = hides_matches;
    }
}

/* Returns false while the field's schema is being fetched. */
static bool decode_field(struct scanner *s, struct message *m, enum message_part part,
                         bool is_searched, bool *failed)
{
    struct err_text error;
    enum err e = record_decoder_decode(s->decoder, m, part, (int64_t)uv_now(s->idle.loop), &error);
    if (e != ERR_NONE && e != ERR_BUSY) {
        *failed = true;
        /* A key that names no registered schema is often just a binary number. */
        bool is_ordinary = e == ERR_NOT_FOUND && part == MESSAGE_KEY;
        note_reason(s, SCAN_UNDECODED, &error,
                    e == ERR_UNREACHABLE || ((is_searched || s->jq != NULL) && !is_ordinary));
    }
    return e != ERR_BUSY;
}

/* Decodes the value only if it is searched or shown. Returns false while a schema is awaited. */
static bool decode_message(struct scanner *s, struct message *m)
{
    bool searches_text = query_has_term(s->query, TERM_TEXT);
    bool searches_key = searches_text || query_has_term(s->query, TERM_KEY);
    bool searches_value = searches_text || query_has_term(s->query, TERM_VALUE);
    bool failed = false;
    if (!decode_field(s, m, MESSAGE_KEY, searches_key, &failed) ||
        ((searches_value || query_matches(s->query, m)) &&
         !decode_field(s, m, MESSAGE_VALUE, searches_value, &failed))) {
        return false;
    }
    s->tallies[SCAN_UNDECODED].records += failed;
    return true;
}

/* Returns true if the expression has output for the record. */
static bool apply_jq(struct scanner *s, struct message *m)
{
    struct jq_result result;
    jq_filter_apply(s->jq, m, &result);
    s->awaits_jq = result.outcome == JQ_PENDING;
    if (s->awaits_jq) {
        return false;
    }
    bool failed = result.outcome == JQ_ERROR || result.outcome == JQ_ABORTED;
    if (failed || result.is_inexact) {
        enum scan_warning kind = failed ? SCAN_JQ_FAILED : SCAN_JQ_INEXACT;
        s->tallies[kind].records++;
        note_reason(s, kind, &result.reason, true);
    }
    s->jq_aborts = result.outcome == JQ_ABORTED ? s->jq_aborts + 1 : 0;
    if (s->jq_aborts == MAX_JQ_ABORTS) {
        err_set(&s->error, "stopped after %d records in a row: %s", MAX_JQ_ABORTS,
                result.reason.text);
        s->failed = true;
    }
    if (result.outcome == JQ_PROJECTION) {
        m->projection = result.projection;
    }
    return result.outcome == JQ_MATCH || result.outcome == JQ_PROJECTION;
}

/* Continues with a record that is in the range and meets the terms. */
static void filter_message(struct scanner *s)
{
    struct message *m = &s->message;
    bool is_omitted = query_omits(s->query, m);
    if (s->jq != NULL && !is_omitted && !apply_jq(s, m)) {
        return;
    }
    s->counts.aborted += m->status == MESSAGE_ABORTED;
    s->counts.uncommitted += m->status == MESSAGE_UNCOMMITTED;
    if (!is_omitted) {
        s->counts.matches++;
        s->events->record(s->ctx, m);
    }
}

/* Returns true if s->message has been read, but its evaluation has not ended. */
static bool is_waiting(const struct scanner *s)
{
    return s->awaits_schema || s->awaits_jq;
}

static void evaluate_message(struct scanner *s)
{
    struct message *m = &s->message;
    if (m->is_marker) {
        s->events->record(s->ctx, m);
        return;
    }
    bool in_range = query_covers_time(s->query, m->timestamp_ms);
    s->awaits_schema = in_range && !s->query->skips_decoding && !decode_message(s, m);
    if (s->awaits_schema) {
        return;
    }
    s->counts.records++;
    if (in_range && query_matches(s->query, m)) {
        filter_message(s);
    }
}

/* Like process_partition(), while the search for the partition's last records goes on. Unreadable
 * offsets are reported later, if they turn out to be in the range. */
static bool count_records(struct scanner *s, struct scan_partition *p, struct batch_reader *reader,
                          uint64_t deadline_ns)
{
    struct message m;
    struct err_text error;
    for (unsigned i = 1; i % RECORDS_PER_CLOCK_READ != 0 || uv_hrtime() <= deadline_ns; i++) {
        enum batch_read read = batch_reader_next(reader, &m, &error);
        p->next = reader->next_offset;
        if (read == BATCH_READ_FAILED) {
            scan_partition_fail(s, p, false, error.text);
            return true;
        }
        if (read == BATCH_READ_END) {
            if (p->next >= p->end) {
                tail_search_end_window(&p->tail);
                scan_partition_continue_search(s->query, p);
            }
            return true;
        }
        if (read == BATCH_READ_RECORD && !m.is_marker && !query_omits(s->query, &m) &&
            !tail_search_add(&p->tail, m.offset)) {
            scan_partition_continue_search(s->query, p);
            return true;
        }
        i = read == BATCH_READ_RECORD ? i : RECORDS_PER_CLOCK_READ - 1;
    }
    return false;
}

/* Processes one partition's part of a response. Returns false if it stopped before the end. */
static bool process_partition(struct scanner *s, struct batch_reader *reader, uint64_t deadline_ns)
{
    struct scan_partition *p = scanner_partition(s, reader->partition);
    struct err_text error;
    if (!p->has_range) {
        return count_records(s, p, reader, deadline_ns);
    }
    for (unsigned i = 1; !s->paused && !s->failed; i++) {
        enum batch_read read =
            is_waiting(s) ? BATCH_READ_RECORD : batch_reader_next(reader, &s->message, &error);
        if (s->awaits_jq) {
            filter_message(s);
        } else if (read == BATCH_READ_RECORD) {
            evaluate_message(s);
        } else if (read == BATCH_READ_SKIPPED) {
            scan_partition_add_gap(p, error.text);
        } else if (read == BATCH_READ_FAILED) {
            scan_partition_fail(s, p, false, error.text);
            return true;
        } else if (read == BATCH_READ_END) {
            return true;
        }
        if (is_waiting(s)) {
            break;
        }
        p->next = reader->next_offset;
        if (p->next >= p->end && !s->query->follow) {
            p->phase = SCAN_ENDED;
        }
        if ((read != BATCH_READ_RECORD || s->jq != NULL || i % RECORDS_PER_CLOCK_READ == 0) &&
            uv_hrtime() > deadline_ns) {
            break;
        }
    }
    return false;
}

/* Works on the oldest response. Returns false if there is none. */
static bool process_response(struct scanner *s)
{
    LIST_FOREACH(node, &s->requests) {
        struct scan_request *request = CONTAINER_OF(node, struct scan_request, link);
        if (s->processing == NULL && request->frame != NULL) {
            s->processing = request;
        }
    }
    struct scan_request *request = s->processing;
    if (request == NULL) {
        return false;
    }
    uint64_t deadline_ns = uv_hrtime() + STEP_NS;
    while (request->reader_count > 0 && process_partition(s, request->readers, deadline_ns)) {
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
    if (s->paused && !paused) {
        scanner_wake(s);
    }
    s->paused = paused;
}

struct scanner *scanner_new(struct uv_loop_s *loop, const struct target *target,
                            const struct query *query, int64_t timeout_ms,
                            const struct scanner_events *events, void *ctx, struct err_text *error)
{
    struct scanner *s = mem_alloc(sizeof *s);
    *s = (struct scanner){.query = query,
                          .events = events,
                          .ctx = ctx,
                          .open_handles = 2,
                          .started_ms = (int64_t)uv_now(loop),
                          .fetch_bytes = SCAN_MIN_FETCH_BYTES};
    if (topic_client_init(&s->client, loop, target, query->topic, timeout_ms, error) != ERR_NONE) {
        mem_free(s);
        return NULL;
    }
    admin_client_set_max_response(s->client.admin, BATCH_READER_MAX_BYTES);
    s->decoder = record_decoder_new(target->settings, query->topic, timeout_ms);
    list_init(&s->requests);
    s->jq = query->jq == NULL ? NULL : jq_filter_new(query->jq, query->topic);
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
