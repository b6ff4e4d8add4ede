/* The lines that give a topic's or a group's past, above its table and in its `describe`. */
#include "console/base/time_format.h"
#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/past/day.h"
#include "console/features/past/screens.h"

enum {
    GRAPH_CELLS = 24,
    SHOWN_INTERVALS_MIN = 4, /* A shorter past says no more than the trends do. */
    MINUTE_MS = 60 * 1000,
    SILENCE_MS = 2 * MINUTE_MS,
    SCREEN_STALLS = 2,
    SHELL_STALLS = 6
};

char *past_format_time(int64_t at_ms, int64_t now_ms, char out[TEXT_MAX])
{
    char *seconds = strrchr(time_format_near(at_ms, now_ms, out), ':');
    if (seconds != nullptr) {
        *seconds = '\0';
    }
    return out;
}

/* A cell has the largest of its intervals, so that a short incident stays visible. */
static void add_graph(const struct day *day, int64_t (*value_at)(const struct day *day, int index),
                      char out[TEXT_MAX])
{
    int64_t cells[GRAPH_CELLS];
    int count = MIN(day->count, GRAPH_CELLS);
    int64_t peak = 1;
    for (int cell = 0; cell < count; cell++) {
        cells[cell] = MODEL_UNKNOWN;
        for (int i = cell * day->count / count; i < (cell + 1) * day->count / count; i++) {
            cells[cell] = MAX(cells[cell], value_at(day, i));
        }
        peak = MAX(peak, cells[cell]);
    }
    FOR_EACH(cell, cells, count) {
        text_add(out, "%s",
                 model_known(*cell)
                     ? sparkline_glyph((float)SPARKLINE_TOP * (float)*cell / (float)peak, *cell > 0)
                     : " ");
    }
}

static char *begin_line(const struct day *day, struct view_head *h)
{
    enum { ALMOST_A_DAY_MS = ACTIVITY_DAY_MS - (3600 * 1000) };
    int64_t span_ms = day->read_ms - day->start_ms;
    char *text = view_head_line(h, STYLE_NORMAL);
    text_add(text, "last %s: ", span_ms >= ALMOST_A_DAY_MS ? "day" : TEXT_AGE(span_ms));
    return text;
}

static void add_total(const struct day *day, const char *what, char out[TEXT_MAX])
{
    struct past_value sum = day_sum(day);
    text_add(out, "%s%s %s", sum.is_complete ? "" : ">=", TEXT_COUNT(sum.amount), what);
}

static void add_peak_time(const struct day *day, int peak, char out[TEXT_MAX])
{
    int64_t at_ms = day->start_ms + (peak * day->series->interval_ms);
    char *time = past_format_time(at_ms, at_ms, TEXT_BUFFER);
    text_add(out, " at %s", time);
}

static void name_silent_broker(const struct model *m, struct view_head *h)
{
    const struct cluster_past *past = m->past_details;
    if (past != nullptr && past->silent_broker_count > 0) {
        HEAD_LINE(h, STYLE_DIM, "the past may be incomplete: no answer from broker %d%s",
                  (int)past->silent_brokers[0], past->silent_broker_count > 1 ? " and others" : "");
    }
}

static void describe_silence(const struct topic_past *past, struct view_head *h)
{
    int64_t silence_ms = past->read_ms - past->last_write_ms;
    if (past->last_write_ms == 0 || silence_ms < SILENCE_MS) {
        return;
    }
    bool is_certain =
        past->observed_since_ms != 0 && past->observed_since_ms <= past->last_write_ms;
    char *text = view_head_line(h, STYLE_NORMAL);
    text_add(text, "last %swrite: %s, %s ago", is_certain ? "" : "known ",
             past_format_time(past->last_write_ms, past->read_ms, TEXT_BUFFER),
             TEXT_AGE(silence_ms));
    if (past->writer_count > 0) {
        const struct past_writer *writer = &past->writers[0];
        text_add(text, ", by %s at %s", client_label(writer->client_id, TEXT_BUFFER), writer->host);
    }
}

