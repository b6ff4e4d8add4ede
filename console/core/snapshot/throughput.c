#include "console/core/snapshot/throughput.h"

#include "console/core/snapshot/model.h"

struct model_throughput model_partition_throughput(const struct model_partition *p)
{
    struct field_value unknown = value_number(MODEL_UNKNOWN);
    struct model_throughput t = {unknown, unknown, unknown};
    if (p->rate_milli < 0) {
        return t;
    }
    t.rate_milli.number = p->rate_milli;
    t.bytes_out.number = model_or_unknown(p->bytes_out_per_s);
    if (p->bytes_in_per_s >= 0) {
        t.bytes_in.number = p->bytes_in_per_s;
    } else if (p->rate_milli == 0 || p->record_bytes > 0) {
        t.bytes_in.number = model_from_double((double)p->rate_milli * p->record_bytes / 1000 + 0.5);
        t.bytes_in.is_estimate = p->rate_milli > 0;
    }
    return t;
}

/* `is_listed` is false if the metadata may lack partitions of the topics. */
static struct model_throughput sum_topics(const struct model_topic *topics, int count,
                                          int32_t leader, bool is_listed)
{
    struct field_value start = value_number(is_listed ? MODEL_NONE : MODEL_UNKNOWN);
    struct model_throughput sum = {start, start, start};
    bool has_zero = false; /* Further zeros change nothing. */
    for (int i = 0; i < count; i++) {
        FOR_EACH(p, topics[i].partitions,
                 has_zero ? model_active_count(&topics[i]) : topics[i].partition_count) {
            if (leader == MODEL_NO_BROKER || p->leader == leader) {
                bool is_zero = (p->rate_milli | p->bytes_in_per_s | p->bytes_out_per_s) == 0;
                if (is_zero && has_zero) {
                    continue;
                }
                has_zero |= is_zero;
                struct model_throughput part = model_partition_throughput(p);
                value_add(&sum.rate_milli, part.rate_milli);
                value_add(&sum.bytes_in, part.bytes_in);
                value_add(&sum.bytes_out, part.bytes_out);
                if (topics[i].is_idle) {
                    break; /* The other rates are 0 too. */
                }
            }
        }
    }
    if (sum.rate_milli.number == MODEL_NONE) { /* There are no partitions. */
        sum.rate_milli.number = sum.bytes_in.number = 0;
    }
    return sum;
}

struct model_throughput model_topic_throughput(const struct model_topic *t)
{
    return sum_topics(t, 1, MODEL_NO_BROKER, t->error == NULL);
}

struct model_throughput model_broker_throughput(const struct model *m, int32_t broker)
{
    return sum_topics(m->topics, m->topic_count, broker, m->parts[MODEL_CLUSTER].read_ms != 0);
}
