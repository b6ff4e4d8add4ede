#include "console/features/overview/hot_partition.h"

#include "console/core/snapshot/clients.h"
#include "console/core/snapshot/throughput.h"

enum {
    /* Of its rate to that of the topic's next partition. */
    HOT_RATIO = 3,
    MIN_CLUSTER_PERCENT = 10,
    /* A slower producer without keys can fill one batch, for one partition, during a whole sample.
     */
    MIN_RATE_MILLI = 20000
};

static int percent_of(int64_t part, int64_t whole)
{
    return part >= whole ? 100 : (int)(100 * (double)part / (double)whole + 0.5);
}

static const struct model_partition *find_in_topic(const struct model_topic *t)
{
    const struct model_partition *busiest = t->partitions;
    FOR_EACH(p, t->partitions, t->partition_count) {
        busiest = p->rate_milli > busiest->rate_milli ? p : busiest;
    }
    /* An unknown rate could be as high, and an offline partition receives nothing. */
    return ARRAY_ALL(p, t->partitions, t->partition_count,
                     p == busiest || (p->rate_milli >= 0 && p->leader != MODEL_NO_BROKER &&
                                      p->rate_milli <= busiest->rate_milli / HOT_RATIO))
               ? busiest
               : NULL;
}

const struct model_partition *hot_partition_find(const struct model *m)
{
    const struct model_partition *hot = NULL;
    FOR_EACH(t, m->topics, m->unreachable_ms == 0 ? m->topic_count : 0) {
        const struct model_partition *p =
            !t->internal && model_active_count(t) > 1 ? find_in_topic(t) : NULL;
        if (p != NULL && p->rate_milli >= (hot != NULL ? hot->rate_milli : MIN_RATE_MILLI)) {
            hot = p;
        }
    }
    return hot != NULL && percent_of(hot->rate_milli, m->rate_milli) >= MIN_CLUSTER_PERCENT ? hot
                                                                                            : NULL;
}

static bool writes_most(const struct model_client *client, const struct model_partition *hot)
{
    return client->kind == CLIENT_APPLICATION &&
           ARRAY_ANY(p, client->partitions, client->partition_count,
                     p->rates.milli[CLIENT_RECORDS_IN] > hot->rate_milli / 2 &&
                         p->partition == hot->partition && str_equal(p->topic, hot->topic->name));
}

void hot_partition_describe(const struct model *m, const struct model_partition *p,
                            struct model_cause *out)
{
    const struct model_clients *clients = clients_of(m);
    const struct model_client *writer =
        ARRAY_FIND(c, clients->items, clients->count, writes_most(c, p));
    out->severity = MODEL_HEALTH_OK;
    text_add(out->what, "partition %s-%d is hot", p->topic->name, (int)p->partition);
    text_add(out->symptoms, "%d%% of its topic, %s records/s",
             percent_of(p->rate_milli, model_topic_throughput(p->topic).rate_milli.number),
             text_group_digits(TEXT_RATE(p->rate_milli)));
    if (writer != NULL) {
        text_add(out->symptoms, ", mostly from %s", client_label(writer->client_id, TEXT_BUFFER));
    }
}
