/* Polls optional partition details: eligible leader replicas and the sizes of replicas being
 * reassigned. Failures of these requests are
 * ignored. */
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "console/cluster/poller_internal.h"
#include "console/base/clock.h"

enum { MAX_TOPICS = 200, MAX_PARTITIONS = 1000 };

static void on_eligible(struct call *c, const void *response)
{
    apply_eligible_leaders(c->poll->draft, response);
}

void poll_request_eligible(struct poll *p)
{
    const char *names[MAX_TOPICS];
    int count = 0;
    /* Only a partition whose ISR has shrunk can have eligible leaders outside it. */
    for (int i = 0; i < p->draft->topic_count && count < MAX_TOPICS; i++) {
        const struct model_topic *t = &p->draft->topics[i];
        bool shrunk = ARRAY_ANY(partition, t->partitions, t->partition_count,
                                model_in_sync_count(partition) < partition->replica_count);
        if (shrunk) {
            names[count++] = t->name;
        }
    }
    if (count == 0) {
        return;
    }
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_TOPIC_PARTITIONS, MODEL_CLUSTER, on_eligible);
    struct describe_topic_partitions_request *r = c->request;
    ITEMS_NEW(&c->arena, r->topics, count);
    for (int i = 0; i < count; i++) {
        r->topics.items[i].name = wire_str(arena_strdup(&c->arena, names[i]));
    }
    c->optional = true;
    poll_call_send(c, 0);
}

static void on_sizes(struct call *c, const void *response)
{
    apply_replica_sizes(c->poll->draft, c->broker, response, clock_ms());
}

/* Adds the partitions that are being reassigned to a DescribeLogDirs request. */
static void add_reassigning(const struct model *m, struct arena *arena,
                            struct describe_log_dirs_request *r)
{
    int32_t total = 0;
    ITEMS_RESERVE(arena, r->topics, m->topic_count);
    r->topics.count = 0;
    for (int i = 0; i < m->topic_count && total < MAX_PARTITIONS; i++) {
        const struct model_topic *t = &m->topics[i];
        struct describe_log_dirs_request_topic *to = &r->topics.items[r->topics.count];
        FOR_EACH(part, t->partitions, t->partition_count) {
            if (!model_is_reassigning(part)) {
                continue;
            }
            if (to->partitions.count == 0) {
                to->topic = wire_str(arena_strdup(arena, t->name));
                ITEMS_RESERVE(arena, to->partitions, t->partition_count);
                r->topics.count++;
            }
            to->partitions.items[to->partitions.count++] = part->partition;
        }
        total += to->partitions.count;
    }
}

void poll_request_reassignment_sizes(struct poll *p)
{
    bool needed = false;
    FOR_EACH(t, p->draft->topics, p->draft->topic_count) {
        FOR_EACH(part, t->partitions, model_active_count(t)) {
            needed = needed || model_is_reassigning(part);
        }
    }
    for (int i = 0; needed && i < p->draft->broker_count; i++) {
        int32_t id = p->draft->brokers[i].id;
        if (!poll_can_call(p, id)) {
            continue;
        }
        struct call *c = poll_call_new(p, id, WIRE_DESCRIBE_LOG_DIRS, MODEL_LOG_DIRS, on_sizes);
        struct describe_log_dirs_request *r = c->request;
        add_reassigning(p->draft, &c->arena, r);
        c->optional = true;
        poll_call_send(c, 1);
    }
}
