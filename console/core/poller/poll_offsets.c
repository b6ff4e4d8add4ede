/* Samples with ListOffsets the partitions that their leaders do not report with DescribeStatistics.
 *
 * Happy path: a poll selects the partitions on screen, a share of the active ones and a share of
 * all, and reads the leader's log end, the followers' log ends and the high watermark in that
 * order. Failure modes: a broker that is down or still owes a response is skipped, and its last
 * offsets stay in the snapshot with the time at which they were read. */
#include "common/wire/kafka_constants.h"
#include "common/wire/messages/list_offsets.h"
#include "console/base/clock.h"
#include "console/core/poller/poll_rotation.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/list_offsets_builder.h"
#include "console/core/snapshot/shared_topics.h"
#include "console/core/snapshot/totals.h"

enum { READ_COMMITTED = 1 }; /* A value of the IsolationLevel field in a ListOffsets request. */

/* The flags in offset_sampling.marks. */
enum { MARK_REPLICAS = 1, MARK_WATERMARKS = 2, MARK_TIMESTAMP = 4 };

static void on_offsets(struct call *c, const void *response)
{
    apply_list_offsets(c->poll->draft, c->kind, c->broker, response, c->sent_ms, clock_ms());
}

static void request_offsets(struct poll *p, const struct list_offsets_builder *b,
                            enum offset_kind kind)
{
    FOR_EACH(batch, b->requests, b->count) {
        if (!poll_can_call(p, batch->broker)) {
            continue; /* The offsets last read from it stay on display. */
        }
        struct call *c =
            poll_call_new(p, batch->broker, WIRE_LIST_OFFSETS, MODEL_OFFSETS, on_offsets);
        c->kind = kind;
        int32_t replica_id =
            kind == OFFSET_REPLICA_END ? REPLICA_ID_DEBUGGING : REPLICA_ID_CONSUMER;
        int64_t at = kind == OFFSET_LOG_START ? TIMESTAMP_EARLIEST : TIMESTAMP_LATEST;
        struct list_offsets_request *r = list_offsets_build(batch, replica_id, at, &c->arena);
        r->isolation_level = kind == OFFSET_STABLE ? READ_COMMITTED : 0;
        c->request = r;
        poll_call_send(c, kind == OFFSET_STABLE ? 2 : 1);
    }
}

static void on_offsets_for_time(struct call *c, const void *response)
{
    apply_offsets_for_time(c->poll->draft, c->at_ms, response);
}

/* Sends ListOffsets by timestamp unless `at_ms` is 0. */
static void request_offsets_for_time(struct poll *p, const struct list_offsets_builder *b,
                                     int64_t at_ms)
{
    FOR_EACH(batch, b->requests, at_ms != 0 ? b->count : 0) {
        struct call *c =
            poll_call_new(p, batch->broker, WIRE_LIST_OFFSETS, MODEL_OFFSETS, on_offsets_for_time);
        c->at_ms = at_ms;
        c->request = list_offsets_build(batch, REPLICA_ID_CONSUMER, c->at_ms, &c->arena);
        poll_call_send(c, 1);
    }
}

static void request_lookups(struct poll *p)
{
    struct list_offsets_builder builders[POLL_MAX_LOOKUP_TIMES] = {0};
    int64_t times[POLL_MAX_LOOKUP_TIMES] = {0};
    FOR_EACH(n, p->scope.lookups, p->scope.lookup_count) {
        const struct model_topic *t = model_find_topic(p->draft, n->name);
        int at = FIND_INDEX(i, POLL_MAX_LOOKUP_TIMES, times[i] == 0 || times[i] == n->number);
        for (int i = 0; t != NULL && at >= 0 && i < t->partition_count; i++) {
            const struct model_partition *part = &t->partitions[i];
            times[at] = n->number;
            if (poll_can_call(p, part->leader)) {
                list_offsets_builder_add(&builders[at], part->leader, t->name, part->partition);
            }
        }
    }
    for (int i = 0; i < POLL_MAX_LOOKUP_TIMES; i++) {
        request_offsets_for_time(p, &builders[i], times[i]);
        list_offsets_builder_free(&builders[i]);
    }
}

static uint8_t *mark_of(const struct poll *p, const struct model_partition *part)
{
    size_t first = p->sampling.first_marks[model_topic_index(p->draft, part)];
    return &p->sampling.marks[first + (size_t)(part - part->topic->partitions)];
}

static bool is_active(const struct model_partition *part)
{
    return part->rate_milli > 0 || model_worst_lag(part) > 0 || model_under_replicated(part);
}

/* Gives turns to the partitions that need ListOffsets: to all, or only to the active ones. */
static void select_in_turn(struct poll *p, struct rotation *rotation, size_t count,
                           bool only_active)
{
    uint32_t *costs = NULL; /* Usually the leaders report every partition. */
    FOR_EACH(t, p->draft->topics, p->draft->topic_count) {
        FOR_EACH(part, t->partitions, model_active_count(t)) {
            if (!model_partition_is_reported(part) && (!only_active || is_active(part))) {
                costs = costs != NULL ? costs : mem_array(count, sizeof *costs);
                costs[mark_of(p, part) - p->sampling.marks] = 1;
            }
        }
    }
    rotation_select(rotation, costs, costs != NULL ? count : 0, poll_budget(p), p->sampling.marks,
                    MARK_REPLICAS | MARK_WATERMARKS);
    mem_free(costs);
}