const struct model_topic *past_shown_topic(const struct view *v)
{
    return v->scope.topic != nullptr && !view_target_has_partition(&v->scope)
               ? model_find_topic(v->model, v->scope.topic)
               : nullptr;
}

void past_describe_topic(const struct view *v, struct view_head *h)
{
    const struct model_topic *t = past_shown_topic(v);
    const struct topic_past *past =
        t != nullptr && !t->internal ? past_of_topic(v->model, t) : nullptr;
    if (past == nullptr) {
        return;
    }
    struct day day = day_of(past_topic_series(v->model, t, ACTIVITY_RECORDS_DAY), past->read_ms);
    if (day.count >= SHOWN_INTERVALS_MIN) {
        char *text = begin_line(&day, h);
        int peak = day_find_peak(&day);
        if (day_amount(&day, peak) > 0) {
            add_graph(&day, day_rate_milli, text);
            text_add(text, " peak %s/s", text_group_digits(TEXT_RATE(day_rate_milli(&day, peak))));
            add_peak_time(&day, peak, text);
            text_add(text, ", ");
        }
        add_total(&day, "records", text);
        name_silent_broker(v->model, h);
    }
    describe_silence(past, h);
}

static void describe_stall(const struct past_stall *stall, int64_t now_ms, struct view_head *h)
{
    char *text = view_head_line(h, STYLE_NORMAL);
    const char *name = past_stall_name(stall->kind);
    const char *from = past_format_time(stall->from_ms, now_ms, TEXT_BUFFER);
    if (stall->is_ongoing) {
        text_add(text, "%s since %s", name, from);
    } else {
        text_add(
            text, "was %s %s-%s (%s)", name, from,
            past_format_time(stall->until_ms, stall->from_ms, TEXT_BUFFER),
            TEXT_AGE(((stall->until_ms / MINUTE_MS) - (stall->from_ms / MINUTE_MS)) * MINUTE_MS));
    }
    if (stall->topic != nullptr) {
        text_add(text, " at %s-%d offset %s", stall->topic, (int)stall->partition,
                 TEXT_NUMBER(stall->offset));
    }
    if (stall->kind == ACTIVITY_STALL_CRASH_LOOP) {
        text_add(text, ", %s rebalances", TEXT_COUNT(stall->rebalance_count));
    }
}

/* The newest come first. */
static void describe_stalls(const struct view *v, const struct group_past *past,
                            struct view_head *h)
{
    int limit = MIN(v->is_on_screen ? SCREEN_STALLS : SHELL_STALLS, VIEW_MAX_HEAD_LINES - h->count);
    int count = 0;
    for (int i = past->stall_count - 1; i >= 0; i--) {
        if (!past_stall_is_usual(past, &past->stalls[i]) && count++ < limit) {
            describe_stall(&past->stalls[i], past->read_ms, h);
        }
    }
    if (count > limit && limit > 0) {
        text_add(h->lines[h->count - 1].text, "; %d earlier", count - limit);
    }
}

void past_describe_group(const struct view *v, struct view_head *h)
{
    const struct model *m = v->model;
    const char *group = v->scope.group;
    const struct group_past *past = group != nullptr ? past_of_group(m, group) : nullptr;
    if (past == nullptr) {
        return;
    }
    if (past->is_hidden) {
        view_head_text(h, STYLE_DIM, "its past needs Describe on all topics that it has read");
    }
    struct day lag = day_of(past_group_series(m, group, ACTIVITY_LAG_DAY), past->read_ms);
    struct day reads = day_of(past_group_series(m, group, ACTIVITY_READS_DAY), past->read_ms);
    if (lag.count >= SHOWN_INTERVALS_MIN) {
        char *text = begin_line(&lag, h);
        int peak = day_find_peak(&lag);
        if (day_amount(&lag, peak) > 0) {
            add_graph(&lag, day_amount, text);
            text_add(text, " peak lag %s", TEXT_COUNT(day_amount(&lag, peak)));
            add_peak_time(&lag, peak, text);
        } else {
            text_add(text, "no lag");
        }
        if (reads.count > 0) {
            text_add(text, ", ");
            add_total(&reads, "read", text);
        }
        name_silent_broker(m, h);
    }
    describe_stalls(v, past, h);
}
