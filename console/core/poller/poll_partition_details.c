/* Polls optional partition details: eligible leader replicas, the sizes of replicas being
 * reassigned, and the newest record timestamps. Failures of these requests are ignored. */
#include "common/wire/kafka_constants.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/describe_topic_partitions.h"
#include "console/base/clock.h"
#include "console/core/poller/poller_internal.h"
#include "console/core/poller/responses/list_offsets_builder.h"
#include "console/core/poller/responses/untrusted.h"
#include "console/core/snapshot/topic_usage.h"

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
    r->topics.count = 0;
    for (int i = 0; i < m->topic_count && total < MAX_PARTITIONS; i++) {
        struct describe_log_dirs_request_topic to = {0};
        FOR_EACH(part, m->topics[i].partitions, m->topics[i].partition_count) {
            if (model_is_reassigning(part)) {
                *PUSH_ITEM(arena, to.partitions) = part->partition;
            }
        }
        if (to.partitions.count > 0) {
            to.topic = wire_str(arena_strdup(arena, m->topics[i].name));
            *PUSH_ITEM(arena, r->topics) = to;
            total += to.partitions.count;
        }
    }
}

static void request_sizes(struct poll *p, int32_t broker)
{
    struct call *c = poll_call_new(p, broker, WIRE_DESCRIBE_LOG_DIRS, MODEL_LOG_DIRS, on_sizes);
    add_reassigning(p->draft, &c->arena, c->request);
    c->optional = true;
    poll_call_send(c, 1);
}

void poll_request_reassignment_sizes(struct poll *p)
{
    FOR_EACH(t, p->draft->topics, p->draft->topic_count) {
        if (ARRAY_ANY(part, t->partitions, model_active_count(t), model_is_reassigning(part))) {
            poll_each_broker(p, request_sizes);
            return;
        }
    }
}

enum { LOOKUP_VERSION = 7, LOOKUP_RETRY_MS = 30000, IDLE_CHECK_POLLS = 4, LOOKUPS_PER_POLL = 2000 };

static void add_timestamp(struct newest_record *newest, const struct model_partition *part,
                          const struct list_offsets_response_partition *found)
{
    if (found->timestamp >= 0) {
        newest->timestamp_ms = MAX(newest->timestamp_ms, found->timestamp);
    } else if (found->min_idle_ms >= 0) {
        newest->empty_since_ms = MAX(newest->empty_since_ms, clock_ms() - found->min_idle_ms);
    } else if (part->high_watermark <= part->log_start_offset) {
        newest->lacks_empty_since = true;
    } else {
        return;
    }
    newest->missing_count--;
}

static void on_timestamps(struct call *c, const void *response)
{
    const struct list_offsets_response *r = response;
    FOR_EACH_ITEM(from, r->topics) {
        struct model_topic *t = untrusted_find_topic(c->poll->draft, from->name);
        if (t == NULL || t->newest_record.requested_ms != c->at_ms) {
            continue;
        }
        FOR_EACH_ITEM(found, from->partitions) {
            const struct model_partition *part = model_partition_of(t, found->partition_index);
            if (found->error_code == KAFKA_NONE && part != NULL) {
                add_timestamp(&t->newest_record, part, found);
            }
        }
    }
}

static bool needs_lookup(const struct model *m, const struct model_topic *t, int64_t now_ms)
{
    return !topic_usage_has_current_lookup(t) && !model_known(topic_usage_idle(m, t).number) &&
           value_is_complete(topic_usage_count_records(t)) &&
           (t->newest_record.missing_count == 0 ||
            llabs(now_ms - t->newest_record.requested_ms) >= LOOKUP_RETRY_MS);
}

static void add_lookup(struct list_offsets_builder *b, struct model_topic *t, int64_t now_ms)
{
    t->newest_record = (struct newest_record){.requested_ms = now_ms,
                                              .end_offset_sum = topic_usage_sum_end_offsets(t),
                                              .timestamp_ms = MODEL_NONE,
                                              .was_empty = topic_usage_is_empty(t)};
    FOR_EACH(part, t->partitions, t->partition_count) {
        /* A partition that was never written says nothing about the last write to the others. */
        if (part->high_watermark > 0 || t->newest_record.end_offset_sum == 0) {
            list_offsets_builder_add(b, part->leader, t->name, part->partition);
            t->newest_record.missing_count++;
        }
    }
}

/* Reads the largest record timestamp of topics (KIP-734). A broker may read from disk for it, so
 * a topic is looked up again only after a write or a failure. */
void poll_request_newest_records(struct poll *p, poll_topic_test *is_wanted)
{
    struct list_offsets_builder b = {0};
    int64_t now_ms = clock_ms();
    int64_t budget = p->scope.everything ? INT64_MAX : LOOKUPS_PER_POLL;
    FOR_EACH_MUTABLE(t, p->draft->topics, p->draft->topic_count) {
        /* Checking a topic reads all its partitions, so the idle ones take turns. */
        bool is_due = !t->is_idle || t->newest_record.requested_ms == 0 || p->scope.everything ||
                      p->is_refresh ||
                      (p->round + (uint64_t)(t - p->draft->topics)) % IDLE_CHECK_POLLS == 0;
        if (budget > 0 && is_due && (is_wanted == NULL || is_wanted(p->draft, t)) &&
            needs_lookup(p->draft, t, now_ms)) {
            add_lookup(&b, t, now_ms);
            budget -= t->newest_record.missing_count;
        }
    }
    FOR_EACH(batch, b.requests, b.count) {
        if (poll_can_call(p, batch->broker)) {
            struct call *c =
                poll_call_new(p, batch->broker, WIRE_LIST_OFFSETS, MODEL_OFFSETS, on_timestamps);
            c->at_ms = now_ms;
            struct list_offsets_request *request =
                list_offsets_build(batch, REPLICA_ID_CONSUMER, TIMESTAMP_MAX, &c->arena);
            request->include_idle_time = !p->scope.standard_apis;
            c->request = request;
            c->optional = true;
            poll_call_send(c, LOOKUP_VERSION);
        }
    }
    list_offsets_builder_free(&b);
}
