/* Polls optional partition details: eligible leader replicas, the sizes of replicas being
 * reassigned, and the records at a group's committed offsets. Failures of these requests are
 * ignored. */
#include <string.h>

#include "console/model/clock.h"
#include "console/cluster/poller_internal.h"

enum { MAX_TOPICS = 200, MAX_PARTITIONS = 1000, MAX_RECORDS = 100, MAX_FETCH_VERSION = 12 };
enum { RECORD_BYTES = 64 << 10, RESPONSE_BYTES = 4 << 20 };

static void on_eligible(struct call *c, const void *response)
{
    apply_eligible_leaders(c->poll->draft, response);
}

void poll_request_eligible(struct poll *p)
{
    const char *names[MAX_TOPICS];
    int count = 0;
    for (int i = 0; p->scope.everything && i < p->draft->topic_count && count < MAX_TOPICS; i++) {
        names[count++] = p->draft->topics[i].name;
    }
    /* Collect the distinct topic names of the displayed partitions. The list is sorted, so
     * comparing with the previous name removes duplicates. */
    for (int i = 0; !p->scope.everything && i < p->scope.partition_count; i++) {
        const char *name = p->scope.partitions[i].name;
        if (count < MAX_TOPICS && (count == 0 || strcmp(names[count - 1], name) != 0)) {
            names[count++] = name;
        }
    }
    if (count == 0) {
        return;
    }
    struct call *c =
        poll_call_new(p, ANY_BROKER, WIRE_DESCRIBE_TOPIC_PARTITIONS, MODEL_CLUSTER, on_eligible);
    struct describe_topic_partitions_request *r = c->request;
    r->topics.items = arena_array(&c->arena, (size_t)count, sizeof *r->topics.items);
    r->topics.count = count;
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
    r->topics.items = arena_array(arena, (size_t)m->topic_count + 1, sizeof *r->topics.items);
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
    for (int i = 0; any_reassigning(p->draft) && i < p->draft->broker_count; i++) {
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

static void on_records(struct call *c, const void *response)
{
    apply_committed_records(c->poll->draft, c->request, response);
}

/* Returns true if the console should fetch the record at a group's committed offset. Its timestamp
 * gives the lag in time. Its type shows whether the remaining lag is only a transaction marker. */
static bool needs_record(const struct model_offset *o, const struct model_partition *p)
{
    if (!model_known(o->committed) || !model_known(p->high_watermark) ||
        model_backlog_of(o)->record_ms != MODEL_UNKNOWN || o->committed >= p->high_watermark) {
        return false;
    }
    return !model_known(o->lag_ms) || o->committed + 1 == p->high_watermark;
}

static struct fetch_request *new_fetch(struct call *c, int count)
{
    struct fetch_request *r = c->request;
    r->max_bytes = RESPONSE_BYTES;
    r->topics.items = arena_array(&c->arena, (size_t)count, sizeof *r->topics.items);
    c->max_version = MAX_FETCH_VERSION;
    c->optional = true;
    return r;
}

/* Adds a partition to the Fetch request. Partitions of one topic must be added consecutively. */
static void add_offset(struct call *c, struct fetch_request *r, const struct model_offset *o)
{
    struct fetch_request_topic *t =
        r->topics.count == 0 ? NULL : &r->topics.items[r->topics.count - 1];
    if (t == NULL || !wire_str_is(t->topic, o->topic)) {
        t = &r->topics.items[r->topics.count++];
        t->topic = wire_str(arena_strdup(&c->arena, o->topic));
        t->partitions.items = arena_array(&c->arena, MAX_RECORDS, sizeof *t->partitions.items);
    }
    struct fetch_request_partition *to = &t->partitions.items[t->partitions.count++];
    wire_struct_defaults(&wire_struct_fetch_request_partition, to);
    to->partition = o->partition;
    to->fetch_offset = o->committed;
    to->partition_max_bytes = RECORD_BYTES;
}

static void fetch_group_records(struct poll *p, const struct model_group *g, int32_t broker)
{
    struct call *c = NULL;
    struct fetch_request *r = NULL;
    int count = 0;
    for (int i = 0; i < g->offset_count && count < MAX_RECORDS; i++) {
        const struct model_offset *o = &g->offsets[i];
        const struct model_partition *part = model_find_partition(p->draft, o->topic, o->partition);
        if (part == NULL || part->leader != broker || !needs_record(o, part)) {
            continue;
        }
        if (c == NULL) {
            c = poll_call_new(p, broker, WIRE_FETCH, MODEL_MEMBERS, on_records);
            r = new_fetch(c, MAX_RECORDS);
        }
        add_offset(c, r, o);
        count++;
    }
    if (c != NULL) {
        poll_call_send(c, 4);
    }
}

/* Fetches the records at a group's committed offsets, whose timestamps give the lag in time. To
 * limit broker load, this is done only while a single group is displayed. */
void poll_request_records(struct poll *p)
{
    const struct model_group *g =
        p->scope.group_count == 1 ? model_find_group(p->draft, p->scope.groups[0].name) : NULL;
    for (int i = 0; g != NULL && i < p->draft->broker_count; i++) {
        int32_t id = p->draft->brokers[i].id;
        if (p->draft->brokers[i].alive && !poll_has_overdue_call(p, id)) {
            fetch_group_records(p, g, id);
        }
    }
}
