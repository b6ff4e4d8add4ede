#include "console/model/throughput.h"

struct sum {
    int partitions;
    int with_rate;
    int without_size; /* Partitions that have traffic but no known record size. */
    int64_t rate_milli;
    double bytes_per_s;
    bool estimated;
    int with_bytes_out;
    int64_t bytes_out_per_s;
};

static void add_partition(struct sum *s, const struct model_partition *p)
{
    s->partitions++;
    if (p->rate_milli < 0) {
        return;
    }
    s->with_rate++;
    s->rate_milli = model_sum(s->rate_milli, p->rate_milli);
    if (p->bytes_in_per_s >= 0) {
        s->bytes_per_s += (double)p->bytes_in_per_s;
    } else {
        s->estimated = s->estimated || p->rate_milli > 0;
        s->without_size += p->rate_milli > 0 && p->record_bytes == 0;
        s->bytes_per_s += (double)p->rate_milli * p->record_bytes / 1000;
    }
    s->with_bytes_out += p->bytes_out_per_s >= 0;
    s->bytes_out_per_s = model_sum(s->bytes_out_per_s, p->bytes_out_per_s);
}

static void add_topic(struct sum *s, const struct model_topic *t, int32_t leader)
{
    for (int i = 0; i < t->partition_count; i++) {
        if (leader == MODEL_NO_BROKER || t->partitions[i].leader == leader) {
            add_partition(s, &t->partitions[i]);
        }
    }
}

static struct model_throughput throughput_of(const struct sum *s)
{
    bool known = s->with_rate > 0 || s->partitions == 0;
    bool sized = known && (s->without_size == 0 || s->bytes_per_s > 0) && s->bytes_per_s < 1e18;
    bool counted = s->with_rate > 0 && s->with_bytes_out == s->with_rate;
    return (struct model_throughput){
        .rate_milli = known ? s->rate_milli : MODEL_UNKNOWN,
        .bytes_per_s = sized ? (int64_t)s->bytes_per_s : MODEL_UNKNOWN,
        .complete = s->with_rate == s->partitions && (s->without_size == 0 || !sized),
        .exact = !s->estimated,
        .bytes_out_per_s = counted ? s->bytes_out_per_s : MODEL_UNKNOWN};
}

struct model_throughput model_partition_throughput(const struct model_partition *p)
{
    struct sum s = {0};
    add_partition(&s, p);
    return throughput_of(&s);
}

struct model_throughput model_topic_throughput(const struct model_topic *t)
{
    struct sum s = {.partitions = t->error != NULL};
    add_topic(&s, t, MODEL_NO_BROKER);
    return throughput_of(&s);
}

struct model_throughput model_broker_throughput(const struct model *m, int32_t broker)
{
    struct sum s = {.partitions = m->parts[MODEL_CLUSTER].read_ms == 0};
    for (int i = 0; i < m->topic_count; i++) {
        add_topic(&s, &m->topics[i], broker);
    }
    return throughput_of(&s);
}
