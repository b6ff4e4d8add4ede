/* The scanner's work on each record: decoding, the query's terms, and its jq expression. */
#include "console/features/records/formats/record_decoder.h"
#include "console/features/records/scan/jq_filter.h"
#include "console/features/records/scan/scanner_internal.h"
#include "console/features/records/scan/tail_search.h"

enum { RECORDS_PER_CLOCK_READ = 64, MAX_QUEUE_BYTES = 1 << 20 };

/* An expression that exceeds its limits on every record would take a second for each. */
enum { MAX_JQ_ABORTS = 3 };

static void note_reason(struct scanner *s, const struct message *m, enum scan_warning kind,
                        const struct err_text *reason, bool hides_matches)
{
    struct scan_tally *t = &s->tallies[kind];
    if (t->reason.text[0] == '\0' || (hides_matches && !t->hides_matches)) {
        err_set(&t->reason, "%s (first at partition %d, offset %" PRId64 ")", reason->text,
                (int)m->partition, m->offset);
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
        note_reason(s, m, SCAN_UNDECODED, &error,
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
static bool apply_jq_result(struct scanner *s, struct message *m, const struct jq_result *result)
{
    bool failed = result->outcome == JQ_ERROR || result->outcome == JQ_ABORTED;
    if (failed || result->is_inexact) {
        enum scan_warning kind = failed ? SCAN_JQ_FAILED : SCAN_JQ_INEXACT;
        s->tallies[kind].records++;
        note_reason(s, m, kind, &result->reason, true);
    }
    s->jq_aborts = result->outcome == JQ_ABORTED ? s->jq_aborts + 1 : 0;
    if (s->jq_aborts == MAX_JQ_ABORTS) {
        err_set(&s->error, "stopped after %d records in a row: %s", MAX_JQ_ABORTS,
                result->reason.text);
        s->failed = true;
    }
    if (result->outcome == JQ_PROJECTION) {
        m->projection = result->projection;
    }
    return result->outcome == JQ_MATCH || result->outcome == JQ_PROJECTION;
}

/* Counts and delivers a marker or a matching record. `m` is NULL for any other record. */
static void deliver(struct scanner *s, const struct message *m)
{
    bool is_marker = m != NULL && m->is_marker;
    s->counts.records += !is_marker;
    if (m != NULL && !is_marker) {
        s->counts.aborted += m->status == MESSAGE_ABORTED;
        s->counts.uncommitted += m->status == MESSAGE_UNCOMMITTED;
        s->counts.matches += !query_omits(s->query, m);
    }
    if (m != NULL && !query_omits(s->query, m)) {
        s->events->record(s->ctx, m);
    }
}

static bool needs_jq(const struct scanner *s, const struct message *m)
{
    return m != NULL && !m->is_marker && !query_omits(s->query, m);
}

/* `m` is as for deliver(). */
static void enqueue(struct scanner *s, const struct message *m, int64_t offset)
{
    struct scan_queue *q = &s->queue;
    q->items[q->count++] = (struct scan_queued){m == NULL ? NULL : message_copy(m), offset};
    q->bytes += m == NULL ? 0 : message_bytes(m);
    q->is_draining = q->count == SCAN_QUEUE_RECORDS || q->bytes >= MAX_QUEUE_BYTES;
    if (needs_jq(s, m)) {
        jq_filter_submit(s->jq, m);
    }
}

void scan_queue_clear(struct scan_queue *q)
{
    for (int i = 0; i < q->count; i++) {
        mem_free(q->items[i].message);
    }
    q->count = q->delivered = 0;
    q->bytes = 0;
    q->is_draining = false;
}

/* Delivers the oldest record of the queue. Returns false if its result has not arrived. */
static bool dequeue(struct scanner *s, struct scan_partition *p)
{
    struct scan_queue *q = &s->queue;
    struct message *m = q->items[q->delivered].message;
    if (needs_jq(s, m)) {
        struct jq_result result;
        jq_filter_next(s->jq, &result);
        if (result.outcome == JQ_PENDING) {
            return false;
        }
        m = apply_jq_result(s, m, &result) ? m : NULL;
    }
    deliver(s, m);
    p->next = q->items[q->delivered++].offset + 1;
    if (q->delivered == q->count) {
        scan_queue_clear(q);
    }
    return true;
}

static void evaluate_message(struct scanner *s)
{
    struct message *m = &s->message;
    bool in_range = !m->is_marker && query_covers_time(s->query, m->timestamp_ms);
    s->awaits_schema = in_range && !s->query->skips_decoding && !decode_message(s, m);
    if (s->awaits_schema) {
        return;
    }
    bool is_wanted = m->is_marker || (in_range && query_matches(s->query, m));
    if (s->jq != NULL) {
        enqueue(s, is_wanted ? m : NULL, m->offset);
    } else {
        deliver(s, is_wanted ? m : NULL);
    }
}

/* Reads and evaluates the next record. Before it reports an end, it has the queue drained. */
static enum batch_read read_record(struct scanner *s, struct scan_partition *p,
                                   struct batch_reader *reader)
{
    struct err_text error;
    enum batch_read read =
        s->awaits_schema ? BATCH_READ_RECORD : batch_reader_next(reader, &s->message, &error);
    if (read == BATCH_READ_RECORD) {
        evaluate_message(s);
    } else if (read == BATCH_READ_SKIPPED) {
        scan_partition_add_gap(p, error.text);
    } else if (read != BATCH_READ_AGAIN && s->queue.count > 0) {
        s->queue.is_draining = true;
        return BATCH_READ_AGAIN;
    } else if (read == BATCH_READ_FAILED) {
        scan_partition_fail(s, p, false, error.text);
    }
    return read;
}

/* Processes a response while the search for the partition's last records goes on. Unreadable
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

bool scanner_process_partition(struct scanner *s, struct batch_reader *reader, uint64_t deadline_ns)
{
    struct scan_partition *p = scanner_partition(s, reader->partition);
    ASSERT(p != NULL);
    if (!p->has_range) {
        return count_records(s, p, reader, deadline_ns);
    }
    for (unsigned i = 1; !s->paused && !s->failed; i++) {
        enum batch_read read = BATCH_READ_AGAIN;
        if (!s->queue.is_draining) {
            read = read_record(s, p, reader);
        } else if (!dequeue(s, p)) {
            break;
        }
        if (read == BATCH_READ_END || read == BATCH_READ_FAILED) {
            return true;
        }
        if (s->awaits_schema) {
            break;
        }
        p->next = s->queue.count == 0 ? reader->next_offset : p->next;
        if (p->next >= p->end && !s->query->follow) {
            p->phase = SCAN_ENDED;
        }
        if ((read != BATCH_READ_RECORD || i % RECORDS_PER_CLOCK_READ == 0) &&
            uv_hrtime() > deadline_ns) {
            break;
        }
    }
    return false;
}
