#include "console/model/totals.h"

#include <sys/param.h>

int64_t totals_unread_records(const struct model_offset *o)
{
    if (o->committed != MODEL_NONE) {
        return MODEL_NONE;
    }
    if (o->end_offset < 0 || o->log_start_offset < 0) {
        return o->end_offset == 0 ? 0 : MODEL_UNKNOWN;
    }
    return MAX(o->end_offset - o->log_start_offset, 0);
}

struct field_value totals_offset_lag(const struct model_offset *o)
{
    return o->committed == MODEL_NONE ? value_sum(0, totals_unread_records(o) == 0)
                                      : value_number(o->lag);
}

/* Returns the start of a total over the group's offsets, which may not all have been read. */
static struct field_value begin_total(const struct model_group *g)
{
    return value_number(g->offsets_state == MODEL_READ           ? MODEL_NONE
                        : g->offsets_state == MODEL_UNAUTHORIZED ? MODEL_DENIED
                                                                 : MODEL_UNKNOWN);
}

struct field_value totals_group_lag(const struct model_group *g)
{
    struct field_value lag = begin_total(g);
    for (int i = 0; i < g->offset_count; i++) {
        value_add(&lag, totals_offset_lag(&g->offsets[i]));
    }
    return lag;
}

struct field_value totals_group_unread(const struct model_group *g)
{
    struct field_value unread = begin_total(g);
    for (int i = 0; i < g->offset_count; i++) {
        value_add(&unread, value_number(totals_unread_records(&g->offsets[i])));
    }
    return unread;
}

struct field_value totals_follower_lag(const struct model_partition *partitions, int count)
{
    struct field_value worst = value_number(count > 0 ? MODEL_NONE : MODEL_UNKNOWN);
    for (int i = 0; i < count; i++) {
        const struct model_partition *p = &partitions[i];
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
        for (int j = 0; j < t->partitions[i].replica_count; j++) {
            const struct model_replica *r = &t->partitions[i].replicas[j];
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
