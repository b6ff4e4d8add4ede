/* Polls optional partition details: eligible leader replicas and the sizes of replicas being
 * reassigned. Failures of these requests are
 * ignored. */
#include "console/model/clock.h"
#include "console/cluster/poller_internal.h"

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
        bool shrunk = false;
        for (int j = 0; j < t->partition_count && !shrunk; j++) {
            shrunk = model_in_sync_count(&t->partitions[j]) < t->partitions[j].replica_count;
        }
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
        int32_t *moving = NULL;
        int32_t count = 0;
        for (int j = 0; j < t->partition_count; j++) {
            if (model_is_reassigning(&t->partitions[j])) {
                if (moving == NULL) {
                    moving = arena_array(arena, (size_t)t->partition_count, sizeof *moving);
                }
                moving[count++] = t->partitions[j].partition;
            }
        }
        if (count > 0) {
            struct describe_log_dirs_request_topic *to = &r->topics.items[r->topics.count++];
            to->topic = wire_str(arena_strdup(arena, t->name));
            to->partitions.items = moving;
            to->partitions.count = count;
            total += count;
        }
    }
}

static bool any_reassigning(const struct model *m)
{
    for (int i = 0; i < m->topic_count; i++) {
        for (int j = 0; j < m->topics[i].partition_count; j++) {
            if (model_is_reassigning(&m->topics[i].partitions[j])) {
                return true;
            }
        }
    }
    return false;
}

void poll_request_reassignment_sizes(struct poll *p)
{
    bool needed = any_reassigning(p->draft);
    for (int i = 0; needed && i < p->draft->broker_count; i++) {
        int32_t id = p->draft->brokers[i].id;
        if (!p->draft->brokers[i].alive || poll_has_overdue_call(p, id)) {
            continue;
        }
        struct call *c = poll_call_new(p, id, WIRE_DESCRIBE_LOG_DIRS, MODEL_LOG_DIRS, on_sizes);
        struct describe_log_dirs_request *r = c->request;
        add_reassigning(p->draft, &c->arena, r);
        c->optional = true;
        poll_call_send(c, 1);
    }
}
