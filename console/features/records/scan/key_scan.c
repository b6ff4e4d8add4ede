#include "console/features/records/scan/key_scan.h"

#include <uv.h>

#include "console/client/admin_client.h"
#include "console/features/records/scan/topic_client.h"

enum { OFFSETS_PER_PARTITION = 100, MAX_BYTES = 16 << 20 };

static void on_record(void *ctx, const struct message *m)
{
    struct key_scan *s = ctx;
    if (!m->is_marker) {
        partitioner_add_key(&s->sample, m->key.raw, m->partition);
    }
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct key_scan *s = ctx;
    if (report->counts.bytes == 0 && admin_client_has_transferred_since(&s->transfer_mark)) {
        /* The first response is still arriving. */
        s->deadline_ns = uv_hrtime() + (uint64_t)scanner_client(s->scanner)->timeout_ms * 1000000;
    }
    /* An offline partition is not awaited if the others have keys. */
    bool has_enough = report->finished || s->sample.key_count == PARTITIONER_MAX_KEYS ||
                      (report->caught_up && s->sample.key_count > 0);
    if (s->is_finished ||
        (!has_enough && report->counts.bytes < MAX_BYTES && uv_hrtime() < s->deadline_ns)) {
        return;
    }
    s->is_finished = true;
    s->sample.partition_count = report->partitions;
    text_add(s->sample.problem, "%s",
             has_enough || report->problem_count > 0
                 ? report->problem
                 : "no key was found within 16 MiB and the timeout");
    scanner_set_paused(s->scanner, true);
    s->done(s->ctx);
}

struct key_scan *key_scan_new(struct uv_loop_s *loop, const struct target *target,
                              const char *topic, int64_t timeout_ms, void (*done)(void *ctx),
                              void *ctx)
{
    static const struct scanner_events events = {on_record, on_progress};
    struct key_scan *s = MEM_NEW(struct key_scan, .done = done, .ctx = ctx,
                                 .deadline_ns = uv_hrtime() + (uint64_t)timeout_ms * 1000000);
    query_init(&s->query, topic, ANY_PARTITION);
    s->query.from = (struct position){POSITION_OFFSETS_BEFORE_END, OFFSETS_PER_PARTITION};
    s->query.skips_decoding = true;
    s->sample.topic = s->query.topic;
    s->scanner = scanner_new(loop, target, &s->query, timeout_ms, &events, s, NULL);
    ASSERT(s->scanner != NULL);
    return s;
}

void key_scan_free(struct key_scan *s)
{
    if (s != NULL) {
        scanner_free(s->scanner);
        query_free(&s->query);
        mem_free(s);
    }
}
