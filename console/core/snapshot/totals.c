#include "console/core/snapshot/totals.h"

#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/groups/group_type.h"

static int64_t count_records(int64_t log_start_offset, int64_t end_offset)
{
    if (end_offset < 0 || log_start_offset < 0) {
        return end_offset == 0 ? 0 : MODEL_UNKNOWN;
    }
    return MAX(end_offset - log_start_offset, 0);
}

int64_t totals_unread_records(const struct model_offset *o)
{
    return o->committed == MODEL_NONE ? count_records(o->log_start_offset, o->end_offset)
                                      : MODEL_NONE;
}

struct field_value totals_offset_lag(const struct model_offset *o)
{
    return o->committed == MODEL_NONE ? value_sum(0, totals_unread_records(o) == 0)
                                      : value_number(o->lag);
}

/* The offsets are sorted and distinct, so the distance between two of them reveals any gap. */
static bool has_every_partition(const struct model_group *g, const struct model_topic *t)
{
    int last = t->partition_count - 1;
    const struct model_offset *from = model_find_offset(g, g->offset_count, t->name, 0);
    const struct model_offset *to = model_find_offset(g, g->offset_count, t->name, last);
    return from != NULL && to != NULL && to - from == last;
}

int64_t totals_unassigned_records(const struct model_group *g, const struct model_topic *t)
{
    if (t == NULL || group_type_of(g)->has_share_state || has_every_partition(g, t)) {
        return 0;
    }
    int64_t total = 0;
    FOR_EACH(p, t->partitions, t->partition_count) {
        int64_t records = count_records(p->log_start_offset, p->high_watermark);
        if (records != 0 && model_find_offset(g, g->offset_count, t->name, p->partition) == NULL) {
            if (!model_known(records)) {
                return MODEL_UNKNOWN;
            }
            total = model_sum(total, records);
        }
    }
    return total;
}

struct field_value totals_group_lag(const struct model_group *g)
{
    struct field_value lag = value_number(model_if_read(g->offsets_state, MODEL_NONE));
    for (int i = 0; i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        value_add(&lag, o->is_unsubscribed ? value_number(0) : totals_offset_lag(o));
    }
    lag.is_lower_bound = lag.is_lower_bound || g->unassigned_records != 0;
    return lag;
}

struct field_value totals_group_unread(const struct model_group *g)
{
    struct field_value unread = value_number(model_if_read(g->offsets_state, MODEL_NONE));
    for (int i = 0; i < g->offset_count; i++) {
        value_add(&unread, value_number(totals_unread_records(&g->offsets[i])));
    }
    if (g->unassigned_records != 0) {
        value_add(&unread, value_number(g->unassigned_records));
    }
    return unread;
}

struct field_value totals_follower_lag(const struct model_partition *partitions, int count)
{
    struct field_value worst = value_number(count > 0 ? MODEL_NONE : MODEL_UNKNOWN);
    FOR_EACH(p, partitions, count) {
        for (int j = 0; j < p->replica_count; j++) {
            if (p->replicas[j].broker != p->leader) {
                value_raise(&worst, value_number(model_lag_of(p, &p->replicas[j]).records));
            }
        }
    }
    return worst;
}

struct field_value totals_topic_size(const struct model *m, const struct model_topic *t)
{
    struct field_value total = value_number(t->partition_count > 0 ? MODEL_NONE : MODEL_UNKNOWN);
    for (int i = 0; i < t->partition_count; i++) {
        FOR_EACH(r, t->partitions[i].replicas, t->partitions[i].replica_count) {
            const struct model_broker *b = model_find_broker(m, r->broker);
            struct field_value size =
                value_number(r->size_bytes == MODEL_NONE ? MODEL_UNKNOWN : r->size_bytes);
            /* Sizes are read rarely, so their age matters only once the broker is gone. */
            bool is_gone = b != NULL && (!b->alive || b->unresponsive_since_ms != 0);
            value_add(&total, is_gone ? value_read_at(size, m, b->dirs_read_ms) : size);
        }
    }
    return total;
}

int64_t model_worst_lag(const struct model_partition *p)
{
    return value_unmarked(totals_follower_lag(p, 1));
}

int64_t model_group_lag(const struct model_group *g)
{
    return value_unmarked(totals_group_lag(g));
}

int64_t totals_usual_wait_ms(const struct model_group *g, const struct model_offset *o)
{
    enum {
        DEFAULT_INTERVAL_MS = 5000, /* Kafka's auto.commit.interval.ms. */
        SLACK_MS = 3000             /* For fetching and processing, and for the error of lag_ms. */
    };
    int64_t interval_ms = MAX(g->commit_interval_ms, o->commit_interval_ms);
    return (interval_ms > 0 ? interval_ms : DEFAULT_INTERVAL_MS) * 5 / 4 + SLACK_MS;
}

int64_t totals_group_backlog(const struct model_group *g, int64_t lag)
{
    double waiting = 0; /* The records that only wait for the next commit. */
    FOR_EACH(o, g->offsets, lag > 0 ? g->offset_count : 0) {
        int64_t usual_ms = totals_usual_wait_ms(g, o);
        if (o->lag > 0 && !o->is_unsubscribed &&
            (o->lag_ms >= 0 || o->progress == MODEL_KEEPS_UP)) {
            waiting +=
                (double)o->lag * (o->lag_ms > usual_ms ? (double)usual_ms / (double)o->lag_ms : 1);
        }
    }
    return lag > 0 ? MAX(lag - model_from_double(waiting), 0) : lag;
}
