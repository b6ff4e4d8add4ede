#include "console/core/poller/responses/history.h"

#include "common/base/crc32c.h"
#include "console/core/health/timeline_merge.h"

enum { MAX_NAMES = 8, MAX_NAME_BYTES = 255, MAX_TEXT_BYTES = 1024 };
enum { FIRST_SAMPLE_MS = 2000 }; /* A node begins its series this soon after its history. */

#define BOUNDED(text, max_bytes) (int)MIN((text).size, max_bytes), text_or((text).data, "")

int64_t history_clamp_time(int64_t at_ms)
{
    return at_ms < 1 ? 1 : MIN(at_ms, INT64_C(1) << 43);
}

static bool has_one_name(const struct describe_history_response_event *e)
{
    return e->name_count == 1 && e->names.count == 1 &&
           (e->object_type == HISTORY_OBJECT_TOPIC || e->object_type == HISTORY_OBJECT_GROUP);
}

static const char *format_object(const struct describe_history_response_event *e,
                                 const struct model *m, struct arena *arena)
{
    if (has_one_name(e)) {
        return arena_printf(arena, "%s%.*s%s",
                            e->object_type == HISTORY_OBJECT_GROUP ? "group " : "",
                            BOUNDED(e->names.items[0], MAX_NAME_BYTES),
                            e->partition < 0 ? "" : TEXT_FORMAT("-%d", (int)e->partition));
    }
    bool is_controller =
        model_find_broker(m, e->node_id) == NULL && timeline_find_source(m, e->node_id) != NULL;
    return e->node_id < 0 ? "cluster"
                          : arena_printf(arena, "%s %d", is_controller ? "controller" : "broker",
                                         (int)e->node_id);
}

static const char *format_text(const struct describe_history_response_event *e, int32_t reporter,
                               struct arena *arena)
{
    char suffix[TEXT_MAX] = "";
    int listed = has_one_name(e) ? 0 : MIN(e->names.count, MAX_NAMES);
    bool is_healing = e->kind == HISTORY_HEALING;
    enum history_class event_class = history_kind_info(e->kind)->event_class;
    const char *subject = is_healing ? "self-healing " : "";
    if (event_class == HISTORY_CLASS_ACCESS) { /* "was denied ..., by alice" would mislead. */
        subject = arena_printf(arena, "%.*s ", BOUNDED(e->principal, MAX_NAME_BYTES));
    } else if (e->principal.size > 0 && !is_healing) {
        text_add(suffix, ", by %.*s", BOUNDED(e->principal, MAX_NAME_BYTES));
    }
    if (event_class == HISTORY_CLASS_ACCESS && e->count > 1) {
        text_add(suffix, " (the last of %" PRId64 " repetitions that day)", e->count);
    }
    bool is_local = event_class == HISTORY_CLASS_LOG || event_class == HISTORY_CLASS_ACCESS;
    if (e->key < 0 && e->node_id >= 0 &&
        (e->node_id != reporter || (is_local && has_one_name(e)))) {
        text_add(suffix, " (reported by node %d)", (int)reporter);
    }
    for (int i = 0; i < listed; i++) {
        text_add(suffix, "%s%.*s", i == 0 ? " (" : ", ",
                 BOUNDED(e->names.items[i], MAX_NAME_BYTES));
    }
    if (listed > 0) {
        text_add(suffix, "%s)",
                 e->name_count > listed ? TEXT_FORMAT(" and %d more", e->name_count - listed) : "");
    }
    return arena_printf(arena, "%s%.*s%s", subject, BOUNDED(e->text, MAX_TEXT_BYTES), suffix);
}

static int32_t activity_of(const struct describe_history_response_event *e)
{
    if (e->principal.size <= 0 || e->text.size <= 0) {
        return 0;
    }
    const char *space = memchr(e->text.data, ' ', (size_t)e->text.size);
    uint32_t verb = crc32c(e->text.data, space != NULL ? (size_t)(space - e->text.data) : 0);
    return (int32_t)((crc32c(e->principal.data, (size_t)e->principal.size) ^ verb) >> 1);
}

struct model_event history_event_of(const struct describe_history_response_event *e,
                                    int32_t reporter, const struct model *m, struct arena *arena)
{
    return (struct model_event){.at_ms = history_clamp_time(e->time_ms),
                                .severity = e->severity >= HISTORY_CRITICAL  ? MODEL_HEALTH_CRITICAL
                                            : e->severity == HISTORY_WARNING ? MODEL_HEALTH_WARNING
                                                                             : MODEL_HEALTH_OK,
                                .object = format_object(e, m, arena),
                                .what = format_text(e, reporter, arena),
                                .kind = e->kind,
                                .node = MAX(e->node_id, MODEL_NO_BROKER),
                                .reporter = e->key < 0 ? reporter : MODEL_NO_BROKER,
                                .partition = MAX(e->partition, -1),
                                .object_type =
                                    has_one_name(e) ? e->object_type : HISTORY_OBJECT_NONE,
                                .activity = activity_of(e),
                                .count = e->count < 0 ? 0 : MIN(e->count, INT64_C(1) << 44),
                                .key = e->key < 0 ? e->sequence : e->key,
                                .node_ms = history_clamp_time(e->time_ms),
                                .clock_node = reporter,
                                .clock_epoch = INT64_MAX};
}

/* Returns the time at which the values begin. */
static int64_t backfill_kind(struct series *to, enum series_resolution resolution,
                             const struct describe_history_response_series *from, int64_t now_ms)
{
    int64_t interval_ms = series_interval_ms(resolution);
    int64_t newest_ms = now_ms - history_clamp_time(from->newest_age_ms);
    int count = MIN(from->values.count, series_interval_count(resolution));
    for (int i = 0; i < count; i++) {
        series_backfill(to, resolution, (enum series_kind)from->kind,
                        newest_ms - i * interval_ms + interval_ms / 2, from->values.items[i]);
    }
    return count == series_interval_count(resolution) ? 1 : newest_ms - (count - 1) * interval_ms;
}

int64_t history_backfill_series(struct series *to, const struct describe_history_response *r,
                                int64_t now_ms)
{
    int64_t from_ms = 0;
    FOR_EACH_ITEM(series, r->series) {
        int at = FIND_INDEX(i, SERIES_RESOLUTIONS,
                            series_interval_ms((enum series_resolution)i) == series->interval_ms);
        if (at >= 0 && series->kind >= 0 && series->kind < SERIES_KINDS) {
            int64_t begins_ms = backfill_kind(to, (enum series_resolution)at, series, now_ms);
            from_ms = MAX(from_ms, begins_ms);
        }
    }
    if (from_ms == 0) {
        return now_ms; /* The node has sent no known series. */
    }
    int64_t node_age_ms = history_clamp_time(r->now_ms) - history_clamp_time(r->begins_ms);
    return now_ms - from_ms + FIRST_SAMPLE_MS >= node_age_ms ? 1 : from_ms;
}

struct timeline *history_poll_merge(struct history_poll *h, const struct model *m)
{
    struct timeline *old = h->timeline;
    if (h->pending_count > 0) {
        h->timeline = timeline_merge(old, h->pending, (int)h->pending_count, m, h->class_limit);
        timeline_unref(old);
    }
    arena_free(&h->arena);
    h->pending_count = 0;
    return h->timeline;
}

void history_poll_free(struct history_poll *h)
{
    timeline_unref(h->timeline);
    arena_free(&h->arena);
    mem_free(h->pending);
    mem_free(h->series);
}
