/* Samples the keys of a partition for a shell command, on a loop of its own. */
#include "console/features/partitions/key_session.h"

#include "console/client/admin_client.h"
#include "console/core/poller/session.h"

struct single_sample {
    struct session session;
    struct key_sample sample;
    char problem[TEXT_MAX];
    int64_t timeout_ms;
    uint64_t transfer_mark;
};

static void on_deadline(void *ctx)
{
    struct single_sample *s = ctx;
    if (admin_client_has_transferred_since(&s->transfer_mark)) {
        session_set_deadline(&s->session, s->timeout_ms);
    } else {
        session_stop(&s->session);
    }
}

static void on_single_record(void *ctx, const struct message *m)
{
    key_sample_add(&((struct single_sample *)ctx)->sample, m);
}

static void on_single_progress(void *ctx, const struct scan_report *report)
{
    struct single_sample *s = ctx;
    if (report->finished || key_sample_is_full(&s->sample)) {
        text_format(s->problem, "%s", report->problem);
        session_stop(&s->session);
    }
}

struct key_summary *key_session_sample_once(const struct target *target, const char *topic,
                                            int32_t partition, int64_t timeout_ms)
{
    static const struct scanner_events events = {on_single_record, on_single_progress};
    struct single_sample s = {.problem = "reading the records timed out; raise --timeout",
                              .timeout_ms = timeout_ms};
    struct key_summary *summary = mem_alloc(sizeof *summary);
    struct query query;
    query_init(&query, topic, partition);
    query.from = (struct position){POSITION_OFFSETS_BEFORE_END, KEY_SAMPLE_OFFSETS};
    session_open(&s.session, &(struct session_events){.deadline = on_deadline}, &s);
    session_set_deadline(&s.session, timeout_ms);
    struct scanner *scanner =
        scanner_new(&s.session.loop, target, &query, timeout_ms, &events, &s, NULL);
    ASSERT(scanner != NULL);
    session_run(&s.session);
    scanner_free(scanner);
    session_close(&s.session);
    query_free(&query);
    key_sample_finish(&s.sample, summary);
    text_add(summary->problem, "%s", s.problem);
    return summary;
}
