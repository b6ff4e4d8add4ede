#include "console/features/records/scan/range_scan.h"

#include <uv.h>

struct range_scan {
    uv_timer_t timer; /* Runs `done` outside the scanner's callbacks. */
    struct query query;
    struct offset_range range;
    struct scanner *scanner;
    bool has_ended;
    char problem[TEXT_MAX];
    const struct range_scan_events *events;
    void *ctx;
};

static void on_timer(uv_timer_t *timer)
{
    struct range_scan *s = timer->data;
    RELEASE_AND_NULL(scanner_free, s->scanner);
    s->events->done(s->ctx, s->problem);
}

static void end_scan(struct range_scan *s)
{
    s->has_ended = true;
    scanner_set_paused(s->scanner, true);
    uv_timer_start(&s->timer, on_timer, 0, 0);
}

static void on_record(void *ctx, const struct message *m)
{
    struct range_scan *s = ctx;
    if (!s->events->record(s->ctx, m)) {
        end_scan(s);
    }
}

static void on_progress(void *ctx, const struct scan_report *report)
{
    struct range_scan *s = ctx;
    if (report->finished && !s->has_ended) {
        ASSERT(report->incomplete == (report->problem[0] != '\0'));
        text_format(s->problem, "%s", report->problem);
        end_scan(s);
    }
}

struct range_scan *range_scan_new(const struct range_scan_options *options,
                                  const struct range_scan_events *events, void *ctx)
{
    static const struct scanner_events own_events = {on_record, on_progress};
    struct range_scan *s =
        MEM_NEW(struct range_scan, .range = options->range, .events = events, .ctx = ctx);
    query_init(&s->query, options->topic, options->partition);
    s->query.skips_decoding = true;
    if (options->tail_offsets > 0) {
        s->query.from = (struct position){POSITION_OFFSETS_BEFORE_END, options->tail_offsets};
    } else {
        s->query.ranges = &s->range;
        s->query.range_count = 1;
    }
    uv_timer_init(options->loop, &s->timer);
    s->timer.data = s;
    s->scanner = scanner_new(options->loop, options->target, &s->query, options->timeout_ms,
                             &own_events, s, NULL);
    ASSERT(s->scanner != NULL);
    return s;
}

static void on_closed(uv_handle_t *handle)
{
    mem_free(handle->data);
}

void range_scan_free(struct range_scan *s)
{
    if (s != NULL) {
        scanner_free(s->scanner);
        query_free(&s->query);
        uv_close((uv_handle_t *)&s->timer, on_closed);
    }
}