static void select_named(struct poll *p, const struct poll_name *name)
{
    const struct model_topic *t = model_find_topic(p->draft, name->name);
    uint8_t sample = MARK_WATERMARKS | (poll_part_in_scope(p, MODEL_OFFSETS) ? MARK_REPLICAS : 0);
    for (int i = 0; t != NULL && i < t->partition_count; i++) {
        const struct model_partition *part = &t->partitions[i];
        if (name->number == POLL_ALL_PARTITIONS || name->number == part->partition) {
            *mark_of(p, part) |= (model_partition_is_reported(part) ? 0 : sample) |
                                 (p->scope.at_ms != 0 ? MARK_TIMESTAMP : 0);
        }
    }
}

void poll_select_partitions(struct poll *p)
{
    struct offset_sampling *s = &p->sampling;
    const struct model *m = p->draft;
    size_t count = 0;
    s->first_marks = arena_array(&p->round_arena, (size_t)m->topic_count, sizeof *s->first_marks);
    for (int i = 0; i < m->topic_count; i++) {
        s->first_marks[i] = count;
        count += (size_t)m->topics[i].partition_count;
    }
    s->marks = arena_alloc(&p->round_arena, count);
    for (int i = 0; i < p->scope.partition_count; i++) {
        select_named(p, &p->scope.partitions[i]);
    }
    if (poll_part_in_scope(p, MODEL_OFFSETS)) {
        select_in_turn(p, &s->active, count, true);
        select_in_turn(p, &s->all, count, false);
    }
}

/* Most topics have none, and memcmp() checks that many times faster than a loop. */
static bool has_marks(const uint8_t *marks, int count)
{
    return count > 0 && (marks[0] != 0 || memcmp(marks, marks + 1, (size_t)count - 1) != 0);
}

/* Adds the leader, or else each follower, of every partition that has `flag`. */
static void collect(const struct poll *p, uint8_t flag, bool leaders,
                    struct list_offsets_builder *b)
{
    const uint8_t *next = p->sampling.marks;
    FOR_EACH(t, p->draft->topics, p->draft->topic_count) {
        const uint8_t *marks = next;
        next += t->partition_count;
        if (!has_marks(marks, t->partition_count)) {
            continue;
        }
        for (int j = 0; j < t->partition_count; j++) {
            const struct model_partition *part = &t->partitions[j];
            if ((marks[j] & flag) == 0) {
                continue;
            }
            /* Azure Event Hubs names a leader, but lists no replicas, which could have log ends. */
            if (leaders && part->leader != MODEL_NO_BROKER &&
                (flag != MARK_REPLICAS || part->replica_count > 0)) {
                list_offsets_builder_add(b, part->leader, t->name, part->partition);
            }
            for (int k = 0; !leaders && k < part->replica_count; k++) {
                if (part->replicas[k].broker != part->leader) {
                    list_offsets_builder_add(b, part->replicas[k].broker, t->name, part->partition);
                }
            }
        }
    }
}

void poll_request_log_ends(struct poll *p, bool leaders)
{
    struct list_offsets_builder b = {0};
    collect(p, MARK_REPLICAS, leaders, &b);
    request_offsets(p, &b, OFFSET_REPLICA_END);
    list_offsets_builder_free(&b);
}

/* A group's lag needs a high watermark that was read after its committed offset. DescribeStatistics
 * reads both at once from different brokers, so a commit can be ahead of the reported one. */
static void select_consumed(struct poll *p, const struct model_group *g)
{
    bool has_priority = poll_group_has_priority(p, g);
    bool needs_lag = has_priority || !poll_samples_only_named_groups(p);
    const struct model_topic *t = NULL;
    for (int i = 0; needs_lag && i < g->offset_count; i++) {
        const struct model_offset *o = &g->offsets[i];
        const struct model_topic *previous = t;
        const struct model_partition *part = model_consumed_partition(p->draft, o, &t);
        /* The topic's partitions without a commit or a member may hold unread records too. */
        for (int k = 0; t != previous && t != NULL && k < model_active_count(t); k++) {
            if (!model_partition_is_reported(&t->partitions[k])) {
                *mark_of(p, &t->partitions[k]) |= MARK_WATERMARKS;
            }
        }
        if (part == NULL) {
            continue;
        }
        if (o->committed > part->high_watermark) {
            *mark_of(p, part) |= MARK_WATERMARKS;
        }
        if (has_priority && p->scope.at_ms != 0) {
            *mark_of(p, part) |= MARK_TIMESTAMP;
        }
    }
}

void poll_request_watermarks(struct poll *p)
{
    struct list_offsets_builder b = {0};
    for (int i = 0; poll_part_in_scope(p, MODEL_MEMBERS) && i < p->draft->group_count; i++) {
        const struct model_group *g = &p->draft->groups[i];
        if (g->offsets_read_ms >= p->groups_sent_ms || poll_group_has_priority(p, g)) {
            select_consumed(p, g);
        }
    }
    collect(p, MARK_WATERMARKS, true, &b);
    request_offsets(p, &b, OFFSET_LOG_START);
    /* In this order, only an open transaction leaves the last stable offset the lower of the two.
     */
    request_offsets(p, &b, OFFSET_HIGH_WATERMARK);
    request_offsets(p, &b, OFFSET_STABLE);
    list_offsets_builder_free(&b);
    /* If this later lookup finds no record, all records below the high watermark are older. */
    collect(p, MARK_TIMESTAMP, true, &b);
    request_offsets_for_time(p, &b, p->scope.at_ms);
    list_offsets_builder_free(&b);
    request_lookups(p);
}
